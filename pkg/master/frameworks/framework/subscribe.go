package framework

import (
	"bytes"
	"errors"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/frameworks/offer"
	"github.com/dcos-go/dcos/pkg/mesos/schedulerpb"
	"github.com/dcos-go/dcos/pkg/state"
)

// HeartbeatEvery is the longest silence on a stream. The owner of a Core sends the heartbeats.
const HeartbeatEvery = 15 * time.Second

const (
	// leaderGrace is the least time that a new leader waits for a framework, whose stream may
	// have broken through no fault of its own.
	leaderGrace = 5 * time.Minute
	// relayGrace is the least failover timeout of a stream that went through another master,
	// since it may be that master that has failed.
	relayGrace = time.Minute
	// longestFailover keeps sums of times from overflowing.
	longestFailover = 100 * 365 * 24 * time.Hour
)

// The texts of these errors are Mesos'. Schedulers compare them.
const (
	textRemoved    = "Framework has been removed"
	textFailedOver = "Framework failed over"
)

// inherit takes over a framework from an earlier leader.
func (c *Core) inherit(row *dcos.Framework) {
	f := &framework{id: row.ID, owner: row.Owner, row: row, issued: row.Session}
	f.deadline = max(dcos.Earlier(row.DisconnectedAt, c.now).Add(failoverTimeout(row)), c.now.Add(leaderGrace))
	c.frameworks[f.id] = f
	c.touch(f)
	if row.DisconnectedAt == 0 {
		c.enqueue(f, step{command: state.DisconnectFramework{ID: f.id, Session: row.Session}})
	}
}

func failoverTimeout(row *dcos.Framework) time.Duration {
	return time.Duration(min(row.FailoverMillis, longestFailover.Milliseconds())) * time.Millisecond
}

func (c *Core) subscribe(e Subscribed) {
	c.Totals.Calls[schedulerpb.Call_SUBSCRIBE]++
	row, wants, err := describe(e.Who, e.Call.GetFrameworkInfo(), e.Call.GetSuppressedRoles(), e.Call.GetOfferConstraints())
	var f *framework
	if err == nil {
		f, err = c.admit(e.Who, row.ID)
	}
	if err == nil {
		err = c.room(f)
	}
	if err != nil {
		c.refuse(e, err)
		return
	}
	f.counters.Calls[schedulerpb.Call_SUBSCRIBE]++
	f.issued++
	f.pending++
	row.ID, wants.ID, row.Owner, row.Session = f.id, f.id, f.owner, f.issued
	s := &session{stream: e.Stream, framework: f, user: e.Who.ID, number: row.Session, relayed: e.Relayed, deliveries: map[subject]*delivery{}}
	c.streams[s.stream] = s
	next := step{command: state.SubscribeFramework{Framework: row}, size: proto.Size(e.Call)}
	if f.row == nil || f.owner != e.Who.ID || !bytes.Equal(f.row.Info, row.Info) { // coming back is no change
		next.principal = e.Who.ID
	}
	next.done = func(o outcome) {
		if f.pending--; o.Err != nil {
			delete(c.streams, s.stream)
			c.refuse(e, o.Err)
			return
		}
		c.effect(Answer{Ticket: e.Ticket})
		c.connect(s, wants, e.Call.GetFrameworkInfo().GetId().GetValue() == "")
	}
	c.enqueue(f, next)
}

// admit returns the framework as which a user may subscribe. An id that is not known is kept,
// and without an id the framework gets a new one.
func (c *Core) admit(who auth.Principal, id dcos.FrameworkID) (*framework, error) {
	if c.view.FrameworkRemoved(id) {
		return nil, state.ErrFrameworkRemoved
	}
	if f := c.frameworks[id]; f != nil {
		var roles []dcos.RoleID
		if f.row != nil {
			roles = f.row.Roles
		}
		return f, auth.AllowFramework(who, f.owner, roles...)
	}
	if cluster, _ := c.view.Cluster(); id != "" && string(id) == cluster.ID {
		return nil, invalid("the framework id %s stands for the cluster's own apps: subscribe without an id", id)
	}
	if len(c.frameworks) >= 2*state.MaxFrameworks || c.queued >= maxQueuedByAll { // the state has the real limits
		return nil, fmt.Errorf("%w: too many calls of frameworks wait to be written: try again in a moment", dcos.ErrUnavailable)
	}
	for id == "" || c.frameworks[id] != nil || c.view.FrameworkRemoved(id) {
		id = dcos.FrameworkID(fmt.Sprintf("%s-%04d", c.ID, c.named))
		c.named++
	}
	f := &framework{id: id, owner: who.ID}
	c.frameworks[id] = f
	c.touch(f)
	return f, nil
}

// refuse answers a subscription with a status if it is worth repeating, and otherwise with a stream
// that has only an error.
func (c *Core) refuse(e Subscribed, why error) {
	if errors.Is(why, dcos.ErrUnavailable) {
		c.effect(Answer{e.Ticket, why})
		return
	}
	text := why.Error()
	if errors.Is(why, state.ErrFrameworkRemoved) {
		text = textRemoved
	}
	c.Totals.Refused++
	c.effect(Answer{Ticket: e.Ticket})
	c.fail(e.Stream, text)
}

