package size

import (
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// The tasks of a node seldom jump together, so the node needs a margin that grows only with the
// root of their number. Each task reserves its part of that: the variance of its use over the size
// of the node, times a constant. The parts add up, so placement and quotas count as ever.
const (
	// LeastCPUMargin is the percentage that is added to the CPU use of a busy hour on any node.
	LeastCPUMargin = 7
	// CPUSpread and MemSpread are those constants.
	CPUSpread = 2.5
	MemSpread = 2

	// roomEvery is how often the nodes of an app's tasks are looked up.
	roomEvery = time.Minute
)

// room is what the margins of an app follow.
type room struct {
	// node has the CPUs and the memory of the smallest nodes that run its tasks; 0 if none has yet.
	node dcos.Size
	// alike is how many of its instances may share such a node. They do jump together.
	alike float64
	at    dcos.Time
}

// look brings the room of an app up to date. One without tasks keeps what it had.
func (r *room) look(v state.View, row *state.AppRow, now dcos.Time) {
	if now = max(now, v.Time()); r.node != (dcos.Size{}) && now.Sub(r.at).Abs() < roomEvery {
		return
	}
	var least dcos.Size
	for k := range v.TasksOf(row.App.ID) {
		if n, ok := v.Node(k.Node); ok && k.Live() {
			least = dcos.Size{CPUs: smaller(least.CPUs, n.Total.CPUs), Mem: smaller(least.Mem, n.Total.Mem)}
		}
	}
	if least != (dcos.Size{}) {
		*r = room{least, max(1, min(float64(row.App.Instances), float64(least.Mem/max(row.App.Need.Mem, 1)))), now}
	}
}

// smaller is min, but takes a zero a for none.
func smaller(a, b resource.Scalar) resource.Scalar {
	if a == 0 {
		return b
	}
	return min(a, b)
}

// cpuMargin returns the share that is added to the CPUs of a busy hour. Use that stays within the
// request has a variance of at most its mean times the gap.
func (r *room) cpuMargin(busy float64, asked resource.Scalar) float64 {
	if r.node.CPUs == 0 {
		return CPUMargin / 100.0
	}
	return LeastCPUMargin/100.0 + CPUSpread*max(float64(asked)-busy, 0)/float64(r.node.CPUs)
}

// memKept returns the share of the gap between peak and request that stays reserved, given the one
// that caution asks for. A large node lowers only the part that would last: what is due to a short
// history holds for all apps at once.
func (r *room) memKept(cautious float64, peak int64, asked resource.Scalar) float64 {
	if r.node.Mem == 0 {
		return cautious
	}
	_, lasting := cautionAfter(Settles)
	needed := MemSpread * r.alike * float64(max(asked-mebibytes(peak), 0)) / float64(r.node.Mem)
	return cautious - min(cautious, lasting)*max(1-needed, 0)
}
