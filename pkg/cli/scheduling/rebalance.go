package scheduling

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// rebalanceGoals are the goals of a plan, each with the help of its flag.
var rebalanceGoals = [...]struct{ name, help string }{
	{"overcommitted", "relieve nodes on which more is reserved than they have"},
	{"hot", "move one instance off each node that stays nearly fully used"},
	{"spread", "spread apps evenly over zones and hosts again"},
	{"pack", "empty the machines that are not needed"},
}

type rebalanceOptions struct {
	client.RebalanceRequest
	goals          [len(rebalanceGoals)]bool
	apply, dry, js *bool
	wait           *cmdline.WaitOptions
}

// RebalanceCommand returns `dcos rebalance`.
func RebalanceCommand(e *cmdline.Env) *cobra.Command {
	c := cmdline.CommandGroup("rebalance", "Move instances to free up machines, relieve nodes or spread apps", "run",
		rebalanceStatusCommand(e), rebalanceCancelCommand(e), rebalancePolicyCommand(e))
	c.Long = "Show a plan of moves, and with --apply carry it out. Without goals and --empty, the plan has all four goals.\n" +
		"A move starts the new instance, and stops the old one when all others are ready. Tasks with volumes never move."
	c.Example = "  dcos rebalance\n  dcos rebalance --pack --apply --wait\n  dcos rebalance --empty node-7 --empty node-8 --apply"
	o, f := &rebalanceOptions{}, c.Flags()
	for i, g := range rebalanceGoals {
		f.BoolVar(&o.goals[i], g.name, false, g.help)
	}
	f.StringArrayVar(&o.Empty, "empty", nil, "empty and deactivate a `NODE`, or all with a field such as zone=b; may be repeated")
	f.BoolVar(&o.Tight, "tight", false, "fill nodes completely, and move other instances to make room")
	f.IntVar(&o.MaxMoves, "max-moves", 0, "the maximum number of moves; 500 by default")
	f.StringVar(&o.Digest, "plan", "", "with --apply: only if the plan is still the one that was shown with this `DIGEST`")
	o.apply, o.wait = f.Bool("apply", false, "carry the plan out"), cmdline.OptionalWaitFlags(c, 30*time.Minute, "with --apply: wait until all moves have ended")
	o.dry, o.js = cmdline.DryRunFlag(c), cmdline.JSONFlag(c)
	_ = c.RegisterFlagCompletionFunc("empty", cmdline.Complete(e, cmdline.NodeIDs)) // fails only for an unknown flag
	c.PreRunE = func(*cobra.Command, []string) error {
		switch {
		case !*o.apply && (o.wait.Wait || o.Digest != ""):
			return cmdline.Usagef("--wait and --plan need --apply")
		case f.Changed("max-moves") && o.MaxMoves < 1:
			return cmdline.Usagef("--max-moves %d: expected 1 or more", o.MaxMoves)
		}
		return nil
	}
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, _ []string) error { return o.run(ctx, e, api) })
	return c
}

func (o *rebalanceOptions) run(ctx context.Context, e *cmdline.Env, api *client.Client) error {
	for i, g := range rebalanceGoals {
		if o.goals[i] {
			o.Goals = append(o.Goals, g.name)
		}
	}
	ask, apply := api.PlanRebalance, *o.apply && !*o.dry
	if apply {
		ask = api.StartRebalance
	}
	plan, err := ask(ctx, o.RebalanceRequest)
	if err != nil {
		return err
	}
	if !apply && o.Digest != "" && o.Digest != plan.Digest {
		return fmt.Errorf("%w: the plan is no longer %.40s: look at it again", dcos.ErrConflict, o.Digest)
	}
	if err := printPlanOfMoves(e, &plan, *o.js); err != nil {
		return err
	}
	switch {
	case plan.Number == 0 && !apply && len(plan.Moves)+len(plan.Emptied) > 0 && !*o.js:
		fmt.Fprintf(e.Err, "Nothing was changed. To carry this out, add: --apply --plan %s\n", plan.Digest)
	case plan.Number != 0 && o.wait.Wait:
		err = awaitRebalance(ctx, e, api, plan.Number, o.wait)
	case plan.Number != 0:
		fmt.Fprintf(e.Err, "Plan %d has started: `dcos rebalance status` follows it, `dcos rebalance cancel` ends it.\n", plan.Number)
	}
	if i := slices.IndexFunc(plan.Obstacles, func(o client.RebalanceObstacle) bool { return o.Goal == "empty" }); err == nil && *o.apply && i >= 0 {
		return cmdline.Explanation{
			What: plan.Obstacles[i].Node.Hostname + " is not emptied",
			Next: "add a node, try --tight, or use `dcos node drain`, which also stops what cannot be moved", Err: errors.New("obstacle"),
		}
	}
	return err
}

