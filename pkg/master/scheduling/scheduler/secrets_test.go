package scheduler_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	keyAsVariable = `,"secrets":{"k":{"source":"key"}},"env":{"KEY":{"secret":"k"}}`
	keyInPlace    = `,"secrets":{"k":{"source":"key","onChange":"update"}},"container":{"type":"MESOS","volumes":[{"containerPath":"key","secret":"k"}]}`
	keyAsLogin    = `,"secrets":{"k":{"source":"key"}},"container":{"docker":{"image":"app","pullConfig":{"secret":"k"}}}`
)

func (w *world) setKey() { w.must(state.SetSecret{ID: "/key", Sealed: []byte("sealed")}) }

// staleTasks counts the tasks of an app that were placed before the key last changed.
func (w *world) staleTasks(id dcos.AppID) int {
	s, _ := w.store.View().Secret("/key")
	return len(w.store.View().StaleTasks(id, s))
}

func worldWithKey(t *testing.T) *world {
	t.Helper()
	w := newWorld(t)
	w.addNodes(2, 16)
	w.setKey()
	return w
}

func TestTasksWaitForAMissingSecretAndWhySaysSo(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.addNodes(1, 16)
	w.define("/web", 2, keyAsVariable)
	w.rest()
	why, err := scheduler.Explain(w.store.View(), "/web", w.now)
	if err != nil || w.count("/web", dcos.TaskWaiting) != 2 || !strings.Contains(why.Summary, "2 waiting: secret /key does not exist: set it with `dcos secret set /key`") {
		t.Errorf("why: %s, %v", why.Summary, err)
	}
	w.setKey()
	w.settle()
	if row, _ := w.store.View().App("/web"); row.RestartAt != 0 {
		t.Error("the first value has restarted the app")
	}
}

func TestANewValueRestartsOnlyWhatCannotGetItOtherwise(t *testing.T) {
	t.Parallel()
	w := worldWithKey(t)
	w.define("/variable", 3, keyAsVariable)
	w.define("/resizable", 3, keyAsVariable+`,"resize":"live"`)
	w.define("/file", 3, keyInPlace)
	w.define("/login", 3, keyAsLogin)
	w.define("/plain", 3, "")
	w.settle()
	w.setKey()
	if w.rest(); w.count("/variable", dcos.TaskRunning) != 3 || w.staleTasks("/variable") != 3 {
		t.Error("old tasks are stopped before new ones run")
	}
	w.settle()
	for id, want := range map[dcos.AppID]int{"/variable": 0, "/resizable": 0, "/file": 3, "/login": 3, "/plain": 3} {
		if got := w.staleTasks(id); got != want {
			t.Errorf("%s has %d tasks from before the change, want %d", id, got, want)
		}
	}
}

func TestARestartForASecretWaitsForADeploymentAndOutlastsTheLeader(t *testing.T) {
	t.Parallel()
	w := worldWithKey(t)
	w.define("/web", 2, keyAsVariable)
	w.settle()
	scaling := w.define("/web", 4, keyAsVariable).Deployment
	w.setKey()
	w.rest()
	if _, runs := w.store.View().Deployment(scaling); !runs {
		t.Fatal("the change has ended the deployment")
	}
	w.core = scheduler.New()
	if w.settle(); w.staleTasks("/web") != 0 {
		t.Errorf("%d tasks keep the old value", w.staleTasks("/web"))
	}
}

func TestARestartThatIsTakenBackIsNotRepeated(t *testing.T) {
	t.Parallel()
	w := worldWithKey(t)
	w.define("/web", 2, keyAsVariable+`,"upgradeStrategy":{"rollback":{}}`)
	w.settle()
	w.setKey()
	w.rest()
	d, _ := w.store.View().DeploymentOf("/web")
	w.must(state.CancelDeployment{ID: d.ID})
	restartAt := func() dcos.Index {
		row, _ := w.store.View().App("/web")
		return row.RestartAt
	}
	first := restartAt()
	if w.settle(); w.staleTasks("/web") != 2 || restartAt() != first {
		t.Errorf("%d tasks keep the old value, want both and no other restart", w.staleTasks("/web"))
	}
	w.setKey()
	if w.rest(); restartAt() == first {
		t.Error("the next value restarts nothing")
	}
}

func TestANewValueReplacesTasksThatHoldUpADeployment(t *testing.T) {
	t.Parallel()
	w := worldWithKey(t)
	first := w.define("/web", 1, keyAsVariable).Deployment
	w.rest()
	w.report(w.tasks("/web")[0], dcos.TaskStarting)
	w.setKey()
	w.rest()
	if _, runs := w.store.View().Deployment(first); !runs || w.staleTasks("/web") != 0 {
		t.Errorf("the deployment runs: %t; %d tasks go on with the old value", runs, w.staleTasks("/web"))
	}
	w.settle()
}

func TestARunKeepsItsValuesAndOneWithoutItsSecretHoldsUpNoOther(t *testing.T) {
	t.Parallel()
	w := worldWithKey(t)
	start := func(id dcos.RunID, more string) dcos.AppID {
		a, err := app.Parse([]byte(`{"id":"/work","cmd":"work","cpus":1,"portDefinitions":[]` + more + `}`))
		if err != nil {
			t.Fatal(err)
		}
		w.must(state.StartRun{ID: id, Work: &dcos.Work{Task: a}})
		w.rest()
		run, _ := w.store.View().Run(id)
		return run.App
	}
	lacking := start("20260101000000aaaaa", strings.Replace(keyAsVariable, `"key"`, `"other"`, 1))
	having := start("20260101000000bbbbb", keyAsVariable)
	w.work()
	before := w.tasks(having)
	w.setKey()
	w.rest()
	if w.count(lacking, dcos.TaskWaiting) != 1 || w.count(having, dcos.TaskRunning) != 1 || !slices.Equal(before, w.tasks(having)) {
		t.Errorf("without its secret: %+v; with it: %+v", w.tasks(lacking), w.tasks(having))
	}
	w.must(state.SetSecret{ID: "/other", Sealed: []byte("sealed")})
	if w.rest(); w.count(lacking, dcos.TaskPlaced) != 1 {
		t.Error("the run does not start when its secret is set")
	}
}

func TestNoTaskIsStoppedForAVersionWhoseSecretIsMissing(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.addNodes(1, 16)
	w.define("/db", 1, withData)
	w.settle()
	old := w.runningOf("/db")[0].ID
	w.define("/db", 1, withData+keyAsVariable)
	w.rest()
	if k, _ := w.store.View().Task(old); k.Goal != dcos.GoalRun {
		t.Error("the task that works was stopped")
	}
	w.setKey()
	if w.settle(); w.runningOf("/db")[0].ID == old {
		t.Error("the deployment has not gone on")
	}
}
