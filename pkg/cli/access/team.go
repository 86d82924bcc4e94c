package access

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// TeamCommand returns `dcos team`.
func TeamCommand(e *cmdline.Env) *cobra.Command {
	list := &cobra.Command{Use: "list", Short: "List teams with what they use of their quotas", Args: cmdline.NoArgs}
	cmdline.ListCommand(e, list, (*client.Client).Teams, func(all []client.Team) error {
		t := cmdline.NewTable("TEAM", "MEMBERS", "CPUS", "MEM", "LIMIT")
		for _, one := range all {
			t.Add(one.Name, strconv.Itoa(len(one.Members)), cmdline.FormatNumber(one.Consumed.CPUs), cmdline.FormatNumber(one.Consumed.Mem), cmdline.LimitsIn(one.Limit).String())
		}
		return t.Write(e, "no teams; to create one: dcos team create TEAM")
	})
	return cmdline.CommandGroup("team", "Give teams a part of the cluster to themselves", "run", list, teamShowCommand(e), teamCreateCommand(e), teamUpdateCommand(e), teamRemoveCommand(e))
}

func teamShowCommand(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "show TEAM", Short: "Show the members, grants and quota of a team", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, teamNames)}
	return cmdline.ShowNamedCommand(e, c, (*client.Client).Team, func(team client.Team) error {
		fmt.Fprintf(e.Out, "Team %s has the group /%[1]s, and the role and network of its name.\n", cmdline.Printable(team.Name))
		for _, line := range [][2]string{{"Members", strings.Join(team.Members, ", ")}, {"Grants", grantsOf(team.Grants)}, {"Not isolated", strings.Join(team.Outside, ", ")}} {
			if line[1] != "" {
				fmt.Fprintf(e.Out, "%s: %s\n", line[0], cmdline.Printable(line[1]))
			}
		}
		fmt.Fprintln(e.Out)
		t := cmdline.NewTable("RESOURCE", "CONSUMED", "LIMIT")
		for _, kind := range cmdline.AmountKinds {
			t.Add(kind, cmdline.FormatNumber(cmdline.AmountsIn(team.Consumed)[kind]), cmdline.LimitsIn(team.Limit).Cell(kind))
		}
		return t.Write(e, "")
	})
}

// teamFlags are what create and update have in common.
type teamFlags struct {
	limit   cmdline.AmountsFlag
	members []string
	grants  []client.Grant
	force   bool
	dry     *bool
}

func (o *teamFlags) register(c *cobra.Command) {
	f := c.Flags()
	for kind, what := range map[string]string{"cpus": "CPUs", "gpus": "GPUs"} {
		f.Func(kind, "the maximum `number` of "+what+" that the team may have, or none", func(text string) error { return o.setLimit(kind, text) })
	}
	for kind, what := range map[string]string{"mem": "memory", "disk": "disk space"} {
		f.Func(kind, "the most "+what+" that the team may have: a `size` like 128g, a number of MiB, or none", func(text string) error {
			if o.setLimit(kind, inMebibytes(text)) != nil {
				return fmt.Errorf("got %q, expected a size like 512m or 128g, or none", text)
			}
			return nil
		})
	}
	f.StringSliceVar(&o.members, "member", nil, "add this `user` to the team; can be repeated")
	f.Func("grant", "give the team an additional `grant`, like /walls/paths/srv/shop=write; can be repeated", appendGrant(&o.grants))
	f.BoolVar(&o.force, "force", false, "allow a limit below what the team consumes")
	o.dry = cmdline.DryRunFlag(c)
}

func (o *teamFlags) setLimit(kind, text string) error {
	if strings.HasPrefix(text, "-") {
		return fmt.Errorf("got %q, expected 0 or more, or none", text)
	}
	return o.limit.SetOne(kind, text)
}

