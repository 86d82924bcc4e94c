package data

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
)

func backupTry(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "try ID", Short: "Restore the newest backup as a trial, and remove it again", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, backedUpNames),
		Long: "Restore the newest backup as a trial, and remove it again. An app with an image and a health check is also\nstarted on the data, without a network.",
	}
	dry, asJSON, w := cmdline.DryRunFlag(c), cmdline.JSONFlag(c), cmdline.NoWaitFlags(c, BackupTimeout)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		id := cmdline.AppName(args[0])
		s, err := cmdline.Change(e, api, *dry, func(api *client.Client) (client.BackupSeries, error) { return api.TryBackup(ctx, id) })
		if awaited := s.Trial.Awaited; err == nil {
			err = AwaitBackup(ctx, e, w, "the trial of "+id, "dcos why "+id, func(ctx context.Context) (string, error) {
				switch err := rereadSeries(ctx, api, &s); {
				case err != nil || s.Trial.Ended < min(awaited, s.Trial.Awaited):
					return s.Trial.Doing, err
				case s.Trial.Failure != "":
					return "", cmdline.Explanation{What: trialWords(&s), Next: "fix the cause, then: dcos backup try " + id, Err: errors.New("failed")}
				}
				return "", nil
			})
		}
		if err != nil || *asJSON {
			return cmdline.PrintAnswer(e, s, err)
		}
		fmt.Fprintln(e.Out, cmdline.Printable(cmp.Or(s.Trial.Doing, trialWords(&s))))
		return nil
	})
	return c
}

// trialWords says how the last trial of a series has ended.
func trialWords(s *client.BackupSeries) string {
	t := s.Trial
	words := fmt.Sprintf("backup %s of %s was tried %s ago: ", t.Backup, s.Of, backupAge(t.At))
	switch {
	case t.Failure != "":
		return words + "it failed: " + t.Failure
	case t.NotStarted != "":
		return words + "restored, but not started, because " + t.NotStarted
	}
	return words + "restored, started and healthy"
}
