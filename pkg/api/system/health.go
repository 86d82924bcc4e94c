package system

import (
	"fmt"
	"net/http"
	"slices"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

const healthRoot = "/system/health/v1"

// The values of health.
const (
	healthy   = 0
	unhealthy = 1
)

// machine is a master or an agent. A machine that is both is listed twice.
type machine struct {
	IP     string `json:"host_ip"`
	Health int    `json:"health"`
	Role   string `json:"role"`

	name, trouble string
}

// unit is a service of systemd. DC/OS had dozens on each machine, and dcos has one.
type unit struct {
	ID          string `json:"id"`
	Name        string `json:"name"`
	Description string `json:"description"`
	Health      int    `json:"health"`
	Output      string `json:"output"`
	Help        string `json:"help"`
}

func (s *server) machinesOf(v state.View) []machine {
	all := []machine{}
	for m := range v.Masters() {
		one := machine{IP: hostOf(m.API), Role: "master", name: m.Name}
		if !s.Alive(m.ID) {
			one.Health, one.trouble = unhealthy, "master "+m.Name+" does not answer"
		}
		all = append(all, one)
	}
	for n := range v.Nodes() {
		one := machine{IP: n.IP, Role: "agent", name: n.Hostname}
		if isPublic(n) {
			one.Role = "agent_public"
		}
		if n.State != dcos.NodeActive {
			one.Health, one.trouble = unhealthy, fmt.Sprintf("agent %s is %s", n.Hostname, n.State)
		}
		all = append(all, one)
	}
	return all
}

// named returns the machines with the address or the host name in a request's path.
func (s *server) named(w http.ResponseWriter, r *http.Request) ([]machine, error) {
	v, err := s.State.View(w, r)
	if err != nil {
		return nil, err
	}
	host := r.PathValue("host")
	found := slices.DeleteFunc(s.machinesOf(v), func(m machine) bool { return m.IP != host && m.name != host })
	if len(found) == 0 {
		return nil, fmt.Errorf("machine %.80q: %w; `dcos node list` shows the machines", host, dcos.ErrNotFound)
	}
	return found, nil
}

func (s *server) machines(w http.ResponseWriter, r *http.Request) error {
	v, err := s.State.View(w, r)
	if err == nil {
		api.WriteJSON(w, http.StatusOK, map[string][]machine{"nodes": s.machinesOf(v)})
	}
	return err
}

func (s *server) machine(w http.ResponseWriter, r *http.Request) error {
	found, err := s.named(w, r)
	if err == nil {
		api.WriteJSON(w, http.StatusOK, found[0])
	}
	return err
}

func (s *server) machineUnits(w http.ResponseWriter, r *http.Request) error {
	found, err := s.named(w, r)
	if err == nil {
		writeUnits(w, found)
	}
	return err
}

func (s *server) units(w http.ResponseWriter, r *http.Request) error {
	v, err := s.State.View(w, r)
	if err == nil {
		writeUnits(w, s.machinesOf(v))
	}
	return err
}

// writeUnits answers with the unit of some machines. It is healthy if all of them are.
func writeUnits(w http.ResponseWriter, of []machine) {
	u := unit{ID: "dcos.service", Name: "dcos", Description: "the one process of a master or an agent"}
	if i := slices.IndexFunc(of, func(m machine) bool { return m.Health != healthy }); i >= 0 {
		u.Health, u.Output, u.Help = unhealthy, of[i].trouble, "see `dcos status` and `dcos doctor`"
	}
	api.WriteJSON(w, http.StatusOK, map[string][]unit{"units": {u}})
}

// noBundles refuses the routes of diagnostics bundles. Clients show one of the two fields.
func noBundles(w http.ResponseWriter, _ *http.Request) {
	const text = "diagnostics bundles are not supported: use `dcos doctor`, `dcos status` and `dcos node log` of dcos' own command line"
	api.WriteJSON(w, http.StatusNotImplemented, map[string]string{"status": text, "error": text})
}
