package data

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

func volumeMove(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "move ID", Short: "Move a volume and its instance to another node", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, cmdline.VolumeIDs),
		Long: "Move a volume to another node, with its instance and that instance's other volumes. The data is copied\n" +
			"while the instance runs, which stops only for the last changes. The old data is deleted once the copy\n" +
			"is verified. The volume gets a new id.",
		Example: "  dcos volume move 'db#data#4a1f0c62-6a4e-8c55-9f0e-2f6a1c9b7d10' --to node-7 --wait",
	}
	var target client.VolumeTarget
	c.Flags().StringVar(&target.To, "to", "", "id, host name or address of the node; by default the best other one")
	_ = c.RegisterFlagCompletionFunc("to", func(c *cobra.Command, _ []string, prefix string) ([]string, cobra.ShellCompDirective) {
		return cmdline.Complete(e, cmdline.NodeIDs)(c, nil, prefix)
	}) // the flag exists
	w := cmdline.OptionalWaitFlags(c, 0, "wait until the move has ended")
	cancel := c.Flags().Bool("cancel", false, "end the move, and leave the volume where it is")
	force := c.Flags().Bool("force", false, "with --cancel: delete the copy even if it may have the only or newest data")
	asJSON, dry := cmdline.JSONFlag(c), cmdline.DryRunFlag(c)
	for _, other := range []string{"to", "wait", "json"} {
		c.MarkFlagsMutuallyExclusive("cancel", other)
	}
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		if *force && !*cancel {
			return cmdline.Usagef("--force works only with --cancel")
		}
		var m client.VolumeMove
		write := func(api *client.Client) (err error) {
			if *cancel {
				return api.CancelVolumeMove(ctx, args[0], *force)
			}
			m, err = api.MoveVolume(ctx, args[0], target)
			return err
		}
		err := cmdline.Write(e, api, *dry, "", write)
		if err == nil && w.Wait {
			err = awaitVolumeMove(ctx, e, api, &m, w)
		}
		switch {
		case err != nil || *cancel:
			return err
		case *asJSON:
			return cmdline.PrintJSON(e, m)
		case m.EndedAt != "":
			fmt.Fprintln(e.Out, cmdline.Printable(fmt.Sprintf("Moved to %s as %s.", m.To, strings.Join(m.NewVolumes, ", "))))
		default:
			fmt.Fprintln(e.Out, cmdline.Printable(fmt.Sprintf("Moving from %s to %s; see `dcos volume moves`.", m.From, m.To)))
		}
		return nil
	})
	return c
}

// awaitVolumeMove updates m until it has ended. It is an error if the volume has not moved.
func awaitVolumeMove(ctx context.Context, e *cmdline.Env, api *client.Client, m *client.VolumeMove, w *cmdline.WaitOptions) error {
	f := w.Follow(e, "the move to "+m.To, "dcos volume moves")
	return f.Until(ctx, func(ctx context.Context) (bool, error) {
		all, err := client.All(ctx, api.VolumeMoves, client.Query{})
		if err != nil {
			return false, err
		}
		i := slices.IndexFunc(all, func(o client.VolumeMove) bool { return o.ID == m.ID })
		if i < 0 {
			return false, cmdline.NotFound("the move has ended and is no longer listed", "dcos volume list")
		}
		*m = all[i]
		words := strings.TrimSuffix(m.State+": "+m.Why, ": ")
		f.Say("%s to %s, %s", cmdline.Mebibytes(m.CopiedBytes), m.To, words)
		if m.EndedAt != "" && m.State != "moved" {
			return false, fmt.Errorf("the volume stays on %s; move %s", m.From, words)
		}
		return m.EndedAt != "", nil
	})
}

func volumeMoves(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "moves", Short: "List current and recent volume moves", Args: cmdline.NoArgs}
	asJSON := cmdline.JSONFlag(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, _ []string) error {
		all, err := client.All(ctx, api.VolumeMoves, client.Query{})
		if err != nil {
			return err
		}
		slices.SortStableFunc(all, func(a, b client.VolumeMove) int { return strings.Compare(a.StartedAt, b.StartedAt) })
		t := cmdline.NewTable("VOLUMES", "FROM", "TO", "STATE", "COPIED", "WHY")
		for _, m := range all {
			t.Add(strings.Join(m.Volumes, ","), m.From, m.To, m.State, cmdline.Mebibytes(m.CopiedBytes), m.Why)
		}
		return cmdline.PrintRows(e, *asJSON, all, t, "no volume moves")
	})
	return c
}

func volumeDisks(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "disks", Short: "List the disks that agents offer besides their data disks", Args: cmdline.NoArgs}
	return cmdline.ListCommand(e, c, (*client.Client).Disks, func(all []client.Disk) error {
		t := cmdline.NewTable("HOST", "PATH", "TYPE", "PROFILE", "SIZE", "FREE")
		for _, d := range all {
			size := fmt.Sprintf("%.0f MiB", d.SizeMiB)
			if d.SizeMiB == 0 {
				size = "not offered"
			}
			t.Add(d.Hostname, d.Path, d.Type, d.Profile, size, fmt.Sprintf("%.0f MiB", d.FreeMiB))
		}
		return t.Write(e, "no extra disks; agents offer those in their setting `disks`")
	})
}

// NoteStayingVolumes tells the user of the data that a drain does not take off a node.
func NoteStayingVolumes(ctx context.Context, e *cmdline.Env, api *client.Client, node string) {
	all, _ := client.All(ctx, api.Volumes, client.Query{}) // the user may lack the permission
	if slices.ContainsFunc(all, func(v client.Volume) bool {
		return v.Node == node && v.App != "" && v.State != "destroying" && v.MovingTo == "" && !dcos.AppID(v.App).IsBuilder()
	}) {
		fmt.Fprintln(e.Err, "The node has volumes (dcos volume list). Those of apps stay, and their instances wait, until you run `dcos volume move`.")
	}
}
