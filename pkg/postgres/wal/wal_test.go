package wal

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io/fs"
	"slices"
	"testing"
)

var forked = Lineage{{1, 0}, {2, SegmentSize + 400}, {5, 3 * SegmentSize}}

func TestClampFindsWhatALogSharesWithALineage(t *testing.T) {
	t.Parallel()
	for p, want := range map[Position]Position{
		{}:                     {},
		{1, SegmentSize + 400}: {1, SegmentSize + 400},
		{1, SegmentSize + 408}: {1, SegmentSize + 400},
		{3, 2 * SegmentSize}:   {2, 3 * SegmentSize},
		{5, 9 * SegmentSize}:   {5, 9 * SegmentSize},
	} {
		if got := forked.Clamp(p); got != want {
			t.Errorf("%v: got %v, want %v", p, got, want)
		}
	}
}

func TestAnArchiveNeedsEachSegmentFromTheTimelineThatCompletedIt(t *testing.T) {
	t.Parallel()
	a := Archive{"000000010000000000000001", "000000020000000000000002", "000000020000000000000002.base", "00000005.history", "000000050000000000000003"}
	if gap := a.Gap(forked, SegmentSize); gap != "000000020000000000000001" {
		t.Errorf("the gap is %q", gap)
	}
	if base, _ := a.Base(); base != 2*SegmentSize || a.Gap(forked, base) != "" || a.Tip() != 5 || a.End(forked) != 4*SegmentSize {
		t.Errorf("base %s, tip %d, end %s", base, a.Tip(), a.End(forked))
	}
}

const firstRecord = SegmentSize + firstPageHeader

// records returns two segments with records of some sizes, and where those end.
func records(sizes ...int) (log []byte, ends []LSN) {
	table, previous := crc32.MakeTable(crc32.Castagnoli), 0
	log = make([]byte, 3*SegmentSize)
	for page := 0; page < len(log); page += pageSize {
		binary.NativeEndian.PutUint64(log[page+8:], uint64(page))
	}
	at := firstRecord
	for _, size := range sizes {
		r := make([]byte, size)
		binary.NativeEndian.PutUint32(r, uint32(size))
		binary.NativeEndian.PutUint64(r[8:], uint64(previous))
		binary.NativeEndian.PutUint32(r[checksumAt:], crc32.Update(crc32.Checksum(r[recordHeader:], table), table, r[:checksumAt]))
		for previous = at; len(r) > 0; {
			if at%SegmentSize == 0 {
				at += firstPageHeader
			} else if at%pageSize == 0 {
				at += pageHeader
			}
			n := copy(log[at:at+pageSize-at%pageSize], r)
			at, r = at+n, r[n:]
		}
		at = (at + 7) &^ 7
		ends = append(ends, LSN(at))
	}
	return log, ends
}

func endOf(log []byte) (LSN, error) {
	return End(Lineage{{1, 0}}, firstRecord, func(name string) ([]byte, error) {
		if p, _ := SegmentOf(name); int(p.LSN) < len(log) {
			return log[p.LSN:][:SegmentSize], nil
		}
		return nil, fs.ErrNotExist
	})
}

func TestTheLogEndsBeforeItsFirstBrokenRecord(t *testing.T) {
	t.Parallel()
	log, ends := records(pageSize-firstPageHeader-8, 101, SegmentSize, 64) // the second header is split
	for _, c := range []struct {
		what         string
		damage, want LSN
	}{
		{"whole", 0, ends[3]},
		{"a torn record", ends[3] - 1, ends[2]},
		{"a recycled segment", 2*SegmentSize + 11, ends[1]},
		{"no checkpoint", firstRecord + 30, 0},
	} {
		log[c.damage]++
		if got, err := endOf(log); got != c.want || err != nil {
			t.Errorf("%s: got %s, %v; want %s", c.what, got, err, c.want)
		}
	}
	if _, err := End(forked, firstRecord, func(string) ([]byte, error) { return nil, fs.ErrPermission }); !errors.Is(err, fs.ErrPermission) {
		t.Errorf("an unreadable segment passes for the end: %v", err)
	}
}

func FuzzEnd(f *testing.F) {
	log, _ := records(30, 50)
	f.Add(slices.Clone(log[firstRecord:][:100]))
	f.Add([]byte{255, 255, 255, 255})
	f.Fuzz(func(t *testing.T, b []byte) {
		log := slices.Clone(log)
		copy(log[firstRecord:], b)
		if end, err := endOf(log); err != nil || int(end) > len(log) {
			t.Errorf("got %s, %v", end, err)
		}
	})
}

func FuzzParseHistory(f *testing.F) {
	f.Add(forked.History())
	f.Add("2\t0/0\n1")
	f.Fuzz(func(t *testing.T, text string) {
		if l, err := ParseHistory(5, text); err == nil {
			if again, err := ParseHistory(5, l.History()); err != nil || !slices.Equal(l, again) {
				t.Errorf("%v is read back as %v, %v", l, again, err)
			}
		}
	})
}

func TestAConversionEndsALogAndALossDoesNot(t *testing.T) {
	t.Parallel()
	l, systems := Lineage{{1, 0}, {2, 5*SegmentSize + 8}}, "-a-aa--bb"
	var a Archive
	for n, id := range systems {
		if id != '-' {
			a = append(a, l.Segment(LSN(n)*SegmentSize))
		}
	}
	read := func(name string) ([]byte, error) {
		p, _ := SegmentOf(name)
		return []byte{31: systems[p.LSN/SegmentSize]}, nil
	}
	for from, want := range map[LSN]LSN{1: 9, 3: 5, 5: 9, 7: 9} {
		if own, err := a.UpToConversion(l, from*SegmentSize, read); err != nil || own.End(l) != want*SegmentSize {
			t.Errorf("from segment %d: got %v, %v", from, own, err)
		}
	}
}
