package dispatch

import (
	"slices"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

func restoredWithDroppedVolume(t *testing.T) *rig {
	t.Helper()
	r, h := newRig(t), hello("n")
	h.Node.Total.Disk = 2000
	r.open(1, h)
	home := dcos.Reservation{ID: "/db#1", Node: "n", Role: dcos.DefaultRole, App: "/db", Resources: resource.Set{Disk: 2000}}
	r.apply(state.Reserve{Reservation: home}, state.CreateVolume{Volume: dcos.Volume{ID: "v", Reservation: home.ID, Size: 1000, Path: "data"}})
	r.apply(state.DropVolume{ID: "v"}, state.BeginSurvey{})
	return r
}

func (r *rig) destroys() bool {
	return slices.ContainsFunc(sent[wire.Assign](r, 1), func(m wire.Assign) bool { return len(m.Destroy) > 0 })
}

func TestRestoredMastersDestroyNoVolumeBeforeItsNodeIsSurveyed(t *testing.T) {
	t.Parallel()
	r := restoredWithDroppedVolume(t)
	if r.destroys() {
		t.Error("the order comes before the survey")
	}
	if r.apply(state.ReportSurvey{Node: "n"}); !r.destroys() {
		t.Error("no order follows the survey")
	}
}

func TestAnOverdueSurveyReleasesNoOrderOfTheSnapshot(t *testing.T) {
	t.Parallel()
	for name, release := range map[string]state.Command{
		"the node answers":           state.ReportSurvey{Node: "n"},
		"an operator asks once more": state.DropVolume{ID: "v"},
	} {
		r := restoredWithDroppedVolume(t)
		if r.apply(state.ReportSurvey{Node: "n", Inventory: dcos.Inventory{Partial: true}}); r.destroys() {
			t.Fatal("the order comes although nothing is known of the volume")
		}
		if r.apply(release); !r.destroys() {
			t.Errorf("no order comes when %s", name)
		}
	}
}
