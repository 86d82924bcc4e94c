// Package cron reads cron expressions and finds their times, in time zones with daylight
// saving. It takes Metronome's expressions, for jobs, and those of crontabs, for the plans
// of services.
//
// It reads no clock. The rules of a zone come from the machine, or from the binary where the
// machine has none, so two masters may disagree about them: the state machine must not call
// this package.
package cron

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Schedule is an expression in a time zone. It never changes.
type Schedule struct {
	zone                   *time.Location
	minutes, hours, months set
	days, weekdays         set
	years                  []int // sorted; nil for every year
	// Days that depend on the month:
	beforeLast   set // L is 0, L-2 is 2
	nearest      set // 15W is 15, LW is 0
	lastWeekdays set // 5L is 5
	nthWeekdays  set // 5#3 is 7*3+5
	// bothDays means that a day must match both day fields, not only one.
	bothDays bool
	or       *Schedule // the expressions after Or
}

// Or joins expressions to one that has the times of all.
const Or = "|"

// OrLevel is the feature level from which masters know Or.
const OrLevel = 5

// set holds numbers below 64.
type set uint64

func (s set) has(n int) bool { return s>>n&1 != 0 }

func (s *set) add(n int) { *s |= 1 << n }

// field describes one field of an expression.
type field struct {
	name        string
	first, last int
	names       string // of its values from the first on, three letters each
}

var (
	minuteField  = field{name: "minute", last: 59}
	hourField    = field{name: "hour", last: 23}
	dayField     = field{name: "day of the month", first: 1, last: 31}
	monthField   = field{name: "month", first: 1, last: 12, names: "JANFEBMARAPRMAYJUNJULAUGSEPOCTNOVDEC"}
	weekdayField = field{name: "day of the week", last: 7, names: "SUNMONTUEWEDTHUFRISAT"}
	yearField    = field{name: "year", first: 1970, last: 2199}
)

// Parse reads an expression as Metronome has them: minute, hour, day of the month, month,
// day of the week and, optionally, year. A day must match both of its fields. Several
// expressions may be joined by Or. zone is as for Zone. Errors wrap dcos.ErrInvalid.
func Parse(expression, zone string) (*Schedule, error) {
	loc, err := Zone(zone)
	if err != nil {
		return nil, err
	}
	s := &Schedule{zone: loc, bothDays: true}
	if err := s.read(expression); err != nil {
		return nil, fmt.Errorf("%w: cron expression %.100q: %w", dcos.ErrInvalid, expression, err)
	}
	return s, nil
}

// Check returns dcos.ErrInvalid unless Parse takes a schedule and it has a time after now.
func Check(expression, zone string, now dcos.Time) error {
	s, err := Parse(expression, zone)
	if err == nil && s.Next(now) == 0 {
		return fmt.Errorf("%w: cron expression %.100q never fires: no day to come matches its days, months and years", dcos.ErrInvalid, expression)
	}
	return err
}

// ParseCrontab is like Parse, but also takes words such as @daily, and finds the zone in a
// prefix CRON_TZ=ZONE or TZ=ZONE. Without one it is UTC. If both fields of days are
// restricted, it is enough that one matches. It does not take Or.
func ParseCrontab(text string) (*Schedule, error) {
	if strings.Contains(text, Or) {
		return nil, fmt.Errorf("%w: cron expression %.100q: only jobs take several, joined by %s", dcos.ErrInvalid, text, Or)
	}
	text, zone := spelledOut(text)
	s, err := Parse(text, zone)
	if err != nil {
		return nil, err
	}
	f := strings.Fields(text)
	s.bothDays = unrestricted(f[2]) || unrestricted(f[4])
	return s, nil
}

// FromCrontab returns what Parse needs for the times of a crontab's expression. It checks nothing.
func FromCrontab(text string) (expression, zone string) {
	text, zone = spelledOut(text)
	f := strings.Fields(text)
	if len(f) != 5 || unrestricted(f[2]) || unrestricted(f[4]) {
		return text, zone
	}
	return strings.Join([]string{f[0], f[1], f[2], f[3], "*", Or, f[0], f[1], "*", f[3], f[4]}, " "), zone
}

// spelledOut returns the fields of a crontab's expression, and the zone that it names.
func spelledOut(text string) (fields, zone string) {
	if name, rest, _ := strings.Cut(text, "="); name == "TZ" || name == "CRON_TZ" {
		zone, text, _ = strings.Cut(rest, " ")
	}
	switch strings.TrimSpace(text) {
	case "@yearly", "@annually":
		text = "0 0 1 1 *"
	case "@monthly":
		text = "0 0 1 * *"
	case "@weekly":
		text = "0 0 * * 0"
	case "@daily", "@midnight":
		text = "0 0 * * *"
	case "@hourly":
		text = "0 * * * *"
	}
	return text, zone
}

// Warnings names the steps of an expression that fire more often than they read, such as */90 for
// minutes. They are no errors, because Metronome and crontabs take them.
func Warnings(text string) (out []string) {
	text, _ = spelledOut(text[:min(len(text), dcos.MaxName)])
	units := []struct {
		name, within string
		span         int
	}{{"minutes", "hour", 60}, {"hours", "day", 24}, {"days", "month", 31}, {"months", "year", 12}, {"days", "week", 7}}
	for expression := range strings.SplitSeq(text, Or) {
		f := strings.Fields(expression)
		for i, u := range units[:min(len(f), len(units))] {
			for item := range strings.SplitSeq(f[i], ",") {
				values, number, _ := strings.Cut(item, "/")
				if step, _ := strconv.Atoi(number); step > u.span || 2*step > u.span && step < u.span && !strings.Contains(values, "-") {
					out = append(out, fmt.Sprintf("%s fires more often than every %d %s, because a step begins anew in each %s: list the times instead", item, step, u.name, u.within))
				}
			}
		}
	}
	return out
}

