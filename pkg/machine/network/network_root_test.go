//go:build root

package network

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/nftables"
	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// machine is the network namespace of the tests. Its uplink leads to another host.
type machine struct {
	dir   string
	other netns.NsHandle
	addr  string
	far   string
}

// newMachine sets up the loopback interface of the tests' namespace, and an uplink to
// another namespace.
func newMachine(t *testing.T) *machine {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	lo, err := netlink.LinkByName("lo")
	must(err)
	must(netlink.LinkSetUp(lo))
	ns, err := newNamespace()
	must(err)
	t.Cleanup(func() { ns.Close() })
	a := netlink.NewLinkAttrs()
	a.Name = "up0"
	must(netlink.LinkAdd(&netlink.Veth{LinkAttrs: a, PeerName: "far0", PeerNamespace: netlink.NsFd(int(ns.Fd()))}))
	up, err := netlink.LinkByName("up0")
	must(err)
	t.Cleanup(func() { _ = netlink.LinkDel(up) })
	m := &machine{dir: t.TempDir(), other: netns.NsHandle(ns.Fd()), addr: "192.0.2.1", far: "192.0.2.2"}
	must(netlink.AddrAdd(up, &netlink.Addr{IPNet: &net.IPNet{IP: net.ParseIP(m.addr).To4(), Mask: net.CIDRMask(24, 32)}}))
	must(netlink.LinkSetUp(up))
	must(netlink.RouteAdd(&netlink.Route{Gw: net.ParseIP(m.far), Dst: &net.IPNet{IP: net.IPv4zero.To4(), Mask: net.CIDRMask(0, 32)}}))
	h, err := netlink.NewHandleAt(m.other, unix.NETLINK_ROUTE)
	must(err)
	defer h.Close()
	for _, name := range []string{"lo", "far0"} {
		l, err := h.LinkByName(name)
		must(err)
		must(h.LinkSetUp(l))
		if name == "far0" {
			must(h.AddrAdd(l, &netlink.Addr{IPNet: &net.IPNet{IP: net.ParseIP(m.far).To4(), Mask: net.CIDRMask(24, 32)}}))
		}
	}
	return m
}

