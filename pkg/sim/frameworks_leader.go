package sim

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/frameworks/framework"
	"github.com/dcos-go/dcos/pkg/master/scheduling/share"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
	"github.com/dcos-go/dcos/pkg/mesos/schedulerpb"
	"github.com/dcos-go/dcos/pkg/state"
)

// frameworkUser is the user as whom all frameworks subscribe.
const frameworkUser = "frameworks"

func frameworkPrincipal() auth.Principal {
	return auth.Principal{ID: frameworkUser, Kind: auth.KindUser, Grants: []dcos.Grant{{Path: "/", Actions: []string{auth.ActionFull}}}}
}

// serving simulates the shell of the core for frameworks, during one leadership.
type serving struct {
	alarm
	m       *master
	core    *framework.Core
	set     time.Duration // error of the wall clock at the start
	from    dcos.Index    // the feed begins after it
	feed    int           // current subscription; 0 while there is none
	tickets framework.Ticket
	waiting map[framework.Ticket]func(error)
	streams map[framework.StreamID]*subscription
	room    share.Room // all that the scheduler was told
}

// serveFrameworks starts a core from a view of its own. The streams of an earlier one end.
func (m *master) serveFrameworks() {
	l, role := &m.leader, m.leader.role
	if m.stopServing(); !m.w.rules.frameworks {
		return
	}
	m.read(func(v state.View, err error) {
		switch {
		case !m.valid(role) || l.serving != nil:
		case err != nil:
			m.serveAgain()
		default:
			l.feeds++
			s := &serving{
				m: m, set: m.clock.set, from: v.Index(), feed: l.feeds,
				waiting: map[framework.Ticket]func(error){}, streams: map[framework.StreamID]*subscription{},
			}
			s.core = framework.New(s.now(), v, framework.Options{
				ID: fmt.Sprint("c", m.w.turn()), Master: &mesospb.MasterInfo{Id: new(masterAddr(m.id))},
			})
			l.serving = s
			s.turnIn(0)
		}
	})
}

func (m *master) serveAgain() {
	role := m.leader.role
	m.stopServing()
	m.after(readAgain, "read again", func() {
		if m.valid(role) && m.leader.serving == nil {
			m.serveFrameworks()
		}
	})
}

func (m *master) stopServing() {
	if s := m.leader.serving; s != nil {
		m.leader.serving = nil
		s.leave(&share.Room{})
	}
}

// over reports whether the shell has ended, and its streams with it.
func (s *serving) over() bool { return !s.m.up || s.m.leader.serving != s }

// now returns the time of day. It never jumps.
func (s *serving) now() dcos.Time { return dcos.TimeOf(s.m.clock.mono().Add(s.set)) }

func (s *serving) handle(e framework.Event) {
	if !s.over() {
		s.core.Handle(s.now(), e)
		s.turnIn(0)
	}
}

// ask passes on an event that is answered.
func (s *serving) ask(event func(framework.Ticket) framework.Event, answer func(error)) {
	s.tickets++
	s.waiting[s.tickets] = answer
	s.handle(event(s.tickets))
}

func (s *serving) publish(c state.Commit) {
	if feed := s.feed; feed != 0 && c.Index > s.from {
		s.m.after(feedDelay, "feed", func() {
			if s.feed == feed {
				s.handle(framework.Changed{View: c.View, Changes: c.Changes})
			}
		})
	}
}

func (s *serving) feedBreaks() {
	s.feed = 0
	s.m.after(readAgain, "read again", func() {
		v := s.m.store.View()
		s.m.leader.feeds++
		s.feed, s.from = s.m.leader.feeds, v.Index()
		s.handle(framework.Changed{View: v, Reset: true})
	})
}

func (s *serving) turnIn(d time.Duration) {
	s.ringIn(&s.m.process, max(d, 20*time.Microsecond), "frameworks' turn", func() {
		if s.over() {
			return
		}
		effects, wake := s.core.Turn(s.now())
		for _, e := range effects {
			s.m.w.cover.effect(e)
			s.perform(e)
		}
		if wake != 0 {
			s.turnIn(s.m.clock.takes(wake.Std().Sub(s.m.clock.mono().Add(s.set))))
		}
	})
}

