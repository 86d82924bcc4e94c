package monitoring

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/monitoring/usage"
	"github.com/dcos-go/dcos/pkg/state"
)

// withTraffic returns the API of a cluster in which /shop has a route and /batch has none.
func withTraffic() http.Handler {
	c := apitest.New()
	c.Do(state.PutNode{Node: apitest.Node("n1")}, state.PutApp{App: dcos.App{ID: "/batch", Cmd: "true"}})
	c.Do(state.PutApp{App: dcos.App{ID: "/shop", Instances: 2, Cmd: "true", Ports: []dcos.PortDef{{Protocol: "tcp"}}, Routes: []dcos.Route{{Host: "shop.example.com"}}}})
	k := v1test.Kept{Store: usage.New(), Now: c.Now()}
	p := usage.Unknown()
	p[usage.Requests], p[usage.Errors], p[usage.Latency] = 12.5, 0.0667, 0.00042
	k.Add(usage.SlotOf(k.Now), usage.Key{Of: usage.Traffic, ID: "/shop"}, p)
	return apitest.Handler(apitest.Admin(), v1test.Routes(endpoint.Config{
		State: c.State(), Leader: func() dcos.MasterID { return 1 }, Term: func() dcos.Term { return 1 }, UseHistory: k, Log: apitest.Quiet(),
	}))
}

func TestOnlyAppsWithRoutesHaveRequestsInTheirUse(t *testing.T) {
	t.Parallel()
	h := withTraffic()
	var shop client.UseHistory
	if err := json.Unmarshal(apitest.Do(h, "GET", "/dcos/v1/usage?of=app&id=/shop&span=hour", "").Body.Bytes(), &shop); err != nil {
		t.Fatal(err)
	}
	if s, last := shop.Series, len(shop.Series.CPUs)-1; s.Requests[0] != nil || *s.Requests[last] != 12.5 || *s.Errors[last] != 0.067 || *s.Latency[last] != 0.00042 || s.Latency99[last] != nil {
		t.Errorf("series %+v", s)
	}
	if body := apitest.Do(h, "GET", "/dcos/v1/usage?of=app&id=/batch&span=hour", "").Body.String(); strings.Contains(body, "requests") {
		t.Errorf("an app without routes: %s", body)
	}
	var now client.UseNow
	if err := json.Unmarshal(apitest.Do(h, "GET", "/dcos/v1/usage/now?of=app", "").Body.Bytes(), &now); err != nil {
		t.Fatal(err)
	}
	if now.Items[0].Requests != nil || *now.Items[1].Requests != 12.5 {
		t.Errorf("now: %+v", now.Items)
	}
}

func TestAnAppWithoutAnEdgeHasNoCounters(t *testing.T) {
	t.Parallel()
	body := apitest.Do(withTraffic(), "GET", "/metrics", "").Body.String()
	if !strings.Contains(body, "dcos_app_ready_backends{app=\"/shop\"} 0\n") || strings.Contains(body, "dcos_app_request") || strings.Contains(body, "backends{app=\"/batch") {
		t.Error(body)
	}
}

func TestTheHistogramOfLatencyIsCumulative(t *testing.T) {
	t.Parallel()
	c := usage.Counts{Requests: 7, Errors: 1, Micros: 61_500_000}
	c.Latency[0], c.Latency[2], c.Latency[len(c.Latency)-1] = 2, 3, 1
	x := &endpoint.Exposition{}
	requestMetrics(x, "/shop", c)
	text := apitest.Do(x, "GET", "/metrics", "").Body
	const name = "dcos_app_request_duration_seconds"
	for _, want := range []string{
		"# TYPE dcos_app_requests_total counter", `dcos_app_requests_total{app="/shop"} 7`, `dcos_app_request_errors_total{app="/shop"} 1`,
		"# TYPE " + name + " histogram", name + `_bucket{app="/shop",le="0.0025"} 2`, name + `_bucket{app="/shop",le="30"} 5`,
		name + `_bucket{app="/shop",le="+Inf"} 6`, name + `_sum{app="/shop"} 61.5`, name + `_count{app="/shop"} 6`,
	} {
		if !strings.Contains(text.String(), want+"\n") {
			t.Errorf("%q is missing in\n%s", want, text.String())
		}
	}
}
