package bench

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// submitters is how many requests that start runs are under way at a time.
const submitters = 16

// runTrue measures how long a user waits for `dcos run -- true`: a whole process, from its
// start to its exit.
func runTrue(ctx context.Context, b *bench) (_ []figure, err error) {
	r, err := b.dev(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, r.end()) }()
	b.say("run-true")
	starts, err := b.timeSubmits(ctx, r, "submit-start", "")
	if err != nil {
		return nil, err
	}
	var medians []float64
	for range b.rounds {
		var ms []float64
		for range b.submits {
			cmd := exec.CommandContext(ctx, b.binary, "run", "--", "true")
			cmd.Env = r.agent.cmd.Env
			from := time.Now()
			if out, err := cmd.CombinedOutput(); err != nil {
				return nil, fmt.Errorf("dcos run -- true: %w: %s", err, out)
			}
			ms = append(ms, float64(time.Since(from))/1e6)
		}
		medians = append(medians, median(ms))
	}
	took := summarize("run-true", medians, fmt.Sprintf("medians of %d each; %s", b.submits, r.isolation(ctx)))
	note := fmt.Sprintf("%s ms against %s ms, on one cluster", number(took.value), number(starts[0].value))
	return []figure{took, {row: "run-overhead", value: took.value / starts[0].value, note: note}}, nil
}

// jobRuns measures how many runs of a trivial job one node finishes in a second.
func jobRuns(ctx context.Context, b *bench) (_ []figure, err error) {
	r, err := b.pair(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, r.end()) }()
	var rates []float64
	for round := range b.rounds {
		b.say("job-runs %d of %d", round+1, b.rounds)
		id, from := fmt.Sprint("bench.true-", round), time.Now()
		if err := runJob(ctx, r.client, r.children, id, "true", b.runs); err != nil {
			return nil, err
		}
		rates = append(rates, float64(b.runs)/time.Since(from).Seconds())
	}
	return []figure{summarize("job-runs", rates, fmt.Sprintf("%d runs each, from the first request to the last result; %s", b.runs, r.isolation(ctx)))}, nil
}

// runJob creates a job that runs a program, and returns when n runs of it have succeeded.
func runJob(ctx context.Context, api *client.Client, children []*child, id, program string, n int) error {
	if _, err := api.CreateJob(ctx, fmt.Appendf(nil, `{"id":%q,"run":{"args":[%q],"cpus":0.01,"mem":32}}`, id, program)); err != nil {
		return fmt.Errorf("create job %s: %w", id, err)
	}
	starts, starting := errgroup.WithContext(ctx)
	starts.SetLimit(submitters)
	for range n {
		starts.Go(func() error {
			_, err := api.StartRun(starting, client.RunRequest{Job: id})
			return err
		})
	}
	if err := starts.Wait(); err != nil {
		return fmt.Errorf("start a run of job %s: %w", id, err)
	}
	return await(ctx, "the runs of job "+id, 20*time.Millisecond, children, func() (bool, error) {
		j, err := api.JobStatus(ctx, id)
		if j.Failures > 0 {
			return false, fmt.Errorf("%d of them have failed: %s", j.Failures, j.Why)
		}
		return j.Successes == int64(n), err
	})
}

// runHistory measures what a long history of runs adds to a master's memory.
func runHistory(ctx context.Context, b *bench) (_ []figure, err error) {
	g, err := b.cluster(ctx, 1)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, g.end()) }()
	const agents, jobs = 8, 50
	if err := g.agents(ctx, agents); err != nil {
		return nil, err
	}
	memory := func() (float64, error) {
		if !sleep.For(ctx, b.window) {
			return 0, ctx.Err()
		}
		return procBytes(g.masters[0].pid(), "status", "VmRSS:")
	}
	before, err := memory()
	if err != nil {
		return nil, err
	}
	from, each := time.Now(), b.history/jobs
	for i := range jobs {
		b.say("run-history: %d of %d runs", i*each, jobs*each)
		if err := runJob(ctx, g.masters[0].client, g.children(), fmt.Sprint("bench.exit-", i), "exit", each); err != nil {
			return nil, err
		}
	}
	rate := float64(jobs*each) / time.Since(from).Seconds()
	after, err := memory()
	if err != nil {
		return nil, err
	}
	note := fmt.Sprintf("from %s to %s MB; %d runs of %d jobs on %d simulated agents, %s a second", number(before/1e6), number(after/1e6), jobs*each, jobs, agents, number(rate))
	return []figure{{row: "run-history", value: (after - before) / 1e6, note: note}}, nil
}
