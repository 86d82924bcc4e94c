package cli

import (
	"slices"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/dcos"
)

const clock = `{"id": "/clock", "cmd": "while sleep 1; do date; done", "cpus": 0.1, "mem": 32}`

func TestTheTourOfTheReadmeRuns(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	w.attach()
	w.live()
	out, _ := w.run(cmdline.ExitOK, "", "cluster", "status")
	contains(t, out, "test (c0ffee00-0000-4000-8000-000000000001)", "1 of 1 healthy", "Health    ok")
	out, _ = w.run(cmdline.ExitOK, "", "node", "list")
	contains(t, out, "HOSTNAME", "n1.example", "master (leader)", "ACTIVE", "0/4")
	out, _ = w.run(cmdline.ExitOK, "", "package", "search")
	contains(t, out, "NAME", "hello-world", "redis", "True")
	out, errs := w.run(cmdline.ExitOK, `{"service": {"name": "greeter", "instances": 2}, "hello": {"message": "Good morning"}}`,
		"package", "install", "hello-world", "--yes", "--options", "-")
	contains(t, out, "Installed hello-world", "as /greeter")
	contains(t, errs, "/greeter: 2 of 2 running", "To see its address: dcos task list\n")
	out, _ = w.run(cmdline.ExitOK, "", "task", "list", "greeter")
	if n := strings.Count(out, "running"); n != 2 {
		t.Errorf("%d tasks are running, want 2:\n%s", n, out)
	}
	out, _ = w.run(cmdline.ExitOK, "", "why", "/greeter")
	contains(t, out, "/greeter: 2 of 2 running")

	out, errs = w.run(cmdline.ExitOK, clock, "marathon", "app", "add")
	contains(t, out, "Created deployment ")
	contains(t, errs, "/clock: 1 of 1 running")
	out, _ = w.run(cmdline.ExitOK, "", "marathon", "app", "list")
	contains(t, out, "ID        MEM  CPUS  TASKS  STATE", "/clock     32   0.1  1/1    running", "/greeter")
	id := taskIDs(w)[0]
	w.writeLog(id, "stdout", "one\ntwo\nthree\nfour\n")
	out, _ = w.run(cmdline.ExitOK, "", "task", "log", "clock", "--lines", "3")
	if out != "two\nthree\nfour\n" {
		t.Errorf("the last three lines are %q", out)
	}
	_, errs = w.run(cmdline.ExitOK, "", "marathon", "app", "update", "/clock", "instances=3")
	contains(t, errs, "/clock: 3 of 3 running")
	if ids := taskIDs(w); len(ids) != 3 {
		t.Errorf("tasks %v, want 3", ids)
	}
	_, errs = w.run(cmdline.ExitOK, `{"id": "/giant", "cmd": "sleep 1000", "cpus": 1000, "mem": 32}`, "marathon", "app", "add")
	contains(t, errs, "/giant is accepted but not running yet", "Try: dcos why /giant")
	out, _ = w.run(cmdline.ExitOK, "", "why", "/giant")
	contains(t, out, "0 of 1 running", "Try: ask for")
	_, errs = w.run(cmdline.ExitOK, "", "marathon", "app", "remove", "/giant")
	contains(t, errs, "/giant has been removed")
	w.run(cmdline.ExitOK, "", "marathon", "app", "remove", "/clock")
	out, errs = w.run(cmdline.ExitOK, "", "package", "uninstall", "hello-world", "--app-id", "/greeter", "--yes")
	contains(t, out, "Uninstalled hello-world")
	contains(t, errs, "/greeter has been removed", "hello-world has been removed")
	out, errs = w.run(cmdline.ExitOK, "", "package", "list")
	if out != "" || !strings.Contains(errs, "nothing is installed") {
		t.Errorf("an empty list printed %q to standard output, %q to standard error", out, errs)
	}
}

// taskIDs returns the ids of the tasks of /clock.
func taskIDs(w *world) []dcos.TaskID {
	out, _ := w.run(cmdline.ExitOK, "", "task", "list", "clock", "--quiet")
	var ids []dcos.TaskID
	for line := range strings.Lines(out) {
		ids = append(ids, dcos.TaskID(strings.TrimSpace(line)))
	}
	slices.Sort(ids)
	return ids
}
