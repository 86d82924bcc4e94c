package monitoring

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/api/v1/frameworks"
	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/frameworks/framework"
	"github.com/dcos-go/dcos/pkg/master/monitoring/waits"
	"github.com/dcos-go/dcos/pkg/state"
)

const aWeek = 7 * 24 * time.Hour

// expectProblem checks the problems of apps, jobs and frameworks after some time without a change. "" means none.
func expectProblem(t *testing.T, w *v1test.World, after time.Duration, want string) {
	t.Helper()
	rows := serviceAttention(w.View(), countAll(w.View()), w.State().Time().Add(after))
	if want == "" && len(rows) > 0 || !strings.Contains(fmt.Sprint(rows), want) {
		t.Errorf("after %s: %+v, want %q", after, rows, want)
	}
}

func endAll(w *v1test.World, id dcos.AppID, how dcos.TaskState) {
	for k := range w.View().TasksOf(id) {
		w.Status(k.ID, how)
	}
	w.Settle()
}

func TestAnAppThatFailsSlowlyIsAProblem(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	w.App(t, `{"id":"/late","cmd":"serve","cpus":0.1,"instances":3}`)
	w.Settle()
	w.PassSeconds(65)
	endAll(w, "/late", dcos.TaskFailed)
	expectProblem(t, w, 100*time.Second, "/late is crashing Its tasks keep failing")
	expectProblem(t, w, time.Hour, "")
}

func TestAnAppThatEndsWellAndBadlyInTurnIsAProblem(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	w.App(t, `{"id":"/web","cmd":"serve","cpus":0.1}`)
	w.Settle()
	endAll(w, "/web", dcos.TaskFinished)
	endAll(w, "/web", dcos.TaskFailed)
	expectProblem(t, w, 0, "/web is crashing")
}

func TestSleepDoesNotEndACrash(t *testing.T) {
	t.Parallel()
	for seconds, want := range map[int]string{0: "until it fell asleep", 30: ""} {
		w := v1test.NewWorld(t)
		w.App(t, `{"id":"/web","cmd":"serve","cpus":0.1,"routes":[{"host":"web.test"}],"autoscale":{"min":0,"max":1,"requests":5}}`)
		w.Settle()
		for range 2 {
			w.PassSeconds(3)
			endAll(w, "/web", dcos.TaskFailed)
		}
		w.PassSeconds(seconds)
		w.Do(state.ScaleApp{App: "/web", Version: v1test.MustApp(w, "/web").Version, From: 1, Cause: dcos.ScaleCPU, Why: "idle"})
		w.Settle()
		expectProblem(t, w, aWeek, want)
	}
}

func TestAnInstanceThatNeverGetsReadyIsAProblem(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	w.App(t, `{"id":"/web","cmd":"serve"}`)
	id := w.Run("/web", "n1")[0]
	k, _ := w.View().Task(id)
	w.Do(state.TaskStatuses{Node: k.Node, Statuses: []dcos.Status{{
		Task: k.ID, Epoch: k.Epoch, State: dcos.TaskRunning, Seq: k.StatusSeq + 1, Health: dcos.NewHealth(dcos.HealthResults{NotReady: true}),
	}}})
	expectProblem(t, w, time.Minute, "")
	expectProblem(t, w, readyWithin, "/web does not get ready")
}

func TestASecretThatBreaksARestartIsNamedUntilItIsMended(t *testing.T) {
	t.Parallel()
	for _, rolledBack := range []bool{false, true} {
		w, doc := v1test.NewWorld(t), v1test.AppWithKey
		ask := w.Granted(t, "ann", "/=full")
		if rolledBack {
			doc = `{"upgradeStrategy":{"rollback":{}},` + doc[1:]
		}
		ask(200, `PUT /dcos/v1/secrets/shop/key {"value":"good"}`)
		w.App(t, doc)
		w.Settle()
		ask(200, `PUT /dcos/v1/secrets/shop/key {"value":"mistyped"}`)
		restart, lasts := w.Do(state.RestartForSecrets{App: "/shop/web"}).Items[0], time.Duration(0)
		if rolledBack {
			w.Do(state.ReturnDeployment{App: "/shop/web", ID: restart.Deployment, Cause: dcos.ReturnFailures, Why: "tasks ended"})
			lasts = aWeek
		} else {
			w.Settle()
			endAll(w, "/shop/web", dcos.TaskFailed)
			endAll(w, "/shop/web", dcos.TaskFailed)
		}
		expectProblem(t, w, lasts, "dcos secret restore /shop/key")
		v1test.Says(t, ask(200, "GET /dcos/v1/why/shop/web"), "new value of secret /shop/key")
		ask(200, "POST /dcos/v1/secrets/shop/key")
		w.Settle()
		expectProblem(t, w, 0, "")
	}
}

