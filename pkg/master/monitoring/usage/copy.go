package usage

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"time"
)

// Header begins every copy of a Store, in files and between masters. After it come records,
// each with its length and a checksum, and an empty record at the end. Those of Traffic
// follow in a second part with an end of its own: earlier releases stop at the first end.
const Header = "dcos use 1\n"

const (
	maxRecord = 1 << 16
	maxID     = 2048
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Record is the history of one thing, or the newest part of it.
type Record struct {
	key    Key
	blocks [spans][]block
}

// AppendRecord appends what the store knows about a thing since a time. It appends nothing
// if that is nothing.
func (s *Store) AppendRecord(b []byte, k Key, since time.Time) []byte {
	t := s.tracks[k]
	if t == nil || len(k.ID) > maxID {
		return b
	}
	body, found := make([]byte, 0, 1024), false
	body = append(body, byte(k.Of))
	body = binary.AppendUvarint(body, uint64(len(k.ID)))
	body = append(body, k.ID...)
	for span := range t {
		blocks := t[span].since(since.Unix() / shapes[span].step)
		found = found || len(blocks) > 0
		body = binary.AppendUvarint(body, uint64(len(blocks)))
		body = append(body, blocks...)
	}
	if !found {
		return b
	}
	return AppendFrame(b, body)
}

// AppendBefore appends what precedes the record of keys[i] in a copy. The keys are in the
// order of Keys.
func AppendBefore(b []byte, keys []Key, i int) []byte {
	if keys[i].Of == Traffic && (i == 0 || keys[i-1].Of != Traffic) {
		return AppendEnd(b)
	}
	return b
}

// AppendEnd appends the end of a copy.
func AppendEnd(b []byte) []byte { return AppendFrame(b, nil) }

// AppendFrame appends a body with its length and checksum.
func AppendFrame(b, body []byte) []byte {
	b = binary.LittleEndian.AppendUint32(b, uint32(len(body)))
	b = binary.LittleEndian.AppendUint32(b, crc32.Checksum(body, castagnoli))
	return append(b, body...)
}

// since returns the blocks with points from a slot on, packed.
func (l *lane) since(slot int64) []byte {
	var out []byte
	for b, rest := (block{}), l.past; len(rest) > 0; {
		if b, rest, _ = nextBlock(rest); b.end() > slot { // no error: packed by this process
			out = append(out, b.packed...)
		}
	}
	first := min(max(0, slot-int64(l.first)), int64(len(l.open)))
	if open := l.open[first:]; len(open) > 0 {
		out = appendBlock(out, l.first+uint32(first), open)
	}
	return out
}

// Reader reads a copy. It never trusts the bytes.
type Reader struct {
	r     *bufio.Reader
	begun bool
	ended bool // the first part
	count int
}

// NewReader returns a Reader of a copy that begins with Header.
func NewReader(r io.Reader) *Reader { return &Reader{r: bufio.NewReaderSize(r, 32<<10)} }

// Next returns the next record, or io.EOF after the last one. Other errors are those of the
// underlying reader, or dcos.ErrInvalid for a copy that is damaged or cut off; the records
// before are good.
func (r *Reader) Next() (Record, error) {
	if !r.begun {
		if err := ReadHeader(r.r, Header); err != nil {
			return Record{}, err
		}
		r.begun = true
	}
	if r.count++; r.count > 2*MaxKeys {
		return Record{}, errDamaged("it is larger than any real one")
	}
	body, err := ReadFrame(r.r)
	if err != nil {
		return Record{}, err
	}
	if len(body) == 0 {
		return r.nextPart()
	}
	return parse(body)
}

// ReadHeader reads the text with which a copy must begin. Its errors are those of Next.
func ReadHeader(r io.Reader, header string) error {
	head := make([]byte, len(header))
	if _, err := io.ReadFull(r, head); err != nil || string(head) != header {
		return cutOff(err, "it does not begin as expected")
	}
	return nil
}

// ReadFrame returns the body that AppendFrame has written. Its errors are those of Next.
func ReadFrame(r io.Reader) ([]byte, error) {
	var frame [8]byte
	if _, err := io.ReadFull(r, frame[:]); err != nil {
		return nil, cutOff(err, "")
	}
	size := binary.LittleEndian.Uint32(frame[:])
	if size > maxRecord {
		return nil, errDamaged("it is larger than any real one")
	}
	body := make([]byte, size)
	if _, err := io.ReadFull(r, body); err != nil {
		return nil, cutOff(err, "")
	}
	if crc32.Checksum(body, castagnoli) != binary.LittleEndian.Uint32(frame[4:]) {
		return nil, errDamaged("a checksum is wrong")
	}
	return body, nil
}

// nextPart is Next after the end of a part.
func (r *Reader) nextPart() (Record, error) {
	if r.ended {
		return Record{}, io.EOF
	}
	r.ended = true
	if _, err := r.r.Peek(1); errors.Is(err, io.EOF) {
		return Record{}, io.EOF
	} else if err != nil {
		return Record{}, cutOff(err, "")
	}
	return r.Next()
}

func cutOff(err error, why string) error {
	if err == nil {
		return errDamaged(why)
	}
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return errDamaged("it is cut off")
	}
	return fmt.Errorf("read the history of use: %w", err)
}

