package coverage

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/data/backups"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestAYearOfStatesIsThinnedOutAndOutlastsAnOutage(t *testing.T) {
	t.Parallel()
	start := dcos.TimeOf(time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC))
	v, _, _ := state.New().View().Try(start, state.InitCluster{Info: dcos.ClusterInfo{ID: "c", Level: state.Level}},
		state.PutBackupPlan{Plan: dcos.BackupPlan{Target: dcos.BackupPlace{URL: "/t"}, Random: "r", Keep: 1, Rules: &dcos.BackupRules{Months: 12}}})
	var names []string
	failed, saved := 0, 0
	for now := start; now < start.Add(365*24*time.Hour); now = now.Add(time.Minute) {
		p, _ := v.BackupPlan()
		if !StateDue(v, p, now) {
			continue
		}
		a := Attempt{To: StatePlace(v, p), Began: now}
		if now.Std().YearDay() == 100 {
			a.Err, failed = errors.New("away"), failed+1
		} else {
			a.Saved, saved = &dcos.SavedState{Name: StateName(names, now), At: now, Folders: Folders(v, p)}, saved+1
			names = append(names, a.Saved.Name)
			oldest, also := KeptStates(p, names)
			names = append(also, names[slices.Index(names, oldest):]...)
		}
		v, _, _ = v.Try(now, a.Record(v)...)
	}
	if saved != 364*24 || failed != 24*12 || len(names) != 48+28+11 || backups.Began(names[0]).Std().YearDay() != 31 {
		t.Errorf("%d saved, %d failed, %d kept from %s on", saved, failed, len(names), names[0])
	}
}
