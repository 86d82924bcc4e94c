package workloads

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
)

func jobQueue(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "queue [JOB]", Short: "List the runs that wait for a node, oldest first", Args: cmdline.RangeArgs(0, 1), ValidArgsFunction: cmdline.Complete(e, jobNames),
		Long: "List the runs that wait for a node, oldest first, with their expected starts. These assume that no other work\n" +
			"comes, and that runs take until their timeouts, or else as long as their job's last success. `dcos why RUN`\n" +
			"says what one waits for. Suspended runs are listed too.",
	}
	f := addListFlags(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		queue, err := queueOf(ctx, api, cmp.Or(args...))
		if err != nil {
			return err
		}
		if *f.json {
			return cmdline.PrintRows(e, true, queue, nil, "")
		}
		t := cmdline.NewTable("JOB ID", "RUN ID", "SINCE", "TASKS", "EXPECTED START", "COMMAND")
		for _, r := range queue {
			start := cmp.Or(r.ExpectedStart, "unknown")
			if r.State == "suspended" {
				start = r.State
			} else if r.Kept {
				start += " (room is kept)"
			}
			t.Add(r.Job, r.ID, r.CreatedAt, strconv.Itoa(r.Waiting), start, cmdline.Excerpt(r.Command))
		}
		return f.write(e, t, 1, "no runs are waiting")
	})
	return c
}

// queueOf returns the runs of a job that wait or are suspended, or those of the cluster if job is "".
func queueOf(ctx context.Context, api *client.Client, job string) ([]client.WaitingRun, error) {
	queue, err := client.All(ctx, api.RunQueue, client.Query{Object: job})
	if !cmdline.IsNotFound(err) {
		return slices.DeleteFunc(queue, func(r client.WaitingRun) bool { return r.State != "waiting" && r.State != "suspended" }), err
	}
	runs, err := runsOf(ctx, api, job, "state=waiting") // older masters have no more to say
	for i := range runs {
		r := runs[len(runs)-1-i]
		queue = append(queue, client.WaitingRun{Run: r, Waiting: len(r.Tasks)})
	}
	return queue, err
}

func jobSuspend(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "suspend JOB [RUN]", Short: "Take a run out of the queue, and stop its tasks for now",
		Long: "Take a run out of the queue and stop its tasks, which have their grace period for a checkpoint. They start again\n" +
			"after `dcos job resume`. That uses up no retry, and the run's timeout stands still. Elements of an array that have\n" +
			"ended stay so. A run's id is enough; a job's name means its newest run.",
		Example: "  dcos job suspend 20260131030000a1b2c",
	}
	restart := c.Flags().Bool("restart", false, "also stop the tasks of a run without retries, although they will start from the beginning")
	return runCommand(e, c, func(ctx context.Context, api *client.Client, id string) (client.Run, error) {
		return api.SuspendRun(ctx, id, *restart)
	})
}

func jobResume(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "resume JOB [RUN]", Short: "Put a suspended run back at its place in the queue", Example: "  dcos job resume 20260131030000a1b2c"}
	return runCommand(e, c, func(ctx context.Context, api *client.Client, id string) (client.Run, error) {
		return api.ResumeRun(ctx, id)
	})
}

// runCommand completes a command that changes the run which its arguments name.
func runCommand(e *cmdline.Env, c *cobra.Command, change func(context.Context, *client.Client, string) (client.Run, error)) *cobra.Command {
	c.Args, c.ValidArgsFunction = cmdline.RangeArgs(1, 2), cmdline.Complete(e, jobNames)
	dry, asJSON := cmdline.DryRunFlag(c), cmdline.JSONFlag(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		if args[0] == "" { // as from a variable that is not set; to namedRun it means any job
			return cmdline.Usagef("the name is empty; `dcos job show runs` lists the runs")
		}
		named, err := namedRun(ctx, api, args)
		if err != nil {
			return err
		}
		run, err := cmdline.Change(e, api, *dry, func(api *client.Client) (client.Run, error) { return change(ctx, api, named.ID) })
		if err != nil || *asJSON {
			return cmdline.PrintAnswer(e, run, err)
		}
		fmt.Fprintf(e.Out, "Run %s is %s\n", run.ID, run.State)
		return nil
	})
	return c
}
