package state

import (
	"bytes"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestBackupsNeedLevelFourAndSurviveASnapshot(t *testing.T) {
	t.Parallel()
	c, app := newCluster(t), dcos.App{ID: "/db", Cmd: "serve"}
	all := []Command{
		PutBackups{Series: dcos.BackupSeries{ID: "db-1", Of: "/db", App: &app, Keep: 1, Backups: []dcos.Backup{{Name: "1", Bytes: 2}}}},
		PutRestore{Restore: dcos.VolumeRestore{App: app, Volumes: [][]dcos.VolumeID{{"v"}}}},
		PutService{Service: dcos.Service{ID: "/s", Target: 1}, Add: &dcos.ServiceConfig{Service: "/s", Number: 1, Backup: &dcos.BackupPlace{URL: "/b/s"}}},
	}
	c.must(InitCluster{Info: dcos.ClusterInfo{ID: "c", Name: "c", Level: 3}})
	for _, cmd := range all {
		c.refuse(dcos.ErrConflict, cmd)
	}
	c.must(RaiseLevel{Level: 4})
	for _, cmd := range all {
		c.must(cmd)
		c.refuse(dcos.ErrConflict, cmd) // it is applied once
	}
	var file bytes.Buffer
	if err := c.s.View().WriteSnapshot(&file); err != nil {
		t.Fatal(err)
	}
	restored, err := Restore(&file)
	if err != nil {
		t.Fatal(err)
	}
	if s, ok := restored.View().Series("db-1"); !ok || s.Backups[0].Bytes != 2 || restored.View().Hash() != c.s.View().Hash() {
		t.Errorf("restored: %+v", s)
	}
}
