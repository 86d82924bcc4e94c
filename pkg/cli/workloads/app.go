package workloads

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/input"
)

func appList(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "list", Short: "List apps", Args: cmdline.NoArgs}
	asJSON := cmdline.JSONFlag(c)
	quiet := c.Flags().BoolP("quiet", "q", false, "print ids only")
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, _ []string) error {
		apps, err := api.Apps(ctx, client.AppFilter{})
		if err != nil {
			return err
		}
		if *quiet {
			for _, a := range apps {
				fmt.Fprintln(e.Out, a.ID)
			}
			return nil
		}
		if *asJSON {
			return cmdline.PrintRows(e, true, apps, nil, "")
		}
		rows, err := client.All(ctx, api.Services, client.Query{})
		if err != nil {
			return err
		}
		words := map[string]string{}
		for _, s := range rows {
			words[s.ID] = cmdline.ServiceStatus(s)
		}
		t := cmdline.NewTable("ID", "MEM", "CPUS", "TASKS", "STATE", "DEPLOYMENT", "CONTAINER", "CMD")
		for _, a := range apps {
			t.Add(a.ID, cmdline.FormatNumber(a.Mem), cmdline.FormatNumber(a.CPUs), tasksOf(a), words[a.ID], cmdline.DeploymentOf(a), containerOf(a), cmdline.Excerpt(a.Cmd))
		}
		return t.Write(e, "no apps; add one with `dcos marathon app add` or `dcos package install`")
	})
	return c
}

func tasksOf(a client.App) string {
	if a.AppCounts == nil {
		return "0/" + strconv.Itoa(a.Instances)
	}
	return strconv.Itoa(a.TasksRunning) + "/" + strconv.Itoa(a.Instances)
}

func containerOf(a client.App) string {
	if a.Container != nil && a.Container.Docker != nil {
		return a.Container.Docker.Image
	}
	return ""
}

func appShow(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "show APP", Short: "Show an app's definition and state as JSON", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, cmdline.AppNames)}
	version := c.Flags().String("app-version", "", "show this `version` (see dcos marathon app version list), or -N for N versions back")
	c.Flags().Bool("json", true, "print JSON")
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		id := cmdline.AppName(args[0])
		if *version == "" {
			app, err := api.App(ctx, id)
			return cmdline.PrintAnswer(e, app, err)
		}
		at, err := versionOf(ctx, api, id, *version)
		if err != nil {
			return err
		}
		app, err := api.AppVersion(ctx, id, at)
		return cmdline.PrintAnswer(e, app, err)
	})
	return c
}

// versionOf resolves a version given by the user: 0 is the current one and -N
// is N versions before it.
func versionOf(ctx context.Context, api *client.Client, id, version string) (string, error) {
	return versionAmong(version, "app "+id, "dcos marathon app version list "+id, func() ([]string, error) { return api.AppVersions(ctx, id) })
}

// versionAmong is versionOf for a thing whose versions a function returns, and a command lists.
func versionAmong(version, thing, command string, versions func() ([]string, error)) (string, error) {
	back, err := strconv.Atoi(version)
	if err != nil || back > 0 {
		return version, nil
	}
	all, err := versions()
	if err != nil {
		return "", err
	}
	if -back >= len(all) {
		return "", cmdline.NotFound(fmt.Sprintf("%s has only %d versions", thing, len(all)), command)
	}
	return all[-back], nil
}

func appVersions(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "list APP", Short: "List an app's versions, newest first", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, cmdline.AppNames)}
	most := c.Flags().Int("max-count", 0, "maximum number of versions to show; 0 means all")
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		all, err := api.AppVersions(ctx, cmdline.AppName(args[0]))
		if err != nil {
			return err
		}
		if *most > 0 {
			all = all[:min(*most, len(all))]
		}
		return cmdline.PrintJSON(e, all)
	})
	return c
}

func appAdd(e *cmdline.Env) *cobra.Command {
	return cmdline.DeployCommand(e, cmdline.WithStrictFlag(&cobra.Command{
		Use: "add [FILE]", Short: "Add an app defined in Marathon's JSON, from a file or standard input", Args: cmdline.RangeArgs(0, 1),
		Example: "  dcos marathon app add clock.json\n" +
			"  dcos marathon app add <<< '{\"id\": \"/clock\", \"cmd\": \"while sleep 1; do date; done\", \"cpus\": 0.1, \"mem\": 32}'",
	}), false, func(ctx context.Context, api *client.Client, args []string) (id, deployment string, err error) {
		doc, err := cmdline.ReadDocument(e, args)
		if err != nil {
			return "", "", err
		}
		app, err := api.CreateApp(ctx, doc)
		return app.ID, cmdline.DeploymentOf(app), err
	})
}

func appUpdate(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "update APP [NAME=VALUE...]", Short: "Change an app: set single fields, or merge JSON from standard input", Args: cmdline.RangeArgs(1, -1),
		Long: "Change an app: set fields as NAME=VALUE, or give JSON on standard input. Everything you do not name keeps its\n" +
			"value, also inside objects such as env and container. Lists are replaced as a whole; null removes a field.",
		Example: "  dcos marathon app update /clock instances=3\n" +
			"  dcos marathon app update /clock 'env={\"TZ\": \"UTC\"}' cmd='date; sleep 60'\n" +
			"  dcos marathon app update /web <<< '{\"container\": {\"docker\": {\"image\": \"nginx:2\"}}}'\n" +
			"  dcos marathon app update /clock cmd=null 'args=[\"date\"]'",
		ValidArgsFunction: cmdline.Complete(e, cmdline.AppNames),
	}
	how := cmdline.WriteFlags(c, false)
	return cmdline.DeployCommand(e, cmdline.WithStrictFlag(c), false, func(ctx context.Context, api *client.Client, args []string) (_, deployment string, err error) {
		id := cmdline.AppName(args[0])
		doc, err := updateDocument(e, args[1:])
		if err != nil {
			return "", "", err
		}
		d, err := api.MergeApp(ctx, id, doc, *how)
		if fields, ok := d.Changed[id]; ok {
			fmt.Fprintf(e.Err, "Changed: %s\n", cmdline.Printable(cmp.Or(strings.Join(fields, ", "), "nothing")))
		}
		return id, d.DeploymentID, err
	})
}

