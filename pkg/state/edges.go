package state

import "github.com/dcos-go/dcos/pkg/dcos"

// TableEdgeGroups holds the groups of edges.
const TableEdgeGroups Table = 18

var edgeGroupRows = plain[dcos.EdgeGroup]{table: TableEdgeGroups, name: "edges", key: func(g *dcos.EdgeGroup) string { return g.Name }}

var edgeGroupObject = object{rows: edgeGroupRows.kind()}

// defaultEdges is the default group until an operator changes it.
var defaultEdges = &dcos.EdgeGroup{Name: dcos.DefaultEdgeGroup, Automatic: true, HTTPPort: 80, HTTPSPort: 443}

// EdgeGroup returns a group of edges. The default group always exists.
func (v View) EdgeGroup(name string) (*dcos.EdgeGroup, bool) {
	g, ok := edgeGroupRows.in(v.t).Get(name)
	if !ok && name == dcos.DefaultEdgeGroup {
		return defaultEdges, true
	}
	return g, ok
}
