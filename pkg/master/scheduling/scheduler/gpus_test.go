package scheduler_test

import (
	"fmt"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// addGPUNode adds a node with 8 CPUs.
func (w *world) addGPUNode(i int, gpus int64, model, mem string) {
	n := node(i, 8)
	n.Total.GPUs, n.Attributes = gpus, map[string]string{dcos.AttributeGPUModel: model, dcos.AttributeGPUMem: mem}
	w.must(state.PutNode{Node: n})
}

func (w *world) wantOn(id dcos.AppID, i int) {
	w.obey(nil)
	for _, k := range w.tasks(id) {
		if k.Node != nodeID(i) {
			w.fatal("%s is on %q, want node %d", k.ID, k.Node, i)
		}
	}
}

func TestWorkWithoutGPUsLeavesThemTheirCPUs(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.addNodes(1, 8)
	w.addGPUNode(1, 2, "T4", "1")
	w.addGPUNode(2, 2, "T4", "1")
	w.deploy("/busy", 1, 1, 10, `,"gpus":2`+onHost(2))
	w.deploy("/half", 1, 3, 10, `,"gpus":1`+onHost(1))
	w.obey(nil)
	w.deploy("/web", 2, 4, 10, "")
	w.wantOn("/web", 0)
	w.deploy("/more", 1, 5, 10, "") // the best fit would take the last CPUs of a free GPU
	w.wantOn("/more", 2)
}

func TestTasksAskForGPUsByModelAndMemory(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.addGPUNode(0, 4, "NVIDIA A100-SXM4-40GB,Tesla T4", "15360")
	w.addGPUNode(1, 4, "NVIDIA A100-SXM4-80GB", "81920")
	w.addGPUNode(2, 4, "NVIDIA A10", "23028")
	for i, c := range []struct {
		fields string
		node   int
	}{{`"gpuModel":"a100"`, 1}, {`"gpuModel":"A10"`, 2}, {`"gpuModel":"T4, A100 SXM4 40GB"`, 0}, {`"gpuMem":23029`, 1}} {
		id := fmt.Sprint("/a", i)
		w.deploy(id, 1, 1, 10, `,"gpus":1,`+c.fields)
		w.wantOn(dcos.AppID(id), c.node)
	}
	w.deploy("/none", 1, 1, 10, `,"gpus":1,"gpuModel":"T4"`)
	w.rest()
	w.wantWhy("/none", "gpuModel matches T4")
}

func TestSharesArePackedOnFewGPUsAndCountAgainstALimit(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.addGPUNode(0, 3, "T4", "1")
	w.must(state.PutRole{Role: "lab"}, state.PutQuota{Role: "lab", Quota: dcos.Quota{Limit: resource.Limit{GPUs: new(int64(1))}}})
	w.deploy("/small", 5, 0.1, 10, `,"gpuShare":0.3,"role":"lab"`)
	w.obey(map[dcos.AppID]int{"/small": 3})
	w.deploy("/large", 3, 0.1, 10, `,"gpuShare":0.6`)
	w.obey(map[dcos.AppID]int{"/large": 2})
	w.wantWhy("/large", "needs 0.6 gpus", "no more than 0.4 free")
	w.deploy("/rest", 3, 0.1, 10, `,"gpuShare":0.4`)
	w.obey(map[dcos.AppID]int{"/rest": 2})
}

func TestDisplacementClearsOneGPUOfItsShares(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.addGPUNode(0, 2, "T4", "1")
	w.deploy("/low", 4, 0.1, 10, `,"gpuShare":0.5,"priority":"low"`)
	w.obey(map[dcos.AppID]int{"/low": 4})
	w.rank("/whole", dcos.PriorityHigh, 1, 1, `,"gpus":1`)
	w.expectVictims(map[dcos.AppID]int{"/low": 2})
	w.obey(map[dcos.AppID]int{"/whole": 1, "/low": 2})
	w.rank("/part", dcos.PriorityHigh, 1, 1, `,"gpuShare":0.4`)
	w.expectVictims(map[dcos.AppID]int{"/low": 1})
	w.obey(map[dcos.AppID]int{"/whole": 1, "/part": 1, "/low": 1})
}

func TestPoolsRentForSharesOfTheirModel(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	gpuType := machineType("gpu", 8, 32, 100)
	gpuType.Size.GPUs = 2
	for name, model := range map[string]string{"a": "T4", "b": "A100"} {
		w.addPool(name, func(p *dcos.Pool) {
			p.Types, p.Attributes = []dcos.MachineType{gpuType}, map[string]string{dcos.AttributeGPUModel: model}
		})
	}
	w.deploy("/a", 3, 1, 10, `,"gpuShare":0.6,"gpuModel":"A100"`)
	w.wantRent("b/gpu b/gpu")
	w.arrive()
	w.obey(map[dcos.AppID]int{"/a": 3})
}
