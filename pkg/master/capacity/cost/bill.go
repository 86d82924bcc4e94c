package cost

import (
	"cmp"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// Bill says what rented machines have cost in a month, and for whom. Money is in millionths.
type Bill struct {
	// Pools has what each pool has spent, whatever the question's group.
	Pools []Item
	Rows  []Item
	// Unassigned is what falls on nobody: machines that were starting or empty, and the last minute.
	Unassigned int64
	// Months are the starts of the months in which anything was spent, newest first.
	Months []dcos.Time
}

// Item is a line of a bill. Lists of them have the costliest first.
type Item struct {
	Name string
	Cost int64
}

// MakeBill returns the bill of the month in which a time lies. It needs only By and Group of the question.
func MakeBill(v state.View, q Question, month, now dcos.Time) (b Bill) {
	month, _ = dcos.MonthOf(month)
	pools, rows := map[string]int64{}, map[string]int64{}
	for book := range v.PoolBooks() {
		pools[book.Pool] = v.Spent(book.Pool, month, now)
	}
	for p := range v.Pools() {
		pools[p.Name] = v.Spent(p.Name, month, now)
	}
	b.Unassigned = v.Spent(state.AllPools, month, now)
	for c := range v.Charges() {
		if c.Month != month {
			continue
		}
		switch b.Unassigned = max(b.Unassigned-c.Cost, 0); {
		case !q.covers(c.Path):
		case q.By == ByPool:
			rows[c.Pool] += c.Cost
		default:
			rows[q.nameOf(c.Role, c.Path)] += c.Cost
		}
	}
	b.Pools, b.Rows = items(pools), items(rows)
	for at, n := now, 0; n < state.SpendingMonths; n++ {
		start, _ := dcos.MonthOf(at)
		if at = start - 1; v.Spent(state.AllPools, start, now) > 0 {
			b.Months = append(b.Months, start)
		}
	}
	return b
}

func items(costs map[string]int64) (out []Item) {
	for name, cost := range costs {
		if cost > 0 {
			out = append(out, Item{name, cost})
		}
	}
	slices.SortFunc(out, func(a, b Item) int { return cmp.Or(cmp.Compare(b.Cost, a.Cost), cmp.Compare(a.Name, b.Name)) })
	return out
}
