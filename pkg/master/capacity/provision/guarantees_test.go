package provision_test

import (
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// owing returns a world whose own machine is full, with an unused guarantee and one waiting instance.
func owing(t *testing.T, cpus int64) (*world, *fakeCloud) {
	w := newWorld(t)
	w.must(state.PutNode{Node: node("own", "10.0.0.1", 8)})
	w.scale(8)
	w.untilRunning(time.Minute, 8)
	w.must(state.PutRole{Role: "dev"}, state.PutQuota{Role: "dev", Quota: dcos.Quota{Guarantee: resource.Set{CPUs: resource.Whole(cpus)}}})
	w.scale(9)
	return w, w.addPool("burst")
}

func TestWorkBehindAnUnmetGuaranteeGetsMachinesForBothOnce(t *testing.T) {
	w, c := owing(t, 3)
	w.untilRunning(time.Minute, 9)
	w.pass(20 * time.Minute)
	w.want("instances", w.running(), 9)
	w.want("machines started", len(c.machines), 4)
	w.want("machines", c.alive(), 1)
}

func TestNothingIsRentedForWorkBehindAGuaranteeThatThePoolCannotMeet(t *testing.T) {
	w, c := owing(t, 5)
	w.pass(20 * time.Minute)
	w.want("machines started", len(c.machines), 0)
	why, _ := scheduler.NewExplainer(w.store.View(), w.now).Explain("/web")
	if len(why.Holds) != 1 || !strings.Contains(why.Holds[0].Words, "machines for the guarantees of other roles") {
		t.Errorf("why says %+v", why.Holds)
	}
}
