// Package images has the commands for the images that a cluster keeps.
package images

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/problem"
)

// Command returns `dcos image`.
func Command(e *cmdline.Env) *cobra.Command {
	return cmdline.CommandGroup("image", "Keep images in the cluster, without a registry", "use", pushCommand(e), cmdline.WithAtFlag(listCommand(e)), removeCommand(e))
}

func parseName(text string) (dcos.ImageName, error) {
	name, _ := dcos.OwnImage(strings.TrimPrefix(text, "/"))
	if err := name.Check(); err != nil {
		return name, cmdline.Usagef("%s", problem.Words(err, dcos.ErrInvalid))
	}
	return name, nil
}

// shortDigest is the length of the digests in the list, which remove takes too.
const shortDigest = len("sha256:") + 12

func listCommand(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "list", Short: "List the images and what needs them", Args: cmdline.ExactArgs(0)}
	asJSON := cmdline.JSONFlag(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, _ []string) error {
		all, err := client.All(ctx, api.Images, client.Query{})
		if err != nil {
			return err
		}
		slices.SortStableFunc(all, func(a, b client.Image) int {
			return cmp.Or(cmp.Compare(a.Repository, b.Repository), cmp.Compare(b.PushedAt, a.PushedAt))
		})
		t := cmdline.NewTable("IMAGE", "TAGS", "DIGEST", "SIZE", "PUSHED", "STATUS", "NEEDED BY")
		for _, i := range all {
			status := "kept"
			if i.Incomplete {
				status = "incomplete"
			} else if i.KeptUntil != "" {
				status = "kept until " + cmdline.ToTheMinute(i.KeptUntil)
			}
			t.Add(dcos.OwnRegistry+"/"+i.Repository, cmdline.Excerpt(strings.Join(i.Tags, ",")), fmt.Sprintf("%.*s", shortDigest, i.Digest), cmdline.Mebibytes(i.Bytes),
				cmdline.ToTheMinute(i.PushedAt), status, cmdline.Excerpt(strings.Join(i.Users, ",")))
		}
		return cmdline.PrintRows(e, *asJSON, all, t, "no images; `dcos image push` stores one")
	})
	return c
}

func removeCommand(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "remove NAME", Short: "Remove a tag, or an image by its digest", Args: cmdline.ExactArgs(1),
		Long: "Remove a tag. An image without tags stays for a day, and for as long as a definition or a kept version needs it.\n" +
			"An image that is named by its digest is removed at once, with all its tags.",
		Example: "  dcos image remove shop/web:1.2\n  dcos image remove shop/web@sha256:3b18e512dba7",
	}
	dry, force := cmdline.DryRunFlag(c), c.Flags().Bool("force", false, "remove it even if a definition or a kept version needs it")
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		all, err := client.All(ctx, api.Images, client.Query{})
		if err != nil {
			return err
		}
		name, _ := parseName(args[0]) // the master checks it
		all = slices.DeleteFunc(all, func(i client.Image) bool {
			return i.Repository != name.Repository || !strings.HasPrefix(i.Digest, name.Digest) || name.Digest == "" && !slices.Contains(i.Tags, name.Tag)
		})
		if len(all) == 1 && len(name.Digest) >= shortDigest {
			name.Digest = all[0].Digest
		}
		remove := func(api *client.Client) error { return api.RemoveImage(ctx, name.String(), *force) }
		if *dry {
			return cmdline.DryRun(e, api, remove)
		} else if err := remove(api); err != nil {
			return err
		}
		if fmt.Fprintln(e.Out, "Removed", name); name.Digest == "" && len(all) == 1 {
			fmt.Fprintln(e.Out, "For at least a day, the image is still there as", dcos.ImageName{Repository: name.Repository, Digest: all[0].Digest})
		}
		return nil
	})
	return c
}