// updateDocument returns the JSON of an update: the given NAME=VALUE pairs, or
// standard input if there are none.
func updateDocument(e *cmdline.Env, pairs []string) ([]byte, error) {
	if len(pairs) == 0 {
		return cmdline.ReadDocument(e, nil)
	}
	fields, err := parseFields(pairs)
	if err != nil {
		return nil, err
	}
	return json.Marshal(fields)
}

// parseFields reads NAME=VALUE pairs. A value is JSON if it is valid JSON,
// otherwise text. Fields that always hold text take the value literally, so
// that cmd=true sets the command "true". null removes any field.
func parseFields(pairs []string) (map[string]json.RawMessage, error) {
	out := map[string]json.RawMessage{}
	for _, pair := range pairs {
		name, value, ok := strings.Cut(pair, "=")
		if !ok || name == "" {
			return nil, cmdline.Usagef("%.100q: expected NAME=VALUE, as in instances=3", pair)
		}
		if err := input.CheckArgument(pair); err != nil {
			return nil, cmdline.Usagef("%s: %w", name, err)
		}
		if _, twice := out[name]; twice {
			return nil, cmdline.Usagef("%s is given twice", name)
		}
		if value == "null" || !textFields[name] && json.Valid([]byte(value)) {
			out[name] = json.RawMessage(value)
			continue
		}
		text, err := json.Marshal(value)
		if err != nil {
			return nil, cmdline.Usagef("%s: %w", name, err)
		}
		out[name] = text
	}
	return out, nil
}

// textFields are the fields of an app that always hold text.
var textFields = map[string]bool{"id": true, "cmd": true, "user": true, "role": true, "version": true}

func appStart(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "start APP [INSTANCES]", Short: "Start a stopped app", Args: cmdline.RangeArgs(1, 2), ValidArgsFunction: cmdline.Complete(e, cmdline.AppNames)}
	return scaleCommand(e, c, func(args []string) (int, error) {
		if len(args) == 0 {
			return 1, nil
		}
		n, err := strconv.Atoi(args[0])
		if err != nil || n < 1 {
			return 0, cmdline.Usagef("INSTANCES %q: expected a number of at least 1", args[0])
		}
		return n, nil
	}, func(app client.App) string {
		if app.Instances == 0 {
			return ""
		}
		return fmt.Sprintf("%s is already started, with %s; to scale it: dcos marathon app update %s instances=N", app.ID, english.Count(app.Instances, "instance"), app.ID)
	})
}

func appStop(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "stop APP", Short: "Stop an app: stop its tasks but keep its definition", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, cmdline.AppNames)}
	return scaleCommand(e, c, func([]string) (int, error) { return 0, nil }, func(app client.App) string {
		if app.Instances > 0 || app.Autoscale != nil && !app.Autoscale.Suspended {
			return ""
		}
		return app.ID + " is already stopped"
	})
}

// scaleCommand makes c a command that scales an app. want reads the number of
// instances from the arguments after the app's name. done returns why there is
// nothing to do, or "".
func scaleCommand(e *cmdline.Env, c *cobra.Command, want func([]string) (int, error), done func(client.App) string) *cobra.Command {
	how := cmdline.WriteFlags(c, false)
	return cmdline.DeployCommand(e, c, false, func(ctx context.Context, api *client.Client, args []string) (_, deployment string, err error) {
		n, err := want(args[1:])
		if err != nil {
			return "", "", err
		}
		app, err := api.App(ctx, cmdline.AppName(args[0]))
		if err != nil {
			return "", "", err
		}
		if why := done(app); why != "" {
			fmt.Fprintln(e.Err, why)
			return "", "", cmdline.QuietExit(cmdline.ExitOK)
		}
		d, err := api.ScaleApp(ctx, app.ID, n, *how)
		return app.ID, d.DeploymentID, err
	})
}

func appRestart(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "restart APP", Short: "Replace all tasks of an app", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, cmdline.AppNames)}
	return cmdline.DeployByName(e, c, false, cmdline.WriteFlags(c, false), (*client.Client).RestartApp)
}

func appRemove(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "remove APP", Short: "Remove an app and stop its tasks", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, cmdline.AppNames)}
	// As in DC/OS, a removal overrides deployments of the app.
	return cmdline.DeployByName(e, c, true, cmdline.WriteFlags(c, true), (*client.Client).DeleteApp)
}

func appKill(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "kill APP", Short: "Kill the tasks of an app; new ones replace them", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, cmdline.AppNames)}
	host := c.Flags().String("host", "", "kill only the tasks on this host")
	return cmdline.KillCommand(e, c, "tasks", func(k client.AppTask) string { return k.ID }, func(ctx context.Context, api *client.Client, args []string) ([]client.AppTask, error) {
		return api.KillAppTasks(ctx, cmdline.AppName(args[0]), client.Kill{Host: *host})
	})
}
