package workloads

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// PackageCommand returns `dcos package`.
func PackageCommand(e *cmdline.Env) *cobra.Command {
	repo := cmdline.CommandGroup("repo", "Choose where packages come from", "", packageRepos(e), repoAdd(e), repoMove(e), repoRemove(e), repoPack(e))
	return cmdline.CommandGroup("package", "Find, install and remove packages", "use",
		packageSearch(e), packageDescribe(e), packageInstall(e), packageUpdate(e), packageList(e), packageUninstall(e), packageValidate(e), packageSimulate(e), repo)
}

func packageSearch(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "search [WORD]", Short: "Find packages", Args: cmdline.RangeArgs(0, 1)}
	asJSON := cmdline.JSONFlag(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		query := strings.Join(args, "")
		found, err := api.SearchPackages(ctx, query)
		if err != nil {
			return err
		}
		if *asJSON {
			return cmdline.PrintJSON(e, client.PackageSearch{Packages: found})
		}
		t := cmdline.NewTable("NAME", "VERSION", "CERTIFIED", "FRAMEWORK", "DESCRIPTION")
		for _, p := range found {
			t.Add(p.Name, p.CurrentVersion, formatBool(p.Selected), formatBool(p.Framework), p.Description)
		}
		return t.Write(e, fmt.Sprintf("no package matches %q", query))
	})
	return c
}

// formatBool formats b as the DC/OS command line does: True or False.
func formatBool(b bool) string {
	if b {
		return "True"
	}
	return "False"
}

// definition is the part of a package's definition that the command line reads.
type definition struct {
	Name        string          `json:"name"`
	Version     string          `json:"version"`
	Description string          `json:"description"`
	Selected    bool            `json:"selected"`
	PreInstall  string          `json:"preInstallNotes"`
	PostInstall string          `json:"postInstallNotes"`
	Config      json.RawMessage `json:"config"`
}

func packageDescribe(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "describe PACKAGE", Short: "Show a package as JSON", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, cmdline.PackageNames)}
	config := c.Flags().Bool("config", false, "show only the options it accepts, as a JSON schema")
	versions := c.Flags().Bool("package-versions", false, "show only its versions")
	render := c.Flags().Bool("render", false, "show the app that an installation would create")
	c.Flags().Bool("json", true, "print JSON")
	var o packageOptions
	o.flags(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		req, err := o.request(e, args[0])
		if err != nil {
			return err
		}
		switch {
		case *versions:
			all, err := api.PackageVersions(ctx, args[0])
			if err != nil {
				return err
			}
			return cmdline.PrintJSON(e, slices.Sorted(maps.Keys(all)))
		case *render:
			out, err := api.RenderPackage(ctx, req)
			if err != nil {
				return err
			}
			return cmdline.PrintJSON(e, out.MarathonJSON)
		}
		out, err := describe(ctx, api, req)
		if err != nil {
			return err
		}
		if !*config {
			return cmdline.PrintJSON(e, out)
		}
		var def definition
		if err := json.Unmarshal(out.Package, &def); err != nil {
			return fmt.Errorf("read the definition of %s: %w", args[0], err)
		}
		return cmdline.PrintJSON(e, def.Config)
	})
	return c
}

// describe returns the package of a request, which may contain it.
func describe(ctx context.Context, api *client.Client, req client.PackageRequest) (client.PackageDescribe, error) {
	if req.Package != nil {
		return client.PackageDescribe{Package: req.Package}, nil
	}
	return api.DescribePackage(ctx, req.PackageName, req.PackageVersion)
}

// packageOptions are the flags that choose a package's version, app id and
// options.
type packageOptions struct {
	file, appID, version string
	command              *cobra.Command
}

func (o *packageOptions) flags(c *cobra.Command) {
	o.command = c
	c.Flags().StringVar(&o.file, "options", "", "file with the package's options as JSON; - reads standard input")
	c.Flags().StringVar(&o.appID, "app-id", "", "id of the app; the default is chosen by the package")
	c.Flags().StringVar(&o.version, "package-version", "", "version of the package; the default is the newest")
}

