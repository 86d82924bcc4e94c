package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestASecondStartIsRefusedWithThePid(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	release, err := Lock(dir)
	if err != nil {
		t.Fatal(err)
	}
	_, err = Lock(dir)
	if !errors.Is(err, dcos.ErrConflict) || !strings.Contains(err.Error(), "process "+strconv.Itoa(os.Getpid())) {
		t.Errorf("second lock: %v, want a conflict with pid %d", err, os.Getpid())
	}
	release()
	release, err = Lock(dir)
	if err != nil {
		t.Fatalf("lock after release: %v", err)
	}
	release()
}

func TestIDsAreKept(t *testing.T) {
	t.Parallel()
	path := t.TempDir() + "/sub/id"
	a, err := ID(path, "n-")
	if err != nil || !strings.HasPrefix(a, "n-") || len(a) != 18 {
		t.Fatalf("id %q, %v", a, err)
	}
	if b, err := ID(path, "n-"); err != nil || a != b {
		t.Errorf("second time %q, %v, want %q", b, err, a)
	}
}

func TestAMasterThatWasMadeKeepsItsDirectory(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "dcos")
	release, err := LockTemporarily(dir)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir(filepath.Join(dir, "master"), 0o700); err != nil {
		t.Fatal(err)
	}
	release()
	for _, name := range []string{"master", lockName} {
		if _, err := os.Stat(filepath.Join(dir, name)); err != nil {
			t.Error(err)
		}
	}
}
