package scheduler_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/state"
)

// laterRing returns the next release of the ring, whose pod has more keys.
func laterRing(count int, word string, keys ...string) dcos.ServiceConfig {
	c := ringConfig(count, word)
	c.Version = "1-1"
	c.Spec = "level: 4\nvalues: {founded: {install: later, update: earlier}}" + strings.Replace(c.Spec,
		"    commands:\n", "    "+strings.Join(keys, "\n    ")+"\n    commands:\n      safe: {run: [safe], timeout: 1m}\n", 1)
	return c
}

func (w *serviceWorld) row() *dcos.Service {
	s, _ := w.store.View().Service(ringID)
	return s
}

func (w *serviceWorld) keptVolumes() (n int) {
	for v := range w.store.View().Volumes() {
		if !v.Dropped {
			n++
		}
	}
	return n
}

func (w *serviceWorld) wantWhy(words string) {
	w.t.Helper()
	if s := w.status(); !strings.Contains(s.Why, words) {
		w.t.Fatalf("the service is %s: %q, want %q in it", s.State, s.Why, words)
	}
}

// report has the agent of an instance report the results of its checks.
func (w *serviceWorld) report(instance int, h dcos.HealthResults, message string) {
	k, _ := w.store.View().Task(w.status().Instances[instance].Task)
	w.seq++
	w.must(state.TaskStatuses{Node: k.Node, Statuses: []dcos.Status{{
		Task: k.ID, Epoch: k.Epoch, Seq: w.seq, State: dcos.TaskRunning, Health: dcos.NewHealth(h), Reason: dcos.ReasonHealth, Message: message,
	}}})
}

func TestNothingIsStoppedUntilTheServiceSaysThatItCanBearIt(t *testing.T) {
	t.Parallel()
	w := newServiceWorld(t, 3)
	w.install(3)
	before := w.tasksOfRing()
	w.failed["safe"] = 1000
	w.do(service.Configure(w.store.View(), ringID, laterRing(3, "two", "may-stop: safe", "settled: cleanup"), nil))
	w.live(w.now + 10*60_000)
	w.wantWhy("the service cannot do without it now: exit code 1")
	if asked := len(w.ran); !slices.Equal(before, w.tasksOfRing()) || asked < 5 || asked > 20 {
		t.Fatalf("tasks %v, then %v; asked %d times", before, w.tasksOfRing(), asked)
	}
	w.failed["safe"], w.ran = 0, nil
	w.live(w.now + 2*60_000)
	w.wantRunning(3)
	if want := []string{"safe@node-0", "safe@node-1", "safe@node-2", "cleanup@node-0"}; !slices.Equal(w.ran, want) || w.most != 1 {
		t.Errorf("ran %v, want %v; %d down at a time", w.ran, want, w.most)
	}
	if got := w.row().Values["founded"]; got != "earlier" {
		t.Errorf("a service of the earlier release was founded %s", got)
	}

	before, w.failed["safe"] = w.tasksOfRing(), 1000
	w.must(state.DrainNode{Node: w.status().Instances[2].Node})
	w.do(service.RestartPod(w.store.View(), ringID, "node-1"))
	w.settleService()
	if after := w.tasksOfRing(); !slices.Equal(before, after) {
		t.Fatalf("a restart or a drain did not ask: %v, then %v", before, after)
	}
	w.do(service.Control(w.store.View(), ringID, service.Force, "restart", "", ""))
	w.settleService()
	if after := w.tasksOfRing(); after[1] == before[1] || after[2] != before[2] {
		t.Errorf("after the restart was forced: %v, then %v", before, after)
	}
	before = w.tasksOfRing()
	w.do(service.Control(w.store.View(), ringID, service.Retry, "restart", "", ""))
	w.settleService()
	if after := w.tasksOfRing(); !slices.Equal(before, after) {
		t.Errorf("the next run of a forced plan did not ask: %v, then %v", before, after)
	}
}

func TestAServiceIsAskedOnTheMachineThatIsToBeEmptied(t *testing.T) {
	t.Parallel()
	for _, remove := range []bool{false, true} {
		w := newServiceWorld(t, 4)
		w.do(service.Install(w.store.View(), laterRing(3, "one", "may-stop: safe"), nil))
		w.settleService()
		was := w.status().Instances[2]
		w.ran = nil
		w.must(state.DrainNode{Node: was.Node, Remove: remove})
		w.live(w.now + 5*60_000)
		if k, ok := w.store.View().Task(was.Task); ok && k.Live() || !slices.Contains(w.ran, "safe@node-2") {
			t.Errorf("remove %v: the instance runs on; commands: %v", remove, w.ran)
		}
	}
}

