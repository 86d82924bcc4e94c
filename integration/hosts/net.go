package hosts

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/integration/hosts/cache"
)

const (
	bridgeName  = "br0"
	outsidePort = "outside"
	outsideHost = 254
	gatewayHost = 1
	firstHost   = 11
	lastHost    = 250
)

// Net is a switch with ports for hosts and the test process. It is connected to
// nothing else.
type Net struct {
	claim  *claim
	root   Root
	state  string // directory for the hosts' disks
	trees  []hierarchy
	bridge netns.NsHandle // the switch's namespace, which exists as long as this handle
	dhcp   sync.Once      // starts the DHCP server, which only servers need
	ipv6   bool

	mu     sync.Mutex
	hosts  map[string]*Host // guarded by mu
	next   byte             // guarded by mu; last byte of the next host's address
	faults faults           // guarded by mu
	far    *farSite         // guarded by mu; nil until the first Delay
}

// NewNet creates a network with its own subnet. It removes the network and its
// hosts at the end of the test.
func NewNet(t testing.TB) *Net {
	t.Helper()
	t.TempDir() // the first call sets when all are removed: after the hosts, which may write to them
	n, err := OpenNet(t.Context())
	if err != nil {
		t.Fatalf("test network: %v", err)
	}
	t.Cleanup(func() {
		if err := n.Close(); err != nil {
			t.Errorf("remove the test network: %v", err)
		}
	})
	return n
}

// OpenNet is like NewNet for programs other than tests. The caller must call
// Close.
func OpenNet(ctx context.Context) (*Net, error) {
	root, err := Base(ctx)
	if err != nil {
		return nil, err
	}
	if err := cache.Need(ctx, cache.Tool{Program: "nft", Package: "nftables"}); err != nil {
		return nil, err
	}
	dir, err := cache.Dir()
	if err != nil {
		return nil, err
	}
	trees, err := hierarchies()
	if err != nil {
		return nil, err
	}
	c, err := newClaim(filepath.Join(dir, "nets", "%d"))
	if err != nil {
		return nil, err
	}
	n := &Net{claim: c, root: root, state: c.dir(filepath.Join(dir, "nets", "%d")), trees: trees, bridge: netns.None(), hosts: map[string]*Host{}, next: firstHost}
	if err := n.up(); err != nil {
		return nil, errors.Join(err, n.Close())
	}
	return n, nil
}

func (n *Net) up() error {
	if err := os.MkdirAll(n.state, 0o755); err != nil {
		return err
	}
	if err := makeCgroups(n.trees, n.claim.cgroup()); err != nil {
		return err
	}
	var err error
	if n.bridge, err = newNetns(); err != nil {
		return fmt.Errorf("network namespace of the switch: %w", err)
	}
	h, err := netlink.NewHandleAt(n.bridge)
	if err != nil {
		return fmt.Errorf("switch: %w", err)
	}
	defer h.Close()
	bridge := &netlink.Bridge{LinkAttrs: netlink.LinkAttrs{Name: bridgeName}}
	if err := h.LinkAdd(bridge); err != nil {
		return fmt.Errorf("add the switch: %w", err)
	}
	if err := setUp(h, "lo", nil); err != nil {
		return err
	}
	if err := setUp(h, bridgeName, n.addr(gatewayHost)); err != nil {
		return err
	}
	veth := &netlink.Veth{
		LinkAttrs: netlink.LinkAttrs{Name: n.claim.outside(), HardwareAddr: n.mac(outsideHost)},
		PeerName:  outsidePort, PeerNamespace: netlink.NsFd(n.bridge),
	}
	if err := netlink.LinkAdd(veth); err != nil {
		return fmt.Errorf("link to the switch: %w", err)
	}
	if err := plug(h, outsidePort, bridgeName); err != nil {
		return err
	}
	here, err := netlink.NewHandle()
	if err != nil {
		return fmt.Errorf("link to the switch: %w", err)
	}
	defer here.Close()
	return setUp(here, n.claim.outside(), n.addr(outsideHost))
}

// Close removes the network and all its hosts. It may be called again.
func (n *Net) Close() error {
	n.mu.Lock()
	hosts := make([]*Host, 0, len(n.hosts))
	for _, h := range n.hosts {
		hosts = append(hosts, h)
	}
	n.mu.Unlock()
	if n.claim == nil {
		return nil
	}
	errs := make([]error, len(hosts))
	var wg sync.WaitGroup
	for i, h := range hosts {
		wg.Go(func() { errs[i] = h.Destroy() })
	}
	wg.Wait()
	n.mu.Lock()
	errs = append(errs, n.far.close())
	n.mu.Unlock()
	errs = append(errs, removeCgroups(n.trees, n.claim.cgroup()))
	if link, err := netlink.LinkByName(n.claim.outside()); err == nil {
		errs = append(errs, netlink.LinkDel(link))
	}
	if n.bridge.IsOpen() {
		errs = append(errs, n.bridge.Close())
	}
	errs = append(errs, removeAll(n.state))
	if err := errors.Join(errs...); err != nil {
		// Keep the file, so that the next run's sweep tries again.
		return errors.Join(err, n.claim.file.Close())
	}
	err := n.claim.release()
	n.claim = nil
	return err
}

