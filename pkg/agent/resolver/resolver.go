// Package resolver is the DNS server for the tasks of one machine.
//
// It answers the names of the cluster from a cache that masters keep up to date, and
// forwards all others to the machine's own name servers. It runs in a process of its
// own, without privileges, which outlives the agent: names resolve while the agent
// restarts, and while all masters are away.
//
// It does not decide what a name stands for; see package names.
//
// The files named shell*.go own sockets, processes and the clock.
package resolver

import (
	"maps"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

// Limits of the cache.
const (
	// keepFor is how long a name stays in the cache after it was last asked for.
	keepFor = time.Hour
	// A team's tasks may ask for askBurst new names at once, and for one more every askEvery.
	askBurst = 500
	askEvery = 20 * time.Millisecond
)

// cache holds the names that tasks ask for. It is not safe for concurrent use.
// It tells teams apart by their networks. All other tasks count as the team "".
type cache struct {
	names map[string]*entry
	asks  map[dcos.Networks]time.Time // up to when the rate limit is used
	open  map[dcos.Networks]int       // queries under way
}

// entry is one name. Once known is closed, answer is set.
type entry struct {
	answer wire.Answer
	known  chan struct{}
	used   time.Time
	by     dcos.Networks // who used it then
}

func newCache() *cache {
	return &cache{names: map[string]*entry{}, asks: map[dcos.Networks]time.Time{}, open: map[dcos.Networks]int{}}
}

// get returns the entry of a name. If it is new, ask says what to tell the master. get
// returns nil if the team asks for too many new names.
func (c *cache) get(now time.Time, name string, by dcos.Networks) (e *entry, ask wire.Watch) {
	if e = c.names[name]; e != nil {
		e.used, e.by = now, by
		return e, ask
	}
	next := later(c.asks[by], now.Add(-askBurst*askEvery)).Add(askEvery)
	if next.After(now) {
		return nil, ask
	}
	c.asks[by] = next
	if len(c.names) >= wire.MaxNames {
		ask.Drop = []string{c.evict()}
	}
	e = &entry{known: make(chan struct{}), used: now, by: by}
	c.names[name] = e
	ask.Add = []string{name}
	return e, ask
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// evict removes the name that was not used for the longest time, but one that exists
// only if all do. So a task that asks for names at random does no harm to others.
// It takes from the team that has the most.
func (c *cache) evict() string {
	held, most := map[dcos.Networks]int{}, 0
	for _, e := range c.names {
		held[e.by]++
		most = max(most, held[e.by])
	}
	worst, found := "", (*entry)(nil)
	for name, e := range c.names {
		if held[e.by] < most {
			continue
		}
		if found == nil || found.answer.Exists && !e.answer.Exists || found.answer.Exists == e.answer.Exists && e.used.Before(found.used) {
			worst, found = name, e
		}
	}
	delete(c.names, worst)
	return worst
}

// put stores answers to names in the cache.
func (c *cache) put(all []wire.Answer) {
	for _, a := range all {
		e := c.names[a.Name]
		if e == nil {
			continue
		}
		first := !isKnown(e)
		e.answer = a
		if first {
			close(e.known)
		}
	}
}

// isKnown reports whether an entry has an answer. The answer has the entry's name.
func isKnown(e *entry) bool { return e.answer.Name != "" }

// expire removes the names that nobody has asked for lately, and returns them.
func (c *cache) expire(now time.Time) []string {
	maps.DeleteFunc(c.asks, func(_ dcos.Networks, at time.Time) bool { return at.Add(keepFor).Before(now) })
	var old []string
	for name, e := range c.names {
		if e.used.Add(keepFor).Before(now) {
			old = append(old, name)
			delete(c.names, name)
		}
	}
	slices.Sort(old)
	return old
}

// all returns all names, sorted.
func (c *cache) all() []string {
	out := make([]string, 0, len(c.names))
	for name := range c.names {
		out = append(out, name)
	}
	slices.Sort(out)
	return out
}

// answers returns all answers, sorted by name.
func (c *cache) answers() []wire.Answer {
	var out []wire.Answer
	for _, name := range c.all() {
		if e := c.names[name]; isKnown(e) {
			out = append(out, e.answer)
		}
	}
	return out
}

// restore adds the answers of an earlier process.
func (c *cache) restore(now time.Time, all []wire.Answer) {
	for _, a := range all {
		if a.Name != "" && c.names[a.Name] == nil && len(c.names) < wire.MaxNames {
			c.names[a.Name] = &entry{known: make(chan struct{}), used: now}
		}
	}
	c.put(all)
}