func TestAHungInstanceIsRestartedAndNoOtherIsStoppedMeanwhile(t *testing.T) {
	t.Parallel()
	w := newServiceWorld(t, 3)
	config := func(word string) dcos.ServiceConfig {
		c := laterRing(3, word, "live: {command: ping, failures: 3}")
		c.Spec = strings.Replace(c.Spec, "10m", "never", 1)
		return c
	}
	w.do(service.Install(w.store.View(), config("one"), nil))
	w.settleService()
	if got := w.row().Values["founded"]; got != "later" {
		t.Errorf("a new service was founded %s", got)
	}
	before := w.tasksOfRing()
	w.report(1, dcos.HealthResults{Seen: 1, Failing: 1, Failures: 1, NotReady: true}, "health check (command) failed: no answer within 20s")
	w.do(service.Configure(w.store.View(), ringID, config("two"), nil))
	w.settleService()
	w.wantWhy("no answer within 20s")
	if after := w.tasksOfRing(); !slices.Equal(before, after) {
		t.Fatalf("after one failure: %v, then %v", before, after)
	}
	w.do(service.Control(w.store.View(), ringID, service.Stop, "update", "", ""))
	w.lose(w.status().Instances[2].Node)
	w.report(1, dcos.HealthResults{Seen: 1, Failing: 1, Failures: 3, NotReady: true}, "")
	w.settleService()
	if after := w.tasksOfRing(); after[0] != before[0] || after[1] == before[1] {
		t.Errorf("while another machine is lost: %v, then %v", before, after)
	}
}

func TestAReadyCheckThatTimesOutIsNamed(t *testing.T) {
	t.Parallel()
	w := newServiceWorld(t, 1)
	w.install(1)
	w.report(0, dcos.HealthResults{NotReady: true}, "not ready (command): no answer within 1m0s")
	w.wantWhy("its ready check (command): no answer within 1m0s")
}

func TestAReplacementKeepsItsRackAndIfAskedItsZone(t *testing.T) {
	t.Parallel()
	for key, stays := range map[string]bool{`files: {/rack: '{{ fact "rack" }}'}`: false, "keep-zone: true": true} {
		w := newServiceWorld(t, 4) // only zone-0 has two machines
		w.install(3)
		w.do(service.Configure(w.store.View(), ringID, laterRing(3, "one", key), nil))
		w.settleService()
		all := w.status().Instances
		lost := all[slices.IndexFunc(all, func(i service.InstanceStatus) bool { return i.Node == nodeID(1) })]
		w.lose(lost.Node)
		w.live(w.now + 15*60_000)
		if stays {
			w.wantWhy("it waits for a machine")
			w.must(state.PutNode{Node: node(4, 8)})
			w.settleService()
		}
		w.wantRunning(3)
		if got := w.row().Racks[lost.Name]; got != "zone-1" {
			t.Errorf("%s: the replacement has the rack %q", key, got)
		}
	}
}

func TestAReleaseOfALaterLevelIsRefusedUntilTheUpgradeIsFinished(t *testing.T) {
	t.Parallel()
	w := newServiceWorld(t, 0)
	w.store, w.core, w.index = state.New(), scheduler.New(), 0
	w.must(state.InitCluster{Info: dcos.ClusterInfo{ID: "5ee70a5c-0000-4000-8000-000000000001", Name: "test", Level: 3}})
	w.addNodes(4, 8)
	later := laterRing(3, "one")
	if _, err := service.Install(w.store.View(), later, nil); !errors.Is(err, dcos.ErrConflict) || !service.TooNew(w.store.View(), later.Spec) {
		t.Errorf("install: %v", err)
	}
	w.install(3)
	w.do(service.ReplacePod(w.store.View(), ringID, "node-1"))
	w.settleService()
	w.wantRunning(3)
	if _, err := service.Configure(w.store.View(), ringID, later, nil); err == nil || !strings.Contains(err.Error(), "dcos upgrade finish") {
		t.Errorf("update: %v", err)
	}
}

