package scheduler

import (
	"cmp"
	"container/heap"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// timers holds at most one time for each subject, at which it is to be
// reconciled.
type timers struct {
	times map[subject]dcos.Time
	// heap holds every time that was set. Entries that differ from times are
	// outdated and skipped.
	heap *timerHeap
}

type timer struct {
	at dcos.Time
	subject
}

// timerHeap is ordered by time, then by subject.
type timerHeap []timer

func (h timerHeap) Len() int      { return len(h) }
func (h timerHeap) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h timerHeap) Less(i, j int) bool {
	return cmp.Or(cmp.Compare(h[i].at, h[j].at), cmp.Compare(h[i].table, h[j].table), cmp.Compare(h[i].id, h[j].id)) < 0
}

// Push implements heap.Interface.
func (h *timerHeap) Push(x any) { *h = append(*h, x.(timer)) } //nolint:forcetypeassert // only set pushes

// Pop implements heap.Interface.
func (h *timerHeap) Pop() any {
	last := len(*h) - 1
	x := (*h)[last]
	*h = (*h)[:last]
	return x
}

func newTimers() timers { return timers{make(map[subject]dcos.Time), &timerHeap{}} }

func (t *timers) at(s subject) (dcos.Time, bool) {
	at, ok := t.times[s]
	return at, ok
}

func (t *timers) set(s subject, at dcos.Time) {
	t.times[s] = at
	heap.Push(t.heap, timer{at, s})
	if len(*t.heap) > 2*len(t.times)+64 { // mostly outdated entries
		*t.heap = (*t.heap)[:0]
		for s, at := range t.times {
			*t.heap = append(*t.heap, timer{at, s})
		}
		heap.Init(t.heap)
	}
}

func (t *timers) drop(s subject) { delete(t.times, s) }

// next returns the earliest time, or 0 if there is none.
func (t *timers) next() dcos.Time {
	for len(*t.heap) > 0 {
		first := (*t.heap)[0]
		if at, ok := t.times[first.subject]; ok && at == first.at {
			return first.at
		}
		heap.Pop(t.heap)
	}
	return 0
}

// pop removes and returns the subject with the earliest time, if that has come.
func (t *timers) pop(now dcos.Time) (subject, bool) {
	if at := t.next(); at == 0 || at > now {
		return subject{}, false
	}
	first := heap.Pop(t.heap).(timer) //nolint:forcetypeassert // only set pushes
	delete(t.times, first.subject)
	return first.subject, true
}
