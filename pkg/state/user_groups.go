package state

import (
	"fmt"
	"iter"
	"slices"
	"strings"
	"unicode"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// TableUserGroups holds the groups of users.
const TableUserGroups Table = 77

var userGroupRows = plain[dcos.UserGroup]{table: TableUserGroups, name: "user-groups", key: func(g *dcos.UserGroup) string { return g.Name }}

var userGroupObject = object{
	rows: userGroupRows.kind(),
	commands: []*command{
		define(500, "change-user-group", keepingAdmin((*txn).changeUserGroup), ChangeUserGroup.String).since(4),
		define(501, "remove-user-group", keepingAdmin((*txn).removeUserGroup), func(c RemoveUserGroup) string { return c.Name }).since(4),
	},
}

// ChangeUserGroup creates or edits a group of users. It names differences, so that two edits
// never undo each other. Taking away what is not there is no error.
type ChangeUserGroup struct {
	Name string `cbor:"1,keyasint"`
	// Create requires that the group does not exist. Otherwise it must.
	Create bool `cbor:"2,keyasint,omitempty"`
	// Team makes it the group of a team.
	Team   bool         `cbor:"3,keyasint,omitempty"`
	Grant  []dcos.Grant `cbor:"4,keyasint,omitempty"`
	Revoke []dcos.Grant `cbor:"5,keyasint,omitempty"`
	// Add and Remove are users, who must exist.
	Add    []string `cbor:"6,keyasint,omitempty"`
	Remove []string `cbor:"7,keyasint,omitempty"`
	// Link and Unlink are groups of the sign-on provider.
	Link   []string `cbor:"8,keyasint,omitempty"`
	Unlink []string `cbor:"9,keyasint,omitempty"`
}

// RemoveUserGroup removes a group and its memberships.
type RemoveUserGroup struct {
	Name string `cbor:"1,keyasint"`
	// Team allows that it is the group of a team.
	Team bool `cbor:"2,keyasint,omitempty"`
}

func (ChangeUserGroup) isCommand() {}
func (RemoveUserGroup) isCommand() {}

// String names the group and what changes.
func (c ChangeUserGroup) String() string {
	return withEdits(c.Name, editText("grant", c.Grant), editText("revoke", c.Revoke),
		editText("add", c.Add), editText("remove", c.Remove), editText("link", c.Link), editText("unlink", c.Unlink))
}

func editText[T any](verb string, things []T) string {
	if len(things) == 0 {
		return ""
	}
	list := fmt.Sprint(things)
	return fmt.Sprintf("%s %.400s", verb, list[1:len(list)-1])
}

func withEdits(name string, edits ...string) string {
	if edits = slices.DeleteFunc(edits, func(e string) bool { return e == "" }); len(edits) == 0 {
		return name
	}
	return name + ": " + strings.Join(edits, "; ")
}

// UserGroup returns a group of users.
func (v View) UserGroup(name string) (*dcos.UserGroup, bool) { return userGroupRows.in(v.t).Get(name) }

// UserGroups yields the groups of users in the order of their names.
func (v View) UserGroups() iter.Seq[*dcos.UserGroup] { return userGroupRows.in(v.t).All() }

// UserGroupMembers returns the sorted members of every group. It reads all users.
func (v View) UserGroupMembers() map[string][]string {
	out := map[string][]string{}
	for u := range v.Users() {
		for _, name := range u.AllGroups() {
			out[name] = append(out[name], u.ID)
		}
	}
	return out
}

const maxLinkedGroups = 64

func (x *txn) changeUserGroup(c ChangeUserGroup) error {
	if err := dcos.CheckLoginName("group of users", c.Name); err != nil {
		return err
	}
	g := dcos.UserGroup{Name: c.Name, CreatedAt: x.t.time}
	switch old, exists := userGroupRows.in(x.t).Get(c.Name); {
	case exists && c.Create:
		return fmt.Errorf("%w: the group of users %s exists already", dcos.ErrConflict, c.Name)
	case exists:
		g = *old
	case !c.Create:
		return fmt.Errorf("%w: group of users %s: `dcos user group create` makes one", dcos.ErrNotFound, c.Name)
	}
	for _, name := range c.Link {
		if name == "" || len(name) > dcos.MaxName || strings.ContainsFunc(name, unicode.IsControl) {
			return fmt.Errorf("%w: the provider's group %.40q: expected a line of 1 to %d bytes", dcos.ErrInvalid, name, dcos.MaxName)
		}
	}
	g.Team, g.Grants, g.Linked = g.Team || c.Team, dcos.EditGrants(g.Grants, c.Grant, c.Revoke), editNames(g.Linked, c.Link, c.Unlink)
	if len(g.Grants) > dcos.MaxGrants || len(g.Linked) > maxLinkedGroups {
		return fmt.Errorf("%w: group of users %s: at most %d grants and %d groups of the provider", dcos.ErrInvalid, c.Name, dcos.MaxGrants, maxLinkedGroups)
	}
	userGroupRows.put(x, &g)
	for i, id := range slices.Concat(c.Remove, c.Add) {
		u, err := x.userToEdit(id)
		if err != nil {
			return err
		}
		u.Groups = withMembership(u.Groups, c.Name, i >= len(c.Remove))
		userRows.put(x, u)
	}
	if len(c.Link)+len(c.Unlink) > 0 {
		x.relink(&g)
	}
	return nil
}

func (x *txn) removeUserGroup(c RemoveUserGroup) error {
	if g, ok := userGroupRows.in(x.t).Get(c.Name); ok && g.Team && !c.Team {
		return fmt.Errorf("%w: the group of users %s belongs to a team, and goes with it: `dcos team remove %s`", dcos.ErrConflict, c.Name, c.Name)
	}
	if err := userGroupRows.removeOrFail(x, c.Name, "group of users "+c.Name); err != nil {
		return err
	}
	for _, old := range slices.Collect(userRows.in(x.t).All()) {
		if slices.Contains(old.Groups, c.Name) {
			u := *old
			u.Groups = withMembership(u.Groups, c.Name, false)
			userRows.put(x, &u)
		}
	}
	x.relink(&dcos.UserGroup{Name: c.Name})
	return nil
}

// relink makes the provider's users follow the links of a group.
func (x *txn) relink(g *dcos.UserGroup) {
	for _, old := range slices.Collect(userRows.in(x.t).All()) {
		if old.Person == nil {
			continue
		}
		if in := linksTo(g, old.Person.Claimed); in != slices.Contains(old.Person.Groups, g.Name) {
			u, p := *old, *old.Person
			u.Person, p.Groups = &p, withMembership(p.Groups, g.Name, in)
			userRows.put(x, &u)
		}
	}
}

func linksTo(g *dcos.UserGroup, claimed []string) bool {
	return slices.ContainsFunc(g.Linked, func(name string) bool { return slices.Contains(claimed, name) })
}

func withMembership(groups []string, name string, member bool) []string {
	if member {
		return editNames(groups, []string{name}, nil)
	}
	return editNames(groups, nil, []string{name})
}

// editNames returns a new sorted set, or nil if it is empty.
func editNames(have, add, drop []string) []string {
	kept := slices.DeleteFunc(slices.Clone(have), func(name string) bool { return slices.Contains(drop, name) })
	return slices.Compact(slices.Sorted(slices.Values(append(kept, add...))))
}
