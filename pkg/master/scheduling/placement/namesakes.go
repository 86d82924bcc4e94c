package placement

import (
	"fmt"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
)

// namesakes are the nodes that a constraint on the host name rejects though they have no
// instance: another node has the same name.
type namesakes struct {
	name  string // of one of them
	nodes int
	alone int // that nothing else rejects
}

// note adds a node with these obstacles, if the first one makes it a namesake.
func (n *namesakes) note(s *search, slot int32, found []obstacle) {
	for i, t := range s.tallies {
		value := s.columns[i][slot]
		counts := t.rule.op != dcos.Cluster && isHost(t.rule.field) && t.rule.field != dcos.FieldNode
		if !counts || found[0] != (obstacle{FilterConstraint, s.fieldAt[i]}) || s.onHost[slot] > 0 || value < 0 || t.cells[value] == 0 {
			continue
		}
		n.name = s.x.nodes[slot].Hostname
		if n.nodes++; len(found) == 1 {
			n.alone++
		}
	}
}

// words continues the reason of the constraint.
func (n *namesakes) words() string {
	if n.nodes == 0 {
		return ""
	}
	return fmt.Sprintf(", since %s the same host name as a node with an instance, such as %q", english.CountOf(n.nodes, "node has", "nodes have"), n.name)
}

// change proposes other names. It comes before giving up instances or the constraint, which
// would hide a fault of the machines.
func (n *namesakes) change() (Change, bool) {
	return Change{
		Kind: ChangeNames, Filter: FilterConstraint, Constraint: -1, Nodes: n.alone, weight: weighRoles,
		Words: "give each machine its own host name or the setting node_name, and restart dcos there",
	}, n.alone > 0
}
