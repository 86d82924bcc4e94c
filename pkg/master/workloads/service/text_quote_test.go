package service

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func atLevel4(cfg *dcos.ServiceConfig) *dcos.ServiceConfig {
	cfg.Spec += "level: 4\n"
	return cfg
}

func check(cfg *dcos.ServiceConfig, before any) error {
	d, err := Open(cfg)
	if err != nil {
		return err
	}
	return d.checkAfter(&dcos.Service{ID: "/s"}, before)
}

func TestQuotingAppliesToOptionsAndLaterToSecretsAndFacts(t *testing.T) {
	t.Parallel()
	d := open(t, atLevel4(withFile(`{{ propertyKey .options.text }}={{ print "ö" (secret "db.password") | property | shell }} {{ fact "rack" | jvm }}`+
		` {{ has .options.obj "a" }} {{ has (list 1 2) 3 }} {{ matches "^a '" .options.text }}`)))
	a, err := d.Pod(&dcos.Service{ID: "/s"}, Instance{Member: dcos.Member{Service: "/s", Pod: "web"}})
	if err != nil {
		t.Fatal(err)
	}
	want := []dcos.FilePart{
		{Text: `a\ 'b'\ <c>='\u00F6`},
		{Secret: []byte("sealed"), Escapes: []string{"property", "shell"}},
		{Text: `' "`},
		{Fact: "rack", Escapes: []string{"jvm"}},
		{Text: "\" true false true\n"},
	}
	if diff := cmp.Diff(want, a.Pod.Containers[0].Files[0].Parts); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if err := check(atLevel4(withFile(`{{ secret "db.password" | yaml }}`)), nil); err == nil || !strings.Contains(err.Error(), "write it with quote") {
		t.Errorf("a secret that yaml cannot escape: %v", err)
	}
}

func TestWhatIsNewNeedsItsLevel(t *testing.T) {
	t.Parallel()
	for text, more := range map[string]string{
		`{{ property "a" }}`: "", `{{ fact "racks" }}`: "",
		"a": "refuse: ['']\n", "b": "values: {v: {install: a, update: b}}\n",
		"c": "  more: {image: i, keep-zone: true}\n", "d": "  more: {image: i, may-stop: c, commands: {c: x}}\n",
		"e": "  more: {image: i, settled: c, commands: {c: x}}\n",
	} {
		cfg := withFile(text)
		cfg.Spec += more
		if err := check(cfg, nil); err == nil || !strings.Contains(err.Error(), "needs `level: 4`") {
			t.Errorf("%s %s without a level: %v", text, more, err)
		}
		if err := check(atLevel4(cfg), nil); err != nil {
			t.Errorf("%s %s: %v", text, more, err)
		}
	}
	cfg := withFile("x")
	cfg.Spec += "level: 999\n"
	if err := check(cfg, nil); err == nil || !strings.Contains(err.Error(), "upgrade dcos") {
		t.Errorf("a package of a later build: %v", err)
	}
}

func TestOptionsThatAPropertiesFileWouldChangeAreRefusedUnlessTheyAreInUse(t *testing.T) {
	t.Parallel()
	const raw = "{{ range $k, $v := .options.set }}{{ $k }}={{ $v }}\n{{ end }}"
	for _, c := range []struct {
		text, set string
		refused   bool
	}{
		{raw, `{"a": "^u\\d+$"}`, true},
		{raw, `{"a": "Köln"}`, true},
		{raw, `{"a\nb": "1"}`, true},
		{raw, `{"a b": "1"}`, true},
		{raw, `{"a": "x=1, y:2 #3"}`, false},
		{`a=b,{{ join "," .options.set.a }}`, `{"a": ["c", "d\ne=f"]}`, true},
		{`{{ $a := property .options.set.a }}a={{ $a }}`, `{"a": "\\d"}`, false},
		{"a=b\n{{ .options.set.lines }}", `{"lines": "c=d\ne=f"}`, false},
	} {
		cfg := atLevel4(withFile(c.text))
		cfg.Spec = strings.Replace(cfg.Spec, "/f:", "/f.properties:", 1)
		cfg.Options = []byte(`{"set":` + c.set + "}")
		if err := check(cfg, nil); errors.Is(err, dcos.ErrInvalid) != c.refused || c.refused && !strings.Contains(err.Error(), "without quoting") {
			t.Errorf("%s in %s: %v", c.set, c.text, err)
		}
		if err := check(cfg, open(t, cfg).root["options"]); err != nil {
			t.Errorf("%s, which is in use: %v", c.set, err)
		}
	}
}

