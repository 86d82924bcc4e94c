// Command guest runs the core of the agent's tests with cgroup v2, in a virtual
// machine.
//
// It owns the machine: Debian's cloud kernel under QEMU without KVM, and a disk
// with project quotas, busybox, bin/dcos and the test programs listed in
// suites.go, which are the ones that run everywhere else. The exit status is
// zero only if every listed test has run and passed and none was skipped. The
// command ends within the limit. It needs no root and installs nothing, but
// unpacks packages into the cache. It must not leave processes, or files outside
// the cache.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"
)

func main() {
	limit := flag.Duration("limit", 30*time.Minute, "time limit of the virtual machine")
	pin := flag.Bool("pin", false, "pin the packages that apt currently offers, and run nothing")
	only := flag.String("only", "", "run only this suite")
	pattern := flag.String("run", "", "run only the tests that match this regular expression")
	keep := flag.String("keep", "", "keep console log, report and disk in this directory")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := choose(*only)
	if err == nil {
		err = narrow(".", *pattern)
	}
	if err == nil {
		err = run(ctx, os.Stdout, *limit, *pin, *keep)
	}
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "guest:", err)
		os.Exit(1)
	}
}

// run expects the root of the module as the current directory.
func run(ctx context.Context, out io.Writer, limit time.Duration, pin bool, keep string) error {
	if pin {
		return renewPins(ctx, pinFile)
	}
	began := time.Now()
	if _, err := os.Stat("bin/dcos"); err != nil {
		return fmt.Errorf("run `make build` first: %w", err)
	}
	m, err := prepare(ctx, pinFile)
	if err != nil {
		return err
	}
	dir := keep
	if dir == "" {
		if dir, err = os.MkdirTemp("", "dcos-guest-"); err != nil {
			return err
		}
		defer os.RemoveAll(dir)
	} else if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	if err := m.build(ctx, dir); err != nil {
		return fmt.Errorf("build the guest: %w", err)
	}
	fmt.Fprintf(out, "built the guest in %v; booting it, limit %v\n", time.Since(began).Round(time.Second), limit)
	began = time.Now()
	verdict := newVerdict(out)
	bootErr := m.boot(ctx, dir, limit, verdict.line)
	problems := verdict.problems(suites)
	if bootErr != nil {
		problems = append(problems, bootErr.Error())
	}
	if len(problems) > 0 {
		printConsole(out, filepath.Join(dir, "console"))
	}
	for _, p := range problems {
		fmt.Fprintln(out, "FAILED:", p)
	}
	fmt.Fprintf(out, "the guest ran for %v\n", time.Since(began).Round(time.Second))
	fmt.Fprintln(out, verdict.counts())
	if len(problems) > 0 {
		return errors.New("the tests did not pass with cgroup v2")
	}
	return nil
}
