package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/capacity/provision"
	"github.com/dcos-go/dcos/pkg/master/controllers"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/state"
)

// renter is a master for one term. It simulates the shells of the scheduler and of pools.
type renter struct {
	process
	h       *hybrid
	skew    time.Duration // of its clock
	view    state.View
	deposed bool

	placer   *scheduler.Core
	changes  []state.Change
	placing  bool // a batch is proposed and not answered
	placeNow alarm

	core    *provision.Core
	answers []provision.Answer
	busy    bool // likewise
	rentNow alarm
}

// elect begins a term.
func (h *hybrid) elect() {
	w := h.w
	h.terms++
	l := &renter{
		process: process{w: w, host: h.terms, up: true}, h: h, skew: w.rng.between(-h.story.skew, h.story.skew),
		view: h.view(), placer: scheduler.New(), core: provision.New(),
	}
	h.leader, h.elected = l, append(h.elected, l)
	w.count("leader elected")
	w.note("leader %d begins, its clock is off by %s", h.terms, l.skew)
	l.placeIn(0)
	l.rentIn(0)
	l.control()
}

// control starts the controllers that the story has work for.
func (l *renter) control() {
	on := host{
		process: &l.process, least: 10 * time.Second, now: l.time, propose: l.propose,
		leads: func() bool { return l.up }, view: func() state.View { return l.view },
	}
	if l.h.story.data != 0 || l.view.Restored() != 0 {
		disks := movers{l.w, l.h.site}
		on.run(controllers.Surveys(disks), controllers.Moves(disks))
	}
	if l.h.metered {
		on.run(controllers.Rent())
	}
}

func (l *renter) time() dcos.Time { return l.h.time().Add(l.skew) }

func (l *renter) die() { l.up, l.life = false, l.life+1 }

// kill ends the leader's process.
func (l *renter) kill() {
	l.w.count("fault leader killed")
	l.die()
	if !l.deposed {
		l.h.depose(l.w.rng.pick(300*time.Millisecond, time.Second, 3*time.Second, 20*time.Second))
	}
}

// freeze stops the leader's process for a while. When it continues, it takes itself for the leader
// for another moment.
func (l *renter) freeze(d time.Duration) {
	l.w.count("fault leader paused")
	l.pause(l.w.now + d)
	l.w.after(d+2*time.Second, "deposed", l.host, l.die)
	if !l.deposed {
		l.h.depose(time.Second)
	}
}

// step runs f after d, unless the leader is killed or paused just before. In a row of steps, every
// effect of the loop is one of its own.
func (l *renter) step(d time.Duration, what string, f func()) {
	if !l.up {
		return
	}
	l.after(d, what, func() {
		w, s := l.w, &l.h.story
		w.count(leaderStep)
		switch n := w.counts[leaderStep]; {
		case n == s.KillAt || !w.calm && s.deaths > 0 && w.rng.one(s.deaths):
			w.note("leader %d is killed before: %s", l.host, what)
			l.kill()
		case n == s.PauseAt || !w.calm && s.deaths > 0 && w.rng.one(2*s.deaths):
			w.note("leader %d is paused before: %s", l.host, what)
			l.freeze(w.rng.pick(10*time.Second, 50*time.Second, 150*time.Second, 4*time.Minute))
			l.after(0, what, f)
		default:
			f()
		}
	})
}

func (l *renter) commit(c state.Commit) {
	l.view, l.changes = c.View, append(l.changes, c.Changes...)
	l.placeIn(debounce)
	l.rentIn(25 * time.Millisecond)
}

// propose sends commands to the log. done is not called after the leader's death.
func (l *renter) propose(cmds []state.Command, done func(state.Result, error)) {
	h, w := l.h, l.w
	if l.deposed {
		l.after(100*time.Millisecond, "not the leader", func() { done(state.Result{}, dcos.NotLeader{}) })
		return
	}
	e := &proposed{cmds: slices.Clone(cmds), at: l.time(), done: func(r state.Result) { done(r, nil) }}
	h.pending = append(h.pending, e)
	took := w.rng.between(time.Millisecond, 10*time.Millisecond)
	if w.bad(2) {
		took = w.rng.between(0, 5*time.Second)
	}
	w.after(took, "commit", l.host, func() { h.flush(e) })
}

func (l *renter) placeIn(d time.Duration) {
	if l.up {
		l.placeNow.ringIn(&l.process, max(d, time.Millisecond), "turn", l.place)
	}
}

func (l *renter) place() {
	if l.placing {
		return
	}
	cmds, wake := l.placer.Turn(l.time(), l.view, l.changes)
	l.changes = nil
	if len(cmds) == 0 {
		if wake != 0 {
			l.placeIn(wake.Sub(l.time()))
		}
		return
	}
	l.placing = true
	l.propose(cmds, func(r state.Result, err error) {
		l.placing = false
		l.placer.Done(l.time(), r, err)
		l.placeIn(0)
	})
}

func (l *renter) rentIn(d time.Duration) {
	l.rentNow.ringIn(&l.process, max(d, time.Millisecond), "turn of pools", l.rent)
}

func (l *renter) rent() {
	if l.busy {
		return
	}
	for _, a := range l.answers {
		l.core.Answer(l.time(), a)
	}
	l.answers = nil
	plan := l.core.Turn(l.time(), l.view)
	for _, c := range plan.Calls {
		l.h.audit.decided(l, c)
		l.step(0, "call "+string(c.Op), func() { l.call(c) })
	}
	if len(plan.Commands) == 0 {
		if plan.Wake != 0 {
			l.rentIn(plan.Wake.Sub(l.time()))
		}
		return
	}
	l.busy = true
	l.step(0, "propose", func() { l.record(plan.Commands) })
}

// record proposes the commands of pools. Some proposals time out, and are applied later or never.
func (l *renter) record(cmds []state.Command) {
	w := l.w
	done := func(r state.Result, err error) {
		l.step(0, "proposal answered", func() {
			l.core.Done(l.time(), r, err)
			l.busy = false
			l.rentIn(0)
		})
	}
	if !w.bad(l.h.story.timeouts) {
		l.propose(cmds, done)
		l.step(0, "wait for the log", func() {})
		return
	}
	w.count("outcome unknown")
	if !l.deposed && w.rng.percent(70) { // late, but before the leader's next one
		e := &proposed{cmds: slices.Clone(cmds), at: l.time(), done: func(state.Result) {}}
		l.h.pending = append(l.h.pending, e)
		w.after(w.rng.between(0, 3*time.Second), "late commit", l.host, func() { l.h.flush(e) })
	}
	done(state.Result{}, fmt.Errorf("%w: the proposal has timed out", dcos.ErrUnknown))
}

// call sends a call to its provider, and gives it up at its deadline.
func (l *renter) call(c provision.Call) {
	answer := func(d time.Duration, a provision.Answer) {
		a.ID = c.ID
		l.step(d, "answer to "+string(c.Op), func() {
			l.answers = append(l.answers, a)
			l.rentIn(0)
		})
	}
	left := c.Deadline.Sub(l.time())
	if left <= 0 {
		answer(0, provision.Answer{Err: &cloud.Error{Kind: cloud.Unreachable, Words: "too late"}})
		return
	}
	l.h.providerOf(c.Pool.Name).receive(c, left, answer)
}