func (s *Schedule) read(expression string) error {
	if len(expression) > dcos.MaxName {
		return fmt.Errorf("it has %d bytes, expected at most %d", len(expression), dcos.MaxName)
	}
	expression, others, joined := strings.Cut(expression, Or)
	if joined {
		s.or = &Schedule{zone: s.zone, bothDays: true}
		if err := s.or.read(others); err != nil {
			return err
		}
	}
	f := strings.Fields(strings.ToUpper(expression))
	if len(f) != 5 && len(f) != 6 {
		return errors.New(`expected minute, hour, day of the month, month, day of the week and optionally year, like "0 3 * * SUN" for Sundays at 3:00`)
	}
	items := []func(string) error{
		func(item string) error { return minuteField.read(item, s.minutes.add) },
		func(item string) error { return hourField.read(item, s.hours.add) },
		s.readDay,
		func(item string) error { return monthField.read(item, s.months.add) },
		s.readWeekday,
		func(item string) error { return yearField.read(item, func(y int) { s.years = append(s.years, y) }) },
	}
	for i, text := range f {
		if i == 5 && unrestricted(text) {
			break
		}
		if strings.Trim(text, ",") == "" {
			return errors.New("a field has nothing but commas")
		}
		for item := range strings.FieldsFuncSeq(text, func(c rune) bool { return c == ',' }) {
			if err := items[i](item); err != nil {
				return err
			}
		}
	}
	slices.Sort(s.years)
	s.years = slices.Compact(s.years)
	return nil
}

// unrestricted reports whether a field has a star for all its values.
func unrestricted(text string) bool {
	return slices.ContainsFunc(strings.Split(text, ","), func(item string) bool {
		_, step, stepped := strings.Cut(item, "/")
		return strings.IndexAny(item, "*?") == 0 && (!stepped || strings.TrimLeft(step, "+0") == "1")
	})
}

func (s *Schedule) readDay(item string) error {
	if item == "L" {
		item = "L-0"
	}
	if item == "LW" {
		s.nearest.add(0)
		return nil
	}
	if n, ok := strings.CutPrefix(item, "L-"); ok {
		return field{name: "number of days before the last", last: 30}.readOne(n, s.beforeLast.add)
	}
	if day, ok := strings.CutSuffix(item, "W"); ok {
		return dayField.readOne(day, s.nearest.add)
	}
	return dayField.read(item, s.days.add)
}

func (s *Schedule) readWeekday(item string) error {
	if day, nth, ok := strings.Cut(item, "#"); ok {
		n, err := field{name: "week of the month", first: 1, last: 5}.value(nth)
		if err != nil {
			return err
		}
		return weekdayField.readOne(day, func(d int) { s.nthWeekdays.add(7*n + d%7) })
	}
	if item == "L" { // the last day of the week
		item = "SAT"
	}
	if day, ok := strings.CutSuffix(item, "L"); ok {
		return weekdayField.readOne(day, func(d int) { s.lastWeekdays.add(d % 7) })
	}
	f := weekdayField
	if !strings.Contains(item, "-") && !strings.HasPrefix(item, "7") {
		f.last = 6 // steps such as 1/2 end with the week, not on a second Sunday
	}
	if from, to, ok := strings.Cut(item, "-SUN"); ok && from != "SUN" && from != "0" {
		item = from + "-7" + to
	}
	return f.read(item, func(d int) { s.weekdays.add(d % 7) })
}

// read calls add for the values of an item: *, A or A-B, each with an optional /STEP.
func (f field) read(item string, add func(int)) (err error) {
	values, stepText, stepped := strings.Cut(item, "/")
	step := 1
	if stepped {
		if step, err = strconv.Atoi(stepText); err != nil || step < 1 {
			return fmt.Errorf("%s %q: the step must be a number above 0", f.name, item)
		}
	}
	first, last := f.first, f.last
	if from, to, ranged := strings.Cut(values, "-"); from != "*" && from != "?" {
		if first, err = f.value(from); err != nil {
			return err
		}
		if !ranged && !stepped {
			last = first
		} else if ranged {
			if last, err = f.value(to); err != nil {
				return err
			}
		}
	}
	if last < first {
		return fmt.Errorf("%s %q: the range ends before it begins; write it as two ranges", f.name, item)
	}
	for n := first; n <= last; n += min(step, f.last+1) {
		add(n)
	}
	return nil
}

func (f field) readOne(text string, add func(int)) error {
	n, err := f.value(text)
	if err == nil {
		add(n)
	}
	return err
}

func (f field) value(text string) (int, error) {
	for i := 0; i < len(f.names); i += 3 {
		if f.names[i:i+3] == text {
			return f.first + i/3, nil
		}
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < f.first || n > f.last {
		return 0, fmt.Errorf("%s %q: expected a number from %d to %d", f.name, text, f.first, f.last)
	}
	return n, nil
}
