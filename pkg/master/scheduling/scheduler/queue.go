package scheduler

// queue is a first-in, first-out queue without duplicates. The zero value is
// empty and ready to use.
type queue[T comparable] struct {
	items []T
	head  int
	in    map[T]struct{}
}

func (q *queue[T]) len() int { return len(q.items) - q.head }

func (q *queue[T]) has(v T) bool {
	_, there := q.in[v]
	return there
}

// push appends v, unless it is in the queue already.
func (q *queue[T]) push(v T) {
	if q.has(v) {
		return
	}
	if q.in == nil {
		q.in = make(map[T]struct{})
	}
	q.in[v] = struct{}{}
	q.items = append(q.items, v)
}

// pop removes and returns the first item. The queue must not be empty.
func (q *queue[T]) pop() T {
	v := q.items[q.head]
	delete(q.in, v)
	q.head++
	if q.head == len(q.items) {
		q.items, q.head = q.items[:0], 0
	} else if q.head > 64 && q.head*2 > len(q.items) {
		q.items = q.items[:copy(q.items, q.items[q.head:])]
		q.head = 0
	}
	return v
}
