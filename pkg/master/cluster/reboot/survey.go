package reboot

import (
	"maps"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/state"
)

// survey finds out whether the cluster can do without a machine.
type survey struct {
	v state.View
	Seen
	// busy holds the nodes that take their turn, and busyMaster is the one master that does, or 0.
	busy       map[dcos.NodeID]bool
	busyMaster dcos.MasterID
	lacking    map[dcos.AppID][]dcos.AppID // see lacks
	ready      map[dcos.AppID]int          // see staying
}

func newSurvey(v state.View, seen Seen) *survey {
	return &survey{v: v, Seen: seen, busy: map[dcos.NodeID]bool{}, lacking: map[dcos.AppID][]dcos.AppID{}, ready: map[dcos.AppID]int{}}
}

// take counts a machine as gone.
func (s *survey) take(id state.Member) {
	if s.busy[id.Node] = id.Node != ""; id.Master != 0 {
		s.busyMaster = id.Master
	}
	for _, h := range s.held(id.Node) {
		delete(s.lacking, h.Owner())
		if _, known := s.ready[h.ID]; known {
			s.ready[h.ID] -= h.here
		}
	}
}

// holding is an app whose instances stop before they have a successor, and how many are ready on a node.
type holding struct {
	*dcos.App
	here int
}

func (s *survey) held(node dcos.NodeID) (out []holding) {
	here := map[dcos.AppID]int{}
	for k := range s.v.TasksOn(node) {
		if s.v.Ready(k.ID) {
			here[k.App]++
		}
	}
	for _, id := range slices.Sorted(maps.Keys(here)) {
		if row, ok := s.v.App(id); ok && !row.App.Once && !row.App.Transient() && (row.App.IsInstance() || row.App.StopFirst() || row.App.EveryNode) {
			out = append(out, holding{row.App, here[id]})
		}
	}
	return out
}

// downtime returns what cannot do without a machine even when all others work. Each text
// continues the machine's name.
func (s *survey) downtime(id state.Member) (out []string) {
	voters := 0
	for m := range s.v.Masters() {
		if m.Voter {
			voters++
		}
	}
	if m, ok := s.v.Master(id.Master); ok && m.Voter && voters < 3 {
		out = append(out, "is needed for a majority of the masters")
	}
	if group := s.group(id.Node); group != "" && len(s.v.Edges(group)) == 1 {
		out = append(out, "is the only edge of the group "+group)
	}
	for _, h := range s.held(id.Node) {
		switch least, undercut := app.Minimum(h.App); {
		case h.IsInstance():
			if !s.hasPeer(h.App) {
				out = append(out, "runs "+string(h.ID)+", which has no peer")
			}
		case undercut || h.Resident() && int(h.Instances)-h.here < least:
			out = append(out, "runs "+string(h.ID)+", which would fall below its minimumHealthCapacity")
		}
	}
	return out
}

func (s *survey) hasPeer(a *dcos.App) bool {
	for row := range s.v.Members(a.Owner()) {
		if row.App.IsInstance() && row.App.ID != a.ID && row.App.Member.Pod == a.Member.Pod {
			return true
		}
	}
	return false
}

// group returns the group of edges of a node if it has routes, or "".
func (s *survey) group(id dcos.NodeID) string {
	if n, ok := s.v.Node(id); ok && n.Edge != "" && s.v.HasRoutes(n.Edge) {
		return n.Edge
	}
	return ""
}

// needed says why the masters or the edges cannot do without a machine at present, or returns "".
func (s *survey) needed(id state.Member) string {
	for m := range s.v.Masters() {
		if id.Master != 0 && m.ID != id.Master && (m.ID == s.busyMaster || m.Voter && !s.Following[m.ID]) {
			return "master " + m.Name + " is not healthy"
		}
	}
	group := s.group(id.Node)
	if group == "" {
		return ""
	}
	others := slices.DeleteFunc(s.v.Edges(group), func(n *dcos.Node) bool { return n.ID == id.Node })
	if slices.ContainsFunc(others, func(n *dcos.Node) bool { return s.busy[n.ID] }) ||
		len(others) > 0 && !slices.ContainsFunc(others, func(n *dcos.Node) bool { return n.State == dcos.NodeActive && s.Serving[n.ID] }) {
		return "no other edge of the group " + group + " can take over"
	}
	return ""
}

// short names what has no instance to spare on a node at present, or returns "". A drain would wait
// too, but two drains could each hold the instance that the other waits for.
func (s *survey) short(node dcos.NodeID) string {
	for _, h := range s.held(node) {
		if h.IsInstance() {
			if down := s.lacks(h.Owner()); len(down) > 0 {
				return string(down[0]) + " is not ready"
			}
			continue
		}
		least, _ := app.Minimum(h.App)
		if least = min(least, int(h.Instances)-h.here); h.EveryNode { // its number shrinks with each drain
			least = min(1, max(least, len(s.busy)))
		}
		if s.staying(h.ID)-h.here < least {
			return "too few other instances of " + string(h.ID) + " are ready"
		}
	}
	return ""
}

// staying counts the ready instances of an app on active nodes that do not take their turn.
func (s *survey) staying(id dcos.AppID) int {
	n, known := s.ready[id]
	if !known {
		for k := range s.v.TasksOf(id) {
			if node, ok := s.v.Node(k.Node); ok && node.State == dcos.NodeActive && !s.busy[k.Node] && s.v.Ready(k.ID) {
				n++
			}
		}
		s.ready[id] = n
	}
	return n
}

// lacks returns the instances of a service that are not staying.
func (s *survey) lacks(service dcos.AppID) []dcos.AppID {
	down, known := s.lacking[service]
	if !known {
		for row := range s.v.Members(service) {
			if a := row.App; a.IsInstance() && !a.Once && s.staying(a.ID) == 0 {
				down = append(down, a.ID)
			}
		}
		s.lacking[service] = down
	}
	return down
}

// missing says what does not work again on a machine that is back, or returns "".
func (s *survey) missing(m *state.RebootMachine) string {
	n, isNode := s.v.Node(m.ID.Node)
	switch {
	case m.ID.Master != 0 && !s.Following[m.ID.Master]:
		return "its master has not caught up"
	case !isNode:
		return ""
	case n.State != dcos.NodeActive:
		return "its agent does not answer"
	case s.group(n.ID) != "" && !s.Serving[n.ID]:
		return "its edge does not serve"
	case !n.Schedulable():
		return ""
	}
	held := s.held(n.ID)
	for _, id := range m.Awaited {
		row, ok := s.v.App(id)
		switch {
		case !ok || row.Deleting || row.App.Instances == 0 || row.App.LastConfigChange > m.DrainedAt: // not the reboot's doing
		case slices.ContainsFunc(held, func(h holding) bool { return h.ID == id }):
		case row.App.EveryNode || s.staying(id) < int(row.App.Instances):
			return string(id) + " is not ready again"
		}
	}
	return ""
}
