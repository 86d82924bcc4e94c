// Package bench measures this binary against its budgets.
//
// It contains the benchmarks, the file with the budgets, and the table of
// results. Each figure is the median of several runs. A throughput only counts if
// everything that was acknowledged is found again after the disk lost all
// unsynced data. No process, mount, control group or file is left behind. A
// missed budget is printed and nothing else: benchmarks assert nothing. They run
// production code and contain no decisions of their own.
package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"time"
)

// Options control what is measured and how.
type Options struct {
	JSON   bool   // print JSON rows instead of a table
	Run    string // regular expression for the names of rows; "" means all
	Rounds int    // runs of each benchmark; 0 means 5
	// Binary is the program to measure; "" means this program.
	Binary string
	// Progress receives the name of each benchmark as it runs; nil means none.
	Progress io.Writer
	// Against is another binary to measure and compare with; "" means none.
	Against string
	// FsyncDelay is added to each fsync. It requires strace.
	FsyncDelay time.Duration
}

// ErrNotMeasured is returned if a benchmark could not run. Its row contains the
// reason.
var ErrNotMeasured = errors.New("some rows could not be measured")

// sizes determine how much is measured. Tests use small ones.
type sizes struct {
	rounds     int
	nodes      int // simulated nodes without agents
	instances  int // in all apps together
	submits    int // in one round
	window     time.Duration
	settle     time.Duration
	writers    int           // connections
	few, many  int           // tasks
	crowd      int           // tasks on one agent for the rows that end with -500
	logParts   int           // parts of 16 MiB that a task writes
	image      int           // compressed size of the pulled image in bytes
	fleet      int           // simulated agents
	tasks      int           // tasks on simulated agents for fleet-memory
	batch      int           // tasks of fleet-batch
	frameworks int           // of offer-pass and framework-memory
	million    int           // tasks of the million rows
	runs       int           // in one round of job-runs
	history    int           // finished runs of run-history
	failovers  int           // rounds of the failover rows
	mixed      int           // tasks that wait for a pool
	waves      int           // tasks in a day of waves
	delay      time.Duration // Options.FsyncDelay
}

func fullSizes(rounds int) sizes {
	if rounds <= 0 {
		rounds = 5
	}
	return sizes{
		rounds: rounds, nodes: 5000, instances: 10_000, submits: 30,
		window: 10 * time.Second, settle: 3 * time.Second, writers: 128, few: 20, many: 100, crowd: 500, logParts: 128, image: 100_000_000,
		fleet: 5000, tasks: 50_000, batch: 1000, million: 1_000_000, failovers: 10 * rounds, runs: 500, history: 100_000,
		frameworks: 200, mixed: 340, waves: 3000,
	}
}

// benchmark measures one or more rows.
type benchmark struct {
	rows []string
	run  func(ctx context.Context, b *bench) ([]figure, error)
}

// bench is one run of the suite.
type bench struct {
	sizes
	binary string
	wanted func(row string) bool
	say    func(format string, args ...any)
}

func suite() []benchmark {
	return []benchmark{
		{[]string{"dev-start"}, devStart},
		{[]string{"submit-start"}, submitStart},
		{[]string{"image-start"}, imageStart},
		{[]string{"image-pull"}, imagePull},
		{[]string{"exec-true"}, execTrue},
		{[]string{"run-true", "run-overhead"}, runTrue},
		{[]string{"job-runs"}, jobRuns},
		{[]string{"run-history"}, runHistory},
		{[]string{"apply-unchanged"}, applyUnchanged},
		{[]string{"alert-delay"}, alertDelay},
		{[]string{"task-memory-20", "task-memory-100", "agent-rss", "agent-cpu"}, agentCosts},
		{[]string{"agent-rss-500", "agent-cpu-500", "shim-memory"}, crowded},
		{[]string{"log-throughput"}, logSpeed},
		{[]string{"binary-size"}, binarySize},
		{[]string{"decide-one-app", "decide-20-apps", "decide-spread"}, decide},
		{[]string{"commit-one-app", "commit-20-apps", "commit-spread"}, commit},
		{apiRows(), apiSpeed},
		{[]string{"write-3-masters"}, apiSpeedOfThree},
		{[]string{"team-read-app", "team-list"}, teamSpeed},
		{fleetRows(), withFleet},
		{[]string{"fleet-reconnect"}, reconnect},
		{[]string{"steered-cpu", "steered-memory"}, autoscaled},
		{[]string{"offer-pass"}, offerPass},
		{[]string{"framework-offer", "framework-launch", "framework-memory"}, withFrameworks},
		{[]string{"vip-connect"}, vipConnect},
		{[]string{"vip-change", "vip-work"}, vipFleet},
		{[]string{"failover-killed", "failover-killed-p99", "failover-silent"}, failover},
		{[]string{"pool-call"}, poolCall},
		{[]string{"pool-plan"}, poolPlan},
		{[]string{"pool-cost", "pool-steady"}, poolCost},
		{[]string{"pool-waves"}, poolWaves},
		{[]string{"million-memory", "million-snapshot", "million-restart"}, million},
	}
}

