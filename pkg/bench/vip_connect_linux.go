package bench

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/agent/vip"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/table"
)

// vipConnect compares connections through a virtual IP with direct ones to the same server.
// Client and server are in network namespaces of their own.
func vipConnect(ctx context.Context, b *bench) (out []figure, err error) {
	b.say("vip-connect")
	dir, err := os.MkdirTemp("", "dcos-bench-vip-")
	if err != nil {
		return nil, fmt.Errorf("create a directory: %w", err)
	}
	done := make(chan error)
	go func() { // until the answer is received
		runtime.LockOSThread() // for good
		home, err := netns.Get()
		if err != nil {
			done <- err
			return
		}
		f, err := b.connectBothWays(ctx, dir)
		if err == nil {
			out = []figure{f}
			err = netns.Set(home) // the first thread of a process never ends
		}
		done <- errors.Join(err, home.Close())
	}()
	err = <-done
	return out, errors.Join(err, os.RemoveAll(dir))
}

var (
	vipClient = netip.MustParseAddr("192.0.2.1")
	vipServer = netip.MustParseAddr("192.0.2.2")
)

// The server has vipBackends ports from vipPort on.
const vipPort, vipBackends = 31000, 3

func (b *bench) connectBothWays(ctx context.Context, dir string) (_ figure, err error) {
	listener, err := joinedNamespaces()
	if err != nil {
		return figure{}, fmt.Errorf("network namespaces, which need root: %w", err)
	}
	defer closeAll(listener)
	n := table.Network{Ranges: table.Ranges{VIPs: netip.MustParsePrefix(dcos.DefaultVIPRange)}, VIPs: map[netip.Addr]*table.VIP{}}
	port := table.VIPPort{Port: 80}
	for i := range uint16(vipBackends) {
		port.Targets = append(port.Targets, table.Target{Node: "server", Addr: netip.AddrPortFrom(vipServer, vipPort+i)})
	}
	addr := n.Ranges.VIPs.Addr()
	for range b.nodes {
		addr = addr.Next()
		n.VIPs[addr] = &table.VIP{Addr: addr, Ports: []table.VIPPort{port}}
	}
	h := vip.New(vip.Config{Node: "client", Addr: vipClient, Links: "dc", Marker: filepath.Join(dir, "vips"), Log: slog.New(slog.DiscardHandler)})
	defer func() { err = errors.Join(err, h.Remove()) }()
	from := time.Now()
	if err := h.Follow(ctx, n); err != nil {
		return figure{}, err
	}
	load := time.Since(from)
	var ratios, direct []float64
	for range b.rounds {
		var took [2][]float64
		for i := 0; i < 2*b.nodes && ctx.Err() == nil; i++ {
			d, err := connectOnce(listener, [2]netip.AddrPort{port.Targets[i/2%vipBackends].Addr, netip.AddrPortFrom(addr, 80)}[i%2])
			if err != nil {
				return figure{}, err
			}
			took[i%2] = append(took[i%2], float64(d))
		}
		if err := ctx.Err(); err != nil {
			return figure{}, err
		}
		ratios, direct = append(ratios, median(took[1])/median(took[0])), append(direct, median(took[0])/1e3)
	}
	return summarize("vip-connect", ratios, fmt.Sprintf("a direct one takes %s µs; %d virtual IPs with %d backends each load in %s ms",
		number(median(direct)), b.nodes, vipBackends, number(load.Seconds()*1e3))), nil
}

func closeAll(fds []int) {
	for _, fd := range fds {
		_ = unix.Close(fd) // nothing was written
	}
}

// joinedNamespaces moves the thread into a new namespace that is linked to another, and
// returns the listening sockets of that one.
func joinedNamespaces() (listeners []int, err error) {
	client, err := netns.New()
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, client.Close()) }()
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		return nil, err
	}
	up := func(name string, addr netip.Addr) error {
		lo, err := netlink.LinkByName("lo")
		link, err2 := netlink.LinkByName(name)
		own, err3 := netlink.ParseAddr(addr.String() + "/24")
		if err := errors.Join(err, err2, err3); err != nil {
			return err
		}
		return errors.Join(netlink.LinkSetUp(lo), netlink.AddrAdd(link, own), netlink.LinkSetUp(link))
	}
	attrs := netlink.NewLinkAttrs()
	attrs.Name = "server"
	err = errors.Join(netlink.LinkAdd(&netlink.Veth{LinkAttrs: attrs, PeerName: "client", PeerNamespace: netlink.NsFd(client)}), up("server", vipServer))
	for i := 0; i < vipBackends && err == nil; i++ {
		var fd int
		if fd, err = unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0); err == nil {
			listeners = append(listeners, fd)
			err = errors.Join(unix.Bind(fd, &unix.SockaddrInet4{Port: vipPort + i}), unix.Listen(fd, 16))
		}
	}
	if err == nil {
		err = netns.Set(client)
	}
	if err == nil {
		err = up("client", vipClient)
	}
	if err != nil {
		closeAll(listeners)
	}
	return listeners, err
}

// connectOnce returns the time that both ends take to open a connection, send a byte each way,
// and close it.
func connectOnce(listeners []int, to netip.AddrPort) (time.Duration, error) {
	waiting := make([]unix.PollFd, len(listeners))
	for i, fd := range listeners {
		waiting[i] = unix.PollFd{Fd: int32(fd), Events: unix.POLLIN}
	}
	from := time.Now()
	c, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return 0, err
	}
	s, b := -1, []byte{0}
	for _, step := range []func() error{
		// A reset frees the port at once.
		func() error { return unix.SetsockoptLinger(c, unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1}) },
		func() error { return unix.Connect(c, &unix.SockaddrInet4{Addr: to.Addr().As4(), Port: int(to.Port())}) },
		func() error { _, err := unix.Poll(waiting, int(waitTimeout.Milliseconds())); return err },
		func() (err error) {
			for _, w := range waiting {
				if w.Revents != 0 {
					s, _, err = unix.Accept4(int(w.Fd), unix.SOCK_CLOEXEC)
					return err
				}
			}
			return os.ErrDeadlineExceeded
		},
		func() error { _, err := unix.Write(c, b); return err },
		func() error { _, err := unix.Read(s, b); return err },
		func() error { _, err := unix.Write(s, b); return err },
		func() error { _, err := unix.Read(c, b); return err },
	} {
		for err = step(); errors.Is(err, unix.EINTR); {
			err = step()
		}
		if err != nil {
			err = fmt.Errorf("connect to %s: %w", to, err)
			break
		}
	}
	closeAll([]int{c, s})
	return time.Since(from), err
}