func TestTheOnlyCopyOfDataIsNotReplaced(t *testing.T) {
	t.Parallel()
	w := newServiceWorld(t, 2)
	w.install(1)
	only := w.status().Instances[0]
	w.must(state.DrainNode{Node: only.Node, Remove: true})
	w.settleService()
	if now := w.status().Instances[0]; now.Task != only.Task {
		t.Fatalf("its machine is to leave, and it starts empty as %s", now.Task)
	}
	w.report(0, dcos.HealthResults{NotReady: true}, "")
	if _, err := service.ReplacePod(w.store.View(), ringID, "node-0"); err == nil || !strings.Contains(err.Error(), "data would be lost") {
		t.Errorf("the replacement of an instance that is only down: %v", err)
	}
}

func TestVolumesStayIfPeersMayLackTheirData(t *testing.T) {
	t.Parallel()
	w := newServiceWorld(t, 5)
	w.install(3)
	all := w.status().Instances
	w.lose(all[1].Node)
	w.lose(all[2].Node)
	w.live(w.now + 20*60_000)
	w.wantWhy("is not replaced by itself, because only 1 of its 2 peers")
	w.do(service.ReplacePod(w.store.View(), ringID, "node-1"))
	w.live(w.now + 20*60_000)
	w.wantRunning(3)
	if n := w.keptVolumes(); n != 4 {
		t.Errorf("%d volumes, want those of the instances and the former one of node-1", n)
	}
	if _, err := service.Control(w.store.View(), ringID, service.Retry, "replace", "", ""); !errors.Is(err, dcos.ErrConflict) {
		t.Errorf("a replacement that has ended is done again: %v", err)
	}

	v := w.store.View()
	for r := range v.ReservationsOf(all[1].App) {
		for vol := range v.VolumesOf(r.ID) {
			if vol.Task == "" {
				w.must(state.DropVolume{ID: vol.ID})
			}
		}
	}
	w.must(state.PutNode{Node: node(5, 8)})
	w.do(service.ReplacePod(w.store.View(), ringID, "node-1"))
	w.live(w.now + 20*60_000)
	w.wantRunning(3)
	if n := w.keptVolumes(); n != 3 {
		t.Errorf("%d volumes after a replacement with working peers, want 3", n)
	}
}

func TestAnOldPlanDoesNotGoOnWithAnUpdateThatWasStopped(t *testing.T) {
	t.Parallel()
	w := newServiceWorld(t, 3)
	w.install(3)
	w.failed["leave"] = 1000
	w.do(service.Configure(w.store.View(), ringID, ringConfig(2, "one"), nil))
	w.settleService()
	w.do(service.Control(w.store.View(), ringID, service.Stop, "update", "", ""))
	if _, err := service.Control(w.store.View(), ringID, service.Retry, "deploy", "node", "node-1"); !errors.Is(err, dcos.ErrConflict) {
		t.Errorf("a step of the first plan is done again: %v", err)
	}
}

func TestAnInstanceThatCouldNotHandItsDataOverKeepsItsVolume(t *testing.T) {
	t.Parallel()
	w := newServiceWorld(t, 3)
	w.install(3)
	w.failed["leave"] = 1000
	w.do(service.Configure(w.store.View(), ringID, ringConfig(2, "one"), nil))
	w.live(w.now + 10*60_000)
	w.do(service.Control(w.store.View(), ringID, service.Skip, "update", "remove-node-2", "node-2:[leave]"))
	w.settleService()
	w.wantRunning(2)
	if n := w.keptVolumes(); n != 3 {
		t.Errorf("%d volumes are left of 3", n)
	}
	w.do(service.Control(w.store.View(), ringID, service.Retry, "deploy", "", ""))
	w.settleService()
	w.wantRunning(2)
}

func TestAShutdownStopsAnInstanceAheadOfItsClientsOnlyIfOthersTakeOver(t *testing.T) {
	t.Parallel()
	for instances, want := range map[int]bool{1: true, 3: false} {
		w := newServiceWorld(t, 3)
		w.install(instances)
		first := w.status().Instances[0]
		w.must(state.SetShutdown{Node: first.Node, Boot: "boot", On: true})
		w.settleService()
		k, ok := w.store.View().Task(first.Task)
		if runs := ok && k.Live() && k.Goal == dcos.GoalRun; runs != want {
			t.Errorf("one of %d instances still runs: %t", instances, runs)
		}
	}
}

