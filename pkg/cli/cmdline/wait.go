package cmdline

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/dcos-go/dcos/pkg/client"
)

// WaitOptions holds the flags of a change that can be waited for.
type WaitOptions struct {
	Wait, NoWait bool
	Timeout      time.Duration
	// MustRun makes it an error if the app is blocked, even without --wait.
	MustRun bool
	// MustLast makes it an error if the tasks of the new version crash.
	MustLast bool
	flags    *pflag.FlagSet
	// Deployment is the one that the command has started, if that is known.
	Deployment string
}

// NoWaitFlags adds --no-wait and --timeout to a command that waits by default. A default timeout
// of 0 means none.
func NoWaitFlags(c *cobra.Command, timeout time.Duration) *WaitOptions {
	w := timeoutFlag(c, timeout)
	c.Flags().BoolVar(&w.NoWait, "no-wait", false, "do not wait; the cluster keeps working on it")
	return w
}

// OptionalWaitFlags adds --wait and --timeout to a command that waits only if asked to.
func OptionalWaitFlags(c *cobra.Command, timeout time.Duration, usage string) *WaitOptions {
	w := timeoutFlag(c, timeout)
	c.Flags().BoolVar(&w.Wait, "wait", false, usage)
	return w
}

func timeoutFlag(c *cobra.Command, timeout time.Duration) *WaitOptions {
	w := &WaitOptions{flags: c.Flags()}
	c.Flags().DurationVar(&w.Timeout, "timeout", timeout, "how long to wait")
	return w
}

func (w *WaitOptions) timeoutGiven() bool { return w.flags != nil && w.flags.Changed("timeout") }

// WaitFlags adds --wait, --no-wait and --timeout to a command that starts a deployment.
func WaitFlags(c *cobra.Command, mustRun bool) *WaitOptions {
	w := NoWaitFlags(c, 5*time.Minute)
	w.MustRun = mustRun
	c.Flags().BoolVar(&w.Wait, "wait", false, "wait until it is done, even if the app cannot be placed yet or its canary awaits promotion")
	c.MarkFlagsMutuallyExclusive("wait", "no-wait")
	return w
}

// PackageWaitFlags is WaitFlags for a command that may wait for the plan of a service.
func PackageWaitFlags(c *cobra.Command, mustRun bool) *WaitOptions {
	w := WaitFlags(c, mustRun)
	c.Flag("timeout").Usage = fmt.Sprintf("how long to wait for a service (default %s) or an app", ServiceTimeout)
	return w
}

// Follow returns a Follower that outlasts a loss of the masters, and ends with ExitInterrupted
// after Ctrl-C.
func (w *WaitOptions) Follow(e *Env, what, check string) *Follower {
	return &Follower{Progress: Progress{E: e}, What: what, Check: check, options: *w, interrupted: ExitInterrupted}
}

// FollowWorkload is Follow for deployments, plans and backups, whose exit codes differ:
// ExitTimeout after Ctrl-C, and ExitUnreachable once no master has answered for unreachableAfter.
func (w *WaitOptions) FollowWorkload(e *Env, what, check string) *Follower {
	f := w.Follow(e, what, check)
	f.interrupted, f.Patience = ExitTimeout, unreachableAfter
	return f
}

// FollowDeployment is FollowWorkload for the deployment of an app or a group.
func (w *WaitOptions) FollowDeployment(e *Env, id string) *Follower {
	return w.FollowWorkload(e, "the deployment of "+id, WhyHint(id))
}

// WhyHint returns the command that explains an app or a group.
func WhyHint(id string) string {
	if id == "/" {
		return "dcos status"
	}
	return "dcos why " + id
}

// BlockedAfter is how long an app must have been waiting before it counts as blocked: placing it
// takes a moment.
const BlockedAfter = 2 * time.Second

// errBlocked means that an app is waiting for something that time alone does not
// bring, such as a node with enough room.
var errBlocked = errors.New("the app is blocked")

// Settled waits until an app runs as wanted: it has no deployment and all its
// instances are running. Progress goes to standard error. Without --wait it
// returns as soon as the app is blocked or waits for a person. It is an error if
// the deployment is taken back.
func (w *WaitOptions) Settled(ctx context.Context, e *Env, api *client.Client, app string) error {
	return w.until(ctx, e, api, app, false)
}

