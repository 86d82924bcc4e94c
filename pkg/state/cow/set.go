package cow

import "github.com/tidwall/btree"

// Set is a sorted set. It must be created by NewSet.
type Set[T any] struct {
	tree   *btree.BTreeG[any]
	shared bool // copies use the tree too, so it must not be written
}

// NewSet returns an empty set that is sorted by less.
func NewSet[T any](less func(a, b T) bool) Set[T] {
	// No locks: only one goroutine writes, and the others read copies.
	return Set[T]{tree: btree.NewBTreeGOptions(func(a, b any) bool { return less(as[T](a), as[T](b)) }, btree.Options{NoLocks: true})}
}

// Copy takes the same time at any size. It modifies s: if others may be reading
// s, call Copy on a copy of the struct.
func (s *Set[T]) Copy() Set[T] {
	s.shared = true
	return *s
}

func (s *Set[T]) write() *btree.BTreeG[any] {
	if s.shared {
		head := *s.tree // Copy modifies its receiver, which others may be reading
		s.tree, s.shared = head.Copy(), false
	}
	return s.tree
}

// Len returns the number of items.
func (s *Set[T]) Len() int { return s.tree.Len() }

// Get returns the item that sorts equal to the given one.
func (s *Set[T]) Get(like T) (T, bool) { return found[T](s.tree.Get(like)) }

// Min returns the first item.
func (s *Set[T]) Min() (T, bool) { return found[T](s.tree.Min()) }

// Max returns the last item.
func (s *Set[T]) Max() (T, bool) { return found[T](s.tree.Max()) }

// Scan calls yield for all items in order, until it returns false.
func (s *Set[T]) Scan(yield func(T) bool) {
	s.tree.Scan(func(item any) bool { return yield(as[T](item)) })
}

// Ascend is like Scan, but starts at the given item or the next one.
func (s *Set[T]) Ascend(from T, yield func(T) bool) {
	s.tree.Ascend(from, func(item any) bool { return yield(as[T](item)) })
}

// Descend is like Ascend in descending order.
func (s *Set[T]) Descend(from T, yield func(T) bool) {
	s.tree.Descend(from, func(item any) bool { return yield(as[T](item)) })
}

// Set adds an item. It returns the one that it replaces, if there was one.
func (s *Set[T]) Set(item T) (T, bool) { return found[T](s.write().Set(item)) }

// Load is like Set, but faster for items in ascending order.
func (s *Set[T]) Load(item T) (T, bool) { return found[T](s.write().Load(item)) }

// Delete removes the item that sorts equal to the given one, and returns it.
func (s *Set[T]) Delete(like T) (T, bool) {
	if old, ok := s.Get(like); !ok {
		return old, false
	}
	return found[T](s.write().Delete(like))
}
