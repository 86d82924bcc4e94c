//go:build root

package container

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/sim/sizetest"
)

// inOwnNetwork runs the test again in a process with its own network namespace.
// It reports whether this is that process; if not, the test is done. Such tests run
// side by side, which others cannot, since a bench counts the descriptors of its process.
func inOwnNetwork(t *testing.T) bool {
	t.Helper()
	const env = "DCOS_TEST_OWN_NETWORK"
	if os.Getenv(env) != "" {
		return true
	}
	t.Parallel()
	cmd := exec.CommandContext(t.Context(), "/proc/self/exe", "-test.run=^"+t.Name()+"$", "-test.v")
	cmd.Env = append(os.Environ(), env+"=1")
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v:\n%s", err, out)
	}
	return false
}

// namespaces returns the namespaces of this process's threads.
func namespaces(t *testing.T) map[string]bool {
	t.Helper()
	files, err := filepath.Glob("/proc/self/task/*/ns/*")
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]bool{}
	for _, f := range files {
		if to, err := os.Readlink(f); err == nil && !strings.HasSuffix(f, "_for_children") {
			all[to] = true
		}
	}
	return all
}

func links(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile("/proc/net/dev")
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for line := range strings.SplitSeq(string(text), "\n") {
		if name, _, ok := strings.Cut(line, ":"); ok {
			names = append(names, strings.TrimSpace(name))
		}
	}
	return strings.Join(names, " ")
}

func TestANetworkOfItsOwnGoesWithItsTask(t *testing.T) {
	needRoot(t)
	if !inOwnNetwork(t) {
		return
	}
	b := newBench(t)
	b.conf.Subnet = netip.MustParsePrefix("172.31.254.0/24")
	b.restart()
	if b.r.net == nil {
		t.Fatal(b.r.noNet)
	}
	host, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	before := namespaces(t)
	s := b.spec(dcos.KindCommand, "web.instance-1._app.1", "hostname; cat /etc/hostname /etc/hosts; grep -c . /proc/net/route; exec sleep 1000")
	s.Bridge = &dcos.Bridge{Ports: []dcos.PortMap{{Host: 31001, Task: 80, TCP: true}}}
	b.start(s)
	ip := b.r.Address(s.Task)
	if want := "172.31.254.2"; ip != want {
		t.Errorf("its address is %q, want %s", ip, want)
	}
	const name = "web-instance-1"
	want := name + "\n" + name + "\n127.0.0.1\tlocalhost\n::1\tlocalhost ip6-localhost ip6-loopback\n" + ip + "\t" + name + "\n3\n"
	if got := b.until(s.Task, "\n3\n"); got != want {
		t.Errorf("it wrote %q, want %q", got, want)
	}
	if after := namespaces(t); len(after) != len(before) {
		t.Errorf("threads of this process are in namespaces %v, were in %v", after, before)
	}
	if now, _ := os.Hostname(); now != host {
		t.Errorf("this machine is called %s, was %s", now, host)
	}
	if got := links(t); !strings.Contains(got, b.r.net.Link(filepath.Base(b.r.taskDir(s.Task)))) {
		t.Errorf("interfaces: %s", got)
	}
	b.restart() // like after kill -9
	if again := b.r.Address(s.Task); again != ip {
		t.Errorf("the next agent finds %q, want %s", again, ip)
	}
	if err := b.r.Remove(t.Context(), s.Task); err != nil {
		t.Fatal(err)
	}
	if got := links(t); got != "lo" {
		t.Errorf("remaining interfaces: %s", got)
	}
}

func TestAnyUserListensOnPort80AndMayPingInANetworkOfItsOwn(t *testing.T) {
	needRoot(t)
	if !inOwnNetwork(t) {
		return
	}
	b := newBench(t)
	b.conf.Subnet = netip.MustParsePrefix("172.31.254.0/24")
	b.restart()
	ports := func() []string {
		var out []string
		for _, name := range []string{"ip_unprivileged_port_start", "ping_group_range"} {
			text, err := os.ReadFile("/proc/sys/net/ipv4/" + name)
			if err != nil {
				t.Fatal(err)
			}
			out = append(out, string(text))
		}
		return out
	}
	before := ports()
	s := b.image("web", b.layers(), "busybox httpd -p 80 -h / && busybox wget -q -O - http://127.0.0.1/layer && cat /proc/sys/net/ipv4/ping_group_range")
	s.User, s.Bridge = "web", &dcos.Bridge{}
	if exit, out := b.run(s); exit != (dcos.Exit{}) || out != "top0\t2147483647\n" {
		t.Errorf("exit %+v, output %q, errors %q", exit, out, b.log("web", "stderr"))
	}
	if after := ports(); !slices.Equal(before, after) {
		t.Errorf("the machine's own settings are %q, were %q", after, before)
	}
}

// A start that was interrupted leaves at most a directory.
func TestNetworksOfStartsThatCameToNothingAreRemoved(t *testing.T) {
	needRoot(t)
	if !inOwnNetwork(t) {
		return
	}
	b := newBench(t)
	b.conf.Subnet = netip.MustParsePrefix("172.31.254.0/24")
	b.restart()
	s := b.spec(dcos.KindCommand, "a", "exec sleep 1000")
	s.Bridge = &dcos.Bridge{Ports: []dcos.PortMap{{Host: 31001, Task: 80, TCP: true}}}
	key := filepath.Base(b.r.taskDir(s.Task))
	_, ns, err := b.r.net.Plug(t.Context(), key, s.Bridge.Ports) // without a run directory
	if err != nil {
		t.Fatal(err)
	}
	ns.Close()
	b.restart()
	if got := links(t); got != "lo" {
		t.Errorf("remaining interfaces: %s", got)
	}
	s.Argv = []string{"/nonexistent"}
	if _, err := b.r.Start(t.Context(), s); !errors.Is(err, dcos.ErrInvalid) {
		t.Errorf("start: %v, want a missing program", err)
	}
	if got := links(t); got != "lo" {
		t.Errorf("remaining interfaces after a failed start: %s", got)
	}
}

// Tasks that start concurrently each get their own address and keep running.
func TestManyNetworksAtOnce(t *testing.T) {
	needRoot(t)
	if !inOwnNetwork(t) {
		return
	}
	b := newBench(t)
	b.conf.Subnet = netip.MustParsePrefix("172.31.254.0/24")
	b.restart()
	n := sizetest.Pick(8, 24)
	var all sync.WaitGroup
	errs := make([]error, n)
	specs := make([]dcos.Spec, n)
	for i := range n {
		specs[i] = b.spec(dcos.KindCommand, dcos.TaskID(fmt.Sprintf("t%d", i)), "echo up; exec sleep 1000")
		specs[i].Bridge = &dcos.Bridge{Ports: []dcos.PortMap{{Host: uint16(31000 + i), Task: 80, TCP: true}}}
	}
	for i := range n {
		all.Go(func() { _, errs[i] = b.r.Start(t.Context(), specs[i]) })
	}
	all.Wait()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
	seen := map[string]bool{}
	for _, s := range specs {
		b.until(s.Task, "up")
		seen[b.r.Address(s.Task)] = true
		if st, err := b.r.Adopt(t.Context(), s.Task); err != nil || st.State != Alive {
			t.Errorf("%s is %s, %v", s.Task, st.State, err)
		}
	}
	if len(seen) != n {
		t.Errorf("%d addresses, want %d", len(seen), n)
	}
}
