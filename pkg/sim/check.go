package sim

import (
	"bytes"
	"hash/maphash"
	"maps"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/cluster/consensus"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/sim/invariants"
	"github.com/dcos-go/dcos/pkg/state"
)

// checker checks the invariants, and records what it needs for that.
type checker struct {
	w       *world
	leaders map[dcos.Term]dcos.MasterID
	entries []entry    // by index from base on, as first applied
	base    dcos.Index // index from which the masters have continued after a restore; 0 if there was none
	era     int        // number of restores
	high    dcos.Index
	terms   map[dcos.Term]dcos.Index // highest acknowledged index of each term
	tokens  []string                 // acknowledged
	users   []string                 // acknowledged
	ackedAt map[string]dcos.Term
	logs    map[position]uint64 // hashes of the entries in all logs
	seed    maphash.Seed
	books   books
	checked int // number of commits with changes

	placed map[seat]dcos.Epoch
	procs  map[seat]*proc
	pods   map[seat][]seat            // containers that were started, by pod
	fenced map[string][]seat          // tasks under a lease, by instance
	wiped  map[dcos.NodeID]dcos.Epoch // last index when the agent's data was removed: it may not know tasks placed before
	copied map[dcos.NodeID]bool       // nodes of which there was a copy (docs/ops/lost-tasks.md#when-a-node-is-lost)
	// mistaken are the tasks that the copy of a node has reported as ended. After a
	// reboot the copy cannot be told from the node, where they may still run.
	mistaken   map[dcos.TaskID]bool
	halted     map[dcos.AppID]bool    // apps for which a cancelled deployment may have left old tasks
	completed  map[configuration]bool // by a deployment
	services   services
	runs       runBook
	frameworks frameworkBook
	roles      roleBook
	rest       rest
	vitals     vitals
	round      round

	withdrawals withdrawals
}

// entry is an applied log entry.
type entry struct {
	term dcos.Term
	data []byte
	hash uint64 // of the state after it
}

// seat is a task on a node. After a restore from an older state, the id of a
// task may be used again on another node.
type seat struct {
	node dcos.NodeID
	task dcos.TaskID
}

// proc is what really happened to a task's process.
type proc struct {
	on    *machine
	epoch dcos.Epoch // of the task when it was started
	gpu   resource.Share
	alive bool
	exit  *dcos.Exit // nil if it was removed or its machine lost power
}

func newChecker(w *world) checker {
	return checker{
		w: w, leaders: map[dcos.Term]dcos.MasterID{}, entries: make([]entry, 2), terms: map[dcos.Term]dcos.Index{},
		ackedAt: map[string]dcos.Term{}, logs: map[position]uint64{}, seed: maphash.MakeSeed(), books: newBooks(), placed: map[seat]dcos.Epoch{}, procs: map[seat]*proc{}, pods: map[seat][]seat{}, fenced: map[string][]seat{}, wiped: map[dcos.NodeID]dcos.Epoch{}, copied: map[dcos.NodeID]bool{}, mistaken: map[dcos.TaskID]bool{},
		halted: map[dcos.AppID]bool{}, completed: map[configuration]bool{}, services: newServices(), runs: newRunBook(),
		frameworks: newFrameworkBook(), roles: newRoleBook(),
	}
}

// leads checks that there is only one leader per term, and that a leader that
// is ready has everything that earlier leaders acknowledged.
func (c *checker) leads(m *master, f consensus.Lead) {
	if f.Leader != m.id {
		return
	}
	if had, ok := c.leaders[f.Term]; ok && had != m.id {
		c.w.fail("term %d has two leaders, %d and %d", f.Term, had, m.id)
	}
	if _, ok := c.leaders[f.Term]; !ok {
		c.w.count("leader elected")
		c.takesOver(m.store.View())
		for range m.store.View().ActiveRuns() {
			c.w.count("leader elected during runs")
			break
		}
	}
	c.leaders[f.Term] = m.id
	if !f.Ready {
		return
	}
	v := m.store.View()
	for _, term := range slices.Sorted(maps.Keys(c.terms)) {
		if high := c.terms[term]; term < f.Term && high > v.Index() {
			c.w.fail("master %d leads in term %d with index %d, but %d was acknowledged in term %d", m.id, f.Term, v.Index(), high, term)
		}
	}
	c.has(m, v, f.Term)
}

