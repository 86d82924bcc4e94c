package dispatch

import (
	"slices"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestRestoredMastersDestroyNoVolumeBeforeItsNodeIsSurveyed(t *testing.T) {
	t.Parallel()
	r, h := newRig(t), hello("n")
	h.Node.Total.Disk = 2000
	r.open(1, h)
	home := dcos.Reservation{ID: "/db#1", Node: "n", Role: dcos.DefaultRole, App: "/db", Resources: resource.Set{Disk: 2000}}
	r.apply(state.Reserve{Reservation: home}, state.CreateVolume{Volume: dcos.Volume{ID: "v", Reservation: home.ID, Size: 1000, Path: "data"}})
	ordered := func() bool {
		return slices.ContainsFunc(sent[wire.Assign](r, 1), func(m wire.Assign) bool { return len(m.Destroy) > 0 })
	}
	if r.apply(state.DropVolume{ID: "v"}, state.BeginSurvey{}); ordered() {
		t.Error("the order comes before the survey")
	}
	if r.apply(state.ReportSurvey{Node: "n"}); !ordered() {
		t.Error("no order follows the survey")
	}
}
