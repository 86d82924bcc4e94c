package workloads

import (
	"slices"
	"testing"

	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/state"
)

// Nobody reports the end of the containers on a machine that lost power.
func TestContainersOfALostPodHaveEnded(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	const container = `"resources":{"cpus":0.1,"mem":32},"exec":{"command":{"shell":"serve"}}`
	pod, err := (&app.Reading{Strict: true}).ParsePod([]byte(`{"id":"/pod","containers":[{"name":"init",` + container + `},{"name":"main",` + container + `}]}`))
	if err != nil {
		t.Fatal(err)
	}
	w.Do(state.PutApp{App: pod})
	row, _ := w.View().App("/pod")
	w.Do(state.AddTasks{App: "/pod", Version: row.App.Version, Count: 1})
	id := slices.Collect(w.View().TasksOf("/pod"))[0].ID
	w.Do(state.Place{Items: []state.Placement{{Task: id, Node: "n1"}}})
	k, _ := w.View().Task(id)
	w.Do(state.TaskStatuses{Node: "n1", Statuses: []dcos.Status{{
		Task: id, Epoch: k.Epoch, Seq: 1, State: dcos.TaskRunning,
		Containers: []dcos.ContainerState{{State: dcos.TaskFinished, Since: 1}, {State: dcos.TaskRunning, Since: 1}},
	}}})
	w.Do(state.LoseTasks{Node: "n1", Tasks: []dcos.TaskID{id}})
	got, err := w.Admin.Task(t.Context(), string(id))
	if err != nil {
		t.Fatal(err)
	}
	all := client.Containers([]client.Task{got})
	if all[0].Exit == nil || all[0].State == got.State || all[1].State != got.State || all[1].Exit != nil {
		t.Errorf("the task is %s, its containers are %+v", got.State, got.Containers)
	}
}
