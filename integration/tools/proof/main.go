// Command proof runs the parts that integration/parts.txt names, and prints one table of their results.
//
//	proof [PART...]    runs the checks that have no result yet, of these parts or of all
//	proof -table       only prints the table
//	proof -list        prints the names of the parts
//	proof -anew PART   runs a part without reading or keeping results
//
// It runs in the top directory, and keeps each result at once below bin/proof. Results hold for one
// content of the tree, failures too: running it again must not turn a failure into a pass. The exit
// status is 0 if every check of the chosen parts has passed.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
)

func main() {
	var o options
	flag.BoolVar(&o.table, "table", false, "only print the table")
	flag.BoolVar(&o.list, "list", false, "print the names of the parts")
	flag.BoolVar(&o.anew, "anew", false, "neither read nor keep results")
	flag.Parse()
	o.parts = flag.Args()
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // asking for it would undo nohup
		signals = append(signals, syscall.SIGHUP)
	}
	ctx, stop := signal.NotifyContext(context.Background(), signals...)
	err := prove(ctx, o, os.Stdout)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "proof:", err)
		os.Exit(1)
	}
}

type options struct {
	table, list, anew bool
	parts             []string // all if empty
}

var (
	errInterrupted = errors.New("interrupted: run the command again to go on")
	errUnproven    = errors.New("not every check has passed")
)

func prove(ctx context.Context, o options, out io.Writer) error {
	all, err := readParts(os.DirFS("."))
	if err != nil {
		return err
	}
	chosen, err := choose(all, o.parts)
	if err != nil {
		return err
	}
	if o.list {
		for _, p := range chosen {
			fmt.Fprintln(out, p.name)
		}
		return nil
	}
	r := runner{out: out, results: &results{of: map[string][]result{}}}
	if o.anew {
		all = chosen
	} else if err := r.results.open(ctx, all); err != nil {
		return err
	}
	for _, p := range chosen {
		if err == nil && !o.table {
			err = r.run(ctx, p)
		}
	}
	if ctx.Err() != nil {
		err = errInterrupted
	}
	r.results.printTable(out, all)
	if sum := r.results.tally(chosen...); err == nil && len(sum.failed)+sum.notRun > 0 {
		return errUnproven
	}
	return err
}
