package usage

// track is the history of one thing.
type track [spans]lane

// lane is the history in one span. In the finest one, the newest points are open until
// there are openPoints of them. All others are packed.
type lane struct {
	first uint32 // slot of the first open point
	last  uint32 // slot of the newest point, packed or not; 0 if there is none
	open  []Point
	past  []byte // blocks, each with a start of its own, in no order
}

const (
	// openPoints bounds the open points of a lane: each takes 28 bytes.
	openPoints = 8
	// maxSlot keeps the arithmetic of slots from overflowing. It is far in the future.
	maxSlot = 1<<32 - 1 - 2*maxPoints
)

// blockOf returns the start of the block that a slot belongs to.
func blockOf(span Span, slot uint32) uint32 { return slot - slot%uint32(shapes[span].block) }

// newest returns the time of the newest record in Unix seconds.
func (t *track) newest() int64 {
	for span := range t {
		if last := t[span].last; last > 0 {
			return int64(last) * shapes[span].step
		}
	}
	return 0
}

// put records points of one block. When a later record shows that the block is complete,
// its averages go on to the next span.
func (t *track) put(span Span, slot uint32, points []Point) {
	l := &t[span]
	if l.last > 0 && blockOf(span, l.last) != blockOf(span, slot) {
		t.finish(span)
	}
	if len(l.open) > 0 && (slot < l.first || slot+uint32(len(points)) > l.first+openPoints) {
		l.flush(span)
	}
	l.last = slot + uint32(len(points)) - 1
	if span != Hour || len(points) > openPoints {
		l.fold(span, slot, points, true)
		return
	}
	if len(l.open) == 0 {
		l.first = slot
		if l.open == nil {
			l.open = make([]Point, 0, openPoints)
		}
	}
	l.open = lay(l.open, int(slot-l.first), points, true)
}

// lay puts the known values of points into others, from an index on, and extends them
// where necessary. Where both are known, the new ones win only if replace is set.
func lay(into []Point, at int, points []Point, replace bool) []Point {
	for i := range points {
		for len(into) <= at+i {
			into = append(into, Unknown())
		}
		to := &into[at+i]
		for s, v := range points[i] {
			if isKnown(v) && (replace || !isKnown(to[s])) {
				to[s] = v
			}
		}
	}
	return into
}

// finish packs what is open and passes the averages of the newest block on.
func (t *track) finish(span Span) {
	l := &t[span]
	l.flush(span)
	slot := blockOf(span, l.last)
	points := l.block(slot)
	if span+1 < spans && len(points) > 0 {
		t.put(span+1, slot/each(span+1), averages(points, 0, int(each(span+1))))
	}
}

// each returns how many steps of the finer span a step has.
func each(span Span) uint32 { return uint32(shapes[span].step / shapes[span-1].step) }

// averages returns the mean of every n points. The first mean begins skip points earlier.
func averages(points []Point, skip, n int) []Point {
	out := make([]Point, (skip+len(points)+n-1)/n)
	for i := range out {
		out[i] = average(points[max(0, i*n-skip):min((i+1)*n-skip, len(points))])
	}
	return out
}

// flush packs the open points.
func (l *lane) flush(span Span) {
	if len(l.open) > 0 {
		l.fold(span, l.first, l.open, true)
		l.open = l.open[:0]
	}
}

// fold adds points to their block and packs it again. See lay for replace.
func (l *lane) fold(span Span, slot uint32, points []Point, replace bool) {
	start := blockOf(span, slot)
	all := make([]Point, 0, maxPoints)
	all = lay(append(all, l.block(start)...), int(slot-start), points, replace)
	l.drop(start)
	l.add(span, start, all)
}

// block returns the packed points of the block that begins at a slot, or nil.
func (l *lane) block(slot uint32) []Point {
	for b, rest := (block{}), l.past; len(rest) > 0; {
		if b, rest, _ = nextBlock(rest); b.slot == slot { // no error: packed by this process
			points := make([]Point, b.count)
			_ = b.unpack(points) // as above
			return points
		}
	}
	return nil
}

// drop removes the block that begins at a slot.
func (l *lane) drop(slot uint32) {
	for b, rest := (block{}), l.past; len(rest) > 0; {
		at := len(l.past) - len(rest)
		if b, rest, _ = nextBlock(rest); b.slot == slot {
			l.past = append(l.past[:at], rest...)
			return
		}
	}
}

// add packs a new block. Of too many, it drops the one that is farthest from the newest
// record: the oldest, unless the clock has jumped.
func (l *lane) add(span Span, slot uint32, points []Point) {
	// The newest block is not complete, so the span takes one more.
	most := (shapes[span].keep+shapes[span].block-1)/shapes[span].block + 1
	away := func(slot uint32) uint32 { return max(slot, l.last) - min(slot, l.last) }
	count, far := 0, slot
	for b, rest := (block{}), l.past; len(rest) > 0; count++ {
		if b, rest, _ = nextBlock(rest); away(b.slot) > away(far) {
			far = b.slot
		}
	}
	if count >= most {
		if far == slot {
			return
		}
		l.drop(far)
	}
	packed := appendBlock(make([]byte, 0, 1024), slot, points)
	next := make([]byte, 0, len(l.past)+len(packed)) // no spare room: there are thousands of these
	l.past = append(append(next, l.past...), packed...)
}

// read writes the known values from a slot on to points. What a span does not have yet
// is the average of the finer one.
func (t *track) read(span Span, first int64, points []Point) {
	l := &t[span]
	var held [maxPoints]Point
	for b, rest := (block{}), l.past; len(rest) > 0; {
		b, rest, _ = nextBlock(rest)
		if b.end() > first && int64(b.slot) < first+int64(len(points)) {
			_ = b.unpack(held[:]) // no error: packed by this process
			overlay(points, int64(b.slot)-first, held[:b.count])
		}
	}
	overlay(points, int64(l.first)-first, l.open)
	if span == Hour {
		return
	}
	// Only the newest steps can be missing here and known there.
	fine := shapes[span-1]
	n := int64(each(span))
	count := min(int64(len(points)), int64(fine.keep+fine.block)/n+1)
	finer := make([]Point, count*n)
	for i := range finer {
		finer[i] = Unknown()
	}
	t.read(span-1, (first+int64(len(points))-count)*n, finer)
	lay(points, len(points)-int(count), averages(finer, 0, int(n)), false)
}

// overlay copies the known values of from to the points at an index. What would be outside
// is left out.
func overlay(points []Point, at int64, from []Point) {
	for i := range from {
		if j := at + int64(i); j >= 0 && j < int64(len(points)) {
			for s, v := range from[i] {
				if isKnown(v) {
					points[j][s] = v
				}
			}
		}
	}
}

// average returns the mean of the known values of each series.
func average(points []Point) Point {
	out := Unknown()
	for s := range out {
		sum, n := 0.0, 0
		for i := range points {
			if v := points[i][s]; isKnown(v) {
				sum, n = sum+float64(v), n+1
			}
		}
		if n > 0 {
			out[s] = float32(sum / float64(n))
		}
	}
	return out
}
