package scheduler_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/state"
)

// job is a service that ends with its driver.
const job = `
job: driver
replace-after: 1m
pods:
  driver: {image: "busybox:1", cpus: 1, mem: 100, command: "work"}
  worker: {image: "busybox:1", cpus: 1, mem: 100, command: "help", count: 2, parallel: true}
`

func finiteConfig(id dcos.AppID) dcos.ServiceConfig {
	return dcos.ServiceConfig{Service: id, Package: "job", Version: "1", Spec: job}
}

// startFinite returns a world in which a job runs.
func startFinite(t *testing.T, nodes int) *serviceWorld {
	t.Helper()
	w := newServiceWorld(t, nodes)
	w.do(service.Install(w.store.View(), finiteConfig(ringID), nil))
	w.settleService()
	w.wantWorking()
	return w
}

func (w *serviceWorld) wantWorking() {
	w.t.Helper()
	if s := w.status(); s.State != "running" || len(s.Instances) != 3 {
		w.t.Fatalf("want the driver and two workers: %+v", s)
	}
}

// endDriver has the driver of the job report its end.
func (w *serviceWorld) endDriver(s dcos.Status) {
	w.t.Helper()
	k, ok := w.store.View().Task(w.status().Instances[0].Task)
	if !ok {
		w.t.Fatalf("no driver: %+v", w.status())
	}
	w.seq++
	s.Task, s.Epoch, s.Seq = k.ID, k.Epoch, w.seq
	w.must(state.TaskStatuses{Node: k.Node, Statuses: []dcos.Status{s}})
}

func TestJobEndsWithItsDriverAndIsForgottenAfterADay(t *testing.T) {
	t.Parallel()
	for _, end := range []struct {
		status     dcos.Status
		state, why string
	}{
		{dcos.Status{State: dcos.TaskFinished, Exit: &dcos.Exit{}}, "finished", ""},
		{dcos.Status{State: dcos.TaskFailed, Reason: dcos.ReasonCommand, Exit: &dcos.Exit{Code: 3}, Message: "exit code 3"}, "failed", "exit code 3"},
		{dcos.Status{State: dcos.TaskLost, Reason: dcos.ReasonReboot, Message: "the machine was restarted"}, "failed", "the machine was restarted"},
	} {
		w := startFinite(t, 4)
		driver := w.status().Instances[0].Task
		w.endDriver(end.status)
		w.settleService()
		s := w.status()
		if s.State != end.state || s.Why != end.why || len(s.Instances) != 1 || s.Instances[0].Task != driver {
			t.Fatalf("after %v: %+v", end.status.State, s)
		}
		w.live(w.now + 23*3600_000)
		if s := w.status(); s.Instances[0].Task != driver {
			t.Fatalf("the driver was started again: %+v", s)
		}
		w.live(w.now + 2*3600_000)
		if _, ok := w.store.View().Service(ringID); ok {
			t.Fatalf("it is still there: %+v", w.status())
		}
		for row := range w.store.View().Apps() {
			t.Errorf("%s is left", row.App.ID)
		}
	}
}

func TestDriverIsStartedAgainOnlyIfItCertainlyNeverRan(t *testing.T) {
	t.Parallel()
	for _, end := range []struct {
		status dcos.Status
		again  bool
	}{
		{dcos.Status{State: dcos.TaskFailed, Reason: dcos.ReasonImage, Message: "no such image"}, true},
		// The agent may have had no time to report that it runs.
		{dcos.Status{State: dcos.TaskLost, Reason: dcos.ReasonReboot, Message: "the machine was restarted"}, false},
		{dcos.Status{State: dcos.TaskKilled, Exit: &dcos.Exit{Code: -1, Signal: 15}, Message: "its machine is being drained"}, false},
	} {
		w := newServiceWorld(t, 4)
		w.do(service.Install(w.store.View(), finiteConfig(ringID), nil))
		w.rest()
		driver := w.status().Instances[0].Task
		w.endDriver(end.status)
		w.settleService()
		if end.again {
			w.wantWorking()
		}
		s := w.status()
		if again := s.Instances[0].Task != driver; again != end.again || !again && (s.State != "failed" || s.Why != end.status.Message) {
			t.Errorf("after %s: %+v", end.status.Message, s)
		}
	}
}

