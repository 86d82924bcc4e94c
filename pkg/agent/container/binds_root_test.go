//go:build root

package container

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// both runs a check for a command and for an image.
func (b *bench) both(check func(name string, spec func(id dcos.TaskID, cmd string) dcos.Spec)) {
	layers := b.layers()
	check("command", func(id dcos.TaskID, cmd string) dcos.Spec { return b.spec(dcos.KindCommand, "command."+id, cmd) })
	check("image", func(id dcos.TaskID, cmd string) dcos.Spec { return b.image("image."+id, layers, cmd) })
}

func TestVolumesOfHostSandboxAndAgentAreMountedAsAsked(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	host, own := b.allow(), b.t.TempDir()
	b.both(func(name string, spec func(dcos.TaskID, string) dcos.Spec) {
		s := spec("mounts", `cat ro/file; echo x >ro/no; echo x >ro/file; echo kept >rw/`+name+`; echo made >data/deep/mine; echo below >sub/`+name+`; cat a/file.txt
grep -E ' [^ ]*/(ro|rw|data/deep) ' /proc/self/mountinfo | while read a b c d at o rest; do echo "${at##*/} ${o%%,relatime*}"; done`)
		s.Binds = []dcos.Bind{
			{Target: "ro", HostPath: host, ReadOnly: true},
			{Target: "rw", Dir: own},
			{Target: "sub", Dir: own, SandboxPath: "a/b"},
			{Target: "data/deep", SandboxPath: "under/here"},
			{Target: "a/file.txt", HostPath: filepath.Join(host, "file")},
		}
		exit, out := b.run(s)
		want := "of the host\nof the host\nro ro,nosuid,nodev\nrw rw,nosuid,nodev\ndeep rw,nosuid,nodev\n"
		if exit != (dcos.Exit{}) || out != want {
			t.Errorf("%s: exit %+v, stderr %q\n%s", name, exit, b.log(s.Task, "stderr"), cmp.Diff(want, out))
		}
		for path, want := range map[string]string{
			filepath.Join(own, name): "kept\n", filepath.Join(s.Sandbox, "under/here/mine"): "made\n", filepath.Join(host, "file"): "of the host\n",
			filepath.Join(own, "a/b", name): "below\n",
		} {
			if got, err := os.ReadFile(path); err != nil || string(got) != want {
				t.Errorf("%s: %s contains %q, %v", name, path, got, err)
			}
		}
		b.remove(s.Task)
	})
	if left, err := os.ReadDir(host); err != nil || len(left) != 1 {
		t.Errorf("the read-only host path contains %v, %v", left, err)
	}
}

func TestVolumeAboveTheSandboxOfAnImageDoesNotHideIt(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	s := b.image("above", b.layers(), "pwd; echo x >mine; echo x >/mnt/theirs")
	above := b.t.TempDir()
	s.Binds = []dcos.Bind{{Target: "/mnt", Dir: above}}
	if exit, out := b.run(s); exit != (dcos.Exit{}) || out != sandboxInside+"\n" {
		t.Errorf("exit %+v, output %q, stderr %q", exit, out, b.log(s.Task, "stderr"))
	}
	for _, file := range []string{filepath.Join(s.Sandbox, "mine"), filepath.Join(above, "theirs")} {
		if _, err := os.Stat(file); err != nil {
			t.Error(err)
		}
	}
}

func TestVolumesAndSandboxOfAnImageAreGivenToItsUser(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	own := b.t.TempDir()
	s := b.image("web", b.layers(), "echo mine >/var/lib/data/x && ls -ln /var/lib/data | grep -c ' 1234 ' && echo x >/mnt/mesos/sandbox/mine && echo y >/own/mine && cat /mnt/mesos/sandbox/under/here/mine")
	s.User = "web" // unknown on the host, so the sandbox was created for root
	s.Binds = []dcos.Bind{{Target: "/var/lib/data", Dir: own}, {Target: "/own", SandboxPath: "under/here"}}
	if exit, out := b.run(s); exit != (dcos.Exit{}) || out != "1\ny\n" {
		t.Errorf("exit %+v, output %q, stderr %q", exit, out, b.log("web", "stderr"))
	}
}

