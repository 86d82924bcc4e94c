package framework

import (
	"cmp"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/backoff"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// An update that is not acknowledged is sent again after firstRetry, and then after twice as long
// each time, up to lastRetry. These are Mesos' times.
const (
	firstRetry = 10 * time.Second
	lastRetry  = 10 * time.Minute
	// retryStep is the least time between two searches for updates to repeat.
	retryStep = time.Second
)

// subject is a task or an operation, by the id that its framework has given it.
type subject struct {
	id        string
	operation bool
}

// delivery follows the oldest update of a subject on one stream. It exists while the state has one.
type delivery struct {
	sent       dcos.UpdateID
	repeats    int
	again      dcos.Time // when it is repeated; 0 once the framework has acknowledged it
	considered bool      // it is in session.considered
}

// acknowledgement is one that is not committed yet.
type acknowledgement struct {
	subject
	update dcos.UpdateID
}

// oldest returns the update of a subject that waits for its acknowledgement, and the subject's node.
func (c *Core) oldest(f dcos.FrameworkID, of subject) (dcos.UpdateID, dcos.NodeID, bool) {
	if of.operation {
		if o, ok := c.view.Operation(f, of.id); ok {
			return o.Update, o.Node, true
		}
	} else if k, ok := c.view.FrameworkTask(f, of.id); ok && len(k.Updates) > 0 {
		return k.Updates[0].ID, k.Node, true
	}
	return dcos.UpdateID{}, "", false
}

// consider has the next turn look at a subject. Pending says whether it may have an update.
func (c *Core) consider(s *session, of subject, pending bool) {
	c.touch(s.framework)
	d := s.deliveries[of]
	if d == nil && pending {
		d = &delivery{}
		s.deliveries[of] = d
	}
	if d != nil && !d.considered {
		d.considered = true
		s.considered.push(of)
	}
}

// considerAll considers every subject that has an update or has had one.
func (c *Core) considerAll(s *session) {
	c.considerIf(s, func(*delivery) bool { return true })
	for k := range c.view.FrameworkTasks(s.framework.id) {
		c.consider(s, subject{id: k.ID}, len(k.Updates) > 0)
	}
	for o := range c.view.Operations(s.framework.id) {
		c.consider(s, subject{id: o.ID, operation: true}, true)
	}
}

func (c *Core) considerIf(s *session, matches func(*delivery) bool) {
	var found []subject
	for of, d := range s.deliveries {
		if !d.considered && matches(d) {
			found = append(found, of)
		}
	}
	slices.SortFunc(found, func(a, b subject) int { // for a run that can be repeated
		if a.id == b.id && a.operation {
			return 1
		}
		return cmp.Or(cmp.Compare(a.id, b.id), -1)
	})
	for _, of := range found {
		c.consider(s, of, true)
	}
}

// considerRetries considers the updates that are due to be repeated.
func (c *Core) considerRetries(s *session) {
	if s.retryAt == 0 || s.retryAt > c.now {
		return
	}
	s.retryAt = 0
	c.considerIf(s, func(d *delivery) bool {
		if d.again > c.now {
			s.retryAt = dcos.Earlier(s.retryAt, max(d.again, c.now.Add(retryStep)))
		}
		return d.again != 0 && d.again <= c.now
	})
}

// deliver sends the oldest update of a subject if it is new, or due to be repeated.
func (c *Core) deliver(s *session, of subject) {
	d := s.deliveries[of]
	d.considered = false
	update, _, ok := c.oldest(s.framework.id, of)
	switch {
	case !ok:
		delete(s.deliveries, of)
		return
	case update != d.sent:
		d.sent, d.repeats, d.again = update, 0, c.now.Add(firstRetry)
		c.send(s, c.oldestEvent(s.framework.row, of))
	case d.again != 0 && d.again <= c.now:
		d.repeats++
		d.again = c.now.Add(backoff.Delay(firstRetry, lastRetry, d.repeats))
		c.Totals.Repeated++
		c.send(s, c.oldestEvent(s.framework.row, of))
	}
	s.retryAt = dcos.Earlier(s.retryAt, d.again)
}

// acknowledge ignores what is not the oldest update of a subject, or was acknowledged before. So
// no more acknowledgements wait than the state has updates.
func (c *Core) acknowledge(s *session, of subject, node dcos.NodeID, update dcos.UpdateID) {
	f := s.framework
	if oldest, on, ok := c.oldest(f.id, of); !ok || oldest != update || on != node {
		return
	}
	if s.deliveries[of] == nil { // the view is ahead of the changes
		s.deliveries[of] = &delivery{}
	}
	if d := s.deliveries[of]; d.sent != update || d.again != 0 {
		d.sent, d.again = update, 0
		f.acks = append(f.acks, acknowledgement{of, update})
	}
}