func (s *serving) perform(effect framework.Effect) {
	m := s.m
	switch e := effect.(type) {
	case framework.Answer:
		answer, ok := s.waiting[e.Ticket]
		if !ok {
			m.w.fail("master %d answers the call %d of a framework twice", m.id, e.Ticket)
		}
		delete(s.waiting, e.Ticket)
		answer(e.Err)
	case framework.Send:
		if st := s.streams[e.Stream]; st != nil {
			st.send(e)
		}
	case framework.Close:
		if st := s.streams[e.Stream]; st != nil {
			st.down(st.hangUp)
		}
	case framework.Propose:
		m.propose(state.Origin{Principal: e.Principal}, e.Commands, func(r state.Result, err error) {
			switch {
			case s.over():
			case errors.Is(err, dcos.ErrUnknown), errors.Is(err, dcos.NotLeader{}):
				m.serveAgain()
			default:
				s.handle(framework.Done{Ticket: e.Ticket, View: m.store.View(), Result: r, Err: err})
			}
		})
	case framework.Share:
		s.leave(e.Room)
	case framework.Note:
		m.w.note("master %d: %s", m.id, e.Text)
	}
}

// leave tells the scheduler what offers leave for it.
func (s *serving) leave(room *share.Room) {
	s.room.Add(room)
	if t := s.m.leader.turns; t != nil {
		t.core.Leave(room)
		t.wakeIn(debounce)
	}
}

// subscription is the stream of a scheduler. Its calls go the same way, in order.
type subscription struct {
	id       framework.StreamID
	by       *outsider
	at       *serving
	ended    bool
	upAt     time.Duration // when the last call arrives
	downAt   time.Duration // when the last event arrives
	accepted bool          // the scheduler has had SUBSCRIBED
}

// open opens a stream with a SUBSCRIBE.
func (s *serving) open(by *outsider, call *schedulerpb.Call) *subscription {
	w := s.m.w
	st := &subscription{id: framework.StreamID(fmt.Sprint("s", w.turn())), by: by, at: s}
	relayed := w.rng.one(2)
	st.up(func() {
		s.streams[st.id] = st
		s.ask(func(t framework.Ticket) framework.Event {
			return framework.Subscribed{Ticket: t, Stream: st.id, Who: frameworkPrincipal(), Call: call.Subscribe, Relayed: relayed}
		}, st.answered)
	})
	return st
}

// call sends any other call.
func (st *subscription) call(call *schedulerpb.Call) {
	w := st.by.w
	if err := framework.Validate(call); err != nil {
		w.fail("framework %s: %v", st.by.name, err)
	}
	if !w.calm && w.rules.loss > 0 && w.rng.one(300) {
		w.count("framework loses a call")
		st.hangUp()
	}
	if st.ended {
		return
	}
	st.up(func() {
		st.at.ask(func(t framework.Ticket) framework.Event {
			return framework.Called{Ticket: t, Stream: st.id, Who: frameworkPrincipal(), Call: call}
		}, st.answered)
	})
}

// answered has the scheduler subscribe again after any error, as most do.
func (st *subscription) answered(err error) {
	if err != nil {
		st.by.w.note("framework %s is refused: %v", st.by.name, err)
		st.down(st.hangUp)
	}
}

func (st *subscription) send(e framework.Send) {
	st.down(func() {
		st.up(func() { st.at.handle(framework.Written{Stream: st.id, Size: e.Size}) })
		for _, event := range e.Events {
			if !st.ended {
				st.by.hear(event)
			}
		}
	})
}

// up runs f on the master, after what was sent before.
func (st *subscription) up(f func()) {
	w := st.by.w
	st.upAt = max(st.upAt, w.now+w.net.delay())
	st.at.m.after(st.upAt-w.now, "call", func() {
		if !st.at.over() {
			f()
		}
	})
}

// down runs f in the scheduler, after what was sent before.
func (st *subscription) down(f func()) {
	w := st.by.w
	st.downAt = max(st.downAt, w.now+w.net.delay())
	w.at(st.downAt, "event", 0, func() {
		if !st.ended {
			f()
		}
	})
}

// hangUp ends the stream on the side of the scheduler.
func (st *subscription) hangUp() {
	if st.ended {
		return
	}
	st.ended = true
	st.up(func() {
		delete(st.at.streams, st.id)
		st.at.handle(framework.Closed{Stream: st.id})
	})
}

// wholeRoom returns all that the scheduler has been left, for one that starts anew.
func (s *serving) wholeRoom() *share.Room {
	room := s.room
	room.Nodes = maps.Clone(room.Nodes)
	return &room
}

// aServer returns a master that takes subscriptions, or nil. It may not lead any more.
func (w *world) aServer() *serving {
	all := slices.DeleteFunc(slices.Clone(w.members()), func(m *master) bool { return !m.up || m.leader.serving == nil })
	if len(all) == 0 {
		return nil
	}
	return all[w.rng.below(len(all))].leader.serving
}
