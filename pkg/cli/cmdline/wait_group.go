package cmdline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
)

// groupWatch shows how a group deployment gets on, and notices when it is stuck.
type groupWatch struct {
	*Follower
	step       int
	told       map[string]bool // actions whose end was printed
	stuck      client.GroupAction
	stuckSince time.Time
}

// Group waits until a group deployment has ended, and prints each action that is done. It is an error
// if the deployment does not succeed. Without --wait it returns as soon as an app cannot be placed,
// keeps crashing or waits for a person; mustRun makes the first two an error.
func (w *WaitOptions) Group(ctx context.Context, e *Env, api *client.Client, id string) error {
	if w.NoWait {
		return nil
	}
	g := &groupWatch{Follower: w.FollowWorkload(e, "deployment "+id, "dcos marathon group history"), told: map[string]bool{}}
	var d client.GroupDeployment
	err := g.During(ctx, func(ctx context.Context) (err error) {
		ctx, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		// The master holds each request until the deployment gets further.
		d, err = api.WaitGroupDeployment(ctx, id, func(d client.GroupDeployment) {
			if g.see(&d) && !w.Wait {
				cancel(errBlocked)
			}
		})
		if err != nil && d.State == client.GroupRunning {
			return cmp.Or(context.Cause(ctx), err)
		}
		return err
	})
	switch {
	case err == nil && d.ID == "" || IsNotFound(err) && d.ID == "": // the cluster keeps no deployment without actions
		fmt.Fprintln(e.Err, "Nothing to change")
		return nil
	case err == nil:
		fmt.Fprintf(e.Err, "%s: the deployment has succeeded\n", d.Group)
		return nil
	case errors.Is(err, client.ErrNotDeployed):
		return groupFailure(&d)
	case errors.Is(err, errBlocked):
		return w.reportStuck(e, &d, g.stuck)
	}
	return err
}

// see prints what is new, and reports whether one action has been stuck for BlockedAfter.
func (g *groupWatch) see(d *client.GroupDeployment) bool {
	g.What, g.Why, g.Check = "the deployment of "+d.Group, d.Why, WhyHint(d.Group)
	if d.CurrentStep != g.step {
		g.step = d.CurrentStep
		g.extend() // the default timeout is for each step
	}
	var stuck client.GroupAction
	for _, step := range d.Steps {
		for _, a := range step.Actions {
			if text := doneWords(a); a.State == client.ActionDone && a.Kind != "group" && !g.told[text] {
				g.told[text] = true
				g.End()
				fmt.Fprintln(g.E.Err, Printable(text))
			}
			if a.Stuck != "" && stuck.ID == "" {
				stuck = a
			}
		}
	}
	if d.State == client.GroupRunning {
		g.Say("%s: %s", d.Group, d.Why)
	}
	if stuck.ID != g.stuck.ID {
		g.stuckSince = time.Time{}
	}
	g.stuck = stuck
	return g.Lasted(&g.stuckSince, stuck.ID != "", BlockedAfter)
}

// doneWords says what an action has achieved.
func doneWords(a client.GroupAction) string {
	words := map[string]string{
		"create": "is created", "update": "is updated", "scale": "is scaled", "remove": "is removed", "run": "has run", "await": "is up",
	}
	return a.Kind + " " + a.ID + " " + words[a.Action]
}

func (w *WaitOptions) reportStuck(e *Env, d *client.GroupDeployment, a client.GroupAction) error {
	what := fmt.Sprintf("the deployment of %s waits for %s in step %d of %d", d.Group, a.ID, d.CurrentStep, d.TotalSteps)
	switch {
	case a.Stuck == client.StuckCanary:
		fmt.Fprintf(e.Err, "%s: %s\n%s", what, Printable(a.Why), howToDecide(a.ID))
	case w.MustRun:
		next := fmt.Sprintf("dcos why %s; then deploy again with --force, or go back with dcos marathon group rollback %s", a.ID, d.Group)
		return Explanation{What: what, Why: a.Why, Next: next, Err: context.DeadlineExceeded}
	default:
		fmt.Fprintf(e.Err, "%s: %s\nTry: dcos why %s\n", what, Printable(a.Why), a.ID)
	}
	return nil
}

// groupFailure returns the error for a deployment that has ended without success.
func groupFailure(d *client.GroupDeployment) error {
	out := Explanation{
		What: fmt.Sprintf("the deployment of %s ended in step %d of %d: %s", d.Group, d.CurrentStep, d.TotalSteps, d.State),
		Why:  d.Why, Next: WhyHint(d.Group), Err: client.ErrNotDeployed,
	}
	for _, step := range d.Steps {
		for _, a := range step.Actions {
			if a.State == client.ActionFailed && a.Run != "" {
				out.Next = "dcos logs " + a.ID
			}
		}
	}
	return out
}
