// Package scaledown decides which rented machines the cluster can do without, empties them, and says
// why each of the others is kept.
//
// A machine is unneeded if all of its work has room on own machines, or on rented ones that stay,
// within every rule of placement and with the wished spare room left. It is closed once that has been
// so for its pool's calm period. Its apps then move, each new instance before the old one ends, runs
// finish, a drain moves what must stop first, and daemons and best-effort work are stopped last. A
// machine that holds data is never chosen. The package returns no machine: package provision does, when the
// node has no task left. One that is needed but far too large is exchanged for cheaper ones.
package scaledown

import (
	"cmp"
	"maps"
	"math"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/rebalance"
	"github.com/dcos-go/dcos/pkg/state"
)

// Unneeded is the dcos.Rental.Ending of the machines that this package has closed. Such a machine may
// be opened again at any time.
const Unneeded = "it was not needed any more"

const (
	// lookEvery is the least time between two looks at the machines that are leaving.
	lookEvery = 200 * time.Millisecond
	// A survey reads the whole cluster. Surveys are a quarter of the shortest calm period apart, within
	// these bounds, and at least pausePerNode for each node.
	minPause, maxPause = time.Second, 10 * time.Second
	pausePerNode       = time.Millisecond
)

// Bounds are how many machines a pool must and may have at the moment.
type Bounds struct{ Min, Max int }

// Decision is the outcome of a step.
type Decision struct {
	// Commands close, drain and reopen machines, and start the moves. They are for one proposal.
	Commands []state.Command
	// Excess are the running rentals above their pool's maximum whose work has no room elsewhere.
	Excess []string
	// Wake is when to step again though nothing has changed; 0 means never.
	Wake dcos.Time
}

// Watch remembers for how long machines have been unneeded. Its zero value is that of a new leader,
// for which every calm period starts again. It must not be used by several goroutines at once.
type Watch struct {
	since  map[string]dcos.Time // by rental
	idle   []dcos.NodeID        // unneeded ones that had no work at the last survey
	bounds map[string]Bounds    // of that survey
	ripens dcos.Time            // when the next calm period ends; 0 if none runs
	pause  time.Duration        // between surveys
	least  time.Duration        // the same if a survey is urgent

	looked, surveyed moment
	grown            growth
	oversized        map[string]dcos.Time // by rental: when to plan its exchange
}

// moment is when something was done, and with which view. The index is 0 if it must be repeated.
type moment struct {
	at    dcos.Time
	index dcos.Index
}

// next returns when a pause after the moment is over. A clock that was set back ends it.
func (m moment) next(now dcos.Time, pause time.Duration) dcos.Time {
	if m.at > now {
		return now
	}
	return m.at.Add(pause)
}

// Step decides what to do about the machines of the pools in bounds. It is to be called when the state
// or the bounds have changed, and at the last decision's Wake. Most calls cost next to nothing.
func (w *Watch) Step(v state.View, now dcos.Time, bounds map[string]Bounds) (d Decision) {
	stale := w.surveyed.index != v.Index() || !maps.Equal(bounds, w.bounds)
	ripe := w.ripens != 0 && w.ripens <= now
	if !stale && !ripe {
		return Decision{Wake: w.ripens}
	}
	if at := w.looked.next(now, lookEvery); at > now {
		return Decision{Wake: at}
	}
	machines := machinesOf(v, bounds)
	if len(machines) == 0 {
		*w = Watch{}
		return d
	}
	w.looked.at = now
	w.grown.note(v)
	pause := w.pause
	if ripe || w.urgent(v, bounds) {
		pause = w.least
	}
	if d.Wake = w.surveyed.next(now, pause); d.Wake <= now {
		d = w.survey(v, now, machines, bounds)
	} else if w.ripens > now {
		d.Wake = min(d.Wake, w.ripens)
	}
	for _, m := range machines {
		if cmd := m.finish(v, now); cmd != nil {
			d.Commands = append(d.Commands, cmd)
		}
	}
	if len(d.Commands)+len(d.Excess) > 0 { // they may be refused, or lost
		w.surveyed.index, d.Wake = 0, now.Add(minPause)
	}
	return d
}