func (o *packageOptions) request(e *cmdline.Env, name string) (client.PackageRequest, error) {
	req := client.PackageRequest{PackageName: name, PackageVersion: o.version, AppID: o.appID}
	if isFolder(name) {
		if o.version != "" {
			return req, cmdline.Usagef("--package-version is for packages of a repository, and %s is a folder with one version", name)
		}
		p, err := readPackageDir(e, name)
		if err == nil {
			err = warnOfPackage(e, name, p, cmdline.IsStrict(o.command))
		}
		if err != nil {
			return req, err
		}
		req.PackageName, req.Package = p.Name, p.Definition()
	}
	if o.file == "" {
		return req, nil
	}
	b, err := cmdline.ReadFileOrStdin(e, o.file)
	if err == nil {
		err = cmdline.CheckJSON(o.file, b)
	}
	req.Options = b
	return req, err
}

func packageInstall(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "install PACKAGE", Short: "Install a package and wait until it is running", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, cmdline.PackageNames),
		Long: "Install a package and wait until it is running. PACKAGE is the name of a package in a repository, or the folder of a\n" +
			"package that you write, such as ./ring.",
		Example: "  dcos package install redis\n  dcos package install ./ring --options options.json\n" +
			"  dcos package install hello-world --yes --options - <<< '{\"service\": {\"instances\": 2}}'",
	}
	var o packageOptions
	o.flags(cmdline.WithStrictFlag(c))
	w := cmdline.PackageWaitFlags(c, true)
	yes := c.Flags().Bool("yes", false, "do not ask for confirmation")
	c.Flags().Bool("app", true, "install the app; accepted for compatibility, a package has no other parts")
	dry := cmdline.DryRunFlag(c)
	asJSON := cmdline.JSONFlag(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		req, err := o.request(e, args[0])
		if err != nil {
			return err
		}
		if *dry {
			return cmdline.DryRun(e, api, func(c *client.Client) error { _, err := c.InstallPackage(ctx, req); return err })
		}
		if err := preInstall(ctx, e, api, req, *yes); err != nil {
			return err
		}
		return install(ctx, e, api, req, w, *asJSON)
	})
	return c
}

// preInstall shows the notes that the package wants read before it is
// installed, and asks for confirmation. It does not ask with --yes or without a
// terminal.
func preInstall(ctx context.Context, e *cmdline.Env, api *client.Client, req client.PackageRequest, yes bool) error {
	out, err := describe(ctx, api, req)
	if err != nil {
		return err
	}
	var def definition
	if err := json.Unmarshal(out.Package, &def); err != nil {
		return fmt.Errorf("read the definition of %s: %w", req.PackageName, err)
	}
	if def.PreInstall != "" {
		fmt.Fprintln(e.Err, cmdline.Printable(def.PreInstall))
	}
	if yes || !e.TTY {
		return nil
	}
	return askYes(e, fmt.Sprintf("Install %s %s?", def.Name, cmdline.Printable(def.Version)), "nothing was installed")
}

func install(ctx context.Context, e *cmdline.Env, api *client.Client, req client.PackageRequest, w *cmdline.WaitOptions, asJSON bool) error {
	out, err := api.InstallPackage(ctx, req)
	if err != nil {
		return err
	}
	if asJSON {
		if err := cmdline.PrintJSON(e, out); err != nil {
			return err
		}
	} else {
		fmt.Fprintf(e.Out, "Installed %s %s as %s\n", out.PackageName, cmdline.Printable(out.PackageVersion), cmdline.AppName(out.AppID))
	}
	if id := cmdline.AppName(out.AppID); cmdline.IsService(ctx, api, id) {
		err = w.Plan(ctx, e, api, id, "deploy")
	} else {
		err = w.Settled(ctx, e, api, id)
	}
	if err != nil {
		return err
	}
	if out.PostInstallNotes != "" {
		fmt.Fprintln(e.Err, cmdline.Printable(out.PostInstallNotes))
	}
	return nil
}

