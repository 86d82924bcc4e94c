package data

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/backup"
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
		fmt.Fprintf(e.Out, "Restored %s. It has no backups of its own until you run `dcos backup set`.\n", id)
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

// checkedBackup is a row of `dcos backup check`.
type checkedBackup struct {
	Folder  string `json:"folder"`
	Name    string `json:"name"`
	Kind    string `json:"kind,omitempty"`
	Bytes   int64  `json:"bytes"`
	State   string `json:"state"` // good, complete (not read), partial or bad
	Problem string `json:"problem,omitempty"`
	Changed bool   `json:"changed,omitempty"` // files changed while they were copied
}

func backupCheck(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "check TARGET [NAME]", Short: "Find the backups in a target and verify them, without a cluster", Args: cmdline.RangeArgs(1, 2),
		Example: "  dcos backup check /mnt/nfs/backups\n  dcos backup check s3://backups/shop --region eu-central-1 --key-file key.env --quick",
	}
	var store client.BackupPlace
	StoreFlags(e, c, &store)
	key := c.Flags().String("key-file", "", "a `file` with the access key for S3")
	quick, asJSON := c.Flags().Bool("quick", false, "only list them, without reading their data"), cmdline.JSONFlag(c)
	c.RunE = func(c *cobra.Command, args []string) error {
		if strings.HasPrefix(args[0], "s3://") && *key == "" {
			return cmdline.Usagef("S3 needs --key-file")
		}
		place := backup.Place{URL: args[0], Endpoint: store.Endpoint, Region: store.Region, CA: store.CA, KeyFile: *key}
		found, err := backup.Find(c.Context(), place)
		found = slices.DeleteFunc(found, func(f backup.Found) bool { return len(args) > 1 && f.Name != args[1] })
		if err != nil || len(found) == 0 {
			return cmp.Or(err, cmdline.NotFound("no such backups are in "+args[0], "check the folder and the name"))
		}
		var rows []checkedBackup
		var series *backup.Series // it reads each log once
		var failure error
		t := cmdline.NewTable("FOLDER", "NAME", "KIND", "SIZE", "STATE")
		for _, f := range found {
			row := checkedBackup{Folder: f.URL, Name: f.Name, State: "partial"}
			if series == nil || place.URL != f.URL {
				place.URL = f.URL
				if series, err = backup.Open(place); err != nil {
					return err
				}
			}
			if f.Complete {
				if bad := row.check(c.Context(), series, *quick); bad != nil {
					row.State, row.Problem, failure = "bad", bad.Error(), bad
				}
			}
			rows = append(rows, row)
			t.Add(row.Folder, row.Name, row.Kind, backupSize(row.Bytes), row.State+cmdline.InParentheses(changedNote(row.Changed)))
		}
		return cmp.Or(cmdline.PrintRows(e, *asJSON, rows, t, ""), failure)
	}
	return c
}

func (b *checkedBackup) check(ctx context.Context, s *backup.Series, quick bool) error {
	r, err := s.Restore(ctx, b.Name)
	if err != nil {
		return err
	}
	if b.Kind, b.Bytes, b.Changed, b.State = r.Kind, r.Bytes(), r.Changed(), "complete"; quick {
		return nil
	}
	b.State = "good"
	if err := r.Verify(ctx); err != nil {
		return err
	}
	return r.CheckGaps(ctx)
}
