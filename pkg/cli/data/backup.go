package data

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// BackupCommand returns `dcos backup`.
func BackupCommand(e *cmdline.Env) *cobra.Command {
	return cmdline.CommandGroup("backup", "Back up and restore the cluster, its services and the volumes of apps", "use",
		backupCluster(e), backupKey(e), backupSet(e), backupNow(e), backupList(e), backupRestore(e), backupCheck(e), backupTry(e),
		backupEnd(e, "cancel ID", "Let the instances of an app that wait for the data of a backup start empty", (*client.Client).CancelRestore),
		backupEnd(e, "stop ID", "Make no further backups, and keep those that exist", (*client.Client).StopBackups),
		backupEnd(e, "forget ID", "Take stopped and orphaned backups off the list, without deleting their data", (*client.Client).ForgetBackups))
}

func backedUpNames(ctx context.Context, api *client.Client) ([]string, error) {
	return cmdline.ListNames(ctx, api.Backups, func(s client.BackupSeries) string { return s.Of })
}

// StoreFlags adds the flags that describe an S3 store.
func StoreFlags(e *cmdline.Env, c *cobra.Command, p *client.BackupPlace) {
	c.Flags().StringVar(&p.Endpoint, "endpoint", "", "the `URL` of an S3 store other than Amazon's")
	c.Flags().StringVar(&p.Region, "region", "", "the bucket's region (default us-east-1)")
	ca := c.Flags().String("ca", "", "a `file` with the CA certificate of the store")
	c.PreRunE = func(*cobra.Command, []string) error {
		if *ca == "" {
			return nil
		}
		text, err := cmdline.ReadFileOrStdin(e, *ca)
		p.CA = string(text)
		return err
	}
}

func targetFlags(e *cmdline.Env, c *cobra.Command, to *client.BackupPlace, schedule *string, keep *int) {
	StoreFlags(e, c, to)
	c.Flags().StringVar(&to.URL, "to", "", "the `target`: s3://BUCKET/FOLDER, or a directory that the machines share")
	c.Flags().StringVar(&to.Secret, "secret", "", "the `path` of the secret with the access key for S3")
	c.Flags().StringVar(schedule, "schedule", "", "a cron expression in UTC, or never (initially \"0 3 * * *\")")
	c.Flags().IntVar(keep, "keep", 0, "how many backups to keep (initially 7)")
}

// optional is a flag whose value stays nil unless it is given.
type optional[T any] struct {
	to    **T
	parse func(string) (T, error)
}

// Set implements pflag.Value.
func (o optional[T]) Set(text string) error {
	value, err := o.parse(text)
	*o.to = &value
	return err
}

// Type implements pflag.Value.
func (optional[T]) Type() string { return fmt.Sprintf("%T", *new(T)) }

// String implements pflag.Value.
func (optional[T]) String() string { return "" }

// ruleFlags adds the flags for retention by periods, and for trials.
func ruleFlags(c *cobra.Command, r *client.BackupRules) {
	c.Flags().Var(optional[int]{&r.KeepDaily, strconv.Atoi}, "keep-daily", "also keep the last backup of each of so many days")
	c.Flags().Var(optional[int]{&r.KeepWeekly, strconv.Atoi}, "keep-weekly", "also keep the last backup of each of so many weeks")
	c.Flags().Var(optional[int]{&r.KeepMonthly, strconv.Atoi}, "keep-monthly", "also keep the last backup of each of so many months")
	c.Flags().StringVar(&r.Trials, "trials", "", "when to try a restore: a cron expression in UTC, or never (as initially)")
}

// ruleWords continues a line that says how many backups are kept.
func ruleWords(r client.BackupRules) (words string) {
	for i, n := range []*int{r.KeepDaily, r.KeepWeekly, r.KeepMonthly} {
		if n != nil && *n > 0 {
			words += fmt.Sprintf(", %d %s", *n, []string{"daily", "weekly", "monthly"}[i])
		}
	}
	if r.Trials != "" {
		words += ", trials " + r.Trials
	}
	return words
}

