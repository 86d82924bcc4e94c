package restic

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"sync"

	"github.com/restic/chunker"

	"github.com/dcos-go/dcos/pkg/dcos"
)

const (
	packSize     = 8 << 20 // bytes from which on a pack is full
	treePackSize = 2 << 20 // readers fetch these whole
	packRoom     = packSize + 1<<20
)

// Writer adds blobs to a repository, unless it has them. It is safe for concurrent use.
type Writer struct {
	r          *Repo
	ctx        context.Context
	fail       context.CancelCauseFunc
	polynomial func() chunker.Pol
	computing  chan struct{}
	uploading  chan struct{}
	uploads    sync.WaitGroup

	mu          sync.Mutex
	data, trees openPack
	packs       []*pack
}

type openPack struct {
	*pack
	content, header []byte
}

// Write stores what a function saves, and returns by how many bytes the packs have grown. If that
// fails, it removes them again, so that a full target gets its room back.
func (r *Repo) Write(ctx context.Context, save func(*Writer) error) (added int64, _ error) {
	w := &Writer{r: r, polynomial: sync.OnceValue(r.key.polynomial), computing: make(chan struct{}, Workers()), uploading: make(chan struct{}, requests)}
	w.ctx, w.fail = context.WithCancelCause(ctx)
	defer w.fail(nil)
	if err := save(w); err != nil {
		w.fail(err)
	}
	w.upload(&w.data)
	w.upload(&w.trees)
	if err := w.Wait(); err != nil {
		var stuck error // Collect finds the rest
		for _, p := range w.packs {
			if p.own, p.gone = false, true; stuck == nil {
				stuck = r.store.Remove(ctx, p.name())
			}
		}
		return 0, err
	}
	err := r.putIndex(ctx, w.packs) // from here on, others may rely on the packs
	for _, p := range w.packs {
		p.own, added = false, added+p.size
	}
	return added, err
}

// Wait returns when no upload is under way. Nothing may be saved meanwhile.
func (w *Writer) Wait() error {
	w.uploads.Wait()
	return context.Cause(w.ctx)
}

func (w *Writer) save(h handle, data []byte) (Ref, error) {
	if len(data) > maxBlob-overhead {
		return 0, fmt.Errorf("%w: a directory has too many entries for a backup: spread them over several", dcos.ErrInvalid)
	}
	w.r.mu.Lock()
	ref, its := w.r.best(h)
	if its != sound {
		ref = w.r.blobs.add(blob{handle: h})
	}
	w.r.mu.Unlock()
	if its != sound {
		expanded := 0
		packed := encoder().EncodeAll(data, blobBuffers.get(0))
		if len(packed) < len(data) {
			data, expanded = packed, len(data)
		}
		sealed := w.r.key.Encrypt(blobBuffers.get(0), data)
		w.pack(ref, h.tree, sealed, expanded)
		blobBuffers.put(packed)
		blobBuffers.put(sealed)
	}
	return ref, context.Cause(w.ctx)
}

func (w *Writer) pack(ref Ref, tree bool, sealed []byte, expanded int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	o, full := &w.data, packSize
	if tree {
		o, full = &w.trees, treePackSize
	}
	if len(o.content)+len(sealed) > full || len(o.header) >= indexBlobs*entrySize {
		large := len(o.content) > packSize/2
		if w.upload(o); large { // so the next is likely to be
			o.content = packBuffers.get(packRoom)
		}
	}
	o.content = append(o.content, sealed...)
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	if o.pack == nil {
		o.pack = w.r.newPack()
		o.own, w.packs = true, append(w.packs, o.pack)
	}
	b := w.r.blobs.at(ref)
	b.pack, b.offset, b.length, b.expanded = o.number, uint32(len(o.content)-len(sealed)), uint32(len(sealed)), uint32(expanded)
	o.header, o.blobs = b.appendEntry(o.header), append(o.blobs, ref)
}

func (w *Writer) upload(from *openPack) {
	o := *from
	if *from = (openPack{}); o.pack == nil {
		return
	}
	w.uploading <- struct{}{}
	w.uploads.Go(func() {
		defer func() { <-w.uploading }()
		data := binary.LittleEndian.AppendUint32(w.r.key.Encrypt(o.content, o.header), uint32(len(o.header)+overhead))
		id := sha256.Sum256(data)
		w.r.mu.Lock()
		o.id, o.size, w.r.byID[id] = id, int64(len(data)), o.pack
		w.r.mu.Unlock()
		if err := w.r.store.Put(w.ctx, o.name(), data); err != nil {
			w.fail(err)
		} else if cap(data) >= packRoom {
			packBuffers.put(data)
		}
	})
}