// has checks that a view contains all writes that were acknowledged before a
// term.
func (c *checker) has(m *master, v state.View, before dcos.Term) {
	for _, name := range c.tokens {
		if c.ackedAt[name] >= before {
			continue
		}
		if _, ok := v.Token(name); !ok {
			c.w.fail("master %d at index %d has lost %s, which was acknowledged", m.id, v.Index(), name)
		}
	}
	for _, name := range c.users {
		if _, ok := v.User(name); !ok && c.ackedAt[name] < before {
			c.w.fail("master %d at index %d has lost %s, which was acknowledged", m.id, v.Index(), name)
		}
	}
}

// answered checks the answer to a proposal: if it has no error, the entry at
// its index is applied here and contains the proposal, or its last part.
func (c *checker) answered(m *master, r consensus.Resolved, late bool, last []byte) {
	if r.Err != nil {
		return
	}
	if at := c.at(r.Result.Index); at >= 0 && at < len(c.entries) && !bytes.Contains(c.entries[at].data, last) {
		c.w.fail("master %d answers a proposal with index %d, which has another entry", m.id, r.Result.Index)
	}
	if late {
		return
	}
	if v := m.store.View(); r.Result.Index == 0 || r.Result.Index > v.Index() {
		c.w.fail("master %d answers a proposal with index %d, but has applied only %d", m.id, r.Result.Index, v.Index())
	}
}

// acked records that a write is acknowledged to a user.
func (c *checker) acked(m *master, r state.Result) {
	c.w.count("write acknowledged")
	c.high = max(c.high, r.Index)
	if at := c.at(r.Index); at < len(c.entries) {
		t := c.entries[at].term
		c.terms[t] = max(c.terms[t], r.Index)
	}
	for _, o := range c.w.members() {
		if o.up && o.lead.Ready && o.lead.Leader == o.id && o.lead.Term > m.lead.Term && o.store.View().Index() < r.Index {
			c.w.fail("master %d acknowledges index %d in term %d, but %d leads in term %d with index %d",
				m.id, r.Index, m.lead.Term, o.id, o.lead.Term, o.store.View().Index())
		}
	}
}

func (c *checker) ackToken(name string) {
	if c.w.upkeep != nil {
		return // rotations revoke it (docs/ops/keys.md)
	}
	c.tokens = append(c.tokens, name)
	c.ackedAt[name] = c.newestTerm()
}

// ackUser is like ackToken, but for a user, which may be acknowledged more than
// once.
func (c *checker) ackUser(name string) {
	if _, ok := c.ackedAt[name]; !ok {
		c.users = append(c.users, name)
		c.ackedAt[name] = c.newestTerm()
	}
}

func (c *checker) newestTerm() dcos.Term {
	var newest dcos.Term
	for _, m := range c.w.masters {
		if m.up {
			newest = max(newest, m.lead.Term)
		}
	}
	return newest
}

// at returns the position of an index in entries.
func (c *checker) at(i dcos.Index) int { return int(i) - int(c.base) }

// last returns the highest index that was applied.
func (c *checker) last() dcos.Index { return c.base + dcos.Index(len(c.entries)) - 1 }

