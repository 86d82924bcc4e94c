package group

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/state"
)

// Services decides what an action for a service amounts to in a state.
type Services func(v state.View, a *state.GroupAction) (state.Command, error)

// retryAfter is when an action that had to wait is tried again.
const retryAfter = 500 * time.Millisecond

// Reconciler tells the state which actions of running group deployments are done or have failed. It
// implements the scheduler's reconciler. What it remembers only spares it work.
type Reconciler struct {
	services Services
	started  bool
	// running holds for each deployment the apps whose tasks it awaits.
	running map[dcos.DeploymentID][]dcos.AppID
	// stirred is set if something has changed that an action may wait for.
	stirred bool
}

// NewReconciler returns a reconciler to which every running group deployment is due.
func NewReconciler(services Services) *Reconciler {
	return &Reconciler{services: services, running: map[dcos.DeploymentID][]dcos.AppID{}}
}

// Absorb records a change, and calls due for a deployment whose row it is.
func (r *Reconciler) Absorb(_ state.View, ch *state.Change, due func(id string)) {
	if ch.Table == state.TableGroupDeployments {
		if d, ok := ch.New.(*state.GroupDeployment); ok && d.State == state.GroupRunning {
			if _, known := r.running[d.ID]; !known {
				r.running[d.ID] = nil
			}
			due(ch.Key)
		} else {
			delete(r.running, dcos.DeploymentID(ch.Key))
		}
	}
	if r.stirred || len(r.running) == 0 {
		return
	}
	switch ch.Table {
	case state.TableDeployments:
		r.stirred = ch.New == nil
	case state.TableApps, state.TableServices, state.TableRuns:
		r.stirred = true
	case state.TableTasks:
		if k, ok := ch.New.(*dcos.Task); ok {
			for _, awaited := range r.running {
				r.stirred = r.stirred || slices.Contains(awaited, k.App)
			}
		}
	}
}

// Due calls due for the deployments that may get further. The first call names all that run.
func (r *Reconciler) Due(v state.View, due func(id string)) {
	if !r.started {
		r.started, r.stirred = true, true
		for _, d := range v.GroupDeployments() {
			if d.State == state.GroupRunning {
				r.running[d.ID] = nil
			}
		}
	}
	if r.stirred {
		r.stirred = false
		for _, id := range slices.Sorted(maps.Keys(r.running)) {
			due(string(id))
		}
	}
}

// Reconcile returns the next command for a group deployment, and when to ask again though nothing
// has changed.
func (r *Reconciler) Reconcile(v state.View, _ *placement.Index, id string, now dcos.Time) (cmds []state.Command, wake dcos.Time, place bool) {
	d, ok := v.GroupDeployment(dcos.DeploymentID(id))
	if !ok || d.State != state.GroupRunning {
		return nil, 0, false
	}
	var done []uint32
	var awaited []dcos.AppID
	var begin state.Command
	for a := range v.CurrentActions(d) {
		var failure string
		switch {
		case a.State == state.ActionBegun:
			var over bool
			if over, failure = outcome(v, a); over {
				done = append(done, a.N)
			} else if a.Verb == state.VerbAwait {
				awaited = append(awaited, a.Target.ID)
			}
		case a.State == state.ActionPending && begin == nil: // one at a time: two services must not choose the same ports
			if begin, failure = r.begin(v, now, a); begin == nil {
				wake = now.Add(retryAfter)
			}
		}
		if failure != "" {
			return []state.Command{state.FailGroupDeployment{ID: d.ID, Action: a.N, Why: failure}}, 0, false
		}
	}
	r.running[d.ID] = awaited
	if len(done) > 0 {
		cmds = append(cmds, state.FinishGroupActions{ID: d.ID, Actions: done})
	}
	if begin != nil {
		cmds = append(cmds, begin)
	}
	return cmds, wake, false
}

// begin returns the command that begins a pending action, or why that can never be, or neither.
func (r *Reconciler) begin(v state.View, now dcos.Time, a *state.GroupAction) (cmd state.Command, failure string) {
	begin := state.BeginGroupAction{ID: a.Of, Action: a.N}
	var err error
	if _, exists := v.Service(a.Target.ID); a.Target.Kind == state.KindService && (a.Verb == state.VerbPut || a.Verb == state.VerbRemove && exists) {
		cmd, err = r.services(v, a)
		if put, ok := cmd.(state.PutService); ok {
			begin.Service = &put
		}
	}
	if err == nil {
		_, res, _ := v.Try(now, begin)
		err = res.Err()
	}
	switch {
	case err == nil:
		return begin, ""
	case errors.Is(err, dcos.ErrUnavailable):
		return nil, ""
	}
	return nil, fmt.Sprintf("could not %s %s: %v", a.Verb, a.Target, err)
}

// outcome reports whether an action that has begun has had its effect, or why it never will.
func outcome(v state.View, a *state.GroupAction) (done bool, failure string) {
	if a.Verb == state.VerbRun {
		return runOutcome(v, a)
	}
	_, exists := v.Service(a.Target.ID)
	if a.Target.Kind == state.KindApp {
		_, exists = v.App(a.Target.ID)
	}
	switch {
	case a.Verb == state.VerbRemove:
		return !exists, ""
	case !exists:
		return false, a.Target.String() + " was removed before it was up"
	case a.Verb == state.VerbPut && a.Target.Kind == state.KindApp:
		_, deploying := v.DeploymentOf(a.Target.ID) // a restart may have taken over
		return !deploying, ""
	}
	return Up(v, a.Target), ""
}
