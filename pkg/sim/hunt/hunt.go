// Package hunt implements `dcos sim`, which looks for seeds that fail.
//
// It owns the command line, the processes that run seeds in parallel, the
// replays that compare traces byte for byte, and the mutants: bugs that are
// planted in the real source files to test whether the simulator finds them. A
// reported failure has its seed and the command that reproduces it. The package
// must not judge runs: package sim does.
package hunt

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/sim"
)

// Options are the options of `dcos sim`.
type Options struct {
	// Self is the command line, without options, that starts this simulator.
	Self []string

	Seed   uint64        // run only this seed, in this process
	Trace  bool          // print the whole trace of Seed
	Seeds  int           // number of seeds to run in child processes
	From   uint64        // the first of them
	Length time.Duration // virtual duration of each run
	Clouds bool          // run pools against hostile providers instead; Length does not apply
	Kept   bool          // run the seeds of sim.Kept instead, each with its own flags
	Jobs   int
	Again  int    // how often to run Seed and compare the traces
	Replay bool   // run failing seeds twice more and compare the traces
	Mutate bool   // test all mutants afterwards
	Mutant string // test only these mutants, separated by commas
	Source string // source tree for the mutants; "" to search for it
	child  bool   // print outcomes as JSON for the parent process
	count  uint64 // number of seeds of a child
}

// run returns the run of a seed.
func (o Options) run(seed uint64) sim.Run {
	if o.Clouds {
		return sim.Run{Seed: seed, Cloud: &sim.Cloud{}}
	}
	return sim.Run{Seed: seed, Length: o.Length}
}

// runFlags returns the flags that make another process do the same runs.
func (o Options) runFlags() []string {
	if o.Clouds {
		return []string{"--clouds"}
	}
	return []string{"--minutes", strconv.FormatFloat(o.Length.Minutes(), 'g', -1, 64)}
}

// ErrFound reports that an invariant was violated or that a mutant was not
// caught. The details have been printed.
var ErrFound = errors.New("the simulation has failed")

// Command runs the simulator with command-line arguments; see Options.Self for
// self. It returns dcos.ErrInvalid if the arguments are invalid.
func Command(ctx context.Context, self, args []string, out io.Writer) error {
	o, err := parseOptions(args, out)
	if errors.Is(err, flag.ErrHelp) {
		return nil
	}
	if err != nil {
		return err
	}
	o.Self = self
	return Main(ctx, o, out)
}

// usualLength is the virtual duration of a run without --minutes.
const usualLength = 10 * time.Minute

// parseOptions parses a command line, and prints its help to out.
func parseOptions(args []string, out io.Writer) (o Options, err error) {
	flags := flag.NewFlagSet("sim", flag.ContinueOnError)
	flags.SetOutput(out)
	minutes := usualLength.Minutes()
	flags.Uint64Var(&o.Seed, "seed", 0, "run this one seed and print the hash of its trace")
	flags.BoolVar(&o.Trace, "trace", false, "with --seed: print the whole trace")
	flags.IntVar(&o.Again, "replay", 1, "with --seed: run it this many times, each in its own process, and compare the traces and results byte for byte, also of failures")
	flags.IntVar(&o.Seeds, "seeds", 300, "number of seeds to run")
	flags.Uint64Var(&o.From, "from", 1, "first seed to run")
	flags.Float64Var(&minutes, "minutes", minutes, "virtual minutes of each run")
	flags.BoolVar(&o.Clouds, "clouds", false, "run pools of rented machines against hostile providers, for some virtual hours each")
	flags.BoolVar(&o.Kept, "kept", false, "run the seeds that have failed before, from "+keptFile+", in place of --seeds")
	flags.IntVar(&o.Jobs, "jobs", runtime.NumCPU(), "number of processes that run seeds in parallel")
	flags.BoolVar(&o.Replay, "replay-check", false, "run a sample of seeds, and every seed that fails, twice more and compare the traces byte for byte")
	flags.BoolVar(&o.Mutate, "mutants", false, "afterwards plant known bugs in the source and check that each is caught (needs the source tree and a Go toolchain)")
	flags.StringVar(&o.Mutant, "mutant", "", "plant only this bug, or several: A,B")
	flags.StringVar(&o.Source, "source", "", "source tree in which bugs are planted (default: the module of the working directory)")
	flags.BoolVar(&o.child, "child", false, "print results as JSON; used by the simulator itself")
	flags.Uint64Var(&o.count, "count", 1, "number of seeds of a child process")
	if err := flags.Parse(args); err != nil {
		return o, fmt.Errorf("sim: %w: %w", dcos.ErrInvalid, err)
	}
	if flags.NArg() > 0 {
		return o, fmt.Errorf("sim: %w: unexpected argument %q", dcos.ErrInvalid, flags.Arg(0))
	}
	if o.Seeds < 1 || o.Jobs < 1 || o.Again < 1 {
		return o, fmt.Errorf("sim: %w: --seeds %d, --jobs %d, --replay %d: give at least 1 of each", dcos.ErrInvalid, o.Seeds, o.Jobs, o.Again)
	}
	one := false
	flags.Visit(func(f *flag.Flag) { one = one || f.Name == "seed" })
	if one && o.Seed == 0 {
		return o, fmt.Errorf("sim: %w: --seed 0: the first seed is 1", dcos.ErrInvalid)
	}
	if one && (o.Mutate || o.Mutant != "") {
		return o, fmt.Errorf("sim: %w: --seed runs without planted bugs: use --from %d to look for one from that seed on", dcos.ErrInvalid, o.Seed)
	}
	o.Length = time.Duration(minutes * float64(time.Minute))
	if o.Length < sim.Least {
		return o, fmt.Errorf("sim: %w: --minutes %v: a run needs at least %v", dcos.ErrInvalid, minutes, sim.Least)
	}
	return o, nil
}

