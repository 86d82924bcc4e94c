package hunt

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// mutant is a bug that is planted by replacing a text in one file.
type mutant struct {
	name   string
	file   string // below the module
	breaks string
	clouds bool // it takes runs with clouds to find it
	before string
	after  string
}

// mutantSeeds is the number of seeds within which a mutant must be caught. Some
// show in about one seed of a hundred, and must not escape new seeds by chance.
const mutantSeeds = 600

// runMutants builds the simulator with the mutants and runs seeds until each
// is caught. If one is not, the simulator is too weak.
func runMutants(ctx context.Context, o Options, out io.Writer) error {
	if _, err := exec.LookPath("go"); err != nil {
		return errors.New("sim: --mutants needs a Go toolchain, but `go` was not found: install Go or leave out --mutants")
	}
	root, err := sourceRoot(o.Source)
	if err != nil {
		return err
	}
	all, err := readMutants(root, o.Mutant)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "dcos-mutants-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	p := panel{o: o, out: out, root: root, dir: dir, queue: all}
	if len(all) > 1 {
		if err := p.buildShared(ctx); err != nil {
			return err
		}
	}
	var work sync.WaitGroup
	for range max(o.Jobs, 1) {
		work.Go(func() { // until there are no more mutants, or ctx ends
			for m, ok := p.next(); ok && ctx.Err() == nil; m, ok = p.next() {
				p.test(ctx, m)
			}
		})
	}
	work.Wait()
	if err := ctx.Err(); err != nil {
		return err
	}
	fmt.Fprintf(out, "sim: %d of %d planted bugs caught, within %d seeds and %v\n", len(all)-p.missed, len(all), p.seeds, p.longest.Round(100*time.Millisecond))
	if p.missed > 0 {
		return ErrFound
	}
	return nil
}

// panel tests mutants in parallel.
type panel struct {
	o         Options
	out       io.Writer
	root, dir string
	shared    map[string]bool // the mutants that are dormant in sharedProgram

	mu      sync.Mutex
	queue   []mutant      // guarded by mu, as all below
	missed  int           // not caught, or not built
	seeds   int           // highest number of seeds until one was caught
	longest time.Duration // longest time until one was caught
}

func (p *panel) next() (mutant, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.queue) == 0 {
		return mutant{}, false
	}
	m := p.queue[0]
	p.queue = p.queue[1:]
	return m, true
}

// sharedProgram is the name of the simulator in which all bugs are dormant.
const sharedProgram = "dormant"

// buildShared builds sharedProgram. It has the mutants that were not asked for too, so that
// the next choice of mutants finds it in the build cache.
func (p *panel) buildShared(ctx context.Context) error {
	all, err := readMutants(p.root, "")
	if err != nil {
		return err
	}
	var files overlay
	files, p.shared = dormant(p.root, all)
	return files.build(ctx, p.root, filepath.Join(p.dir, sharedProgram))
}

// firstFailure runs one seed after the other until one fails, at most mutantSeeds.
func firstFailure(ctx context.Context, o Options) (tally, error) {
	o.Seeds = mutantSeeds
	return spread(ctx, o.batches(1), 1, func(failure) bool { return false })
}

// passesUnplanted checks that a failure is that of a mutant: a program without it must pass the seed.
func passesUnplanted(ctx context.Context, program []string, f failure) error {
	got, err := child(ctx, f.run, program, f.Seed, 1)
	if err == nil && got[0].Violation != "" {
		return fmt.Errorf("seed %s fails without it too", f.name())
	}
	return err
}

