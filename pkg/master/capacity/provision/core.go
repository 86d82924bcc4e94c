// Package provision keeps the machines of pools: it asks providers for those that package scaleup wants,
// returns those that package scaledown has emptied, and brings the providers' lists and the state
// together.
//
// Every call that may start a machine is counted in the state before it is made, and is repeated
// only if it certainly had no effect. A rental ends only when its machine is certainly gone, so it
// counts for the maximum and for money as long as the machine may exist. A Core keeps nothing that
// must outlive it: the next leader begins with the state and a list.
//
// Core decides, and has neither a clock nor effects. Provisioner is its shell.
package provision

import (
	"maps"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/capacity/scaledown"
	"github.com/dcos-go/dcos/pkg/master/capacity/scaleup"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	// longestSleep is the longest time between two turns while there are pools.
	longestSleep = 5 * time.Second
	// longestStep is how much time can pass between two events. More is a clock that was set.
	longestStep = 30 * time.Second
	// retryProposal is the pause after a proposal has failed, and retryCommand that after the state
	// has refused a part of one.
	retryProposal = time.Second
	retryCommand  = 50 * time.Millisecond
	// maxRun is how many proposals follow each other without that pause.
	maxRun = 20
	// maxCommands is how many commands make a turn put off what can wait.
	maxCommands = 1000
)

// instant is a time on a core's own clock, which neither goes back nor leaps. 0 means never.
type instant time.Duration

func (i instant) add(d time.Duration) instant { return i + instant(d) }
func (i instant) sub(o instant) time.Duration { return time.Duration(i - o) }

// termBegan is the first instant.
const termBegan instant = 1

// Plan is the result of a turn.
type Plan struct {
	// Commands, if there are any, are to be proposed together. Done must follow before the next turn.
	Commands []state.Command
	// Calls do not depend on the commands, and can be made at once.
	Calls []Call
	// Wake is when the next turn is due even if nothing happens; 0 means never.
	Wake dcos.Time
}

// Note is something that has happened to a pool, for the log.
type Note struct {
	Event, Pool, Machine, Why string
	Trouble                   bool
}

// Core decides for one term of a leader. It must not be used by several goroutines at once.
type Core struct {
	clock instant
	last  dcos.Time // of the last event

	accounts map[string]*account // by pool
	flights  map[uint64]flight
	lastCall uint64
	answers  []Answer // since the last turn

	proposed []step
	run      int // turns in a row that have proposed something
	// unsure means that a proposal may still be applied. Nothing is decided until a later one is.
	unsure bool
	hold   instant // no turn until then

	need      need
	scaleDown scaledown.Watch
}

// step is a command that is being proposed.
type step struct {
	note Note
	then func() // if it is applied; may be nil
}

// New returns the core of a new leader. Its first view must have all that earlier leaders wrote.
func New() *Core {
	return &Core{clock: termBegan, accounts: map[string]*account{}, flights: map[uint64]flight{}}
}

func (c *Core) tick(now dcos.Time) {
	if c.last != 0 {
		c.clock = c.clock.add(min(max(now.Sub(c.last), 0), longestStep))
	}
	c.last = now
}

// Answer takes the outcome of a call. A turn should follow.
func (c *Core) Answer(now dcos.Time, a Answer) {
	c.tick(now)
	c.answers = append(c.answers, a)
}

// Done takes the outcome of the last plan's commands, and returns what they have brought about. A
// turn should follow, with a view that has them.
func (c *Core) Done(now dcos.Time, res state.Result, err error) (notes []Note) {
	c.tick(now)
	steps := c.proposed
	c.proposed = nil
	if c.unsure = err != nil || len(res.Items) != len(steps); c.unsure {
		c.hold, c.need.again = c.clock.add(retryProposal), true
		return nil
	}
	if c.run++; c.run > maxRun {
		c.hold, c.run = c.clock.add(retryCommand), 0
	}
	for i, s := range steps {
		if res.Items[i].Err != nil {
			c.hold, c.need.again = c.clock.add(retryCommand), true
			continue
		}
		if s.then != nil {
			s.then()
		}
		if s.note.Event != "" {
			notes = append(notes, s.note)
		}
	}
	return notes
}

