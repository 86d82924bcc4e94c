package cli

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

func TestJobIsAddedScheduledRunAndRemoved(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	w.attach()
	_, errs := w.run(cmdline.ExitFailed, "id: /shop/nightly\nrun:\n  cmd: work\n  cpu: 1\n", "job", "add")
	contains(t, errs, `standard input:4: /run/cpu: unknown field, did you mean "cpus"?`)
	w.run(cmdline.ExitOK, "id: /shop/nightly\nrun:\n  cmd: work\n", "job", "add")
	w.run(cmdline.ExitOK, "cron: 0 3 * * *\nconcurrencyPolicy: FORBID\n", "job", "schedule", "add", "/shop/nightly")
	_, errs = w.run(cmdline.ExitOK, "", "job", "schedule", "update", "shop.nightly", "--timezone", "Europe/Berlin")
	contains(t, errs, "runs next at 2026-02-01T02:00:00")
	w.run(cmdline.ExitOK, `{"id": "shop.nightly", "run": {"cmd": "other"}}`, "job", "update")
	w.run(cmdline.ExitOK, "", "job", "schedule", "disable", "shop.nightly")
	out, _ := w.run(cmdline.ExitOK, "", "job", "schedule", "show", "shop.nightly")
	contains(t, out, "0 3 * * *  false", "FORBID", "Europe/Berlin")
	w.run(cmdline.ExitNotFound, "", "job", "log", "shop.nightly")

	out, _ = w.run(cmdline.ExitOK, "", "job", "run", "shop.nightly")
	run := strings.TrimSpace(strings.TrimPrefix(out, "Run ID:"))
	if out, _ = w.run(cmdline.ExitOK, "", "job", "queue", "-q"); out != run+"\n" {
		t.Errorf("the queue is %q, want %s", out, run)
	}
	w.run(cmdline.ExitOK, "", "job", "suspend", run)
	out, _ = w.run(cmdline.ExitOK, "", "job", "queue")
	contains(t, out, run, "suspended")
	w.run(cmdline.ExitOK, "", "job", "resume", run)
	w.run(cmdline.ExitUsage, "", "job", "kill", "", "--all")
	w.cluster.Settle()
	task := slices.Collect(w.cluster.View().TasksOn("n1"))[0].ID
	w.writeLog(task, "stdout", "half way\nno end")
	w.writeLog(task, "stderr", "disk full\n")
	_, errs = w.run(cmdline.ExitConflict, "", "job", "remove", "shop.nightly")
	contains(t, errs, "--stop-current-job-runs")
	w.cluster.Status(task, dcos.TaskFailed)
	w.cluster.Settle()

	if out, errs = w.run(cmdline.ExitOK, "", "job", "log", "shop.nightly"); out != "half way\nno end" || errs != "disk full\n" {
		t.Errorf("the log is %q and %q", out, errs)
	}
	out, _ = w.run(cmdline.ExitOK, "", "job", "history", "shop.nightly", "--failures")
	contains(t, out, run, "failed     3  exited with code 3")
	for _, name := range []string{"shop.nightly", "/shop/nightly", run} {
		out, _ = w.run(cmdline.ExitOK, "", "why", name)
		contains(t, out, "it failed: exited with code 3", "disk full")
	}
	w.run(cmdline.ExitConflict, "", "job", "kill", run)
	w.run(cmdline.ExitUsage, "", "job", "kill", "shop.nightly")
	out, _ = w.run(cmdline.ExitOK, "", "job", "remove", "shop.nightly", "--json")
	w.run(cmdline.ExitNotFound, "", "job", "show", "shop.nightly")
	w.run(cmdline.ExitOK, out, "job", "add")
}

// detached starts a run and returns the app that does its work.
func (w *world) detached(args ...string) *dcos.App {
	w.t.Helper()
	out, _ := w.run(cmdline.ExitOK, "", append([]string{"run", "--detach", "--json"}, args...)...)
	var run client.Run
	if err := json.Unmarshal([]byte(out), &run); err != nil {
		w.t.Fatal(err)
	}
	r, _ := w.cluster.View().Run(dcos.RunID(run.ID))
	row, _ := w.cluster.View().App(r.App)
	return row.App
}

func TestRunTakesItsTaskFromFlagsAndFromAnApp(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	w.attach()
	w.run(cmdline.ExitOK, `{"id": "/shop/web", "cmd": "serve", "mem": 99, "env": {"A": "1", "B": "2"}, "container": {"docker": {"image": "shop:1"}}}`, "marathon", "app", "add", "--no-wait")
	a := w.detached("--like", "/shop/web", "-e", "B=3", "--cpus", "0.5", "console", "--flag")
	if a.Cmd != "" || !slices.Equal(a.Args, []string{"console", "--flag"}) || a.Env["A"]+a.Env["B"] != "13" || a.Container.Image != "shop:1" || a.Need.Mem != resource.Whole(99) || a.Need.CPUs.Float() != 0.5 {
		t.Errorf("like the app: %+v", a)
	}
	a = w.detached("--secret", "/shop/db-password", "--secret", "KEY=/key", "--", "env")
	if !strings.HasPrefix(string(a.ID), "/shop/run/") || a.Secrets[a.SecretEnv["DB_PASSWORD"]].ID() != "/shop/db-password" || a.Secrets[a.SecretEnv["KEY"]].ID() != "/key" {
		t.Errorf("with secrets: %+v", a)
	}
	before := w.cluster.View().Index()
	out, _ := w.run(cmdline.ExitOK, "", "run", "--dry-run", "--cpus", "100", "--array", "1-5", "--", "true")
	contains(t, out, "5 tasks of 100 CPUs", "keep it in the queue")
	w.run(cmdline.ExitUsage, "", "run")
	w.run(cmdline.ExitUsage, "", "run", "-i", "--array", "1-2", "cat")
	w.run(cmdline.ExitUsage, "", "run", "-e", "UNSET", "true")
	w.run(cmdline.ExitNotFound, "", "run", "--like", "/none", "true")
	w.run(cmdline.ExitFailed, "", "run", "--array", "1-1000000", "true")
	w.run(cmdline.ExitFailed, "", "run", "--like", "/shop/web", "--secret", "/bank/key", "true")
	if w.cluster.View().Index() != before {
		t.Error("a run that was refused has changed the state")
	}
}
