package provision

import (
	"cmp"
	"fmt"
	"time"

	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	// Overdue is how long after the deadline of its drain a machine is returned with its tasks.
	Overdue = 2 * time.Minute
	// young is the age up to which the end of a machine counts as a failure of its type.
	young = 5 * time.Minute
	// blindPatience is how long a machine that may have been started is waited for while the
	// provider's list cannot be had.
	blindPatience = 15 * time.Second
	endingBlind   = "the provider cannot be asked whether it has started it"
)

// advance takes a rental to its next phase, or ends it, if that is due.
func (t *turn) advance(a *account, r *dcos.Rental, m *machine) {
	switch r.Phase {
	case dcos.RentalAsked:
		t.advanceAsked(a, r, m)
	case dcos.RentalStarting:
		t.advanceStarting(a, r, m)
	case dcos.RentalRunning, dcos.RentalLeaving:
		t.advanceNode(a, r, m)
	case dcos.RentalReturning:
		t.advanceReturning(a, r, m)
	}
}

// unstarted reports whether the provider certainly has no machine for a rental, and gets none.
func unstarted(r *dcos.Rental, m *machine) bool {
	return r.Instance == "" && r.Node == "" && !m.possible && !m.calling
}

// vanished reports whether the lists have lacked a machine for longer than they can lag.
func vanished(r *dcos.Rental, m *machine) bool {
	from := m.absentFrom
	if r.Instance == "" {
		from = max(from, m.settled)
	}
	return !m.calling && m.absences > 1 && m.absentUntil.sub(from) >= Lag
}

func joinTime(p *dcos.Pool) time.Duration { return time.Duration(p.JoinMillis) * time.Millisecond }

// silent reports whether a machine has used up its time to join, or to come back, since a time.
func (t *turn) silent(a *account, since dcos.Time) bool {
	return t.past(since.Add(joinTime(a.pool))) && t.due(termBegan.add(min(settleIn, joinTime(a.pool))))
}

func (t *turn) advanceAsked(a *account, r *dcos.Rental, m *machine) {
	switch {
	case m.calling:
	case unstarted(r, m):
		if bar := t.barOf(a, r.Type, r.Zone); bar != nil && m.permit == 0 {
			t.end(a, r, m, bar.Words)
		} else if m.failure != nil && m.failure.Kind != cloud.Throttled {
			t.end(a, r, m, m.failure.Words)
		}
	case a.pool.Provider.Grouped():
		t.awaitGroup(a, r, m)
	case vanished(r, m):
		why := "the leader changed while it was asked for, and the provider does not have it"
		if m.failure != nil {
			why = m.failure.Words
			t.raise(a, troubleKey{kind: TroubleNoAnswer}, OpStart, why, false)
		}
		t.end(a, r, m, why)
	case a.blind > tolerated && t.past(r.TriedAt.Add(blindPatience)):
		t.giveUp(a, r, endingBlind)
	}
}

func (t *turn) advanceStarting(a *account, r *dcos.Rental, m *machine) {
	switch {
	case m.state != cloud.Alive || vanished(r, m):
		why := withCause("it ended before it had joined", m.cause)
		if m.state == cloud.Failed {
			why = withCause("it failed before it had joined", m.cause)
		}
		if t.giveUp(a, r, why) || lost(r, m) && t.end(a, r, m, why) {
			t.failed(a, r, why)
		}
	case t.silent(a, r.Since):
		why := fmt.Sprintf("it did not join within %s: %s", span(joinTime(a.pool)), howFar(a.pool, r))
		if t.giveUp(a, r, why) {
			t.notJoined(a, r, why)
		} else if a.pool.Installed() && t.v.KeepsData(r.Node) {
			t.keepOn(r, why)
		}
	}
}

// keepOn makes an installed machine whose node holds data a running one, so that it is not switched
// off, and no work waits for its arrival.
func (t *turn) keepOn(r *dcos.Rental, why string) {
	seen := state.Sighting{Instance: r.Instance, Aliases: r.Aliases, Addresses: r.Addresses, Zone: r.Zone}
	adopt := state.AdoptRental{Pool: r.Pool, Type: r.Type, Seen: seen, Why: "it holds data", Node: t.installedAs(r)}
	if t.do(state.All{Commands: []state.Command{state.EndRental{ID: r.ID, Cause: why}, adopt}}, noteOf("keeping a machine", r, why)) {
		t.need.again = true
	}
}

// lost reports whether a machine is certainly gone.
func lost(r *dcos.Rental, m *machine) bool { return m.state == cloud.Gone || vanished(r, m) }

