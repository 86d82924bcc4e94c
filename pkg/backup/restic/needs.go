package restic

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"time"
)

// Needs is the set of the blobs that some nodes need.
type Needs struct {
	// Bytes is their size in the store.
	Bytes int64
	// Lost is the error for the first piece that no pack has.
	Lost error

	r         *Repo
	marked    []bool // by their first copies
	refreshed bool
}

// Needs returns an empty set.
func (r *Repo) Needs() *Needs { return &Needs{r: r} }

// Add adds all that a node needs. It fails if a directory cannot be read.
func (n *Needs) Add(ctx context.Context, node *Node) error {
	return n.add(ctx, &references{node.Content, node.Subtree}, 0)
}

type references struct {
	Content []ID `json:"content"`
	Subtree ID   `json:"subtree"`
}

func (n *Needs) add(ctx context.Context, to *references, depth int) error {
	for _, id := range to.Content {
		if err := n.mark(ctx, handle{id: id}); err != nil {
			return err
		}
	}
	tree := handle{to.Subtree, true}
	switch {
	case tree.id == ID{} || n.has(tree):
		return nil
	case depth > maxDepth:
		return badTree(tree.id)
	}
	if err := decodeTree(ctx, n.r, tree.id, func(to *references) error { return n.add(ctx, to, depth+1) }); err != nil {
		return err
	}
	return n.mark(ctx, tree)
}

func (n *Needs) mark(ctx context.Context, h handle) error {
	switch _, its := n.r.best(h); {
	case its >= damaged && !n.refreshed:
		if _, err := n.r.refresh(ctx); err != nil {
			return err
		}
		n.refreshed = true
		return n.mark(ctx, h)
	case its == gone && n.Lost == nil:
		n.Lost = n.r.missing(h)
	}
	n.set(n.r.blobs.first(h))
	return nil
}

func (n *Needs) set(first Ref) {
	n.marked = append(n.marked, make([]bool, int(n.r.blobs.last)+1-len(n.marked))...)
	if first != 0 && !n.marked[first] {
		n.marked[first], n.Bytes = true, n.Bytes+int64(n.r.blobs.at(first).length)
	}
}

func (n *Needs) has(h handle) bool {
	first := n.r.blobs.first(h)
	return int(first) < len(n.marked) && n.marked[first]
}

// Join adds another set.
func (n *Needs) Join(other *Needs) {
	n.Lost = cmp.Or(n.Lost, other.Lost)
	for first, marked := range other.marked {
		if marked {
			n.set(Ref(first))
		}
	}
}

// uses reports whether a copy is the best one of a blob in the set.
func (n *Needs) uses(ref Ref) bool {
	h := n.r.blobs.at(ref).handle
	best, _ := n.r.best(h)
	return best == ref && n.has(h)
}

func (n *Needs) packs() []*pack {
	return n.r.packsThat(func(p *pack) bool { return slices.ContainsFunc(p.blobs, n.uses) })
}

// Packs returns the packs that have the blobs.
func (n *Needs) Packs() []ID { return idsOf(n.packs()) }

func idsOf(packs []*pack) (ids []ID) {
	for _, p := range packs {
		ids = append(ids, p.id)
	}
	return ids
}

// Unindexed reports whether there are packs that the index lacks.
func (r *Repo) Unindexed() bool {
	return len(r.packsThat(func(p *pack) bool { return !p.indexed })) > 0
}

// Index adds those of its packs to the index that have dropped out of it.
func (n *Needs) Index(ctx context.Context) error {
	return n.r.putIndex(ctx, slices.DeleteFunc(n.packs(), func(p *pack) bool { return p.indexed }))
}

// Verify checks that all blobs exist, and reads the packs that are not known to be good.
func (n *Needs) Verify(ctx context.Context, good func(pack ID) bool) error {
	if n.Lost != nil {
		return n.Lost
	}
	return n.r.verifyAll(ctx, slices.DeleteFunc(n.packs(), func(p *pack) bool { return !p.damaged && good(p.id) }))
}

// verifyAll notes all damaged packs for Condemn, and returns the error of one.
func (r *Repo) verifyAll(ctx context.Context, packs []*pack) (fault error) {
	err := each(ctx, max(requests, Workers()), packs, func(ctx context.Context, p *pack) error {
		err := r.verify(ctx, p)
		if !errors.Is(err, ErrDamaged) {
			return err
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		p.damaged, fault = true, err
		return nil
	})
	return cmp.Or(err, fault)
}

// Condemn keeps later backups from relying on the packs that were found damaged. They save the
// content again, which also mends the earlier backups that share it.
func (r *Repo) Condemn(ctx context.Context) error {
	known := map[ID]bool{}
	for _, v := range r.verdicts {
		for _, id := range v.Packs {
			known[id] = known[id] || v.Damaged
		}
	}
	v := verdict{idsOf(r.packsThat(func(p *pack) bool { return p.damaged && !known[p.id] })), true}
	if len(v.Packs) == 0 {
		return nil
	}
	name, err := r.putJSON(ctx, condemnedFolder, v)
	r.addVerdict(name, &v)
	return err
}

const (
	scrubEvery  = 30 * 24 * time.Hour
	scrubAlways = 64 << 20 // bytes
)

// Scrub verifies the packs whose turn has come between two times, and all of a small repository.
func (r *Repo) Scrub(ctx context.Context, from, to time.Time) error {
	packs := r.packsThat(func(p *pack) bool { return p.state() == sound })
	var total int64
	for _, p := range packs {
		total += max(p.size, maxGap)
	}
	return r.verifyAll(ctx, slices.DeleteFunc(packs, func(p *pack) bool { return total > scrubAlways && !due(p.id, from, to) }))
}

// due gives each pack one second in each period.
func due(pack ID, from, to time.Time) bool {
	const period = int64(scrubEvery / time.Second)
	shift := int64(binary.BigEndian.Uint32(pack[:]))
	return (from.Unix()+shift)/period != (to.Unix()+shift)/period
}
