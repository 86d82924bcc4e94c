package rebalance

import (
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/state"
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

// staleAfter is how long a report counts.
const staleAfter = time.Minute

// Heat keeps the newest figures of each node. Its zero value knows none. It must not be used by
// several goroutines at once.
type Heat struct{ nodes map[dcos.NodeID]reading }

type reading struct {
	Use
	at    dcos.Time
	since dcos.Time // without a break, the node has been above HotAbove; 0 if it is not
}

// Report takes in what the apps on a node use. Best-effort work does not count: it is meant to fill
// the machine, and gives way by itself.
func (h *Heat) Report(v state.View, now dcos.Time, id dcos.NodeID, apps []wire.AppUse) {
	n, ok := v.Node(id)
	if !ok {
		return
	}
	total, r := vecOf(n.Total), reading{at: now}
	guaranteed := make(map[dcos.AppID]int64) // tasks; an agent cannot speak for apps of other nodes
	for k := range v.TasksOn(id) {
		if !k.BestEffort() {
			guaranteed[k.App]++
		}
	}
	each := make(map[dcos.AppID]load)
	for _, a := range apps {
		if tasks := guaranteed[a.App]; tasks > 0 {
			l := load{min(max(a.CPUMilli, 0), total[cpus]), min(max(a.MemBytes, 0)>>20, total[mem]/1000) * 1000}
			r.total, each[a.App] = r.total.plus(l), load{l[cpus] / tasks, l[mem] / tasks}
		}
	}
	if len(each) == 0 && len(guaranteed) > 0 { // the agent cannot measure
		delete(h.nodes, id)
		return
	}
	if above(r.total, &total, HotAbove) > 0 {
		r.since, r.each = now, each
		if last := h.nodes[id]; last.since != 0 && last.fresh(now) {
			r.since = last.since
		}
		r.Hot = now.Sub(r.since) >= HotFor
	}
	if h.nodes == nil {
		h.nodes = make(map[dcos.NodeID]reading)
	}
	h.nodes[id] = r
}

func (r *reading) fresh(now dcos.Time) bool { return now.Sub(r.at).Abs() <= staleAfter }

// Use returns the figures for Options, and forgets those that are too old.
func (h *Heat) Use(now dcos.Time) map[dcos.NodeID]Use {
	out := make(map[dcos.NodeID]Use, len(h.nodes))
	for id, r := range h.nodes {
		if r.fresh(now) {
			out[id] = r.Use
		} else {
			delete(h.nodes, id)
		}
	}
	return out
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
	n.measured = n.measured || len(n.tasks) == 0 && len(p.Use) > 0 // an agent without tasks has little to report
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