// test runs seeds with one mutant until it is caught.
func (p *panel) test(ctx context.Context, m mutant) {
	from, program := time.Now(), filepath.Join(p.dir, m.name)
	var err error
	if p.shared[m.name] {
		err = os.Symlink(sharedProgram, program)
	} else {
		err = m.buildAlone(ctx, p.root, program)
	}
	built := time.Since(from)
	var t tally
	if err == nil {
		o := p.o
		o.Self, o.Clouds = []string{program}, m.clouds
		t, err = firstFailure(ctx, o)
		_ = os.Remove(program)
	}
	ran := time.Since(from) - built
	if err == nil && len(t.failed) > 0 {
		err = passesUnplanted(ctx, p.o.Self, t.failed[0])
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case ctx.Err() != nil:
	case err != nil:
		p.missed++
		fmt.Fprintf(p.out, "mutant %-34s NOT TESTED: %v\n", m.name, err)
	case len(t.failed) == 0:
		p.missed++
		fmt.Fprintf(p.out, "mutant %-34s NOT CAUGHT by %d seeds in %v: %s\n", m.name, t.runs, ran.Round(100*time.Millisecond), m.breaks)
	default:
		p.seeds, p.longest = max(p.seeds, t.runs), max(p.longest, ran)
		f := t.failed[0]
		what, _, _ := strings.Cut(f.Violation, "\n")
		fmt.Fprintf(p.out, "mutant %-34s caught by seed %d within %d runs (built in %v, run in %v): %.160s\n",
			m.name, f.Seed, t.runs, built.Round(100*time.Millisecond), ran.Round(100*time.Millisecond), what)
	}
}

// sourceRoot returns the module's directory, which is at or above the named
// directory or the working directory.
func sourceRoot(named string) (string, error) {
	dir, err := filepath.Abs(named)
	if err != nil {
		return "", err
	}
	for d := dir; ; d = filepath.Dir(d) {
		if _, err := os.Stat(filepath.Join(d, "pkg", "sim", "mutants")); err == nil {
			return d, nil
		}
		if d == filepath.Dir(d) {
			return "", fmt.Errorf("sim: no source tree of dcos at or above %s, which --mutants needs: give it with --source", dir)
		}
	}
}

// readMutants reads all mutants, or only the named ones, separated by commas.
func readMutants(root, only string) ([]mutant, error) {
	base := filepath.Join(root, "pkg", "sim", "mutants")
	dir := os.DirFS(base) // base may contain characters of a pattern
	files, err := fs.Glob(dir, "*.txt")
	if err != nil {
		return nil, err
	}
	slices.Sort(files)
	names := strings.FieldsFunc(only, func(r rune) bool { return r == ',' })
	for _, name := range names {
		if !slices.Contains(files, name+".txt") {
			return nil, fmt.Errorf("sim: %w: no mutant %q in %s", dcos.ErrInvalid, name, base)
		}
	}
	var all []mutant
	for _, f := range files {
		name := strings.TrimSuffix(f, ".txt")
		if len(names) > 0 && !slices.Contains(names, name) {
			continue
		}
		text, err := fs.ReadFile(dir, f)
		if err != nil {
			return nil, err
		}
		m, err := parseMutant(name, string(text))
		if err != nil {
			return nil, fmt.Errorf("sim: mutant %s: %w", name, err)
		}
		all = append(all, m)
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("sim: no mutants in %s", base)
	}
	return all, nil
}

// parseMutant parses a mutant: the lines "file: ..." and "breaks: ...", perhaps "runs: clouds", then
// the text to be replaced after a line "--- before", and the new one after a
// line "--- after".
func parseMutant(name, text string) (mutant, error) {
	m := mutant{name: name}
	head, rest, ok := strings.Cut(text, "\n--- before\n")
	if !ok {
		return m, errors.New("no line `--- before`")
	}
	if m.before, m.after, ok = strings.Cut(rest, "\n--- after\n"); !ok {
		return m, errors.New("no line `--- after`")
	}
	m.after = strings.TrimSuffix(m.after, "\n")
	for line := range strings.SplitSeq(head, "\n") {
		key, value, _ := strings.Cut(line, ":")
		switch strings.TrimSpace(key) {
		case "file":
			m.file = strings.TrimSpace(value)
		case "breaks":
			m.breaks = strings.TrimSpace(value)
		case "runs":
			m.clouds = strings.TrimSpace(value) == "clouds"
		}
	}
	if m.file == "" || m.breaks == "" || m.before == m.after {
		return m, errors.New("it must have the lines `file:` and `breaks:` and change the text")
	}
	return m, nil
}
