// Package system answers for the small components of DC/OS that its command line and
// its users' scripts ask: Mesos-DNS, dcos-net, the health API and the metrics API.
//
// Every answer is another view of what dcos knows anyway. The package changes nothing.
package system

import (
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/traffic/names"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/state"
)

// Config holds what the routes need.
type Config struct {
	State api.State
	// Leader returns the leading master, 0 if there is none.
	Leader func() dcos.MasterID
	// Alive reports whether a master answers.
	Alive func(dcos.MasterID) bool
	// Usage returns what a node last reported. Only the leader knows it.
	Usage func(dcos.NodeID) (wire.Usage, bool)
	// Ask sends a request of this master to an agent.
	Ask func(dcos.NodeID, *http.Request) (*http.Response, error)
	Log *slog.Logger
}

type server struct{ Config }

// Routes returns the routes.
func Routes(c Config) api.Dialect {
	s := &server{c}
	d := api.Dialect{Name: "system", WriteError: api.WriteProblem}
	read := func(pattern, grant string, by api.Place, h api.Handler) {
		d.Routes = append(d.Routes, api.Route{
			Method: http.MethodGet, Pattern: pattern, Access: api.Permitted, Need: auth.Permission{Path: grant, Action: auth.ActionRead},
			AnsweredBy: by, Handler: api.Handle(c.Log, api.WriteProblem, h),
		})
	}
	read("/mesos_dns/v1/hosts/{name}", "/apps", api.AnyMaster, s.hosts)
	read("/net/v1/nodes", "/nodes", api.AnyMaster, s.addresses)
	read(healthRoot+"/nodes", "/nodes", api.AnyMaster, s.machines)
	read(healthRoot+"/nodes/{host}", "/nodes", api.AnyMaster, s.machine)
	read(healthRoot+"/nodes/{host}/units", "/nodes", api.AnyMaster, s.machineUnits)
	read(healthRoot+"/units", "/nodes", api.AnyMaster, s.units)
	read(metricsRoot+"/node", "/nodes", api.LeaderOnly, s.nodeMetrics)
	read(metricsRoot+"/containers", "/apps", api.AnyMaster, s.containers)
	read(metricsRoot+"/containers/{container}", "/apps", api.AnyMaster, s.containerMetrics)
	read(metricsRoot+"/containers/{container}/app", "/apps", api.AnyMaster, noMetrics)
	for _, route := range []string{
		"GET /diagnostics", "GET /diagnostics/{rest...}", "PUT /diagnostics/{id}", "DELETE /diagnostics/{id}",
		"GET /report/diagnostics/{rest...}", "POST /report/diagnostics/{rest...}",
	} {
		method, pattern, _ := strings.Cut(route, " ")
		d.Routes = append(d.Routes, api.Route{Method: method, Pattern: healthRoot + pattern, Access: api.LoggedIn, Handler: noBundles})
	}
	d.Routes = append(d.Routes, api.Route{Method: http.MethodGet, Pattern: "/dcos-metadata/ui-config.json", Access: api.LoggedIn, Handler: settings})
	return d
}

// settings tells the command line that the logs of tasks are files in their sandboxes.
func settings(w http.ResponseWriter, _ *http.Request) {
	type object = map[string]any
	api.WriteJSON(w, http.StatusOK, object{"uiConfiguration": object{"plugins": object{"mesos": object{"logging-strategy": "logrotate"}}}})
}

// hosts answers with the addresses of a name. Like Mesos-DNS, it answers with one empty
// entry if there are none.
func (s *server) hosts(w http.ResponseWriter, r *http.Request) error {
	v, err := s.State.View(w, r)
	if err != nil {
		return err
	}
	name := strings.ToLower(strings.TrimSuffix(r.PathValue("name"), "."))
	asked, index := name, &names.Index{}
	switch name {
	case "marathon.mesos": // the leader is Marathon
		asked = "leader.mesos"
	case "leader.mesos", "master.mesos": // these need no index, which takes a look at every app
	default:
		index = names.NewIndex(v)
	}
	type host struct {
		Host string `json:"host"`
		IP   string `json:"ip"`
	}
	var out []host
	for _, h := range index.Answer(v, s.Leader(), asked).Hosts {
		out = append(out, host{name + ".", h.Addr().String()})
	}
	if out == nil {
		out = []host{{}}
	}
	api.WriteJSON(w, http.StatusOK, out)
	return nil
}

// addresses answers with the addresses of all machines. dcos knows no addresses but those
// that machines advertise, so these stand for the public ones of masters, edges and public
// agents. A master's has the API's port, because clients put only a scheme before it.
func (s *server) addresses(w http.ResponseWriter, r *http.Request) error {
	v, err := s.State.View(w, r)
	if err != nil {
		return err
	}
	type entry struct {
		Hostname string   `json:"hostname"`
		Private  string   `json:"private_ip"`
		Public   []string `json:"public_ips"`
	}
	out, masters, edges := []entry{}, map[string]bool{}, map[dcos.NodeID]bool{}
	for m := range v.Masters() {
		ip := hostOf(m.API)
		masters[ip] = true
		out = append(out, entry{m.Name, ip, []string{strings.TrimSuffix(m.API, ":443")}})
	}
	for _, g := range v.EdgeGroups() {
		for _, n := range v.Edges(g.Name) {
			edges[n.ID] = true
		}
	}
	for n := range v.Nodes() {
		e := entry{n.Hostname, n.IP, []string{}}
		if edges[n.ID] || isPublic(n) {
			e.Public = []string{n.IP}
		}
		if !masters[n.IP] {
			out = append(out, e)
		}
	}
	api.WriteJSON(w, http.StatusOK, out)
	return nil
}

func isPublic(n *dcos.Node) bool { return n.Attributes["public_ip"] == "true" }

func hostOf(address string) string {
	host, _, _ := net.SplitHostPort(address) // the state has only whole addresses
	return host
}

// node returns the node that a request's path names.
func (s *server) node(w http.ResponseWriter, r *http.Request) (state.View, *dcos.Node, error) {
	v, err := s.State.View(w, r)
	if err != nil {
		return v, nil, err
	}
	n, ok := v.Node(dcos.NodeID(r.PathValue("node")))
	if !ok {
		return v, nil, fmt.Errorf("node %.80q: %w; `dcos node list` shows the nodes", r.PathValue("node"), dcos.ErrNotFound)
	}
	return v, n, nil
}
