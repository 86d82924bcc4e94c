package usage

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/bits"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// A block is a run of points in few bytes:
//
//	slot of the first point (4), number of points (1), length of the rest (2),
//	for each series: its head (1) and, unless all its values are unknown,
//	the least value (4), the step between codes (4, if there are several),
//	and one code of some bits for each point
//
// A value is the least one plus its code times the step. If all values of a series are
// the same, they are exact. Otherwise they are rounded to multiples of the step, which is
// a power of two and at most 1/levels of the largest value. So a block can be unpacked and
// packed again, with more points, without adding up errors: equal steps change nothing,
// and a larger one is a multiple of the earlier.
const (
	headBytes = 7
	maxPoints = 120
	levels    = 64

	headWidth = 0x0f // bits of each code; 0 if all known values are the same
	headKnown = 0x10 // there are known values
	headGaps  = 0x20 // code 0 means unknown, and the others are one higher
)

// appendBlock packs 1 to maxPoints points.
func appendBlock(b []byte, slot uint32, points []Point) []byte {
	at := len(b)
	b = binary.LittleEndian.AppendUint32(b, slot)
	b = append(b, byte(len(points)), 0, 0)
	for s := range Count {
		b = appendSeries(b, points, s)
	}
	binary.LittleEndian.PutUint16(b[at+5:], uint16(len(b)-at-headBytes))
	return b
}

func appendSeries(b []byte, points []Point, s Series) []byte {
	least, most, known := float32(0), float32(0), 0
	for i := range points {
		v := points[i][s]
		if !isKnown(v) {
			continue
		}
		if known == 0 {
			least, most = v, v
		}
		least, most = min(least, v), max(most, v)
		known++
	}
	if known == 0 {
		return append(b, 0)
	}
	head, first := byte(headKnown), uint64(0)
	if known < len(points) {
		head, first = head|headGaps, 1
	}
	step, steps := stepOf(most), uint64(0)
	if least != most {
		steps = uint64(gridOf(most, step) - gridOf(least, step))
	}
	if steps > 0 {
		least = float32(gridOf(least, step) * step)
	}
	width := bits.Len64(steps + first)
	b = append(b, head|byte(width))
	b = binary.LittleEndian.AppendUint32(b, math.Float32bits(least))
	if width == 0 {
		return b
	}
	b = binary.LittleEndian.AppendUint32(b, math.Float32bits(float32(step)))
	var held uint64
	n := 0
	for i := range points {
		code := uint64(0)
		if v := points[i][s]; isKnown(v) {
			code = first
			if steps > 0 {
				code += uint64(gridOf(v, step) - gridOf(least, step))
			}
		}
		held |= code << n
		for n += width; n >= 8; n -= 8 {
			b, held = append(b, byte(held)), held>>8
		}
	}
	if n > 0 {
		b = append(b, byte(held))
	}
	return b
}

// stepOf returns the step for a largest value: the greatest power of two that is at most
// 1/levels of it.
func stepOf(most float32) float64 {
	_, exp := math.Frexp(float64(most) / levels)
	return math.Ldexp(1, max(exp-1, -140))
}

// gridOf returns the multiple of a step that is next to a value.
func gridOf(v float32, step float64) float64 { return math.RoundToEven(float64(v) / step) }

// block is one block as it was packed.
type block struct {
	slot   uint32
	count  int
	packed []byte // with its head
}

func (b block) end() int64 { return int64(b.slot) + int64(b.count) }

// nextBlock splits the first block off b. It checks only its frame; see check.
func nextBlock(b []byte) (first block, rest []byte, err error) {
	if len(b) < headBytes {
		return block{}, nil, errDamaged("a block is cut off")
	}
	size := headBytes + int(binary.LittleEndian.Uint16(b[5:]))
	first = block{slot: binary.LittleEndian.Uint32(b), count: int(b[4]), packed: b}
	if size > len(b) || first.count == 0 || first.count > maxPoints {
		return block{}, nil, errDamaged("a block is cut off")
	}
	first.packed = b[:size:size]
	return first, b[size:], nil
}

// unpack writes the values of a block to points, which has room for its count. Points
// outside [0, count) are not touched. Blocks that this process packed or checked never
// fail.
func (b block) unpack(points []Point) error {
	rest := b.packed[headBytes:]
	for s := range Count {
		if len(rest) == 0 {
			return errDamaged("a series is missing")
		}
		head := rest[0]
		rest = rest[1:]
		if head&headKnown == 0 {
			for i := range b.count {
				points[i][s] = unknown
			}
			continue
		}
		n, err := unpackSeries(rest, head, points[:b.count], s)
		if err != nil {
			return err
		}
		rest = rest[n:]
	}
	if len(rest) != 0 {
		return errDamaged("a block has bytes that nobody knows")
	}
	return nil
}

// unpackSeries returns how many bytes the series takes.
func unpackSeries(b []byte, head byte, points []Point, s Series) (int, error) {
	width := int(head & headWidth)
	size := 4
	if width > 0 {
		size = 8 + (width*len(points)+7)/8
	}
	if width > 8 || len(b) < size {
		return 0, errDamaged("a series is cut off")
	}
	least, step := math.Float32frombits(binary.LittleEndian.Uint32(b)), float32(0)
	if width > 0 {
		step = math.Float32frombits(binary.LittleEndian.Uint32(b[4:]))
	}
	if !isKnown(least) || !isKnown(step) || !isKnown(least+step*256) {
		return 0, errDamaged("a value is not a number")
	}
	first := uint32(0)
	if head&headGaps != 0 {
		first = 1
	}
	for i := range points {
		code := uint32(0)
		if width > 0 {
			bit := i * width
			code = uint32(b[8+bit/8]) >> (bit % 8)
			if bit%8+width > 8 {
				code |= uint32(b[8+bit/8+1]) << (8 - bit%8)
			}
			code &= 1<<width - 1
		}
		if code < first {
			points[i][s] = unknown
			continue
		}
		points[i][s] = least + step*float32(code-first)
	}
	return size, nil
}

func errDamaged(why string) error {
	return fmt.Errorf("%w: history of use: %s", dcos.ErrInvalid, why)
}
