package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// quota is the JSON of DC/OS' quota commands.
type quota struct {
	Role      string  `json:"role"`
	Consumed  amounts `json:"consumed"`
	Guarantee amounts `json:"guarantee"`
	Limit     amounts `json:"limit"`
}

func quotaOf(r client.Role) quota {
	return quota{r.ID, amountsIn(r.Consumed), amountsIn(r.Guarantee), limitsIn(r.Limit)}
}

// consumption says how much of one kind's limit is consumed.
func (q quota) consumption(kind string) string {
	most, ok := q.Limit[kind]
	if !ok {
		return "No limit"
	}
	text := formatNumber(q.Consumed[kind]) + " of " + formatNumber(most) + amountUnit(kind)
	if most == 0 {
		return text
	}
	return fmt.Sprintf("%.2f%% (%s)", 100*q.Consumed[kind]/most, text)
}

func amountUnit(kind string) string {
	if kind == "mem" || kind == "disk" {
		return " MiB"
	}
	return ""
}

func quotaCommand(e *Env) *cobra.Command {
	list := &cobra.Command{Use: "list", Short: "List the quotas, and how much of each is consumed", Args: noArgs}
	asJSON := list.Flags().Bool("json", false, "print JSON")
	list.RunE = withClient(e, func(ctx context.Context, api *client.Client, _ []string) error {
		roles, err := client.All(ctx, api.Roles, client.Query{})
		if err != nil {
			return err
		}
		var all []quota
		t := newTable("NAME", "CPU CONSUMED", "MEMORY CONSUMED", "DISK CONSUMED", "GPU CONSUMED")
		for _, r := range slices.DeleteFunc(roles, func(r client.Role) bool { return r.Limit == client.Limit{} }) {
			q := quotaOf(r)
			all = append(all, q)
			t.add(q.Role, q.consumption("cpus"), q.consumption("mem"), q.consumption("disk"), q.consumption("gpus"))
		}
		return printRows(e, *asJSON, all, t, "no quotas; to create one: dcos quota create GROUP --cpu N")
	})
	remove := &cobra.Command{
		Use: "delete GROUP", Short: "Remove all limits of a role", Args: exactArgs(1), ValidArgsFunction: complete(e, roleNames),
		Long: "Remove all limits of a role. The role stays, with its weight and its guarantee.",
	}
	dry := dryRunFlag(remove)
	remove.RunE = withClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		r, err := findQuota(ctx, api, args[0])
		if err != nil {
			return err
		}
		return putRole(ctx, e, api, r.ID, client.RoleSettings{Weight: r.Weight, Guarantee: r.Guarantee, Force: true}, *dry)
	})
	c := commandGroup("quota", "Limit what a group or a role consumes", "run", withAtFlag(list), withAtFlag(quotaGetCommand(e)), quotaSetCommand(e, true), quotaSetCommand(e, false), remove)
	c.Long = "A quota is the limit of a role. It applies to all of the top-level group with that name if the group has\n" +
		"enforceRole set. For weights and guarantees, see dcos role."
	return c
}

func quotaGetCommand(e *Env) *cobra.Command {
	c := &cobra.Command{Use: "get GROUP", Short: "Show a quota", Args: exactArgs(1), ValidArgsFunction: complete(e, roleNames)}
	asJSON := c.Flags().Bool("json", false, "print JSON")
	c.RunE = withClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		r, err := findQuota(ctx, api, args[0])
		if err != nil {
			return err
		}
		q := quotaOf(r)
		if *asJSON {
			return printJSON(e, q)
		}
		t := newTable("RESOURCE", "CONSUMPTION", "LIMIT")
		for _, kind := range amountKinds {
			limit := "No limit"
			if n := q.Limit.cell(kind); n != "" {
				limit = n + amountUnit(kind)
			}
			t.add(kind, formatNumber(q.Consumed[kind])+amountUnit(kind), limit)
		}
		return t.write(e, "")
	})
	return c
}

// limitFlag is the flag for one kind of a limit.
type limitFlag struct {
	kind string
	all  *amountsFlag
}

// Set implements pflag.Value.
func (f limitFlag) Set(text string) error { return f.all.set(f.kind, text) }

// String implements pflag.Value.
func (f limitFlag) String() string { return amounts(*f.all).cell(f.kind) }

// Type implements pflag.Value.
func (limitFlag) Type() string { return "number" }

// quotaSetCommand returns the command that creates a quota, or the one that changes it.
func quotaSetCommand(e *Env, create bool) *cobra.Command {
	c := &cobra.Command{
		Use: "update GROUP", Short: "Change a quota", ValidArgsFunction: complete(e, roleNames),
		Long: "Change a quota. What you leave out stays as it is, and none removes a limit.", Example: "  dcos quota update eng --cpu 20 --mem none",
	}
	if create {
		c = &cobra.Command{Use: "create GROUP", Short: "Create a quota, and its role if that is missing", Example: "  dcos quota create eng --cpu 10 --mem 16384"}
	}
	c.Args = exactArgs(1)
	var limit amountsFlag
	c.Flags().Var(limitFlag{"cpus", &limit}, "cpu", "the limit of CPU cores")
	c.Flags().Var(limitFlag{"mem", &limit}, "mem", "the limit of memory, in MiB")
	c.Flags().Var(limitFlag{"disk", &limit}, "disk", "the limit of disk space, in MiB")
	c.Flags().Var(limitFlag{"gpus", &limit}, "gpu", "the limit of GPUs")
	force, dry := c.Flags().Bool("force", false, "allow a limit below what is consumed; running tasks stay"), dryRunFlag(c)
	c.PreRunE = func(*cobra.Command, []string) error {
		if len(limit) == 0 || create && len(limit.over(amounts{})) == 0 {
			return usagef("give at least one of --cpu, --mem, --disk and --gpu")
		}
		return nil
	}
	c.RunE = withClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		r, _, err := findRole(ctx, api, strings.TrimPrefix(args[0], "/"))
		switch exists := r.Limit != (client.Limit{}); {
		case err != nil:
			return err
		case create && exists:
			return fmt.Errorf("%w: %s has a quota already: change it with `dcos quota update`", dcos.ErrConflict, r.ID)
		case !create && !exists:
			return errNoQuota(r.ID)
		}
		in := client.RoleSettings{Weight: r.Weight, Guarantee: r.Guarantee, Limit: limit.over(limitsIn(r.Limit)).limit(), Force: *force}
		return putRole(ctx, e, api, r.ID, in, *dry)
	})
	return c
}

// findQuota returns the role with the name of a group, if it has a limit.
func findQuota(ctx context.Context, api *client.Client, group string) (client.Role, error) {
	r, _, err := findRole(ctx, api, strings.TrimPrefix(group, "/"))
	if err == nil && r.Limit == (client.Limit{}) {
		err = errNoQuota(r.ID)
	}
	return r, err
}

func errNoQuota(role string) error {
	return fmt.Errorf("%w: %s has no quota: create one with `dcos quota create`", dcos.ErrNotFound, role)
}
