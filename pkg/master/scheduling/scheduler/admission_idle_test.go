package scheduler_test

import (
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestEfficiencyAJobWithBestEffortWorkersRunsInAFullCluster(t *testing.T) {
	t.Parallel()
	w := newServiceWorld(t, 2)
	w.occupy(2, 900)
	w.settleService()
	cfg := sized("/z", 600)
	cfg.Spec = "level: 4" + strings.Replace(cfg.Spec, "count: 2", "priority: best-effort, count: 2", 1)
	w.do(service.Install(w.store.View(), cfg, nil))
	w.settleService()
	if w.count("/z/driver-0", dcos.TaskRunning) != 1 || w.count("/z/worker-0", dcos.TaskWaiting) != 1 {
		t.Fatalf("want a driver, and workers that wait until something is idle: %s", w.why("/z/worker-0").Summary)
	}
	idle := dcos.Size{CPUs: resource.Whole(2), Mem: resource.Whole(700)}
	for n := range w.store.View().Nodes() {
		w.must(state.SetIdle{Items: []state.Idle{{Node: n.ID, Size: idle}}})
	}
	w.settleService()
	w.want("/z", "running")

	first := w.tasks("/z/worker-0")[0]
	w.evict(first)
	w.live(w.now + 5000)
	if w.want("/z", "running"); w.tasks("/z/worker-0")[0].ID == first.ID || w.count("/z/worker-0", dcos.TaskRunning) != 1 {
		t.Errorf("the evicted worker is not back: %s", w.why("/z/worker-0").Summary)
	}
	w.complete("/z")
	w.want("/z", "finished")
}
