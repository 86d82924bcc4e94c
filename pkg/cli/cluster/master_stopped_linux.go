//go:build cgo

package cluster

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/master/cluster/masterdir"
)

// stoppedCommand returns a command that works on the data directory of a master
// that is not running.
func stoppedCommand(e *cmdline.Env, use, short, long, example string, args cobra.PositionalArgs, run func(ctx context.Context, s *masterdir.Stopped, args []string) error) *cobra.Command {
	return stoppedWith(e, use, short, long, example, args, func(*config.Config, []string) {}, run)
}

// stoppedWith is stoppedCommand with a function that sets configuration values
// from the arguments.
func stoppedWith(e *cmdline.Env, use, short, long, example string, args cobra.PositionalArgs, set func(*config.Config, []string), run func(ctx context.Context, s *masterdir.Stopped, args []string) error) *cobra.Command {
	c := &cobra.Command{Use: use, Short: short, Long: short + ".\n\n" + long, Example: example, Args: args}
	file := configFlag(c)
	config.BindFlags(c.Flags(), "master")
	c.RunE = func(cmd *cobra.Command, args []string) error {
		conf, err := loadConfig(e, cmd, "master", *file)
		if err != nil {
			return err
		}
		set(&conf, args)
		s, err := masterdir.OpenStopped(conf, slog.New(slog.NewTextHandler(e.Err, &slog.HandlerOptions{Level: slog.LevelWarn})))
		if err != nil {
			return err
		}
		defer s.Close()
		return run(cmd.Context(), s, args)
	}
	return c
}

func yesFlag(c *cobra.Command) *bool {
	return c.Flags().Bool("yes", false, "do not ask for confirmation")
}

func masterJoin(e *cmdline.Env) *cobra.Command {
	return stoppedWith(e, "join ADDRESS...", "Prepare this machine's data directory for a new master of a cluster",
		"This uses a join token for masters to fetch a certificate and the cluster's secrets, but does not start the\n"+
			"master. Until you start it with `systemctl start dcos` (or `dcos master`) and it has caught up, it is a\n"+
			"learner; then it votes. To set up a new machine completely, use `dcos install --role master --join ADDRESS`.",
		"  dcos token create master\n  dcos master join 10.0.0.1 --token-file token", cmdline.RangeArgs(1, -1),
		func(c *config.Config, args []string) { c.Join = args },
		func(ctx context.Context, s *masterdir.Stopped, _ []string) error {
			id, err := s.Join(ctx)
			if err == nil {
				fmt.Fprintf(e.Err, "This machine is now master %016x, a learner. To start it: systemctl start dcos\n", uint64(id))
			}
			return err
		})
}

func masterWipe(e *cmdline.Env) *cobra.Command {
	var yes, alone, undo *bool
	c := stoppedCommand(e, "wipe", "Delete the log and state of this machine's master, so that it rejoins the others",
		"Use this for a master whose files are damaged or were restored from an old copy, while a majority of the\n"+
			"masters is running. At its next start it joins them under a new id, which replaces the old one, and copies\n"+
			"the state from them. It keeps the cluster's secrets, so it needs no token. Until they have admitted it,\n"+
			"--undo brings the old log back.",
		"  systemctl stop dcos\n  dcos master wipe --yes\n  systemctl start dcos", cmdline.NoArgs,
		func(_ context.Context, s *masterdir.Stopped, _ []string) error {
			if *undo {
				err := s.Unwipe()
				if err == nil {
					fmt.Fprintln(e.Err, "The master has its log again. To start it: systemctl start dcos")
				}
				return err
			}
			if !*yes {
				if err := cmdline.Confirm(e, "This deletes this machine's copy of the cluster's state.", "wipe"); err != nil {
					return err
				}
			}
			if err := s.Wipe(*alone); err != nil {
				return err
			}
			fmt.Fprintln(e.Err, "Wiped. The master rejoins the others at its next start: systemctl start dcos")
			return nil
		})
	yes = yesFlag(c)
	undo = c.Flags().Bool("undo", false, "bring back the log of a wiped master that the others have not admitted yet")
	alone = c.Flags().Bool("alone", false, "wipe even if no other master is known; the cluster's state is then lost")
	return c
}

