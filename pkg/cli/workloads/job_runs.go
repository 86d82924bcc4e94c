package workloads

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

const arrayUsage = "run a task for each number, as in 1-1000%50 for at most 50 at a time; each finds its number in DCOS_ARRAY_INDEX"

func jobRun(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "run JOB", Short: "Start a run of a job now", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, jobNames),
		Long: "Start a run of a job now, whatever its schedule and its other runs. With --wait, --follow or --download this\n" +
			"command returns the run's exit code; Ctrl-C then stops waiting, and the run continues.",
		Example: "  dcos job run shop.nightly --follow\n  dcos job run render --array 1-1000%50 --wait",
	}
	array := c.Flags().String("array", "", arrayUsage)
	w := cmdline.OptionalWaitFlags(c, 0, "wait until the run has ended")
	follow := c.Flags().BoolP("follow", "f", false, "wait, and show what the run writes")
	var files runFiles
	files.add(c)
	dry, asJSON := cmdline.DryRunFlag(c), cmdline.JSONFlag(c)
	c.MarkFlagsMutuallyExclusive("follow", "json")
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		if err := files.check(); err != nil {
			return err
		}
		in := client.RunRequest{Job: args[0], Array: *array}
		run, err := cmdline.Change(e, api, *dry, func(api *client.Client) (client.Run, error) { return api.StartRun(ctx, in) })
		switch {
		case err != nil:
			return err
		case w.Wait || *follow || len(files.patterns) > 0:
		case *asJSON:
			return cmdline.PrintJSON(e, run)
		default:
			fmt.Fprintln(e.Out, "Run ID:", run.ID)
			return nil
		}
		fmt.Fprintln(e.Err, "Run ID:", run.ID)
		return awaitRun(ctx, w, &runWatch{e: e, api: api, output: *follow, files: files}, run.ID, *asJSON)
	})
	return c
}

// awaitRun ends with the exit code of a run that goes on if the user interrupts.
func awaitRun(ctx context.Context, w *cmdline.WaitOptions, f *runWatch, id string, asJSON bool) error {
	var run client.Run
	err := w.Follow(f.e, "run "+id, "dcos job log "+id+" --follow; to stop it: dcos job kill "+id).During(ctx, func(ctx context.Context) (err error) {
		run, err = f.follow(ctx, id)
		return err
	})
	if err == nil && asJSON {
		err = cmdline.PrintJSON(f.e, run)
	}
	if err != nil {
		return err
	}
	return f.finish(ctx, run)
}

// runsOf returns the runs of a job, newest first, or of the whole cluster if job is "".
func runsOf(ctx context.Context, api *client.Client, job, filter string) ([]client.Run, error) {
	return client.All(ctx, api.Runs, client.Query{Object: job, Filter: filter})
}

const underWay = "state!=succeeded,state!=failed"

// isRunID reports whether a name has the form of a run's id.
func isRunID(name string) bool { return dcos.RunID(name).Check() == nil }

// namedRun returns the run that RUN or JOB RUN names, or the newest of JOB.
func namedRun(ctx context.Context, api *client.Client, args []string) (client.Run, error) {
	if id := args[len(args)-1]; len(args) > 1 || isRunID(id) {
		run, err := api.Run(ctx, id)
		if job, _ := dcos.ParseJobID(args[0]); err == nil && len(args) > 1 && run.Job != string(job) {
			err = cmdline.NotFound(fmt.Sprintf("job %s has no run %s", args[0], id), "dcos job history "+args[0])
		}
		return run, err
	}
	newest, err := api.Runs(ctx, client.Query{Object: args[0], Limit: 1})
	switch {
	case err != nil:
		return client.Run{}, err
	case len(newest.Items) == 0:
		return client.Run{}, cmdline.NotFound("job "+args[0]+" has not run yet", "dcos job run "+args[0]+" --follow")
	}
	return newest.Items[0], nil
}

func jobKill(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "kill JOB [RUN]", Short: "Stop runs of a job", Args: cmdline.RangeArgs(1, 2), ValidArgsFunction: cmdline.Complete(e, jobNames),
		Long:    "Stop a run, or all runs of a job. They count as failed. A run's id is enough, such as one from `dcos run`.",
		Example: "  dcos job kill shop.nightly 20260131030000a1b2c\n  dcos job kill shop.nightly --all",
	}
	all := c.Flags().Bool("all", false, "stop all runs of the job that are under way")
	return cmdline.KillCommand(e, c, "run(s)", func(r client.Run) string { return r.ID }, func(ctx context.Context, api *client.Client, args []string) (runs []client.Run, err error) {
		switch one := len(args) > 1 || isRunID(args[0]); {
		case args[0] == "": // as from a variable that is not set; to runsOf it means every job
			return nil, cmdline.Usagef("the job's name is empty; `dcos job list` shows the jobs")
		case one == *all:
			return nil, cmdline.Usagef("name either a run or --all; `dcos job show runs %s` lists the runs", args[0])
		case one:
			runs = make([]client.Run, 1)
			runs[0], err = namedRun(ctx, api, args)
		default:
			runs, err = runsOf(ctx, api, args[0], underWay)
		}
		if err != nil {
			return nil, err
		}
		if len(runs) == 0 {
			fmt.Fprintln(e.Err, "The job has no runs under way")
			return nil, cmdline.QuietExit(cmdline.ExitOK)
		}
		for _, run := range runs {
			if _, err := api.StopRun(ctx, run.ID); err != nil && !(*all && errors.Is(err, dcos.ErrConflict)) { // it may have ended since
				return nil, err
			}
		}
		return runs, nil
	})
}

