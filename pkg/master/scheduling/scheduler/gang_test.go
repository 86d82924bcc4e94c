package scheduler_test

import (
	"bytes"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	jobs "github.com/dcos-go/dcos/pkg/master/workloads/job"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
	"github.com/dcos-go/dcos/pkg/traffic"
)

// gang returns work for so many nodes.
func gang(nodes uint32, cpus int64) dcos.Work {
	w := chore("/gang", cpus)
	w.Array, w.Gang = &dcos.Array{Last: nodes - 1}, &dcos.Gang{Apart: true}
	return w
}

func (w *world) members(id dcos.RunID) []*dcos.Task { return w.store.View().GangOf(w.runOf(id).App) }

// expectLive checks how many tasks of a run have a node and are meant to run.
func (w *world) expectLive(id dcos.RunID, want int) {
	all := w.members(id)
	if live := slices.DeleteFunc(slices.Clone(all), func(k *dcos.Task) bool { return !k.Live() || k.Goal != dcos.GoalRun }); len(live) != want {
		w.fatal("%d of the %d tasks of run %s are meant to run, want %d: %s", len(live), len(all), id, want, w.whyRun(id))
	}
}

func (w *world) whyRun(id dcos.RunID) []string {
	why, _ := scheduler.Explain(w.store.View(), w.runOf(id).App, w.now)
	return append(jobs.WhyRun(w.store.View(), w.runOf(id)), why.Summary)
}

// finish ends the live tasks of a run well.
func (w *world) finish(id dcos.RunID) {
	for _, k := range w.members(id) {
		if k.Live() {
			w.report(k, dcos.TaskFinished)
		}
	}
	w.rest()
}

// follow has the agents start and stop tasks, and the scheduler answer.
func (w *world) follow() {
	w.rest()
	w.work()
	w.rest()
}

func TestGangsThatFitOnlyAloneRunOneAfterTheOther(t *testing.T) {
	w := jobWorld(t, 4)
	w.must(state.PutRole{Role: "red"}, state.PutRole{Role: "blue"})
	earlier := w.startWork(chore("/earlier", 4))
	var ids []dcos.RunID
	for _, role := range []dcos.RoleID{"blue", "red"} {
		work := gang(4, 1)
		work.Gang.Apart, work.Task.Role = false, role
		ids = append(ids, w.startWork(work))
	}
	w.finish(earlier)
	w.expectLive(ids[0], 4)
	w.report(w.members(ids[0])[0], dcos.TaskFinished)
	w.rest()
	w.expectLive(ids[0], 3)
	w.expectLive(ids[1], 0)
	w.expectWords(w.whyRun(ids[1]), "its 4 members start together, and there is room for 1")
	w.finish(ids[0])
	w.expectRun(ids[0], dcos.RunSucceeded, "")
	w.expectLive(ids[1], 4)
}

func TestTheStateGivesNoPartOfAGangANode(t *testing.T) {
	w := jobWorld(t, 1)
	id := w.startWork(gang(2, 1))
	first := w.members(id)[0]
	for _, c := range []state.Command{
		state.Place{Items: []state.Placement{{Task: first.ID, Node: nodeID(0), Ports: []uint16{31000}}}},
		state.PlaceGang{Run: id, Attempt: 1, Seats: []state.Seat{{Node: nodeID(0), Ports: []uint16{31000}}}},
		state.PlaceGang{Run: id, Attempt: 1, Seats: []state.Seat{{Node: nodeID(0), Ports: []uint16{31000}}, {Node: nodeID(0), Ports: []uint16{31001}}}},
	} {
		if res := w.apply(c); res.Items[0].Err == nil && res.Items[0].Errs == nil || len(w.placedTasks()) > 0 || !w.runOf(id).Queued() {
			t.Errorf("%+v gives %+v, and places %d tasks", c, res, len(w.placedTasks()))
		}
	}
}

