// Package backups decides when backups are made, which are kept, and when one counts as failed or
// missed. It takes the steps for the volumes of apps itself, and leaves those of services to their
// engine.
//
// It never touches a store: tasks do, with package backup. A backup is listed only once it is
// verified, and only then are older ones removed. Each decision is one command that names the
// revision it follows from, so it is applied at most once.
package backups

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	// lateAfter is how long a backup may be overdue before it counts as missed.
	lateAfter = 10 * time.Minute
	// retryAfter is the pause after a scheduled backup has failed.
	retryAfter = 15 * time.Minute
	// lookEvery is the pace at which work under way is followed. That spares all other clusters a
	// look at each change of a task.
	lookEvery = time.Second
	// perMachine is how many of the cluster's backups a machine makes at once. They are all due at the
	// same time, and no memory is reserved for them.
	perMachine = 4

	nameLayout = "20060102T150405Z"
)

// hasLevel5 reports whether the state takes the fields of that feature level.
func hasLevel5(v state.View) bool {
	info, _ := v.Cluster()
	return info.Level >= 5
}

// Services makes the backups of services.
type Services interface {
	// WhyWait returns why a backup cannot begin now, or "".
	WhyWait(state.View, *dcos.BackupSeries) string
	// Start returns the command that begins the series' attempt.
	Start(state.View, *dcos.BackupSeries) (state.Command, error)
	// Follow returns the attempt's progress, and the command that would end it or nil.
	Follow(state.View, *dcos.BackupSeries, dcos.Time) (dcos.BackupProgress, state.Command)
}

// Saver is the scheduler's reconciler for series of backups.
type Saver struct {
	Services Services
	started  bool
}

// Absorb calls due for a series that has changed.
func (*Saver) Absorb(_ state.View, ch *state.Change, due func(id string)) {
	if ch.Table == state.TableBackups {
		due(ch.Key)
	}
}

// Due names every series, the first time.
func (r *Saver) Due(v state.View, due func(id string)) {
	if !r.started {
		r.started = true
		for s := range v.AllSeries() {
			due(s.ID)
		}
	}
}

// Reconcile returns the next command for a series, and when to ask again.
func (r *Saver) Reconcile(v state.View, _ *placement.Index, id string, now dcos.Time) (_ []state.Command, wake dcos.Time, place bool) {
	old, ok := v.Series(id)
	if !ok {
		return nil, 0, false
	}
	t := turn{view: v, now: now, s: *old, services: r.Services}
	if old.Attempt == nil && len(old.Backups) == 0 && (old.Stopped || !v.HasOrigin(old)) && Trials(old).Present.Backup == "" {
		return []state.Command{state.PutBackups{Series: *old, Remove: true}}, 0, false
	}
	trial, backup := t.try(), t.save()
	if len(t.cmds) == 0 && reflect.DeepEqual(old, &t.s) {
		return nil, min(cmp.Or(trial, backup), cmp.Or(backup, trial)), false
	}
	return []state.Command{together(state.PutBackups{Series: t.s}, t.cmds...)}, now.Add(lookEvery), false
}

// save takes the next step of the series' backups, and returns when to look again.
func (t *turn) save() (wake dcos.Time) {
	t.s.Due = inReach(t.s.Due, t.s.Schedule, t.now)
	switch s := &t.s; {
	case s.Attempt != nil:
		s.Attempt = new(*s.Attempt)
		t.follow()
	case s.Stopped, s.App == nil && !t.view.HasOrigin(s):
		return 0
	case s.Due == 0 || s.Due > t.now:
		return s.Due
	case !t.view.HasOrigin(s): // an app may come back to its volumes
		s.Due = next(s.Schedule, t.now)
	case s.Inherits && WhyWait(t.view, s, t.services) == "" && t.queued():
		return t.now.Add(queueEvery)
	default:
		t.begin()
	}
	return t.now.Add(lookEvery)
}

