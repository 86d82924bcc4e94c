package monitoring

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/monitoring/usage"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// usageServer returns the API of a cluster with a node and an app of two tasks, whose use was
// recorded once.
func usageServer(t *testing.T, who api.Authenticator) func(path string, want int, into any) {
	t.Helper()
	c := apitest.New()
	c.Do(state.PutNode{Node: apitest.Node("n1")})
	c.Do(state.PutApp{App: dcos.App{ID: "/web", Instances: 2, Cmd: "true", Need: resource.Set{CPUs: 500, Mem: resource.Whole(64)}}})
	c.Run("/web", "n1")
	now := time.Date(2026, 1, 31, 12, 0, 16, 0, time.UTC)
	k := v1test.Kept{Store: usage.New(), Now: now}
	at := usage.SlotOf(now)
	k.Add(at, usage.Key{Of: usage.Cluster}, v1test.UseOf(1.5, 4<<30))
	k.Add(at, usage.Key{Of: usage.Node, ID: "n1"}, v1test.UseOf(1.5, 4<<30))
	k.Add(at, usage.Key{Of: usage.App, ID: "/web"}, v1test.UseOf(0.25, 1<<20))
	h := apitest.Handler(who, v1test.Routes(endpoint.Config{
		State: c.State(), Leader: func() dcos.MasterID { return 1 }, Term: func() dcos.Term { return 1 }, UseHistory: k, Log: apitest.Quiet(),
	}))
	return func(path string, want int, into any) {
		t.Helper()
		w := apitest.Do(h, "GET", path, "")
		if w.Code != want {
			t.Fatalf("%s: %d %s, want %d", path, w.Code, w.Body, want)
		}
		if into != nil {
			if err := json.Unmarshal(w.Body.Bytes(), into); err != nil {
				t.Fatal(err)
			}
		}
	}
}

func TestTheHistoryOfUseHasAValueForEachStep(t *testing.T) {
	t.Parallel()
	get := usageServer(t, apitest.Admin())
	for _, row := range []struct {
		query     string
		count     int
		from      string
		cpus      float64
		allocated bool
		total     client.UseTotal
	}{
		{"of=cluster&span=hour", 240, "2026-01-31T11:00:15Z", 1.5, true, client.UseTotal{CPUs: 4, Mem: 8 << 30}},
		{"of=node&id=n1&span=day", 1440, "2026-01-30T12:01:00Z", 1.5, true, client.UseTotal{CPUs: 4, Mem: 8 << 30}},
		{"of=app&id=/web&span=month", 720, "2026-01-01T13:00:00Z", 0.25, false, client.UseTotal{CPUs: 1, Mem: 128 << 20}},
	} {
		var got client.UseHistory
		get("/dcos/v1/usage?"+row.query, 200, &got)
		s := got.Series
		if got.From != row.from || got.Total != row.total || len(s.CPUs) != row.count || len(s.Mem) != row.count || len(s.NetOut) != row.count {
			t.Errorf("%s: from %s, total %+v, %d values", row.query, got.From, got.Total, len(s.CPUs))
		}
		if last := s.CPUs[len(s.CPUs)-1]; last == nil || *last != row.cpus || s.CPUs[0] != nil || s.NetIn[len(s.NetIn)-1] != nil {
			t.Errorf("%s: the last value is %v, want %v, and nothing else known", row.query, last, row.cpus)
		}
		if (s.AllocatedCPUs != nil) != row.allocated {
			t.Errorf("%s: allocated %v", row.query, s.AllocatedCPUs)
		}
	}
}

func TestTheUseOfEverythingIsOneList(t *testing.T) {
	t.Parallel()
	var got client.UseNow
	usageServer(t, apitest.Admin())("/dcos/v1/usage/now?of=app", 200, &got)
	if len(got.Items) != 1 || got.Items[0].ID != "/web" || got.Items[0].Tasks != 2 || *got.Items[0].CPUs != 0.25 || got.Items[0].NetIn != nil {
		t.Errorf("%+v", got)
	}
}

func TestAWrongQuestionAboutUseSaysWhatIsExpected(t *testing.T) {
	t.Parallel()
	get := usageServer(t, apitest.Admin())
	for query, want := range map[string]int{
		"":                               422,
		"?of=task&id=x&span=hour":        422,
		"?of=cluster&span=year":          422,
		"?of=cluster&id=x&span=hour":     422,
		"?of=cluster&span=hour&t=-10m":   422,
		"?of=node&id=n2&span=hour":       404,
		"?of=app&id=/none&span=hour":     404,
		"?of=app&id=/A%20b&span=hour":    422,
		"/now?of=cluster":                422,
		"?of=node&id=n1&id=n2&span=hour": 200,
	} {
		get("/dcos/v1/usage"+query, want, nil)
	}
}

func TestUseNeedsThePermissionOfItsKind(t *testing.T) {
	t.Parallel()
	reader := auth.Principal{ID: "reader", Kind: auth.KindUser, Grants: []dcos.Grant{{Path: "/apps", Actions: []string{"read"}}}}
	get := usageServer(t, api.Trusted(reader))
	get("/dcos/v1/usage?of=app&id=/web&span=hour", 200, nil)
	get("/dcos/v1/usage?of=node&id=n1&span=hour", 403, nil)
	get("/dcos/v1/usage?of=cluster&span=hour", 403, nil)
	get("/dcos/v1/usage/now?of=node", 403, nil)
}
