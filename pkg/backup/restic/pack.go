package restic

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"sync"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// pack is a file of sealed blobs, followed by a sealed header that lists them, and by its length.
type pack struct {
	id     ID
	number uint32
	size   int64
	blobs  []Ref // by their offsets; nil while they are unknown

	own, indexed, condemned, damaged, headless, gone bool
}

// state says how far a pack can be relied on. New backups use only sound ones.
type state int

const (
	sound state = iota
	condemned
	unindexed // its writer may still take it back
	damaged
	gone
)

func (p *pack) state() state {
	switch {
	case p.gone:
		return gone
	case p.damaged:
		return damaged
	case !p.indexed && !p.own:
		return unindexed
	case p.condemned:
		return condemned
	}
	return sound
}

func (p *pack) name() string { return dataFolder + "/" + p.id.String()[:2] + "/" + p.id.String() }

const (
	treeBit       = 1 // in the first byte of an entry of a header
	compressedBit = 2
	entrySize     = 1 + 4 + sha256.Size // and 4 more if the blob is compressed
	maxHeader     = 16<<20 + overhead
)

func (b *blob) appendEntry(header []byte) []byte {
	at := len(header)
	if header = binary.LittleEndian.AppendUint32(append(header, 0), b.length); b.tree {
		header[at] |= treeBit
	}
	if b.expanded > 0 {
		header[at] |= compressedBit
		header = binary.LittleEndian.AppendUint32(header, b.expanded)
	}
	return append(header, b.id[:]...)
}

// parseHeader returns nil for a bad header.
func parseHeader(header []byte) (blobs []blob) {
	for offset := uint32(0); len(header) > 0; {
		kind := header[0]
		n := entrySize + 2*int(kind&compressedBit)
		if kind > treeBit|compressedBit || len(header) < n {
			return nil
		}
		b := blob{handle: handle{ID(header[n-sha256.Size:]), kind&treeBit != 0}, offset: offset, length: binary.LittleEndian.Uint32(header[1:])}
		if n > entrySize {
			b.expanded = binary.LittleEndian.Uint32(header[5:])
		}
		blobs, header, offset = append(blobs, b), header[n:], offset+b.length
	}
	return blobs
}

// fill enters the blobs of a pack, if they follow each other.
func (r *Repo) fill(p *pack, blobs []blob) bool {
	var end, header int64
	for _, b := range blobs {
		if !b.valid() || int64(b.offset) != end {
			return false
		}
		end, header = end+int64(b.length), header+entrySize+4*int64(min(b.expanded, 1))
	}
	if len(blobs) == 0 {
		return false
	}
	p.size, p.blobs = end+header+overhead+4, make([]Ref, len(blobs))
	for i, b := range blobs {
		b.pack = p.number
		p.blobs[i] = r.blobs.add(b)
	}
	return true
}

// readAt clears what it cannot read: a reused buffer may hold just the bytes that the file has lost.
func (r *Repo) readAt(ctx context.Context, p *pack, into []byte, offset int64) error {
	n, err := r.store.ReadAt(ctx, p.name(), into, max(offset, 0))
	clear(into[n:])
	switch {
	case errors.Is(err, dcos.ErrNotFound):
		return Damaged(p.name(), "is missing")
	case err == nil && (n < len(into) || offset < 0):
		return Damaged(p.name(), "is too short")
	default:
		return err
	}
}

func (r *Repo) readHeader(ctx context.Context, p *pack) ([]blob, error) {
	var length [4]byte
	if err := r.readAt(ctx, p, length[:], p.size-4); err != nil {
		return nil, err
	}
	sealed := make([]byte, min(binary.LittleEndian.Uint32(length[:]), maxHeader))
	if err := r.readAt(ctx, p, sealed, p.size-4-int64(len(sealed))); err != nil {
		return nil, err
	}
	header, _ := r.key.Open(nil, sealed) // or else it has no blobs
	return parseHeader(header), nil
}

// open returns the plain content of a blob, in dst if that has room, and whether it is right.
func (r *Repo) open(dst []byte, b *blob, sealed []byte) (_ []byte, ok bool) {
	var err error
	if b.expanded == 0 {
		dst, err = r.key.Open(dst[:0], sealed)
	} else {
		packed := blobBuffers.get(len(sealed))
		defer blobBuffers.put(packed)
		if packed, err = r.key.Open(packed, sealed); err == nil {
			dst, err = decoder().DecodeAll(packed, dst[:0])
		}
	}
	return dst, err == nil && len(dst) == b.size() && hash(dst) == b.id
}

// verify reads all of a pack, as a restore would.
func (r *Repo) verify(ctx context.Context, p *pack) error {
	data := packBuffers.get(int(p.size) | (1<<20 - 1))[:p.size] // rounded up, so that it fits others
	defer packBuffers.put(data)
	if err := r.readAt(ctx, p, data, 0); err != nil {
		return err
	}
	var plain, want []byte
	for _, ref := range p.blobs {
		var ok bool
		b := r.blobs.at(ref)
		if plain, ok = r.open(plain, b, data[:b.length]); !ok {
			return Damaged(p.name(), "has the wrong checksum")
		}
		data, want = data[b.length:], b.appendEntry(want)
	}
	n := len(data) - 4
	if header, _ := r.key.Open(nil, data[:n]); !bytes.Equal(header, want) || int(binary.LittleEndian.Uint32(data[n:])) != n {
		return Damaged(p.name(), "has a wrong header")
	}
	return nil
}

// holePiece is the size of the piece of zeros by which restic knows a sparse file.
const holePiece = 512 << 10

var holeID = sync.OnceValue(func() ID { return sha256.Sum256(make([]byte, holePiece)) })

func zeros(data []byte) bool { return data[0] == 0 && bytes.Equal(data[1:], data[:len(data)-1]) }

func hash(data []byte) ID {
	if len(data) == holePiece && zeros(data) {
		return holeID()
	}
	return sha256.Sum256(data)
}
