package coverage

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"path"
	"reflect"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/data/backups"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	maxGaps    = 100
	maxChanges = 20 // of a step
	// frameworks stands for the owners of the volumes that no app has reserved.
	frameworks dcos.AppID = "/frameworks"
)

// Owners returns the services and apps that have persistent volumes, removed ones too, in order.
func Owners(v state.View) []dcos.AppID {
	all := map[dcos.AppID]bool{}
	for vol := range v.Volumes() {
		r, ok := v.Reservation(vol.Reservation)
		if !ok || vol.Dropped || vol.CopyOf != "" || r.App.IsBuilder() { // whose volume is a cache
			continue
		}
		id := cmp.Or(r.App, frameworks)
		if row, ok := v.App(id); ok && row.App.IsInstance() {
			id = row.App.Owner()
		}
		all[id] = true
	}
	for s := range v.AllSeries() {
		delete(all, backups.Trials(s).Present.Copy)
	}
	return slices.Sorted(maps.Keys(all))
}

// Active returns the series that go on, by what they are of.
func Active(v state.View) map[dcos.AppID]*dcos.BackupSeries {
	all := map[dcos.AppID]*dcos.BackupSeries{}
	for s := range v.AllSeries() {
		if !s.Stopped && v.HasOrigin(s) {
			all[s.Of] = s
		}
	}
	return all
}

// Change is what the plan or a new key does to the backups of one service or app.
type Change struct {
	Command state.All
	// Words say that to an operator.
	Words string
}

// Planner compares the series with the plan. It remembers only what packages say.
type Planner struct {
	packages map[*dcos.ServiceConfig]saving
}

// saving is what backups can do for some data.
type saving struct {
	possible bool
	lacks    string // continues a sentence that begins with the id
}

// Step returns the next commands: changes of series, or else the list of gaps.
func (c *Planner) Step(v state.View, now dcos.Time) (cmds []state.Command) {
	changes, gaps := c.Compare(v, now, maxChanges)
	for _, one := range changes {
		cmds = append(cmds, one.Command)
	}
	first := gaps[:min(len(gaps), maxGaps)]
	if old, ok := v.BackupPlan(); ok && len(cmds) == 0 && (!slices.Equal(old.Gaps, first) || old.MoreGaps != len(gaps)-len(first)) {
		p := *old
		p.Gaps, p.MoreGaps = first, len(gaps)-len(first)
		cmds = append(cmds, state.PutBackupPlan{Plan: p})
	}
	return cmds
}

// Compare returns at most limit changes that are due, and the data that no backup covers after them.
func (c *Planner) Compare(v state.View, now dcos.Time, limit int) (changes []Change, gaps []dcos.BackupGap) {
	known, active, restoring := c.packages, Active(v), maps.Collect(v.Restores())
	c.packages = map[*dcos.ServiceConfig]saving{}
	p, planned := v.BackupPlan()
	for _, id := range slices.Compact(slices.Sorted(slices.Values(slices.AppendSeq(Owners(v), maps.Keys(active))))) {
		if restoring[id] != nil {
			continue
		}
		can, wanted := c.savingOf(v, id, known), planned && !excepted(p, id)
		if can.possible && len(changes) < limit {
			switch one, err := change(v, now, id, active[id], wanted); {
			case err != nil && active[id] == nil:
				can.lacks = fmt.Sprintf("cannot be backed up yet: %.300s", err)
			case err == nil && one.Words != "":
				changes = append(changes, one)
			}
		}
		if !planned && active[id] == nil {
			can.lacks = cmp.Or(can.lacks, "has no backups")
		}
		if can.lacks != "" && (wanted || !planned) {
			gaps = append(gaps, dcos.BackupGap{Of: id, Why: can.lacks})
		}
	}
	for row := range v.Apps() {
		if id := row.App.ID; !row.Deleting && len(row.App.NetworkVolumes()) > 0 && (!planned || !excepted(p, id)) {
			gaps = append(gaps, dcos.BackupGap{Of: id, Why: "has network volumes, which only their storage system can back up"})
		}
	}
	return changes, gaps
}

