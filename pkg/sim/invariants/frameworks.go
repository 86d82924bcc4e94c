package invariants

import (
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// container adds up a live container of a framework, and returns the part of its need that is
// not reserved.
func (c *checker) container(k *dcos.Task, a *dcos.App) (unreserved resource.Set) {
	unreserved = k.Need.Amounts()
	if k.Hold == nil {
		return unreserved
	}
	for _, d := range k.Hold.Draws {
		if r, ok := c.v.Reservation(d.Reservation); !ok || r.Node != k.Node || !r.Role.Covers(a.EffectiveRole()) {
			c.fail("task %s: role %s on node %s must not use reservation %s", k.ID, a.EffectiveRole(), k.Node, d.Reservation)
		}
		c.use(d.Reservation, d.Resources)
		unreserved = unreserved.Minus(d.Resources)
	}
	mounts := a.Persistent()
	if len(mounts) != len(k.Hold.Volumes) {
		c.fail("task %s: holds the volumes %v for %d mounts", k.ID, k.Hold.Volumes, len(mounts))
		return unreserved
	}
	for i, id := range k.Hold.Volumes {
		switch v, ok := c.v.Volume(id); {
		case !ok || v.Dropped || v.Node != k.Node || (v.Task == k.ID) == (mounts[i].Borrow != ""):
			c.fail("task %s: holds volume %s, whose row is %+v", k.ID, id, v)
		case v.Task == k.ID:
			c.owned++
		default:
			c.borrowers[id]++
		}
	}
	return unreserved
}

// frameworks checks that the tasks of frameworks agree with their containers, and that what the
// view counts agrees with both.
func (c *checker) frameworks() {
	use := map[dcos.FrameworkID]state.FrameworkUse{}
	for k := range c.v.Tasks() {
		if of := c.v.FrameworkOf(k); of != nil && k.Live() {
			c.contents(k, of)
			u := use[of.ID]
			u.Holds, u.Containers = u.Holds.Plus(k.Need.Amounts()), u.Containers+1
			use[of.ID] = u
		}
	}
	removed, completed := 0, 0
	for f := range c.v.Frameworks() {
		u := use[f.ID]
		for m := range c.v.FrameworkTasks(f.ID) {
			c.frameworkTask(m, &u)
		}
		u.Unacknowledged += len(slices.Collect(c.v.Operations(f.ID)))
		u.Completed = len(slices.Collect(c.v.CompletedFrameworkTasks(f.ID)))
		completed += u.Completed
		c.frameworkUse(f, u)
		if f.Removed() {
			removed++
		}
	}
	if removed > state.MaxCompletedFrameworks || completed > state.MaxAllCompletedTasks {
		c.fail("%d removed frameworks and %d completed tasks are kept", removed, completed)
	}
	for v := range c.v.Volumes() {
		if int(v.Borrowers) != c.borrowers[v.ID] {
			c.fail("volume %s: counts %d borrowers, there are %d", v.ID, v.Borrowers, c.borrowers[v.ID])
		}
	}
}

func (c *checker) frameworkUse(f *dcos.Framework, want state.FrameworkUse) {
	var inRoles resource.Set
	for _, held := range c.v.FrameworkRoles(f.ID) {
		inRoles = inRoles.Plus(held)
	}
	got := c.v.FrameworkUse(f.ID)
	switch {
	case !got.Holds.Equal(want.Holds) || !inRoles.Equal(want.Holds) || got.Containers != want.Containers || got.Tasks != want.Tasks ||
		got.Unacknowledged != want.Unacknowledged || got.Completed != want.Completed || got.Bytes != want.Bytes:
		c.fail("framework %s: has %+v, the view says %+v, and %s in its roles", f.ID, want, got, inRoles)
	case f.Removed() && got.Tasks+got.Unacknowledged > 0, got.Completed > state.MaxCompletedTasks:
		c.fail("framework %s: keeps too much: %+v, removed at %q", f.ID, got, f.RemovedAt)
	}
}

// contents checks that a live container holds exactly what its executor and its tasks have.
func (c *checker) contents(k *dcos.Task, of *dcos.FrameworkOf) {
	first, listed := c.v.Executor(of.ID, k.Node, of.Executor)
	guest := k.Hold != nil && k.Hold.Guest
	if of.Kind != dcos.ExecutorCommand && (!listed || guest == (first == k)) {
		c.fail("task %s: executor %s is not listed, or its resources are not with its oldest container", k.ID, of.Executor)
	}
	if c.v.FrameworkRemoved(of.ID) { // its tasks are in the history already
		if k.Goal != dcos.GoalStop {
			c.fail("task %s: goes on without its framework %s", k.ID, of.ID)
		}
		return
	}
	var want resource.Set
	if !guest {
		want = dcos.SumPortions(of.Resources)
	}
	for m := range c.v.TasksIn(k) {
		if !m.Ended() {
			want = want.Plus(dcos.SumPortions(m.Resources))
		}
	}
	if !k.Asked().Equal(want) {
		c.fail("task %s: holds %s, its executor and tasks have %s", k.ID, k.Asked(), want)
	}
}

// frameworkTask checks a task that is not in the history, and adds it to u.
func (c *checker) frameworkTask(m *dcos.FrameworkTask, u *state.FrameworkUse) {
	u.Bytes += len(m.Info) + len(m.Sealed) + len(m.Data)
	last := len(m.Updates) - 1
	for i := range m.Updates {
		if u.Bytes += len(m.Updates[i].Status); i < last && m.Updates[i].State.Terminal() {
			c.fail("task %s of framework %s: an update follows %s", m.ID, m.Framework, m.Updates[i].State)
		}
	}
	if last >= state.MaxUpdates || last >= 0 && m.Updates[last].ID != m.Latest.ID || last < 0 && m.Ended() {
		c.fail("task %s of framework %s: %s, with the updates %+v", m.ID, m.Framework, m.State(), m.Updates)
	}
	if m.Ended() {
		u.Unacknowledged++
		return
	}
	u.Tasks++
	k, ok := c.v.Task(m.Container.Row())
	if !ok || !k.Live() || k.Node != m.Node || (k.Unreachable != 0) != (m.State() == dcos.MesosUnreachable) || !slices.Contains(slices.Collect(c.v.TasksIn(k)), m) {
		c.fail("task %s of framework %s: %s, but its container is %+v", m.ID, m.Framework, m.State(), k)
	}
}
