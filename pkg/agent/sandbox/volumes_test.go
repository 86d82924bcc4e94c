package sandbox

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

const mebi = 1 << 20

func openVolumes(t *testing.T, dir string) *Volumes {
	t.Helper()
	v, err := OpenVolumes(dir)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func TestVolumeIsKeptForOwnersOfGrowingEpochs(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "volumes")
	v := openVolumes(t, dir)
	data, err := v.Attach("db#data#1", 5, mebi, "")
	if err != nil {
		t.Fatal(err)
	}
	write(t, data, "row", "kept")
	for _, epoch := range []dcos.Epoch{5, 6, 9} {
		v = openVolumes(t, dir) // as after a restart
		again, err := v.Attach("db#data#1", epoch, mebi, "")
		if err != nil || again != data {
			t.Fatalf("epoch %d: %s, %v", epoch, again, err)
		}
		if text, err := os.ReadFile(filepath.Join(data, "row")); err != nil || string(text) != "kept" {
			t.Errorf("epoch %d: the volume contains %q, %v", epoch, text, err)
		}
	}
	if _, err := v.Attach("db#data#1", 8, mebi, ""); !errors.Is(err, dcos.ErrConflict) || !strings.Contains(err.Error(), "newer task") {
		t.Errorf("a task of an older epoch: %v, want ErrConflict", err)
	}
	if ids, err := v.List(); err != nil || len(ids) != 1 || ids[0] != "db#data#1" {
		t.Errorf("listed: %v, %v", ids, err)
	}
}

func TestVolumeGoesOnlyWhenDestroyed(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "volumes[1]") // must not be used as a pattern
	v := openVolumes(t, dir)
	outside := t.TempDir()
	write(t, outside, "canary", "host")
	data, err := v.Attach("a#data#1", 1, mebi, "")
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(outside, filepath.Join(data, "link")); err != nil {
		t.Fatal(err)
	}
	for range 2 { // Destroy is idempotent
		if err := v.Destroy("a#data#1"); err != nil {
			t.Fatal(err)
		}
	}
	left, err := os.ReadDir(dir)
	if err != nil || len(left) != 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
	if text, err := os.ReadFile(filepath.Join(outside, "canary")); err != nil || string(text) != "host" {
		t.Errorf("the target of a link contains %q, %v", text, err)
	}
	// An interrupted removal is finished.
	write(t, dir, trashPrefix+"x", "")
	openVolumes(t, dir)
	if left, _ := os.ReadDir(dir); len(left) != 0 {
		t.Errorf("left behind: %v", left)
	}
	// A new volume of the same name is empty.
	if _, err := v.Attach("a#data#1", 1, mebi, ""); err != nil {
		t.Error(err)
	}
}

func TestVolumeIsMeasuredInBytesAndFiles(t *testing.T) {
	t.Parallel()
	v := openVolumes(t, t.TempDir())
	data, err := v.Attach("a#data#1", 1, mebi, "")
	if err != nil {
		t.Fatal(err)
	}
	if n, err := v.Measure(t.Context(), "a#data#1", mebi); err != nil || n > mebi/2 {
		t.Errorf("an empty volume occupies %d bytes, %v", n, err)
	}
	write(t, data, "big", strings.Repeat("x", 2*mebi))
	if n := v.Usage(t.Context()); n <= mebi {
		t.Errorf("all volumes occupy %d bytes", n)
	}
	if n, err := v.Measure(t.Context(), "a#data#1", mebi); err != nil || n <= mebi {
		t.Errorf("a volume with 2 MiB occupies %d bytes, %v", n, err)
	}
	if err := os.Remove(filepath.Join(data, "big")); err != nil {
		t.Fatal(err)
	}
	for i := range inodesFor(1) + 2 { // case 31: empty files
		if err := os.Symlink("x", filepath.Join(data, strings.Repeat("f", int(i/200)+1)+string(rune('a'+i%200)))); err != nil {
			t.Fatal(err)
		}
	}
	if n, err := v.Measure(t.Context(), "a#data#1", 1); err != nil || n <= 1 {
		t.Errorf("too many files occupy %d bytes, %v", n, err)
	}
}

func TestVolumeLargerThanTheDiskIsRefused(t *testing.T) {
	t.Parallel()
	v := openVolumes(t, t.TempDir())
	_, err := v.Attach("a#data#1", 1, 1<<50, "")
	if !errors.Is(err, dcos.ErrExhausted) || !strings.Contains(err.Error(), "MiB left") {
		t.Errorf("%v, want an error that tells how much space is left", err)
	}
	if ids, err := v.List(); err != nil || len(ids) != 0 {
		t.Errorf("left behind: %v, %v", ids, err)
	}
}

func TestVolumeIsFoundWithoutChangingItsOwner(t *testing.T) {
	t.Parallel()
	v := openVolumes(t, t.TempDir())
	if _, err := v.Find("db"); !errors.Is(err, dcos.ErrNotFound) {
		t.Errorf("a volume that is not here: %v", err)
	}
	data, err := v.Attach("db", 5, mebi, "")
	if err != nil {
		t.Fatal(err)
	}
	if dir, err := v.Find("db"); err != nil || dir != data {
		t.Errorf("found %s, %v, want %s", dir, err, data)
	}
	if _, err := v.Attach("db", 5, mebi, ""); err != nil {
		t.Errorf("the owner cannot have its volume again: %v", err)
	}
}
