package dispatch

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestThreeMissingBeatsSuspectSixClose(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.open(1, hello("n"))
	r.wantNode("n", dcos.NodeActive)
	r.later(5900 * time.Millisecond)
	r.wantNode("n", dcos.NodeActive)
	r.later(200 * time.Millisecond)
	r.wantNode("n", dcos.NodeSuspect)
	r.beat(1)
	r.wantNode("n", dcos.NodeActive)
	r.clear()
	r.later(11900 * time.Millisecond)
	if len(effects[CloseSession](r)) != 0 {
		t.Fatal("closed before six beats were missing")
	}
	r.later(200 * time.Millisecond)
	if len(effects[CloseSession](r)) != 1 || len(effects[Probe](r)) != 1 {
		t.Errorf("effects %v, want the session closed and the machine probed", r.out)
	}
}

func TestBeatsStretchWithTheNumberOfSessions(t *testing.T) {
	t.Parallel()
	c := New()
	for n, want := range map[int]time.Duration{0: 2 * time.Second, 500: 2 * time.Second, 2750: 6 * time.Second, 5000: 10 * time.Second, 9000: 10 * time.Second} {
		clear(c.sessions)
		for i := range n {
			c.sessions[uint64(i)] = nil
		}
		if got := c.every(); got != want {
			t.Errorf("with %d sessions beats come every %s, want %s", n, got, want)
		}
	}
}

func TestMachineThatAnswersGetsAMinuteOneThatDoesNotIsLost(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		own     Probed
		members []bool // their answers; missing ones never answer
		lost    bool
	}{
		"alive":                            {Probed{Alive: true}, nil, false},
		"alive to a member":                {Probed{}, []bool{false, true}, false},
		"silent to everyone":               {Probed{}, []bool{false, false}, true},
		"silent, a member does not answer": {Probed{}, []bool{false}, true},
		"silent, no member answers":        {Probed{}, nil, true},
		"own probe inconclusive":           {Probed{Unknown: true}, []bool{false, false}, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRig(t)
			for i, id := range []string{"m1", "m2", "n"} {
				r.open(uint64(i+1), hello(id))
			}
			ids := r.place("n", 1)
			r.clear()
			r.step(Closed{Sess: 3, Ending: EndingClosed})
			r.wantNode("n", dcos.NodeSuspect)
			probes := effects[Probe](r)
			if len(probes) != 1 || probes[0].Addr != "n:7445" || len(sent[wire.ProbeAsk](r, 1)) != 1 || len(sent[wire.ProbeAsk](r, 2)) != 1 {
				t.Fatalf("effects %v, want a probe and a request to each of two agents", r.out)
			}
			tt.own.ID = probes[0].ID
			for i, alive := range tt.members {
				r.step(Got{Sess: uint64(i + 1), Msg: wire.ProbeAnswer{ID: tt.own.ID, Alive: alive}})
			}
			r.step(tt.own)
			for range 20 { // beats go on
				r.later(time.Second)
				r.beat(1)
				r.beat(2)
				for _, p := range effects[Probe](r)[1:] {
					r.step(Probed{ID: p.ID, Alive: !tt.own.Unknown, Unknown: tt.own.Unknown})
				}
			}
			want := map[bool]dcos.NodeState{true: dcos.NodeLost, false: dcos.NodeSuspect}[tt.lost]
			r.wantNode("n", want)
			if tt.lost {
				r.wantTask(ids[0], dcos.TaskLost)
				return
			}
			r.wantTask(ids[0], dcos.TaskPlaced)
			for range 41 {
				r.later(time.Second)
				r.beat(1)
				r.beat(2)
			}
			r.wantNode("n", dcos.NodeLost)
		})
	}
}

func TestMachineThatDiesWhileItsAgentIsAwayIsLostBeforeTheMinute(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.open(1, hello("n"))
	r.clear()
	r.step(Closed{Sess: 1})
	r.step(Probed{ID: effects[Probe](r)[0].ID, Alive: true})
	r.clear()
	r.later(probeInterval + time.Second)
	r.step(Probed{ID: effects[Probe](r)[0].ID})
	r.wantNode("n", dcos.NodeLost)
}

