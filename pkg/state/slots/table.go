// Package slots stores rows that change often, in tables that can be copied in
// constant time.
//
// A row keeps the same slot, a small number, as long as it exists. Slots are
// grouped into pages. Keys and indexes refer to slots, so that a new version of
// a row changes only its page and the pages that lead to it.
//
// Copies share pages and copy them on write. The caller has to count ages for
// that: each copy raises the age of both tables, and each write gets the current
// age of its table. A page may be written only at the age at which it was
// created; at any other age it is copied first.
//
// Slots depend on the order of writes: two masters may use different slots for
// the same row. They must not be stored or sent.
package slots

import (
	"fmt"
	"iter"
	"math"

	"github.com/dcos-go/dcos/pkg/state/cow"
)

// Slot is the number of a row's place in a table.
type Slot uint32

const noSlot Slot = math.MaxUint32

// Table holds rows with keys that are strings.
type Table[T any] struct {
	key     func(*T) string
	slots   cow.Map[string, Slot]        // by key
	free    cow.Numbered[Slot, struct{}] // slots of removed rows
	next    Slot                         // the lowest slot that was never used
	roots   []*page[page[page[T]]]
	rootAge uint64
}

// New returns an empty table. Key returns the key of a row, which must never
// change.
func New[T any](key func(*T) string) Table[T] { return Table[T]{key: key} }

// Pages form a tree with three levels. A page takes 256 bytes: it is small
// because most writes change a single row in a page.
const (
	perPage = 31
	perMid  = perPage * perPage // rows below a page of the middle level
	perRoot = perPage * perMid  // rows below a root
)

type page[T any] struct {
	age   uint64
	below [perPage]*T
}

// writable returns *p if it may be written at the given age. Otherwise it
// replaces *p with a copy or, if it is nil, with an empty page.
func writable[T any](p **page[T], age uint64) *page[T] {
	switch {
	case *p == nil:
		*p = &page[T]{age: age}
	case (*p).age != age:
		c := **p
		c.age = age
		*p = &c
	}
	return *p
}

// At returns the row in a slot, nil if the row was removed. The slot must have
// been used before.
func (t *Table[T]) At(s Slot) *T {
	return t.roots[s/perRoot].below[s/perMid%perPage].below[s/perPage%perPage].below[s%perPage]
}

// Set stores a new version of a row in its slot.
func (t *Table[T]) Set(age uint64, s Slot, row *T) {
	if t.rootAge != age {
		t.roots, t.rootAge = append(make([]*page[page[page[T]]], 0, len(t.roots)+1), t.roots...), age
	}
	if int(s/perRoot) == len(t.roots) {
		t.roots = append(t.roots, nil)
	}
	mid := writable(&writable(&t.roots[s/perRoot], age).below[s/perMid%perPage], age)
	writable(&mid.below[s/perPage%perPage], age).below[s%perPage] = row
}

// Find returns the slot of a key.
func (t *Table[T]) Find(key string) (Slot, bool) { return t.slots.Get(key) }

// Get returns the row with a key.
func (t *Table[T]) Get(key string) (*T, bool) {
	s, ok := t.slots.Get(key)
	if !ok {
		return nil, false
	}
	return t.At(s), true
}

// Len returns the number of rows.
func (t *Table[T]) Len() int { return t.slots.Len() }

// All returns the rows ordered by key.
func (t *Table[T]) All() iter.Seq[*T] {
	return func(yield func(*T) bool) {
		t.slots.Scan(func(_ string, s Slot) bool { return yield(t.At(s)) })
	}
}

// insert stores a new row in an unused slot. The caller must add its key.
func (t *Table[T]) insert(age uint64, row *T) Slot {
	s, _, ok := t.free.Min()
	if ok {
		t.free.Delete(s)
	} else {
		s = t.next
		t.next++
	}
	t.Set(age, s, row)
	return s
}

// Add adds a row. Its key must be new.
func (t *Table[T]) Add(age uint64, row *T) Slot {
	s := t.insert(age, row)
	t.slots.Set(t.key(row), s)
	return s
}

// Load is a faster Add for rows ordered by key. It reports false, and does not
// add the row, unless its key is higher than all others.
func (t *Table[T]) Load(age uint64, row *T) (s Slot, ok bool) {
	key := t.key(row)
	if last, _, ok := t.slots.Max(); key == "" || ok && key <= last {
		return noSlot, false
	}
	s = t.insert(age, row)
	t.slots.Load(key, s)
	return s, true
}

// Remove removes the row with the given key and slot.
func (t *Table[T]) Remove(age uint64, key string, s Slot) {
	t.slots.Delete(key)
	t.Set(age, s, nil)
	t.free.Set(s, struct{}{})
}

// Copy returns a copy that shares all pages. See the package comment for ages.
func (t *Table[T]) Copy() Table[T] {
	c := *t
	c.slots, c.free = t.slots.Copy(), t.free.Copy()
	return c
}

// Check returns an error if the table is corrupt.
func (t *Table[T]) Check() error {
	var err error
	if t.slots.Len()+t.free.Len() != int(t.next) {
		err = fmt.Errorf("%d rows and %d free slots, want %d in total", t.slots.Len(), t.free.Len(), t.next)
	}
	t.slots.Scan(func(key string, s Slot) bool {
		if k := t.At(s); k == nil || t.key(k) != key {
			err = fmt.Errorf("row %s: another row has its slot %d", key, s)
		}
		return err == nil
	})
	t.free.Scan(func(s Slot, _ struct{}) bool {
		if t.At(s) != nil {
			err = fmt.Errorf("slot %d is free but has a row", s)
		}
		return err == nil
	})
	return err
}

// Ascend yields the rows from a key on, in order.
func (t *Table[T]) Ascend(from string, yield func(string, *T) bool) {
	t.slots.Ascend(from, func(key string, s Slot) bool { return yield(key, t.At(s)) })
}
