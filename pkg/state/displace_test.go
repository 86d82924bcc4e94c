package state

import (
	"slices"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

func TestTasksOfAnEarlierLevelGiveWayAfterTheUpgradeButNeverInVain(t *testing.T) {
	t.Parallel()
	c := oneNode(t, 3)
	old := c.runOn(testApp("/old", 4))
	peer := c.start(testApp("/peer", 1))[0]
	clearing := func(k *dcos.Task, victims ...*dcos.Task) Displace {
		d := Displace{Task: k.ID, Node: "n1"}
		for _, v := range victims {
			d.Victims = append(d.Victims, v.ID)
		}
		return d
	}
	c.refuseWith(dcos.ErrConflict, clearing(peer, old[0]), "dcos upgrade finish")
	c.must(RaiseLevel{Level: 4})

	a := testApp("/urgent", 1)
	a.Priority, a.Need.CPUs = dcos.PriorityHigh, resource.Whole(2)
	urgent := c.start(a)[0]
	c.refuseWith(dcos.ErrConflict, clearing(peer, old[0]), "does not give way")
	c.refuseWith(dcos.ErrConflict, clearing(urgent, old[0], old[0]), "does not give way")
	c.refuseWith(dcos.ErrExhausted, clearing(urgent, old[0]), "would still have too little cpus")
	c.must(clearing(urgent, old[0], old[1]))
	c.refuseWith(dcos.ErrConflict, clearing(urgent, old[2], old[3]), "does not wait for room")

	c.report(old[0].ID, dcos.TaskKilled)
	c.refuse(dcos.ErrExhausted, onN1(peer))
	v := reread(t, c.s.View()).View()
	ended, _ := v.Task(old[0].ID)
	if free, _ := v.Placeable("n1"); Check(v) != nil || free.CPUs != 0 || len(slices.Collect(v.Awaiting("n1"))) != 1 || !ended.Preempted() {
		t.Errorf("the snapshot has %s to place, and the victim %+v: %v", free, ended, Check(v))
	}
	c.must(DropClaim{Task: urgent.ID})
	c.refuse(dcos.ErrConflict, DropClaim{Task: urgent.ID})
	c.place(peer.ID, "n1")
}
