package integration

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

func TestApplicationRunFailsIfAFullDiskTookItsOutput(t *testing.T) {
	parallel(t)
	data := t.TempDir()
	sandboxes := filepath.Join(data, "agent", "sandboxes")
	if err := os.MkdirAll(sandboxes, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := unix.Mount("tmpfs", sandboxes, "tmpfs", 0, "size=8m,mode=700"); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := unix.Unmount(sandboxes, unix.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	d := startDev(t, "--data-dir", data)
	out, errs, code := d.run(t, "", "run", "sh", "-c", "head -c 9000000 /dev/zero > fill 2> /dev/null; seq 100000")
	if code != 1 || !strings.Contains(errs, "is missing") || !strings.Contains(errs, "disk was full") {
		t.Errorf("exit code %d after %d bytes: %s", code, len(out), errs)
	}
	d.allEnded(t)
	if err := d.stop(unix.SIGTERM); err != nil {
		t.Error(err)
	}
}
