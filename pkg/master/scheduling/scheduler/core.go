// Package scheduler decides what happens next in the cluster. On the leading
// master it takes in what has changed, asks its reconcilers what must be done,
// finds nodes for waiting tasks, and proposes all of it as one batch.
//
// It decides the order in which apps are served and the size of a batch, and
// explains why an app does not run. At most one batch is in flight, no app
// starves another, and a batch may be applied twice or never without harm. All
// that it remembers can be rebuilt from a state.View, and is when leadership
// begins and when the outcome of a batch is unknown; canaries are then observed
// anew. Only its shell reads a clock, and it never talks to agents.
package scheduler

import (
	"errors"
	"math"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/backoff"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/peer/table"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	minPause = 50 * time.Millisecond // after the first refused command for a subject
	maxPause = 10 * time.Second
)

// Core decides. It must not be called by several goroutines at once.
type Core struct {
	fresh bool // the next turn starts from its view alone
	kinds []kind
	apps  *app.Reconciler // one of kinds
	index *placement.Index
	rules map[dcos.AppID]compiledRules

	staleNodes   queue[dcos.NodeID] // whose free resources may differ from the index
	dirty        queue[subject]     // to be reconciled
	ready        queue[subject]     // apps whose waiting tasks may be placed
	stuck        stuck              // apps with tasks that fit on no node
	line         line               // of the apps and runs that are to be placed
	timers       timers
	faults       map[subject]fault
	partlyPlaced map[subject]*waiting // apps that need more than one batch

	sharing    sharing
	displacing displacing
	arrivals   arrivals
	backfill   backfill

	inFlight bool
	owners   []owner    // of the commands in flight
	minIndex dcos.Index // the next batch needs a view of at least this index

	viewTime   dcos.Time     // of the newest view
	clockAhead time.Duration // command time minus the caller's clock
	lastNow    dcos.Time     // command time of the latest call
}

// fault records that commands for a subject were refused.
type fault struct {
	count int       // in a row
	until dcos.Time // the subject is left alone until then; it has a timer
}

// owner is the subject for which a command was made.
type owner struct {
	subject
	places bool // the command only places tasks
}

type compiledRules struct {
	app   *dcos.App
	rules *placement.Rules
}

// New returns a core that starts from the view of its first turn.
func New() *Core {
	c := &Core{}
	c.Reset()
	return c
}

// Reset forgets everything, so that the next turn starts from its view alone.
func (c *Core) Reset() {
	apps := app.NewReconciler()
	*c = Core{
		fresh: true, kinds: kinds(apps), apps: apps, index: placement.New(), rules: make(map[dcos.AppID]compiledRules),
		timers: newTimers(), faults: make(map[subject]fault), partlyPlaced: make(map[subject]*waiting),
		sharing: sharing{room: c.sharing.room},
	}
	for i := range c.kinds {
		table := c.kinds[i].table
		c.kinds[i].touch = func(id string) { c.touch(subject{table, id}) }
	}
}

// Turn takes in the changes since the last call and returns the next batch,
// which must be proposed as one proposal. It returns none until Done has
// reported the outcome of the batch before. Changes must come in order and
// without gaps, but may lag behind the view.
//
// wake is when to call Turn again though nothing has changed: 0 means never,
// and it may have passed already. now must start from the time of day and must
// not jump.
func (c *Core) Turn(now dcos.Time, v state.View, changes []state.Change) (cmds []state.Command, wake dcos.Time) {
	cmds, wake = c.turn(c.syncClock(now, v), v, changes)
	if wake != 0 {
		wake = wake.Add(-c.clockAhead)
	}
	return cmds, wake
}

// Served takes in a report of an edge, by which canaries are judged in the next turn.
func (c *Core) Served(now dcos.Time, v state.View, use []table.Use) {
	if !c.fresh {
		c.apps.Served(v, c.syncClock(now, v), use, func(id string) { c.touch(appSubject(dcos.AppID(id))) })
	}
}

// syncClock compares the caller's clock with the time in the view, and returns
// now as command time. Backoffs and deadlines are stored in command time. It is
// ahead of this master's clock if an earlier leader's clock was ahead, and
// behind while it catches up with a clock that was set forward. The first view
// cannot show that it is behind, because its time may be old.
func (c *Core) syncClock(now dcos.Time, v state.View) dcos.Time {
	t := v.Time()
	if c.fresh || t != c.viewTime || t > now.Add(c.clockAhead) {
		c.clockAhead = t.Sub(now)
		if c.fresh {
			c.clockAhead = max(0, c.clockAhead)
		}
	}
	c.viewTime = t
	return c.commandTime(now)
}

