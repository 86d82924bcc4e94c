package cron

import (
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

const (
	allHours set = 1<<24 - 1
	// horizon is how many years are searched. The rarest day, 29 February on a given day of
	// the week, comes every 40 years at least.
	horizon = 41
)

// Next returns the first time of the schedule after another, or 0 if there is none.
//
// Where the clocks of the zone jump, a schedule for every hour follows real time. For any
// other, the times that are left out fire once, right after the jump, and the times that
// come twice fire only the first time.
func (s *Schedule) Next(after dcos.Time) dcos.Time {
	first := s.next(after)
	for other := s.or; other != nil; other = other.or {
		if at := other.next(after); first == 0 || at != 0 && at < first {
			first = at
		}
	}
	return first
}

// next is Next for one expression.
func (s *Schedule) next(after dcos.Time) dcos.Time {
	// Between two jumps, the time on the wall is real time plus an offset.
	for from := after.Std().Truncate(time.Second).Add(time.Second); ; {
		local := from.In(s.zone)
		_, offset := local.Zone()
		start, end := local.ZoneBounds()
		wall := onWall(from, offset)
		if !start.IsZero() && s.hours != allHours {
			_, before := start.Add(-time.Second).Zone()
			if left := onWall(start, before); left.After(wall) || from.Equal(start) {
				wall = left // go on where the clocks were before the jump
			}
		}
		match, ok := s.first(wall)
		if !ok {
			return 0
		}
		at := onWall(match, -offset)
		if end.IsZero() || at.Before(end) {
			return max(dcos.TimeOf(at), dcos.TimeOf(from))
		}
		if !end.After(from) { // ZoneBounds ends a leap year's last period a day early
			end = from.Truncate(24 * time.Hour).Add(24 * time.Hour)
			if at.Before(end) {
				return dcos.TimeOf(at)
			}
		}
		from = end
	}
}

// onWall returns what clocks with an offset in seconds show at a time, as a time in UTC.
func onWall(t time.Time, offset int) time.Time {
	return t.UTC().Add(time.Duration(offset) * time.Second)
}

// first returns the first time on the wall that matches and is not before t.
func (s *Schedule) first(t time.Time) (time.Time, bool) {
	t = t.Add(time.Minute - time.Second).Truncate(time.Minute)
	last := t.Year() + horizon
	if len(s.years) > 0 {
		last = s.years[len(s.years)-1]
	}
	for t.Year() <= last {
		year, month, day := t.Date()
		switch {
		case len(s.years) > 0 && !slices.Contains(s.years, year):
			t = time.Date(year+1, 1, 1, 0, 0, 0, 0, time.UTC)
		case !s.months.has(int(month)):
			t = time.Date(year, month+1, 1, 0, 0, 0, 0, time.UTC)
		case !s.matchesDay(t):
			t = time.Date(year, month, day+1, 0, 0, 0, 0, time.UTC)
		case !s.hours.has(t.Hour()):
			t = t.Truncate(time.Hour).Add(time.Hour)
		case !s.minutes.has(t.Minute()):
			t = t.Add(time.Minute)
		default:
			return t, true
		}
	}
	return t, false
}

func (s *Schedule) matchesDay(t time.Time) bool {
	year, month, day := t.Date()
	weekday := int(t.Weekday())
	last := time.Date(year, month+1, 0, 0, 0, 0, 0, time.UTC).Day()
	ofMonth := s.days.has(day) || s.beforeLast.has(last-day) || s.nearestTo(day, last, t.Weekday())
	ofWeek := s.weekdays.has(weekday) || s.nthWeekdays.has(7*((day+6)/7)+weekday) || day+7 > last && s.lastWeekdays.has(weekday)
	if s.bothDays {
		return ofMonth && ofWeek
	}
	return ofMonth || ofWeek
}

// nearestTo reports whether a day is the working day that is nearest to one named with W,
// within a month that has last days.
func (s *Schedule) nearestTo(day, last int, weekday time.Weekday) bool {
	named := func(d int) bool { return d >= 1 && d <= last && (s.nearest.has(d) || d == last && s.nearest.has(0)) }
	switch weekday {
	case time.Saturday, time.Sunday:
		return false
	case time.Friday:
		return named(day) || named(day+1) || day+2 == last && named(last)
	case time.Monday:
		return named(day) || named(day-1) || day == 3 && named(1)
	default:
		return named(day)
	}
}
