//go:build root

package container

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestFilesAreShownToTheTaskAndToNobodyElse(t *testing.T) {
	openSelf(t)
	b := newBench(t)
	b.both(func(name string, spec func(dcos.TaskID, string) dcos.Spec) {
		s := spec("files", filesRun)
		s.Files, s.User = secretFile("conf/db.conf"), "65534"
		if err := os.Chown(s.Sandbox, 65534, 65534); err != nil {
			t.Fatal(err)
		}
		b.start(s)
		if out, want := b.until(s.Task, "read-only"), secretText+"-r-------- 65534\nread-only"; !strings.HasPrefix(out, want) {
			t.Errorf("%s: the task sees %q, want %q", name, out, want)
		}
		sandboxView := filepath.Join(s.Sandbox, "conf/db.conf")
		if text, err := os.ReadFile(sandboxView); err != nil || len(text) != 0 {
			t.Errorf("%s: the sandbox has %q, %v, want an empty file", name, text, err)
		}
		if v := b.r.Volumes(s.Task); len(v) != 0 {
			t.Errorf("%s: readers of the sandbox are shown %v", name, v)
		}
		code, out, err := b.r.Run(t.Context(), s.Task, []string{"/bin/cat", "conf/db.conf"}, 100)
		if err != nil || code != 0 || string(out) != secretText {
			t.Errorf("%s: a program in the task sees %q, exit %d, %v", name, out, code, err)
		}
		b.remove(s.Task)
		if _, err := os.Stat(b.r.Dir(s.Task)); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("%s: the files outlive the task: %v", name, err)
		}
	})
}

func TestFilesOfAnImageTaskMayLieAnywhere(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	data := b.t.TempDir()
	s := b.image("conf", b.layers(), `cat /etc/new/db.conf /data/below; /bin/sh /etc/run.sh; (echo x >/etc/new/db.conf) 2>/dev/null || echo read-only`)
	s.Binds = []dcos.Bind{{Target: "/data", Dir: data}}
	s.Files = append(secretFile("/etc/new/db.conf"), dcos.LaunchFile{Path: "/data/below", Mode: 0o444, Text: []byte("below\n")},
		dcos.LaunchFile{Path: "/etc/run.sh", Mode: 0o555, Text: []byte("echo ran\n")})
	exit, out := b.run(s)
	if want := secretText + "below\nran\nread-only\n"; exit != (dcos.Exit{}) || out != want {
		t.Errorf("exit %+v, output %q, want %q; %s", exit, out, want, b.log(s.Task, "stderr"))
	}
}

// The command of a service often begins as root, while the instance runs as another
// user.
func TestBorrowedVolumeKeepsItsOwner(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	data := b.t.TempDir()
	if err := os.Chown(data, 77, 77); err != nil {
		t.Fatal(err)
	}
	s := b.image("borrower", b.layers(), "echo x >/data/x")
	s.Binds = []dcos.Bind{{Target: "/data", Dir: data, Borrowed: true}}
	if exit, _ := b.run(s); exit != (dcos.Exit{}) {
		t.Fatalf("exit %+v", exit)
	}
	var st unix.Stat_t
	if err := unix.Lstat(data, &st); err != nil || st.Uid != 77 {
		t.Errorf("the volume belongs to %d, %v, want 77", st.Uid, err)
	}
}

func TestOnlyTheNamedSecretsOfAFileCountAsSecret(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	s := b.spec(dcos.KindCommand, "named", "true")
	s.Files = []dcos.LaunchFile{
		{Path: "conf", Mode: 0o400, Text: []byte("node-0 tiger lily"), Secrets: []byte("tiger\x00lily\x00")},
		{Path: "key", Mode: 0o400, Text: []byte("all of it")},
	}
	b.start(s)
	got, err := b.r.Secrets(s.Task)
	if err != nil || string(bytes.Join(got, []byte("|"))) != "tiger|lily|all of it" {
		t.Errorf("%q, %v", got, err)
	}
}
