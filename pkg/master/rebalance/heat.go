package rebalance

import (
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// The shares of a node's CPUs or memory, in percent, that its guaranteed tasks use.
const (
	// HotAbove makes a node hot, once it has lasted for HotFor.
	HotAbove = 90
	// WarmAbove is what no move brings a node to, unless it must be made.
	WarmAbove = 75
)

// HotFor is how long a node must stay above HotAbove.
const HotFor = 5 * time.Minute

// load is measured use, in the units of vec.
type load [mem + 1]int64

func (a load) plus(b load) load  { return load{a[cpus] + b[cpus], a[mem] + b[mem]} }
func (a load) minus(b load) load { return load{a[cpus] - b[cpus], a[mem] - b[mem]} }

// Use is what the guaranteed tasks of a node use; see Heat.
type Use struct {
	Hot   bool
	total load
	each  map[dcos.AppID]load // for a task of each app; only while the node is above HotAbove
}

// above returns by how much a load exceeds a share of a node, in shares of the node.
func above(l load, total *vec, percent int64) (sum float64) {
	for k := range l {
		sum += float64(max(0, l[k]-total[k]*percent/100)) / float64(max(1, total[k]))
	}
	return sum
}

func (n *node) excess(l load) float64 { return above(l, &n.total, HotAbove) }

// warmWith reports whether a node is known to use too much if a task joins it.
func (n *node) warmWith(t *task) bool {
	return n.measured && above(n.use.plus(t.use), &n.total, WarmAbove) > 0
}

// readUse divides the use of a node among its tasks: by their apps' figures, or else by what they
// book. Without any figures a task is taken to use what it books.
func (p *planner) readUse(n *node) {
	var u Use
	u, n.measured = p.Use[n.ID]
	n.use = u.total
	for _, t := range n.tasks {
		var known bool
		if t.use, known = u.each[t.App]; known {
			continue
		}
		for k := range t.use {
			if t.use[k] = t.holds[k]; n.measured {
				t.use[k] = int64(float64(t.holds[k]) * float64(u.total[k]) / float64(max(1, n.total[k]-n.free[k])))
			}
		}
	}
}
