package rebalance

import (
	"math"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// vec holds an amount of each kind.
type vec [kinds]int64

const (
	cpus = iota
	mem
	disk
	gpus
	lentCPUs // to best-effort tasks
	lentMem
	kinds

	priced = gpus + 1 // the kinds before it decide how many machines are needed
)

func vecOf(s resource.Set) vec { return vec{int64(s.CPUs), int64(s.Mem), int64(s.Disk), s.GPUs} }

func (a vec) plus(b *vec) vec {
	for k := range a {
		a[k] += b[k]
	}
	return a
}

func (a vec) minus(b *vec) vec {
	for k := range a {
		a[k] -= b[k]
	}
	return a
}

// fitsIn reports whether a task can move to a node with that much free, of which burst is kept.
func (t *task) fitsIn(free *vec, burst int64) bool {
	n := &t.needs
	return n[cpus] <= free[cpus] && n[mem]+max(burst, t.gap) <= free[mem] && n[disk] <= free[disk] && n[gpus] <= free[gpus] &&
		n[lentCPUs] <= max(0, free[lentCPUs]) && n[lentMem] <= max(0, free[lentMem])
}

// overcommitted reports whether more is allocated on a node than it has.
func (n *node) overcommitted() bool { return n.lack() > 0 }

// lack returns the sum of the shares of a node that are allocated beyond what it has.
func (n *node) lack() (sum float64) {
	free := n.free
	free[mem] -= n.burst
	for k := range priced {
		sum += float64(max(0, -free[k])) / float64(max(1, n.total[k]))
	}
	return sum
}

// fill returns the largest share of any kind that is allocated on a node.
func (n *node) fill() (most float64) {
	for k := range priced {
		if n.total[k] > 0 {
			most = max(most, 1-float64(n.free[k])/float64(n.total[k]))
		}
	}
	return most
}

// prices make amounts comparable. A machine's worth of the scarcest kind costs about 1.
type prices [priced]float64

// pricesOf prices each kind by how full the used nodes are with it. What is plentiful is nearly
// free, since leaving it unused costs no machine.
func pricesOf(nodes []*node) (p prices) {
	var total, taken [priced]float64
	used := 0.0
	for _, n := range nodes {
		if len(n.tasks) == 0 {
			continue
		}
		used++
		for k := range priced {
			total[k] += float64(n.total[k])
			taken[k] += float64(n.total[k] - n.free[k])
		}
	}
	scarcest := 0.0
	for k := range priced {
		scarcest = max(scarcest, taken[k]/max(1, total[k]))
	}
	for k := range priced {
		if total[k] > 0 && taken[k] > 0 {
			p[k] = math.Pow(taken[k]/total[k]/scarcest, 4) * used / total[k]
		}
	}
	return p
}

func (p *prices) of(a *vec) (sum float64) {
	for k := range priced {
		sum += p[k] * float64(a[k])
	}
	return sum
}

// dot returns the product of two priced vectors, which is large if both have much of the same.
func (p *prices) dot(a, b *vec) (sum float64) {
	for k := range priced {
		sum += p[k] * p[k] * float64(a[k]) * float64(b[k])
	}
	return sum
}

func (p *prices) length(a *vec) float64 { return p.dot(a, a) }

// vecOfAllocation returns what a task with an allocation takes.
func vecOfAllocation(b dcos.Allocation) vec {
	a := vecOf(b.Need)
	a[gpus] += int64(len(b.Need.Shares)) // at worst it takes a whole one
	a[lentCPUs], a[lentMem] = int64(b.Borrowed().CPUs), int64(b.Borrowed().Mem)
	return a
}

// readRoom takes from the view what is free on a node, and what it lends.
func (n *node) readRoom(v state.View) {
	free, _ := v.Placeable(n.ID)
	slack := v.Slack(n.ID)
	free.Mem += slack.Burst
	n.free, n.ports, n.burst, n.lendsFree = vecOf(free), free.Ports, int64(slack.Burst), !slack.Measured
	if n.lendsFree {
		slack.Idle = dcos.SizeOf(free)
	}
	lends := slack.Idle.Minus(slack.Borrowed)
	n.free[lentCPUs], n.free[lentMem] = int64(lends.CPUs), int64(lends.Mem)
}

// book takes amounts of a node if sign is 1, and gives them back if it is -1.
func (n *node) book(a *vec, sign int64) {
	for k := range a {
		n.free[k] -= sign * a[k]
	}
	if n.lendsFree {
		n.free[lentCPUs] -= sign * a[cpus]
		n.free[lentMem] -= sign * a[mem]
	}
}

// largestGap returns the burst room that a node needs for its tasks, except one.
func (n *node) largestGap(except *task) int64 {
	most := n.daemonGap
	for _, t := range n.tasks {
		if t != except {
			most = max(most, t.gap)
		}
	}
	return most
}
