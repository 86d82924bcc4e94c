// Package v1test serves the whole API over a state without a cluster, for the tests of its packages.
package v1test

import (
	"crypto/rand"
	"net/http/httptest"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/api/marathon"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// Routes is v1.Routes, which a test inside one of the API's packages cannot import. Main sets it.
var Routes func(endpoint.Config) api.Dialect

// Main runs the tests of a package, and fails if they leave goroutines behind.
func Main(m *testing.M, routes func(endpoint.Config) api.Dialect) {
	Routes = routes
	goleak.VerifyTestMain(m)
}

// Password is that of every user.
const Password = "correct horse battery"

// World is a cluster with one node and two users, served with real authentication.
type World struct {
	*apitest.Cluster
	Gate   *auth.Gate
	Keys   *auth.ClusterKeys
	Server *httptest.Server
	Closed []dcos.NodeID // for Config.ClosedPorts
	Clouds Accounts
	Anon   *client.Client
	Admin  *client.Client
}

// NewWorld starts a server that ends with the test.
func NewWorld(t *testing.T) *World {
	t.Helper()
	c := apitest.New()
	secrets, err := auth.NewClusterKeys("test", time.Now(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	gate := auth.NewGate(func() *auth.ClusterKeys { return secrets }, nil)
	admin := apitest.User("admin", Password, auth.System().Grants)
	reader := apitest.User("reader", Password, []dcos.Grant{{Path: "/apps", Actions: []string{"read"}}, {Path: "/users", Actions: []string{"full"}}})
	c.Do(state.PutNode{Node: apitest.Node("n1")}, state.PutUser{User: admin}, state.PutUser{User: reader})
	leader := func() dcos.MasterID { return 1 }
	w := &World{Cluster: c, Gate: gate, Keys: secrets}
	h := apitest.Handler(api.Credentials{Bearers: gate, Feed: c},
		Routes(endpoint.Config{
			State: c.State(), Leader: leader, Term: func() dcos.Term { return 3 }, Gate: gate, ClosedPorts: func() []dcos.NodeID { return w.Closed }, ClusterKeys: func() *auth.ClusterKeys { return secrets },
			Version: client.Version{Version: "0.1.0", Commit: "abc"}, Log: apitest.Quiet(),
			Providers: &w.Clouds, PoolUserData: func(_ state.View, p *dcos.Pool) (string, error) { return "data for " + p.Name, nil },
		}),
		marathon.Routes(marathon.Config{State: c.State(), Leader: leader, Log: apitest.Quiet()}).Mount("/service/marathon"))
	w.Server = httptest.NewServer(h)
	t.Cleanup(w.Server.Close)
	if w.Anon, err = client.New(client.Config{URL: w.Server.URL}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(w.Anon.Close)
	w.Admin = w.As(t, "admin")
	return w
}

// As returns a client that is logged in as a user.
func (w *World) As(t *testing.T, user string) *client.Client {
	t.Helper()
	u, _ := w.View().User(user)
	token, err := w.Gate.Issue(u)
	if err != nil {
		t.Fatal(err)
	}
	return w.Anon.As(token)
}

// App creates an app from Marathon's JSON.
func (w *World) App(t *testing.T, doc string) client.App {
	t.Helper()
	a, err := w.Admin.CreateApp(t.Context(), []byte(doc))
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// End completes all deployments.
func (w *World) End() {
	var cmds []state.Command
	for d := range w.View().Deployments() {
		for n := d.Step; n <= len(d.Steps); n++ {
			cmds = append(cmds, state.AdvanceDeployment{ID: d.ID, Step: n})
		}
	}
	for _, c := range cmds {
		w.Do(c)
	}
}

// MustApp returns an app that exists.
func MustApp(w *World, id dcos.AppID) *dcos.App {
	row, _ := w.View().App(id)
	return row.App
}
