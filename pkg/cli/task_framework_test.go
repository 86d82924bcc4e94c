package cli

import (
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestTasksOfAFrameworkAreFoundByTheirOwnNamesEvenAfterTheirEnd(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	w.attach()
	launch := func(kind dcos.ExecutorKind, id, name string) state.Operation {
		return state.Operation{Launch: &state.Launch{
			App:   dcos.App{Cmd: "true", Framework: &dcos.FrameworkOf{Kind: kind, Executor: "runner"}},
			Tasks: []dcos.FrameworkTask{{ID: id, Name: name, Resources: []dcos.Portion{{Resources: resource.Set{CPUs: 10}}}}},
		}}
	}
	w.cluster.Do(state.PutNode{Node: apitest.Node("n1")},
		state.SubscribeFramework{Framework: dcos.Framework{ID: "f-1", Name: "Queue", Roles: []dcos.RoleID{"*"}, Session: 1}},
		state.Accept{Framework: "f-1", Node: "n1", Role: "*", Operations: []state.Operation{launch(dcos.ExecutorCommand, "id-7", "sort"), launch(dcos.ExecutorCustom, "id-8", "job")}})
	command, _ := w.cluster.View().FrameworkTask("f-1", "id-7")
	hosted, _ := w.cluster.View().FrameworkTask("f-1", "id-8")
	w.writeLog(command.Container, "stdout", "sorted\n")
	w.writeLog(hosted.Container, "stdout", "from the executor\n")
	out, _ := w.run(cmdline.ExitOK, "", "task", "list", "f-1")
	contains(t, out, "frameworks/queue/sort", "frameworks/queue/runner")
	out, _ = w.run(cmdline.ExitOK, "", "task", "kill", "id-8", "--dry-run")
	contains(t, out, "with all tasks in it", "f-1")

	w.cluster.Status(command.Container, dcos.TaskFailed)
	w.cluster.Do(state.DisconnectFramework{ID: "f-1", Session: 1}) // any entry removes the container
	if _, kept := w.cluster.View().Task(command.Container); kept {
		t.Fatal("the container is still there")
	}
	for name, want := range map[string]string{"id-7": "sorted\n", "sort": "sorted\n", "frameworks/queue/sort": "sorted\n", "id-8": "from the executor\n"} {
		if out, _ := w.run(cmdline.ExitOK, "", "task", "log", name); out != want {
			t.Errorf("the log of %s is %q, want %q", name, out, want)
		}
		if out, _ := w.run(cmdline.ExitOK, "", "logs", name); !strings.Contains(out, want) {
			t.Errorf("dcos logs %s gives %q, want %q", name, out, want)
		}
	}
	if out, _ = w.run(cmdline.ExitOK, "", "task", "list", "--completed"); !strings.Contains(out, "frameworks/queue/sort") || strings.Contains(out, "runner") {
		t.Errorf("the ended tasks are\n%s", out)
	}
}
