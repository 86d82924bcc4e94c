//go:build root

package container

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// "ip netns exec" gives a program a new /sys without control groups.
func TestNodeWithoutControlGroupsSaysSoAndRunsProcesses(t *testing.T) {
	needRoot(t)
	const inside = "DCOS_TEST_HIDDEN_GROUPS"
	if os.Getenv(inside) == "" {
		cmd := exec.CommandContext(t.Context(), "/proc/self/exe", "-test.run=^"+t.Name()+"$")
		cmd.Env = append(os.Environ(), inside+"=1")
		cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: unix.CLONE_NEWNS}
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return
	}
	if err := unix.Unmount("/sys", unix.MNT_DETACH); err != nil {
		t.Fatal(err)
	}
	if err := unix.Mount("none", "/sys", "sysfs", 0, ""); err != nil {
		t.Fatal(err)
	}
	c := Probe("n-hidden")
	if got := c.Kinds(); !slices.Equal(got, []dcos.Kind{dcos.KindProcess}) {
		t.Errorf("kinds of task: %v", got)
	}
	if missing := strings.Join(c.NotEnforced, "\n"); !strings.Contains(missing, "control groups cannot be created") || !strings.Contains(missing, "cgroup mount") {
		t.Errorf("not enforced: %s; want the missing control groups", missing)
	}
	r, err := New(Config{Dir: t.TempDir(), AgentID: "n-hidden"})
	if err != nil {
		t.Fatal(err)
	}
	if err := r.Close(); err != nil {
		t.Error(err)
	}
}
