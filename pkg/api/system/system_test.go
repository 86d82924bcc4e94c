package system

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// setup returns the routes of a cluster whose master seems dead, and the task of /web.
func setup() (http.Handler, dcos.TaskID) {
	c := apitest.New()
	public := apitest.Node("n2")
	public.IP, public.Attributes = "10.0.1.2", map[string]string{"public_ip": "true"}
	c.Do(state.PutNode{Node: apitest.Node("n1")}, state.PutNode{Node: public})
	c.Do(state.PutApp{App: dcos.App{ID: "/web", Cmd: "true", Instances: 1, Need: resource.Set{Mem: resource.Whole(32), Disk: resource.Whole(1)}}})
	task := c.Run("/web", "n1")[0]
	return apitest.Handler(apitest.Admin(), Routes(Config{
		State: c.State(), Leader: func() dcos.MasterID { return 1 }, Alive: func(dcos.MasterID) bool { return false }, Log: apitest.Quiet(),
		Usage: func(id dcos.NodeID) (wire.Usage, bool) {
			return wire.Usage{CPUMilli: 1000, LoadMilli: 1500, MemTotal: 100, MemBytes: 30, DiskTotal: 50, DiskBytes: 20}, id == "n1"
		},
		Ask: func(dcos.NodeID, *http.Request) (*http.Response, error) {
			return &http.Response{StatusCode: 200, Body: io.NopCloser(strings.NewReader(`{"cpuSeconds":2.5,"window":[{"memBytes":1},{"memBytes":7}]}`))}, nil
		},
	})), task
}

func TestTheComponentsOfDCOSAnswerFromWhatTheClusterKnows(t *testing.T) {
	t.Parallel()
	h, task := setup()
	const metrics = "/system/v1/agent/n1/metrics/v0/"
	for _, tt := range []struct {
		path   string
		status int
		want   string
	}{
		{"/mesos_dns/v1/hosts/leader.mesos", 200, `[{"host":"leader.mesos.","ip":"10.0.0.1"}]`},
		{"/mesos_dns/v1/hosts/Master.mesos.", 200, `[{"host":"master.mesos.","ip":"10.0.0.1"}]`},
		{"/mesos_dns/v1/hosts/marathon.mesos", 200, `[{"host":"marathon.mesos.","ip":"10.0.0.1"}]`},
		{"/mesos_dns/v1/hosts/web.marathon.mesos", 200, `"ip":"10.0.1.1"`},
		{"/mesos_dns/v1/hosts/example.org", 200, `[{"host":"","ip":""}]`},
		{"/net/v1/nodes", 200, `"private_ip":"10.0.0.1","public_ips":["10.0.0.1:8443"]`},
		{"/net/v1/nodes", 200, `"private_ip":"10.0.1.1","public_ips":[]`},
		{"/net/v1/nodes", 200, `"private_ip":"10.0.1.2","public_ips":["10.0.1.2"]`},
		{"/system/health/v1/nodes", 200, `{"host_ip":"10.0.1.2","health":0,"role":"agent_public"}`},
		{"/system/health/v1/nodes/10.0.0.1", 200, `"health":1,"role":"master"`},
		{"/system/health/v1/nodes/n1.example/units", 200, `"health":0`},
		{"/system/health/v1/nodes/other/units", 404, "dcos node list"},
		{"/system/health/v1/units", 200, "master m1 does not answer"},
		{"/system/health/v1/diagnostics", 501, "dcos doctor"},
		{"/system/health/v1/report/diagnostics/list/all", 501, "dcos doctor"},
		{metrics + "node", 200, `"name":"cpu.total","value":25,`},
		{metrics + "node", 200, `"name":"memory.free","value":70,`},
		{"/system/v1/agent/n2/metrics/v0/node", 204, ""},
		{"/system/v1/agent/n3/metrics/v0/node", 404, "dcos node list"},
		{metrics + "containers", 200, string(task)},
		{metrics + "containers/" + string(task), 200, `"name":"mem.total_bytes","value":7,`},
		{metrics + "containers/" + string(task), 200, `"name":"cpus.user.time","value":2.5,`},
		{metrics + "containers/" + string(task) + "/app", 204, ""},
		{metrics + "containers/other", 204, ""},
	} {
		if w := apitest.Do(h, "GET", tt.path, ""); w.Code != tt.status || !strings.Contains(w.Body.String(), tt.want) {
			t.Errorf("%s: %d %s, want %d %s", tt.path, w.Code, w.Body, tt.status, tt.want)
		}
	}
}
