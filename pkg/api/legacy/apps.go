package legacy

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// An address does not tell an app: all tasks of a node call from the node's. So the master
// asks the node's agent whether the connection belongs to a task of a listed app.

const (
	// askWithin bounds the wait for the agent's answer.
	askWithin = 5 * time.Second
	// maxOpeners bounds the answers that are kept. Beyond it, all are forgotten.
	maxOpeners = 4096
)

// openers remembers which task has opened a connection.
type openers struct {
	mu     sync.Mutex
	byConn map[net.Conn]dcos.TaskID // guarded by mu
}

func (o *openers) get(c net.Conn) (dcos.TaskID, bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	id, ok := o.byConn[c]
	return id, ok
}

func (o *openers) put(c net.Conn, id dcos.TaskID) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.byConn == nil || len(o.byConn) >= maxOpeners {
		o.byConn = map[net.Conn]dcos.TaskID{}
	}
	o.byConn[c] = id
}

// appOf returns the entry of the app whose task has made a request, or nil.
func (d *Server) appOf(ctx context.Context, v state.View, c caller) (*config.Trust, error) {
	address := c.from.Addr().String()
	if c.from.Addr().IsLoopback() && c.conn != nil {
		address = d.c.Address
	}
	for i := range d.c.Trust {
		entry := &d.c.Trust[i]
		if entry.App == "" {
			continue
		}
		for k := range v.TasksOf(dcos.AppID(entry.App)) {
			if n, ok := v.Node(k.Node); !ok || !k.Live() || n.IP != address {
				continue
			}
			if known, ok := d.openers.get(c.conn); ok && known == k.ID {
				return entry, nil
			}
			opened, err := d.ask(ctx, v, k, c)
			if err != nil {
				return nil, fmt.Errorf("%w: cannot find out whether this request comes from %s: %w", dcos.ErrUnavailable, entry.App, err)
			}
			if opened {
				if c.conn != nil {
					d.openers.put(c.conn, k.ID)
				}
				return entry, nil
			}
		}
	}
	return nil, nil
}

// ask asks a task's agent whether the task has opened the caller's connection.
func (d *Server) ask(ctx context.Context, v state.View, k *dcos.Task, c caller) (opened bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, askWithin)
	defer cancel()
	q := url.Values{"from": {c.from.String()}, "to": {c.to.String()}, "task": {string(k.ID)}}
	if def, ok := v.AppVersion(k.App, k.Version); ok && def.Pod != nil {
		for i := range def.Pod.Containers {
			q.Add("task", string(dcos.ContainerTaskID(k.ID, def.Pod.Containers[i].Name)))
		}
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, openedRoute+"?"+q.Encode(), http.NoBody)
	if err != nil {
		return false, err
	}
	res, err := d.c.Ask(k.Node, req)
	if err != nil {
		return false, err
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		return false, fmt.Errorf("node %s answers %s; is its dcos older than the masters'?", k.Node, res.Status)
	}
	err = json.NewDecoder(io.LimitReader(res.Body, 16)).Decode(&opened)
	return opened, err
}

const openedRoute = "/system/v1/opened"

// Sockets knows the connections of an agent's tasks.
type Sockets interface {
	// Opened reports whether a task has opened the TCP connection whose other end sees
	// these addresses.
	Opened(id dcos.TaskID, from, to netip.AddrPort) bool
}

// AgentRoutes returns the route by which masters ask an agent whose connection it is.
func AgentRoutes(s Sockets, log *slog.Logger) api.Dialect {
	opened := func(w http.ResponseWriter, r *http.Request) error {
		q := r.URL.Query()
		from, to := endOf(q.Get("from")), endOf(q.Get("to"))
		if !from.IsValid() || !to.IsValid() {
			return fmt.Errorf("%w: from and to: expected ADDRESS:PORT", dcos.ErrInvalid)
		}
		api.WriteJSON(w, http.StatusOK, slices.ContainsFunc(q["task"], func(id string) bool { return s.Opened(dcos.TaskID(id), from, to) }))
		return nil
	}
	return api.Dialect{Name: "door", WriteError: api.WriteProblem, Routes: []api.Route{
		{Method: http.MethodGet, Pattern: openedRoute, Access: api.LoggedIn, Handler: api.Handle(log, api.WriteProblem, opened)},
	}}
}
