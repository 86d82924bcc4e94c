//go:build root

package container

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/agent/sandbox"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// fakeGPUs creates device nodes laid out like those of NVIDIA's driver. They
// point to a device that tasks may not open otherwise.
func fakeGPUs(t *testing.T, names ...string) string {
	t.Helper()
	dir := t.TempDir()
	for _, name := range names {
		if err := unix.Mknod(filepath.Join(dir, name), unix.S_IFCHR|0o600, int(unix.Mkdev(10, 229))); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestGPUsAreFoundByTheirDeviceNodes(t *testing.T) {
	needRoot(t)
	dir := fakeGPUs(t, "nvidia1", "nvidia0", "nvidia10", "nvidiactl", "nvidia-uvm", "nvidia-caps", "nvidia01", "null")
	if err := os.WriteFile(filepath.Join(dir, "nvidia2"), nil, 0o600); err != nil { // not a device
		t.Fatal(err)
	}
	got, err := FindGPUs(dir)
	device := func(name string) dcos.Device { return dcos.Device{Path: "/dev/" + name, Major: 10, Minor: 229} }
	want := dcos.GPUs{
		All: []dcos.GPU{
			{Index: 0, Devices: []dcos.Device{device("nvidia0")}},
			{Index: 1, Devices: []dcos.Device{device("nvidia1")}},
			{Index: 10, Devices: []dcos.Device{device("nvidia10")}},
		},
		Shared: []dcos.Device{device("nvidia-uvm"), device("nvidiactl")},
	}
	if d := cmp.Diff(want, got); d != "" || err != nil {
		t.Errorf("%v\n%s", err, d)
	}
	for _, none := range []string{"", filepath.Join(dir, "not-there"), t.TempDir()} {
		if got, err := FindGPUs(none); err != nil || len(got.All) > 0 {
			t.Errorf("%q: %+v, %v", none, got, err)
		}
	}
}

func TestTaskOpensTheDevicesItIsGivenAndNoOthers(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	if !b.r.caps.Devices {
		notEnforced(t, b, "devices:")
		return
	}
	if _, err := os.Stat("/dev/fuse"); err != nil {
		t.Fatalf("this test opens the device behind /dev/fuse: %v", err)
	}
	const try = `ls /dev | grep nvidia; mknod ./own c 10 229; (exec 3</dev/nvidia0) 2>/dev/null && echo open; (exec 3<./own) 2>/dev/null && echo own; true`
	for _, kind := range []dcos.Kind{dcos.KindCommand, dcos.KindImage} {
		spec := func(id dcos.TaskID) dcos.Spec {
			if kind == dcos.KindImage {
				return b.image(id, b.layers(), strings.ReplaceAll(try, "./own", "/tmp/own"))
			}
			return b.spec(kind, id, try)
		}
		with := spec(dcos.TaskID("with." + string(rune('0'+kind))))
		with.Devices = []dcos.Device{{Path: "/dev/nvidia0", Major: 10, Minor: 229}}
		with.User = "1234"
		if exit, out := b.run(with); exit != (dcos.Exit{}) || out != "nvidia0\nopen\n" {
			t.Errorf("kind %d, with a device: exit %+v, output %q, errors %q", kind, exit, out, b.log(with.Task, sandbox.Stderr))
		}
		without := spec(dcos.TaskID("without." + string(rune('0'+kind))))
		if exit, out := b.run(without); exit != (dcos.Exit{}) || out != "" {
			t.Errorf("kind %d, without: exit %+v, output %q, errors %q", kind, exit, out, b.log(without.Task, sandbox.Stderr))
		}
	}
}
