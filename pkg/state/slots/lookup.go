package slots

import (
	"encoding/binary"
	"math/bits"
	"slices"
)

// Lookup caches the slots of keys, so that a writer need not search the tree of
// keys for each row. With a million rows, that search takes longer than all the
// rest of a write. Each hit is verified in the table, so the cache never has to
// be cleared and works for all copies of a table. Only one goroutine may use it
// at a time. A nil Lookup caches nothing, which is best for a few keys.
type Lookup[T any] struct {
	entries []entry // in groups of perGroup; the number of groups is a power of two
}

type entry struct {
	tag  uint32 // the key's hash
	slot Slot
}

// perGroup is the number of entries in a cache line of 64 bytes.
const perGroup = 8

// hashOf is a fast hash function. It does not withstand keys that are chosen to
// collide.
func hashOf(key string) uint32 {
	const odd = 0x9e3779b97f4a7c15
	h := uint64(len(key)) * odd
	b := key
	for len(b) >= 8 {
		w := uint64(b[0]) | uint64(b[1])<<8 | uint64(b[2])<<16 | uint64(b[3])<<24 | uint64(b[4])<<32 | uint64(b[5])<<40 | uint64(b[6])<<48 | uint64(b[7])<<56
		hi, lo := bits.Mul64(h^w, odd)
		h, b = hi^lo, b[8:]
	}
	var tail [8]byte
	copy(tail[:], b)
	hi, lo := bits.Mul64(h^binary.LittleEndian.Uint64(tail[:]), odd)
	return uint32((hi ^ lo) >> 32)
}

// Find returns the same as the table's Find, mostly without searching its tree.
func (l *Lookup[T]) Find(t *Table[T], key string) (Slot, bool) {
	if l == nil {
		return t.Find(key)
	}
	h := hashOf(key)
	if len(l.entries) > 0 {
		group := l.group(h)
		for i := range group {
			if s := group[i].slot; group[i].tag == h && s < t.next {
				if k := t.At(s); k != nil && t.key(k) == key {
					return s, true
				}
			}
		}
	}
	s, ok := t.Find(key)
	if ok {
		l.add(t, h, s)
	}
	return s, ok
}

func (l *Lookup[T]) group(h uint32) []entry {
	groups := uint32(len(l.entries) / perGroup)
	first := h & (groups - 1) * perGroup
	return l.entries[first : first+perGroup]
}

// Add caches the slot of a row that was added to the table.
func (l *Lookup[T]) Add(t *Table[T], key string, s Slot) {
	if l != nil {
		l.add(t, hashOf(key), s)
	}
}

// add caches a slot, and lets the cache grow with the table.
func (l *Lookup[T]) add(t *Table[T], h uint32, s Slot) {
	if n, old := t.Len(), l.entries; n > len(old) || len(old) == 0 {
		l.entries = slices.Repeat([]entry{{slot: noSlot}}, max(1<<bits.Len(uint(n)), 1024))
		for _, e := range slices.Backward(old) {
			if e.slot != noSlot {
				l.put(e)
			}
		}
	}
	l.put(entry{tag: h, slot: s})
}

// put replaces the oldest entry of a group.
func (l *Lookup[T]) put(e entry) {
	group := l.group(e.tag)
	copy(group[1:], group)
	group[0] = e
}
