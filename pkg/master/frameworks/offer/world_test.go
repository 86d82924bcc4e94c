package offer_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sort"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/frameworks/offer"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// The delays of the world.
const (
	commitTime = 3 * time.Millisecond
	debounce   = 2 * time.Millisecond
)

// world is a real store, offer core and scheduler core in virtual time, with frameworks that
// tests script or drive, and agents whose tasks end after a while.
type world struct {
	t      testing.TB
	rng    *rand.Rand
	store  *state.Store
	core   *offer.Core
	now    dcos.Time
	index  dcos.Index
	seq    uint64
	events []event // by time
	wake   dcos.Time

	scheduler *scheduler.Core
	changes   []state.Change // since its last turn
	turnAt    dcos.Time

	frameworks map[dcos.FrameworkID]*framework
	lifetime   time.Duration // of tasks, on average; 0 means for ever
}

type event struct {
	at dcos.Time
	do func()
}

func newWorld(t testing.TB, nodes int, cpus int64) *world {
	w := &world{
		t: t, rng: rand.New(rand.NewPCG(1, 2)), store: state.New(), now: 1_700_000_000_000, scheduler: scheduler.New(),
		core: offer.New(offer.Options{Prefix: "m", Region: "home"}), frameworks: map[dcos.FrameworkID]*framework{},
	}
	w.must(state.InitCluster{Info: dcos.ClusterInfo{ID: "5ee70a5c-0000-4000-8000-000000000001", Name: "test", Level: state.Level}})
	for i := range nodes {
		w.must(state.PutNode{Node: node(i, cpus)})
	}
	return w
}

func nodeID(i int) dcos.NodeID { return dcos.NodeID(fmt.Sprintf("n-%016x", i+1)) }

func node(i int, cpus int64) dcos.Node {
	total := size(cpus)
	total.Ports = resource.Ranges{{First: 31000, Last: 32000}}
	return dcos.Node{
		ID: nodeID(i), Hostname: fmt.Sprint("h", i), Addr: "127.0.0.1:7445", IP: "127.0.0.1", Boot: "boot",
		Isolation: dcos.IsolationContainer, Total: total,
	}
}

// size returns CPUs with 1 GiB of memory and of disk each.
func size(cpus int64) resource.Set {
	return resource.Set{CPUs: resource.Whole(cpus), Mem: resource.Whole(1024 * cpus), Disk: resource.Whole(1024 * cpus)}
}

func (w *world) view() state.View { return w.store.View() }

func (w *world) apply(cmds ...state.Command) state.Result {
	w.t.Helper()
	w.index++
	p, err := state.EncodeProposal(state.Proposal{ID: dcos.ProposalID{Proposer: 1, Seq: uint64(w.index)}, Commands: cmds})
	if err != nil {
		w.t.Fatal(err)
	}
	commit, results, err := w.store.Apply(w.index, state.EncodeEntry(w.now, p))
	if err != nil {
		w.t.Fatal(err)
	}
	w.core.Absorb(w.view(), commit.Changes)
	w.changes = append(w.changes, commit.Changes...)
	w.wakeScheduler(debounce)
	for _, ch := range commit.Changes {
		before, _ := ch.Old.(*dcos.Task)
		if k, ok := ch.New.(*dcos.Task); ok && k.Live() && (before == nil || !before.Live()) && w.lifetime > 0 {
			w.after(w.lifetime/2+time.Duration(w.rng.Int64N(int64(w.lifetime))), func() { w.finish(k) })
		}
	}
	return results[0]
}

func (w *world) must(cmds ...state.Command) {
	w.t.Helper()
	if err := w.apply(cmds...).Err(); err != nil {
		w.t.Fatalf("%+v: %v", cmds, err)
	}
}

// finish ends a task, and acknowledges that for its framework.
func (w *world) finish(k *dcos.Task) {
	of := w.view().FrameworkOf(k)
	w.must(state.TaskStatuses{Node: k.Node, Statuses: []dcos.Status{{Task: k.ID, Epoch: k.Epoch, Seq: 1, State: dcos.TaskFinished}}})
	if of == nil {
		return
	}
	if task, ok := w.view().FrameworkTask(of.ID, of.Tasks[0]); ok {
		for _, u := range task.Updates {
			w.must(state.Acknowledge{Framework: of.ID, Tasks: []state.Ack{{ID: task.ID, Update: u.ID}}})
		}
	}
}

