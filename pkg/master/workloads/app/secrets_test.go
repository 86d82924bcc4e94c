package app_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
)

const appWithSecrets = `{"id":"/shop/web","secrets":{"db":{"source":"shop/db"},"tls":{"source":"/tls","onChange":"update"},"pull":{"source":"/pull"}},
	"env":{"PLAIN":"a && b","DB":{"secret":"db"}},
	"files":[{"path":"/etc/motd","text":"hello"},{"path":"empty","text":""},{"path":"bin/x","base64":"AP8=","mode":"0755"}],
	"container":{"docker":{"image":"web","pullConfig":{"secret":"pull"}},"volumes":[{"containerPath":"/run/tls","secret":"tls"}]}}`

const podWithSecrets = `{"id":"/shop/web","secrets":{"db":{"source":"shop/db"},"tls":{"source":"/tls"},"pull":{"source":"/pull"}},
	"environment":{"DB":{"secret":"db"}},"volumes":[{"name":"tls","secret":"tls"}],
	"containers":[{"name":"c","resources":{},"image":{"kind":"DOCKER","id":"web","pullConfig":{"secret":"pull"}},
		"environment":{"A":"a","KEY":{"secret":"tls"}},"volumeMounts":[{"name":"tls","mountPath":"/run/tls"}]}]}`

// throughClient returns a definition as a program would send it back after reading it.
func throughClient[T client.App | client.Pod](t *testing.T, shown T) []byte {
	t.Helper()
	var read T
	doc, err := json.Marshal(shown)
	if err == nil {
		err = json.Unmarshal(doc, &read)
	}
	if err == nil {
		doc, err = json.Marshal(read)
	}
	if err != nil {
		t.Fatal(err)
	}
	return doc
}

func TestSecretsAndFilesSurviveAClient(t *testing.T) {
	t.Parallel()
	strict := &app.Reading{Strict: true}
	a, errA := strict.Parse("", []byte(appWithSecrets))
	p, errP := strict.ParsePod([]byte(podWithSecrets))
	if errA != nil || errP != nil || strict.Warnings != nil {
		t.Fatal(errA, errP, strict.Warnings)
	}
	againA, errA := strict.Parse("", throughClient(t, app.Render(&a)))
	againP, errP := strict.ParsePod(throughClient(t, app.RenderPod(&p)))
	if d := cmp.Diff([]dcos.App{a, p}, []dcos.App{againA, againP}); d != "" || errA != nil || errP != nil {
		t.Error(d, errA, errP)
	}
	got := [][]dcos.SecretID{a.UsedSecrets(), a.RestartingSecrets(), p.RestartingSecrets()}
	if d := cmp.Diff([][]dcos.SecretID{{"/pull", "/shop/db", "/tls"}, {"/shop/db"}, {"/shop/db", "/tls"}}, got); d != "" {
		t.Error(d)
	}
	if f := a.Files[2]; f.Mode != 0o755 || f.Parts[0].Text != "\x00\xff" {
		t.Errorf("file %+v", f)
	}
}

func TestAnUpdateOfVariablesReplacesThoseFromSecrets(t *testing.T) {
	t.Parallel()
	a, _ := app.Parse([]byte(appWithSecrets))
	how := &app.Reading{}
	next, err := how.Merge(a, []byte(`{"env":{"DB":"plain"}}`))
	if err != nil || next.SecretEnv != nil || len(how.Warnings) != 1 || !strings.Contains(how.Warnings[0], "/secrets/db has no effect") {
		t.Errorf("%v, variables from secrets %v, warnings %q", err, next.SecretEnv, how.Warnings)
	}
	if _, err := how.Merge(a, []byte(`{"secrets":null}`)); err == nil {
		t.Error("the secrets can be taken away from under their variables")
	}
}

func TestMistakesWithSecretsAndFilesAreNamed(t *testing.T) {
	t.Parallel()
	const k = `"secrets":{"k":{"source":"k"}},`
	for fields, want := range map[string]string{
		`"env":{"A":{"secret":"k"}}`:                     "/env/A: references an undefined secret",
		k + `"env":{"A=":{"secret":"k"}}`:                "not a valid variable name",
		k + `"env":{"A":{}}`:                             "/env/A/secret: must be given",
		`"secrets":{"k":"hunter2"}`:                      "/secrets/k: expected an object",
		`"secrets":{"k":{"source":"/bank/k"}}`:           "only for what lies in /bank, and /shop/web does not",
		`"secrets":{"k":{"source":"../k"}}`:              "not the path of a secret",
		`"secrets":{"k":{"source":"k","onChange":"no"}}`: "expected restart or update",

		`"secrets":{"k":{"source":"k","onChange":"update"}},"env":{"A":{"secret":"k"}}`:    "cannot change",
		k + `"container":{"type":"MESOS","volumes":[{"containerPath":"/k","secret":"k"}]}`: "relative to its sandbox",

		`"files":[{"path":"a"}]`:                                                       "exactly one of text and base64",
		`"files":[{"path":"a","text":"","mode":644}]`:                                  "an octal mode in quotes",
		`"files":[{"path":"a","text":"","mode":"4755"}]`:                               "an octal mode in quotes",
		`"files":[{"path":"../a","text":""}]`:                                          "a path in the sandbox",
		`"files":[{"path":"a","text":""},{"path":"./a","text":""}]`:                    "another file or a volume has this path",
		`"files":[{"path":"a","text":"` + strings.Repeat("x", dcos.MaxFiles+1) + `"}]`: "expected at most",
	} {
		_, err := app.Parse([]byte(`{"id":"/shop/web","cmd":"serve",` + fields + `}`))
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%.100s: got %v, want %q", fields, err, want)
		}
	}
}
