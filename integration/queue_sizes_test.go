package integration

import (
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

// Two short runs teach a job a small size. Then two elements of an array take nearly all that they
// ask for, beside an app that is the largest process of a full machine.
func TestQueueARunThatOutgrowsItsGuessStartsAgainAndHarmsNobody(t *testing.T) {
	parallel(t)
	dir := t.TempDir()
	leak.Check(t, leak.Scope{Match: []string{dir}})
	d := startDev(t, "--data-dir", dir, "--resources", "cpus:2;mem:440")
	l := &lender{api: d.api, sandboxes: dir + "/agent/sandboxes", shell: func(script string) (string, error) {
		out, err := exec.CommandContext(t.Context(), "sh", "-c", script).Output()
		return string(out), err
	}}
	l.reserve(t, 200, 185)
	if _, err := l.shell(`id=$(cat ` + dir + `/agent/id); file=/sys/fs/cgroup/memory/dcos/$id/memory.limit_in_bytes
		[ -e $file ] || file=/sys/fs/cgroup/dcos/$id/memory.max; echo 440M >$file
		for swap in ${file%/*}/memory.swappiness ${file%/*}/memory.swap.max; do [ ! -e $swap ] || echo 0 >$swap; done`); err != nil {
		t.Fatalf("limit the node's memory: %v", err)
	}
	cmd := `[ -z "$DCOS_ARRAY_INDEX" ] || { ` + holdUntil(145, "finish") + "; }"
	if _, err := d.api.CreateJob(t.Context(), fmt.Appendf(nil, `{"id": "shop.nightly", "run": {"cmd": %q, "cpus": 0.5, "mem": 160}}`, cmd)); err != nil {
		t.Fatal(err)
	}
	says := func(want string, args ...string) {
		t.Helper()
		if out := d.must(t, args...); !strings.Contains(out, want) {
			t.Fatalf("dcos %q lacks %q:\n%s", args, want, out)
		}
	}
	start := func(array string) string {
		run, err := d.api.StartRun(t.Context(), client.RunRequest{Job: "shop.nightly", Array: array})
		if err != nil {
			t.Fatal(err)
		}
		return run.ID
	}
	l.finish(t, start(""), "finished")
	l.finish(t, start(""), "finished")
	says("2 runs", "rightsize")
	says("these jobs start at most once", "rightsize", "/shop", "--apply")
	says("and 160 MiB, and can still use", "why", "shop.nightly")
	says("starts again", "rightsize", "shop.nightly", "--apply")
	says(`"rightsize": "all"`, "job", "show", "shop.nightly")
	d.must(t, "rightsize", "/owner", "--off")

	if err := l.in(l.owner.ID, "touch wake"); err != nil {
		t.Fatal(err)
	}
	eventually(t, time.Minute, "the app has its memory", func() error { return l.in(l.owner.ID, "test -e held") })
	id := start("1-2")
	eventually(t, time.Minute, "an element gives way", func() error {
		run, err := d.api.Run(t.Context(), id)
		if err == nil && !slices.ContainsFunc(run.Tasks, func(k client.RunTask) bool { return k.State == "killed" && strings.Contains(k.Message, "only a guess") }) {
			return fmt.Errorf("the run is %+v", run)
		}
		return err
	})
	says("further tasks reserve all that they ask for", "why", id)
	l.finish(t, id, "killed", "finished")
	l.rest(t)
	d.must(t, "marathon", "app", "remove", "/owner")
	if err := d.stop(syscall.SIGTERM); err != nil {
		t.Errorf("end: %v", err)
	}
}
