package sim

import (
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// In some crowded runs the apps that fill the cluster have priorities: the first gives way to
// all others, and the second displaces them.

// crowdPriorities are for the definitions of these apps. The first fills the cluster with few
// instances, and each of the second needs several victims.
var crowdPriorities = [...]struct{ extra, cpus string }{{`,"priority":"low"`, "1"}, {`,"priority":"high"`, "1.5"}}

// displacement judges a change of a task that makes room or takes it.
func (c *checker) displacement(v state.View, before, k *dcos.Task) {
	switch {
	case before == nil || k == nil:
	case k.Reason == dcos.ReasonDisplaced && before.Goal == dcos.GoalRun:
		c.w.count("task displaced")
		c.victim(v, k)
	case k.Claim() != nil && before.Claim() == nil:
		c.roomIsKept(v, k.Claim().Node, k)
	case k.Live() && !before.Live() && unreservedOf(k).CPUs > 0 && v.KeepsRoom(k.Node):
		c.roomIsKept(v, k.Node, k)
	}
}

// victim checks that a task gives way only to more important work.
func (c *checker) victim(v state.View, k *dcos.Task) {
	row, ok := v.App(k.App)
	if !ok || k.BestEffort() || strings.HasPrefix(k.Message, "stopped with member") { // that member is judged
		return
	}
	outranks := func(o *dcos.Task) bool { return v.PriorityOf(o) > row.App.Priority }
	switch heirs := slices.Collect(v.Awaiting(k.Node)); {
	case row.App.Resident() || row.App.Member != nil || row.App.Framework != nil:
		c.w.fail("task %s is displaced, although it has volumes or an owner", k.ID)
	case len(heirs) > 0 && !slices.ContainsFunc(heirs, outranks):
		c.w.fail("task %s of priority %s is displaced for %s, which is no more important", k.ID, row.App.Priority, heirs[0].ID)
	}
}

// roomIsKept checks that all claims on a node can still be met, after a task has got a claim or
// a place there.
func (c *checker) roomIsKept(v state.View, id dcos.NodeID, after *dcos.Task) {
	if left, _ := v.Prospect(id, nil); left.CPUs < 0 && !c.books.of(id).excused {
		c.w.fail("after task %s, node %s lacks %s cpus for the tasks that have displaced others", after.ID, id, -left.CPUs)
	}
}

// claimIsDue reports whether a task waits for room on a node on which nothing is stopping any more.
func claimIsDue(v state.View, k *dcos.Task, n *dcos.Node) bool {
	c := k.Claim()
	return c != nil && c.Node == n.ID && !slices.ContainsFunc(slices.Collect(v.TasksOn(n.ID)), state.Vacating)
}