// Turn decides what to do next. It is to be called when the state has changed, after Done and
// Answer, and at the last plan's Wake.
func (c *Core) Turn(now dcos.Time, v state.View) Plan {
	c.tick(now)
	switch {
	case c.clock < c.hold:
		return Plan{Wake: now.Add(c.hold.sub(c.clock))}
	case c.unsure:
		c.proposed = []step{{}}
		return Plan{Commands: []state.Command{state.All{}}}
	}
	t := &turn{Core: c, base: v, v: v, now: now}
	pools := t.openAccounts()
	answers := c.answers
	c.answers = nil
	for _, a := range answers {
		t.answered(a)
	}
	if len(pools) == 0 {
		return Plan{}
	}
	t.wakeIn(longestSleep)
	// Rentals that were adopted get their ids only when the proposal is applied.
	if !t.adopted {
		t.decide(pools)
	}
	if len(t.plan.Commands) == 0 {
		c.run = 0
	}
	return t.plan
}

// turn is one run of a core.
type turn struct {
	*Core
	base      state.View
	v         state.View // base with the commands so far
	now       dcos.Time
	plan      Plan
	adopted   bool
	templates *scaleup.Templates // made when it is needed
}

func (t *turn) decide(pools []*account) {
	t.keepLimits(pools)
	t.shrink(pools)
	for _, a := range pools {
		t.tend(a)
	}
	t.buy(pools) // last, since new rentals too get their ids only later
}

// openAccounts returns an account for each pool, in the order of their names.
func (t *turn) openAccounts() (pools []*account) {
	for p := range t.v.Pools() {
		a := t.accounts[p.Name]
		if a == nil || a.pool != p && (a.pool.CreatedAt != p.CreatedAt || a.pool.Source() != p.Source()) {
			a = t.newAccount(p)
			t.accounts[p.Name], t.need.again = a, true
		}
		t.forget(a)
		t.follow(a, p)
		pools = append(pools, a)
	}
	maps.DeleteFunc(t.accounts, func(_ string, a *account) bool { return !slices.Contains(pools, a) })
	return pools
}

// do adds a command to the plan if the state takes it and is changed by it. The state's rules
// thereby need no copy here, and a command that cannot succeed is not proposed over and over.
func (t *turn) do(c state.Command, note Note) bool {
	v, res, changes := t.v.Try(t.now, c)
	if res.Err() != nil || len(changes) == 0 {
		return false
	}
	t.v = v
	t.plan.Commands, t.proposed = append(t.plan.Commands, c), append(t.proposed, step{note: note})
	return true
}

// call adds a call to the plan.
func (t *turn) call(a *account, c Call, tried ...string) {
	t.lastCall++
	c.ID, c.Pool = t.lastCall, a.pool
	if c.Deadline == 0 {
		c.Deadline = t.now.Add(CallTimeout)
	}
	a.calls[c.Op]++
	t.spend(a, c.Op)
	t.flights[c.ID] = flight{Call: c, account: a, began: t.clock, tried: tried}
	t.plan.Calls = append(t.plan.Calls, c)
}

// answered acts on the outcome of a call.
func (t *turn) answered(answer Answer) {
	f, ok := t.flights[answer.ID]
	delete(t.flights, answer.ID)
	if !ok || t.accounts[f.Pool.Name] != f.account {
		return
	}
	f.account.calls[f.Op]--
	refusal := refusalOf(answer.Err)
	t.heed(f, refusal)
	switch f.Op {
	case OpList:
		t.listed(f, answer.Listing, refusal)
	case OpStart:
		t.started(f, answer.Instance, refusal)
	case OpGrow:
		t.grown(f, refusal)
	case OpTrim:
		t.trimmed(f, refusal)
	case OpStop:
		for _, r := range append([]*dcos.Rental{f.Rental}, f.Wave...) {
			t.stopped(f, r, refusal)
		}
	}
}

func (t *turn) wakeIn(d time.Duration) {
	if at := t.now.Add(max(d, time.Millisecond)); t.plan.Wake == 0 || at < t.plan.Wake {
		t.plan.Wake = at
	}
}

// due reports whether an instant has come, and otherwise asks for a turn then.
func (t *turn) due(at instant) bool {
	if t.clock < at {
		t.wakeIn(at.sub(t.clock))
	}
	return t.clock >= at
}

// past is due for a time in the state.
func (t *turn) past(at dcos.Time) bool {
	if t.now < at {
		t.wakeIn(at.Sub(t.now))
	}
	return t.now >= at
}
