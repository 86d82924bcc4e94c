//go:build root

package container

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/vishvananda/netlink"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// caller connects from a process below the task's first one, once at its start and again
// whenever the file "again" appears. It prints what it is told.
const caller = `ask() { bash -c 'exec 3<>/dev/tcp/${AT%:*}/${AT#*:} && head -1 <&3'; }
ask; until rm "$BOX/again" 2>/dev/null; do sleep 0.02; done; ask; exec sleep 1000`

// greet writes a line to every connection, until the returned function is called.
func greet(l net.Listener, line string) (stop func()) {
	var done sync.WaitGroup
	done.Go(func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			fmt.Fprintln(c, line)
			c.Close()
		}
	})
	return func() { l.Close(); done.Wait() }
}

func TestAnEndpointAnswersOnlyItsTaskAndOutlivesTheAgent(t *testing.T) {
	needRoot(t)
	if !inOwnNetwork(t) {
		return
	}
	if err := netlink.LinkSetUp(&netlink.Device{LinkAttrs: netlink.LinkAttrs{Name: "lo"}}); err != nil {
		t.Fatal(err)
	}
	b := newBench(t)
	b.conf.Subnet = netip.MustParsePrefix("172.31.254.0/24")
	b.restart()
	for name, kind := range map[dcos.TaskID]dcos.Kind{"process": dcos.KindProcess, "command": dcos.KindCommand, "bridged": dcos.KindCommand} {
		s := b.spec(kind, name, caller)
		if name == "bridged" {
			s.Bridge = &dcos.Bridge{}
		}
		var at netip.AddrPort
		_, l, err := b.r.StartServed(t.Context(), s, func(a netip.AddrPort) map[string]string {
			at = a
			return map[string]string{"AT": a.String(), "BOX": s.Sandbox}
		})
		if err != nil {
			t.Fatal(err)
		}
		stop := greet(l, "first")
		b.until(name, "first")
		if at.Port() >= 1024 {
			t.Errorf("%s: any user could take the place of %s", name, at)
		}

		other := b.spec(dcos.KindCommand, name+"-neighbour", `bash -c 'exec 3<>/dev/tcp/${AT%:*}/${AT#*:} && head -1 <&3' 2>&1`)
		other.Env = append(other.Env, "AT="+at.String())
		if _, got := b.run(other); !strings.Contains(got, "403 Forbidden") && (name != "bridged" || !strings.Contains(got, "refused")) {
			t.Errorf("%s: another task is told %q", name, got)
		}
		if c, err := net.Dial("tcp", at.String()); err == nil {
			if got, _ := bufio.NewReader(io.LimitReader(c, 100)).ReadString('\n'); !strings.Contains(got, "403") {
				t.Errorf("%s: a process of the machine is told %q", name, got)
			}
			c.Close()
		}

		stop()
		b.restart()
		if l, err = b.r.Listen(t.Context(), name); err != nil {
			t.Fatal(err)
		}
		stop = greet(l, "second")
		if err := os.WriteFile(filepath.Join(s.Sandbox, "again"), nil, 0o644); err != nil {
			t.Fatal(err)
		}
		b.until(name, "second")
		stop()
	}
}

func TestTheProgramOfAnImageReachesItsEndpoint(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	s := b.image("image", b.layers(), "sleep 1000 | busybox nc $HOST $PORT")
	_, l, err := b.r.StartServed(t.Context(), s, func(a netip.AddrPort) map[string]string {
		return map[string]string{"HOST": a.Addr().String(), "PORT": fmt.Sprint(a.Port())}
	})
	if err != nil {
		t.Fatal(err)
	}
	defer greet(l, "welcome")()
	b.until(s.Task, "welcome")
}
