package scheduler_test

import (
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestADecommissionedNodeIsRemovedOnceItIsEmpty(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name      string
		newLeader bool
	}{
		{"by the leader that saw the drain begin", false},
		{"by a new leader", true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			w.addNodes(2, 4)
			w.define("/web", 1, "")
			w.settle()
			id := w.tasks("/web")[0].Node
			w.must(state.PutRole{Role: "db"}, state.Reserve{Reservation: dcos.Reservation{
				ID: "r1", Node: id, Role: "db", Resources: resource.Set{CPUs: resource.Whole(1)},
			}})
			present := func() bool {
				w.rest()
				_, ok := w.store.View().Node(id)
				return ok
			}
			w.must(state.DrainNode{Node: id, Remove: true})
			if !present() {
				t.Fatal("removed with a task")
			}
			w.settle()
			if !present() {
				t.Fatal("removed with a reservation")
			}
			w.must(state.Unreserve{ID: "r1"})
			if tt.newLeader {
				w.core = scheduler.New()
			}
			if present() {
				t.Error("still there though it is empty")
			}
		})
	}
}

func TestAnEmptyNodeStaysAMemberUntilItIsUninstalled(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.addNodes(2, 4)
	w.define("/web", 1, "")
	w.settle()
	id := w.tasks("/web")[0].Node
	w.must(state.DrainNode{Node: id, Remove: true, Why: dcos.DrainToUninstall})
	w.settle()
	w.rest()
	if _, ok := w.store.View().Node(id); !ok {
		t.Fatal("forgotten while dcos is still installed there")
	}
	w.must(state.RetireNode{Node: id}) // fails unless it is empty
}
