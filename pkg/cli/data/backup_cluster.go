package data

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/english"
)

func backupCluster(e *cmdline.Env) *cobra.Command {
	now := &cobra.Command{Use: "now", Short: "Back up everything now", Args: cmdline.NoArgs}
	stop := &cobra.Command{Use: "stop", Short: "Make no further backups of the cluster, and keep those that exist", Args: cmdline.NoArgs}
	return cmdline.CommandGroup("cluster", "Back up the whole cluster; `dcos install --restore` brings it back", "",
		clusterSet(e), clusterShow(e), recoveryShow(e),
		awaitsCluster(e, now, func(ctx context.Context, api *client.Client, dry bool) error {
			if dry {
				return cmdline.DryRun(e, api, func(api *client.Client) error { return api.StartClusterBackup(ctx) })
			}
			return api.StartClusterBackup(ctx)
		}),
		cmdline.WriteCommand(e, stop, func(ctx context.Context, api *client.Client, _ []string) (string, error) {
			return "", api.StopClusterBackups(ctx)
		}))
}

func clusterSet(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "set", Short: "Back up definitions, secrets, keys, volumes and services on a schedule", Args: cmdline.NoArgs,
		Long: "Back up definitions, secrets, keys, volumes and services on a schedule, including those that are added later. The first\n" +
			"run shows the recovery key, without which nothing can be restored. Settings that you leave out keep their values.",
		Example: "  dcos backup cluster set --to s3://backups/shop --region eu-central-1 --secret /backup-key\n  dcos backup cluster set --keep-weekly 8 --except /cache",
	}
	var to client.ClusterBackupSettings
	targetFlags(e, c, &to.Target, &to.Schedule, &to.Keep)
	ruleFlags(c, &to.Rules)
	c.Flags().StringSliceVar(&to.Except, "except", nil, "the `ids` of apps, services and groups whose data needs no backup, or images.dcos for the cluster's images")
	c.Flags().StringSliceVar(&to.Include, "include", nil, "the `ids` to take off that list")
	file := saveKeyFlag(c)
	return awaitsCluster(e, c, func(ctx context.Context, api *client.Client, dry bool) error {
		write := func(api *client.Client, key string) error {
			to.RecoveryKey = key
			return api.SetClusterBackups(ctx, to)
		}
		switch now, err := api.ClusterBackups(ctx); {
		case err != nil:
			return err
		case c.Flags().Changed("keep") && to.Keep < 1:
			return cmdline.Usagef("--keep: at least one backup is kept")
		case now.KeyID == "":
			return withNewKey(e, api, *file, dry, write)
		case *file != "":
			if err := checkKey(e, *file, now); err != nil {
				return cmdline.Usagef("--save-key: the cluster has a recovery key already, which is not in %s: leave the flag out, or run `dcos backup key new`", *file)
			}
		}
		if err := announce(e, api, dry, func(api *client.Client) error { return write(api, "") }); err != nil || dry {
			return err
		}
		return write(api, "")
	})
}

// announce checks a write, and says what it will do.
func announce(e *cmdline.Env, api *client.Client, dry bool, write func(*client.Client) error) error {
	if dry {
		return cmdline.DryRun(e, api, write)
	}
	plan, err := api.Try(write)
	if err == nil {
		fmt.Fprintln(e.Err, "The masters will:")
	}
	for _, line := range plan.Would {
		fmt.Fprintln(e.Err, "  "+cmdline.Printable(line))
	}
	return err
}

// awaitsCluster makes c a command that waits for the backups which its write makes due.
func awaitsCluster(e *cmdline.Env, c *cobra.Command, write func(_ context.Context, _ *client.Client, dry bool) error) *cobra.Command {
	dry, asJSON, w := cmdline.DryRunFlag(c), cmdline.JSONFlag(c), cmdline.NoWaitFlags(c, BackupTimeout)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, _ []string) error {
		if err := write(ctx, api, *dry); err != nil || *dry {
			return err
		}
		err := AwaitBackup(ctx, e, w, "the backup of the cluster", "dcos backup cluster show", func(ctx context.Context) (string, error) {
			switch b, err := api.ClusterBackups(ctx); {
			case len(b.Pending) > 0:
				return english.Sentence(b.Pending[0]), nil
			case len(b.Problems) > 0:
				return "", cmdline.Explanation{What: strings.Join(b.Problems, "; "), Next: "fix the cause, then: dcos backup cluster now", Err: errors.New("failed")}
			default:
				return "", err
			}
		})
		if err != nil {
			return err
		}
		return printCluster(ctx, e, api, *asJSON)
	})
	return c
}

func clusterShow(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "show", Short: "Show what a restore would bring back, how old it is, and what it would lack", Args: cmdline.NoArgs}
	asJSON := cmdline.JSONFlag(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, _ []string) error {
		return printCluster(ctx, e, api, *asJSON)
	})
	return c
}

func printCluster(ctx context.Context, e *cmdline.Env, api *client.Client, asJSON bool) error {
	b, err := api.ClusterBackups(ctx)
	if err != nil || asJSON {
		return cmdline.PrintAnswer(e, b, err)
	}
	t := cmdline.NewTable("PART", "BACKUP", "AGE")
	for _, p := range b.Parts {
		t.Add(p.Of, cmp.Or(p.Backup, "none yet"), backupAge(p.At))
	}
	err = t.Write(e, "The cluster is not being backed up: see `dcos backup cluster set --help`.")
	notes := slices.Concat(b.Pending, b.Problems)
	if b.State != "off" {
		notes = append(notes, fmt.Sprintf("To %s with the recovery key %s: schedule %s, keeps %d%s", b.Target.URL, b.KeyID, b.Schedule, b.Keep, ruleWords(b.Rules)))
	}
	if len(b.Except) > 0 {
		notes = append(notes, "Except: "+strings.Join(b.Except, ", "))
	}
	for _, g := range b.Gaps {
		notes = append(notes, "warning: "+g.Of+" "+g.Why)
	}
	for _, note := range notes {
		fmt.Fprintln(e.Err, cmdline.Printable(note))
	}
	return err
}

func recoveryShow(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "restored", Short: "Show how far the restore of this cluster has come, and how old its data was", Args: cmdline.NoArgs}
	asJSON := cmdline.JSONFlag(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, _ []string) error {
		r, err := api.Recovery(ctx)
		if err != nil || *asJSON {
			return cmdline.PrintAnswer(e, r, err)
		}
		return PrintRecovery(e, r)
	})
	return c
}

// PrintRecovery prints the parts of a restored cluster with their ages, and what is left to do.
func PrintRecovery(e *cmdline.Env, r client.Recovery) error {
	t := cmdline.NewTable("PART", "BACKUP", "AGE", "STATE", "NOTE")
	for _, p := range r.Parts {
		note := map[string]string{"empty": "it has no backup, or its restore was cancelled", "deferred": "further instances get their data when it is scaled up"}[p.State]
		if p.LogsTo != "" {
			note = fmt.Sprintf("and all logs that were archived since, the last one %s ago", backupAge(p.LogsTo))
		} else if p.Logs {
			note = "and all logs that were archived since"
		}
		t.Add(p.Of, p.Backup, backupAge(p.At), p.State, cmp.Or(p.Problem, note))
	}
	err := t.Write(e, "This cluster was not restored from backups.")
	for _, note := range r.Notes {
		fmt.Fprintln(e.Err, cmdline.Printable(english.Sentence(note)))
	}
	return err
}
