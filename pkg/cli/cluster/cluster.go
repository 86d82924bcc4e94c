package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/cli/profile"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// ClusterCommand returns `dcos cluster`.
func ClusterCommand(e *cmdline.Env) *cobra.Command {
	return cmdline.CommandGroup("cluster", "Manage the clusters that this command line knows", "run",
		cmdline.WithAtFlag(clusterStatus(e)), clusterList(e), clusterSetup(e), clusterAttach(e), clusterRename(e), clusterRemove(e))
}

// ClusterRow is a cluster in the output of `cluster list --json`.
type ClusterRow struct {
	Attached bool   `json:"attached"`
	ID       string `json:"cluster_id"`
	Name     string `json:"name"`
	Status   string `json:"status"`
	URL      string `json:"url"`
	Version  string `json:"version"`
}

// statusTimeout is how long `cluster list` waits for a cluster to answer.
const statusTimeout = 3 * time.Second

func clusterList(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "list", Short: "List the clusters that this command line knows; * marks the attached one", Args: cmdline.NoArgs}
	asJSON := cmdline.JSONFlag(c)
	attached := c.Flags().Bool("attached", false, "show only the attached cluster")
	names := c.Flags().Bool("names", false, "print only names")
	c.RunE = func(cmd *cobra.Command, _ []string) error {
		profiles, err := cmdline.ProfileDir(e)
		if err != nil {
			return err
		}
		all, err := profiles.Clusters()
		if err != nil {
			return err
		}
		if *names {
			for _, cluster := range all {
				fmt.Fprintln(e.Out, cluster.Name)
			}
			return nil
		}
		rows := checkClusters(cmd.Context(), all)
		t := cmdline.NewTable(" ", "NAME", "ID", "STATUS", "VERSION", "URL")
		kept := rows[:0]
		for _, r := range rows {
			if *attached && !r.Attached {
				continue
			}
			mark := " "
			if r.Attached {
				mark = "*"
			}
			kept = append(kept, r)
			t.Add(mark, r.Name, r.ID, r.Status, r.Version, r.URL)
		}
		return cmdline.PrintRows(e, *asJSON, kept, t, "no clusters; start one with `dcos dev`, or connect to one with `dcos cluster setup URL`")
	}
	return c
}

// checkClusters asks all clusters for their version in parallel.
func checkClusters(ctx context.Context, all []profile.Cluster) []ClusterRow {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	rows := make([]ClusterRow, len(all))
	var group sync.WaitGroup
	for i, cluster := range all {
		rows[i] = ClusterRow{Attached: cluster.Attached, ID: cluster.ID, Name: cluster.Name, Status: "UNAVAILABLE", URL: cluster.URL}
		group.Go(func() { // ends with ctx at the latest
			api, err := cmdline.Dial(cluster)
			if err != nil {
				rows[i].Status = "UNCONFIGURED"
				return
			}
			defer api.Close()
			if r, err := api.Release(ctx); err == nil {
				rows[i].Status, rows[i].Version = "AVAILABLE", cmp.Or(r.Bootstrap, r.Version)
			}
		})
	}
	group.Wait()
	return rows
}

// findCluster returns the cluster that want names, and the directory where it
// is stored.
func findCluster(e *cmdline.Env, want string) (profile.Dir, profile.Cluster, error) {
	profiles, err := cmdline.ProfileDir(e)
	if err != nil {
		return profiles, profile.Cluster{}, err
	}
	all, err := profiles.Clusters()
	if err != nil {
		return profiles, profile.Cluster{}, err
	}
	cluster, err := profile.Find(all, want)
	return profiles, cluster, err
}

func clusterAttach(e *cmdline.Env) *cobra.Command {
	return &cobra.Command{
		Use: "attach NAME", Short: "Attach a cluster, so that further commands use it", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.CompleteClusters(e),
		RunE: func(_ *cobra.Command, args []string) error {
			profiles, cluster, err := findCluster(e, args[0])
			if err != nil {
				return err
			}
			if err := profiles.Attach(cluster.ID); err != nil {
				return err
			}
			fmt.Fprintf(e.Err, "%s (%s) is attached\n", cluster.Name, cluster.URL)
			return nil
		},
	}
}