// commandTime converts the caller's clock to command time. Command time goes
// back if the clock was set back and nothing has been committed since. All
// timers ring then: by the new time they might be hours away.
func (c *Core) commandTime(now dcos.Time) dcos.Time {
	now = now.Add(c.clockAhead)
	if c.lastNow.Sub(now) > time.Second {
		c.ringTimers(math.MaxInt64)
	}
	c.lastNow = now
	return now
}

func (c *Core) turn(now dcos.Time, v state.View, changes []state.Change) (cmds []state.Command, wake dcos.Time) {
	if c.fresh {
		c.start(v)
	} else {
		c.absorb(v, changes)
	}
	if c.inFlight || v.Index() < c.minIndex {
		return nil, 0
	}
	if until := c.sharing.awaits(now); until != 0 {
		return nil, until
	}
	c.sharing.seen = c.sharing.room.Round
	if at := c.backfill.review; c.staleNodes.len() > 0 || at != 0 && at <= now {
		c.unbar()
	}
	c.refreshIndex(v)
	c.stuck.release(c.index, c.ready.push)
	for _, k := range c.kinds {
		k.Due(v, k.touch)
	}
	c.ringTimers(now)
	b := batch{c: c, now: now, view: v, stopping: make(map[dcos.TaskID]bool)}
	b.reconcile()
	if !b.settle() && !b.welcome() && !b.displace() {
		b.place()
	}
	c.noteStuck(v)
	c.owners, c.sharing.placing = b.owners, c.staleNodes.len() > 0 // see picked
	c.inFlight = len(b.cmds) > 0
	return b.cmds, c.nextWake(now)
}

// Done reports the outcome of the batch that Turn returned last.
func (c *Core) Done(now dcos.Time, res state.Result, err error) {
	if !c.inFlight {
		return
	}
	owners := c.owners
	c.inFlight, c.owners = false, nil
	now = c.commandTime(now)
	switch {
	case !outcomeKnown(err):
		// The batch may still be applied at any time. Its commands allow for
		// that, but what is remembered here does not.
		c.Reset()
		return
	case err != nil:
		for _, o := range owners {
			delete(c.partlyPlaced, o.subject)
			c.pause(o.subject, now)
		}
		c.stuck.releaseAll() // the index had counted the batch's placements
		return
	}
	c.minIndex = res.Index
	if c.sharing.placing && slices.ContainsFunc(res.Items, func(i state.Item) bool { return !refused(i) }) {
		c.sharing.placed, c.sharing.placedAt = res.Index, now
	}
	for i, o := range owners {
		var item state.Item
		if i < len(res.Items) {
			item = res.Items[i]
		}
		switch {
		case refused(item):
			delete(c.partlyPlaced, o.subject)
			c.pause(o.subject, now)
			c.stuck.releaseAll()
		case !o.places:
			delete(c.faults, o.subject)
			c.touch(o.subject)
		case item.Errs != nil: // some placements failed
			delete(c.partlyPlaced, o.subject)
			delete(c.faults, o.subject)
			c.ready.push(o.subject)
			c.stuck.releaseAll()
		default:
			delete(c.faults, o.subject)
		}
	}
}

// outcomeKnown reports whether a proposal with this error was applied, or never
// will be.
func outcomeKnown(err error) bool {
	if err == nil {
		return true
	}
	for _, known := range []error{dcos.ErrUnavailable, dcos.ErrInvalid, dcos.ErrExhausted, dcos.ErrConflict, dcos.ErrDenied} {
		if errors.Is(err, known) {
			return true
		}
	}
	return false
}

// refused reports whether a command had no effect at all. Single elements may
// fail because the state has moved on; the next view shows it.
func refused(i state.Item) bool {
	if i.Err != nil {
		return true
	}
	for _, err := range i.Errs {
		if err == nil {
			return false
		}
	}
	return len(i.Errs) > 0
}

// touch has a subject reconciled in the next batch.
func (c *Core) touch(s subject) {
	delete(c.partlyPlaced, s)
	c.dirty.push(s)
}

// pause leaves a subject alone for a while, longer each time.
func (c *Core) pause(s subject, now dcos.Time) {
	n := c.faults[s].count
	until := now.Add(backoff.Delay(minPause, maxPause, n))
	c.faults[s] = fault{n + 1, until}
	c.wakeAt(s, until)
}

func (c *Core) paused(s subject, now dcos.Time) bool { return c.faults[s].until > now }

func (c *Core) wakeAt(s subject, at dcos.Time) {
	if old, ok := c.timers.at(s); !ok || at < old {
		c.timers.set(s, at)
	}
}

func (c *Core) ringTimers(now dcos.Time) {
	for {
		s, ok := c.timers.pop(now)
		if !ok {
			return
		}
		if f, ok := c.faults[s]; ok {
			c.faults[s] = fault{count: f.count}
		}
		c.touch(s)
	}
}

