package service

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// withFile returns a configuration whose pod has one file with the text.
func withFile(text string) *dcos.ServiceConfig {
	return &dcos.ServiceConfig{
		Service: "/s", Number: 1, Secrets: map[string][]byte{"db.password": []byte("sealed")},
		Options: []byte(`{"n":3,"half":0.5,"big":1e6,"off":false,"empty":"","none":null,"text":"a 'b' <c>","list":["x",2],"obj":{"b":1,"a":"z"},"db":{"password":"","token":""}}`),
		Spec: "pods:\n  web:\n    image: i\n    ports: {http: 8080}\n    files:\n      /f: |\n        " + strings.ReplaceAll(text, "\n", "\n        ") +
			"\n  other: {image: i, count: 2, ports: {http: 8081}}\n",
	}
}

func renderFile(text string) (string, error) {
	d, err := Open(withFile(text))
	if err != nil {
		return "", err
	}
	a, err := d.Pod(&dcos.Service{ID: "/s"}, Instance{Member: dcos.Member{Service: "/s", Pod: "web"}, Count: 1})
	if err != nil {
		return "", err
	}
	var b strings.Builder
	for _, p := range a.Pod.Containers[0].Files[0].Parts {
		b.WriteString(p.Text)
		if p.Fact+string(p.Secret) != "" {
			fmt.Fprintf(&b, "<%s%s>", p.Fact, p.Secret)
		}
	}
	return strings.TrimSuffix(b.String(), "\n"), nil
}

func TestTemplatesRenderValues(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		`{{ .options.n }} {{ .options.half }} {{ .options.big }} {{ .options.off }}`:       "3 0.5 1000000 false",
		`{{ quote .options.text }} {{ xml .options.text }} {{ shell .options.text }}`:      `"a 'b' <c>" a &#39;b&#39; &lt;c&gt; 'a '\''b'\'' <c>'`,
		`{{ json .options.obj }} {{ join "," .options.list }} {{ index .options.list 1 }}`: `{"a":"z","b":1} x,2 2`,
		"{{ yaml .options.obj }}": "a: z\nb: 1",
		`{{ add 1 2 3 }} {{ sub 5 .options.n }} {{ mul 2 "4" }} {{ div 7 2 }} {{ mod 7 2 }}`:         "6 2 8 3 1",
		`{{ min 4 .options.n 5 }} {{ max 4 .options.n 5 }}`:                                          "3 5",
		`{{ host "other" 1 }} {{ hosts "other" | join " " }} {{ hosts "other" 1 | join " " }}`:       "other-1.s.dcos other-0.s.dcos other-1.s.dcos other-0.s.dcos",
		`{{ addresses "other" "http" | join "," }}`:                                                  "other-0.s.dcos:8081,other-1.s.dcos:8081",
		`{{ or .options.empty "usual" }}{{ if .options.off }}never{{ end }}`:                         "usual",
		`{{ range $k, $v := .options.obj }}{{ $k }}={{ $v }};{{ end }}{{ range 2 }}{{ . }}{{ end }}`: "a=z;b=1;01",
		`{{ if .options.db.password }}{{ secret "db.password" }}{{ end }}{{ secret "db.token" }}`:    "<sealed>",
		`ip={{ fact "ip" }} {{ fact "zone" }}`:                                                       "ip=<ip> <zone>",
		`{{ .pod.name }} {{ .pod.index }} {{ .port.http }} {{ .service.dns }}{{ .previous.ip }}`:     "web 0 8080 s.dcos",
	} {
		if got, err := renderFile(text); err != nil || got != want {
			t.Errorf("%s\ngives %q, %v\nwant  %q", text, got, err, want)
		}
	}
}

