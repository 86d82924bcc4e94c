//go:build root

package vip

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/vishvananda/netns"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/table"
)

// space is a network namespace; nil is the machine's.
type space struct{ ns netns.NsHandle }

// do calls f in the namespace.
func (s *space) do(f func() error) error {
	if s == nil {
		return f()
	}
	done := make(chan error)
	go func() {
		runtime.LockOSThread() // the thread ends with the goroutine
		err := netns.Set(s.ns)
		if err == nil {
			err = f()
		}
		done <- err
	}()
	return <-done
}

func (s *space) sh(t *testing.T, script string) string {
	t.Helper()
	var out []byte
	if err := s.do(func() (err error) { out, err = exec.Command("sh", "-ec", script).CombinedOutput(); return err }); err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return string(out)
}

var here *space

type machine struct {
	task, far *space
	*agent
}

// agent is a Host with what it has asked for.
type agent struct {
	*Host
	added, dropped chan []netip.Addr
	recheck        chan struct{}
}

func newAgent(t *testing.T, node dcos.NodeID, dir string) *agent {
	a := &agent{added: make(chan []netip.Addr, 100), dropped: make(chan []netip.Addr, 100), recheck: make(chan struct{}, 100)}
	a.Host = New(Config{
		Node: node, Addr: netip.MustParseAddr(machineIP), Links: "dctest", Marker: filepath.Join(dir, "vips"), Log: slog.New(slog.DiscardHandler),
		Recheck: func() { a.recheck <- struct{}{} },
		Watch: func(add, drop []netip.Addr) {
			if len(add) > 0 {
				a.added <- add
			} else {
				a.dropped <- drop
			}
		},
	})
	t.Cleanup(func() { must(t, a.Remove()) })
	return a
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newMachine(t *testing.T) *machine {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Fatal("the test needs root")
	}
	here.sh(t, "ip link set lo up; echo 1 >/proc/sys/net/ipv4/ip_forward; echo 0 >/proc/sys/net/ipv4/icmp_ratemask")
	link := func(name, own, other string) *space {
		s, made := &space{}, make(chan error)
		go func() {
			runtime.LockOSThread() // the thread ends with the goroutine
			var err error
			s.ns, err = netns.New()
			made <- err
		}()
		must(t, <-made)
		here.sh(t, fmt.Sprintf("ip link add %s type veth peer eth0 netns /proc/%d/fd/%d; ip addr add %s/24 dev %[1]s; ip link set %[1]s up", name, os.Getpid(), s.ns, own))
		s.sh(t, fmt.Sprintf("ip link set lo up; ip addr add %s/24 dev eth0; ip link set eth0 up; ip route add default via %s", other, own))
		t.Cleanup(func() {
			here.sh(t, "ip link del "+name)
			must(t, s.ns.Close())
		})
		return s
	}
	return &machine{task: link("dctest0", "10.1.0.1", taskIP), far: link("up0", machineIP, farIP), agent: newAgent(t, "n1", t.TempDir())}
}

// serve answers TCP and UDP on a port with a name, and returns itself as a target.
func (m *machine) serve(t *testing.T, s *space, name string) table.Target {
	t.Helper()
	ip := map[*space]string{here: machineIP, m.far: farIP, m.task: taskIP}[s]
	var l net.Listener
	var p net.PacketConn
	must(t, s.do(func() (err error) {
		if l, err = net.Listen("tcp4", ip+":0"); err == nil {
			p, err = net.ListenPacket("udp4", fmt.Sprint(":", l.Addr().(*net.TCPAddr).Port))
		}
		return err
	}))
	var wg sync.WaitGroup
	wg.Go(func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			_, _ = io.WriteString(c, name)
			c.Close()
		}
	})
	wg.Go(func() {
		b := make([]byte, 16)
		for _, from, err := p.ReadFrom(b); err == nil; _, from, err = p.ReadFrom(b) {
			_, _ = p.WriteTo([]byte(name), from)
		}
	})
	t.Cleanup(func() {
		must(t, errors.Join(l.Close(), p.Close()))
		wg.Wait()
	})
	at := netip.MustParseAddrPort(l.Addr().String())
	switch s {
	case m.far:
		return table.Target{Node: "n2", Addr: at}
	case m.task: // nothing listens on the host port
		return table.Target{Node: "n1", Addr: netip.MustParseAddrPort(machineIP + ":1"), Own: at}
	}
	return table.Target{Node: "n1", Addr: at}
}

// vipAt returns a virtual IP with port 80 for TCP and UDP.
func vipAt(addr string, targets ...table.Target) *table.VIP {
	return &table.VIP{Addr: netip.MustParseAddr(addr), Ports: []table.VIPPort{{Port: 80, Targets: targets}, {Port: 80, UDP: true, Targets: targets}}}
}

func networkOf(vips ...*table.VIP) table.Network {
	n := table.Network{Ranges: table.Ranges{VIPs: netip.MustParsePrefix(dcos.DefaultVIPRange)}, VIPs: map[netip.Addr]*table.VIP{}}
	for _, v := range vips {
		n.VIPs[v.Addr] = v
	}
	return n
}

func (a *agent) follows(t *testing.T, vips ...*table.VIP) {
	t.Helper()
	must(t, a.Follow(t.Context(), networkOf(vips...)))
}

// run runs the Host until the test ends.
func (a *agent) run(t *testing.T) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(t.Context()))
	done := make(chan error)
	go func() { done <- a.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		must(t, <-done)
	})
}

const patience = 20 * time.Second

func (s *space) dial(network, to string, limit time.Duration) (c net.Conn, err error) {
	err = s.do(func() (err error) { c, err = net.DialTimeout(network, to, limit); return err })
	return c, err
}

// ask returns the name of the server behind a connection.
func ask(c net.Conn) (string, error) {
	_ = c.SetDeadline(time.Now().Add(patience))
	if _, ok := c.(*net.UDPConn); ok {
		if _, err := c.Write([]byte("?")); err != nil {
			return "", err
		}
	}
	b := make([]byte, 16)
	n, err := c.Read(b)
	return string(b[:n]), err
}

func (s *space) get(network, to string) (string, error) {
	c, err := s.dial(network, to, patience)
	if err != nil {
		return "", err
	}
	defer c.Close()
	return ask(c)
}

func (s *space) reaches(t *testing.T, network, to, want string) {
	t.Helper()
	if got, err := s.get(network, to); got != want || err != nil {
		t.Fatalf("%s %s: %q, %v; want %q", network, to, got, err, want)
	}
}

func receive[T any](t *testing.T, c chan T) (v T) {
	t.Helper()
	select {
	case v = <-c:
	case <-time.After(patience):
		t.Fatal("the Host has not asked")
	}
	return v
}
