package scheduler

import (
	"math"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	// goodRun is how long a task must run to end a series of failures.
	goodRun = state.GoodRun
	// loopFailures in a row make a crash loop. A single one may be chance.
	loopFailures = 2
	// never is when a crash loop ends whose newest task has not started yet:
	// that depends on the task.
	never = dcos.Time(math.MaxInt64)
)

// LoopsUntil returns the time until which an app is crash-looping if nothing
// else happens, or 0 if it is not. An app is crash-looping while one of its
// instances has failed several times in a row without a good run.
func LoopsUntil(v state.View, row *state.AppRow) dcos.Time {
	l := loopsOf(v, row)
	if l == nil {
		return 0
	}
	last := dcos.Time(0)
	for t := range v.TasksOf(row.App.ID) {
		last = max(last, l.until(t))
	}
	return last
}

// KeepsEnding reports whether the last tasks of an app's configuration that ended by themselves did
// so again and again without a good run, and whether one of them had the exit code 0.
func KeepsEnding(v state.View, row *state.AppRow) (ends, finished bool) {
	if row.Backoff.Failures == 0 {
		return false, false
	}
	tries, again := 0, false
	for k := range v.Ends(row) {
		switch clean := k.State == dcos.TaskFinished; {
		case state.Lifetime(k) >= goodRun, clean && (row.App.Once || row.App.Transient()):
			return false, false
		case clean, crashed(k):
			tries, again, finished = tries+1, again || k.Attempt >= loopFailures, finished || clean
			if again && tries >= loopFailures {
				return true, finished
			}
		}
	}
	return false, false
}

// loops finds the crash-looping instances of an app. If it is nil there are
// none.
type loops struct {
	row     *state.AppRow
	crashed map[attempt]bool // for the ended tasks that the state still has
}

type attempt struct{ ordinal, number uint32 }

func loopsOf(v state.View, row *state.AppRow) *loops {
	if row.Deleting || row.App.Instances == 0 || row.Backoff.Failures < loopFailures {
		return nil
	}
	l := &loops{row: row, crashed: map[attempt]bool{}}
	for t := range v.EndedTasksOf(row.App.ID) {
		l.crashed[attempt{t.Ordinal, t.Attempt}] = crashed(t)
	}
	return l
}

// crashed reports whether a task failed without a good run.
func crashed(t *dcos.Task) bool {
	return state.Failed(t) && state.Lifetime(t) < goodRun
}

// until returns what LoopsUntil does, for one instance. t is its newest task.
func (l *loops) until(t *dcos.Task) dcos.Time {
	if l == nil || t.Goal == dcos.GoalStop {
		return 0
	}
	last := attempt{t.Ordinal, t.Attempt - 1}
	if t.State.Terminal() { // the next attempt has not been made yet
		last.number = t.Attempt
		l.crashed[last] = crashed(t)
	}
	if last.number < loopFailures || !l.crashed[last] {
		return 0
	}
	before, kept := l.crashed[attempt{t.Ordinal, last.number - 1}]
	if !kept {
		// The state keeps only the latest failures. If there are more than
		// instances, some instance has failed twice.
		before = int64(l.row.Backoff.Failures) > int64(l.row.App.Instances)
	}
	switch {
	case !before:
		return 0
	case t.State == dcos.TaskWaiting || t.State.Terminal():
		return l.row.Backoff.Until // after that it waits for a node like any other
	case t.StartedAt == 0:
		return never
	}
	return t.StartedAt.Add(goodRun)
}