// applied checks that all masters have the same entry and the same state at
// each index. When an index is applied for the first time, it also checks the
// changes.
func (c *checker) applied(m *master, e consensus.Entry, commit state.Commit) {
	if commit.Index != e.Index {
		return // a snapshot includes it
	}
	got := entry{term: e.Term, data: e.Data, hash: commit.View.Hash()}
	c.w.trace.number(got.hash)
	at := c.at(e.Index)
	if at < len(c.entries) {
		if had := c.entries[at]; had.term != got.term || had.hash != got.hash || !bytes.Equal(had.data, got.data) {
			c.w.fail("master %d at index %d has entry %.40x of term %d and state %x, another master had entry %.40x of term %d and state %x",
				m.id, e.Index, got.data, got.term, got.hash, had.data, had.term, had.hash)
		}
		return
	}
	if at != len(c.entries) {
		c.w.fail("master %d applies index %d, the last one was %d", m.id, e.Index, c.last())
	}
	c.entries = append(c.entries, got)
	if c.books.time > commit.Time {
		c.w.fail("command time goes back at index %d", e.Index)
	}
	c.books.time, c.books.at = commit.Time, c.w.now
	c.w.checkDisaster(commit.View)
	if c.w.upkeep != nil {
		c.w.upkeep.applied(m, commit)
	}
	if len(commit.Changes) == 0 {
		return
	}
	for i := range commit.Changes {
		c.changed(commit, &commit.Changes[i])
	}
	if c.rest.index == e.Index-1 && followsData(commit) {
		c.rest.index = e.Index
	}
	if slices.ContainsFunc(commit.Changes, func(ch state.Change) bool { return ch.Table == state.TableReservations }) {
		c.storeHomes(commit.View) // once the ledger has seen all that a survey has found
	}
	c.balance(commit)
	c.quotas(commit.View)
	if c.w.rules.gangs {
		c.gangsAreWhole(commit.View)
	}
	// The books check only the changes; check the whole state from time to time.
	if c.checked++; c.checked%wholeEvery == 0 {
		if err := invariants.Check(commit.View); err != nil {
			c.w.fail("the state at index %d: %v", e.Index, err)
		}
	}
}

// wholeEvery is how many commits with changes are made per check of the whole
// state.
const wholeEvery = 16

// installed checks that a snapshot has the state that was applied at its index.
func (c *checker) installed(m *master) {
	v := m.store.View()
	if at := c.at(v.Index()); at >= len(c.entries) || c.entries[at].hash != v.Hash() {
		c.w.fail("master %d has installed a snapshot that differs from the state at index %d", m.id, v.Index())
	}
}

// changed checks a change of a row.
func (c *checker) changed(commit state.Commit, ch *state.Change) {
	c.withdrawn(commit, ch)
	c.encrypted(commit, ch)
	c.groupOrder(commit.View, ch)
	c.w.data.changed(commit, ch)
	c.roles.changed(commit.View, ch)
	switch ch.Table {
	case state.TableNodes:
		c.nodeRow(ch)
		if n, ok := ch.New.(*dcos.Node); ok && n != nil {
			if old, ok := ch.Old.(*dcos.Node); !ok || old == nil || old.State != n.State {
				c.w.note("state: node %s is %s %s", n.Hostname, n.State, n.Why)
				c.w.count("node " + n.State.String())
			}
		}
	case state.TableTasks:
		before, _ := ch.Old.(*dcos.Task)
		after, _ := ch.New.(*dcos.Task)
		c.task(commit, before, after)
		c.book(before, after)
		c.displacement(commit.View, before, after)
		c.runTask(commit.View, before, after)
	case state.TableFrameworkTasks:
		c.frameworkTask(commit.View, ch)
	case state.TableRuns:
		c.runRow(commit, ch)
	case state.TableJobStatuses:
		c.jobStatus(commit, ch)
	case state.TableDeployments:
		c.deployment(commit.View, ch)
	case state.TableReservations:
		c.reservation(ch)
	case state.TableVolumeMoves:
		c.moveRow(ch)
	case state.TableRebootMachines:
		c.rebootRow(ch)
	case state.TableBackups:
		c.seriesRow(commit.View, ch)
	case state.TableServices:
		c.serviceRow(commit.View, ch)
	case state.TableApps:
		c.memberRow(commit.View, ch)
		c.scaledRow(ch)
	}
}