func TestClonedDiskIsRefusedAndARebootIsNot(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.open(1, hello("n"))
	ids := r.place("n", 2)
	r.report(1, r.status(ids[0], 1, dcos.TaskStaging))
	r.later(time.Second)
	other := hello("n")
	other.Node.Boot = "b2"
	r.clear()
	r.open(2, other)
	if refused := sent[wire.Refused](r, 2); len(refused) != 1 || !strings.Contains(refused[0].Why, "cloned") {
		t.Fatalf("effects %v, want a refusal that names the cloned disk", r.out)
	}
	r.wantTask(ids[0], dcos.TaskStaging)
	r.step(Closed{Sess: 1})
	r.open(3, other)
	if len(sent[wire.Welcome](r, 3)) != 1 {
		t.Fatalf("effects %v, want a welcome after the first session ended", r.out)
	}
	r.wantTask(ids[0], dcos.TaskLost)
	r.wantTask(ids[1], dcos.TaskLost)
	if a := sent[wire.Assign](r, 3); len(a) != 1 || !a[0].Full || len(a[0].Keep) != 0 {
		t.Errorf("assigned %+v, want a full and empty set", a)
	}
}

func TestSameBootTakesItsSessionOver(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.open(1, hello("n"))
	r.clear()
	r.open(2, hello("n"))
	if c := effects[CloseSession](r); len(c) != 1 || c[0].Sess != 1 || len(sent[wire.Welcome](r, 2)) != 1 {
		t.Errorf("effects %v, want the older session closed and a welcome", r.out)
	}
	if len(effects[Propose](r)) != 0 {
		t.Error("a node whose row is correct is proposed again")
	}
	r.step(Closed{Sess: 1})
	r.wantNode("n", dcos.NodeActive)
}

// The network delayed a hello from before the agent got a task in a later
// session.
func TestLateHelloLosesNothing(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.open(2, hello("n"))
	ids := r.place("n", 1)
	r.report(2, r.status(ids[0], 1, dcos.TaskRunning))
	r.later(time.Second)
	r.open(1, hello("n"))
	r.later(time.Second)
	r.step(Closed{Sess: 1})
	r.open(3, hello("n", r.ref(ids[0])))
	r.beat(3)
	r.wantTask(ids[0], dcos.TaskRunning)
}

func TestHelloThatCameLateClosesNoNewerSession(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	at := func(conn uint64) wire.Hello {
		h := hello("n")
		h.Conn = conn
		return h
	}
	r.open(1, at(8))
	r.clear()
	r.open(2, at(7))
	if c := effects[CloseSession](r); len(c) != 1 || c[0].Sess != 2 {
		t.Errorf("closed %v, want the delayed connection", c)
	}
	r.clear()
	r.open(3, at(9))
	if c := effects[CloseSession](r); len(c) != 1 || c[0].Sess != 1 {
		t.Errorf("closed %v, want the older connection", c)
	}
}

func TestNewLeaderWaitsForAgentsBeforeItJudges(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.open(1, hello("n1"))
	r.open(2, hello("n2"))
	r.step(NotLeading{Leader: "m2:7444"})
	if m := sent[wire.Redirect](r, 1); len(m) != 1 || m[0].Leader != "m2:7444" {
		t.Fatalf("effects %v, want the agents redirected", r.out)
	}
	r.core = New()
	r.lead(2)
	r.clear()
	r.later(10 * time.Second)
	r.open(3, hello("n1"))
	r.later(4 * time.Second)
	r.beat(3)
	if len(effects[Probe](r)) != 0 {
		t.Fatal("a node was probed before 15 s had passed")
	}
	r.later(2 * time.Second)
	p := effects[Probe](r)
	if len(p) != 1 || p[0].Addr != "n2:7445" {
		t.Fatalf("probes %v, want one of n2", p)
	}
}

func TestStaleLeaderSendsAgentsAway(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	h := hello("n")
	h.Term = 2
	r.open(1, h)
	if len(sent[wire.Redirect](r, 1)) != 1 || len(effects[Propose](r)) != 0 {
		t.Errorf("effects %v, want a redirect of an agent that has seen a newer leader", r.out)
	}
}