// parse checks the body of a record, with every block in it.
func parse(b []byte) (Record, error) {
	r := Record{key: Key{Of: Of(b[0])}}
	id, b, ok := chunk(b[1:])
	if r.key.ID = string(id); !ok || len(id) > maxID || r.key.Of < Cluster || r.key.Of > Traffic {
		return Record{}, errDamaged("a record has no valid name")
	}
	var points [maxPoints]Point
	for span := range r.blocks {
		var packed []byte
		if packed, b, ok = chunk(b); !ok {
			return Record{}, errDamaged("a record is cut off")
		}
		for len(packed) > 0 {
			var one block
			var err error
			if one, packed, err = nextBlock(packed); err != nil {
				return Record{}, err
			}
			if one.slot == 0 || one.slot > maxSlot || blockOf(Span(span), one.slot) != blockOf(Span(span), uint32(one.end()-1)) {
				return Record{}, errDamaged("a block has no valid time")
			}
			if err := one.unpack(points[:]); err != nil {
				return Record{}, err
			}
			r.blocks[span] = append(r.blocks[span], one)
		}
	}
	if len(b) > 0 {
		return Record{}, errDamaged("a record has bytes that nobody knows")
	}
	return r, nil
}

// chunk splits bytes with their length before them off b.
func chunk(b []byte) (first, rest []byte, ok bool) {
	size, n := binary.Uvarint(b)
	if n <= 0 || size > uint64(len(b)-n) {
		return nil, nil, false
	}
	return b[n : n+int(size)], b[n+int(size):], true
}

// Merge adds what is unknown here.
func (s *Store) Merge(r Record) {
	t := s.track(r.key)
	for span, blocks := range r.blocks {
		slices.SortFunc(blocks, func(a, b block) int { return cmp.Compare(a.slot, b.slot) })
		for _, b := range blocks {
			points := make([]Point, b.count)
			_ = b.unpack(points) // no error: parse has tried
			t.merge(Span(span), b.slot, points)
		}
	}
}

func (t *track) merge(span Span, slot uint32, points []Point) {
	l := &t[span]
	if slot > l.last {
		t.put(span, slot, points)
		return
	}
	if blockOf(span, slot) == blockOf(span, l.last) {
		l.flush(span) // what is known here must win
		l.last = max(l.last, slot+uint32(len(points))-1)
		l.fold(span, slot, points, false)
		return
	}
	l.fold(span, slot, points, false)
	if span+1 < spans { // the block is complete, and nobody else passes its averages on
		n := each(span + 1)
		t.merge(span+1, slot/n, averages(points, int(slot%n), int(n)))
	}
}

// Last returns the end of the newest record of the cluster, or the zero time.
func (s *Store) Last() time.Time {
	t := s.tracks[Key{Of: Cluster}]
	if t == nil {
		return time.Time{}
	}
	return time.Unix(t.newest(), 0).Add(Hour.Step())
}
