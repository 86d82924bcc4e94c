//go:build root

package floating

import (
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

func TestAnEdgeWithAFullDiskTakesTheAddress(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir, addr := t.TempDir(), netip.MustParseAddr("192.0.2.9")
	file := filepath.Join(dir, "floating")
	runtime.LockOSThread() // it ends with the test, and so do its namespaces
	must(unix.Unshare(unix.CLONE_NEWNS | unix.CLONE_NEWNET))
	must(unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""))
	must(unix.Mount("tmpfs", dir, "tmpfs", 0, "size=64k,nr_inodes=3"))
	defer func() { must(unix.Unmount(dir, 0)) }()
	must(netlink.LinkSetUp(&netlink.Device{LinkAttrs: netlink.LinkAttrs{Name: "lo"}}))
	must(prepare(file, addr))
	for _, when := range []string{"with a spare file", "without one"} {
		if err := os.WriteFile(filepath.Join(dir, "logs"), make([]byte, 1<<20), 0o600); !errors.Is(err, unix.ENOSPC) {
			t.Fatalf("the disk is not full: %v", err)
		}
		for _, undo := range []func(string) error{giveUp, Release} {
			if must(take(file, addr, loopback)); !isLocal(addr) || recorded(file) != addr {
				t.Errorf("%s: it is not taken", when)
			}
			if must(undo(file)); isLocal(addr) || recorded(file).IsValid() {
				t.Errorf("%s: it is not given up", when)
			}
		}
		if left, _ := filepath.Glob(file + "*"); len(left) > 0 {
			t.Errorf("%s: %v stays", when, left)
		}
	}
}