func TestVolumeThatATaskMayOnlyReadStaysItsOwners(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	own := b.t.TempDir()
	if err := os.WriteFile(filepath.Join(own, "x"), []byte("theirs\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	s := b.image("reads", b.layers(), "cat /own/x; ls -ldn /own | grep -c ' 0 '")
	s.User = "web"
	s.Binds = []dcos.Bind{{Target: "/own", Dir: own, ReadOnly: true}}
	if exit, out := b.run(s); exit != (dcos.Exit{}) || out != "theirs\n1\n" {
		t.Errorf("exit %+v, output %q, stderr %q", exit, out, b.log("reads", "stderr"))
	}
}

// Case 27: only host paths that the operator allows can be mounted, before and
// after following links. Case 26: no link in the sandbox redirects a mount. A
// refused task leaves nothing behind.
func TestVolumesThatLeadElsewhereAreRefused27And26(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	host := b.allow()
	secret, volume := b.t.TempDir(), b.t.TempDir()
	link(t, secret, volume, "link")
	for from, to := range map[string]string{"out": secret, "up": "..", "loop": "loop"} {
		if err := os.Symlink(to, filepath.Join(host, from)); err != nil {
			t.Fatal(err)
		}
	}
	b.both(func(name string, spec func(dcos.TaskID, string) dcos.Spec) {
		for _, row := range []struct {
			name, want string
			bind       dcos.Bind
			before     func(sandbox string)
		}{
			{"not allowed", "tasks may not use host path", dcos.Bind{Target: "x", HostPath: secret}, nil},
			{"traversal", "tasks may not use host path", dcos.Bind{Target: "x", HostPath: host + "/../" + filepath.Base(secret)}, nil},
			{"link out", "which leads to " + secret, dcos.Bind{Target: "x", HostPath: host + "/out"}, nil},
			{"link up", "tasks may not use host path", dcos.Bind{Target: "x", HostPath: host + "/up"}, nil},
			{"link to itself", "too many levels", dcos.Bind{Target: "x", HostPath: host + "/loop"}, nil},
			{"a way through /proc", "tasks may not use host path", dcos.Bind{Target: "x", HostPath: "/proc/self/root" + secret}, nil},
			{"not there", "does not exist on this node", dcos.Bind{Target: "x", HostPath: host + "/none"}, nil},
			{"sandbox link", "is a symbolic link", dcos.Bind{Target: "x", SandboxPath: "link"}, func(dir string) { link(t, secret, dir, "link") }},
			{"sandbox link above", "in the sandbox", dcos.Bind{Target: "x", SandboxPath: "link/x"}, func(dir string) { link(t, host, dir, "link") }},
			{"sandbox traversal", "in the sandbox", dcos.Bind{Target: "x", SandboxPath: "../../run"}, nil},
			{"link in a volume", "is a symbolic link", dcos.Bind{Target: "x", Dir: volume, SandboxPath: "link"}, nil},
			{"nothing", "no source", dcos.Bind{Target: "x"}, nil},
		} {
			s := spec("bad", "true")
			s.Binds = []dcos.Bind{row.bind}
			if row.before != nil {
				row.before(s.Sandbox)
			}
			_, err := b.r.Start(t.Context(), s)
			if err == nil || !strings.Contains(err.Error(), row.want) {
				t.Errorf("%s, %s: %v, want %q", name, row.name, err, row.want)
			}
			if ids, err := b.r.List(); err != nil || len(ids) != 0 {
				t.Errorf("%s, %s: remaining tasks %v, %v", name, row.name, ids, err)
			}
			if err := b.boxes.Remove(s.Task); err != nil {
				t.Fatal(err)
			}
		}
	})
}

// Case 27: even if the operator allows everything, no volume may expose the
// agent's own files.
func TestHostPathsAboveTheAgentsOwnFilesAreRefused27(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	b.conf.HostPaths = []string{"/"}
	b.restart()
	for _, path := range []string{"/", filepath.Dir(b.conf.Dir), b.conf.Dir, filepath.Dir(filepath.Dir(b.conf.Dir))} {
		s := b.spec(dcos.KindCommand, "all", "true")
		s.Binds = []dcos.Bind{{Target: "x", HostPath: path}}
		if _, err := b.r.Start(t.Context(), s); !errors.Is(err, dcos.ErrInvalid) || !strings.Contains(err.Error(), "agent's own files") {
			t.Errorf("%s: %v, want a refusal", path, err)
		}
	}
}

// The data directory is a link to another disk, from which tasks may mount.
func TestAgentsOwnFilesAreNotShownWhereALinkLeadsToThem(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	disk := b.allow()
	if err := os.Mkdir(filepath.Join(disk, "data"), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(disk, "data/key"), []byte("secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	link(t, filepath.Join(disk, "data"), filepath.Dir(b.conf.Dir), "link")
	b.conf.Hide = []string{filepath.Join(filepath.Dir(b.conf.Dir), "link")}
	b.restart()
	b.both(func(name string, spec func(dcos.TaskID, string) dcos.Spec) {
		for _, path := range []string{disk, disk + "/data", disk + "/data/key"} {
			s := spec("sees", "true")
			s.Binds = []dcos.Bind{{Target: "x", HostPath: path}}
			if _, err := b.r.Start(t.Context(), s); !errors.Is(err, dcos.ErrInvalid) || !strings.Contains(err.Error(), "agent's own files") {
				t.Errorf("%s, %s: %v, want a refusal", name, path, err)
			}
		}
	})
	s := b.spec(dcos.KindCommand, "looks", "cat "+b.conf.Hide[0]+"/key "+disk+"/data/key; true")
	if exit, out := b.run(s); exit != (dcos.Exit{}) || out != "" {
		t.Errorf("a command: exit %+v, output %q", exit, out)
	}
}

func link(t *testing.T, to, dir, name string) {
	t.Helper()
	if err := os.Symlink(to, filepath.Join(dir, name)); err != nil {
		t.Fatal(err)
	}
}

// Case 26: a task keeps swapping a directory for a link to the host's files while
// other tasks start with a volume there. None of them ever reads or writes the
// host's file.
func TestVolumeWhoseNameIsSwappedForALinkNeverShowsTheHost26(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	host, secret := b.allow(), b.t.TempDir()
	canary := filepath.Join(secret, "canary")
	if err := os.WriteFile(canary, []byte("secret\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	name := filepath.Join(host, "swap")
	if err := os.MkdirAll(filepath.Join(host, "real"), 0o755); err != nil {
		t.Fatal(err)
	}
	link(t, secret, host, "link")
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ctx.Err() == nil {
			_ = os.Rename(filepath.Join(host, "real"), name)
			_ = os.Rename(name, filepath.Join(host, "real"))
			_ = os.Rename(filepath.Join(host, "link"), name)
			_ = os.Rename(name, filepath.Join(host, "link"))
		}
	}()
	started := 0
	for range 60 {
		s := b.spec(dcos.KindCommand, "swap", "cat x/canary; echo written >x/canary; true")
		s.Binds = []dcos.Bind{{Target: "x", HostPath: name}}
		if _, err := b.r.Start(t.Context(), s); err != nil {
			continue // it was the link, or missing
		}
		started++
		b.wait("swap")
		if out := b.log("swap", "stdout"); strings.Contains(out, "secret") {
			t.Errorf("a task read the host's file: %q", out)
		}
		b.remove("swap")
		if err := b.boxes.Remove("swap"); err != nil {
			t.Fatal(err)
		}
	}
	stop()
	<-done
	if got, err := os.ReadFile(canary); err != nil || string(got) != "secret\n" {
		t.Errorf("the host's file contains %q, %v", got, err)
	}
	t.Logf("%d of 60 tasks started", started)
}

func TestVolumeOfACommandIsNotMountedOverALinkOrNothing(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	own, there := b.t.TempDir(), b.t.TempDir()
	link(t, t.TempDir(), there, "link")
	for target, want := range map[string]string{
		there + "/link": "no part of it may be a symbolic link", there + "/none": "does not exist: create it on the node",
	} {
		s := b.spec(dcos.KindCommand, "over", "true")
		s.Binds = []dcos.Bind{{Target: target, Dir: own}}
		if _, err := b.r.Start(t.Context(), s); !errors.Is(err, dcos.ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", target, err, want)
		}
	}
	s := b.spec(dcos.KindCommand, "absolute", "echo kept >"+there+"/dir/x")
	if err := os.Mkdir(filepath.Join(there, "dir"), 0o755); err != nil {
		t.Fatal(err)
	}
	s.Binds = []dcos.Bind{{Target: there + "/dir", Dir: own}}
	if exit, _ := b.run(s); exit != (dcos.Exit{}) {
		t.Errorf("exit %+v, stderr %q", exit, b.log("absolute", "stderr"))
	}
	if text, err := os.ReadFile(filepath.Join(own, "x")); err != nil || string(text) != "kept\n" {
		t.Errorf("the volume contains %q, %v", text, err)
	}
	if left, err := os.ReadDir(filepath.Join(there, "dir")); err != nil || len(left) != 0 {
		t.Errorf("below the mount, the host has %v, %v", left, err)
	}
}
