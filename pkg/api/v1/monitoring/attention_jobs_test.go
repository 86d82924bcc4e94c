package monitoring

import (
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/api/v1/present"
	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/group"
	"github.com/dcos-go/dcos/pkg/state"
)

// endRuns lets the tasks of all runs start and end.
func endRuns(t *testing.T, w *v1test.World, job string, how dcos.TaskState) {
	t.Helper()
	w.Settle()
	for r := range w.View().ActiveRuns() {
		for k := range w.View().TasksOf(r.App) {
			if row := present.TaskRow(w.View(), k); row.Run != string(r.ID) || row.Job != job {
				t.Errorf("the task does not name its run and job: %+v", row)
			}
			w.Status(k.ID, how)
		}
	}
	w.Settle()
}

func TestAFailedJobNeedsAttentionForADayOrUntilItSucceeds(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	w.Do(state.PutJob{Job: dcos.Job{ID: "shop.nightly", Work: dcos.Work{Task: dcos.App{ID: "/shop/nightly", Cmd: "work"}}}})
	w.Do(state.StartRun{ID: dcos.NewRunID(w.State().Time(), "1"), Job: "shop.nightly"})
	endRuns(t, w, "shop.nightly", dcos.TaskFailed)
	if p := v1test.Find(t, w.Problems(t), "The job /shop/nightly has failed"); p.Task == "" || p.LastError == "" || p.Of != present.OfJob {
		t.Errorf("%+v", p)
	}
	if rows := jobAttention(w.View(), w.State().Time().Add(25*time.Hour)); len(rows) != 0 {
		t.Errorf("a day later: %+v", rows)
	}
	w.Do(state.StartRun{ID: dcos.NewRunID(w.State().Time(), "2"), Job: "shop.nightly"})
	endRuns(t, w, "shop.nightly", dcos.TaskFinished)
	if rows := w.Problems(t); len(rows) != 0 {
		t.Errorf("after a success: %+v", rows)
	}
}

func TestAFailedDeploymentOfAGroupIsOneProblemUntilTheNextOne(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	deploy := func(id dcos.AppID, put ...state.Definition) {
		plan, err := group.Make(w.View(), group.Wanted{Group: id, Put: put})
		if err != nil {
			t.Fatal(err)
		}
		w.Do(plan.Start)
	}
	app := func(id dcos.AppID) state.Definition { return state.Definition{App: &dcos.App{ID: id, Cmd: "serve"}} }
	migration := dcos.Job{ID: "a.shop.migrate", Before: []dcos.AppID{"/a/shop/web"}, Work: dcos.Work{Task: dcos.App{ID: "/a/shop/migrate", Cmd: "work"}}}
	deploy("/a/shop", app("/a/shop/web"), state.Definition{Job: &migration})
	endRuns(t, w, "a.shop.migrate", dcos.TaskFailed)
	deploy("/a/shopping", app("/a/shopping/web"))
	w.Settle()
	if rows := w.Problems(t); len(rows) != 1 || rows[0].Title != "The deployment of /a/shop has failed" || rows[0].Cause == "" {
		t.Errorf("%+v", rows)
	}
	deploy("/a", app("/a/other"))
	w.Settle()
	if rows := w.Problems(t); len(rows) != 0 {
		t.Errorf("after a deployment of the group around it: %+v", rows)
	}
}
