package present

import (
	"fmt"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/state"
)

// The conditions of services, which are shown beside their states.
const (
	unhealthy    = "unhealthy"
	CrashLooping = "crash-looping"
)

// Trouble is what may be wrong with an app, now or until a moment ago.
type Trouble struct {
	tally
	Row        *state.AppRow
	loopsUntil dcos.Time // see scheduler.LoopsUntil
	Relapse    scheduler.Relapse
	// keepsEnding is the time that endsUntil returned.
	keepsEnding dcos.Time
	// TrialFrom and returnUntil are what AttendTo returned.
	TrialFrom, ReturnUntil dcos.Time
	// Stalled is when a deployment began that lacks a secret, or 0. It may have no waiting task.
	Stalled dcos.Time
}

// Judge finds out whether the app keeps failing. Its tasks must have been counted.
func (t *Trouble) Judge(v state.View) {
	t.loopsUntil, t.keepsEnding, t.Relapse = scheduler.LoopsUntil(v, t.Row), t.endsUntil(v), scheduler.RelapseOf(v, t.Row)
}

// FailsUntil returns until when the app counts as crashing if nothing else happens, or 0.
func (t *Trouble) FailsUntil() dcos.Time { return max(t.loopsUntil, t.keepsEnding, t.Relapse.Until) }

// Relapses reports whether only its relapse makes the app count as crashing.
func (t *Trouble) Relapses(now dcos.Time) bool {
	return t.Relapse.Until > now && max(t.loopsUntil, t.keepsEnding) <= now
}

// delayed returns how many of the waiting tasks wait for the end of the app's
// backoff and not for a node.
func (t *Trouble) delayed(now dcos.Time) int {
	if t.Row.Backoff.Until > now {
		return t.Waiting
	}
	return 0
}

// Condition returns what is wrong with the app in one word, or "". An app stays
// crash-looping while its next attempt runs.
func (t *Trouble) Condition(now dcos.Time) string {
	switch {
	case t.Row.Deleting || t.Row.App.Instances == 0:
		return ""
	case t.loopsUntil > now:
		return CrashLooping
	case t.Unhealthy > 0:
		return unhealthy
	}
	return ""
}

// NextChange returns when the app's condition, state or status changes without a
// commit, or 0 if it does not.
func (t *Trouble) NextChange(now dcos.Time) dcos.Time {
	next := dcos.Time(0)
	for _, at := range []dcos.Time{t.loopsUntil, t.keepsEnding, t.Relapse.Until, t.noRoomAt(), t.TrialFrom, t.ReturnUntil} {
		if at > now && (next == 0 || at < next) {
			next = at
		}
	}
	if until := t.Row.Backoff.Until; t.delayed(now) > 0 && (next == 0 || until < next) {
		next = until
	}
	return next
}

// addCondition adds the condition to a service's row. The row must have its state.
func addCondition(out *client.Service, t *Trouble, now dcos.Time) {
	out.Condition = t.Condition(now)
	switch out.Condition {
	case CrashLooping:
		out.Why = "fails repeatedly soon after its start"
		if t.delayed(now) > 0 {
			out.Why += fmt.Sprintf(", next try at %s", t.Row.Backoff.Until)
		}
	case unhealthy:
		out.Why = "the health checks of " + english.Count(t.Unhealthy, "instance") + " fail"
	default:
		if t.Relapses(now) {
			out.Why = t.Relapse.Words
		}
	}
}

// IsUnhealthy reports whether a task runs and its health checks fail.
func IsUnhealthy(k *dcos.Task) bool {
	return k.State == dcos.TaskRunning && k.Goal == dcos.GoalRun && k.Health.Unhealthy()
}

// ServiceProblems returns the problems of a cluster that come from its services.
func ServiceProblems(c *client.ClusterStatus, troubles []Trouble, now dcos.Time) []string {
	n, waiting := map[string]int{}, c.Tasks["waiting"]
	for i := range troubles {
		if troubles[i].Relapses(now) {
			n[CrashLooping]++
		} else {
			n[troubles[i].Condition(now)]++
		}
		waiting -= troubles[i].delayed(now)
	}
	out := []string{}
	if waiting > 0 && c.Nodes["active"] > 0 {
		out = append(out, "waiting for a node: "+english.Count(waiting, "instance")+"; see `dcos why APP`")
	}
	for _, c := range []struct{ condition, status string }{{CrashLooping, StatusCrashing}, {unhealthy, StatusUnhealthy}} {
		if n[c.condition] > 0 {
			out = append(out, c.status+": "+english.Count(n[c.condition], "app")+"; see `dcos why APP`")
		}
	}
	return out
}
