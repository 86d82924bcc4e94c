package workloads

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
)

func deploymentPromote(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "promote APP|ID", Short: "Let the version that runs as a canary replace the old one", Args: cmdline.ExactArgs(1),
		Example: "  dcos marathon deployment promote /shop/web", ValidArgsFunction: cmdline.Complete(e, cmdline.DeploymentIDs),
	}
	w, dry := cmdline.WaitFlags(c, false), cmdline.DryRunFlag(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		d, err := findDeployment(ctx, api, args[0])
		if err != nil {
			return err
		}
		if err := cmdline.Write(e, api, *dry, "Promoted deployment "+d.ID, func(c *client.Client) error { return c.PromoteDeployment(ctx, d.ID) }); err != nil {
			return err
		}
		w.Deployment = d.ID
		return w.Settled(ctx, e, api, affected(d)[0])
	})
	return c
}

// findDeployment returns the deployment with an id, or that of an app, a pod or a group.
func findDeployment(ctx context.Context, api *client.Client, name string) (client.DeploymentInfo, error) {
	all, err := api.Deployments(ctx)
	if err != nil {
		return client.DeploymentInfo{}, err
	}
	slices.SortStableFunc(all, func(a, b client.DeploymentInfo) int { return strings.Compare(a.Group, b.Group) }) // an app's own comes first
	for _, d := range all {
		if d.ID == name || concerns(d, name) {
			return d, nil
		}
	}
	if s, err := api.Service(ctx, name); err == nil && s.Return != nil {
		return client.DeploymentInfo{}, cmdline.NotFound(s.ID+" has no deployment in progress: "+s.Return.Text, "dcos why "+s.ID)
	}
	return client.DeploymentInfo{}, cmdline.NotFound(name+" is neither a deployment in progress nor an app with one", "dcos marathon deployment list")
}
