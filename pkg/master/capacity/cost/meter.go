package cost

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	// MeterEvery is how often Meter.Step is to be called.
	MeterEvery = 5 * time.Second
	// chargeEvery is how long the meter collects before it writes. A new leader loses that much.
	chargeEvery = time.Minute
	// longestStep bounds the time that one look stands for, in case the leader has stalled.
	longestStep = time.Minute
	// chargesPerCommand keeps a command with the longest ids small.
	chargesPerCommand = 500
)

// Meter divides what rented machines cost among the work on them. Its zero value is that of a new
// leader. It must not be used by several goroutines at once.
type Meter struct {
	looked, written dcos.Time
	owed            map[state.Charge]float64 // the keys have no cost
}

// Step charges the time since its last call to the tasks that run now, and now and then returns
// the commands that store the charges.
func (m *Meter) Step(v state.View, now dcos.Time) []state.Command {
	month, _ := dcos.MonthOf(now)
	from, busy := max(cmp.Or(m.looked, now), now.Add(-longestStep), month), false
	m.looked = now
	for r := range v.RentalsOf(state.AllPools) {
		if n, ok := v.NodeOfRental(r); ok {
			busy = m.divide(v, n, state.Charge{Month: month, Pool: r.Pool}, float64(r.Cost(from, now))) || busy
		}
	}
	if len(m.owed) == 0 || busy && now.Sub(m.written).Abs() < chargeEvery {
		return nil
	}
	var all []state.Charge
	for _, c := range slices.SortedFunc(maps.Keys(m.owed), byPayer) {
		if c.Cost = int64(m.owed[c]); c.Cost > 0 {
			all = append(all, c)
		}
	}
	m.written, m.owed = now, nil
	var cmds []state.Command
	for part := range slices.Chunk(all, chargesPerCommand) {
		cmds = append(cmds, state.AddCharges{Charges: part})
	}
	return cmds
}

func byPayer(a, b state.Charge) int {
	return cmp.Or(cmp.Compare(a.Month, b.Month), cmp.Compare(a.Pool, b.Pool), cmp.Compare(a.Path, b.Path), cmp.Compare(a.Role, b.Role))
}

// divide charges the whole cost of a node to its tasks, in proportion to the parts of it that they
// reserve, and reports whether it has any. Apps on every node cause no machine, and pay nothing.
func (m *Meter) divide(v state.View, n *dcos.Node, of state.Charge, cost float64) bool {
	parts, sum := map[state.Charge]float64{}, 0.0
	for k := range v.TasksOn(n.ID) {
		if row, ok := v.App(k.App); ok && k.Live() && !row.App.EveryNode {
			of.Path, of.Role = pathOf(row.App), row.App.EffectiveRole()
			part := partOf(amountOf(k.Need), amountOf(n.Total))
			parts[of], sum = parts[of]+part, sum+part
		}
	}
	if sum == 0 {
		return false
	}
	if m.owed == nil {
		m.owed = map[state.Charge]float64{}
	}
	for payer, part := range parts {
		m.owed[payer] += cost * part / sum
	}
	return true
}

// partOf weighs CPUs, memory and GPUs equally, as the report does.
func partOf(a, whole Amount) (part float64) {
	for _, of := range [][2]float64{{a.CPUs, whole.CPUs}, {a.GiB, whole.GiB}, {a.GPUs, whole.GPUs}} {
		if of[1] > 0 {
			part += of[0] / of[1]
		}
	}
	return part
}
