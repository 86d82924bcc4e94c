package names_test

import (
	"fmt"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/traffic/names"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestNamesOfTasksOnTheOverlayGiveTheAddressThatTheirZoneAsksFor(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	ports := []dcos.PortDef{{Protocol: "tcp", Name: "sql", ContainerPort: 5432, Private: true}, {Protocol: "tcp", Name: "http", ContainerPort: 80}}
	for i, id := range []dcos.AppID{"/db", "/web"} {
		v := w.apply(state.PutApp{App: dcos.App{
			ID: id, Cmd: "true", Instances: 1, Need: resource.Set{CPUs: 1}, Network: dcos.NetworkOverlay, Overlay: "dcos", Ports: ports[:i+1],
		}}).Items[0].Version
		w.apply(state.AddTasks{App: id, Version: v, Count: 1})
		for k := range w.store.View().TasksOf(id) {
			w.apply(state.Place{Items: []state.Placement{{Task: k.ID, Node: "n1", Ports: []uint16{31000}[:i]}}})
		}
	}
	w.run("/host", nil, 2)
	const zone = ".dcos.thisdcos.directory"
	for name, want := range map[string]string{
		"db.dcos":                               "[10.196.0.1:0]",
		"web.dcos":                              "[10.196.0.2:0]",
		"_http._tcp.web.dcos":                   "[10.196.0.2:80]",
		"web.marathon.containerip" + zone:       "[10.196.0.2:0]",
		"host.marathon.containerip" + zone:      "[10.0.0.2:0]",
		"db.marathon.autoip" + zone:             "[10.196.0.1:0]",
		"web.marathon.autoip" + zone:            "[10.0.0.1:0]",
		"db.marathon.agentip" + zone:            "[10.0.0.1:0]",
		"db.marathon.mesos":                     "[10.196.0.1:0]",
		"_web._tcp.marathon.mesos":              "[10.0.0.1:31000 10.196.0.2:5432]",
		"_web._tcp.marathon.slave.mesos":        "[10.0.0.1:31000]",
		"_sql._db._tcp.marathon.agentip" + zone: "[]",
		"_web._tcp.marathon.containerip" + zone: "[10.196.0.2:80 10.196.0.2:5432]",
	} {
		v := w.store.View()
		if got := fmt.Sprint(names.NewIndex(v).Answer(v, 1, name).Hosts); got != want {
			t.Errorf("%s: %s, want %s", name, got, want)
		}
	}
}
