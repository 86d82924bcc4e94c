// Package usage keeps how much of its resources a cluster uses over time, in bounded
// memory: every 15 seconds for an hour, every minute for a day, every hour for a month.
//
// A Store holds the history of the cluster, of each node, and of each app and its requests.
// What was not recorded stays unknown; it is never made up and never 0. A clock that jumps
// and comes back costs at most what was recorded while it was wrong, and a few of the
// oldest values. Stores of several masters can be merged in any order. The package has no
// clock and no files.
package usage

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// Of is the kind of thing whose use is kept.
type Of uint8

// The kinds.
const (
	Cluster Of = iota + 1
	Node
	App
	Traffic // the requests to an app; it has series of its own
)

// Key names one thing. ID is "" for the cluster.
type Key struct {
	Of Of
	ID string
}

// Series is one of the values that are kept.
type Series int

// The series. Memory and disk are in bytes, the network in bytes per second.
const (
	CPUs Series = iota
	Mem
	Disk
	NetIn
	NetOut
	AllocatedCPUs
	AllocatedMem
	Count
)

// Point is the use at one time, by Series. Values that are not known are NaN.
type Point [Count]float32

var unknown = float32(math.NaN())

// Unknown returns a point without any known value.
func Unknown() Point {
	var p Point
	for s := range p {
		p[s] = unknown
	}
	return p
}

// Known reports whether the point has a value of a series.
func (p Point) Known(s Series) bool { return isKnown(p[s]) }

func (p Point) empty() bool {
	for _, v := range p {
		if isKnown(v) {
			return false
		}
	}
	return true
}

func isKnown(v float32) bool { return v >= 0 && v <= math.MaxFloat32 }

// Span is how far back a history goes, and in which steps.
type Span int

// The spans.
const (
	Hour  Span = iota // 15 seconds
	Day               // a minute
	Month             // an hour; 30 days
	spans
)

// shapes describes the spans. A block of each span covers a whole number of steps of the
// next one.
var shapes = [spans]struct {
	step  int64 // in seconds
	keep  int   // values in the span
	block int   // values in a block
}{{15, 240, 60}, {60, 1440, 120}, {3600, 720, 120}}

// Step returns the time between two values of a span.
func (s Span) Step() time.Duration { return time.Duration(shapes[s].step) * time.Second }

// MaxKeys is the number of things whose history a Store keeps. Beyond it, those that have
// not been recorded for the longest time are forgotten.
const MaxKeys = 20_000

// Store is the history of everything. It is not safe for concurrent use.
type Store struct {
	tracks map[Key]*track
	limit  int
}

// New returns an empty Store.
func New() *Store { return &Store{tracks: map[Key]*track{}, limit: MaxKeys} }

// Len returns the number of things that the store knows.
func (s *Store) Len() int { return len(s.tracks) }

// SlotOf returns the start of the last 15 seconds that have ended.
func SlotOf(now time.Time) time.Time { return time.Unix(floor(now.Unix(), 15)-15, 0) }

// Add records the use of a thing during the 15 seconds that begin at or before a time.
// It replaces the known values of an earlier record. Times before 1970 are ignored.
func (s *Store) Add(at time.Time, k Key, p Point) {
	slot := floor(at.Unix(), shapes[Hour].step) / shapes[Hour].step
	if slot <= 0 || slot > maxSlot || p.empty() {
		return
	}
	s.track(k).put(Hour, uint32(slot), []Point{p})
}

// track returns the history of a thing, which may be new.
func (s *Store) track(k Key) *track {
	t := s.tracks[k]
	if t == nil {
		if len(s.tracks) >= s.limit {
			s.forget()
		}
		t = &track{}
		s.tracks[k] = t
	}
	return t
}

// forget makes room by dropping the sixteenth that has not been recorded for longest.
func (s *Store) forget() {
	keys := s.Keys()
	slices.SortStableFunc(keys, func(a, b Key) int { return cmp.Compare(s.tracks[a].newest(), s.tracks[b].newest()) })
	for _, k := range keys[:len(keys)/16+1] {
		delete(s.tracks, k)
	}
}

// Sweep forgets what has not been recorded for longer than the longest span.
func (s *Store) Sweep(now time.Time) {
	m := shapes[Month]
	oldest := now.Unix() - int64(m.keep)*m.step
	for k, t := range s.tracks {
		if t.newest() < oldest {
			delete(s.tracks, k)
		}
	}
}

// Keys returns everything that the store knows, sorted.
func (s *Store) Keys() []Key {
	keys := make([]Key, 0, len(s.tracks))
	for k := range s.tracks {
		keys = append(keys, k)
	}
	slices.SortFunc(keys, func(a, b Key) int { return cmp.Or(cmp.Compare(a.Of, b.Of), cmp.Compare(a.ID, b.ID)) })
	return keys
}

// Window returns the use of a thing in the span before now, oldest first, and when it
// begins. Its length depends on the span only. The last point is that of the last 15
// seconds that have ended, or of the step that they belong to.
func (s *Store) Window(k Key, span Span, now time.Time) (from time.Time, points []Point) {
	shape, t := shapes[span], s.tracks[k]
	end := SlotOf(now).Unix()
	if t != nil && t.newest() == end-shapes[Hour].step {
		end -= shapes[Hour].step // the last 15 seconds are about to be recorded
	}
	last := floor(end, shape.step) / shape.step
	first := last - int64(shape.keep) + 1
	points = make([]Point, shape.keep)
	for i := range points {
		points[i] = Unknown()
	}
	if t != nil {
		t.read(span, first, points)
	}
	return time.Unix(first*shape.step, 0), points
}

// Newest returns the newest record of a thing, unless it began more than a minute before
// now.
func (s *Store) Newest(k Key, now time.Time) (Point, bool) {
	t := s.tracks[k]
	if t == nil {
		return Unknown(), false
	}
	if at := t.newest(); at < now.Unix()-60 || at > now.Unix()+60 {
		return Unknown(), false
	}
	p := []Point{Unknown()}
	t.read(Hour, int64(t[Hour].last), p)
	return p[0], !p[0].empty()
}

// floor rounds down to a multiple of step.
func floor(v, step int64) int64 {
	if r := v % step; r >= 0 {
		return v - r
	} else {
		return v - r - step
	}
}
