package state

import (
	"fmt"
	"iter"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// TableRoles holds the roles.
const TableRoles Table = 12

var roleRows = plain[dcos.RoleInfo]{table: TableRoles, name: "roles", key: func(r *dcos.RoleInfo) string { return string(r.ID) }}

var roleObject = object{
	rows: roleRows.indexedKind(func(t *tables, r *dcos.RoleInfo) error {
		t.setGuarantee(r.ID, r.Quota.Guarantee)
		return nil
	}),
	commands: []*command{
		define(28, "put-role", (*txn).putRole, func(c PutRole) string { return string(c.Role) }).since(2),
		define(29, "remove-role", (*txn).removeRole, func(c RemoveRole) string { return string(c.Role) }).since(2),
		define(30, "put-quota", (*txn).putQuota, func(c PutQuota) string { return string(c.Role) }).since(2),
		define(262, "set-role-rightsize", (*txn).setRoleRightsize, func(c SetRoleRightsize) string { return string(c.Role) }).since(4),
	},
}

// PutRole creates a role or changes its weight, in thousandths. A weight of 0
// means the default, 1000. The role above it must exist.
type PutRole struct {
	Role   dcos.RoleID `cbor:"1,keyasint"`
	Weight uint32      `cbor:"2,keyasint,omitempty"`
}

// RemoveRole removes a role. It is refused while an app, a reservation or a
// role below refers to it.
type RemoveRole struct {
	Role dcos.RoleID `cbor:"1,keyasint"`
}

// PutQuota sets the limit and the guarantee of a role; the zero value removes
// them. Unless Force is set, it is refused if the role consumes more than the
// limit, or if the cluster has less than is guaranteed.
type PutQuota struct {
	Role  dcos.RoleID `cbor:"1,keyasint"`
	Quota dcos.Quota  `cbor:"2,keyasint"`
	Force bool        `cbor:"3,keyasint,omitempty"`
}

func (PutRole) isCommand()    {}
func (RemoveRole) isCommand() {}
func (PutQuota) isCommand()   {}

// Role returns the settings of a role. The default role may have none.
func (v View) Role(id dcos.RoleID) (*dcos.RoleInfo, bool) { return roleRows.in(v.t).Get(string(id)) }

// Roles yields the roles in the order of their names.
func (v View) Roles() iter.Seq[*dcos.RoleInfo] { return roleRows.in(v.t).All() }

// Consumed returns what a role and all roles below it consume: what their live
// tasks hold outside reservations, and what is reserved for them, used or not.
func (v View) Consumed(id dcos.RoleID) (unreserved, reserved resource.Set) {
	u, _ := v.t.roleUse.Get(id)
	return u.unreserved.set(), u.reserved.set()
}

const (
	maxRoles  = 10_000
	maxWeight = 1_000_000_000
	// defaultWeight is the weight of a role that does not set one.
	defaultWeight = 1000
)

func (x *txn) putRole(c PutRole) error {
	id, err := dcos.ParseRoleID(string(c.Role))
	switch {
	case err != nil:
		return err
	case c.Weight > maxWeight:
		return fmt.Errorf("%w: role %s: weight %d thousandths, expected at most %d", dcos.ErrInvalid, id, c.Weight, maxWeight)
	}
	row := dcos.RoleInfo{ID: id, CreatedAt: x.t.time}
	if old, ok := roleRows.in(x.t).Get(string(id)); ok {
		row = *old
	} else if err := x.checkNewRole(id); err != nil {
		return err
	}
	row.Weight = c.Weight
	if row.Weight == 0 {
		row.Weight = defaultWeight
	}
	roleRows.put(x, &row)
	return nil
}

// checkNewRole returns an error if a role cannot be created.
func (x *txn) checkNewRole(id dcos.RoleID) error {
	if roleRows.in(x.t).Len() >= maxRoles {
		return fmt.Errorf("%w: there are %d roles, which is the most: remove some", dcos.ErrExhausted, maxRoles)
	}
	if parent := id.Parent(); parent != "" {
		return x.t.checkRole(parent)
	}
	return nil
}

// checkRole returns an error if a role does not exist.
func (t *tables) checkRole(id dcos.RoleID) error {
	if id == dcos.DefaultRole || id == "" {
		return nil
	}
	if _, ok := roleRows.in(t).Get(string(id)); !ok {
		return fmt.Errorf("%w: role %s: create it first", dcos.ErrNotFound, id)
	}
	return nil
}

// CheckRoleOf returns an error if an app or a job cannot have a role because it
// does not exist. The role of its top-level group needs no settings.
func (v View) CheckRoleOf(id dcos.AppID, role dcos.RoleID) error {
	if role == dcos.GroupRole(id) && v.t.level() >= groupLevel {
		return nil
	}
	return v.t.checkRole(role)
}

func (x *txn) removeRole(c RemoveRole) error {
	if _, ok := roleRows.in(x.t).Get(string(c.Role)); !ok {
		return fmt.Errorf("%w: role %s", dcos.ErrNotFound, c.Role)
	}
	if c.Role != dcos.DefaultRole { // the default role exists even without a row
		if err := x.t.checkRoleUnused(c.Role); err != nil {
			return err
		}
	}
	x.changeRoleRightsize(c.Role, dcos.RightsizeUnset)
	roleRows.remove(x, string(c.Role))
	x.t.setGuarantee(c.Role, resource.Set{})
	return nil
}

// checkRoleUnused returns an error that names what refers to a role, if
// anything does.
func (t *tables) checkRoleUnused(id dcos.RoleID) error {
	if _, ok := teamRows.in(t).Get(string(id)); ok {
		return fmt.Errorf("%w: role %s holds the quota of its team: remove the team first", dcos.ErrConflict, id)
	}
	var below dcos.RoleID
	first := string(id) + "/"
	roleRows.in(t).Ascend(first, func(key string, row *dcos.RoleInfo) bool {
		if id.Covers(row.ID) {
			below = row.ID
		}
		return false
	})
	if below != "" {
		return fmt.Errorf("%w: role %s has role %s below it: remove that first", dcos.ErrConflict, id, below)
	}
	for j := range jobRows.in(t).All() {
		if j.Work.Task.Role == id {
			return fmt.Errorf("%w: role %s is that of job %s: remove the job first", dcos.ErrConflict, id, j.ID)
		}
	}
	for row := range t.apps.All() {
		if row.App.Role == id {
			return fmt.Errorf("%w: role %s is that of app %s: delete the app first", dcos.ErrConflict, id, row.App.ID)
		}
	}
	for r := range t.reservations.All() {
		if r.Role == id {
			return fmt.Errorf("%w: reservation %s on node %s is for role %s: give it up first", dcos.ErrConflict, r.ID, r.Node, id)
		}
	}
	return nil
}

// putQuota changes the limit and the guarantee together or not at all. Force
// allows a limit below what is consumed, and a guarantee that the cluster
// cannot provide.
func (x *txn) putQuota(c PutQuota) error {
	old, ok := roleRows.in(x.t).Get(string(c.Role))
	if !ok {
		return fmt.Errorf("%w: role %s: create it first", dcos.ErrNotFound, c.Role)
	}
	if err := c.Quota.Check(); err != nil {
		return fmt.Errorf("quota of role %s: %w", c.Role, err)
	}
	u, _ := x.t.roleUse.Get(c.Role)
	kind, over := c.Quota.Limit.Exceeded(u.consumed().set())
	if over && !c.Force {
		return fmt.Errorf("%w: role %s consumes %s, which is over the limit of %s: free some, or force it",
			dcos.ErrConflict, c.Role, u.consumed().set(), kind)
	}
	if !c.Force {
		if err := x.t.checkGuarantees(c.Role, c.Quota.Guarantee); err != nil {
			return err
		}
	}
	row := *old
	row.Quota, row.Forced = c.Quota, over
	roleRows.put(x, &row)
	x.t.setGuarantee(c.Role, c.Quota.Guarantee)
	return nil
}

// checkGuarantees compares the guarantees of a role and its siblings with the
// guarantee of the role above them, which includes theirs. Roles at the top
// share the resources of all nodes that are not lost.
func (t *tables) checkGuarantees(role dcos.RoleID, guarantee resource.Set) error {
	if guarantee.IsZero() {
		return nil
	}
	sum := amountsOf(guarantee)
	for r := range roleRows.in(t).All() {
		if r.ID != role && r.ID.Parent() == role.Parent() {
			sum = sum.plus(amountsOf(r.Quota.Guarantee))
		}
	}
	var have amounts
	if parent := role.Parent(); parent != "" {
		info, _ := roleRows.in(t).Get(string(parent)) // the role above always exists
		have = amountsOf(info.Quota.Guarantee)
	} else {
		for n := range t.nodes.All() {
			if n.State != dcos.NodeLost {
				have = have.plus(amountsOf(n.Total))
			}
		}
	}
	if kind, lacks := sum.set().Lacking(have.set()); lacks {
		return fmt.Errorf("%w: the guarantees of role %s and its siblings come to %s, there is only %s: too little %s; lower them, or force it",
			dcos.ErrConflict, role, sum.set(), have.set(), kind)
	}
	return nil
}
