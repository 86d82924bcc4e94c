package cluster

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/cli/data"
	"github.com/dcos-go/dcos/pkg/cli/workloads"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/input"
)

// NodeCommand returns `dcos node`.
func NodeCommand(e *cmdline.Env) *cobra.Command {
	list := &cobra.Command{Use: "list", Short: "List masters and agents", Args: cmdline.NoArgs}
	asJSON := cmdline.JSONFlag(list)
	ids := list.Flags().Bool("mesos-id", false, "print only the ids of agents")
	list.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, _ []string) error {
		nodes, err := client.All(ctx, api.Nodes, client.Query{})
		if err != nil {
			return err
		}
		if *asJSON {
			return cmdline.PrintRows(e, true, nodes, nil, "")
		}
		if *ids {
			for _, n := range nodes {
				fmt.Fprintln(e.Out, n.ID)
			}
			return nil
		}
		masters, err := client.All(ctx, api.Masters, client.Query{})
		if err != nil {
			return err
		}
		return NodeTable(masters, nodes).Write(e, "no nodes")
	})
	show := &cobra.Command{Use: "show NODE", Short: "Show a node as JSON", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, cmdline.NodeIDs)}
	show.RunE = withNode(e, func(ctx context.Context, api *client.Client, node string) error {
		n, err := api.Node(ctx, node)
		return cmdline.PrintAnswer(e, n, err)
	})
	all := append([]*cobra.Command{cmdline.WithAtFlag(list), cmdline.WithAtFlag(show), nodeLog(e), nodeImages(e), nodeDrain(e), nodeReboot(e), nodeDeactivate(e), nodeReactivate(e), nodeDecommission(e), nodeRemove(e)}, nodeDoctor(e)...)
	return cmdline.CommandGroup("node", "Manage nodes", "see", all...)
}

// NodeTable has a row for each master and node.
func NodeTable(masters []client.MasterStatus, nodes []client.Node) *cmdline.Table {
	t := cmdline.NewTable("HOSTNAME", "IP", "ID", "TYPE", "STATUS", "TASKS", "CPUS", "MEM", "REGION", "ZONE", "WHY")
	for _, m := range masters {
		kind, status := "master (standby)", "ACTIVE"
		if m.Leader {
			kind = "master (leader)"
		}
		if !m.Alive {
			status = "NOT ANSWERING"
		}
		host, _, _ := net.SplitHostPort(m.API) // empty if the master has not said it yet
		t.Add(m.Name, host, m.ID, kind, status, "", "", "", "", "", m.Problem)
	}
	for _, n := range nodes {
		kind := "agent"
		if n.Spot {
			kind += " (pool " + n.Pool + ", spot)"
		} else if n.Pool != "" {
			kind += " (pool " + n.Pool + ")"
		}
		t.Add(n.Hostname, n.IP, n.ID, kind, strings.ToUpper(cmp.Or(n.Status, n.State)), strconv.Itoa(n.Tasks),
			cmdline.Fraction(n.Allocated.CPUs, n.Total.CPUs), cmdline.Fraction(n.Allocated.Mem, n.Total.Mem), n.Region, n.Zone, n.Why)
	}
	return t
}

// withNode is WithClient for a command about one node, which the user may name
// by id, host name or IP address.
func withNode(e *cmdline.Env, body func(ctx context.Context, api *client.Client, node string) error) func(*cobra.Command, []string) error {
	return cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		id, err := cmdline.FindNode(ctx, api, args[0])
		if err != nil {
			return err
		}
		return body(ctx, api, id)
	})
}

// drainOptions are the flags of `node drain` and `node decommission`.
type drainOptions struct {
	client.DrainRequest
	deadline time.Duration
	wait     *cmdline.WaitOptions
}

func drainFlags(c *cobra.Command) *drainOptions {
	d := &drainOptions{wait: cmdline.OptionalWaitFlags(c, 10*time.Minute, "wait until the node has no more tasks")}
	c.Flags().DurationVar(&d.deadline, "deadline", 0, "stop the remaining tasks after this time, regardless of upgrade strategies; 0 means never")
	c.Flags().StringVar(&d.Why, "why", "", "reason, shown wherever the node is shown")
	return d
}

func nodeDrain(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "drain NODE", Short: "Move a node's tasks to other nodes and place no new ones on it", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, cmdline.NodeIDs),
		Example: "  dcos node drain node-7 --deadline 10m --wait\n  dcos node drain node-7 --undo",
	}
	d := drainFlags(c)
	undo := c.Flags().Bool("undo", false, "end the drain, so that the node accepts tasks again")
	c.MarkFlagsMutuallyExclusive("undo", "wait")
	c.MarkFlagsMutuallyExclusive("undo", "deadline")
	c.RunE = withNode(e, func(ctx context.Context, api *client.Client, node string) error {
		if *undo {
			return api.ActivateNode(ctx, node)
		}
		return d.run(ctx, e, api, node)
	})
	return c
}

func nodeDeactivate(e *cmdline.Env) *cobra.Command {
	return nodeSwitch(e, "deactivate", "Place no new tasks on a node, but keep its current ones", (*client.Client).DeactivateNode)
}

func nodeReactivate(e *cmdline.Env) *cobra.Command {
	return nodeSwitch(e, "reactivate", "Let a deactivated or drained node accept tasks again", (*client.Client).ActivateNode)
}

// nodeSwitch returns a command that makes one change to a node.
func nodeSwitch(e *cmdline.Env, name, short string, change func(*client.Client, context.Context, string) error) *cobra.Command {
	c := &cobra.Command{Use: name + " NODE", Short: short, Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, cmdline.NodeIDs), Example: "  dcos node " + name + " node-7"}
	dry := cmdline.DryRunFlag(c)
	c.RunE = withNode(e, func(ctx context.Context, api *client.Client, node string) error {
		return cmdline.Write(e, api, *dry, "", func(api *client.Client) error { return change(api, ctx, node) })
	})
	return c
}

