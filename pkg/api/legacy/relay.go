package legacy

import (
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// An agent knows no users. So it relays what comes to its port to a master, which treats
// it as a request for /agent/NODE/. An agent that lies about a client's address gains
// only what it has itself.

// callerHeader has both ends of the client's connection to the agent.
const callerHeader = "X-Dcos-Caller"

// Relay returns the handler of the port of Mesos' agent. pass sends a request to a master.
func Relay(pass api.Handler, log *slog.Logger) (http.Handler, error) {
	relay := func(w http.ResponseWriter, r *http.Request) error {
		r.Header.Del(callerHeader)
		if c := callerOf(r); c.from.IsValid() {
			r.Header.Set(callerHeader, c.from.String()+" "+c.to.String())
		}
		// Streams have no deadline, and a client that was refused must not keep its connection.
		defer func() { _ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(lingering)) }()
		return pass(w, r)
	}
	healthy := func(http.ResponseWriter, *http.Request) {}
	table, err := api.NewTable(api.Dialect{Name: "relay", WriteError: api.WriteProblem, Routes: []api.Route{
		{Method: http.MethodGet, Pattern: "/health", Access: api.Public, Handler: healthy},
		{Method: http.MethodGet, Pattern: "/slave(1)/health", Access: api.Public, Handler: healthy},
		{Pattern: "/", Access: api.LoggedIn, Stream: true, Upload: api.Endless, Handler: api.Handle(log, api.WriteProblem, relay)},
	}})
	if err != nil {
		return nil, err
	}
	return api.New(api.Config{Table: table, Auth: api.Trusted{ID: "relay", Kind: auth.KindNode}, Log: log}), nil
}

// Relayed serves a request that the agent of a node has relayed.
func (d *Server) Relayed(w http.ResponseWriter, r *http.Request, node dcos.NodeID) {
	v := d.c.Feed.View()
	n, ok := v.Node(node)
	if !ok {
		api.WriteProblem(w, r, fmt.Errorf("node %s is not a member of the cluster: %w", node, dcos.ErrNotFound))
		return
	}
	// Wrong passwords count for the node, which could name any address.
	c := caller{host: "node " + string(node)}
	if from, to, ok := strings.Cut(r.Header.Get(callerHeader), " "); ok {
		c.from, c.to = endOf(from), endOf(to)
	}
	if host, _, _ := net.SplitHostPort(r.Host); strings.EqualFold(host, n.Hostname) {
		r.Host = n.IP // offers have that name, so it is no stranger's
	}
	d.pass(w, r, "/agent/"+url.PathEscape(string(node)), c)
}
