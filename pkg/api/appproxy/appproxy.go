// Package appproxy serves /service/NAME/, which leads from any master to a ready task of the
// app with the label DCOS_SERVICE_NAME, as DC/OS' Admin Router did.
//
// Apps are not trusted. No request reaches one without a login and a permission, and none
// carries the user's token. What an app answers cannot send a client elsewhere with that
// token, and never runs in the origin of the web page: a browser gets it in a sandboxed
// frame, whose requests carry a pass for that app alone. The paths of Marathon and of
// services are left to the API.
package appproxy

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// Config configures a Proxy.
type Config struct {
	Feed state.Feed
	// Auth authenticates the requests that have no pass.
	Auth api.Authenticator
	// ClusterKeys returns the keys with which passes are sealed.
	ClusterKeys func() *auth.ClusterKeys
	// Limits apply apart from those of the API, so that apps which hang take nothing from it.
	// Every request counts as a stream.
	Limits api.Limits
	Log    *slog.Logger
}

// Proxy passes requests on to apps. Close it after its listener.
type Proxy struct {
	c      Config
	server *api.Server
	names  atomic.Pointer[names]
	jars   jars
	busy   busy
	// brief and patient reach apps with and without buffering.
	brief, patient *http.Transport
}

const (
	root       = "/service/"
	permission = "/service"
	maxUpload  = 32 << 30
)

var mayWrite = auth.Permission{Path: permission, Action: auth.ActionWrite}

// New returns a Proxy.
func New(c Config) (*Proxy, error) {
	p := &Proxy{c: c, brief: newTransport(answerWithin), patient: newTransport(unbufferedWithin)}
	p.busy.begun = make(chan struct{}, 1)
	table, err := api.NewTable(api.Dialect{Name: "portal", Routes: p.Routes(), WriteError: writeError})
	if err != nil {
		return nil, fmt.Errorf("build the routes of %s: %w", root, err)
	}
	p.server = api.New(api.Config{Table: table, Auth: p, Log: c.Log, Limits: c.Limits})
	return p, nil
}

// Routes returns the proxy's routes, for lists. They are not part of the API's table,
// because the state decides which paths are theirs.
func (p *Proxy) Routes() []api.Route {
	var routes []api.Route
	for _, method := range []string{http.MethodGet, http.MethodOptions, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete} {
		need := mayWrite
		if method == http.MethodGet || method == http.MethodOptions {
			need.Action = auth.ActionRead
		}
		routes = append(routes, api.Route{
			Method: method, Pattern: root + "{name...}", Access: api.Permitted, Need: need, Below: true, Stream: true, Upload: maxUpload,
			Handler: api.Handle(p.c.Log, writeError, p.serve),
		})
	}
	return routes
}

// visit is a request to the proxy.
type visit struct {
	view state.View
	pass string // "" unless the request comes from a frame
	// name is that of the apps, or the first part of the path if there are none.
	name string
	apps []*state.AppRow
	// rest is the escaped path after the name: "", or beginning with a slash.
	rest, query string
	// program is set if the client has its token in a header, and is no browser.
	program bool
	// toAPI, if set, answers in place of the proxy if the user sees none of the apps.
	toAPI func(http.ResponseWriter)
}

// prefix returns /service/NAME.
func (v *visit) prefix() string { return (&url.URL{Path: root + v.name}).EscapedPath() }

// address returns the path and query that were asked for, without the pass.
func (v *visit) address() string {
	out := v.prefix() + "/" + strings.TrimPrefix(v.rest, "/")
	if v.query != "" {
		out += "?" + v.query
	}
	return out
}

type visitKey struct{}

func visitOf(r *http.Request) *visit { return r.Context().Value(visitKey{}).(*visit) }