func (c *Planner) savingOf(v state.View, id dcos.AppID, known map[*dcos.ServiceConfig]saving) saving {
	s, isService := v.Service(id)
	switch row, isApp := v.App(id); {
	case isApp && !row.Deleting && row.App.Resident():
		return saving{possible: true}
	case id == frameworks && !isService:
		return saving{lacks: "stands for the volumes of frameworks, which only those can back up"}
	case !isService:
		return saving{lacks: "is gone or uses no volumes, but has left some"}
	}
	cfg, _ := v.ServiceConfig(id, s.Target) // the state keeps it
	can, ok := known[cfg]
	if !ok {
		can = packageSaving(cfg)
	}
	c.packages[cfg] = can
	return can
}

func packageSaving(cfg *dcos.ServiceConfig) saving {
	def, err := service.Open(cfg)
	if err != nil {
		return saving{lacks: "has a package that cannot be read"}
	}
	switch pods, saves := def.Unsaved(); {
	case !saves:
		return saving{lacks: fmt.Sprintf("has the package %s %s, which does not say how to back it up", cfg.Package, cfg.Version)}
	case len(pods) > 0:
		return saving{true, "has backups without the volumes of " + strings.Join(pods, " and ")}
	}
	return saving{possible: true}
}

// change returns what is to be done for a service or app with the series old, which may be nil. It is
// zero if all is well.
func change(v state.View, now dcos.Time, id dcos.AppID, old *dcos.BackupSeries, wanted bool) (none Change, err error) {
	var next dcos.BackupSeries
	switch p, planned := v.BackupPlan(); {
	case planned && old != nil && old.BegunAt < p.AllAsked && (old.Due == 0 || old.Due > p.AllAsked):
		next = *old
		next.Due = p.AllAsked
	case old != nil && !old.Inherits:
		if old.Target.Key == v.KeyForBackups().ID {
			return none, nil
		}
		next, err = SetOne(v, now, id, backups.Settings{}, Suffix(v, now, id))
	case old != nil && !wanted:
		return replace(v, old, nil)
	case !wanted || p.Saved == nil || !slices.Contains(p.Saved.Folders, path.Base(p.FolderFor(v.TeamOf(id)))): // the masters try the target first
		return none, nil
	case old != nil && old.Target == targetFor(v, p, id) && reflect.DeepEqual(backups.PolicyOf(old), PolicyOf(p)):
		return none, nil
	default:
		next, err = inherit(v, now, p, id, Suffix(v, now, id))
	}
	if err != nil {
		return none, err
	}
	return replace(v, old, &next)
}

// Suffix returns the part of a new folder's name that tells it from all others.
func Suffix(v state.View, now dcos.Time, id dcos.AppID) string {
	info, _ := v.Cluster()
	return fmt.Sprintf("%.5x", sha256.Sum256(fmt.Appendln(nil, info.ID, v.Index(), int64(now), id)))
}

// replace returns the change from one series to another. Either may be nil.
func replace(v state.View, old, next *dcos.BackupSeries) (c Change, _ error) {
	var place *dcos.BackupPlace
	if old != nil && (next == nil || next.ID != old.ID) {
		stopped := *old
		stopped.Stopped, c.Words = true, fmt.Sprintf("stop backing up %s, and keep its backups", old.Of)
		c.Command.Commands = append(c.Command.Commands, state.PutBackups{Series: stopped})
	}
	if next != nil {
		place, c.Words = new(next.Place()), fmt.Sprintf("back up %s to a new folder in %s", next.Of, next.Target.URL)
		if next.Revision != 0 {
			c.Words = fmt.Sprintf("go on backing up %s; the next backup removes %d of its %d", next.Of, len(backups.Going(v, next, v.Time())), len(next.Backups))
		}
		c.Command.Commands = append(c.Command.Commands, state.PutBackups{Series: *next})
	}
	s := cmp.Or(next, old)
	if s.App != nil {
		return c, nil
	}
	tell, restarts, err := service.SetBackup(v, s.Of, place)
	if tell != nil {
		c.Command.Commands = append(c.Command.Commands, tell)
	}
	if restarts {
		c.Words += "; its instances restart one at a time"
	}
	return c, err
}