// startJob starts a run of a new job "work".
func startJob(w *v1test.World, change func(*dcos.Job)) {
	j := dcos.Job{ID: "work", Work: dcos.Work{Task: dcos.App{ID: "/work", Cmd: "work"}}}
	change(&j)
	w.Do(state.PutJob{Job: j}, state.StartRun{ID: dcos.NewRunID(w.State().Time(), "1"), Job: j.ID})
	w.Settle()
}

func TestJobsThatGetNothingDoneAreProblems(t *testing.T) {
	t.Parallel()
	yearly := func(j *dcos.Job) {
		j.Schedules = []dcos.Schedule{{ID: "s", Cron: "0 0 7 7 *", StartingDeadlineSeconds: 60, Forbid: true}}
	}
	w := v1test.NewWorld(t)
	startJob(w, yearly)
	expectProblem(t, w, aWeek, "")
	j, _ := w.View().Job("work")
	w.Do(state.FireSchedule{Job: j.ID, Version: j.Version, Since: w.View().JobStatus(j.ID).Since, Due: w.State().Time()})
	expectProblem(t, w, aWeek, "It skipped the time")
	endRuns(t, w, "work", dcos.TaskFinished)
	expectProblem(t, w, 0, "")

	startJob(w, yearly)
	endRuns(t, w, "work", dcos.TaskFailed)
	expectProblem(t, w, aWeek, "The job /work has failed")

	startJob(w, func(j *dcos.Job) { j.Work.Retry = true })
	for range 3 {
		endRuns(t, w, "work", dcos.TaskFailed)
	}
	expectProblem(t, w, 0, "The job /work keeps failing")
	endRuns(t, w, "work", dcos.TaskFinished)

	startJob(w, func(j *dcos.Job) { j.Work.Task.Need.CPUs = 1_000_000 })
	expectProblem(t, w, 0, "")
	expectProblem(t, w, startWithin, "gets no node")

	w = v1test.NewWorld(t)
	startJob(w, func(j *dcos.Job) {
		j.Work.Task.Secrets, j.Work.Task.SecretEnv = map[string]dcos.SecretRef{"k": {Source: "/key"}}, map[string]string{"K": "k"}
	})
	expectProblem(t, w, 0, "dcos secret set /key")
}

func TestAFrameworkThatGetsNothingDoneIsAProblem(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	w.Subscribe("f1", "lab", "admin")
	s := &server{Server: endpoint.NewServer(endpoint.Config{Sessions: func(context.Context) (framework.Snapshot, error) {
		return framework.Snapshot{Sessions: []framework.Session{{ID: "f1", RefusedInARow: failedLaunches, Refusal: "privileged"}}}, nil
	}})}
	var why client.Why
	frameworks.ExplainRefusal(s.Server, "f1", &why)
	if row := v1test.Find(t, s.refusalAttention(w.View()), "The framework lab cannot launch its tasks"); row.LastError != "privileged" || !strings.Contains(fmt.Sprint(why.Details), "privileged") {
		t.Errorf("%+v, %+v", row, why)
	}
	if rows := s.refusalAttention(w.View().Within(dcos.NewScope("/shop"))); len(rows) > 0 {
		t.Errorf("another team sees %+v", rows)
	}
	run := func(task string, end dcos.TaskState) {
		w.Launch("f1", task)
		for k := range w.View().FrameworkTasks("f1") {
			w.Status(k.Container.Row(), end)
		}
		for k := range w.View().FrameworkTasks("f1") {
			for _, u := range k.Updates {
				w.Do(state.Acknowledge{Framework: "f1", Tasks: []state.Ack{{ID: k.ID, Update: u.ID}}})
			}
		}
	}
	for i := range failedLaunches {
		expectProblem(t, w, 0, "")
		run(fmt.Sprint("t", i), dcos.TaskFailed)
	}
	expectProblem(t, w, aWeek, "has tasks that keep failing")
	run("good", dcos.TaskFinished)
	expectProblem(t, w, 0, "")
	w.Do(state.DisconnectFramework{ID: "f1", Session: 1})
	expectProblem(t, w, waits.BackWithin, "is not connected")
}
