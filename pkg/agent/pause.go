package agent

import (
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Holder is the task that has the volumes which another one borrows. If two Holders of a borrower
// are equal, no task has started or ended on those volumes in between.
type Holder struct {
	Task dcos.TaskID // "" if none runs
	// Process is the task, or the running container of its pod that mounts one of the volumes, or "".
	Process dcos.TaskID
	// Unsettled means that other processes may use the volumes, too: they are starting or ending.
	Unsettled bool
	Starts    int
}

// HolderFor returns the holder of the volumes that a task borrows.
func (c *Core) HolderFor(borrower dcos.TaskID) Holder {
	b, _ := c.find(borrower)
	if b == nil {
		return Holder{Unsettled: true}
	}
	h := Holder{Unsettled: !c.sweep.done, Starts: b.ownerStarts}
	for _, m := range b.volumes() {
		owns := func(o dcos.Mount) bool { return m.Borrowed && o.Volume == m.Volume && !o.Borrowed }
		for _, t := range c.volumes.users[m.Volume] {
			switch {
			case !slices.ContainsFunc(t.rec.Launch.Mounts, owns), !t.ended() && !mayRun(t):
			case t.rec.Phase != phaseRunning, h.Task != "" && h.Task != t.id():
				h.Unsettled = true
			case h.Process == "":
				h.Task, h.Process = t.id(), t.processWith(owns)
			}
		}
	}
	return h
}

// processWith returns the first running process with such a mount, or "". One that may write comes first.
func (t *task) processWith(such func(dcos.Mount) bool) (reader dcos.TaskID) {
	if t.containers == nil {
		return t.id()
	}
	for i := range t.containers {
		l := t.launchOf(&t.containers[i])
		switch j := slices.IndexFunc(l.Mounts, such); {
		case j < 0 || t.rec.Containers[i].State.State != dcos.TaskRunning:
		case !l.Mounts[j].ReadOnly:
			return l.Task
		case reader == "":
			reader = l.Task
		}
	}
	return reader
}

// countStart lets the borrowers of a task's volumes know that it starts a process.
func (c *Core) countStart(t *task) {
	for _, m := range t.ownVolumes() {
		for _, user := range c.volumes.users[m.Volume] {
			user.ownerStarts++
		}
	}
}

// pausing returns a launch if its process may pause a holder, and otherwise nil.
func pausing(l *dcos.Launch) *dcos.Launch {
	if l.Pause == nil {
		return nil
	}
	return &dcos.Launch{Task: l.Task, Pause: l.Pause, Mounts: l.Mounts}
}
