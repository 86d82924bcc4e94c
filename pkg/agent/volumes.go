package agent

import (
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

const (
	// measureEvery is the time between two measurements of a running task's volumes
	// where the kernel does not limit their size.
	measureEvery = 15 * time.Second
	destroyAgain = 10 * time.Second
)

// volumes is the state of the node's persistent volumes.
type volumes struct {
	users map[dcos.VolumeID][]*task // tasks that are not freed, by volume, including those that borrow it
	// doomed are the volumes that the master wants destroyed.
	doomed map[dcos.VolumeID]*destruction
	dueAt  time.Time // when a destruction is repeated; zero if none waits
	// wary means that no network volume is mounted before mountAt, see distrustHolders.
	wary    bool
	mountAt time.Time
}

// destruction is the progress of destroying a volume.
type destruction struct {
	underWay bool // DestroyVolume is not answered yet
	done     bool
	retryAt  time.Time
}

func newVolumes() volumes {
	return volumes{users: make(map[dcos.VolumeID][]*task), doomed: make(map[dcos.VolumeID]*destruction)}
}

// volumes returns the mounts of the persistent volumes that a task uses: its own and
// those that it borrows.
func (t *task) volumes() []dcos.Mount {
	var out []dcos.Mount
	for _, m := range t.rec.Launch.Mounts {
		if m.Volume != "" {
			out = append(out, m)
		}
	}
	return out
}

// ownVolumes returns the mounts of a task's own persistent volumes.
func (t *task) ownVolumes() []dcos.Mount {
	return slices.DeleteFunc(t.volumes(), func(m dcos.Mount) bool { return m.Borrowed })
}

// works reports whether a mount is its owner's or a sharer's, and not that of a command beside them.
func works(m dcos.Mount) bool { return !m.Borrowed || m.Joint }

// writtenVolumes returns the mounts of the volumes whose size a task must keep to.
func (t *task) writtenVolumes() []dcos.Mount {
	return slices.DeleteFunc(t.volumes(), func(m dcos.Mount) bool { return m.Borrowed && (!m.Joint || m.ReadOnly) })
}

// useVolumes records a task as a user of its volumes.
func (c *Core) useVolumes(t *task) {
	for _, m := range t.volumes() {
		c.volumes.users[m.Volume] = append(c.volumes.users[m.Volume], t)
	}
}

// freeVolumes lets other tasks have the volumes of one that is freed.
func (c *Core) freeVolumes(now time.Time, t *task) {
	for _, m := range t.volumes() {
		users := slices.DeleteFunc(c.volumes.users[m.Volume], func(o *task) bool { return o == t })
		if len(users) == 0 {
			delete(c.volumes.users, m.Volume)
			c.destroyDue(now)
			continue
		}
		c.volumes.users[m.Volume] = users
		for _, next := range slices.Clone(users) {
			c.advance(now, next)
		}
	}
}

// stopUsers ends older tasks that had the volumes of a new one. The masters gave the
// volumes to the new task because the others had ended or had given them up.
func (c *Core) stopUsers(now time.Time, t *task) {
	for _, m := range t.ownVolumes() {
		for _, o := range c.earlierOwners(t, m.Volume) {
			c.stop(now, o, "its volume "+string(m.Volume)+" goes to "+string(t.id()))
		}
	}
}

// volumesInUse reports whether an older task of this node may still have one of the
// task's own volumes, or is a predecessor that is still ending on a shared one.
func (c *Core) volumesInUse(t *task) bool {
	l := t.rec.Launch
	ending := func(o *task) bool {
		return o.rec.Launch.App == l.App && o.rec.Launch.Epoch < l.Epoch && o.rec.Stop != ""
	}
	if slices.ContainsFunc(l.Mounts, func(m dcos.Mount) bool { return m.Joint && slices.ContainsFunc(c.volumes.users[m.Volume], ending) }) {
		return true
	}
	return slices.ContainsFunc(t.ownVolumes(), func(m dcos.Mount) bool { return len(c.earlierOwners(t, m.Volume)) > 0 })
}

// earlierOwners returns the tasks that had a volume before a task and may still use it.
// Tasks that borrow the volume are not among them: they use it together with any owner.
func (c *Core) earlierOwners(t *task, volume dcos.VolumeID) []*task {
	var out []*task
	for _, o := range c.volumes.users[volume] {
		owns := func(m dcos.Mount) bool { return m.Volume == volume }
		if o != t && o.rec.Launch.Epoch < t.rec.Launch.Epoch && slices.ContainsFunc(o.ownVolumes(), owns) {
			out = append(out, o)
		}
	}
	return out
}

// VolumeUse says which kinds of tasks may still use a volume.
type VolumeUse struct{ Owned, Borrowed bool }

// UseOfVolume reports whether an owner or a borrower of a volume might still be running. Sharers count as owners.
func (c *Core) UseOfVolume(id dcos.VolumeID) VolumeUse {
	use := VolumeUse{Owned: !c.sweep.done} // until then, tasks may run that the checkpoint lacks
	for _, t := range c.volumes.users[id] {
		owns := slices.ContainsFunc(t.volumes(), func(m dcos.Mount) bool { return m.Volume == id && works(m) })
		use.Owned, use.Borrowed = use.Owned || owns, use.Borrowed || !owns
	}
	return use
}

// setDoomed sets which volumes the master wants destroyed.
func (c *Core) setDoomed(now time.Time, ids []dcos.VolumeID) {
	doomed := make(map[dcos.VolumeID]*destruction, len(ids))
	for _, id := range ids {
		if doomed[id] = c.volumes.doomed[id]; doomed[id] == nil {
			doomed[id] = &destruction{}
		}
	}
	c.volumes.doomed = doomed
	c.destroyDue(now)
}

// destroyDue destroys the doomed volumes that no task uses, while the leader that has doomed them is connected.
func (c *Core) destroyDue(now time.Time) {
	v := &c.volumes
	v.dueAt = time.Time{}
	if c.link.state != linkOpen || c.link.term != c.seen.Term {
		return // restored masters may have found the volume meanwhile, and count on it
	}
	for _, id := range sortedKeys(v.doomed) {
		d := v.doomed[id]
		switch {
		case d.done || d.underWay || len(v.users[id]) > 0 || !c.sweep.done:
		case d.retryAt.After(now):
			if v.dueAt.IsZero() || d.retryAt.Before(v.dueAt) {
				v.dueAt = d.retryAt
			}
		default:
			d.underWay = true
			c.hold(DestroyVolume{ID: id})
		}
	}
}

func (c *Core) onDestroyed(now time.Time, ev VolumeDestroyed) {
	d := c.volumes.doomed[ev.ID]
	if d == nil {
		return // the master has already forgotten the volume
	}
	d.underWay = false
	if ev.Err != nil {
		c.do(Note{Text: "a volume could not be destroyed; will retry", Why: ev.Err.Error()})
		d.retryAt = now.Add(destroyAgain)
		c.destroyDue(now)
		return
	}
	d.done = true
	if c.link.state == linkOpen {
		c.beat(now)
	}
}

// destroyed returns the doomed volumes that are destroyed.
func (c *Core) destroyed() []dcos.VolumeID {
	var out []dcos.VolumeID
	for _, id := range sortedKeys(c.volumes.doomed) {
		if c.volumes.doomed[id].done {
			out = append(out, id)
		}
	}
	return out
}

// watchVolumes begins to measure the volumes of a running task, unless the kernel
// limits their size.
func (c *Core) watchVolumes(now time.Time, t *task) {
	if c.cfg.Quotas || len(t.writtenVolumes()) == 0 {
		return
	}
	t.measureAt = now.Add(measureEvery)
	c.measured[t.id()] = t
}

// measureDue measures the volumes whose next measurement is due.
func (c *Core) measureDue(now time.Time) {
	for _, id := range sortedKeys(c.measured) {
		t := c.measured[id]
		switch {
		case t.ended() || t.rec.Stop != "":
			delete(c.measured, id)
		case !t.measureAt.After(now):
			t.measureAt = now.Add(measureEvery)
			c.do(MeasureVolumes{Task: id, Mounts: t.writtenVolumes()})
		}
	}
}

// onMeasured ends a task whose volume exceeds its size.
func (c *Core) onMeasured(now time.Time, ev VolumesMeasured) {
	t := c.measured[ev.Task]
	if t == nil || ev.Over == "" || t.ended() || t.rec.Stop != "" {
		return
	}
	t.rec.StopReason = dcos.ReasonDisk
	c.stop(now, t, ev.Over)
}
