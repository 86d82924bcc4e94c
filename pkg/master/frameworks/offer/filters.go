package offer

import (
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

const (
	// minRefusal keeps a framework that declines without a filter from being asked in
	// a tight loop.
	minRefusal = 100 * time.Millisecond
	// maxFilters is how many refusals of one node a member keeps. More come only from
	// a node whose free resources keep changing.
	maxFilters = 3
	// sweepCost spaces out the sweeps of a member's filters: it has one for so many
	// milliseconds for each thousand nodes.
	sweepCost = 100
)

// filter keeps from a member all offers of a node that are within what it has refused.
type filter struct {
	what  *bundle
	until dcos.Time
	older *filter
	cut   bool // what was only its share of the node
}

// refuse adds a filter.
func (c *Core) refuse(m *member, n *node, what *bundle, wait time.Duration, cut bool) {
	if what.isZero() || n.row == nil {
		return
	}
	added := &filter{what: what, until: c.soon(wait), cut: cut}
	last, kept, had := added, 1, 0
	for f := m.filters[n]; f != nil; f = f.older {
		had++
		if kept < maxFilters && f.until > c.now && (f.until > added.until || !f.what.within(what)) {
			last.older, last = f, f
			kept++
		}
	}
	last.older = nil
	if m.filters == nil {
		m.filters = map[*node]*filter{}
	}
	m.filters[n] = added
	m.sweepAt = dcos.Earlier(m.sweepAt, added.until)
	c.count(m.f, func(s *Stats) { s.Filters += kept - had })
}

// refuses returns until when the member refuses resources of a node, or 0.
func (m *member) refuses(n *node, what *bundle, now dcos.Time) (until dcos.Time) {
	for f := m.filters[n]; f != nil; f = f.older {
		if f.until > now && what.within(f.what) {
			until = max(until, f.until)
		}
	}
	return until
}

// refusedCut reports whether the member had no use for its share of a node.
func (m *member) refusedCut(n *node, now dcos.Time) bool {
	for f := m.filters[n]; f != nil; f = f.older {
		if f.cut && f.until > now {
			return true
		}
	}
	return false
}

func (c *Core) dropFilters(m *member, n *node) {
	for f := m.filters[n]; f != nil; f = f.older {
		c.count(m.f, func(s *Stats) { s.Filters-- })
		m.pending.put(n.slot, true)
	}
	delete(m.filters, n)
}

func (c *Core) clearFilters(m *member) {
	for n := range m.filters {
		c.dropFilters(m, n)
	}
	m.filters, m.sweepAt = nil, 0
}

// expireFilters removes the filters of a member that have ended, if it is time to.
func (c *Core) expireFilters(m *member) {
	if m.sweepAt == 0 || m.sweepAt > c.now {
		return
	}
	m.sweepAt = 0
	for n, first := range m.filters {
		head := first
		for at := &head; *at != nil; {
			if f := *at; f.until > c.now {
				m.sweepAt, at = dcos.Earlier(m.sweepAt, f.until), &f.older
				continue
			}
			*at = (*at).older
			c.count(m.f, func(s *Stats) { s.Filters-- })
			m.pending.put(n.slot, true)
		}
		if head == nil {
			delete(m.filters, n)
		} else if head != first {
			m.filters[n] = head
		}
	}
	if m.sweepAt != 0 {
		m.sweepAt = max(m.sweepAt, c.now+dcos.Time(len(m.filters)*sweepCost/1000))
	}
}
