package capacity

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/present"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/manifest/poolfile"
	"github.com/dcos-go/dcos/pkg/master/capacity/cost"
	"github.com/dcos-go/dcos/pkg/master/capacity/scaledown"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/problem"
	"github.com/dcos-go/dcos/pkg/state"
)

// SpendingRow shows what is spent, beside its limits.
func SpendingRow(v state.View, p dcos.Purse) client.Spending {
	return client.Spending{
		Currency: cost.PricesOf(v).Currency, Month: p.At.Std().UTC().Format("2006-01"), Spent: poolfile.Money(p.Spent), Hourly: poolfile.Money(p.Hourly),
		Limit: client.SpendLimit{Hour: poolfile.Money(p.Limit.Hour), Month: poolfile.Money(p.Limit.Month)},
	}
}

// poolRows makes the rows of pools for one answer.
type poolRows struct {
	v    state.View
	now  dcos.Time
	kept map[string]string // why each machine is still there, by its id
	// named is set if the user may list apps, which the reasons of machines name.
	named bool
}

func (s *server) poolRows(v state.View, r *http.Request) *poolRows {
	out := &poolRows{v: v, now: max(s.TimeOf(v, r), v.Time()), named: present.SeenBy(api.PrincipalOf(r.Context())).Sees("service")}
	if out.named {
		out.kept = whyKept(v, out.now)
	}
	return out
}

func whyKept(v state.View, now dcos.Time) map[string]string {
	bounds := map[string]scaledown.Bounds{}
	for p := range v.Pools() {
		b := scheduler.PoolBounds(p, now)
		bounds[p.Name] = scaledown.Bounds{Min: int(b.Min), Max: int(b.Max)}
	}
	return scaledown.Kept(v, now, bounds)
}

func (rows *poolRows) pool(p *dcos.Pool) client.Pool {
	v, bounds := rows.v, scheduler.PoolBounds(p, rows.now)
	out := client.Pool{
		Name: p.Name, Provider: poolfile.ProviderName(&p.Provider), Order: int(p.Order), Spot: p.Spot, Group: p.Provider.Grouped(), Installed: p.Installed(),
		Region: p.Region, Zones: p.Zones, Min: int(bounds.Min), Max: int(bounds.Max), Spending: SpendingRow(v, v.Purse(p.Name, rows.now)),
		Machines: []client.PoolMachine{}, Troubles: []client.PoolTrouble{}, Returned: []client.PoolMachine{},
	}
	for _, t := range p.Types {
		out.Types = append(out.Types, typeRow(t))
	}
	for r := range v.RentalsOf(p.Name) {
		out.Machines = append(out.Machines, rows.machine(p, r))
	}
	for _, t := range v.Troubles(p.Name) {
		row := client.PoolTrouble{Kind: t.Kind, Type: t.Type, Zone: t.Zone, Text: t.Words, Since: t.Since.String()}
		if t.RetryAt > rows.now {
			row.RetryAt = t.RetryAt.String()
		}
		out.Troubles = append(out.Troubles, row)
	}
	for _, e := range v.EndedRentals(p.Name) {
		m := rows.rental(&e.Rental)
		m.State, m.Since, m.Cost = "returned", e.At.String(), poolfile.Money(e.Cost)
		out.Returned = append(out.Returned, m)
	}
	out.State, out.Why = rows.state(p, &out)
	return out
}

// rental returns what the row of a rental alone tells.
func (rows *poolRows) rental(r *dcos.Rental) client.PoolMachine {
	out := client.PoolMachine{
		ID: r.ID, State: string(r.Phase), Type: r.Type, Zone: r.Zone, Instance: r.Instance, Addresses: r.Addresses, Node: string(r.Node),
		Hourly: poolfile.Money(r.Hourly), Cost: poolfile.Money(r.Cost(r.AskedAt, rows.now)), Why: r.Ending,
		AskedAt: r.AskedAt.String(), Since: r.Since.String(), NoticeAt: r.NoticeAt.String(),
	}
	if rows.named {
		out.Started = r.Why
	}
	return out
}

