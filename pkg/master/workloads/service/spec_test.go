package service

import (
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestMistakesInAServiceAreNamedWithTheirLine(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"":                               "line 1: the file is empty",
		"# nothing\n":                    "the file is empty",
		"pods: {}":                       "pods: must have at least one pod",
		"pods: [a":                       "not YAML",
		"pods: {a: {image: i}}\n---\nx:": "expected one document",
		"pod: {}":                        `line 1: pod: unknown key, did you mean "pods"?`,
		"pods:\n  web: {image: i}\n  web: {image: j}":                            "line 3: pods.web: is given twice, first in line 2",
		"pods:\n  web:\n    imagee: i":                                           `line 3: pods.web.imagee: unknown key, did you mean "image"?`,
		"pods:\n  Web: {image: i}":                                               "line 2: pods: got the name \"Web\"",
		"pods:\n  web-1: {image: i}":                                             "must not end in a number",
		"pods:\n  web: i":                                                        "line 2: pods.web: got \"i\", expected an object",
		"pods:\n  web: {image: [i]}":                                             "pods.web.image: got a list, expected a single value",
		"pods:\n  web:\n    image: {{ .options.image }}":                         "must be in quotes",
		"pods:\n  web: {image: i, count: two}":                                   "pods.web.count: got \"two\", expected a whole number from 0 to 1000",
		"pods:\n  web: {image: i, ports: {http: 99999}}":                         "pods.web.ports.http: got \"99999\"",
		"pods:\n  web: {cpus: 1}":                                                "must have an image or a command",
		"pods:\n  web: {image: i, mem: 2GB}":                                     "pods.web.mem: got \"2GB\", expected a size such as 512MiB",
		"pods:\n  web: {image: i, grace: 90}":                                    "pods.web.grace: got \"90\", expected a time",
		"pods:\n  web: {image: i, cpus: -1}":                                     "pods.web.cpus",
		"pods:\n  web: {image: i, ready: {tcp: http}}":                           `there is no port "http"`,
		"pods:\n  web: {image: i, ready: {interval: 2s}}":                        "exactly one of tcp, http",
		"pods:\n  web: {image: i, joined: clean, commands: {cleanup: x}}":        `there is no command "clean"`,
		"pods:\n  web: {image: i, leave: db.quit}":                               `pods.web.leave: there is no pod "db"`,
		"pods:\n  web: {image: i, leave: db.quit}\n  db: {image: i}":             `pods.web.leave: there is no command "quit"`,
		"client-files: {conf: a}\npods:\n  web: {image: i}":                      `client-files: got the name "conf"`,
		"pods:\n  web: {image: i, files: {etc/x: a}}":                            "expected the absolute path",
		"pods:\n  web: {image: i, files: {/proc/x: a}}":                          "expected the absolute path",
		"pods:\n  web: {image: i, env: {1A: a}}":                                 "not the name of a variable",
		"pods:\n  web: {image: i, ulimits: {files: 1}}":                          "not a limit",
		"pods:\n  web: {image: i, constraints: [rack NEAR a]}":                   "pods.web.constraints[0]",
		"pods:\n  web: {image: i, volumes: {data: {path: data, size: 1GiB}}}":    "expected an absolute path",
		"pods:\n  web: {image: i, volumes: {data: {path: /data}}}":               "must have a path and a size",
		"pods:\n  web: {command: [], image: i}":                                  "must not be empty",
		"pods:\n  web: {command: x, containers: {a: {image: i}}}":                "belong to each of the containers",
		"pods:\n  web: {containers: {a: {image: i, kind: init}}}":                "one of them must be of the kind main",
		"pods:\n  web: {image: i}\nplans:\n  deploy: {phases: [{pod: web}]}":     "is a plan that each service has already",
		"pods:\n  web: {image: i}\nplans:\n  x: {phases: [{command: y}]}":        `pod web has no command "y"`,
		"pods:\n  web: {image: i}\nplans:\n  x: {phases: []}":                    "must have phases",
		"pods:\n  web: {image: i}\nplans:\n  x: {phases: [{}], schedule: daily}": "five fields as for cron",
		"pods:\n  web: {image: i}\n  a: {image: i}\nplans:\n  x: {phases: [{}]}": "must have pod",
		"pods:\n  web: {image: i}\nvalues: {id: random}":                         "expected uuid or base64 or password",
		"pods:\n  web: {image: i}\nreplace-after: 5s":                            "a time of at least 10s",
		"pods:\n  web: {image: i, commands: {c: \"{{ .params.to }}\"}}\nplans:\n  x: {phases: [{command: c}], params: {to: {}}}\n  y: {phases: [{command: c}]}": "params.to",
		"job: b\npods:\n  web: {image: i}":             "the name of a pod with a count of 1",
		"a: &a [x,x,x,x,x,x,x,x,x]\nsmall: &b {a: *a}": "unknown key",
		"pods: &p\n  web: *p":                          "",
		"pods:\n  web: {image: \"\uFDD0\"}":            "U+FDD0",
		strings.Repeat("#", maxSpec+1):                 "expected at most",
	} {
		cfg := &dcos.ServiceConfig{Service: "/s", Spec: text}
		d, err := Open(cfg)
		if err == nil {
			err = d.Check(&dcos.Service{ID: "/s"})
		}
		var spec *SpecError
		if !errors.Is(err, dcos.ErrInvalid) || !errors.As(err, &spec) || !strings.Contains(err.Error(), want) {
			t.Errorf("%.200s\ngives %v\nwant  %s", text, err, want)
		}
	}
}

