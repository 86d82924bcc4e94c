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
	"github.com/dcos-go/dcos/pkg/master/scheduling/share"
)

// RoleCommand returns `dcos role`.
func RoleCommand(e *cmdline.Env) *cobra.Command {
	list := &cobra.Command{
		Use: "list", Short: "List roles with their shares of the cluster", Args: cmdline.NoArgs,
		Long: "List roles with their shares of the cluster. SHARE is the largest part of any resource that a role consumes.\n" +
			"FAIR is what its weight gives it if all roles with work want more than there is.",
	}
	cmdline.ListCommand(e, list, (*client.Client).Roles, func(all []client.Role) error {
		t := cmdline.NewTable("ROLE", "WEIGHT", "SHARE", "FAIR", "CPUS", "MEM", "WAITING", "FRAMEWORKS", "GUARANTEE", "LIMIT")
		for _, r := range all {
			t.Add(r.ID, cmdline.FormatNumber(r.Weight), share.Percent(r.Share), share.Percent(r.FairShare), cmdline.FormatNumber(r.Consumed.CPUs), cmdline.FormatNumber(r.Consumed.Mem),
				fmt.Sprint(r.WaitingTasks), fmt.Sprint(len(frameworksOf(r))), cmdline.AmountsIn(r.Guarantee).String(), cmdline.LimitsIn(r.Limit).String())
		}
		return t.Write(e, "no roles; to create one: dcos role create ROLE")
	})
	remove := &cobra.Command{
		Use: "remove ROLE", Short: "Remove an unused role with its weight and quota", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, roleNames),
		Long: "Remove a role with its weight and quota. That is refused while an app, a job, a reservation or another role refers\nto it.",
	}
	cmdline.WriteCommand(e, remove, func(ctx context.Context, api *client.Client, args []string) (string, error) {
		return "", api.RemoveRole(ctx, args[0])
	})
	return cmdline.CommandGroup("role", "Share the cluster by weights, guarantees and limits", "run", cmdline.WithAtFlag(list), cmdline.WithAtFlag(roleShowCommand(e)), roleSetCommand(e, true), roleSetCommand(e, false), remove)
}

func roleShowCommand(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "show ROLE", Short: "Show what a role has, and who waits in it", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, roleNames)}
	asJSON := cmdline.JSONFlag(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		r, found, err := findRole(ctx, api, args[0])
		switch {
		case err != nil:
			return err
		case !found:
			return errNoRole(args[0])
		case *asJSON:
			return cmdline.PrintJSON(e, r)
		}
		fmt.Fprintf(e.Out, "Role %s has weight %s and %s of the cluster; its fair share is %s.\n", cmdline.Printable(r.ID), cmdline.FormatNumber(r.Weight), share.Percent(r.Share), share.Percent(r.FairShare))
		if names := frameworksOf(r); len(names) > 0 {
			fmt.Fprintf(e.Out, "Frameworks: %s\n", cmdline.Printable(strings.Join(names, ", ")))
		}
		if r.Work != nil && len(r.Work.Waiting) > 0 {
			fmt.Fprintf(e.Out, "Waiting: %s\n", cmdline.Printable(strings.Join(r.Work.Waiting, ", ")))
		}
		fmt.Fprintln(e.Out)
		t := cmdline.NewTable("RESOURCE", "CONSUMED", "RESERVED", "WAITING", "GUARANTEE", "KEPT FREE", "LIMIT")
		for _, kind := range cmdline.AmountKinds {
			t.Add(kind, cmdline.FormatNumber(cmdline.AmountsIn(r.Consumed)[kind]), cmdline.AmountsIn(r.Reserved).Cell(kind), cmdline.AmountsIn(r.Waiting).Cell(kind),
				cmdline.AmountsIn(r.Guarantee).Cell(kind), cmdline.AmountsIn(r.Kept).Cell(kind), cmdline.LimitsIn(r.Limit).Cell(kind))
		}
		return t.Write(e, "")
	})
	return c
}

