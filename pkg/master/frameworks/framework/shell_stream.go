package framework

import (
	"sync"

	"github.com/dcos-go/dcos/pkg/mesos/schedulerpb"
)

// Stream holds the events of one subscription until its connection takes them. The core bounds
// how many there are. One goroutine may use it.
type Stream struct {
	ID    StreamID
	term  *term
	ready chan struct{}
	over  chan struct{} // closed with ended

	mu     sync.Mutex
	events []*schedulerpb.Event // guarded by mu
	size   int                  // guarded by mu; of events
	ended  bool                 // guarded by mu
}

// Ready receives when there is something for Drain.
func (s *Stream) Ready() <-chan struct{} { return s.ready }

// Ended is closed once no more events are added. Some may still wait.
func (s *Stream) Ended() <-chan struct{} { return s.over }

// Drain passes the waiting events to write, and reports whether more may follow. They do not if
// write returns false.
func (s *Stream) Drain(write func([]*schedulerpb.Event) bool) bool {
	s.mu.Lock()
	events, size, ended := s.events, s.size, s.ended
	s.events, s.size = nil, 0
	s.mu.Unlock()
	if len(events) == 0 {
		return !ended
	}
	if !write(events) || ended {
		return false
	}
	s.term.post(request{event: Written{s.ID, size}})
	return true
}

// Close reports that the connection has ended.
func (s *Stream) Close() { s.term.post(request{event: Closed{s.ID}}) }

func (s *Stream) add(e Send) {
	s.mu.Lock()
	s.events, s.size = append(s.events, e.Events...), s.size+e.Size
	s.mu.Unlock()
	s.wake()
}

func (s *Stream) end(discard bool) {
	s.mu.Lock()
	if !s.ended {
		close(s.over)
	}
	if s.ended = true; discard {
		s.events = nil
	}
	s.mu.Unlock()
	s.wake()
}

func (s *Stream) wake() {
	select {
	case s.ready <- struct{}{}:
	default:
	}
}
