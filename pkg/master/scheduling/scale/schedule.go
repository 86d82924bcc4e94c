package scale

import (
	"math"
	"sort"
	"time"

	"github.com/dcos-go/dcos/pkg/cron"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// lookBackMinutes is how long ago a schedule may have begun: over four years.
const lookBackMinutes = 1500 * 24 * 60

// Range is the bounds of a rule from one time until another.
type Range struct {
	Min, Max    uint32
	From, Until dcos.Time
}

// Bounds returns the bounds of a rule with its schedules. Of those in force, the highest min and
// the lowest max hold, and a min wins over a max. The result is worth keeping while it Holds.
func Bounds(r *dcos.Autoscale, now dcos.Time) Range {
	out := Range{Min: r.Min, Max: r.Max, From: now, Until: math.MaxInt64}
	for _, w := range r.Schedules {
		from, err := cron.Parse(w.From, w.Zone)
		until, other := cron.Parse(w.Until, w.Zone)
		if err != nil || other != nil {
			continue // the parser has taken it, so only this machine lacks the zone
		}
		next := from.Next(now)
		if began := latest(from, now); began != 0 {
			if end := endOf(w, until, began); end == 0 || end > now {
				next, out.Min = end, max(out.Min, w.Min)
				if w.Max != 0 {
					out.Max = min(out.Max, w.Max)
				}
			}
		}
		if next != 0 {
			out.Until = min(out.Until, next)
		}
	}
	out.Max = max(out.Min, out.Max)
	return out
}

// endOf returns when a schedule ends that began at a time, or 0 if it never does. Where the clocks
// jump over its beginning and up to its end or beyond, both fire at once. It then keeps its length,
// instead of lasting until its end comes round again.
func endOf(w dcos.ScaleWindow, until *cron.Schedule, began dcos.Time) dcos.Time {
	end := until.Next(began)
	zone, err := cron.Zone(w.Zone)
	if err != nil {
		return end
	}
	_, before := began.Std().Add(-time.Second).In(zone).Zone()
	_, after := began.Std().In(zone).Zone()
	if after <= before {
		return end
	}
	// Without a zone, the expressions give the times on the wall.
	wallFrom, err := cron.Parse(w.From, "")
	wallUntil, other := cron.Parse(w.Until, "")
	if err != nil || other != nil {
		return end
	}
	wall := began.Add(time.Duration(after) * time.Second)
	first := latest(wallFrom, wall)
	if last := wallUntil.Next(first); last != 0 && last <= wall {
		return began.Add(last.Sub(first))
	}
	return end
}

// Holds reports whether the bounds are those of a time.
func (r Range) Holds(now dcos.Time) bool { return r.From <= now && now < r.Until }

// Clamp returns the nearest number within the bounds.
func (r Range) Clamp(n uint32) uint32 { return min(max(n, r.Min), r.Max) }

// latest returns the last time of a schedule up to now, or 0 if there is none.
func latest(s *cron.Schedule, now dcos.Time) dcos.Time {
	after := func(minutes int) dcos.Time { return s.Next(now.Add(-time.Duration(minutes) * time.Minute)) }
	ago := sort.Search(lookBackMinutes, func(minutes int) bool { t := after(minutes); return t != 0 && t <= now })
	if ago == lookBackMinutes {
		return 0
	}
	return after(ago)
}