// roleSetCommand returns the command that creates a role, or the one that changes it.
func roleSetCommand(e *cmdline.Env, create bool) *cobra.Command {
	const amounts = "\nAmounts are cpus, mem and disk in MiB, and gpus. A role like eng/search is a part of the role eng."
	c := &cobra.Command{
		Use: "update ROLE", Short: "Change the weight, the guarantee or the limit of a role", ValidArgsFunction: cmdline.Complete(e, roleNames),
		Long:    "Change a role. What you leave out stays as it is, and none removes an amount or all of them. Running tasks\nalways stay." + amounts,
		Example: "  dcos role update eng --weight 3 --limit cpus=none\n  dcos role update eng --guarantee none",
	}
	if create {
		c = &cobra.Command{
			Use: "create ROLE", Short: "Create a role", Long: "Create a role. Apps, pods, jobs and frameworks name it in their field role." + amounts,
			Example: "  dcos role create eng --weight 2 --guarantee cpus=8,mem=16384 --limit cpus=40",
		}
	}
	c.Args = cmdline.ExactArgs(1)
	var guarantee, limit cmdline.AmountsFlag
	weight := c.Flags().Float64("weight", 0, "a role with twice the weight gets twice as much when there is not enough for all; a new role has 1")
	c.Flags().Var(&guarantee, "guarantee", "what is kept free for the role until it uses it, like cpus=8,mem=16384")
	c.Flags().Var(&limit, "limit", "the most that the role may consume, like cpus=40,gpus=2")
	force := c.Flags().Bool("force", false, "allow a limit below what the role consumes, and a guarantee that the cluster cannot meet")
	dry := cmdline.DryRunFlag(c)
	c.PreRunE = func(c *cobra.Command, _ []string) error {
		switch weighs := c.Flags().Changed("weight"); {
		case weighs && !(*weight >= 0.001 && *weight <= 1e6):
			return cmdline.Usagef("--weight: got %v, expected 0.001 to 1000000", *weight)
		case !create && !weighs && len(guarantee)+len(limit) == 0:
			return cmdline.Usagef("nothing to change: give --weight, --guarantee or --limit")
		}
		return nil
	}
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		r, found, err := findRole(ctx, api, args[0])
		switch {
		case err != nil:
			return err
		case create && found && !r.Implicit:
			return fmt.Errorf("%w: role %s exists already: change it with `dcos role update`", dcos.ErrConflict, r.ID)
		case !create && !found:
			return errNoRole(args[0])
		}
		in := client.RoleSettings{
			Weight: r.Weight, Force: *force, Guarantee: guarantee.Over(cmdline.AmountsIn(r.Guarantee)).Resources(), Limit: limit.Over(cmdline.LimitsIn(r.Limit)).Limit(),
		}
		if *weight != 0 {
			in.Weight = *weight
		}
		return putRole(ctx, e, api, args[0], in, *dry)
	})
	return c
}

func putRole(ctx context.Context, e *cmdline.Env, api *client.Client, id string, in client.RoleSettings, dry bool) error {
	return cmdline.Write(e, api, dry, "", func(c *client.Client) error { return c.PutRole(ctx, id, in) })
}

// findRole returns a role. The default role always exists.
func findRole(ctx context.Context, api *client.Client, id string) (r client.Role, found bool, err error) {
	if _, err := dcos.ParseRoleID(id); err != nil {
		return r, false, cmdline.UsageError{Err: err}
	}
	all, err := client.All(ctx, api.Roles, client.Query{})
	if i := slices.IndexFunc(all, func(r client.Role) bool { return r.ID == id }); i >= 0 {
		return all[i], true, nil
	}
	return client.Role{ID: id, Weight: 1, Implicit: true}, id == string(dcos.DefaultRole), err
}

func errNoRole(id string) error {
	return fmt.Errorf("%w: role %s: `dcos role list` shows those that exist", dcos.ErrNotFound, id)
}

func frameworksOf(r client.Role) (names []string) {
	if r.Work != nil {
		for _, f := range r.Work.Frameworks {
			names = append(names, f.Name)
		}
	}
	return names
}

func roleNames(ctx context.Context, api *client.Client) ([]string, error) {
	return cmdline.ListNames(ctx, api.Roles, func(r client.Role) string { return r.ID })
}
