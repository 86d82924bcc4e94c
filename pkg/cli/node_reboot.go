package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// mastersBackWithin is how long the command waits for a cluster's only master to reboot.
const mastersBackWithin = 30 * time.Minute

type rebootOptions struct {
	client.RebootRequest
	timeout, deadline           time.Duration
	status, cancel, yes, noWait bool
	dry, json                   *bool
}

func nodeReboot(e *Env) *cobra.Command {
	c := &cobra.Command{
		Use: "reboot [NODE...]", Short: "Drain and reboot machines in turn, and wait until they work again", ValidArgsFunction: complete(e, nodeIDs),
		Long:    "Drain and reboot agents and masters in turn, and wait until they work again. The cluster does the work: Ctrl-C only\nstops this command.",
		Example: "  dcos node reboot node-7\n  dcos node reboot --all --yes\n  dcos node reboot --status",
	}
	o, f := &rebootOptions{dry: dryRunFlag(c), json: jsonFlag(c)}, c.Flags()
	f.BoolVar(&o.All, "all", false, "reboot all machines, except those of pools")
	f.IntVar(&o.Parallel, "parallel", 0, "how many machines may take their turn at once (default one in twenty)")
	f.DurationVar(&o.timeout, "timeout", 0, "how long a machine may take to drain, to come back, and to work again (default 30m)")
	f.BoolVar(&o.AllowDowntime, "allow-downtime", false, "also reboot machines that an app, a service, the edges or the masters cannot do without")
	f.DurationVar(&o.deadline, "deadline", 0, "with --allow-downtime: stop a machine's remaining tasks after this time")
	f.BoolVar(&o.yes, "yes", false, "do not ask before rebooting all machines")
	f.BoolVar(&o.noWait, "no-wait", false, "do not wait")
	f.BoolVar(&o.status, "status", false, "show the last reboot")
	f.BoolVar(&o.cancel, "cancel", false, "reboot no further machine")
	for _, name := range []string{"all", "parallel", "timeout", "allow-downtime", "deadline"} {
		c.MarkFlagsMutuallyExclusive("status", "cancel", name)
	}
	c.RunE = withClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		if (o.All || o.status || o.cancel) == (len(args) > 0) {
			return usagef("give either machines, --all, --status or --cancel")
		}
		o.Machines, o.TimeoutSeconds, o.DeadlineSeconds = args, int(math.Ceil(o.timeout.Seconds())), int(math.Ceil(o.deadline.Seconds()))
		return o.run(ctx, e, api)
	})
	return c
}

func (o *rebootOptions) run(ctx context.Context, e *Env, api *client.Client) error {
	write := func(api *client.Client) error {
		if o.cancel {
			return api.CancelReboot(ctx)
		}
		return api.StartReboot(ctx, o.RebootRequest)
	}
	var err error
	switch {
	case o.status:
	case *o.dry:
		return dryRun(e, api, write)
	case o.All && !o.yes:
		plan, err := api.Try(write)
		if err == nil {
			err = confirm(e, "This will "+printable(strings.Join(plan.Would, "; "))+".", "reboot")
		}
		if err != nil {
			return err
		}
		fallthrough
	default:
		err = write(api)
	}
	if err != nil {
		return err
	}
	wait := !o.status && !o.cancel && !o.noWait
	r, err := followReboot(ctx, e, api, wait)
	if err == nil {
		err = printReboot(e, r, *o.json)
	}
	if err == nil && wait && r.State != "done" {
		return explanation{what: "the reboot is " + r.State, next: "dcos status", err: errors.New("failed")}
	}
	return err
}

// followReboot returns the last reboot, with wait once it no longer runs.
func followReboot(ctx context.Context, e *Env, api *client.Client, wait bool) (client.Reboot, error) {
	p := &progress{e: e}
	defer p.end()
	for lostSince := (time.Time{}); ; sleep.For(ctx, slowestPoll) {
		one, cancel := context.WithTimeout(ctx, 20*time.Second)
		r, err := api.Reboot(one)
		cancel()
		switch {
		case !wait || err == nil && r.State != "running":
			return r, err
		case ctx.Err() != nil, elapsed(&lostSince, err != nil, time.Now()) > mastersBackWithin,
			!retryable(err) && !errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, dcos.ErrUnknown):
			err = cmp.Or(ctx.Err(), err)
			return r, explanation{"stopped waiting, but the reboot goes on", err.Error(), "dcos node reboot --status, or --cancel", err}
		case err != nil:
			p.say("waiting for the masters")
		default:
			line := fmt.Sprintf("%d of %d done", r.Done, r.Total)
			busy := slices.DeleteFunc(r.Machines, func(m client.RebootMachine) bool { return m.Phase == "skipped" })
			for _, m := range busy[:min(len(busy), 2)] {
				line += "; " + m.Name + " is " + m.Phase + inParentheses(m.Why)
			}
			p.say("%s", printable(line))
		}
	}
}

func printReboot(e *Env, r client.Reboot, asJSON bool) error {
	if asJSON {
		return printJSON(e, r)
	}
	if r.State != "none" {
		fmt.Fprintf(e.Out, "The reboot of %s is %s: %d of %s rebooted\n", r.StartedAt, r.State, r.Done, count(r.Total, "machine"))
		if len(r.Machines) == 0 {
			return nil
		}
	}
	t := newTable("MACHINE", "ID", "PHASE", "SINCE", "WHY")
	for _, m := range r.Machines {
		t.add(m.Name, m.ID, m.Phase, m.Since, m.Why)
	}
	return t.write(e, "no reboot so far")
}
