package data

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/backup"
	"github.com/dcos-go/dcos/pkg/backup/pause"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
)

// StoreCommand is what tasks call to write and read backups. Their environment says which.
func StoreCommand(e *cmdline.Env) *cobra.Command {
	hold := &cobra.Command{Use: "hold", Short: "Do nothing, in place of an app that is being restored", Args: cmdline.NoArgs, Run: func(c *cobra.Command, _ []string) { <-c.Context().Done() }}
	c := cmdline.CommandGroup("store", "Write and read a backup from inside a task", "", append(append(storeWriters(e), storeReaders(e)...), hold)...)
	c.Hidden = true
	return c
}

// storeStep returns a command that works on what open returns. It reports a failure in one line,
// since only the last one reaches the masters.
func storeStep[T any](e *cmdline.Env, use, short string, args cobra.PositionalArgs, open func(context.Context) (*T, error), do func(context.Context, *T, []string) error) *cobra.Command {
	return &cobra.Command{Use: use, Short: short, Args: args, RunE: func(c *cobra.Command, args []string) error {
		defer debug.SetGCPercent(debug.SetGCPercent(30)) // most of the heap is an index that stays, and containers are small
		at, err := open(c.Context())
		if at == nil {
			err = cmp.Or(err, errors.New("this task has no backup to work on: name its command under the key backup of service.yaml"))
		} else if err = do(c.Context(), at, args); err == nil {
			return nil
		}
		fmt.Fprintf(e.Err, "\n%.550s\n", cmdline.Printable(err.Error()))
		return cmdline.QuietExit(cmdline.ExitCode(err))
	}}
}

func storeWriters(e *cmdline.Env) []*cobra.Command {
	open := func(context.Context) (*backup.Series, error) {
		s, err := backup.Saving()
		if s != nil {
			s.Warn = func(err error) { fmt.Fprintln(e.Err, "warning:", cmdline.Printable(err.Error())) }
		}
		return s, err
	}
	var logsFrom string
	var put *cobra.Command
	put = storeStep(e, "put PART (PATH | -- COMMAND...)", "Add a file, a directory or a command's output to the backup", cobra.MinimumNArgs(2), open,
		func(ctx context.Context, s *backup.Series, args []string) error {
			switch {
			case put.ArgsLenAtDash() == 1:
				return s.PutFrom(ctx, backup.Name(), args[0], logsFrom, func(w io.Writer) error { return runInto(ctx, e, w, args[1:]) })
			case len(args) > 2:
				return cmdline.Usagef("expected one path, or -- before a command")
			}
			return s.PutPath(ctx, backup.Name(), args[0], args[1], logsFrom)
		})
	put.Flags().StringVar(&logsFrom, "logs-from", "", "the first log that the part needs")
	return []*cobra.Command{
		put,
		storeStep(e, "begin", "Open the backup for parts", cmdline.NoArgs, open, func(ctx context.Context, s *backup.Series, _ []string) error { return s.Begin(ctx, backup.Name()) }),
		storeStep(e, "snapshot PART=PATH...", "Add directories to the backup as they are at one instant", cobra.MinimumNArgs(1), open, storeSnapshot),
		storeStep(e, "seal KIND", "Verify the backup and complete it", cmdline.ExactArgs(1), open, func(ctx context.Context, s *backup.Series, args []string) error {
			m, err := s.Seal(ctx, backup.Name(), args[0])
			if err == nil {
				fmt.Fprintf(e.Err, "%.550s\n", sealReport(ctx, s, m))
			}
			return err
		}),
		storeStep(e, "prune OLDEST [NAME...]", "Remove the backups before one, except for the named ones", cobra.MinimumNArgs(1), open, func(ctx context.Context, s *backup.Series, args []string) error {
			err := s.Prune(ctx, args[0], args[1:]...)
			if !errors.Is(err, backup.ErrUndeletable) {
				return err
			}
			s.Warn(err)
			fmt.Fprintln(e.Err, dcos.BackupsLocked)
			return nil
		}),
	}
}

