package replay

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// begin is the time at which every replay starts: a Monday at noon.
const begin dcos.Time = 1_800_273_600_000

// cluster is a state of its own, the real scheduler, and agents that obey at once. After the
// first error, which stays in err, it changes no more.
type cluster struct {
	ctx     context.Context
	err     error
	core    *scheduler.Core
	view    state.View
	now     dcos.Time
	changes []state.Change // that the scheduler has not seen
	told    []dcos.TaskID  // tasks that an agent may have to start or stop

	size  resource.Set // of the machines that come and go
	fixed bool         // no machine comes or goes
	spot  bool         // apps allow spot machines
	moves int          // of tasks, so far
	made  int          // machines so far
	apps  int          // likewise
}

// newCluster returns a cluster of the given machines. Without any, it gets machines of a size as
// it needs them.
func newCluster(ctx context.Context, size resource.Set, machines []resource.Set) *cluster {
	c := &cluster{ctx: ctx, core: scheduler.New(), view: state.New().View(), now: begin, size: size, fixed: len(machines) > 0}
	c.do(state.InitCluster{Info: dcos.ClusterInfo{ID: "5ee70a5c-0000-4000-8000-000000000002", Name: "replay", Level: state.Level}})
	c.addMachines(machines...)
	return c
}

func (c *cluster) fail(err error) {
	if c.err == nil {
		c.err = err
	}
}

// do applies commands that must succeed.
func (c *cluster) do(cmds ...state.Command) {
	if c.err == nil && len(cmds) > 0 {
		res := c.apply(cmds)
		c.fail(res.Err())
	}
}

func (c *cluster) apply(cmds []state.Command) state.Result {
	view, res, changes := c.view.Try(c.now, cmds...)
	c.view, c.changes = view, append(c.changes, changes...)
	for i, cmd := range cmds {
		if _, moves := cmd.(state.BeginMove); moves && res.Items[i].Err == nil {
			c.moves++
		}
	}
	for i := range changes {
		if k, ok := changes[i].New.(*dcos.Task); ok && behind(k) {
			c.told = append(c.told, k.ID)
		}
	}
	return res
}

// behind reports whether a task does not do yet what is wanted of it.
func behind(k *dcos.Task) bool {
	return k.Live() && (k.Goal == dcos.GoalStop || k.State != dcos.TaskRunning)
}

// settle lets the scheduler and the agents work until neither has anything to do now. It returns
// when the scheduler wants to look again, or 0.
func (c *cluster) settle() dcos.Time {
	for c.fail(c.ctx.Err()); c.err == nil; c.fail(c.ctx.Err()) {
		changes := c.changes
		c.changes = nil
		switch cmds, wake := c.core.Turn(c.now, c.view, changes); {
		case len(cmds) > 0:
			c.core.Done(c.now, c.apply(cmds), nil)
		case len(c.told) > 0:
			c.tell(c.reports())
		case wake == 0 || wake > c.now:
			return wake
		}
	}
	return 0
}

// await lets time pass until done reports true.
func (c *cluster) await(what string, done func() bool) {
	end := c.now.Add(24 * time.Hour)
	for wake := c.settle(); c.err == nil && !done(); wake = c.settle() {
		if wake == 0 || wake > end {
			c.fail(errors.New(what + " does not end"))
			return
		}
		c.now = wake
	}
}

// reports returns what the agents say once they have done what they were told.
func (c *cluster) reports() (all []dcos.Status) {
	slices.Sort(c.told)
	for _, id := range slices.Compact(c.told) {
		k, ok := c.view.Task(id)
		if !ok || !behind(k) {
			continue
		}
		s := dcos.Status{Task: id, Epoch: k.Epoch, Seq: k.StatusSeq + 1, State: dcos.TaskRunning, At: c.now}
		if k.Goal == dcos.GoalStop {
			s.State, s.Reason = dcos.TaskKilled, dcos.ReasonCommand
		}
		all = append(all, s)
	}
	c.told = c.told[:0]
	return all
}

// tell applies statuses as the agents of their tasks send them.
func (c *cluster) tell(all []dcos.Status) {
	byNode := make(map[dcos.NodeID][]dcos.Status)
	for _, s := range all {
		if k, ok := c.view.Task(s.Task); ok {
			byNode[k.Node] = append(byNode[k.Node], s)
		}
	}
	var cmds []state.Command
	for _, id := range slices.Sorted(maps.Keys(byNode)) {
		cmds = append(cmds, state.TaskStatuses{Node: id, Statuses: byNode[id]})
	}
	c.do(cmds...)
}

// newApp returns the command that makes an app. Ids sort in the order of the calls.
func (c *cluster) newApp(need resource.Set, instances int, mode dcos.Rightsize) state.PutApp {
	c.apps++
	return state.PutApp{App: dcos.App{
		ID: dcos.AppID(fmt.Sprintf("/%09d", c.apps)), Cmd: "true", Need: need, Instances: uint32(instances),
		Upgrade: dcos.Upgrade{MinHealth: 1, MaxOver: 1}, Rightsize: mode, Spot: c.spot,
	}}
}

// arrive starts an app of one instance for each need, strictly in that order: there is always an
// empty machine, so none waits and is overtaken.
func (c *cluster) arrive(needs []resource.Set, mode dcos.Rightsize) []dcos.AppID {
	const atOnce = 200
	ids := make([]dcos.AppID, 0, len(needs))
	for some := range slices.Chunk(needs, atOnce) {
		c.grow(len(some) - len(c.empty()))
		cmds := make([]state.Command, len(some))
		for i, need := range some {
			put := c.newApp(need, 1, mode)
			cmds[i], ids = put, append(ids, put.App.ID)
		}
		c.do(cmds...)
		c.settle()
	}
	c.shrink()
	return ids
}

// taskOf returns the task of an app with one instance, or nil if it has no place.
func (c *cluster) taskOf(id dcos.AppID) *dcos.Task {
	for k := range c.view.TasksOf(id) {
		if k.Live() {
			return k
		}
	}
	return nil
}