// inMebibytes turns a size with a unit into a number. It returns any other text as it is.
func inMebibytes(text string) string {
	short := strings.TrimSuffix(strings.TrimSuffix(strings.ToLower(text), "b"), "i")
	for i, unit := range []string{"m", "g", "t"} {
		digits, ok := strings.CutSuffix(short, unit)
		if n, err := strconv.ParseFloat(digits, 64); ok && err == nil && n >= 0 {
			return strconv.FormatFloat(math.Ldexp(n, 10*i), 'f', -1, 64)
		}
	}
	return text
}

func appendGrant(to *[]client.Grant) func(string) error {
	return func(text string) error {
		more, err := readGrants("grant", []string{text})
		*to = append(*to, more...)
		return err
	}
}

func teamCreateCommand(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "create TEAM", Short: "Create a team with its group, role, quota, network and grants", Args: cmdline.ExactArgs(1),
		Long:    "Create a team. Its members run what they like in the group /TEAM, up to its quota, and reach neither the machines\nnor other teams.",
		Example: "  dcos team create shop --cpus 40 --mem 128g --member ann",
	}
	var o teamFlags
	o.register(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		in := client.TeamSettings{Name: args[0], Limit: o.limit.Over(cmdline.Amounts{}).Limit(), Members: o.members, Grants: o.grants, Force: o.force}
		done := fmt.Sprintf("Created team %s with the group /%[1]s. To add a member: dcos team update %[1]s --member USER", in.Name)
		return cmdline.Write(e, api, *o.dry, done, func(c *client.Client) error { return c.CreateTeam(ctx, in) })
	})
	return c
}

func teamUpdateCommand(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "update TEAM", Short: "Change the quota, members or grants of a team", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, teamNames),
		Long:    "Change a team. What you leave out stays as it is. Running tasks always stay.",
		Example: "  dcos team update shop --cpus 60 --member bob --remove-member ann\n  dcos team update shop --grant /priorities/high=write",
	}
	var o teamFlags
	var in client.TeamChange
	o.register(c)
	c.Flags().StringSliceVar(&in.Remove, "remove-member", nil, "take this `user` out of the team; can be repeated")
	c.Flags().Func("revoke", "take a `grant` from the team; can be repeated", appendGrant(&in.Revoke))
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		if in.Add, in.Grant, in.Force = o.members, o.grants, o.force; len(o.limit) > 0 {
			team, err := api.Team(ctx, args[0])
			if err != nil {
				return err
			}
			in.Limit = new(o.limit.Over(cmdline.LimitsIn(team.Limit)).Limit())
		}
		return cmdline.Write(e, api, *o.dry, "Changed team "+args[0], func(c *client.Client) error { return c.UpdateTeam(ctx, args[0], in) })
	})
	return c
}

func teamRemoveCommand(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "remove TEAM", Short: "Remove a team, and keep its apps and data", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, teamNames),
		Long: "Remove a team. Its members lose its grants. Its apps, volumes, secrets and quota stay, and a new team of that name\ngets them.",
	}
	dry := cmdline.DryRunFlag(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		team, err := api.Team(ctx, args[0])
		if err != nil {
			return err
		}
		done := fmt.Sprintf("Removed team %s; everything in /%[1]s stays. To bring it back: dcos team create %[1]s", team.Name)
		if len(team.Members) > 0 {
			done += " --member " + strings.Join(team.Members, ",")
		}
		for _, g := range team.Grants {
			if !slices.ContainsFunc(auth.TeamGrants(team.Name), func(usual dcos.Grant) bool { return usual.Path == g.Path }) {
				done += fmt.Sprintf(" --grant '%s'", dcos.Grant(g))
			}
		}
		return cmdline.Write(e, api, *dry, done, func(c *client.Client) error { return c.RemoveTeam(ctx, team.Name) })
	})
	return c
}

func teamNames(ctx context.Context, api *client.Client) ([]string, error) {
	return cmdline.ListNames(ctx, api.Teams, func(t client.Team) string { return t.Name })
}
