package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/dcos-go/dcos/pkg/dcos"
)

var errNoVolumes = fmt.Errorf("%w: this node has no persistent volumes", dcos.ErrInvalid)

func (a *Agent) attach(e AttachVolumes) {
	out := VolumesAttached{Task: e.Task, Dirs: make(map[dcos.VolumeID]string)}
	if a.p.Volumes == nil {
		out.Err = errNoVolumes
	}
	for _, m := range e.Mounts {
		if out.Err != nil {
			break
		}
		user := e.User
		if m.Joint {
			user = dcos.KeepOwner
		}
		if m.Borrowed {
			out.Dirs[m.Volume], out.Err = a.borrow(m, user)
		} else {
			out.Dirs[m.Volume], out.Err = a.p.Volumes.AttachOn(m.Disk, m.Volume, e.Epoch, mebibytes(m.Size), user)
		}
	}
	a.noteUse(e.Task, e.Epoch, e.Mounts, 0)
	a.put(out)
}

// UseNoter is implemented by Volumes that tell restored masters who has used them, and until when.
type UseNoter interface {
	NoteUse(id dcos.VolumeID, epoch dcos.Epoch, instance string, ended dcos.Time) error
}

func (a *Agent) noteUse(task dcos.TaskID, epoch dcos.Epoch, mounts []dcos.Mount, ended dcos.Time) {
	for _, m := range mounts {
		if n, ok := a.p.Volumes.(UseNoter); ok && !m.Borrowed {
			_ = n.NoteUse(m.Volume, epoch, cmp.Or(m.Instance, dcos.InstanceOf(task)), ended) // a full disk must hold up no task
		}
	}
}

// borrow returns the directory of a volume that a task uses beside others. One with a size may
// have had no owner yet: its first borrower creates it, with an epoch below all.
func (a *Agent) borrow(m dcos.Mount, user string) (string, error) {
	dir, err := a.p.Volumes.Find(m.Volume)
	if m.Size == 0 || !errors.Is(err, dcos.ErrNotFound) {
		return dir, err
	}
	if dir, err = a.p.Volumes.AttachOn(m.Disk, m.Volume, 0, mebibytes(m.Size), user); errors.Is(err, dcos.ErrConflict) { // its owner has just come
		return a.p.Volumes.Find(m.Volume)
	}
	return dir, err
}

// usersAsked is the event by which VolumeUsers reads the core.
type usersAsked struct {
	TimerFired
	volume dcos.VolumeID
	answer chan<- VolumeUse
}

// VolumeUsers reports whether a task that owns a volume, or one that borrows it, may still run. It
// may be called from any goroutine.
func (a *Agent) VolumeUsers(ctx context.Context, id dcos.VolumeID) (owned, borrowed bool, err error) {
	answer := make(chan VolumeUse, 1)
	a.put(usersAsked{volume: id, answer: answer})
	select {
	case use := <-answer:
		return use.Owned, use.Borrowed, nil
	case <-ctx.Done():
		return false, false, ctx.Err()
	}
}

func (a *Agent) destroy(e DestroyVolume) {
	err := errNoVolumes
	if a.p.Volumes != nil {
		err = a.p.Volumes.Destroy(e.ID)
	}
	a.put(VolumeDestroyed{ID: e.ID, Err: err})
}

// measure measures the volumes of a task in the background. It does nothing if too many
// measurements, or an earlier one of this task, are under way: the core asks again.
func (a *Agent) measure(ctx context.Context, e MeasureVolumes) {
	if _, busy := a.jobs.measuring.LoadOrStore(e.Task, true); busy {
		return
	}
	select {
	case a.jobs.measures <- struct{}{}:
	default:
		a.jobs.measuring.Delete(e.Task)
		return
	}
	a.work.Go(func() {
		defer func() { <-a.jobs.measures; a.jobs.measuring.Delete(e.Task) }()
		mctx, cancel := context.WithTimeout(ctx, measureTimeout)
		defer cancel()
		for _, m := range e.Mounts {
			limit := mebibytes(m.Size)
			n, err := a.p.Volumes.Measure(mctx, m.Volume, limit)
			if err != nil {
				if ctx.Err() == nil {
					a.p.Log.Warn("a volume could not be measured", "task", e.Task, "volume", m.Volume, "why", err)
				}
				return
			}
			if n > limit {
				a.put(VolumesMeasured{Task: e.Task, Over: fmt.Sprintf("volume %s at %s holds more than its %d MiB (or too many files): free space in it, or raise its size in the app's definition, or for a package in its options with dcos package update", m.Volume, m.Target, limit>>20)})
				return
			}
		}
	})
}

// weigh measures how much of the disk each task uses. It leaves out tasks that cannot
// be measured in time.
func (a *Agent) weigh(ctx context.Context, e WeighTasks) {
	a.work.Go(func() {
		ctx, cancel := context.WithTimeout(ctx, measureTimeout)
		defer cancel()
		var out Weighed
		for _, id := range e.Tasks {
			if a.p.Weigh == nil {
				break
			}
			w, err := a.p.Weigh(ctx, id)
			if err != nil {
				a.p.Log.Warn("the disk usage of a task could not be measured", "task", id, "why", err)
				continue
			}
			out.All = append(out.All, w)
		}
		a.put(out)
	})
}