// Main measures and prints the results. It returns ErrNotMeasured if a benchmark
// could not run; a missed budget is not an error.
func Main(ctx context.Context, o Options, out io.Writer) error {
	return o.measure(ctx, fullSizes(o.Rounds), out)
}

func (o Options) measure(ctx context.Context, s sizes, out io.Writer) error {
	s.delay = o.FsyncDelay
	if _, err := exec.LookPath("strace"); err != nil && s.delay > 0 {
		return fmt.Errorf("a delay of fsync needs strace: %w", err)
	}
	if o.Against != "" {
		return o.compare(ctx, s, out)
	}
	match, err := regexp.Compile(o.Run)
	if err != nil {
		return fmt.Errorf("invalid regular expression for rows: %w", err)
	}
	budgets, err := Budgets()
	if err != nil {
		return err
	}
	b := &bench{sizes: s, binary: o.Binary, wanted: match.MatchString, say: func(string, ...any) {}}
	if o.Progress != nil {
		b.say = func(format string, args ...any) { fmt.Fprintf(o.Progress, format+"\n", args...) }
	}
	if b.binary == "" {
		if b.binary, err = os.Executable(); err != nil {
			return fmt.Errorf("find this binary: %w", err)
		}
	}
	head := machine() // before the benchmarks add to the load
	rows, failed := b.all(ctx, budgets)
	if len(rows) == 0 {
		return fmt.Errorf("no row matches %q", o.Run)
	}
	if o.JSON {
		err = writeJSON(out, rows)
	} else {
		err = writeTable(out, fmt.Sprintf("%s; medians of %d runs", head, s.rounds), rows)
	}
	if err == nil && failed {
		err = ErrNotMeasured
	}
	return err
}

// all runs the benchmarks for the wanted rows.
func (b *bench) all(ctx context.Context, budgets []Budget) (rows []Row, failed bool) {
	figures, faults := map[string]figure{}, map[string]string{}
	for _, one := range suite() {
		wanted := false
		for _, row := range one.rows {
			wanted = wanted || b.wanted(row)
		}
		if !wanted {
			continue
		}
		got, err := b.overFloors(ctx, one, budgets)
		for _, f := range got {
			figures[f.row] = f
		}
		for _, row := range one.rows {
			if err != nil {
				faults[row] = err.Error()
			}
			if f, ok := figures[row]; ok && err != nil && len(got) == len(one.rows) {
				f.note += "; cleanup failed: " + err.Error() // all rows have values, so the error came later
				figures[row] = f
			}
		}
	}
	for _, budget := range budgets {
		if !b.wanted(budget.Name) {
			continue
		}
		r := newRow(budget)
		if f, ok := figures[budget.Name]; ok {
			r.fill(budget, f)
		} else {
			failed = true
			r.Note = "could not run: " + faults[budget.Name]
		}
		rows = append(rows, r)
	}
	return rows, failed
}

// overFloors runs a benchmark, after the floors of its rows.
func (b *bench) overFloors(ctx context.Context, one benchmark, budgets []Budget) (got []figure, err error) {
	ofFloor, ofRow := map[string]float64{}, map[string]float64{}
	for _, budget := range budgets {
		if budget.Floor == "" || !b.wanted(budget.Name) || !slices.Contains(one.rows, budget.Name) {
			continue
		}
		if ofFloor[budget.Floor] == 0 {
			if ofFloor[budget.Floor], err = b.floor(ctx, budget.Floor); err != nil {
				return nil, err
			}
		}
		ofRow[budget.Name] = ofFloor[budget.Floor]
	}
	got, err = one.run(ctx, b)
	for i := range got {
		got[i].floor = ofRow[got[i].row]
	}
	return got, err
}

func binarySize(_ context.Context, b *bench) ([]figure, error) {
	st, err := os.Stat(b.binary)
	if err != nil {
		return nil, fmt.Errorf("read the size of the binary: %w", err)
	}
	return []figure{{row: "binary-size", value: float64(st.Size()) / 1e6}}, nil
}
