package data

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/backup/crypt"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/journal"
)

func backupKey(e *cmdline.Env) *cobra.Command {
	fresh := &cobra.Command{
		Use: "new", Short: "Encrypt all further backups with a new recovery key", Args: cmdline.NoArgs,
		Long: "Encrypt all further backups with a new recovery key, as when the old one is lost or has leaked. They begin again in new\n" +
			"folders. The cluster can still restore the earlier ones, which stay until you delete them.",
	}
	file := saveKeyFlag(fresh)
	check := &cobra.Command{Use: "check FILE", Short: "Check that your copy of the recovery key is the right one", Args: cmdline.ExactArgs(1)}
	check.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		now, err := api.ClusterBackups(ctx)
		if err == nil {
			err = checkKey(e, args[0], now)
		}
		if err == nil {
			fmt.Fprintln(e.Out, "This is the cluster's recovery key.")
		}
		return err
	})
	return cmdline.CommandGroup("key", "Make or check the recovery key, which encrypts backups", "", check,
		awaitsCluster(e, fresh, func(ctx context.Context, api *client.Client, dry bool) error {
			return withNewKey(e, api, *file, dry, func(api *client.Client, key string) error {
				return api.SetRecoveryKey(ctx, client.RecoveryKey{Key: key})
			})
		}))
}

func saveKeyFlag(c *cobra.Command) *string {
	return c.Flags().String("save-key", "", "write a new recovery key to this `file` instead of showing it")
}

// ReadRecoveryKey reads a key from a file, or with "-" from standard input.
func ReadRecoveryKey(e *cmdline.Env, file string) (key crypt.RecoveryKey, _ error) {
	if _, err := crypt.ParseRecoveryKey(file); err == nil { // an error about a missing file would repeat it
		return key, cmdline.Usagef("expected the name of a file with the recovery key, or - for standard input, but got the key itself")
	}
	text, err := cmdline.ReadFileOrStdin(e, file)
	if err != nil {
		return key, err
	}
	if key, err = crypt.ParseRecoveryKey(string(text)); err != nil {
		return key, fmt.Errorf("%s: %w", cmdline.NameOfInput(file), err)
	}
	return key, nil
}

func checkKey(e *cmdline.Env, file string, now client.ClusterBackups) error {
	key, err := ReadRecoveryKey(e, file)
	if err != nil || key.ID() == now.KeyID {
		return err
	}
	return cmdline.Conflict("the cluster does not encrypt its backups with this key: find the right one, or run `dcos backup key new`")
}

// withNewKey makes a write that needs a new recovery key. The user has the key before the masters do,
// so that no lost answer leaves backups which nobody can open.
func withNewKey(e *cmdline.Env, api *client.Client, file string, dry bool, write func(_ *client.Client, key string) error) error {
	var key crypt.RecoveryKey
	rand.Read(key[:])
	if _, err := os.Lstat(file); err == nil || file == "-" {
		return cmdline.Usagef("--save-key %s: expected the name of a new file", file)
	}
	if err := announce(e, api, dry, func(api *client.Client) error { return write(api, key.Text()) }); err != nil || dry {
		return err
	}
	if file == "" {
		fmt.Fprintf(e.Err, "\nThe recovery key is shown only this once:\n\n  %s\n\n", key.Text())
	} else if err := journal.WriteFile(file, []byte(key.Text()+"\n")); err != nil {
		return fmt.Errorf("store the recovery key: %w; nothing was changed", err)
	} else {
		fmt.Fprintf(e.Err, "\nThe recovery key is in %s.\n", file)
	}
	fmt.Fprint(e.Err, "Keep it outside the cluster, together with the way to the target. Whoever has both has all data and secrets.\n\n")
	return write(api, key.Text())
}