func (c *checker) task(commit state.Commit, before, after *dcos.Task) {
	w := c.w
	switch {
	case after == nil:
		if before != nil && before.Live() {
			w.fail("task %s is removed while it is %s", before.ID, before.State)
		}
		return
	case before == nil && commit.View.FrameworkOf(after) != nil: // written and placed at once
		c.frameworks.containers[after.ID] = true
		before = &dcos.Task{State: dcos.TaskWaiting}
	case before == nil:
		if after.State != dcos.TaskWaiting {
			w.fail("task %s starts as %s", after.ID, after.State)
		}
		c.attempt(commit, after)
		return
	}
	moved := before.State != after.State
	switch {
	case moved && !before.State.CanBecome(after.State):
		w.fail("task %s goes from %s to %s", after.ID, before.State, after.State)
	case before.Node != "" && (before.Node != after.Node || before.Epoch != after.Epoch):
		w.fail("task %s moves from %s at %d to %s at %d", after.ID, before.Node, before.Epoch, after.Node, after.Epoch)
	case before.Goal == dcos.GoalStop && after.Goal != dcos.GoalStop:
		w.fail("the goal of task %s changes from stop to run", after.ID)
	case after.StatusSeq < before.StatusSeq:
		w.fail("task %s: status %d follows status %d", after.ID, after.StatusSeq, before.StatusSeq)
	}
	if !moved {
		return
	}
	w.count(became(before.State, after.State))
	w.note("state: %s %s %s -> %s (%s) on %s", after.App, short(after.ID), before.State, after.State, after.Message, after.Node)
	if after.State == dcos.TaskPlaced {
		if uint64(after.Epoch) != uint64(commit.Index) {
			w.fail("task %s is placed at index %d with epoch %d", after.ID, commit.Index, after.Epoch)
		}
		c.placed[seat{after.Node, after.ID}] = after.Epoch
		c.memberPlaced(commit.View, after)
	}
	if after.State == dcos.TaskRunning && c.procs[seat{after.Node, after.ID}] == nil {
		w.fail("task %s is reported as running, but was never started", after.ID)
	}
	if after.State.Terminal() && before.Live() {
		c.ended(commit.View, after)
		c.commandEnded(commit.View, after)
	}
}

// attempt checks that a new attempt at an instance starts only after the
// previous one has ended.
func (c *checker) attempt(commit state.Commit, k *dcos.Task) {
	if k.Attempt == 1 {
		return
	}
	row, ok := commit.View.App(k.App)
	if !ok {
		c.w.fail("the app of task %s does not exist", k.ID)
	}
	last := dcos.NewTaskID(k.App, row.Incarnation, k.Ordinal, k.Attempt-1)
	if old, ok := commit.View.Task(last); ok && !old.State.Terminal() {
		c.w.fail("task %s starts while %s is %s", k.ID, last, old.State)
	}
}

// ended checks that the reported end of a task is what happened.
func (c *checker) ended(v state.View, k *dcos.Task) {
	p := c.procs[seat{k.Node, k.ID}]
	n, known := v.Node(k.Node)
	// A displaced task keeps that reason, also if its node comes back without it.
	vanished := (k.Reason == dcos.ReasonDisplaced || k.Reason == dcos.ReasonSuspended) && k.State == dcos.TaskLost && known && n.State == dcos.NodeActive
	switch {
	case k.State == dcos.TaskLost && k.Reason == dcos.ReasonReconciliation && !c.forgot(k.Node, k.Epoch):
		c.w.fail("task %s on %s is lost (%s), but its agent has lost nothing", k.ID, k.Node, k.Message)
	case c.copied[k.Node] && (k.Reason == dcos.ReasonReboot || k.Reason == dcos.ReasonReconciliation || vanished):
		c.mistaken[k.ID] = true // reported by the copy, but it ran on the other machine
	case c.pods[seat{k.Node, k.ID}] != nil && k.State != dcos.TaskLost:
		c.podEnded(k)
	case k.State == dcos.TaskLost:
		return // the outcome is unknown
	case p == nil:
		if k.Exit != nil {
			c.w.fail("task %s has %s, but was never started", k.ID, k.Exit)
		}
		return
	case p.alive && p.epoch >= k.Epoch:
		c.w.fail("task %s is %s, but its process runs", k.ID, k.State)
	case k.Exit == nil && (c.forgot(k.Node, k.Epoch) || p.epoch < k.Epoch):
		return // the agent has lost its data, or the process was of an earlier task with the same id
	case k.Exit == nil:
		c.w.fail("task %s is %s without an exit; its process has %v", k.ID, k.State, p.exit)
	case p.exit == nil || k.Exit.Unknown:
		c.w.fail("task %s is reported to have %s, its process has %v", k.ID, k.Exit, p.exit)
	case k.Exit.Code != p.exit.Code || k.Exit.Signal != p.exit.Signal:
		c.w.fail("task %s is reported to have %s, its process has %s", k.ID, k.Exit, p.exit)
	case k.Reason == dcos.ReasonGPU: // even with code 0 it has not done its work
		if k.State == dcos.TaskFinished || p.gpu.Part == 0 || !p.on.failedGPUs[p.gpu.GPU] {
			c.w.fail("task %s is %s for a failed GPU; it had %+v", k.ID, k.State, p.gpu)
		}
	case k.Goal == dcos.GoalRun && (k.State == dcos.TaskFinished) != (p.exit.Code == 0 && p.exit.Signal == 0) && k.State != dcos.TaskKilled:
		c.w.fail("task %s is %s with %s", k.ID, k.State, p.exit)
	}
}

