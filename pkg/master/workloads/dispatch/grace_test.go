package dispatch

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestTasksThatAnUpdateStopsGetItsGrace(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.open(1, hello("n"))
	ids := r.place("n", 2)
	r.report(1, r.status(ids[0], 1, dcos.TaskRunning), r.status(ids[1], 2, dcos.TaskRunning))
	stop := func(id dcos.TaskID) []wire.Grace {
		t.Helper()
		r.clear()
		r.apply(state.StopTasks{Tasks: []dcos.TaskID{id}, Final: true})
		all := sent[wire.Assign](r, 1)
		if len(all) != 1 || len(all[0].Stop) != 1 {
			t.Fatalf("sent %+v", all)
		}
		return all[0].Graces
	}
	if got := stop(ids[0]); got != nil {
		t.Errorf("a task of the current definition gets %+v, want none", got)
	}
	row, _ := r.store.View().App("/a")
	app, grace := *row.App, int64(60_000)
	app.KillGraceMillis = &grace
	r.apply(state.PutApp{App: app, Force: true})
	if d := cmp.Diff([]wire.Grace{{Task: ids[1], Millis: []uint64{60_000}}}, stop(ids[1])); d != "" {
		t.Errorf("a task of the previous definition (-want +got):\n%s", d)
	}
}
