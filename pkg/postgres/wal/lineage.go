// Package wal reads PostgreSQL's write-ahead log: which timelines it consists of, and where
// it ends. It needs no running server, and opens no files itself.
package wal

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// LSN is an offset in the log.
type LSN uint64

// String returns the offset as PostgreSQL writes it.
func (l LSN) String() string { return fmt.Sprintf("%X/%X", uint64(l>>32), uint64(l&0xffffffff)) }

// ParseLSN is the inverse of String.
func ParseLSN(text string) (LSN, error) {
	var high, low uint32
	if _, err := fmt.Sscanf(text, "%X/%X", &high, &low); err != nil {
		return 0, fmt.Errorf("read the log position %q: %w", text, err)
	}
	return LSN(high)<<32 | LSN(low), nil
}

// Position is the end of a record, and the timeline on which it was written.
type Position struct {
	Timeline uint32 `json:"timeline"`
	LSN      LSN    `json:"lsn"`
}

// Compare orders positions by timeline first.
func (p Position) Compare(o Position) int {
	return cmp.Or(cmp.Compare(p.Timeline, o.Timeline), cmp.Compare(p.LSN, o.LSN))
}

// Lineage lists the timelines of a log, oldest first, each with the offset at which it begins.
type Lineage []Position

// Tip returns the newest timeline, or 0 if there is none.
func (l Lineage) Tip() uint32 {
	if len(l) == 0 {
		return 0
	}
	return l[len(l)-1].Timeline
}

// UpTo returns the lineage of one of the timelines, or nil if it is not among them.
func (l Lineage) UpTo(timeline uint32) Lineage {
	if i := slices.IndexFunc(l, func(p Position) bool { return p.Timeline == timeline }); i >= 0 {
		return slices.Clip(l[:i+1])
	}
	return nil
}

// At returns the position of the record that ends at an offset.
func (l Lineage) At(end LSN) Position {
	for _, begin := range slices.Backward(l) {
		if begin.LSN < end {
			return Position{begin.Timeline, end}
		}
	}
	return Position{}
}

// Clamp returns the greatest position of the lineage that is not above p. A log that ends at
// p is a prefix of the lineage's if that is p itself.
func (l Lineage) Clamp(p Position) Position {
	for i, begin := range slices.Backward(l) {
		switch {
		case begin.Timeline > p.Timeline:
		case i == len(l)-1, begin.Timeline == p.Timeline && p.LSN <= l[i+1].LSN:
			return Position{begin.Timeline, p.LSN}
		default:
			return l.At(l[i+1].LSN)
		}
	}
	return Position{}
}

// HistoryName returns the name of a timeline's history file.
func HistoryName(timeline uint32) string { return fmt.Sprintf("%08X.history", timeline) }

// HistoryOf is the inverse of HistoryName.
func HistoryOf(name string) (timeline uint32, ok bool) {
	n, err := strconv.ParseUint(strings.TrimSuffix(name, ".history"), 16, 32)
	return uint32(n), err == nil && HistoryName(uint32(n)) == name
}

// History returns the history file of the tip. That of an empty lineage names no parent, and
// only keeps PostgreSQL from using its number.
func (l Lineage) History() string {
	var b strings.Builder
	b.WriteString("# parent, its end\n")
	for i := 1; i < len(l); i++ {
		fmt.Fprintf(&b, "%d\t%s\tfailover\n", l[i-1].Timeline, l[i].LSN)
	}
	return b.String()
}

// ParseHistory reads the history file of a timeline.
func ParseHistory(timeline uint32, text string) (Lineage, error) {
	var l Lineage
	var begin LSN
	for line := range strings.Lines(text) {
		words := strings.Fields(line)
		if len(words) == 0 || words[0][0] == '#' {
			continue
		}
		parent, err := strconv.ParseUint(words[0], 10, 32)
		if err != nil || len(words) < 2 || uint32(parent) <= l.Tip() || uint32(parent) >= timeline {
			return nil, fmt.Errorf("read %s: damaged line %q", HistoryName(timeline), line)
		}
		l = append(l, Position{uint32(parent), begin})
		if begin, err = ParseLSN(words[1]); err != nil {
			return nil, fmt.Errorf("read %s: %w", HistoryName(timeline), err)
		}
	}
	return append(l, Position{timeline, begin}), nil
}
