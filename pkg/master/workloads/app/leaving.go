package app

import (
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// wakeAt has the app reconciled again at a time, or earlier.
func (c *census) wakeAt(at dcos.Time) {
	if c.wake == 0 || at < c.wake {
		c.wake = at
	}
}

// inactive reports whether an unreachable task no longer counts, according to its
// app's unreachable strategy. It adds those whose time is over
// to c.lost, except fenced tasks: package dispatch decides about them, because it
// knows the last contact with their node.
func (c *census) inactive(t *dcos.Task) bool {
	def, ok := c.view.AppVersion(t.App, t.Version)
	if ok && def.Fence != dcos.FenceNone {
		return false
	}
	if !ok || t.Goal == dcos.GoalStop {
		c.lost = append(c.lost, t)
		return false
	}
	u := def.Unreachable
	inactive, expunge := t.Unreachable+dcos.Time(u.InactiveSeconds*1000), t.Unreachable+dcos.Time(u.ExpungeSeconds*1000)
	switch {
	case u.Disabled, def.Keeper() != "" && !def.Transient(): // no other node has its volumes
		return false
	case c.now >= expunge:
		c.lost = append(c.lost, t)
		return inactive < expunge
	case c.now >= inactive:
		c.wakeAt(expunge)
		return true
	}
	c.wakeAt(inactive)
	return false
}

// giveUp declares the tasks in c.lost lost.
func (c *census) giveUp() {
	var nodes []dcos.NodeID
	byNode := make(map[dcos.NodeID][]dcos.TaskID)
	for _, t := range c.lost {
		if byNode[t.Node] == nil {
			nodes = append(nodes, t.Node)
		}
		byNode[t.Node] = append(byNode[t.Node], t.ID)
	}
	for _, n := range nodes {
		for _, part := range inParts(byNode[n]) {
			c.emit(state.LoseTasks{
				Node: n, Tasks: part, Reason: dcos.ReasonAgentLost, Unreachable: true,
				Message: "its node was lost and did not come back before its unreachableStrategy gave it up",
			})
		}
	}
}

// drained reports whether a task must move because its node is being drained. An
// unreachable task cannot be moved, and an instance of a service is moved by the
// service.
func (c *census) drained(t *dcos.Task) bool {
	if !c.row.App.MovesItself() || !t.Live() || t.Goal != dcos.GoalRun || t.Unreachable != 0 {
		return false
	}
	n, ok := c.view.Node(t.Node)
	return ok && n.Drain != nil && !awaitsTurn(c.view, c.row.App, t)
}

// awaitsTurn reports whether a task runs on in the shutdown of its machine, since it cannot move.
// Package dispatch stops it after the tasks that may need it.
func awaitsTurn(v state.View, a *dcos.App, t *dcos.Task) bool {
	n, ok := v.Node(t.Node)
	return ok && n.ShutsDown() && a.TiedToNode() && t.State == dcos.TaskRunning && t.Goal == dcos.GoalRun && t.Unreachable == 0
}

// rebalanced reports whether a task is the old instance of a move that is under way.
func (c *census) rebalanced(t *dcos.Task) bool {
	return c.move != nil && c.move.Task == t.ID && c.view.Stays(t.ID)
}

// overdue stops tasks on nodes whose drain has passed its deadline, and reports
// whether there were any. Their instances get new tasks elsewhere.
func (c *census) overdue() bool {
	if c.moving == 0 {
		return false
	}
	var ids []dcos.TaskID
	for _, m := range c.members {
		if !m.moving || !c.drained(m.task) {
			continue
		}
		n, _ := c.view.Node(m.task.Node)
		switch at := n.Drain.Deadline; {
		case at == 0:
		case at <= c.now:
			ids = append(ids, m.task.ID)
		default:
			c.wakeAt(at)
		}
	}
	for _, part := range inParts(ids) {
		c.emit(state.StopTasks{Tasks: part, Message: "stopped: the deadline for draining its node has passed"})
	}
	return len(ids) > 0
}
