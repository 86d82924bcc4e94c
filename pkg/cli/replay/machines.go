package replay

import (
	"fmt"
	"math"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/rebalance"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// The limits of a replay.
const (
	maxMachines = 50_000
	maxTasks    = 500_000 // at one time
	maxPlans    = 100     // that are carried out in a row
)

const boot = "boot"

var errTasks = fmt.Errorf("%w: more than %d tasks would run at once: replay a part of the trace", dcos.ErrInvalid, maxTasks)

// addMachines registers machines. Their ids sort in the order of their making, and so the
// scheduler fills the older of two empty ones first.
func (c *cluster) addMachines(sizes ...resource.Set) {
	if c.machines()+len(sizes) > maxMachines {
		c.fail(fmt.Errorf("%w: it takes more than %d machines: choose larger ones, or replay a part of the trace", dcos.ErrInvalid, maxMachines))
	}
	cmds := make([]state.Command, len(sizes))
	for i, size := range sizes {
		cmds[i] = state.PutNode{Node: c.newNode(size)}
	}
	c.do(cmds...)
}

func (c *cluster) newNode(size resource.Set) dcos.Node {
	c.made++
	return dcos.Node{
		ID: dcos.NodeID(fmt.Sprintf("a0c4d000-0000-4000-8000-%012d", c.made)), Hostname: fmt.Sprintf("host-%d", c.made),
		Boot: boot, Isolation: dcos.IsolationContainer, Total: size,
	}
}

// grow adds machines, unless the cluster is fixed.
func (c *cluster) grow(n int) {
	if !c.fixed && n > 0 {
		c.addMachines(slices.Repeat([]resource.Set{c.size}, min(n, maxMachines+1))...)
	}
}

// shrink gives the empty machines back, unless the cluster is fixed.
func (c *cluster) shrink() {
	if c.fixed {
		return
	}
	var cmds []state.Command
	for _, id := range c.empty() {
		cmds = append(cmds, state.SetNodeState{Node: id, Boot: boot, State: dcos.NodeLost}, state.RemoveNode{Node: id})
	}
	c.do(cmds...)
}

// makeRoom adds machines until no task waits, each time as few as could be enough. It returns how
// many tasks still wait, because the cluster is fixed.
func (c *cluster) makeRoom() int {
	for c.settle(); c.err == nil; c.settle() {
		var sum volume
		waiting := 0
		for id, n := range c.view.WaitingApps() {
			if row, ok := c.view.App(id); ok {
				sum.add(row.App.Need, n)
				waiting += n
			}
		}
		if waiting == 0 || c.fixed {
			return waiting
		}
		c.grow(sum.machines(c.size))
	}
	return 0
}

func (c *cluster) machines() (n int) {
	for range c.view.Nodes() {
		n++
	}
	return n
}

// used returns the number of machines with tasks.
func (c *cluster) used() int { return c.machines() - len(c.empty()) }

func (c *cluster) empty() (ids []dcos.NodeID) {
	for n := range c.view.Nodes() {
		busy := false
		for range c.view.TasksOn(n.ID) {
			busy = true
			break
		}
		if !busy {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

// fits reports whether an empty machine of the cluster has room for a need.
func (c *cluster) fits(need resource.Set) bool {
	if !c.fixed {
		return need.FitsIn(c.size)
	}
	for n := range c.view.Nodes() {
		if need.FitsIn(n.Total) {
			return true
		}
	}
	return false
}

// rebalance carries out the planner's plans until it finds no move, and returns the number of moves.
// Each plan has one empty machine as room to work in.
func (c *cluster) rebalance(o rebalance.Options) (moves int) {
	defer c.shrink()
	o.MaxMoves = state.MaxMoves
	for range maxPlans {
		c.grow(1)
		if c.settle(); c.err != nil {
			break
		}
		p := rebalance.Make(c.view, c.now, o)
		if len(p.Moves) == 0 {
			break
		}
		c.do(p.Start())
		c.await("a plan of rebalancing", func() bool { return !c.view.Rebalance().Running() })
		c.shrink()
		moves += len(p.Moves)
	}
	return moves
}

// compact empties as many machines as the planner can.
func (c *cluster) compact() (moves int) {
	return c.rebalance(rebalance.Options{Pack: true, Tight: true})
}

// volume is a sum of needs, which cannot overflow.
type volume struct{ cpus, mem, gpus float64 }

func (v *volume) add(need resource.Set, times int) {
	n := float64(times)
	v.cpus, v.mem, v.gpus = v.cpus+n*float64(need.CPUs), v.mem+n*float64(need.Mem), v.gpus+n*float64(need.GPUs)
}

// machines returns the volume bound: how many machines it would take if tasks could be cut up.
// That is at least one.
func (v *volume) machines(size resource.Set) int {
	n := max(1, v.cpus/float64(size.CPUs), v.mem/float64(size.Mem))
	if size.GPUs > 0 {
		n = max(n, v.gpus/float64(size.GPUs))
	}
	return int(math.Ceil(n))
}
