package data

import (
	"errors"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestVolumesThatALostNodeWillDestroyAreNotListed(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	r := dcos.Reservation{ID: "/db#1", Node: "n1", Role: dcos.DefaultRole, App: "/db", Resources: resource.Set{Disk: 2000}}
	w.Do(state.Reserve{Reservation: r}, state.CreateVolume{Volume: dcos.Volume{ID: "db-data", Reservation: r.ID, Size: 1000, Path: "data"}})
	listed := func(want string) {
		t.Helper()
		all, err := w.Admin.Volumes(t.Context(), client.Query{})
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		for _, v := range all.Items {
			got += v.State
		}
		if got != want {
			t.Errorf("listed as %q, want %q", got, want)
		}
	}
	listed("free")
	w.Do(state.DropVolume{ID: "db-data"})
	listed("destroying")
	n, _ := w.View().Node("n1")
	w.Do(state.SetNodeState{Node: "n1", Boot: n.Boot, State: dcos.NodeLost})
	listed("")
	w.Do(state.PutNode{Node: *n})
	listed("destroying")
}

func TestDryRunOfDestroyingAVolumeChecksAndSaysWhatIsLost(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	r := dcos.Reservation{ID: "/db#1", Node: "n1", Role: dcos.DefaultRole, App: "/db", Resources: resource.Set{Disk: 2000}}
	w.Do(state.Reserve{Reservation: r})
	for _, name := range []string{"data", "wal"} {
		w.Do(state.CreateVolume{Volume: dcos.Volume{ID: dcos.VolumeID("db-" + name), Reservation: r.ID, Size: 1000, Path: name}})
	}
	try := func(id string, gone bool) (string, error) {
		out, err := w.Admin.Try(func(c *client.Client) error { return c.DestroyVolume(t.Context(), id, gone) })
		return strings.Join(out.Would, "\n"), err
	}
	if would, err := try("db-data", false); err != nil || !strings.Contains(would, "db-data of /db") || !strings.Contains(would, "db-wal of /db") {
		t.Errorf("it would %q, %v", would, err)
	}
	if _, err := try("none", false); !errors.Is(err, dcos.ErrNotFound) {
		t.Errorf("a volume that does not exist: %v", err)
	}
	if _, err := try("db-data", true); !errors.Is(err, dcos.ErrConflict) {
		t.Errorf("gone, on a node that is active: %v", err)
	}
	if v, _ := w.View().Volume("db-data"); v.Dropped {
		t.Error("the dry run has destroyed it")
	}
}
