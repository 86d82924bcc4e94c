package restic

import (
	"cmp"
	"context"
	"io"
	"path"
	"slices"

	"golang.org/x/sync/errgroup"
)

const (
	batchBytes = 4 << 20
	batchItems = 2000
	maxGap     = 256 << 10 // bytes that are rather read than skipped with another request
	slack      = 16        // bytes after its output, with which zstd is faster
)

// locate returns the best copy of a blob. The pack is nil if there is none.
func (r *Repo) locate(h handle) (blob, *pack) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if ref, its := r.best(h); its != gone {
		return *r.blobs.at(ref), r.packOf(ref)
	}
	return blob{handle: h}, nil
}

// load tries all copies of a blob, and looks for more as long as new packs appear.
func (r *Repo) load(ctx context.Context, h handle) ([]byte, error) {
	const maxRounds = 5
	fault, tried := r.missing(h), map[Ref]bool{}
	for round, seen := 0, -1; round < maxRounds; round++ {
		for b, p := r.untried(h, tried); p != nil; b, p = r.untried(h, tried) {
			sealed := make([]byte, b.length)
			if fault = r.readAt(ctx, p, sealed, int64(b.offset)); fault != nil && !unreadable(fault) {
				return nil, fault
			}
			if data, ok := r.open(nil, &b, sealed); ok {
				return data, nil
			}
			fault = cmp.Or(fault, Damaged(p.name(), "has the wrong checksum"))
			r.distrust(p)
		}
		changes, err := r.refresh(ctx)
		if err != nil || changes == seen {
			return nil, cmp.Or(err, fault)
		}
		seen = changes
	}
	return nil, fault
}

func (r *Repo) untried(h handle, tried map[Ref]bool) (blob, *pack) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for ref := range r.blobs.copies(h) {
		if p := r.packOf(ref); !tried[ref] && !p.gone && !p.own {
			tried[ref] = true
			return *r.blobs.at(ref), p
		}
	}
	return blob{}, nil
}

func (r *Repo) missing(h handle) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if ref := r.blobs.first(h); ref != 0 {
		return Damaged(r.packOf(ref).name(), "is missing")
	}
	return Damaged("the pack with blob "+h.id.String(), "is missing")
}

// item is a node, or else a piece of the file before it.
type item struct {
	path string
	node *Node
	blob
	in   *pack
	data []byte
}

// batch is items whose blobs are fetched together.
type batch struct {
	items []*item
	bytes int
	plain []byte
	ready chan struct{}
}

// Read visits a node, under the path ".", and all below it. After each file it writes its content to w.
func (r *Repo) Read(ctx context.Context, top *Node, visit func(path string, n *Node) error, w io.Writer) error {
	g, ctx := errgroup.WithContext(ctx)
	ahead := &prefetcher{r: r, g: g, next: &batch{}, queue: make(chan *batch, max(requests, Workers()))}
	g.Go(func() error {
		defer close(ahead.queue)
		if err := ahead.walk(ctx, ".", top, 0); err != nil {
			return err
		}
		return ahead.flush(ctx)
	})
	g.Go(func() (err error) {
		for b := range ahead.queue {
			select {
			case <-b.ready:
			case <-ctx.Done():
				return ctx.Err()
			}
			for _, it := range b.items {
				if it.node != nil {
					err = visit(it.path, it.node)
				} else {
					_, err = w.Write(it.data)
				}
				if err != nil {
					return err
				}
			}
			batchBuffers.put(b.plain)
		}
		return nil
	})
	return g.Wait()
}

// prefetcher runs ahead of a reader.
type prefetcher struct {
	r     *Repo
	g     *errgroup.Group
	next  *batch
	queue chan *batch
}

func (f *prefetcher) walk(ctx context.Context, at string, n *Node, depth int) error {
	err := f.add(ctx, &item{path: at, node: n}, 0)
	for i := 0; i < len(n.Content) && n.Type == File && err == nil; i++ {
		it, size := &item{}, batchBytes/2
		if it.blob, it.in = f.r.locate(handle{id: n.Content[i]}); it.in != nil {
			size = it.size() + slack
		}
		err = f.add(ctx, it, size)
	}
	switch {
	case err != nil || n.Type != Dir:
		return err
	case depth > maxDepth:
		return badTree(n.Subtree)
	}
	return f.r.Nodes(ctx, n.Subtree, func(n *Node) error { return f.walk(ctx, path.Join(at, n.Name), n, depth+1) })
}

func (f *prefetcher) add(ctx context.Context, it *item, size int) (err error) {
	if f.next.bytes+size > batchBytes || len(f.next.items) == batchItems {
		err = f.flush(ctx)
	}
	f.next.items, f.next.bytes = append(f.next.items, it), f.next.bytes+size
	return err
}

func (f *prefetcher) flush(ctx context.Context) error {
	b := f.next
	f.next, b.ready = &batch{}, make(chan struct{})
	select {
	case f.queue <- b:
	case <-ctx.Done():
		return ctx.Err()
	}
	f.g.Go(func() error {
		err := f.r.fetch(ctx, b)
		for _, it := range b.items {
			if err == nil && it.node == nil && it.data == nil {
				it.data, err = f.r.load(ctx, it.handle)
			}
		}
		if err == nil {
			close(b.ready)
		}
		return err
	})
	return nil
}

// fetch reads neighbours in a pack with one request. It leaves the items without data that are not where they should be.
func (r *Repo) fetch(ctx context.Context, b *batch) error {
	wanted := slices.DeleteFunc(slices.Clone(b.items), func(it *item) bool { return it.in == nil })
	slices.SortFunc(wanted, func(a, b *item) int { return cmp.Or(cmp.Compare(a.pack, b.pack), cmp.Compare(a.offset, b.offset)) })
	b.plain = batchBuffers.get(max(b.bytes, batchBytes))
	var runs [][]*item
	used := 0
	for i, it := range wanted {
		it.data = b.plain[used : used : used+it.size()+slack]
		if used += cap(it.data); i == 0 || wanted[i-1].in != it.in || it.offset > wanted[i-1].offset+wanted[i-1].length+maxGap || it.offset-runs[len(runs)-1][0].offset > batchBytes/2 {
			runs = append(runs, nil)
		}
		runs[len(runs)-1] = append(runs[len(runs)-1], it)
	}
	return each(ctx, 2, runs, func(ctx context.Context, run []*item) error {
		from, last := run[0].offset, run[len(run)-1]
		n := int(last.offset + last.length - from)
		sealed := packBuffers.get(max(n, batchBytes/2+maxPiece))[:n]
		defer packBuffers.put(sealed)
		if err := r.readAt(ctx, last.in, sealed, int64(from)); err != nil && !unreadable(err) {
			return err
		}
		for _, it := range run {
			var ok bool
			if it.data, ok = r.open(it.data, &it.blob, sealed[it.offset-from:][:it.length]); !ok {
				it.data = nil
			}
		}
		return nil
	})
}
