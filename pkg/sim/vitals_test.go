package sim

import (
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestTheEndOfALateTaskHasItsOwnTimeToReachTheState(t *testing.T) {
	w := threeMasters(t)
	m, v := w.machines[0], state.New().View()
	do := func(c state.Command) {
		var res state.Result
		if v, res, _ = v.Try(dcos.TimeOf(epoch), c); res.Err() != nil {
			t.Fatal(res.Err())
		}
	}
	do(state.InitCluster{Info: dcos.ClusterInfo{ID: cluster, Name: "sim", Level: state.Level}})
	do(state.PutNode{Node: m.config().Node})
	do(state.PutApp{App: dcos.App{ID: "/a", Cmd: "run", Instances: 1, Need: resource.Set{CPUs: 20, Mem: resource.Whole(16)}}})
	row, _ := v.App("/a")
	do(state.AddTasks{App: "/a", Version: row.App.Version, Count: 1})
	id := newest(v, "/a")
	do(state.Place{Items: []state.Placement{{Task: id, Node: m.id}}})
	k, _ := v.Task(id)
	at := func(now time.Duration) string {
		w.now = now
		return caught(func() { w.check.compare(m, v) })
	}
	w.check.watchVitals()
	m.tasks[id] = &container{alive: true}
	at(0)
	m.tasks[id].alive, w.check.procs[seat{m.id, id}] = false, &proc{on: m, epoch: k.Epoch}
	if got := at(unheard) + at(2*unheard); got != "" {
		t.Errorf("too early: %s", got)
	}
	if got := at(2*unheard + time.Second); !strings.Contains(got, "has ended") {
		t.Errorf("got %q", got)
	}
}
