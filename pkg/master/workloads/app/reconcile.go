package app

import (
	"cmp"
	"maps"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	// maxIDBytes and maxAdds limit one command, so that log entries stay small.
	// The next call adds the remaining instances.
	maxIDBytes = 128 << 10
	maxAdds    = 10_000
)

const movedWhy = "moved: its node is being drained"

// reconcile returns the next commands that bring an app closer to its definition,
// or none if it has to wait. Any part of them may be carried out, once or twice.
// The caller places the waiting tasks. wake is when to ask again though nothing
// has changed, 0 for never. If remaining is not 0, tasks on their way to running
// change nothing until that many more of the deployment's target version run.
//
// The state counts the regular instances, those that run or are on their way to
// it. reconcile examines them one by one only if it must choose some of them, to
// stop them or to move them off a node.
func reconcile(v state.View, row *state.AppRow, now dcos.Time) (cmds []state.Command, wake dcos.Time, remaining int) {
	if c := countedCensus(v, row, now); c != nil {
		c.decide()
		if !c.choose {
			return c.cmds, c.wake, c.remaining
		}
	}
	return reconcileAll(v, row, now)
}

// reconcileAll is like reconcile, but always examines every instance.
func reconcileAll(v state.View, row *state.AppRow, now dcos.Time) (cmds []state.Command, wake dcos.Time, remaining int) {
	c := takeCensus(v, row, now)
	if c.decide(); c.watched != nil { // every start matters: it has a time to wait for
		c.remaining = 0
	}
	return c.cmds, c.wake, c.remaining
}

func (c *census) decide() {
	c.giveUp()
	switch {
	case c.row.Deleting:
		c.delete()
	case c.overdue():
	case c.row.App.Transient(): // its owner makes and ends its tasks
	default:
		if !c.takeCare() {
			c.deploy()
		}
		if c.waiting > 0 && c.row.Backoff.Until > c.now {
			c.wakeAt(c.row.Backoff.Until)
		}
	}
}

// census holds the instances of an app, and the commands decided so far.
type census struct {
	view state.View
	row  *state.AppRow
	now  dcos.Time
	// watched is the app's deployment if it is a careful one.
	watched *dcos.Deployment

	members []member // instances that stay
	// regular counts members that were not examined one by one. A decision that
	// has to choose some of them sets choose instead.
	regular []regular
	choose  bool
	known   map[dcos.Version]bool // whether a version has the current configuration

	leaving   int // live tasks whose instance ends with them
	waiting   int
	live      int          // all live tasks, leaving or not
	remaining int          // instances that must start to run before a scale step is done
	moving    int          // members that are moving
	move      *state.Move  // of rebalancing, if one is under way
	lost      []*dcos.Task // unreachable tasks that have expired

	cmds []state.Command
	wake dcos.Time
}

// member is an instance that stays, with its newest task.
type member struct {
	task    *dcos.Task
	current bool   // the task has the app's current configuration
	moving  bool   // its node is being drained, or rebalancing moves it
	done    bool   // the app runs once, and the task has ended by itself
	young   bool   // see census.young
	why     string // the reason for stopping it, if it has one of its own
}

// ended reports whether the task has ended and the instance needs another.
func (m member) ended() bool { return m.task.State.Terminal() && !m.done }

// dying reports whether the task was told to stop and has not ended yet.
func (m member) dying() bool { return m.task.Goal == dcos.GoalStop && !m.task.State.Terminal() }

// running reports whether the task does what the app asks for: it runs, is wanted,
// and is neither held back by its checks nor young, or it is done.
func (m member) running() bool {
	return m.done || m.task.State == dcos.TaskRunning && m.task.Goal == dcos.GoalRun && !m.task.Health.NotReady() && !m.young
}

func takeCensus(v state.View, row *state.AppRow, now dcos.Time) *census {
	c := newCensus(v, row, now)
	c.watched = careful(v, row)
	for t := range v.TasksOf(row.App.ID) {
		c.see(t)
	}
	return c
}

func newCensus(v state.View, row *state.AppRow, now dcos.Time) *census {
	return &census{view: v, row: row, now: now, move: v.MoveOf(row.App.ID), known: map[dcos.Version]bool{row.App.Version: true}}
}

// see adds an instance to the census.
func (c *census) see(t *dcos.Task) {
	if t.Live() {
		c.live++
	}
	if t.Unreachable != 0 && c.inactive(t) && !c.row.Deleting {
		return
	}
	if t.Final {
		if !t.State.Terminal() {
			c.leaving++
		}
		return
	}
	if t.State == dcos.TaskWaiting {
		c.waiting++
	}
	m := member{task: t, current: c.current(t.Version), moving: c.drained(t), done: c.row.App.Done(t), young: c.young(t)}
	if !m.moving && c.rebalanced(t) {
		m.moving, m.why = true, "moved "+MoveWords(c.move.Goal)
	}
	if m.moving {
		c.moving++
	}
	c.members = append(c.members, m)
}

// current reports whether a version has the app's current configuration.
func (c *census) current(at dcos.Version) bool {
	current, ok := c.known[at]
	if !ok {
		def, found := c.view.AppVersion(c.row.App.ID, at)
		current = found && def.LastConfigChange == c.row.App.LastConfigChange
		c.known[at] = current
	}
	return current
}

func (c *census) emit(cmd state.Command) { c.cmds = append(c.cmds, cmd) }

