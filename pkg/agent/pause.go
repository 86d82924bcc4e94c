package agent

import (
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Holder is the task that has the volumes which another one borrows. If two Holders of a borrower
// are equal, no task has started or ended on those volumes in between.
type Holder struct {
	Task dcos.TaskID // "" if none runs
	// Process is the task, or the running container of its pod that mounts one of the volumes, or "".
	Process dcos.TaskID
	// Sharers are the running tasks of other apps that may write to them, each followed by a space.
	Sharers string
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
	c.addSharers(&h, b)
	return h
}

func (c *Core) addSharers(h *Holder, borrower *task) {
	for _, m := range borrower.volumes() {
		writes := func(o dcos.Mount) bool { return o.Volume == m.Volume && o.Borrowed }
		for _, t := range c.volumes.users[m.Volume] {
			switch {
			case !slices.ContainsFunc(t.writtenVolumes(), writes), !t.ended() && !mayRun(t):
			case t.rec.Phase != phaseRunning:
				h.Unsettled = true
			case !slices.Contains(h.Writers(), t.id()):
				h.Sharers += string(t.id()) + " "
			}
		}
	}
}

// Writers returns the tasks that must stand still for a backup.
func (h Holder) Writers() (ids []dcos.TaskID) {
	for id := range strings.FieldsSeq(h.Sharers + string(h.Task)) {
		ids = append(ids, dcos.TaskID(id))
	}
	return ids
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
	for _, m := range t.writtenVolumes() {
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
