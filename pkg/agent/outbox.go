package agent

import (
	"strings"
	"time"
	"unicode/utf8"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

// resendAfter is how long a status waits for its acknowledgement on an open session.
// reportMax is the number of statuses in one message, and reportBytes limits the updates of
// executors among them.
const (
	resendAfter = 10 * time.Second
	reportMax   = 128
	reportBytes = 1 << 20
	ackDelay    = time.Second
)

// outbox holds the statuses that no master has acknowledged, in the order of Seq. Its
// length is limited by the number of tasks: each has at most three statuses in it, and
// a pod one more for each init container. The updates of executors have limits of their own.
type outbox struct {
	items    []outItem
	next     uint64 // Seq of the next status
	resendAt time.Time
}

type outItem struct {
	status dcos.Status
	saved  uint64    // Seq of the checkpoint that holds it
	link   uint64    // connection on which it was last sent; 0 if none
	sentAt time.Time // when it was sent on that connection
}

func (o *outbox) add(s dcos.Status, saved uint64) {
	o.items = append(o.items, outItem{status: s, saved: saved})
	o.next = max(o.next, s.Seq+1)
}

// remove removes the statuses with these numbers and returns them.
func (o *outbox) remove(seqs []uint64) []dcos.Status {
	gone := make(map[uint64]bool, len(seqs))
	for _, seq := range seqs {
		gone[seq] = true
	}
	var out []dcos.Status
	left := o.items[:0]
	for _, it := range o.items {
		if gone[it.status.Seq] {
			out = append(out, it.status)
		} else {
			left = append(left, it)
		}
	}
	clear(o.items[len(left):])
	o.items = left
	return out
}

// removeRunning removes the statuses that report a task as running, and returns their
// numbers.
func (o *outbox) removeRunning(id dcos.TaskID) []uint64 {
	var seqs []uint64
	for _, it := range o.items {
		if it.status.Task == id && it.status.State == dcos.TaskRunning {
			seqs = append(seqs, it.status.Seq)
		}
	}
	if len(seqs) > 0 {
		o.remove(seqs)
	}
	return seqs
}

// outdate drops the unacknowledged reports that a task runs. The next report replaces
// them.
func (c *Core) outdate(t *task) {
	if gone := c.outbox.removeRunning(t.id()); len(gone) > 0 {
		c.record(record{Acked: gone})
	}
}

// holdsEnd reports whether the end of a task waits for its acknowledgement.
func (o *outbox) holdsEnd(id dcos.TaskID, epoch dcos.Epoch) bool {
	for _, it := range o.items {
		if it.status.Task == id && it.status.Epoch == epoch && it.status.State.Terminal() {
			return true
		}
	}
	return false
}

// report puts the task's current state into the outbox. The checkpoint gets its record
// and the status together, so that a crash loses both or neither.
func (c *Core) report(now time.Time, t *task) {
	if t.unmounting() {
		c.putTask(t)
		return
	}
	s := c.number(now, dcos.Status{
		Task: t.id(), Epoch: t.rec.Launch.Epoch, State: t.rec.State, Reason: t.rec.Reason, Message: t.rec.Message, Exit: t.rec.Exit,
		Health: t.rec.Health, Digests: t.rec.Digests, IP: t.rec.IP, Containers: t.containerStates(), Remains: t.takeRemains(),
	})
	if t.endedBy(s) {
		t.rec.Acked = false // an end that is reported again must be acknowledged again
	}
	r := t.rec
	if t.recorded {
		r.Launch = nil
	}
	t.recorded = true
	c.record(record{Task: &r, Status: &s})
}

// reportOf puts the status of a task without a record into the outbox.
func (c *Core) reportOf(now time.Time, s dcos.Status) {
	s = c.number(now, s)
	c.record(record{Status: &s})
}

// number gives a status its number and puts it into the outbox.
func (c *Core) number(now time.Time, s dcos.Status) dcos.Status {
	s.Seq, s.At, s.Message = c.outbox.next, dcos.TimeOf(now), cut(s.Message)
	c.outbox.add(s, c.checkpoint.seq+1)
	return s
}

// flushOutbox sends the durable statuses that were not sent on this connection.
func (c *Core) flushOutbox(now time.Time) {
	if c.link.state != linkOpen {
		return
	}
	var batch []dcos.Status
	var order turns
	size := 0
	flush := func() {
		if len(batch) > 0 {
			c.send(wire.Report{Statuses: batch})
			batch, size = nil, 0
		}
	}
	for i := range c.outbox.items {
		it := &c.outbox.items[i]
		if order.waits(&it.status) || it.saved > c.checkpoint.durable || it.link == c.link.num {
			continue
		}
		it.link, it.sentAt = c.link.num, now
		batch = append(batch, it.status)
		if c.outbox.resendAt.IsZero() {
			c.outbox.resendAt = now.Add(resendAfter)
		}
		size += it.status.Remains.Bytes()
		if u := it.status.Update; u != nil {
			size += len(u.Status)
		}
		if len(batch) == reportMax || size >= reportBytes {
			flush()
		}
	}
	flush()
}

// resend repeats the statuses that were not acknowledged in time.
func (c *Core) resend(now time.Time) {
	o := &c.outbox
	if o.resendAt.IsZero() || o.resendAt.After(now) {
		return
	}
	o.resendAt = time.Time{}
	if c.link.state != linkOpen || len(o.items) == 0 {
		return
	}
	for i := range o.items {
		if it := &o.items[i]; it.link == c.link.num && !it.sentAt.Add(resendAfter).After(now) {
			it.link = 0
		}
	}
	c.flushOutbox(now)
	o.resendAt = now.Add(resendAfter)
}

func (c *Core) onAck(now time.Time, m wire.Ack) {
	updates := false
	for _, s := range c.outbox.remove(m.Seqs) {
		updates = updates || s.Update != nil
		c.checkpoint.acks = append(c.checkpoint.acks, s.Seq)
		if c.checkpoint.ackAt.IsZero() {
			c.checkpoint.ackAt = now.Add(ackDelay)
		}
		if t := c.tasks[s.Task]; t != nil && t.endedBy(s) {
			t.rec.Acked = true
			c.dropIfDone(t)
		}
	}
	if updates { // others have waited for them
		c.flushOutbox(now)
	}
}

// cut makes a text valid UTF-8 of at most dcos.MaxMessage bytes.
func cut(s string) string {
	s = strings.ToValidUTF8(s, "\uFFFD")
	if len(s) <= dcos.MaxMessage {
		return s
	}
	n := dcos.MaxMessage - 3
	for n > 0 && !utf8.RuneStart(s[n]) {
		n--
	}
	return s[:n] + "..."
}
