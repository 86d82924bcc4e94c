package sim

import (
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/state"
)

// secondRun is a kind of run that follows the first one of some seeds, in a new cluster.
type secondRun struct {
	length time.Duration
	rules  func(*rules)
	events []string // that must happen in such runs
}

// secondRuns has the kinds by the last digit of their seeds.
var secondRuns = map[uint64]*secondRun{
	0: {12 * time.Minute, (*rules).rollsReboots, rebootEvents},
	3: {10 * time.Minute, (*rules).losesHomes, refillEvents},
	5: {10 * time.Minute, (*rules).keepsUp, upkeepEvents},
	7: {12 * time.Minute, (*rules).mountsVolumes, mountEvents},
}

// withSecond adds the second run of a seed, if it has one, to the outcome of its first.
func withSecond(r Run, first Outcome) Outcome {
	kind := secondRuns[r.Seed%10]
	if kind == nil {
		return first
	}
	out := Seeded(Run{Seed: r.Seed / 10, Length: kind.length, Trace: r.Trace, second: kind})
	first.Violation, first.At, first.Last = out.Violation, out.At, out.Last
	first.Hash, first.Events = first.Hash^out.Hash, first.Events+out.Events
	for _, name := range kind.events {
		first.Counts["event "+name] += out.Counts["event "+name]
	}
	return first
}

// onlyApps keeps the cluster of a seed and most of its faults, but of its workload only the apps.
// The phase without faults is longer by extra.
func (r *rules) onlyApps(extra time.Duration) {
	*r = rules{
		masters: r.masters, spares: r.spares, machines: r.machines, loss: r.loss, double: r.double, late: r.late, sync: r.sync,
		flaky: r.flaky, drift: r.drift, every: 2 * r.every, snapshot: r.snapshot, level: state.Level, write: 2 * r.write,
		calm: calmFor + extra, rest: convergeIn + extra, store: r.store,
		faults: slices.DeleteFunc(r.faults, func(f fault) bool {
			same := func(o fault) bool { return o.name == f.name }
			return !slices.ContainsFunc(allFaults, same) || slices.ContainsFunc(restoreFaults, same) || f.name == "clone" || f.name == "clock jumps an hour"
		}),
	}
}
