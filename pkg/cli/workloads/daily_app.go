package workloads

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
)

// DailyCommands returns the short commands of everyday work. They take every name that
// resolve finds.
func DailyCommands(e *cmdline.Env) []*cobra.Command {
	app := cmdline.CommandGroup("app", "List, show, restart and remove apps", "use",
		cmdline.WithAtFlag(dailyList(e)), cmdline.WithAtFlag(dailyShow(e)), cmdline.MustLast(dailyRestart(e)), dailyRemove(e))
	app.Long = "List, show, restart and remove apps, pods and services. To add or change them, use `dcos apply`."
	return []*cobra.Command{app, logsCommand(e), execCommand(e), scaleByName(e), rollbackCommand(e)}
}

func dailyList(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "list [GROUP]", Aliases: []string{"ls"}, Short: "List apps, pods and services, or those in a group", Args: cmdline.RangeArgs(0, 1),
		ValidArgsFunction: cmdline.Complete(e, dailyNames),
	}
	asJSON := cmdline.JSONFlag(c)
	list := cmdline.WithNamed(e, func(_ context.Context, _ *client.Client, n cmdline.Named, _ []string) error {
		if n.Kind == cmdline.NamesJob || n.Tasks != nil {
			return n.Refuse("list the apps of")
		}
		return printServices(e, *asJSON, n)
	})
	c.RunE = func(cmd *cobra.Command, args []string) error { return list(cmd, append(args, "/")) }
	return c
}

func printServices(e *cmdline.Env, asJSON bool, n cmdline.Named) error {
	cpus, mem := map[string][]float64{}, map[string][]float64{}
	for _, s := range slices.Concat(n.Rows, n.Members) {
		if s.Kind == cmdline.KindService { // only its pods ask for resources
			continue
		}
		for _, id := range []string{s.ID, s.Service} {
			cpus[id], mem[id] = append(cpus[id], s.Need.CPUs), append(mem[id], s.Need.Mem)
		}
	}
	rows := slices.DeleteFunc(n.Rows, func(s client.Service) bool { return n.Kind == cmdline.NamesGroup && s.Service != "" })
	t := cmdline.NewTable("ID", "STATE", "RUNNING", "CPUS", "MEM", "WHY")
	for _, s := range rows {
		t.Add(s.ID, cmdline.ServiceStatus(s), fmt.Sprintf("%d/%d", s.Running, s.Instances), leastToMost(cpus[s.ID]), leastToMost(mem[s.ID]), s.Why)
	}
	return cmdline.PrintRows(e, asJSON, rows, t, "no apps; add some with `dcos apply` or `dcos package install`")
}

// leastToMost returns the size of an instance, as a range if instances differ.
func leastToMost(sizes []float64) string {
	if len(sizes) == 0 {
		return ""
	}
	if least, most := slices.Min(sizes), slices.Max(sizes); least < most {
		return cmdline.FormatNumber(least) + "-" + cmdline.FormatNumber(most)
	}
	return cmdline.FormatNumber(sizes[0])
}

func dailyShow(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "show NAME", Short: "Show the state and the tasks of an app or a group", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, dailyNames),
		Long: "Show the state and the tasks of an app, pod, service or group. `dcos export` prints definitions.",
	}
	asJSON := cmdline.JSONFlag(c)
	all := c.Flags().Bool("all", false, "include tasks that have ended")
	c.RunE = cmdline.WithNamed(e, func(ctx context.Context, api *client.Client, n cmdline.Named, _ []string) error {
		tasks, err := n.AllTasks(ctx, api)
		if err != nil {
			return err
		}
		tasks = slices.DeleteFunc(tasks, func(k client.Task) bool { return cmdline.EndedStates[k.State] && !*all && n.Tasks == nil })
		if *asJSON {
			return cmdline.PrintJSON(e, map[string]any{"id": n.ID, "apps": append([]client.Service{}, n.Rows...), "tasks": append([]client.Task{}, tasks...)})
		}
		if len(n.Rows) > 0 {
			if err := printServices(e, false, n); err != nil {
				return err
			}
			fmt.Fprintln(e.Out)
		}
		t := cmdline.NewTable("TASK", "APP", "STATE", "HEALTH", "HOST", "PORTS", "STARTED", "MESSAGE")
		for _, k := range tasks {
			t.Add(cmdline.ShortTask(k.ID), k.App, cmp.Or(k.Status, k.State), k.Health, cmp.Or(k.Hostname, k.IP), portsOf(k), k.StartedAt, cmdline.MessageOf(k))
		}
		return t.Write(e, "no tasks; --all includes those that have ended")
	})
	return c
}

func dailyRestart(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "restart NAME", Short: "Replace all tasks of an app or pod", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, dailyNames)}
	how := cmdline.WriteFlags(c, false)
	return cmdline.DeployCommand(e, c, false, func(ctx context.Context, api *client.Client, args []string) (_, deployment string, err error) {
		n, err := cmdline.Resolve(ctx, api, args[0])
		if err != nil {
			return "", "", err
		}
		restart := api.RestartApp
		switch n.Kind {
		case cmdline.NamesApp:
		case cmdline.NamesPod:
			restart = api.RestartPod
		default:
			return "", "", n.Refuse("restart")
		}
		d, err := restart(ctx, n.ID, *how)
		return n.ID, d.DeploymentID, err
	})
}

func dailyRemove(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "remove ID", Aliases: []string{"rm"}, Short: "Remove an app or pod and stop its tasks", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, cmdline.AppNames),
		Long: "Remove an app or pod and stop its tasks. It takes the full id only. Persistent volumes stay: see `dcos volume list`.",
	}
	how := cmdline.WriteFlags(c, true)
	return cmdline.DeployCommand(e, c, true, func(ctx context.Context, api *client.Client, args []string) (_, deployment string, err error) {
		n, err := cmdline.Resolve(ctx, api, cmdline.AppName(args[0]))
		switch {
		case err != nil:
			return "", "", err
		case n.Kind == cmdline.NamesGroup:
			return "", "", cmdline.Explanation{What: n.ID + " is a group", Next: "dcos marathon group remove " + n.ID + ", to remove all apps in it", Err: cmdline.Conflict(n.ID)}
		case len(n.Rows) > 0 && n.Rows[0].Package != "":
			return "", "", cmdline.Explanation{
				What: n.ID + " is an installed package", Next: fmt.Sprintf("dcos package uninstall %s --app-id %s", n.Rows[0].Package, n.ID), Err: cmdline.Conflict(n.ID),
			}
		case n.Kind == cmdline.NamesPod:
			deployment, err = api.DeletePod(ctx, n.ID, *how)
			return n.ID, deployment, err
		case n.Kind != cmdline.NamesApp:
			return "", "", n.Refuse("remove")
		}
		d, err := api.DeleteApp(ctx, n.ID, *how)
		return n.ID, d.DeploymentID, err
	})
}

// dailyNames lists apps and the groups that hold them.
func dailyNames(ctx context.Context, api *client.Client) ([]string, error) {
	ids, err := cmdline.AppNames(ctx, api)
	return cmdline.WithGroups(ids), err
}
