// Package sdk serves the HTTP API that services built with the DC/OS SDK had, at
// /service/NAME/v1: their plans, pods, endpoints and configurations.
//
// It keeps the SDK's paths and documents, so that its clients and people's scripts
// work. Package service makes all decisions; this one reads its status and proposes
// what operators ask for. Answers contain no secrets.
package sdk

import (
	"fmt"
	"log/slog"
	"net/http"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// Config holds what the API needs.
type Config struct {
	State api.State
	Log   *slog.Logger
	// ClusterKeys give the certificates of the services' CAs.
	ClusterKeys func() *auth.ClusterKeys
}

type server struct{ Config }

// Routes returns the API. A service's id may have any number of parts, so one
// pattern serves all paths, and calls tells them apart.
func Routes(c Config) api.Dialect {
	s := &server{c}
	d := api.Dialect{Name: "sdk", WriteError: api.WriteProblem}
	for _, r := range []api.Route{
		{Method: http.MethodGet, Need: auth.Permission{Path: "/apps", Action: auth.ActionRead}},
		{Method: http.MethodPost, Need: auth.Permission{Path: "/apps", Action: auth.ActionWrite}, AnsweredBy: api.LeaderOnly},
	} {
		r.Pattern, r.Access, r.Below = "/service/{path...}", api.Permitted, true
		r.Handler = api.Handle(c.Log, api.WriteProblem, s.serve)
		d.Routes = append(d.Routes, r)
	}
	return d
}

// request is a call of the API of one service.
type request struct {
	*http.Request
	w    http.ResponseWriter
	id   dcos.AppID
	args []string // what the stars of the call's path stand for
}

// call is one call of the API. A star in its path stands for any name.
type call struct {
	method, path string
	do           func(*server, *request) error
}

// calls holds all calls, by their path below /service/NAME/v1/. If several match, the
// first counts.
var calls = []call{
	{http.MethodGet, "plans", (*server).plans},
	{http.MethodGet, "plans/*", (*server).plan},
	{http.MethodPost, "plans/*/start", (*server).startPlan},
	{http.MethodPost, "plans/*/*", (*server).controlPlan},
	{http.MethodGet, "pod", (*server).podNames},
	{http.MethodGet, "pod/status", (*server).pods},
	{http.MethodGet, "pod/*/status", (*server).pod},
	{http.MethodGet, "pod/*/info", (*server).podInfo},
	{http.MethodPost, "pod/*/*", (*server).changePod},
	{http.MethodGet, "endpoints", (*server).endpoints},
	{http.MethodGet, "endpoints/*", (*server).endpoint},
	{http.MethodGet, "configurations", (*server).configurations},
	{http.MethodGet, "configurations/targetId", (*server).targetID},
	{http.MethodGet, "configurations/*", (*server).configuration},
	{http.MethodGet, "state/frameworkId", (*server).frameworkID},
	{http.MethodGet, "health", (*server).health},
}

func (s *server) serve(w http.ResponseWriter, r *http.Request) error {
	name, below, ok := strings.Cut("/"+r.PathValue("path"), "/v1/")
	if !ok {
		return fmt.Errorf("%w: expected /service/NAME/v1/..., such as /service/cassandra/v1/plans", api.ErrNoRoute)
	}
	id, err := dcos.ParseAppID(name)
	if err != nil {
		return err
	}
	found := false
	for _, c := range calls {
		args, ok := match(c.path, strings.TrimSuffix(below, "/"))
		if ok && c.method == r.Method {
			return c.do(s, &request{Request: r, w: w, id: id, args: args})
		}
		found = found || ok
	}
	if found {
		return fmt.Errorf("%w: %s %s", api.ErrMethod, r.Method, r.URL.Path)
	}
	return fmt.Errorf("%w: services have no /v1/%.80s", api.ErrNoRoute, below)
}

// match returns the parts of path for which the stars of pattern stand.
func match(pattern, path string) (args []string, ok bool) {
	want, got := strings.Split(pattern, "/"), strings.Split(path, "/")
	if len(want) != len(got) {
		return nil, false
	}
	for i := range want {
		switch {
		case want[i] == "*" && got[i] != "":
			args = append(args, got[i])
		case want[i] != got[i]:
			return nil, false
		}
	}
	return args, true
}

// answer writes a document.
func (r *request) answer(status int, body any) error {
	api.WriteJSON(r.w, status, body)
	return nil
}

// row returns the service in the state that the request reads.
func (s *server) row(r *request) (state.View, *dcos.Service, error) {
	v, err := s.State.View(r.w, r.Request)
	if err != nil {
		return v, nil, err
	}
	row, ok := v.Service(r.id)
	if !ok {
		return v, nil, errNotFound(r.id)
	}
	return v, row, nil
}

func errNotFound(id dcos.AppID) error {
	return fmt.Errorf("service %s: %w: `dcos service list` shows the services", id, dcos.ErrNotFound)
}