// wipes records that an agent loses its checkpoint.
func (c *checker) wipes(id dcos.NodeID) { c.wiped[id] = dcos.Epoch(c.last()) }

// forgot reports whether a node's agent may not know a task that was placed at
// an epoch: its data was removed since, or the masters were restored to a state
// in which the task is still live (docs/ops/lost-tasks.md#when-a-node-is-lost).
func (c *checker) forgot(node dcos.NodeID, placed dcos.Epoch) bool {
	until, ok := c.wiped[node]
	return ok && placed <= until || placed <= dcos.Epoch(c.base)
}

// started checks that the task of a new process is placed on this machine, is
// durable in the checkpoint, was not started before, and is the only one of its
// instance.
func (c *checker) started(m *machine, id dcos.TaskID, fenced bool, gpu resource.Share) {
	w := c.w
	this, instance := seat{m.id, id}, dcos.InstanceOf(id)
	for _, other := range c.fenced[instance] {
		if p := c.procs[other]; fenced && other != this && p != nil && p.alive && !c.mistaken[id] && !c.mistaken[other.task] {
			w.fail("agent %s starts %s while %s of the same fenced instance runs on %s", m.addr(), id, other.task, p.on.addr())
		}
	}
	if fenced {
		c.fenced[instance] = append(c.fenced[instance], this)
	}
	if !m.durable[id] {
		w.fail("agent %s starts %s before the task is in its checkpoint", m.addr(), id)
	}
	placed, ok := c.placed[this]
	if !ok {
		w.fail("agent %s starts %s, which is not placed there", m.addr(), id)
	}
	// An agent whose data was removed does not know what it has started, but has
	// ended all processes. If an id is used again, it may have forgotten the first
	// task.
	if p := c.procs[this]; p != nil && !p.elsewhere(m, placed) && (p.alive || !c.forgot(m.id, placed) && p.epoch == placed) {
		w.fail("agent %s starts %s, which was started on %s before", m.addr(), id, p.on.addr())
	}
	for _, other := range runningOn(m) {
		if dcos.InstanceOf(other) == dcos.InstanceOf(id) {
			w.fail("agent %s starts %s while %s of the same instance runs", m.addr(), id, other)
		}
	}
	c.procs[this] = &proc{on: m, gpu: gpu, epoch: placed, alive: true}
	c.runStarts(id)
	w.count("process started")
}

// elsewhere reports whether a process runs on the other machine of a node and
// its copy, and is of a task that the masters lost by a restore. Then the same
// id may be used again on the copy, which the masters take for the node.
func (p *proc) elsewhere(m *machine, placed dcos.Epoch) bool { return p.on != m && p.epoch < placed }

func (c *checker) exited(m *machine, id dcos.TaskID, x dcos.Exit) {
	c.w.note("agent %s: process of %s: %s", m.addr(), short(id), x)
	if p := c.procs[seat{m.id, id}]; p.on == m {
		p.alive, p.exit = false, &x
	}
}

// died records that a process has ended without an exit status.
func (c *checker) died(m *machine, id dcos.TaskID) {
	if p := c.procs[seat{m.id, id}]; p.on == m {
		p.alive = false
	}
}

// runningOn returns the tasks whose processes run on a machine, in order of
// their ids.
func runningOn(m *machine) []dcos.TaskID {
	var out []dcos.TaskID
	for id, t := range m.tasks {
		if t.alive {
			out = append(out, id)
		}
	}
	slices.Sort(out)
	return out
}
