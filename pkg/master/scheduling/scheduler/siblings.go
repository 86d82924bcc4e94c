package scheduler

import (
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/state"
)

// kin identifies the instances of a service that never share a machine: those of the
// same type of pod.
type kin struct {
	service dcos.AppID
	pod     string
}

// kinOf returns the kin of an app, or the zero value if it is not an instance of a
// service. The commands of a service, and its instances on demand, may run beside its instances.
func kinOf(a *dcos.App) kin {
	if !service.Apart(a) {
		return kin{}
	}
	return kin{a.Member.Service, a.Member.Pod}
}

func (k kin) instance(index uint32) dcos.AppID {
	return k.service + "/" + dcos.AppID(service.InstanceName(k.pod, index))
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
	kept := returning(v, of)
	return append(nodes, kept...), n + len(kept)
}

// returning returns the nodes with kept volumes of the instances that a plan has yet to create.
func returning(v state.View, of kin) (nodes []dcos.NodeID) {
	s, ok := v.Service(of.service)
	if !ok {
		return nil
	}
	for _, p := range s.Plans {
		for _, phase := range p.Phases {
			for _, step := range phase.Steps {
				if p.EndedAt != 0 || step.Kind != dcos.StepRun || step.Pod != of.pod {
					continue
				}
				id := of.instance(step.Index)
				if _, exists := v.App(id); exists {
					continue
				}
				if home, ok := v.KeptHome(id); ok {
					nodes = append(nodes, home.Node)
				}
			}
		}
	}
	return nodes
}

// betterAvoided returns ever shorter lists of nodes that a new home should not be on. The last is empty.
func betterAvoided(v state.View, def *dcos.App) [][]dcos.NodeID {
	kept := keptNodes(v, def)
	return slices.CompactFunc([][]dcos.NodeID{append(formerNodes(v, def), kept...), kept, nil}, slices.Equal)
}

// keptNodes returns the nodes on which an uninstall has kept volumes for the next siblings of an
// instance. Those return to them, whatever else runs there.
func keptNodes(v state.View, def *dcos.App) (nodes []dcos.NodeID) {
	if !def.OwnerKeepsVolumes() {
		return nil
	}
	for index := def.Member.Index + 1; ; index++ {
		id := kinOf(def).instance(index)
		if _, exists := v.App(id); exists {
			continue
		}
		before := len(nodes)
		for r := range v.ReservationsOf(id) {
			nodes = append(nodes, r.Node)
		}
		if len(nodes) == before {
			return nodes
		}
	}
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
