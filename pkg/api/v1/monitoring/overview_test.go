package monitoring

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"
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
	"github.com/dcos-go/dcos/pkg/state"
)

// answerWith returns the answer of a leader with a configuration.
func answerWith(t *testing.T, c endpoint.Config, who api.Authenticator, path string) string {
	t.Helper()
	c.Leader, c.Term, c.Log = func() dcos.MasterID { return 1 }, func() dcos.Term { return 1 }, apitest.Quiet()
	w := apitest.Do(apitest.Handler(who, v1test.Routes(c)), http.MethodGet, path, "")
	if w.Code != http.StatusOK {
		t.Fatalf("%s: %d %s", path, w.Code, w.Body)
	}
	return w.Body.String()
}

func TestAnEarlierStatusHasTheProblemsOfItsTime(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	failToStart(t, w, "/web", "no such image")
	s, later := w.State(), w.Now().Add(48*time.Hour)
	s.Now = func() time.Time { return later }
	s.Past = func(context.Context, dcos.Time) (state.View, error) { return w.View(), nil }
	for query, want := range map[string]bool{"?t=-48h": true, "?t=-1h": false} {
		got := answerWith(t, endpoint.Config{State: s}, apitest.Admin(), "/dcos/v1/cluster"+query)
		if strings.Contains(got, "/web is crashing") != want {
			t.Errorf("%s: want crashing to be %t: %s", query, want, got)
		}
	}
}

func TestTheUseOfAGroupIsThatOfItsReadableApps(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	k := v1test.Kept{Store: usage.New(), Now: w.Now()}
	var requests []usage.Sample
	for _, id := range []string{"/shop/a", "/shop/b", "/shopping/c"} {
		w.App(t, `{"id":"`+id+`","cmd":"true","routes":[{"host":"`+id[len(id)-1:]+`.example.com"}]}`)
		k.Add(usage.SlotOf(k.Now), usage.Key{Of: usage.App, ID: id}, v1test.UseOf(1, 1))
		requests = append(requests, usage.Sample{Key: usage.Key{Of: usage.Traffic, ID: id}, Point: usage.Point{usage.Requests: 8}})
	}
	for _, s := range usage.WithAllTraffic(requests) {
		k.Add(usage.SlotOf(k.Now), s.Key, s.Point)
	}
	member := api.Trusted(auth.Principal{ID: "ann", Kind: auth.KindUser, Grants: []dcos.Grant{{Path: "/apps/shop", Actions: []string{"read"}}}})
	const unknown = -1
	newest := func(values []*float64) float64 {
		if len(values) == 0 || values[len(values)-1] == nil {
			return unknown
		}
		return *values[len(values)-1]
	}
	for _, tt := range []struct {
		who            api.Authenticator
		query          string
		cpus, requests float64
	}{
		{apitest.Admin(), "of=cluster", unknown, 24},
		{apitest.Admin(), "of=group&id=/", 3, 24},
		{apitest.Admin(), "of=group&id=/shop", 2, 16},
		{member, "of=group&id=/", 2, 16},
		{member, "of=group&id=/shopping", unknown, unknown},
	} {
		var got client.UseHistory
		if err := json.Unmarshal([]byte(answerWith(t, endpoint.Config{State: w.State(), UseHistory: k}, tt.who, "/dcos/v1/usage?span=hour&"+tt.query)), &got); err != nil {
			t.Fatal(err)
		}
		if c, r := newest(got.Series.CPUs), newest(got.Series.Requests); c != tt.cpus || r != tt.requests {
			t.Errorf("%s: %v cores and %v requests, want %v and %v", tt.query, c, r, tt.cpus, tt.requests)
		}
	}
}
