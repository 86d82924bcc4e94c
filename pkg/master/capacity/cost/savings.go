package cost

import (
	"cmp"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/rebalance"
	"github.com/dcos-go/dcos/pkg/state"
)

// MaxSavings is how many savings a report names.
const MaxSavings = 10

// Saving is what right-sizing an app would free, or else what so many machines have that the
// work could do without.
type Saving struct {
	App      dcos.AppID
	Machines int
	Empty    bool // the machines are empty already, so rebalancing has nothing to do for them
	Amount   Amount
}

func bySizing(v state.View, app *state.AppRow, now Row, q Question, rate rates) []Saving {
	advice, ok := q.Advice(v, app)
	if !ok {
		return nil
	}
	each, n := amountOf(advice), float64(now.Tasks)
	freed := rate.beyond(now.Reserved, Amount{CPUs: n * each.CPUs, GiB: n * each.GiB, GPUs: now.Reserved.GPUs})
	if freed.Cost < now.Reserved.Cost/20 || freed.Cost == 0 {
		return nil
	}
	return []Saving{{App: app.App.ID, Amount: freed}}
}

// full is how full the machines that stay may be, as after rebalancing.
const full = rebalance.PackUpTo / 100.0

// byEmptying counts the emptiest machines whose size is unreserved in the cluster. It goes by
// volume alone, so it is a bound: constraints and volumes may keep some of them busy.
func byEmptying(machines []machine, capacity, unreserved Amount) []Saving {
	emptiness := func(m machine) float64 { return min(m.free.CPUs/m.size.CPUs, m.free.GiB/m.size.GiB) }
	slices.SortStableFunc(machines, func(a, b machine) int { return cmp.Compare(emptiness(b), emptiness(a)) })
	fits := func(gone, free, all float64) bool { return gone == 0 || all-free <= full*(all-gone) }
	var all Saving
	empty, busy := Saving{Empty: true}, Saving{}
	for _, m := range machines {
		gone := all.Amount.plus(m.size)
		if all.Machines < len(machines)-1 &&
			fits(gone.CPUs, unreserved.CPUs, capacity.CPUs) && fits(gone.GiB, unreserved.GiB, capacity.GiB) && fits(gone.GPUs, unreserved.GPUs, capacity.GPUs) {
			all.Machines, all.Amount = all.Machines+1, gone
			s := &busy
			if m.empty {
				s = &empty
			}
			s.Machines, s.Amount = s.Machines+1, s.Amount.plus(m.size)
		}
	}
	return slices.DeleteFunc([]Saving{empty, busy}, func(s Saving) bool { return s.Machines == 0 })
}
