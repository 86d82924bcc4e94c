package capacity

import (
	"maps"
	"slices"

	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/state"
)

// The metrics of money, in the order in which purse adds them.
var (
	poolMoneyMetrics   = [4]string{"dcos_pool_cost_per_hour", "dcos_pool_cost_this_month", "dcos_pool_limit_per_hour", "dcos_pool_limit_per_month"}
	rentedMoneyMetrics = [4]string{"dcos_rented_cost_per_hour", "dcos_rented_cost_this_month", "dcos_rented_limit_per_hour", "dcos_rented_limit_per_month"}
)

// PoolMetrics adds the metrics of pools and their spending.
func PoolMetrics(x *endpoint.Exposition, v state.View, now dcos.Time) {
	phases := []dcos.RentalPhase{dcos.RentalAsked, dcos.RentalStarting, dcos.RentalRunning, dcos.RentalLeaving, dcos.RentalReturning}
	for p := range v.Pools() {
		who, bounds := endpoint.Labels("pool", p.Name), scheduler.PoolBounds(p, now)
		machines, kinds := map[dcos.RentalPhase]int{}, map[string]int{}
		for r := range v.RentalsOf(p.Name) {
			machines[r.Phase]++
		}
		for _, phase := range phases {
			x.Add("dcos_pool_machines", "Machines of the pool by state.", float64(machines[phase]), endpoint.Labels("pool", p.Name, "state", string(phase)))
		}
		x.Add("dcos_pool_min_machines", "The pool's minimum at present.", float64(bounds.Min), who)
		x.Add("dcos_pool_max_machines", "The pool's maximum at present.", float64(bounds.Max), who)
		troubles := v.Troubles(p.Name)
		x.Flag("dcos_pool_troubled", "Whether the pool has trouble getting or returning machines.", len(troubles) > 0, who)
		for _, t := range troubles {
			kinds[t.Kind]++
		}
		for _, kind := range slices.Sorted(maps.Keys(kinds)) {
			x.Add("dcos_pool_troubles", "Troubles of the pool by kind.", float64(kinds[kind]), endpoint.Labels("pool", p.Name, "kind", kind))
		}
		purseMetrics(x, poolMoneyMetrics, "the pool", v.Purse(p.Name, now), who)
	}
	if all := v.Purse(state.AllPools, now); v.HasPools() || all.Spent > 0 {
		purseMetrics(x, rentedMoneyMetrics, "all pools", all, "")
	}
}

// purseMetrics adds money, in the currency of the price list.
func purseMetrics(x *endpoint.Exposition, names [4]string, whose string, p dcos.Purse, labels string) {
	x.Add(names[0], "What the current machines of "+whose+" cost in an hour.", float64(p.Hourly)/1e6, labels)
	x.Add(names[1], "What the machines of "+whose+" have cost in this month.", float64(p.Spent)/1e6, labels)
	if p.Limit.Hour > 0 {
		x.Add(names[2], "The most that "+whose+" may cost in an hour.", float64(p.Limit.Hour)/1e6, labels)
	}
	if p.Limit.Month > 0 {
		x.Add(names[3], "The most that "+whose+" may cost in a month.", float64(p.Limit.Month)/1e6, labels)
	}
}
