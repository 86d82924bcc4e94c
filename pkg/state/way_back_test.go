package state

import (
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestCancellingARestartReturnsToTheImageFromLevel5(t *testing.T) {
	t.Parallel()
	for level, want := range map[uint64]string{recordLevel - 1: "", recordLevel: digestA} {
		c, says := pinCluster(t, level)
		if err := says(c.place(c.start(pinnedApp(1))[0].ID, "n1"), digestA); err != nil {
			t.Fatal(err)
		}
		if c.must(CancelDeployment{ID: c.must(RestartApp{App: "/a", Force: true}).Deployment}); c.pin() != want {
			t.Errorf("level %d: pinned to %q", level, c.pin())
		}
	}
}

func TestADeletionMayNameItsVersion(t *testing.T) {
	t.Parallel()
	c, _ := pinCluster(t, Level)
	version := c.must(PutApp{App: testApp("/a", 1)}).Version
	c.refuse(dcos.ErrConflict, DeleteApp{App: "/a", Force: true, IfVersion: version - 1})
	c.must(DeleteApp{App: "/a", Force: true, IfVersion: version})
}

func TestARollbackToTheLastGoodVersionHasNoCanaries(t *testing.T) {
	t.Parallel()
	for _, rollback := range []bool{false, true} {
		c, _ := pinCluster(t, Level)
		put := PutApp{App: carefulApp(1, 1)}
		if good := c.must(put).Version; rollback {
			put.ImagesOf = good
		}
		c.complete()
		c.release(2, GoodRun)
		c.must(put)
		if d, _ := c.s.View().DeploymentOf("/a"); (d.Trial == nil) != rollback {
			t.Errorf("rollback %t: got %+v", rollback, d)
		}
	}
}
