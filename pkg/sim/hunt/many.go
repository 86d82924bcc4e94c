package hunt

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/dcos-go/dcos/pkg/lazy"
	"github.com/dcos-go/dcos/pkg/sim"
)

// most is the highest number of seeds per child process. A new process needs
// time to map its memory: 10 % of the total for 5 seeds.
const most = 50

// tally sums up the outcomes of many seeds.
type tally struct {
	runs, events int
	counts       map[string]int
	failed       []failure
	slowest      time.Duration // longest time to come to rest
	kinds        int           // least number of kinds of faults in a run
	mildest      uint64        // seed of that run
}

func (t *tally) add(o sim.Outcome) {
	t.runs++
	if t.runs == 1 || o.Kinds < t.kinds {
		t.kinds, t.mildest = o.Kinds, o.Seed
	}
	t.events += o.Events
	for k, n := range o.Counts {
		t.counts[k] += n
	}
	t.slowest = max(t.slowest, o.Converged)
}

// failure is the outcome of a seed that has failed, and the options of its run.
type failure struct {
	sim.Outcome
	run Options
}

// name returns the seed with the flags that it needs.
func (f failure) name() string {
	if !f.run.Clouds && f.run.Length == usualLength {
		return fmt.Sprint(f.Seed)
	}
	return fmt.Sprint(f.Seed, " ", strings.Join(f.run.runFlags(), " "))
}

// reporter returns a function for spread that prints each failure, the first with its events.
func reporter(out io.Writer) func(failure) bool {
	first := true
	return func(f failure) bool {
		report(out, f.run, f.Outcome, first)
		first = false
		return true
	}
}

// nameFailures prints one line with all seeds that have failed, if there are any.
func (t *tally) nameFailures(out io.Writer) {
	var names []string
	for _, f := range t.failed {
		names = append(names, f.name())
	}
	if len(names) > 0 {
		fmt.Fprintf(out, "sim: failed seeds: %s\n", strings.Join(names, ", "))
	}
}

// print prints the counts and a summary, and returns the expected events that never occurred.
func (t *tally) print(out io.Writer, o Options, took time.Duration) (never []string) {
	table := sim.Table
	if o.Clouds {
		table = sim.CloudTable
	}
	if never = table(out, t.counts); len(never) > 0 {
		fmt.Fprintf(out, "never: %s\n", strings.Join(never, ", "))
	}
	if o.Clouds {
		fmt.Fprintf(out, "sim: %d seeds with clouds in %v: %d events, %d leaders, %d machines started, %d failures; the longest wait without faults took %v\n",
			t.runs, took, t.events, t.counts["event leader elected"], t.counts["event machine started"], len(t.failed), t.slowest.Round(time.Second))
		return never
	}
	fmt.Fprintf(out, "sim: %d seeds of %v in %v: %d events, at least %d kinds of faults, %d writes acknowledged, %d leaders, %d processes started, %d failures; at rest within %v\n",
		t.runs, o.Length, took, t.events, t.kinds, t.counts["event write acknowledged"],
		t.counts["event leader elected"], t.counts["event process started"], len(t.failed), t.slowest)
	return never
}

// enough is the number of seeds in which every expected event must occur.
const enough = 500

// runMany runs all seeds, whatever fails, and prints the counts of all events. It ends with
// the seeds that have failed, also if it is interrupted.
func runMany(ctx context.Context, o Options, out io.Writer) error {
	from := time.Now()
	t, err := spread(ctx, o.batches(most), o.Jobs, reporter(out))
	var never []string
	if err == nil {
		never = t.print(out, o, time.Since(from).Round(100*time.Millisecond))
	}
	if err == nil && o.Replay {
		err = replay(ctx, o, t.failed, out)
	}
	if len(t.failed) > 0 {
		fmt.Fprintf(out, "sim: add to %s, with the cause once it is known:\n", keptFile)
	}
	for _, f := range t.failed {
		fmt.Fprintln(out, f.keptLine())
	}
	t.nameFailures(out)
	switch {
	case err != nil:
		return err
	case len(t.failed) > 0:
		return ErrFound
	case t.kinds < sim.LeastKinds && o.Length >= usualLength && !o.Clouds:
		fmt.Fprintf(out, "sim: seed %d had only %d kinds of faults, expected at least %d\n", t.mildest, t.kinds, sim.LeastKinds)
		return ErrFound
	case len(never) > 0 && t.runs >= enough:
		fmt.Fprintf(out, "sim: some expected events never occurred: a fault does not reach its target\n")
		return ErrFound
	}
	return nil
}

// batches divides the seeds among child processes. The last batches are small, so that all
// jobs end together.
func (o Options) batches(largest int) (all []Options) {
	for done := 0; done < o.Seeds; {
		batch, n := o, max(1, min(largest, (o.Seeds-done)/(4*max(o.Jobs, 1))))
		batch.From, batch.count = o.From+uint64(done), uint64(n)
		all, done = append(all, batch), done+n
	}
	return all
}