func TestAGangTakesTheSmallestZoneThatHoldsIt(t *testing.T) {
	w := newWorld(t)
	w.addNodes(8, 2) // three nodes in the first two zones, and two in the last
	for _, want := range []struct {
		nodes uint32
		zone  string
	}{{2, "zone-2"}, {3, "zone-0"}, {3, "zone-1"}} {
		work := gang(want.nodes, 2)
		work.Gang.Within = "@zone"
		id := w.startWork(work)
		w.expectLive(id, int(want.nodes))
		for _, k := range w.members(id) {
			if n, _ := w.store.View().Node(k.Node); n.Zone != want.zone {
				t.Errorf("a member of %d is in %s, want %s", want.nodes, n.Zone, want.zone)
			}
		}
	}
}

func TestAGangFailsAndStartsAgainAsAWhole(t *testing.T) {
	w := newWorld(t)
	w.addNodes(3, 1)
	work := gang(3, 1)
	work.Retry, work.MaxRetries = true, 1
	id := w.startWork(work)
	for attempt := range uint32(2) {
		w.follow()
		all := w.members(id)
		if w.expectLive(id, 3); all[0].Attempt != attempt+1 {
			t.Fatalf("attempt %d, want %d", all[0].Attempt, attempt+1)
		}
		w.report(all[2], dcos.TaskFinished)
		w.report(all[1], dcos.TaskFailed)
		w.expectLive(id, 0)
		if w.pass(time.Minute); w.members(id)[0].Attempt != attempt+1 {
			t.Fatal("the next attempt has begun before all members had ended")
		}
		w.follow()
		w.pass(time.Minute)
	}
	w.expectRun(id, dcos.RunFailed, "member 1 failed in attempt 2")
}

func TestALedGangEndsWithItsFirstMember(t *testing.T) {
	w := newWorld(t)
	w.addNodes(3, 1)
	work := gang(3, 1)
	work.Gang.Led = true
	id := w.startWork(work)
	w.follow()
	w.report(w.members(id)[0], dcos.TaskFinished)
	w.follow()
	w.expectRun(id, dcos.RunSucceeded, "")
}

func TestAGangGivesWayAsAWholeAndUsesNoRetry(t *testing.T) {
	w := newWorld(t)
	w.addNodes(2, 1)
	work := gang(2, 1)
	work.Task.Priority, work.TimeoutSeconds = dcos.PriorityLow, 600
	id := w.startWork(work)
	w.follow()
	urgent := w.startWork(chore("/urgent", 1))
	w.pass(time.Second)
	w.expectLive(id, 0)
	w.report(w.members(id)[1], dcos.TaskFailed) // it has missed the other
	w.follow()
	w.expectLive(urgent, 1)
	w.pass(time.Hour) // its timeout stands still
	w.expectLive(id, 0)
	w.finish(urgent)
	w.expectLive(id, 2)
	w.finish(id)
	w.expectRun(id, dcos.RunSucceeded, "")
}

func TestAGangDisplacesForAllItsMembersOrForNone(t *testing.T) {
	w := newWorld(t)
	w.addNodes(5, 1) // zone-0 and zone-1 have two nodes each
	w.define("/stays", 1, `,"priority":"high","constraints":[["hostname","IS","host-0"]]`)
	w.define("/low", 2, `,"priority":"low","constraints":[["hostname","LIKE","host-[34]"]]`)
	w.settle()
	large := w.startWork(gang(5, 1))
	if w.pass(time.Minute); w.count("/low", dcos.TaskRunning) != 2 || slices.ContainsFunc(w.tasks("/low"), state.Vacating) {
		t.Fatal("tasks have given way to a gang that cannot start")
	}
	w.must(state.StopRun{ID: large})
	work := gang(2, 1)
	work.Gang.Within = "@zone"
	id := w.startWork(work)
	w.pass(time.Minute)
	if claims := len(slices.Collect(w.store.View().AllAwaiting())); claims != 2 {
		t.Fatalf("%d members have a claim, want 2", claims)
	}
	w.expectLive(id, 0)
	w.follow()
	w.expectLive(id, 2)
	if left := w.count("/low", dcos.TaskRunning); left != 1 {
		t.Errorf("%d instances of the app stay, want 1", left)
	}
}

