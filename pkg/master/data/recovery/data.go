package recovery

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/data/backups"
	"github.com/dcos-go/dcos/pkg/master/data/coverage"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/state"
)

// data gives each service and app its backup, and a new series.
func (b *builder) data() {
	active, had := coverage.Active(b.before), map[dcos.AppID]bool{}
	for _, id := range slices.AppendSeq(coverage.Owners(b.before), maps.Keys(active)) {
		had[id] = true
	}
	for id := range b.before.Restores() {
		had[id] = true
	}
	b.endSeries()
	for s := range b.before.Services() {
		b.service(s.ID, had[s.ID], b.successor(active[s.ID]))
		delete(had, s.ID)
	}
	for _, id := range slices.Sorted(maps.Keys(had)) {
		if row, ok := b.v.App(id); ok && !row.Deleting && row.App.Resident() {
			b.successor(active[id])
			b.app(id)
		} else {
			b.note("the volumes of %s belonged to no app, and are not restored: `dcos backup list` may still have them", id)
		}
	}
}

// endSeries stops all series, and what their tasks were doing. Their backups stay listed.
func (b *builder) endSeries() {
	for row := range b.v.Apps() {
		if row.App.IsCommand() {
			b.do(row.Removal()...)
		}
	}
	for old := range b.v.AllSeries() {
		s := *old
		s.Target, s.Stopped, s.Attempt, s.Problem, s.ProblemAt = b.movedSeries(old), true, nil, "", 0
		if row, ok := b.v.App(s.Of); ok && s.App != nil && b.before.HasOrigin(old) { // only its volumes may have told that
			s.Origin = uint64(row.Incarnation)
		}
		b.do(state.PutBackups{Series: s})
	}
	for old := range b.v.Refills() {
		r := old.Anew()
		r.Source.Place, r.Problem, r.ProblemAt = b.moved(r.Source.Place), "", 0
		b.do(state.PutRefill{Refill: r})
	}
}

// successor continues a series, which may be nil, in a new folder. It returns that, or nil.
func (b *builder) successor(old *dcos.BackupSeries) *dcos.BackupPlace {
	if old == nil || b.Rehearsal {
		return nil
	}
	want := backups.Settings{Target: b.movedSeries(old), TrialStart: new(!backups.Trials(old).NoStart)}
	s, err := coverage.SetOne(b.v, b.At, old.Of, want, coverage.Suffix(b.v, b.At, old.Of))
	if err != nil {
		b.note("the backups of %s do not go on in %s: %v", old.Of, old.Target.URL, err)
		return nil
	}
	s.Schedule, s.Keep, s.Rules, s.Hooks, s.Inherits = old.Schedule, old.Keep, old.Rules, old.Hooks, old.Inherits
	b.do(state.PutBackups{Series: s})
	return new(s.Place())
}

// source returns the backup that a service or app starts from, or nil. Series that were stopped count,
// since their successors may have none yet.
func (b *builder) source(id dcos.AppID) (from *dcos.BackupSource, best Stored) {
	var notes []string
	var late bool // best is after its limit
	for s := range b.before.AllSeries() {
		if s.Of != id || !b.before.HasOrigin(s) {
			continue
		}
		upTo := b.limit(s)
		found := b.newest(s, upTo)
		after := upTo != "" && found.Name > upTo
		if found.Name != "" && (from == nil || !after && (late || found.Name > best.Name) || late && found.Name < best.Name) {
			b.inUseFirst(s, found.Instances)
			from, best, late, notes = &dcos.BackupSource{Place: b.moved(s.Place()), Name: found.Name}, found, after, backups.Notes(s)
		}
	}
	if b.Notes = append(b.Notes, notes...); late {
		b.note("%s has no backup that is old enough, and gets a later one", id)
	}
	if best.Changed {
		b.note("files of %s changed while backup %s was made, so they may not fit together: `dcos backup list %[1]s` shows the others", id, best.Name)
	}
	return from, best
}

// limit returns the name up to which the backups of a series are wanted, or "". What an earlier
// recovery has passed over is no part of this cluster's past.
func (b *builder) limit(s *dcos.BackupSeries) (upTo string) {
	if b.Then {
		upTo = b.Backup
	}
	if s.Stopped && s.BegunAt < b.before.Recovery().At {
		return cmp.Or(b.earlier(s.Of).Backup, upTo)
	}
	return upTo
}

