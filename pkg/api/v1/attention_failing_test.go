package v1

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/frameworks/framework"
	"github.com/dcos-go/dcos/pkg/master/monitoring/waits"
	"github.com/dcos-go/dcos/pkg/state"
)

const aWeek = 7 * 24 * time.Hour

// expectProblem checks the problems of apps, jobs and frameworks after some time without a change. "" means none.
func (w *world) expectProblem(t *testing.T, after time.Duration, want string) {
	t.Helper()
	rows := serviceAttention(w.View(), countAll(w.View()), w.State().Time().Add(after))
	if want == "" && len(rows) > 0 || !strings.Contains(fmt.Sprint(rows), want) {
		t.Errorf("after %s: %+v, want %q", after, rows, want)
	}
}

func (w *world) passSeconds(n int) {
	for range n {
		w.Do(state.PutNode{Node: apitest.Node("n1")}) // each command takes a second
	}
}

func (w *world) endAll(id dcos.AppID, how dcos.TaskState) {
	for k := range w.View().TasksOf(id) {
		w.Status(k.ID, how)
	}
	w.Settle()
}

func TestAnAppThatFailsSlowlyIsAProblem(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.app(t, `{"id":"/late","cmd":"serve","cpus":0.1,"instances":3}`)
	w.Settle()
	w.passSeconds(65)
	w.endAll("/late", dcos.TaskFailed)
	w.expectProblem(t, 100*time.Second, "/late is crashing Its tasks keep failing")
	w.expectProblem(t, time.Hour, "")
}

func TestAnAppThatEndsWellAndBadlyInTurnIsAProblem(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.app(t, `{"id":"/web","cmd":"serve","cpus":0.1}`)
	w.Settle()
	w.endAll("/web", dcos.TaskFinished)
	w.endAll("/web", dcos.TaskFailed)
	w.expectProblem(t, 0, "/web is crashing")
}

func TestSleepDoesNotEndACrash(t *testing.T) {
	t.Parallel()
	for seconds, want := range map[int]string{0: "until it fell asleep", 30: ""} {
		w := newWorld(t)
		w.app(t, `{"id":"/web","cmd":"serve","cpus":0.1,"routes":[{"host":"web.test"}],"autoscale":{"min":0,"max":1,"requests":5}}`)
		w.Settle()
		for range 2 {
			w.passSeconds(3)
			w.endAll("/web", dcos.TaskFailed)
		}
		w.passSeconds(seconds)
		w.Do(state.ScaleApp{App: "/web", Version: mustApp(w, "/web").Version, From: 1, Cause: dcos.ScaleCPU, Why: "idle"})
		w.Settle()
		w.expectProblem(t, aWeek, want)
	}
}

func TestAnInstanceThatNeverGetsReadyIsAProblem(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.app(t, `{"id":"/web","cmd":"serve"}`)
	id := w.Run("/web", "n1")[0]
	k, _ := w.View().Task(id)
	w.Do(state.TaskStatuses{Node: k.Node, Statuses: []dcos.Status{{
		Task: k.ID, Epoch: k.Epoch, State: dcos.TaskRunning, Seq: k.StatusSeq + 1, Health: dcos.NewHealth(dcos.HealthResults{NotReady: true}),
	}}})
	w.expectProblem(t, time.Minute, "")
	w.expectProblem(t, readyWithin, "/web does not get ready")
}

