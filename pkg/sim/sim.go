// Package sim runs a whole cluster in virtual time: masters and agents with the
// real cores of consensus, state, scheduler, frameworks, dispatch and agent, on a network,
// disks, clocks and a container runtime whose faults are determined by a seed.
//
// It owns the event loop, the faults, a workload and the invariants, which are
// checked during the run. The same seed produces the same run, byte for byte,
// on every machine. If an invariant is violated, the outcome has the violation,
// its time and the events before it. The package must not make decisions of the
// product: where production has a shell, it does the simplest thing that the
// shell may do.
//
// Raft's election jitter reads crypto/rand.Reader. Seeded replaces it, in a
// process that does nothing but simulate. Package hunt starts such processes.
package sim

import (
	"fmt"
	"runtime/debug"
	"strings"
	"time"
)

// Run describes a run.
type Run struct {
	Seed uint64
	// Length is the virtual duration, including the phase without faults at the end.
	Length time.Duration
	// Features, if set, replace those that the seed would draw.
	Features []Feature
	// Burst, if set, replaces the faults of the seed by changes of the leader, during which
	// that many jobs are due at once.
	Burst int
	// Contest, if set, replaces the faults and the workload of the seed.
	Contest *Contest
	// Cloud, if set, makes it a run of pools, to which the other fields but Seed, Features and Trace do not apply.
	Cloud *Cloud
	// Trace, if set, is called with every line of the trace.
	Trace func(line string)

	second *secondRun // nil in the first run of a seed
}

// Least is the shortest useful duration: the phase without faults takes much of
// it.
const Least = 4 * time.Minute

// Outcome is the result of a run.
type Outcome struct {
	Seed      uint64
	Violation string   `json:",omitempty"` // "" if there was none
	At        string   `json:",omitempty"` // virtual time of the violation
	Last      []string `json:",omitempty"` // events before the violation
	Hash      uint64   // of the trace
	Events    int
	Counts    map[string]int // of faults and other events, by name
	Kinds     int            // number of kinds of faults
	Converged time.Duration  // from the end of the faults until the cluster was at rest
}

// violation is the panic value that ends a run when an invariant does not hold.
type violation struct{ text string }

// Do runs one seed in this goroutine. A process must not run more than one at a
// time, and should use the jitter of the seed (see SeedJitter).
func Do(r Run) (out Outcome) {
	if r.Cloud != nil {
		return runCloud(r)
	}
	w := newWorld(r)
	defer w.end(&out, r.Seed)
	w.run()
	return out
}

// end fills in the outcome. It must be deferred, since it recovers from
// violations and panics.
func (w *world) end(out *Outcome, seed uint64) {
	v := recover()
	for _, m := range w.masters {
		m.readers.End()
	}
	switch v := v.(type) {
	case nil:
	case violation:
		out.Violation = v.text
	default: // a panic of a core
		out.Violation = fmt.Sprintf("panic: %v", v)
		w.note("%s", stackOf(debug.Stack()))
	}
	out.Seed, out.Hash, out.Events, out.Counts, out.Converged = seed, w.trace.sum, w.events, w.named(), w.converged
	out.Kinds = len(w.struck)
	if v != nil {
		out.At = w.stamp()
		out.Last = w.trace.recent()
	}
}

// stackOf returns the source positions of a stack, without the addresses, which
// differ between runs.
func stackOf(stack []byte) string {
	var out []string
	for line := range strings.SplitSeq(string(stack), "\n") {
		if at := strings.Index(line, "/pkg/"); at >= 0 && strings.HasPrefix(line, "\t") {
			place, _, _ := strings.Cut(line[at+1:], " ")
			out = append(out, place)
		}
	}
	return "stack: " + strings.Join(out, " < ")
}
