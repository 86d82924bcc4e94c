package cli

import (
	"slices"
	"testing"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestDestroyingAVolumeSaysWhatIsLostAndHoldsNoScriptUp(t *testing.T) {
	t.Parallel()
	w := newRing(t, "n1")
	const id = "db-data"
	r := dcos.Reservation{ID: "/db#1", Node: "n1", Role: dcos.DefaultRole, App: "/db", Resources: resource.Set{Disk: 1000}}
	w.cluster.Do(state.Reserve{Reservation: r}, state.CreateVolume{Volume: dcos.Volume{ID: id, Reservation: r.ID, Size: 1000, Path: "data"}})
	out, _ := w.run(cmdline.ExitOK, "", "volume", "destroy", id, "--dry-run")
	contains(t, out, "destroy volume db-data of /db")

	e, _, said := w.env("", "volume", "destroy", id)
	e.TTY = true
	if code := Run(t.Context(), e); code != cmdline.ExitOK || !slices.Collect(w.cluster.View().Volumes())[0].Dropped {
		t.Fatalf("a script at a terminal: exit code %d: %s", code, said)
	}
	contains(t, said.String(), id, "with all its data")
}

func TestUninstallingOneOfTwoServicesSaysThatItsDataIsDestroyed(t *testing.T) {
	t.Parallel()
	w := newRing(t, "n1", "n2", "n3", "n4", "n5", "n6")
	for _, id := range []string{"one", "two"} {
		w.run(cmdline.ExitOK, "", "package", "install", "ring", "--yes", "--no-wait", "--app-id", id)
	}
	for _, which := range []string{"--all", "--app-id=two"} {
		_, errs := w.run(cmdline.ExitUsage, "", "package", "uninstall", "ring", which)
		contains(t, errs, "Its data is destroyed")
	}
}
