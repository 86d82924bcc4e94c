package apitest

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// State returns the cluster as dialects need it.
func (c *Cluster) State() api.State {
	return api.State{Proposer: c, Feed: c, Now: c.Now, Privileges: dcos.Privileges{}.WithBuilders()}
}

// Quiet returns a logger that discards everything.
func Quiet() *slog.Logger { return slog.New(slog.DiscardHandler) }

// Leads is the api.Leader of the leading master.
type Leads struct{}

// Leads returns true.
func (Leads) Leads() bool { return true }

// Forward is never called.
func (Leads) Forward(http.ResponseWriter, *http.Request) error { return dcos.ErrUnavailable }

// Handler returns a server of dialects. It panics if their routes conflict. An exchange
// that does not fit the OpenAPI document ends the test binary; see Checked.
func Handler(who api.Authenticator, ds ...api.Dialect) http.Handler {
	var routes []api.Route
	for _, d := range ds {
		routes = append(routes, d.Routes...)
	}
	return Checked(Unchecked(who, ds...), routes, func(err error) {
		// net/http would recover a panic of this goroutine, after the test has its answer.
		go func() { panic("apitest: " + err.Error()) }()
		select {}
	})
}

// Unchecked is Handler without the comparison with the document, for benchmarks.
func Unchecked(who api.Authenticator, ds ...api.Dialect) http.Handler {
	table, err := api.NewTable(ds...)
	if err != nil {
		panic("apitest: " + err.Error())
	}
	return api.New(api.Config{Table: table, Auth: who, Leader: Leads{}, Log: Quiet()})
}

// Admin authenticates everyone as an administrator.
func Admin() api.Authenticator {
	p := auth.System()
	p.ID, p.Kind = "admin", auth.KindUser
	return api.Trusted(p)
}

// Do makes a request to a handler. Each header is "Name: value".
func Do(h http.Handler, method, path, body string, headers ...string) *httptest.ResponseRecorder {
	r := httptest.NewRequestWithContext(context.Background(), method, path, strings.NewReader(body))
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		r.Header.Set(name, value)
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}