// spread runs batches in parallel. It passes the failures to goOn, one at a time, and stops
// if that returns false. The tally has what was run, also with an error.
func spread(ctx context.Context, batches []Options, jobs int, goOn func(failure) bool) (tally, error) {
	t := tally{counts: map[string]int{}}
	var mu sync.Mutex
	work, ctx := errgroup.WithContext(ctx)
	work.SetLimit(max(jobs, 1))
	for _, b := range batches {
		work.Go(func() error { // until the batch or ctx ends
			got, err := child(ctx, b, b.Self, b.From, b.count)
			mu.Lock()
			defer mu.Unlock()
			for _, g := range got {
				if t.add(g); g.Violation == "" {
					continue
				}
				if t.failed = append(t.failed, failure{g, b}); !goOn(failure{g, b}) {
					return ErrFound
				}
			}
			return cmp.Or(ctx.Err(), err)
		})
	}
	err := work.Wait()
	slices.SortFunc(t.failed, func(a, b failure) int { return cmp.Compare(a.Seed, b.Seed) })
	if errors.Is(err, ErrFound) {
		return t, nil
	}
	return t, err
}

// crash matches what the Go runtime prints when it ends a process.
var crash = lazy.Regexp(`(?m)^(fatal error|panic): .*`)

// child runs a batch of seeds in a child process. If a seed makes that crash, it has failed,
// and another process runs the rest.
func child(ctx context.Context, o Options, program []string, from, n uint64) ([]sim.Outcome, error) {
	args := slices.Concat(program[1:], []string{"--child", "--from", strconv.FormatUint(from, 10), "--count", strconv.FormatUint(n, 10)}, o.runFlags())
	cmd := exec.CommandContext(ctx, program[0], args...)
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	err := cmd.Run()
	var got []sim.Outcome
	for dec := json.NewDecoder(&stdout); ; {
		var one sim.Outcome
		if derr := dec.Decode(&one); derr != nil {
			if err == nil && !errors.Is(derr, io.EOF) {
				err = derr
			}
			break
		}
		got = append(got, one)
	}
	if why, done := crash().Find(stderr.Bytes()), uint64(len(got)); err != nil && why != nil && done < n {
		rest, err := child(ctx, o, program, from+done+1, n-done-1)
		return slices.Concat(got, []sim.Outcome{{Seed: from + done, At: "?", Violation: string(why)}}, rest), err
	}
	if err != nil {
		return got, fmt.Errorf("sim: the process for seeds %d to %d: %w: %s", from, from+n-1, err, bytes.TrimSpace(stderr.Bytes()))
	}
	if uint64(len(got)) != n {
		return got, fmt.Errorf("sim: the process for seeds %d to %d returned %d outcomes", from, from+n-1, len(got))
	}
	return got, nil
}

// replayed is the number of successful seeds that are replayed.
const replayed = 5

// replay runs seeds twice and compares their whole traces.
func replay(ctx context.Context, o Options, failed []failure, out io.Writer) error {
	var seeds []uint64
	for _, f := range failed {
		seeds = append(seeds, f.Seed)
	}
	for i := range min(replayed, o.Seeds) {
		seeds = append(seeds, o.From+uint64(i))
	}
	for _, seed := range seeds {
		a, err := traceOf(ctx, o, o.Self, seed)
		if err != nil {
			return err
		}
		b, err := traceOf(ctx, o, o.Self, seed)
		if err != nil {
			return err
		}
		if !bytes.Equal(a, b) {
			at := 0
			for at < len(a) && at < len(b) && a[at] == b[at] {
				at++
			}
			fmt.Fprintf(out, "seed %d: two runs differ at byte %d: %.120q and %.120q\n", seed, at, a[at:], b[at:])
			return ErrFound
		}
	}
	fmt.Fprintf(out, "sim: %d seeds replayed, traces equal byte for byte\n", len(seeds))
	return nil
}

// runAgain runs one seed several times and compares the whole traces, which
// include the outcome. The outcome must also be the same without a trace and
// after another seed in the same process.
func runAgain(ctx context.Context, o Options, program []string, out io.Writer) error {
	among, err := child(ctx, o, program, o.Seed-1, 2)
	if err != nil {
		return err
	}
	want := verdict(o, among[1])
	var first []byte
	for i := range o.Again {
		text, err := traceOf(ctx, o, program, o.Seed)
		switch {
		case err != nil:
			return err
		case i == 0:
			first = text
		case !bytes.Equal(first, text):
			fmt.Fprintf(out, "seed %d: run %d of %d differs from the first\n", o.Seed, i+1, o.Again)
			return ErrFound
		}
	}
	if !bytes.Contains(first, []byte("\n"+want+"\n")) {
		fmt.Fprintf(out, "seed %d: the result differs without a trace and after another seed: %s\n", o.Seed, want)
		return ErrFound
	}
	fmt.Fprintf(out, "%s\nsim: seed %d run %d times, %d bytes of trace equal each time\n", want, o.Seed, o.Again, len(first))
	if among[1].Violation != "" {
		return ErrFound
	}
	return nil
}

func traceOf(ctx context.Context, o Options, program []string, seed uint64) ([]byte, error) {
	args := slices.Concat(program[1:], []string{"--seed", strconv.FormatUint(seed, 10), "--trace"}, o.runFlags())
	cmd := exec.CommandContext(ctx, program[0], args...)
	text, err := cmd.Output()
	var exit *exec.ExitError
	if err != nil && (!errors.As(err, &exit) || exit.ExitCode() != 1) {
		return nil, fmt.Errorf("sim: replay of seed %d: %w", seed, err)
	}
	return text, nil
}
