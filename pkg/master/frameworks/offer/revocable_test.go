package offer_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/frameworks/offer"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/sim/invariants"
	"github.com/dcos-go/dcos/pkg/state"
)

func borrower(f *framework) { f.info.Capabilities |= dcos.CapRevocableResources }

func revocable(cpus int64) dcos.Portion {
	return dcos.Portion{Resources: dcos.SizeOf(size(cpus)).Set(), Revocable: true}
}

// fullWorld has one node whose four CPUs are all allocated, and that lends some of them.
func fullWorld(t *testing.T, lends int64) *world {
	w := newWorld(t, 1, 4)
	w.queue("", 4)
	w.pass(time.Second)
	w.lend(lends)
	return w
}

func (w *world) lend(cpus int64) {
	w.must(state.SetIdle{Items: []state.Idle{{Node: nodeID(0), Size: dcos.SizeOf(size(cpus))}}})
}

func (f *framework) getsRevocable(cpus int64) *offer.Offer {
	f.w.t.Helper()
	o := f.gets(1, time.Second)[0]
	if i := slices.IndexFunc(o.Resources, func(p dcos.Portion) bool { return p.Revocable }); i < 0 || !o.Resources[i].Resources.Equal(revocable(cpus).Resources) {
		f.w.t.Fatalf("got %+v, want %d revocable cpus", o.Resources, cpus)
	}
	return o
}

// onExecutor returns the launch of a task with a custom executor that has one revocable CPU.
func onExecutor(task string, need ...dcos.Portion) []state.Operation {
	of := &dcos.FrameworkOf{Kind: dcos.ExecutorCustom, Executor: "e", Resources: []dcos.Portion{revocable(1)}}
	return []state.Operation{{Launch: &state.Launch{App: dcos.App{Cmd: "work", Framework: of}, Tasks: []dcos.FrameworkTask{{ID: task, Resources: need}}}}}
}

func TestEfficiencyWhatIsIdleIsOfferedAsRevocable(t *testing.T) {
	t.Parallel()
	w := fullWorld(t, 4)
	plain, f := w.connect("plain", "*"), w.connect("borrower", "*", borrower)
	f.accept(onExecutor("a", revocable(1)), []dcos.Portion{revocable(2)}, 0, f.getsRevocable(4))
	f.accept(onExecutor("b", revocable(1)), []dcos.Portion{revocable(1)}, 0, f.getsRevocable(2))
	last := f.getsRevocable(1)
	k, ok := w.view().Executor(f.info.ID, nodeID(0), "e")
	if !ok || !k.BestEffort() || !k.Need.IsZero() || k.Asked().CPUs != resource.Whole(3) || w.cpus("*") != 4 || len(f.faults) > 0 {
		t.Fatalf("got the container %+v, and the faults %v", k, f.faults)
	}
	if err := invariants.Check(w.view()); err != nil {
		t.Error(err)
	}
	w.lend(3)
	if f.gets(0, time.Second); !slices.Contains(f.rescinded, last.ID) {
		t.Error("an offer of more than is idle was not rescinded")
	}
	plain.gets(0, time.Second)

	for want, need := range map[error]dcos.Portion{dcos.ErrExhausted: revocable(1), dcos.ErrInvalid: {Resources: size(1)}} {
		r := w.apply(state.Accept{Framework: f.info.ID, ID: want.Error(), Node: nodeID(0), Role: "*", Operations: onExecutor("c", need)})
		if err := errors.Join(r.Items[0].Errs...); !errors.Is(err, want) {
			t.Errorf("a task with %+v: got %v, want %v", need, err, want)
		}
	}

	w.must(state.TaskStatuses{Node: k.Node, Statuses: []dcos.Status{{Task: k.ID, Epoch: k.Epoch, Seq: 1, State: dcos.TaskKilled, Reason: dcos.ReasonEvicted}}})
	if m, _ := w.view().FrameworkTask(f.info.ID, "a"); m.State() != dcos.MesosLost || m.Latest.Reason != dcos.ReasonEvicted {
		t.Errorf("an evicted task ends with %+v", m.Latest)
	}
	f.getsRevocable(3)
}

func TestRoomThatIsKeptForAnAppIsNotOffered(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 1, 4)
	w.must(state.PutApp{App: dcos.App{ID: "/batch", Cmd: "work", Instances: 4, Need: size(1), Priority: dcos.PriorityLow}})
	w.pass(time.Second)
	f := w.connect("greedy", "other", greedy(1, time.Millisecond))
	w.must(state.PutApp{App: dcos.App{ID: "/web", Cmd: "serve", Instances: 1, Need: size(4)}})
	w.pass(time.Second)
	for _, k := range slices.Collect(w.view().TasksOn(nodeID(0))) {
		w.must(state.TaskStatuses{Node: k.Node, Statuses: []dcos.Status{{Task: k.ID, Epoch: k.Epoch, Seq: k.StatusSeq + 1, State: dcos.TaskKilled}}})
		w.pass(2 * time.Second)
	}
	if len(f.offers) > 0 || w.view().Progress("/web").Versions[0].Waiting > 0 {
		t.Errorf("the framework got %d offers, and the app is at %+v", len(f.offers), w.view().Progress("/web"))
	}
}