func (c *Core) nextWake(now dcos.Time) dcos.Time {
	if c.dirty.len() > 0 || c.ready.len() > 0 || len(c.line.backlogs) > 0 {
		return now
	}
	next := dcos.Earlier(c.timers.next(), c.backfill.review)
	if at := max(now, c.displacing.next); c.displacing.due && (next == 0 || at < next) {
		return at
	}
	return next
}

// start forgets everything except the clock and begins with a view.
func (c *Core) start(v state.View) {
	viewTime, ahead, last := c.viewTime, c.clockAhead, c.lastNow
	c.Reset()
	c.fresh, c.viewTime, c.clockAhead, c.lastNow = false, viewTime, ahead, last
	for n := range v.Nodes() {
		c.staleNodes.push(n.ID)
	}
	for k := range v.AllAwaiting() {
		c.staleNodes.push(k.Claim().Node) // which may be gone
	}
	c.line.enterAll(v)
}

// absorb records which nodes and subjects the changes affect.
func (c *Core) absorb(v state.View, changes []state.Change) {
	for i := range changes {
		ch := &changes[i]
		c.absorbRoom(ch)
		c.absorbQueue(v, ch)
		if freesVolume(v, ch) {
			c.stuck.releaseAll()
		}
		c.absorbRoutes(v, ch)
		for _, k := range c.kinds {
			k.Absorb(v, ch, k.touch)
			if ch.Table == k.table && ch.New == nil {
				c.forget(subject{ch.Table, ch.Key})
			}
		}
	}
}

// forget drops what is remembered about a subject that was removed.
func (c *Core) forget(s subject) {
	delete(c.faults, s)
	c.timers.drop(s)
	if s.table == state.TableApps {
		delete(c.rules, dcos.AppID(s.id))
		c.line.leave(dcos.AppID(s.id))
	}
}

// absorbRoom records where a change has made or taken room for tasks.
func (c *Core) absorbRoom(ch *state.Change) {
	c.displacing.changed = c.displacing.changed || ch.Table == state.TableTasks || ch.Table == state.TableApps
	switch ch.Table {
	case state.TableNodes:
		c.staleNodes.push(dcos.NodeID(ch.Key))
		c.stuck.releaseAll()
	case state.TableTasks:
		before, _ := ch.Old.(*dcos.Task)
		after, _ := ch.New.(*dcos.Task)
		held, holds := before != nil && before.Live(), after != nil && after.Live()
		switch {
		case held && (!holds || before.Version != after.Version || !before.Need.Equal(after.Need)): // ended or resized
			c.staleNodes.push(before.Node)
			c.stuck.releaseOn(before.Node)
		case holds && !held:
			c.staleNodes.push(after.Node)
		}
		if id := state.ClaimChangedBy(ch); id != "" {
			c.staleNodes.push(id)
			c.stuck.releaseOn(id)
		}
	case state.TableIdle:
		c.staleNodes.push(dcos.NodeID(ch.Key))
		c.stuck.releaseOn(dcos.NodeID(ch.Key))
	case state.TableReservations:
		for _, row := range []any{ch.Old, ch.New} {
			if r, ok := row.(*dcos.Reservation); ok {
				c.staleNodes.push(r.Node)
			}
		}
		c.stuck.releaseAll()
	case state.TableRoles, state.TableVolumes, state.TableVolumeMoves, state.TableRestores, state.TableRefills, state.TableSecrets:
		c.stuck.releaseAll()
	case state.TableApps:
		for _, row := range []any{ch.Old, ch.New} {
			if r, ok := row.(*state.AppRow); ok && r.App.Owner() != "" {
				c.stuck.releaseAll() // its siblings may go where it was
			}
		}
	}
}

// refreshIndex updates the nodes whose free resources may have changed, which
// includes those that earlier batches placed tasks on.
func (c *Core) refreshIndex(v state.View) {
	for c.staleNodes.len() > 0 {
		id := c.staleNodes.pop()
		delete(c.backfill.endings, id)
		if v.KeepsRoom(id) {
			c.displacing.nodes.push(id)
		}
		n, ok := v.Node(id)
		if !ok {
			c.index.Remove(id)
			delete(c.arrivals.seen, id)
			continue
		}
		c.arrivals.note(v, n)
		c.index.Set(n, c.sharing.bound(id, v.PlaceableOn(n)), v.Slack(id))
	}
}

// rulesOf returns the compiled constraints of an app.
func (c *Core) rulesOf(a *dcos.App) (*placement.Rules, error) {
	if len(a.Constraints) == 0 {
		return nil, nil
	}
	if k := c.rules[a.ID]; k.app == a {
		return k.rules, nil
	}
	r, err := placement.Compile(a.Constraints)
	if err == nil {
		c.rules[a.ID] = compiledRules{a, r}
	}
	return r, err
}
