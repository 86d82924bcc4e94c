package workloads

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
)

func serviceOptions(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "options SERVICE", Short: "Show the options of an installed package as JSON", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, serviceNames),
		Long: "Show the options of an installed package as JSON, with the defaults of those that were not given. Secret options\n" +
			"of services are shown as empty. `dcos package update` changes options.",
		Example: "  dcos service options cassandra\n  dcos service options cassandra --given",
	}
	given := c.Flags().Bool("given", false, "leave out the defaults")
	c.Flags().Bool("json", true, "print JSON")
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		id, err := serviceApp(ctx, api, args[0])
		if err != nil {
			return err
		}
		found, err := api.DescribeInstalled(ctx, client.PackageRequest{AppID: strings.TrimSuffix(id, "/")})
		if err != nil {
			return err
		}
		options := found.ResolvedOptions
		if *given {
			options = found.UserProvidedOptions
		}
		if len(options) == 0 {
			options = json.RawMessage("{}")
		}
		return cmdline.PrintJSON(e, options)
	})
	return c
}

// updatesTime bounds the search for updates, which may have to read repositories.
const updatesTime = 2 * time.Second

// tellUpdates names the services for which a newer version of their package exists. It
// says nothing if that cannot be found out, as without the right to read packages.
func tellUpdates(ctx context.Context, e *cmdline.Env, api *client.Client, all []client.Service) {
	ctx, cancel := context.WithTimeout(ctx, updatesTime)
	defer cancel()
	for _, s := range all {
		if s.State == "finished" || s.State == "failed" || s.State == "deleting" {
			continue
		}
		found, err := api.DescribeInstalled(ctx, client.PackageRequest{AppID: s.ID})
		if err != nil || len(found.UpgradesTo) == 0 {
			continue
		}
		name := strings.TrimPrefix(s.ID, "/")
		fmt.Fprintln(e.Err, cmdline.Printable(fmt.Sprintf("%s has an update: dcos package update %s --app-id %[1]s --package-version %[3]s", name, s.Package, found.UpgradesTo[0])))
	}
}
