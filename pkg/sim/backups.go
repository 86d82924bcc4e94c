package sim

import (
	"slices"
	"strconv"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/data/backups"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/state"
)

// savesItself reports whether a service is to run the release that has the key backup.
func savesItself(v state.View, s *dcos.Service) bool {
	cfg, ok := v.ServiceConfig(s.ID, s.Target)
	return ok && cfg.Spec == laterRing
}

// beingRestored reports whether new instances of the service would get the data of a backup.
func beingRestored(v state.View) bool {
	s, ok := v.Service(ringID)
	if !ok {
		return false
	}
	cfg, ok := v.ServiceConfig(s.ID, s.Target)
	return ok && cfg.Restore != nil
}

// backUp returns the command that makes a backup of the service or the store due, and turns backups on if
// they are off.
func backUp(v state.View, of dcos.AppID) (state.Command, error) {
	want := backups.Settings{Target: dcos.BackupPlace{URL: "/backups"}, Schedule: backups.Never, Keep: 1}
	s, err := backups.Set(v, v.Time(), of, want, strconv.FormatUint(uint64(v.Index()), 10))
	if err != nil {
		return nil, err
	}
	s.Due = v.Time()
	all := state.All{Commands: []state.Command{state.PutBackups{Series: s}}}
	if of != ringID {
		return all, nil
	}
	tell, _, err := service.SetBackup(v, ringID, new(s.Place()))
	if tell != nil {
		all.Commands = append(all.Commands, tell)
	}
	return all, err
}

// seriesRow checks that the last backup stays, and that a new one is listed only after all steps
// that save and verify it.
func (c *checker) seriesRow(v state.View, ch *state.Change) {
	before, after := lastBackup(ch.Old), lastBackup(ch.New)
	if after < before {
		c.w.fail("backup %s is gone without a later one", before)
	}
	s, ok := v.Service(ringID)
	if row, _ := ch.New.(*dcos.BackupSeries); after == before || !ok || row.Of != ringID {
		return
	}
	c.w.count("service backup listed")
	for _, p := range s.Plans {
		if p.Name != service.PlanBackup {
			continue
		}
		for _, ph := range p.Phases[:len(p.Phases)-1] { // the last one prunes
			if slices.ContainsFunc(ph.Steps, func(st dcos.Step) bool { return st.State != dcos.StepComplete }) {
				c.w.fail("backup %s is listed without its phase %s", after, ph.Name)
			}
		}
	}
}

// lastBackup returns the name of the last backup in the row of a series, or "".
func lastBackup(row any) string {
	if s, _ := row.(*dcos.BackupSeries); s != nil && len(s.Backups) > 0 {
		return s.Backups[len(s.Backups)-1].Name
	}
	return ""
}

// sealedBackup is what the target knows of a backup.
type sealedBackup struct {
	name string
	era  dcos.Index
}

// newestBackups checks that a restore without a name would take the last backup that was acknowledged
// in its folder, whatever the clocks have said.
func (l *ledger) newestBackups(v state.View) {
	for _, of := range []dcos.AppID{storeID, ringID} {
		s, listed, err := backups.Choose(v, of, "", 0)
		if err != nil || listed.Name == l.backups[s.ID].name {
			continue
		}
		if last := l.backups[s.ID]; last.name > listed.Name && last.era >= s.Before() {
			l.w.fail("data is passed over: a restore of %s takes backup %s, but the newest is %s", of, listed.Name, last.name)
		}
	}
}