func backupSet(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "set ID", Short: "Back up a service or an app's volumes on a schedule", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, cmdline.AppNames),
		Long:    "Back up a service or an app's volumes on a schedule. Settings that you leave out keep their values. A new target\ngets its first backup at once.",
		Example: "  dcos backup set /db --to s3://backups/shop --region eu-central-1 --secret /backup-key\n  dcos backup set /db --to /mnt/nfs/backups --schedule '0 */6 * * *' --keep 28",
	}
	var to client.BackupSettings
	targetFlags(e, c, &to.Target, &to.Schedule, &to.Keep)
	ruleFlags(c, &to.Rules)
	asGiven := func(text string) (string, error) { return text, nil }
	c.Flags().Var(optional[string]{&to.Before, asGiven}, "before", "a shell `command` to run in each task of an app before its volumes are saved, or '' for none")
	c.Flags().Var(optional[string]{&to.After, asGiven}, "after", "a shell `command` to run there afterwards, or '' for none")
	c.Flags().VarPF(optional[bool]{&to.TrialStart, strconv.ParseBool}, "trial-start", "", "whether trials start a copy of the app, without a network (initially true)").NoOptDefVal = "true"
	return awaitsBackup(e, c, func(api *client.Client, ctx context.Context, id string) (client.BackupSeries, error) {
		if c.Flags().Changed("keep") && to.Keep < 1 {
			return client.BackupSeries{}, cmdline.Usagef("--keep: at least one backup is kept")
		}
		return api.SetBackups(ctx, id, to)
	})
}

func backupNow(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "now ID", Short: "Make a backup now", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, backedUpNames)}
	return awaitsBackup(e, c, (*client.Client).StartBackup)
}

// awaitsBackup makes c a command that waits for the backup which its write makes due.
func awaitsBackup(e *cmdline.Env, c *cobra.Command, write func(*client.Client, context.Context, string) (client.BackupSeries, error)) *cobra.Command {
	dry, asJSON, w := cmdline.DryRunFlag(c), cmdline.JSONFlag(c), cmdline.NoWaitFlags(c, BackupTimeout)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		id := cmdline.AppName(args[0])
		s, err := cmdline.Change(e, api, *dry, func(api *client.Client) (client.BackupSeries, error) { return write(api, ctx, id) })
		if awaited := s.Awaited; err == nil && s.Ended < awaited {
			err = AwaitBackup(ctx, e, w, "the backup of "+id, "dcos why "+id, func(ctx context.Context) (string, error) { return backupProgress(ctx, api, &s, &awaited) })
		}
		if err != nil || *asJSON {
			return cmdline.PrintAnswer(e, s, err)
		}
		s.Backups = s.Backups[:min(len(s.Backups), 1)]
		return printBackups(e, []client.BackupSeries{s})
	})
	return c
}

func goesOn(s client.BackupSeries) bool { return s.State != "stopped" && s.State != "orphaned" }

// rereadSeries reads a series again, which must still go on.
func rereadSeries(ctx context.Context, api *client.Client, s *client.BackupSeries) error {
	found, err := client.All(ctx, api.Backups, client.Query{Filter: "id=" + s.ID})
	if err != nil {
		return err
	}
	if len(found) == 0 || !goesOn(found[0]) {
		return cmdline.Conflict("the backups of " + s.Of + " were stopped meanwhile")
	}
	*s = found[0]
	return nil
}

// backupProgress reads a series again. It returns "" once the awaited attempt has succeeded.
func backupProgress(ctx context.Context, api *client.Client, s *client.BackupSeries, awaited *uint64) (string, error) {
	err := rereadSeries(ctx, api, s)
	if errors.Is(err, dcos.ErrConflict) { // with a new recovery key, it goes on in a new folder
		all, _ := client.All(ctx, api.Backups, client.Query{})
		if i := slices.IndexFunc(all, func(o client.BackupSeries) bool { return o.Of == s.Of && o.Target.URL == s.Target.URL && goesOn(o) }); i >= 0 {
			*s, *awaited, err = all[i], 1, nil
		}
	}
	switch {
	case err != nil:
		return "", err
	case s.Ended < *awaited:
		return "The backup of " + s.Of + " is " + s.State + cmdline.InParentheses(s.Why), nil
	case s.Problem != "":
		return "", cmdline.Explanation{What: s.Problem, Next: "fix the cause, then: dcos backup now " + s.Of, Err: errors.New("failed")}
	}
	return "", nil
}

