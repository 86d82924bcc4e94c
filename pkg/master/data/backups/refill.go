package backups

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/state"
)

// Refill returns the command by which the next new volumes of an app get the data of a backup.
// instances are all numbers in the names of its parts, in the order in which they are wanted. What
// earlier calls have left stays behind them, unless it is another backup of the same instance.
func Refill(v state.View, _ dcos.Time, id dcos.AppID, from dcos.BackupSource, instances []uint32) (state.Command, error) {
	switch row, ok := v.App(id); {
	case !ok || row.Deleting:
		return nil, fmt.Errorf("%w: there is no app %s", dcos.ErrNotFound, id)
	case row.App.Managed() || !row.App.Resident() || len(instances) == 0:
		return nil, fmt.Errorf("%w: %s or its backup has no persistent volumes", dcos.ErrInvalid, id)
	case len(v.Homes(id)) > 0:
		return nil, fmt.Errorf("%w: %s has volumes, and a restore overwrites nothing: restore it under another id", dcos.ErrConflict, id)
	}
	var all state.All
	from.At = 0
	made := Began(from.Name) // the homes must not seem newer than the last backup that is listed, see checkSameData
	if s := seriesAt(v, from.Place); s != nil && len(s.Backups) > 0 {
		made = min(made, s.Backups[len(s.Backups)-1].At)
	}
	count := uint32(len(instances))
	for _, old := range v.RefillsOf(id) {
		made = min(made, old.CreatedAt)
		at, spent := slices.Index(instances, old.Number), old.FilledAt != 0 || old.Replaces != ""
		switch same := at >= 0 && old.Source.Place.URL == from.Place.URL; {
		case same && !spent && old.Source.Name == from.Name:
			instances = slices.Concat(instances[:at], instances[at+1:])
		case same || spent:
			all.Commands = append(all.Commands, state.PutRefill{Refill: *old, Remove: true})
		}
	}
	for i, number := range instances {
		r := dcos.Refill{App: id, Source: from, Number: number, Instances: count, CreatedAt: made - dcos.Time(len(instances)-i)}
		all.Commands = append(all.Commands, state.PutRefill{Refill: r})
	}
	return all, cmp.Or(CheckName(from.Name, 0), v.CheckLevel(all))
}

// seriesAt returns the series that has a folder, or nil.
func seriesAt(v state.View, p dcos.BackupPlace) *dcos.BackupSeries {
	for s := range v.AllSeries() {
		if s.Place().URL == p.URL {
			return s
		}
	}
	return nil
}

// Owed returns the refills that new homes of an app must take, in order, before any stays empty.
func Owed(v state.View, id dcos.AppID) []*dcos.Refill {
	all := v.RefillsOf(id)
	slices.SortStableFunc(all, func(a, b *dcos.Refill) int { return cmp.Compare(a.CreatedAt, b.CreatedAt) })
	return slices.DeleteFunc(all, func(r *dcos.Refill) bool {
		_, housed := v.HomeAt(r.Home)
		return housed || r.FilledAt != 0 || needless(v, r)
	})
}

// needless reports whether the instance of a refill without a home has volumes after all: those that
// were to be replaced, or some that restored masters have found.
func needless(v state.View, r *dcos.Refill) bool {
	return r.Instance != "" && slices.ContainsFunc(v.Homes(r.App), func(h state.Home) bool { return h.Instance == r.Instance || h.MadeFor() == r.Instance })
}

// Replacement returns the refill for a home whose node was lost at some time, or why there is none.
func Replacement(v state.View, h *state.Home, lostAt dcos.Time) (r *dcos.Refill, whyNot string) {
	whyNot, newest := "there is no backup of it to go on from", ""
	for s := range v.AllSeries() {
		number := slices.Index(s.Saved, h.Instance)
		if s.Of != h.App || number < 0 || h.Instance == "" || len(s.Backups) == 0 {
			continue
		}
		last := s.Backups[len(s.Backups)-1]
		switch {
		case last.At < h.CreatedAt || last.Name <= newest: // the former is of volumes that it had before
		case s.Attempt != nil && !s.Attempt.Keeps(last.Name):
			return nil, "backup " + s.Attempt.Name + " has to end first"
		default:
			newest, whyNot = last.Name, ""
			r = &dcos.Refill{
				App: h.App, Source: dcos.BackupSource{Place: s.Place(), Name: last.Name, Before: s.Before()}, Number: uint32(number), Instances: last.Instances,
				CreatedAt: h.CreatedAt, Instance: h.Instance, Replaces: h.ID, LostAt: lostAt,
			}
			if old, ok := v.Refill(r.Pod()); ok {
				r.Revision = old.Revision
			}
		}
	}
	return r, whyNot
}

// Loss returns for how long before the loss of its machine an instance's changes may be missing.
func Loss(r *dcos.Refill) time.Duration {
	return max(r.LostAt.Sub(Began(r.Source.Name)), 0).Round(time.Second)
}

// GiveUp returns the commands that end the refills of an app, whose instances then start empty.
func GiveUp(v state.View, id dcos.AppID) (cmds []state.Command, _ error) {
	for _, r := range v.RefillsOf(id) {
		if r.FilledAt != 0 || IsTrial(v, id) {
			continue
		}
		if old, ok := v.HomeAt(r.Replaces); ok {
			return nil, fmt.Errorf("%w: the restore of %s would begin again: to wait for its machine, set taskLostBehavior to WAIT_FOREVER; to start empty, first run dcos volume destroy '%s'",
				dcos.ErrConflict, id, old.Volumes[0].ID)
		}
		cmds = append(cmds, state.PutRefill{Refill: *r, Remove: true})
	}
	if len(cmds) == 0 {
		return nil, fmt.Errorf("%w: no instance of %s waits for a backup; to give up a restore into a new app or service, remove that", dcos.ErrNotFound, id)
	}
	if r := v.RefillsOf(id)[0]; r.Replaces == "" && len(cmds) >= int(r.Instances) { // none has got its data
		cmds = append(cmds, state.SetRecovered{App: id})
	}
	return cmds, nil
}

