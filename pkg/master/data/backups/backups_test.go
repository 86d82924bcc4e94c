package backups

import (
	"testing"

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
