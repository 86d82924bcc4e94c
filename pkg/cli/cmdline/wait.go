package cmdline

import (
	"context"
	"errors"
	"fmt"
	"strings"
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

// WaitFlags adds --wait, --no-wait and --timeout.
func WaitFlags(c *cobra.Command, mustRun bool) *WaitOptions {
	w := &WaitOptions{MustRun: mustRun, flags: c.Flags()}
	c.Flags().BoolVar(&w.Wait, "wait", false, "wait until it is done, even if the app cannot be placed yet or its canary awaits promotion")
	c.Flags().BoolVar(&w.NoWait, "no-wait", false, "do not wait")
	c.Flags().DurationVar(&w.Timeout, "timeout", 5*time.Minute, "how long to wait")
	c.MarkFlagsMutuallyExclusive("wait", "no-wait")
	return w
}

// PackageWaitFlags is WaitFlags for a command that may wait for the plan of a service.
func PackageWaitFlags(c *cobra.Command, mustRun bool) *WaitOptions {
	w := WaitFlags(c, mustRun)
	c.Flag("timeout").Usage = fmt.Sprintf("how long to wait for a service (default %s) or an app", ServiceTimeout)
	return w
}

// Intervals and limits of a wait.
const (
	FirstPoll   = 50 * time.Millisecond
	SlowestPoll = time.Second
	// BlockedAfter is how long an app must have been waiting before it counts as
	// blocked: placing it takes a moment.
	BlockedAfter = 2 * time.Second
	// UnreachableAfter is how long a wait continues while no master answers.
	UnreachableAfter = time.Minute
)

// errBlocked means that an app is waiting for something that time alone does not
// bring, such as a node with enough room.
var errBlocked = errors.New("the app is blocked")

// Plan waits until a service's plan has ended, by default for longer than for an app.
func (w *WaitOptions) Plan(ctx context.Context, e *Env, api *client.Client, id, plan string) error {
	if w.NoWait {
		fmt.Fprintf(e.Err, "To look at its progress: dcos service plan status %s\n", strings.TrimPrefix(id, "/"))
		return nil
	}
	timeout := ServiceTimeout
	if w.flags.Changed("timeout") {
		timeout = w.Timeout
	}
	return FollowPlan(ctx, e, api, id, plan, timeout)
}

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
	p, r := &Progress{E: e}, &returns{deployment: w.Deployment}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	limit := time.AfterFunc(w.Timeout, func() { cancel(context.DeadlineExceeded) })
	defer limit.Stop()
	row, err := w.Watch(ctx, api, app, func(s client.Service, err error) (bool, error) {
		if err == nil && !gone {
			r.see(s)
		}
		if decidedLater(s, time.Now()) && w.flags != nil && !w.flags.Changed("timeout") {
			limit.Reset(w.Timeout) // the definition says how long this may take
		}
		switch {
		case err != nil && !IsNotFound(err):
			p.Say("no master answers: %v", err)
			return false, nil
		case err != nil && gone:
			return true, nil
		case err != nil:
			return true, NotFound("app "+app+" was removed in the meantime", "dcos events")
		case waitsForPerson(s) && !w.Wait:
			return true, errUndecided
		case gone || s.Deployment != "" || s.State != "running" && s.State != "suspended":
			p.Say("%s", ProgressLine(app, s))
			if w.MustLast && s.Care == nil { // a careful deployment decides for itself
				return false, CrashOf(ctx, api, s)
			}
			return false, nil
		}
		return true, nil
	})
	p.End()
	if err == nil && w.MustLast && r.back == nil {
		err = Lasts(ctx, e, api, app)
	}
	if r.back != nil {
		return r.failure(app)
	}
	return w.report(ctx, e, app, gone, row, err)
}

// report tells how a wait has ended, given the app's last row and the error of watch.
func (w *WaitOptions) report(ctx context.Context, e *Env, app string, gone bool, row client.Service, err error) error {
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
	return StoppedWaiting(ctx, e, app, row, err)
}

// StoppedWaiting returns the error for a wait that ended before the work did.
func StoppedWaiting(ctx context.Context, e *Env, app string, row client.Service, err error) error {
	switch {
	case errors.Is(context.Cause(ctx), context.DeadlineExceeded):
		return Explanation{What: fmt.Sprintf("%s was not ready in time", app), Why: row.Why, Next: "dcos why " + app + " (the cluster keeps working on it)", Err: context.DeadlineExceeded}
	case ctx.Err() != nil:
		fmt.Fprintf(e.Err, "Stopped waiting; the cluster keeps working on it. To check: dcos why %s\n", app)
		return QuietExit(ExitTimeout)
	}
	return err
}

// Watch polls an app's service row until done returns true or an error, or
// until the app is blocked and that ends the wait.
func (w *WaitOptions) Watch(ctx context.Context, api *client.Client, app string, done func(client.Service, error) (bool, error)) (client.Service, error) {
	var last client.Service
	var heldSince time.Time
	for f := new(Follower); ; {
		row, err := api.Service(ctx, app)
		if ctx.Err() != nil {
			return last, ctx.Err()
		}
		now := time.Now()
		if IsNotFound(err) {
			f.lostSince = time.Time{} // a master has answered
		} else if f.GivesUp(err) {
			return last, err
		}
		if err == nil {
			last = row
		}
		if ok, err := done(row, err); ok || err != nil {
			return row, err
		}
		// A deployment with a deadline comes to an end by itself.
		held := row.State == "waiting" && (row.Care == nil || row.Care.Deadline == "")
		if Elapsed(&heldSince, held, now) > BlockedAfter && !w.Wait {
			return row, errBlocked
		}
		if !f.Pause(ctx) {
			return last, ctx.Err()
		}
	}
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
