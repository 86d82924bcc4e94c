// Package legacy lets in the clients of Mesos and Marathon that cannot log in as dcos'
// own do: those that speak only plain HTTP, send a password with every request, or send
// none at all.
//
// It finds out which user a request stands for, gives the request a token of that user,
// and passes it to the API under the path that it has there. So it grants nothing: the
// API's table decides, and forwarding to the leader needs nothing new. Only the routes of
// Mesos, Marathon and the registry can be reached this way. Browsers and proxies are never trusted
// for their address, since they send what others tell them to.
package legacy

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/registry"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/link"
	"github.com/dcos-go/dcos/pkg/state"
)

// Logins turns passwords and users into tokens. *auth.Gate implements it.
type Logins interface {
	Basic(ctx context.Context, users auth.Users, uid, password, host string) (string, error)
	TokenOf(u *dcos.User) (string, error)
}

// Config configures a Server.
type Config struct {
	// API is the master's API.
	API    http.Handler
	Feed   state.Feed
	Logins Logins
	Trust  []config.Trust
	// Names are further host names by which clients without a login may call this master.
	Names []string
	// Address is this machine's address, which its agent has too.
	Address string
	// Ask sends a request of this master to an agent.
	Ask func(dcos.NodeID, *http.Request) (*http.Response, error)
	Log *slog.Logger
}

// Server is a master's way in for old clients.
type Server struct {
	c       Config
	openers openers
	told    told
}

// New returns a Server.
func New(c Config) *Server { return &Server{c: c} }

// caller is where a request comes from.
type caller struct {
	// from and to are the ends of the client's connection. They are not valid if the
	// client cannot be trusted for its address.
	from, to netip.AddrPort
	// conn is that connection, if it ends at this master.
	conn net.Conn
	// host is what wrong passwords are counted by.
	host string
	// asks means that it tries without a login first, to learn which kind is wanted.
	asks bool
}

// callerOf returns the caller of a request that has come to this machine directly.
func callerOf(r *http.Request) caller {
	from := endOf(r.RemoteAddr)
	c := caller{host: link.HostOf(net.TCPAddrFromAddrPort(from)).String()}
	if local, ok := r.Context().Value(http.LocalAddrContextKey).(net.Addr); ok && !proxied(r) {
		c.from, c.to, c.conn = from, endOf(local.String()), api.ConnOf(r.Context())
	}
	return c
}

// endOf parses an end of a connection. The result is not valid if text is none.
func endOf(text string) netip.AddrPort {
	end, _ := netip.ParseAddrPort(text)
	return netip.AddrPortFrom(end.Addr().Unmap().WithZone(""), end.Port())
}

// Mesos serves Mesos' port: what the API has below /mesos lies at its root.
func (d *Server) Mesos(w http.ResponseWriter, r *http.Request) {
	if !d.refuseLibprocess(w, r) {
		d.pass(w, r, "/mesos", callerOf(r))
	}
}

// Marathon serves Marathon's port.
func (d *Server) Marathon(w http.ResponseWriter, r *http.Request) {
	if !below(r, "/v2", "/ping") {
		api.WriteProblem(w, r, fmt.Errorf("%w: %s: this port has only Marathon's /v2 and /ping; the web page and all else are on the API port", api.ErrNoRoute, r.URL.Path))
		return
	}
	d.pass(w, r, "", callerOf(r))
}

// Secure serves the API port. It takes Basic logins for the routes of Mesos, Marathon and the
// registry there, and trusts nobody for an address.
func (d *Server) Secure(w http.ResponseWriter, r *http.Request) {
	if registry.Claims(r.URL.Path) {
		d.pass(w, r, client.RegistryPath, caller{host: callerOf(r).host, asks: true})
		return
	}
	if _, _, basic := r.BasicAuth(); basic && !fromBrowser(r) &&
		below(r, "/mesos", "/master", "/api/v1", "/agent", "/slave", "/v2", "/marathon", "/service/marathon") {
		d.pass(w, r, "", caller{host: callerOf(r).host})
		return
	}
	d.c.API.ServeHTTP(w, r)
}

// below reports whether a request is for one of these paths, or one below it. The API
// has no route for a path with dot segments, so they lead nowhere else.
func below(r *http.Request, roots ...string) bool {
	path := strings.TrimLeft(r.URL.EscapedPath(), "/")
	for _, root := range roots {
		if rest, ok := strings.CutPrefix(path, root[1:]); ok && (rest == "" || rest[0] == '/') {
			return true
		}
	}
	return false
}

// pass gives a request to the API, with prefix before its path.
func (d *Server) pass(w http.ResponseWriter, r *http.Request, prefix string, from caller) {
	r = r.WithContext(api.WithLogin(r.Context(), func(w http.ResponseWriter, r *http.Request) error {
		token, err := d.token(r, from)
		if err == nil {
			r.Header.Set("Authorization", "token="+token)
		} else if !fromBrowser(r) { // a browser would ask its user for the password
			w.Header().Set("WWW-Authenticate", `Basic realm="dcos"`)
		}
		return err
	}))
	r.Header.Del("Cookie") // browsers send it to every port of a host
	moved := *r.URL
	moved.Path, moved.RawPath = prefix+moved.Path, prefix+r.URL.EscapedPath()
	r.URL = &moved
	d.c.API.ServeHTTP(w, r)
}

// token returns a token of the user that a request stands for. A wrong login is refused
// wherever it comes from.
func (d *Server) token(r *http.Request, from caller) (string, error) {
	uid, password, basic := r.BasicAuth()
	if !basic {
		token, err := auth.FromHeader(r.Header.Get("Authorization"))
		if err != nil {
			return "", fmt.Errorf("%w: unknown form of the Authorization header; expected `Basic ...`, `Bearer ...` or `token=...`", dcos.ErrUnauthenticated)
		}
		if token != "" {
			return token, nil
		}
	}
	if fromBrowser(r) {
		return "", fmt.Errorf("%w: this port takes requests from browsers (those with Origin, Referer, jsonp or a browser's User-Agent) only with a token: use the web page on the API port", dcos.ErrUnauthenticated)
	}
	v := d.c.Feed.View()
	if err := api.RequireState(v); err != nil {
		return "", err
	}
	if uid != "" { // some clients send an empty login for none
		return d.c.Logins.Basic(r.Context(), v, uid, password, from.host)
	}
	if from.asks {
		return "", fmt.Errorf("%w: log in as a user of dcos, with a password or a token", dcos.ErrUnauthenticated)
	}
	u, err := d.trusted(r, v, from)
	if err != nil {
		// Old clients retry in silence, so the operator learns the reason here.
		if d.told.due("login " + from.host) {
			d.c.Log.Warn("refused a request without a login", "from", from.host, "path", clip(r.URL.Path), "err", err)
		}
		return "", err
	}
	return d.c.Logins.TokenOf(u)
}

// clip shortens a client's text for the log.
func clip(text string) string { return fmt.Sprintf("%.120s", text) }