func TestKeptVolumesReturnInTheirRackFromLevel5(t *testing.T) {
	t.Parallel()
	for level, want := range map[uint64]string{4: "other", 5: "zone-0"} {
		w, n := newServiceWorld(t, 0), node(0, 8)
		w.store, w.core, w.index = state.New(), scheduler.New(), 0
		w.must(state.InitCluster{Info: dcos.ClusterInfo{ID: "5ee70a5c-0000-4000-8000-000000000001", Name: "test", Level: level}})
		install := func() {
			w.must(state.PutNode{Node: n})
			w.do(service.Install(w.store.View(), laterRing(1, "one", `files: {/rack: '{{ fact "rack" }}'}`), nil))
			w.settleService()
			w.wantRunning(1)
		}
		install()
		w.do(service.Uninstall(w.store.View(), ringID, true))
		w.live(w.now + 60_000)
		n.Zone = "other"
		if install(); w.row().Racks["node-0"] != want {
			t.Errorf("level %d: %v, want %s", level, w.row().Racks, want)
		}
	}
}

func TestANewHomeAvoidsTheKeptVolumesOfLaterInstances(t *testing.T) {
	t.Parallel()
	w := newServiceWorld(t, 3)
	w.install(3)
	first, _ := w.store.View().Task(w.status().Instances[0].Task)
	w.do(service.Uninstall(w.store.View(), ringID, true))
	w.live(w.now + 60_000)
	w.must(state.DropVolume{ID: first.Hold.Volumes[0]}) // its node is then the last choice
	w.install(3)
	if k, _ := w.store.View().Task(w.status().Instances[0].Task); k.Node != first.Node {
		t.Errorf("node-0 shares %s", k.Node)
	}
}

func TestANewHomeWaitsRatherThanTakeTheNodeOfAReturningInstance(t *testing.T) {
	t.Parallel()
	for count, want := range map[int]int{1: 1, 2: 0} { // with one instance, node-1 does not return
		w := newServiceWorld(t, 2)
		w.install(2)
		first, _ := w.store.View().Task(w.status().Instances[0].Task)
		w.do(service.Uninstall(w.store.View(), ringID, true))
		w.settleService()
		w.must(state.DropVolume{ID: first.Hold.Volumes[0]})
		w.lose(first.Node)
		w.do(service.Install(w.store.View(), ringConfig(count, "one"), nil))
		w.settleService()
		if got := w.count(ringID+"/node-0", dcos.TaskRunning); got != want {
			t.Errorf("with %d instances, node-0 has %d running tasks, want %d", count, got, want)
		}
	}
}

func TestAnOrderForAnEarlierInstallationIsRefused(t *testing.T) {
	t.Parallel()
	w := newServiceWorld(t, 1)
	w.install(1)
	stale, err := service.Uninstall(w.store.View(), ringID, false)
	w.do(stale, err)
	w.settleService()
	w.install(1) // it reaches the same revision
	if w.apply(stale).Err() == nil {
		t.Error("the new service is uninstalled")
	}
}

func TestAnInstanceDoesNotReturnToTheMachineOfASibling(t *testing.T) {
	t.Parallel()
	w := newServiceWorld(t, 2)
	w.install(2)
	first, _ := w.store.View().Task(w.status().Instances[0].Task)
	second, _ := w.store.View().Task(w.status().Instances[1].Task)
	kept := second.Hold.Volumes[0]
	refused := func(_ state.Command, err error) {
		t.Helper()
		if !errors.Is(err, dcos.ErrConflict) || !strings.Contains(err.Error(), string(kept)) {
			t.Fatalf("got %v, want a refusal that names %s", err, kept)
		}
	}
	w.do(service.Uninstall(w.store.View(), ringID, true))
	w.settleService()
	w.must(state.DropVolume{ID: first.Hold.Volumes[0]})
	w.lose(first.Node)
	w.install(1) // on the only node that is left

	refused(service.Configure(w.store.View(), ringID, ringConfig(2, "one"), nil))
	w.do(service.Configure(w.store.View(), ringID, ringConfig(1, "two"), nil))
	w.do(service.Uninstall(w.store.View(), ringID, true))
	w.settleService()
	refused(service.Install(w.store.View(), ringConfig(2, "one"), nil))

	if _, err := w.store.View().Movable(kept); err != nil {
		t.Errorf("the refusal advises a move, but: %v", err)
	}
	w.must(state.DropVolume{ID: kept})
	w.do(service.Install(w.store.View(), ringConfig(2, "one"), nil))
}
