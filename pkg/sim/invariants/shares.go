package invariants

import (
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// reservations compares what is left of each reservation with what tasks and
// volumes use.
func (c *checker) reservations() {
	attached, listed, volumes := 0, 0, 0
	for v := range c.v.Volumes() {
		volumes++
		r, ok := c.v.Reservation(v.Reservation)
		if !ok || r.Node != v.Node || v.Size <= 0 && !v.Dropped {
			c.fail("volume %s: reservation %s is not on its node %s", v.ID, v.Reservation, v.Node)
		}
		c.use(v.Reservation, resource.Set{Disk: v.Allocated()})
		if v.Task != "" {
			attached++
		}
	}
	if attached != c.owned {
		c.fail("%d volumes have an owner, live tasks hold %d", attached, c.owned)
	}
	for r := range c.reserved() {
		u := c.inside[r.ID]
		if u == nil {
			u = &inReservation{}
		}
		left, ok := c.v.UnusedReservation(r.ID)
		if want := r.Resources.Minus(u.used); !ok || !left.Equal(want) {
			c.fail("reservation %s: %s is left, the view says %s", r.ID, want, left)
		}
		if !u.used.FitsIn(r.Resources) {
			c.fail("reservation %s: %s of %s is used", r.ID, u.used, r.Resources)
		}
		for v := range c.v.VolumesOf(r.ID) {
			listed++
			if v.Reservation != r.ID {
				c.fail("volume %s: listed under reservation %s", v.ID, r.ID)
			}
		}
	}
	if listed != volumes {
		c.fail("%d volumes are listed by reservation, there are %d", listed, volumes)
	}
}

// reserved yields all reservations, node by node.
func (c *checker) reserved() func(func(*dcos.Reservation) bool) {
	return func(yield func(*dcos.Reservation) bool) {
		for n := range c.v.Nodes() {
			for r := range c.v.ReservationsOn(n.ID) {
				if !yield(r) {
					return
				}
			}
		}
	}
}

func (c *checker) allNodes() {
	unsettled := map[dcos.NodeID]bool{}
	for n := range c.v.DrainingOrSuspect() {
		unsettled[n.ID] = true
	}
	seen := 0
	for n := range c.v.Nodes() {
		h := c.nodes[n.ID]
		if h == nil {
			h = &onNode{}
		} else {
			seen++
		}
		var listed []dcos.TaskID
		for k := range c.v.TasksOn(n.ID) {
			listed = append(listed, k.ID)
		}
		if !slices.Equal(listed, h.tasks) {
			c.fail("node %s: has the live tasks %v, the view says %v", n.ID, h.tasks, listed)
		}
		load, ports := h.held, resource.Ranges(nil)
		for r := range c.v.ReservationsOn(n.ID) {
			if ports.Overlaps(r.Resources.Ports) {
				c.fail("node %s: a port of %s is reserved twice", n.ID, r.Resources.Ports)
			}
			ports = ports.Union(r.Resources.Ports)
			load = load.Plus(r.Resources)
		}
		c.slack(n, h, load)
		load.Mem += h.burst
		if free, ok := c.v.Free(n.ID); !ok || !free.Equal(n.Total.Minus(load)) {
			c.fail("node %s: %s of %s is held or reserved, the view says that %s is free", n.ID, load, n.Total, free)
		}
		if fits := load.FitsIn(n.Total); fits == c.v.Overcommitted(n.ID) {
			c.fail("node %s: %s of %s is held or reserved, which does not match Overcommitted", n.ID, load, n.Total)
		}
		if want := n.Drain != nil || n.State == dcos.NodeSuspect; want != unsettled[n.ID] {
			c.fail("node %s: %s, drained %v, listed as unsettled: %v", n.ID, n.State, n.Drain != nil, unsettled[n.ID])
		}
	}
	if seen != len(c.nodes) {
		c.fail("%d nodes hold tasks, %d of them exist", len(c.nodes), seen)
	}
}

func (c *checker) roles() {
	reserved := map[dcos.RoleID]resource.Set{}
	for r := range c.reserved() {
		// The roles of frameworks need not exist.
		if _, ok := c.v.Role(r.Role); r.Role == "" && !c.dropped(r) || !ok && r.Role != dcos.DefaultRole && r.Role != "" && !r.Dynamic() {
			c.fail("reservation %s: role %s does not exist", r.ID, r.Role)
		}
		for role := range withAncestors(r.Role) {
			reserved[role] = reserved[role].Plus(r.Resources.Amounts())
		}
	}
	for r := range c.v.Roles() {
		unreserved, inReservations := c.v.Consumed(r.ID)
		if !unreserved.Equal(c.unreserved[r.ID]) || !inReservations.Equal(reserved[r.ID]) {
			c.fail("role %s: consumes %s and reserves %s, the view says %s and %s", r.ID, c.unreserved[r.ID], reserved[r.ID], unreserved, inReservations)
		}
		if kind, over := r.Quota.Limit.Exceeded(unreserved.Plus(inReservations)); over && !r.Forced {
			c.fail("role %s: consumes %s and reserves %s, which is over its limit of %s", r.ID, unreserved, inReservations, kind)
		}
		if _, ok := c.v.Role(r.ID.Parent()); !ok && r.ID.Parent() != "" {
			c.fail("role %s: the role above it does not exist", r.ID)
		}
	}
	for row := range c.v.Apps() {
		if _, ok := c.v.Role(row.App.Role); !ok && row.App.Role != "" && row.App.Role != dcos.DefaultRole {
			c.fail("app %s: role %s does not exist", row.App.ID, row.App.Role)
		}
	}
}

// dropped reports whether a reservation holds nothing but volumes to be destroyed, or the
// copies of a move.
func (c *checker) dropped(r *dcos.Reservation) bool {
	for v := range c.v.VolumesOf(r.ID) {
		if from, ok := c.v.Volume(v.CopyOf); ok {
			m := c.v.Moving(from.Reservation)
			return m != nil && m.Copy == r.ID && v.Task == "" && !from.Dropped
		}
		if !v.Dropped {
			return false
		}
	}
	return r.Resources.Equal(resource.Set{Disk: r.Resources.Disk})
}

func (c *checker) deployments() {
	of := map[dcos.AppID]bool{}
	for d := range c.v.Deployments() {
		if got, ok := c.v.DeploymentOf(d.App); !ok || got != d || of[d.App] {
			c.fail("deployment %s: not the one that holds app %s", d.ID, d.App)
		}
		of[d.App] = true
		c.care(d)
		if d.Step < 1 || d.Step > len(d.Steps) {
			c.fail("deployment %s: step %d of %d", d.ID, d.Step, len(d.Steps))
		}
		if row, ok := c.v.App(d.App); !ok || row.App.Version != d.Target {
			c.fail("deployment %s: its target %s is not what app %s wants", d.ID, d.Target, d.App)
		}
		if _, ok := c.v.AppVersion(d.App, d.Before); !ok && d.Before != 0 {
			c.fail("deployment %s: version %s is not kept", d.ID, d.Before)
		}
	}
	for row := range c.v.Apps() {
		if d, ok := c.v.DeploymentOf(row.App.ID); ok && !of[row.App.ID] {
			c.fail("app %s: held by deployment %s, which does not exist", row.App.ID, d.ID)
		}
	}
}
