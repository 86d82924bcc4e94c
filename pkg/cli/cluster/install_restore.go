package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/cli/data"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/machine/fleet"
)

// restoreOrder is what the first master of a restored cluster is told.
type restoreOrder struct {
	Target                 client.BackupPlace
	AccessKey, RecoveryKey string
	Backup                 string
	// Secret is the cluster secret from now on, or "".
	Secret string
	// Set are the master's settings, as --set takes them.
	Set               []string
	Nodes             int
	Rehearsal, DryRun bool
}

// restoring holds the flags of `dcos install --restore`.
type restoring struct {
	restoreOrder
	recoveryFile, accessFile string
	keyID                    string
	planned                  client.Recovery // what the first master has answered
}

func (r *restoring) addFlags(e *cmdline.Env, c *cobra.Command) {
	f := c.Flags()
	f.StringVar(&r.Target.URL, "restore", "", "bring back the cluster whose backups are in this `target`")
	f.StringVar(&r.recoveryFile, "recovery-key", "", "with --restore: the `file` with the recovery key; - reads standard input")
	f.StringVar(&r.accessFile, "key-file", "", "with --restore: a `file` with the access key for S3")
	f.StringVar(&r.Backup, "backup", "", "with --restore: go back to the masters' backup with this `name`, and the data of that time")
	f.IntVar(&r.Nodes, "nodes", 0, "with --restore: start no task until so many agents have joined (default: those in --hosts)")
	f.BoolVar(&r.Rehearsal, "rehearsal", false, "with --restore: make a copy that sends no alerts, orders no certificates, rents nothing and never writes to the target")
	data.StoreFlags(e, c, &r.Target)
}

func (r *restoring) wanted() bool { return r.Target.URL != "" }

// read checks the flags, and reads the keys.
func (r *restoring) read(e *cmdline.Env) error {
	r.Target.Endpoint = strings.TrimRight(r.Target.Endpoint, "/")
	switch s3 := strings.HasPrefix(r.Target.URL, "s3://"); {
	case !r.wanted() && (r.recoveryFile+r.accessFile+r.Backup != "" || r.Rehearsal || r.Nodes != 0 || r.Target != client.BackupPlace{}):
		return cmdline.Usagef("--restore is missing: give the target of the cluster's backups")
	case !r.wanted():
		return nil
	case r.recoveryFile == "":
		return cmdline.Usagef("--recovery-key is missing: give a file with the key that `dcos backup cluster set` showed; nothing can be restored without it")
	case !s3 && (!strings.HasPrefix(r.Target.URL, "/") || r.accessFile != "" || r.Target != client.BackupPlace{URL: r.Target.URL}):
		return cmdline.Usagef("--restore: expected s3://BUCKET/FOLDER, or the absolute path of a directory without the flags for S3")
	case s3 && r.accessFile == "":
		return cmdline.Usagef("S3 needs --key-file")
	case r.Nodes < 0:
		return cmdline.Usagef("--nodes: expected a number of agents")
	case s3:
		text, err := cmdline.ReadFileOrStdin(e, r.accessFile)
		if r.AccessKey = string(text); err != nil {
			return err
		}
	}
	key, err := data.ReadRecoveryKey(e, r.recoveryFile)
	r.RecoveryKey, r.keyID = key.Text(), key.ID()
	return err
}

// founder returns a Fleet.Found that restores the state.
func (r *restoring) founder(file *fleet.File, machines []fleet.Target) fleet.Founder {
	return func(set []string, dry bool, run func(in []byte, args ...string) ([]byte, error)) error {
		o := r.restoreOrder
		if o.Secret, o.Set, o.DryRun = file.Secret, set, dry; o.Nodes == 0 {
			o.Nodes = len(slices.DeleteFunc(slices.Clone(machines), func(t fleet.Target) bool { return t.Role == "master" }))
		}
		text, err := json.Marshal(o) //nolint:gosec // the keys travel over SSH, as standard input
		if err == nil {
			text, err = run(text, "install", "restore-state")
		}
		if err != nil {
			return err
		}
		return json.Unmarshal(text, &r.planned)
	}
}