func jobShowRuns(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "runs [JOB]", Short: "List the runs that are under way, or the tasks of one run", Args: cmdline.RangeArgs(0, 1), ValidArgsFunction: cmdline.Complete(e, jobNames),
		Long: "List the runs of a job that are under way. Without a job it lists all, those of `dcos run` too.",
	}
	id := c.Flags().String("run-id", "", "list the tasks of this run, which may have ended")
	f := addListFlags(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		if *id != "" {
			return showRun(ctx, e, api, append(args, *id), f)
		}
		runs, err := runsOf(ctx, api, cmp.Or(args...), underWay)
		if err != nil {
			return err
		}
		if *f.json {
			return cmdline.PrintRows(e, true, runs, nil, "")
		}
		t := cmdline.NewTable("RUN ID", "JOB ID", "STARTED AT", "STATUS", "DONE", "COMMAND")
		for _, r := range runs {
			done := ""
			if a := r.Array; a != nil {
				done = fmt.Sprintf("%d/%d", a.Succeeded+a.Failed, a.Total)
			}
			t.Add(r.ID, r.Job, r.StartedAt, r.State, done, cmdline.Excerpt(r.Command))
		}
		return f.write(e, t, 0, "no runs are under way; `dcos job history` lists those that have ended")
	})
	return c
}

func showRun(ctx context.Context, e *cmdline.Env, api *client.Client, name []string, f listFlags) error {
	if !isRunID(name[len(name)-1]) {
		return cmdline.Usagef("--run-id %q: expected an id like 20260131030000a1b2c", name[len(name)-1])
	}
	run, err := namedRun(ctx, api, name)
	if err != nil || *f.json {
		return cmdline.PrintAnswer(e, run, err)
	}
	t := cmdline.NewTable("TASK ID", "INDEX", "HOST", "STATUS", "STARTED AT", "MESSAGE")
	for _, k := range run.Tasks {
		t.Add(k.ID, numberCell(k.Index), k.Hostname, k.State, k.StartedAt, k.Message)
	}
	return f.write(e, t, 0, "the run has no tasks")
}

func jobHistory(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "history [JOB]", Short: "List the runs that have ended, with their exit codes", Args: cmdline.RangeArgs(0, 1), ValidArgsFunction: cmdline.Complete(e, jobNames),
		Long: "List the runs of a job that have ended, newest first. Without a job it lists all, those of `dcos run` too.",
	}
	failures := c.Flags().Bool("failures", false, "list only the runs that have failed")
	last := c.Flags().Int("last", 10, "list this many runs; 0 means all that are kept")
	f := addListFlags(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		if *last < 0 {
			return cmdline.Usagef("--last %d: expected 0 or more", *last)
		}
		runs, err := endedRuns(ctx, api, cmp.Or(args...), *failures, *last)
		if err != nil {
			return err
		}
		if *f.json {
			return cmdline.PrintRows(e, true, runs, nil, "")
		}
		t := cmdline.NewTable("RUN ID", "JOB ID", "STARTED", "FINISHED", "STATUS", "EXIT", "WHY")
		for _, r := range runs {
			t.Add(r.ID, r.Job, r.StartedAt, r.EndedAt, r.State, numberCell(r.ExitCode), r.Why)
		}
		return f.write(e, t, 0, "no such run has ended")
	})
	return c
}

func endedRuns(ctx context.Context, api *client.Client, job string, failed bool, most int) ([]client.Run, error) {
	const longestPage = 5000
	filter := "endedAt!="
	if failed {
		filter = "state=failed"
	}
	if most == 0 || most > longestPage {
		runs, err := runsOf(ctx, api, job, filter)
		return runs[:min(len(runs), cmp.Or(most, len(runs)))], err
	}
	page, err := api.Runs(ctx, client.Query{Object: job, Filter: filter, Limit: most})
	return page.Items, err
}

func jobLog(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "log JOB [RUN]", Short: "Show the output of a run", Args: cmdline.RangeArgs(1, 2), ValidArgsFunction: cmdline.Complete(e, jobNames),
		Long: "Show the output of a run, or of the newest run of a job: its stdout on standard output, and its stderr on\n" +
			"standard error. A run's id is enough. To filter by time or text, use `dcos logs`.",
		Example: "  dcos job log shop.nightly\n  dcos job log render 20260131030000a1b2c --index 17",
	}
	follow := c.Flags().BoolP("follow", "f", false, "follow until the run has ended, and return its exit code")
	index := c.Flags().Int("index", -1, "show only this element of an array")
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		run, err := namedRun(ctx, api, args)
		if err != nil {
			return err
		}
		f := &runWatch{e: e, api: api, output: true}
		if *index >= 0 {
			f.only = index
		}
		if *follow {
			return awaitRun(ctx, &cmdline.WaitOptions{}, f, run.ID, false)
		}
		return f.written(ctx, run)
	})
	return c
}

func numberCell(n *int) string {
	if n == nil {
		return ""
	}
	return strconv.Itoa(*n)
}
