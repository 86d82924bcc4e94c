package mesos

import (
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"strconv"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos/convert"
	"github.com/dcos-go/dcos/pkg/resource"
)

// summary is the document of /state-summary.
type summary struct {
	Hostname   string             `json:"hostname"`
	Cluster    string             `json:"cluster"`
	Slaves     []slave            `json:"slaves"`
	Frameworks []frameworkSummary `json:"frameworks"`

	// What it was made from:
	index  dcos.Index
	leader dcos.MasterID
	offers *offers

	apps resource.Set // what the tasks and reservations of apps hold
}

type resources struct {
	CPUs  float64 `json:"cpus"`
	GPUs  float64 `json:"gpus"`
	Mem   float64 `json:"mem"`
	Disk  float64 `json:"disk"`
	Ports string  `json:"ports,omitempty"`
}

// counts holds the number of tasks in each state.
type counts struct {
	Staging  int `json:"TASK_STAGING"`
	Starting int `json:"TASK_STARTING"`
	Running  int `json:"TASK_RUNNING"`
	Killing  int `json:"TASK_KILLING"`
	Finished int `json:"TASK_FINISHED"`
	Killed   int `json:"TASK_KILLED"`
	Failed   int `json:"TASK_FAILED"`
	Lost     int `json:"TASK_LOST"`
	Error    int `json:"TASK_ERROR"`
	Unreach  int `json:"TASK_UNREACHABLE"`
}

type slave struct {
	ID             string               `json:"id"`
	Hostname       string               `json:"hostname"`
	Port           int                  `json:"port"`
	PID            string               `json:"pid"`
	Attributes     map[string]string    `json:"attributes"`
	Domain         *domain              `json:"domain,omitempty"`
	RegisteredTime float64              `json:"registered_time"`
	Resources      resources            `json:"resources"`
	Used           resources            `json:"used_resources"`
	Offered        resources            `json:"offered_resources"`
	Reserved       map[string]resources `json:"reserved_resources"`
	Unreserved     resources            `json:"unreserved_resources"`
	Active         bool                 `json:"active"`
	Deactivated    bool                 `json:"deactivated"`
	Version        string               `json:"version"`
	Capabilities   []string             `json:"capabilities"`
	FrameworkIDs   []string             `json:"framework_ids"`
	DrainInfo      json.RawMessage      `json:"drain_info,omitempty"`
	DrainStart     float64              `json:"estimated_drain_start_time_seconds,omitempty"`
	counts
}

type domain struct {
	FaultDomain struct {
		Region named `json:"region"`
		Zone   named `json:"zone"`
	} `json:"fault_domain"`
}

type named struct {
	Name string `json:"name"`
}

type frameworkSummary struct {
	ID           string        `json:"id"`
	Name         string        `json:"name"`
	Hostname     string        `json:"hostname"`
	WebUI        string        `json:"webui_url,omitempty"`
	Active       bool          `json:"active"`
	Connected    bool          `json:"connected"`
	Recovered    bool          `json:"recovered"`
	Role         string        `json:"role,omitempty"`
	Roles        []dcos.RoleID `json:"roles,omitempty"`
	Used         resources     `json:"used_resources"`
	Offered      resources     `json:"offered_resources"`
	Capabilities []string      `json:"capabilities"`
	SlaveIDs     []string      `json:"slave_ids"`
	counts

	row *dcos.Framework // nil for marathon
}

// summary handles GET /state-summary. Whoever may not read apps sees of other frameworks
// only the ids.
func (s *server) summary(w http.ResponseWriter, r *http.Request) error {
	c, err := s.scene(w, r)
	if err != nil {
		return err
	}
	doc := *s.summaryOf(c)
	if who := api.PrincipalOf(r.Context()); auth.Allow(who, readApps) != nil {
		doc.Frameworks = slices.DeleteFunc(slices.Clone(doc.Frameworks), func(f frameworkSummary) bool {
			return f.row != nil && !auth.OwnsFramework(who, f.row.Owner, f.row.Roles...)
		})
	}
	api.WriteJSON(w, http.StatusOK, doc)
	return nil
}

// summaryOf returns the summary of a scene. It caches the last one, because user
// interfaces request it every few seconds.
func (s *server) summaryOf(c *scene) *summary {
	s.mu.Lock()
	defer s.mu.Unlock()
	if l := s.last; l == nil || l.index != c.Index() || l.leader != c.leader.ID || l.offers != c.offers {
		s.last = c.summarise()
	}
	return s.last
}

func (c *scene) summarise() *summary {
	out := &summary{Hostname: c.hostname(), Cluster: c.cluster.Name, Slaves: []slave{}, index: c.Index(), leader: c.leader.ID, offers: c.offers}
	for n := range c.Nodes() {
		use := useOf(c.View, n)
		out.Slaves = append(out.Slaves, c.slave(n, use))
		out.apps = out.apps.Plus(use.withoutVolumes)
	}
	byNode := make(map[dcos.NodeID]*slave, len(out.Slaves))
	for i := range out.Slaves {
		byNode[dcos.NodeID(out.Slaves[i].ID)] = &out.Slaves[i]
	}
	// The tasks of apps belong to the built-in scheduler, which clients of Mesos know
	// as the framework marathon.
	apps := frameworkSummary{
		ID: c.cluster.ID, Name: "marathon", Hostname: out.Hostname, Active: true, Connected: true, Role: "*",
		Capabilities: []string{}, SlaveIDs: []string{},
	}
	for t := range appTasks(c.View, c.Tasks()) {
		if t.Node != "" {
			apps.count(byNode[t.Node], stateName(t.Task, t.state()), t.Live())
		}
	}
	slices.Sort(apps.SlaveIDs)
	out.Frameworks = append(out.Frameworks, apps)
	for f := range c.Frameworks() {
		out.apps = out.apps.Minus(c.FrameworkUse(f.ID).Holds)
		if !f.Removed() {
			out.Frameworks = append(out.Frameworks, c.frameworkSummary(f, byNode))
		}
	}
	out.Frameworks[0].Used = resourcesOf(out.apps)
	return out
}

