package workloads

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
)

func servicePlan(e *cmdline.Env) *cobra.Command {
	return cmdline.CommandGroup("plan", "Show, start and control a service's plans, such as deploy or backup", "",
		planList(e), planStatus(e), planShow(e), planStart(e),
		planControl(e, client.PlanStop, "stop SERVICE PLAN", "Stop a plan where it is"),
		planControl(e, client.PlanPause, "pause SERVICE PLAN [PHASE]", "Pause a plan; steps under way continue"),
		planControl(e, client.PlanResume, "resume SERVICE PLAN [PHASE]", "Resume a paused plan"),
		planControl(e, client.PlanForceRestart, "force-restart SERVICE PLAN [PHASE [STEP]]", "Run a plan, a phase or a step again"),
		planControl(e, client.PlanForceComplete, "force-complete SERVICE PLAN [PHASE [STEP]]", "Continue as if a plan, a phase or a step were complete"))
}

func planList(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "list SERVICE", Short: "List the plans of a service", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, serviceNames)}
	asJSON := cmdline.JSONFlag(c)
	c.RunE = withService(e, func(ctx context.Context, api *client.Client, id string, _ []string) error {
		names, err := api.ServicePlans(ctx, id)
		if err != nil || *asJSON {
			return cmdline.PrintAnswer(e, names, err)
		}
		t := cmdline.NewTable("PLAN", "STATUS", "STARTED", "ENDED", "WHY")
		for _, name := range names {
			p, err := api.ServicePlan(ctx, id, name)
			if err != nil {
				return err
			}
			t.Add(name, p.Status, p.StartedAt, p.EndedAt, p.Message)
		}
		return t.Write(e, id+" has no plans yet")
	})
	return c
}

// currentPlan is the plan that is shown if none is named: the one under way, or else
// the deployment.
func currentPlan(ctx context.Context, api *client.Client, id string, args []string) (client.ServicePlan, error) {
	if len(args) > 0 {
		return api.ServicePlan(ctx, id, args[0])
	}
	names, err := api.ServicePlans(ctx, id)
	if err != nil {
		return client.ServicePlan{}, err
	}
	for _, name := range names {
		p, err := api.ServicePlan(ctx, id, name)
		if err != nil || p.StartedAt != "" && p.EndedAt == "" {
			return p, err
		}
	}
	return api.ServicePlan(ctx, id, "deploy")
}

func planStatus(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "status SERVICE [PLAN]", Short: "Show the phases and steps of a plan, and what they wait for", Args: cmdline.RangeArgs(1, 2),
		ValidArgsFunction: cmdline.Complete(e, serviceNames),
		Long:              "Show the phases and steps of a plan, and what they wait for. The default is the plan that is under way, or else\nthe deployment.",
		Example:           "  dcos service plan status cassandra\n  dcos service plan status cassandra repair",
	}
	asJSON := cmdline.JSONFlag(c)
	c.RunE = withService(e, func(ctx context.Context, api *client.Client, id string, args []string) error {
		p, err := currentPlan(ctx, api, id, args)
		if err != nil || *asJSON {
			return cmdline.PrintAnswer(e, p, err)
		}
		fmt.Fprint(e.Out, cmdline.PlanTree(&p))
		return nil
	})
	return cmdline.WithAtFlag(c)
}

func planShow(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "show SERVICE [PLAN]", Short: "Show a plan as JSON", Args: cmdline.RangeArgs(1, 2), ValidArgsFunction: cmdline.Complete(e, serviceNames)}
	c.Flags().Bool("json", true, "print JSON")
	c.RunE = withService(e, func(ctx context.Context, api *client.Client, id string, args []string) error {
		p, err := currentPlan(ctx, api, id, args)
		return cmdline.PrintAnswer(e, p, err)
	})
	return c
}

func planStart(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "start SERVICE PLAN", Short: "Start a plan", Args: cmdline.ExactArgs(2), ValidArgsFunction: cmdline.Complete(e, serviceNames),
		Example: "  dcos service plan start cassandra repair\n  dcos service plan start cassandra backup --param bucket=nightly --wait",
	}
	given := c.Flags().StringArrayP("param", "p", nil, "a parameter of the plan, as NAME=VALUE; can be repeated")
	w := cmdline.OptionalWaitFlags(c, cmdline.ServiceTimeout, "wait until the plan has ended")
	asJSON := cmdline.JSONFlag(c)
	c.RunE = withService(e, func(ctx context.Context, api *client.Client, id string, args []string) error {
		params, err := parseParams(*given)
		if err != nil {
			return err
		}
		out, err := api.StartPlan(ctx, id, args[0], params)
		if err == nil {
			err = printMessage(e, out, *asJSON)
		}
		if err != nil || !w.Wait {
			return err
		}
		return w.Plan(ctx, e, api, id, args[0])
	})
	return c
}

func parseParams(given []string) (map[string]string, error) {
	params := make(map[string]string, len(given))
	for _, p := range given {
		name, value, ok := strings.Cut(p, "=")
		if !ok || name == "" {
			return nil, cmdline.Usagef("--param %.100q: expected NAME=VALUE", p)
		}
		params[name] = value
	}
	return params, nil
}

func printMessage(e *cmdline.Env, a client.ServiceAnswer, asJSON bool) error {
	if asJSON {
		return cmdline.PrintJSON(e, a)
	}
	fmt.Fprintln(e.Out, cmdline.Printable(a.Message))
	return nil
}

// planControl is a command for a plan, a phase or a step, as its usage says.
func planControl(e *cmdline.Env, do client.PlanCommand, use, short string) *cobra.Command {
	most := len(strings.Fields(use)) - 1
	least := most
	if before, _, ok := strings.Cut(use, " ["); ok {
		least = len(strings.Fields(before)) - 1
	}
	c := &cobra.Command{Use: use, Short: short, Args: cmdline.RangeArgs(least, most), ValidArgsFunction: cmdline.Complete(e, serviceNames)}
	asJSON := cmdline.JSONFlag(c)
	force := false
	if do == client.PlanResume {
		c.Flags().BoolVar(&force, "force", false, "stop instances even if the service says that it cannot do without them")
	}
	c.RunE = withService(e, func(ctx context.Context, api *client.Client, id string, args []string) error {
		if force {
			do = client.PlanForce
		}
		args = append(args, "", "")
		out, err := api.ControlPlan(ctx, id, args[0], do, args[1], args[2])
		if err != nil {
			return err
		}
		return printMessage(e, out, *asJSON)
	})
	return c
}
