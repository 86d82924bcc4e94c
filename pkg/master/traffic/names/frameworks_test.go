package names_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/traffic/names"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestTasksOfFrameworksHaveTheNamesOfMesosDNS(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	f := dcos.Framework{ID: "f", Name: "My_Queue.eu", Roles: []dcos.RoleID{"*"}, Session: 1}
	w.apply(state.SubscribeFramework{Framework: f})
	x := names.NewIndex(w.store.View())
	var keys []string
	for _, n := range []string{"n1", "n2"} {
		w.apply(state.Accept{Framework: "f", Node: dcos.NodeID(n), Role: "*", Operations: []state.Operation{{Launch: &state.Launch{
			App:   dcos.App{Cmd: "true", Ports: []dcos.PortDef{{Name: "http", HostPort: 31001}}, Framework: &dcos.FrameworkOf{Kind: dcos.ExecutorCommand}},
			Tasks: []dcos.FrameworkTask{{ID: n, Name: "Web.1", Resources: []dcos.Portion{{Resources: resource.Set{Ports: resource.PortSet(31000, 31001)}}}}},
		}}}})
		keys = x.UpdateTask(w.store.View(), "f", n)
	}
	expect := func(name, want string) {
		t.Helper()
		for _, index := range []*names.Index{x, names.NewIndex(w.store.View())} {
			if a := index.Answer(w.store.View(), 1, name); fmt.Sprint(a.Exists, a.Hosts) != want {
				t.Errorf("%s: %v %v, want %s", name, a.Exists, a.Hosts, want)
			}
		}
	}
	for name, want := range map[string]string{
		"web-1.my-queue.eu.mesos":             "true [10.0.0.1:0 10.0.0.2:0]",
		"_web-1._tcp.my-queue.eu.mesos":       "true [10.0.0.1:31000 10.0.0.1:31001 10.0.0.2:31000 10.0.0.2:31001]",
		"_http._web-1._tcp.my-queue.eu.mesos": "true [10.0.0.1:31001 10.0.0.2:31001]",
		"_tcp.my-queue.eu.mesos":              "true []",
		"my-queue.eu.mesos":                   "true []",
	} {
		if expect(name, want); !slices.Contains(keys, names.Key(name)) {
			t.Errorf("%s would not hear of a change: its key is not among %v", name, keys)
		}
	}
	expect("web-1.my-queue.eu.dcos", "false []")
	f.Name = "queue"
	w.apply(state.UpdateFramework{Framework: f}, state.SetNodeState{Node: "n1", Boot: "b", State: dcos.NodeLost})
	x.UpdateFramework(w.store.View(), "f")
	expect("web-1.queue.mesos", "true [10.0.0.2:0]")
	expect("my-queue.eu.mesos", "false []")
}