func (rows *poolRows) machine(p *dcos.Pool, r *dcos.Rental) client.PoolMachine {
	out := rows.rental(r)
	if n, ok := rows.v.NodeOfRental(r); ok {
		out.Hostname = n.Hostname
		for range rows.v.TasksOn(n.ID) {
			out.Tasks++
		}
	}
	switch r.Phase {
	case dcos.RentalAsked:
		out.Why = "the provider has not confirmed it yet"
	case dcos.RentalStarting:
		out.Why = "it has not joined yet; it has " + (time.Duration(p.JoinMillis) * time.Millisecond).String() + " for that"
		if r.Progress != "" {
			out.Why += "; " + r.Progress
		}
	case dcos.RentalRunning, dcos.RentalLeaving, dcos.RentalReturning:
		out.Why = cmp.Or(rows.kept[r.ID], out.Why)
	}
	return out
}

// state returns the state of a pool whose row is complete otherwise, and says it in a sentence.
func (rows *poolRows) state(p *dcos.Pool, row *client.Pool) (word, why string) {
	coming, going, all := 0, 0, len(row.Machines)
	for r := range rows.v.RentalsOf(p.Name) {
		if r.Coming() {
			coming++
		} else if r.Going() {
			going++
		}
	}
	trouble := ""
	if len(row.Troubles) > 0 {
		trouble = row.Troubles[len(row.Troubles)-1].Text
	}
	switch lack := LackOfMoney(rows.v, p, rows.now).String(); {
	case p.Removing && trouble != "":
		return client.PoolRemoving, "it cannot be removed yet: " + trouble
	case p.Removing && all == 0:
		return client.PoolRemoving, "it is removed once its provider confirms that no machine is left"
	case p.Removing:
		return client.PoolRemoving, "it is removed with the last of its machines; it has " + english.Count(all, "machine")
	case trouble != "":
		return client.PoolFailing, trouble
	case coming > 0:
		return client.PoolGrowing, english.Count(coming, "machine") + english.Plural(coming, " is", " are") + " starting"
	case going > 0:
		return client.PoolShrinking, english.Count(going, "machine") + english.Plural(going, " is", " are") + " being returned"
	case all >= row.Max:
		return client.PoolLimited, "it has its maximum of " + english.Count(row.Max, "machine")
	case lack != "":
		return client.PoolLimited, lack
	case all == 0:
		return client.PoolIdle, "it has no machines, and starts some when work waits that fits on them"
	}
	return client.PoolSteady, "it has " + english.Count(all, "machine") + ", and returns those that are not needed"
}

// LackOfMoney says which limit allows no further machine of a pool, or returns the zero value. Its
// subject is the pool or state.AllPools, and only the limit of the month has the kind PoolLimit.
func LackOfMoney(v state.View, p *dcos.Pool, now dcos.Time) (why problem.Reason) {
	for _, of := range []string{p.Name, state.AllPools} {
		purse := v.Purse(of, now)
		month := purse
		month.Limit.Hour = 0
		switch {
		case month.Room() < cheapest(p):
			return problem.Reason{
				Kind: problem.PoolLimit, Subject: of, Evidence: fmt.Sprintf("%.2f is spent", poolfile.Money(purse.Spent)),
				What: fmt.Sprintf("%s of %s a month leaves no money for another machine", limitOfWords(of), moneyWords(v, purse.Limit.Month)),
			}
		case purse.Room() < cheapest(p):
			why.Subject, why.What = of, fmt.Sprintf("%s of %s an hour leaves no money for another machine", limitOfWords(of), moneyWords(v, purse.Limit.Hour))
		}
	}
	return why
}

// cheapest returns the lowest price of an hour in a pool.
func cheapest(p *dcos.Pool) int64 {
	return slices.MinFunc(p.Types, func(a, b dcos.MachineType) int { return cmp.Compare(a.Hourly, b.Hourly) }).Hourly
}

// limitOfWords names the spending limit of a pool, or of the cluster for "".
func limitOfWords(pool string) string {
	if pool == state.AllPools {
		return "the limit for all pools"
	}
	return "its limit"
}

func moneyWords(v state.View, micros int64) string {
	return strconv.FormatFloat(poolfile.Money(micros), 'f', -1, 64) + " " + cost.PricesOf(v).Currency
}
