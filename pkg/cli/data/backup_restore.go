package data

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/backup/crypt"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
)

func backupRestore(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "restore (ID | --from FOLDER) [NAME]", Short: "Restore a backup into a new service or app", Args: cmdline.RangeArgs(1, 2), ValidArgsFunction: cmdline.Complete(e, backedUpNames),
		Long: "Restore a backup, by default the newest, into a new service or app that is defined like the old one. Nothing\n" +
			"that exists is changed. For a backup of another cluster, give its folder, its name, and --package or --app.",
		Example: "  dcos backup restore /db --as /db2\n  dcos backup restore /db --as /db2 --at 2026-01-31T14:30:00Z\n" +
			"  dcos backup restore --from /mnt/nfs/backups/db-5e1f0c62a4 20260131T030000Z --as /db --app db.json",
	}
	var r client.RestoreRequest
	StoreFlags(e, c, &r.From)
	c.Flags().StringVar(&r.As, "as", "", "the `id` of the new service or app")
	c.Flags().StringVar(&r.At, "at", "", "the `time` to go back to, if the package keeps logs")
	c.Flags().StringVar(&r.From.URL, "from", "", "the `folder` of backups that this cluster does not list")
	c.Flags().StringVar(&r.From.Secret, "secret", "", "the `path` of the secret with the access key for S3")
	c.Flags().StringVar(&r.Package, "package", "", "the package of the service, with --from")
	c.Flags().StringVar(&r.PackageVersion, "package-version", "", "the version of the package")
	key := c.Flags().String("recovery-key", "", "the `file` with the recovery key, with --from")
	options := c.Flags().String("options", "", "a JSON `file` with options that differ from the old service's")
	app := c.Flags().String("app", "", "a JSON `file` with the definition of the app or pod")
	dry, asJSON, w := cmdline.DryRunFlag(c), cmdline.JSONFlag(c), cmdline.NoWaitFlags(c, BackupTimeout)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) (err error) {
		if r.From.URL == "" {
			r.Of, args = cmdline.AppName(args[0]), args[1:]
		}
		if r.Name = strings.Join(args, ""); r.As == "" || len(args) > 1 {
			return cmdline.Usagef("expected either an ID or --from, and the new id in --as")
		}
		if *options != "" {
			r.Options, err = cmdline.ReadDocument(e, []string{*options})
		}
		if *app != "" && err == nil {
			r.App, err = cmdline.ReadDocument(e, []string{*app})
		}
		if *key != "" && err == nil {
			var k crypt.RecoveryKey
			k, err = ReadRecoveryKey(e, *key)
			r.RecoveryKey = k.Text()
		}
		switch {
		case err != nil:
			return err
		case *dry:
			return cmdline.DryRun(e, api, func(api *client.Client) error { _, err := api.StartRestore(ctx, r); return err })
		}
		return restoreBackup(ctx, e, api, r, w, *asJSON)
	})
	return c
}

func restoreBackup(ctx context.Context, e *cmdline.Env, api *client.Client, r client.RestoreRequest, w *cmdline.WaitOptions, asJSON bool) error {
	begun, err := api.StartRestore(ctx, r)
	if err != nil {
		return err
	}
	id := begun.ID
	fmt.Fprintln(e.Err, cmdline.Printable(fmt.Sprintf("Restoring backup %s in %s as %s", begun.Name, begun.From, id)))
	err = AwaitBackup(ctx, e, w, "the restore of "+id, "dcos why "+id, func(ctx context.Context) (string, error) { return restoreProgress(ctx, api, id) })
	switch {
	case err != nil:
		return err
	case asJSON:
		return cmdline.PrintJSON(e, begun)
	case !w.NoWait:
		fmt.Fprintf(e.Out, "Restored %s. `dcos backup list %[1]s` says whether it is being backed up.\n", id)
	}
	return nil
}

// restoreProgress returns "" once a restore has succeeded.
func restoreProgress(ctx context.Context, api *client.Client, id string) (string, error) {
	found, err := client.All(ctx, api.Restores, client.Query{Filter: "id=" + id})
	if err != nil {
		return "", err
	}
	s, err := api.Service(ctx, id)
	switch {
	case len(found) == 0 && cmdline.IsNotFound(err):
		return "", cmdline.NotFound(id+" was removed meanwhile", "dcos events")
	case len(found) == 0:
		return "", err
	case found[0].Problem == "":
		return id + " is being restored" + cmdline.InParentheses(s.Why), nil
	}
	next := "fix the cause, and it goes on; or give up: dcos marathon pod remove " + id
	if s.Kind == cmdline.KindService {
		next = fmt.Sprintf("dcos package uninstall %s --app-id %s, then restore again", s.Package, id)
	}
	return "", cmdline.Explanation{What: "the restore of " + id + " fails", Why: found[0].Problem, Next: next, Err: errors.New("failed")}
}
