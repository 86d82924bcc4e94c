//go:build root

package image

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestImagesMakeRoomOnADiskThatTakesNoMoreFiles(t *testing.T) {
	dir := t.TempDir()
	if err := unix.Mount("tmpfs", dir, "tmpfs", 0, "size=64m,nr_inodes=200,mode=700"); err != nil {
		t.Fatal(err)
	}
	defer unix.Unmount(dir, unix.MNT_DETACH) //nolint:errcheck // otherwise removing the directory reports it
	reg := newServer(t)
	reg.push("a/b:1", simple(t, "hello"))
	s := newStore(t, Config{Dir: filepath.Join(dir, "images"), Limits: Limits{FreeBytes: 1 << 20}})
	if _, err := s.Ensure(t.Context(), "", reg.host()+"/a/b:1", false, nil, noWait); err != nil {
		t.Fatal(err)
	}
	if n, err := s.Collect(0); err != nil || n != 0 {
		t.Fatalf("with room: collected %d, %v", n, err)
	}
	for i := range 180 {
		if err := os.WriteFile(filepath.Join(dir, strconv.Itoa(i)), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if n, err := s.Collect(0); err != nil || n != 1 {
		t.Errorf("collected %d, %v, want the unused image", n, err)
	}
	if _, err := s.Ensure(t.Context(), "", reg.host()+"/a/b:1", false, nil, noWait); !errors.Is(err, dcos.ErrExhausted) || !strings.Contains(err.Error(), "of the inodes") {
		t.Errorf("another pull: %v", err)
	}
}