// earlier returns what the last recovery gave to a service or app, which may be zero.
func (b *builder) earlier(id dcos.AppID) (none dcos.RecoveredPart) {
	for _, p := range b.before.Recovery().Parts {
		if p.Of == id {
			return p
		}
	}
	return none
}

// inUseFirst sorts the numbers in an app's backup as its instances would get their homes. Those that
// it was using keep their order of age.
func (b *builder) inUseFirst(s *dcos.BackupSeries, numbers []uint32) {
	homes, rank := b.before.Homes(s.Of), map[uint32]int{}
	for n, instance := range s.Saved {
		if i := slices.IndexFunc(homes, func(h state.Home) bool { return h.Instance == instance }); i < 0 {
			rank[uint32(n)] = len(homes) + 1
		} else if !homes[i].InUse {
			rank[uint32(n)] = i + 1
		}
	}
	slices.SortStableFunc(numbers, func(x, y uint32) int { return rank[x] - rank[y] })
}

// newest asks the folder of a series, which may have later backups than the state lists. If it has
// none of them, the list counts: the restore then fails until the folder is back, and nothing starts empty.
func (b *builder) newest(s *dcos.BackupSeries, upTo string) Stored {
	at := b.moved(s.Place())
	found, err := b.Find(b.v, at, upTo)
	// A bucket fails as a whole, but a directory may be open only to the user of its tasks.
	if err != nil && at.HostPath() == "" && strings.HasPrefix(at.URL, b.Target.URL+"/") && !errors.Is(err, dcos.ErrInvalid) {
		b.err = cmp.Or(b.err, err)
	}
	if len(s.Backups) == 0 {
		return found
	}
	last := s.Backups[len(s.Backups)-1]
	if found.Name < last.Name && !s.Stopped && !b.Then {
		b.note("the first master cannot read backup %s of %s in %s", last.Name, s.Of, at.URL)
	}
	if found.Name == "" {
		found.Name = last.Name
		for n := range last.Instances {
			found.Instances = append(found.Instances, n)
		}
	}
	return found
}

func (b *builder) service(id dcos.AppID, hadData bool, next *dcos.BackupPlace) {
	def, err := service.Wanted(b.v, id)
	if err != nil {
		b.note("%s is not restored: %v", id, err)
		return
	}
	from, found := b.source(id)
	then := b.Then || b.earlier(id) == dcos.RecoveredPart{Of: id, Backup: found.Name, Logs: false}
	if from != nil && def.KeepsLogs() && (then || found.Gap) {
		if from.At = backups.Began(from.Name); !then {
			b.note("the logs of %s have a gap, so none is replayed: `dcos backup restore %[1]s --at TIME` may get further", id)
		}
	}
	if pending := def.Config.Restore; pending != nil && from == nil {
		from = new(*pending)
		from.Place = b.moved(from.Place)
	}
	cmds, err := service.Redeploy(b.v, id, service.Anew{From: from, Backup: next, CA: b.New.CA.PEM()})
	if b.doAll(cmds, err); !hadData || len(cmds) == 0 {
		return
	}
	part := dcos.RecoveredPart{Of: id}
	if pods, _ := def.Unsaved(); from != nil {
		if part.Backup, part.Logs = from.Name, def.KeepsLogs() && from.At == 0; len(pods) > 0 {
			b.note("the volumes of %s in %s are in no backup, and start empty", strings.Join(pods, " and "), id)
		}
	}
	if part.Logs {
		part.LogsTo = found.LogsTo
	}
	b.Parts = append(b.Parts, part)
}

func (b *builder) app(id dcos.AppID) {
	from, found := b.source(id)
	if pending, ok := b.v.VolumeRestore(id); ok { // it begins again with its new volumes
		r := *pending
		r.Source.Place, found.Name = b.moved(r.Source.Place), r.Source.Name
		b.do(state.PutRestore{Restore: r})
	} else if from != nil {
		cmd, err := backups.Refill(b.v, b.At, id, *from, found.Instances)
		b.doAll([]state.Command{cmd}, err)
	}
	b.Parts = append(b.Parts, dcos.RecoveredPart{Of: id, Backup: found.Name})
}
