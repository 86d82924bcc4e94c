package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

type tally struct {
	commit           string
	passed, notRun   int
	failed, repeated []string
	took             time.Duration
}

func (r *results) tally(parts ...*part) (t tally) {
	for _, p := range parts {
		for _, one := range r.of[p.name] {
			t.commit, t.took = one.Commit, t.took+one.Took
		}
		checks := slices.Concat(p.commands, p.tests)
		if r.verdict(p, testProgram) != notRun {
			checks = append(checks, testProgram)
		}
		for _, check := range checks {
			switch r.verdict(p, check) {
			case notRun:
				t.notRun++
			case failed, failedOnce:
				t.failed = append(t.failed, p.name+": "+check)
			case repeated:
				t.repeated = append(t.repeated, p.name+": "+check)
				t.passed++
			case passed:
				t.passed++
			}
		}
	}
	return t
}

// printTable writes the table, and then names what is to be mended.
func (r *results) printTable(out io.Writer, parts []*part) {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "\npart\tcommit\tpassed\tfailed\tnot run\tminutes")
	for _, p := range parts {
		t := r.tally(p)
		fmt.Fprintf(w, "%s\t%s\t%d\t%d\t%d\t%.0f\n", p.name, cmp.Or(t.commit, "-"), t.passed, len(t.failed), t.notRun, t.took.Minutes())
	}
	_ = w.Flush() // the exit status does not depend on it
	sum := r.tally(parts...)
	fmt.Fprintf(out, "%d passed, %d failed\n", sum.passed, len(sum.failed))
	if set := settings(); len(set) > 0 {
		fmt.Fprintln(out, "These results hold only for", strings.Join(set, " "))
	}
	if r.dir != "" {
		fmt.Fprintf(out, "Results and logs are in %s. To start a part over, remove its files.\n", r.dir)
	}
	if len(sum.failed) > 0 {
		fmt.Fprintf(out, "Failed:\n  %s\n", strings.Join(sum.failed, "\n  "))
	}
	for _, name := range sum.repeated {
		fmt.Fprintln(out, "Passed only when repeated, mend it first:", name)
	}
}
