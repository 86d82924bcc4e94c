package data

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/backup"
	"github.com/dcos-go/dcos/pkg/backup/crypt"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// checkedBackup is a row of `dcos backup check`.
type checkedBackup struct {
	Folder  string `json:"folder"`
	Name    string `json:"name"`
	Kind    string `json:"kind,omitempty"`
	Bytes   int64  `json:"bytes"`
	State   string `json:"state"` // good, complete (not read), partial, locked (by another key) or bad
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
	recovery := c.Flags().String("recovery-key", "", "the `file` with the recovery key, for encrypted backups")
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
		var key crypt.RecoveryKey
		if *recovery != "" {
			if key, err = ReadRecoveryKey(e, *recovery); err != nil {
				return err
			}
		}
		rows, failure := checkAll(c.Context(), place, found, key, *quick)
		t := cmdline.NewTable("FOLDER", "NAME", "KIND", "SIZE", "STATE")
		for _, row := range rows {
			t.Add(row.Folder, row.Name, row.Kind, backupSize(row.Bytes), row.State+cmdline.InParentheses(changedNote(row.Changed)))
		}
		return cmp.Or(cmdline.PrintRows(e, *asJSON, rows, t, ""), failure)
	}
	return c
}

// checkAll checks backups that are sorted by folder. Those of other keys are a failure only if the key opens none.
func checkAll(ctx context.Context, place backup.Place, found []backup.Found, key crypt.RecoveryKey, quick bool) (rows []checkedBackup, failure error) {
	var series *backup.Series // it reads each log once
	var err error
	var locked, opened bool
	for i, f := range found {
		row := checkedBackup{Folder: f.URL, Name: f.Name, State: "partial"}
		if i == 0 || place.URL != f.URL {
			place.URL = f.URL
			series, err = openSeries(ctx, &place, key)
			opened = opened || place.FolderKey != nil
		}
		bad := err
		if series != nil && f.Complete {
			bad = row.check(ctx, series, quick)
		}
		if bad != nil {
			row.State, row.Problem, failure = "bad", bad.Error(), bad
		} else if series == nil {
			row.State, locked = "locked", true
		}
		rows = append(rows, row)
	}
	if locked && !opened && failure == nil {
		failure = cmdline.Conflict("the locked backups are encrypted: give the key that they were made with in --recovery-key")
	}
	return rows, failure
}

// openSeries opens a folder, and sets its key if it has one. It returns nil if that is of another recovery key.
func openSeries(ctx context.Context, p *backup.Place, key crypt.RecoveryKey) (*backup.Series, error) {
	p.FolderKey = nil
	s, err := backup.Open(*p)
	if err != nil {
		return nil, err
	}
	switch file, err := s.KeyFile(ctx); {
	case errors.Is(err, dcos.ErrNotFound):
		return s, nil
	case errors.Is(err, dcos.ErrInvalid): // only restic needs that file
		p.FolderKey = key.ForFolder(filepath.Base(p.URL))
		return backup.Open(*p)
	case err != nil || file.RecoveryKey != key.ID():
		return nil, err
	default:
		p.FolderKey = key.ForFolder(file.Folder)
		return backup.Open(*p)
	}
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
