package scheduler_test

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// addSmallNodes adds nodes with 4 CPUs and 4096 MiB.
func (w *world) addSmallNodes(n int) {
	for i := range n {
		small := node(i, 4)
		small.Total.Mem = resource.Whole(4096)
		w.must(state.PutNode{Node: small})
	}
}

// ask defines an app that asks for one CPU and that much memory.
func (w *world) ask(id string, instances, mib int, more string) {
	a, err := app.Parse(fmt.Appendf(nil, `{"id":%q,"cmd":"serve","instances":%d,"cpus":1,"mem":%d%s}`, id, instances, mib, more))
	if err != nil {
		w.fatal("parse: %v", err)
	}
	w.must(state.PutApp{App: a, Force: true})
}

func (w *world) book(id dcos.AppID, cpus resource.Scalar, mib int64) {
	if row, ok := w.store.View().App(id); ok {
		w.must(state.SetSizes{Items: []state.AppSize{{App: id, Config: row.App.LastConfigChange, Size: dcos.Size{CPUs: cpus, Mem: resource.Whole(mib)}}}})
	}
}

func (w *world) lend(node int, cpus resource.Scalar, mib int64) {
	w.must(state.SetIdle{Items: []state.Idle{{Node: nodeID(node), Size: dcos.Size{CPUs: cpus, Mem: resource.Whole(mib)}}}})
}

// wantWaiting lets the scheduler come to rest, and expects so many waiting tasks and words in why.
func (w *world) wantWaiting(id dcos.AppID, n int, words ...string) {
	w.rest()
	why, err := scheduler.Explain(w.store.View(), id, w.now)
	if got := w.count(id, dcos.TaskWaiting); err != nil || got != n {
		w.fatal("%d tasks wait, want %d: %s, %v", got, n, why.Summary, err)
	}
	for _, want := range words {
		if !strings.Contains(why.Summary, want) {
			w.fatal("why lacks %q: %s", want, why.Summary)
		}
	}
}

func TestASmallerSizeMakesRoomForWaitingTasks(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.addSmallNodes(1)
	w.ask("/a", 8, 2000, `,"rightsize":"all"`)
	w.wantWaiting("/a", 6)
	w.book("/a", 100, 400)
	w.wantWaiting("/a", 2, "needs 400 MiB of mem and room to grow to the 2000 that it asks for", "more than 96 free")
	w.ask("/b", 1, 500, "")
	w.wantWaiting("/b", 1)
	w.book("/a", 100, 200)
	w.wantWaiting("/a", 0)
	w.wantWaiting("/b", 0)
}

func TestBestEffortTasksRunInAClusterThatIsFullByRequest(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.addSmallNodes(2)
	w.ask("/full", 8, 1024, "")
	w.settle()
	w.ask("/loan", 3, 1000, `,"priority":"best-effort"`)
	w.wantWaiting("/loan", 3, "borrows 1 cpus as best-effort work, but none of them has more than 0 idle to lend")
	w.lend(1, 3000, 2500)
	w.wantWaiting("/loan", 1, "more than 500 idle to lend", "ask for 500 MiB of mem instead of 1000")
	w.report(w.tasks("/loan")[0], dcos.TaskKilled)
	w.wantWaiting("/loan", 1)
	w.lend(0, 1000, 1000)
	w.wantWaiting("/loan", 0)
}

func TestBestEffortTasksWaitForAnAgentThatCanEvictThem(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	old := node(0, 4)
	old.SetFeatures(5)
	w.must(state.PutNode{Node: old})
	w.ask("/loan", 1, 10, `,"priority":"best-effort"`)
	w.wantWaiting("/loan", 1, "cannot run best-effort tasks", "dcos upgrade")
}

// The scheduler's index, why and Apply each decide whether a task fits. They must agree: no
// placement is refused, and no task waits that Apply would take.
func TestSchedulerWhyAndLedgerAgreeOnRoom(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(r *rapid.T) {
		w := newWorld(t)
		w.fatal = r.Fatalf
		w.addSmallNodes(3)
		number := func(most int) int { return rapid.IntRange(0, most).Draw(r, "number") }
		for range 12 {
			i := number(4)
			id := dcos.AppID(fmt.Sprint("/app", i))
			switch tasks := w.tasks(id); number(5) {
			case 0, 1:
				kind := []string{`,"rightsize":"all"`, `,"rightsize":"all"`, `,"priority":"best-effort"`, `,"priority":"best-effort"`, ""}[i]
				w.ask(string(id), number(9), 500*(i+1), kind)
			case 2, 3:
				w.book(dcos.AppID(fmt.Sprint("/app", i%2)), resource.Scalar(100*number(9)), int64(100*number(9)))
			case 4:
				w.lend(i%3, resource.Scalar(1000*number(4)), int64(1000*number(4)))
			case 5:
				if len(tasks) > 0 {
					w.report(tasks[0], dcos.TaskKilled)
				}
			}
			w.restWithoutRefusals()
			w.work()
			w.restWithoutRefusals()
			w.wantNoRoomForWaiting()
		}
	})
}

func (w *world) restWithoutRefusals() {
	for range 100 {
		cmds, _ := w.core.Turn(w.now, w.store.View(), w.changes)
		if w.changes = nil; len(cmds) == 0 {
			return
		}
		w.now++
		w.core.Done(w.now, w.must(cmds...), nil)
	}
	w.fatal("the scheduler never comes to rest")
}

func (w *world) wantNoRoomForWaiting() {
	v := w.store.View()
	for k := range v.Tasks() {
		if k.State != dcos.TaskWaiting {
			continue
		}
		why, err := scheduler.Explain(v, k.App, w.now)
		if err != nil || why.Holds[0].Placement == nil || why.Holds[0].Placement.Fit > 0 {
			w.fatal("%s waits, and why says: %s, %v", k.ID, why.Summary, err)
		}
		for n := range v.Nodes() {
			free, _ := v.Placeable(n.ID)
			after, _, _ := v.Try(w.now, state.Place{Items: []state.Placement{{Task: k.ID, Node: n.ID, Ports: []uint16{free.Ports[0].First}}}})
			if placed, _ := after.Task(k.ID); placed.Live() {
				w.fatal("%s waits, though it fits on %s: %s", k.ID, n.Hostname, why.Summary)
			}
		}
	}
}

func TestSizedAndBestEffortTasksAreResizedInPlaceOnAFullNode(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{`,"rightsize":"all"`, `,"priority":"best-effort"`} {
		w := newWorld(t)
		w.addSmallNodes(1)
		w.lend(0, 4000, 4096)
		w.ask("/full", 3, 600, "")
		w.ask("/a", 1, 2000, kind+`,"resize":"live"`)
		w.settle()
		w.book("/a", 0, 100)
		before := w.tasks("/a")[0]
		w.ask("/a", 1, 2200, kind+`,"resize":"live"`)
		w.settle()
		if k := w.tasks("/a")[0]; k.ID != before.ID || k.Asked().Mem != resource.Whole(2200) {
			t.Errorf("%s: %s has become %s, which may use %s", kind, before.ID, k.ID, k.Asked())
		}
	}
}
