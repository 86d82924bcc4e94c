package workloads

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/manifest"
)

// JobCommand returns `dcos job`.
func JobCommand(e *cmdline.Env) *cobra.Command {
	show := cmdline.WithAtFlag(jobShow(e))
	show.AddCommand(cmdline.WithAtFlag(jobShowRuns(e)))
	c := cmdline.CommandGroup("job", "Manage jobs: work that runs to completion, on demand or on a schedule", "use",
		jobAdd(e), jobUpdate(e), jobRemove(e), cmdline.WithAtFlag(jobList(e)), show, cmdline.WithAtFlag(jobHistory(e)),
		jobRun(e), jobKill(e), jobSuspend(e), jobResume(e), jobQueue(e), jobLog(e), jobDownload(e), jobSchedule(e))
	c.Long = "Manage jobs: work that runs to completion, on demand, on a schedule or after other jobs. A job is named as\n" +
		"shop.nightly or as /shop/nightly. To run a command once, without a job, see `dcos run`."
	return c
}

func jobNames(ctx context.Context, api *client.Client) ([]string, error) {
	return cmdline.ListNames(ctx, api.JobStatuses, func(j client.JobStatus) string { return j.ID })
}

// jobError replaces Metronome's short errors by those that name the job.
func jobError(job string, err error) error {
	var refusal *client.Error
	switch {
	case !errors.As(err, &refusal):
	case refusal.Message == "Job not found":
		return cmdline.NotFound("job "+job+" does not exist", "dcos job list")
	case refusal.Message == "Schedule not found":
		return cmdline.NotFound("job "+job+" has no such schedule", "dcos job schedule show "+job)
	}
	return err
}

// readJob reads the definition that a command is given, as JSON or YAML.
func readJob(e *cmdline.Env, args []string) (manifest.Document, error) {
	name, shown := "-", "standard input"
	if len(args) > 0 && args[0] != "-" {
		name, shown = args[0], args[0]
	} else if e.TTY {
		fmt.Fprintln(e.Err, "Reading JSON or YAML from standard input; finish with Ctrl-D")
	}
	text, err := cmdline.ReadFileOrStdin(e, name)
	if err != nil {
		return manifest.Document{}, err
	}
	doc, err := manifest.ReadOne(shown, text, manifest.Job)
	if err != nil {
		return doc, cmdline.UsageError{Err: err}
	}
	return doc, nil
}

// inFile adds the lines of a document to the fields that the cluster has refused.
func inFile(doc manifest.Document, err error) error {
	var refusal *client.Error
	if errors.As(err, &refusal) && len(refusal.Fields) > 0 && doc.File != "" {
		refusal.Message = "the definition is not valid"
		for i, f := range refusal.Fields {
			refusal.Fields[i].Path = doc.At(manifest.Pointer(f.Path), f.Path).String()
		}
	}
	return err
}

// jobWrite makes c a command that makes one write. prepare returns it, and done tells the
// user of its answer.
func jobWrite[T any](e *cmdline.Env, c *cobra.Command, prepare func(context.Context, *client.Client, []string) (func(*client.Client) (T, error), error), done func(T) string) *cobra.Command {
	dry, asJSON := cmdline.DryRunFlag(c), cmdline.JSONFlag(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		write, err := prepare(ctx, api, args)
		if err != nil {
			return err
		}
		answer, err := cmdline.Change(e, api, *dry, write)
		if err != nil || *asJSON {
			return cmdline.PrintAnswer(e, answer, err)
		}
		fmt.Fprintln(e.Err, cmdline.Printable(done(answer)))
		return nil
	})
	return c
}

type putJob = func(*client.Client) (client.Job, error)

// definitionWrite makes c a command that sends the definition of a job.
func definitionWrite(e *cmdline.Env, c *cobra.Command, verb string, send func(context.Context, *client.Client, []byte) (client.Job, error)) *cobra.Command {
	strict := c.Flags().Bool("strict", false, "refuse parts that have no effect, instead of warning about them")
	return jobWrite(e, c, func(ctx context.Context, _ *client.Client, args []string) (putJob, error) {
		doc, err := readJob(e, args)
		return func(api *client.Client) (client.Job, error) {
			if *strict {
				api = api.Strict()
			}
			j, err := send(ctx, api, doc.JSON)
			return j, inFile(doc, err)
		}, err
	}, func(j client.Job) string {
		if len(j.Schedules) > 0 {
			return fmt.Sprintf("%s job %s; %s", verb, j.ID, nextOf(j.Schedules[0]))
		}
		return fmt.Sprintf("%s job %s; to run it now: dcos job run %[2]s", verb, j.ID)
	})
}

