package workloads

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/batch"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
)

// runFiles says which files of a run come back, and where to.
type runFiles struct {
	patterns  []string
	dir       string
	overwrite bool
}

// add adds the flags of a command that starts a run.
func (o *runFiles) add(c *cobra.Command) {
	c.Flags().StringArrayVar(&o.patterns, "download", nil, "when the run has ended, download the files or directories in its sandbox that match this pattern")
	o.addTarget(c)
}

func (o *runFiles) addTarget(c *cobra.Command) {
	c.Flags().StringVar(&o.dir, "target-dir", "", "download to this directory, instead of one named after the run")
	c.Flags().BoolVar(&o.overwrite, "overwrite", false, "let downloads replace files that exist")
}

// check refuses patterns that can match nothing, before a run spends its time.
func (o *runFiles) check() error {
	for i, p := range o.patterns {
		if _, err := path.Match(p, ""); err != nil || !filepath.IsLocal(p) {
			return cmdline.Usagef("%q: expected a path or a pattern within the sandbox, such as 'out/*.csv'", p)
		}
		if o.patterns[i] = path.Clean(p); o.patterns[i] == "." {
			o.patterns[i] = "*"
		}
	}
	if info, err := os.Stat(o.dir); err == nil && !info.IsDir() {
		return cmdline.Usagef("--target-dir %s is not a directory", o.dir)
	}
	if len(o.patterns) == 0 && (o.dir != "" || o.overwrite) {
		return cmdline.Usagef("--target-dir and --overwrite need --download")
	}
	return nil
}

// noteLast records the last attempt that has started of each element, by its directory.
func noteLast(last map[string]client.RunTask, run client.Run) {
	for _, k := range run.Tasks {
		if dir := numberCell(k.Index); k.Node != "" && k.StartedAt != "" && k.StartedAt >= last[dir].StartedAt {
			last[dir] = k
		}
	}
}

// fetch downloads from the tasks that noteLast has found, and lists the files on e.Out. It goes on
// after a failure, and then says what is missing.
func (o *runFiles) fetch(ctx context.Context, e *cmdline.Env, api *client.Client, run client.Run, last map[string]client.RunTask) error {
	target := cmp.Or(o.dir, filepath.Base(run.ID))
	var missing []string
	matched := map[string]bool{}
	for _, dir := range slices.Sorted(maps.Keys(last)) {
		k := last[dir]
		d := download{
			e: e, api: api, task: client.Task{ID: k.ID, Node: k.Node}, patterns: o.patterns, matched: matched,
			target: filepath.Join(target, dir), shown: filepath.Join(target, dir), keep: !o.overwrite, skip: batch.Dir,
		}
		switch err := d.all(ctx); {
		case ctx.Err() != nil:
			return ctx.Err()
		case cmdline.IsNotFound(err):
			missing = append(missing, fmt.Sprintf("%s no longer has the sandbox of %s", cmp.Or(k.Hostname, k.Node), k.ID))
		case err != nil:
			missing = append(missing, fmt.Sprintf("%s: %s", d.shown, cmdline.Explain(err).What))
		}
	}
	if unmatched := slices.DeleteFunc(slices.Clone(o.patterns), func(p string) bool { return matched[p] }); len(unmatched) > 0 && len(last) > len(missing) {
		missing = append(missing, "no file matches "+english.First(5, unmatched))
	}
	if a := run.Array; a != nil && len(last) < a.Total {
		missing = append(missing, fmt.Sprintf("%d of the %d elements have not started, or are not among the %d tasks that a run remembers", a.Total-len(last), a.Total, dcos.MaxRunTasks))
	} else if len(last) == 0 {
		missing = append(missing, "no task of it has started")
	}
	if missing == nil {
		return nil
	}
	return cmdline.Explanation{
		What: "files of run " + run.ID + " are missing", Why: cmdline.Printable(english.First(5, missing)),
		Next: "dcos job download " + run.ID + " [PATTERN]... tries again", Err: errors.New("files are missing"),
	}
}

func jobDownload(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "download RUN [PATTERN]...", Short: "Download files from the sandboxes of a run", Args: cmdline.RangeArgs(1, 100), ValidArgsFunction: cmdline.Complete(e, jobNames),
		Long: "Download the files of a run: all of them, or those that match a pattern or lie in a directory that does. A job's\n" +
			"name means its newest run. Each element of an array and each member gets a directory with its number. Nodes\n" +
			"remove old sandboxes, and a run remembers " + strconv.Itoa(dcos.MaxRunTasks) + " tasks: the command fails if anything is missing.",
		Example: "  dcos job download 20260131030000a1b2c 'out/*.csv'\n  dcos job download shop.report --target-dir reports --overwrite",
	}
	var o runFiles
	o.addTarget(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		if o.patterns = args[1:]; len(args) == 1 {
			o.patterns = []string{"*"}
		}
		if args[0] == "" { // as from a variable that is not set; to namedRun it means any job
			return cmdline.Usagef("the name is empty; `dcos job history` lists the runs")
		}
		if err := o.check(); err != nil {
			return err
		}
		run, err := namedRun(ctx, api, args[:1])
		if err != nil {
			return err
		}
		if !run.Ended() {
			cmdline.PrintWarning(e, "run "+run.ID+" has not ended, so its files may be incomplete")
		}
		last := map[string]client.RunTask{}
		noteLast(last, run)
		return o.fetch(ctx, e, api, run, last)
	})
	return c
}
