// Package control runs the leader's controllers.
//
// A controller is a step: it gets a view and the time, and asks for proposals, for orders to the
// outside, and for its next wake-up. Its functions never run side by side, so it needs no lock;
// only orders do. Each turn sees the outcome of the proposals before it. A Loop keeps these
// promises, both for Runtime and for the simulator. The package knows no controller.
package control

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// Controller describes a controller. Name and Begin are required.
type Controller struct {
	// Name appears in the log, in metrics and in `dcos doctor`.
	Name string
	// Begin returns the step for one term. What the step remembers ends with the term.
	Begin func(now dcos.Time) Step
	// End is called after the term.
	End func()
	// Every is the time before the first step, and between two. If it is zero, the first
	// step is due at once.
	Every time.Duration
	// Watch says whether a commit makes a step due, and which changes the step is to get. The
	// first step then sees all that earlier leaders wrote. Watch runs beside the steps.
	Watch func(state.Commit) (changes []state.Change, due bool)
	// Urgent is called between steps, as soon as Bell rings.
	Urgent Step
	Bell   Bell
	// AtOnce bounds the orders that are carried out side by side; 0 means no bound.
	AtOnce int
}

// Step decides. It must not block, and must not keep the turn.
type Step func(*Turn)

// Decide returns a step that proposes what a function returns.
func Decide(f func(state.View, dcos.Time) []state.Command) Step {
	return func(t *Turn) { t.Propose(f(t.View, t.Now)...) }
}

// Chore returns a step that has do carried out, unless it is still at work, and reports its error.
func Chore(do func(context.Context) error) Step {
	return func(t *Turn) {
		t.Order(Order{Do: func(ctx context.Context, _ state.View) Step {
			err := do(ctx)
			return func(t *Turn) { t.Report(err) }
		}})
	}
}

// Order is work outside the state, such as a request to an agent.
type Order struct {
	// Key must be comparable. Of the orders with one key, only one is under way.
	Key any
	// Confirm drops the order unless a majority still follows this master. One that is cut off
	// or was frozen would otherwise act beside its successor.
	Confirm bool
	// Do gets the newest view, and must return when ctx ends. It runs beside the steps. Its
	// result, unless that is nil, is called in a later turn.
	Do func(ctx context.Context, v state.View) Step
}

// Proposal holds commands that are proposed together.
type Proposal struct {
	Commands []state.Command
	// Within, if set, is how long the outcome is waited for.
	Within time.Duration
	// Then, if set, gets the outcome before the next step.
	Then func(t *Turn, res state.Result, err error)
}

// Note is a line for the log. Args are pairs of keys and values.
type Note struct {
	Warning bool
	Text    string
	Args    []any
}

// Plan is what a turn has asked for.
type Plan struct {
	Cancels   []any // keys of orders
	Orders    []Order
	Proposals []Proposal
	Notes     []Note
	Err       error
	// Wake, unless it is 0, is the latest time from now for the next step.
	Wake time.Duration
}

// Turn is what a step sees, and collects what it asks for.
type Turn struct {
	View state.View
	Now  dcos.Time
	// Changes are those that Watch has chosen since the last step. Reset means that some are missing.
	Changes []state.Change
	Reset   bool

	loop *Loop
	plan Plan
}

// maxBatch bounds the commands of one proposal, so that other writes get their turn.
const maxBatch = 256

// Propose asks for commands that do not depend on each other. The state may refuse any of them
// because it has changed meanwhile, which is no error.
func (t *Turn) Propose(cmds ...state.Command) {
	for part := range slices.Chunk(cmds, maxBatch) {
		t.Submit(Proposal{Commands: part, Then: func(t *Turn, res state.Result, _ error) {
			if err := res.Err(); !errors.Is(err, dcos.ErrConflict) && !errors.Is(err, dcos.ErrNotFound) {
				t.Report(err)
			}
		}})
	}
}

// Submit asks for a proposal. If it cannot be committed, that is reported.
func (t *Turn) Submit(p Proposal) { t.plan.Proposals = append(t.plan.Proposals, p) }

// Order gives an order, unless one with its key is under way.
func (t *Turn) Order(o Order) {
	if !t.Busy(o.Key) {
		t.loop.busy[o.Key], t.plan.Orders = true, append(t.plan.Orders, o)
	}
}

// Busy reports whether an order with a key is under way.
func (t *Turn) Busy(key any) bool { return t.loop.busy[key] }

// Idle reports whether no order is under way.
func (t *Turn) Idle() bool { return len(t.loop.busy) == 0 }

// Cancel ends the context of an order from an earlier turn. Its result still arrives.
func (t *Turn) Cancel(key any) { t.plan.Cancels = append(t.plan.Cancels, key) }

// WakeIn makes a step due after d at the latest.
func (t *Turn) WakeIn(d time.Duration) {
	if d = max(d, time.Millisecond); t.plan.Wake == 0 || d < t.plan.Wake {
		t.plan.Wake = d
	}
}

// Again makes a step due at once.
func (t *Turn) Again() { t.loop.Due() }

// Report counts an error as a failure of the controller. It ignores nil.
func (t *Turn) Report(err error) { t.plan.Err = cmp.Or(t.plan.Err, err) }

// Info logs a line.
func (t *Turn) Info(text string, args ...any) {
	t.plan.Notes = append(t.plan.Notes, Note{false, text, args})
}

// Warn logs a warning.
func (t *Turn) Warn(text string, args ...any) {
	t.plan.Notes = append(t.plan.Notes, Note{true, text, args})
}