// urgent reports whether the next survey should not wait: the bounds have changed, or an idle machine
// has got work that may be over before long.
func (w *Watch) urgent(v state.View, bounds map[string]Bounds) bool {
	for _, id := range w.idle {
		if workOn(v, id).any() {
			return true
		}
	}
	return !maps.Equal(bounds, w.bounds)
}

// survey judges all machines, and decides about those that have been unneeded for long enough.
func (w *Watch) survey(v state.View, now dcos.Time, machines []*machine, bounds map[string]Bounds) (d Decision) {
	j := judge(v, now, machines, bounds, w.since)
	w.note(v, now, machines)
	w.noteOversized(j, now, machines)
	w.bounds, w.surveyed = maps.Clone(bounds), moment{now, v.Index()}
	w.least = max(minPause, time.Duration(j.nodes)*pausePerNode)
	w.pause = max(w.pause, w.least)

	mayMove, off := v.MayRebalance() == nil, make(map[dcos.NodeID]bool)
	load := overflow(v)
	for _, m := range machines {
		switch {
		case m.Phase == dcos.RentalRunning && m.verdict.Needed:
			if m.excess && mayMove {
				d.Excess = append(d.Excess, m.ID)
			}
		case m.Phase == dcos.RentalRunning:
			calm := (m.replaced || m.calmEnds(w.since[m.ID]) <= now) && m.verdict.Words == ""
			if calm && !m.replaced && w.grown.keeps(m, now, load) {
				calm, w.ripens = false, min(cmp.Or(w.ripens, math.MaxInt64), w.grown.ends(m))
			}
			if (calm || m.excess) && (mayMove || !m.work.any()) {
				d.Commands, off[m.node.ID] = append(d.Commands, m.close(now)), true
			}
		case !m.closed() || !mayMove: // while instances move, they take room twice
		case m.verdict.Needed:
			d.Commands = append(d.Commands, m.giveUp())
		default:
			off[m.node.ID] = true
		}
	}
	if plan := j.Plan(off); mayMove && !plan.Idle() {
		d.Commands = append(d.Commands, plan.Start())
	}
	d.Wake = w.ripens
	return d
}

// note updates the calm periods after a survey. One that is made while instances move ends none,
// and neither does another try of a crash loop.
func (w *Watch) note(v state.View, now dcos.Time, machines []*machine) {
	before, moving := w.since, v.Rebalance().Running()
	w.since, w.idle, w.ripens, w.pause = make(map[string]dcos.Time), nil, 0, maxPause
	for _, m := range machines {
		w.pause = min(w.pause, m.calm()/4)
		since, known := before[m.ID]
		if m.Phase != dcos.RentalRunning || m.verdict.Needed && !(known && (moving || m.futile(v, now))) {
			continue
		}
		if !known || since > now || since < m.Since { // it may have been closed and opened again since
			since = now
		}
		w.since[m.ID] = since
		if !m.work.any() {
			w.idle = append(w.idle, m.node.ID)
		}
		if at := m.calmEnds(since); at > now && (w.ripens == 0 || at < w.ripens) {
			w.ripens = at
		}
	}
}

// Kept says for each running or leaving rental of the pools in bounds why its machine is still there.
// It reads the whole cluster, and any master may call it.
func Kept(v state.View, now dcos.Time, bounds map[string]Bounds) map[string]string {
	machines, out := machinesOf(v, bounds), make(map[string]string)
	if len(machines) > 0 {
		judge(v, now, machines, bounds, nil)
	}
	for _, m := range machines {
		out[m.ID] = m.words(v)
	}
	return out
}

// work holds, by their exits, an app each of those that have live tasks on a node.
type work [rebalance.ExitNever + 1]dcos.AppID

func workOn(v state.View, id dcos.NodeID) (w work) {
	var last dcos.AppID
	for k := range v.TasksOn(id) {
		if row, ok := v.App(k.App); ok && k.App != last {
			w[rebalance.ExitOf(v, row.App)], last = k.App, k.App
		}
	}
	return w
}

// any reports whether there is work that keeps a machine.
func (w work) any() bool {
	w[rebalance.ExitLast] = ""
	return w != work{}
}
