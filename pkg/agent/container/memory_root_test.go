//go:build root

package container

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/sim/sizetest"
)

// all runs a check for a plain process, a command and an image.
func (b *bench) all(check func(name string, spec func(id dcos.TaskID, cmd string) dcos.Spec)) {
	check("process", func(id dcos.TaskID, cmd string) dcos.Spec { return b.spec(dcos.KindProcess, "process."+id, cmd) })
	b.both(check)
}

// openSelf opens what Exec keeps open, so that the final check does not count it.
func openSelf(t *testing.T) {
	t.Helper()
	needRoot(t)
	if _, err := readOnlySelf.open(); err != nil {
		t.Fatal(err)
	}
}

// filesWith returns the files in the node's data directory that contain a text.
func (b *bench) filesWith(text string) (found []string) {
	b.t.Helper()
	err := filepath.WalkDir(filepath.Dir(b.conf.Dir), func(at string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		content, err := os.ReadFile(at)
		if bytes.Contains(content, []byte(text)) {
			found = append(found, at)
		}
		return err
	})
	if err != nil {
		b.t.Fatal(err)
	}
	return found
}

func TestSecretsRestInMemoryOnlyAndOutliveTheAgent(t *testing.T) {
	openSelf(t)
	b := newBench(t)
	b.all(func(name string, spec func(dcos.TaskID, string) dcos.Spec) {
		s := spec("secrets", `test "$KEY" = "$(cat key)" && ./script; exec sleep 1000`)
		s.Env = append(s.Env, "KEY=replaced", "OPEN=for all to see")
		s.SecretEnv = map[string]string{"KEY": "s3cret"}
		s.Files = []dcos.LaunchFile{
			{Path: "key", Mode: 0o400, Text: []byte("s3cret")},
			{Path: "script", Mode: 0o500, Text: []byte("#!/bin/sh\necho same # s3cret\n")},
		}
		b.start(s)
		b.until(s.Task, "same")
		if secret, open := b.filesWith("s3cret"), b.filesWith("for all to see"); len(secret) > 0 || len(open) == 0 {
			t.Errorf("%s: the secret is in %v, the other variable in %v", name, secret, open)
		}
		if f, err := b.boxes.OpenFile(s.Task, "key"); err == nil {
			if info, err := f.Stat(); err != nil || info.Size() > 0 {
				t.Errorf("%s: readers of the sandbox get the file: %v", name, err)
			}
			f.Close()
		}
		b.restart()
		if _, out := b.exec(t, s.Task, `echo $KEY; cat key`); out != "s3cret\ns3cret" {
			t.Errorf("%s: a program in the task sees %q", name, out)
		}
		memory, err := os.Readlink(filepath.Join(b.r.Dir(s.Task), memoryLink))
		var st unix.Statfs_t
		if err := errors.Join(err, unix.Statfs(memory, &st)); err != nil || st.Type != unix.TMPFS_MAGIC {
			t.Fatalf("%s: %s is of type %x: %v", name, memory, st.Type, err)
		}
		if code, _ := b.exec(t, s.Task, "test -e "+memory); code == 0 && s.Kind != dcos.KindProcess {
			t.Errorf("%s: tasks see %s, where the secrets of all tasks lie", name, filepath.Dir(memory))
		}
		b.remove(s.Task)
		if _, err := os.Lstat(memory); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s: the secrets outlive the task: %v", name, err)
		}
	})
}

func TestAProgramIsNotRunWithoutTheSecretsOfItsTask(t *testing.T) {
	openSelf(t)
	b := newBench(t)
	s := b.spec(dcos.KindProcess, "lost", "exec sleep 1000")
	s.SecretEnv = map[string]string{"KEY": "s3cret"}
	b.start(s)
	if err := removeMemory(b.r.Dir(s.Task)); err != nil {
		t.Fatal(err)
	}
	if _, _, err := b.r.Run(t.Context(), s.Task, []string{"/bin/true"}, 0); !errors.Is(err, dcos.ErrUnavailable) {
		t.Errorf("got %v, want a refusal", err)
	}
}