func TestWhatALostCheckpointForgotIsLostWhatIsOnItsWayIsSentAgain(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.open(1, hello("n"))
	ids := r.place("n", 3)
	r.report(1, r.status(ids[0], 1, dcos.TaskRunning), r.status(ids[1], 2, dcos.TaskRunning))
	r.later(time.Second)
	r.clear()
	r.open(2, hello("n", r.ref(ids[0])))
	a := sent[wire.Assign](r, 2)
	if len(a) != 1 || len(a[0].Run) != 1 || a[0].Run[0].Task != ids[2] || len(a[0].Keep) != 3 {
		t.Errorf("assigned %+v, want all three tasks in Keep and the launch of the third", a)
	}
	r.beat(2)
	r.wantTask(ids[0], dcos.TaskRunning)
	r.wantTask(ids[1], dcos.TaskLost)
	r.wantTask(ids[2], dcos.TaskPlaced)
}

func TestAssignmentsAreDeltasAndTheirHashesFollow(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.open(1, hello("n"))
	ids := r.place("n", 150)
	r.apply(state.StopTasks{Tasks: ids[:1]})
	r.report(1, r.status(ids[1], 1, dcos.TaskRunning), r.status(ids[1], 2, dcos.TaskFinished))
	r.later(time.Second)
	told := make(map[dcos.TaskID]dcos.Epoch)
	seq, runs := uint64(0), 0
	for _, m := range sent[wire.Assign](r, 1) {
		if m.Seq <= seq {
			t.Fatalf("assignment %d after %d", m.Seq, seq)
		}
		seq = m.Seq
		if m.Full {
			clear(told)
		}
		for _, k := range m.Keep {
			told[k.ID] = k.Epoch
		}
		for _, l := range m.Run {
			told[l.Task] = l.Epoch
			runs++
		}
		for _, s := range m.Stop {
			delete(told, s.ID)
		}
		if len(m.Run) > assignRun {
			t.Errorf("%d launches in one message", len(m.Run))
		}
		var refs []wire.TaskRef
		for id, epoch := range told {
			refs = append(refs, wire.TaskRef{ID: id, Epoch: epoch})
		}
		if m.Hash != wire.SetHash(refs) {
			t.Errorf("assignment %d: hash %x, the set after it has %x", m.Seq, m.Hash, wire.SetHash(refs))
		}
	}
	if runs != 150 || len(told) != 148 {
		t.Errorf("%d launches sent and %d tasks told, want 150 and 148", runs, len(told))
	}
}

func TestWrongHashBringsTheWholeSetAgain(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.open(1, hello("n"))
	ids := r.place("n", 1)
	last := sent[wire.Assign](r, 1)[1]
	r.clear()
	r.step(Got{Sess: 1, Msg: wire.Beat{Term: 1, Seq: last.Seq, Hash: last.Hash}})
	r.step(Got{Sess: 1, Msg: wire.Beat{Term: 1, Seq: last.Seq - 1}}) // before the last assignment arrived
	if a := sent[wire.Assign](r, 1); len(a) != 0 {
		t.Fatalf("assigned %+v although the hashes match", a)
	}
	for range 3 {
		r.step(Got{Sess: 1, Msg: wire.Beat{Term: 1, Seq: last.Seq, Hash: 1}})
	}
	a := sent[wire.Assign](r, 1)
	if len(a) != 1 || !a[0].Full || len(a[0].Run) != 1 || a[0].Run[0].Task != ids[0] {
		t.Errorf("assigned %+v, want everything once", a)
	}
	r.later(4 * time.Second)
	r.beat(1)
	r.later(2 * time.Second)
	r.clear()
	r.step(Got{Sess: 1, Msg: wire.Beat{Term: 1, Seq: 1}}) // the assignment was lost
	if a := sent[wire.Assign](r, 1); len(a) != 1 || !a[0].Full {
		t.Errorf("assigned %+v, want everything", a)
	}
}