// Each template is in line 7 of its service.yaml.
func TestWhatIsNotThereIsAnErrorWithItsLine(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"a\n{{ .options.m }}":                              `line 8: pods.web.files./f: there is no .options.m, did you mean "n"?`,
		`{{ .options.obj.c.d }}`:                           `there is no .options.obj.c`,
		`{{ .options.none }}`:                              `there is no .options.none`,
		`{{ .optoins.n }}`:                                 `there is no .optoins, did you mean "options"?`,
		`{{ .port.cql }}`:                                  `there is no .port.cql, only http`,
		`{{ index .options "m" }}`:                         `there is no m, did you mean "n"?`,
		`{{ index .options.list 2 }}`:                      `has 2 elements`,
		`{{ .options.list }}`:                              `is a list: write it with join`,
		`{{ .options.obj }}`:                               `is an object`,
		`{{ .options.db.password }}`:                       `use {{ secret "db.password" }}`,
		`{{ json .options }}`:                              `use {{ secret "db.password" }}`,
		`{{ yaml .options }}`:                              `use {{ secret "db.password" }}`,
		`{{ secret "db.pasword" }}`:                        `there is no secret option "db.pasword", did you mean "db.password"?`,
		`{{ secret "text" }}`:                              `there is no secret option "text"`,
		`{{ fact "adress" }}`:                              `there is no fact "adress"`,
		`{{ host "othr" 1 }}`:                              `there is no pod "othr", did you mean "other"?`,
		`{{ printf "%d" 1 }}`:                              `there is no function "printf", did you mean "print"?`,
		`{{ call .options.n }}`:                            `there is no function "call"`,
		`{{ div 1 0 }}`:                                    `division by 0`,
		`{{ add 1 .options.half }}`:                        `expected a whole number`,
		`{{ mul 9223372036854775807 2 }}`:                  `too large`,
		"{{ if .options.n }}":                              `not a valid template`,
		`{{ define "x" }}{{ end }}`:                        `not supported`,
		`{{ template "t" . }}`:                             `not supported`,
		`{{ _step 0 }}`:                                    `there is no function "_step"`,
		`{{ range 1000000000 }}{{ end }}`:                  `takes too long`,
		`{{ range 900 }}{{ range 900 }}{{ end }}{{ end }}`: `takes too long`,
		`{{ $x := "ab" }}{{ range 99 }}{{ $x = print $x $x }}{{ end }}{{ $x }}`:                `takes too long or gives too much text`,
		`{{ range 19000 }}aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa{{ end }}`:                          `too much text`,
		`{{ print (secret "db.password") | quote | len }}{{ index (secret "db.password") 1 }}`: `neither a list nor an object`,
	} {
		got, err := renderFile(text)
		if !errors.Is(err, dcos.ErrInvalid) || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "line ") {
			t.Errorf("%s\ngives %.100q, %v\nwant an error with %q", text, got, err, want)
		}
	}
}

func TestSecretsAndFactsAreOnlyInFiles(t *testing.T) {
	t.Parallel()
	for _, value := range []string{`{{ secret "db.password" }}`, `{{ fact "ip" }}`, `{{ .options.db.password }}`} {
		cfg := withFile("x")
		cfg.Spec += "  more: {image: i, env: {A: '" + value + "'}}\n"
		d, err := Open(cfg)
		if err != nil {
			t.Fatal(err)
		}
		if err := d.Check(&dcos.Service{ID: "/s"}); !errors.Is(err, dcos.ErrInvalid) || !strings.Contains(err.Error(), "pods.more.env.A") || !strings.Contains(err.Error(), "file") {
			t.Errorf("%s: %v", value, err)
		}
	}
}

func TestTextsOfUsersStayText(t *testing.T) {
	t.Parallel()
	cfg := withFile(`{{ .options.evil }}`)
	cfg.Options = []byte(`{"evil":"{{ secret \"db.password\" }}"}`)
	d := open(t, cfg)
	a, err := d.Pod(&dcos.Service{ID: "/s"}, Instance{Member: dcos.Member{Service: "/s", Pod: "web"}})
	if err != nil || a.Pod.Containers[0].Files[0].Parts[0].Text != "{{ secret \"db.password\" }}\n" {
		t.Errorf("got %+v, %v", a.Pod, err)
	}
	for _, options := range []string{"{\"evil\":\"\uFDD0secret:db.password\uFDD1\"}", `{"evil":"\ufdd0secret:db.password\ufdd1"}`} {
		cfg.Options = []byte(options)
		if _, err := Open(cfg); !errors.Is(err, dcos.ErrInvalid) || !strings.Contains(err.Error(), "reserved") {
			t.Errorf("options with marks: %v", err)
		}
	}
}
