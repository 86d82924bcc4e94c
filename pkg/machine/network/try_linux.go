package network

import (
	"context"
	"encoding/binary"
	"errors"
	"net"
	"net/netip"
	"os"
	"runtime"
	"slices"
	"time"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/nft"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// Passage says what the machine's firewall lets a task with its own network do.
type Passage struct {
	Names bool // ask the machine's name server
	Out   bool // connect to other tasks and to other machines
	In    bool // be reached at a mapped port by the cluster's machines
}

const (
	// tryLinks is what the names of the interfaces to the tasks of a trial begin with.
	tryLinks = "dctry"
	// tryTable maps the port of a trial.
	tryTable = tablePrefix + "try"
	// tryLimit is how long a packet may take within the machine.
	tryLimit = 2 * time.Second
	// tryWait is how long a trial waits for those of other processes.
	tryWait = 20 * time.Second
	// tryPort is the host port of a trial.
	tryPort = 31999
)

// elsewhere plays another machine. Its addresses are reserved for tests (RFC 2544).
var elsewhere = pair{link: "trydcos", ip: netip.MustParseAddr("198.19.255.254"), gate: netip.MustParseAddr("198.19.255.253")}

// trial connects namespaces to the machine for a moment, and sends packets between them. No
// packet leaves the machine, and the kernel removes the namespaces if this process dies. After
// an error, its methods do nothing.
type trial struct {
	ends []end
	err  error
}

// end is a namespace of a trial.
type end struct {
	pair
	ns *os.File
}

// Try sends packets as a task in a subnet would, and to it as a machine with the address own would.
func Try(ctx context.Context, subnet netip.Prefix, own netip.Addr) (Passage, error) {
	var t trial
	task, peer := t.tasks(ctx, subnet)
	other := t.connect(ctx, elsewhere)
	p := Passage{Names: t.resolves(ctx, task), Out: t.reaches(ctx, task, peer) && t.reaches(ctx, task, other), In: t.enters(ctx, other, task, own)}
	return p, t.close()
}

// tryTasks returns the worst that the firewall drops. It leaves out the way out, which may be
// closed on purpose.
func tryTasks(ctx context.Context, subnet netip.Prefix, own netip.Addr, names bool) (dropped dcos.Firewall, _ error) {
	var t trial
	task, peer := t.tasks(ctx, subnet)
	switch {
	case !t.reaches(ctx, task, peer):
		dropped = dcos.DropsAll
	case names && !t.resolves(ctx, task):
		dropped = dcos.DropsNames
	case !t.enters(ctx, t.connect(ctx, elsewhere), task, own):
		dropped = dcos.DropsMapped
	}
	return dropped, t.close()
}

// tasks connects two tasks, with the first and the last address of the subnet, which no real one gets.
func (t *trial) tasks(ctx context.Context, subnet netip.Prefix) (task, peer end) {
	if subnet, t.err = freeSubnet(kernel{}, subnet.Masked(), "dc"); t.err != nil {
		return task, peer
	}
	gate := subnet.Addr().Next()
	return t.connect(ctx, pair{link: tryLinks + "000", ip: subnet.Addr(), gate: gate}), t.connect(ctx, pair{link: tryLinks + "001", ip: lastOf(subnet), gate: gate})
}

// connect waits while the interface exists: trials take turns, since they use the same addresses.
func (t *trial) connect(ctx context.Context, w pair) end {
	ctx, cancel := context.WithTimeout(ctx, tryWait)
	defer cancel()
	for t.err == nil {
		ns, err := kernel{}.connect(w)
		if err == nil {
			t.ends = append(t.ends, end{w, ns})
			return end{w, ns}
		}
		if sleep.For(ctx, firewallRest) && errors.Is(err, unix.EEXIST) {
			continue
		}
		t.err = err
	}
	return end{}
}

func (t *trial) close() error {
	for _, e := range slices.Backward(t.ends) {
		t.err = errors.Join(t.err, kernel{}.removeLink(e.link), e.ns.Close())
	}
	return t.err
}

// in calls do in a namespace, and reports whether the trial goes on.
func (t *trial) in(e end, do func() error) bool {
	if t.err == nil {
		t.err = inNamespace(e.ns, do)
	}
	return t.err == nil
}

func (t *trial) reaches(ctx context.Context, from, to end) (connected bool) {
	at := netip.AddrPortFrom(to.ip, 443).String()
	var server net.Listener
	if !t.in(to, func() (err error) { server, err = (&net.ListenConfig{}).Listen(ctx, "tcp4", at); return err }) {
		return false
	}
	defer server.Close()
	t.in(from, func() error {
		c, err := (&net.Dialer{Timeout: tryLimit}).DialContext(ctx, "tcp4", at)
		if connected = err == nil; connected {
			return c.Close()
		}
		return ctx.Err()
	})
	return connected
}

// resolves reports whether a packet to port 53 of the gateway passes the firewall. A raw
// socket sees it whether or not a name server has the port.
func (t *trial) resolves(ctx context.Context, task end) bool {
	var seen net.PacketConn
	if t.err == nil {
		seen, t.err = (&net.ListenConfig{}).ListenPacket(ctx, "ip4:udp", task.gate.String())
	}
	return t.err == nil && t.arrives(task, unix.SOCK_DGRAM, task.ip, 53, seen)
}

// enters reports whether a packet to a mapped port reaches a task. Its source is the machine's
// own address, which rules for the cluster's machines include.
func (t *trial) enters(ctx context.Context, other, task end, own netip.Addr) bool {
	if !own.Is4() || own.IsLoopback() || t.err != nil {
		return true // no other machine uses mapped ports
	}
	var c nftables.Conn
	table := c.AddTable(&nftables.Table{Family: nftables.TableFamilyIPv4, Name: tryTable})
	c.FlushTable(table) // a process that was killed may have left it
	nft.Chain{
		Chain: nftables.Chain{Name: "prerouting", Type: nftables.ChainTypeNAT, Hooknum: nftables.ChainHookPrerouting, Priority: nftables.ChainPriorityMangle},
		Rules: [][]expr.Any{append(nft.By(expr.MetaKeyIIFNAME, other.link),
			&expr.Immediate{Register: 1, Data: task.ip.AsSlice()}, &expr.NAT{Type: expr.NATTypeDestNAT, Family: unix.NFPROTO_IPV4, RegAddrMin: 1})},
	}.Add(&c, table)
	defer func() { t.err = errors.Join(t.err, kernel{}.removeTable(table.Name)) }()
	t.err = errors.Join(c.Flush(),
		os.WriteFile(setting("ipv4", other.link, "accept_local"), []byte("1"), 0o644),
		os.WriteFile(setting("ipv4", other.link, "rp_filter"), []byte("2"), 0o644))
	var seen net.PacketConn
	return t.in(other, func() error {
		return netlink.AddrAdd(&netlink.Device{LinkAttrs: netlink.LinkAttrs{Name: "lo"}}, &netlink.Addr{IPNet: host(own)})
	}) &&
		t.in(task, func() (err error) {
			seen, err = (&net.ListenConfig{}).ListenPacket(ctx, "ip4:tcp", task.ip.String())
			return err
		}) &&
		t.arrives(other, unix.SOCK_STREAM, own, tryPort, seen)
}

// arrives reports whether a raw socket, which it closes, sees the first packet to a port of the machine.
func (t *trial) arrives(from end, kind int, source netip.Addr, port uint16, seen net.PacketConn) bool {
	defer seen.Close()
	var fd int
	if !t.in(from, func() (err error) {
		fd, err = unix.Socket(unix.AF_INET, kind|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
		return err
	}) {
		return false
	}
	defer unix.Close(fd)
	t.err = errors.Join(knock(fd, source, netip.AddrPortFrom(from.gate, port)), seen.SetReadDeadline(time.Now().Add(tryLimit)))
	for b := make([]byte, 512); t.err == nil; {
		n, sender, err := seen.ReadFrom(b)
		// Only the trial sends to its task, perhaps masqueraded. Real tasks ask the name server too.
		ours := n >= 4 && binary.BigEndian.Uint16(b[2:]) == port && (kind == unix.SOCK_STREAM || sender.String() == source.String())
		if ours || errors.Is(err, os.ErrDeadlineExceeded) {
			return err == nil
		}
		t.err = err
	}
	return false
}

// knock begins a connection or sends a datagram, and waits for no answer.
func knock(fd int, source netip.Addr, to netip.AddrPort) error {
	if err := unix.Bind(fd, &unix.SockaddrInet4{Addr: source.As4()}); err != nil {
		return err
	}
	switch err := unix.Connect(fd, &unix.SockaddrInet4{Addr: to.Addr().As4(), Port: int(to.Port())}); {
	case errors.Is(err, unix.EINPROGRESS), errors.Is(err, unix.ECONNREFUSED), errors.Is(err, unix.EHOSTUNREACH):
		return nil
	case err != nil:
		return err
	}
	_, err := unix.Write(fd, []byte(tryLinks))
	return err
}

// inNamespace calls do in a network namespace. Sockets that it opens stay there.
func inNamespace(ns *os.File, do func() error) error {
	done := make(chan error)
	go func() { // until the answer is received
		runtime.LockOSThread()
		home, err := os.Open("/proc/thread-self/ns/net")
		if err == nil {
			defer home.Close()
			if err = unix.Setns(int(ns.Fd()), unix.CLONE_NEWNET); err == nil {
				err = do()
			}
			if unix.Setns(int(home.Fd()), unix.CLONE_NEWNET) == nil { // otherwise the thread ends with this goroutine
				runtime.UnlockOSThread()
			}
		}
		done <- err
	}()
	return <-done
}