func TestStatusesAreAcknowledgedWhenTheyAreInTheState(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.open(1, hello("n"))
	ids := r.place("n", 2)
	r.hold = true
	r.clear()
	r.report(1, r.status(ids[0], 1, dcos.TaskStaging), r.status(ids[0], 2, dcos.TaskRunning), r.status(ids[0], 3, dcos.TaskFinished))
	if len(r.held) != 0 {
		t.Fatal("proposed without waiting for more statuses")
	}
	r.later(flushEvery)
	want := []Propose{{ID: r.held[0].ID, Commands: []state.Command{state.TaskStatuses{Node: "n", Statuses: []dcos.Status{
		r.status(ids[0], 2, dcos.TaskRunning), r.status(ids[0], 3, dcos.TaskFinished),
	}}}}}
	if diff := cmp.Diff(want, r.held); diff != "" {
		t.Fatalf("proposed (-want +got)\n%s", diff)
	}
	r.report(1, r.status(ids[1], 4, dcos.TaskRunning))
	r.later(time.Second)
	if len(r.held) != 1 {
		t.Fatal("two batches of one node are in flight")
	}
	r.fail(dcos.ErrUnknown)
	if len(sent[wire.Ack](r, 1)) != 0 {
		t.Fatal("acknowledged although the outcome is unknown")
	}
	r.later(retryAfter)
	r.settle()
	if diff := cmp.Diff([]wire.Ack{{Seqs: []uint64{1, 2, 3, 4}}}, sent[wire.Ack](r, 1)); diff != "" {
		t.Errorf("acknowledged (-want +got)\n%s", diff)
	}
	r.wantTask(ids[0], dcos.TaskFinished)
	r.clear()
	r.report(1, r.status(ids[0], 5, dcos.TaskRunning)) // stale
	r.later(flushEvery)
	r.settle()
	if diff := cmp.Diff([]wire.Ack{{Seqs: []uint64{5}}}, sent[wire.Ack](r, 1)); diff != "" {
		t.Errorf("acknowledged stale status (-want +got)\n%s", diff)
	}
}

// The agent forgets a task once its end is acknowledged, but the master's view
// may show the end later.
func TestATaskThatEndedIsNotStartedAgainByAViewFromBefore(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.open(1, hello("n"))
	ids := r.place("n", 2)
	r.hold = true
	r.report(1, r.status(ids[0], 1, dcos.TaskRunning), r.status(ids[0], 2, dcos.TaskFinished))
	r.later(flushEvery)
	res, commit := r.commit(r.held[0].Commands...)
	r.step(Done{ID: r.held[0].ID, Result: res})
	if len(sent[wire.Ack](r, 1)) != 1 {
		t.Fatal("not acknowledged")
	}
	r.open(2, hello("n"))
	r.changed(commit)
	r.open(3, hello("n"))
	for _, sess := range []uint64{2, 3} {
		var got []dcos.TaskID
		for _, m := range sent[wire.Assign](r, sess) {
			for _, l := range m.Run {
				got = append(got, l.Task)
			}
		}
		if !slices.Equal(got, ids[1:]) {
			t.Errorf("session %d: %v are launched, want %v", sess, got, ids[1:])
		}
	}
}

// The state refuses a proposal with fields that masters of the first release
// cannot read, together with the statuses of all other nodes in it.
func TestStatusesGoThroughWhileMastersAreUpgraded(t *testing.T) {
	t.Parallel()
	r := newRigAt(t, 1)
	r.open(1, hello("n"))
	st := r.status(r.place("n", 1)[0], 1, dcos.TaskRunning)
	st.Health, st.IP = dcos.NewHealth(dcos.HealthResults{Seen: 1}), "10.0.0.2"
	st.Digests, st.Containers = []string{"sha256:" + strings.Repeat("a", 64)}, []dcos.ContainerState{{}}
	r.report(1, st)
	r.later(flushEvery)
	r.wantTask(st.Task, dcos.TaskRunning)
}

