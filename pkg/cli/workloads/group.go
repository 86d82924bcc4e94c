package workloads

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
)

func groupCommand(e *cmdline.Env) *cobra.Command {
	return cmdline.CommandGroup("group", "Manage groups of apps as a whole", "",
		groupAdd(e), cmdline.WithAtFlag(groupList(e)), cmdline.WithAtFlag(groupShow(e)), groupUpdate(e), groupScale(e), groupRemove(e), groupRollback(e),
		cmdline.WithAtFlag(groupVersions(e)), cmdline.WithAtFlag(groupHistory(e)))
}

// groupChange makes c the command for a change that starts a group deployment, and waits for that.
// With --dry-run it only checks the change.
func groupChange(e *cmdline.Env, c *cobra.Command, act func(ctx context.Context, api *client.Client, args []string, how client.Write) (deployment string, err error)) *cobra.Command {
	how, w, dry := cmdline.WriteFlags(c, false), cmdline.WaitFlags(c, false), cmdline.DryRunFlag(c)
	c.Flag("timeout").Usage = "how long to wait; the default is for each step"
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		deployment, err := cmdline.Change(e, api, *dry, func(api *client.Client) (string, error) { return act(ctx, api, args, *how) })
		if err != nil {
			return err
		}
		if deployment != "" {
			fmt.Fprintf(e.Out, "Created deployment %s\n", deployment)
		}
		return w.Group(ctx, e, api, deployment)
	})
	return c
}

func groupAdd(e *cmdline.Env) *cobra.Command {
	return groupChange(e, cmdline.WithStrictFlag(&cobra.Command{
		Use: "add [FILE]", Short: "Add a group defined in Marathon's JSON, from a file or standard input", Args: cmdline.RangeArgs(0, 1),
		Example: "  dcos marathon group add shop.json",
	}), func(ctx context.Context, api *client.Client, args []string, how client.Write) (string, error) {
		doc, err := cmdline.ReadDocument(e, args)
		if err != nil {
			return "", err
		}
		d, err := api.CreateGroup(ctx, doc, how)
		return d.DeploymentID, err
	})
}

func groupUpdate(e *cmdline.Env) *cobra.Command {
	return groupChange(e, cmdline.WithStrictFlag(&cobra.Command{
		Use: "update GROUP [NAME=VALUE...]", Short: "Change a group: set single fields, or give JSON on standard input", Args: cmdline.RangeArgs(1, -1),
		Long: "Change a group: set fields as NAME=VALUE, or give JSON on standard input. Each app is a complete definition.\n" +
			"If apps are listed, the group's other apps are removed, and likewise with groups. Use --dry-run to see that first.",
		Example:           "  dcos marathon group update /shop < shop.json\n  dcos marathon group update /shop 'dependencies=[\"/db\"]'",
		ValidArgsFunction: cmdline.Complete(e, cmdline.GroupNames),
	}), func(ctx context.Context, api *client.Client, args []string, how client.Write) (string, error) {
		doc, err := updateDocument(e, args[1:])
		if err != nil {
			return "", err
		}
		if _, err := api.GroupVersions(ctx, args[0]); err != nil { // a misspelt name must not make a second group
			return "", err
		}
		d, err := api.PutGroup(ctx, args[0], doc, how)
		return d.DeploymentID, err
	})
}

func groupScale(e *cmdline.Env) *cobra.Command {
	return groupChange(e, &cobra.Command{
		Use: "scale GROUP FACTOR", Short: "Multiply the instances of a group's apps, rounding up", Args: cmdline.ExactArgs(2),
		Example: "  dcos marathon group scale /shop 1.5", ValidArgsFunction: cmdline.Complete(e, cmdline.GroupNames),
	}, func(ctx context.Context, api *client.Client, args []string, how client.Write) (string, error) {
		var factor float64
		if json.Unmarshal([]byte(args[1]), &factor) != nil || args[1] == "null" {
			return "", cmdline.Usagef("got the factor %q, expected a number like 2 or 0.5", args[1])
		}
		d, err := api.ScaleGroup(ctx, args[0], factor, how)
		return d.ID, err
	})
}

func groupRemove(e *cmdline.Env) *cobra.Command {
	return groupChange(e, &cobra.Command{
		Use: "remove GROUP", Short: "Remove a group with its apps and pods; volumes, jobs and services stay", Args: cmdline.ExactArgs(1),
		ValidArgsFunction: cmdline.Complete(e, cmdline.GroupNames),
	}, func(ctx context.Context, api *client.Client, args []string, how client.Write) (string, error) {
		if args[0] == "" { // as from a variable that is not set
			return "", cmdline.Usagef("the group's name is empty; / stands for everything")
		}
		d, err := api.DeleteGroup(ctx, args[0], how)
		return d.DeploymentID, err
	})
}

