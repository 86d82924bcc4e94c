package framework

import (
	"maps"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos/schedulerpb"
)

// Snapshot is what only the leader knows about frameworks.
type Snapshot struct {
	// Sessions has the frameworks that are not removed, in the order of their ids.
	Sessions []Session
	// Totals counts for all frameworks since this master has started.
	Totals Counters
}

// Session is the leader's knowledge of one framework.
type Session struct {
	ID        dcos.FrameworkID
	Connected bool
	// Unacknowledged is the number of its tasks and operations that have an update for it.
	Unacknowledged int
	// Refusal is why its newest launch, operation or call that failed did so, and RefusedAt when.
	Refusal   string
	RefusedAt dcos.Time
	// RefusedInARow counts the calls with a refused task, since the last one that launched all of its tasks.
	RefusedInARow int
	// Counters has Calls, Events and Rejected since this master leads.
	Counters
}

// Counters count what frameworks and the leader have done.
type Counters struct {
	// Calls counts by schedulerpb.Call_Type, and Events by schedulerpb.Event_Type, without
	// heartbeats.
	Calls  [schedulerpb.Call_UPDATE_FRAMEWORK + 1]uint64
	Events [schedulerpb.Event_UPDATE_OPERATION_STATUS + 1]uint64
	// Refused counts the well-formed calls that got an error, Rejected the tasks that were not launched.
	Refused, Rejected uint64
	// Repeated counts the updates that were sent again on the same stream.
	Repeated uint64
	// LostMessages counts the messages between schedulers and executors that were dropped here.
	LostMessages uint64
	// Overflows counts the streams that were closed for their backlog.
	Overflows uint64
}

// Session returns the session of a framework.
func (s Snapshot) Session(id dcos.FrameworkID) (Session, bool) {
	i := slices.IndexFunc(s.Sessions, func(s Session) bool { return s.ID == id })
	if i < 0 {
		return Session{}, false
	}
	return s.Sessions[i], true
}

// Snapshot returns a copy of what the core knows.
func (c *Core) Snapshot() Snapshot {
	out := Snapshot{Totals: *c.Totals}
	for _, id := range slices.Sorted(maps.Keys(c.frameworks)) {
		f := c.frameworks[id]
		if f.row == nil {
			continue
		}
		one := Session{ID: id, Refusal: f.refusal, RefusedAt: f.refusedAt, RefusedInARow: f.inARow, Counters: f.counters}
		if s := f.session; s != nil {
			one.Connected, one.Unacknowledged = true, len(s.deliveries)
		}
		out.Sessions = append(out.Sessions, one)
	}
	return out
}

// noteRefusal remembers why something that a framework asked for was not done.
func (c *Core) noteRefusal(f *framework, why string) {
	f.refusal, f.refusedAt = string([]byte(why[:min(len(why), dcos.MaxMessage)])), c.now // a copy, which lets go of a long text
}
