package hunt

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
)

// keptFile is where sim.Kept comes from.
const keptFile = "pkg/sim/kept.txt"

// keptSeed is a line of keptFile.
type keptSeed struct {
	run     Options  // its Seed is 0 if the number is not on record
	holders []string // names of tests and mutants
}

// parseKept parses the text of keptFile. It refuses a fault of the product that nothing holds.
func parseKept(text string) ([]keptSeed, error) {
	var all []keptSeed
	for i, line := range strings.Split(text, "\n") {
		if line == "" || line[0] == '#' {
			continue
		}
		f := strings.Split(line, "|")
		for k := range f {
			f[k] = strings.TrimSpace(f[k])
		}
		if len(f) != 4 || !slices.Contains([]string{"product", "simulator", "unknown"}, f[1]) || f[2] == "" {
			return nil, fmt.Errorf("%s:%d: write `SEED | product, simulator or unknown | CAUSE | TESTS`", keptFile, i+1)
		}
		k := keptSeed{holders: strings.Fields(f[3])}
		if f[1] == "product" && len(k.holders) == 0 {
			return nil, fmt.Errorf("%s:%d: name the test or the planted bug that holds this fault", keptFile, i+1)
		}
		if f[0] != "-" {
			var err error
			if k.run, err = parseOptions(strings.Fields("--seed "+f[0]), io.Discard); err != nil {
				return nil, fmt.Errorf("%s:%d: %w", keptFile, i+1, err)
			}
		}
		all = append(all, k)
	}
	return all, nil
}

// keptLine returns the line of keptFile for a failure whose cause is yet to be found.
func (f failure) keptLine() string {
	what, _, _ := strings.Cut(f.Violation, "\n")
	return fmt.Sprintf("%s | unknown | %.200s |", f.name(), strings.ReplaceAll(what, "|", "/"))
}

// runKept runs the seeds of a text in the format of keptFile.
func runKept(ctx context.Context, o Options, text string, out io.Writer) error {
	all, err := parseKept(text)
	if err != nil {
		return err
	}
	var batches []Options
	for _, k := range all {
		if b := k.run; b.Seed != 0 {
			b.Self, b.From, b.count = o.Self, b.Seed, 1
			batches = append(batches, b)
		}
	}
	from := time.Now()
	t, err := spread(ctx, batches, o.Jobs, reporter(out))
	fmt.Fprintf(out, "sim: %d kept seeds in %v, %d failures\n", t.runs, time.Since(from).Round(100*time.Millisecond), len(t.failed))
	if t.nameFailures(out); err == nil && len(t.failed) > 0 {
		return ErrFound
	}
	return err
}
