package dispatch

import (
	"reflect"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// Scenario 49.
func TestEachNewGracePeriodOfAKillReachesTheAgentOnce(t *testing.T) {
	t.Parallel()
	r := newExecutorRig(t)
	r.apply(state.Accept{Framework: "f", Node: "n", Role: dcos.DefaultRole, Operations: []state.Operation{{Launch: &state.Launch{
		App:   dcos.App{Cmd: "sleep 9", Framework: &dcos.FrameworkOf{Kind: dcos.ExecutorCommand}},
		Tasks: []dcos.FrameworkTask{{ID: "a", Resources: []dcos.Portion{{Resources: resource.Set{Mem: resource.Whole(10)}}}}},
	}}}})
	for _, kill := range []struct {
		millis int64
		told   bool
	}{{60_000, true}, {60_000, false}, {0, true}} {
		r.clear()
		r.apply(state.KillFrameworkTasks{Framework: "f", Tasks: []string{"a"}, GraceMillis: &kill.millis})
		var got, want []wire.Grace
		for _, m := range sent[wire.Assign](r.rig, 1) {
			got = append(got, m.Graces...)
		}
		if kill.told {
			want = []wire.Grace{{Task: r.task("a").Container, Millis: []uint64{uint64(kill.millis)}, Exact: true}}
		}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("a kill within %d ms: the agent was told %+v, want %+v", kill.millis, got, want)
		}
	}
}