func TestAGangWaitsWithinItsQuota(t *testing.T) {
	w := newWorld(t)
	w.addNodes(3, 1)
	w.must(state.PutRole{Role: "lab"}, state.PutQuota{Role: "lab", Quota: dcos.Quota{Limit: resource.Limit{CPUs: new(resource.Whole(2))}}})
	work := gang(3, 1)
	work.Task.Role = "lab"
	id := w.startWork(work)
	w.expectLive(id, 0)
	w.expectWords(w.whyRun(id), "its role may have only 2 more")
	if wanted := scheduler.Waiting(w.store.View(), w.now); len(wanted) > 0 {
		t.Errorf("machines would be rented for %+v", wanted)
	}
}

func TestASuspendedRunHoldsNothingAndGoesOnWhereItWas(t *testing.T) {
	w := jobWorld(t, 2)
	work := chore("/array", 1)
	work.Array, work.TimeoutSeconds = &dcos.Array{First: 1, Last: 5, Parallel: 3}, 600
	id := w.startWork(work)
	w.follow()
	w.report(w.members(id)[0], dcos.TaskFinished)
	w.follow()
	if err := w.apply(state.SuspendRun{ID: id}).Err(); !errors.Is(err, dcos.ErrConflict) {
		t.Fatalf("a run without retries is suspended with %v", err)
	}
	w.expectLive(id, 2)
	w.must(state.SuspendRun{ID: id, Restart: true})
	w.follow()
	w.core = scheduler.New()
	if w.pass(time.Hour); len(w.placedTasks()) > 0 || len(scheduler.Waiting(w.store.View(), w.now)) > 0 {
		t.Fatal("a suspended run has tasks, or has machines rented")
	}
	w.expectWords(w.whyRun(id), "it is suspended")
	younger := w.startWork(chore("/younger", 2))
	youngest := w.startWork(chore("/youngest", 1))
	w.must(state.ResumeRun{ID: id})
	w.rest()
	w.finish(younger)
	w.expectLive(youngest, 0)
	for range 3 {
		w.endTasks(dcos.TaskFinished)
	}
	if w.expectRun(id, dcos.RunSucceeded, ""); w.runOf(id).Succeeded != 5 {
		t.Errorf("the run ends as %+v", w.runOf(id))
	}
}

func TestATimeoutCountsTheTimeBeforeASuspension(t *testing.T) {
	w := jobWorld(t, 1)
	work := chore("/run", 1)
	work.Retry, work.TimeoutSeconds = true, 600
	id := w.startWork(work)
	w.pass(400 * time.Second)
	w.must(state.SuspendRun{ID: id})
	w.follow()
	w.pass(time.Hour)
	w.must(state.ResumeRun{ID: id})
	w.pass(199 * time.Second)
	w.expectLive(id, 1)
	w.pass(2 * time.Second)
	w.follow()
	w.expectRun(id, dcos.RunFailed, "timeout")
}

func TestARunFailsThatMissesItsDeadlineToStart(t *testing.T) {
	w := jobWorld(t, 1)
	work := chore("/run", 1)
	work.StartSeconds = 90
	first, second := w.startWork(work), w.startWork(work)
	w.pass(89 * time.Second)
	w.expectRun(second, dcos.RunQueued, "")
	w.pass(2 * time.Second)
	w.expectRun(first, dcos.RunActive, "")
	w.expectRun(second, dcos.RunFailed, "starting deadline of 1m30s")
}

