package state

import (
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

func gpuApp(id string, instances uint32, gpus resource.Scalar) dcos.App {
	a := testApp(id, instances)
	a.Need = resource.Set{CPUs: 100}.WithGPUs(gpus)
	return a
}

func TestTwoFreeHalvesAreNoGPU(t *testing.T) {
	t.Parallel()
	c := oneNode(t, Level)
	n := testNode("n1")
	n.Total.GPUs = 2
	c.must(PutNode{Node: n})
	halves := c.runOn(gpuApp("/half", 4, 500))
	whole, most := c.start(gpuApp("/whole", 1, 1000))[0], c.start(gpuApp("/most", 1, 600))[0]
	c.report(halves[0].ID, dcos.TaskKilled)
	c.report(halves[3].ID, dcos.TaskKilled)
	c.refuse(dcos.ErrExhausted, onN1(whole))
	c.refuse(dcos.ErrExhausted, onN1(most))
	c.must(PutRole{Role: "a"})
	c.refuse(dcos.ErrExhausted, Reserve{Reservation: dcos.Reservation{ID: "r", Node: "n1", Role: "a", Resources: resource.Set{GPUs: 1}}})

	v := reread(t, c.s.View()).View()
	free, _ := v.Free("n1")
	if used, _ := v.Consumed(dcos.DefaultRole); Check(v) != nil || free.MostGPUs() != 500 || free.AllGPUs() != 1000 || used.AllGPUs() != 1000 {
		t.Errorf("the snapshot has %s free and %s in use: %v", free, used, Check(v))
	}
	c.report(halves[1].ID, dcos.TaskKilled)
	c.place(whole.ID, "n1")
	c.refuse(dcos.ErrExhausted, onN1(most))
}

func TestAFullGPUKeepsItsNumber(t *testing.T) {
	t.Parallel()
	c := oneNode(t, Level)
	n := testNode("n1")
	n.Total.GPUs = 2
	c.must(PutNode{Node: n})
	for i, k := range c.runOn(gpuApp("/half", 3, 500)) {
		if got := k.Need.Shares[0].GPU; got != int32(1+i/2) {
			t.Errorf("task %d is on GPU %d", i, got)
		}
	}
}

func TestSharesModelsAndFaultsOfGPUsNeedLevelFive(t *testing.T) {
	t.Parallel()
	c := oneNode(t, 4)
	old := c.runOn(gpuApp("/old", 1, 1000))[0]
	model, mem, n := gpuApp("/model", 1, 1000), gpuApp("/mem", 1, 1000), testNode("n1")
	model.GPUModel, mem.GPUMem, n.GPUFaults = "T4", 1, []string{"a fault"}
	all := []Command{PutApp{App: gpuApp("/half", 1, 500)}, PutApp{App: model}, PutApp{App: mem}, PutNode{Node: n}}
	for _, cmd := range all {
		c.refuseWith(dcos.ErrConflict, cmd, "dcos upgrade finish")
	}
	c.must(RaiseLevel{Level: 5})
	for _, cmd := range all {
		c.must(cmd)
	}
	k := c.start(gpuApp("/new", 1, 100))[0]
	c.refuse(dcos.ErrExhausted, onN1(k))
	c.report(old.ID, dcos.TaskKilled)
	c.place(k.ID, "n1")
}

func TestOnlyTheStateChoosesTheGPUOfAShare(t *testing.T) {
	t.Parallel()
	c := oneNode(t, Level)
	for _, shares := range [][]resource.Share{{{GPU: 1, Part: 500}}, {{Part: 1000}}, {{Part: -500}}, {{Part: 1}, {Part: 1}}} {
		a := testApp("/a", 1)
		a.Need.Shares = shares
		c.refuse(dcos.ErrInvalid, PutApp{App: a})
	}
	c.refuse(dcos.ErrInvalid, PutApp{App: gpuApp("/a", 1, 1500)})
	n := testNode("n1")
	n.Total = n.Total.WithGPUs(1500)
	c.refuse(dcos.ErrInvalid, PutNode{Node: n})
}
