package scaledown

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/capacity/scaleup"
	"github.com/dcos-go/dcos/pkg/master/scheduling/rebalance"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	// exchangePercent is the most that machines may cost of the one that they replace, and the most of
	// it that may be reserved. One whose GPUs are all unused goes for exchangeGPUPercent, however full.
	exchangePercent, exchangeGPUPercent = 50, 75
	// exchangeWithin is how long after its replacement has joined a machine goes before all others.
	exchangeWithin = 5 * time.Minute
	// replacing and the id of a rental are the dcos.Rental.Why of the machines that replace it.
	replacing = "it is much cheaper than machine "
)

// gpusUnused reports whether a node has GPUs, and no task that uses one.
func gpusUnused(v state.View, n *dcos.Node) bool {
	free, _ := v.Free(n.ID)
	return n.Total.GPUs > 0 && free.GPUs == n.Total.GPUs
}

// noteOversized records when to look for cheaper machines than those that are needed but little used.
func (w *Watch) noteOversized(j *judgement, now dcos.Time, machines []*machine) {
	before := w.oversized
	w.oversized = make(map[string]dcos.Time)
	for _, m := range machines {
		if m.Phase != dcos.RentalRunning || !m.verdict.Needed || m.data || m.node.Edge != "" || m.pool.Installed() {
			continue
		}
		if at := m.calmEnds(now); j.Fill(m.node.ID)*100 <= exchangePercent || gpusUnused(j.view, m.node) {
			w.oversized[m.ID] = min(cmp.Or(before[m.ID], at), at)
		}
	}
}

// Exchange returns machines to ask for in place of one that has been far too large for a calm period,
// or nil. Step empties that one when they have joined. A call plans for one machine at most, and for
// none while machines are on their way.
func (w *Watch) Exchange(v state.View, now dcos.Time, options scaleup.Options) []scaleup.Purchase {
	if len(w.oversized) == 0 || v.MayRebalance() != nil || slices.ContainsFunc(slices.Collect(v.RentalsOf(state.AllPools)), (*dcos.Rental).Coming) {
		return nil
	}
	var next *machine
	running := map[string]int{}
	for _, m := range machinesOf(v, w.bounds) {
		if m.Phase != dcos.RentalRunning {
			continue
		}
		running[m.Pool]++
		if at, ok := w.oversized[m.ID]; ok && at <= now && m.node.Schedulable() && (next == nil || at < w.oversized[next.ID]) {
			next = m
		}
	}
	if next == nil {
		return nil
	}
	w.oversized[next.ID] = next.calmEnds(now)
	work, ok := next.movingWork(v, now)
	if !ok || next.exchangeTried(v, now) {
		return nil
	}
	out := scaleup.Exchange(v, next.node, work, next.cheaper(v, options, running[next.Pool] <= w.bounds[next.Pool].Min))
	for i := range out {
		out[i].Why, out[i].For, out[i].Load = replacing+next.ID, nil, nil // nothing waits for them
	}
	return out
}

// cheaper returns the options that may replace the machine. Pools of a higher order do so only
// to free GPUs.
func (m *machine) cheaper(v state.View, all scaleup.Options, atMinimum bool) scaleup.Options {
	percent, frees := int64(exchangePercent), gpusUnused(v, m.node)
	if frees {
		percent = exchangeGPUPercent
	}
	out := scaleup.Options{Hourly: min(all.Hourly, m.Hourly*percent/100)}
	for _, s := range all.Supplies {
		if s.AtLeast = 0; atMinimum {
			s.AtLeast = 1
		}
		if s.Pool.Name == m.Pool || !atMinimum && (frees || s.Pool.Order <= m.pool.Order) {
			out.Supplies = append(out.Supplies, s)
		}
	}
	return out
}

// movingWork returns the machine's work, unless some of it would not leave soon: both machines are
// paid for until then. Runs that are younger than the calm period are taken to be short.
func (m *machine) movingWork(v state.View, now dcos.Time) (work []scaleup.Work, ok bool) {
	for k := range v.TasksOn(m.node.ID) {
		row, found := v.App(k.App)
		if !found {
			continue
		}
		switch exit := rebalance.ExitOf(v, row.App); {
		case exit == rebalance.ExitLast:
			continue
		case exit == rebalance.ExitNever, exit == rebalance.ExitMove && app.Unsettled(v, row) != "",
			exit == rebalance.ExitEnd && (row.App.Run == nil || m.calmEnds(k.PlacedAt) < now):
			return nil, false
		}
		if i := slices.IndexFunc(work, func(w scaleup.Work) bool { return w.App == k.App }); i >= 0 {
			work[i].Count++
			continue
		}
		r, err := app.MoveRequest(v, row)
		if err != nil {
			return nil, false
		}
		work = append(work, scaleup.Work{App: k.App, Request: r, Count: 1})
	}
	return work, true
}

// exchangeTried reports whether a replacement has joined lately. Another would be no more use.
func (m *machine) exchangeTried(v state.View, now dcos.Time) bool {
	all := slices.Collect(v.RentalsOf(state.AllPools))
	for p := range v.Pools() {
		for _, e := range v.EndedRentals(p.Name) {
			all = append(all, &e.Rental)
		}
	}
	return slices.ContainsFunc(all, func(r *dcos.Rental) bool { return r.Why == replacing+m.ID && now.Sub(r.JoinedAt) < scaleup.Remembered })
}

// markReplaced finds the machines whose replacements have just joined. One that was opened again since
// they were asked for has had its try.
func markReplaced(now dcos.Time, machines []*machine) {
	asked := map[string]dcos.Time{}
	for _, m := range machines {
		if id, ok := strings.CutPrefix(m.Why, replacing); ok && m.Phase == dcos.RentalRunning && now.Sub(m.JoinedAt) < exchangeWithin {
			asked[id] = m.AskedAt
		}
	}
	for _, m := range machines {
		m.replaced = m.Phase == dcos.RentalRunning && m.Since < asked[m.ID]
	}
}
