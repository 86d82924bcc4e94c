//go:build root

package container

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// fakeNames is a DNS server that remembers its addresses.
type fakeNames struct {
	at  []netip.Addr
	err error
}

func (*fakeNames) Host() netip.Addr { return netip.MustParseAddr("127.0.54.9") }

func (n *fakeNames) Serve(at netip.Addr) error {
	n.at = append(n.at, at)
	return n.err
}

func TestEveryTaskAsksTheDNSServerForTasks(t *testing.T) {
	needRoot(t)
	if !inOwnNetwork(t) {
		return
	}
	b := newBench(t)
	b.conf.Subnet = netip.MustParsePrefix("172.31.252.0/24")
	b.restart()
	names := &fakeNames{}
	b.r.SetNames(names)
	host, own := "nameserver 127.0.54.9", "nameserver 172.31.252.1"
	const script = "cat /etc/resolv.conf; echo end"
	check := func(s dcos.Spec, want string) {
		t.Helper()
		b.start(s)
		got := strings.Split(b.until(s.Task, "end"), "\n")
		got = slices.DeleteFunc(got, func(line string) bool { return !strings.HasPrefix(line, "nameserver") })
		if !slices.Equal(got, []string{want}) {
			t.Errorf("%s has %q, want %q", s.Task, got, want)
		}
		b.remove(s.Task)
	}
	check(b.spec(dcos.KindCommand, "a.instance-1._app.1", script), host)
	check(b.image("b.instance-1._app.1", b.layers(), script), host)
	for i, kind := range []dcos.Kind{dcos.KindCommand, dcos.KindImage} {
		s := b.spec(kind, dcos.TaskID("c.instance-1._app."+string(rune('1'+i))), script)
		if kind == dcos.KindImage {
			s = b.image(s.Task, b.layers(), script)
		}
		s.Bridge = &dcos.Bridge{}
		check(s, own)
	}
	if !slices.Contains(names.at, netip.MustParseAddr("172.31.252.1")) {
		t.Errorf("the server was told to answer at %v", names.at)
	}
	b.pod(nil)
	check(b.spec(dcos.KindCommand, dcos.ContainerTaskID(podID, "web"), script), host)
	b.remove(podID)
}

func TestATaskStartsWithoutNamesOnlyIfTheirPortIsTaken(t *testing.T) {
	needRoot(t)
	if !inOwnNetwork(t) {
		return
	}
	b := newBench(t)
	b.conf.Subnet = netip.MustParsePrefix("172.31.252.0/24")
	b.restart()
	names := &fakeNames{err: dcos.ErrUnavailable}
	b.r.SetNames(names)
	s := b.spec(dcos.KindCommand, "a.instance-1._app.1", "echo end")
	s.Bridge = &dcos.Bridge{}
	if _, err := b.r.Start(t.Context(), s); !errors.Is(err, dcos.ErrUnavailable) {
		t.Fatalf("the server is down, and the start returns %v", err)
	}
	names.err = syscall.EADDRINUSE
	b.start(s)
	b.until(s.Task, "end")
	b.remove(s.Task)
}

// withOwnEtc runs the test again where it can change /etc and /run unseen. It reports
// whether this is that run.
func withOwnEtc(t *testing.T) bool {
	t.Helper()
	needRoot(t)
	const env = "DCOS_TEST_OWN_ETC"
	if os.Getenv(env) != "" {
		return true
	}
	t.Parallel()
	exe, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	const script = `mount -t tmpfs run /run && mkdir /run/etc && cp /etc/passwd /etc/group /etc/ld.so.cache /run/etc && mount --bind /run/etc /etc && exec "$@"`
	cmd := exec.CommandContext(t.Context(), "unshare", "--net", "--mount", "--propagation", "private", "sh", "-c", script, "sh", exe, "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), env+"=1")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v:\n%s", err, out)
	}
	return false
}

func onMachine(t *testing.T, script string) {
	t.Helper()
	if out, err := exec.CommandContext(t.Context(), "sh", "-ec", script).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
}

func TestTasksKeepTheirNameServerWhenTheMachineReplacesItsFile(t *testing.T) {
	if !withOwnEtc(t) {
		return
	}
	bothKinds(t, func(t *testing.T, b *bench, task func(id, cmd string) dcos.Spec) {
		onMachine(t, "rm -f /etc/resolv.conf; echo nameserver 127.0.0.53 >/etc/resolv.conf")
		b.r.SetNames(&fakeNames{})
		b.start(task("keeps", "exec sleep 1000"))
		for _, change := range []string{
			"sed -i s/x/x/ /etc/resolv.conf",
			"mv /etc/resolv.conf /etc/old; cp /etc/old /etc/resolv.conf",
			"rm /etc/resolv.conf; cp /etc/old /run/stub; ln -s /run/stub /etc/resolv.conf",
			"sed -i s/x/x/ /run/stub",
		} {
			onMachine(t, change)
			if code, out := b.exec(t, "keeps", `n=0; until grep -qs 127.0.54.9 /etc/resolv.conf; do [ $((n+=1)) -lt 500 ] || exit 1; sleep 0.01; done`); code != 0 {
				t.Fatalf("after %s, the task has lost its file: %s", change, out)
			}
			onMachine(t, "grep -q 127.0.0.53 /etc/resolv.conf")
		}
	})
}

func TestCommandsBypassSystemdResolved(t *testing.T) {
	if !withOwnEtc(t) {
		return
	}
	onMachine(t, `mkdir -p /run/systemd/resolve; cd /run/systemd/resolve; touch io.systemd.Resolve; echo nameserver 127.0.0.53 >stub-resolv.conf
		ln -s ../run/systemd/resolve/stub-resolv.conf /etc/resolv.conf`)
	b := newBench(t)
	b.r.SetNames(&fakeNames{})
	for i, row := range [][2]string{
		{"hosts: files myhostname resolve [!UNAVAIL=return] dns", "hosts: files myhostname dns"},
		{"hosts: files resolve # no resolve", "hosts: files dns # no resolve"},
		{"hosts: files dns", "hosts: files dns"},
	} {
		onMachine(t, "printf '%s\n' 'passwd: files' '"+row[0]+"' >/etc/nsswitch.conf")
		_, out := b.run(b.spec(dcos.KindCommand, dcos.TaskID(fmt.Sprint("switch.", i)), "cat /etc/nsswitch.conf /etc/resolv.conf; ls /run/systemd"))
		if got, want := strings.Join(strings.Fields(out), " "), "passwd: files "+row[1]+" nameserver 127.0.54.9"; got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