func groupRollback(e *cmdline.Env) *cobra.Command {
	return groupChange(e, &cobra.Command{
		Use: "rollback GROUP [VERSION]", Short: "Roll a group back to the definitions before its last deployment, or to a version", Args: cmdline.RangeArgs(1, 2),
		Example:           "  dcos marathon group rollback /shop\n  dcos marathon group rollback /shop 2026-01-31T12:00:00.000Z",
		ValidArgsFunction: cmdline.Complete(e, cmdline.GroupNames),
	}, func(ctx context.Context, api *client.Client, args []string, how client.Write) (string, error) {
		d, err := api.RollBackGroup(ctx, args[0], strings.Join(args[1:], ""), how)
		return d.ID, err
	})
}

// allGroups returns the groups below one, each before its own.
func allGroups(g *client.Group) (out []*client.Group) {
	for _, below := range g.Groups {
		out = append(append(out, below), allGroups(below)...)
	}
	return out
}

func groupList(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "list", Short: "List groups", Args: cmdline.NoArgs}
	asJSON := cmdline.JSONFlag(c)
	quiet := c.Flags().BoolP("quiet", "q", false, "print ids only")
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, _ []string) error {
		root, err := api.Group(ctx, "/")
		if err != nil {
			return err
		}
		t := cmdline.NewTable("ID", "APPS", "PODS", "DEPENDENCIES")
		for _, g := range allGroups(&root) {
			if *quiet {
				fmt.Fprintln(e.Out, g.ID)
			}
			apps, pods := len(g.Apps), len(g.Pods)
			for _, below := range allGroups(g) {
				apps, pods = apps+len(below.Apps), pods+len(below.Pods)
			}
			t.Add(g.ID, strconv.Itoa(apps), strconv.Itoa(pods), strings.Join(g.Dependencies, ","))
		}
		if *quiet {
			return nil
		}
		return cmdline.PrintRows(e, *asJSON, root.Groups, t, "no groups; add one with `dcos marathon group add`")
	})
	return c
}

func groupShow(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "show GROUP", Short: "Show a group with its apps as JSON", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, cmdline.GroupNames)}
	version := c.Flags().String("group-version", "", "show this `version` (see dcos marathon group versions), or -N for N versions back")
	c.Flags().Bool("json", true, "print JSON")
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		id := cmdline.AppName(args[0])
		at, err := versionAmong(*version, "group "+id, "dcos marathon group versions "+id, func() ([]string, error) { return api.GroupVersions(ctx, id) })
		if err != nil {
			return err
		}
		var g client.Group
		if at == "" {
			g, err = api.Group(ctx, id)
		} else {
			g, err = api.GroupVersion(ctx, id, at)
		}
		return cmdline.PrintAnswer(e, g, err)
	})
	return c
}

func groupVersions(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "versions GROUP", Short: "List a group's versions, newest first", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, cmdline.GroupNames)}
	c.Flags().Bool("json", true, "print JSON")
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		all, err := api.GroupVersions(ctx, args[0])
		return cmdline.PrintAnswer(e, all, err)
	})
	return c
}

func groupHistory(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "history [GROUP]", Short: "List the deployments of groups and how they ended", Args: cmdline.RangeArgs(0, 1), ValidArgsFunction: cmdline.Complete(e, cmdline.GroupNames)}
	asJSON := cmdline.JSONFlag(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		all, err := client.All(ctx, api.GroupDeployments, client.Query{})
		if err != nil {
			return err
		}
		within := strings.TrimSuffix(cmdline.AppName(strings.Join(args, "")), "/") + "/"
		all = slices.DeleteFunc(all, func(d client.GroupDeployment) bool { return !strings.HasPrefix(d.Group+"/", within) })
		t := cmdline.NewTable("GROUP", "VERSION", "BY", "STATE", "STEP", "WHY")
		for _, d := range all {
			word := d.State
			if d.Rollback {
				word += " (rollback)"
			}
			t.Add(d.Group, d.Version, d.By, word, fmt.Sprintf("%d/%d", d.CurrentStep, d.TotalSteps), d.Why)
		}
		return cmdline.PrintRows(e, *asJSON, all, t, "no deployments of groups")
	})
	return c
}
