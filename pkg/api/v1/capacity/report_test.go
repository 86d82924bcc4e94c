package capacity

import (
	"encoding/json"
	"net/http"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/monitoring/usage"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// reportServer has three nodes at 730 a month, so a core costs 91.25 and a GiB half of that.
// The app /shop/web has just grown from one instance to two, and /shop/db was never measured.
func reportServer(t *testing.T) http.Handler {
	t.Helper()
	c := apitest.New()
	for _, id := range []string{"n1", "n2", "n3"} {
		n := apitest.Node(id)
		n.Total.CPUs, n.Total.Mem = resource.Whole(4), resource.Whole(8192)
		c.Do(state.PutNode{Node: n})
	}
	for id, instances := range map[dcos.AppID]uint32{"/shop/web": 2, "/shop/db": 1, "/shopping": 1} {
		c.Do(state.PutApp{App: dcos.App{ID: id, Instances: instances, Cmd: "true", Need: resource.Set{CPUs: 1000, Mem: resource.Whole(2048)}}})
		c.Run(id, "n1")
	}
	k := v1test.Kept{Store: usage.New(), Now: time.Date(2026, 1, 31, 12, 0, 16, 0, time.UTC)}
	one := v1test.UseOf(0.25, 1<<30)
	one[usage.Instances] = 1
	k.Add(usage.SlotOf(k.Now), usage.Key{Of: usage.App, ID: "/shop/web"}, one)
	k.Add(usage.SlotOf(k.Now), usage.Key{Of: usage.App, ID: "/shopping"}, v1test.UseOf(3, 2<<30))
	h := apitest.Handler(apitest.Admin(), v1test.Routes(endpoint.Config{
		State: c.State(), Leader: func() dcos.MasterID { return 1 }, Term: func() dcos.Term { return 1 }, UseHistory: k, Log: apitest.Quiet(),
	}))
	sheet := `{"csv": "name,cpus,mem_gib,price_per_hour\nsmall,1,2,0.5\nbig,4,8,1", "currency": "EUR"}`
	if w := apitest.Do(h, http.MethodPut, "/dcos/v1/prices", sheet); w.Code != http.StatusNoContent {
		t.Fatalf("set prices: %d %s", w.Code, w.Body)
	}
	return h
}

func reportOf(t *testing.T, h http.Handler, query string) (r client.Report) {
	t.Helper()
	w := apitest.Do(h, http.MethodGet, "/dcos/v1/report"+query, "")
	if err := json.Unmarshal(w.Body.Bytes(), &r); err != nil || w.Code != http.StatusOK {
		t.Fatalf("%s: %d %s", query, w.Code, w.Body)
	}
	return r
}

func TestReportAddsUpGroups(t *testing.T) {
	t.Parallel()
	r := reportOf(t, reportServer(t), "")
	one, three := client.ReportAmount{CPUs: 1, GiB: 2, Cost: 182.5}, client.ReportAmount{CPUs: 3, GiB: 6, Cost: 547.5}
	want := []client.ReportRow{
		{
			Name: "/shop", Tasks: 3, Unmeasured: 1, Asked: three, Reserved: three, OwnVMs: 1095,
			Used: &client.ReportAmount{CPUs: 0.5, GiB: 2, Cost: 136.88}, Idle: &client.ReportAmount{CPUs: 1.5, GiB: 2, Cost: 228.13},
		},
		{Name: "/shopping", Tasks: 1, Asked: one, Reserved: one, OwnVMs: 365, Used: &client.ReportAmount{CPUs: 3, GiB: 2, Cost: 365}, Idle: &client.ReportAmount{}},
	}
	if d := cmp.Diff(want, r.Rows); d != "" {
		t.Error(d)
	}
	if r.Capacity.Cost != 2190 || r.Unreserved.Cost != 1460 || r.Total.Reserved.Cost != 730 || r.Currency != "EUR" {
		t.Errorf("the whole: %+v", r)
	}
	if len(r.Savings) != 1 || r.Savings[0].Text != "Give back 1 empty machine" || r.Savings[0].Amount.Cost != 730 {
		t.Errorf("savings: %+v", r.Savings)
	}
}

func TestReportOfAGroupShowsUnknownUseAsUnknown(t *testing.T) {
	t.Parallel()
	h := reportServer(t)
	if r := reportOf(t, h, "?group=/shop"); len(r.Rows) != 2 || r.Rows[1].Name != "/shop/db" || r.Rows[1].Used != nil || r.Rows[1].Idle != nil {
		t.Errorf("rows: %+v", r.Rows)
	}
	if r := reportOf(t, h, "?by=role"); len(r.Rows) != 1 || r.Rows[0].Name != "*" || r.Rows[0].Tasks != 4 {
		t.Errorf("rows: %+v", r.Rows)
	}
	for _, query := range []string{"by=zone", "span=year", "group=/a%20b"} {
		if w := apitest.Do(h, http.MethodGet, "/dcos/v1/report?"+query, ""); w.Code/100 != 4 {
			t.Errorf("%s: %d", query, w.Code)
		}
	}
}