// Stuck reports whether a refill fails, and there is no old home that its instance could go back to.
func Stuck(r *dcos.Refill) bool { return r.Problem != "" && r.Replaces == "" }

// FallBack returns the commands by which the Stuck refills of an app begin again with another backup,
// which has so many instances.
func FallBack(v state.View, id dcos.AppID, from dcos.BackupSource, instances uint32) (cmds []state.Command, _ error) {
	for _, old := range v.RefillsOf(id) {
		if !Stuck(old) {
			continue
		}
		if instances != old.Instances || instances > 1 && from.Place.URL != old.Source.Place.URL { // their numbers may differ
			return nil, fmt.Errorf("%w: backup %s has other instances than %s: restore it under another id", dcos.ErrConflict, from.Name, old.Source.Name)
		}
		r := dcos.Refill{App: id, Source: from, Number: old.Number, Instances: instances, CreatedAt: old.CreatedAt}
		cmds = append(cmds, state.PutRefill{Refill: *old, Remove: true}, state.PutRefill{Refill: r})
	}
	return append(cmds, state.SetRecovered{App: id, Backup: from.Name}), nil
}

// Refiller is the scheduler's reconciler for refills.
type Refiller struct{ current bool }

// Absorb calls due for a refill that has changed.
func (f *Refiller) Absorb(_ state.View, ch *state.Change, due func(id string)) {
	switch ch.Table {
	case state.TableRefills:
		due(ch.Key)
	case state.TableReservations:
		f.current = false
	}
}

// Due names every refill the first time, and when homes have come or gone.
func (f *Refiller) Due(v state.View, due func(id string)) {
	if !f.current {
		f.current = true
		for r := range v.Refills() {
			due(string(r.Pod()))
		}
	}
}

// Reconcile returns the next command for a refill, and when to ask again.
func (*Refiller) Reconcile(v state.View, _ *placement.Index, id string, now dcos.Time) (_ []state.Command, wake dcos.Time, place bool) {
	r, ok := v.Refill(dcos.AppID(id))
	if !ok {
		return nil, 0, false
	}
	home, housed := v.HomeAt(r.Home)
	_, keepsOld := v.HomeAt(r.Replaces)
	var cmd state.Command
	switch {
	case r.FilledAt != 0 && !keepsOld, r.FilledAt == 0 && !housed && needless(v, r):
		cmd = state.PutRefill{Refill: *r, Remove: true}
	case r.FilledAt != 0 || r.Home == "":
		return nil, 0, false
	case !housed || pointless(v, r, &home):
		cmd = state.PutRefill{Refill: r.Anew()}
	default:
		cmd = fillNext(v, *r, &home, now)
	}
	return together(cmd).Commands, now.Add(lookEvery), false
}

// pointless reports whether a home is not to be filled any further. Above all, a machine that returns
// in time has newer data than the backup.
func pointless(v state.View, r *dcos.Refill, home *state.Home) bool {
	lost := func(id dcos.NodeID) bool {
		n, ok := v.Node(id)
		return !ok || n.State == dcos.NodeLost
	}
	row, ok := v.App(r.App)
	old, keepsOld := v.HomeAt(r.Replaces)
	return !ok || row.Deleting || lost(home.Node) || keepsOld && (!lost(old.Node) || !valueOf(row.App.Residency).Restore)
}

// fillNext returns the next command for filling a home, or nil.
func fillNext(v state.View, r dcos.Refill, home *state.Home, now dcos.Time) state.Command {
	vol := home.Volumes[min(int(r.Step), len(home.Volumes)-1)]
	var done *dcos.Task
	var failure string
	switch pod, ok := v.App(r.Pod()); {
	case ok && pod.Deleting, r.Problem != "" && now < r.ProblemAt.Add(refillAfter):
	case ok && pod.App.IsCommand():
		done, failure = outcome(v, r.Pod(), vol, now)
	default:
		put, err := create(v, now, filler(v, &r, vol, len(home.Volumes)))
		if err == nil {
			return together(state.PutRefill{Refill: r}, put)
		}
		failure = err.Error()
	}
	switch {
	case failure != "":
		r.Problem, r.ProblemAt = failure, now
	case done == nil:
		return nil
	default:
		if r.Step, r.Problem, r.ProblemAt = r.Step+1, "", 0; int(r.Step) >= len(home.Volumes) {
			r.FilledAt = now
		}
	}
	return state.PutRefill{Refill: r}
}

// filler returns the pod that fills one of so many volumes of a home.
func filler(v state.View, r *dcos.Refill, vol *dcos.Volume, volumes int) *dcos.App {
	row, _ := v.App(r.App) // see pointless
	like, from := *row.App, r.Source
	if s := seriesAt(v, from.Place); s != nil && !s.Stopped && r.Problem != "" {
		from.Place = s.Place() // the way to it may have been mended
	}
	if like.CutOff() && like.Isolated {
		like.Isolate()
	}
	pod, c := commandOn(&like, r.Pod(), from.Place, false, vol)
	c.RunStore("fill", partName(int(r.Number), vol), c.Mounts[0].Path, strconv.Itoa(int(r.Instances)*volumes))
	from.RestoreInto(pod, c, KindVolumes)
	return pod
}
