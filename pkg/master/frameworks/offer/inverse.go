package offer

import (
	"cmp"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// minAskAgain is the shortest pause between inverse offers for one node.
const minAskAgain = time.Second

// InverseStatus is what a framework has said about giving up a node.
type InverseStatus struct {
	Node     dcos.NodeID
	Offer    *Inverse  // nil if none is outstanding
	Answered dcos.Time // 0 if it never has
	Accepted bool      // its last answer
}

type inverse struct {
	InverseStatus
	due dcos.Time // of the next inverse offer, or of the outstanding one's timeout; 0 means never
}

// leaving reports whether frameworks should give up a node.
func leaving(n *dcos.Node) bool { return n.Drain != nil || n.Maintenance != nil }

// sameAbsence reports whether two rows of a node announce the same unavailability.
func sameAbsence(a, b *dcos.Node) bool {
	return sameDrain(a.Drain, b.Drain) && samePlan(a.Maintenance, b.Maintenance)
}

func sameDrain(a, b *dcos.Drain) bool {
	return a == b || a != nil && b != nil && a.Since == b.Since && a.Deadline == b.Deadline
}

func samePlan(a, b *dcos.Maintenance) bool { return a == b || a != nil && b != nil && *a == *b }

// noticeLeaving has a framework asked to leave a node if it uses it and must. If the plan
// has changed, what it was asked and has answered is void.
func (c *Core) noticeLeaving(f *framework, n *node, changed bool) {
	if changed {
		c.stopAsking(f, n)
	}
	if leaving(n.row) && c.uses(f, n) {
		c.ask(f, n)
	}
}

// noticeOffer does the same for a framework that has just been offered the node.
func (c *Core) noticeOffer(f *framework, n *node) {
	if leaving(n.row) {
		c.ask(f, n)
	}
}

func (c *Core) ask(f *framework, n *node) {
	v, ok := f.inverses[n]
	if !ok {
		v = &inverse{InverseStatus: InverseStatus{Node: n.id}}
		f.inverses[n] = v
	}
	if v.due == 0 {
		v.due, f.askAt = c.now, c.now
	}
}

func (c *Core) stopAsking(f *framework, n *node) {
	if v, ok := f.inverses[n]; ok {
		c.rescindInverse(f, v)
		delete(f.inverses, n)
	}
}

func (c *Core) rescindInverse(f *framework, v *inverse) {
	if v.Offer != nil {
		news := c.tell(f)
		news.RescindedInverse, v.Offer = append(news.RescindedInverse, v.Offer.ID), nil
	}
}

// askAgain ends the pauses that a framework has asked for with its answers.
func (c *Core) askAgain(f *framework) {
	for _, v := range f.inverses {
		if v.Offer == nil && v.due != 0 {
			v.due = min(v.due, v.Answered.Add(minAskAgain))
			f.askAt = dcos.Earlier(f.askAt, v.due)
		}
	}
}

// uses reports whether a framework has tasks or offers on a node.
func (c *Core) uses(f *framework, n *node) bool {
	if slices.ContainsFunc(n.offers, func(o *offer) bool { return o.m.f == f }) ||
		slices.ContainsFunc(n.takes, func(t *take) bool { return t.m.f == f }) {
		return true
	}
	if c.view.FrameworkUse(f.ID).Containers == 0 {
		return false
	}
	for k := range c.view.TasksOn(n.id) {
		if of := c.view.FrameworkOf(k); of != nil && of.ID == f.ID {
			return true
		}
	}
	return false
}

// askToLeave sends the inverse offers that are due for a framework.
func (c *Core) askToLeave(f *framework) {
	if !f.surveyed {
		f.surveyed = true
		for _, n := range c.slots {
			if n != nil {
				c.noticeLeaving(f, n, false)
			}
		}
	}
	if f.askAt == 0 || f.askAt > c.now {
		return
	}
	f.askAt = 0
	var due []*node
	for n, v := range f.inverses {
		if v.due != 0 && v.due <= c.now {
			due = append(due, n)
		} else {
			f.askAt = dcos.Earlier(f.askAt, v.due)
		}
	}
	slices.SortFunc(due, func(a, b *node) int { return cmp.Compare(a.id, b.id) })
	for _, n := range due {
		v := f.inverses[n]
		c.rescindInverse(f, v)
		if v.due = 0; !c.uses(f, n) {
			continue
		}
		v.Offer, v.due = &Inverse{ID: c.newID(), Framework: f.ID, Node: n.row, Made: c.now}, c.soon(c.opt.Timeout)
		f.askAt = dcos.Earlier(f.askAt, v.due)
		news := c.tell(f)
		news.Inverse = append(news.Inverse, v.Offer)
	}
}

// AnswerInverse records a framework's answer to inverse offers. Whatever it is, the
// framework is asked again after the refusal if it still uses the node. Ids that are not
// outstanding are ignored.
func (c *Core) AnswerInverse(now dcos.Time, id dcos.FrameworkID, ids []ID, accepted bool, refusal Refusal) {
	f, ok := c.frameworks[id]
	if !ok || len(f.inverses) == 0 {
		return
	}
	c.now = now
	named := make(map[ID]bool, len(ids))
	for _, id := range ids {
		named[id] = true
	}
	for _, v := range f.inverses {
		if v.Offer != nil && named[v.Offer.ID] {
			v.Offer, v.Answered, v.Accepted = nil, now, accepted
			v.due = c.soon(max(refusal.duration(), minAskAgain))
			f.askAt = dcos.Earlier(f.askAt, v.due)
		}
	}
}

// Inverses returns the nodes that a framework was asked to give up, in the order of their ids.
func (c *Core) Inverses(id dcos.FrameworkID) []InverseStatus {
	f, ok := c.frameworks[id]
	if !ok {
		return nil
	}
	var out []InverseStatus
	for _, v := range f.inverses {
		if v.Offer != nil || v.Answered != 0 {
			out = append(out, v.InverseStatus)
		}
	}
	slices.SortFunc(out, func(a, b InverseStatus) int { return cmp.Compare(a.Node, b.Node) })
	return out
}
