// Package cow implements sorted maps and sets that are copied on write. A copy
// costs as little as a pointer. The first write after it, to either side,
// duplicates only what leads to the changed entry.
//
// A copy never shows changes that are made to another one. Any number of
// goroutines may read a map or a set while none writes it.
//
// The B-trees hold values of the type any, and only thin wrappers are typed. Go compiles
// each instance of a generic type again in every package that can reach it, so a tree for
// each type of row would add thousands of functions to each package that reads the state.
package cow

import "github.com/tidwall/btree"

// tree is what both kinds of map are made of. The zero value is empty.
type tree[K string | uint64] struct {
	root   *btree.Map[K, any] // nil if empty
	shared bool               // copies use the root too, so it must not be written
}

func (t *tree[K]) copy() tree[K] {
	t.shared = true
	return *t
}

func (t *tree[K]) read() *btree.Map[K, any] {
	if t.root == nil {
		return new(btree.Map[K, any])
	}
	return t.root
}

func (t *tree[K]) write() *btree.Map[K, any] {
	if t.root == nil || t.shared {
		head := *t.read() // Copy modifies its receiver, which others may be reading
		t.root, t.shared = head.Copy(), false
	}
	return t.root
}

// remove duplicates nothing for a key that is absent.
func (t *tree[K]) remove(key K) (any, bool) {
	if _, ok := t.read().Get(key); !ok {
		return nil, false
	}
	return t.write().Delete(key)
}

// as returns a stored value with its type, and the zero value for nil.
func as[V any](stored any) V {
	v, _ := stored.(V)
	return v
}

func found[V any](stored any, ok bool) (V, bool) { return as[V](stored), ok }