func (w *world) after(d time.Duration, do func()) {
	at := w.now.Add(d)
	w.events = slices.Insert(w.events, sort.Search(len(w.events), func(i int) bool { return w.events[i].at > at }), event{at, do})
}

// pass lets time pass. The offer core has a turn after each event.
func (w *world) pass(d time.Duration) {
	w.t.Helper()
	end := w.now.Add(d)
	for spins := 0; ; spins++ {
		w.turn()
		at := end + 1
		if len(w.events) > 0 {
			at = w.events[0].at
		}
		if w.wake != 0 {
			at = min(at, max(w.wake, w.now))
		}
		switch {
		case at > end:
			w.now = end
			return
		case at > w.now:
			w.now, spins = at, 0
		case spins > 100_000:
			w.t.Fatal("the core never comes to rest")
		}
		if len(w.events) > 0 && w.events[0].at <= w.now {
			e := w.events[0]
			w.events = w.events[1:]
			e.do()
		}
	}
}

func (w *world) turn() {
	r := w.core.Turn(w.now)
	w.wake = r.Wake
	for _, news := range r.News {
		w.frameworks[news.Framework].hear(news)
	}
	if r.Room != nil {
		w.scheduler.Leave(r.Room)
		w.wakeScheduler(debounce)
	}
}

func (w *world) wakeScheduler(d time.Duration) {
	at := w.now.Add(d)
	if w.turnAt != 0 && w.turnAt <= at {
		return
	}
	w.turnAt = at
	w.after(d, func() {
		if w.turnAt == at {
			w.turnAt = 0
			w.schedule()
		}
	})
}

// schedule does what the scheduler's shell does.
func (w *world) schedule() {
	cmds, wake := w.scheduler.Turn(w.now, w.view(), w.changes)
	w.changes = nil
	answer := func() {
		if d, ok := w.scheduler.Demand(w.view()); ok {
			w.core.Want(w.now, d)
		}
	}
	if len(cmds) > 0 {
		w.after(commitTime, func() {
			w.scheduler.Done(w.now, w.apply(cmds...), nil)
			answer()
		})
		return
	}
	if answer(); wake != 0 {
		w.wakeScheduler(max(0, wake.Sub(w.now)))
	}
}

// queue starts a run of many tasks with one CPU each.
func (w *world) queue(role dcos.RoleID, tasks uint32) {
	w.seq++
	work := dcos.Work{Task: dcos.App{ID: "/chore", Cmd: "chore", Need: size(1), Role: role}, Array: &dcos.Array{Last: tasks - 1}}
	w.must(state.StartRun{ID: dcos.NewRunID(w.now, fmt.Sprint(w.seq)), Work: &work})
}

// cpus returns what a role consumes.
func (w *world) cpus(role dcos.RoleID) float64 {
	open, reserved := w.view().Consumed(role)
	return open.Plus(reserved).CPUs.Float()
}

// framework is a scheduler. Without answer it leaves its offers to the test.
type framework struct {
	w    *world
	info offer.Framework
	// answer is called for each offer after a delay.
	answer func(*framework, *offer.Offer)
	delay  time.Duration

	offers    []*offer.Offer // since the test last asked
	rescinded []offer.ID
	inverse   []*offer.Inverse
	withdrawn []offer.ID // inverse offers
	launched  int
	lost      int // tasks
	faults    []error
}

func (w *world) connect(name string, role dcos.RoleID, change ...func(*framework)) *framework {
	f := &framework{w: w, info: offer.Framework{ID: dcos.FrameworkID(name), Roles: []dcos.RoleID{role}}, delay: 5 * time.Millisecond}
	for _, c := range change {
		c(f)
	}
	w.frameworks[f.info.ID] = f
	w.must(state.SubscribeFramework{Framework: dcos.Framework{ID: f.info.ID, Name: name, Roles: f.info.Roles, Capabilities: f.info.Capabilities, Session: 1}})
	w.core.Connect(w.now, f.info)
	return f
}

