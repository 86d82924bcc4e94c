package capacity

import (
	"encoding/json"
	"math"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/capacity/cost"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// billServer has a machine at 4 an hour, which is empty for an hour and then busy for two. /shop/web
// reserves three times as much of it as /lab/job, and /logs runs on every node.
func billServer(t *testing.T) (h http.Handler, month string) {
	t.Helper()
	c, n := apitest.New(), apitest.Node("n1")
	n.Total.CPUs, n.Total.Mem = resource.Whole(8), resource.Whole(8192)
	c.Do(state.PutPool{Pool: dcos.Pool{
		Name: "burst", Provider: dcos.Provider{Command: &dcos.CommandProvider{Program: "cloud"}}, Max: 1, JoinMillis: 1000, CalmMillis: 1000,
		Types: []dcos.MachineType{{Name: "box", Size: resource.Set{CPUs: n.Total.CPUs, Mem: n.Total.Mem}, Hourly: 4e6}},
	}}, state.AskRentals{Pool: "burst", Machines: []state.Ask{{Type: "box"}}})
	for r := range c.View().RentalsOf("burst") {
		c.Do(state.JoinRental{ID: r.ID, Node: n.ID}, state.PutNode{Node: n})
	}
	for id, instances := range map[dcos.AppID]uint32{"/shop/web": 3, "/lab/job": 1, "/logs": 1} {
		c.Do(state.PutApp{App: dcos.App{ID: id, Instances: instances, EveryNode: id == "/logs", Cmd: "true", Need: resource.Set{CPUs: 500, Mem: resource.Whole(64)}}})
		c.Run(id, n.ID)
	}
	var m cost.Meter
	start, writes := c.Now().Add(time.Hour), 0
	end := start.Add(2 * time.Hour)
	for now := start; !now.After(end.Add(cost.MeterEvery)); now = now.Add(cost.MeterEvery) {
		if cmds := m.Step(c.View(), dcos.TimeOf(now)); len(cmds) > 0 {
			c.Do(cmds...)
			writes++
		}
	}
	if writes != 120 {
		t.Errorf("%d writes in two hours", writes)
	}
	st := c.State()
	st.Now = func() time.Time { return end }
	return apitest.Handler(apitest.Admin(), v1test.Routes(endpoint.Config{
		State: st, Leader: func() dcos.MasterID { return 1 }, Term: func() dcos.Term { return 1 }, Log: apitest.Quiet(),
	})), end.UTC().Format(billMonth)
}

func TestCloudBillDividesTheRent(t *testing.T) {
	t.Parallel()
	h, month := billServer(t)
	for query, want := range map[string][]client.BillItem{
		"":                        {{Name: "/shop", Cost: 6}, {Name: "/lab", Cost: 2}},
		"?by=role&month=" + month: {{Name: "*", Cost: 8}},
		"?group=/shop":            {{Name: "/shop/web", Cost: 6}},
		"?by=pool&group=/lab":     {{Name: "burst", Cost: 2}},
	} {
		var b client.Bill
		w := apitest.Do(h, http.MethodGet, "/dcos/v1/bill"+query, "")
		if err := json.Unmarshal(w.Body.Bytes(), &b); err != nil || len(b.Rows) != len(want) || len(b.Pools) != 1 || len(b.Months) != 1 {
			t.Fatalf("%s: %d %s", query, w.Code, w.Body)
		}
		near := func(a, b float64) bool { return math.Abs(a-b) < 0.02 }
		for i, row := range b.Rows {
			if row.Name != want[i].Name || !near(row.Cost, want[i].Cost) || !near(b.Unassigned, 4) || !near(b.Pools[0].Cost, 12) {
				t.Errorf("%s: %s", query, w.Body)
			}
		}
	}
	for query, want := range map[string]string{"month=May": "expected one like", "month=1999-01": "last 13 months", "by=node": "expected one of"} {
		if w := apitest.Do(h, http.MethodGet, "/dcos/v1/bill?"+query, ""); w.Code < 400 || !strings.Contains(w.Body.String(), want) {
			t.Errorf("%s: %d %s", query, w.Code, w.Body)
		}
	}
}
