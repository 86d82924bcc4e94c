package sim

import (
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/rebalance"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/state"
)

// rebalance starts or cancels a plan. It comes from the state of any
// master, which may be long out of date.
func (c *client) rebalance() {
	m := c.any()
	if !m.up {
		return
	}
	switch v := m.store.View(); {
	case v.Rebalance().Running() && c.w.rng.one(5):
		c.send(state.CancelRebalance{Plan: v.Rebalance().Plan}, func(state.Item, error) {})
	case v.MayRebalance() == nil:
		if start := c.drawPlan(v); len(start.Moves) > 0 {
			c.send(start, func(state.Item, error) {})
		}
	}
}

// drawPlan returns the planner's moves. So few nodes seldom need any, so it adds some at random.
func (c *client) drawPlan(v state.View) state.StartRebalance {
	g := &c.w.rng
	plan := rebalance.Make(v, v.Time(), rebalance.Options{Relieve: true, Spread: true, Pack: true, Tight: g.one(2)})
	start, nodes := plan.Start(), slices.Collect(v.Nodes())
	for row := range v.Apps() {
		for k := range v.TasksOf(row.App.ID) {
			if !k.Live() || app.Pinned(row.App) != "" || !g.one(3) {
				continue
			}
			planned := slices.ContainsFunc(start.Moves, func(m state.PlannedMove) bool { return m.Task == k.ID })
			if to := nodes[g.below(len(nodes))].ID; to != k.Node && !planned {
				start.Moves = append(start.Moves, state.PlannedMove{Task: k.ID, To: to, Goal: state.MoveRelieve})
			}
		}
	}
	return start
}

// movesKept checks that the scheduler ends the old instance of a move only if its app has all its
// instances ready without it. Deployments and drains follow the upgrade strategy instead
// (docs/reference/efficiency.md#goals).
func (c *checker) movesKept(v state.View, cmds []state.Command) {
	for m := range v.ActiveMoves() {
		row, ok := v.App(m.App)
		n, _ := v.Node(m.From)
		_, deploying := v.DeploymentOf(m.App)
		if !ok || deploying || n == nil || n.Drain != nil || !v.Ready(m.Task) || !stops(cmds, m.Task) {
			continue
		}
		ready := 0
		for k := range v.TasksOf(m.App) {
			if v.Ready(k.ID) && k.ID != m.Task {
				ready++
			}
		}
		if c.w.count("instance moved"); ready < int(row.App.Instances) {
			c.w.fail("the scheduler stops %s for a move while %d of %d other instances are ready", m.Task, ready, row.App.Instances)
		}
	}
}

func stops(cmds []state.Command, id dcos.TaskID) bool {
	return slices.ContainsFunc(cmds, func(cmd state.Command) bool {
		stop, ok := cmd.(state.StopTasks)
		return ok && stop.Final && slices.Contains(stop.Tasks, id)
	})
}
