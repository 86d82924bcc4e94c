package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
)

// groupWatch shows how a group deployment gets on, and notices when it is stuck.
type groupWatch struct {
	progress
	told       map[string]bool // actions whose end was printed
	stuck      client.GroupAction
	stuckSince time.Time
}

// group waits until a group deployment has ended, and prints each action that is done. It is an error
// if the deployment does not succeed. Without --wait it returns as soon as an app cannot be placed,
// keeps crashing or waits for a person; mustRun makes the first two an error.
func (w *waitOptions) group(ctx context.Context, e *Env, api *client.Client, id string) error {
	if w.noWait {
		return nil
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	limit := time.AfterFunc(w.timeout, func() { cancel(context.DeadlineExceeded) })
	defer limit.Stop()
	g, step := &groupWatch{progress: progress{e: e}, told: map[string]bool{}}, 0
	d, err := api.WaitGroupDeployment(ctx, id, func(d client.GroupDeployment) {
		if d.CurrentStep != step && (w.flags == nil || !w.flags.Changed("timeout")) {
			limit.Reset(w.timeout) // the default is for each step
		}
		if step = d.CurrentStep; g.see(&d) > blockedAfter && !w.wait {
			cancel(errBlocked)
		}
	})
	g.end()
	switch {
	case err == nil && d.ID == "" || isNotFound(err) && d.ID == "": // the cluster keeps no deployment without actions
		fmt.Fprintln(e.Err, "Nothing to change")
		return nil
	case err == nil:
		fmt.Fprintf(e.Err, "%s: the deployment has succeeded\n", d.Group)
		return nil
	case errors.Is(err, client.ErrNotDeployed):
		return groupFailure(&d)
	case errors.Is(context.Cause(ctx), errBlocked):
		return w.reportStuck(e, &d, g.stuck)
	}
	return stoppedWaiting(ctx, e, d.Group, client.Service{Why: d.Why}, err)
}

// see prints what is new, and returns for how long one action has been stuck.
func (g *groupWatch) see(d *client.GroupDeployment) time.Duration {
	var stuck client.GroupAction
	for _, step := range d.Steps {
		for _, a := range step.Actions {
			if text := doneWords(a); a.State == client.ActionDone && a.Kind != "group" && !g.told[text] {
				g.told[text] = true
				g.end()
				g.last = ""
				fmt.Fprintln(g.e.Err, printable(text))
			}
			if a.Stuck != "" && stuck.ID == "" {
				stuck = a
			}
		}
	}
	if d.State == client.GroupRunning {
		g.say("%s: %s", d.Group, d.Why)
	}
	if stuck.ID != g.stuck.ID {
		g.stuckSince = time.Time{}
	}
	g.stuck = stuck
	return elapsed(&g.stuckSince, stuck.ID != "", time.Now())
}

// doneWords says what an action has achieved.
func doneWords(a client.GroupAction) string {
	words := map[string]string{
		"create": "is created", "update": "is updated", "scale": "is scaled", "remove": "is removed", "run": "has run", "await": "is up",
	}
	return a.Kind + " " + a.ID + " " + words[a.Action]
}

func (w *waitOptions) reportStuck(e *Env, d *client.GroupDeployment, a client.GroupAction) error {
	what := fmt.Sprintf("the deployment of %s waits for %s in step %d of %d", d.Group, a.ID, d.CurrentStep, d.TotalSteps)
	switch {
	case a.Stuck == client.StuckCanary:
		fmt.Fprintf(e.Err, "%s: %s\n%s", what, printable(a.Why), howToDecide(a.ID))
	case w.mustRun:
		next := fmt.Sprintf("dcos why %s; then deploy again with --force, or go back with dcos marathon group rollback %s", a.ID, d.Group)
		return explanation{what: what, why: a.Why, next: next, err: context.DeadlineExceeded}
	default:
		fmt.Fprintf(e.Err, "%s: %s\nTry: dcos why %s\n", what, printable(a.Why), a.ID)
	}
	return nil
}

// groupFailure returns the error for a deployment that has ended without success.
func groupFailure(d *client.GroupDeployment) error {
	out := explanation{
		what: fmt.Sprintf("the deployment of %s ended in step %d of %d: %s", d.Group, d.CurrentStep, d.TotalSteps, d.State),
		why:  d.Why, next: "dcos why " + d.Group, err: client.ErrNotDeployed,
	}
	for _, step := range d.Steps {
		for _, a := range step.Actions {
			if a.State == client.ActionFailed && a.Run != "" {
				out.next = "dcos logs " + a.ID
			}
		}
	}
	return out
}
