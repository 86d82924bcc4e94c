package scale_test

import (
	"slices"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestScalingDownKeepsZonesAndHostsEven(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 2, 32)
	l := w.put(web, "a", usual)
	l.requests = 400
	w.run(time.Minute)
	first, _ := w.store.View().Node(w.nodes[0])
	w.must(state.PutNode{Node: dcos.Node{
		ID: "node-b", Hostname: "host-b", Zone: "b", Addr: first.Addr, IP: first.IP, Boot: "1", Isolation: first.Isolation, Total: first.Total,
	}})
	l.requests = 800 // the youngest instances are in the new zone
	w.run(time.Minute)
	l.requests = 400
	w.run(3 * calm)
	w.has(web, 4, "steady")
	on := map[dcos.NodeID]int{}
	for k := range w.store.View().TasksOf(web) {
		if k.State == dcos.TaskRunning {
			on[k.Node]++
		}
	}
	if on["node-b"] != 2 || on[w.nodes[0]] != 1 || on[w.nodes[1]] != 1 {
		t.Errorf("instances by node: %v", on)
	}
}

func TestInstancesThatOverloadMakesUnhealthyStillRaiseTheNumber(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 3, 32)
	l := w.put(web, "a", `{"min":2,"max":50,"cpu":50}`)
	l.cores = 1
	w.run(time.Minute)
	failing := dcos.NewHealth(dcos.HealthResults{Seen: 1, Failing: 1, Failures: 1, NotReady: true})
	for k := range w.store.View().TasksOf(web) {
		status := dcos.Status{Task: k.ID, Epoch: k.Epoch, Seq: k.StatusSeq + 1, State: dcos.TaskRunning, At: w.now, Health: failing}
		w.must(state.TaskStatuses{Node: k.Node, Statuses: []dcos.Status{status}})
	}
	if n := w.running(web); n != 0 {
		t.Fatalf("%d instances are ready", n)
	}
	w.startup, l.cores = time.Hour, 10 // each uses all that it may
	w.run(10 * time.Minute)
	w.has(web, 4, "growing", "cpu is at 100% on 2 instances")
}

func TestWarmingUpIsNoLoad(t *testing.T) {
	t.Parallel()
	for lasts, rule := range map[time.Duration]string{
		50 * time.Second:  `{"min":2,"max":50,"cpu":50}`,
		170 * time.Second: `{"min":2,"max":50,"cpu":50,"warmUpSeconds":180}`,
	} {
		w := newWorld(t, 2, 32)
		l := w.put(web, "a", rule)
		l.warmUp = lasts
		w.run(lasts)
		w.has(web, 2, "steady", "to warm up is no load")
		w.run(calm)
		l.cores = 1.5 // the third instance shares a node with a warm one
		w.run(calm)
		w.put(web, "b", rule)
		w.run(3 * calm)
		if w.has(web, 3, "steady"); len(w.scaled) != 1 {
			t.Errorf("%+v", w.scaled)
		}
	}
}

func TestScalingDownStopsTheWorkersWithTheLeastWork(t *testing.T) {
	t.Parallel()
	for _, jobs := range [][]float64{{0, 0, 9, 6}, {9, 6, 0, 0}, {0, 9, 1, 6}, {9, 1, 6, 1}} {
		w := newWorld(t, 2, 32)
		l := w.put(worker, "a", `{"min":4,"max":4,"metric":{"target":10}}`)
		l.reading = func(i int) (float64, string) { return jobs[i-1], "" }
		w.run(time.Minute)
		before := slices.Collect(w.store.View().TasksOf(worker))
		w.put(worker, "a", `{"min":2,"max":4,"metric":{"target":10}}`)
		w.run(2 * calm)
		for i, k := range before {
			if w.store.View().Stays(k.ID) != (jobs[i] > 1) {
				t.Errorf("with %v jobs, worker %d has met the wrong fate: %+v", jobs, i, w.scaled)
			}
		}
	}
}
