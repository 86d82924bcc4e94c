package cow

// Numbered is a map sorted by its keys, which are numbers. The zero value is empty.
type Numbered[K ~uint8 | ~uint16 | ~uint32 | ~uint64, V any] struct{ t byNumber }

// Copy takes the same time at any size. It modifies m: if others may be reading
// m, call Copy on a copy of the struct.
func (m *Numbered[K, V]) Copy() Numbered[K, V] { return Numbered[K, V]{byNumber{m.t.copy()}} }

// Len returns the number of entries.
func (m *Numbered[K, V]) Len() int { return m.t.len() }

// Get returns the value of a key.
func (m *Numbered[K, V]) Get(key K) (V, bool) { return found[V](m.t.get(uint64(key))) }

// Min returns the first entry.
func (m *Numbered[K, V]) Min() (K, V, bool) {
	k, v, ok := m.t.min()
	return K(k), as[V](v), ok
}

// Max returns the last entry.
func (m *Numbered[K, V]) Max() (K, V, bool) {
	k, v, ok := m.t.max()
	return K(k), as[V](v), ok
}

// Scan calls yield for all entries in order, until it returns false.
func (m *Numbered[K, V]) Scan(yield func(K, V) bool) {
	m.t.scan(func(k uint64, v any) bool { return yield(K(k), as[V](v)) })
}

// Ascend is like Scan, but starts at a key.
func (m *Numbered[K, V]) Ascend(from K, yield func(K, V) bool) {
	m.t.ascend(uint64(from), func(k uint64, v any) bool { return yield(K(k), as[V](v)) })
}

// Set sets the value of a key. It returns the previous value, if there was one.
func (m *Numbered[K, V]) Set(key K, value V) (V, bool) {
	return found[V](m.t.set(uint64(key), value))
}

// Load is like Set, but faster for keys in ascending order.
func (m *Numbered[K, V]) Load(key K, value V) (V, bool) {
	return found[V](m.t.load(uint64(key), value))
}

// Delete removes an entry. It returns the value, if there was one.
func (m *Numbered[K, V]) Delete(key K) (V, bool) {
	v, ok := m.t.get(uint64(key))
	if ok { // otherwise nothing is duplicated
		m.t.delete(uint64(key))
	}
	return as[V](v), ok
}