func storeSnapshot(ctx context.Context, s *backup.Series, args []string) error {
	dirs := map[string]string{}
	for _, arg := range args {
		part, dir, _ := strings.Cut(arg, "=")
		if dir == "" || dirs[part] != "" {
			return cmdline.Usagef("%.64q: expected PART=PATH, and each part once", arg)
		}
		dirs[part] = dir
	}
	agent, err := pause.Dial()
	switch {
	case err != nil:
		return err
	case agent == nil:
		return s.PutVolumes(ctx, backup.Name(), dirs, nil)
	}
	defer agent.Close()
	return s.PutVolumes(ctx, backup.Name(), dirs, agent)
}

func storeSeed(ctx context.Context, r *backup.Restore, args []string) error {
	for _, arg := range args {
		part, dir, _ := strings.Cut(arg, "=")
		if !strings.HasPrefix(part, "0.") && !slices.ContainsFunc(r.Parts, func(p backup.Part) bool { return p.Name == part }) {
			continue // the service has grown since
		}
		if err := r.Seed(ctx, part, dir); err != nil {
			return err
		}
	}
	return nil
}

// sealReport returns the line from which the masters learn about a backup.
func sealReport(ctx context.Context, s *backup.Series, m *backup.Manifest) string {
	instant, paused := m.Instant()
	report := fmt.Sprintf(dcos.BackupReportFormat+dcos.BackupReportDetails, m.Bytes(), m.Changed(), m.Added(), cmp.Or(instant, "none"), paused.Milliseconds())
	if spared, _ := s.Spared(ctx); len(spared) > 0 { // the backup is good anyway, and prune meets the same error
		report += dcos.BackupReportSpares + strings.Join(spared, " ")
	}
	return report
}

func runInto(ctx context.Context, e *cmdline.Env, w io.Writer, argv []string) error {
	c := exec.CommandContext(ctx, argv[0], argv[1:]...)
	c.Stdin, c.Stdout, c.Stderr = e.In, w, e.Err
	if err := c.Run(); err != nil {
		return fmt.Errorf("%s: %w: see the task's log", argv[0], err)
	}
	return nil
}

func storeReaders(e *cmdline.Env) []*cobra.Command {
	return []*cobra.Command{
		storeStep(e, "parts", "List the parts of the backup", cmdline.NoArgs, backup.Restoring, func(_ context.Context, r *backup.Restore, _ []string) error {
			for _, p := range r.Parts {
				fmt.Fprintln(e.Out, p.Name)
			}
			return nil
		}),
		storeStep(e, "get PART PATH", "Restore a part to a new path, or with - to standard output", cmdline.ExactArgs(2), backup.Restoring, func(ctx context.Context, r *backup.Restore, args []string) error {
			if args[1] == "-" {
				return r.Read(ctx, args[0], e.Out)
			}
			return r.Get(ctx, args[0], args[1])
		}),
		storeStep(e, "seed PART=VOLUME...", "Restore the volumes of an instance, unless they have data", cobra.MinimumNArgs(1), backup.Restoring, storeSeed),
		storeStep(e, "try DIR", "Restore each part below a directory, remove it again, and check the logs", cmdline.ExactArgs(1), backup.Restoring, func(ctx context.Context, r *backup.Restore, args []string) error {
			return r.Try(ctx, args[0])
		}),
		storeStep(e, "fill PART VOLUME COUNT", "Restore one of COUNT parts into a new volume", cmdline.ExactArgs(3), backup.Restoring, func(ctx context.Context, r *backup.Restore, args []string) error {
			if strconv.Itoa(len(r.Parts)) != args[2] {
				return fmt.Errorf("%w: backup %s has %s, and the app has %s: give it the instances and volumes of the old one", dcos.ErrInvalid, r.Name, english.Count(len(r.Parts), "volume"), args[2])
			}
			return r.Fill(ctx, args[0], args[1])
		}),
	}
}
