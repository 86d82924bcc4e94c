package sim

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/agent"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// volume is a persistent volume on a machine's disk. It outlives reboots and the
// agent's data.
type volume struct {
	dcos.DiskVolume            // what the product records
	content                    // what only the ledger looks at
	moved           dcos.Epoch // see sandbox.Volumes.NoteMoved
	node            dcos.NodeID
	used            bool // an instance of a service has started on it
}

// volumes are the persistent volumes of a machine, as pkg/agent/sandbox keeps them.
type volumes struct {
	node dcos.NodeID
	all  map[dcos.VolumeID]*volume
	of   map[dcos.TaskID][]dcos.VolumeID // that each task uses
	owns map[dcos.TaskID][]dcos.VolumeID // those of them that it does not borrow
	sent map[dcos.VolumeID]bool          // by a move; this outlives the volume
	gone map[dcos.VolumeID]bool          // destroyed since the agent started
	// fetched holds the time of the last order for each copy since the agent started.
	fetched map[dcos.VolumeID]time.Duration
}

func newVolumes(node dcos.NodeID) volumes {
	return volumes{
		node: node, all: map[dcos.VolumeID]*volume{}, sent: map[dcos.VolumeID]bool{}, gone: map[dcos.VolumeID]bool{},
		of: map[dcos.TaskID][]dcos.VolumeID{}, owns: map[dcos.TaskID][]dcos.VolumeID{},
		fetched: map[dcos.VolumeID]time.Duration{},
	}
}

// copied returns what the copy of a machine's disk has. The ledger does not count on it.
func (v *volumes) copied() volumes {
	c := newVolumes(v.node)
	maps.Copy(c.sent, v.sent)
	for id, one := range v.all { // the order does not matter
		c.all[id] = &volume{DiskVolume: one.DiskVolume, moved: one.moved, node: v.node, used: one.used}
	}
	return c
}

func (v *volumes) sorted() []*volume {
	return slices.SortedFunc(maps.Values(v.all), func(a, b *volume) int { return cmp.Compare(a.ID, b.ID) })
}

// enter gives a volume to an epoch, and makes it the first time.
func (v *volumes) enter(m dcos.Mount, epoch dcos.Epoch) (*volume, error) {
	one := v.all[m.Volume]
	switch {
	case one == nil && v.sent[m.Volume]:
		return nil, fmt.Errorf("%w: volume %s was moved away", dcos.ErrNotFound, m.Volume)
	case one == nil:
		one = &volume{node: v.node}
		v.all[m.Volume] = one
	case one.Epoch > epoch, epoch != 0 && epoch <= one.moved:
		return nil, fmt.Errorf("%w: a later task had volume %s", dcos.ErrConflict, m.Volume)
	}
	one.ID, one.Epoch, one.Size, one.FreedAt = m.Volume, epoch, m.Size, 0
	return one, nil
}

// attach gives volumes to a task.
func (v *volumes) attach(e agent.AttachVolumes) error {
	var ids, own []dcos.VolumeID
	for _, m := range e.Mounts {
		if ids = append(ids, m.Volume); m.Borrowed {
			if v.all[m.Volume] == nil && m.Size != 0 && ownerOf(m.Volume) == storeID { // it is to be filled
				_, _ = v.enter(m, 0) // a refusal shows next
			}
			if v.all[m.Volume] == nil {
				return fmt.Errorf("%w: volume %s", dcos.ErrNotFound, m.Volume)
			}
			continue
		}
		one, err := v.enter(m, e.Epoch)
		if err != nil {
			return err
		}
		one.Instance, own = cmp.Or(one.Instance, m.Instance, dcos.InstanceOf(e.Task)), append(own, m.Volume)
	}
	v.of[e.Task.Row()], v.owns[e.Task.Row()] = ids, own
	return nil
}

// release records the end of a task.
func (v *volumes) release(task dcos.TaskID, epoch dcos.Epoch, at dcos.Time) {
	for _, id := range v.owns[task] {
		if one := v.all[id]; one != nil && one.Epoch == epoch {
			one.FreedAt = at
		}
	}
	delete(v.of, task)
	delete(v.owns, task)
}

// write has a task write to its own volumes.
func (v *volumes) write(l *ledger, task dcos.TaskID) {
	for _, id := range v.owns[task] {
		if !strings.HasPrefix(string(id), "store_trial.") { // which nobody needs
			l.write(v.all[id])
		}
	}
}

func (v *volumes) destroy(l *ledger, id dcos.VolumeID) {
	if one := v.all[id]; one != nil {
		l.w.note("volume %v is destroyed", one)
		l.replace(one, content{}, "destroyed")
	}
	if at, ok := v.fetched[id]; ok && l.w.now-at < time.Minute { // as long as an order lasts
		v.sent[id] = true
	}
	v.gone[id] = true
	delete(v.all, id)
}

// inventory answers a survey.
func (v *volumes) inventory(expected []dcos.VolumeID) (in dcos.Inventory) {
	for _, one := range v.sorted() {
		d := one.DiskVolume
		d.Epoch, d.Sent = max(d.Epoch, one.moved), v.sent[d.ID] || one.moved > d.Epoch
		in.Volumes = append(in.Volumes, d)
	}
	for _, id := range expected {
		if v.all[id] == nil {
			in.Gone = append(in.Gone, id)
		}
	}
	return in
}

// attach carries out AttachVolumes.
func (r *containers) attach(e agent.AttachVolumes, took time.Duration) {
	r.add(e.Task, job{took: took, half: func() { _ = r.disk.attach(e) }, do: func(abandoned bool) agent.Event {
		err := r.trouble(abandoned)
		if err == nil {
			err = r.disk.attach(e)
		}
		dirs := map[dcos.VolumeID]string{}
		for _, m := range e.Mounts {
			dirs[m.Volume] = "/v/" + string(m.Volume)
		}
		return agent.VolumesAttached{Task: e.Task, Dirs: dirs, Err: err}
	}})
}

// writes has the process of a task write to its volumes, now and for as long as it lives. No client
// writes to the copy of a machine.
func (r *containers) writes(c *container) {
	if w := r.m.w; c.alive && len(r.disk.owns[c.id]) > 0 && !r.m.clone {
		r.disk.write(w.data, c.id)
		w.after(w.rng.between(0, 2*time.Second), "process writes", r.m.host, func() { r.writes(c) })
	}
}

// userOf returns a task whose process runs on a volume, or "".
func (r *containers) userOf(id dcos.VolumeID) dcos.TaskID {
	for _, task := range slices.Sorted(maps.Keys(r.disk.of)) {
		if c := r.tasks[task]; c != nil && c.alive && slices.Contains(r.disk.of[task], id) {
			return task
		}
	}
	return ""
}

// destroy carries out DestroyVolume.
func (r *containers) destroy(id dcos.VolumeID, took time.Duration) {
	r.m.after(took, "runtime", func() {
		err := r.trouble(false)
		if r.m.w.bad(50) { // so that outdated copies lie around
			err = errFlaky
		}
		if err == nil {
			if task := r.userOf(id); task != "" {
				r.m.w.fail("agent %s destroys volume %s, which %s uses", r.m.addr(), id, task)
			}
			r.disk.destroy(r.m.w.data, id)
		}
		r.m.step(agent.VolumeDestroyed{ID: id, Err: err})
	})
}
