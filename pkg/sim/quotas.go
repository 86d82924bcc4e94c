package sim

import (
	"maps"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// roleBook is the checker's own record of the CPUs that roles consume, made from the changes. The
// users limit and guarantee nothing else.
type roleBook struct {
	cpus  map[dcos.RoleID]resource.Scalar // with the roles below
	roles map[dcos.TaskID]dcos.RoleID     // of the live tasks
	// What the current commit has done.
	grown    map[dcos.RoleID]resource.Scalar
	shifting bool // it has changed what there is, or what is kept free, in other ways than by taking
}

func newRoleBook() roleBook {
	return roleBook{cpus: map[dcos.RoleID]resource.Scalar{}, roles: map[dcos.TaskID]dcos.RoleID{}, grown: map[dcos.RoleID]resource.Scalar{}}
}

func (b *roleBook) add(role dcos.RoleID, cpus resource.Scalar) {
	for ; role != ""; role = role.Parent() {
		b.cpus[role] += cpus
		b.grown[role] += cpus
		b.shifting = b.shifting || role == keptRole && cpus < 0
	}
}

// unreservedOf returns what a task takes outside of reservations.
func unreservedOf(k *dcos.Task) resource.Set {
	need := k.Need.Amounts()
	switch {
	case k.Hold == nil:
	case k.Hold.Reservation != "":
		return resource.Set{}
	default:
		for _, d := range k.Hold.Draws {
			need = need.Minus(d.Resources)
		}
	}
	return need
}

func (b *roleBook) task(v state.View, before, after *dcos.Task) {
	var was, is resource.Scalar
	var id dcos.TaskID
	if before != nil && before.Live() {
		id, was = before.ID, unreservedOf(before).CPUs
	}
	live := after != nil && after.Live()
	if live {
		id, is = after.ID, unreservedOf(after).CPUs
		if row, ok := v.App(after.App); ok {
			b.roles[id] = row.App.EffectiveRole()
		}
	}
	if was != is {
		b.add(b.roles[id], is-was)
	}
	if !live {
		delete(b.roles, id)
	}
}

func (b *roleBook) changed(v state.View, ch *state.Change) {
	switch ch.Table {
	case state.TableTasks:
		before, _ := ch.Old.(*dcos.Task)
		after, _ := ch.New.(*dcos.Task)
		b.task(v, before, after)
	case state.TableReservations:
		before, _ := ch.Old.(*dcos.Reservation)
		after, _ := ch.New.(*dcos.Reservation)
		if before != nil {
			b.add(before.Role, -before.Resources.CPUs)
		}
		if after != nil {
			b.add(after.Role, after.Resources.CPUs)
		}
		// A survey keeps both sides of a finished move. The copy gets its role, but holds no more than it did.
		if ch.Cause == "report-survey" && before != nil && after != nil && before.Role == "" && after.Role != "" && before.Resources.CPUs == after.Resources.CPUs {
			b.shifting = true
		}
	case state.TableNodes, state.TableRoles:
		b.shifting = true
	}
}

// restored starts again from a state.
func (b *roleBook) restored(v state.View) {
	*b = newRoleBook()
	for n := range v.Nodes() {
		for k := range v.TasksOn(n.ID) {
			b.task(v, nil, k)
		}
		for r := range v.ReservationsOn(n.ID) {
			b.add(r.Role, r.Resources.CPUs)
		}
	}
	b.shifting = true
}

// quotas checks after a commit that no role is over its limit, and that none has taken what is
// guaranteed to another.
func (c *checker) quotas(v state.View) {
	b := &c.roles
	for info := range v.Roles() {
		if most := info.Quota.Limit.CPUs; most != nil && b.cpus[info.ID] > *most {
			c.w.fail("role %s has %s cpus at index %d, and a limit of %s", info.ID, b.cpus[info.ID], v.Index(), most)
		}
	}
	for _, role := range slices.Sorted(maps.Keys(b.grown)) {
		if open, reserved := v.Consumed(role); open.CPUs+reserved.CPUs != b.cpus[role] {
			c.w.fail("role %s has %s cpus at index %d, but the state says %s", role, b.cpus[role], v.Index(), open.CPUs+reserved.CPUs)
		}
		if b.grown[role] > 0 && role != keptRole && !b.shifting {
			c.guarantee(v, role)
		}
	}
	clear(b.grown)
	b.shifting = false
}

func (c *checker) guarantee(v state.View, taker dcos.RoleID) {
	info, ok := v.Role(keptRole)
	if !ok {
		return
	}
	var free resource.Scalar
	for id, n := range c.books.nodes { // the order does not matter
		if !n.Schedulable() {
			continue
		}
		if free += n.Total.CPUs; c.books.held[id] != nil {
			free -= resource.Scalar(c.books.held[id].cpus)
		}
	}
	switch unmet := info.Quota.Guarantee.CPUs - c.roles.cpus[keptRole]; {
	case unmet > 0 && free < unmet: // free is negative if nodes have shrunk
		c.w.fail("role %s leaves %s cpus free at index %d, but %s more are guaranteed to role %s", taker, free, v.Index(), unmet, keptRole)
	case unmet > 0 && free < unmet+1000:
		c.w.count("framework keeps its guarantee")
	}
}
