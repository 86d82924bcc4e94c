package integration

import (
	"os/exec"
	"strconv"
	"strings"
	"testing"
)

func TestMachineKernelIsTriedAndNotLookedUp(t *testing.T) {
	parallel(t)
	h := bareCluster(t, "h1").masters[0]
	// The kernel lists no file system whose module it has not loaded yet.
	mustRun(t, h, "sh", "-ec", "grep -v overlay /proc/filesystems >/root/list; mount --bind /root/list /proc/filesystems")
	if _, out, err := h.Run(t.Context(), installer, "install", "--role", "both", "--dry-run"); err != nil || strings.Contains(out, "the kernel has no") {
		t.Errorf("the dry run: %v\n%s", err, out)
	}
	out, _, _ := h.Run(t.Context(), installer, "node", "doctor", "--json") // it may find other faults
	mustContain(t, "the doctor", out, "overlayfs for images: available", "nftables for networks: available")

	without := func(call, errno, role string) (string, error) {
		out, err := exec.CommandContext(t.Context(), "strace", "-f", "-o", "/dev/null", "-e", "inject="+call+":error="+errno,
			"nsenter", "--all", "--root", "--wd", "--target", strconv.Itoa(h.PID1()), installer, "install", "--role", role, "--dry-run").CombinedOutput()
		return string(out), err
	}
	if out, err := without("fsopen", "ENODEV", "both"); err == nil || !strings.Contains(out, "the kernel has no overlayfs") {
		t.Errorf("an agent without overlayfs: %v\n%s", err, out)
	}
	if out, err := without("fsopen", "ENODEV", "master"); err != nil {
		t.Errorf("a master without overlayfs: %v\n%s", err, out)
	}
	if out, err := without("sendto,sendmsg", "EOPNOTSUPP", "both"); err != nil || !strings.Contains(out, "warning: the kernel has no veth and no VXLAN and no nftables") {
		t.Errorf("an agent without networks: %v\n%s", err, out)
	}
}