// An agent whose tasks change their health all the time must not fill the log.
func TestEndlessUpdatesAreLimitedAndDelayNoEndOfATask(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.open(1, hello("n"))
	ids := r.place("n", 2)
	r.report(1, r.status(ids[0], 1, dcos.TaskRunning), r.status(ids[1], 2, dcos.TaskRunning))
	r.later(flushEvery)
	r.settle()
	seq := uint64(2)
	flap := func(d time.Duration) int {
		r.clear()
		for range d / flushEvery {
			for range 5 {
				seq++
				st := r.status(ids[0], seq, dcos.TaskRunning)
				st.Health = dcos.NewHealth(dcos.HealthResults{Seen: 1, Failing: uint8(seq % 2)})
				r.report(1, st)
			}
			r.later(flushEvery)
			r.settle()
		}
		written := 0
		for _, m := range sent[wire.Ack](r, 1) {
			written += len(m.Seqs)
		}
		return written
	}
	flap(time.Minute)
	if got, most := flap(time.Minute), int(time.Minute/updateEvery); got > most || got == 0 {
		t.Errorf("%d statuses were written in a minute, want 1 to %d", got, most)
	}
	seq++
	r.report(1, r.status(ids[1], seq, dcos.TaskFailed))
	r.later(flushEvery)
	r.settle()
	r.wantTask(ids[1], dcos.TaskFailed)
}

func TestStatusesThatWaitAreBounded(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.open(1, hello("n"))
	ids := r.place("n", 1)
	r.hold = true
	for i := range uint64(3 * maxPending) {
		r.report(1, r.status(ids[0], i+1, dcos.TaskRunning))
	}
	r.later(time.Second)
	n := r.core.nodes["n"]
	if len(n.pending) != maxPending || len(r.held) != 1 || len(r.held[0].Commands[0].(state.TaskStatuses).Statuses) > batchNode {
		t.Errorf("%d statuses are pending and %d proposals are in flight", len(n.pending), len(r.held))
	}
}

// A malicious agent can send statuses as large as the protocol allows. If a
// proposal grew too large, it would be refused together with the statuses of
// other nodes.
func TestLongStatusesDoNotMakeAProposalThatIsRefused(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	for i := range uint64(4) {
		r.open(i+1, hello(fmt.Sprint("lies", i)))
	}
	r.hold = true
	for i := range uint64(4) {
		all := make([]dcos.Status, batchNode)
		for k := range all {
			all[k] = dcos.Status{
				Task: dcos.TaskID(fmt.Sprint("none", k)), Epoch: 1, Seq: uint64(k + 1), State: dcos.TaskRunning,
				IP: strings.Repeat("1", 2048), Digests: slices.Repeat([]string{strings.Repeat("d", 2048)}, dcos.MaxContainers),
				Containers: make([]dcos.ContainerState, dcos.MaxContainers),
			}
		}
		r.report(i+1, all...)
	}
	r.later(flushEvery)
	for _, p := range r.held {
		if _, err := state.EncodeProposal(state.Proposal{Commands: p.Commands}); err != nil {
			t.Error(err)
		}
	}
}

func TestSessionsAreBounded(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	for i := range uint64(maxSessions) {
		r.core.sessions[1000+i] = nil
	}
	r.open(1, hello("n"))
	if len(sent[wire.Refused](r, 1)) != 1 || len(effects[CloseSession](r)) != 1 {
		t.Errorf("effects %v, want a refusal", r.out)
	}
}

func TestStatusesOfManyNodesShareProposals(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	for i := range 40 {
		r.open(uint64(i+1), hello(fmt.Sprint("n", i)))
		ids := r.place(fmt.Sprint("n", i), 1)
		defer func() { r.wantTask(ids[0], dcos.TaskRunning) }()
	}
	r.hold = true
	for i := range 40 {
		r.report(uint64(i+1), r.status(r.ids[i], 1, dcos.TaskRunning))
	}
	r.later(flushEvery)
	if len(r.held) != 1 || len(r.held[0].Commands) != 40 {
		t.Fatalf("%d proposals for 40 nodes", len(r.held))
	}
	r.settle()
}

