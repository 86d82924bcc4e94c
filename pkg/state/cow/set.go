package cow

// Set is a sorted set. It must be created by NewSet.
type Set[T any] struct{ t byOrder }

// NewSet returns an empty set that is sorted by less.
func NewSet[T any](less func(a, b T) bool) Set[T] {
	return Set[T]{sortedBy(func(a, b any) bool { return less(as[T](a), as[T](b)) })}
}

// Copy takes the same time at any size. It modifies s: if others may be reading
// s, call Copy on a copy of the struct.
func (s *Set[T]) Copy() Set[T] { return Set[T]{byOrder{s.t.copy()}} }

// Len returns the number of items.
func (s *Set[T]) Len() int { return s.t.len() }

// Get returns the item that sorts equal to the given one.
func (s *Set[T]) Get(like T) (T, bool) { return found[T](s.t.get(like)) }

// Min returns the first item.
func (s *Set[T]) Min() (T, bool) { return found[T](s.t.min()) }

// Max returns the last item.
func (s *Set[T]) Max() (T, bool) { return found[T](s.t.max()) }

// Scan calls yield for all items in order, until it returns false.
func (s *Set[T]) Scan(yield func(T) bool) {
	s.t.scan(func(item any) bool { return yield(as[T](item)) })
}

// Ascend is like Scan, but starts at the given item or the next one.
func (s *Set[T]) Ascend(from T, yield func(T) bool) {
	s.t.ascend(from, func(item any) bool { return yield(as[T](item)) })
}

// Descend is like Ascend in descending order.
func (s *Set[T]) Descend(from T, yield func(T) bool) {
	s.t.descend(from, func(item any) bool { return yield(as[T](item)) })
}

// Set adds an item. It returns the one that it replaces, if there was one.
func (s *Set[T]) Set(item T) (T, bool) { return found[T](s.t.set(item)) }

// Load is like Set, but faster for items in ascending order.
func (s *Set[T]) Load(item T) (T, bool) { return found[T](s.t.load(item)) }

// Delete removes the item that sorts equal to the given one, and returns it.
func (s *Set[T]) Delete(like T) (T, bool) {
	if old, ok := s.Get(like); !ok {
		return old, false
	}
	return found[T](s.t.delete(like))
}
