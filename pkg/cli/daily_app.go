package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/client"
)

// dailyCommands returns the short commands of everyday work. They take every name that
// resolve finds.
func dailyCommands(e *Env) []*cobra.Command {
	app := commandGroup("app", "List, show, restart and remove apps", "use",
		withAtFlag(dailyList(e)), withAtFlag(dailyShow(e)), mustLast(dailyRestart(e)), dailyRemove(e))
	app.Long = "List, show, restart and remove apps, pods and services. To add or change them, use `dcos apply`."
	return []*cobra.Command{app, logsCommand(e), execCommand(e), scaleByName(e), rollbackCommand(e), loginCommand(e)}
}

// namedFunc is the body of a command about a name. args lacks the name.
type namedFunc func(ctx context.Context, api *client.Client, n named, args []string) error

// withNamed resolves the first argument and runs body.
func withNamed(e *Env, body namedFunc) func(*cobra.Command, []string) error {
	return withClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		n, err := resolve(ctx, api, args[0])
		if err != nil {
			return err
		}
		return body(ctx, api, n, args[1:])
	})
}

func dailyList(e *Env) *cobra.Command {
	c := &cobra.Command{
		Use: "list [GROUP]", Aliases: []string{"ls"}, Short: "List apps, pods and services, or those in a group", Args: rangeArgs(0, 1),
		ValidArgsFunction: complete(e, dailyNames),
	}
	asJSON := jsonFlag(c)
	list := withNamed(e, func(_ context.Context, _ *client.Client, n named, _ []string) error {
		if n.kind == namesJob || n.tasks != nil {
			return n.refuse("list the apps of")
		}
		return printServices(e, *asJSON, n)
	})
	c.RunE = func(cmd *cobra.Command, args []string) error { return list(cmd, append(args, "/")) }
	return c
}

func printServices(e *Env, asJSON bool, n named) error {
	cpus, mem := map[string][]float64{}, map[string][]float64{}
	for _, s := range slices.Concat(n.rows, n.members) {
		if s.Kind == kindService { // only its pods ask for resources
			continue
		}
		for _, id := range []string{s.ID, s.Service} {
			cpus[id], mem[id] = append(cpus[id], s.Need.CPUs), append(mem[id], s.Need.Mem)
		}
	}
	rows := slices.DeleteFunc(n.rows, func(s client.Service) bool { return n.kind == namesGroup && s.Service != "" })
	t := newTable("ID", "STATE", "RUNNING", "CPUS", "MEM", "WHY")
	for _, s := range rows {
		t.add(s.ID, serviceStatus(s), fmt.Sprintf("%d/%d", s.Running, s.Instances), leastToMost(cpus[s.ID]), leastToMost(mem[s.ID]), s.Why)
	}
	return printRows(e, asJSON, rows, t, "no apps; add some with `dcos apply` or `dcos package install`")
}

// leastToMost returns the size of an instance, as a range if instances differ.
func leastToMost(sizes []float64) string {
	if len(sizes) == 0 {
		return ""
	}
	if least, most := slices.Min(sizes), slices.Max(sizes); least < most {
		return formatNumber(least) + "-" + formatNumber(most)
	}
	return formatNumber(sizes[0])
}

func dailyShow(e *Env) *cobra.Command {
	c := &cobra.Command{
		Use: "show NAME", Short: "Show the state and the tasks of an app or a group", Args: exactArgs(1), ValidArgsFunction: complete(e, dailyNames),
		Long: "Show the state and the tasks of an app, pod, service or group. `dcos export` prints definitions.",
	}
	asJSON := jsonFlag(c)
	all := c.Flags().Bool("all", false, "include tasks that have ended")
	c.RunE = withNamed(e, func(ctx context.Context, api *client.Client, n named, _ []string) error {
		tasks, err := n.allTasks(ctx, api)
		if err != nil {
			return err
		}
		tasks = slices.DeleteFunc(tasks, func(k client.Task) bool { return endedStates[k.State] && !*all && n.tasks == nil })
		if *asJSON {
			return printJSON(e, map[string]any{"id": n.id, "apps": append([]client.Service{}, n.rows...), "tasks": append([]client.Task{}, tasks...)})
		}
		if len(n.rows) > 0 {
			if err := printServices(e, false, n); err != nil {
				return err
			}
			fmt.Fprintln(e.Out)
		}
		t := newTable("TASK", "APP", "STATE", "HEALTH", "HOST", "PORTS", "STARTED", "MESSAGE")
		for _, k := range tasks {
			t.add(shortTask(k.ID), k.App, cmp.Or(k.Status, k.State), k.Health, cmp.Or(k.Hostname, k.IP), portsOf(k), k.StartedAt, messageOf(k))
		}
		return t.write(e, "no tasks; --all includes those that have ended")
	})
	return c
}

