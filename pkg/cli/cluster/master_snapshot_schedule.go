package cluster

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/cli/data"
	"github.com/dcos-go/dcos/pkg/client"
)

func snapshotSchedule(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "schedule", Short: "Have the masters save snapshots on a schedule", Args: cmdline.NoArgs,
		Long: "Have the masters save snapshots on a schedule. Settings that you leave out keep their values. A new target gets its\n" +
			"first snapshot at once. A restore also needs a copy of DATA_DIR/master/secrets.pem, which is never saved there.",
		Example: "  dcos master snapshot schedule --to s3://backups/dcos --secret /backup-key\n  dcos master snapshot schedule --keep 100",
	}
	var to client.SnapshotSettings
	data.StoreFlags(e, c, &to.Target)
	f, dry, asJSON, w := c.Flags(), cmdline.DryRunFlag(c), cmdline.JSONFlag(c), cmdline.NoWaitFlags(c, data.BackupTimeout)
	f.StringVar(&to.Target.URL, "to", "", "the `target`: s3://BUCKET/FOLDER, or a directory in the masters' snapshot_paths")
	f.StringVar(&to.Target.Secret, "secret", "", "the `path` of the secret with the access key for S3")
	f.StringVar(&to.Schedule, "schedule", "", "a cron expression in UTC (initially \"0 * * * *\")")
	f.IntVar(&to.Keep, "keep", 0, "how many snapshots to keep (initially 48)")
	f.BoolVar(&to.Now, "now", false, "also make a snapshot now")
	off := f.Bool("off", false, "make no further snapshots, and leave those that exist")
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, _ []string) error {
		write := func(api *client.Client) error {
			if *off {
				return api.StopSnapshots(ctx)
			}
			return api.ScheduleSnapshots(ctx, to)
		}
		switch {
		case f.Changed("keep") && to.Keep < 1:
			return cmdline.Usagef("--keep: at least one snapshot is kept")
		case *off == (to != client.SnapshotSettings{}):
			return cmdline.Usagef("give either settings, --now or --off; `dcos master snapshot list` shows the schedule")
		case *dry:
			return cmdline.DryRun(e, api, write)
		}
		err := write(api)
		if err == nil {
			err = data.AwaitBackup(ctx, e, w, "the snapshot", "dcos master snapshot list", func(ctx context.Context) (string, error) { return snapshotProgress(ctx, api) })
		}
		if err != nil {
			return err
		}
		return printSnapshots(ctx, e, api, *asJSON)
	})
	return c
}

func snapshotProgress(ctx context.Context, api *client.Client) (string, error) {
	switch s, err := api.SnapshotSchedule(ctx); s.State {
	case "due":
		return "Saving a snapshot", nil
	case "failing":
		return "", cmdline.Explanation{What: s.Problem, Next: "fix the cause, then: dcos master snapshot schedule --now", Err: errors.New("failed")}
	default:
		return "", err
	}
}

func snapshotList(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "list", Short: "List the scheduled snapshots, the newest first", Args: cmdline.NoArgs}
	asJSON := cmdline.JSONFlag(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, _ []string) error {
		return printSnapshots(ctx, e, api, *asJSON)
	})
	return c
}

func printSnapshots(ctx context.Context, e *cmdline.Env, api *client.Client, asJSON bool) error {
	s, err := api.SnapshotSchedule(ctx)
	switch {
	case err != nil:
		return err
	case asJSON:
		return cmdline.PrintJSON(e, s)
	case s.State == "off":
		fmt.Fprintln(e.Err, "No snapshots are scheduled: see `dcos master snapshot schedule --help`.")
		return nil
	}
	for _, name := range s.Files {
		fmt.Fprintln(e.Out, cmdline.Printable(s.Folder+"/"+name))
	}
	fmt.Fprintln(e.Err, cmdline.Printable(fmt.Sprintf("Schedule %s, keeps %d: %s%s", s.Schedule, s.Keep, s.State, cmdline.InParentheses(s.Problem))))
	fmt.Fprintln(e.Err, "A restore also needs your own copy of a master's secrets.pem.")
	return nil
}
