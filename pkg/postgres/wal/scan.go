package wal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"slices"
)

// SegmentSize is the size of the log's files. The supervisor creates databases with no other.
const SegmentSize = 16 << 20

// The framing of the log, unchanged since PostgreSQL 9.5.
const (
	pageSize        = 8192
	pageHeader      = 24
	firstPageHeader = 40
	recordHeader    = 24
	checksumAt      = 20
	switchRecord    = 0x40 // of resource manager 0: the rest of the segment is unused
)

// SegmentName returns the name of the file that holds an offset on a timeline.
func SegmentName(timeline uint32, at LSN) string {
	return fmt.Sprintf("%08X%08X%08X", timeline, uint64(at>>32), uint64(at&0xffffffff/SegmentSize))
}

// SegmentOf returns where the file of a name begins.
func SegmentOf(name string) (Position, bool) {
	var timeline, high, low uint32
	_, err := fmt.Sscanf(name, "%08X%08X%08X", &timeline, &high, &low)
	p := Position{timeline, LSN(high)<<32 | LSN(low)*SegmentSize}
	return p, err == nil && SegmentName(p.Timeline, p.LSN) == name
}

// End returns the end of the last whole record that follows the one at from without a gap:
// how far a recovery would get. It is 0 if there is no record at from. read returns the
// content of a segment, which must last until its next call, or fs.ErrNotExist.
func End(l Lineage, from LSN, read func(name string) ([]byte, error)) (LSN, error) {
	s := scanner{lineage: l, read: read, at: from}
	table := crc32.MakeTable(crc32.Castagnoli)
	var end, previous LSN
	header := make([]byte, 0, recordHeader)
	for s.enterPage() {
		begin, sum := s.at, uint32(0)
		header = header[:0]
		if !s.take(recordHeader, func(b []byte) { header = append(header, b...) }) {
			break
		}
		size := LSN(binary.NativeEndian.Uint32(header))
		if size < recordHeader || previous != 0 && LSN(binary.NativeEndian.Uint64(header[8:])) != previous ||
			!s.take(size-recordHeader, func(b []byte) { sum = crc32.Update(sum, table, b) }) ||
			crc32.Update(sum, table, header[:checksumAt]) != binary.NativeEndian.Uint32(header[checksumAt:]) {
			break
		}
		align := LSN(8)
		if header[17] == 0 && header[16]&0xf0 == switchRecord {
			align = SegmentSize
		}
		s.at = (s.at + align - 1) / align * align
		end, previous = s.at, begin
	}
	return end, s.err
}

type scanner struct {
	lineage Lineage
	read    func(name string) ([]byte, error)
	at      LSN
	segment []byte
	number  LSN // of segment
	err     error
}

// take passes on the next n bytes, without the headers of pages, and reports whether all exist.
func (s *scanner) take(n LSN, use func([]byte)) bool {
	for n > 0 {
		if !s.enterPage() {
			return false
		}
		part := min(n, pageSize-s.at%pageSize)
		use(s.segment[s.at%SegmentSize:][:part])
		s.at, n = s.at+part, n-part
	}
	return true
}

// enterPage steps over a page's header, and reports whether the page belongs where it is.
// Those of recycled files do not.
func (s *scanner) enterPage() bool {
	if (s.segment == nil || s.number != s.at/SegmentSize) && !s.load() {
		return false
	}
	page := s.at - s.at%pageSize
	switch {
	case s.at%SegmentSize == 0:
		s.at += firstPageHeader
	case s.at == page:
		s.at += pageHeader
	}
	return LSN(binary.NativeEndian.Uint64(s.segment[page%SegmentSize+8:])) == page
}

// load reads the present segment from the newest timeline that has it, as PostgreSQL does.
func (s *scanner) load() bool {
	s.number = s.at / SegmentSize
	for _, begin := range slices.Backward(s.lineage) {
		if begin.LSN/SegmentSize > s.number {
			continue
		}
		b, err := s.read(SegmentName(begin.Timeline, s.at))
		if !errors.Is(err, fs.ErrNotExist) {
			s.segment, s.err = b, err
			return err == nil && len(b) == SegmentSize
		}
		if begin.LSN <= s.number*SegmentSize { // older timelines have ended before
			break
		}
	}
	return false
}