// queued reports whether enough backups of other apps come first on one of an app's machines. One that
// takes long stops counting, so that no app can keep the others from being saved.
func (t *turn) queued() bool {
	v := t.view
	return slices.ContainsFunc(v.Homes(t.s.Of), func(h state.Home) bool {
		near, ahead := map[dcos.AppID]bool{}, 0
		for r := range v.ReservationsOn(h.Node) {
			near[r.App] = true
		}
		for o := range v.AllSeries() {
			if !near[o.Of] || o.Stopped {
				continue
			}
			first := o.Due != 0 && cmp.Or(cmp.Compare(o.Due, t.s.Due), cmp.Compare(o.ID, t.s.ID)) < 0
			if o.Attempt != nil && t.now.Sub(o.BegunAt) < lateAfter || first && v.HasOrigin(o) && WhyWait(v, o, t.services) == "" {
				if ahead++; ahead == perMachine {
					return true
				}
			}
		}
		return false
	})
}

// together joins commands to one, and leaves out those that are nil.
func together(first state.Command, more ...state.Command) state.All {
	return state.All{Commands: slices.DeleteFunc(append([]state.Command{first}, more...), func(c state.Command) bool { return c == nil })}
}

// turn works on a copy of a series.
type turn struct {
	view     state.View
	now      dcos.Time
	s        dcos.BackupSeries
	services Services
	cmds     []state.Command
}

// WhyWait returns why the next backup of a series cannot begin, or "".
func WhyWait(v state.View, s *dcos.BackupSeries, services Services) string {
	switch {
	case s.Attempt != nil:
		return "backup " + s.Attempt.Name + " is still under way"
	case s.App == nil:
		return services.WhyWait(v, s)
	case awaitsRefill(v, s.Of):
		return "its data has yet to come back from a backup"
	case len(v.Homes(s.Of)) == 0:
		return "it has no volumes yet"
	case slices.ContainsFunc(v.Homes(s.Of), func(h state.Home) bool { return v.MayHaveNewer(s.Of, &h) != nil }):
		return "the masters were restored, and a node may have newer volumes of it, see `dcos status`"
	}
	return ""
}

// awaitsRefill reports whether an app lacks data that it wants from a backup, or has no other.
func awaitsRefill(v state.View, id dcos.AppID) bool {
	return slices.ContainsFunc(v.RefillsOf(id), func(r *dcos.Refill) bool { return v.Refilling(r) || r.FilledAt == 0 && len(v.Homes(id)) == 0 })
}

// noteLate records that a backup is overdue.
func (t *turn) noteLate() {
	if s, v := &t.s, t.view; s.Due != 0 && t.now.Sub(s.Due) >= lateAfter && (len(v.Homes(s.Of)) > 0 || !awaitsRefill(v, s.Of)) {
		s.Problem, s.ProblemAt = fmt.Sprintf("the backup due at %s was missed: %s", s.Due, WhyWait(t.view, s, t.services)), s.Due
	}
}

func (t *turn) begin() {
	s := &t.s
	if WhyWait(t.view, s, t.services) != "" {
		t.noteLate()
		return
	}
	s.Begun, s.BegunAt, s.Due = s.Begun+1, max(t.now, s.BegunAt.Add(time.Second)), next(s.Schedule, t.now) // names grow, whatever the clock does
	s.Attempt = attemptAt(t.view, s, s.BegunAt)
	err := cmp.Or(checkSameData(t.view, s), describe(t.view, s), checkSecret(t.view, s.Target.Secret, s.Of))
	switch {
	case err != nil:
	case s.App != nil:
		s.Attempt.Volumes, s.Attempt.Together = volumesOf(t.view, s.Of), s.Target.Key != "" || s.Hooks != nil
	default:
		var start state.Command
		start, err = t.services.Start(t.view, s)
		t.cmds = append(t.cmds, start)
	}
	if err != nil {
		t.end(err.Error())
	}
}

