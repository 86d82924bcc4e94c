//go:build proof

package integration

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/images"
)

// The shims of an earlier release outlive the upgrade, and know none of the newer
// requests.
func TestTasksOfTheLastReleaseGoOnAndGetTheirStopSignal(t *testing.T) {
	dir := t.TempDir()
	t.Cleanup(func() { noGroups(t, dir) })
	reg := images.Serve(t, "127.0.0.1:0", "busybox:1")
	d := devOf(t, binaryOf(t, "level3", releases["level3"]), dir)
	started := make(map[string]string)
	for id, app := range map[string]map[string]any{"/command": sleeper("/command", 1), "/image": imageApp("/image", reg.Address()+"/library/busybox:1")} {
		app["cpus"], app["taskKillGracePeriodSeconds"] = 0.2, 5
		app["cmd"] = `sh -c 'trap "echo flushed; exit" TERM; echo row-end; while :; do sleep 0.2; done'; echo ended`
		d.define(t, app)
		d.logged(t, id)
		started[id] = d.runningTasks(t, id, 1)[0].ID
	}
	if err := d.stop(syscall.SIGKILL); err == nil {
		t.Fatal("the old release had ended by itself")
	}
	d = startDev(t, "--data-dir", dir)
	for id, task := range started {
		eventually(t, time.Minute, "a program runs in "+task, func() error {
			if _, errs, code := d.run(t, "", "task", "exec", task, "sh", "-c", "(sleep 100 &); exit 3"); code != 3 {
				return fmt.Errorf("exit code %d: %s", code, errs)
			}
			return nil
		})
		d.must(t, "marathon", "app", "stop", id)
	}
	d.allEnded(t)
	for _, task := range started {
		if out := d.must(t, "task", "log", "--completed", task); !strings.HasSuffix(out, "flushed\n") {
			t.Errorf("%s wrote %q, want it to end with its answer to SIGTERM", task, out)
		}
	}
	if err := d.stop(syscall.SIGTERM); err != nil {
		t.Error(err)
	}
}
