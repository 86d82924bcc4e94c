package state

import (
	"fmt"
	"iter"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// TableGroups holds the groups that were made as such. Other groups exist as long as the id of
// an app or a pod contains them.
const TableGroups Table = 30

// RootGroup is the group that contains everything.
const RootGroup dcos.AppID = "/"

const (
	// groupLevel is the feature level of groups and their deployments.
	groupLevel = 4
	maxGroups  = 10_000
)

var groupRows = plain[Group]{table: TableGroups, name: "groups", key: func(g *Group) string { return string(g.ID) }}

var groupObject = object{rows: groupRows.kind()}

// Group holds the settings of a group. Only group deployments write it.
type Group struct {
	ID dcos.AppID `cbor:"1,keyasint"`
	// Dependencies are those of every app below the group.
	Dependencies []dcos.AppID `cbor:"2,keyasint,omitempty"`
	// EnforceRole gives new definitions in a top-level group its dcos.GroupRole.
	EnforceRole bool `cbor:"3,keyasint,omitempty"`
}

// Group returns the settings of a group.
func (v View) Group(id dcos.AppID) (*Group, bool) { return groupRows.in(v.t).Get(string(id)) }

// Groups yields the groups that have settings, in the order of their ids.
func (v View) Groups() iter.Seq[*Group] { return visibleBy(v, groupRows.in(v.t), byPath) }

// EnforcedRole returns the role that the top-level group around an id enforces, or "".
func (v View) EnforcedRole(id dcos.AppID) dcos.RoleID {
	role := dcos.GroupRole(id)
	if g, ok := v.Group("/" + dcos.AppID(role)); ok && g.EnforceRole || v.TeamOf(id) != nil {
		return role
	}
	return ""
}

// Within reports whether an id is that of a group, or lies below it.
func Within(id, group dcos.AppID) bool { return id.Within(group) }

// AppsBelow yields the apps and pods below a group, at any depth, in the order of their ids.
// It leaves out those that have an owner or are being deleted.
func (v View) AppsBelow(group dcos.AppID) iter.Seq[*AppRow] {
	prefix := strings.TrimSuffix(string(group), "/") + "/"
	return func(yield func(*AppRow) bool) {
		v.t.apps.Ascend(prefix, func(key string, row *AppRow) bool {
			return strings.HasPrefix(key, prefix) && (row.Deleting || row.App.Managed() || v.lacks(row.App.ID) || yield(row))
		})
	}
}

func (x *txn) putGroup(g *Group) error {
	_, exists := View{x.t}.Group(g.ID)
	_, service := View{x.t}.Service(g.ID)
	if _, err := x.visibleApp(g.ID); err == nil || service {
		return fmt.Errorf("%w: %s is an app, a pod or a service, and cannot be a group too: take another id", dcos.ErrConflict, g.ID)
	}
	if !exists && groupRows.in(x.t).Len() >= maxGroups {
		return fmt.Errorf("%w: there are %d groups, which is the most: remove some", dcos.ErrExhausted, maxGroups)
	}
	if err := x.t.shareOfGroups(g.ID); err != nil {
		return err
	}
	groupRows.put(x, g)
	return nil
}

// checkNoGroup returns an error if the id of a new app is that of a group.
func (t *tables) checkNoGroup(id dcos.AppID) error {
	if _, ok := groupRows.in(t).Get(string(id)); ok {
		return fmt.Errorf("%w: %s is a group already: take another id, or remove the group first", dcos.ErrConflict, id)
	}
	return nil
}
