package cluster

import (
	"context"
	"fmt"
	"net"
	"slices"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/machine/fleet"
)

// UpgradeCommand returns `dcos upgrade`.
func UpgradeCommand(e *cmdline.Env) *cobra.Command {
	finish := &cobra.Command{
		Use: "finish", Short: "Finish an upgrade: enable the new version's features, after which there is no way back", Args: cmdline.NoArgs,
		Long: "Raise the cluster's feature level to that of the version which all masters run. Until then you can go back to\n" +
			"the previous version; afterwards it can no longer read the cluster's data.",
		Example: "  dcos master list\n  dcos upgrade finish",
	}
	asJSON := cmdline.JSONFlag(finish)
	dry := finish.Flags().Bool("dry-run", false, "only check whether the upgrade can be finished")
	finish.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, _ []string) error {
		out, err := api.FinishUpgrade(ctx, *dry)
		if err != nil || *asJSON {
			return cmdline.PrintAnswer(e, out, err)
		}
		text := fmt.Sprintf("feature level is %d, was %d", out.Level, out.Before)
		switch {
		case out.Level == out.Before:
			text = fmt.Sprintf("feature level is already %d", out.Level)
		case out.DryRun:
			text = fmt.Sprintf("feature level is %d, would be %d", out.Before, out.Level)
		}
		_, err = fmt.Fprintln(e.Out, text)
		return err
	})
	var f FleetFlags
	to := ""
	back := &cobra.Command{
		Use: "back", Short: "Return all machines to the version before the last upgrade", Args: cmdline.NoArgs,
		Long: "Return all machines to the version that they had before the last upgrade. This is possible until `dcos upgrade finish`.",
		RunE: func(cmd *cobra.Command, _ []string) error { return upgradeAll(cmd.Context(), e, &f, true) },
	}
	c := &cobra.Command{
		Use: "upgrade", Short: "Upgrade all machines of the cluster, or finish an upgrade", GroupID: "run", Args: cmdline.KnownCommand, SuggestionsMinimumDistance: 2,
		Long: "Upgrade dcos on all machines over SSH: masters one after the other, the leader last, then the agents.\n" +
			"Tasks keep running. It stops at the first machine that does not work afterwards; run it again to go on.\n\n" +
			"The machines are those of the cluster that you are connected to, or those in --hosts.",
		Example: "  dcos upgrade --to ./dcos-0.3\n  dcos upgrade finish",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if to == "" {
				return cmd.Help()
			}
			f.binary = to
			return upgradeAll(cmd.Context(), e, &f, false)
		},
	}
	c.Flags().StringVar(&to, "to", "", "the new dcos binary, for Linux")
	for _, cmd := range []*cobra.Command{c, back} {
		cmd.Flags().StringVar(&f.hosts, "hosts", "", "`FILE` that lists the machines, as dcos install init writes it")
		cmd.Flags().BoolVar(&f.trust, "accept-new", false, "trust machines whose keys ssh does not know yet")
		cmd.Flags().IntVar(&f.parallel, "parallel", 32, "how many agents to work on at a time, at most")
		cmd.Flags().BoolVar(&f.json, "json", false, "print the result as JSON")
	}
	c.AddCommand(finish, back)
	return c
}

// upgradeAll changes the version of all machines.
func upgradeAll(ctx context.Context, e *cmdline.Env, f *FleetFlags, back bool) error {
	targets, err := f.Machines(ctx, e)
	if err != nil {
		return err
	}
	var fl *fleet.Fleet
	var b *board
	if back { // each machine has its previous binary
		fl, b, err = f.openWith(ctx, e, targets, nil)
	} else {
		fl, b, err = f.open(ctx, e, targets)
	}
	if err != nil {
		return err
	}
	all, err := fl.Upgrade(ctx, targets, back)
	b.end()
	if err := f.report(e, all, err, "changed"); err != nil {
		return err
	}
	if !back {
		fmt.Fprintln(e.Err, "All machines run the new version. `dcos upgrade back` returns to the old one; `dcos upgrade finish` enables what is new, after which there is no way back.")
	}
	return nil
}

// Machines returns those in the file, or those of the cluster.
func (f *FleetFlags) Machines(ctx context.Context, e *cmdline.Env) ([]fleet.Target, error) {
	if f.hosts != "" {
		file, err := f.readHosts(e)
		if err != nil {
			return nil, err
		}
		return file.Targets()
	}
	api, err := cmdline.Connect(e)
	if err != nil {
		return nil, err
	}
	defer api.Close()
	return clusterMachines(ctx, e, api)
}

// clusterMachines returns the machines that a cluster consists of, without those of pools that
// cannot be reached over SSH.
func clusterMachines(ctx context.Context, e *cmdline.Env, api *client.Client) ([]fleet.Target, error) {
	s, err := api.Cluster(ctx)
	if err != nil {
		return nil, err
	}
	var list fleet.File
	for _, m := range s.Masters {
		host, _, err := net.SplitHostPort(m.Peer)
		if err != nil {
			return nil, fmt.Errorf("%w: address of master %s: %w", dcos.ErrUnknown, m.ID, err)
		}
		list.Masters = append(list.Masters, fleet.Machine{Address: host})
	}
	nodes, err := client.All(ctx, api.Nodes, client.Query{})
	if err != nil {
		return nil, err
	}
	if nodes, err = withoutRented(ctx, e, api, nodes); err != nil {
		return nil, err
	}
	for _, n := range nodes {
		if !slices.ContainsFunc(list.Agents, func(m fleet.Machine) bool { return m.Address == n.IP }) {
			list.Agents = append(list.Agents, fleet.Machine{Address: n.IP})
		}
	}
	all, err := list.Targets()
	for i := range all {
		all[i].Cluster = s.ID
	}
	return all, err
}

// withoutRented leaves out the machines that have installed themselves, since the operator has no
// login there, and installed ones that are switched off. It tells the user what becomes of them.
func withoutRented(ctx context.Context, e *cmdline.Env, api *client.Client, nodes []client.Node) ([]client.Node, error) {
	if !slices.ContainsFunc(nodes, func(n client.Node) bool { return n.Pool != "" }) {
		return nodes, nil
	}
	pools, err := client.All(ctx, api.Pools, client.Query{})
	if err != nil {
		return nil, err
	}
	for _, p := range pools {
		before := len(nodes)
		nodes = slices.DeleteFunc(nodes, func(n client.Node) bool {
			on := func(m client.PoolMachine) bool { return m.Node == n.ID && m.State == "running" }
			return n.Pool == p.Name && (!p.Installed || !slices.ContainsFunc(p.Machines, on))
		})
		next := "New ones get the masters' version; `dcos pool return MACHINE` replaces an old one."
		if p.Installed {
			next = "They are switched off; raise the pool's min to include them."
		}
		if left := before - len(nodes); left > 0 {
			fmt.Fprintln(e.Err, cmdline.OneLine(fmt.Sprintf("Left out: %s of pool %s. %s", english.Count(left, "machine"), p.Name, next)))
		}
	}
	return nodes, nil
}
