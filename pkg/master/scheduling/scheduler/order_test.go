package scheduler_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

func (w *world) defineIn(role dcos.RoleID, id string, instances int, more string) {
	def := w.parse(id, instances, more)
	def.Role = role
	w.must(state.PutApp{App: def, Force: true})
}

func (w *world) expectCPUs(want map[dcos.RoleID]int64, off int64) {
	for role, cpus := range want {
		open, reserved := w.store.View().Consumed(role)
		if got := open.Plus(reserved).CPUs; got < resource.Whole(cpus-off) || got > resource.Whole(cpus+off) {
			w.fatal("role %s has %s cpus, want %d", role, got, cpus)
		}
	}
}

func guaranteeOf(cpus int64) dcos.Quota {
	return dcos.Quota{Guarantee: resource.Set{CPUs: resource.Whole(cpus)}}
}

func TestAppsThatWantMoreThanThereIsGetItByTheWeightsOfTheirRoles(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name  string
		nodes int
		more  string
		off   int64
	}{
		{"a small cluster", 3, "", 0},
		{"a cluster that takes several batches", 600, "", 15},
		{"with volumes", 3, `,"container":{"volumes":[{"containerPath":"data","mode":"RW","persistent":{"size":1}}]}`, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			w.addNodes(c.nodes, 8)
			all := int64(8 * c.nodes)
			w.must(state.PutRole{Role: "a"}, state.PutRole{Role: "b", Weight: 3000})
			w.defineIn("a", "/first", int(all), c.more)
			w.defineIn("b", "/second", int(all), "")
			w.rest()
			w.expectCPUs(map[dcos.RoleID]int64{"a": all / 4, "b": all * 3 / 4}, c.off)
		})
	}
}

// Scenario 40.
func TestTheRolesBelowARoleCompeteAsOne(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.addNodes(3, 8)
	for _, role := range []dcos.RoleID{"a", "a/x", "a/y", "b"} {
		w.must(state.PutRole{Role: role})
		w.defineIn(role, "/in-"+strings.ReplaceAll(string(role), "/", "-"), 24, "")
	}
	w.rest()
	w.expectCPUs(map[dcos.RoleID]int64{"a": 12, "a/x": 4, "a/y": 4, "b": 12}, 0)
}

func TestRunsOfARoleBelowItsShareGoBeforeOlderRunsAndBeforeApps(t *testing.T) {
	t.Parallel()
	w := jobWorld(t, 12)
	w.must(state.PutRole{Role: "early"}, state.PutRole{Role: "late", Weight: 2000}, state.PutRole{Role: "web"})
	for _, role := range []dcos.RoleID{"early", "late"} {
		for i := range 30 {
			work := chore(dcos.AppID(fmt.Sprintf("/%s-%d", role, i)), 1)
			work.Task.Role = role
			w.startWork(work)
		}
	}
	w.defineIn("web", "/web", 20, "")
	w.rest()
	w.expectCPUs(map[dcos.RoleID]int64{"early": 12}, 0)
	why, err := scheduler.Explain(w.store.View(), w.lastWaiting("early"), w.now)
	const want = "role late is first in line for what becomes free: role late has 0% of the cluster with weight 2, role early has 100% of the cluster with weight 1"
	if err != nil || !strings.HasSuffix(why.Summary, want) {
		t.Errorf("why: %s, %v", why.Summary, err)
	}
	for _, k := range w.placedTasks() { // one at a time
		w.report(k, dcos.TaskFinished)
		w.rest()
	}
	w.expectCPUs(map[dcos.RoleID]int64{"early": 3, "late": 6, "web": 3}, 0)
}

func (w *world) lastWaiting(role dcos.RoleID) (last dcos.AppID) {
	v := w.store.View()
	for id := range v.WaitingApps() {
		if row, _ := v.App(id); row.App.Role == role {
			last = id
		}
	}
	return last
}

func TestARoleWhoseTasksFitNowhereHoldsNobodyUp(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.addNodes(2, 4)
	w.must(state.PutRole{Role: "picky", Weight: 100_000})
	for i := range 300 {
		w.defineIn("picky", fmt.Sprintf("/picky-%d", i), 1, `,"constraints":[["rack","IS","none"]]`)
	}
	w.define("/web", 8, "")
	w.rest()
	w.expectCPUs(map[dcos.RoleID]int64{"*": 8}, 0)
}

func TestAGuaranteeIsKeptFreeUntilItsRoleUsesIt(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.addNodes(2, 5)
	w.must(state.PutRole{Role: "db"}, state.PutQuota{Role: "db", Quota: guaranteeOf(4)})
	const kept = "4 cpus are kept for the guarantee of role db, and 4 is all that the cluster has free"
	f, err := scheduler.Try(w.store.View(), w.now, state.PutApp{App: w.parse("/web", 10, "")})
	if err != nil || f.Apps[0].Started != 6 || !strings.Contains(fmt.Sprint(f.Apps[0].Reasons), kept) ||
		!strings.Contains(fmt.Sprint(f.Apps[0].Changes), "lower the guarantee of role db, or add machines") {
		t.Errorf("the dry run: %+v, %v", f.Apps, err)
	}
	w.define("/web", 10, "")
	w.rest()
	w.expectCPUs(map[dcos.RoleID]int64{"*": 6}, 0)
	if why, err := scheduler.Explain(w.store.View(), "/web", w.now); err != nil || !strings.Contains(why.Summary, kept) {
		t.Errorf("why: %s, %v", why.Summary, err)
	}
	w.defineIn("db", "/db", 3, "")
	w.rest()
	w.expectCPUs(map[dcos.RoleID]int64{"*": 6, "db": 3}, 0)
	w.must(state.PutNode{Node: node(2, 2)})
	w.rest()
	w.expectCPUs(map[dcos.RoleID]int64{"*": 8, "db": 3}, 0)
	w.must(state.PutQuota{Role: "db"})
	w.rest()
	w.expectCPUs(map[dcos.RoleID]int64{"*": 9, "db": 3}, 0)
}
