package workloads

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
)

func packageUpdate(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "update PACKAGE", Short: "Change the options or the version of an installed package", Args: cmdline.ExactArgs(1),
		ValidArgsFunction: cmdline.Complete(e, cmdline.PackageNames),
		Long: "Change the options or the version of an installed package. It first shows what will be restarted. Options that\n" +
			"are not given keep their values. PACKAGE may be the folder of a package that you write, such as ./ring.",
		Example: "  dcos package update cassandra --options more.json\n  dcos package update cassandra --package-version 5.0.8-1\n" +
			"  dcos package update ./ring",
	}
	var o packageOptions
	o.flags(cmdline.WithStrictFlag(c))
	c.Flags().Lookup("app-id").Usage = "the app or service to update, if the package is installed more than once"
	c.Flags().Lookup("package-version").Usage = "version to change to; the default is the installed one"
	replace := c.Flags().Bool("replace", false, "return all options that are not given to their defaults; secrets stay")
	yes := c.Flags().Bool("yes", false, "do not ask for confirmation")
	w := cmdline.PackageWaitFlags(c, true)
	dry := cmdline.DryRunFlag(c)
	asJSON := cmdline.JSONFlag(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		req, err := o.request(e, args[0])
		if err != nil {
			return err
		}
		req.Replace = *replace
		if o.file == "" && o.version == "" && !*replace && req.Package == nil {
			return cmdline.Usagef("nothing to change: use --options, --package-version or --replace")
		}
		would, err := api.Try(func(c *client.Client) error { _, err := c.UpdatePackage(ctx, req); return err })
		if err != nil {
			return err
		}
		to := e.Err
		if *dry {
			to = e.Out
		}
		for _, line := range would.Would {
			fmt.Fprintln(to, cmdline.Printable(line))
		}
		if *dry {
			return nil
		}
		if !*yes && e.TTY {
			if err := askYes(e, "Continue?", "nothing was changed"); err != nil {
				return err
			}
		}
		return update(ctx, e, api, req, w, *asJSON)
	})
	return c
}

func update(ctx context.Context, e *cmdline.Env, api *client.Client, req client.PackageRequest, w *cmdline.WaitOptions, asJSON bool) error {
	out, err := api.UpdatePackage(ctx, req)
	if err != nil {
		return err
	}
	id := cmdline.AppName(out.AppID)
	if asJSON {
		err = cmdline.PrintJSON(e, out)
	} else {
		fmt.Fprintf(e.Out, "Updating %s\n", id)
	}
	switch {
	case err != nil:
		return err
	case cmdline.IsService(ctx, api, id):
		plan := "update"
		if p, err := api.ServicePlan(ctx, id, "deploy"); err == nil && p.EndedAt == "" { // it has never been complete
			plan = "deploy"
		}
		return w.Plan(ctx, e, api, id, plan)
	}
	return w.Settled(ctx, e, api, id)
}

// askYes asks a question. Unless the answer is yes, it returns an error with the text
// otherwise.
func askYes(e *cmdline.Env, question, otherwise string) error {
	fmt.Fprint(e.Err, question+" [y/n] ")
	answer, err := cmdline.ReadLine(e)
	switch {
	case errors.Is(err, io.EOF):
		return cmdline.Usagef("use --yes to continue without confirmation")
	case err != nil:
		return err
	case !strings.HasPrefix(strings.ToLower(answer), "y"):
		return errors.New(otherwise)
	}
	return nil
}