func printPlanOfMoves(e *cmdline.Env, p *client.RebalancePlan, asJSON bool) error {
	if asJSON {
		return cmdline.PrintJSON(e, p)
	}
	if len(p.Moves) > 0 {
		t := cmdline.NewTable("MOVE", "APP", "FROM", "TO", "GOAL")
		for i, m := range p.Moves {
			t.Add(strconv.Itoa(i+1), m.App, m.From.Hostname, m.To.Hostname, m.Goal)
		}
		if err := t.Write(e, ""); err != nil {
			return err
		}
		fmt.Fprintln(e.Out)
	}
	for _, o := range p.Obstacles {
		fmt.Fprintln(e.Out, cmdline.Printable(o.Text))
	}
	fmt.Fprintln(e.Out, cmdline.Printable(p.Summary))
	return nil
}

// awaitRebalance waits for the end of a plan. It is an error if moves were skipped.
func awaitRebalance(ctx context.Context, e *cmdline.Env, api *client.Client, number uint64, w *cmdline.WaitOptions) error {
	f := w.Follow(e, fmt.Sprint("plan ", number), "dcos rebalance status; to end it: dcos rebalance cancel")
	return f.Until(ctx, func(ctx context.Context) (bool, error) {
		s, err := api.Rebalancing(ctx)
		switch {
		case err != nil:
			return false, err
		case s.Number > number: // it has ended, and the policy has started the next
			return true, nil
		case s.Number < number || s.State == "running":
			f.Say("%s", s.Summary)
			return false, nil
		case s.Skipped > 0:
			m := s.Moves[max(0, slices.IndexFunc(s.Moves, func(m client.Move) bool { return m.Why != "" }))]
			return false, cmdline.Explanation{What: s.Summary, Why: m.App + ": " + m.Why, Next: "`dcos rebalance status` lists all moves", Err: errors.New("skipped")}
		}
		f.End()
		fmt.Fprintln(e.Err, cmdline.Printable(s.Summary))
		return true, nil
	})
}

func rebalanceStatusCommand(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "status", Short: "Show the progress of the newest plan, and which nodes need relief", Args: cmdline.NoArgs}
	return cmdline.ShowCommand(e, c, (*client.Client).Rebalancing, func(s client.RebalanceStatus) error {
		if len(s.Moves) > 0 {
			t := cmdline.NewTable("MOVE", "APP", "FROM", "TO", "GOAL", "STATE", "WHY")
			for i, m := range s.Moves {
				t.Add(strconv.Itoa(i+1), m.App, m.From.Hostname, m.To.Hostname, m.Goal, m.State, m.Why)
			}
			if err := t.Write(e, ""); err != nil {
				return err
			}
			fmt.Fprintln(e.Out)
		}
		fmt.Fprintln(e.Out, cmdline.Printable(s.Summary))
		printNodeNames(e, "Deactivated by it", s.Deactivated)
		printNodeNames(e, "Overcommitted", s.Overcommitted)
		printNodeNames(e, "Hot", s.Hot)
		fmt.Fprintln(e.Out, "Policy:", policyWords(s.Policy))
		return nil
	})
}

func printNodeNames(e *cmdline.Env, title string, nodes []client.NodeName) {
	hosts := make([]string, len(nodes))
	for i, n := range nodes {
		hosts[i] = n.Hostname
	}
	if len(hosts) > 0 {
		fmt.Fprintln(e.Out, cmdline.Truncate(cmdline.Printable(title+": "+strings.Join(hosts, ", ")), e.Width))
	}
}

func policyWords(p client.RebalancePolicy) string { return cmp.Or(strings.Join(p.Goals, " "), "off") }

func rebalanceCancelCommand(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "cancel", Short: "End the plan that is being carried out", Args: cmdline.NoArgs,
		Long: "End the plan that is being carried out. What has moved stays where it is. New instances that are not ready\nare stopped, and nodes that have not been emptied yet accept tasks again.",
	}
	return cmdline.WriteCommand(e, c, func(ctx context.Context, api *client.Client, _ []string) (string, error) {
		return "", api.CancelRebalance(ctx)
	})
}

func rebalancePolicyCommand(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "policy [GOAL...|off]", Short: "Show or set the goals for which the leader rebalances by itself", Args: cmdline.RangeArgs(0, -1),
		Long:    "Show or replace the goals for which the leader rebalances by itself: overcommitted, hot, spread and pack.\nAt first the only one is overcommitted, which right-sizing relies on. It stays unless the policy is set to off.",
		Example: "  dcos rebalance policy hot spread\n  dcos rebalance policy off", ValidArgs: []string{"off"},
	}
	for _, g := range rebalanceGoals {
		c.ValidArgs = append(c.ValidArgs, g.name)
	}
	asJSON, dry := cmdline.JSONFlag(c), cmdline.DryRunFlag(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		var policy client.RebalancePolicy
		switch off := slices.Contains(args, "off"); {
		case off && len(args) > 1:
			return cmdline.Usagef("give either goals or off")
		case !off:
			policy.Goals = append(strings.Split(strings.Join(args, ","), ","), rebalanceGoals[0].name)
		}
		if len(args) > 0 {
			if err := cmdline.Write(e, api, *dry, "", func(api *client.Client) error { return api.SetRebalancePolicy(ctx, policy) }); err != nil {
				return err
			}
		}
		s, err := api.Rebalancing(ctx)
		if err != nil || *asJSON {
			return cmdline.PrintAnswer(e, s.Policy, err)
		}
		fmt.Fprintln(e.Out, policyWords(s.Policy))
		return nil
	})
	return c
}
