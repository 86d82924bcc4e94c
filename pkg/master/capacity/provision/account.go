package provision

import (
	"maps"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/backoff"
	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scale"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/state"
)

// maxCalls is how many calls to start, and how many to stop, a pool has in flight.
const maxCalls = 8

// account is what a core knows about the provider of one pool.
type account struct {
	pool   *dcos.Pool
	login  dcos.Index // of its secret
	bounds scale.Range
	// changed is the last call made before the pool or its secret changed. Failures up to it say
	// nothing about the present ones.
	changed uint64
	// redefined is when this core has seen the pool change, or 0.
	redefined dcos.Time

	calls    map[Op]int // in flight
	machines map[string]*machine
	// ended has the instances whose rentals have ended within Lag, which lists may still show.
	ended  map[string]instant
	raised map[troubleKey]raised

	lists, starts, stops pace

	nextList instant
	stirred  instant // when a machine was last asked for or stopped
	quiet    instant // nothing is asked for until then
	// stopsSettled is when no call to stop whose outcome is unknown can have its effect any more.
	stopsSettled instant
	// listed is the last call that has returned a list, and blind counts the failures since.
	listed uint64
	blind  int
	// Of that list's machines without a rental, spared counts those that cannot have one, and
	// undecided those that a later list is to decide about.
	spared, undecided int
	// stranded says why one of the spared needs the operator, or is "".
	stranded string
	// strays counts the machines of the pool that may hold volumes and have no rental. They cost
	// strayHourly, and nothing is rented beyond what they leave of the limits.
	strays      int
	strayHourly int64
	// forgotten has the machines of a group that a restored backup may have lost, with their volumes.
	forgotten map[string]bool

	group group
}

// machine is what a core knows about the machine of one rental.
type machine struct {
	// tries is the highest count of tries that this core knows of. Its last try may be made until
	// permit, unless that is 0.
	tries  uint32
	permit dcos.Time
	// possible means that a try may have started it. None can from settled on.
	possible bool
	settled  instant
	// failure is the answer to the last call, unless that has succeeded, and failures counts those in a row.
	failure  *cloud.Error
	failures int
	calling  bool
	nextCall instant

	// shown means that a list has had it; state and cause are from the last one.
	shown bool
	state cloud.State
	cause string
	// absences counts the lists in a row that lack it. The first began at absentFrom, and the last two at
	// absentUntil and absentLast: the very last may have lost it between two pages.
	// Lists up to the call ignored do not count.
	absences                            int
	absentFrom, absentUntil, absentLast instant
	ignored                             uint64
	stops                               int // calls that have succeeded

	// unused is since when its node has stood empty while the work that it is for waits. judged means
	// that this has become a trouble, or that the node was seen with work.
	judged bool
	unused instant
}

func (t *turn) newAccount(p *dcos.Pool) *account {
	a := &account{
		pool: p, login: loginOf(t.v, p), stirred: t.clock,
		calls: map[Op]int{}, machines: map[string]*machine{}, ended: map[string]instant{}, raised: map[troubleKey]raised{},
	}
	for _, e := range t.v.EndedRentals(p.Name) {
		if e.Rental.Instance != "" && t.now.Sub(e.At) < Lag {
			a.ended[e.Rental.Instance], a.stopsSettled = t.clock, t.clock.add(CallTimeout)
		}
	}
	for r := range t.v.RentalsOf(p.Name) {
		if r.Tries > 0 && t.now.Sub(r.TriedAt) < 2*CallTimeout { // twice, since clocks differ
			a.group.settled = t.clock.add(CallTimeout)
		}
		if r.Phase == dcos.RentalReturning {
			a.stopsSettled = t.clock.add(CallTimeout)
		}
	}
	return a
}

// loginOf returns a number that changes with the secret of a pool.
func loginOf(v state.View, p *dcos.Pool) dcos.Index {
	if s, ok := v.Secret(dcos.SecretID(p.Provider.Secret)); ok {
		return s.Changed
	}
	return 0
}

// follow brings an account up to date with its pool. After a change everything is tried again at once.
func (t *turn) follow(a *account, p *dcos.Pool) {
	login := loginOf(t.v, p)
	if login != a.login {
		t.clearTroubles(a, func(tr dcos.Trouble) bool { return policies[tr.Kind].provider })
	}
	if login != a.login || p != a.pool {
		a.pool, a.login, a.changed, a.redefined, a.bounds = p, login, t.lastCall, t.now, scale.Range{}
		a.nextList, a.quiet, a.blind, a.group.next, t.need.again = 0, 0, 0, 0, true
		for _, m := range a.machines {
			m.nextCall = 0
		}
	}
	if !a.bounds.Holds(t.now) {
		a.bounds, t.need.again = scheduler.PoolBounds(p, t.now), true
	}
}

// machineOf returns what is known about the machine of a rental.
func (t *turn) machineOf(a *account, r *dcos.Rental) *machine {
	m := a.machines[r.ID]
	if m == nil {
		m = &machine{}
		a.machines[r.ID] = m
	}
	if r.Tries > m.tries { // by an earlier leader, whose call may still be under way
		m.tries, m.possible, m.settled = r.Tries, true, t.clock.add(CallTimeout)
	}
	return m
}

// tend moves the rentals of a pool on, and makes the calls that they need.
func (t *turn) tend(a *account) {
	for _, r := range t.rentals(a) {
		if len(t.plan.Commands) < maxCommands {
			t.advance(a, r, t.machineOf(a, r))
		}
	}
	rentals := t.rentals(a)
	switch {
	case !t.mayCall(a, OpStart):
	case a.pool.Provider.Grouped():
		t.resize(a, rentals)
	default:
		t.start(a, rentals)
	}
	t.stop(a, rentals)
	t.list(a, rentals)
	t.reviewTroubles(a, rentals)
	t.drop(a, rentals)
}

func (t *turn) rentals(a *account) []*dcos.Rental { return slices.Collect(t.v.RentalsOf(a.pool.Name)) }

// forget removes what is known about rentals that have ended. It comes before the commands of a
// turn, which may fail.
func (t *turn) forget(a *account) {
	maps.DeleteFunc(a.machines, func(id string, _ *machine) bool { _, ok := t.v.Rental(id); return !ok })
	maps.DeleteFunc(a.ended, func(_ string, at instant) bool { return t.clock.sub(at) > Lag+CallTimeout })
}

// drop removes a pool that is being removed, once a list has shown that nothing is left of it. A
// pool without rentals also goes if its provider cannot be asked, since nothing else could remove it.
func (t *turn) drop(a *account, rentals []*dcos.Rental) {
	checked := a.listed > a.changed && a.undecided == 0 && a.stranded == "" || a.blind > tolerated
	if a.pool.Removing && len(rentals) == 0 && checked {
		t.do(state.DropPool{Name: a.pool.Name}, Note{Event: "pool removed", Pool: a.pool.Name})
	}
}

// stir makes the next lists come soon, because a call has changed something.
func (t *turn) stir(a *account) {
	a.stirred = t.clock
	if a.blind == 0 {
		a.nextList = min(a.nextList, t.clock.add(listSoon))
	}
}

// doubling returns the pause after so many failures in a row.
func doubling(first, longest time.Duration, failures int) time.Duration {
	return backoff.Delay(first, longest, failures-1)
}
