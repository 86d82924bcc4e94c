package cow

import "iter"

// Map is a map sorted by its keys, which are strings. The zero value is empty.
type Map[K ~string, V any] struct{ t byText }

// Copy takes the same time at any size. It modifies m: if others may be reading
// m, call Copy on a copy of the struct.
func (m *Map[K, V]) Copy() Map[K, V] { return Map[K, V]{byText{m.t.copy()}} }

// Len returns the number of entries.
func (m *Map[K, V]) Len() int { return m.t.len() }

// Get returns the value of a key.
func (m *Map[K, V]) Get(key K) (V, bool) { return found[V](m.t.get(string(key))) }

// Min returns the first entry.
func (m *Map[K, V]) Min() (K, V, bool) {
	k, v, ok := m.t.min()
	return K(k), as[V](v), ok
}

// Max returns the last entry.
func (m *Map[K, V]) Max() (K, V, bool) {
	k, v, ok := m.t.max()
	return K(k), as[V](v), ok
}

// Scan calls yield for all entries in order, until it returns false.
func (m *Map[K, V]) Scan(yield func(K, V) bool) {
	m.t.scan(func(k string, v any) bool { return yield(K(k), as[V](v)) })
}

// All yields the values in the order of their keys.
func (m *Map[K, V]) All() iter.Seq[V] {
	return func(yield func(V) bool) {
		m.t.scan(func(_ string, v any) bool { return yield(as[V](v)) })
	}
}

// Ascend is like Scan, but starts at a key.
func (m *Map[K, V]) Ascend(from K, yield func(K, V) bool) {
	m.t.ascend(string(from), func(k string, v any) bool { return yield(K(k), as[V](v)) })
}

// Set sets the value of a key. It returns the previous value, if there was one.
func (m *Map[K, V]) Set(key K, value V) (V, bool) {
	return found[V](m.t.set(string(key), value))
}

// Load is like Set, but faster for keys in ascending order.
func (m *Map[K, V]) Load(key K, value V) (V, bool) {
	return found[V](m.t.load(string(key), value))
}

// Delete removes an entry. It returns the value, if there was one.
func (m *Map[K, V]) Delete(key K) (V, bool) {
	v, ok := m.t.get(string(key))
	if ok { // otherwise nothing is duplicated
		m.t.delete(string(key))
	}
	return as[V](v), ok
}
