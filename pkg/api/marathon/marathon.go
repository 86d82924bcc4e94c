// Package marathon serves Marathon's HTTP API, version 2: apps, pods, groups, tasks,
// deployments, the launch queue and the event stream.
//
// It keeps the documents, statuses and headers on which clients of Marathon
// depend. It makes no decisions: package app parses definitions, the state
// checks changes, and the scheduler carries them out.
package marathon

import (
	"fmt"
	"log/slog"
	"net/http"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// Config holds what the API needs.
type Config struct {
	State api.State
	// Leader returns the leading master, 0 if there is none.
	Leader func() dcos.MasterID
	// Scheme of the API's URLs: https, or http in dev mode.
	Scheme  string
	Version client.Version
	Log     *slog.Logger
}

// version is the version of Marathon whose API this is.
const version = "1.11.24"

// The permissions of the routes.
var (
	readApps  = auth.Permission{Path: "/apps", Action: auth.ActionRead}
	writeApps = auth.Permission{Path: "/apps", Action: auth.ActionWrite}
)

type server struct{ Config }

// Routes returns the API with paths that begin with /v2. Use Mount to serve it
// under /service/marathon as well.
func Routes(c Config) api.Dialect {
	s := &server{c}
	d := api.Dialect{Name: "marathon", WriteError: s.writeError}
	read := func(pattern string, h api.Handler) {
		d.Routes = append(d.Routes, api.Route{Method: http.MethodGet, Pattern: pattern, Access: api.Permitted, Need: readApps, Below: true, Handler: s.handle(h)})
	}
	write := func(method, pattern string, h api.Handler) {
		d.Routes = append(d.Routes, api.Route{
			Method: method, Pattern: pattern, Access: api.Permitted, Need: writeApps, Below: true, AnsweredBy: api.LeaderOnly, DryRun: true, Handler: s.handle(h),
		})
	}
	read("/v2/apps", s.listApps)
	write(http.MethodPost, "/v2/apps", s.createApp)
	write(http.MethodPut, "/v2/apps", s.putApps)
	write(http.MethodPatch, "/v2/apps", s.putApps)
	read("/v2/apps/{id...}", s.getApp)
	write(http.MethodPost, "/v2/apps/{id...}", s.postApp)
	write(http.MethodPut, "/v2/apps/{id...}", s.putApp)
	write(http.MethodPatch, "/v2/apps/{id...}", s.putApp)
	write(http.MethodDelete, "/v2/apps/{id...}", s.deleteApp)
	read("/v2/pods", s.listPods)
	write(http.MethodPost, "/v2/pods", s.createPod)
	read("/v2/pods/{id...}", s.getPod)
	write(http.MethodPost, "/v2/pods/{id...}", s.postPod)
	write(http.MethodPut, "/v2/pods/{id...}", s.putPod)
	write(http.MethodDelete, "/v2/pods/{id...}", s.deletePod)
	read("/v2/tasks", s.listTasks)
	write(http.MethodPost, "/v2/tasks/delete", s.killTasks)
	read("/v2/deployments", s.listDeployments)
	write(http.MethodDelete, "/v2/deployments/{id}", s.cancelDeployment)
	read("/v2/queue", s.queue)
	write(http.MethodDelete, "/v2/queue/{id...}", s.resetDelay)
	read("/v2/info", s.info)
	read("/v2/leader", s.leader)
	read("/v2/plugins", s.plugins)
	for _, pattern := range []string{"/v2/groups", "/v2/groups/{id...}"} {
		read(pattern, s.getGroup)
		write(http.MethodPost, pattern, s.createGroup)
		write(http.MethodPut, pattern, s.putGroup)
		write(http.MethodDelete, pattern, s.deleteGroup)
	}
	write(http.MethodPatch, "/v2/groups/{id...}", s.patchGroup)
	d.Routes = append(d.Routes,
		api.Route{Method: http.MethodGet, Pattern: "/v2/events", Access: api.Permitted, Need: readApps, Below: true, Stream: true, Handler: s.handle(s.events)},
		api.Route{Method: http.MethodGet, Pattern: "/ping", Access: api.Public, Handler: s.handle(s.ping)},
	)
	return d
}

// handle adds the headers that all responses of Marathon have.
func (s *server) handle(h api.Handler) http.HandlerFunc {
	inner := api.Handle(s.Log, s.writeError, s.forClosed(h))
	return func(w http.ResponseWriter, r *http.Request) {
		s.setHeaders(w)
		inner(api.WithVariables(w, r), r)
	}
}

func (s *server) setHeaders(w http.ResponseWriter) {
	h := w.Header()
	h.Set("Cache-Control", "no-cache, no-store, must-revalidate")
	h.Set("Pragma", "no-cache")
	h.Set("Expires", "0")
	if addr := s.leaderAddr(); addr != "" {
		h.Set("X-Marathon-Leader", s.Scheme+"://"+addr)
	}
}

// leaderAddr returns host:port of the leading master's API, "" if none is
// known.
func (s *server) leaderAddr() string {
	if m, ok := s.State.Feed.View().Master(s.Leader()); ok {
		return m.API
	}
	return ""
}

// splitPath splits a path below /v2/apps into the app's id, a sub-resource and
// what follows it. Ids contain slashes and may contain the name of a
// sub-resource, but never end with one. The last possible name is therefore the
// sub-resource.
func splitPath(path string) (id, sub, rest string) {
	parts := strings.Split(strings.Trim(path, "/"), "/")
	n := len(parts)
	if n > 1 {
		switch last := parts[n-1]; last {
		case "restart", "tasks", "versions":
			return strings.Join(parts[:n-1], "/"), last, ""
		}
	}
	if n > 2 {
		switch word := parts[n-2]; word {
		case "tasks", "versions":
			return strings.Join(parts[:n-2], "/"), word, parts[n-1]
		}
	}
	return strings.Join(parts, "/"), "", ""
}

func errNoMethod(r *http.Request) error {
	return fmt.Errorf("%w: %s %s", api.ErrMethod, r.Method, r.URL.Path)
}

func (s *server) ping(w http.ResponseWriter, r *http.Request) error {
	accept := r.Header.Get("Accept")
	switch {
	case accept == "" || strings.Contains(accept, "text/") || strings.Contains(accept, "*/*"):
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		_, _ = w.Write([]byte("pong")) // the client may be gone
	case strings.Contains(accept, "application/json"):
		api.WriteJSON(w, http.StatusOK, "pong")
	default:
		w.WriteHeader(http.StatusNoContent)
	}
	return nil
}