func clusterRename(e *cmdline.Env) *cobra.Command {
	return &cobra.Command{
		Use: "rename NAME NEW", Short: "Change the name that this command line uses for a cluster", Args: cmdline.ExactArgs(2), ValidArgsFunction: cmdline.CompleteClusters(e),
		RunE: func(_ *cobra.Command, args []string) error {
			profiles, cluster, err := findCluster(e, args[0])
			if err != nil {
				return err
			}
			if all, err := profiles.Clusters(); err != nil {
				return err
			} else if other, err := profile.Find(all, args[1]); err == nil && other.ID != cluster.ID {
				return cmdline.Conflict("another cluster is already called " + args[1])
			}
			cluster.Name = args[1]
			return profiles.Write(cluster)
		},
	}
}

func clusterRemove(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "remove NAME", Short: "Forget a cluster; the cluster itself keeps running", Args: cmdline.RangeArgs(0, 1), ValidArgsFunction: cmdline.CompleteClusters(e)}
	all := c.Flags().Bool("all", false, "forget all clusters")
	gone := c.Flags().Bool("unavailable", false, "forget the clusters that do not answer")
	c.RunE = func(cmd *cobra.Command, args []string) error {
		if (len(args) == 1) == (*all || *gone) {
			return cmdline.Usagef("give a cluster, --all or --unavailable")
		}
		if len(args) == 1 {
			profiles, cluster, err := findCluster(e, args[0])
			if err != nil {
				return err
			}
			return profiles.Remove(cluster.ID)
		}
		profiles, err := cmdline.ProfileDir(e)
		if err != nil {
			return err
		}
		listed, err := profiles.Clusters()
		if err != nil {
			return err
		}
		for _, r := range checkClusters(cmd.Context(), listed) {
			if *gone && r.Status == "AVAILABLE" {
				continue
			}
			if err := profiles.Remove(r.ID); err != nil {
				return err
			}
			fmt.Fprintf(e.Err, "Removed %s (%s)\n", r.Name, r.URL)
		}
		return nil
	}
	return c
}

func clusterStatus(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "status", Short: "Show the state of the cluster", Args: cmdline.NoArgs}
	asJSON := cmdline.JSONFlag(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, _ []string) error {
		s, stale, err := StatusOf(ctx, api)
		if err != nil {
			return err
		}
		cmdline.RememberMasters(e, s)
		if *asJSON {
			return cmdline.PrintJSON(e, s)
		}
		printStatus(e, api.URL(), stale, s)
		return nil
	})
	return c
}

// StatusOf returns the cluster's status. If no leader can confirm it, it
// returns the last status known to the master that answers, and stale explains
// why.
func StatusOf(ctx context.Context, api *client.Client) (s client.ClusterStatus, stale string, err error) {
	s, err = api.Cluster(ctx)
	if errors.Is(err, dcos.ErrUnavailable) {
		if own, unanswered := api.StaleCluster(ctx); unanswered == nil {
			return own, "as of " + own.AsOf + ", the last state this master knows: " + cmdline.Explain(err).What, nil
		}
	}
	return s, "", err
}

func printStatus(e *cmdline.Env, url, stale string, s client.ClusterStatus) {
	line := func(name, format string, args ...any) {
		fmt.Fprintf(e.Out, "%-10s%s\n", name, cmdline.Printable(fmt.Sprintf(format, args...)))
	}
	if stale != "" {
		line("Stale", "%s", stale)
	}
	line("Cluster", "%s (%s)", s.Name, s.ID)
	line("Address", "%s", url)
	line("Version", "%s, feature level %d", s.Version, s.Level)
	well := 0
	for _, m := range s.Masters {
		if m.Problem == "" {
			well++
		}
	}
	leader := s.Leader
	if leader == "" {
		leader = "none"
	}
	line("Masters", "%d of %d healthy, leader %s", well, len(s.Masters), leader)
	line("Nodes", "%s", cmdline.Counts(s.NodeStatus, s.Nodes))
	line("Apps", "%d", s.Apps)
	line("Tasks", "%s", cmdline.Counts(s.TaskStatus, s.Tasks))
	line("CPUs", "%s", cmdline.Fraction(s.Allocated.CPUs, s.Total.CPUs))
	line("Memory", "%s MiB", cmdline.Fraction(s.Allocated.Mem, s.Total.Mem))
	line("Disk", "%s MiB", cmdline.Fraction(s.Allocated.Disk, s.Total.Disk))
	if len(s.Problems) == 0 {
		line("Health", "ok")
	}
	for _, p := range s.Problems {
		line("Problem", "%s", p)
	}
}
