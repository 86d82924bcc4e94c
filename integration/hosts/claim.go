package hosts

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/integration/hosts/cache"
)

// claimDir is shared by all users of the machine, since subnets and cgroup
// names are.
const claimDir = "/run/dcos-test"

const claimLimit = 250

// claim reserves a number for one Net on the machine. Its file is locked, so
// that the number becomes free when the process ends, and contains the path of
// the Net's directory, so that the next owner can remove it.
type claim struct {
	n    int
	file *os.File
}

var sweepOnce sync.Once

// newClaim reserves a free number. state is the path of the directory for the
// Net's files, with %d in place of the number.
func newClaim(state string) (*claim, error) {
	if err := os.MkdirAll(claimDir, 0o755); err != nil {
		return nil, fmt.Errorf("claim a test network: %w", err)
	}
	var swept error
	sweepOnce.Do(func() { swept = sweep() })
	if swept != nil {
		return nil, swept
	}
	for n := range claimLimit {
		if taken(n) {
			continue
		}
		f, err := cache.TryLock(claimPath(n))
		if errors.Is(err, unix.EWOULDBLOCK) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("claim a test network: %w", err)
		}
		c := &claim{n: n, file: f}
		if err := c.sweep(); err != nil {
			return nil, errors.Join(err, f.Close())
		}
		if err := os.WriteFile(claimPath(n), []byte(c.dir(state)), 0o644); err != nil {
			return nil, errors.Join(fmt.Errorf("claim a test network: %w", err), f.Close())
		}
		if err := widenInotify(); err != nil {
			return nil, errors.Join(err, c.release())
		}
		return c, nil
	}
	return nil, fmt.Errorf("all %d test networks are in use (%s)", claimLimit, claimDir)
}

func claimPath(n int) string { return filepath.Join(claimDir, strconv.Itoa(n)+".lock") }

func (c *claim) dir(state string) string { return fmt.Sprintf(state, c.n) }

// cgroup returns the name of the Net's cgroup in each hierarchy.
func (c *claim) cgroup() string { return fmt.Sprintf("dcos-test-%d", c.n) }

// outside returns the name of the link in the machine's own network namespace.
func (c *claim) outside() string { return fmt.Sprintf("dcostest%d", c.n) }

// prefix returns the first three bytes of the Net's addresses.
func (c *claim) prefix() [3]byte { return [3]byte{10, 111, byte(c.n)} } // outside the overlay's range

// taken reports whether something other than a Net uses the subnet.
func taken(n int) bool {
	c := claim{n: n}
	if _, err := netlink.LinkByName(c.outside()); err == nil {
		return false // the lock tells whether a Net uses it or a killed run left it
	}
	p := c.prefix()
	routes, err := netlink.RouteList(nil, netlink.FAMILY_V4)
	if err != nil {
		return false
	}
	for _, r := range routes {
		if r.Dst == nil {
			continue
		}
		if ones, _ := r.Dst.Mask.Size(); ones > 0 && r.Dst.Contains([]byte{p[0], p[1], p[2], 1}) {
			return true
		}
	}
	return false
}

// release frees the number. Everything that belongs to the Net must have been
// removed.
func (c *claim) release() error {
	// The file is removed before it is unlocked: see cache.TryLock.
	return errors.Join(removeIfThere(claimPath(c.n)), c.file.Close(), restoreInotify())
}

// sweep removes what killed runs left behind, for all numbers that are free.
func sweep() error {
	entries, err := os.ReadDir(claimDir)
	if err != nil {
		return fmt.Errorf("sweep old test networks: %w", err)
	}
	for _, e := range entries {
		n, err := strconv.Atoi(strings.TrimSuffix(e.Name(), ".lock"))
		if err != nil {
			continue
		}
		f, err := cache.TryLock(claimPath(n))
		if errors.Is(err, unix.EWOULDBLOCK) {
			continue
		}
		if err != nil {
			return fmt.Errorf("sweep old test networks: %w", err)
		}
		c := &claim{n: n, file: f}
		if err := errors.Join(c.sweep(), c.release()); err != nil {
			return err
		}
	}
	return nil
}

// sweep removes what an earlier owner of this number left behind. That process
// has ended, since the caller holds the lock.
func (c *claim) sweep() error {
	trees, err := hierarchies()
	if err != nil {
		return err
	}
	// Processes first: the kernel removes their namespaces, mounts and links.
	if err := removeCgroups(trees, c.cgroup()); err != nil {
		return fmt.Errorf("sweep test network %d: %w", c.n, err)
	}
	if link, err := netlink.LinkByName(c.outside()); err == nil {
		if err := netlink.LinkDel(link); err != nil && !errors.Is(err, unix.ENODEV) {
			return fmt.Errorf("sweep test network %d: %w", c.n, err)
		}
	}
	state, err := os.ReadFile(claimPath(c.n))
	if err != nil {
		return fmt.Errorf("sweep test network %d: %w", c.n, err)
	}
	if len(state) == 0 {
		return nil
	}
	// Check the path before deleting it.
	if want := fmt.Sprintf("/nets/%d", c.n); !filepath.IsAbs(string(state)) || !strings.HasSuffix(string(state), want) {
		return fmt.Errorf("sweep test network %d: %s contains %q, which is not the directory of a test network", c.n, claimPath(c.n), state)
	}
	return removeAll(string(state))
}

// removeAll deletes dir. It fails if something is mounted in it, whose files
// would be deleted too.
func removeAll(dir string) error {
	data, err := os.ReadFile("/proc/self/mountinfo")
	if err != nil {
		return fmt.Errorf("remove %s: %w", dir, err)
	}
	for line := range strings.Lines(string(data)) {
		f := strings.Fields(line)
		if len(f) > 4 && (f[4] == dir || strings.HasPrefix(f[4], dir+"/")) {
			return fmt.Errorf("remove %s: %s is mounted in it", dir, f[4])
		}
	}
	return os.RemoveAll(dir)
}
