package dispatch

import (
	"cmp"
	"container/heap"
	"maps"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// timers is a queue of the times at which nodes must be checked. An entry is
// valid only while it equals the node's wakeAt; others are leftovers.
type timers struct {
	h   timerHeap
	seq uint64
}

type timer struct {
	at   time.Time
	seq  uint64 // keeps the order of equal times
	node dcos.NodeID
}

type timerHeap []timer

func (h timerHeap) Len() int { return len(h) }
func (h timerHeap) Less(i, j int) bool {
	if h[i].at.Equal(h[j].at) {
		return h[i].seq < h[j].seq
	}
	return h[i].at.Before(h[j].at)
}
func (h timerHeap) Swap(i, j int) { h[i], h[j] = h[j], h[i] }

// Push implements heap.Interface.
func (h *timerHeap) Push(x any) { *h = append(*h, x.(timer)) }

// Pop implements heap.Interface.
func (h *timerHeap) Pop() any {
	old := *h
	last := old[len(old)-1]
	old[len(old)-1] = timer{}
	*h = old[:len(old)-1]
	return last
}

func (t *timers) add(at time.Time, n dcos.NodeID) {
	t.seq++
	heap.Push(&t.h, timer{at, t.seq, n})
}

func (t *timers) first() (time.Time, bool) {
	if len(t.h) == 0 {
		return time.Time{}, false
	}
	return t.h[0].at, true
}

// pop removes the first entry and returns it, if it is due.
func (t *timers) pop(now time.Time) (dcos.NodeID, time.Time, bool) {
	if len(t.h) == 0 || t.h[0].at.After(now) {
		return "", time.Time{}, false
	}
	e := heap.Pop(&t.h).(timer)
	return e.node, e.at, true
}

func sortedKeys[K cmp.Ordered, V any](m map[K]V) []K { return slices.Sorted(maps.Keys(m)) }