// Main runs the simulator. It returns ErrFound if the product has failed, and
// another error if the simulation could not be completed.
func Main(ctx context.Context, o Options, out io.Writer) error {
	var found error
	switch {
	case o.child:
		return runChild(ctx, o, out)
	case o.Seed != 0 && o.Again > 1:
		return runAgain(ctx, o, o.Self, out)
	case o.Seed != 0:
		return runOne(ctx, o, out)
	case o.Kept:
		found = runKept(ctx, o, sim.Kept, out)
	case o.Mutant == "":
		found = runMany(ctx, o, out)
	}
	if found != nil || !o.Mutate && o.Mutant == "" {
		return found // a seed that fails without a mutant would seem to catch them all
	}
	return runMutants(ctx, o, out)
}

// runChild runs a few seeds and prints one outcome per line.
func runChild(ctx context.Context, o Options, out io.Writer) error {
	runtime.GOMAXPROCS(1) // runs are sequential, and each job has its own processor: 20 % faster
	// Most memory is short-lived, so collect seldom. 400 % and 6,000 % take 10 %
	// longer.
	debug.SetGCPercent(1500)
	debug.SetMemoryLimit(1 << 30)
	useHugePages(900 << 20)
	enc := json.NewEncoder(out)
	for seed := o.From; seed < o.From+o.count && ctx.Err() == nil; seed++ {
		// A run is hundreds of times faster than real time, unless a core never returns.
		stuck := time.AfterFunc(o.Length, func() { panic("the run does not end") })
		got := sim.Seeded(o.run(seed))
		stuck.Stop()
		if err := enc.Encode(got); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// runOne runs one seed in this process and prints the result.
func runOne(ctx context.Context, o Options, out io.Writer) error {
	r := o.run(o.Seed)
	if o.Trace {
		r.Trace = func(line string) { fmt.Fprintln(out, line) }
	}
	ran := make(chan sim.Outcome, 1)
	go func() { ran <- sim.Seeded(r) }() // until the run or the process ends
	var got sim.Outcome
	select {
	case <-ctx.Done():
		return ctx.Err()
	case got = <-ran:
	}
	if got.Violation != "" {
		report(out, o, got, !o.Trace)
		return ErrFound
	}
	fmt.Fprintf(out, "%s\n", verdict(o, got))
	return nil
}

// verdict returns a line that must be equal for all runs of a seed.
func verdict(o Options, got sim.Outcome) string {
	if got.Violation != "" {
		return fmt.Sprintf("seed %d fails at %s s, %d events, trace %016x: %s", got.Seed, got.At, got.Events, got.Hash, got.Violation)
	}
	if o.Clouds {
		return fmt.Sprintf("seed %d: %d events, %d machines started, trace %016x", got.Seed, got.Events, got.Counts["event machine started"], got.Hash)
	}
	return fmt.Sprintf("seed %d: %d events in %v, at rest %v after the faults, trace %016x", got.Seed, got.Events, o.Length, got.Converged, got.Hash)
}

// report prints a failure and the command that reproduces it, optionally with
// the events before the failure.
func report(out io.Writer, o Options, got sim.Outcome, events bool) {
	if events {
		for _, line := range got.Last {
			fmt.Fprintln(out, line)
		}
	}
	fmt.Fprintf(out, "%s\n", verdict(o, got))
	fmt.Fprintf(out, "reproduce: dcos sim --seed %d %s --trace\n", got.Seed, strings.Join(o.runFlags(), " "))
}
