package cmdline

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/profile"
	"github.com/dcos-go/dcos/pkg/client"
)

// completeTimeout is how long a press of the tab key may take.
const completeTimeout = 200 * time.Millisecond

// nameLister returns the names to complete an argument with.
type nameLister func(ctx context.Context, api *client.Client) ([]string, error)

// Complete completes the first argument with names from the cluster. It
// completes nothing if they do not arrive in time.
func Complete(e *Env, names nameLister) cobra.CompletionFunc {
	return completeWith(func(ctx context.Context) ([]string, error) {
		api, err := Connect(e)
		if err != nil {
			return nil, err
		}
		defer api.Close()
		return names(ctx, api)
	})
}

func completeWith(names func(context.Context) ([]string, error)) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, begun string) ([]string, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		ctx, cancel := context.WithTimeout(cmd.Context(), completeTimeout)
		defer cancel()
		all, err := names(ctx)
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
func ListNames[T any](ctx context.Context, page func(context.Context, client.Query) (client.List[T], error), name func(T) string) ([]string, error) {
	rows, err := page(ctx, client.Query{Limit: 1000, Stale: true})
	return namesOf(rows.Items, name), err
}

// namesOf returns the name of each row.
func namesOf[T any](rows []T, name func(T) string) (names []string) {
	for _, row := range rows {
		names = append(names, name(row))
	}
	return names
}

// AppNames completes the ids of apps, pods and services.
func AppNames(ctx context.Context, api *client.Client) ([]string, error) {
	return ListNames(ctx, api.Services, func(s client.Service) string { return s.ID })
}

// TaskNames completes the names of tasks.
func TaskNames(ctx context.Context, api *client.Client) ([]string, error) {
	return ListNames(ctx, api.Tasks, func(k client.Task) string { return k.ID })
}

// NodeIDs completes nodes.
func NodeIDs(ctx context.Context, api *client.Client) ([]string, error) {
	return ListNames(ctx, api.Nodes, func(n client.Node) string { return n.ID })
}

// DeploymentIDs completes the deployments that are under way.
func DeploymentIDs(ctx context.Context, api *client.Client) ([]string, error) {
	all, err := api.Deployments(ctx)
	return namesOf(all, func(d client.DeploymentInfo) string { return d.ID }), err
}

// PackageNames completes the packages of all repositories.
func PackageNames(ctx context.Context, api *client.Client) ([]string, error) {
	all, err := api.SearchPackages(ctx, "")
	return namesOf(all, func(p client.PackageSummary) string { return p.Name }), err
}

// CompleteClusters completes the clusters that the user has set up.
func CompleteClusters(e *Env) cobra.CompletionFunc {
	return completeWith(func(context.Context) ([]string, error) {
		profiles, err := ProfileDir(e)
		if err != nil {
			return nil, err
		}
		all, err := profiles.Clusters()
		return namesOf(all, func(c profile.Cluster) string { return c.Name }), err
	})
}

// VolumeIDs completes volumes.
func VolumeIDs(ctx context.Context, api *client.Client) ([]string, error) {
	return ListNames(ctx, api.Volumes, func(v client.Volume) string { return v.ID })
}

// GroupNames completes the groups that have apps.
func GroupNames(ctx context.Context, api *client.Client) ([]string, error) {
	ids, err := AppNames(ctx, api)
	var out []string
	for _, id := range ids {
		for end := strings.LastIndexByte(id, '/'); end > 0; end = strings.LastIndexByte(id[:end], '/') {
			out = append(out, id[:end])
		}
	}
	slices.Sort(out)
	return slices.Compact(out), err
}
