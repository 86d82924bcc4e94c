//go:build root

package container

import (
	"os"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/agent/sandbox"
	"github.com/dcos-go/dcos/pkg/dcos"
)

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
