package relocate

import (
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// ToSurvey returns the nodes that restored masters can and must ask where volumes have gone.
func ToSurvey(v state.View) (ids []dcos.NodeID) {
	for n := range v.Nodes() {
		if n.Survey != dcos.Surveyed && n.State == dcos.NodeActive {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

// Survey asks a node for its volumes, and returns the command that records the answer, or nil if
// that has no news. With overdue, instances no longer wait for a node that cannot tell everything.
func Survey(v state.View, node dcos.NodeID, overdue bool, ask func(expected []dcos.VolumeID) (dcos.Inventory, error)) state.Command {
	expected := []dcos.VolumeID{}
	for r := range v.ReservationsOn(node) {
		for _, vol := range v.HomeIn(r).Volumes {
			if r.App != "" {
				expected = append(expected, vol.ID)
			}
		}
	}
	in, err := ask(expected)
	if err != nil {
		if !overdue {
			return nil
		}
		in = dcos.Inventory{Partial: true}
	}
	c := state.ReportSurvey{Node: node, Asked: v.Index(), Inventory: in}
	after, _, changes := v.Try(v.Time(), c)
	if n, ok := after.Node(node); ok && overdue && n.Survey == dcos.SurveyAwaited {
		c.Inventory.Partial = true
	} else if len(changes) == 0 {
		return nil
	}
	return c
}