// removed waits until an app is gone.
func (w *WaitOptions) removed(ctx context.Context, e *Env, api *client.Client, app string) error {
	return w.until(ctx, e, api, app, true)
}

func (w *WaitOptions) until(ctx context.Context, e *Env, api *client.Client, app string, gone bool) error {
	if w.NoWait {
		return nil
	}
	f, r := w.FollowDeployment(e, app), &returns{deployment: w.Deployment}
	var row client.Service
	look := func(ctx context.Context, s client.Service) (bool, error) {
		if row = s; !gone {
			r.see(s)
		}
		if decidedLater(s, time.Now()) {
			f.extend() // the definition says how long this may take
		}
		switch {
		case waitsForPerson(s) && !w.Wait:
			return false, errUndecided
		case !gone && s.Deployment == "" && (s.State == "running" || s.State == "suspended"):
			return true, r.cancelled(ctx, api, s)
		}
		f.Say("%s", ProgressLine(app, s))
		if w.MustLast && s.Care == nil { // a careful deployment decides for itself
			return false, CrashOf(ctx, api, s)
		}
		return false, nil
	}
	err := f.During(ctx, func(ctx context.Context) error {
		switch err := f.App(ctx, api, app, look); {
		case r.back != nil:
			return r.failure(app)
		case IsNotFound(err) && gone:
			return nil
		case IsNotFound(err):
			return NotFound("app "+app+" was removed in the meantime", "dcos events")
		case err != nil || !w.MustLast:
			return err
		}
		return f.Survive(ctx, api, app)
	})
	return w.report(e, app, gone, row, err)
}

// report tells how a wait has ended, given the app's last row and the wait's error.
func (w *WaitOptions) report(e *Env, app string, gone bool, row client.Service, err error) error {
	switch {
	case errors.Is(err, errUndecided):
		fmt.Fprintf(e.Err, "%s: %s\n%s", app, row.Care.Text, howToDecide(app))
		return nil
	case err == nil && gone:
		fmt.Fprintf(e.Err, "%s has been removed\n", app)
		return nil
	case err == nil:
		fmt.Fprintf(e.Err, "%s: %s\n", app, RunningOf(row.Running, row.Instances))
		return nil
	case errors.Is(err, errBlocked) && !w.MustRun:
		fmt.Fprintf(e.Err, "%s is accepted but not running yet: %s\nTry: dcos why %s\n", app, row.Why, app)
		return nil
	case errors.Is(err, errBlocked):
		return Explanation{What: app + " is accepted but not running yet", Why: row.Why, Next: "dcos why " + app, Err: context.DeadlineExceeded}
	}
	return err
}

// App is Repeat with the row of an app. Without --wait, it fails once the app is blocked.
func (f *Follower) App(ctx context.Context, api *client.Client, app string, look func(context.Context, client.Service) (bool, error)) error {
	var heldSince time.Time
	f.WakeOn(api, app)
	return f.Repeat(ctx, func(ctx context.Context) (bool, error) {
		row, err := api.Service(ctx, app)
		if err != nil {
			return false, err
		}
		f.Why = row.Why
		if done, err := look(ctx, row); done || err != nil {
			return done, err
		}
		// A deployment with a deadline comes to an end by itself.
		held := row.State == "waiting" && (row.Care == nil || row.Care.Deadline == "")
		if f.Lasted(&heldSince, held && !f.options.Wait, BlockedAfter) {
			return false, errBlocked
		}
		return false, nil
	})
}

// ProgressLine describes how far an app is.
func ProgressLine(app string, s client.Service) string {
	if s.State == "waiting" || s.State == "deleting" {
		return app + ": " + ServiceStatus(s) + InParentheses(s.Why)
	}
	if s.Care != nil && s.Care.Trial != nil {
		return app + ": " + s.Care.Text
	}
	return fmt.Sprintf("%s: %s, %s", app, ServiceStatus(s), RunningOf(s.Running, s.Instances))
}

// RunningOf compares running with wanted instances. More run while old ones are replaced.
func RunningOf(running, wanted int) string {
	if running > wanted {
		return fmt.Sprintf("%d running, %d wanted", running, wanted)
	}
	return fmt.Sprintf("%d of %d running", running, wanted)
}

// InParentheses returns why with a leading space and in parentheses, or "" if
// it is empty.
func InParentheses(why string) string {
	if why == "" {
		return ""
	}
	return " (" + why + ")"
}
