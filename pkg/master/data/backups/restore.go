package backups

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	// standInLabel marks the pod that holds the volumes of an app while they are filled.
	standInLabel = "DCOS_RESTORING"
	refillAfter  = time.Minute
)

// RestoreVolumes returns the command that begins to restore a backup into a new app.
func RestoreVolumes(v state.View, now dcos.Time, a *dcos.App, from dcos.BackupSource) (state.Command, error) {
	switch {
	case !a.Resident() || a.Instances == 0 || a.EveryNode:
		return nil, fmt.Errorf("%w: %s needs persistent volumes, and as many instances as the backup has", dcos.ErrInvalid, a.ID)
	case from.At != 0:
		return nil, fmt.Errorf("%w: volumes cannot be restored to a point in time: name a backup instead", dcos.ErrInvalid)
	}
	_, err := create(v, now, a)
	return together(state.PutRestore{Restore: dcos.VolumeRestore{App: *a, Source: from}}, state.PutApp{App: *standIn(a, from.Name), Mode: state.PutCreate}), err
}

// standIn returns an idle pod that is placed like an app, and so gets its volumes made.
func standIn(of *dcos.App, backup string) *dcos.App {
	a, c := podLike(of, of.ID, dcos.BackupPlace{})
	a.Instances, a.Role, a.Roles, a.Constraints = of.Instances, of.Role, of.Roles, of.Constraints
	a.Labels, a.Residency, a.Pod.Volumes = map[string]string{standInLabel: backup}, &dcos.Residency{}, of.Persistent()
	c.Need, c.Limits = of.Need, &dcos.ResourceLimits{CPUs: max(of.Need.CPUs, resource.Whole(1)), Mem: max(of.Need.Mem, resource.Whole(128))}
	c.RunStore("hold")
	for i, v := range a.Pod.Volumes {
		c.Mounts = append(c.Mounts, dcos.PodMount{Volume: v.ContainerPath, Path: "volume" + strconv.Itoa(i)})
	}
	for i, p := range of.Ports {
		if of.RequirePorts {
			p.HostPort = cmp.Or(p.HostPort, p.Port)
		}
		if p.HostPort != 0 {
			c.Endpoints = append(c.Endpoints, dcos.Endpoint{Name: "port" + strconv.Itoa(i), Protocol: p.Protocol, Mapped: true, HostPort: p.HostPort})
		}
	}
	a.Need, a.Ports = a.Pod.Need(), a.Pod.Ports()
	return a
}

// Restorer is the scheduler's reconciler for restores of volumes.
type Restorer struct{ started bool }

// Absorb calls due for a restore that has changed, or whose stand-in has.
func (*Restorer) Absorb(v state.View, ch *state.Change, due func(id string)) {
	if ch.Table == state.TableRestores || ch.Table == state.TableApps {
		if _, ok := v.VolumeRestore(dcos.AppID(ch.Key)); ok {
			due(ch.Key)
		}
	}
}

// Due names every restore, the first time.
func (r *Restorer) Due(v state.View, due func(id string)) {
	if !r.started {
		r.started = true
		for one := range v.VolumeRestores() {
			due(string(one.App.ID))
		}
	}
}

// Reconcile returns the next command for a restore, and when to ask again.
func (*Restorer) Reconcile(v state.View, _ *placement.Index, id string, now dcos.Time) (_ []state.Command, wake dcos.Time, place bool) {
	old, ok := v.VolumeRestore(dcos.AppID(id))
	if !ok {
		return nil, 0, false
	}
	t := restoring{view: v, now: now, r: *old}
	over := t.advance()
	if !over && len(t.cmds) == 0 && reflect.DeepEqual(old, &t.r) {
		return nil, now.Add(lookEvery), false
	}
	return []state.Command{together(state.PutRestore{Restore: t.r, Remove: over}, t.cmds...)}, now.Add(lookEvery), false
}

// restoring works on a copy of a restore.
type restoring struct {
	view state.View
	now  dcos.Time
	r    dcos.VolumeRestore
	cmds []state.Command
}

func (t *restoring) advance() (over bool) {
	r := &t.r
	row, exists := t.view.App(r.App.ID)
	volumes := volumesOf(t.view, r.App.ID)
	same := reflect.DeepEqual(volumes, r.Volumes)
	filled := same && len(volumes) > 0 && int(r.Step) == len(slices.Concat(volumes...))
	switch {
	case exists && row.App.Labels[standInLabel] == "": // a user has taken the id, and the volumes with it
		t.endPod()
		return true
	case exists && row.Deleting:
		t.endPod()
	case r.Problem == state.RestoreInDoubt:
		return !exists
	case !exists && !filled: // cancelled: no later app may take half of the data for all
		t.endPod()
		for _, ids := range volumes {
			t.cmds = append(t.cmds, state.DropVolume{ID: ids[0]})
		}
		return true
	case r.ProblemAt.Add(refillAfter) > t.now && r.Problem != "":
	case !exists:
		return t.create(&r.App)
	case !same:
		t.endPod()
		r.Volumes, r.Step = volumes, 0
	case r.Pod == "" && t.lingers():
	case filled:
		t.cmds = append(t.cmds, state.DeleteApp{App: r.App.ID, Force: true})
	case len(volumes) >= int(r.App.Instances):
		t.fill()
	}
	return false
}

// lingers reports whether an earlier pod may still write to the volumes.
func (t *restoring) lingers() bool { return len(slices.Collect(t.view.Members(t.r.App.ID))) > 0 }

func (t *restoring) endPod() {
	if t.r.Pod != "" {
		t.cmds, t.r.Pod = append(t.cmds, removal(t.view, t.r.Pod)), ""
	}
}

func (t *restoring) create(a *dcos.App) bool {
	put, err := create(t.view, t.now, a)
	if t.cmds = append(t.cmds, put); err != nil {
		t.r.Problem, t.r.ProblemAt = err.Error(), t.now
	}
	return err == nil
}

// fill has the next volume filled.
func (t *restoring) fill() {
	r := &t.r
	all := slices.Concat(r.Volumes...)
	vol, _ := t.view.Volume(all[r.Step]) // the list is of this view
	if r.Pod != "" {
		switch done, failure := outcome(t.view, r.Pod, vol, t.now); {
		case done != nil:
			r.Step, r.Problem, r.ProblemAt = r.Step+1, "", 0
			t.endPod()
		case failure != "":
			r.Problem, r.ProblemAt = failure, t.now
			t.endPod()
		}
		return
	}
	if holder, ok := t.view.Task(vol.Task); !ok || holder.State != dcos.TaskRunning {
		return // its directory may not exist yet
	}
	pod, c := commandOn(&r.App, dcos.AppID(fmt.Sprintf("%s/restore.%d", r.App.ID, r.Revision)), r.Source.Place, false, vol)
	c.RunStore("fill", partOf(r.Volumes, vol), c.Mounts[0].Path, strconv.Itoa(len(all)))
	if r.Source.RestoreInto(pod, c, KindVolumes); t.create(pod) {
		r.Pod = pod.ID
	}
}
