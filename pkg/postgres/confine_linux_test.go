package postgres

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestProgramsReachNoBackupsButThoseBeingRestored(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for _, name := range []string{"data", "keys", "target/own", "target/other"} {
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
		if err := confine([]string{dir + "/target", dir + "/keys/f"}, []string{dir + "/target/own"}); (err == nil) != landlock {
			t.Errorf("Landlock: %t, but got %v", landlock, err)
		}
		for line, works := range map[string]bool{
			"cp target/own/f data/g": true, "ls target": false, "cat target/other/f": false, "rm target/other/g": false,
			"ln -s ../target/other/f data/l; cat data/l": false, "cat keys/f": false, "cat keys/g": true,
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

func TestEncryptedBackupsAndTheirKeyAreClosedToo(t *testing.T) {
	app, c := &dcos.App{Pod: &dcos.Pod{}}, &dcos.PodContainer{Image: "postgres"}
	dcos.BackupPlace{URL: "/mnt/new", Key: "k"}.SaveFrom(app, c, "", "")
	(&dcos.BackupSource{Place: dcos.BackupPlace{URL: "/mnt/old", Key: "k"}}).RestoreInto(app, c, "postgres")
	for name, value := range c.Env {
		t.Setenv(name, value)
	}
	closed, except := confinement()
	slices.Sort(closed)
	if !slices.Equal(closed, []string{secretsDir, "/opt/dcos/backup", "/opt/dcos/backup-key", "/opt/dcos/restore"}) ||
		!slices.Equal(except, []string{"/opt/dcos/restore/old"}) {
		t.Errorf("%q are closed, except for %q", closed, except)
	}
}
