package dispatch

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// rig drives a core by hand against a real state.
type rig struct {
	t     *testing.T
	now   time.Time
	core  *Core
	store *state.Store
	index dcos.Index
	out   []Effect // since the last clear
	hold  bool     // proposals are not answered automatically
	held  []Propose
	ids   []dcos.TaskID
	ver   dcos.Version
}

func newRig(t *testing.T) *rig { return newRigAt(t, state.Level) }

// newRigAt returns a rig whose cluster has the given feature level.
func newRigAt(t *testing.T, level uint64) *rig {
	r := &rig{t: t, now: time.UnixMilli(1767225600000), core: New(), store: state.New()}
	r.apply(state.InitCluster{Info: dcos.ClusterInfo{ID: "c", Name: "c", Level: level}})
	res := r.apply(state.PutApp{App: dcos.App{
		ID: "/a", Cmd: "true", Instances: 1, Need: resource.Set{CPUs: 1},
		Backoff: dcos.Backoff{InitialMillis: 1, FactorMilli: 1000, MaxMillis: 1}, Upgrade: dcos.Upgrade{MinHealth: 1, MaxOver: 1},
	}})
	r.ver = res.Items[0].Version
	r.lead(1)
	return r
}

func (r *rig) lead(term dcos.Term) {
	r.step(Lead{Term: term, View: r.store.View()})
}

// apply commits commands, which must all succeed, and tells the core.
func (r *rig) apply(cmds ...state.Command) state.Result {
	r.t.Helper()
	res, commit := r.commit(cmds...)
	for _, item := range res.Items {
		if err := errors.Join(append(item.Errs, item.Err)...); err != nil {
			r.t.Fatalf("apply: %v", err)
		}
	}
	r.changed(commit)
	return res
}

// changed tells the core about a commit, as the feed does, unless it changed
// nothing.
func (r *rig) changed(commit state.Commit) {
	r.t.Helper()
	if len(commit.Changes) > 0 {
		r.step(Changed{View: commit.View, Changes: commit.Changes})
	}
}

func (r *rig) commit(cmds ...state.Command) (state.Result, state.Commit) {
	r.t.Helper()
	b, err := state.EncodeProposal(state.Proposal{Commands: cmds})
	if err != nil {
		r.t.Fatal(err)
	}
	r.index++
	commit, results, err := r.store.Apply(r.index, state.EncodeEntry(dcos.TimeOf(r.now), b))
	if err != nil {
		r.t.Fatal(err)
	}
	return results[0], commit
}

// step passes an event to the core and carries out its proposals, unless they are
// held.
func (r *rig) step(ev Event) {
	r.t.Helper()
	for _, e := range r.core.Step(r.now, ev) {
		r.out = append(r.out, e)
		if p, ok := e.(Propose); ok {
			if r.held = append(r.held, p); !r.hold {
				r.settle()
			}
		}
	}
}

// settle applies the held proposals. Those that the cluster's feature level does
// not admit fail.
func (r *rig) settle() {
	r.t.Helper()
	held := r.held
	r.held = nil
	for _, p := range held {
		if err := r.store.View().CheckLevel(p.Commands...); err != nil {
			r.step(Done{ID: p.ID, Err: err})
			continue
		}
		res, commit := r.commit(p.Commands...)
		r.step(Done{ID: p.ID, Result: res})
		r.changed(commit)
	}
}

// fail answers the held proposals with an error.
func (r *rig) fail(err error) {
	r.t.Helper()
	held := r.held
	r.held = nil
	for _, p := range held {
		r.step(Done{ID: p.ID, Err: err})
	}
}

func (r *rig) later(d time.Duration) {
	r.t.Helper()
	for end := r.now.Add(d); r.now.Before(end); {
		r.now = r.now.Add(min(100*time.Millisecond, end.Sub(r.now)))
		r.step(Fired{})
	}
}

func testNode(id string) dcos.Node {
	return dcos.Node{
		ID: dcos.NodeID(id), Hostname: id, Addr: id + ":7445", Boot: "b1", Isolation: dcos.IsolationContainer,
		Total: resource.Set{CPUs: resource.Whole(100), Mem: resource.Whole(1000)},
	}
}

func hello(id string, tasks ...wire.TaskRef) wire.Hello {
	return wire.Hello{Versions: wire.Supported, Features: wire.Features, Cluster: "c", Node: testNode(id), Tasks: tasks}
}

func (r *rig) open(sess uint64, h wire.Hello) {
	r.t.Helper()
	r.step(Opened{Sess: sess, Peer: dcos.AgentIdentity("c", h.Node.ID), Hello: h})
}

func (r *rig) beat(sess uint64) { r.step(Got{Sess: sess, Msg: wire.Beat{}}) }

// place creates n tasks and places them on a node.
func (r *rig) place(node string, n uint32) []dcos.TaskID {
	r.t.Helper()
	r.apply(state.AddTasks{App: "/a", Version: r.ver, Count: n, First: uint32(len(r.ids))})
	var ids []dcos.TaskID
	var items []state.Placement
	for t := range r.store.View().TasksOf("/a") {
		if !slices.Contains(r.ids, t.ID) {
			ids = append(ids, t.ID)
			items = append(items, state.Placement{Task: t.ID, Node: dcos.NodeID(node)})
		}
	}
	r.ids = append(r.ids, ids...)
	r.apply(state.Place{Items: items})
	slices.Sort(ids)
	return ids
}

func (r *rig) ref(id dcos.TaskID) wire.TaskRef {
	k, _ := r.store.View().Task(id)
	return wire.TaskRef{ID: id, Epoch: k.Epoch, State: k.State, Version: k.Version}
}

func (r *rig) status(id dcos.TaskID, seq uint64, s dcos.TaskState) dcos.Status {
	return dcos.Status{Task: id, Epoch: r.ref(id).Epoch, Seq: seq, State: s}
}

func (r *rig) report(sess uint64, statuses ...dcos.Status) {
	r.t.Helper()
	r.step(Got{Sess: sess, Msg: wire.Report{Statuses: statuses}})
}

// sent returns the messages of type M sent in a session since the last clear.
func sent[M wire.Msg](r *rig, sess uint64) []M {
	var out []M
	for _, e := range r.out {
		if s, ok := e.(Send); ok && s.Sess == sess {
			if m, ok := s.Msg.(M); ok {
				out = append(out, m)
			}
		}
	}
	return out
}

func effects[E Effect](r *rig) []E {
	var out []E
	for _, e := range r.out {
		if e, ok := e.(E); ok {
			out = append(out, e)
		}
	}
	return out
}

func (r *rig) clear() { r.out = nil }

func (r *rig) wantNode(id string, want dcos.NodeState) {
	r.t.Helper()
	row, ok := r.store.View().Node(dcos.NodeID(id))
	if !ok || row.State != want {
		r.t.Fatalf("node %s is %+v, want it %v", id, row, want)
	}
}

func (r *rig) wantTask(id dcos.TaskID, want dcos.TaskState) {
	r.t.Helper()
	if k, ok := r.store.View().Task(id); !ok || k.State != want {
		r.t.Fatalf("task %s is %+v, want it %v", id, k, want)
	}
}
