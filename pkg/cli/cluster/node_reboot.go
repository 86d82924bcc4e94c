package cluster

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/english"
)

// mastersBackWithin is how long the command waits for a cluster's only master to reboot.
const mastersBackWithin = 30 * time.Minute

type rebootOptions struct {
	client.RebootRequest
	timeout, deadline           time.Duration
	status, cancel, yes, noWait bool
	dry, json                   *bool
}

func nodeReboot(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "reboot [NODE...]", Short: "Drain and reboot machines in turn, and wait until they work again", ValidArgsFunction: cmdline.Complete(e, cmdline.NodeIDs),
		Long:    "Drain and reboot agents and masters in turn, and wait until they work again. The cluster does the work: Ctrl-C only\nstops this command.",
		Example: "  dcos node reboot node-7\n  dcos node reboot --all --yes\n  dcos node reboot --status",
	}
	o, f := &rebootOptions{dry: cmdline.DryRunFlag(c), json: cmdline.JSONFlag(c)}, c.Flags()
	f.BoolVar(&o.All, "all", false, "reboot all machines, except those of pools")
	f.IntVar(&o.Parallel, "parallel", 0, "how many machines may take their turn at once (default one in twenty)")
	f.DurationVar(&o.timeout, "timeout", 0, "how long a machine may take to drain, to come back, and to work again (default 30m)")
	f.BoolVar(&o.AllowDowntime, "allow-downtime", false, "also reboot machines that an app, a service, the edges or the masters cannot do without")
	f.DurationVar(&o.deadline, "deadline", 0, "with --allow-downtime: stop a machine's remaining tasks after this time")
	f.BoolVar(&o.yes, "yes", false, "do not ask before rebooting all machines")
	f.BoolVar(&o.noWait, "no-wait", false, "do not wait; the cluster keeps working on it")
	f.BoolVar(&o.status, "status", false, "show the last reboot")
	f.BoolVar(&o.cancel, "cancel", false, "reboot no further machine")
	for _, name := range []string{"all", "parallel", "timeout", "allow-downtime", "deadline"} {
		c.MarkFlagsMutuallyExclusive("status", "cancel", name)
	}
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		if (o.All || o.status || o.cancel) == (len(args) > 0) {
			return cmdline.Usagef("give either machines, --all, --status or --cancel")
		}
		o.Machines, o.TimeoutSeconds, o.DeadlineSeconds = args, int(math.Ceil(o.timeout.Seconds())), int(math.Ceil(o.deadline.Seconds()))
		return o.run(ctx, e, api)
	})
	return c
}

func (o *rebootOptions) run(ctx context.Context, e *cmdline.Env, api *client.Client) error {
	write := func(api *client.Client) error {
		if o.cancel {
			return api.CancelReboot(ctx)
		}
		return api.StartReboot(ctx, o.RebootRequest)
	}
	if o.All && !o.yes && !*o.dry {
		if err := cmdline.ConfirmWrite(e, api, "reboot", write); err != nil {
			return err
		}
	}
	if !o.status {
		if err := cmdline.Write(e, api, *o.dry, "", write); err != nil {
			return err
		}
	}
	wait := !o.status && !o.cancel && !o.noWait
	r, err := followReboot(ctx, e, api, wait)
	if err == nil {
		err = printReboot(e, r, *o.json)
	}
	if err == nil && wait && r.State != "done" {
		return cmdline.Explanation{What: "the reboot is " + r.State, Next: "dcos status", Err: errors.New("failed")}
	}
	return err
}

// followReboot returns the last reboot, with wait once it no longer runs.
func followReboot(ctx context.Context, e *cmdline.Env, api *client.Client, wait bool) (r client.Reboot, err error) {
	read := func(ctx context.Context) (client.Reboot, error) {
		ctx, cancel := context.WithTimeout(ctx, 20*time.Second) // a master that reboots leaves requests unanswered
		defer cancel()
		return api.Reboot(ctx)
	}
	if !wait {
		return read(ctx)
	}
	// The cluster applies --timeout, to each machine.
	f := new(cmdline.WaitOptions).Follow(e, "the reboot", "dcos node reboot --status, or --cancel")
	f.Patience = mastersBackWithin
	err = f.Until(ctx, func(ctx context.Context) (_ bool, err error) {
		if r, err = read(ctx); err != nil || r.State != "running" {
			return true, err
		}
		line := fmt.Sprintf("%d of %d done", r.Done, r.Total)
		busy := slices.DeleteFunc(r.Machines, func(m client.RebootMachine) bool { return m.Phase == "skipped" })
		for _, m := range busy[:min(len(busy), 2)] {
			line += "; " + m.Name + " is " + m.Phase + cmdline.InParentheses(m.Why)
		}
		f.Say("%s", line)
		return false, nil
	})
	if err != nil && ctx.Err() == nil {
		err = cmdline.Explanation{What: "stopped waiting, but the reboot goes on", Why: err.Error(), Next: f.Check, Err: err}
	}
	return r, err
}

func printReboot(e *cmdline.Env, r client.Reboot, asJSON bool) error {
	if asJSON {
		return cmdline.PrintJSON(e, r)
	}
	if r.State != "none" {
		fmt.Fprintf(e.Out, "The reboot of %s is %s: %d of %s rebooted\n", r.StartedAt, r.State, r.Done, english.Count(r.Total, "machine"))
		if len(r.Machines) == 0 {
			return nil
		}
	}
	t := cmdline.NewTable("MACHINE", "ID", "PHASE", "SINCE", "WHY")
	for _, m := range r.Machines {
		t.Add(m.Name, m.ID, m.Phase, m.Since, m.Why)
	}
	return t.Write(e, "no reboot so far")
}