func TestAPackageRefusesOptionsInItsOwnWords(t *testing.T) {
	t.Parallel()
	cfg := atLevel4(withFile("x"))
	cfg.Spec += "refuse:\n- '{{ if .options.off }}never{{ end }}'\n- '{{ if gt .options.n 2 }}n is {{ .options.n }}: lower it{{ end }}'\n"
	if err := check(cfg, nil); !errors.Is(err, dcos.ErrInvalid) || !strings.HasSuffix(err.Error(), ": options: n is 3: lower it") {
		t.Errorf("got %v", err)
	}
}

// Each of these stays below the limits of one loop and one text.
func TestTheWorkOfACheckIsBounded(t *testing.T) {
	t.Parallel()
	var keys, commands, aliases strings.Builder
	for i := range 20_000 {
		fmt.Fprintf(&keys, `"k%d":1,`, i)
	}
	for i := range 2000 {
		fmt.Fprintf(&commands, "c%d: x, ", i)
		fmt.Fprintf(&aliases, "A%d: *a, ", i)
	}
	const loop = `'{{ range 19000 }}{{ end }}'`
	for name, pod := range map[string]string{
		"keys sorted again and again": `env: {A: '{{ range 2000 }}{{ range $.options.many }}{{ break }}{{ end }}{{ end }}'}`,
		"a list of empty texts":       `env: {A: '{{ range 2000 }}{{ join "" $.options.empty }}{{ end }}'}`,
		"many commands":               "env: {A: " + loop + "}, commands: {" + commands.String() + "}",
		"instances in the middle":     `count: 1000, env: {A: '{{ if and .pod.index (lt .pod.index 999) }}{{ range 19000 }}{{ end }}{{ end }}'}`,
		"aliases":                     "user: &a '{{ 1 }}" + strings.Repeat("x", 50_000) + "', env: {" + aliases.String() + "}",
		"a list that doubles":         `env: {A: '{{ $a := list 1 }}{{ range 99 }}{{ $a = list $a $a }}{{ end }}{{ yaml $a }}'}`,
		"a pattern":                   `env: {A: '{{ range 2000 }}{{ matches "a{1000}" "x" }}{{ end }}'}`,
	} {
		cfg := &dcos.ServiceConfig{
			Service: "/s", Spec: "level: 4\npods: {web: {image: i, " + pod + "}}",
			Options: []byte(`{"many":{` + keys.String() + `"k":1},"empty":[` + strings.Repeat(`"",`, 20_000) + `""]}`),
		}
		if err := check(cfg, nil); err == nil || !strings.Contains(err.Error(), "takes too long") && !strings.Contains(err.Error(), "bytes of text") {
			t.Errorf("%s: %.300v", name, err)
		}
	}
}

func TestFixedOptionsMayHaveDotsInTheirNames(t *testing.T) {
	t.Parallel()
	with := func(options string) *Definition {
		return open(t, &dcos.ServiceConfig{Service: "/s", Spec: "fixed: [db.a.b]\npods: {web: {image: i}}", Options: []byte(`{"db":` + options + "}")})
	}
	if err := checkFixed(with(`{"a.b": 50}`), with(`{"a.b": "50"}`)); err != nil {
		t.Error(err)
	}
	if err := checkFixed(with(`{}`), with(`{"a.b": 3}`)); err == nil || !strings.Contains(err.Error(), "from unset to 3") {
		t.Errorf("got %v", err)
	}
}