func jobAdd(e *cmdline.Env) *cobra.Command {
	return definitionWrite(e, &cobra.Command{
		Use: "add [FILE]", Short: "Create a job from a JSON or YAML file, or from standard input", Args: cmdline.RangeArgs(0, 1),
		Example: "  dcos job add nightly.yaml\n  echo '{\"id\": \"hello\", \"run\": {\"cmd\": \"echo hello\"}}' | dcos job add",
	}, "Added", func(ctx context.Context, api *client.Client, doc []byte) (client.Job, error) {
		return api.CreateJob(ctx, doc)
	})
}

func jobUpdate(e *cmdline.Env) *cobra.Command {
	return definitionWrite(e, &cobra.Command{
		Use: "update [FILE]", Short: "Replace the definition of a job", Args: cmdline.RangeArgs(0, 1),
		Long: "Replace the definition of the job that the file names. Its schedule stays as it is unless the file has the\n" +
			"field schedules. Runs under way keep the definition that they began with.",
	}, "Updated", func(ctx context.Context, api *client.Client, doc []byte) (j client.Job, err error) {
		var has struct {
			ID        string `json:"id"`
			Schedules any    `json:"schedules"`
		}
		if json.Unmarshal(doc, &has) != nil || strings.Trim(has.ID, "/") == "" {
			return j, cmdline.Usagef("the definition needs the id of the job, as text")
		}
		if has.Schedules != nil {
			j, err = api.ReplaceJob(ctx, has.ID, doc)
		} else {
			j, err = api.UpdateJob(ctx, has.ID, doc)
		}
		return j, jobError(has.ID, err)
	})
}

func jobRemove(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "remove JOB", Short: "Remove a job and its history", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, jobNames),
		Long: "Remove a job, its schedule and its history. With --json it prints the definition, which `dcos job add` takes.",
	}
	stop := c.Flags().Bool("stop-current-job-runs", false, "stop the runs that are under way, instead of refusing")
	return jobWrite(e, c, func(ctx context.Context, api *client.Client, args []string) (putJob, error) {
		j, err := api.Job(ctx, args[0], "activeRuns")
		if err == nil && !*stop && j.ActiveRuns != nil && len(*j.ActiveRuns) > 0 {
			what := fmt.Sprintf("job %s has %s under way", j.ID, english.Count(len(*j.ActiveRuns), "run"))
			err = cmdline.Explanation{What: what, Next: "dcos job remove " + j.ID + " --stop-current-job-runs", Err: cmdline.Conflict(what)}
		}
		j.ActiveRuns = nil
		return func(c *client.Client) (client.Job, error) { return j, c.RemoveJob(ctx, j.ID, *stop) }, jobError(args[0], err)
	}, func(j client.Job) string { return "Removed job " + j.ID })
}

// listFlags are the ways in which the commands of jobs print a list.
type listFlags struct{ json, quiet *bool }

func addListFlags(c *cobra.Command) listFlags {
	f := listFlags{cmdline.JSONFlag(c), c.Flags().BoolP("quiet", "q", false, "print only the ids")}
	c.MarkFlagsMutuallyExclusive("json", "quiet")
	return f
}

// write prints a table, or only the column with its ids.
func (f listFlags) write(e *cmdline.Env, t *cmdline.Table, ids int, empty string) error {
	if !*f.quiet {
		return t.Write(e, empty)
	}
	for _, row := range t.Rows {
		fmt.Fprintln(e.Out, row[ids])
	}
	return nil
}

func jobList(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "list", Short: "List the jobs with their last results and next runs", Args: cmdline.NoArgs}
	f := addListFlags(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, _ []string) error {
		if *f.json {
			all, err := api.Jobs(ctx, "activeRuns", "historySummary")
			if err != nil {
				return err
			}
			return cmdline.PrintRows(e, true, all, nil, "")
		}
		all, err := client.All(ctx, api.JobStatuses, client.Query{})
		if err != nil {
			return err
		}
		t := cmdline.NewTable("ID", "STATUS", "LAST RUN", "ENDED", "NEXT RUN")
		for _, j := range all {
			var last client.Run
			if j.Last != nil {
				last = *j.Last
			}
			t.Add(j.ID, j.State, last.State, last.EndedAt, cmp.Or(j.Next...))
		}
		return f.write(e, t, 0, "no jobs; add one with `dcos job add FILE`")
	})
	return c
}

func jobShow(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "show JOB", Short: "Print the definition of a job", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, jobNames)}
	cmdline.JSONFlag(c) // it prints nothing else
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		j, err := api.Job(ctx, args[0])
		if err != nil {
			return jobError(args[0], err)
		}
		return cmdline.PrintJSON(e, j)
	})
	return c
}