func TestTaskStoppedBeforeItWasAssignedIsNamedToItsAgent(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.open(1, hello("n"))
	r.step(Closed{Sess: 1})
	// The task is placed and stopped before the core sees it.
	node, _ := r.store.View().Node("n")
	r.commit(state.SetNodeState{Node: "n", Boot: node.Boot, State: dcos.NodeActive})
	r.commit(state.AddTasks{App: "/a", Version: r.ver, Count: 1})
	ids := []dcos.TaskID{slices.Collect(r.store.View().TasksOf("/a"))[0].ID}
	r.commit(state.Place{Items: []state.Placement{{Task: ids[0], Node: "n"}}})
	r.commit(state.StopTasks{Tasks: ids})
	r.step(Changed{View: r.store.View(), Reset: true})
	r.clear()
	r.open(2, hello("n"))
	a := sent[wire.Assign](r, 2)
	if len(a) != 1 || len(a[0].Stop) != 1 || a[0].Stop[0].ID != ids[0] || a[0].Stop[0].State != dcos.TaskPlaced || len(a[0].Keep) != 0 {
		t.Errorf("assigned %+v, want the task in Stop", a)
	}
}

func TestRefusedProposalsAreTriedAgainUntilTheRowIsRight(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.hold = true
	r.open(1, hello("n"))
	for range 5 {
		r.fail(dcos.ErrUnavailable)
		if len(r.held) != 0 {
			t.Fatal("proposed again immediately")
		}
		r.later(retryAfter)
	}
	r.settle()
	r.wantNode("n", dcos.NodeActive)
	if len(sent[wire.Welcome](r, 1)) != 1 {
		t.Error("no welcome")
	}
	r.step(Closed{Sess: 1})
	r.fail(dcos.ErrUnknown)
	r.later(retryAfter)
	r.settle()
	r.wantNode("n", dcos.NodeSuspect)
}

func TestNodeThatTheStateCanNeverTakeIsRefusedOnce(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.hold = true
	r.open(1, hello("n"))
	r.fail(fmt.Errorf("%w: the proposal is too large", dcos.ErrInvalid))
	if len(sent[wire.Refused](r, 1)) != 1 || len(effects[CloseSession](r)) != 1 {
		t.Fatalf("effects %v, want a refusal", r.out)
	}
	r.later(10 * time.Second)
	if len(r.held) != 0 || len(r.core.nodes) != 0 {
		t.Errorf("%d proposals and %d nodes remain", len(r.held), len(r.core.nodes))
	}
}

func TestRefusedNodeIsNotWelcomedForItsForgottenTasks(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.open(1, hello("n"))
	ids := r.place("n", 1)
	r.report(1, r.status(ids[0], 1, dcos.TaskRunning))
	r.later(time.Second)
	bad := hello("n") // without its task
	bad.Node.Total.CPUs = -1
	r.clear()
	r.open(2, bad)
	if len(sent[wire.Welcome](r, 2)) != 0 || len(sent[wire.Refused](r, 2)) != 1 {
		t.Errorf("effects %v, want a refusal", r.out)
	}
}

func TestRefusedHelloKeepsNoOtherWaiting(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.open(1, hello("n"))
	r.wantNode("n", dcos.NodeActive)
	bad := hello("n")
	bad.Node.Total.CPUs = -1
	r.open(2, bad)
	if len(sent[wire.Refused](r, 2)) != 1 {
		t.Fatalf("effects %v, want a refusal", r.out)
	}
	r.wantNode("n", dcos.NodeSuspect) // it has no session
	r.open(3, hello("n"))
	if len(sent[wire.Welcome](r, 3)) != 1 {
		t.Fatalf("effects %v, want a welcome", r.out)
	}
	r.wantNode("n", dcos.NodeActive)
}

func TestAgentWithTooManyAttributesIsRefused(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	h := hello("n")
	h.Node.Attributes = map[string]string{}
	for i := range 200 {
		h.Node.Attributes[fmt.Sprint("a", i)] = strings.Repeat("x", 400)
	}
	r.open(1, h)
	if refused := sent[wire.Refused](r, 1); len(refused) != 1 || !strings.Contains(refused[0].Why, "attributes") {
		t.Fatalf("effects %v, want a refusal that names the attributes", r.out)
	}
}