func (f *framework) hear(news offer.News) {
	f.rescinded = append(f.rescinded, news.Rescinded...)
	f.inverse, f.withdrawn = append(f.inverse, news.Inverse...), append(f.withdrawn, news.RescindedInverse...)
	f.offers = append(f.offers, news.Offers...)
	for _, o := range news.Offers {
		if f.answer != nil {
			f.w.after(f.delay, func() { f.answer(f, o) })
		}
	}
}

// greedy fills every offer with tasks of some size, after a delay.
func greedy(cpus int64, delay time.Duration) func(*framework) {
	return func(f *framework) {
		f.delay = delay
		f.answer = func(f *framework, o *offer.Offer) {
			n := 0
			for size(cpus * int64(n+1)).FitsIn(sum(o)) {
				n++
			}
			f.launch(n, cpus, offer.Unspecified, o)
		}
	}
}

// idle declines every offer.
func idle(f *framework) {
	f.answer = func(f *framework, o *offer.Offer) { f.decline(offer.Unspecified, o) }
}

func sum(offers ...*offer.Offer) (all resource.Set) {
	for _, o := range offers {
		all = all.Plus(dcos.SumPortions(o.Resources))
	}
	return all
}

func ids(offers []*offer.Offer) (out []offer.ID) {
	for _, o := range offers {
		out = append(out, o.ID)
	}
	return out
}

func (f *framework) decline(refusal offer.Refusal, offers ...*offer.Offer) {
	f.w.core.Decline(f.w.now, f.info.ID, ids(offers), refusal)
}

// launch accepts offers for n tasks of some size.
func (f *framework) launch(n int, cpus int64, refusal offer.Refusal, offers ...*offer.Offer) {
	var ops []state.Operation
	var used []dcos.Portion
	for range n {
		f.w.seq++
		need := []dcos.Portion{{Resources: size(cpus)}}
		used = append(used, need...)
		ops = append(ops, state.Operation{Launch: &state.Launch{
			App:   dcos.App{Cmd: "work", Framework: &dcos.FrameworkOf{Kind: dcos.ExecutorCommand}},
			Tasks: []dcos.FrameworkTask{{ID: fmt.Sprint("t", f.w.seq), Resources: need}},
		}})
	}
	f.accept(ops, used, refusal, offers...)
}

func (f *framework) accept(ops []state.Operation, used []dcos.Portion, refusal offer.Refusal, offers ...*offer.Offer) {
	w := f.w
	o, err := w.core.Claim(w.now, f.info.ID, ids(offers))
	if err != nil {
		f.lost, f.faults = f.lost+len(ops), append(f.faults, err)
		return
	}
	ticket := w.core.Take(w.now, o, used, len(ops), refusal)
	if len(ops) == 0 {
		return
	}
	w.after(commitTime, func() {
		r := w.apply(state.Accept{Framework: f.info.ID, ID: string(o.ID), Node: o.Node.ID, Role: o.Role, Operations: ops})
		lost := 0
		for i := range ops {
			err := r.Items[0].Err
			if errs := r.Items[0].Errs; i < len(errs) {
				err = errs[i]
			}
			if err != nil {
				lost, f.faults = lost+1, append(f.faults, err)
			}
		}
		f.lost, f.launched = f.lost+lost, f.launched+len(ops)-lost
		w.core.Done(ticket, r.Index, lost > 0)
	})
}

// gets lets time pass, and returns the new offers, of which there must be so many.
func (f *framework) gets(n int, within time.Duration) []*offer.Offer {
	f.w.t.Helper()
	f.w.pass(within)
	got := f.offers
	if f.offers = nil; len(got) != n {
		f.w.t.Fatalf("%s got %d offers of %s within %s, want %d; %q", f.info.ID, len(got), sum(got...), within, n, f.why())
	}
	return got
}

func (f *framework) why() []string { return f.w.core.Why(f.w.now, f.info.ID) }
