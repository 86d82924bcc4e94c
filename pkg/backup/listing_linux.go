package backup

import (
	"encoding/binary"
	"slices"

	"github.com/dcos-go/dcos/pkg/backup/restic"
)

// listing is the entries of a directory, by their names. Between visits they are folded, to a third
// of their size: each number is kept as its difference from that of the entry before.
type listing struct {
	entries []entry
	folded  []byte
	others  []*extras // of the folded entries that have any
	count   int
}

// numbers is all of an entry that has a fixed size.
type numbers [13]int64

func oneIf(b bool) int64 {
	if b {
		return 1
	}
	return 0
}

// fold ends the use of pointers to the entries.
func (l *listing) fold() {
	var last numbers
	out := make([]byte, 0, 64*len(l.entries))
	for _, e := range l.entries {
		now := numbers{
			int64(e.inode), e.size, e.ctime, e.mtime, int64(e.nanos), int64(e.uid), int64(e.gid), int64(e.mode), int64(e.links),
			oneIf(e.trusted), oneIf(e.extras != nil), int64(len(e.name)), int64(len(e.pieces)),
		}
		for i := range now {
			out = binary.AppendVarint(out, now[i]-last[i])
		}
		if out, last = append(out, e.name...), now; e.extras != nil {
			l.others = append(l.others, e.extras)
		}
		for _, p := range e.pieces {
			out = binary.AppendVarint(binary.AppendVarint(binary.AppendVarint(out, int64(p.Blob)), int64(p.Size)), int64(p.Sum))
		}
	}
	l.entries, l.folded, l.count = nil, slices.Clone(out), len(l.entries)
}

// unfold returns the entries, whether they were folded or not.
func (l *listing) unfold() []entry {
	next := func() int64 {
		v, size := binary.Varint(l.folded)
		l.folded = l.folded[size:]
		return v
	}
	var n numbers
	entries := slices.Grow(l.entries, l.count)
	for range l.count {
		for i := range n {
			n[i] += next()
		}
		e := entry{
			stamp:   stamp{uint64(n[0]), n[1], n[2], n[3], uint32(n[4]), uint32(n[5]), uint32(n[6]), uint16(n[7]), uint16(n[8])},
			trusted: n[9] == 1, name: string(l.folded[:n[11]]), pieces: make([]restic.Piece, n[12]),
		}
		if l.folded = l.folded[len(e.name):]; n[10] == 1 {
			e.extras, l.others = l.others[0], l.others[1:]
		}
		for i := range e.pieces {
			e.pieces[i] = restic.Piece{Blob: restic.Ref(next()), Size: uint32(next()), Sum: uint64(next())}
		}
		entries = append(entries, e)
	}
	*l = listing{entries: entries}
	return entries
}
