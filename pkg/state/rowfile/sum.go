// Package rowfile hashes the rows of a replicated state, and writes and reads them
// in snapshot files.
//
// Equal sets of rows have equal sums, whatever the order in which they were
// written. Damage to a file is reported with its position, before more memory
// is used than the file has bytes. The package does not know what rows contain.
package rowfile

import (
	"crypto/sha256"
	"encoding/binary"

	"github.com/cespare/xxhash/v2"
)

// Function is a hash function of rows. Sums of different functions cannot be
// compared.
type Function uint8

const (
	// SHA256 takes the first 16 bytes of SHA-256.
	SHA256 Function = iota
	// XXH64 takes XXH64 with two seeds, 0 and secondSeed. It finds rows that differ
	// by a mistake, not those that somebody has made to have the same hash.
	XXH64
)

const secondSeed = 0x9e3779b97f4a7c15

// Sum is a multiset hash: the sum of the hashes of all rows, in two independent
// words. Changing a row therefore costs only the hash of that row.
type Sum struct {
	_      struct{} `cbor:",toarray"`
	Lo, Hi uint64
}

// Add adds the hash of a row.
func (s *Sum) Add(row Sum) { s.Lo += row.Lo; s.Hi += row.Hi }

// Sub removes the hash of a row.
func (s *Sum) Sub(row Sum) { s.Lo -= row.Lo; s.Hi -= row.Hi }

// maxNewest is the number of hashes that a Hasher remembers.
const maxNewest = 4096

// Hasher hashes rows. It remembers the hashes of the newest rows, because most
// of them are replaced soon.
type Hasher struct {
	// Append appends to b what identifies a row.
	Append   func(b []byte, row any) []byte
	function Function
	buf      []byte
	second   xxhash.Digest
	newest   map[any]Sum // by pointer
}

// Use selects the hash function from now on. It is SHA256 at first.
func (h *Hasher) Use(f Function) {
	if h.function != f {
		h.function, h.newest = f, nil
	}
}

// Of returns the hash of a row of a table.
func (h *Hasher) Of(table uint8, row any) Sum {
	h.buf = h.Append(append(h.buf[:0], table), row)
	if h.function == SHA256 {
		sum := sha256.Sum256(h.buf)
		return Sum{Lo: binary.LittleEndian.Uint64(sum[:8]), Hi: binary.LittleEndian.Uint64(sum[8:16])}
	}
	h.second.ResetWithSeed(secondSeed)
	_, _ = h.second.Write(h.buf) // never fails
	return Sum{Lo: xxhash.Sum64(h.buf), Hi: h.second.Sum64()}
}

// Added returns the hash of a new row, which must be a pointer and must not
// change afterwards.
func (h *Hasher) Added(table uint8, row any) Sum {
	if h.newest == nil {
		h.newest = map[any]Sum{}
	} else if len(h.newest) == maxNewest {
		clear(h.newest)
	}
	sum := h.Of(table, row)
	h.newest[row] = sum
	return sum
}

// Removed returns the hash of a row that is being replaced or deleted.
func (h *Hasher) Removed(table uint8, row any) Sum {
	if sum, ok := h.newest[row]; ok {
		delete(h.newest, row)
		return sum
	}
	return h.Of(table, row)
}
