package sim

import (
	"fmt"
	"io"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"
	"pgregory.net/rapid"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/cluster/consensus"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestMain(m *testing.M) {
	runtime.GOMAXPROCS(1) // as in a hunt: runs are sequential, and most of their memory is short-lived
	debug.SetGCPercent(800)
	goleak.VerifyTestMain(m)
}

// Simulations replace crypto/rand.Reader, so the tests in this package do not
// run in parallel.

func TestSameSeedGivesTheSameTraceByteForByte(t *testing.T) {
	hashes := map[uint64]bool{}
	for _, seed := range []uint64{3, 11} {
		var first, second []string
		a := Seeded(Run{Seed: seed, Length: Least, Trace: func(l string) { first = append(first, l) }})
		b := Seeded(Run{Seed: seed, Length: Least, Trace: func(l string) { second = append(second, l) }})
		if a.Violation != "" {
			t.Fatalf("seed %d: %s", seed, a.Violation)
		}
		for i := range min(len(first), len(second)) {
			if first[i] != second[i] {
				t.Fatalf("seed %d: line %d is %q, then %q", seed, i, first[i], second[i])
			}
		}
		if len(first) != len(second) || a.Hash != b.Hash || a.Events != b.Events {
			t.Fatalf("seed %d: %d lines with hash %x, then %d with %x", seed, len(first), a.Hash, len(second), b.Hash)
		}
		quiet := Seeded(Run{Seed: seed, Length: Least})
		if quiet.Hash != a.Hash {
			t.Fatalf("seed %d: hash %x with a trace, %x without", seed, a.Hash, quiet.Hash)
		}
		hashes[a.Hash] = true
	}
	if len(hashes) != 2 {
		t.Fatal("two seeds have the same trace")
	}
}

func TestItemsAreRunInOrderOfTimeThenOfQueueing(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var q queue
		var want []item
		for i, at := range rapid.SliceOf(rapid.IntRange(0, 20)).Draw(t, "moments") {
			it := item{at: time.Duration(at), seq: uint64(i)}
			q.push(&it)
			want = append(want, it)
			if rapid.IntRange(0, 3).Draw(t, "pop") == 0 {
				got := q.pop()
				k := least(want)
				if got.at != want[k].at || got.seq != want[k].seq {
					t.Fatalf("got %v/%d, want %v/%d", got.at, got.seq, want[k].at, want[k].seq)
				}
				want = slices.Delete(want, k, k+1)
			}
		}
		for len(want) > 0 {
			got := q.pop()
			k := least(want)
			if got.at != want[k].at || got.seq != want[k].seq {
				t.Fatalf("got %v/%d, want %v/%d", got.at, got.seq, want[k].at, want[k].seq)
			}
			want = slices.Delete(want, k, k+1)
		}
	})
}