func packageList(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "list [PACKAGE]", Short: "List installed packages", Args: cmdline.RangeArgs(0, 1), ValidArgsFunction: cmdline.Complete(e, cmdline.PackageNames)}
	asJSON := cmdline.JSONFlag(c)
	appID := c.Flags().String("app-id", "", "show only the package installed as this app")
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		found, err := api.Packages(ctx, strings.Join(args, ""), *appID)
		if err != nil {
			return err
		}
		t := cmdline.NewTable("NAME", "VERSION", "CERTIFIED", "APP", "DESCRIPTION")
		for _, p := range found {
			var def definition
			if err := json.Unmarshal(p.PackageInformation.PackageDefinition, &def); err != nil {
				return fmt.Errorf("read the definition of %s: %w", p.AppID, err)
			}
			t.Add(def.Name, def.Version, formatBool(def.Selected), p.AppID, def.Description)
		}
		return cmdline.PrintRows(e, *asJSON, found, t, "nothing is installed; `dcos package search` lists the available packages")
	})
	return c
}

func packageUninstall(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "uninstall PACKAGE", Short: "Uninstall a package: stop its tasks and remove its app", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, cmdline.PackageNames)}
	appID := c.Flags().String("app-id", "", "the app to uninstall, if the package is installed more than once")
	all := c.Flags().Bool("all", false, "uninstall every app installed from this package")
	keep := c.Flags().Bool("keep-volumes", false, "keep the data of a service on its nodes")
	yes := c.Flags().Bool("yes", false, "do not ask for confirmation")
	w := cmdline.PackageWaitFlags(c, false)
	dry := cmdline.DryRunFlag(c)
	asJSON := cmdline.JSONFlag(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		req := client.PackageRequest{PackageName: args[0], AppID: *appID, All: *all, KeepVolumes: *keep}
		if *dry {
			return cmdline.DryRun(e, api, func(c *client.Client) error { _, err := c.UninstallPackage(ctx, req); return err })
		}
		if !*yes {
			if err := cmdline.Confirm(e, uninstallWarning(ctx, api, &req), args[0]); err != nil {
				return err
			}
		}
		out, err := api.UninstallPackage(ctx, req)
		if err != nil {
			return err
		}
		if *asJSON {
			if err := cmdline.PrintJSON(e, out); err != nil {
				return err
			}
		}
		for _, r := range out.Results {
			if !*asJSON {
				fmt.Fprintf(e.Out, "Uninstalled %s %s (%s)\n", r.PackageName, cmdline.Printable(r.PackageVersion), r.AppID)
			}
			if err := w.Uninstalled(ctx, e, api, cmdline.AppName(r.AppID)); err != nil {
				return err
			}
			if r.PostUninstallNotes != "" {
				fmt.Fprintln(e.Err, cmdline.Printable(r.PostUninstallNotes))
			}
		}
		return nil
	})
	return c
}

// uninstallWarning says what an uninstallation destroys.
func uninstallWarning(ctx context.Context, api *client.Client, req *client.PackageRequest) string {
	words := "This stops the tasks of " + req.PackageName + " and removes it."
	tried, _ := api.Try(func(c *client.Client) error { _, err := c.UninstallPackage(ctx, *req); return err }) // the real request reports errors
	for _, line := range tried.Would {
		if strings.HasPrefix(line, "tear down ") {
			words += " It will " + cmdline.Printable(line) + "."
		}
	}
	found, err := api.Packages(ctx, req.PackageName, req.AppID)
	service := err != nil // in doubt, warn
	for _, p := range found {
		if _, err := findService(ctx, api, p.AppID); !errors.Is(err, dcos.ErrConflict) {
			service = true
		}
	}
	if !service {
		return words
	}
	if req.KeepVolumes {
		return words + " Its data stays on the nodes."
	}
	return words + " Its data is destroyed; --keep-volumes keeps it."
}
