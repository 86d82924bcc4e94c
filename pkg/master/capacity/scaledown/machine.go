package scaledown

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/rebalance"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/state"
)

// machine is a rental that is running or leaving.
type machine struct {
	*dcos.Rental
	pool *dcos.Pool
	node *dcos.Node

	// Set by judge:
	work    work
	data    bool // it holds some
	verdict rebalance.Verdict
	excess  bool // it is one of those by which its pool is above its maximum
	// replaced means that cheaper machines have joined to take its work.
	replaced bool
}

func machinesOf(v state.View, bounds map[string]Bounds) (out []*machine) {
	for r := range v.RentalsOf(state.AllPools) {
		if _, watched := bounds[r.Pool]; !watched || r.Phase != dcos.RentalRunning && r.Phase != dcos.RentalLeaving {
			continue
		}
		p, _ := v.Pool(r.Pool) // a rental has its pool
		if n, ok := v.NodeOfRental(r); ok {
			out = append(out, &machine{Rental: r, pool: p, node: n})
		}
	}
	return out
}

func (m *machine) calm() time.Duration { return time.Duration(m.pool.CalmMillis) * time.Millisecond }

func (m *machine) calmEnds(since dcos.Time) dcos.Time { return since.Add(m.calm()) }

// futile reports whether the machine has work, and all of it is in a crash loop.
func (m *machine) futile(v state.View, now dcos.Time) bool {
	for k := range v.TasksOn(m.node.ID) {
		if row, ok := v.App(k.App); ok && rebalance.ExitOf(v, row.App) != rebalance.ExitLast && !scheduler.Futile(v, row, now) {
			return false
		}
	}
	return m.work.any()
}

// closed reports whether the machine is leaving without being drained.
func (m *machine) closed() bool {
	return m.Phase == dcos.RentalLeaving && m.node.LastingDrain() == nil
}

// close returns the command that makes a running machine leave.
func (m *machine) close(now dcos.Time) state.Command {
	if m.work.any() {
		return state.LeaveRental{ID: m.ID, Why: Unneeded, Gently: true}
	}
	return state.LeaveRental{ID: m.ID, Why: Unneeded, Deadline: now}
}

// giveUp returns the command for a closed machine that moves cannot empty.
func (m *machine) giveUp() state.Command {
	if m.Ending == Unneeded || m.data {
		return state.StayRental{ID: m.ID}
	}
	return state.LeaveRental{ID: m.ID}
}

// finish returns the command that drains a leaving machine if it is time for that, or nil. A drain
// stops the apps on every node, so it waits until nothing else is left that can leave without one.
func (m *machine) finish(v state.View, now dcos.Time) state.Command {
	if m.Phase != dcos.RentalLeaving || m.verdict.Needed || v.KeepsData(m.node.ID) {
		return nil
	}
	w, d := workOn(v, m.node.ID), m.node.LastingDrain()
	switch {
	case !w.any() && w[rebalance.ExitLast] != "" && (d == nil || d.Deadline == 0 || d.Deadline > now && m.NoticeAt == 0):
		return state.LeaveRental{ID: m.ID, Deadline: now}
	case d == nil && w[rebalance.ExitDrain] != "" && w[rebalance.ExitMove]+w[rebalance.ExitEnd]+w[rebalance.ExitNever] == "":
		return state.LeaveRental{ID: m.ID}
	}
	return nil
}

// words says why the machine is still there.
func (m *machine) words(v state.View) string {
	switch about := m.verdict; {
	case m.Phase == dcos.RentalLeaving && !m.data:
		return cmp.Or(m.Ending, "it is leaving") + "; " + m.awaited(v)
	case about.Needed && about.App != "":
		return fmt.Sprintf("it runs %s, and %s", about.App, about.Words)
	case about.Needed:
		return about.Words
	case about.Words != "":
		return fmt.Sprintf("it is not needed, but %s cannot move yet: %s", about.App, about.Words)
	}
	calm := strings.Replace(strings.Replace(m.calm().String(), "m0s", "m", 1), "h0m", "h", 1)
	if m.work.any() {
		calm += ", or later if the load has not fallen since a machine was last rented"
	}
	return "it is not needed, and is returned once that has been so for " + calm
}

// awaited says what a leaving machine waits for.
func (m *machine) awaited(v state.View) (words string) {
	switch w := workOn(v, m.node.ID); {
	case w[rebalance.ExitEnd] != "":
		words = fmt.Sprintf("it waits for the end of %s", w[rebalance.ExitEnd])
	case m.verdict.App != "":
		words = fmt.Sprintf("%s cannot move yet: %s", m.verdict.App, m.verdict.Words)
	case w.any():
		words = fmt.Sprintf("%s is moving away", cmp.Or(w[rebalance.ExitMove], w[rebalance.ExitDrain], w[rebalance.ExitNever]))
	default:
		return "it is about to be returned"
	}
	if d := m.node.Drain; d != nil && d.Deadline != 0 {
		words += fmt.Sprintf(", until %s at most", d.Deadline)
	}
	return words
}
