package dispatch

import (
	"fmt"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// fencedRig is a rig whose app is fenced.
func fencedRig(t *testing.T, change func(*dcos.App)) *rig {
	r := newRig(t)
	a := dcos.App{
		ID: "/a", Cmd: "true", Instances: 1, Need: resource.Set{CPUs: 1}, Fence: dcos.FenceLease,
		Backoff: dcos.Backoff{InitialMillis: 1, FactorMilli: 1000, MaxMillis: 1}, Upgrade: dcos.Upgrade{MinHealth: 1, MaxOver: 1},
	}
	if change != nil {
		change(&a)
	}
	r.ver = r.apply(state.PutApp{App: a, Force: true}).Items[0].Version
	return r
}

// silence ends the session of a node whose machine does not answer.
func (r *rig) silence(sess uint64) {
	r.t.Helper()
	r.clear()
	r.step(Closed{Sess: sess, Ending: EndingSilent})
	r.step(Probed{ID: effects[Probe](r)[0].ID})
	r.later(probeWait)
}

func (r *rig) state(id dcos.TaskID) dcos.TaskState {
	k, _ := r.store.View().Task(id)
	return k.State
}

func TestLeaseIsGrantedOnlyAfterAMajorityConfirmsTheLeaderOfTheBeat(t *testing.T) {
	t.Parallel()
	r := fencedRig(t, nil)
	r.open(1, hello("n1"))
	r.clear()
	r.step(Got{Sess: 1, Msg: wire.Beat{N: 1}})
	if len(effects[Confirm](r)) != 0 {
		t.Error("a beat of a node without fenced tasks starts a round")
	}
	r.place("n1", 1)
	r.clear()
	r.step(Got{Sess: 1, Msg: wire.Beat{N: 2}})
	asked := effects[Confirm](r)
	if len(asked) != 1 || asked[0].Term != 1 {
		t.Fatalf("got %+v, want one round for term 1", asked)
	}
	r.step(Got{Sess: 1, Msg: wire.Beat{N: 3}}) // arrives during the round
	for _, a := range sent[wire.BeatAck](r, 1) {
		if a.Lease != 0 {
			t.Errorf("beat %d got a lease before the round ended", a.N)
		}
	}
	r.step(Confirmed{ID: asked[0].ID + 1, OK: true})
	r.step(Confirmed{ID: asked[0].ID, OK: true})
	acks := sent[wire.BeatAck](r, 1)
	if last := acks[len(acks)-1]; last.Lease != 2 {
		t.Errorf("granted %+v, want the lease of beat 2, since beat 3 arrived during the round", last)
	}
	next := effects[Confirm](r)
	if len(next) != 2 {
		t.Fatalf("%d rounds, want a second one for beat 3", len(next))
	}
	r.clear()
	r.step(Confirmed{ID: next[1].ID})
	if acks := sent[wire.BeatAck](r, 1); len(acks) != 0 {
		t.Errorf("granted %+v though another master leads", acks)
	}
	r.step(NotLeading{})
	r.step(Confirmed{ID: next[1].ID, OK: true})
	if acks := sent[wire.BeatAck](r, 1); len(acks) != 0 {
		t.Errorf("a master that does not lead granted %+v", acks)
	}
}

func TestFencedTaskIsGivenUpWhenItsLeaseHasEndedForCertain(t *testing.T) {
	t.Parallel()
	r := fencedRig(t, nil)
	r.open(1, hello("n1"))
	id := r.place("n1", 1)[0]
	r.later(4 * time.Second)
	r.beat(1)
	contact := r.now
	r.later(3 * time.Second)
	r.silence(1)
	r.wantNode("n1", dcos.NodeLost)
	for r.now.Before(contact.Add(dcos.LeaseFor + dcos.LeaseMargin - 100*time.Millisecond)) {
		if got := r.state(id); got.Terminal() {
			t.Fatalf("%v after the last contact the task is already %s", r.now.Sub(contact), got)
		}
		r.later(100 * time.Millisecond)
	}
	r.later(200 * time.Millisecond)
	if got := r.state(id); got != dcos.TaskLost {
		t.Errorf("the task is %s, want it lost", got)
	}
	r.later(2 * disabledRecheck)
	if len(r.core.nodes) != 0 {
		t.Errorf("the core still remembers %d nodes", len(r.core.nodes))
	}
}

// The previous leader may have extended the lease until the new one took over.
func TestNewLeaderCountsTheLeaseFromItsOwnBegin(t *testing.T) {
	t.Parallel()
	r := fencedRig(t, nil)
	r.open(1, hello("n1"))
	id := r.place("n1", 1)[0]
	r.silence(1)
	r.later(50 * time.Second)
	r.lead(2)
	r.later(dcos.LeaseFor + dcos.LeaseMargin - 200*time.Millisecond)
	if got := r.state(id); got.Terminal() {
		t.Fatalf("the task is %s before the end of a lease that the previous leader may have granted", got)
	}
	r.later(time.Second)
	if got := r.state(id); got != dcos.TaskLost {
		t.Errorf("the task is %s", got)
	}
}

func TestNodeThatComesBackKeepsItsFencedTask(t *testing.T) {
	t.Parallel()
	r := fencedRig(t, nil)
	r.open(1, hello("n1"))
	id := r.place("n1", 1)[0]
	r.report(1, r.status(id, 1, dcos.TaskRunning))
	r.later(time.Second)
	r.silence(1)
	r.later(30 * time.Second)
	h := hello("n1")
	h.Tasks = []wire.TaskRef{r.ref(id)}
	r.open(2, h)
	for range 60 {
		r.beat(2)
		r.later(2 * time.Second)
	}
	if k, _ := r.store.View().Task(id); k.State != dcos.TaskRunning || k.Unreachable != 0 {
		t.Errorf("the task is %s, unreachable since %s", k.State, k.Unreachable)
	}
}

func TestFencedTaskOfADisabledStrategyWaitsUntilItIsToStop(t *testing.T) {
	t.Parallel()
	r := fencedRig(t, func(a *dcos.App) { a.Unreachable.Disabled = true })
	r.open(1, hello("n1"))
	id := r.place("n1", 1)[0]
	r.silence(1)
	r.later(5 * time.Minute)
	if got := r.state(id); got.Terminal() {
		t.Fatalf("the task is %s, want it to stay unreachable", got)
	}
	r.apply(state.StopTasks{Tasks: []dcos.TaskID{id}, Final: true})
	r.later(2 * time.Second)
	if got := r.state(id); got != dcos.TaskLost {
		t.Errorf("the task is %s, want it lost: it must stop and its lease has ended", got)
	}
}

func TestRemovedMachineIsToldAndItsSessionEnds(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.open(1, hello("n1"))
	r.clear()
	r.apply(state.DrainNode{Node: "n1", Remove: true})
	r.apply(state.RetireNode{Node: "n1"})
	if m := sent[wire.Refused](r, 1); len(m) != 1 || !m[0].Removed {
		t.Errorf("the agent was told %+v, want that its node was removed", m)
	}
	if len(effects[CloseSession](r)) != 1 || len(r.core.sessions) != 0 || len(r.core.nodes) != 0 {
		t.Errorf("the core still remembers %d sessions and %d nodes", len(r.core.sessions), len(r.core.nodes))
	}
	r.clear()
	r.step(Closed{Sess: 1, Ending: EndingClosed})
	r.open(2, hello("n1"))
	if m := sent[wire.Refused](r, 2); len(m) != 1 || !m[0].Removed {
		t.Errorf("a new session was told %+v, want that its node was removed", m)
	}
	r.later(2 * time.Minute)
	if _, ok := r.store.View().RemovedNode("n1"); !ok || len(r.core.nodes) != 0 {
		t.Error("the removed node is probed, or registered again")
	}
	r.apply(state.ReadmitNode{Node: "n1"})
	r.open(3, hello("n1"))
	r.wantNode("n1", dcos.NodeActive)
}

// With 5,000 agents that reconnect to a new leader within its grace period, no
// node is judged, no healthy task is touched and nothing is proposed.
func TestFiveThousandAgentsMoveToANewLeaderWithoutHarm(t *testing.T) {
	t.Parallel()
	const agents = 5000
	r := newRig(t)
	var cmds []state.Command
	for i := range agents {
		n := testNode(fmt.Sprintf("n%04d", i))
		cmds = append(cmds, state.PutNode{Node: n})
	}
	for len(cmds) > 0 {
		r.commit(cmds[:500]...)
		cmds = cmds[500:]
	}
	r.commit(state.AddTasks{App: "/a", Version: r.ver, Count: agents})
	var items []state.Placement
	i := 0
	for k := range r.store.View().TasksOf("/a") {
		items = append(items, state.Placement{Task: k.ID, Node: dcos.NodeID(fmt.Sprintf("n%04d", i))})
		i++
	}
	r.commit(state.Place{Items: items})
	r.lead(2)
	r.clear()
	index := r.index
	for i := range agents {
		id := fmt.Sprintf("n%04d", i)
		h := hello(id)
		for k := range r.store.View().TasksOn(dcos.NodeID(id)) {
			h.Tasks = append(h.Tasks, wire.TaskRef{ID: k.ID, Epoch: k.Epoch, State: dcos.TaskRunning, Version: k.Version})
		}
		r.open(uint64(i+1), h)
		if i%1000 == 999 { // they beat every 2 s, as told at first
			r.now = r.now.Add(2 * time.Second)
			for s := range i + 1 {
				k := r.core.sessions[uint64(s+1)]
				r.step(Got{Sess: k.id, Msg: wire.Beat{Term: 2, Seq: k.seq, Hash: k.hash}})
			}
			r.step(Fired{})
		}
	}
	if r.index != index {
		t.Errorf("%d entries were written for agents whose rows are correct", r.index-index)
	}
	welcomes, runs, stops := 0, 0, 0
	var last time.Duration
	for _, e := range r.out {
		s, ok := e.(Send)
		if !ok {
			continue
		}
		switch m := s.Msg.(type) {
		case wire.Welcome:
			welcomes++
		case wire.BeatAck:
			last = time.Duration(m.BeatMillis) * time.Millisecond
		case wire.Assign:
			runs += len(m.Run)
			stops += len(m.Stop)
		}
	}
	if welcomes != agents || runs != 0 || stops != 0 || last != maxBeat {
		t.Errorf("%d agents welcomed, %d tasks sent again, %d tasks stopped, beats every %v", welcomes, runs, stops, last)
	}
	r.clear()
	r.step(Fired{})
	r.now = r.now.Add(leaderGrace)
	r.step(Fired{})
	if n := len(effects[Probe](r)); n != 0 {
		t.Errorf("%d machines are probed, want none", n)
	}
}

func TestNodeThatComesAndGoesDoesNotFillTheLog(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.open(1, hello("n1"))
	r.later(time.Second)
	index := r.index
	for sess := uint64(1); sess < 60; sess++ { // for a minute
		r.step(Closed{Sess: sess, Ending: EndingClosed})
		r.later(500 * time.Millisecond)
		r.open(sess+1, hello("n1"))
		r.later(500 * time.Millisecond)
	}
	if wrote := r.index - index; wrote > 14 {
		t.Errorf("%d entries were written, want at most two every %v", wrote, suspectEvery)
	}
	r.step(Closed{Sess: 60, Ending: EndingClosed})
	r.later(suspectEvery)
	r.wantNode("n1", dcos.NodeSuspect)
}