func TestPoolsRentForAWholeGangOrNotAtAll(t *testing.T) {
	for name, c := range map[string]struct {
		own, most int
		within    string
		want      string
	}{
		"a machine for each member":       {0, 20, "", "p/small@a p/small@a p/small@a"},
		"own machines first":              {2, 20, "", "p/small@a"},
		"the pool is too small":           {0, 2, "", ""},
		"own machines are in other zones": {2, 20, "@zone", "p/small@a p/small@a p/small@a"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.addNodes(c.own, 2)
			w.addPool("p", func(p *dcos.Pool) { p.Max, p.Zones = uint32(c.most), []string{"a"} })
			work := gang(3, 1)
			work.Gang.Within = c.within
			id := w.startWork(work)
			if w.wantRent(c.want); c.want != "" {
				w.arrive()
				w.expectLive(id, 3)
			}
		})
	}
}

func TestTheFirstMachinesOfAGangAreKeptUntilTheLastHasCome(t *testing.T) {
	w := newWorld(t)
	w.addPool("p", func(p *dcos.Pool) { p.Max = 2 })
	id := w.startWork(gang(2, 2))
	w.wantRent("p/small p/small")
	small := w.startWork(chore("/small", 1))
	w.arrive()
	w.expectLive(id, 2)
	w.expectLive(small, 0)
}

func TestRunsOfLevel4GetTheQueueOfLevel5AfterTheUpgrade(t *testing.T) {
	w := worldAt(t, 4)
	earlier := w.startWork(chore("/run", 1))
	w.pass(time.Hour)
	w.finish(earlier)
	id := w.startWork(chore("/run", 1))
	for _, c := range []state.Command{state.SuspendRun{ID: id, Restart: true}, state.StartRun{ID: dcos.NewRunID(w.now, "gang"), Work: new(gang(2, 1))}} {
		if err := w.store.View().CheckLevel(c); !errors.Is(err, dcos.ErrConflict) {
			t.Errorf("level 4 answers %T with %v", c, err)
		}
	}
	if cpus, _, _ := w.store.View().PastUse(dcos.DefaultRole); cpus != 0 {
		t.Errorf("level 4 stores a past use of %s CPUs", cpus)
	}
	w.must(state.RaiseLevel{Level: 5})
	w.pass(time.Hour)
	w.must(state.SuspendRun{ID: id, Restart: true})
	w.follow()
	members := w.startWork(gang(3, 4))
	w.must(state.ResumeRun{ID: id})
	w.rest()

	var snapshot bytes.Buffer
	err := w.store.View().WriteSnapshot(&snapshot)
	if err == nil {
		w.store, err = state.Restore(&snapshot)
	}
	if err != nil {
		t.Fatal(err)
	}
	if cpus, _, _ := w.store.View().PastUse(dcos.DefaultRole); cpus == 0 {
		t.Error("an hour of a CPU has left no past use")
	}
	w.core = scheduler.New()
	w.finish(members)
	w.finish(id)
	w.expectRun(members, dcos.RunSucceeded, "")
	w.expectRun(id, dcos.RunSucceeded, "")
}

func TestTheLabelsOfAJobGiveItsMembersNoRoute(t *testing.T) {
	work := gang(2, 1)
	work.Task.Labels = map[string]string{"HAPROXY_GROUP": "external", "HAPROXY_0_VHOST": "shop.example.com"}
	if routes := traffic.Routes(work.App("train", "run")); len(routes) > 0 {
		t.Errorf("the members are served as %+v", routes)
	}
}

func TestAGangWithRetriesLeavesALostNodeAtOnce(t *testing.T) {
	w := newWorld(t)
	w.addNodes(3, 1)
	work := gang(2, 1)
	work.Retry = true
	id := w.startWork(work)
	w.follow()
	w.must(state.SetNodeState{Node: w.members(id)[1].Node, Boot: "boot", State: dcos.NodeLost})
	w.follow()
	w.pass(2 * time.Second)
	if w.expectLive(id, 2); w.members(id)[0].Attempt != 2 {
		t.Errorf("the members are %+v", w.members(id))
	}
}

func TestAGangSaysThatNoNodeHasWhatItIsToBeWithin(t *testing.T) {
	w, work := jobWorld(t, 1), gang(1, 1)
	work.Gang.Within = "shelf"
	w.expectWords(w.whyRun(w.startWork(work)), "within one shelf, but no node has one")
}