// howFar says what is known about a machine that has not joined, with the next step.
func howFar(p *dcos.Pool, r *dcos.Rental) string {
	switch {
	case r.Progress != "":
		return r.Progress
	case p.Installed() && r.Node == "":
		return "no node has its address: the program must list the address of each machine, and dcos must be installed there"
	case p.Installed():
		return "its agent has not come back: check that the machine boots, and starts dcos"
	case p.Provider.Grouped():
		return fmt.Sprintf("it never reached a master: check that the group has the user data of `dcos pool user-data %s`, and the routes and firewalls to the masters", p.Name)
	}
	return "it never reached a master: check the routes and firewalls to the masters, and that the image has cloud-init and curl"
}

// advanceNode returns a machine that has been emptied, or whose agent is gone. As long as the agent
// answers, a list cannot make it go.
func (t *turn) advanceNode(a *account, r *dcos.Rental, m *machine) {
	n, ok := t.v.NodeOfRental(r)
	switch {
	case !ok:
		t.giveUp(a, r, "its node was removed")
	case n.State != dcos.NodeActive && (m.state != cloud.Alive || n.State == dcos.NodeLost && vanished(r, m)):
		why := withCause("it has ended at the provider", m.cause)
		if m.state == cloud.Failed {
			why = withCause("it has failed, or was stopped, at the provider", m.cause)
		}
		if r.NoticeAt != 0 {
			why = r.Ending
		}
		if lost(r, m) && t.end(a, r, m, why) || t.giveUp(a, r, why) {
			if r.Phase == dcos.RentalRunning && t.now.Sub(r.JoinedAt) < young {
				t.failed(a, r, why)
			}
		}
	case n.State == dcos.NodeLost && t.silent(a, n.Since):
		why := "its agent did not answer for " + span(joinTime(a.pool))
		if t.giveUp(a, r, why) && r.Phase == dcos.RentalRunning && n.Since.Sub(r.JoinedAt) < young {
			t.failed(a, r, why)
		}
	case r.Phase == dcos.RentalLeaving:
		t.advanceLeaving(a, r, n)
	}
}

func (t *turn) advanceLeaving(a *account, r *dcos.Rental, n *dcos.Node) {
	if t.v.KeepsData(n.ID) {
		t.stay(r, "it holds data")
		return
	}
	overdue := n.Drain != nil && n.Drain.Deadline != 0 && t.past(n.Drain.Deadline.Add(Overdue))
	for range t.v.TasksOn(n.ID) {
		if !overdue {
			return
		}
		break
	}
	if t.do(state.ReturnRental{ID: r.ID, Force: overdue}, noteOf("returning a machine", r, r.Ending)) {
		t.stir(a)
	}
}

func (t *turn) advanceReturning(a *account, r *dcos.Rental, m *machine) {
	// A list may lack a new machine, and Stop may not find it either. That is not so with one that a
	// list has had, that was adopted from one, or that is old. Only EC2 may lose sight of one again
	// that it has shown; it lists those that have ended.
	ec2 := a.pool.Provider.AWS != nil && !a.pool.Provider.Grouped()
	age := t.now.Sub(max(r.AskedAt, r.TriedAt)) - t.clock.sub(m.absentUntil) // when the last but one list began
	visible := (m.shown || r.Tries == 0) && !ec2 || age > Lag+CallTimeout
	if unstarted(r, m) || lost(r, m) || m.stops > 0 && visible && m.absences > 1 {
		t.end(a, r, m, "")
	} else if a.pool.Installed() && m.shown && m.state == cloud.Alive && !m.calling && t.v.KeepsData(t.installedAs(r)) {
		t.keepOn(r, "it was found to hold data")
	}
}

// giveUp returns a machine at once, whatever runs on it, unless it holds data.
func (t *turn) giveUp(a *account, r *dcos.Rental, why string) bool {
	if !t.do(state.ReturnRental{ID: r.ID, Why: why, Force: true}, noteOf("returning a machine", r, why)) {
		return false
	}
	t.need.again = true
	t.stir(a)
	return true
}

func (t *turn) stay(r *dcos.Rental, why string) bool {
	return t.do(state.StayRental{ID: r.ID}, noteOf("keeping a machine", r, why))
}

// end removes a rental whose machine is gone, or never was.
func (t *turn) end(a *account, r *dcos.Rental, m *machine, cause string) bool {
	if t.standsIn(a, r) || !t.do(state.EndRental{ID: r.ID, Cause: cause, Refused: unstarted(r, m)}, noteOf("machine gone", r, cmp.Or(cause, r.Ending))) {
		return false
	}
	if t.need.again = true; r.Instance != "" {
		a.ended[r.Instance] = t.clock
	}
	return true
}

func withCause(words, cause string) string {
	if cause == "" {
		return words
	}
	return words + " (" + cause + ")"
}

// span returns a duration in words.
func span(d time.Duration) string {
	if d >= 2*time.Minute && d%time.Minute == 0 {
		return fmt.Sprintf("%d minutes", d/time.Minute)
	}
	return fmt.Sprintf("%.0f s", d.Seconds())
}
