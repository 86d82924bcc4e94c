package sandbox

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// A volume is mounted for its task only. Readers of the sandbox must see the volume,
// not the empty directory below it.
func TestVolumesOfATaskAreSeenInItsSandbox(t *testing.T) {
	t.Parallel()
	s := newBoxes(t)
	box, volume, inner := create(t, s, "db"), t.TempDir(), t.TempDir()
	for _, dir := range []string{filepath.Join(volume, "base"), filepath.Join(volume, "base/wal")} {
		if err := os.Mkdir(dir, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink(volume, filepath.Join(box, "data")); err != nil { // as for plain processes
		t.Fatal(err)
	}
	write(t, volume, "row", "kept")
	write(t, filepath.Join(volume, "base"), "1", "deep")
	write(t, inner, "wal", "inner")
	write(t, box, "secret", "not of the volume")
	for name, to := range map[string]string{"out": filepath.Join(box, "secret"), "up": "../secret", "near": "row"} {
		if err := os.Symlink(to, filepath.Join(volume, name)); err != nil {
			t.Fatal(err)
		}
	}
	s.Volumes = func(id dcos.TaskID) map[string]string {
		if id != "db" {
			return nil
		}
		return map[string]string{"data": volume, "data/base/wal": inner}
	}
	for dir, want := range map[string]int{"data": 5, "/data/": 5, "x/../data/base": 2, "data/base/wal": 1, ".": 2} {
		if list, err := s.ReadDir("db", dir, ""); err != nil || len(list) != want {
			t.Errorf("%s contains %+v, %v, want %d names", dir, list, err, want)
		}
	}
	if list, err := s.ReadDir("db", ".", ""); err != nil || !list[0].Mode.IsDir() {
		t.Errorf("the volume is shown as %+v, %v, want a directory", list, err)
	}
	for name, want := range map[string]string{"data/row": "kept", "data/base/1": "deep", "data/near": "kept", "data/base/wal/wal": "inner", "secret": "not of the volume"} {
		f, err := s.OpenFile("db", name)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		text, err := io.ReadAll(f)
		f.Close()
		if err != nil || string(text) != want {
			t.Errorf("%s contains %q, %v, want %q", name, text, err, want)
		}
		if text, _, err := s.Tail("db", name, 100); err != nil || string(text) != want {
			t.Errorf("the end of %s is %q, %v, want %q", name, text, err, want)
		}
	}
	for _, name := range []string{"data/out", "data/up", "data"} {
		if f, err := s.OpenFile("db", name); !errors.Is(err, dcos.ErrInvalid) {
			t.Errorf("%s: %v, %v, want an error", name, f, err)
		}
	}
	if _, err := s.OpenFile("db", "data/none"); !errors.Is(err, dcos.ErrNotFound) {
		t.Errorf("a missing file: %v", err)
	}
	create(t, s, "other")
	if _, err := s.OpenFile("other", "data/row"); !errors.Is(err, dcos.ErrNotFound) {
		t.Errorf("a task without the volume: %v", err)
	}
}
