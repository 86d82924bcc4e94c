// Package framework is the leader's end of Mesos' scheduler API. It keeps the subscriptions of
// frameworks, turns their calls into commands, and sends them offers and updates.
//
// The calls of one framework take effect in the order of their arrival. An update is sent until
// its acknowledgement is committed, and the next one of its task only then. What one framework
// can make the leader hold is bounded, and none waits for another. Everything that must outlive
// the leader is in the state: a new leader starts a new Core, and frameworks subscribe again.
//
// Core is pure. Server runs it, and Stream carries its events to a connection.
package framework

import (
	"maps"
	"slices"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/frameworks/offer"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
	"github.com/dcos-go/dcos/pkg/state"
)

// Options are the settings of a Core.
type Options struct {
	// ID begins the ids of frameworks and offers. It must differ from that of every earlier core.
	ID string
	// Master describes this master to frameworks.
	Master *mesospb.MasterInfo
	// May returns an error if a user may not run what a definition says; nil allows everything.
	May func(auth.Principal, *dcos.App) error
	// Seal seals a secret that comes with a task; nil refuses such tasks.
	Seal func(value []byte) ([]byte, error)
	// Totals, if set, is where the core counts, so that the counts outlive it.
	Totals *Counters
}

// Core serves all frameworks during one leadership. Its owner passes events to Handle, and then
// calls Turn. It is not safe for concurrent use.
type Core struct {
	Options
	now    dcos.Time
	view   state.View // the newest that is known
	passed state.View // that of the last Changed
	offers *offer.Core

	frameworks map[dcos.FrameworkID]*framework
	streams    map[StreamID]*session // including those whose subscription is not committed yet
	proposals  map[Ticket]*framework
	named      int // how many ids it has given to frameworks
	tickets    Ticket

	backlog int // the sum over all sessions
	queued  int // the sum over all frameworks

	touched []*framework // those that the next turn looks at
	alarm   dcos.Time    // when it looks at all of them; 0 means never
	effects []Effect
}

// framework is a framework that the state has and that is not removed, or that is about to be added.
type framework struct {
	id      dcos.FrameworkID
	owner   string
	row     *dcos.Framework // nil before its first subscription is committed, and after its removal
	session *session        // nil while it is disconnected
	issued  uint64          // the number of the newest subscription that was proposed
	pending int             // the subscriptions whose outcome is not known yet

	deadline dcos.Time // of its failover; 0 while it is connected, or being torn down
	leaving  bool      // it has asked for its own teardown
	counters Counters
	touched  bool

	refusal   string // see Session
	refusedAt dcos.Time
	inARow    int      // see Session.RefusedInARow
	noted     []string // see noteOnce

	proposer
	uncommitted map[subject]uncommitted
	starting    map[executorAt]starting
}

// New returns the core of a leader that knows no streams yet.
func New(now dcos.Time, v state.View, o Options) *Core {
	if o.Totals == nil {
		o.Totals = &Counters{}
	}
	c := &Core{
		Options: o, now: now, view: v, passed: v,
		offers:     offer.New(offer.Options{Prefix: o.ID + "-O", Region: o.Master.GetDomain().GetFaultDomain().GetRegion().GetName()}),
		frameworks: map[dcos.FrameworkID]*framework{}, streams: map[StreamID]*session{}, proposals: map[Ticket]*framework{},
	}
	c.offers.Absorb(v, nil)
	for row := range v.Frameworks() {
		if !row.Removed() {
			c.inherit(row)
		}
	}
	return c
}

// anyFramework reports whether a core would have anything to do.
func anyFramework(v state.View) bool {
	for row := range v.Frameworks() {
		if !row.Removed() {
			return true
		}
	}
	return false
}

// Idle reports whether no framework is left, so that the owner may drop the core.
func (c *Core) Idle() bool { return len(c.frameworks) == 0 }

// Offers returns the allocator, for reading only.
func (c *Core) Offers() *offer.Core { return c.offers }

// Handle takes in an event. Its effects come with the next Turn.
func (c *Core) Handle(now dcos.Time, event Event) {
	c.now = now
	switch e := event.(type) {
	case Subscribed:
		c.subscribe(e)
	case Called:
		c.call(e)
	case Written:
		c.written(e)
	case Closed:
		c.closed(e.Stream)
	case Changed:
		c.changed(e)
	case Done:
		c.done(e)
	case FromExecutor:
		c.fromExecutor(e)
	case Wanted:
		c.offers.Want(now, e.Demand)
	}
}

// Turn returns what is to be done, and when to call it again though nothing has happened: 0 means
// never, and the time may have passed already.
func (c *Core) Turn(now dcos.Time) (effects []Effect, wake dcos.Time) {
	c.now = now
	if c.alarm != 0 && now >= c.alarm {
		c.alarm = 0
		for _, id := range slices.Sorted(maps.Keys(c.frameworks)) {
			c.touch(c.frameworks[id])
		}
	}
	c.serveTouched() // before offers are made, since it may end sessions or withhold offers
	made := c.offers.Turn(now)
	for _, news := range made.News {
		c.announce(news)
	}
	if made.Room != nil {
		c.effect(Share{made.Room})
	}
	if c.serveTouched() {
		made.Wake = now
	}
	effects, c.effects = c.effects, nil
	return effects, dcos.Earlier(c.alarm, made.Wake)
}

// serveTouched reports whether it has changed who may have offers.
func (c *Core) serveTouched() (changed bool) {
	for i := 0; i < len(c.touched); i++ {
		f := c.touched[i]
		if s := f.session; s != nil {
			changed = c.serve(s) || changed
		}
		c.watchFailover(f)
		c.propose(f)
		if f.touched = false; f.row == nil && f.idle() {
			delete(c.frameworks, f.id)
		}
	}
	clear(c.touched)
	c.touched = c.touched[:0]
	return changed
}

func (c *Core) touch(f *framework) {
	if !f.touched {
		f.touched, c.touched = true, append(c.touched, f)
	}
}

// due reports whether a time has come, and otherwise has all frameworks looked at then.
func (c *Core) due(at dcos.Time) bool {
	if at > c.now {
		c.alarm = dcos.Earlier(c.alarm, at)
	}
	return at <= c.now
}

func (c *Core) effect(e Effect) { c.effects = append(c.effects, e) }

// see replaces the view if v is newer.
func (c *Core) see(v state.View) {
	if v.Index() > c.view.Index() {
		c.view = v
	}
}