func nodeDecommission(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "decommission NODE", Short: "Move a node's tasks to other nodes, then remove it from the cluster", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, cmdline.NodeIDs),
		Long:    "Move a node's tasks to other nodes, then remove it from the cluster for good. Its certificate is\nno longer accepted, so the machine needs a join token to come back.",
		Example: "  dcos node decommission node-7 --deadline 10m --wait",
	}
	d := drainFlags(c)
	d.Remove = true
	c.RunE = withNode(e, func(ctx context.Context, api *client.Client, node string) error {
		return d.run(ctx, e, api, node)
	})
	return c
}

func nodeRemove(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "remove NODE", Short: "Remove a lost node from the cluster", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, cmdline.NodeIDs),
		Long:    "Remove a lost node from the cluster for good. Its certificate is no longer accepted, so the machine\nneeds a join token to come back. For a node that still answers, use `dcos node decommission`.",
		Example: "  dcos node remove node-7",
	}
	gone := c.Flags().Bool("gone", false, "the machine is off and stays off: immediately replace tasks that wait for it (fenced tasks, unreachableStrategy)")
	c.RunE = withNode(e, func(ctx context.Context, api *client.Client, node string) error {
		return api.RemoveNode(ctx, node, *gone)
	})
	return c
}

// run starts the drain and, with --wait, waits until it has finished.
func (d *drainOptions) run(ctx context.Context, e *cmdline.Env, api *client.Client, id string) error {
	if err := input.CheckArgument(d.Why); err != nil {
		return cmdline.Usagef("--why: %w", err)
	}
	d.DeadlineSeconds = d.deadline.Seconds()
	if err := api.DrainNode(ctx, id, d.DrainRequest); err != nil {
		return err
	}
	if data.NoteStayingVolumes(ctx, e, api, id); !d.wait.Wait {
		return nil
	}
	f := d.wait.Follow(e, "the drain of node "+id,
		"`dcos why APP` shows what holds an app back, --deadline stops the remaining tasks, `dcos node drain "+id+" --undo` ends the drain")
	return f.Until(ctx, func(ctx context.Context) (bool, error) {
		n, err := api.Node(ctx, id)
		switch {
		case cmdline.IsNotFound(err) && d.Remove:
			return true, nil
		case cmdline.IsNotFound(err):
			return false, cmdline.NotFound("node "+id+" was removed while it was being drained", "dcos node list")
		case err != nil:
			return false, err
		case n.Drain == nil:
			return false, cmdline.NotFound("the drain of node "+id+" was undone", "dcos node list")
		case n.Tasks == 0 && !d.Remove:
			return true, nil
		}
		f.Say("%s: %s", n.Hostname, n.Why)
		return false, nil
	})
}

func nodeImages(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "images NODE", Short: "List the images on a node, and those being pulled", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, cmdline.NodeIDs),
		Long:    "List the images on a node, and those being pulled. When the node's disk fills up, images that no task\nuses are deleted, the longest unused first (image_gc_high, image_gc_low).",
		Example: "  dcos node images node-7",
	}
	asJSON := cmdline.JSONFlag(c)
	c.RunE = withNode(e, func(ctx context.Context, api *client.Client, node string) error {
		all, err := api.NodeImages(ctx, node)
		if err != nil || *asJSON {
			return cmdline.PrintAnswer(e, all, err)
		}
		return imageTable(all).Write(e, "no images")
	})
	return c
}

func imageTable(all client.NodeImages) *cmdline.Table {
	t := cmdline.NewTable("IMAGE", "DIGEST", "SIZE", "LAYERS", "USED", "STATE")
	for _, p := range all.Pulls {
		share := int64(100)
		if p.Total > 0 {
			share = min(100, p.Bytes*100/p.Total)
		}
		t.Add(p.Name, "", cmdline.Mebibytes(p.Total), strconv.Itoa(p.Layers), p.Since, fmt.Sprintf("pulling, %d %%", share))
	}
	for _, i := range all.Images {
		state := "unused"
		if i.InUse {
			state = "in use"
		}
		t.Add(strings.Join(i.Names, " "), shortDigest(i.Digest), cmdline.Mebibytes(i.Bytes), strconv.Itoa(i.Layers), i.LastUsed, state)
	}
	return t
}

// shortDigest returns enough of a digest to tell images apart.
func shortDigest(d string) string {
	if len(d) > len("sha256:")+12 {
		return d[:len("sha256:")+12]
	}
	return d
}

// nodeLog shows the log of an agent or of the leading master.
func nodeLog(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "log [NODE]", Short: "Show the log of a node's agent, or of the leading master", Args: cmdline.RangeArgs(0, 1), ValidArgsFunction: cmdline.Complete(e, cmdline.NodeIDs),
		Example: "  dcos node log node-7 --follow\n  dcos node log --leader --since 1h",
	}
	var l workloads.LogFlags
	l.Add(c)
	leader := c.Flags().Bool("leader", false, "show the log of the leading master")
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		if err := l.Check(c); err != nil {
			return err
		}
		if *leader == (len(args) > 0) {
			return cmdline.Usagef("give either a node or --leader")
		}
		node := ""
		if !*leader {
			var err error
			if node, err = cmdline.FindNode(ctx, api, args[0]); err != nil {
				return err
			}
		}
		return l.Print(e, api.NodeLog(ctx, node, l.Logs), nil)
	})
	return c
}
