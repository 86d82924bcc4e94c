package capacity

import (
	"net/http"
	"testing"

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

// busyServer knows that the app /serve keeps a quarter of a GPU busy.
type busyServer struct{ v1test.Kept }

func (busyServer) BusyGPUs(_ dcos.NodeID, app dcos.AppID) (resource.Scalar, bool) {
	return 250, app == "/serve"
}

func TestReportHasUseAndCostOfGPUs(t *testing.T) {
	t.Parallel()
	c, n := apitest.New(), apitest.Node("n1")
	n.Total.CPUs, n.Total.Mem, n.Total.GPUs = resource.Whole(4), resource.Whole(8192), 2
	c.Do(state.PutNode{Node: n})
	for id, gpus := range map[dcos.AppID]resource.Scalar{"/serve": 750, "/new": 1000, "/web": 0} {
		c.Do(state.PutApp{App: dcos.App{ID: id, Instances: 1, Cmd: "true", Need: resource.Set{CPUs: 1000}.WithGPUs(gpus)}})
		c.Run(id, "n1")
	}
	h := apitest.Handler(apitest.Admin(), v1test.Routes(endpoint.Config{
		State: c.State(), Leader: func() dcos.MasterID { return 1 }, Term: func() dcos.Term { return 1 }, Log: apitest.Quiet(),
		UseHistory: busyServer{v1test.Kept{Store: usage.New()}},
	}))
	apitest.Do(h, http.MethodPut, "/dcos/v1/prices", `{"csv": "name,cpus,mem_gib,gpus,price_per_hour\ng,4,8,2,6", "currency": "EUR"}`)
	got := map[string]*client.ReportGPUs{}
	for _, row := range reportOf(t, h, "").Rows {
		got[row.Name] = row.GPUs
	}
	gpus := func(n float64) *client.ReportAmount { return &client.ReportAmount{GPUs: n, Cost: 730 * n} }
	want := map[string]*client.ReportGPUs{"/serve": {Reserved: *gpus(0.75), Used: gpus(0.25), Idle: gpus(0.5)}, "/new": {Reserved: *gpus(1)}, "/web": nil}
	if d := cmp.Diff(want, got); d != "" {
		t.Error(d)
	}
}
