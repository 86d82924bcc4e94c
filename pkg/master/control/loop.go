package control

import (
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// maxChanges is how many changes are kept for a step. Beyond that, reading the view is cheaper.
const maxChanges = 10_000

// Loop is a controller during one term. Its driver calls Turn while it is Ready, and Done for
// each proposal before the next turn. It must be used by one goroutine.
type Loop struct {
	step    Step
	due     bool
	queue   []Step
	busy    map[any]bool
	changes []state.Change
	reset   bool
}

// Begin starts the term of a controller. No step is due yet.
func Begin(c Controller, now dcos.Time) *Loop {
	return &Loop{step: c.Begin(now), busy: map[any]bool{}}
}

// Ready reports whether a turn has anything to do.
func (l *Loop) Ready() bool { return l.due || len(l.queue) > 0 }

// Due makes a step due.
func (l *Loop) Due() { l.due = true }

// Call has the next turn call s.
func (l *Loop) Call(s Step) { l.queue = append(l.queue, s) }

// Changed keeps changes for the next step. If reset is true, some were missed.
func (l *Loop) Changed(changes []state.Change, reset bool) {
	l.changes = append(l.changes, changes...)
	if l.reset = l.reset || reset || len(l.changes) > maxChanges; l.reset {
		l.changes = nil
	}
}

// Answer takes the result of an order, which may be nil.
func (l *Loop) Answer(key any, result Step) {
	l.Call(func(t *Turn) {
		if delete(l.busy, key); result != nil {
			result(t)
		}
	})
}

// Done takes the outcome of a proposal.
func (l *Loop) Done(p Proposal, res state.Result, err error) {
	l.Call(func(t *Turn) {
		if t.Report(err); p.Then != nil {
			p.Then(t, res, err)
		}
	})
}

// Turn passes on all outcomes, and takes the step if one is due. If the outcomes lead to
// proposals, the step waits for the next turn, whose view has them.
func (l *Loop) Turn(v state.View, now dcos.Time) Plan {
	t := &Turn{View: v, Now: now, loop: l}
	for _, s := range l.queue {
		s(t)
	}
	if l.queue = nil; l.due && len(t.plan.Proposals) == 0 {
		t.Changes, t.Reset = l.changes, l.reset
		l.due, l.changes, l.reset = false, nil, false
		l.step(t)
	}
	return t.plan
}