// fail ends a stream with an error.
func (c *Core) fail(stream StreamID, text string) {
	c.Totals.Events[schedulerpb.Event_ERROR]++
	c.effect(Send{Stream: stream, Events: []*schedulerpb.Event{errorEvent(text)}})
	c.effect(Close{Stream: stream})
}

// connect makes a session, whose subscription is committed, that of its framework. Unnamed means
// that the scheduler does not know its id yet.
func (c *Core) connect(s *session, wants offer.Framework, unnamed bool) {
	f := s.framework
	if f.session != nil {
		c.end(f.session, textFailedOver)
	}
	f.session, f.deadline, f.leaving = s, 0, false
	if f.row, _ = c.view.Framework(f.id); f.row == nil || f.row.Removed() {
		c.end(s, textRemoved)
		return
	}
	if c.streams[s.stream] == nil { // it has hung up meanwhile
		if c.disconnect(s, "", "its stream has ended"); unnamed {
			f.deadline = c.now // nobody can come back for it
		}
		return
	}
	c.effect(Note{f.id, fmt.Sprintf("framework %q subscribed as %s", f.row.Name, s.user)})
	c.send(s, subscribedEvent(f.id, c.Master))
	c.offers.Connect(c.now, wants)
	c.considerAll(s)
}

func (c *Core) closed(stream StreamID) {
	s := c.streams[stream]
	delete(c.streams, stream)
	if s != nil && s.framework.session == s {
		c.disconnect(s, "", "its stream has ended")
	}
}

// end ends the session of a framework, with an error unless its text is "".
func (c *Core) end(s *session, text string) {
	if c.flush(s); text != "" {
		c.fail(s.stream, text)
	} else {
		c.effect(Close{Stream: s.stream, Discard: s.overflows})
	}
	c.backlog -= s.backlog
	delete(c.streams, s.stream)
	s.framework.session = nil
	c.offers.Disconnect(s.framework.id)
	c.touch(s.framework)
}

// disconnect ends a session like end, and starts the failover timeout.
func (c *Core) disconnect(s *session, text, why string) {
	c.end(s, text)
	f := s.framework
	wait := failoverTimeout(f.row)
	if s.relayed {
		wait = max(wait, relayGrace)
	}
	f.deadline = c.now.Add(wait)
	c.enqueue(f, step{command: state.DisconnectFramework{ID: f.id, Session: s.number}})
	if !f.leaving {
		c.effect(Note{f.id, fmt.Sprintf("framework %q disconnected, because %s; it has %s to subscribe again", f.row.Name, why, wait)})
	}
}

// watchFailover tears down a framework that has stayed away for too long. It waits for the outcome
// of a subscription, which the row may show already.
func (c *Core) watchFailover(f *framework) {
	if f.row == nil || f.deadline == 0 || f.pending > 0 || !c.due(f.deadline) {
		return
	}
	f.deadline = 0
	why := fmt.Sprintf("it did not subscribe again within its failover timeout of %s", failoverTimeout(f.row))
	c.enqueue(f, step{command: state.TeardownFramework{ID: f.id, Session: f.row.Session, Why: why}})
}

// follow brings a framework up to date with its row.
func (c *Core) follow(f *framework) {
	c.touch(f)
	row, ok := c.view.Framework(f.id)
	switch {
	case ok && !row.Removed():
		f.row = row
		return
	case f.session != nil && f.leaving:
		c.end(f.session, "")
	case f.session != nil:
		c.end(f.session, textRemoved)
	}
	if ok && f.row != nil {
		c.effect(Note{f.id, fmt.Sprintf("framework %q was torn down: %s", row.Name, row.RemovedWhy)})
	}
	f.row = nil
}

// update answers an UPDATE_FRAMEWORK.
func (c *Core) update(s *session, e Called) error {
	f, call := s.framework, e.Call.GetUpdateFramework()
	row, wants, err := describe(e.Who, call.GetFrameworkInfo(), call.GetSuppressedRoles(), call.GetOfferConstraints())
	if err != nil {
		return err
	}
	row.Owner, row.Session = f.owner, s.number
	next := step{command: state.UpdateFramework{Framework: row}, size: proto.Size(call), done: func(o outcome) {
		if o.Err == nil && f.session == s {
			c.offers.Update(c.now, wants)
		}
		c.effect(Answer{e.Ticket, o.Err})
	}}
	if !bytes.Equal(f.row.Info, row.Info) {
		next.principal = e.Who.ID
	}
	c.enqueue(f, next)
	return errLater
}

// teardown answers a TEARDOWN.
func (c *Core) teardown(f *framework, e Called) error {
	f.leaving = true
	c.enqueue(f, step{command: state.TeardownFramework{ID: f.id, Why: "its scheduler asked for it"}, principal: e.Who.ID, done: func(o outcome) {
		f.leaving = o.Err == nil
		c.effect(Answer{e.Ticket, o.Err})
	}})
	return errLater
}