func TestOverlappingPausesKeepTheOrder(t *testing.T) {
	w := &world{}
	p := process{w: w}
	var got []string
	p.after(5, "", func() { got = append(got, fmt.Sprint("first at ", int(w.now))) })
	p.after(9, "", func() { got = append(got, fmt.Sprint("second at ", int(w.now))) })
	p.after(11, "", func() { got = append(got, fmt.Sprint("third at ", int(w.now))) })
	for _, pause := range [][2]time.Duration{{1, 10}, {6, 8}, {7, 12}} {
		w.at(pause[0], "", 0, func() { p.pause(pause[1]) })
	}
	for len(w.q.heap) > 0 {
		it := w.q.pop()
		w.now = it.at
		w.do(it)
	}
	if want := []string{"first at 12", "second at 12", "third at 12"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func least(items []item) int {
	k := 0
	for i := range items {
		if a, b := items[i], items[k]; a.at < b.at || a.at == b.at && a.seq < b.seq {
			k = i
		}
	}
	return k
}

// caught runs f and returns the violation with which it ends.
func caught(f func()) (text string) {
	defer func() {
		if v, ok := recover().(violation); ok {
			text = v.text
		}
	}()
	f()
	return ""
}

func TestCheckerDetectsEveryViolation(t *testing.T) {
	const app, id = dcos.AppID("/a"), dcos.TaskID("a.instance-1._app.1")
	task := func(s dcos.TaskState, change func(*dcos.Task)) *dcos.Task {
		k := &dcos.Task{ID: id, App: app, Attempt: 1, Goal: dcos.GoalRun, State: s}
		if s > dcos.TaskWaiting {
			k.Node, k.Epoch = "n1", 7
		}
		if change != nil {
			change(k)
		}
		return k
	}
	for _, tt := range []struct {
		name, want string
		do         func(w *world, c *checker)
	}{
		{"two leaders", "term 4 has two leaders, 1 and 2", func(w *world, c *checker) {
			c.leads(w.masters[0], consensus.Lead{Term: 4, Leader: 1})
			c.leads(w.masters[1], consensus.Lead{Term: 4, Leader: 2})
		}},
		{"leader without an acknowledged write", "9 was acknowledged in term 3", func(w *world, c *checker) {
			c.terms[3] = 9
			c.leads(w.masters[0], consensus.Lead{Term: 4, Leader: 1, Ready: true})
		}},
		{"lost write", "has lost t1", func(w *world, c *checker) {
			c.tokens, c.ackedAt["t1"] = []string{"t1"}, 2
			c.leads(w.masters[0], consensus.Lead{Term: 4, Leader: 1, Ready: true})
		}},
		{"answer before apply", "but has applied only 0", func(w *world, c *checker) {
			c.answered(w.masters[0], consensus.Resolved{Result: state.Result{Index: 5}}, false, []byte("mine"))
		}},
		{"answer of another entry", "with index 1, which has another entry", func(w *world, c *checker) {
			c.entries[1].data = []byte("another's")
			c.answered(w.masters[0], consensus.Resolved{Result: state.Result{Index: 1}}, false, []byte("mine"))
		}},
		{"not placed", "has waited for 45s although there are resources for it", func(w *world, c *checker) {
			c.watchVitals()
			v := waitingView(t)
			for range 2 {
				c.placeable(w.masters[0], v)
				w.now += overdue + time.Second
			}
		}},
		{"backward", "goes from TASK_LOST to TASK_RUNNING", func(_ *world, c *checker) {
			c.task(state.Commit{}, task(dcos.TaskLost, nil), task(dcos.TaskRunning, nil))
		}},
		{"moved", "moves from n1 at 7 to n2 at 7", func(_ *world, c *checker) {
			c.task(state.Commit{}, task(dcos.TaskPlaced, nil), task(dcos.TaskPlaced, func(k *dcos.Task) { k.Node = "n2" }))
		}},
		{"epoch of another index", "placed at index 8 with epoch 7", func(_ *world, c *checker) {
			c.task(state.Commit{Index: 8}, task(dcos.TaskWaiting, nil), task(dcos.TaskPlaced, nil))
		}},
		{"running without a process", "was never started", func(_ *world, c *checker) {
			c.task(state.Commit{}, task(dcos.TaskPlaced, nil), task(dcos.TaskRunning, nil))
		}},
		{"ended while it runs", "but its process runs", func(w *world, c *checker) {
			c.procs[seat{"n1", id}] = &proc{on: w.machines[0], epoch: 7, alive: true}
			c.task(state.Commit{View: waitingView(t)}, task(dcos.TaskRunning, nil), task(dcos.TaskFailed, nil))
		}},
		{"wrong exit code", "exited with code 3, its process has exited with code 4", func(w *world, c *checker) {
			c.procs[seat{"n1", id}] = &proc{on: w.machines[0], exit: &dcos.Exit{Code: 4}}
			c.task(state.Commit{View: waitingView(t)}, task(dcos.TaskRunning, nil), task(dcos.TaskFailed, func(k *dcos.Task) { k.Exit = &dcos.Exit{Code: 3} }))
		}},
		{"a sound GPU is blamed", "for a failed GPU", func(w *world, c *checker) {
			c.procs[seat{"n1", id}] = &proc{on: w.machines[0], gpu: resource.Share{Part: 1000}, exit: &dcos.Exit{}}
			c.task(state.Commit{View: waitingView(t)}, task(dcos.TaskRunning, nil), task(dcos.TaskFailed, func(k *dcos.Task) { k.Exit, k.Reason = &dcos.Exit{}, dcos.ReasonGPU }))
		}},
		{"forgotten end", "its agent has lost nothing", func(_ *world, c *checker) {
			c.task(state.Commit{View: waitingView(t)}, task(dcos.TaskRunning, nil), task(dcos.TaskLost, func(k *dcos.Task) { k.Reason = dcos.ReasonReconciliation }))
		}},
		{"removed alive", "is removed while it is TASK_RUNNING", func(_ *world, c *checker) {
			c.task(state.Commit{}, task(dcos.TaskRunning, nil), nil)
		}},
		{"started before the checkpoint", "before the task is in its checkpoint", func(w *world, c *checker) {
			c.started(w.machines[0], id, false, resource.Share{})
		}},
		{"started twice", "which was started on h1 before", func(w *world, c *checker) {
			m := w.machines[0]
			m.durable[id] = true
			c.placed[seat{m.id, id}] = 7
			c.procs[seat{m.id, id}] = &proc{on: w.machines[1], epoch: 7}
			c.started(m, id, false, resource.Share{})
		}},
		{"started elsewhere", "which is not placed there", func(w *world, c *checker) {
			w.machines[0].durable[id] = true
			c.placed[seat{"n1", id}] = 7
			c.started(w.machines[0], id, false, resource.Share{})
		}},
		{"two of one instance", "a.instance-1._app.0 of the same instance runs", func(w *world, c *checker) {
			m := w.machines[0]
			m.durable[id] = true
			c.placed[seat{m.id, id}] = 7
			m.tasks["a.instance-1._app.0"] = &container{alive: true}
			c.started(m, id, false, resource.Share{})
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := threeMasters(t)
			for _, m := range w.masters {
				m.store = state.New()
			}
			if got := caught(func() { tt.do(w, &w.check) }); !strings.Contains(got, tt.want) {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}

// waitingView returns a state with a node and a waiting task.
func waitingView(t testing.TB) state.View {
	t.Helper()
	def, err := app.Parse([]byte(`{"id":"/a","cmd":"sleep 9","cpus":1,"mem":64}`))
	if err != nil {
		t.Fatal(err)
	}
	total := resource.Set{CPUs: resource.Whole(2), Mem: resource.Whole(128), Disk: resource.Whole(128), Ports: resource.NewRanges(resource.Range{First: 31000, Last: 31020})}
	s := state.New()
	data, err := state.EncodeProposal(state.Proposal{Commands: []state.Command{
		state.InitCluster{Info: dcos.ClusterInfo{ID: cluster, Level: state.Level}},
		state.PutNode{Node: dcos.Node{ID: "n1", Boot: "b", Total: total}},
		state.PutApp{App: def},
	}})
	if err != nil {
		t.Fatal(err)
	}
	if _, res, err := s.Apply(1, state.EncodeEntry(dcos.TimeOf(epoch), data)); err != nil || res[0].Err() != nil {
		t.Fatal(err, res)
	}
	cmds, _, _ := app.NewReconciler().Reconcile(s.View(), placement.New(), "/a", dcos.TimeOf(epoch))
	if data, err = state.EncodeProposal(state.Proposal{Commands: cmds}); err != nil {
		t.Fatal(err)
	}
	if _, res, err := s.Apply(2, state.EncodeEntry(dcos.TimeOf(epoch), data)); err != nil || res[0].Err() != nil || s.View().Waiting("/a") == 0 {
		t.Fatal(err, res)
	}
	return s.View()
}

func TestSessionsEndWhenTheirLinkIsCutForLong(t *testing.T) {
	for _, tt := range []struct {
		cut  time.Duration
		open bool
	}{{3 * time.Second, true}, {10 * time.Second, false}} {
		w := threeMasters(t)
		a, m := w.machines[0], w.masters[0]
		m.start()
		a.up, a.life = true, 1
		s := w.net.connect(a, m, 1)
		w.net.sever(a.host, m.host)
		w.after(tt.cut, "heal", 0, func() { w.net.heal(a.host, m.host) })
		for len(w.q.heap) > 0 && w.q.heap[0].at < 20*time.Second {
			it := w.q.pop()
			w.now = it.at
			if strings.HasPrefix(it.what, "kernel") || it.what == "heal" {
				w.do(it)
			}
			if it.what == "silence" {
				s.endAgent()
				s.endMaster()
			}
		}
		if got := s.atAgent && s.atMast; got != tt.open {
			t.Errorf("link cut for %v: open is %v, want %v", tt.cut, got, tt.open)
		}
	}
}

func TestAPanicIsAViolationWithItsSourcePosition(t *testing.T) {
	w := threeMasters(t)
	out := func() (out Outcome) {
		defer w.end(&out, 2)
		w.masters[w.rng.below(1)+len(w.masters)].tick() // index out of range
		return out
	}()
	if !strings.HasPrefix(out.Violation, "panic: ") || len(out.Last) == 0 || !strings.Contains(out.Last[0], "pkg/sim/sim_test.go") {
		t.Errorf("got %q with %q", out.Violation, out.Last)
	}
}

func TestAMachineThatHasJoinedAgainAndNotRunYetDoesNotVote(t *testing.T) {
	w := threeMasters(t)
	m := w.masters[0]
	m.start()
	if !m.votes() {
		t.Fatal("one of the first three does not vote")
	}
	m.end(time.Second)
	if !m.votes() {
		t.Fatal("a master that is down for a moment has lost its vote")
	}
	m.power = false
	w.operator.join(m)
	if m.votes() {
		t.Errorf("master %d has never run, but counts as a voter", m.id)
	}
}

func TestUsersRepeatNothingOnceTheFaultsAreOver(t *testing.T) {
	w := threeMasters(t) // all are down, so that the outcome is unknown
	w.client.putUser(false)
	asked := 0
	for len(w.q.heap) > 0 {
		it := w.q.pop()
		w.now = it.at
		switch it.what {
		case "user tries again":
			w.calm = true // the next attempt is already queued
		case "request":
			asked++
		}
		w.do(it)
	}
	if !w.calm || asked != 1 {
		t.Errorf("%d requests, want 1; a repeat was queued: %v, want true", asked, w.calm)
	}
}

var _ io.Reader = (*jitter)(nil)

// threeMasters returns a world with three masters.
func threeMasters(t testing.TB) *world {
	t.Helper()
	for seed := uint64(1); ; seed++ {
		if w := newWorld(Run{Seed: seed}); len(w.members()) == 3 {
			t.Cleanup(func() {
				for _, m := range w.masters {
					m.readers.End()
				}
			})
			return w
		}
	}
}

func TestARunWhoseFaultsAreNotPossibleGetsOthers(t *testing.T) {
	w := newWorld(Run{Seed: 3, Length: Least})
	w.rules.every, w.rules.faults = time.Second, []fault{{"never possible", func(*world) bool { return false }}}
	var out Outcome
	func() {
		defer w.end(&out, 3)
		w.run()
	}()
	if out.Violation != "" || out.Kinds < LeastKinds {
		t.Errorf("%d kinds of faults, want at least %d; violation: %q", out.Kinds, LeastKinds, out.Violation)
	}
}
