package framework

import (
	"fmt"

	"google.golang.org/protobuf/proto"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/frameworks/offer"
	"github.com/dcos-go/dcos/pkg/mesos/schedulerpb"
)

// Limits of what a stream has not taken yet, in bytes of protobuf.
const (
	// window is how far offers, updates and answers to reconciliation get ahead of the
	// connection. The rest wait as references, and become events when there is room.
	window = 64 << 10
	// Refusals and messages cannot wait like that. Beyond crowdedBacklog messages are dropped,
	// and beyond maxBacklog the stream is closed.
	crowdedBacklog = 4 << 20
	maxBacklog     = 16 << 20
	// Once all streams together have maxBacklogOfAll, these limits are window and fairBacklog.
	maxBacklogOfAll = 64 << 20
	fairBacklog     = 2 << 20
	// eventCost is added to the size of each event.
	eventCost = 64
)

const (
	// maxNews is how many offers and other news may wait before no more offers are made.
	maxNews = 10_000
	// offersPerEvent bounds the offers in one event.
	offersPerEvent = 128
)

// session is one subscription of a framework.
type session struct {
	stream    StreamID
	framework *framework
	user      string
	number    uint64 // dcos.Framework.Session
	relayed   bool

	out       Send // what the next turn sends
	backlog   int  // the size of the events that are not written yet
	overflows bool
	withheld  string // why it gets no offers

	news       queue[news]
	deliveries map[subject]*delivery
	considered queue[subject] // deliveries that may have something to send
	retryAt    dcos.Time      // the earliest repeat of an update; 0 if there is none
	questions  queue[question]
	asked      int // the size of the questions
}

// news is an offer, an inverse offer or a small event.
type news struct {
	offer   *offer.Offer
	inverse *offer.Inverse
	event   *schedulerpb.Event
}

// queue is first in, first out. It holds no memory while it is empty.
type queue[T any] []T

func (q *queue[T]) push(v T) { *q = append(*q, v) }

func (q *queue[T]) pop() (v T) {
	v, (*q)[0] = (*q)[0], v
	if *q = (*q)[1:]; len(*q) == 0 {
		*q = nil
	}
	return v
}

// sessionOf returns the session of a framework, or nil if it has none.
func (c *Core) sessionOf(id dcos.FrameworkID) *session {
	if f := c.frameworks[id]; f != nil {
		return f.session
	}
	return nil
}

// send sends an event with the next turn, whatever the window says.
func (c *Core) send(s *session, e *schedulerpb.Event) {
	c.touch(s.framework)
	if s.overflows = s.overflows || s.backlog > maxBacklog || c.backlog > maxBacklogOfAll && s.backlog > fairBacklog; s.overflows {
		return
	}
	size := proto.Size(e) + eventCost
	s.out.Events, s.out.Size = append(s.out.Events, e), s.out.Size+size
	s.backlog += size
	c.backlog += size
	c.Totals.Events[e.GetType()]++
	s.framework.counters.Events[e.GetType()]++
}

// crowded reports whether a stream has no room for a message.
func (c *Core) crowded(s *session) bool {
	return s.backlog > crowdedBacklog || c.backlog > maxBacklogOfAll && s.backlog > window
}

func (c *Core) flush(s *session) {
	if len(s.out.Events) > 0 {
		s.out.Stream = s.stream
		c.effect(s.out)
		s.out = Send{}
	}
}

func (c *Core) written(e Written) {
	if s := c.streams[e.Stream]; s != nil {
		s.backlog -= e.Size
		c.backlog -= e.Size
		c.touch(s.framework)
	}
}

// serve sends what a session's window has room for. Updates, answers and news take turns, so that
// none waits for a flood of another. It reports whether the allocator has been told something.
func (c *Core) serve(s *session) bool {
	c.considerRetries(s)
	for s.backlog < window && !s.overflows && len(s.considered)+len(s.questions)+len(s.news) > 0 {
		if len(s.considered) > 0 {
			c.deliver(s, s.considered.pop())
		}
		if len(s.questions) > 0 {
			c.answer(s, s.questions.pop())
		}
		if len(s.news) > 0 {
			c.send(s, c.nextNews(s))
		}
	}
	if s.overflows {
		c.Totals.Overflows++
		c.disconnect(s, "", "it does not read its stream")
		return true
	}
	if c.flush(s); s.retryAt != 0 {
		c.due(s.retryAt)
	}
	return c.withhold(s)
}

// withhold keeps offers from a framework that is behind, and reports whether that has changed.
func (c *Core) withhold(s *session) bool {
	var why string
	switch {
	case c.view.FrameworkUse(s.framework.id).Behind():
		why = "it has not acknowledged the ends of too many tasks; offers resume once it sends ACKNOWLEDGE"
	case len(s.news) > maxNews:
		why = fmt.Sprintf("it has not read more than %d events of its stream; offers resume once it does", maxNews)
	}
	if why == s.withheld {
		return false
	}
	s.withheld = why
	c.offers.Withhold(s.framework.id, why)
	return true
}

// announce queues what the allocator has decided.
func (c *Core) announce(n offer.News) {
	s := c.sessionOf(n.Framework)
	if s == nil {
		return
	}
	c.touch(s.framework)
	for _, id := range n.Rescinded {
		s.news.push(news{event: rescindEvent(id)})
	}
	for _, o := range n.Offers {
		s.news.push(news{offer: o})
	}
	for _, id := range n.RescindedInverse {
		s.news.push(news{event: rescindInverseEvent(id)})
	}
	for _, o := range n.Inverse {
		s.news.push(news{inverse: o})
	}
}

// nextNews returns the event for the first of the news, with the offers that follow an offer.
func (c *Core) nextNews(s *session) *schedulerpb.Event {
	first := s.news.pop()
	switch {
	case first.inverse != nil:
		return inverseEvent(first.inverse)
	case first.offer == nil:
		return first.event
	}
	offers := []*offer.Offer{first.offer}
	for len(offers) < offersPerEvent && len(s.news) > 0 && s.news[0].offer != nil {
		offers = append(offers, s.news.pop().offer)
	}
	return c.offersEvent(s.framework.row, offers)
}