func TestAliasesCannotGrowWithoutEnd(t *testing.T) {
	t.Parallel()
	var b strings.Builder
	b.WriteString("small:\n  a0: &a0 [x, x, x, x, x, x, x, x, x, x]\n")
	for i := 1; i < 12; i++ {
		n, before := string(rune('a'+i)), string(rune('a'+i-1))
		if i == 1 {
			before = "a0"
		}
		b.WriteString("  " + n + ": &" + n + " [" + strings.Repeat("*"+before+", ", 10) + "]\n")
	}
	_, err := SmallOptions(b.String() + "pods: {web: {image: i}}\n")
	if !errors.Is(err, dcos.ErrInvalid) || !strings.Contains(err.Error(), "more than 20000 values") {
		t.Errorf("got %.300v", err)
	}
}

const several = `
small: {name: {count: 1}}
pods:
  name:
    count: 2
    image: hadoop:3
    user: hdfs
    env: {A: pod, B: pod}
    files: {/etc/a: pod, /etc/b: pod}
    ports: {http: 9870}
    containers:
      format: {kind: init, command: format}
      node: {command: [hdfs, namenode], mem: 1GiB, env: {B: own}, files: {/etc/b: own}}
      zkfc: {kind: sidecar, image: zkfc:1, command: [hdfs, zkfc]}
    commands:
      report: {run: [hdfs, report], env: {C: more}}
  data:
    image: hadoop:3
    ports: {http: 9864, data: {port: 9866, internal: true}}
plans:
  roll: {phases: [{pod: data}, {name: once, pod: name, command: report, first: true}]}
`

func TestContainersInheritWhatTheirPodSays(t *testing.T) {
	t.Parallel()
	d := open(t, &dcos.ServiceConfig{Service: "/hdfs", Spec: several})
	s := &dcos.Service{ID: "/hdfs"}
	if err := d.Check(s); err != nil {
		t.Fatal(err)
	}
	a, err := d.Pod(s, Instance{Member: dcos.Member{Service: "/hdfs", Pod: "name"}, Count: 2})
	if err != nil {
		t.Fatal(err)
	}
	format, node, zkfc := a.Pod.Containers[0], a.Pod.Containers[1], a.Pod.Containers[2]
	if format.Kind != dcos.ContainerInit || format.Cmd != "format" || node.Kind != dcos.ContainerMain || zkfc.Kind != dcos.ContainerSidecar {
		t.Errorf("containers %+v", a.Pod.Containers)
	}
	if node.Image != "hadoop:3" || zkfc.Image != "zkfc:1" || node.User != "hdfs" || len(node.Endpoints) != 1 {
		t.Errorf("node %+v", node)
	}
	if diff := cmp.Diff(map[string]string{"A": "pod", "B": "own"}, node.Env); diff != "" {
		t.Error(diff)
	}
	if len(node.Files) != 2 || node.Files[1].Parts[0].Text != "own" || format.Files[1].Parts[0].Text != "pod" {
		t.Errorf("files %+v", node.Files)
	}
	c, _, _, err := d.Command(s, Instance{Member: dcos.Member{Service: "/hdfs", Pod: "name"}}, CommandRun{Name: "report"})
	if diff := cmp.Diff(map[string]string{"A": "pod", "B": "own", "C": "more"}, c.Pod.Containers[0].Env); diff != "" || err != nil {
		t.Error(diff, err)
	}
	want := []PhaseType{{Name: "restart", Pod: "data"}, {Name: "once", Pod: "name", Command: "report", First: true}}
	if diff := cmp.Diff(want, d.Plans[0].Phases); diff != "" {
		t.Error(diff)
	}
	var names []string
	for _, e := range d.Endpoints() {
		names = append(names, e.Name+" "+e.Port)
	}
	if got := strings.Join(names, ","); got != "name-http name.http,data-http data.http,data data.data" {
		t.Errorf("endpoints %s", got)
	}
	if small, err := SmallOptions(several); string(small) != `{"name":{"count":1}}` || err != nil {
		t.Errorf("small options %s, %v", small, err)
	}
}

func FuzzOpen(f *testing.F) {
	f.Add(ring, `{"replace":"20m","port":9042,"nodes":{"count":3,"mem":1024}}`)
	f.Add(several, `{}`)
	f.Add("pods: {web: {image: '{{ range 9 }}{{ . }}{{ end }}', count: 0}}", `{"a":[1,{"b":null}]}`)
	f.Fuzz(func(t *testing.T, text, options string) {
		cfg := &dcos.ServiceConfig{Service: "/s", Number: 1, Spec: text, Options: []byte(options), Secrets: map[string][]byte{"a.b": []byte("SEALED")}}
		d, err := Open(cfg)
		if err == nil {
			err = d.Check(&dcos.Service{ID: "/s", Ports: d.WantedPorts()})
		}
		if err != nil && (!errors.Is(err, dcos.ErrInvalid) || strings.Contains(err.Error(), "SEALED") && !strings.Contains(text+options, "SEALED")) {
			t.Errorf("%q with %q: %v", text, options, err)
		}
	})
}