// frameworkSummary describes a framework, and counts its tasks on the given nodes too.
func (c *scene) frameworkSummary(f *dcos.Framework, byNode map[dcos.NodeID]*slave) frameworkSummary {
	out := frameworkSummary{
		ID: string(f.ID), Name: f.Name, Hostname: f.Hostname, WebUI: f.WebUI, Active: connected(f), Connected: connected(f), row: f,
		Used: resourcesOf(c.FrameworkUse(f.ID).Holds), Offered: resourcesOf(c.offers.to(f.ID).sum), Capabilities: []string{}, SlaveIDs: []string{},
	}
	for _, one := range convert.FrameworkInfo(f).Capabilities {
		out.Capabilities = append(out.Capabilities, one.GetType().String())
	}
	if f.Capabilities.Has(dcos.CapMultiRole) || len(f.Roles) != 1 {
		out.Roles = f.Roles
	} else {
		out.Role = string(f.Roles[0])
	}
	for t := range frameworkTasks(c.View, f.ID) {
		out.count(byNode[t.Node], t.State().For(f.Capabilities).String(), !t.Ended())
	}
	slices.Sort(out.SlaveIDs)
	return out
}

// count adds a task to its framework and to its node, which may be nil. All tasks of a
// framework must come before those of the next.
func (f *frameworkSummary) count(on *slave, state string, live bool) {
	f.counts.count(state)
	if on == nil {
		return
	}
	on.count(state)
	if n := len(on.FrameworkIDs); live && (n == 0 || on.FrameworkIDs[n-1] != f.ID) {
		on.FrameworkIDs, f.SlaveIDs = append(on.FrameworkIDs, f.ID), append(f.SlaveIDs, on.ID)
	}
}

func (c *scene) slave(n *dcos.Node, use nodeUse) slave {
	port, pid := c.agentAddress(n)
	out := slave{
		ID: string(n.ID), Hostname: n.Hostname, Port: port, PID: pid, Attributes: map[string]string{}, RegisteredTime: seconds(n.CreatedAt),
		Resources: resourcesOf(n.Total), Used: resourcesOf(use.used), Unreserved: resourcesOf(use.unreserved), Offered: resourcesOf(sumOf(c.offers.of(n.ID))),
		Reserved: map[string]resources{}, Active: n.State == dcos.NodeActive, Deactivated: deactivated(n), Version: n.Version,
		Capabilities: []string{}, FrameworkIDs: []string{},
	}
	maps.Copy(out.Attributes, n.Attributes)
	for role, portions := range use.byRole() {
		out.Reserved[role] = resourcesOf(sumOf(portions))
	}
	if n.Region != "" || n.Zone != "" {
		out.Domain = &domain{}
		out.Domain.FaultDomain.Region.Name, out.Domain.FaultDomain.Zone.Name = n.Region, n.Zone
	}
	if n.Drain != nil {
		out.DrainInfo, out.DrainStart = rawJSON(c.drainInfo(n)), seconds(n.Drain.Since)
	}
	return out
}

func resourcesOf(s resource.Set) resources {
	out := resources{CPUs: s.CPUs.Float(), GPUs: s.AllGPUs().Float(), Mem: s.Mem.Float(), Disk: s.Disk.Float()}
	if len(s.Ports) > 0 {
		out.Ports = formatRanges(s.Ports)
	}
	return out
}

// formatRanges formats ranges of ports. As in Mesos, a single port has both
// ends too.
func formatRanges(rs resource.Ranges) string {
	text := "["
	for i, r := range rs {
		if i > 0 {
			text += ", "
		}
		text += strconv.Itoa(int(r.First)) + "-" + strconv.Itoa(int(r.Last))
	}
	return text + "]"
}

// stateName returns Mesos' name for the state of a task or of one of its
// containers.
func stateName(k *dcos.Task, state dcos.TaskState) string {
	switch {
	case state.Terminal():
	case k.Live() && k.Goal == dcos.GoalStop:
		return "TASK_KILLING"
	case k.Unreachable != 0:
		return "TASK_UNREACHABLE"
	}
	return state.String()
}

func (c *counts) count(state string) {
	switch state {
	case "TASK_STAGING":
		c.Staging++
	case "TASK_STARTING":
		c.Starting++
	case "TASK_RUNNING":
		c.Running++
	case "TASK_KILLING":
		c.Killing++
	case "TASK_UNREACHABLE":
		c.Unreach++
	case "TASK_FINISHED":
		c.Finished++
	case "TASK_FAILED":
		c.Failed++
	case "TASK_KILLED":
		c.Killed++
	case "TASK_ERROR":
		c.Error++
	case "TASK_LOST", "TASK_DROPPED", "TASK_GONE", "TASK_GONE_BY_OPERATOR":
		c.Lost++
	}
}