func TestCommandThatChangesNothingIsNotWaitedForLong(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.open(1, hello("n"))
	r.hold = true
	r.step(Closed{Sess: 1})
	// Another command already made the change: the proposal of this core changes
	// nothing, so no commit follows.
	r.apply(state.SetNodeState{Node: "n", Boot: "b1", State: dcos.NodeSuspect, Why: "x"})
	r.settle()
	r.hold = false
	r.open(2, hello("n"))
	r.later(recheck)
	if len(sent[wire.Welcome](r, 2)) != 1 {
		t.Fatalf("effects %v, want a welcome", r.out)
	}
	r.wantNode("n", dcos.NodeActive)
}

// An agent may return before its machine was judged.
func TestAnAgentThatComesAndGoesLeavesNoProbesBehind(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	for sess := range uint64(20) {
		r.open(sess+1, hello("n1"))
		r.step(Closed{Sess: sess + 1, Ending: EndingBroken})
	}
	r.open(21, hello("n1"))
	if n := len(r.core.probes); n != 0 {
		t.Errorf("the core remembers %d rounds of probes of a node that has a session", n)
	}
}

func TestNodesThatAreLostAreForgotten(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.open(1, hello("n"))
	r.step(Closed{Sess: 1})
	for _, p := range effects[Probe](r) {
		r.step(Probed{ID: p.ID})
	}
	r.wantNode("n", dcos.NodeLost)
	r.later(10 * time.Second)
	if len(r.core.nodes) != 0 || len(r.core.sessions) != 0 || len(r.core.probes) != 0 || len(r.core.proposals) != 0 || len(r.core.open) != 0 {
		t.Errorf("the core still remembers: %+v", r.core)
	}
}

func TestNodeThatWasRemovedIsNotLookedForAnyMore(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.open(1, hello("n1"))
	r.open(2, hello("n2"))
	r.step(Closed{Sess: 1, Ending: EndingClosed})
	for _, p := range effects[Probe](r) {
		r.step(Probed{ID: p.ID, Alive: true})
	}
	r.wantNode("n1", dcos.NodeSuspect)
	probes := func() (n int) {
		for _, p := range effects[Probe](r) {
			if p.Addr == "n1:7445" {
				n++
			}
		}
		return n
	}
	before := probes()
	r.apply(state.RemoveNode{Node: "n1"})
	r.later(probeInterval + 2*time.Second)
	if n := probes(); n != before {
		t.Errorf("it was probed %d more times", n-before)
	}
}

// Masters of an earlier level would give the named ports to any task.
func TestNamedPortsAreStoredFromLevelThreeOn(t *testing.T) {
	t.Parallel()
	r := newRigAt(t, 2)
	h := hello("n")
	h.Node.Total.Ports, h.Node.Named = resource.PortSet(31000), resource.PortSet(9042)
	r.open(1, h)
	want := func(ports, named resource.Ranges) {
		t.Helper()
		r.later(time.Second)
		if n, ok := r.store.View().Node("n"); !ok || !slices.Equal(n.Total.Ports, ports) || !slices.Equal(n.Named, named) {
			t.Errorf("the node is %+v", n)
		}
	}
	want(resource.PortSet(31000), nil)
	r.apply(state.RaiseLevel{Level: 3})
	want(resource.PortSet(9042, 31000), resource.PortSet(9042))
}

// Masters of an earlier level would refuse the node. Earlier agents never say it.
func TestAFirewallIsStoredFromLevelFiveOn(t *testing.T) {
	t.Parallel()
	r := newRigAt(t, 4)
	h := hello("n")
	h.Node.Firewall = dcos.DropsAll
	r.open(1, h)
	want := func(firewalled dcos.Firewall) {
		t.Helper()
		r.later(time.Second)
		if n, ok := r.store.View().Node("n"); !ok || n.State != dcos.NodeActive || n.Firewall != firewalled {
			t.Errorf("the node is %+v", n)
		}
	}
	want(dcos.DropsNothing)
	r.apply(state.RaiseLevel{Level: 5})
	want(dcos.DropsAll)
	for _, firewalled := range []dcos.Firewall{dcos.DropsNothing, dcos.DropsNames} {
		r.step(Got{Sess: 1, Msg: wire.Beat{Firewall: firewalled}})
		want(firewalled)
	}
}
