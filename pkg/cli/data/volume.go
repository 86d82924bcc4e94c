package data

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
)

// VolumeCommand returns `dcos volume`.
func VolumeCommand(e *cmdline.Env) *cobra.Command {
	list := &cobra.Command{
		Use: "list", Short: "List persistent volumes, where they are and which tasks use them", Args: cmdline.NoArgs,
		Long: "List persistent volumes, where they are and which tasks use them. The volumes of a removed app are kept\nuntil you destroy them. A new app or pod with the same id gets them back. For network volumes, see `dcos volume network`.",
	}
	cmdline.ListCommand(e, list, (*client.Client).Volumes, func(all []client.Volume) error {
		t := cmdline.NewTable("ID", "APP", "SIZE", "HOST", "STATE", "TASK")
		for _, v := range all {
			owner := v.App
			if v.Role != "" {
				owner = "role " + v.Role
			}
			if v.MovingTo != "" {
				v.State += ", moving to " + v.MovingTo
			}
			if v.Disk != "" {
				v.Hostname += ":" + v.Disk
			}
			t.Add(v.ID, owner, fmt.Sprintf("%s MiB", strconv.FormatFloat(v.SizeMiB, 'f', -1, 64)), v.Hostname, v.State, v.Task)
		}
		return t.Write(e, "no persistent volumes")
	})
	destroy := &cobra.Command{
		Use: "destroy ID", Short: "Delete an unused volume and all its data", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, cmdline.VolumeIDs),
		Long:    "Delete a volume that no task uses, and all its data. The other volumes of the same instance are deleted\ntoo. This cannot be undone. --dry-run says what would be lost. The volume\ndisappears from the list when its node has deleted it.",
		Example: "  dcos volume destroy 'db#data#4a1f0c62-6a4e-8c55-9f0e-2f6a1c9b7d10'",
	}
	gone := destroy.Flags().Bool("gone", false, "the volume's node is lost and stays off: remove the volume from the list immediately")
	dry := cmdline.DryRunFlag(destroy)
	destroy.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		write := func(c *client.Client) error { return c.DestroyVolume(ctx, args[0], *gone) }
		if *dry {
			return cmdline.DryRun(e, api, write)
		}
		if e.TTY { // it does not ask: scripts run at terminals too, and they name the volume by its id
			out, err := api.Try(write)
			if err != nil {
				return err
			}
			fmt.Fprintf(e.Err, "This will %s.\n", cmdline.Printable(strings.Join(out.Would, ", and ")))
		}
		return write(api)
	})
	return cmdline.CommandGroup("volume", "Manage persistent volumes", "use", cmdline.WithAtFlag(list), volumeMove(e), volumeMoves(e), volumeDisks(e), networkVolumes(e), destroy)
}

func networkVolumes(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "network", Short: "List network volumes, and where they are mounted", Args: cmdline.NoArgs,
		Long: "List the network volumes of apps and pods, and where they are mounted. A volume leaves the list with its app,\nbut keeps its data: dcos never deletes that.",
	}
	return cmdline.ListCommand(e, c, (*client.Client).NetworkVolumes, func(all []client.NetworkVolume) error {
		t := cmdline.NewTable("ID", "APP", "WRITERS", "STATE", "HOSTS", "NOTE")
		for _, v := range all {
			writers := "one"
			if v.Shared {
				writers = "many"
			}
			t.Add(v.ID, v.App, writers, v.State, strings.Join(v.Hostnames, ","), v.Why)
		}
		return t.Write(e, "no network volumes")
	})
}
