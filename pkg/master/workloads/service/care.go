package service

import (
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// care stops instances that have to stop although no plan says so: those on machines
// that are being drained, and those whose live check keeps failing. The scheduler then
// starts them again, in the first case when the drain has ended.
func (e *engine) care() {
	for _, i := range e.all {
		if i.exists() && i.down == "" && e.refilled(i) { // wherever it was replaced, nobody needs its volumes
			e.freeVolumes(i.row.App.ID, i.row.App.Member.Fresh)
		}
		t := i.task
		if !i.exists() || t == nil || i.node == nil || t.State.Terminal() || t.State < dcos.TaskPlaced || t.Goal != dcos.GoalRun || t.Unreachable != 0 {
			continue
		}
		if i.node.ShutsDown() && !e.worksElsewhere(i) {
			continue // nothing could take over, so package dispatch stops it after its clients
		}
		if d := i.node.Drain; d != nil && !d.Remove {
			late := d.Deadline != 0 && d.Deadline <= e.now
			if d.Deadline > e.now {
				e.wakeAt(d.Deadline)
			}
			if late || e.consent(nil, nil, i) == "" {
				e.halt(i, "its machine is being drained")
			}
			continue
		}
		if e.hung(i) && !e.othersStart(i) {
			e.halt(i, "its live check keeps failing")
		}
	}
}

// worksElsewhere reports whether an instance of the same type works on another node.
func (e *engine) worksElsewhere(i *instance) bool {
	return slices.ContainsFunc(e.all, func(o *instance) bool {
		return o.pod == i.pod && o.down == "" && o.node != nil && o.node.ID != i.node.ID
	})
}

// refilled reports whether a working instance can be taken to have all the data that it
// had before it was replaced. Without peers it has none.
func (e *engine) refilled(i *instance) bool {
	return !i.row.App.Member.KeepFormer && e.peerOf(i) != nil
}

// hung reports whether the live check of an instance has failed often enough to restart
// it. From level 4 on, one that has never been ready is left alone: to join may take hours.
func (e *engine) hung(i *instance) bool {
	typ, def := e.typeOf(i)
	t := i.task
	return typ.LiveFailures > 0 && t.State == dcos.TaskRunning && t.Health.Results().Failures >= typ.LiveFailures &&
		(i.ailing || def.spec.level < level4)
}

// startTime is how long the start of one instance holds back the restart of a hung one,
// for which it may be waiting itself.
const startTime = 5 * time.Minute

// othersStart reports whether another instance is on its way to work. Only one at a
// time is restarted because of its live check.
func (e *engine) othersStart(i *instance) bool {
	if e.stopped != nil {
		return true
	}
	for _, o := range e.all {
		t := o.task
		if o == i || t == nil || o.down == "" || t.Unreachable != 0 {
			continue
		}
		if t.Goal == dcos.GoalStop && t.Live() {
			return true
		}
		if at := max(t.CreatedAt, t.StartedAt).Add(startTime); at > e.now && !o.ailing && o.row.Backoff.Until <= e.now {
			e.wakeAt(at)
			return true
		}
	}
	return false
}

// halt ends the process of an instance, which the scheduler starts again.
func (e *engine) halt(i *instance, why string) {
	if !e.touch(i.row.App.ID) {
		return
	}
	e.stopped = i
	e.emit(state.StopTasks{Tasks: []dcos.TaskID{i.task.ID}, Message: why})
}