func (m *machine) host(t *testing.T) *Host {
	t.Helper()
	h, err := New(Config{
		Dir: filepath.Join(m.dir, "net"), Agent: "a1", Subnet: netip.MustParsePrefix("172.31.254.0/24"), Boot: "b1",
		Open: resource.Ranges{{First: 31000, Last: 31100}},
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := h.Restore(func(string) bool { return true }); err != nil {
		t.Fatal(err)
	}
	return h
}

// within runs f on a thread in another network namespace.
func within(ns uintptr, f func() error) error {
	done := make(chan error)
	go func() {
		runtime.LockOSThread() // never unlocked: the thread ends here
		if err := unix.Setns(int(ns), unix.CLONE_NEWNET); err != nil {
			done <- err
			return
		}
		done <- f()
	}()
	return <-done
}

// serve answers each connection in a namespace with a word and the client's address.
func serve(t *testing.T, ns uintptr, port int, word string) {
	t.Helper()
	var l net.Listener
	var u net.PacketConn
	err := within(ns, func() (err error) {
		var c net.ListenConfig
		if l, err = c.Listen(context.Background(), "tcp4", fmt.Sprintf(":%d", port)); err == nil {
			u, err = c.ListenPacket(context.Background(), "udp4", fmt.Sprintf(":%d", port))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{}, 2)
	go func() { // until the test closes the listener
		defer func() { ended <- struct{}{} }()
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			host, _, _ := net.SplitHostPort(c.RemoteAddr().String())
			fmt.Fprint(c, word, " to ", host)
			c.Close()
		}
	}()
	go func() { // until the test closes the socket
		defer func() { ended <- struct{}{} }()
		buf := make([]byte, 100)
		for {
			_, from, err := u.ReadFrom(buf)
			if err != nil {
				return
			}
			_, _ = u.WriteTo([]byte(word), from)
		}
	}()
	t.Cleanup(func() {
		l.Close()
		u.Close()
		<-ended
		<-ended
	})
}

// ask returns a server's answer, or "" if it cannot be reached.
func ask(t *testing.T, ns uintptr, network, addr string) string {
	t.Helper()
	var text []byte
	_ = within(ns, func() error {
		d := net.Dialer{Timeout: 700 * time.Millisecond}
		c, err := d.DialContext(context.Background(), network, addr)
		if err != nil {
			return err
		}
		defer c.Close()
		_ = c.SetDeadline(time.Now().Add(2 * time.Second))
		if network == "udp4" {
			buf := make([]byte, 100)
			if _, err := c.Write([]byte("?")); err != nil {
				return err
			}
			n, err := c.Read(buf)
			text = buf[:n]
			return err
		}
		text, err = io.ReadAll(c)
		return err
	})
	return string(text)
}

func own(t *testing.T) uintptr {
	t.Helper()
	f, err := os.Open("/proc/self/ns/net")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	return f.Fd()
}

// traces lists everything that a Host may leave on the machine.
func traces(t *testing.T) string {
	t.Helper()
	var b bytes.Buffer
	links, err := netlink.LinkList()
	if err != nil {
		t.Fatal(err)
	}
	for _, l := range links {
		if strings.HasPrefix(l.Attrs().Name, "dc") {
			fmt.Fprintln(&b, "link", l.Attrs().Name)
		}
	}
	c, err := nftables.New()
	if err != nil {
		t.Fatal(err)
	}
	tables, err := c.ListTables()
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range tables {
		fmt.Fprintln(&b, "table", n.Name)
	}
	if on, err := (kernel{}).forwarding("up0"); err != nil || on {
		fmt.Fprintln(&b, "forwarding of up0", err)
	}
	return b.String()
}

func plug(t *testing.T, h *Host, key string, ports ...dcos.PortMap) (Plug, uintptr) {
	t.Helper()
	p, ns, err := h.Plug(t.Context(), key, ports)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ns.Close() })
	return p, ns.Fd()
}

func TestAMappedPortIsReachedFromEverywhere(t *testing.T) {
	m := newMachine(t)
	h := m.host(t)
	both := dcos.PortMap{Host: 31001, Task: 80, TCP: true, UDP: true}
	a, aNS := plug(t, h, "a", both)
	b, bNS := plug(t, h, "b", dcos.PortMap{Host: 31002, Task: 80, TCP: true})
	if a.IP == b.IP {
		t.Fatalf("both tasks have address %s", a.IP)
	}
	serve(t, aNS, 80, "a")
	serve(t, bNS, 80, "b")
	gate := "172.31.254.1"
	for _, tt := range []struct {
		name string
		from uintptr
		net  string
		to   string
		want string
	}{
		{"another host", uintptr(m.other), "tcp4", m.addr + ":31001", "a to " + m.far},
		{"another host by UDP", uintptr(m.other), "udp4", m.addr + ":31001", "a"},
		{"the machine by its address", own(t), "tcp4", m.addr + ":31001", "a to " + m.addr},
		{"the machine by loopback", own(t), "tcp4", "127.0.0.1:31001", "a to " + gate},
		{"the machine by loopback and UDP", own(t), "udp4", "127.0.0.1:31001", "a"},
		{"the machine by the task's address", own(t), "tcp4", a.IP.String() + ":80", "a to " + gate},
		{"another task", bNS, "tcp4", m.addr + ":31001", "a to " + gate},
		{"the task itself", aNS, "tcp4", m.addr + ":31001", "a to " + gate},
		{"the task itself by UDP", aNS, "udp4", m.addr + ":31001", "a"},
		{"the task's own loopback", aNS, "tcp4", "127.0.0.1:80", "a to 127.0.0.1"},
		{"another task by its address is refused", bNS, "tcp4", a.IP.String() + ":80", ""},
		{"another host by the task's address is refused", uintptr(m.other), "tcp4", a.IP.String() + ":80", ""},
		{"a protocol that is not mapped", uintptr(m.other), "udp4", m.addr + ":31002", ""},
	} {
		if got := ask(t, tt.from, tt.net, tt.to); got != tt.want {
			t.Errorf("from %s to %s: got %q, want %q", tt.name, tt.to, got, tt.want)
		}
	}
	for _, key := range []string{"a", "b", "a"} {
		if err := h.Unplug(key); err != nil {
			t.Fatal(err)
		}
	}
	if left := traces(t); left != "" {
		t.Errorf("left behind:\n%s", left)
	}
}

// Case 33: a task can connect to the ports that are open to it, and to no others of its
// machine.
func TestATaskReachesOnlyWhatIsOpenToIt(t *testing.T) {
	m := newMachine(t)
	h := m.host(t)
	_, ns := plug(t, h, "a")
	serve(t, own(t), 31050, "a task of the machine's network")
	serve(t, own(t), 7445, "the agent")
	serve(t, uintptr(m.other), 80, "outside")
	for _, tt := range []struct{ to, want string }{
		{m.addr + ":31050", "a task of the machine's network"},
		{m.far + ":80", "outside"},
		{m.addr + ":7445", ""},
		{"172.31.254.1:7445", ""},
		{"127.0.0.1:7445", ""},
	} {
		if got, _, _ := strings.Cut(ask(t, ns, "tcp4", tt.to), " to "); got != tt.want {
			t.Errorf("to %s: got %q, want %q", tt.to, got, tt.want)
		}
	}
	if err := h.Unplug("a"); err != nil {
		t.Fatal(err)
	}
}

func TestRulesThatWereFlushedComeBack(t *testing.T) {
	m := newMachine(t)
	h := m.host(t)
	_, ns := plug(t, h, "a", dcos.PortMap{Host: 31001, Task: 80, TCP: true})
	serve(t, ns, 80, "a")
	c, err := nftables.New()
	if err != nil {
		t.Fatal(err)
	}
	if same, err := (kernel{}).tableMatches(h.rules()); err != nil || !same {
		t.Fatalf("tableMatches = %t, %v for unchanged rules", same, err)
	}
	c.FlushRuleset()
	if err := c.Flush(); err != nil {
		t.Fatal(err)
	}
	if got := ask(t, uintptr(m.other), "tcp4", m.addr+":31001"); got != "" {
		t.Fatalf("got %q without rules", got)
	}
	if err := h.Heal(); err != nil {
		t.Fatal(err)
	}
	if got := ask(t, uintptr(m.other), "tcp4", m.addr+":31001"); got == "" {
		t.Error("the task cannot be reached after Heal")
	}
	if err := h.Unplug("a"); err != nil {
		t.Fatal(err)
	}
}

// After a kill at any point, the next process keeps the existing plugs and removes
// everything else.
func TestANewLifeTakesOverWhatIsThereAndRemovesTheRest(t *testing.T) {
	m := newMachine(t)
	h := m.host(t)
	a, aNS := plug(t, h, "a", dcos.PortMap{Host: 31001, Task: 80, TCP: true})
	b, _ := plug(t, h, "b", dcos.PortMap{Host: 31002, Task: 80, TCP: true})
	serve(t, aNS, 80, "a")
	if err := os.WriteFile(filepath.Join(m.dir, "net", "c.json.tmp"), []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	stray := netlink.NewLinkAttrs()
	stray.Name = h.links + "00000000"
	if err := netlink.LinkAdd(&netlink.Veth{LinkAttrs: stray, PeerName: "stray1"}); err != nil {
		t.Fatal(err)
	}
	again, err := New(h.c)
	if err != nil {
		t.Fatal(err)
	}
	if err := again.Restore(func(key string) bool { return key == "a" }); err != nil {
		t.Fatal(err)
	}
	if got := ask(t, uintptr(m.other), "tcp4", m.addr+":31001"); got == "" {
		t.Error("the remaining task cannot be reached")
	}
	if p, ok := again.Lookup("a"); !ok || p.IP != a.IP {
		t.Errorf("a has plug %v, %t, want address %s", p, ok, a.IP)
	}
	links, err := (kernel{}).links(h.links)
	if err != nil || !slices.Equal(links, []string{h.Link("a")}) {
		t.Errorf("interfaces %q, %v, want only that of a", links, err)
	}
	if c, _ := plug(t, again, "c"); c.IP != b.IP {
		t.Errorf("c got address %s, want %s, which is free again", c.IP, b.IP)
	}
	for _, key := range []string{"a", "c"} {
		if err := again.Unplug(key); err != nil {
			t.Fatal(err)
		}
	}
	if left := traces(t); left != "" {
		t.Errorf("left behind:\n%s", left)
	}
	if files, err := os.ReadDir(filepath.Join(m.dir, "net")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("files %v, %v left behind", files, err)
	}
}

func TestAfterARebootNothingOfBeforeCounts(t *testing.T) {
	m := newMachine(t)
	h := m.host(t)
	plug(t, h, "a", dcos.PortMap{Host: 31001, Task: 80, TCP: true})
	c := h.c
	c.Boot = "b2"
	again, err := New(c)
	if err != nil {
		t.Fatal(err)
	}
	if err := again.Restore(func(string) bool { return true }); err != nil {
		t.Fatal(err)
	}
	if _, ok := again.Lookup("a"); ok {
		t.Error("a task of another boot still has a plug")
	}
	if err := (kernel{}).setForwarding("up0", false); err != nil { // the state after a boot
		t.Fatal(err)
	}
	if left := traces(t); left != "" {
		t.Errorf("left behind:\n%s", left)
	}
}

func TestASubnetThatTheMachineUsesGivesWay(t *testing.T) {
	h := newMachine(t).host(t)
	for _, tt := range []struct{ route, want string }{
		{"128.0.0.0/1", "172.31.254.2"}, // a VPN's default route
		{"172.31.254.128/25", "172.31.253.2"},
		{"172.31.0.0/16", "172.30.255.2"},
		{"172.16.0.0/12", "10.255.255.2"},
		{"10.224.0.0/11", "10.191.255.2"}, // below the overlay
		{"10.0.0.0/8", "192.168.255.2"},
	} {
		shell(t, own(t), "ip route add "+tt.route+" dev up0")
		if p, _ := plug(t, h, "a"); p.IP.String() != tt.want {
			t.Errorf("with a route to %s: got %s, want %s", tt.route, p.IP, tt.want)
		}
		check(t, h.Unplug("a"))
	}
	shell(t, own(t), "ip route add blackhole 192.168.0.0/16")
	defer shell(t, own(t), "ip route del blackhole 192.168.0.0/16")
	if _, _, err := h.Plug(t.Context(), "a", nil); !errors.Is(err, dcos.ErrExhausted) {
		t.Errorf("with routes to all private networks: %v", err)
	}
}

// Case 32: a host port that another program uses is not given to a task.
func TestAHostPortThatIsTakenIsRefused(t *testing.T) {
	m := newMachine(t)
	h := m.host(t)
	serve(t, own(t), 31005, "squatter")
	if _, _, err := h.Plug(t.Context(), "a", []dcos.PortMap{{Host: 31005, Task: 80, TCP: true}}); !errors.Is(err, dcos.ErrUnavailable) || !strings.Contains(fmt.Sprint(err), "31005") {
		t.Errorf("got %v, want that port 31005 is taken", err)
	}
	if err := h.Unplug("a"); err != nil {
		t.Fatal(err)
	}
	if left := traces(t); left != "" {
		t.Errorf("left behind:\n%s", left)
	}
}

// If interfaces are created and removed while the kernel lists them, it reports that
// the list may be incomplete.
func TestInterfacesAreListedWhileOthersComeAndGo(t *testing.T) {
	newMachine(t)
	pair := func(i int) *netlink.Veth {
		a := netlink.NewLinkAttrs()
		a.Name = fmt.Sprintf("t%d", i)
		return &netlink.Veth{LinkAttrs: a, PeerName: fmt.Sprintf("p%d", i)}
	}
	const pairs = 50 // more than fit into one answer of the kernel
	for i := range pairs {
		if err := netlink.LinkAdd(pair(i)); err != nil {
			t.Fatal(err)
		}
		defer func() { _ = netlink.LinkDel(pair(i)) }()
	}
	listed := make(chan struct{})
	var churn sync.WaitGroup
	churn.Go(func() { // until listed is closed
		for {
			select {
			case <-listed:
				return
			default:
			}
			if err := errors.Join(netlink.LinkAdd(pair(pairs)), netlink.LinkDel(pair(pairs))); err != nil {
				t.Error(err)
				return
			}
		}
	})
	for range 50 {
		up, err := (kernel{}).uplinks("t")
		if err != nil || !slices.Equal(up, []string{"up0"}) {
			t.Errorf("got %v, %v, want up0", up, err)
			break
		}
		all, err := (kernel{}).links("t")
		if err != nil || len(all) < pairs {
			t.Errorf("got %d interfaces, %v, want %d or more", len(all), err, pairs)
			break
		}
	}
	close(listed)
	churn.Wait()
}

func TestForwardingThatWasOnStaysOn(t *testing.T) {
	m := newMachine(t)
	if err := (kernel{}).setForwarding("up0", true); err != nil {
		t.Fatal(err)
	}
	h := m.host(t)
	plug(t, h, "a")
	if err := h.Unplug("a"); err != nil {
		t.Fatal(err)
	}
	if on, err := (kernel{}).forwarding("up0"); err != nil || !on {
		t.Errorf("forwarding is %t, %v, want as it was", on, err)
	}
}

func TestForwardingIsLeftToWhoMakesTheMachineARouter(t *testing.T) {
	m := newMachine(t)
	h := m.host(t)
	t.Cleanup(func() { _ = (kernel{}).setForwarding("all", false) })
	for _, healed := range []bool{true, false} { // whether Heal runs before the last task ends
		if err := (kernel{}).setForwarding("all", false); err != nil {
			t.Fatal(err)
		}
		plug(t, h, "a")
		if !slices.Equal(h.rules().forwards, []string{"up0"}) {
			t.Fatalf("packets from %v are dropped, want those from up0, which did not forward", h.rules().forwards)
		}
		if err := (kernel{}).setForwarding("all", true); err != nil { // as Docker does at its start
			t.Fatal(err)
		}
		if healed {
			if err := h.Heal(); err != nil || len(h.rules().forwards) > 0 {
				t.Errorf("packets from %v are still dropped, %v", h.rules().forwards, err)
			}
		}
		if err := h.Unplug("a"); err != nil {
			t.Fatal(err)
		}
		if on, err := (kernel{}).forwarding("up0"); err != nil || !on {
			t.Errorf("after the last task forwarding is %t, %v, want it on; healed: %t", on, err, healed)
		}
	}
}

// BenchmarkPlug measures creating and removing a task's network, next to 200 others
// with two ports each.
func BenchmarkPlug(b *testing.B) {
	h, err := New(Config{Dir: b.TempDir(), Agent: "bench", Subnet: netip.MustParsePrefix("172.31.252.0/22"), Boot: "b"})
	if err != nil {
		b.Fatal(err)
	}
	for i := range 200 {
		h.plugs[fmt.Sprint(i)] = Plug{Key: fmt.Sprint(i), IP: netip.AddrFrom4([4]byte{172, 31, 253, byte(i)}), Ports: []dcos.PortMap{
			{Host: uint16(20000 + i), Task: 80, TCP: true}, {Host: uint16(21000 + i), Task: 53, TCP: true, UDP: true},
		}}
	}
	h.node = node{Boot: "b", Subnet: h.c.Subnet}
	for b.Loop() {
		_, ns, err := h.Plug(b.Context(), "x", []dcos.PortMap{{Host: 31000, Task: 80, TCP: true}})
		if err != nil {
			b.Fatal(err)
		}
		ns.Close()
		if err := h.Unplug("x"); err != nil {
			b.Fatal(err)
		}
	}
	b.StopTimer()
	if err := h.sys.removeTable(h.table); err != nil {
		b.Fatal(err)
	}
}