// restoreStateCommand is what `dcos install --hosts --restore` runs on the first master.
func restoreStateCommand(e *cmdline.Env) *cobra.Command {
	return &cobra.Command{
		Use: "restore-state", Short: "Make this machine the first master of a restored cluster", Hidden: true, Args: cmdline.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			var o restoreOrder
			text, err := cmdline.ReadFileOrStdin(e, "-")
			if err != nil || json.Unmarshal(text, &o) != nil {
				return cmdline.Usagef("this command is only for `dcos install --restore`")
			}
			planned, err := restoreState(c.Context(), e, o)
			return cmdline.PrintAnswer(e, planned, err)
		},
	}
}

// finishRestore waits until a restored cluster has its data, and says how old that is. A dry run
// prints what is planned.
func (in *installing) finishRestore(ctx context.Context, e *cmdline.Env, connect func() (*client.Client, error)) error {
	r := in.restore.planned
	if in.json { // standard output has the result of the installation
		e = new(*e)
		e.Out = e.Err
	}
	if in.options.DryRun && r.State == "" {
		fmt.Fprintln(e.Err, "These machines already have a cluster, so no restore would begin.")
		return nil
	} else if in.options.DryRun {
		for i := range r.Parts {
			r.Parts[i].State = "would be " + strings.Replace(r.Parts[i].State, "restoring", "restored", 1)
		}
		return data.PrintRecovery(e, r)
	}
	api, err := connect()
	if err != nil {
		return fmt.Errorf("the restore goes on, but cannot be followed from here: %w", err)
	}
	defer api.Close()
	const check = "dcos backup cluster restored"
	err = data.AwaitBackup(ctx, e, &cmdline.WaitOptions{Timeout: data.BackupTimeout}, "the restore", check, func(ctx context.Context) (_ string, err error) {
		if r, err = api.Recovery(ctx); err != nil {
			return "", err
		}
		return recoveryProgress(ctx, api, r), in.restore.checkSame(r)
	})
	if err != nil {
		return err
	}
	if err := data.PrintRecovery(e, r); err != nil || r.State == "done" {
		return err
	}
	return cmdline.Explanation{What: "some data is not restored yet", Next: "fix what the table says, and it goes on; see: " + check, Err: errors.New("failed")}
}

// checkSame returns an error unless the cluster on the machines comes from the restore that is asked for.
func (r *restoring) checkSame(got client.Recovery) error {
	what := "a cluster"
	switch {
	case len(got.Parts) == 0 || got.Rehearsal != r.Rehearsal:
	case !strings.HasPrefix(got.From, strings.TrimRight(r.Target.URL, "/")+"/") || !strings.HasSuffix(got.From, r.keyID), r.Backup != "" && r.Backup != got.Parts[0].Backup:
		what = fmt.Sprintf("the cluster from backup %s in %s", got.Parts[0].Backup, got.From)
	default:
		return nil
	}
	return cmdline.Conflict("these machines already run " + what + ", and a restore overwrites nothing: use machines without dcos")
}

// recoveryProgress returns "" once each part is restored or fails.
func recoveryProgress(ctx context.Context, api *client.Client, r client.Recovery) string {
	if r.Awaits > 0 {
		return "Waiting for " + english.Count(r.Awaits, "agent") + " to join"
	}
	left := slices.DeleteFunc(slices.Clone(r.Parts), func(p client.RecoveredPart) bool { return p.State != "restoring" || p.Problem != "" })
	if len(left) == 0 {
		return ""
	}
	s, _ := api.Service(ctx, left[0].Of) // the line does without a reason
	return fmt.Sprintf("Restoring %s%s; %d of %d parts are left", left[0].Of, cmdline.InParentheses(s.Why), len(left), len(r.Parts))
}
