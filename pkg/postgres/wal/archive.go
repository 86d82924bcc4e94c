package wal

import (
	"bytes"
	"cmp"
	"slices"
	"strings"
)

// Segment returns the name of the one complete file of the lineage that holds an offset.
func (l Lineage) Segment(at LSN) string {
	return SegmentName(l.At(at-at%SegmentSize+SegmentSize).Timeline, at)
}

// Reached returns the lineage without the timelines before whose beginning a recovery stopped.
// PostgreSQL lists them all the same.
func (l Lineage) Reached() Lineage {
	tip := l[len(l)-1]
	return slices.DeleteFunc(slices.Clone(l), func(p Position) bool { return p != tip && p.LSN >= tip.LSN })
}

// BaseSuffix follows the name of a segment in that of a file which says that a base backup begins there.
const BaseSuffix = ".base"

// Archive is the sorted names of the files in an archive.
type Archive []string

// Has reports whether a file is there.
func (a Archive) Has(name string) bool {
	_, ok := slices.BinarySearch(a, name)
	return ok
}

// End returns where the last segment of a lineage ends, or 0.
func (a Archive) End(l Lineage) LSN {
	for _, name := range slices.Backward(a) {
		if p, ok := SegmentOf(name); ok && l.Segment(p.LSN) == name {
			return p.LSN + SegmentSize
		}
	}
	return 0
}

// Gap returns the first segment that is missing between an offset and the end, or "".
func (a Archive) Gap(l Lineage, from LSN) string {
	for end := a.End(l); from < end; from += SegmentSize {
		if name := l.Segment(from); !a.Has(name) {
			return name
		}
	}
	return ""
}

// UpToConversion returns the files that a backup which begins at an offset can use. A change of the
// major version ends its log: after a gap, the segments have another system identifier.
func (a Archive) UpToConversion(l Lineage, from LSN, read func(name string) ([]byte, error)) (Archive, error) {
	gap, ok := SegmentOf(a.Gap(l, from))
	if !ok || gap.LSN <= from {
		return a, nil
	}
	next := slices.IndexFunc(a, func(name string) bool {
		p, ok := SegmentOf(name)
		return ok && p.LSN > gap.LSN && l.Segment(p.LSN) == name
	})
	before, err := read(l.Segment(gap.LSN - SegmentSize))
	after, failed := read(a[next])
	const id, end = 24, 32 // in the header of a segment
	if min(len(before), len(after)) >= end && !bytes.Equal(before[id:end], after[id:end]) {
		a = a[:next]
	}
	return a, cmp.Or(err, failed)
}

// Tip returns the newest timeline with a history file, or 0.
func (a Archive) Tip() uint32 {
	for _, name := range slices.Backward(a) {
		if timeline, ok := HistoryOf(name); ok {
			return timeline
		}
	}
	return 0
}

// Base returns where the newest base backup begins.
func (a Archive) Base() (LSN, bool) {
	for _, name := range slices.Backward(a) {
		if segment, ok := strings.CutSuffix(name, BaseSuffix); ok {
			p, ok := SegmentOf(segment)
			return p.LSN, ok
		}
	}
	return 0, false
}