func TestASecretThatBreaksARestartIsNamedUntilItIsMended(t *testing.T) {
	t.Parallel()
	for _, rolledBack := range []bool{false, true} {
		w, doc := newWorld(t), appWithKey
		ask := w.granted(t, "ann", "/=full")
		if rolledBack {
			doc = `{"upgradeStrategy":{"rollback":{}},` + doc[1:]
		}
		ask(200, `PUT /dcos/v1/secrets/shop/key {"value":"good"}`)
		w.app(t, doc)
		w.Settle()
		ask(200, `PUT /dcos/v1/secrets/shop/key {"value":"mistyped"}`)
		restart, lasts := w.Do(state.RestartForSecrets{App: "/shop/web"}).Items[0], time.Duration(0)
		if rolledBack {
			w.Do(state.ReturnDeployment{App: "/shop/web", ID: restart.Deployment, Cause: dcos.ReturnFailures, Why: "tasks ended"})
			lasts = aWeek
		} else {
			w.Settle()
			w.endAll("/shop/web", dcos.TaskFailed)
			w.endAll("/shop/web", dcos.TaskFailed)
		}
		w.expectProblem(t, lasts, "dcos secret restore /shop/key")
		says(t, ask(200, "GET /dcos/v1/why/shop/web"), "new value of secret /shop/key")
		ask(200, "POST /dcos/v1/secrets/shop/key")
		w.Settle()
		w.expectProblem(t, 0, "")
	}
}

// startJob starts a run of a new job "work".
func (w *world) startJob(change func(*dcos.Job)) {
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
	w := newWorld(t)
	w.startJob(yearly)
	w.expectProblem(t, aWeek, "")
	j, _ := w.View().Job("work")
	w.Do(state.FireSchedule{Job: j.ID, Version: j.Version, Since: w.View().JobStatus(j.ID).Since, Due: w.State().Time()})
	w.expectProblem(t, aWeek, "It skipped the time")
	w.endRuns(t, "work", dcos.TaskFinished)
	w.expectProblem(t, 0, "")

	w.startJob(yearly)
	w.endRuns(t, "work", dcos.TaskFailed)
	w.expectProblem(t, aWeek, "The job /work has failed")

	w.startJob(func(j *dcos.Job) { j.Work.Retry = true })
	for range 3 {
		w.endRuns(t, "work", dcos.TaskFailed)
	}
	w.expectProblem(t, 0, "The job /work keeps failing")
	w.endRuns(t, "work", dcos.TaskFinished)

	w.startJob(func(j *dcos.Job) { j.Work.Task.Need.CPUs = 1_000_000 })
	w.expectProblem(t, 0, "")
	w.expectProblem(t, startWithin, "gets no node")

	w = newWorld(t)
	w.startJob(func(j *dcos.Job) {
		j.Work.Task.Secrets, j.Work.Task.SecretEnv = map[string]dcos.SecretRef{"k": {Source: "/key"}}, map[string]string{"K": "k"}
	})
	w.expectProblem(t, 0, "dcos secret set /key")
}

func TestAFrameworkThatGetsNothingDoneIsAProblem(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.subscribe("f1", "lab", "admin")
	s := &server{Config: Config{Sessions: func(context.Context) (framework.Snapshot, error) {
		return framework.Snapshot{Sessions: []framework.Session{{ID: "f1", RefusedInARow: failedLaunches, Refusal: "privileged"}}}, nil
	}}}
	var why client.Why
	s.explainRefusal("f1", &why)
	if row := find(t, s.refusalAttention(w.View()), "The framework lab cannot launch its tasks"); row.LastError != "privileged" || !strings.Contains(fmt.Sprint(why.Details), "privileged") {
		t.Errorf("%+v, %+v", row, why)
	}
	if rows := s.refusalAttention(w.View().Within(dcos.NewScope("/shop"))); len(rows) > 0 {
		t.Errorf("another team sees %+v", rows)
	}
	run := func(task string, end dcos.TaskState) {
		w.launch("f1", task)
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
		w.expectProblem(t, 0, "")
		run(fmt.Sprint("t", i), dcos.TaskFailed)
	}
	w.expectProblem(t, aWeek, "has tasks that keep failing")
	run("good", dcos.TaskFinished)
	w.expectProblem(t, 0, "")
	w.Do(state.DisconnectFramework{ID: "f1", Session: 1})
	w.expectProblem(t, waits.BackWithin, "is not connected")
}
