package scheduler_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// sized is a job with a small driver and two workers of a given memory. Machines have 1000 MiB.
func sized(id dcos.AppID, mem int) dcos.ServiceConfig {
	return dcos.ServiceConfig{Service: id, Package: "job", Version: "1", Spec: strings.Replace(job, `mem: 100, command: "help"`, fmt.Sprintf(`mem: %d, command: "help"`, mem), 1)}
}

func (w *serviceWorld) submit(id dcos.AppID, mem int) {
	w.t.Helper()
	w.now++
	w.do(service.Install(w.store.View(), sized(id, mem), nil))
}

// want checks the state of a job, or for one in the queue a part of its reason.
func (w *serviceWorld) want(id dcos.AppID, words string) {
	w.t.Helper()
	s, err := service.StatusOf(w.store.View(), id, w.now)
	switch {
	case err != nil:
		w.t.Fatal(err)
	case s.Queued && strings.Contains(s.Why, words) && len(s.Instances) == 0:
	case !s.Queued && s.State == words:
	default:
		w.t.Fatalf("%s: want %q, got %+v", id, words, s)
	}
}

func (w *serviceWorld) complete(id dcos.AppID) {
	w.t.Helper()
	for k := range w.store.View().TasksOf(id + "/driver-0") {
		w.seq++
		w.must(state.TaskStatuses{Node: k.Node, Statuses: []dcos.Status{{Task: k.ID, Epoch: k.Epoch, Seq: w.seq, State: dcos.TaskFinished, Exit: &dcos.Exit{}}}})
	}
	w.settleService()
}

// occupy starts an app whose instances take memory.
func (w *serviceWorld) occupy(instances uint32, mem int64) {
	w.t.Helper()
	a := dcos.App{ID: "/app", Cmd: "serve", Instances: instances, Need: resource.Set{Mem: resource.Whole(mem)}}
	w.must(state.PutApp{App: a, Mode: state.PutCreate})
}

func TestJobsBeginWholeAndInTheOrderOfTheirSubmission(t *testing.T) {
	t.Parallel()
	w := newServiceWorld(t, 2)
	w.submit("/z", 600)
	w.submit("/y", 600)
	w.submit("/x", 100) // it would fit beside /z
	w.submit("/w", 600)
	w.settleService()
	w.want("/z", "running")
	w.want("/y", "first in the queue and waits for room for worker-0 (1 cpus, 600 MiB)")
	w.want("/x", "behind /y")
	w.want("/w", "behind /x")

	before := w.store.View().Index()
	w.core.Reset() // a new leader finds the same queue
	w.live(w.now + 3600_000)
	if now := w.store.View().Index(); now != before {
		t.Errorf("a queue in which nothing changes wrote %d entries", now-before)
	}
	w.complete("/z")
	w.want("/y", "running")
	w.want("/x", "running")
	w.want("/w", "first in the queue")
}

func TestRemovingAQueuedJobLetsTheNextOneBegin(t *testing.T) {
	t.Parallel()
	w := newServiceWorld(t, 2)
	w.submit("/a", 600)
	w.submit("/b", 600)
	w.submit("/c", 100)
	w.settleService()
	w.do(service.Uninstall(w.store.View(), "/b", false))
	w.settleService()
	if _, there := w.store.View().Service("/b"); there {
		t.Error("/b is still there")
	}
	w.want("/c", "running")
}

func TestAJobThatWaitsForTheRoomOfAppsIsPassed(t *testing.T) {
	t.Parallel()
	w := newServiceWorld(t, 2)
	w.occupy(2, 600)
	w.settleService()
	w.submit("/large", 600)
	w.submit("/small", 100)
	w.settleService()
	w.want("/large", "later jobs may pass it")
	w.want("/small", "running")
	w.must(state.DeleteApp{App: "/app", Force: true})
	w.settleService()
	w.want("/large", "running")
}

func TestOfTwoJobsThatKeepRoomFromEachOtherTheLaterOneFails(t *testing.T) {
	t.Parallel()
	w := newServiceWorld(t, 2)
	w.submit("/a", 100)
	w.submit("/b", 100)
	w.rest() // both drivers have a machine, and do not run yet
	w.occupy(18, 100)
	w.live(w.now + 9*60_000)
	w.want("/a", "deploying")
	w.want("/b", "deploying")
	w.live(w.now + 2*60_000)
	w.want("/b", "failed")
	s, _ := service.StatusOf(w.store.View(), "/a", w.now)
	if s.Instances[1].Ready == s.Instances[2].Ready {
		t.Errorf("want one worker of /a in the room of the other driver: %+v", s)
	}
}

func TestOnlyAJobThatCouldNeverFitIsRefused(t *testing.T) {
	t.Parallel()
	w := newServiceWorld(t, 2)
	w.occupy(2, 900)
	w.settleService()
	check := func(mem int) (*scheduler.Misfit, error) {
		install, err := service.Install(w.store.View(), sized("/new", mem), nil)
		if err != nil {
			t.Fatal(err)
		}
		finite, m, err := scheduler.CheckQueue(w.store.View(), w.now, "/new", install)
		if !finite {
			t.Fatal("it is not taken for a job")
		}
		return m, err
	}
	if m, err := check(900); m != nil || err != nil {
		t.Errorf("a job that fits on idle machines: %+v, %v", m, err)
	}
	if m, _ := check(901); m == nil || m.Pod != "/new/worker-1" || m.Placed != 2 || !strings.Contains(m.Reason, "even if nothing else runs") {
		t.Errorf("a job whose driver leaves too little for a worker: %+v", m)
	}
	for i := range 100 {
		w.submit(dcos.AppID(fmt.Sprint("/job-", i)), 600)
	}
	w.settleService()
	if _, err := check(100); !errors.Is(err, dcos.ErrExhausted) {
		t.Errorf("with a full queue: %v", err)
	}
}

func TestAJobWaitsForQuota(t *testing.T) {
	t.Parallel()
	w := newServiceWorld(t, 2)
	if _, ok := w.store.View().Role(dcos.DefaultRole); !ok {
		w.must(state.PutRole{Role: dcos.DefaultRole})
	}
	w.must(state.PutQuota{Role: dcos.DefaultRole, Quota: limitOf(4)})
	w.submit("/a", 100)
	w.submit("/b", 100)
	w.settleService()
	w.want("/b", "first in the queue and waits for quota for worker-0")
	w.complete("/a")
	w.want("/b", "running")
}

func TestTeamFillsOnlyItsShareOfTheQueue(t *testing.T) {
	t.Parallel()
	w := newServiceWorld(t, 2)
	w.occupy(2, 900)
	w.settleService()
	for i := range 50 {
		w.submit(dcos.AppID(fmt.Sprint("/shop/job-", i)), 600)
	}
	w.settleService()
	v, _, _ := w.store.View().Try(w.now, state.CreateTeam{Users: state.ChangeUserGroup{Name: "shop"}})
	for id, want := range map[dcos.AppID]error{"/shop/new": state.ErrShare, "/new": nil} {
		install, err := service.Install(v, sized(id, 600), nil)
		if err == nil {
			_, _, err = scheduler.CheckQueue(v, w.now, id, install)
		}
		if !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", id, err, want)
		}
	}
}
