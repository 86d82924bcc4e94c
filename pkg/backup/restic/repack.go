package restic

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

const (
	maxWastePercent = 10       // of what is needed
	slightWaste     = 64 << 10 // bytes
	smallPack       = 1 << 20  // bytes
	maxSmall        = 32       // packs, and index files
	repackAtLeast   = 1 << 30  // bytes that one run may copy; in a large repository, a quarter of it
)

// usage is how many bytes of a pack's blobs are needed, and how many are not.
type usage struct {
	*pack
	used, waste int64
}

// wasteful chooses the packs whose copying frees most, and small ones if there are many.
func wasteful(all []usage) (chosen []*pack) {
	var used, waste, small int64
	for _, u := range all {
		if used, waste = used+u.used, waste+u.waste; u.small() {
			small++
		}
	}
	slices.SortFunc(all, func(a, b usage) int { return cmp.Compare(b.waste*a.used, a.waste*b.used) })
	budget := max(repackAtLeast, used/4)
	for _, u := range all {
		if budget > 0 && (waste > max(used*maxWastePercent/100, slightWaste) || small > maxSmall && u.small()) {
			chosen, waste, budget = append(chosen, u.pack), waste-u.waste, budget-u.used
		}
	}
	return chosen
}

func (p *pack) small() bool { return p.size < smallPack && len(p.blobs) < indexBlobs/2 }

// repack copies what is needed from the packs that are wasteful, condemned or damaged.
func (c *collector) repack(ctx context.Context) error {
	var all []usage
	for _, p := range c.needs.packs() {
		u := usage{pack: p}
		for _, ref := range p.blobs {
			if n := int64(c.blobs.at(ref).length); c.needs.uses(ref) {
				u.used += n
			} else {
				u.waste += n
			}
		}
		all = append(all, u)
	}
	for _, p := range wasteful(all) {
		p.condemned = true
	}
	from := slices.DeleteFunc(c.needs.packs(), func(p *pack) bool { return p.state() == sound })
	_, err := c.Write(ctx, func(w *Writer) error {
		return each(ctx, 2, from, func(ctx context.Context, p *pack) error { return c.salvage(ctx, w, p) })
	})
	if errors.Is(err, dcos.ErrExhausted) { // the packs that are all waste make room for the next run
		return nil
	}
	return err
}

func (c *collector) salvage(ctx context.Context, w *Writer, p *pack) error {
	data := make([]byte, p.size)
	if err := c.readAt(ctx, p, data, 0); err != nil && !unreadable(err) {
		return err
	}
	var plain []byte
	for _, ref := range p.blobs {
		c.mu.Lock()
		b := *c.blobs.at(ref)
		ok := c.needs.has(b.handle)
		c.mu.Unlock()
		if !ok {
			continue
		}
		if plain, ok = c.open(plain, &b, data[b.offset:][:b.length]); !ok {
			c.distrust(p)
		} else if _, err := w.save(b.handle, plain); err != nil {
			return err
		}
	}
	return nil
}

// reindex replaces the index files that are faulty or name packs that are gone, and small ones if there are many.
func (c *collector) reindex(ctx context.Context) error {
	isGone := func(p *pack) bool { return p.gone }
	isFull := func(f *indexFile) bool { return f.blobs >= indexBlobs }
	merge := len(slices.DeleteFunc(slices.Clone(c.indexes), isFull)) > maxSmall
	var stale []string
	var packs []*pack
	for _, f := range c.indexes {
		if f.faulty || slices.ContainsFunc(f.packs, isGone) || merge && !isFull(f) {
			stale, packs = append(stale, f.name), append(packs, f.packs...)
		}
	}
	if err := c.putIndex(ctx, slices.DeleteFunc(packs, isGone)); err != nil {
		return err
	}
	c.indexes = slices.DeleteFunc(c.indexes, func(f *indexFile) bool { return slices.Contains(stale, f.name) })
	return each(ctx, requests, stale, c.store.Remove)
}
