package cmdline

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/client"
)

// completeTimeout is how long a press of the tab key may take.
const completeTimeout = 200 * time.Millisecond

// nameLister returns the names to complete an argument with.
type nameLister func(ctx context.Context, e *Env) ([]string, error)

// Complete completes the first argument with names from the cluster. It
// completes nothing if they do not arrive in time.
func Complete(e *Env, names nameLister) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, begun string) ([]string, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		ctx, cancel := context.WithTimeout(cmd.Context(), completeTimeout)
		defer cancel()
		all, err := names(ctx, e)
		if err != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		var out []string
		for _, name := range all {
			if strings.HasPrefix(name, begun) {
				out = append(out, Printable(name))
			}
		}
		return out, cobra.ShellCompDirectiveNoFileComp
	}
}

// ListNames returns the names of a list's rows.
func ListNames[T any](ctx context.Context, e *Env, page func(*client.Client) func(context.Context, client.Query) (client.List[T], error), name func(T) string) ([]string, error) {
	api, err := Connect(e)
	if err != nil {
		return nil, err
	}
	defer api.Close()
	rows, err := page(api)(ctx, client.Query{Limit: 1000, Stale: true})
	if err != nil {
		return nil, err
	}
	var out []string
	for _, row := range rows.Items {
		out = append(out, name(row))
	}
	return out, nil
}

// AppNames completes the ids of apps, pods and services.
func AppNames(ctx context.Context, e *Env) ([]string, error) {
	return ListNames(ctx, e, func(c *client.Client) func(context.Context, client.Query) (client.List[client.Service], error) {
		return c.Services
	}, func(s client.Service) string { return s.ID })
}

// TaskNames completes the names of tasks.
func TaskNames(ctx context.Context, e *Env) ([]string, error) {
	return ListNames(ctx, e, func(c *client.Client) func(context.Context, client.Query) (client.List[client.Task], error) {
		return c.Tasks
	}, func(k client.Task) string { return k.ID })
}

// NodeIDs completes nodes.
func NodeIDs(ctx context.Context, e *Env) ([]string, error) {
	return ListNames(ctx, e, func(c *client.Client) func(context.Context, client.Query) (client.List[client.Node], error) {
		return c.Nodes
	}, func(n client.Node) string { return n.ID })
}

// DeploymentIDs completes the deployments that are under way.
func DeploymentIDs(ctx context.Context, e *Env) ([]string, error) {
	api, err := Connect(e)
	if err != nil {
		return nil, err
	}
	defer api.Close()
	all, err := api.Deployments(ctx)
	var out []string
	for _, d := range all {
		out = append(out, d.ID)
	}
	return out, err
}

// PackageNames completes the packages of all repositories.
func PackageNames(ctx context.Context, e *Env) ([]string, error) {
	api, err := Connect(e)
	if err != nil {
		return nil, err
	}
	defer api.Close()
	all, err := api.SearchPackages(ctx, "")
	var out []string
	for _, p := range all {
		out = append(out, p.Name)
	}
	return out, err
}

// ClusterNames completes the clusters that the user has set up.
func ClusterNames(_ context.Context, e *Env) ([]string, error) {
	profiles, err := ProfileDir(e)
	if err != nil {
		return nil, err
	}
	all, err := profiles.Clusters()
	var out []string
	for _, cluster := range all {
		out = append(out, cluster.Name)
	}
	return out, err
}

// VolumeIDs completes volumes.
func VolumeIDs(ctx context.Context, e *Env) ([]string, error) {
	return ListNames(ctx, e, func(c *client.Client) func(context.Context, client.Query) (client.List[client.Volume], error) {
		return c.Volumes
	}, func(v client.Volume) string { return v.ID })
}

// GroupNames completes the groups that have apps.
func GroupNames(ctx context.Context, e *Env) ([]string, error) {
	ids, err := AppNames(ctx, e)
	var out []string
	for _, id := range ids {
		for end := strings.LastIndexByte(id, '/'); end > 0; end = strings.LastIndexByte(id[:end], '/') {
			out = append(out, id[:end])
		}
	}
	slices.Sort(out)
	return slices.Compact(out), err
}
