// Package gateway forwards requests from a master to the APIs of agents, for the logs,
// files, consoles and usage of tasks.
//
// A request reaches only the agent that its path names, over mutual TLS and without the
// caller's credentials. Errors distinguish an agent that cannot be reached from a node
// that does not exist. The table of routes decides who may make a request, except that
// the gateway itself checks the permission for files that are requested by the path of
// logs. The gateway does not read what it forwards.
package gateway

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"

	"github.com/dcos-go/dcos/pkg/agent/sandbox"
	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// Config configures a Gateway.
type Config struct {
	Feed state.Feed
	// Dial connects to the API of a node's agent over mutual TLS, and verifies that it
	// is this node.
	Dial func(ctx context.Context, node dcos.NodeID, addr string) (net.Conn, error)
	// Leader returns the master that leads as far as this one knows, or 0. It may be nil.
	Leader func() dcos.MasterID
	Log    *slog.Logger
}

var (
	readApps  = auth.Permission{Path: auth.AppsPath, Action: auth.ActionRead}
	enterApps = auth.Permission{Path: auth.AppsPath, Action: auth.ActionExec}
	readLogs  = auth.Permission{Path: auth.LogsPath, Action: auth.ActionRead}
	readFiles = auth.Permission{Path: auth.FilesPath, Action: auth.ActionRead}
)

// Gateway forwards requests to agents. Close it after its listener.
type Gateway struct {
	c     Config
	mu    sync.Mutex
	peers map[dcos.NodeID]*peer // guarded by mu
}

// peer holds the connections to one agent at one address.
type peer struct {
	addr string
	*api.Peer
}

// New returns a Gateway.
func New(c Config) *Gateway { return &Gateway{c: c, peers: map[dcos.NodeID]*peer{}} }

// Routes returns the routes that the gateway forwards.
func (g *Gateway) Routes() api.Dialect {
	d := api.Dialect{Name: "gateway", WriteError: api.WriteProblem}
	add := func(pattern string, r api.Route, h api.Handler) {
		r.Method, r.Pattern, r.Access, r.Handler = http.MethodGet, "/system/v1/agent/{node}/"+pattern, api.Permitted, api.Handle(g.c.Log, api.WriteProblem, h)
		d.Routes = append(d.Routes, r)
	}
	ofTask := func(pattern string, need auth.Permission, stream bool) {
		add(pattern+"/{task}", api.Route{Need: need, Below: true, Stream: stream}, func(w http.ResponseWriter, r *http.Request) error {
			if err := api.MayReachTask(r, need, dcos.TaskID(r.PathValue("task"))); err != nil {
				return err
			}
			if need == enterApps {
				err := api.MayEnter(r, g.c.Feed.View(), dcos.TaskID(r.PathValue("task")))
				if pattern == "attach" && errors.Is(err, dcos.ErrNotFound) {
					// The task of a short run may be gone when its client attaches.
					r.URL.RawQuery = api.OnlyEnded
				} else if err != nil {
					return err
				}
			}
			return g.Pass(w, r)
		})
	}
	add("logs/{rest...}", api.Route{Need: readLogs, Below: true, Stream: true}, g.logs)
	add("images", api.Route{Need: auth.Permission{Path: "/nodes", Action: auth.ActionRead}}, g.Pass)
	add("usage", api.Route{Need: readApps, Below: true}, g.usage)
	ofTask("usage", readApps, false)
	ofTask("exec", enterApps, true)
	ofTask("attach", enterApps, true) // it may write to the task's input
	ofTask("output", readLogs, true)
	return d
}

// Ask sends a request of this master itself to an agent.
func (g *Gateway) Ask(node dcos.NodeID, r *http.Request) (*http.Response, error) {
	n, ok := g.c.Feed.View().Node(node)
	if !ok {
		return nil, fmt.Errorf("node %.80q: %w", node, dcos.ErrNotFound)
	}
	g.mark(r)
	res, err := g.peer(n).RoundTrip(r)
	if err != nil {
		return nil, fmt.Errorf("node %s (%s) at %s cannot be reached: %w: %w", n.ID, n.State, n.Addr, dcos.ErrUnavailable, err)
	}
	return res, nil
}

// logs forwards a request for a log. The same path also gives access to any other file of
// a sandbox, as in dcos-log. That needs the permission for files, as it does elsewhere.
func (g *Gateway) logs(w http.ResponseWriter, r *http.Request) error {
	task := api.TaskAfter("v2/task/", r.PathValue("rest"))
	if err := api.MayReachTask(r, readLogs, task); err != nil {
		return err
	}
	if !isLog(r.PathValue("rest")) {
		if err := api.MayReachTask(r, readFiles, task); err != nil {
			return err
		}
	}
	return g.Pass(w, r)
}

// isLog reports whether a path asks for stdout or stderr and not for another file.
func isLog(path string) bool {
	_, file, named := strings.Cut(path, "/file/")
	if !named {
		return !strings.HasSuffix(path, "/browse")
	}
	file = strings.TrimSuffix(file, "/download")
	return file == sandbox.Stdout || file == sandbox.Stderr
}

// Pass forwards a request, whose permission has been checked, to the node in its path.
func (g *Gateway) Pass(w http.ResponseWriter, r *http.Request) error {
	id := dcos.NodeID(r.PathValue("node"))
	n, ok := g.c.Feed.View().Node(id)
	if !ok {
		return fmt.Errorf("node %.80q: %w; `dcos node list` shows the nodes", id, dcos.ErrNotFound)
	}
	// The agent knows no users. The permission has been checked here.
	r.Header.Del("Authorization")
	r.Header.Del("Cookie")
	api.ForUser(r)
	g.mark(r)
	if err := g.peer(n).Pass(w, r); err != nil {
		why := n.State.String()
		if n.Why != "" {
			why += ": " + n.Why
		}
		return fmt.Errorf("node %s (%s) at %s cannot be reached: %w", n.ID, why, n.Addr, err)
	}
	return nil
}

func (g *Gateway) mark(r *http.Request) {
	if g.c.Leader != nil && g.c.Leader() == 0 {
		r.Header.Set(api.NoLeaderHeader, "true")
	}
}

// peer returns the connections to a node. It replaces them if the node's address has
// changed.
func (g *Gateway) peer(n *dcos.Node) *peer {
	g.mu.Lock()
	defer g.mu.Unlock()
	p := g.peers[n.ID]
	if p != nil && p.addr == n.Addr {
		return p
	}
	if p != nil {
		p.Close()
	}
	g.dropRemoved()
	id, addr := n.ID, n.Addr
	p = &peer{addr, api.NewPeer(func(ctx context.Context) (net.Conn, error) { return g.c.Dial(ctx, id, addr) })}
	g.peers[id] = p
	return p
}

// dropRemoved closes the connections to removed nodes. The caller holds mu.
func (g *Gateway) dropRemoved() {
	v := g.c.Feed.View()
	for id, p := range g.peers {
		if _, ok := v.Node(id); !ok {
			p.Close()
			delete(g.peers, id)
		}
	}
}

// Close closes all idle connections.
func (g *Gateway) Close() {
	g.mu.Lock()
	defer g.mu.Unlock()
	for id, p := range g.peers {
		p.Close()
		delete(g.peers, id)
	}
}
