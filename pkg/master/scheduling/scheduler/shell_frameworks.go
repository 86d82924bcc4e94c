package scheduler

import (
	"sync"

	"github.com/dcos-go/dcos/pkg/master/scheduling/share"
)

// rooms passes Rooms from the master's part for frameworks to the loop.
type rooms struct {
	mu     sync.Mutex
	all    share.Room  // for a loop that begins
	unread *share.Room // for the one that runs
	ready  chan struct{}
	answer func(share.Demand)
}

// OnDemand sets the function that gets the answers to Leave. It must not block.
func (s *Scheduler) OnDemand(f func(share.Demand)) {
	s.rooms.mu.Lock()
	defer s.rooms.mu.Unlock()
	s.rooms.answer = f
}

// Leave tells the scheduler what offers to frameworks leave for apps and runs. It never
// blocks. Whoever has begun to call it must end with the zero Room.
func (s *Scheduler) Leave(r *share.Room) {
	q := &s.rooms
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.unread == nil {
		q.unread = &share.Room{}
	}
	q.all.Add(r)
	q.unread.Add(r)
	select {
	case q.ready <- struct{}{}:
	default:
	}
}

// pass gives a core what it has not read, or everything if it is new.
func (q *rooms) pass(c *Core, isNew bool) {
	q.mu.Lock()
	r := q.unread
	if q.unread = nil; isNew {
		r = &share.Room{}
		r.Add(&q.all)
	}
	q.mu.Unlock()
	if r != nil {
		c.Leave(r)
	}
}

// answer passes on the core's demand, if it has a new one.
func (l *loop) answer() {
	d, ok := l.core.Demand(l.view)
	if !ok {
		return
	}
	q := &l.s.rooms
	q.mu.Lock()
	answer := q.answer
	q.mu.Unlock()
	if answer != nil {
		answer(d)
	}
}
