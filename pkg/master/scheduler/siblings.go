package scheduler

import (
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// kin identifies the instances of a service that never share a machine: those of the
// same type of pod.
type kin struct {
	service dcos.AppID
	pod     string
}

// kinOf returns the kin of an app, or the zero value if it is not an instance of a
// service. The commands of a service may run beside its instances.
func kinOf(a *dcos.App) kin {
	if !a.IsInstance() {
		return kin{}
	}
	return kin{a.Member.Service, a.Member.Pod}
}

// siblings returns the nodes of an instance's siblings, and how many siblings there
// are. The node of a sibling that does not run is the one with its volumes or its claim.
func siblings(v state.View, id dcos.AppID, of kin) (nodes []dcos.NodeID, n int) {
	for row := range v.Members(of.service) {
		if row.App.ID == id || kinOf(row.App) != of {
			continue
		}
		live := false
		for t := range v.TasksOf(row.App.ID) {
			if t.Live() {
				nodes, live = append(nodes, t.Node), true
			} else if c := t.Claim(); c != nil {
				nodes = append(nodes, c.Node)
			}
		}
		if row.Deleting {
			continue
		}
		n++
		if home, ok := v.Home(row.App.ID); ok && !live {
			nodes = append(nodes, home.Node)
		}
	}
	return nodes, n
}

// formerNodes returns the nodes with volumes of an instance that its service has given
// up.
func formerNodes(v state.View, def *dcos.App) []dcos.NodeID {
	if !def.OwnerKeepsVolumes() {
		return nil
	}
	var out []dcos.NodeID
	home, _ := v.Home(def.ID)
	for r := range v.ReservationsOf(def.ID) {
		if r != home {
			out = append(out, r.Node)
		}
	}
	return out
}