func dailyRestart(e *Env) *cobra.Command {
	c := &cobra.Command{Use: "restart NAME", Short: "Replace all tasks of an app or pod", Args: exactArgs(1), ValidArgsFunction: complete(e, dailyNames)}
	how := writeFlags(c, false)
	return deployCommand(e, c, false, func(ctx context.Context, api *client.Client, args []string) (_, deployment string, err error) {
		n, err := resolve(ctx, api, args[0])
		if err != nil {
			return "", "", err
		}
		restart := api.RestartApp
		switch n.kind {
		case namesApp:
		case namesPod:
			restart = api.RestartPod
		default:
			return "", "", n.refuse("restart")
		}
		d, err := restart(ctx, n.id, *how)
		return n.id, d.DeploymentID, err
	})
}

func dailyRemove(e *Env) *cobra.Command {
	c := &cobra.Command{
		Use: "remove ID", Aliases: []string{"rm"}, Short: "Remove an app or pod and stop its tasks", Args: exactArgs(1), ValidArgsFunction: complete(e, appNames),
		Long: "Remove an app or pod and stop its tasks. It takes the full id only. Persistent volumes stay: see `dcos volume list`.",
	}
	how := writeFlags(c, true)
	return deployCommand(e, c, true, func(ctx context.Context, api *client.Client, args []string) (_, deployment string, err error) {
		n, err := resolve(ctx, api, appName(args[0]))
		switch {
		case err != nil:
			return "", "", err
		case n.kind == namesGroup:
			return "", "", explanation{what: n.id + " is a group", next: "dcos marathon group remove " + n.id + ", to remove all apps in it", err: conflict(n.id)}
		case len(n.rows) > 0 && n.rows[0].Package != "":
			return "", "", explanation{
				what: n.id + " is an installed package", next: fmt.Sprintf("dcos package uninstall %s --app-id %s", n.rows[0].Package, n.id), err: conflict(n.id),
			}
		case n.kind == namesPod:
			deployment, err = api.DeletePod(ctx, n.id, *how)
			return n.id, deployment, err
		case n.kind != namesApp:
			return "", "", n.refuse("remove")
		}
		d, err := api.DeleteApp(ctx, n.id, *how)
		return n.id, d.DeploymentID, err
	})
}

// dailyNames lists apps and the groups that hold them.
func dailyNames(ctx context.Context, e *Env) ([]string, error) {
	ids, err := appNames(ctx, e)
	return withGroups(ids), err
}

func loginCommand(e *Env) *cobra.Command {
	var s setup
	c := s.command(e)
	c.Use, c.Short, c.GroupID = "login [URL]", "Log in to the attached cluster, or connect to another", "use"
	c.Long = "Without a URL, log in to the attached cluster again. With one: " + strings.ToLower(c.Long[:1]) + c.Long[1:]
	c.Example = "  dcos login https://10.0.0.1:8443\n  dcos login"
	connect := c.RunE
	c.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) > 0 || s.machines.hosts != "" {
			return connect(cmd, args)
		}
		for _, name := range []string{"name", "ca-certs", "fingerprint", "insecure", "no-check"} {
			if cmd.Flags().Changed(name) {
				return usagef("--%s needs the URL of the cluster", name)
			}
		}
		return s.login.again(cmd.Context(), e)
	}
	return c
}