// checkSameData returns an error if empty volumes have replaced some in the last backup. Backups of
// the new ones would push out those that are needed then. A service with several instances
// refills a new volume from the others, as long as one is left.
func checkSameData(v state.View, s *dcos.BackupSeries) error {
	var created []dcos.Time
	for _, h := range v.Homes(s.Of) {
		created = append(created, h.CreatedAt)
	}
	for row := range v.Members(s.Of) {
		if h, ok := v.Home(row.App.ID); ok {
			created = append(created, h.CreatedAt)
		}
	}
	if len(s.Backups) == 0 {
		return nil
	}
	last, all := s.Backups[len(s.Backups)-1], len(created)
	if row, ok := v.App(s.Of); ok {
		all = max(all, int(row.App.Instances)) // a destroyed volume may not have its successor yet
	}
	kept := len(slices.DeleteFunc(created, func(at dcos.Time) bool { return at > last.At }))
	if kept < min(all, max(1, int(last.Instances))) {
		return fmt.Errorf("%s has got empty volumes since backup %s: restore that, or run `dcos backup set %[1]s` to keep it and go on in a new folder", s.Of, last.Name)
	}
	return nil
}

func (t *turn) follow() {
	var p dcos.BackupProgress
	var end state.Command
	if t.s.App != nil {
		p, end = t.followVolumes()
	} else {
		p, end = t.services.Follow(t.view, &t.s, t.now)
	}
	if p.Sealed && !t.recorded() {
		t.record(p.Report)
	}
	if !p.Over && !t.s.Stopped {
		t.noteLate()
		return
	}
	if p.Over && p.Failure == "" {
		t.s.Locked = strings.Contains(p.Pruned, dcos.BackupsLocked) && hasLevel5(t.view)
	}
	t.cmds = append(t.cmds, end)
	t.end(p.Failure)
}

func (t *turn) recorded() bool {
	n := len(t.s.Backups)
	return n > 0 && t.s.Backups[n-1].Name == t.s.Attempt.Name
}

// record lists the new backup in place of those that are about to be removed.
func (t *turn) record(report string) {
	a := t.s.Attempt
	b := dcos.Backup{Name: a.Name, At: t.now, Instances: uint32(len(a.Volumes))}
	if at := strings.Index(report, dcos.BackupReport); at >= 0 {
		_, _ = fmt.Sscanf(report[at:], dcos.BackupReportFormat+dcos.BackupReportDetails, &b.Bytes, &b.Changed, &b.Added, &b.Instant, &b.PausedMillis) // it is good without a size too
	}
	if !slices.Contains([]dcos.Instant{dcos.InstantIdle, dcos.InstantReflink, dcos.InstantPaused}, b.Instant) {
		b.Instant = ""
	}
	if !hasLevel5(t.view) {
		b.Added, b.Instant, b.PausedMillis = 0, "", 0
	} else {
		t.s.Saved = instancesOf(t.view, a.Volumes)
	}
	_, spares, _ := strings.Cut(report, dcos.BackupReportSpares)
	var kept []dcos.Backup
	for _, o := range t.s.Backups {
		if spared := strings.Contains(spares, o.Name); spared || a.Keeps(o.Name) {
			o.Spared, o.Alone = spared && hasLevel5(t.view), o.Alone || !spared && o.Name < a.Oldest
			kept = append(kept, o)
		}
	}
	if t.s.Backups = append(kept, b); t.s.Begun >= t.s.Behind {
		t.s.Behind = 0
	}
}

func (t *turn) end(failure string) {
	switch s := &t.s; {
	case failure == "":
		s.Problem, s.ProblemAt = "", 0
	case t.recorded():
		s.Problem, s.ProblemAt = fmt.Sprintf("backup %s is good, but older ones were not removed: %s", s.Attempt.Name, failure), t.now
	default:
		s.Problem, s.ProblemAt = fmt.Sprintf("backup %s failed: %s", s.Attempt.Name, failure), t.now
		s.Due = min(s.Due, t.now.Add(retryAfter))
	}
	t.s.Attempt = nil
}
