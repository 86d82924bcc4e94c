package workloads

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
)

// ServiceCommand returns `dcos service`.
func ServiceCommand(e *cmdline.Env) *cobra.Command {
	return cmdline.CommandGroup("service", "Operate installed services: their plans, pods, endpoints and logs", "use",
		serviceList(e), serviceOptions(e), servicePlan(e), servicePod(e), serviceEndpoints(e), serviceFigures(e), serviceLog(e))
}

func serviceList(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "list", Short: "List installed services", Args: cmdline.NoArgs}
	asJSON := cmdline.JSONFlag(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, _ []string) error {
		all, err := client.All(ctx, api.Services, client.Query{})
		if err != nil {
			return err
		}
		found := []client.Service{}
		t := cmdline.NewTable("NAME", "PACKAGE", "VERSION", "STATE", "READY", "WHY")
		for _, s := range all {
			if s.Package == "" && s.Kind != cmdline.KindService {
				continue
			}
			found = append(found, s)
			t.Add(strings.TrimPrefix(s.ID, "/"), s.Package, s.PkgVersion, cmdline.ServiceStatus(s), fmt.Sprintf("%d/%d", s.Running, s.Instances), s.Why)
		}
		if err := cmdline.PrintRows(e, *asJSON, found, t, "nothing is installed; `dcos package search` lists the available packages"); err != nil || *asJSON {
			return err
		}
		tellUpdates(ctx, e, api, found)
		return nil
	})
	return cmdline.WithAtFlag(c)
}

// serviceNames lists the services whose instances are pods.
func serviceNames(ctx context.Context, api *client.Client) ([]string, error) {
	return cmdline.ListNames(ctx, func(ctx context.Context, q client.Query) (client.List[client.Service], error) {
		q.Filter = "kind=" + cmdline.KindService
		return api.Services(ctx, q)
	}, func(s client.Service) string { return strings.TrimPrefix(s.ID, "/") })
}

// findService returns the id of a service whose instances are pods: the service of
// that name, or the only one installed from a package of that name.
func findService(ctx context.Context, api *client.Client, name string) (string, error) {
	all, err := client.All(ctx, api.Services, client.Query{})
	if err != nil {
		return "", err
	}
	var found []string
	for _, s := range all {
		switch {
		case s.ID == cmdline.AppName(name) && s.Kind == cmdline.KindService:
			return s.ID, nil
		case s.Kind == cmdline.KindService && s.Package == name:
			found = append(found, s.ID)
		case s.ID == cmdline.AppName(name) || s.Package == name:
			return "", cmdline.Explanation{
				What: fmt.Sprintf("%s is a single app and has no plans or pods of its own", s.ID), Next: "dcos marathon app show " + s.ID,
				Err: cmdline.Conflict(s.ID + " is an app"),
			}
		}
	}
	if len(found) == 0 {
		switch ids := cmdline.Candidates(name, all, nil); {
		case len(ids) > 1:
			return "", cmdline.Ambiguous(name, ids)
		case len(ids) == 1 && ids[0] != cmdline.AppName(name):
			return findService(ctx, api, ids[0])
		}
	}
	switch len(found) {
	case 0:
		return "", cmdline.NotFound(fmt.Sprintf("there is no service called %q", name), "dcos service list")
	case 1:
		return found[0], nil
	}
	return "", cmdline.Usagef("%q is installed %d times; use one of these names: %s", name, len(found), strings.Join(found, ", "))
}

// serviceFunc is the body of a command about a service. args lacks the service's name.
type serviceFunc func(ctx context.Context, api *client.Client, id string, args []string) error

// withService finds the service that the first argument names and runs body.
func withService(e *cmdline.Env, body serviceFunc) func(*cobra.Command, []string) error {
	return cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		id, err := findService(ctx, api, args[0])
		if err != nil {
			return err
		}
		return body(ctx, api, id, args[1:])
	})
}

