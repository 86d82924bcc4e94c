package state

import (
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Builds reports whether an app is a builder, whose volume is only a cache. A user's app may have such an id.
func (v View) Builds(id dcos.AppID) bool {
	if !id.IsBuilder() {
		return false
	}
	p, ok := v.Package(id)
	return ok && p.Name == "buildkit"
}

// BarredBuilder reports whether an app is a builder that is confined to other nodes. Unlike other
// apps, it does not stay with its volume then.
func (v View) BarredBuilder(id dcos.AppID, n *dcos.Node) bool {
	if !v.Builds(id) {
		return false
	}
	row, ok := v.App(id)
	return ok && slices.ContainsFunc(row.App.Constraints, func(c dcos.Constraint) bool {
		value, _ := n.Attribute(c.Field)
		return c.Operator == dcos.Is && c.Value == "true" && value != c.Value
	})
}
