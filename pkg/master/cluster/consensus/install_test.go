package consensus

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/dcos-go/dcos/pkg/journal"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// slowToOpen is a directory whose files take five seconds to open.
type slowToOpen struct{ journal.FS }

func (s slowToOpen) Open(name string) (journal.File, error) {
	<-time.After(5 * time.Second)
	return s.FS.Open(name)
}

// For the core, a snapshot is applied once it is durable.
func TestAReadWaitsUntilTheSnapshotThatHoldsItIsInstalled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, g := testContext(t), newGroup(t, Options{})
		g.boot(1)
		leader := g.leader(ctx)
		must(t, put(ctx, leader, "seen"))
		log, snaps := g.disks(2)
		must(t, Join(log, Identity{cluster, 2}))
		learner := g.start(2).raft
		learner.snaps.fs = slowToOpen{snaps}
		must(t, leader.AddLearner(ctx, 2))
		sleep.For(ctx, 4*time.Second)
		if _, ok := learner.View().Token("seen"); ok {
			t.Fatal("the snapshot is installed before the read")
		}
		v, err := learner.Read(ctx)
		must(t, err)
		if _, ok := v.Token("seen"); !ok {
			t.Error("the read lacks an acknowledged write")
		}
	})
}
