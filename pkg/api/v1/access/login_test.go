package access

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// lagging is a master that has not applied everything yet: View returns an old state,
// Read a newer one or an error.
type lagging struct {
	*apitest.Cluster
	view state.View
	err  error
}

func (b *lagging) View() state.View { return b.view }

func (b *lagging) Read(ctx context.Context) (state.View, error) {
	if b.err != nil {
		return state.View{}, b.err
	}
	return b.Cluster.Read(ctx)
}

func TestALoginIsJudgedByTheNewestUsersWhileThereIsALeader(t *testing.T) {
	t.Parallel()
	secrets, err := auth.NewClusterKeys("test", time.Now(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	user := func(id, password string) state.PutUser {
		u, err := auth.NewUser(id, password, nil, rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		return state.PutUser{User: u}
	}
	c := apitest.New()
	c.Do(user("old", v1test.Password))
	old := c.View()
	c.Do(user("old", "another "+v1test.Password), user("new", v1test.Password))

	for _, tt := range []struct {
		name     string
		leader   dcos.MasterID
		read     error
		old, new int
	}{
		{"the leader answers", 1, nil, 401, 200},
		{"the leader is silent", 1, context.DeadlineExceeded, 200, 401},
		{"there is no leader to wait for", 0, nil, 200, 401},
	} {
		feed := &lagging{Cluster: c, view: old, err: tt.read}
		gate := auth.NewGate(func() *auth.ClusterKeys { return secrets }, nil)
		h := apitest.Handler(api.Credentials{Bearers: gate, Feed: feed}, v1test.Routes(endpoint.Config{
			State: api.State{Proposer: c, Feed: feed, Now: c.Now}, Leader: func() dcos.MasterID { return tt.leader }, Term: func() dcos.Term { return 1 },
			Gate: gate, ClusterKeys: func() *auth.ClusterKeys { return secrets }, Log: apitest.Quiet(),
		}))
		for id, want := range map[string]int{"old": tt.old, "new": tt.new} {
			res := apitest.Do(h, "POST", "/acs/api/v1/auth/login", fmt.Sprintf(`{"uid": %q, "password": %q}`, id, v1test.Password))
			if res.Code != want {
				t.Errorf("%s: login of the %s user: %d %s, want %d", tt.name, id, res.Code, res.Body, want)
			}
		}
	}
}

func TestAMasterWithoutTheStateKnowsNobodyYet(t *testing.T) {
	t.Parallel()
	secrets, err := auth.NewClusterKeys("test", time.Now(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	gate := auth.NewGate(func() *auth.ClusterKeys { return secrets }, nil)
	token, err := gate.Issue(&dcos.User{ID: "admin"})
	if err != nil {
		t.Fatal(err)
	}
	feed := &lagging{Cluster: apitest.New(), view: state.New().View(), err: dcos.NotLeader{}}
	h := apitest.Handler(api.Credentials{Bearers: gate, Feed: feed}, v1test.Routes(endpoint.Config{
		State: api.State{Proposer: feed, Feed: feed, Now: feed.Now}, Leader: func() dcos.MasterID { return 0 }, Term: func() dcos.Term { return 0 },
		Gate: gate, ClusterKeys: func() *auth.ClusterKeys { return secrets }, Log: apitest.Quiet(),
	}))
	for _, res := range []*httptest.ResponseRecorder{
		apitest.Do(h, "POST", "/acs/api/v1/auth/login", fmt.Sprintf(`{"uid": "admin", "password": %q}`, v1test.Password)),
		apitest.Do(h, "GET", "/dcos/v1/cluster?stale", "", "Authorization: token="+token),
	} {
		if res.Code != 503 || !strings.Contains(res.Body.String(), "has not received the state") {
			t.Errorf("%d %s", res.Code, res.Body)
		}
	}
}
