package app_test

import (
	"fmt"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestTheContainerOfAFrameworkIsEndedOnlyForItsNodeAndNeverRestarted(t *testing.T) {
	t.Parallel()
	const start dcos.Time = 1767225600000
	late := start.Add(state.MaxUnreachable)
	launched, result, _ := state.New().View().Try(start,
		state.InitCluster{Info: dcos.ClusterInfo{ID: "c", Level: state.Level}},
		state.PutNode{Node: dcos.Node{ID: "n", Boot: "1", Total: resource.Set{CPUs: 1}}},
		state.SubscribeFramework{Framework: dcos.Framework{ID: "f", Roles: []dcos.RoleID{"*"}, Capabilities: dcos.CapPartitionAware}},
		state.Accept{Framework: "f", Node: "n", Role: "*", Operations: []state.Operation{{Launch: &state.Launch{
			App:   dcos.App{Cmd: "true", Framework: &dcos.FrameworkOf{Kind: dcos.ExecutorCommand}},
			Tasks: []dcos.FrameworkTask{{ID: "t", Resources: []dcos.Portion{{Resources: resource.Set{CPUs: 1}}}}},
		}}}})
	task, ok := launched.FrameworkTask("f", "t")
	if !ok {
		t.Fatal(result.Err())
	}
	for want, cmd := range map[string]state.Command{
		"state.StopTasks": state.DrainNode{Node: "n", Deadline: late},
		"state.LoseTasks": state.SetNodeState{Node: "n", Boot: "1", State: dcos.NodeLost},
		"":                state.LoseTasks{Node: "n", Tasks: []dcos.TaskID{task.Container}},
	} {
		r, nodes := app.NewReconciler(), placement.New()
		r.Due(launched, func(string) {})
		v, _, changes := launched.Try(start, cmd)
		due := false
		note := func(id string) { due = due || id == string(task.App) }
		for i := range changes {
			r.Absorb(v, &changes[i], note)
		}
		r.Due(v, note)
		early, wake, _ := r.Reconcile(v, nodes, string(task.App), start)
		cmds, _, _ := r.Reconcile(v, nodes, string(task.App), late)
		got := ""
		for _, c := range cmds {
			got += fmt.Sprintf("%T", c)
		}
		if expected := want != ""; got != want || len(early) > 0 || due != expected || (wake == late) != expected {
			t.Errorf("after %T: due %v, at first %v and a wake at %q, later %q, want %q", cmd, due, early, wake, got, want)
		}
	}
}
