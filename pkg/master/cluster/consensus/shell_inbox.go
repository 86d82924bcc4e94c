package consensus

import "sync"

// inbox is a queue whose writers never block. Its length is bounded by its
// writers: the core has only a few effects of each kind in progress, and the
// number of events is limited by those, maxReceived and maxWaiting.
type inbox[T any] struct {
	mu    sync.Mutex
	items []T           // guarded by mu
	wake  chan struct{} // holds a token if there may be items
}

func newInbox[T any]() *inbox[T] { return &inbox[T]{wake: make(chan struct{}, 1)} }

func (i *inbox[T]) put(x T) {
	i.mu.Lock()
	i.items = append(i.items, x)
	i.mu.Unlock()
	select {
	case i.wake <- struct{}{}:
	default:
	}
}

func (i *inbox[T]) take() []T {
	i.mu.Lock()
	defer i.mu.Unlock()
	items := i.items
	i.items = nil
	return items
}

// latest holds a value and signals its changes.
type latest[T any] struct {
	mu      sync.Mutex
	v       T             // guarded by mu
	changed chan struct{} // guarded by mu; closed and replaced by set
}

func newLatest[T any](v T) *latest[T] { return &latest[T]{v: v, changed: make(chan struct{})} }

func (l *latest[T]) set(v T) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.v = v
	close(l.changed)
	l.changed = make(chan struct{})
}

func (l *latest[T]) get() T {
	v, _ := l.watch()
	return v
}

func (l *latest[T]) watch() (T, <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.v, l.changed
}
