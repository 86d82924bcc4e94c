package data

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/data/backups"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestRestoredMastersNameSilentNodesAndFoundVolumes(t *testing.T) {
	t.Parallel()
	w := v1test.BackupWorld(t)
	w.Do(w.View().AfterRestore()...)
	v1test.Find(t, w.Problems(t), "Nodes have not told which volumes they have")
	older := dcos.DiskVolume{ID: "db#d#1", Size: 1000, Sealed: 2, Instance: w.View().Homes("/db")[0].Instance}
	w.Do(state.ReportSurvey{Node: "n1", Inventory: dcos.Inventory{Volumes: []dcos.DiskVolume{{ID: "shop_db#d#1", Size: 1000, Epoch: 2}, older}}})
	p := v1test.Find(t, w.Problems(t), "Volumes were found that no instance uses")
	if !strings.Contains(p.Cause, "/shop/db") || !strings.Contains(p.Act, "destroy them: db#d#1.") {
		t.Errorf("got %+v", p)
	}
}

func TestRestoredMastersSealBackupsWithAnEraThatTheirRestoresLeaveOut(t *testing.T) {
	t.Parallel()
	w := v1test.BackupWorld(t)
	do := w.Granted(t, "ann", "/=full")
	w.Settled(t)(service.Install(w.View(), v1test.SavingConfig(), nil))
	var eras []string
	w.Reports = func(def *dcos.App, s *dcos.Status) {
		if !def.IsCommand() || s.State != dcos.TaskFinished {
			return
		}
		switch c := def.Pod.Containers[0]; {
		case slices.Contains(c.Args, "seal"):
			eras = append(eras, "seal "+c.Env["DCOS_BACKUP_ERA"])
		case c.Env["DCOS_RESTORE"] != "":
			eras = append(eras, "before "+c.Env["DCOS_RESTORE_BEFORE"])
		}
	}
	for _, id := range []string{"db", "s"} {
		do(200, "PUT /dcos/v1/backups/"+id+" "+v1test.ToBucket+"}")
	}
	w.Settle()
	w.Do(w.View().AfterRestore()...)
	for n := range w.View().Nodes() {
		w.Do(state.ReportSurvey{Node: n.ID})
	}
	do(201, `POST /dcos/v1/restores {"of":"db","as":"copy"}`)
	w.Settle()
	do(200, "POST /dcos/v1/backups/db")
	do(200, "POST /dcos/v1/backups/s")
	w.Settle()
	era := strconv.FormatUint(uint64(w.View().Restored()), 10)
	if want := []string{"seal ", "seal ", "before " + era, "seal " + era, "seal " + era}; !slices.Equal(eras, want) {
		t.Errorf("got %q, want %q", eras, want)
	}
}

func TestRestoredMastersLeaveTheNewestBackupToTheTargetAndRefillNothing(t *testing.T) {
	t.Parallel()
	w := v1test.BackupWorld(t)
	do := w.Granted(t, "ann", "/=full")
	do(200, "PUT /dcos/v1/backups/db "+v1test.ToBucket+"}")
	w.Settle()
	do(201, `POST /dcos/v1/restores {"of":"db","as":"early"}`)
	w.Do(w.View().AfterRestore()...)
	v1test.Says(t, do(200, "GET /dcos/v1/backups"), "may have newer backups")
	do(201, `POST /dcos/v1/restores {"of":"db","as":"late"}`)
	if r, _ := w.View().VolumeRestore("/late"); r.Source.Before == 0 || r.Source.Before != w.View().Restored() {
		t.Errorf("got %+v", r.Source)
	}
	do(201, `POST /dcos/v1/restores {"of":"db","as":"named","name":"20990101T000000Z"}`)
	v1test.Says(t, do(200, "POST /dcos/v1/backups/db"), "may have newer volumes")
	for n := range w.View().Nodes() {
		w.Do(state.ReportSurvey{Node: n.ID})
	}
	w.Settle()
	if r, ok := w.View().VolumeRestore("/early"); !ok || r.Step != 0 || w.View().ActiveSeries("/db").Behind != 0 {
		t.Errorf("got %+v and %+v", r, w.View().ActiveSeries("/db"))
	}
	w.Settled(t)(state.DeleteApp{App: "/early", Force: true}, nil)
	if _, ok := w.View().VolumeRestore("/early"); ok || len(w.View().Homes("/early")) != 1 {
		t.Error("the restore must end, and leave its volumes")
	}
}

// sparing seals each backup at once, and spares the first.
type sparing struct{ service.Backups }

func (sparing) Follow(_ state.View, s *dcos.BackupSeries, _ dcos.Time) (dcos.BackupProgress, state.Command) {
	return dcos.BackupProgress{Sealed: true, Over: true, Report: fmt.Sprintf(dcos.BackupReportFormat, 1, true) + dcos.BackupReportSpares + s.Backups[0].Name}, nil
}

func TestASparedBackupStaysListedWithItsReason(t *testing.T) {
	t.Parallel()
	w := v1test.BackupWorld(t)
	w.Settled(t)(service.Install(w.View(), v1test.SavingConfig(), nil))
	do := w.Granted(t, "ann", "/=full")
	do(200, "PUT /dcos/v1/backups/s "+v1test.ToBucket+`,"keep":1}`)
	w.Settle()
	s := w.View().ActiveSeries("/s")
	do(200, "POST /dcos/v1/backups/s")
	for range 2 {
		cmds, _, _ := (&backups.Saver{Services: sparing{}}).Reconcile(w.View(), nil, s.ID, w.State().Time())
		w.Do(cmds...)
	}
	v1test.Says(t, do(200, "GET /dcos/v1/why/s"), s.Backups[0].Name+" of /s stays, because the later ones may be torn")
}

func TestTheFirstBackupOfRestoredMastersRemovesNone(t *testing.T) {
	t.Parallel()
	w := v1test.BackupWorld(t)
	do := w.Granted(t, "ann", "/=full")
	do(200, "PUT /dcos/v1/backups/db "+v1test.ToBucket+`,"keep":1}`)
	w.Settle()
	w.Do(w.View().AfterRestore()...)
	for n := range w.View().Nodes() {
		w.Do(state.ReportSurvey{Node: n.ID})
	}
	for _, want := range []int{2, 1} {
		do(200, "POST /dcos/v1/backups/db")
		if w.Settle(); len(w.View().ActiveSeries("/db").Backups) != want {
			t.Errorf("want %d backups in %+v", want, w.View().ActiveSeries("/db"))
		}
	}
}
