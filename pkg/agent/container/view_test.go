//go:build root

package container

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/agent/sandbox"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// ownLimits prints what programs find that size themselves by their limits. They
// read their own group, and where the hierarchies are mounted and with which
// root.
const ownLimits = `
awk '{for (i = 7; i < NF; i++) if ($i == "-") kind = $(i+1); if (kind ~ /^cgroup/) print $4, $5}' /proc/self/mountinfo >mounts
test -s mounts || echo none
grep -v '^/ ' mounts
cut -d: -f3- /proc/self/cgroup | grep -vx /
cat /sys/fs/cgroup/memory/memory.limit_in_bytes /sys/fs/cgroup/memory.max 2>/dev/null
mkdir /sys/fs/cgroup/memory/x /sys/fs/cgroup/x 2>/dev/null && echo writable
true`

func TestACommandFindsItsOwnLimitsWhereProgramsLook(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	s := b.spec(dcos.KindCommand, "sized", ownLimits)
	s.Limits.MemBytes = 256 << 20
	want := "268435456\n"
	if !b.r.caps.Memory {
		want = ""
	}
	if exit, out := b.run(s); exit != (dcos.Exit{}) || out != want {
		t.Errorf("exit %+v, output %q, want %q, errors %q", exit, out, want, b.log("sized", sandbox.Stderr))
	}
}

// The library detects the version once per process, so the test runs again in
// another one.
func TestACommandFindsItsOwnLimitsInVersion2Too(t *testing.T) {
	needRoot(t)
	const script = `umount -l /sys/fs/cgroup && mount -t cgroup2 cgroup2 /sys/fs/cgroup && exec "$0" -test.v -test.run='^TestACommandFindsItsOwnLimitsWhereProgramsLook$'`
	exe, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	out, err := exec.CommandContext(t.Context(), "unshare", "--mount", "--propagation", "private", "sh", "-c", script, exe).CombinedOutput()
	if err != nil || !strings.Contains(string(out), "--- PASS: TestACommandFinds") {
		t.Errorf("%v\n%s", err, out)
	}
}

func TestACommandSeesNoSocketsThatControlTheMachine(t *testing.T) {
	needRoot(t)
	shown, hidden := socketIn(t, "shown"), socketIn(t, "hidden")
	b := newBench(t)
	b.conf.HostPaths = []string{filepath.Dir(shown)}
	b.restart()
	s := b.spec(dcos.KindCommand, "sockets", fmt.Sprintf(`find /run/ -type s; stat -c '%%a %%n' %s; echo 1 >/run/my.pid && cat /run/my.pid`, filepath.Dir(hidden)))
	want := shown + "\n750 " + filepath.Dir(hidden) + "\n1\n"
	if exit, out := b.run(s); exit != (dcos.Exit{}) || out != want {
		t.Errorf("exit %+v, output %q, want %q, errors %q", exit, out, want, b.log("sockets", sandbox.Stderr))
	}
	if _, err := os.Stat("/run/my.pid"); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the machine's /run has the task's file: %v", err)
	}
}

func TestVolumesAreMountedBelowTheRunOfACommand(t *testing.T) {
	needRoot(t)
	from, to := socketIn(t, "from"), socketIn(t, "to")
	below := filepath.Join(filepath.Dir(to), "below")
	if err := os.Mkdir(below, 0o755); err != nil {
		t.Fatal(err)
	}
	b := newBench(t)
	b.conf.HostPaths = []string{filepath.Dir(from)}
	b.restart()
	within := filepath.Join(below, filepath.Base(from))
	s := b.spec(dcos.KindCommand, "volumes", "test -S "+to+" && test -S "+within)
	s.Binds = []dcos.Bind{{HostPath: from, Target: to}, {HostPath: filepath.Dir(from), Target: below}}
	if exit, _ := b.run(s); exit != (dcos.Exit{}) {
		t.Errorf("exit %+v, errors %q", exit, b.log("volumes", sandbox.Stderr))
	}
}

// socketIn returns a listening socket in a new directory below /run, like a
// daemon's.
func socketIn(t *testing.T, name string) string {
	t.Helper()
	dir := fmt.Sprintf("/run/dcos-test-%d-%s", os.Getpid(), name)
	if err := os.Mkdir(dir, 0o750); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	l, err := net.Listen("unix", filepath.Join(dir, "control.sock"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l.Addr().String()
}

func TestRootIsRefusedOnTheMachinesFilesWhereItsOperatorSaysSo(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	b.conf.RefuseRoot = true
	b.restart()
	ambient := func(caps ...string) *dcos.Caps {
		bits, err := dcos.ParseCaps(caps)
		if err != nil {
			t.Fatal(err)
		}
		return &dcos.Caps{Bounding: bits, Effective: bits, Ambient: true}
	}
	for _, row := range []struct {
		name, user string
		caps       *dcos.Caps
		kind       dcos.Kind
		refused    string
	}{
		{"none", "", nil, dcos.KindCommand, "name another user"},
		{"root", "root", nil, dcos.KindCommand, "name another user"},
		{"number", "0:65534", nil, dcos.KindCommand, "name another user"},
		{"process", "", nil, dcos.KindProcess, "name another user"},
		{"files", "nobody", ambient("NET_RAW", "DAC_OVERRIDE"), dcos.KindCommand, "CAP_DAC_OVERRIDE"},
		{"becomes", "nobody", ambient("SETUID"), dcos.KindCommand, "CAP_SETUID"},
		{"nobody", "nobody", nil, dcos.KindCommand, ""},
		{"ping", "nobody", ambient("NET_RAW"), dcos.KindCommand, ""},
	} {
		s := b.spec(row.kind, dcos.TaskID("refused."+row.name), "true")
		s.User, s.Process.Caps = row.user, row.caps
		_, err := b.r.Start(t.Context(), s)
		if row.refused == "" && err != nil || row.refused != "" && (!errors.Is(err, dcos.ErrInvalid) || !strings.Contains(err.Error(), row.refused)) {
			t.Errorf("%s: %v, want a refusal with %q", row.name, err, row.refused)
		}
	}
	s := b.image("refused.image", b.layers(), "true")
	if _, err := b.r.Start(t.Context(), s); err != nil {
		t.Errorf("root in an image: %v", err)
	}
}