// BackupTimeout is how long a command waits for a backup or a restore.
const BackupTimeout = 24 * time.Hour

// AwaitBackup shows what progress returns until that is "", unless the user does not want to wait.
func AwaitBackup(ctx context.Context, e *cmdline.Env, w *cmdline.WaitOptions, what, check string, progress func(context.Context) (string, error)) error {
	if w.NoWait {
		return nil
	}
	f := w.FollowWorkload(e, what, check)
	return f.Until(ctx, func(ctx context.Context) (bool, error) {
		doing, err := progress(ctx)
		if doing != "" {
			f.Say("%s", doing)
		}
		return doing == "", err
	})
}

func backupList(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "list [ID]", Short: "List backups with their age and size", Args: cmdline.RangeArgs(0, 1), ValidArgsFunction: cmdline.Complete(e, backedUpNames)}
	asJSON := cmdline.JSONFlag(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		all, err := client.All(ctx, api.Backups, client.Query{})
		if err != nil {
			return err
		}
		all = slices.DeleteFunc(all, func(s client.BackupSeries) bool { return len(args) > 0 && s.Of != cmdline.AppName(args[0]) })
		if *asJSON {
			return cmdline.PrintRows(e, true, all, nil, "")
		}
		return printBackups(e, all)
	})
	return c
}

func printBackups(e *cmdline.Env, all []client.BackupSeries) error {
	t := cmdline.NewTable("OF", "NAME", "AGE", "SIZE", "FOLDER", "NOTE")
	var notes []string
	for _, s := range all {
		for _, b := range s.Backups {
			t.Add(s.Of, b.Name, backupAge(b.At), backupSize(b.Bytes), s.Target.URL+"/"+s.ID, backupNote(b))
		}
		note := fmt.Sprintf("%s to %s: %s%s, schedule %s, keeps %d", s.Of, s.Target.URL, s.State, cmdline.InParentheses(s.Why), s.Schedule, s.Keep) + ruleWords(s.Rules)
		if s.Encrypted {
			note += ", encrypted"
		}
		notes = append(notes, strings.TrimSuffix(note+"; "+s.Problem, "; "))
		notes = append(notes, s.Notes...)
		if s.Trial.Backup != "" {
			notes = append(notes, trialWords(&s))
		}
	}
	err := t.Write(e, "no backups")
	for _, note := range notes {
		fmt.Fprintln(e.Err, cmdline.Printable(note))
	}
	return err
}

func backupNote(b client.Backup) string {
	note := changedNote(b.Changed)
	if b.Instant != "" {
		note = "one instant (" + b.Instant + ")"
	}
	if b.Added != 0 && b.Added != b.Bytes {
		note += ", added " + backupSize(b.Added)
	}
	return strings.TrimPrefix(note, ", ")
}

func changedNote(changed bool) string {
	if changed {
		return "files changed meanwhile"
	}
	return ""
}

func backupAge(at string) string {
	t, err := time.Parse(time.RFC3339, at)
	switch age := max(time.Since(t), 0); {
	case err != nil:
		return at
	case age < 2*time.Hour:
		return fmt.Sprintf("%dm", age/time.Minute)
	case age < 48*time.Hour:
		return fmt.Sprintf("%dh", age/time.Hour)
	default:
		return fmt.Sprintf("%dd", age/(24*time.Hour))
	}
}

func backupEnd(e *cmdline.Env, use, short string, write func(*client.Client, context.Context, string) error) *cobra.Command {
	c := &cobra.Command{Use: use, Short: short, Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, backedUpNames)}
	return cmdline.WriteCommand(e, c, func(ctx context.Context, api *client.Client, args []string) (string, error) {
		return "", write(api, ctx, cmdline.AppName(args[0]))
	})
}

func backupSize(bytes int64) string {
	n := float64(bytes)
	return cmdline.ByteText(&n)
}
