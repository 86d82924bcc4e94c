package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/client"
)

func packageUpdate(e *Env) *cobra.Command {
	c := &cobra.Command{
		Use: "update PACKAGE", Short: "Change the options or the version of an installed package", Args: exactArgs(1),
		ValidArgsFunction: complete(e, packageNames),
		Long: "Change the options or the version of an installed package. It first shows what will be restarted. Options that\n" +
			"are not given keep their values. PACKAGE may be the folder of a package that you write, such as ./ring.",
		Example: "  dcos package update cassandra --options more.json\n  dcos package update cassandra --package-version 5.0.8-1\n" +
			"  dcos package update ./ring",
	}
	var o packageOptions
	o.flags(withStrictFlag(c))
	c.Flags().Lookup("app-id").Usage = "the app or service to update, if the package is installed more than once"
	c.Flags().Lookup("package-version").Usage = "version to change to; the default is the installed one"
	replace := c.Flags().Bool("replace", false, "return all options that are not given to their defaults; secrets stay")
	yes := c.Flags().Bool("yes", false, "do not ask for confirmation")
	w := packageWaitFlags(c, true)
	dry := dryRunFlag(c)
	asJSON := jsonFlag(c)
	c.RunE = withClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		req, err := o.request(e, args[0])
		if err != nil {
			return err
		}
		req.Replace = *replace
		if o.file == "" && o.version == "" && !*replace && req.Package == nil {
			return usagef("nothing to change: use --options, --package-version or --replace")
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
			fmt.Fprintln(to, printable(line))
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

func update(ctx context.Context, e *Env, api *client.Client, req client.PackageRequest, w *waitOptions, asJSON bool) error {
	out, err := api.UpdatePackage(ctx, req)
	if err != nil {
		return err
	}
	id := appName(out.AppID)
	if asJSON {
		err = printJSON(e, out)
	} else {
		fmt.Fprintf(e.Out, "Updating %s\n", id)
	}
	switch {
	case err != nil:
		return err
	case isService(ctx, api, id):
		plan := "update"
		if p, err := api.ServicePlan(ctx, id, "deploy"); err == nil && p.EndedAt == "" { // it has never been complete
			plan = "deploy"
		}
		return w.plan(ctx, e, api, id, plan)
	}
	return w.settled(ctx, e, api, id)
}

// askYes asks a question. Unless the answer is yes, it returns an error with the text
// otherwise.
func askYes(e *Env, question, otherwise string) error {
	fmt.Fprint(e.Err, question+" [y/n] ")
	answer, err := readLine(e)
	switch {
	case errors.Is(err, io.EOF):
		return usagef("use --yes to continue without confirmation")
	case err != nil:
		return err
	case !strings.HasPrefix(strings.ToLower(answer), "y"):
		return errors.New(otherwise)
	}
	return nil
}
