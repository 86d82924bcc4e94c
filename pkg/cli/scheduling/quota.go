package scheduling

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// Quota is the JSON of DC/OS' quota commands.
type Quota struct {
	Role      string          `json:"role"`
	Consumed  cmdline.Amounts `json:"consumed"`
	Guarantee cmdline.Amounts `json:"guarantee"`
	Limit     cmdline.Amounts `json:"limit"`
}

func quotaOf(r client.Role) Quota {
	return Quota{r.ID, cmdline.AmountsIn(r.Consumed), cmdline.AmountsIn(r.Guarantee), cmdline.LimitsIn(r.Limit)}
}

// consumption says how much of one kind's limit is consumed.
func (q Quota) consumption(kind string) string {
	most, ok := q.Limit[kind]
	if !ok {
		return "No limit"
	}
	text := cmdline.FormatNumber(q.Consumed[kind]) + " of " + cmdline.FormatNumber(most) + amountUnit(kind)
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

// QuotaCommand returns `dcos quota`.
func QuotaCommand(e *cmdline.Env) *cobra.Command {
	list := &cobra.Command{Use: "list", Short: "List the quotas, and how much of each is consumed", Args: cmdline.NoArgs}
	asJSON := list.Flags().Bool("json", false, "print JSON")
	list.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, _ []string) error {
		roles, err := client.All(ctx, api.Roles, client.Query{})
		if err != nil {
			return err
		}
		var all []Quota
		t := cmdline.NewTable("NAME", "CPU CONSUMED", "MEMORY CONSUMED", "DISK CONSUMED", "GPU CONSUMED")
		for _, r := range slices.DeleteFunc(roles, func(r client.Role) bool { return r.Limit == client.Limit{} }) {
			q := quotaOf(r)
			all = append(all, q)
			t.Add(q.Role, q.consumption("cpus"), q.consumption("mem"), q.consumption("disk"), q.consumption("gpus"))
		}
		return cmdline.PrintRows(e, *asJSON, all, t, "no quotas; to create one: dcos quota create GROUP --cpu N")
	})
	remove := &cobra.Command{
		Use: "delete GROUP", Short: "Remove all limits of a role", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, roleNames),
		Long: "Remove all limits of a role. The role stays, with its weight and its guarantee.",
	}
	dry := cmdline.DryRunFlag(remove)
	remove.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		r, err := findQuota(ctx, api, args[0])
		if err != nil {
			return err
		}
		return putRole(ctx, e, api, r.ID, client.RoleSettings{Weight: r.Weight, Guarantee: r.Guarantee, Force: true}, *dry)
	})
	c := cmdline.CommandGroup("quota", "Limit what a group or a role consumes", "run", cmdline.WithAtFlag(list), cmdline.WithAtFlag(quotaGetCommand(e)), quotaSetCommand(e, true), quotaSetCommand(e, false), remove)
	c.Long = "A quota is the limit of a role. It applies to all of the top-level group with that name if the group has\n" +
		"enforceRole set. For weights and guarantees, see dcos role."
	return c
}

func quotaGetCommand(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "get GROUP", Short: "Show a quota", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, roleNames)}
	asJSON := c.Flags().Bool("json", false, "print JSON")
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		r, err := findQuota(ctx, api, args[0])
		if err != nil {
			return err
		}
		q := quotaOf(r)
		if *asJSON {
			return cmdline.PrintJSON(e, q)
		}
		t := cmdline.NewTable("RESOURCE", "CONSUMPTION", "LIMIT")
		for _, kind := range cmdline.AmountKinds {
			limit := "No limit"
			if n := q.Limit.Cell(kind); n != "" {
				limit = n + amountUnit(kind)
			}
			t.Add(kind, cmdline.FormatNumber(q.Consumed[kind])+amountUnit(kind), limit)
		}
		return t.Write(e, "")
	})
	return c
}

// limitFlag is the flag for one kind of a limit.
type limitFlag struct {
	kind string
	all  *cmdline.AmountsFlag
}

// Set implements pflag.Value.
func (f limitFlag) Set(text string) error { return f.all.SetOne(f.kind, text) }

// String implements pflag.Value.
func (f limitFlag) String() string { return cmdline.Amounts(*f.all).Cell(f.kind) }

// Type implements pflag.Value.
func (limitFlag) Type() string { return "number" }

// quotaSetCommand returns the command that creates a quota, or the one that changes it.
func quotaSetCommand(e *cmdline.Env, create bool) *cobra.Command {
	c := &cobra.Command{
		Use: "update GROUP", Short: "Change a quota", ValidArgsFunction: cmdline.Complete(e, roleNames),
		Long: "Change a quota. What you leave out stays as it is, and none removes a limit.", Example: "  dcos quota update eng --cpu 20 --mem none",
	}
	if create {
		c = &cobra.Command{Use: "create GROUP", Short: "Create a quota, and its role if that is missing", Example: "  dcos quota create eng --cpu 10 --mem 16384"}
	}
	c.Args = cmdline.ExactArgs(1)
	var limit cmdline.AmountsFlag
	c.Flags().Var(limitFlag{"cpus", &limit}, "cpu", "the limit of CPU cores")
	c.Flags().Var(limitFlag{"mem", &limit}, "mem", "the limit of memory, in MiB")
	c.Flags().Var(limitFlag{"disk", &limit}, "disk", "the limit of disk space, in MiB")
	c.Flags().Var(limitFlag{"gpus", &limit}, "gpu", "the limit of GPUs")
	force, dry := c.Flags().Bool("force", false, "allow a limit below what is consumed; running tasks stay"), cmdline.DryRunFlag(c)
	c.PreRunE = func(*cobra.Command, []string) error {
		if len(limit) == 0 || create && len(limit.Over(cmdline.Amounts{})) == 0 {
			return cmdline.Usagef("give at least one of --cpu, --mem, --disk and --gpu")
		}
		return nil
	}
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		r, _, err := findRole(ctx, api, strings.TrimPrefix(args[0], "/"))
		switch exists := r.Limit != (client.Limit{}); {
		case err != nil:
			return err
		case create && exists:
			return fmt.Errorf("%w: %s has a quota already: change it with `dcos quota update`", dcos.ErrConflict, r.ID)
		case !create && !exists:
			return errNoQuota(r.ID)
		}
		in := client.RoleSettings{Weight: r.Weight, Guarantee: r.Guarantee, Limit: limit.Over(cmdline.LimitsIn(r.Limit)).Limit(), Force: *force}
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