func masterRecover(e *cmdline.Env) *cobra.Command {
	var yes, dry *bool
	c := stoppedCommand(e, "recover", "Make this machine's master the only one, after a majority has been lost for good",
		"Every entry in this master's log becomes permanent; changes that only the lost masters had are gone. If several\n"+
			"masters are left, recover the one with the highest term or, among equals, the highest index; --dry-run shows both.\n"+
			"Run `dcos master wipe` on the others before you start them again.",
		"  systemctl stop dcos\n  dcos master recover --yes\n  systemctl start dcos", cmdline.NoArgs,
		func(ctx context.Context, s *masterdir.Stopped, _ []string) error {
			have, err := s.Examine()
			if err != nil {
				return err
			}
			info, _ := have.State.Cluster()
			fmt.Fprintf(e.Err, "Master %016x of cluster %s (%s): its log ends at index %d, term %d\n",
				uint64(have.Identity.ID), have.Identity.Cluster, info.Name, have.Last, have.Term)
			var lost []string
			for m := range have.State.Masters() {
				if m.ID != have.Identity.ID {
					lost = append(lost, fmt.Sprintf("%016x (%s, %s)", uint64(m.ID), m.Name, m.API))
				}
			}
			fmt.Fprintf(e.Err, "It becomes the only master. Removed masters: %s\n", strings.Join(lost, ", "))
			alive, err := s.Survivors(ctx, slices.Collect(have.State.Masters()))
			if err != nil && !*dry {
				return err
			}
			if len(alive) > 0 {
				fmt.Fprintf(e.Err, "These masters still run and must be stopped: %s\n", strings.Join(alive, ", "))
			}
			if *dry {
				return nil
			}
			if !*yes {
				if err := cmdline.Confirm(e, "Changes that only the removed masters have are lost. They must never be started with their old data again.", "recover"); err != nil {
					return err
				}
			}
			index, err := s.Recover()
			if err == nil {
				fmt.Fprintf(e.Err, "The cluster continues from index %d with this master alone. To start it: systemctl start dcos\n", index)
			}
			return err
		})
	yes = yesFlag(c)
	dry = c.Flags().Bool("dry-run", false, "show this master's log position and what would be done, without changing anything")
	return c
}

// secretsLimit is the maximum size of the secrets file.
const secretsLimit = 1 << 20

func snapshotRestore(e *cmdline.Env) *cobra.Command {
	var secrets *string
	c := stoppedCommand(e, "restore FILE", "Restore a cluster from a snapshot, with this machine as its first master",
		"The data directory must not contain a master. You need a copy of secrets.pem from one of the cluster's masters:\n"+
			"it lets the cluster keep its identity, so that its agents reconnect. The masters in the snapshot are removed;\n"+
			"join further masters like new ones.",
		"  dcos master snapshot restore backup.snap --secrets secrets.pem", cmdline.ExactArgs(1),
		func(ctx context.Context, s *masterdir.Stopped, args []string) error {
			if *secrets == "" {
				return cmdline.Usagef("--secrets is missing: give a copy of DATA_DIR/master/secrets.pem from one of the cluster's masters")
			}
			keys, err := os.ReadFile(*secrets)
			if err != nil {
				return cmdline.FileError(err)
			}
			if len(keys) > secretsLimit {
				return cmdline.Usagef("%s is too large to be a secrets file", *secrets)
			}
			b, _, _, err := openSnapshot(args[0])
			if err != nil {
				return err
			}
			index, err := s.Restore(ctx, b, keys)
			if err == nil {
				fmt.Fprintf(e.Err, "Restored. The cluster continues from index %d. To start the master: systemctl start dcos\n", index)
			}
			return err
		})
	secrets = c.Flags().String("secrets", "", "copy of secrets.pem from one of the cluster's masters")
	return c
}
