package monitoring

import (
	"cmp"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/api/v1/capacity"
	"github.com/dcos-go/dcos/pkg/api/v1/present"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/problem"
	"github.com/dcos-go/dcos/pkg/state"
)

// addUnrented adds an app without room, with the reason why no pool helps. One whose machines are on
// their way needs no attention. It reports whether the pools had something to say.
func (cs *causes) addUnrented(v state.View, t *present.Trouble, owner string, now dcos.Time) bool {
	if cs.explained++; t.Row.App.BestEffort() || cs.explained > present.MaxUnrented {
		return false
	}
	if cs.explainer == nil {
		cs.explainer = scheduler.NewExplainer(v, now)
	}
	why, _ := cs.explainer.Count(t.Row.App.ID) // the view has the app
	coming := false
	for _, h := range why.Holds {
		if h.Cause == scheduler.CauseMachines {
			coming = true
		} else if h.Pools != "" {
			c := cs.of(problem.NoRoom, "warn", h.Pools, owner)
			c.pools, c.instances, c.Since = h.Pools, c.instances+h.Count, present.Earliest(c.Since, t.Oldest.String())
			return true
		}
	}
	return coming
}

// rentedRow sums up the pools, or returns nil if there are none.
func rentedRow(v state.View, now dcos.Time) *client.Rented {
	if !v.HasPools() {
		return nil
	}
	out := &client.Rented{Spending: capacity.SpendingRow(v, v.Purse(state.AllPools, now))}
	for range v.Pools() {
		out.Pools++
	}
	for r := range v.RentalsOf(state.AllPools) {
		if out.Machines++; r.Coming() {
			out.Starting++
		}
	}
	return out
}

// poolAttention returns a row for each kind of trouble of each pool, and for each pool whose money
// for the month is used up, or whose data keeps it over the limit for an hour.
func poolAttention(v state.View, now dcos.Time) (out []client.Attention) {
	for p := range v.Pools() {
		row := client.Attention{Severity: "warn", Kind: problem.PoolFailing, Of: present.OfPool, Count: 1, IDs: []string{p.Name}, Command: "dcos pool show " + p.Name}
		alike := map[string][]dcos.Trouble{}
		for _, t := range v.Troubles(p.Name) {
			alike[t.Kind] = append(alike[t.Kind], t)
		}
		for _, troubles := range alike {
			out = append(out, troubleRow(row, troubles, now))
		}
		if why := capacity.LackOfMoney(v, p, now); why.Kind == problem.PoolLimit && !p.Removing {
			out = append(out, moneyRow(row, v, why, now))
		} else if held := capacity.HoldingData(v, p.Name); len(held) > 0 && v.Purse(p.Name, now).Excess()+v.Purse(state.AllPools, now).Excess() > 0 {
			row.Kind, row.Title, row.Cause, row.Act = problem.PoolLimit, "Pool "+p.Name+" is over the hourly limit", english.Sentence(why.String()), heldWords(held)
			out = append(out, row)
		}
	}
	slices.SortFunc(out, func(a, b client.Attention) int {
		return cmp.Or(strings.Compare(a.Title, b.Title), strings.Compare(a.Cause, b.Cause))
	})
	return out
}

// troubleRow completes the row of a pool with troubles of one kind, oldest first.
func troubleRow(row client.Attention, troubles []dcos.Trouble, now dcos.Time) client.Attention {
	last := troubles[len(troubles)-1]
	var places []string
	for _, t := range troubles {
		if t.Type+t.Zone != "" {
			places = append(places, strings.TrimSpace(t.Type+" "+t.Zone))
		}
	}
	row.Title, row.Cause, row.Since = "Pool "+row.IDs[0]+" has trouble", english.Sentence(last.Words), troubles[0].Since.String()
	if len(places) == len(troubles) {
		row.Title += " with " + english.First(8, places)
	}
	if last.RetryAt > now {
		row.Act = "It is tried again at " + last.RetryAt.String() + ", or when the pool is changed. Other types, zones and pools are used meanwhile."
	}
	return row
}

func moneyRow(row client.Attention, v state.View, why problem.Reason, now dcos.Time) client.Attention {
	name := row.IDs[0]
	row.Kind, row.Title, row.Cause = problem.PoolLimit, "Pool "+name+" has reached its monthly limit", english.Sentence(why.String())
	row.Act, row.Command = "Raise the limit, or wait for the next month. Machines are returned before the limit is exceeded.", "dcos pool limit"
	if why.Subject == name {
		row.Command += " " + name
	}
	over := func(p dcos.Purse) bool { return p.Limit.Month > 0 && p.Spent >= p.Limit.Month }
	if held := capacity.HoldingData(v, name); len(held) > 0 {
		row.Act = heldWords(held)
		if over(v.Purse(name, now)) || over(v.Purse(state.AllPools, now)) {
			row.Severity = "bad"
		}
	}
	return row
}

func heldWords(held []string) string {
	return "Machines that hold data are never returned, whatever they cost: " + english.First(8, held) + ". Move their volumes, or raise the limit."
}