func TestReadersOfAFileThatChangesInPlaceSeeOnlyWholeValues(t *testing.T) {
	openSelf(t)
	b := newBench(t)
	const reader = `echo ready; while :; do v=$(cat conf/key); case $v in last) break;; a*A|b) ;; *) echo torn;; esac; done
cat fixed; (echo x >conf/key) 2>/dev/null || echo read-only; echo end; exec sleep 1000`
	long := strings.Repeat("a", 20000) + "A"
	b.all(func(name string, spec func(dcos.TaskID, string) dcos.Spec) {
		s, want := spec("live", reader), "ready\nfirst\nend\n"
		if s.Kind != dcos.KindProcess {
			s.User, want = "65534", "ready\nfirst\nread-only\nend\n"
			if err := os.Chown(s.Sandbox, 65534, 65534); err != nil {
				t.Fatal(err)
			}
		}
		files := func(fixed, key string) []dcos.LaunchFile {
			return []dcos.LaunchFile{{Path: "fixed", Mode: 0o400, Text: []byte(fixed)}, {Path: "conf/key", Mode: 0o400, Text: []byte(key), InPlace: true}}
		}
		if err := b.r.UpdateFiles(s.Task, files("", "early")); err != nil {
			t.Errorf("%s: before the start: %v", name, err)
		}
		s.Files = files("first\n", long)
		b.start(s)
		b.until(s.Task, "ready")
		b.restart()
		changes := sizetest.Pick(200, 2000)
		for i := range changes + 1 {
			if err := b.r.UpdateFiles(s.Task, files("second\n", []string{"b", long, "last"}[i%2+i/changes*2])); err != nil {
				t.Fatal(err)
			}
		}
		if out := b.until(s.Task, "end\n"); out != want {
			t.Errorf("%s: output %.200q, want %q; %s", name, out, want, b.log(s.Task, "stderr"))
		}
	})
}

func TestAFileThatChangesInPlaceCoversWhatIsThere(t *testing.T) {
	openSelf(t)
	b := newBench(t)
	data := t.TempDir()
	if err := os.WriteFile(filepath.Join(data, "key"), []byte("mine"), 0o600); err != nil {
		t.Fatal(err)
	}
	s := b.image("covers", b.layers(), "echo ready; exec sleep 1000")
	s.Binds, s.Process.ReadOnly = []dcos.Bind{{Target: "/data", Dir: data, ReadOnly: true}}, true
	for _, at := range []string{"/layer", "/data/key", "/run/secrets/key"} {
		s.Files = append(s.Files, dcos.LaunchFile{Path: at, Mode: 0o444, Text: []byte("1"), InPlace: true})
	}
	b.start(s)
	b.until(s.Task, "ready")
	s.Files[1].Text, s.Files[2].Text = []byte("2"), []byte("3")
	if err := b.r.UpdateFiles(s.Task, s.Files); err != nil {
		t.Fatal(err)
	}
	_, out := b.exec(t, s.Task, "cat /layer /data/key /run/secrets/key")
	if text, err := os.ReadFile(filepath.Join(data, "key")); out != "123" || string(text) != "mine" {
		t.Errorf("the task sees %q, and the volume has %q, %v", out, text, err)
	}
}

func TestATaskCanHaveAllItsFilesInOneDirectory(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	const files = 512 // as many as a definition may have, and as many secrets
	b.both(func(name string, spec func(dcos.TaskID, string) dcos.Spec) {
		s := spec("many", "cat conf/*")
		for i := range files {
			s.Files = append(s.Files, dcos.LaunchFile{Path: fmt.Sprint("conf/", i), Mode: 0o444, Text: []byte("x"), Plain: i%2 == 0, InPlace: i%4 == 1})
		}
		if exit, out := b.run(s); exit != (dcos.Exit{}) || out != strings.Repeat("x", files) {
			t.Errorf("%s: exit %+v, %d bytes; %s", name, exit, len(out), b.log(s.Task, "stderr"))
		}
	})
}