// OutsideIP returns the test process's address on this network, at which hosts
// can reach servers that the test runs.
func (n *Net) OutsideIP() string { return n.addr(outsideHost).IP.String() }

// Subnet returns the network's address range.
func (n *Net) Subnet() string {
	a := n.addr(0)
	return a.IPNet.String()
}

// OnlyIPv6 gives all hosts an address of IPv6 and none of IPv4. Call it before anything uses the network.
func (n *Net) OnlyIPv6() error {
	n.ipv6 = true
	return errors.Join(
		inNetns(n.bridge, func() error { return setUp(&netlink.Handle{}, bridgeName, n.addr(gatewayHost)) }),
		setUp(&netlink.Handle{}, n.claim.outside(), n.addr(outsideHost)),
	)
}

func (n *Net) addr(last byte) *netlink.Addr {
	p := n.claim.prefix()
	if n.ipv6 {
		ip := net.ParseIP(fmt.Sprintf("2001:db8:%d::%d", p[2], last))
		return &netlink.Addr{IPNet: &net.IPNet{IP: ip, Mask: net.CIDRMask(64, 128)}, Flags: unix.IFA_F_NODAD}
	}
	return &netlink.Addr{IPNet: &net.IPNet{IP: net.IPv4(p[0], p[1], p[2], last), Mask: net.CIDRMask(24, 32)}}
}

// mac derives the hardware address from the IP address. If it changed on reboot,
// the ARP entries of other hosts would be wrong for 10 to 20 s.
func (n *Net) mac(last byte) net.HardwareAddr {
	p := n.claim.prefix()
	return net.HardwareAddr{2, 0, p[0], p[1], p[2], last}
}

// newNetns creates a network namespace without a name. The calling thread
// returns to its own namespace; if that fails, the thread stays locked.
func newNetns() (netns.NsHandle, error) {
	runtime.LockOSThread()
	own, err := netns.Get()
	if err != nil {
		runtime.UnlockOSThread()
		return netns.None(), err
	}
	defer own.Close()
	created, err := netns.New()
	if back := netns.Set(own); back != nil {
		return netns.None(), back // the thread stays locked and ends with its goroutine
	}
	runtime.UnlockOSThread()
	return created, err
}

// inNetns runs f, and the programs that f starts, in ns.
func inNetns(ns netns.NsHandle, f func() error) error {
	done := make(chan error)
	go func() { // the thread stays locked and ends with the goroutine
		runtime.LockOSThread()
		err := netns.Set(ns)
		if err == nil {
			err = f()
		}
		done <- err
	}()
	return <-done
}

// setUp assigns addr to a link, if it is not nil, and brings the link up.
func setUp(h *netlink.Handle, name string, addr *netlink.Addr) error {
	link, err := h.LinkByName(name)
	if err != nil {
		return fmt.Errorf("link %s: %w", name, err)
	}
	if addr != nil {
		if err := h.AddrAdd(link, addr); err != nil {
			return fmt.Errorf("link %s: address %s: %w", name, addr, err)
		}
	}
	if err := h.LinkSetUp(link); err != nil {
		return fmt.Errorf("link %s: up: %w", name, err)
	}
	return nil
}

// plug attaches a link in the switch's namespace to a switch.
func plug(h *netlink.Handle, name, to string) error {
	link, err := h.LinkByName(name)
	if err != nil {
		return fmt.Errorf("port %s: %w", name, err)
	}
	bridge, err := h.LinkByName(to)
	if err != nil {
		return fmt.Errorf("port %s: %w", name, err)
	}
	if err := h.LinkSetMaster(link, bridge); err != nil {
		return fmt.Errorf("port %s: %w", name, err)
	}
	return setUp(h, name, nil)
}

// unplug removes a port, if it exists. The kernel removes the host's end of the
// link too.
func (n *Net) unplug(port string) error {
	h, err := netlink.NewHandleAt(n.bridge)
	if err != nil {
		return fmt.Errorf("port %s: %w", port, err)
	}
	defer h.Close()
	return poll(5*time.Second, func() error {
		link, err := h.LinkByName(port)
		if errors.As(err, &netlink.LinkNotFoundError{}) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("port %s: %w", port, err)
		}
		if err := h.LinkDel(link); err != nil && !errors.Is(err, unix.ENODEV) {
			return fmt.Errorf("port %s: %w", port, err)
		}
		return nil
	})
}
