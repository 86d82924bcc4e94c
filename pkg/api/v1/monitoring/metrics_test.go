package monitoring

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/monitoring/usage"
	"github.com/dcos-go/dcos/pkg/state"
)

// sample is a line of Prometheus' text format: a name, labels whose values are quoted and
// escaped, and a number.
var sample = regexp.MustCompile(`^([a-z_]+)(\{[a-z]+="([^"\\\n]|\\["\\n])*"(,[a-z]+="([^"\\\n]|\\["\\n])*")*\})? -?[0-9.e+-]+$`)

func TestMetricsAreWellFormedWhateverNamesAreCalled(t *testing.T) {
	t.Parallel()
	c := apitest.New()
	node := apitest.Node("n1")
	node.Hostname = "a\"} 1\nevil{x=\"\\"
	c.Do(state.PutNode{Node: node}, state.PutNode{Node: apitest.Node("n2")}, state.PutApp{App: dcos.App{ID: "/web", Instances: 1, Cmd: "true"}})
	c.Run("/web", "n1")
	k := v1test.Kept{Store: usage.New(), Now: c.Now()}
	k.Add(usage.SlotOf(k.Now), usage.Key{Of: usage.Node, ID: "n1"}, v1test.UseOf(1.5, 4<<30))
	h := apitest.Handler(apitest.Admin(), v1test.Routes(endpoint.Config{
		State: c.State(), Leader: func() dcos.MasterID { return 1 }, Term: func() dcos.Term { return 7 }, UseHistory: k, Log: apitest.Quiet(),
	}))
	w := apitest.Do(h, "GET", "/metrics", "")
	if w.Code != 200 || !strings.HasPrefix(w.Header().Get("Content-Type"), "text/plain; version=0.0.4; charset=utf-8") {
		t.Fatalf("%d %s", w.Code, w.Header())
	}
	last, done := "", map[string]bool{}
	for line := range strings.SplitSeq(strings.TrimSuffix(w.Body.String(), "\n"), "\n") {
		if strings.HasPrefix(line, "# ") {
			continue
		}
		m := sample.FindStringSubmatch(line)
		if m == nil {
			t.Errorf("line %q", line)
			continue
		}
		if m[1] != last {
			if done[m[1]] {
				t.Errorf("the samples of %s are not together", m[1])
			}
			done[last], last = true, m[1]
		}
	}
	for _, want := range []string{
		"# TYPE dcos_nodes gauge\n", "dcos_nodes{state=\"active\"} 2\n", "dcos_nodes{state=\"lost\"} 0\n", "dcos_tasks{state=\"running\"} 1\n", "dcos_raft_term 7\n",
		"dcos_node_used_cpus{node=\"n1\",hostname=\"a\\\"} 1\\nevil{x=\\\"\\\\\"} 1.5\n", "dcos_app_instances{app=\"/web\"} 1\n", "dcos_node_cpus{node=\"n2\",hostname=\"n2.example\"} 4\n",
	} {
		if !strings.Contains(w.Body.String(), want) {
			t.Errorf("%q is missing in\n%s", want, w.Body)
		}
	}
	if strings.Contains(w.Body.String(), "dcos_node_used_cpus{node=\"n2\"") {
		t.Error("a use that nobody knows has a sample")
	}
}

func TestAScraperNeedsNoMoreThanTheMetrics(t *testing.T) {
	t.Parallel()
	scraper := auth.Principal{ID: "prometheus", Kind: auth.KindUser, Grants: []dcos.Grant{{Path: "/metrics", Actions: []string{"read"}}}}
	get := usageServer(t, api.Trusted(scraper))
	get("/metrics", 200, nil)
	get("/dcos/v1/nodes", 403, nil)
}

// BenchmarkMetricsOf5000Nodes answers one scrape of a large cluster.
func BenchmarkMetricsOf5000Nodes(b *testing.B) {
	c := apitest.New()
	k := v1test.Kept{Store: usage.New(), Now: c.Now()}
	for i := range 5000 {
		n := apitest.Node(fmt.Sprintf("node-%04d", i))
		c.Do(state.PutNode{Node: n})
		k.Add(usage.SlotOf(k.Now), usage.Key{Of: usage.Node, ID: string(n.ID)}, v1test.UseOf(1.5, 4<<30))
	}
	for i := range 2000 {
		id := fmt.Sprintf("/app-%04d", i)
		c.Do(state.PutApp{App: dcos.App{ID: dcos.AppID(id), Cmd: "true"}})
		k.Add(usage.SlotOf(k.Now), usage.Key{Of: usage.App, ID: id}, v1test.UseOf(0.5, 1<<30))
	}
	h := apitest.Handler(apitest.Admin(), v1test.Routes(endpoint.Config{
		State: c.State(), Leader: func() dcos.MasterID { return 1 }, Term: func() dcos.Term { return 7 }, UseHistory: k, Log: apitest.Quiet(),
	}))
	b.ResetTimer()
	for b.Loop() {
		b.SetBytes(int64(apitest.Do(h, "GET", "/metrics", "").Body.Len()))
	}
}
