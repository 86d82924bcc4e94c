package cli

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
)

const bridged = `{"id":"/web","cpus":1,"instances":0,"env":{"A":"1","B":"2"},"resourceLimits":{"cpus":4},"networks":[{"mode":"container/bridge"}],
	"container":{"type":"DOCKER","docker":{"image":"lab/web:1","parameters":[{"key":"workdir","value":"/srv"}]},
	"portMappings":[{"containerPort":80,"hostPort":31555,"name":"http"}]}}`

func (w *world) app(id string) client.App {
	w.t.Helper()
	out, _ := w.run(cmdline.ExitOK, "", "marathon", "app", "show", id)
	var a client.App
	if err := json.Unmarshal([]byte(out), &a); err != nil {
		w.t.Fatal(err)
	}
	a.Version, a.VersionInfo, a.Deployments = "", nil, nil
	return a
}

func TestAnUpdateOfAnAppChangesExactlyWhatItNames(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	w.attach()
	w.live()
	w.run(cmdline.ExitOK, bridged, "marathon", "app", "add")
	for _, tt := range []struct {
		name, in string
		args     []string
		said     string
		change   func(*client.App)
	}{
		{
			"the image alone", `{"container":{"docker":{"image":"lab/web:2"}}}`, nil, "Changed: container.docker.image\n",
			func(a *client.App) { a.Container.Docker.Image = "lab/web:2" },
		},
		{"one variable", "", []string{`env={"B":"3"}`}, "Changed: env.B\n", func(a *client.App) { a.Env["B"] = "3" }},
		{"no more variable", `{"env":{"A":null}}`, nil, "Changed: env.A\n", func(a *client.App) { delete(a.Env, "A") }},
		{"an amount without its limits", "", []string{"cpus=2"}, "Changed: cpus\n", func(a *client.App) { a.CPUs = 2 }},
		{"what is so already", "", []string{"cpus=2"}, "Changed: nothing\n", func(*client.App) {}},
		{"a field that goes", "", []string{"resourceLimits=null"}, "Changed: resourceLimits\n", func(a *client.App) { a.ResourceLimits = nil }},
		{
			"a check", `{"check":{"exec":{"command":{"shell":"true"}},"intervalSeconds":5}}`, nil, "Changed: check\n",
			func(a *client.App) {
				a.Check = &client.InfoCheck{Exec: &client.ExecCheck{Command: client.ExecCommand{Shell: "true"}}, IntervalSeconds: 5, TimeoutSeconds: 20, DelaySeconds: 15}
			},
		},
		{
			"another kind of check", `{"check":{"tcp":{"portIndex":0}}}`, nil, "Changed: check.exec, check.tcp\n",
			func(a *client.App) { zero := 0; a.Check.Exec, a.Check.TCP = nil, &client.PortCheck{PortIndex: &zero} },
		},
		{"a command, and then none", "", []string{"cmd=null", `args=["x"]`}, "Changed: args\n", func(a *client.App) { a.Args = []string{"x"} }},
	} {
		want := w.app("/web")
		tt.change(&want)
		args := append([]string{"marathon", "app", "update", "/web"}, tt.args...)
		tried, _ := w.run(cmdline.ExitOK, tt.in, append(args, "--dry-run")...)
		if fields := strings.TrimSpace(strings.TrimPrefix(tt.said, "Changed: ")); fields == "nothing" {
			contains(t, tried, "leave app /web unchanged")
		} else {
			contains(t, tried, "change these fields of /web: "+fields+"\n")
		}
		_, said := w.run(cmdline.ExitOK, tt.in, args...)
		contains(t, said, tt.said)
		if d := cmp.Diff(want, w.app("/web")); d != "" {
			t.Errorf("%s: differs:\n%s", tt.name, d)
		}
	}
	_, errs := w.run(cmdline.ExitFailed, `{"env":{"A":"1","A":"2"}}`, "marathon", "app", "update", "/web")
	contains(t, errs, `"A" is given twice`)
}

func TestLabelsWithoutEffectAreSaidWhenAnAppIsAdded(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	w.attach()
	w.live()
	_, errs := w.run(cmdline.ExitOK, `{"id":"/vip","cmd":"sleep 1","instances":0,"portDefinitions":[{"port":0,"labels":{"VIP_0":"/vip"}}]}`, "marathon", "app", "add")
	contains(t, errs, `Warning: /vip: label "VIP_0" has no effect`)
}

func TestAppsStartStopRestartAndShow(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	w.attach()
	w.live()
	w.run(cmdline.ExitOK, clock, "marathon", "app", "add", "-")
	var app client.App
	out, _ := w.run(cmdline.ExitOK, "", "marathon", "app", "show", "clock")
	if err := json.Unmarshal([]byte(out), &app); err != nil || app.ID != "/clock" || app.TasksRunning != 1 {
		t.Errorf("show: %v, %s", err, out)
	}
	w.run(cmdline.ExitOK, "", "marathon", "app", "update", "clock", "cmd=true", `env={"A": "b"}`)
	out, _ = w.run(cmdline.ExitOK, "", "marathon", "app", "show", "clock", "--app-version", "-1")
	contains(t, out, "while sleep 1")
	out, _ = w.run(cmdline.ExitOK, "", "marathon", "app", "show", "clock")
	contains(t, out, `"cmd": "true"`, `"A": "b"`)
	var versions []string
	out, _ = w.run(cmdline.ExitOK, "", "marathon", "app", "version", "list", "clock", "--max-count", "2")
	if err := json.Unmarshal([]byte(out), &versions); err != nil || len(versions) != 2 {
		t.Errorf("versions: %v, %s", err, out)
	}
	before := taskIDs(w)
	w.run(cmdline.ExitOK, "", "marathon", "app", "restart", "clock")
	if after := taskIDs(w); slices.Equal(before, after) {
		t.Errorf("a restart kept the tasks %v", after)
	}
	_, errs := w.run(cmdline.ExitOK, "", "marathon", "app", "stop", "clock")
	contains(t, errs, "0 of 0 running")
	_, errs = w.run(cmdline.ExitOK, "", "marathon", "app", "stop", "clock")
	contains(t, errs, "already stopped")
	w.run(cmdline.ExitOK, "", "marathon", "app", "start", "clock", "2")
	_, errs = w.run(cmdline.ExitOK, "", "marathon", "app", "start", "clock")
	contains(t, errs, "already started, with 2 instances; to scale it: dcos marathon app update /clock instances=N")
	out, _ = w.run(cmdline.ExitOK, "", "marathon", "task", "list", "clock", "--json")
	contains(t, out, `"appId": "/clock"`)
	out, _ = w.run(cmdline.ExitOK, "", "marathon", "app", "kill", "clock")
	if n := strings.Count(out, "clock.instance"); n != 2 {
		t.Errorf("%d killed, want 2: %s", n, out)
	}
}
