package integration

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestEfficiencyImportantWorkDisplacesAJobThatLaterFinishes(t *testing.T) {
	parallel(t)
	d := startDev(t, "--resources", "cpus:1;mem:512", "--lend-window-seconds", "2")
	shows := func(want string, args ...string) {
		t.Helper()
		eventually(t, setupLimit, strings.Join(args, " ")+" says "+want, func() error {
			if out, errs, _ := d.run(t, "", args...); !strings.Contains(out+errs, want) {
				return fmt.Errorf("it says %s%s", out, errs)
			}
			return nil
		})
	}
	give := func(doc string, args ...string) string {
		t.Helper()
		out, errs, code := d.run(t, doc, args...)
		if code != 0 {
			t.Fatalf("%q: exit code %d: %s%s", args, code, out, errs)
		}
		return out + errs
	}

	// The first attempt stays until it is displaced, and takes a moment to end.
	const work = `test $DCOS_RUN_ATTEMPT != 1 || { trap 'sleep 1; exit 0' TERM; sleep 600 & wait; }`
	give(fmt.Sprintf(`{"id": "nightly", "priority": "low", "run": {"cmd": %q, "cpus": 1, "mem": 32}}`, work), "job", "add", "-")
	give("", "job", "run", "nightly")
	shows("running", "task", "list")

	const web = `{"id": "/web", "cmd": "exec sleep 600", "cpus": 0.1, "mem": 32, "priority": "high"}`
	if out := give(web, "marathon", "app", "add", "--dry-run"); !strings.Contains(out, "it displaces 1 task of /nightly/") {
		t.Errorf("the dry run says %s", out)
	}
	give(web, "marathon", "app", "add", "--wait")
	shows("uses up no retry: displaced by /web, whose priority is high", "why", "nightly")
	give("", "marathon", "app", "remove", "/web")
	shows("it succeeded", "why", "nightly")

	// A framework runs a task in what is idle, beside an app that has reserved every CPU.
	give(`{"id": "/owner", "cmd": "exec sleep 600", "cpus": 1, "mem": 32}`, "marathon", "app", "add", "--wait")
	s := d.mesos(t).subscribe(t, objectOf(t, `"capabilities":[{"type":"REVOCABLE_RESOURCES"}]`))
	const borrowed = `"resources":[{"name":"cpus","type":"SCALAR","scalar":{"value":0.01},"revocable":{}},` +
		`{"name":"mem","type":"SCALAR","scalar":{"value":32},"revocable":{}}]`
	tries := 0
	eventually(t, setupLimit, "a revocable task finishes", func() error {
		o := s.offer()
		if !slices.ContainsFunc(o.Resources, func(r mesosObject) bool { return r["revocable"] != nil }) {
			s.accept(o)
			return errors.New("nothing revocable is offered")
		}
		tries++
		id := fmt.Sprint("guest-", tries)
		s.launch(o, o.taskWith(t, id, "grep -qx 1000 /proc/self/oom_score_adj", borrowed))
		u := s.update(id)
		for range 2 {
			if u.State == "TASK_STARTING" || u.State == "TASK_RUNNING" {
				u = s.update(id)
			}
		}
		if u.State != "TASK_FINISHED" { // a busy machine may take back what it has lent
			return fmt.Errorf("the task ends as %+v", u)
		}
		return nil
	})
}
