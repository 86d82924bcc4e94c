package offer

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/share"
	"github.com/dcos-go/dcos/pkg/state"
)

// Core decides about offers. Its methods record what has happened, and Turn says
// what follows from it. It must not be used by several goroutines at once, and the
// time that it is given must not go back.
type Core struct {
	opt  Options
	view state.View
	now  dcos.Time
	seq  uint64 // of the newest offer, inverse offer or ticket

	frameworks map[dcos.FrameworkID]*framework
	connected  []*framework // in the order in which they came
	builtin    *framework   // stands for apps and runs
	members    []*member    // of all of these
	totals     Stats

	pool
	line
	handover

	claimed *offer // between Claim and Take

	takes     map[Ticket]*take
	committed []*take     // that the view does not show yet
	tree      *share.Tree // see shares; nil if it is out of date
	trimAt    dcos.Time   // when offers are next compared with quotas; 0 if nothing has changed
	news      []*framework
	wake      dcos.Time
}

// New returns a core without frameworks. It must get a view by Absorb before its
// first turn.
func New(opt Options) *Core {
	opt.Timeout = cmp.Or(opt.Timeout, DefaultTimeout)
	return &Core{opt: opt, frameworks: map[dcos.FrameworkID]*framework{}, builtin: newFramework(), takes: map[Ticket]*take{}}
}

// Absorb takes in a view and changes, which must come without gaps but may lag behind it.
func (c *Core) Absorb(v state.View, changes []state.Change) {
	c.view, c.tree = v, nil
	if !c.loaded {
		return
	}
	for i := range changes {
		c.absorb(&changes[i])
	}
}

// Reset takes in a view after changes were missed. Offers and filters stay.
func (c *Core) Reset(v state.View) {
	if c.Absorb(v, nil); !c.loaded {
		return
	}
	for _, n := range c.slots {
		if n != nil {
			c.markStale(n.id)
		}
	}
	for n := range v.Nodes() {
		c.add(n.ID)
	}
}

// Turn returns what frameworks and the built-in scheduler must be told.
func (c *Core) Turn(now dcos.Time) Result {
	c.now, c.wake = now, math.MaxInt64
	if len(c.connected) == 0 {
		c.unload()
		return Result{Room: c.room()}
	}
	c.load()
	c.settleTakes()
	c.settleDemand()
	c.restock()
	c.passTime()
	c.trim()
	c.refresh()
	c.allocate()
	for _, f := range c.connected {
		c.askToLeave(f)
	}
	r := Result{Room: c.room()}
	for _, f := range c.news {
		if f.told = false; c.frameworks[f.ID] == f {
			r.News = append(r.News, f.news)
		}
		f.news = News{}
	}
	clear(c.news)
	c.news = c.news[:0]
	if r.Wake = c.nextWake(); r.Wake == math.MaxInt64 {
		r.Wake = 0
	}
	return r
}

// passTime ends the head starts, offers and filters whose time has come.
func (c *Core) passTime() {
	c.age()
	for _, m := range c.members {
		for len(m.fresh) > 0 && m.fresh[0].until <= c.now {
			c.endHeadStart(m.fresh[0])
		}
		c.expireFilters(m)
	}
	for _, f := range c.connected {
		for o := f.oldest(); o != nil && o.Made.Add(c.opt.Timeout) <= c.now; o = f.oldest() {
			c.rescind(o, timedOut)
		}
	}
}

func (c *Core) nextWake() dcos.Time {
	c.wakeBy(c.trimAt)
	for _, m := range c.members {
		if len(m.fresh) > 0 {
			c.wakeBy(m.fresh[0].until)
		}
		c.wakeBy(m.sweepAt)
	}
	for _, f := range c.connected {
		if o := f.oldest(); o != nil {
			c.wakeBy(o.Made.Add(c.opt.Timeout))
		}
		c.wakeBy(f.askAt)
	}
	return c.wake
}

// wakeBy asks for a turn at a time, unless that is 0.
func (c *Core) wakeBy(at dcos.Time) {
	if at != 0 {
		c.wake = min(c.wake, at)
	}
}

// tell returns the news for a framework in the next result.
func (c *Core) tell(f *framework) *News {
	if !f.told {
		f.told, f.news.Framework = true, f.ID
		c.news = append(c.news, f)
	}
	return &f.news
}

func (c *Core) newID() ID {
	c.seq++
	return ID(c.opt.Prefix + strconv.FormatUint(c.seq, 10))
}

// Stats counts what has become of offers.
type Stats struct {
	Outstanding int // offers that are neither answered nor rescinded
	Filters     int // refusals that are in force

	TimedOut uint64 // offers that were rescinded for lack of an answer
	Lost     uint64 // ACCEPTs that came second in a race
}

// count applies a change to the counters of a framework and to the totals.
func (c *Core) count(f *framework, change func(*Stats)) {
	if f != c.builtin {
		change(&f.stats)
		change(&c.totals)
	}
}

// Stats returns the counters of a framework since it connected.
func (c *Core) Stats(id dcos.FrameworkID) Stats {
	if f, ok := c.frameworks[id]; ok {
		return f.stats
	}
	return Stats{}
}

// Totals returns the counters of all frameworks, including those that have left.
func (c *Core) Totals() Stats { return c.totals }

// Offers returns the outstanding offers of a framework, oldest first.
func (c *Core) Offers(id dcos.FrameworkID) []*Offer {
	f, ok := c.frameworks[id]
	if !ok {
		return nil
	}
	out := make([]*Offer, 0, len(f.offers))
	for _, o := range f.outstanding() {
		out = append(out, &o.Offer)
	}
	return slices.Clip(out)
}

// soon returns the time after a wait from now.
func (c *Core) soon(wait time.Duration) dcos.Time { return c.now.Add(wait) }