// delete stops all tasks, and removes the app when none is live any more.
func (c *census) delete() {
	if c.live == 0 {
		c.emit(state.RemoveApp{App: c.row.App.ID})
		return
	}
	c.choose = len(c.regular) > 0
	c.stop(c.members, "the app is deleted")
}

// deploy carries out the current step of the app's deployment. Without a
// deployment it maintains the number of instances.
func (c *census) deploy() {
	d, deploying := c.view.DeploymentOf(c.row.App.ID)
	if !deploying {
		if c.moving > 0 {
			c.replace(func(m member) bool { return !m.moving }, everyVersion, movedWhy)
		} else {
			c.scale(c.row.App.Version)
		}
		return
	}
	step := d.Step
	if c.action(d, step) == dcos.ActionStart {
		// This step does nothing, so the next one need not wait for the log.
		c.emit(state.AdvanceDeployment{ID: d.ID, Step: step})
		step++
	}
	before := len(c.cmds)
	var done bool
	switch c.action(d, step) {
	case dcos.ActionScale:
		c.scale(d.Target)
		done = c.scaled(d)
	case dcos.ActionRestart:
		c.resize()
		c.replace(func(m member) bool { return m.current && !m.moving }, c.current, "replaced by the new version")
		done = c.rolled()
	default: // past the last step, or a stop step of an app that is not being deleted
		c.scale(c.row.App.Version)
		done = true
	}
	if done && len(c.cmds) == before && step <= len(d.Steps) {
		c.emit(state.AdvanceDeployment{ID: d.ID, Step: step})
	}
}

func (c *census) action(d *dcos.Deployment, step int) dcos.Action {
	if step < 1 || step > len(d.Steps) {
		return ""
	}
	return d.Steps[step-1]
}

// scale brings the number of instances to what is wanted, and retries those whose
// task has ended. target is as in retry.
func (c *census) scale(target dcos.Version) {
	wanted := int(c.row.App.Instances)
	if surplus := c.size() - wanted; surplus > 0 {
		if len(c.regular) > 0 {
			c.choose = true
			return
		}
		victims, rest := c.victims(surplus)
		c.stop(victims, "the app is scaled down")
		c.retry(rest, target)
		return
	}
	c.retry(c.members, target)
	_, most := shares(c.row.App)
	switch {
	case c.row.App.StopFirst():
		most = wanted
	case c.row.App.EveryNode:
		most = wanted + c.leaving // a task that is ending blocks only its own node
	}
	// Tasks that are ending count until they have ended.
	c.add(min(wanted, most-c.leaving) - c.size())
}

// scaled reports whether a scale step is done, and sets c.remaining.
func (c *census) scaled(d *dcos.Deployment) bool {
	for _, m := range c.members {
		if m.task.Version == d.Target && !m.running() {
			c.remaining++
		}
	}
	for _, r := range c.regular {
		if r.version == d.Target {
			c.remaining += r.waiting + r.coming
		}
	}
	return c.size() == int(c.row.App.Instances) && c.leaving == 0 && c.remaining == 0
}

// stop ends instances for good.
func (c *census) stop(ms []member, why string) {
	ids := make(map[string][]dcos.TaskID)
	for _, m := range ms {
		reason := cmp.Or(m.why, why)
		ids[reason] = append(ids[reason], m.task.ID)
	}
	for _, reason := range slices.Sorted(maps.Keys(ids)) {
		for _, part := range inParts(ids[reason]) {
			c.emit(state.StopTasks{Tasks: part, Final: true, Message: reason})
		}
	}
}

// inParts splits a list into parts that each fit into a command.
func inParts(ids []dcos.TaskID) [][]dcos.TaskID {
	var out [][]dcos.TaskID
	first, bytes := 0, 0
	for i, id := range ids {
		if bytes += len(id) + 4; bytes > maxIDBytes {
			out = append(out, ids[first:i:i])
			first, bytes = i, len(id)+4
		}
	}
	if first < len(ids) {
		out = append(out, ids[first:])
	}
	return out
}

// retry creates a new task for every instance whose task has ended. It gets the
// app's current version. During a deployment whose target is that version,
// instances with the current configuration keep the version that they have, so that
// the deployment is judged by its new instances only.
func (c *census) retry(ms []member, target dcos.Version) {
	current := c.row.App.Version
	var order []dcos.Version
	byVersion := make(map[dcos.Version][]dcos.TaskID)
	for _, m := range ms {
		if !m.ended() {
			continue
		}
		if m.task.Preempted() && m.task.ResumeAt() > c.now {
			c.wakeAt(m.task.ResumeAt())
			continue
		}
		at := current
		if _, deploying := c.view.DeploymentOf(c.row.App.ID); deploying && m.current && target == current {
			at = m.task.Version
		}
		if byVersion[at] == nil {
			order = append(order, at)
		}
		byVersion[at] = append(byVersion[at], m.task.ID)
	}
	for _, at := range order {
		for _, part := range inParts(byVersion[at]) {
			c.emit(state.RetryTasks{Tasks: part, Version: at})
		}
	}
}

// add creates n new instances, or none if n is negative.
func (c *census) add(n int) {
	if n <= 0 {
		return
	}
	c.emit(state.AddTasks{
		App: c.row.App.ID, Version: c.row.App.Version, Count: uint32(min(n, maxAdds)), First: c.row.NextOrdinal,
	})
}
