package sim

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/agent"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// volume is a persistent volume on a machine's disk. It outlives reboots and the
// agent's data.
type volume struct {
	epoch dcos.Epoch // of the last task that had it
	used  bool       // a process has written to it

	writers int    // the processes of apps that have started on it
	torn    bool   // it is a copy that is incomplete, or was made while its source was in use
	sealed  uint64 // the round of a move in which it got the last changes
}

// volumes are the persistent volumes of a machine, and those that each task uses.
type volumes struct {
	all map[dcos.VolumeID]*volume
	of  map[dcos.TaskID][]dcos.VolumeID
}

func newVolumes() volumes {
	return volumes{all: map[dcos.VolumeID]*volume{}, of: map[dcos.TaskID][]dcos.VolumeID{}}
}

// copied returns what the copy of a machine's disk has.
func (v *volumes) copied() volumes {
	c := newVolumes()
	for id, one := range v.all { // the order does not matter
		had := *one
		c.all[id] = &had
	}
	return c
}

// attach gives volumes to a task, as pkg/agent/sandbox does.
func (v *volumes) attach(e agent.AttachVolumes) error {
	var ids []dcos.VolumeID
	for _, m := range e.Mounts {
		ids = append(ids, m.Volume)
		had := v.all[m.Volume]
		switch {
		case m.Borrowed && had == nil:
			return fmt.Errorf("%w: volume %s", dcos.ErrNotFound, m.Volume)
		case m.Borrowed:
		case had == nil:
			v.all[m.Volume] = &volume{epoch: e.Epoch}
		case had.epoch > e.Epoch:
			return fmt.Errorf("%w: a later task had volume %s", dcos.ErrConflict, m.Volume)
		default:
			had.epoch = e.Epoch
		}
	}
	v.of[e.Task.Row()] = ids
	return nil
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

// started notes that the process of a task writes to its volumes.
func (v *volumes) started(task dcos.TaskID) {
	for _, id := range v.of[task] {
		if one := v.all[id]; one != nil {
			one.writers++
		}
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
		if err == nil {
			if task := r.userOf(id); task != "" {
				r.m.w.fail("agent %s destroys volume %s, which %s uses", r.m.addr(), id, task)
			}
			delete(r.disk.all, id)
		}
		r.m.step(agent.VolumeDestroyed{ID: id, Err: err})
	})
}
