package state

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// movable returns a cluster at a level with a task on n1, and the plan that moves it to n2.
func movable(t *testing.T, level uint64) (*cluster, StartRebalance) {
	c := newCluster(t)
	c.must(InitCluster{Info: dcos.ClusterInfo{ID: "c", Name: "c", Level: level}})
	c.must(PutNode{Node: testNode("n1")})
	c.must(PutNode{Node: testNode("n2")})
	k := c.start(testApp("/a", 1))[0]
	c.place(k.ID, "n1")
	c.report(k.ID, dcos.TaskRunning)
	for d, ok := c.s.View().DeploymentOf("/a"); ok; d, ok = c.s.View().DeploymentOf("/a") {
		c.must(AdvanceDeployment{ID: d.ID, Step: d.Step})
	}
	return c, StartRebalance{Moves: []PlannedMove{{Task: k.ID, To: "n2", Goal: MoveEmpty}}, Close: []dcos.NodeID{"n1"}}
}

func TestAPlanNeedsLevelFourAndSurvivesASnapshot(t *testing.T) {
	t.Parallel()
	c, start := movable(t, 3)
	cmds := []Command{SetRebalancePolicy{Policy: RebalancePolicy{Pack: true}}, start, BeginMove{Plan: 1, To: "n2"}}
	for _, cmd := range cmds {
		if err := c.refusal(dcos.ErrConflict, cmd); !strings.Contains(err.Error(), "dcos upgrade finish") {
			t.Errorf("%T: %v", cmd, err)
		}
	}
	c.must(RaiseLevel{Level: 4})
	for _, cmd := range cmds {
		c.must(cmd)
	}
	restored, err := Restore(bytes.NewReader(written(t, c.s.View())))
	if err != nil {
		t.Fatal(err)
	}
	v := restored.View()
	if m := v.MoveOf("/a"); m == nil || !v.Stays(m.Successor) || !v.Rebalance().Policy.Pack || v.Hash() != c.s.View().Hash() {
		t.Errorf("restored: %+v, %+v", v.Rebalance(), m)
	}
}

func TestBadOrRepeatedStepsOfAPlanChangeNothing(t *testing.T) {
	t.Parallel()
	c, start := movable(t, 4)
	one := start.Moves[0]
	for _, bad := range [][]PlannedMove{nil, {one, one}, {{Task: one.Task, To: "n1", Goal: MovePack}}, {{Task: one.Task, To: "n2"}}} {
		_ = c.refusal(dcos.ErrInvalid, StartRebalance{Moves: bad})
	}
	c.must(start)
	c.must(DeactivateNode{Node: "n2"})
	for _, early := range []Command{start, BeginMove{Plan: 1, To: "n2"}, BeginMove{Plan: 2, To: "n2"}, EndMove{Plan: 1}} {
		_ = c.refusal(dcos.ErrConflict, early)
	}
	if n := len(slices.Collect(c.s.View().TasksOf("/a"))); n != 1 {
		t.Fatalf("a move that cannot begin leaves %d instances", n)
	}
	c.must(ActivateNode{Node: "n2"})
	c.must(BeginMove{Plan: 1, To: "n2"})
	_ = c.refusal(dcos.ErrConflict, BeginMove{Plan: 1, To: "n2"})
	c.must(CancelRebalance{Plan: 1})
	for _, late := range []Command{start, CancelRebalance{Plan: 1}, EndMove{Plan: 1, Why: "late"}} {
		_ = c.refusal(dcos.ErrConflict, late)
	}
}
