package restic

import (
	"cmp"
	"context"
	"hash/maphash"
	"iter"
	"slices"
)

// Ref stands for a blob in one Repo, in an eighth of the room of its id. 0 stands for none.
type Ref uint32

// handle names a blob. A tree and a piece of a file differ even if their content is the same.
type handle struct {
	id   ID
	tree bool
}

// blob is one copy of a blob.
type blob struct {
	handle
	pack           uint32 // its number in Repo.packs
	offset, length uint32
	expanded       uint32 // the plain size if it is compressed, else 0
	older          Ref    // the next in its bucket
}

func (b *blob) size() int { return int(cmp.Or(b.expanded, b.length-overhead)) }

func (b *blob) valid() bool {
	return b.length >= overhead && max(b.offset, b.length, b.expanded) <= maxBlob
}

const (
	pageBlobs  = 1 << 12
	indexBlobs = 10_000 // from which on an index file is full
)

// table finds blobs. Unlike a map, it takes 60 bytes for each, also while it grows.
type table struct {
	pages   []*[pageBlobs]blob
	buckets []Ref
	last    Ref
	seed    maphash.Seed
}

func (t *table) at(ref Ref) *blob { return &t.pages[ref/pageBlobs][ref%pageBlobs] }

func (t *table) bucket(id ID) *Ref {
	return &t.buckets[maphash.Bytes(t.seed, id[:])&uint64(len(t.buckets)-1)]
}

func (t *table) add(b blob) Ref {
	if t.last++; int(t.last/pageBlobs) == len(t.pages) {
		t.pages = append(t.pages, new([pageBlobs]blob))
	}
	*t.at(t.last) = b
	from := t.last
	if int(t.last) > len(t.buckets) {
		t.buckets, from = make([]Ref, 2*len(t.buckets)), 1
	}
	for ref := from; ref <= t.last; ref++ {
		head := t.bucket(t.at(ref).id)
		t.at(ref).older, *head = *head, ref
	}
	return t.last
}

// copies yields the copies of a blob, the one that was added last first.
func (t *table) copies(h handle) iter.Seq[Ref] {
	return func(yield func(Ref) bool) {
		for ref := *t.bucket(h.id); ref != 0; ref = t.at(ref).older {
			if t.at(ref).handle == h && !yield(ref) {
				return
			}
		}
	}
}

// first returns the copy that stands for all of them, or 0.
func (t *table) first(h handle) (first Ref) {
	for ref := range t.copies(h) {
		first = ref
	}
	return first
}

type indexJSON struct {
	Packs []packJSON `json:"packs"`
}

type packJSON struct {
	ID    ID         `json:"id"`
	Blobs []blobJSON `json:"blobs"`
}

type blobJSON struct {
	ID       ID     `json:"id"`
	Type     string `json:"type"`
	Offset   uint32 `json:"offset"`
	Length   uint32 `json:"length"`
	Expanded uint32 `json:"uncompressed_length,omitempty"`
}

// indexFile is what Collect must know of one.
type indexFile struct {
	name   string
	packs  []*pack
	blobs  int
	faulty bool // it is damaged, or repeats another
}

func (r *Repo) addIndex(name string, in *indexJSON) {
	f := &indexFile{name: name, faulty: in == nil}
	if r.indexes = append(r.indexes, f); in == nil {
		return
	}
	for _, listed := range in.Packs {
		blobs := make([]blob, len(listed.Blobs))
		for i, b := range listed.Blobs {
			blobs[i] = blob{handle: handle{b.ID, b.Type == "tree"}, offset: b.Offset, length: b.Length, expanded: b.Expanded}
		}
		slices.SortFunc(blobs, func(a, b blob) int { return cmp.Compare(a.offset, b.offset) })
		p := r.pack(listed.ID)
		if p.indexed || !r.fill(p, blobs) {
			f.faulty = true
			continue
		}
		p.indexed, f.packs, f.blobs = true, append(f.packs, p), f.blobs+len(blobs)
	}
}

// putIndex writes index files for packs. Nothing else may use r meanwhile.
func (r *Repo) putIndex(ctx context.Context, packs []*pack) (err error) {
	for len(packs) > 0 {
		var out indexJSON
		f := &indexFile{}
		for ; len(packs) > 0 && f.blobs < indexBlobs; packs = packs[1:] {
			p := packs[0]
			blobs := make([]blobJSON, len(p.blobs))
			for i, ref := range p.blobs {
				b := r.blobs.at(ref)
				if blobs[i] = (blobJSON{b.id, "data", b.offset, b.length, b.expanded}); b.tree {
					blobs[i].Type = "tree"
				}
			}
			out.Packs, f.packs, f.blobs = append(out.Packs, packJSON{p.id, blobs}), append(f.packs, p), f.blobs+len(blobs)
		}
		if f.name, err = r.putJSON(ctx, indexFolder, out); err != nil {
			return err
		}
		for _, p := range f.packs {
			p.indexed = true
		}
		r.indexes = append(r.indexes, f)
	}
	return nil
}
