package state

import (
	"fmt"
	"maps"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Unbegun returns how many elements of a run have had no task yet, and will get one.
func (v View) Unbegun(r *dcos.Run) uint32 {
	row, ok := v.App(r.App)
	if !ok || r.Ended() || r.Stopped != "" {
		return 0
	}
	return r.Array.Start() + r.Elements() - row.NextOrdinal
}

func (x *txn) advanceRun(c AdvanceRun) error {
	old, err := x.activeRun(c.ID)
	if err != nil {
		return err
	}
	if err := x.checkAdvance(old, &c); err != nil {
		return err
	}
	r := *old
	r.Tasks, r.Preempted = slices.Clone(r.Tasks), maps.Clone(r.Preempted)
	if c.Stop != "" {
		x.stopRun(&r, c.Stop)
	}
	for i, id := range slices.Concat(c.Close, c.Retry) {
		k, _ := x.task(id) // checkAdvance has found it
		x.closeTask(&r, k, i >= len(c.Close), k.Preempted())
	}
	if c.CloseGang || c.RetryGang {
		x.advanceGang(&r, c.RetryGang)
	}
	row, _ := x.t.apps.Get(string(r.App)) // a run under way has its app
	if c.Add > 0 {
		x.addInstances(row, row.App, c.Add)
	}
	for range x.t.tasksOf(r.App) {
		x.setRun(old, &r)
		return nil
	}
	if (View{x.t}).Unbegun(&r) > 0 {
		x.setRun(old, &r)
		return nil
	}
	row, _ = x.t.apps.Get(string(r.App))
	x.dropApp(row)
	x.endRun(old, &r)
	return nil
}

// closeTask records an ended task in a run whose Tasks and Preempted nobody shares, and removes it.
// If it is retried, the next attempt takes its place; preempted means that this uses up no retry.
func (x *txn) closeTask(r *dcos.Run, k *dcos.Task, retried, preempted bool) {
	row, _ := x.t.apps.Get(string(r.App)) // a run under way has its app
	x.removeTask(k)
	x.notePastUse(row.App.EffectiveRole(), k)
	if k.Node != "" || !retried || k.Reason != dcos.ReasonSuspended { // one that only left the queue is no news
		x.recordTask(r, k, retried)
	}
	countPreempted(r, k.Ordinal, retried, preempted)
	if retried {
		x.putTask(nil, x.newTask(row, row.App, dcos.NewTaskID(k.App, row.Incarnation, k.Ordinal, k.Attempt+1), k.Ordinal, k.Attempt+1))
	}
}

// checkAdvance returns an error if a run must not take the steps. It guards the promise
// that an element runs again only if its work asks for that, or if it had to give way.
func (x *txn) checkAdvance(r *dcos.Run, c *AdvanceRun) error {
	halted := r.Stopped != "" || c.Stop != "" || r.Suspended
	switch {
	case r.Revision != c.Revision:
		return fmt.Errorf("%w: run %s has changed since", dcos.ErrConflict, r.ID)
	case halted && (len(c.Retry) > 0 || c.RetryGang || c.Add > 0), c.Add > min(View{x.t}.Unbegun(r), dcos.MaxArrayWindow):
		return fmt.Errorf("%w: run %s cannot start these tasks", dcos.ErrInvalid, r.ID)
	}
	seen := make(map[dcos.TaskID]bool, len(c.Close)+len(c.Retry))
	for i, id := range slices.Concat(c.Close, c.Retry) {
		k, ok := x.task(id)
		if !ok || k.App != r.App || !k.State.Terminal() || seen[id] {
			return fmt.Errorf("%w: %.600s is not an ended task of run %s", dcos.ErrConflict, id, r.ID)
		}
		if seen[id] = true; i < len(c.Close) {
			continue
		}
		if err := x.checkRetry(r, k); err != nil {
			return err
		}
	}
	return x.checkGangAdvance(r, c)
}

// checkRetry returns an error unless another attempt may follow an ended task.
func (x *txn) checkRetry(r *dcos.Run, k *dcos.Task) error {
	switch {
	case !r.Retry && !k.Preempted():
		return fmt.Errorf("%w: run %s cannot start these tasks", dcos.ErrInvalid, r.ID)
	case k.State == dcos.TaskFinished || k.Epoch == dcos.Epoch(x.t.index): // see retryTask
		return fmt.Errorf("%w: task %s cannot be tried again", dcos.ErrConflict, k.ID)
	}
	return nil
}

// countPreempted updates r.Preempted, which nobody shares, for a task that is recorded.
func countPreempted(r *dcos.Run, element uint32, retried, preempted bool) {
	switch {
	case retried && preempted && r.Preempted == nil:
		r.Preempted = map[uint32]uint32{element: 1}
	case retried && preempted:
		r.Preempted[element]++
	case !retried && r.Array != nil:
		if delete(r.Preempted, element); len(r.Preempted) == 0 {
			r.Preempted = nil
		}
	}
}

// recordTask adds an ended task to a run whose Tasks nobody shares.
func (x *txn) recordTask(r *dcos.Run, k *dcos.Task, retried bool) {
	switch {
	case retried:
	case k.State == dcos.TaskFinished:
		r.Succeeded++
	default:
		r.Failed++
	}
	if len(r.Tasks) >= dcos.MaxRunTasks {
		if k.Node == "" && r.Stopped != "" {
			return // it never ran, and must not displace one that did
		}
		i := max(0, slices.IndexFunc(r.Tasks, func(t dcos.RunTask) bool { return t.Retried || t.State == dcos.TaskFinished }))
		if old := slices.IndexFunc(r.Tasks, func(t dcos.RunTask) bool { return t.Retried }); old >= 0 && x.t.level() >= 5 {
			i = old // a success may have files to fetch
		}
		if dull := retried || k.State == dcos.TaskFinished; dull && !r.Tasks[i].Retried && r.Tasks[i].State != dcos.TaskFinished {
			return
		}
		r.Tasks = slices.Delete(r.Tasks, i, i+1)
	}
	r.Tasks = append(r.Tasks, dcos.RunTask{
		ID: k.ID, Element: k.Ordinal, Attempt: k.Attempt, Node: k.Node, State: k.State, Reason: k.Reason,
		Message: shorten(k.Message, maxRunText), Exit: k.Exit, StartedAt: k.StartedAt, EndedAt: k.EndedAt, Retried: retried,
	})
}

// endRun moves a run that has no app into the history, and counts it for its job.
func (x *txn) endRun(before, r *dcos.Run) {
	r.EndedAt = x.t.time
	x.setRun(before, r)
	x.trimRuns(r)
	if r.Job == "" {
		return
	}
	s := View{x.t}.JobStatus(r.Job)
	s.LastRun, s.Success = r.ID, 0
	if r.State() == dcos.RunSucceeded {
		s.Successes, s.LastSuccessAt, s.Success = s.Successes+1, r.EndedAt, x.t.index
	} else {
		s.Failures, s.LastFailureAt = s.Failures+1, r.EndedAt
	}
	jobStatusRows.put(x, &s)
}
