package restic

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"hash/maphash"
	"io"
	"sync"

	"github.com/restic/chunker"
)

// Piece is a stretch of a file.
type Piece struct {
	// Blob has its content, or is 0 if that is yet to be saved.
	Blob Ref
	Size uint32
	// Sum is a keyed hash that is much faster than the id, or 0 if this Repo has not seen the content.
	Sum uint64
}

// Pieces have 96 KiB on average, a sixteenth of restic's, so that scattered changes cost little.
// They grow fourfold at each of two offsets, which bounds the memory for the index.
const (
	minPiece  = 64 << 10
	maxPiece  = 256 << 10
	pieceBits = 15

	mediumFrom = 4 << 30
	largeFrom  = 32 << 30
	blobWeight = 16 << 10 // the offset that each blob in the repository counts as
)

// Pieces returns the pieces of a stored file, as far as their sizes are known.
func (r *Repo) Pieces(content []ID) []Piece {
	pieces := make([]Piece, 0, len(content))
	for _, id := range content {
		ref, its := r.best(handle{id: id})
		if ref == 0 {
			break
		}
		p := Piece{Size: uint32(r.blobs.at(ref).size())}
		if its == sound {
			p.Blob = ref
		}
		pieces = append(pieces, p)
	}
	return pieces
}

// Content is the reverse of Pieces, and returns the size of the file too.
func (w *Writer) Content(pieces []Piece) (content []ID, size int64) {
	content = make([]ID, len(pieces))
	for i, p := range pieces {
		content[i], size = w.id(p.Blob), size+int64(p.Size)
	}
	return content, size
}

func (w *Writer) id(ref Ref) ID {
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	return w.r.blobs.at(ref).id
}

// Compare reads a file, and takes their blobs from the pieces that differ. It does not touch the store.
func (w *Writer) Compare(ctx context.Context, f io.ReaderAt, pieces []Piece) error {
	const stride = 32 // pieces for one goroutine
	var starts [][2]int64
	var offset int64
	for i, p := range pieces {
		if i%stride == 0 {
			starts = append(starts, [2]int64{int64(i), offset})
		}
		offset += int64(p.Size)
	}
	return each(ctx, Workers(), starts, func(_ context.Context, start [2]int64) (err error) {
		w.computing <- struct{}{}
		defer func() { <-w.computing }()
		rest, offset := pieces[start[0]:], start[1]
		for i := 0; i < min(stride, len(rest)) && err == nil; i++ {
			if rest[i].Blob != 0 {
				err = w.compare(f, offset, &rest[i])
			}
			offset += int64(rest[i].Size)
		}
		return err
	})
}

func (w *Writer) compare(f io.ReaderAt, offset int64, p *Piece) error {
	data := blobBuffers.get(max(int(p.Size), maxPiece))[:p.Size]
	defer blobBuffers.put(data)
	n, err := f.ReadAt(data, offset)
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if sum := maphash.Bytes(w.r.blobs.seed, data[:n]); sum == p.Sum || p.Sum == 0 && hash(data[:n]) == w.id(p.Blob) {
		p.Sum = sum
	} else {
		p.Blob = 0
	}
	return nil
}

// SaveStream saves what a function writes. The content decides where it is cut, so that an
// insertion changes few pieces.
func (w *Writer) SaveStream(write func(io.Writer) error) ([]Piece, error) {
	s := &splitter{w: w}
	return s.finish(write(s))
}

// SaveSection is SaveStream for the content of a file from an offset on. Its pieces also grow with
// the repository, which costs nothing where Compare finds the old ones.
func (w *Writer) SaveSection(from io.Reader, offset int64) ([]Piece, error) {
	w.r.mu.Lock()
	s := &splitter{w: w, offset: offset, least: int64(w.r.blobs.last) * blobWeight}
	w.r.mu.Unlock()
	return s.finish(s.read(from))
}

// splitter cuts a stream, and saves its pieces in batches, several at a time.
type splitter struct {
	w             *Writer
	offset, least int64
	buf           []byte
	batches       [][]Piece
	saving        sync.WaitGroup
}

// scale returns how often the sizes of the next pieces are doubled.
func (s *splitter) scale() int {
	switch at := max(s.offset, s.least); {
	case at >= largeFrom:
		return 4
	case at >= mediumFrom:
		return 2
	}
	return 0
}

// Write implements io.Writer.
func (s *splitter) Write(p []byte) (int, error) { return len(p), s.read(bytes.NewReader(p)) }

func (s *splitter) read(from io.Reader) error {
	for s.w.ctx.Err() == nil {
		if len(s.buf) == cap(s.buf) {
			full := s.buf
			pieces, rest := s.cut()
			if s.buf = append(batchBuffers.get(1<<20+maxPiece<<s.scale()), rest...); len(pieces) > 0 {
				s.batches = append(s.batches, pieces)
				s.w.computing <- struct{}{}
				s.saving.Go(func() { s.save(full, pieces); <-s.w.computing })
			}
		}
		n, err := from.Read(s.buf[len(s.buf):cap(s.buf)])
		if s.buf = s.buf[:len(s.buf)+n]; errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
	}
	return context.Cause(s.w.ctx)
}

func (s *splitter) cut() (pieces []Piece, rest []byte) {
	for rest = s.buf; len(rest) > minPiece; {
		n := s.next(rest)
		if n < 0 {
			break
		}
		pieces, rest, s.offset = append(pieces, Piece{Size: uint32(n)}), rest[n:], s.offset+int64(n)
	}
	return pieces, rest
}

// next returns the size of the piece with which data begins, or -1 if that depends on what follows.
func (s *splitter) next(data []byte) int {
	switch k := s.scale(); {
	case !zeros(data[:min(len(data), holePiece)]):
		return chunker.NewBase(s.w.polynomial(), chunker.WithBaseBoundaries(minPiece<<k, maxPiece<<k), chunker.WithBaseAverageBits(pieceBits+k)).NextSplitPoint(data)
	case len(data) < holePiece:
		return -1
	}
	return holePiece
}

func (s *splitter) save(batch []byte, pieces []Piece) {
	defer batchBuffers.put(batch)
	for i := range pieces {
		p := &pieces[i]
		data := batch[:p.Size]
		p.Blob, _ = s.w.save(handle{id: hash(data)}, data) // finish reports it
		p.Sum, batch = maphash.Bytes(s.w.r.blobs.seed, data), batch[p.Size:]
	}
}

func (s *splitter) finish(err error) (all []Piece, _ error) {
	if err == nil {
		pieces, rest := s.cut()
		if len(rest) > 0 {
			pieces = append(pieces, Piece{Size: uint32(len(rest))})
		}
		s.save(s.buf, pieces)
		s.batches = append(s.batches, pieces)
	}
	s.saving.Wait()
	for _, pieces := range s.batches {
		all = append(all, pieces...)
	}
	return all, cmp.Or(context.Cause(s.w.ctx), err)
}
