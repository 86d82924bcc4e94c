package scale_test

import (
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
