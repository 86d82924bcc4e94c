package capacity

import (
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestMetricsHaveTheMachinesMoneyAndTroublesOfPools(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	w.Do(state.PutPool{Pool: dcos.Pool{
		Name: "burst", Provider: dcos.Provider{Command: &dcos.CommandProvider{Program: "cloud"}}, Max: 5, JoinMillis: 1, CalmMillis: 1,
		Types: []dcos.MachineType{{Name: "small", Size: resource.Set{CPUs: resource.Whole(1), Mem: resource.Whole(1)}, Hourly: 250_000}},
		Limit: dcos.SpendLimit{Month: 300_000_000},
	}})
	w.Do(state.AskRentals{Pool: "burst", Machines: []state.Ask{{Type: "small"}, {Type: "small"}}})
	w.Do(state.PutTrouble{Pool: "burst", Trouble: dcos.Trouble{Kind: "quota", Words: "no more"}})
	h := apitest.Handler(apitest.Admin(), v1test.Routes(endpoint.Config{
		State: w.State(), Leader: func() dcos.MasterID { return 1 }, Term: func() dcos.Term { return 1 }, Log: apitest.Quiet(),
	}))
	got := apitest.Do(h, "GET", "/metrics", "").Body.String()
	for _, want := range []string{
		`dcos_pool_machines{pool="burst",state="asked"} 2`, `dcos_pool_machines{pool="burst",state="running"} 0`, `dcos_pool_max_machines{pool="burst"} 5`,
		`dcos_pool_troubled{pool="burst"} 1`, `dcos_pool_troubles{pool="burst",kind="quota"} 1`,
		`dcos_pool_cost_per_hour{pool="burst"} 0.5`, `dcos_pool_limit_per_month{pool="burst"} 300`, `dcos_rented_cost_per_hour 0.5`,
	} {
		if !strings.Contains(got, want+"\n") {
			t.Errorf("%q is not in:\n%s", want, got)
		}
	}
}
