package images

import (
	"slices"
	"sync"

	"github.com/dcos-go/dcos/pkg/blob"
	"github.com/dcos-go/dcos/pkg/dcos"
)

const (
	sendsAtOnce = 2    // of one layer by one agent; the agents that have it triple with each round
	maxSeeds    = 512  // agents that are remembered for a layer
	maxSwarms   = 4096 // layers that are remembered
)

// Tracker tells agents from whom to fetch layers. It sends one of them to the registry, and lets
// the others wait for an agent that has the layer. Forgetting costs one more download. It is safe
// for concurrent use.
type Tracker struct {
	mu     sync.Mutex
	swarms map[Swarm]*swarm
}

// Swarm stands for the agents that share a layer. Traffic between regions is slow or costs money.
type Swarm struct {
	blob.Layer
	Region string
}

type swarm struct {
	seeds    []*seed
	registry seed
	waiting  []*turn
}

type seed struct {
	blob.Source
	sends int
}

type turn struct {
	from  *seed // nil while it waits
	ready chan blob.Source
}

// Join queues an agent, after dropping the sources that are of no use. Its source counts as busy
// until leave is called.
func (t *Tracker) Join(key Swarm, useless func(dcos.NodeID) bool) (ready <-chan blob.Source, leave func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	s, own := t.swarm(key), &turn{ready: make(chan blob.Source, 1)}
	s.seeds = slices.DeleteFunc(s.seeds, func(e *seed) bool { return useless(e.Node) })
	s.waiting = append(s.waiting, own)
	s.serve()
	return own.ready, func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		if own.from != nil {
			own.from.sends--
		}
		s.waiting = slices.DeleteFunc(s.waiting, func(e *turn) bool { return e == own })
		s.serve()
	}
}

// Offer notes that an agent has a layer.
func (t *Tracker) Offer(key Swarm, from blob.Source) {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.swarm(key)
	s.seeds = slices.DeleteFunc(s.seeds, func(e *seed) bool { return e.Node == from.Node })
	s.seeds = slices.Insert(s.seeds[:min(len(s.seeds), maxSeeds-1)], 0, &seed{Source: from})
	s.serve()
}

func (t *Tracker) swarm(key Swarm) *swarm {
	if s := t.swarms[key]; s != nil {
		return s
	} else if t.swarms == nil {
		t.swarms = map[Swarm]*swarm{}
	}
	for other, s := range t.swarms {
		if len(t.swarms) < maxSwarms {
			break
		} else if len(s.waiting) == 0 {
			delete(t.swarms, other)
		}
	}
	t.swarms[key] = &swarm{}
	return t.swarms[key]
}

// serve gives sources to those who have waited longest.
func (s *swarm) serve() {
	for ; len(s.waiting) > 0; s.waiting = s.waiting[1:] {
		from, most := &s.registry, 1
		if len(s.seeds) > 0 {
			from, most = slices.MinFunc(s.seeds, func(a, b *seed) int { return a.sends - b.sends }), sendsAtOnce
		}
		if from.sends >= most {
			return
		}
		from.sends++
		s.waiting[0].from = from
		s.waiting[0].ready <- from.Source
	}
}
