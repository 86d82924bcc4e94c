package integration

import (
	"cmp"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/leak"
	"github.com/dcos-go/dcos/pkg/client"
)

// lender is a node whose CPUs and memory are all reserved by an app that sleeps. Its tasks
// take their cues from files in their sandboxes, so that they need no master.
type lender struct {
	api       *client.Client
	shell     func(script string) (string, error) // runs on the node
	sandboxes string
	owner     client.Task
}

// holdUntil is a command that takes some MiB, creates the file "held", and keeps them until
// there is a file with a name.
func holdUntil(mib int, file string) string {
	return fmt.Sprintf("dd if=/dev/zero bs=%dM count=1 2>/dev/null | { head -c 1 | wc -c | grep -q 1 && touch held; until [ -e %s ]; do sleep 0.2; done; }", mib, file)
}

// reserve starts the app, which asks for one CPU and some MiB, and takes others when it wakes.
func (l *lender) reserve(t *testing.T, asks, takes int) {
	t.Helper()
	cmd := "until [ -e wake ]; do sleep 0.2; done; " + holdUntil(takes, "rest") + "; exec sleep 100000"
	doc := fmt.Sprintf(`{"id": "/owner", "cmd": %q, "cpus": 1, "mem": %d, "portDefinitions": []}`, cmd, asks)
	if _, err := l.api.PutApp(t.Context(), "/owner", []byte(doc), client.Write{}); err != nil {
		t.Fatal(err)
	}
	eventually(t, time.Minute, "the app runs", func() error {
		all, err := l.api.Tasks(t.Context(), client.Query{Filter: "app=/owner,state=running"})
		if err != nil || len(all.Items) == 0 {
			return cmp.Or(err, errors.New("it has no running task"))
		}
		l.owner = all.Items[0]
		return nil
	})
}

// borrow starts a best-effort job with one attempt, and returns its run once it holds some MiB.
func (l *lender) borrow(t *testing.T, job string, mib int) string {
	t.Helper()
	doc := fmt.Sprintf(`{"id": %q, "priority": "best-effort", "run": {"cmd": %q, "cpus": 0.25, "mem": %d}}`, job, holdUntil(mib, "finish"), mib+16)
	if _, err := l.api.CreateJob(t.Context(), []byte(doc)); err != nil {
		t.Fatal(err)
	}
	run, err := l.api.StartRun(t.Context(), client.RunRequest{Job: job})
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, 2*time.Minute, "the job holds its memory", func() error {
		if run, err = l.api.Run(t.Context(), run.ID); err != nil {
			return err
		}
		if len(run.Tasks) == 0 {
			return fmt.Errorf("the run is %s: %s", run.State, run.Why)
		}
		if err := l.in(run.Tasks[len(run.Tasks)-1].ID, "test -e held"); err != nil {
			return fmt.Errorf("the run is %+v: %w", run, err)
		}
		return nil
	})
	return run.ID
}

// in runs a command in a task's sandbox.
func (l *lender) in(task, command string) error {
	_, err := l.shell(fmt.Sprintf("cd %s/%s && %s", l.sandboxes, task, command))
	return err
}

// wake makes the app take its memory, and waits until the job has lost its own.
func (l *lender) wake(t *testing.T) {
	t.Helper()
	if holds, err := l.jobHolds(); !holds {
		t.Fatalf("the job has no memory to lose: %v", err)
	}
	if err := l.in(l.owner.ID, "touch wake"); err != nil {
		t.Fatal(err)
	}
	eventually(t, time.Minute, "the app has its memory", func() error { return l.in(l.owner.ID, "test -e held") })
	eventually(t, time.Minute, "the job's memory is free", func() error {
		holds, err := l.jobHolds()
		if holds {
			return errors.New("its process still runs")
		}
		return err
	})
}

// jobHolds reports whether a best-effort task of the node has the process that holds memory.
func (l *lender) jobHolds() (bool, error) {
	out, err := l.shell(`group=dcos/$(cat ` + l.sandboxes + `/../id)/.best-effort
		for pid in $(cat /sys/fs/cgroup/$group/*/cgroup.procs /sys/fs/cgroup/memory/$group/*/cgroup.procs); do grep -x dd /proc/$pid/comm; done; true`)
	return out != "", err
}

// finish lets a run succeed, and checks how its tasks have ended and that the app was left alone.
func (l *lender) finish(t *testing.T, id string, want ...string) {
	t.Helper()
	var run client.Run
	eventually(t, 2*time.Minute, "the run ends", func() (err error) {
		if run, err = l.api.Run(t.Context(), id); err != nil || run.EndedAt != "" {
			return err
		}
		for _, k := range run.Tasks {
			_ = l.in(k.ID, "touch finish") // it may have no sandbox yet
		}
		return fmt.Errorf("the run is %s: %s", run.State, run.Why)
	})
	var ends []string
	for _, k := range run.Tasks {
		if ends = append(ends, k.State); k.State == "killed" && strings.HasPrefix(k.Message, "evicted") {
			ends[len(ends)-1] = "evicted"
		}
		t.Logf("%s: %s: %s", k.ID, k.State, k.Message)
	}
	if run.State != "succeeded" || !slices.Equal(slices.Compact(ends), want) {
		t.Errorf("the run has %s (%s) after %q, want success after %q", run.State, run.Why, ends, want)
	}
	all, err := l.api.Tasks(t.Context(), client.Query{Filter: "app=/owner"})
	if err != nil || len(all.Items) != 1 || all.Items[0].ID != l.owner.ID || all.Items[0].State != "running" {
		t.Errorf("the app's tasks are %+v, %v", all.Items, err)
	}
}

// rest makes the app give up its memory, after checking that it has lost none of it.
func (l *lender) rest(t *testing.T) {
	t.Helper()
	eventually(t, time.Minute, "the app's usage is known", func() error {
		u, err := l.api.TaskUsage(t.Context(), l.owner.Node, l.owner.ID)
		if err == nil && u.OOMKills != 0 {
			t.Fatalf("the app has lost %d processes to the OOM killer", u.OOMKills)
		}
		return err
	})
	if err := l.in(l.owner.ID, "touch rest"); err != nil {
		t.Fatal(err)
	}
}

func TestEfficiencyAJobRunsInIdleReservationsUntilTheirOwnerWakes(t *testing.T) {
	parallel(t)
	dir := t.TempDir()
	leak.Check(t, leak.Scope{Match: []string{dir}})
	d := startDev(t, "--data-dir", dir, "--resources", "cpus:1;mem:160", "--lend-window-seconds", "2")
	l := &lender{api: d.api, sandboxes: dir + "/agent/sandboxes", shell: func(script string) (string, error) {
		out, err := exec.CommandContext(t.Context(), "sh", "-c", script).Output()
		return string(out), err
	}}
	l.reserve(t, 160, 120)
	l.finish(t, l.borrow(t, "first", 16), "finished")
	run := l.borrow(t, "second", 64)
	l.wake(t)
	l.rest(t)
	l.finish(t, run, "evicted", "finished")
	d.must(t, "marathon", "app", "remove", "/owner")
	if err := d.stop(syscall.SIGTERM); err != nil {
		t.Errorf("end: %v", err)
	}
}
