package postgres

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"
)

func TestProgramsReachNoBackupsButThoseBeingRestored(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for _, name := range []string{"data", "target/own", "target/other"} {
		if err := errors.Join(os.MkdirAll(filepath.Join(dir, name), 0o700), os.WriteFile(filepath.Join(dir, name, "f"), nil, 0o600),
			os.WriteFile(filepath.Join(dir, name, "g"), nil, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	landlock := landlockRights() != 0 // without it, confine must say so, and everything stays open
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread() // the thread ends with this goroutine
		if err := confine([]string{dir + "/target"}, dir+"/target/own"); (err == nil) != landlock {
			t.Errorf("Landlock: %t, but got %v", landlock, err)
		}
		for line, works := range map[string]bool{
			"cp target/own/f data/g": true, "ls target": false, "cat target/other/f": false, "rm target/other/g": false,
			"ln -s ../target/other/f data/l; cat data/l": false,
		} {
			cmd := exec.Command("sh", "-c", line)
			cmd.Dir = dir
			if out, err := cmd.CombinedOutput(); (err == nil) != (works || !landlock) {
				t.Errorf("%s: %v, %s", line, err, out)
			}
		}
	}()
	<-done
}

func TestAKernelThatCannotForbidTruncatingIsNamed(t *testing.T) {
	t.Parallel()
	const truncate = unix.LANDLOCK_ACCESS_FS_TRUNCATE
	for rights, open := range map[uint64]bool{0: true, truncate - 1: true, truncate<<1 - 1: false} {
		if gap := landlockGap(rights); (gap != "") != open {
			t.Errorf("with the rights %x: %q", rights, gap)
		}
	}
}
