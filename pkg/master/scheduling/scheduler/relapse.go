package scheduler

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	// slowFailures, each after a good run, are no longer chance.
	slowFailures = state.KeptFailures
	// oneIncident is the longest that failures count which all came at about the same time.
	oneIncident = 10 * time.Minute
	// longestProof is the most that an instance must run to be seen to work. It spans a failure
	// that comes every night.
	longestProof = 36 * time.Hour
)

// Relapse is an app that keeps failing where LoopsUntil does not see it: slowly, or until it fell
// asleep. It needs attention, but holds up no deployment.
type Relapse struct {
	// Until is when the app has been seen to work if nothing else happens; 0 if it does not fail.
	Until dcos.Time
	Words string
	Last  *dcos.Task // the newest failure
}

// RelapseOf judges the current configuration of an app by the ended tasks that the state keeps.
func RelapseOf(v state.View, row *state.AppRow) Relapse {
	if row.LastFailure == nil || row.Deleting || row.App.Once || row.App.Instances == 0 && !row.App.Asleep() {
		return Relapse{}
	}
	ends := slices.SortedStableFunc(v.Ends(row), func(a, b *dcos.Task) int { return cmp.Compare(b.EndedAt, a.EndedAt) })
	if row.App.Asleep() {
		return failedUntilAsleep(ends)
	}
	return slices.MaxFunc([]Relapse{starved(slices.Clone(ends)), failsSlowly(v, row, ends)}, func(a, b Relapse) int { return cmp.Compare(a.Until, b.Until) })
}

// starved judges an app by the tasks, newest first, that have died for their node's memory. Most of
// them are lost, which is no failure.
func starved(ends []*dcos.Task) Relapse {
	ends = slices.DeleteFunc(ends, func(k *dcos.Task) bool { return k.Reason != dcos.ReasonNodeMemory })
	if len(ends) < loopFailures || ends[0].EndedAt.Sub(ends[1].EndedAt) > longestProof {
		return Relapse{}
	}
	proof := min(max(oneIncident, state.Proof(ends[0].EndedAt.Sub(ends[1].EndedAt))), longestProof)
	return Relapse{Until: ends[0].EndedAt.Add(proof), Words: "its tasks keep dying because their nodes run out of memory", Last: ends[0]}
}

// failsSlowly judges an app that is awake by its ended tasks, newest first.
func failsSlowly(v state.View, row *state.AppRow, ends []*dcos.Task) Relapse {
	ends = slices.DeleteFunc(ends, func(k *dcos.Task) bool { return !failedUnasked(k) })
	slow := slices.DeleteFunc(slices.Clone(ends), crashed)
	if len(slow) < slowFailures || scattered(slow, row.App) {
		return Relapse{}
	}
	newest, oldest := slow[0].EndedAt, slow[len(slow)-1].EndedAt
	slices.SortFunc(slow, func(a, b *dcos.Task) int { return cmp.Compare(state.Lifetime(a), state.Lifetime(b)) })
	usual := state.Lifetime(slow[len(slow)/2])
	proof := min(state.Proof(usual), max(oneIncident, state.Proof(newest.Sub(oldest))), longestProof)
	out := Relapse{
		Until: newest.Add(proof), Last: ends[0],
		Words: fmt.Sprintf("its tasks keep failing, about %s after they start", usual.Round(time.Second)),
	}
	if out.Last.EndedAt > out.Until {
		return Relapse{}
	}
	for k := range v.TasksOf(row.App.ID) { // the time without a process proves nothing
		if k.Ordinal == out.Last.Ordinal && k.Attempt == out.Last.Attempt+1 {
			out.Until = max(out.Until, cmp.Or(k.StartedAt, row.Backoff.Until).Add(proof))
		}
	}
	return out
}

func failedUnasked(k *dcos.Task) bool { return k.Goal == dcos.GoalRun && state.Failed(k) }

// scattered reports whether failures, newest first, are what a large app has by chance: they are
// far apart, and each is of another instance.
func scattered(failures []*dcos.Task, a *dcos.App) bool {
	instances := map[uint32]bool{}
	for _, k := range failures {
		instances[k.Ordinal] = true
	}
	return len(instances) == len(failures) && 2*len(failures) < int(a.Instances) &&
		failures[0].EndedAt.Sub(failures[slowFailures-1].EndedAt) > time.Hour
}

// failedUntilAsleep judges a sleeping app by its ended tasks, newest first.
func failedUntilAsleep(ends []*dcos.Task) Relapse {
	var failures []*dcos.Task
	var best time.Duration
	for _, k := range ends {
		if !failedUnasked(k) {
			best = max(best, state.Lifetime(k))
			continue
		}
		if best >= min(state.Proof(state.Lifetime(k)), longestProof) {
			break
		}
		if failures = append(failures, k); len(failures) == slowFailures || len(failures) == loopFailures && crashed(failures[0]) {
			return Relapse{Until: never, Words: "its tasks kept failing until it fell asleep, and none has worked since", Last: failures[0]}
		}
	}
	return Relapse{}
}
