package backups

import (
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestNoBackupIsMadeWhileAWantedInstanceLacksItsVolume(t *testing.T) {
	t.Parallel()
	home, disk := dcos.NewReservationID("/db", "task"), resource.Set{Disk: 10}
	node := dcos.Node{ID: "n1", Hostname: "n1", Addr: "n1:1", IP: "192.0.2.1", Boot: "b", Isolation: dcos.IsolationProcess, Total: resource.Set{CPUs: 1, Mem: 1, Disk: 10}}
	for instances, fails := range map[uint32]bool{1: false, 2: true} {
		v, res, _ := state.New().View().Try(1000,
			state.InitCluster{Info: dcos.ClusterInfo{ID: "c", Level: state.Level}}, state.PutNode{Node: node},
			state.PutApp{App: dcos.App{ID: "/db", Cmd: "serve", Instances: instances}},
			state.Reserve{Reservation: dcos.Reservation{ID: home, Node: "n1", Role: dcos.DefaultRole, App: "/db", Resources: disk}},
			state.CreateVolume{Volume: dcos.Volume{ID: dcos.NewVolumeID("/db", "data", "task"), Reservation: home, Path: "data", Size: 10}})
		if err := res.Err(); err != nil {
			t.Fatal(err)
		}
		if err := checkSameData(v, &dcos.BackupSeries{Of: "/db", Backups: []dcos.Backup{{At: 2000, Instances: 2}}}); (err != nil) != fails {
			t.Errorf("%d instances with one of two volumes: %v", instances, err)
		}
	}
}

func TestBackupsDoNotWaitForATimeThatAWrongClockHasSet(t *testing.T) {
	t.Parallel()
	const nightly, day = "0 3 * * *", 24 * time.Hour
	now := dcos.TimeOf(time.Date(2027, 1, 15, 8, 0, 0, 0, time.UTC))
	tonight := next(nightly, now)
	for _, c := range []struct {
		name, schedule string
		due, want      dcos.Time
	}{
		{"on schedule", nightly, tonight, tonight},
		{"last night's began by a clock a little ahead", nightly, tonight.Add(day), tonight.Add(day)},
		{"a year ahead", nightly, tonight.Add(365 * day), now},
		{"asked for an hour ahead", "", now.Add(time.Hour), now},
		{"not asked for", "", 0, 0},
		{"late", nightly, now.Add(-time.Second), now.Add(-time.Second)},
	} {
		v, res, _ := state.New().View().Try(now, state.InitCluster{Info: dcos.ClusterInfo{ID: "c", Level: state.Level}})
		if err := res.Err(); err != nil {
			t.Fatal(err)
		}
		s := dcos.BackupSeries{Of: "/db", Schedule: c.schedule, Due: c.due, Stopped: true, Trials: &dcos.BackupTrials{Schedule: c.schedule, Due: c.due}, Rules: &dcos.BackupRules{Trials: c.schedule}}
		one := turn{view: v, now: now, s: s}
		one.try()
		one.save()
		if got := one.s; got.Due != c.want || Trials(&got).Due != c.want {
			t.Errorf("%s: the backup is due at %s and the trial at %s, want %s", c.name, got.Due, Trials(&got).Due, c.want)
		}
	}
}
