package size

import (
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	// An idle figure is written at once if it has fallen or risen by more than these
	// percentages of its node. Smaller changes wait for lendRefresh.
	lendFalls, lendRises = 2, 5
	lendRefresh          = 2 * time.Minute
	// lendLingers keeps the figures between the runs of a frequent job.
	lendLingers = time.Minute
)

// Lender decides which of the agents' idle figures go into the state. The zero value knows
// none, and leaves those in the state as they are.
type Lender struct {
	nodes  map[dcos.NodeID]*lending
	wanted dcos.Time // when somebody could last borrow
}

type lending struct {
	size            dcos.Size
	known           bool
	heard, proposed dcos.Time
}

// Report notes what a node lends.
func (l *Lender) Report(now dcos.Time, node dcos.NodeID, lend wire.Lend) {
	n := l.nodes[node]
	if n == nil {
		if l.nodes == nil {
			l.nodes = map[dcos.NodeID]*lending{}
		}
		n = &lending{}
		l.nodes[node] = n
	}
	n.known, n.heard = lend.Known, now
	n.size = dcos.Size{CPUs: resource.Scalar(max(lend.CPUMilli, 0)), Mem: resource.Whole(max(lend.MemBytes, 0) >> 20)}
}

// Step returns the commands that bring the idle figures of the state up to date. While nobody
// can borrow, the state has none.
func (l *Lender) Step(v state.View, now dcos.Time) (cmds []state.Command) {
	if borrowers(v) {
		l.wanted = now
	}
	var items []state.Idle
	var forget []dcos.NodeID
	for id, n := range l.nodes {
		if now.Sub(n.heard).Abs() > reportsEvery {
			delete(l.nodes, id)
		}
	}
	if l.wanted != 0 && now.Sub(l.wanted).Abs() <= lendLingers {
		items, forget = l.changes(v, now)
	} else {
		for row := range v.IdleFigures() {
			forget = append(forget, row.Node)
		}
	}
	for part := range slices.Chunk(items, batch) {
		cmds = append(cmds, state.SetIdle{Items: part})
	}
	for part := range slices.Chunk(forget, batch) {
		cmds = append(cmds, state.SetIdle{Forget: part})
	}
	return cmds
}

func borrowers(v state.View) bool {
	if v.BestEffortApps() > 0 {
		return true
	}
	for f := range v.Frameworks() {
		if f.Capabilities&dcos.CapRevocableResources != 0 {
			return true
		}
	}
	return false
}

func (l *Lender) changes(v state.View, now dcos.Time) (items []state.Idle, forget []dcos.NodeID) {
	for node := range v.Nodes() {
		n := l.nodes[node.ID]
		if n == nil || node.State == dcos.NodeLost {
			continue
		}
		had, total := v.Slack(node.ID), node.Total
		has := dcos.Size{CPUs: min(n.size.CPUs, total.CPUs), Mem: min(n.size.Mem, total.Mem)}
		switch {
		case !n.known && had.Measured:
			forget = append(forget, node.ID)
		case !n.known || had.Measured && has == had.Idle:
		case !had.Measured || now.Sub(n.proposed).Abs() >= lendRefresh || far(had.Idle.CPUs, has.CPUs, total.CPUs) || far(had.Idle.Mem, has.Mem, total.Mem):
			items, n.proposed = append(items, state.Idle{Node: node.ID, Size: has}), now
		}
	}
	return items, forget
}

// far reports whether the change of an amount on a node cannot wait.
func far(had, has, total resource.Scalar) bool {
	return (had == 0) != (has == 0) || (had-has)*100 > total*lendFalls || (has-had)*100 > total*lendRises
}
