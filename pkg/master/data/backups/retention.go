package backups

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/cron"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/state"
)

// maxPeriods bounds the days, the weeks and the months of a series' rules.
const maxPeriods = 400

// Settings are what a user asks of backups. Fields that are zero keep their value.
type Settings struct {
	Target              dcos.BackupPlace
	Schedule            string
	Keep                int
	Days, Weeks, Months *int
	Trials              string
	Before, After       *string
	TrialStart          *bool
}

// Policy says when backups are made and tried, and which are kept, as in a dcos.BackupSeries.
type Policy struct {
	Schedule string
	Keep     uint32
	Rules    *dcos.BackupRules
}

// DefaultPolicy returns the policy of backups whose user has chosen none.
func DefaultPolicy() Policy { return Policy{Schedule: defaultSchedule, Keep: defaultKeep} }

// PolicyOf returns the policy of a series.
func PolicyOf(s *dcos.BackupSeries) Policy { return Policy{s.Schedule, s.Keep, s.Rules} }

// With returns the policy as the settings change it, or what is wrong with them.
func (p Policy) With(want Settings, now dcos.Time) (Policy, error) {
	if want.Keep < 0 || want.Keep > maxKeep {
		return p, fmt.Errorf("%w: keep: got %d, expected 1 to %d backups", dcos.ErrInvalid, want.Keep, maxKeep)
	}
	r := valueOf(p.Rules)
	err := cmp.Or(setSchedule(&p.Schedule, "schedule", want.Schedule, now), setSchedule(&r.Trials, "trials", want.Trials, now),
		setPeriods(&r.Days, "daily", want.Days), setPeriods(&r.Weeks, "weekly", want.Weeks), setPeriods(&r.Months, "monthly", want.Months))
	p.Keep, p.Rules = cmp.Or(uint32(want.Keep), p.Keep), unlessZero(r)
	return p, err
}

// Keeps says what the policy keeps, as in "7 backups, and the last of each of 4 weeks".
func (p Policy) Keeps() string {
	r, words := valueOf(p.Rules), english.Count(int(p.Keep), "backup")
	var periods []string
	for i, n := range []uint32{r.Days, r.Weeks, r.Months} {
		if n > 0 {
			periods = append(periods, english.Count(int(n), []string{"day", "week", "month"}[i]))
		}
	}
	if len(periods) > 0 {
		words += ", and the last of each of " + strings.Join(periods, " and ")
	}
	return words
}

func valueOf[T any](p *T) (value T) {
	if p != nil {
		value = *p
	}
	return value
}

func unlessZero[T comparable](value T) *T {
	if value == *new(T) {
		return nil
	}
	return &value
}

func setSchedule(to *string, field, want string, now dcos.Time) error {
	if want == Never {
		*to = ""
	} else if want != "" {
		if next(want, now) == 0 {
			return fmt.Errorf("%w: %s: got %.64q, expected five fields of cron such as %q, or %s", dcos.ErrInvalid, field, want, defaultSchedule, Never)
		}
		*to = want
	}
	return nil
}

func next(schedule string, now dcos.Time) dcos.Time {
	times, err := cron.ParseCrontab(schedule)
	if err != nil {
		return 0 // there is none
	}
	return times.Next(now)
}

// inReach returns due, or now if only a clock that was ahead can have set it: the schedule fires
// twice before then, or there is no schedule.
func inReach(due dcos.Time, schedule string, now dcos.Time) dcos.Time {
	if due > now && due > next(schedule, next(schedule, now)) {
		return now
	}
	return due
}

func setPeriods(to *uint32, kind string, want *int) error {
	switch {
	case want == nil:
	case *want < 0 || *want > maxPeriods:
		return fmt.Errorf("%w: the %s backups to keep: got %d, expected 0 to %d", dcos.ErrInvalid, kind, *want, maxPeriods)
	default:
		*to = uint32(*want)
	}
	return nil
}

// Kept returns which of some sorted names of backups stay: all from oldest on, and also some before
// that, in order. Periods are in UTC, and weeks begin on Monday. rules may be nil.
func Kept(names []string, keep uint32, rules *dcos.BackupRules) (oldest string, also []string) {
	if len(names) == 0 {
		return "", nil
	}
	oldest = names[max(len(names)-int(max(keep, 1)), 0)]
	r := valueOf(rules)
	left, seen := [3]uint32{r.Days, r.Weeks, r.Months}, [3]int{}
	for _, name := range slices.Backward(names) {
		at, stays := Began(name).Std(), false
		year, week := at.ISOWeek()
		for i, period := range [3]int{at.Year()*1000 + at.YearDay(), year*100 + week, at.Year()*100 + int(at.Month())} {
			if left[i] > 0 && period != seen[i] {
				left[i], seen[i], stays = left[i]-1, period, true
			}
		}
		if stays && name < oldest {
			also = append(also, name)
		}
	}
	slices.Reverse(also)
	return oldest, also
}

// attemptAt returns the attempt that would begin at a time, with the backups that stay once it is
// verified. One that is being restored stays too.
func attemptAt(v state.View, s *dcos.BackupSeries, at dcos.Time) *dcos.BackupAttempt {
	a := &dcos.BackupAttempt{Name: at.Std().Format(nameLayout), Oldest: dcos.Time(0).Std().Format(nameLayout)}
	if s.Behind != 0 { // Keep may have been raised since the snapshot, and this backup is often due at once
		return a
	}
	var names []string
	for _, b := range s.Backups {
		names = append(names, b.Name)
	}
	a.Oldest, a.Also = Kept(append(names, a.Name), s.Keep, s.Rules)
	for _, from := range v.Restores() {
		if from.Place.URL == s.Place().URL {
			a.Oldest = min(a.Oldest, from.Name)
		}
	}
	for r := range v.Refills() { // which may wait for years
		if r.FilledAt == 0 && r.Source.Place.URL == s.Place().URL && !a.Keeps(r.Source.Name) {
			a.Also = append(a.Also, r.Source.Name)
		}
	}
	a.Oldest = min(a.Oldest, cmp.Or(Trials(s).Present.Backup, a.Oldest))
	return a
}

// Going returns the backups that the next one of a series removes, unless it spares them.
func Going(v state.View, s *dcos.BackupSeries, now dcos.Time) (names []string) {
	a := attemptAt(v, s, max(now, s.Due, s.BegunAt.Add(time.Second)))
	for _, b := range s.Backups {
		if !a.Keeps(b.Name) {
			names = append(names, b.Name)
		}
	}
	return names
}
