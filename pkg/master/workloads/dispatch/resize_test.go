package dispatch

import (
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/state"
)

// resize changes the size of the app and of one of its tasks.
func (r *rig) resize(id dcos.TaskID) dcos.Version {
	r.t.Helper()
	row, _ := r.store.View().App("/a")
	app := *row.App
	app.Resize, app.Need.CPUs = dcos.ResizeInPlace, app.Need.CPUs+1
	at := r.apply(state.PutApp{App: app, Force: true}).Items[0].Version
	r.apply(state.ResizeTasks{Tasks: []dcos.TaskID{id}, Version: at})
	return at
}

func TestAnotherSizeIsSentToTheAgentThatHoldsTheTask(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	h := hello("n")
	r.open(1, h)
	ids := r.place("n", 2)
	r.report(1, r.status(ids[0], 1, dcos.TaskRunning), r.status(ids[1], 2, dcos.TaskRunning))
	r.later(time.Second)
	r.out = nil
	at := r.resize(ids[0])
	all := sent[wire.Assign](r, 1)
	if len(all) != 1 || len(all[0].Run) != 1 || all[0].Run[0].Task != ids[0] || all[0].Run[0].Version != at || all[0].Hash != wire.SetHash([]wire.TaskRef{r.ref(ids[0]), r.ref(ids[1])}) {
		t.Fatalf("sent %+v", all)
	}

	// An agent that reconnects reports the sizes of its tasks.
	r.out = nil
	h.Tasks = []wire.TaskRef{r.ref(ids[0]), r.ref(ids[1])}
	h.Tasks[0].Version = r.ver
	r.open(2, h)
	all = sent[wire.Assign](r, 2)
	if len(all) != 1 || !all[0].Full || len(all[0].Run) != 1 || all[0].Run[0].Task != ids[0] {
		t.Fatalf("sent %+v", all)
	}
}
