package v1

import (
	"cmp"
	"fmt"
	"math"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/state"
)

// The conditions of services, which are shown beside their states.
const (
	unhealthy    = "unhealthy"
	crashLooping = "crash-looping"
)

// trouble is what may be wrong with an app, now or until a moment ago.
type trouble struct {
	tally
	row        *state.AppRow
	loopsUntil dcos.Time // see scheduler.LoopsUntil
	relapse    scheduler.Relapse
	// keepsEnding is the time that endsUntil returned.
	keepsEnding dcos.Time
	// trialFrom and returnUntil are what attendTo returned.
	trialFrom, returnUntil dcos.Time
	// stalled is when a deployment began that lacks a secret, or 0. It may have no waiting task.
	stalled dcos.Time
}

// judge finds out whether the app keeps failing. Its tasks must have been counted.
func (t *trouble) judge(v state.View) {
	t.loopsUntil, t.keepsEnding, t.relapse = scheduler.LoopsUntil(v, t.row), t.endsUntil(v), scheduler.RelapseOf(v, t.row)
}

// failsUntil returns until when the app counts as crashing if nothing else happens, or 0.
func (t *trouble) failsUntil() dcos.Time { return max(t.loopsUntil, t.keepsEnding, t.relapse.Until) }

// relapses reports whether only its relapse makes the app count as crashing.
func (t *trouble) relapses(now dcos.Time) bool {
	return t.relapse.Until > now && max(t.loopsUntil, t.keepsEnding) <= now
}

// delayed returns how many of the waiting tasks wait for the end of the app's
// backoff and not for a node.
func (t *trouble) delayed(now dcos.Time) int {
	if t.row.Backoff.Until > now {
		return t.waiting
	}
	return 0
}

// condition returns what is wrong with the app in one word, or "". An app stays
// crash-looping while its next attempt runs.
func (t *trouble) condition(now dcos.Time) string {
	switch {
	case t.row.Deleting || t.row.App.Instances == 0:
		return ""
	case t.loopsUntil > now:
		return crashLooping
	case t.unhealthy > 0:
		return unhealthy
	}
	return ""
}

// nextChange returns when the app's condition, state or status changes without a
// commit, or 0 if it does not.
func (t *trouble) nextChange(now dcos.Time) dcos.Time {
	next := dcos.Time(0)
	for _, at := range []dcos.Time{t.loopsUntil, t.keepsEnding, t.relapse.Until, t.noRoomAt(), t.trialFrom, t.returnUntil} {
		if at > now && (next == 0 || at < next) {
			next = at
		}
	}
	if until := t.row.Backoff.Until; t.delayed(now) > 0 && (next == 0 || until < next) {
		next = until
	}
	return next
}

// addCondition adds the condition to a service's row. The row must have its state.
func addCondition(out *client.Service, t *trouble, now dcos.Time) {
	out.Condition = t.condition(now)
	switch out.Condition {
	case crashLooping:
		out.Why = "fails repeatedly soon after its start"
		if t.delayed(now) > 0 {
			out.Why += fmt.Sprintf(", next try at %s", t.row.Backoff.Until)
		}
	case unhealthy:
		out.Why = "the health checks of " + count(t.unhealthy, "instance") + " fail"
	default:
		if t.relapses(now) {
			out.Why = t.relapse.Words
		}
	}
}

// isUnhealthy reports whether a task runs and its health checks fail.
func isUnhealthy(k *dcos.Task) bool {
	return k.State == dcos.TaskRunning && k.Goal == dcos.GoalRun && k.Health.Unhealthy()
}

// serviceProblems returns the problems of a cluster that come from its services.
func serviceProblems(c *client.ClusterStatus, troubles []trouble, now dcos.Time) []string {
	n, waiting := map[string]int{}, c.Tasks["waiting"]
	for i := range troubles {
		if troubles[i].relapses(now) {
			n[crashLooping]++
		} else {
			n[troubles[i].condition(now)]++
		}
		waiting -= troubles[i].delayed(now)
	}
	out := []string{}
	if waiting > 0 && c.Nodes["active"] > 0 {
		out = append(out, "waiting for a node: "+count(waiting, "instance")+"; see `dcos why APP`")
	}
	for _, c := range []struct{ condition, status string }{{crashLooping, statusCrashing}, {unhealthy, statusUnhealthy}} {
		if n[c.condition] > 0 {
			out = append(out, c.status+": "+count(n[c.condition], "app")+"; see `dcos why APP`")
		}
	}
	return out
}

// lookAtServices marks the rows of services that have changed only because time has
// passed: there is no commit for them.
func (st *stream) lookAtServices(flush *time.Timer) {
	now := st.s.State.Time()
	if st.clusterChange != 0 && st.clusterChange <= now {
		st.clusterChange = 0
		st.touch("cluster", "")
		flush.Reset(flushSoon)
	}
	for app, at := range st.changes {
		if now < at {
			continue
		}
		delete(st.changes, app)
		st.touchService(app)
		flush.Reset(flushSoon)
	}
}

// clusterAtLeast is the longest time without the cluster's row. Problems follow from more
// than the stream watches, such as gossip and the ends of certificates and silences.
const clusterAtLeast = 10 * time.Second

// cluster returns the cluster's row for the stream, and records when it changes without a
// commit.
func (st *stream) cluster() client.ClusterStatus {
	_, st.clusterChange = st.s.status.attention(st.view, st.s.status.at(st.view), st.s.State.Time())
	st.clusterChange = min(cmp.Or(st.clusterChange, math.MaxInt64), st.s.State.Time().Add(clusterAtLeast))
	return st.s.statusFor(st.view, st.sees)
}

// service returns a service's row for the stream, and records in st.changes when it
// changes without a commit.
func (st *stream) service(row *state.AppRow) client.Service {
	now := st.s.State.Time()
	out, t := serviceAndTrouble(st.view, row, now)
	if at := t.nextChange(now); at == 0 {
		delete(st.changes, row.App.ID)
	} else {
		if st.changes == nil {
			st.changes = map[dcos.AppID]dcos.Time{}
		}
		st.changes[row.App.ID] = at
	}
	return out
}
