package cli

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
)

func TestSandboxesAreListedAndCopied(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	w.attach()
	w.run(cmdline.ExitOK, clock, "marathon", "app", "add", "--no-wait")
	id := w.cluster.Run("/clock", "n1")[0]
	w.writeLog(id, "stdout", "one\ntwo\n")
	dir := w.boxes.Dir(id)
	for name, text := range map[string]string{"data/deep/a.csv": "a", "data/b.txt": "b", "notes.log": "first\nlast\n", "stdout.old": "kept"} {
		if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink("/etc/passwd", filepath.Join(dir, "link")); err != nil {
		t.Fatal(err)
	}
	out, _ := w.run(cmdline.ExitOK, "", "task", "ls", "clock")
	if out != ".stdout.index\ndata/\nlink\nnotes.log\nstdout\nstdout.old\n" {
		t.Errorf("list:\n%s", out)
	}
	out, _ = w.run(cmdline.ExitOK, "", "task", "ls", "clock", "data", "--long")
	contains(t, out, "-rw-r--r--", "b.txt", "drwxr-xr-x", "deep/")
	out, _ = w.run(cmdline.ExitOK, "", "task", "log", "clock", "notes.log", "--lines", "1")
	if out != "last\n" {
		t.Errorf("a file of its own: %q", out)
	}
	_, errs := w.run(cmdline.ExitNotFound, "", "task", "log", "clock", "typo")
	contains(t, errs, `no file "typo"`, "dcos task ls "+string(id))
	w.run(cmdline.ExitFailed, "", "task", "log", "clock", "link") // it leads out of the sandbox
	_, errs = w.run(cmdline.ExitNotFound, "", "task", "ls", "clock", "nothing")
	contains(t, errs, "nothing")
	_, errs = w.run(cmdline.ExitFailed, "", "task", "ls", "clock", "../..")
	contains(t, errs, "leaves the sandbox")

	to := t.TempDir()
	w.run(cmdline.ExitOK, "", "task", "download", "clock", "--target-dir", to)
	for name, want := range map[string]string{"data/deep/a.csv": "a", "data/b.txt": "b", "notes.log": "first\nlast\n", "stdout": "one\ntwo\n", "stdout.old": "kept"} {
		if text, err := os.ReadFile(filepath.Join(to, name)); err != nil || string(text) != want {
			t.Errorf("%s: %q, %v", name, text, err)
		}
	}
	for _, name := range []string{"link", ".stdout.index"} {
		if _, err := os.Lstat(filepath.Join(to, name)); err == nil {
			t.Errorf("%s was copied", name)
		}
	}
	out, _ = w.run(cmdline.ExitOK, "", "task", "download", "clock", "data/*", "--target-dir", t.TempDir())
	if !strings.Contains(out, "data/b.txt") || !strings.Contains(out, "data/deep/a.csv") || strings.Contains(out, "notes") {
		t.Errorf("by a pattern: %s", out)
	}
	_, errs = w.run(cmdline.ExitNotFound, "", "task", "download", "clock", "*.png", "--target-dir", t.TempDir())
	contains(t, errs, "no file")
	w.run(cmdline.ExitUsage, "", "task", "download", "clock", "[", "--target-dir", t.TempDir())
}

func TestAFileWhoseNameIsNotUTF8IsCopiedAsWell(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	w.attach()
	w.run(cmdline.ExitOK, clock, "marathon", "app", "add", "--no-wait")
	id := w.cluster.Run("/clock", "n1")[0]
	w.writeLog(id, "stdout", "one\n")
	names := []string{"M\xfcller.csv", "\xff/a%b.txt", "zoo.txt"}
	for _, name := range names {
		file := filepath.Join(w.boxes.Dir(id), name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(name), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	to := t.TempDir()
	w.run(cmdline.ExitOK, "", "task", "download", "clock", "--target-dir", to)
	for _, name := range names {
		if text, err := os.ReadFile(filepath.Join(to, name)); err != nil || string(text) != name {
			t.Errorf("%q: %q, %v", name, text, err)
		}
	}
}

func TestADirectoryOfAnySizeIsListedWholeAndModesAreCopied(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	w.attach()
	w.run(cmdline.ExitOK, clock, "marathon", "app", "add", "--no-wait")
	id := w.cluster.Run("/clock", "n1")[0]
	w.writeLog(id, "stdout", "one\n")
	const files = 10_050
	for i := range files {
		if err := os.WriteFile(filepath.Join(w.boxes.Dir(id), fmt.Sprintf("z%05d", i)), nil, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	if out, _ := w.run(cmdline.ExitOK, "", "task", "ls", "clock"); strings.Count(out, "z") != files {
		t.Errorf("%d of %d files are listed", strings.Count(out, "z"), files)
	}
	to := t.TempDir()
	w.run(cmdline.ExitOK, "", "task", "download", "clock", "z10049", "--target-dir", to)
	if info, err := os.Stat(filepath.Join(to, "z10049")); err != nil || info.Mode() != 0o700 {
		t.Errorf("got %v, %v", info, err)
	}
}
