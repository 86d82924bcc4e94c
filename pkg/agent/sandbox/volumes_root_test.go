//go:build root

package sandbox

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// An init container may give the volume to the user of the next container, and the
// agent may be restarted between them.
func TestVolumeThatATaskHasGivenAwayStaysSoUntilTheNextTask(t *testing.T) {
	t.Parallel()
	if os.Geteuid() != 0 {
		t.Fatal("this test changes owners: run it as root")
	}
	v := openVolumes(t, t.TempDir())
	for _, row := range []struct {
		epoch dcos.Epoch
		want  uint32
	}{{5, 0}, {5, 7}, {6, 0}} {
		data, err := v.Attach("db", row.epoch, mebi, "")
		if err != nil {
			t.Fatal(err)
		}
		var st unix.Stat_t
		if err := unix.Lstat(data, &st); err != nil || st.Uid != row.want {
			t.Errorf("epoch %d: owner %d, %v, want %d", row.epoch, st.Uid, err, row.want)
		}
		if err := os.Lchown(data, 7, 7); err != nil {
			t.Fatal(err)
		}
	}
}

// On a full disk a new volume is refused, and the error tells how much space is left.
// Existing volumes can still be attached and destroyed, and no partial volume is left
// behind.
func TestVolumeOnAFullDiskIsRefusedAndOthersGoOn(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Fatal("this test creates a file system: run it as root")
	}
	dir := smallDisk(t, 16*mebi)
	v := openVolumes(t, dir)
	data, err := v.Attach("a#data#1", 1, 4*mebi, "")
	if err != nil {
		t.Fatal(err)
	}
	write(t, data, "row", "kept")
	_ = os.WriteFile(filepath.Join(dir, "filler"), make([]byte, 32*mebi), 0o644) // fills the disk
	_, err = v.Attach("b#data#1", 1, 4*mebi, "")
	if !errors.Is(err, dcos.ErrExhausted) || !strings.Contains(err.Error(), "free space on it") {
		t.Errorf("on a full disk: %v", err)
	}
	if ids, err := v.List(); err != nil || len(ids) != 1 {
		t.Errorf("listed: %v, %v", ids, err)
	}
	if err := os.Truncate(filepath.Join(dir, "filler"), 8*mebi); err != nil { // space for a record, not for a volume
		t.Fatal(err)
	}
	if _, err := v.Attach("a#data#1", 2, 4*mebi, ""); err != nil {
		t.Errorf("an existing volume: %v", err)
	}
	if text, err := os.ReadFile(filepath.Join(data, "row")); err != nil || string(text) != "kept" {
		t.Errorf("it contains %q, %v", text, err)
	}
	if err := v.Destroy("a#data#1"); err != nil {
		t.Error(err)
	}
}

// A disk may get quotas when it already has volumes. Their files must count too.
func TestVolumeThatIsOlderThanTheQuotasOfItsDiskIsBounded(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Fatal("this test writes as another user: run it as root")
	}
	dir := t.TempDir()
	v := openVolumes(t, dir)
	v.quotas = false
	data, err := v.Attach("a#data#1", 1, mebi, "")
	if err != nil {
		t.Fatal(err)
	}
	base := filepath.Join(data, "base", "1")
	if err := os.MkdirAll(base, 0o755); err != nil {
		t.Fatal(err)
	}
	write(t, base, "old", "kept")
	if err := errors.Join(os.Symlink("/", filepath.Join(base, "link")), unix.Mkfifo(filepath.Join(base, "pipe"), 0o600)); err != nil {
		t.Fatal(err)
	}
	v = openVolumes(t, dir)
	if _, err := v.Attach("a#data#1", 2, mebi, ""); err != nil {
		t.Fatal(err)
	}
	big, err := os.Create(filepath.Join(base, "big"))
	if err != nil {
		t.Fatal(err)
	}
	defer big.Close()
	var said strings.Builder
	cmd := exec.CommandContext(t.Context(), "dd", "if=/dev/zero", "bs=65536", "count=64")
	cmd.Stdout, cmd.Stderr = big, &said
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 65534, Gid: 65534}} // quotas do not apply to root
	err = cmd.Run()
	if !v.Enforced() { // without quotas in the kernel, Measure must find it
		if n, merr := v.Measure(t.Context(), "a#data#1", mebi); err != nil || merr != nil || n <= mebi {
			t.Errorf("4 MiB were written: %v; measured %d bytes, %v", err, n, merr)
		}
		return
	}
	if err == nil || !strings.Contains(said.String(), "quota exceeded") {
		t.Errorf("4 MiB in a volume of 1 MiB: %v, %q, want an error because of its quota", err, &said)
	}
	if err := os.Rename(filepath.Join(base, "old"), filepath.Join(data, "new")); err != nil {
		t.Error(err)
	}
}

// Such a disk accepts limits and ignores them.
func TestADiskMountedWithoutItsProjectQuotasHasNone(t *testing.T) {
	dir, err := mountDisk(t, 16*mebi, "-O", "quota,project", "-E", "quotatype=prjquota")
	if err != nil { // a kernel without quotas cannot mount a disk with that feature
		dir = smallDisk(t, 16*mebi)
	}
	if openVolumes(t, dir).Enforced() {
		t.Error("Enforced reports true")
	}
}

// smallDisk mounts a file as a file system.
func smallDisk(t *testing.T, size int64) string {
	t.Helper()
	dir, err := mountDisk(t, size)
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

func mountDisk(t *testing.T, size int64, features ...string) (string, error) {
	t.Helper()
	base := t.TempDir()
	file, at := filepath.Join(base, "disk"), filepath.Join(base, "mnt")
	if err := errors.Join(os.WriteFile(file, nil, 0o600), os.Truncate(file, size), os.Mkdir(at, 0o755)); err != nil {
		t.Fatal(err)
	}
	for _, words := range [][]string{append([]string{"mkfs.ext4", "-q", "-m", "0", file}, features...), {"mount", "-o", "loop", file, at}} {
		if out, err := exec.CommandContext(t.Context(), words[0], words[1:]...).CombinedOutput(); err != nil {
			return "", fmt.Errorf("%v: %w\n%s", words, err, out)
		}
	}
	t.Cleanup(func() {
		if err := unix.Unmount(at, 0); err != nil {
			t.Error(err)
		}
	})
	return at, nil
}
