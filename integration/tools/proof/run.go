package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"
)

// testProgram is the check that fails if the program of the tests does not build, crashes or cannot clean up.
const testProgram = "the program of the tests"

type runner struct {
	out     io.Writer
	results *results
}

// run runs the checks of a part that have no result. A failed check is not an error.
func (r runner) run(ctx context.Context, p *part) error {
	if r.results.dir != "" {
		log, err := r.results.take(p)
		if err != nil {
			return err
		}
		defer log.Close()
		r.out = io.MultiWriter(log, r.out)
	}
	for _, check := range r.with(notRun, p, p.commands) {
		fmt.Fprintf(r.out, "== %s: %s\n", p.name, check)
		began, v := time.Now(), passed
		cmd := command(ctx, strings.Fields(check)...)
		// An interruption must not hide a failure that has shown already. The command's own result replaces this one.
		early := func() { _ = r.results.add(ctx, p, result{Check: check, Verdict: failed}) } // the next add meets the same error
		out := io.MultiWriter(&failureWatch{seen: early}, r.out)
		cmd.Stdout, cmd.Stderr = out, out
		if err := cmd.Run(); err != nil {
			fmt.Fprintln(r.out, "FAIL", check+":", err)
			v = failed
		}
		if err := r.results.add(ctx, p, result{Check: check, Verdict: v, Took: time.Since(began)}); err != nil {
			return err
		}
	}
	if tests := r.with(notRun, p, p.tests); len(tests) > 0 {
		fmt.Fprintf(r.out, "== %s: %d tests\n", p.name, len(tests))
		if err := r.test(ctx, p, tests...); err != nil {
			return err
		}
	}
	for _, name := range r.with(failedOnce, p, p.tests) {
		fmt.Fprintf(r.out, "== %s: %s again, alone\n", p.name, name)
		if err := r.test(ctx, p, name); err != nil {
			return err
		}
	}
	return nil
}

// failureWatch calls seen when `go test` or the simulator reports a failure.
type failureWatch struct {
	seen func()
	line []byte // not yet ended
}

var failureLine = regexp.MustCompile(`^(FAIL\t|seed \d+ fails )`)

func (w *failureWatch) Write(b []byte) (int, error) {
	lines := bytes.Split(append(w.line, b...), []byte("\n"))
	w.line = lines[len(lines)-1]
	if slices.ContainsFunc(lines[:len(lines)-1], failureLine.Match) {
		w.seen()
	}
	return len(b), nil
}

// with returns the checks that have a verdict.
func (r runner) with(v verdict, p *part, checks []string) []string {
	return slices.DeleteFunc(slices.Clone(checks), func(c string) bool { return r.results.verdict(p, c) != v })
}

// command runs in a process group of its own. So Ctrl-C reaches this program first, which then
// ignores the failures that the signal causes.
func command(ctx context.Context, words ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, words[0], words[1:]...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGINT) }
	cmd.WaitDelay = time.Minute
	return cmd
}

// test runs tests in one program, where they share clusters. They mostly wait, so more run at once than there are cores.
func (r runner) test(ctx context.Context, p *part, names ...string) error {
	running, stop := context.WithCancel(ctx)
	defer stop()
	cmd := command(running, "go", "test", "-json", "-vet=off", "-tags=proof,seccomp,netgo,osusergo,runc_nocriu", "-count=1", "-parallel=6", "-timeout=2h",
		"-run=^("+strings.Join(names, "|")+")$", "./integration")
	cmd.Stderr = os.Stderr
	events, err := cmd.StdoutPipe()
	if err := errors.Join(err, cmd.Start()); err != nil {
		return err
	}
	seen, err := r.follow(ctx, p, events, len(names))
	if err != nil {
		stop()
		_, _ = io.Copy(io.Discard, events) // the tests clean up
	}
	exit := cmd.Wait()
	if err := errors.Join(err, ctx.Err()); err != nil {
		return err
	}
	if seen.ended != len(names) || exit != nil && seen.failures == 0 || final("", seen.output[""]) {
		for _, name := range slices.Concat(names, []string{""}) {
			fmt.Fprintf(r.out, "%s", seen.output[name])
		}
		err = r.results.add(ctx, p, result{Check: testProgram, Verdict: failed})
	}
	if err != nil || seen.held == nil {
		return err
	}
	return r.results.add(ctx, p, *seen.held)
}

type progress struct {
	ended, failures int
	output          map[string][]byte // of the tests that have not ended, and under "" the program's own
	held            *result           // the last test's pass: no part may be green before the program has cleaned up
}

// follow reads the output of `go test -json`, and adds the result of each test when it ends.
func (r runner) follow(ctx context.Context, p *part, events io.Reader, tests int) (progress, error) {
	seen, last := progress{output: map[string][]byte{}}, time.Now()
	for dec := json.NewDecoder(events); dec.More(); {
		var e struct {
			Action, Test, Output string
			Elapsed              float64
		}
		if err := dec.Decode(&e); err != nil {
			return seen, fmt.Errorf("read the output of go test: %w", err)
		}
		name, _, sub := strings.Cut(e.Test, "/")
		seen.output[name] = append(seen.output[name], e.Output...)
		if name == "" || sub || !slices.Contains([]string{"pass", "fail", "skip"}, e.Action) {
			continue
		}
		ok := e.Action == "pass"
		v := judge(r.results.verdict(p, name), ok, final(name, seen.output[name]))
		if one := (result{Check: name, Verdict: v, Took: time.Since(last)}); ok && seen.ended == tests-1 {
			seen.held = &one
		} else if err := r.results.add(ctx, p, one); err != nil {
			return seen, err
		}
		if !ok {
			seen.failures++
			fmt.Fprintf(r.out, "%s", seen.output[name])
		}
		fmt.Fprintf(r.out, "%s %s (%.0fs)\n", strings.ToUpper(e.Action), name, e.Elapsed)
		delete(seen.output, name)
		seen.ended, last = seen.ended+1, time.Now()
	}
	return seen, nil
}

func judge(before verdict, ok, final bool) verdict {
	switch {
	case ok && before == notRun:
		return passed
	case ok:
		return repeated
	case before == notRun && !final:
		return failedOnce
	}
	return failed
}

// final reports whether a failure shows a leak, a data race, a crash or a lost write. A busy machine excuses none of them.
func final(test string, output []byte) bool {
	return regexp.MustCompile(`Leak|Leaves?Nothing|Acknowledged|Linearizable|LosesNoCommit|LosesPower|KeepsFiles|KeepsEverything|KeepAll|^Test(PowerCut|WholeStory)`).MatchString(test) ||
		regexp.MustCompile(`leaked: |writes are missing|DATA RACE|panic: |fatal error: `).Match(output)
}