func TestEndedJobCannotBeSetGoingAgain(t *testing.T) {
	t.Parallel()
	w := startFinite(t, 4)
	w.endDriver(dcos.Status{State: dcos.TaskFinished, Exit: &dcos.Exit{}})
	w.settleService()
	for _, act := range []service.Act{service.Retry, service.Stop} {
		for _, plan := range []string{service.PlanDeploy, service.PlanFinish} {
			if _, err := service.Control(w.store.View(), ringID, act, plan, "", ""); !errors.Is(err, dcos.ErrConflict) || !strings.Contains(err.Error(), "has ended") {
				t.Errorf("%s %s: %v", act, plan, err)
			}
		}
	}
}

func TestJobFailsWhenTheMachineOfItsDriverIsLost(t *testing.T) {
	t.Parallel()
	w := startFinite(t, 4)
	driver := w.status().Instances[0]
	w.lose(driver.Node)
	w.live(w.now + 30_000)
	if s := w.status(); len(s.Instances) != 3 || s.Instances[0].Task != driver.Task {
		t.Fatalf("the machine may come back: %+v", s)
	}
	w.live(w.now + 60_000)
	// Without its task, an agent that comes back ends the driver.
	if s := w.status(); s.State != "failed" || !strings.Contains(s.Why, "was lost") || len(s.Instances) != 0 {
		t.Fatalf("%+v", s)
	}
}

func TestWorkerOfAJobIsReplacedAndItsDriverIsNotDisturbed(t *testing.T) {
	t.Parallel()
	w := startFinite(t, 5)
	before := w.status().Instances
	w.lose(before[2].Node)
	w.live(w.now + 2*60_000)
	w.wantWorking()
	w.must(state.DrainNode{Node: before[0].Node})
	w.live(w.now + 10*60_000)
	if now := w.status().Instances; now[0].Task != before[0].Task || now[2].Task == before[2].Task {
		t.Errorf("%+v, then %+v", before, now)
	}
	v := w.store.View()
	for what, err := range map[string]error{
		"configure":      second(service.Configure(v, ringID, finiteConfig(ringID), nil)),
		"restart driver": second(service.RestartPod(v, ringID, "driver-0")),
		"replace driver": second(service.ReplacePod(v, ringID, "driver-0")),
		"restart":        second(service.StartPlan(v, ringID, service.PlanRestart, nil)),
	} {
		if err == nil || !strings.Contains(err.Error(), "is a job") {
			t.Errorf("%s: %v", what, err)
		}
	}
}

func second[T any](_ T, err error) error { return err }

func TestOnlyTheLastHundredEndedJobsAreKept(t *testing.T) {
	t.Parallel()
	w := startFinite(t, 4)
	w.endDriver(dcos.Status{State: dcos.TaskFinished, Exit: &dcos.Exit{}})
	w.settleService()
	for i := range 105 {
		id := dcos.AppID(fmt.Sprintf("/jobs/job-%d", i))
		w.do(service.Install(w.store.View(), finiteConfig(id), nil))
		w.settleService()
		for k := range w.store.View().TasksOf(id + "/driver-0") {
			w.seq++
			w.must(state.TaskStatuses{Node: k.Node, Statuses: []dcos.Status{{Task: k.ID, Epoch: k.Epoch, Seq: w.seq, State: dcos.TaskFinished, Exit: &dcos.Exit{}}}})
		}
		w.settleService()
	}
	var left []dcos.AppID
	for s := range w.store.View().Services() {
		left = append(left, s.ID)
	}
	if len(left) != 100 || slices.Contains(left, ringID) || slices.Contains(left, "/jobs/job-4") || !slices.Contains(left, "/jobs/job-5") {
		t.Errorf("%d are left: %v", len(left), left)
	}
}
