// Package cow implements sorted maps and sets that are copied on write. A copy
// costs as little as a pointer. The first write after it, to either side,
// duplicates only what leads to the changed entry.
//
// A copy never shows changes that are made to another one. Any number of
// goroutines may read a map or a set while none writes it.
package cow

import "github.com/tidwall/btree/v2"

// Go compiles each instance of a generic type again in every package that can reach it,
// through fields or inlined calls. For the B-trees, that would be thousands of functions in
// each package that reads the state, and most of a build's time. So they hold values of the
// type any, and only this file names them, in functions that are not inlined.

// tree is what maps and sets are made of.
type tree struct {
	root   any  // a B-tree; nil for an empty map
	shared bool // copies use the root too, so it must not be written
}

func (t *tree) copy() tree {
	t.shared = true
	return *t
}

func readMap[K string | uint64](t *tree) *btree.Map[K, any] {
	if root, ok := t.root.(*btree.Map[K, any]); ok {
		return root
	}
	return new(btree.Map[K, any])
}

func writeMap[K string | uint64](t *tree) *btree.Map[K, any] {
	if t.root == nil {
		t.root, t.shared = btree.NewMap[K, any](), false
	} else if t.shared {
		head := *readMap[K](t) // Clone modifies its receiver, which others may be reading
		t.root, t.shared = head.Clone(), false
	}
	return readMap[K](t)
}

func readSet(t *tree) *btree.Table[any] { return as[*btree.Table[any]](t.root) }

func writeSet(t *tree) *btree.Table[any] {
	if t.shared {
		head := *readSet(t) // as in writeMap
		t.root, t.shared = head.Clone(), false
	}
	return readSet(t)
}

// as returns a stored value with its type, and the zero value for nil.
func as[V any](stored any) V {
	v, _ := stored.(V)
	return v
}

func found[V any](stored any, ok bool) (V, bool) { return as[V](stored), ok }

// byText is the tree of a Map.
type byText struct{ tree }

//go:noinline
func (t *byText) len() int { return readMap[string](&t.tree).Len() }

//go:noinline
func (t *byText) get(k string) (any, bool) { return readMap[string](&t.tree).Lookup(k) }

//go:noinline
func (t *byText) min() (string, any, bool) { return readMap[string](&t.tree).Front() }

//go:noinline
func (t *byText) max() (string, any, bool) { return readMap[string](&t.tree).Back() }

//go:noinline
func (t *byText) scan(yield func(string, any) bool) { readMap[string](&t.tree).All()(yield) }

//go:noinline
func (t *byText) ascend(k string, yield func(string, any) bool) {
	readMap[string](&t.tree).Ascend(k)(yield)
}

//go:noinline
func (t *byText) set(k string, v any) (any, bool) { return writeMap[string](&t.tree).Set(k, v) }

//go:noinline
func (t *byText) load(k string, v any) (any, bool) {
	if writeMap[string](&t.tree).PushBack(k, v) {
		return nil, false
	}
	return writeMap[string](&t.tree).Set(k, v)
}

//go:noinline
func (t *byText) delete(k string) (any, bool) { return writeMap[string](&t.tree).Delete(k) }

// byNumber is the tree of a Numbered.
type byNumber struct{ tree }

//go:noinline
func (t *byNumber) len() int { return readMap[uint64](&t.tree).Len() }

//go:noinline
func (t *byNumber) get(k uint64) (any, bool) { return readMap[uint64](&t.tree).Lookup(k) }

//go:noinline
func (t *byNumber) min() (uint64, any, bool) { return readMap[uint64](&t.tree).Front() }

//go:noinline
func (t *byNumber) max() (uint64, any, bool) { return readMap[uint64](&t.tree).Back() }

//go:noinline
func (t *byNumber) scan(yield func(uint64, any) bool) { readMap[uint64](&t.tree).All()(yield) }

//go:noinline
func (t *byNumber) ascend(k uint64, yield func(uint64, any) bool) {
	readMap[uint64](&t.tree).Ascend(k)(yield)
}

//go:noinline
func (t *byNumber) set(k uint64, v any) (any, bool) { return writeMap[uint64](&t.tree).Set(k, v) }

//go:noinline
func (t *byNumber) load(k uint64, v any) (any, bool) {
	if writeMap[uint64](&t.tree).PushBack(k, v) {
		return nil, false
	}
	return writeMap[uint64](&t.tree).Set(k, v)
}

//go:noinline
func (t *byNumber) delete(k uint64) (any, bool) { return writeMap[uint64](&t.tree).Delete(k) }

// byOrder is the tree of a Set.
type byOrder struct{ tree }

//go:noinline
func sortedBy(less func(a, b any) bool) byOrder {
	return byOrder{tree{root: btree.NewTableOptions(btree.TableOptions[any]{Less: less})}}
}

//go:noinline
func (t *byOrder) len() int { return readSet(&t.tree).Len() }

//go:noinline
func (t *byOrder) get(v any) (any, bool) { return readSet(&t.tree).Lookup(v) }

//go:noinline
func (t *byOrder) min() (any, bool) { return readSet(&t.tree).Front() }

//go:noinline
func (t *byOrder) max() (any, bool) { return readSet(&t.tree).Back() }

//go:noinline
func (t *byOrder) scan(yield func(any) bool) { readSet(&t.tree).All()(yield) }

//go:noinline
func (t *byOrder) ascend(v any, yield func(any) bool) { readSet(&t.tree).Ascend(v)(yield) }

//go:noinline
func (t *byOrder) descend(v any, yield func(any) bool) { readSet(&t.tree).Descend(v)(yield) }

//go:noinline
func (t *byOrder) set(v any) (any, bool) { return writeSet(&t.tree).Set(v) }

//go:noinline
func (t *byOrder) load(v any) (any, bool) {
	if writeSet(&t.tree).PushBack(v) {
		return nil, false
	}
	return writeSet(&t.tree).Set(v)
}

//go:noinline
func (t *byOrder) delete(v any) (any, bool) { return writeSet(&t.tree).Delete(v) }
