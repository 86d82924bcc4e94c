package frameworks

import (
	"context"
	"errors"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// FrameworkCommand returns `dcos framework`.
func FrameworkCommand(e *cmdline.Env) *cobra.Command {
	show := &cobra.Command{Use: "show FRAMEWORK", Short: "Show a framework as JSON", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, frameworkNames)}
	cmdline.JSONFlag(show) // it prints nothing else
	show.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		f, err := api.Framework(ctx, args[0])
		if err != nil {
			return frameworkError(args[0], err)
		}
		return cmdline.PrintJSON(e, f)
	})
	return cmdline.CommandGroup("framework", "Inspect and tear down Mesos frameworks", "use", cmdline.WithAtFlag(frameworkList(e)), cmdline.WithAtFlag(show), cmdline.WithAtFlag(frameworkTasks(e)), frameworkTeardown(e))
}

func frameworkList(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "list", Short: "List the frameworks and what they hold", Args: cmdline.NoArgs}
	all := c.Flags().Bool("all", false, "also list the newest of those that were removed")
	asJSON := cmdline.JSONFlag(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, _ []string) error {
		q := client.Query{Sort: "name"}
		if !*all {
			q.Filter = "state!=removed"
		}
		rows, err := client.All(ctx, api.Frameworks, q)
		if err != nil {
			return err
		}
		t := cmdline.NewTable("NAME", "STATE", "ROLES", "OWNER", "TASKS", "CPUS", "MEM", "ID")
		for _, f := range rows {
			t.Add(f.Name, f.State, cmdline.Excerpt(strings.Join(f.Roles, ",")), f.Owner, strconv.Itoa(f.Tasks), cmdline.FormatNumber(f.Holds.CPUs), cmdline.FormatNumber(f.Holds.Mem), f.ID)
		}
		return cmdline.PrintRows(e, *asJSON, rows, t, "no frameworks")
	})
	return c
}

func frameworkTasks(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "tasks FRAMEWORK", Short: "List the tasks of a framework, newest first", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, frameworkNames),
		Long: "List the tasks of a framework, newest first, with the last that have ended. CONTAINER is the id for `dcos logs`\nand `dcos exec`. The tasks of a custom executor share one container.",
	}
	asJSON := cmdline.JSONFlag(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		rows, err := client.All(ctx, func(ctx context.Context, q client.Query) (client.List[client.FrameworkTask], error) {
			return api.FrameworkTasks(ctx, args[0], q)
		}, client.Query{})
		if err != nil {
			return frameworkError(args[0], err)
		}
		t := cmdline.NewTable("ID", "NAME", "STATE", "HOST", "CONTAINER", "MESSAGE")
		for _, k := range rows {
			t.Add(k.ID, k.Name, k.Status, k.Hostname, k.Container, cmdline.Excerpt(k.Message))
		}
		return cmdline.PrintRows(e, *asJSON, rows, t, "it has launched no tasks")
	})
	return c
}

func frameworkTeardown(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "teardown FRAMEWORK", Short: "Remove a framework for good and kill its tasks", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, frameworkNames),
		Long: "Remove a framework for good and kill its tasks. Its id can never subscribe again. Its reservations and\nvolumes stay; `dcos volume list` shows the volumes.",
	}
	yes := c.Flags().Bool("yes", false, "do not ask")
	dry := cmdline.DryRunFlag(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		f, err := api.Framework(ctx, args[0])
		if errors.Is(err, dcos.ErrDenied) { // its owner may tear it down by its id without being allowed to see it
			f, err = client.Framework{ID: args[0]}, nil
		}
		if err != nil {
			return frameworkError(args[0], err)
		}
		write := func(c *client.Client) error { return c.TeardownFramework(ctx, f.ID) }
		if !*dry && !*yes {
			if err := cmdline.ConfirmWrite(e, api, "teardown", write); err != nil {
				return err
			}
		}
		return cmdline.Write(e, api, *dry, "Framework "+f.ID+" is removed.", write)
	})
	return c
}

func frameworkError(name string, err error) error {
	if cmdline.IsNotFound(err) {
		return cmdline.NotFound("framework "+name+" does not exist", "dcos framework list --all")
	}
	return err
}

func frameworkNames(ctx context.Context, api *client.Client) ([]string, error) {
	return cmdline.ListNames(ctx, api.Frameworks, func(f client.Framework) string { return f.Name })
}