// Before returns a handler that answers the proxy's requests and leaves the others to next.
func (p *Proxy) Before(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		v, ok := p.claim(r)
		if !ok {
			next.ServeHTTP(w, r)
			return
		}
		if asked := r; v.pass == "" && strings.Contains(strings.TrimPrefix(r.URL.EscapedPath(), root), "/v1/") {
			v.toAPI = func(w http.ResponseWriter) { next.ServeHTTP(w, asked) }
		}
		if len(v.apps) == 0 && v.toAPI != nil { // for a service that does not exist, the API has better words
			v.toAPI(w)
			return
		}
		// The server would tidy the app's path, read its query and log the pass.
		r = r.WithContext(context.WithValue(r.Context(), visitKey{}, v))
		r.URL = &url.URL{Path: root + "-"}
		p.server.ServeHTTP(w, r)
	})
}

// claim returns the visit of a request, unless the request is for the API.
func (p *Proxy) claim(r *http.Request) (*visit, bool) {
	path, pass := r.URL.EscapedPath(), ""
	if after, ok := strings.CutPrefix(path, passRoot); ok {
		pass, after, _ = strings.Cut(after, "/")
		path = "/" + after
	}
	path, ok := strings.CutPrefix(path, root)
	if !ok {
		return nil, false
	}
	view := p.c.Feed.View()
	if plain, err := url.PathUnescape(path); err != nil || reserved(view, plain) {
		return nil, false
	}
	v := &visit{view: view, pass: pass, query: r.URL.RawQuery}
	v.program = pass == "" && r.Header.Get("Authorization") != "" && r.Header.Get("Sec-Fetch-Site") == ""
	v.name, v.rest, v.apps = p.namesIn(view).find(path)
	return v, true
}

// Authenticate implements api.Authenticator. A request from a frame has only its pass.
func (p *Proxy) Authenticate(r *http.Request) (auth.Principal, error) {
	if v := visitOf(r); v.pass != "" {
		return p.checkPass(r, v, time.Now())
	}
	return p.c.Auth.Authenticate(r)
}

func (p *Proxy) serve(w http.ResponseWriter, r *http.Request) error {
	v := visitOf(r)
	v.apps = slices.DeleteFunc(slices.Clone(v.apps), func(row *state.AppRow) bool { return !api.Cut(r.Context(), v.view).Sees(row.App.ID) })
	if len(v.apps) == 0 { // the answer must not tell whether another team has the name
		if v.name, _, _ = strings.Cut(v.name, "/"); v.toAPI != nil {
			v.toAPI(w)
			return nil
		}
	}
	for _, row := range v.apps {
		err := api.MayReach(r, row.App.ID)
		if err == nil && r.Header.Get("Upgrade") != "" { // messages go both ways
			err = auth.Allow(api.PrincipalOf(r.Context()), mayWrite.On(row.App.ID))
		}
		if err != nil {
			return err
		}
	}
	app, err := v.app()
	switch {
	case err != nil:
		return err
	case v.pass == "" && !v.program:
		return p.frame(w, r, v)
	case r.Header.Get("Service-Worker") != "":
		return fmt.Errorf("%w: an app below %s cannot have a service worker: give it a route", dcos.ErrDenied, root)
	case v.pass != "" && r.Header.Get("Sec-Fetch-Dest") == "document" && !api.FromOtherSite(r):
		return redirect(w, v.address()) // a copied address: outside a frame the app could lead the tab anywhere
	case v.rest == "":
		return redirect(w, v.through(v.address()))
	case v.pass != "" && r.Method == http.MethodOptions && r.Header.Get("Access-Control-Request-Method") != "":
		preflight(w, r)
		return nil
	}
	return p.forward(w, r, v, app)
}

func redirect(w http.ResponseWriter, to string) error {
	w.Header().Set("Location", to)
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(http.StatusTemporaryRedirect)
	return nil
}

// Close closes all idle connections.
func (p *Proxy) Close() {
	p.brief.CloseIdleConnections()
	p.patient.CloseIdleConnections()
}