func serviceEndpoints(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "endpoints SERVICE [ENDPOINT]", Short: "Show the addresses at which a service's ready instances answer", Args: cmdline.RangeArgs(1, 2),
		ValidArgsFunction: cmdline.Complete(e, serviceNames),
		Long: "Show the addresses at which a service's ready instances answer. With the name of an endpoint it prints only its\n" +
			"addresses, separated by commas, to be used by clients. Some services also have files for clients.",
		Example: "  dcos service endpoints cassandra\n  dcos service endpoints cassandra cql\n  dcos service endpoints hdfs hdfs-site.xml >hdfs-site.xml",
	}
	asJSON := cmdline.JSONFlag(c)
	names := c.Flags().Bool("dns", false, "print names instead of addresses; only tasks of the cluster can resolve them")
	passwords := c.Flags().Bool("passwords", false, "fill in the passwords of a file for clients; needs a grant on /secret-values")
	c.RunE = withService(e, func(ctx context.Context, api *client.Client, id string, args []string) error {
		if len(args) > 0 {
			get := api.ServiceEndpoint
			if *passwords {
				get = api.ServiceClientFile
			}
			one, err := get(ctx, id, args[0])
			switch {
			case err != nil:
				return err
			case *asJSON:
				return cmdline.PrintJSON(e, one)
			case one.File != "":
				if strings.Contains(one.File, "<secret /") {
					fmt.Fprintln(e.Err, "This file names secrets in place of passwords: --passwords fills them in.")
				}
				_, err := io.WriteString(e.Out, one.File)
				return err
			case len(one.Address) == 0:
				return cmdline.Explanation{What: "no instance of " + id + " is ready", Next: "dcos why " + id, Err: cmdline.Conflict("not ready")}
			case *names:
				fmt.Fprintln(e.Out, cmdline.Printable(strings.Join(one.DNS, ",")))
				return nil
			}
			fmt.Fprintln(e.Out, cmdline.Printable(strings.Join(one.Address, ",")))
			return nil
		}
		if *passwords {
			return cmdline.Usagef("--passwords needs the name of a file: `dcos service endpoints %s` lists them", id)
		}
		all, err := api.ServiceEndpoints(ctx, id)
		if err != nil || *asJSON {
			return cmdline.PrintAnswer(e, all, err)
		}
		t := cmdline.NewTable("ENDPOINT", "ADDRESS", "DNS")
		for _, name := range all {
			one, err := api.ServiceEndpoint(ctx, id, name)
			if err != nil {
				return err
			}
			if one.File != "" {
				t.Add(name, "a file for clients", "")
				continue
			}
			t.Add(name, strings.Join(one.Address, ","), strings.Join(one.DNS, ","))
		}
		return t.Write(e, id+" has no endpoints")
	})
	return c
}

// serviceLog shows the logs of an installed package's tasks.
func serviceLog(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "log SERVICE [FILE]", Short: "Show the logs of a service's tasks", Args: cmdline.RangeArgs(1, 2), ValidArgsFunction: cmdline.Complete(e, cmdline.AppNames),
		Long:    "Show the logs of a service's tasks. SERVICE is the id of a service or app, or the name of the package it was installed from.\n`marathon` is the scheduler, which runs in the leading master.",
		Example: "  dcos service log redis --since 1h",
	}
	var l LogFlags
	l.Add(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		if err := l.Check(c); err != nil {
			return err
		}
		if len(args) > 1 {
			l.File = args[1]
		}
		if args[0] == "marathon" {
			return l.Print(e, api.NodeLog(ctx, "", l.Logs), nil)
		}
		app, err := serviceApp(ctx, api, args[0])
		if err != nil {
			return err
		}
		return showLogs(ctx, e, api, app, &l, false)
	})
	return c
}

// serviceApp returns which tasks belong to a service, as FindTasks takes it: those of
// the app of that name, of the only one installed from a package of that name, or of
// the pods of such a service.
func serviceApp(ctx context.Context, api *client.Client, name string) (string, error) {
	if id, err := findService(ctx, api, name); err == nil {
		return id + "/", nil
	}
	apps, err := api.Apps(ctx, client.AppFilter{})
	if err != nil {
		return "", err
	}
	var ids, found []string
	for _, a := range apps {
		ids = append(ids, a.ID)
		if a.ID == cmdline.AppName(name) {
			return a.ID, nil
		}
		if a.Labels["DCOS_PACKAGE_FRAMEWORK_NAME"] == name || a.Labels["DCOS_PACKAGE_NAME"] == name || a.Labels["DCOS_SERVICE_NAME"] == name {
			found = append(found, a.ID)
		}
	}
	if len(found) == 0 {
		found = cmdline.EndingIn(ids, name)
	}
	switch len(found) {
	case 0:
		return "", cmdline.NotFound(fmt.Sprintf("there is no service called %q", name), "dcos service list")
	case 1:
		return found[0], nil
	}
	return "", cmdline.Usagef("%q matches %d services; use one of these apps: %s", name, len(found), strings.Join(found, ", "))
}

// serviceWords are the subcommands of service that a service's name may precede, as in
// `dcos cassandra plan list`. The DC/OS SDK's command lines had this form.
var serviceWords = []string{"plan", "pod", "endpoints", "log"}

// ServiceFirst returns the arguments with a service's name moved to where the commands
// of service expect it. It returns them unchanged if they do not begin with a name.
func ServiceFirst(root *cobra.Command, args []string) []string {
	if len(args) < 2 || !slices.Contains(serviceWords, args[1]) || strings.HasPrefix(args[0], "-") {
		return args
	}
	if c, _, err := root.Find(args[:2]); err == nil && c != root && (c.Name() != sparkPackage || c.HasParent() && c.Parent() != root) {
		return args
	}
	out, at := append([]string{"service"}, args[1:]...), 2
	if c, _, err := root.Find(out[:2]); err == nil && c.HasSubCommands() {
		at = min(3, len(out))
	}
	return slices.Insert(out, at, args[0])
}
