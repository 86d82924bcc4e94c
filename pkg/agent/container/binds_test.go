package container

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// allow returns a new host directory that tasks may mount, with a file in it.
func (b *bench) allow() string {
	b.t.Helper()
	dir := b.t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "file"), []byte("of the host\n"), 0o644); err != nil {
		b.t.Fatal(err)
	}
	b.conf.HostPaths = append(b.conf.HostPaths, dir)
	b.restart()
	return dir
}

// Anyone who reads a task's files also sees its volumes, but never host paths.
func TestVolumesInTheSandboxAreToldUntilTheTaskIsRemoved(t *testing.T) {
	b := newBench(t)
	host, own := b.allow(), b.t.TempDir()
	s := b.spec(dcos.KindProcess, "told", "true")
	s.Binds = []dcos.Bind{{Target: "h", HostPath: host}, {Target: "box", SandboxPath: "under"}, {Target: "data", Dir: own}}
	if exit, out := b.run(s); exit != (dcos.Exit{}) {
		t.Fatalf("exit %+v, output %q", exit, out)
	}
	if diff := cmp.Diff(map[string]string{"data": own}, b.r.Volumes("told")); diff != "" {
		t.Errorf("volumes of the task (-want +got):\n%s", diff)
	}
	b.remove("told")
	if got := b.r.Volumes("told"); len(got) > 0 {
		t.Errorf("after the removal: %v", got)
	}
}

func TestPlainProcessSeesItsVolumesByLinks(t *testing.T) {
	b := newBench(t)
	host, own := b.allow(), b.t.TempDir()
	s := b.spec(dcos.KindProcess, "plain", "cat h/file; echo kept >data/x")
	s.Binds = []dcos.Bind{{Target: "h", HostPath: host}, {Target: "data", Dir: own}}
	if exit, out := b.run(s); exit != (dcos.Exit{}) || out != "of the host\n" {
		t.Errorf("exit %+v, output %q, stderr %q", exit, out, b.log("plain", "stderr"))
	}
	if got, err := os.ReadFile(filepath.Join(own, "x")); err != nil || string(got) != "kept\n" {
		t.Errorf("the volume contains %q, %v", got, err)
	}
	for _, bind := range []dcos.Bind{{Target: "/data", Dir: own}, {Target: "data", Dir: own, ReadOnly: true}, {Target: "x", HostPath: t.TempDir()}} {
		s := b.spec(dcos.KindProcess, "no", "true")
		s.Binds = []dcos.Bind{bind}
		if _, err := b.r.Start(t.Context(), s); !errors.Is(err, dcos.ErrInvalid) {
			t.Errorf("%+v: %v, want a refusal", bind, err)
		}
	}
}
