package names_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/traffic/names"
	"github.com/dcos-go/dcos/pkg/peer/dnsname"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestAnAliasStandsForTheAppsOfItsNetworkOnly(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	x := names.NewIndex(w.store.View())
	put := func(id dcos.AppID, on dcos.Networks, aliases ...string) dcos.Version {
		return w.apply(state.PutApp{Force: true, App: dcos.App{
			ID: id, Cmd: "true", Instances: 1, Need: resource.Set{CPUs: 1}, Network: dcos.NetworkOverlay, Overlay: on, Aliases: aliases,
		}}).Items[0].Version
	}
	address := map[dcos.AppID]string{}
	for id, on := range map[dcos.AppID]dcos.Networks{"/a/db": "a", "/b/db": "b,c"} {
		w.apply(state.AddTasks{App: id, Version: put(id, on, "db", "my_sql"), Count: 1})
		for k := range w.store.View().TasksOf(id) {
			w.apply(state.Place{Items: []state.Placement{{Task: k.ID, Node: "n1"}}})
		}
		for k := range w.store.View().TasksOf(id) { // it has not started yet
			address[id] = "true [" + k.OverlayIP() + ":0]"
		}
		x.Update(w.store.View(), id)
	}
	expect := func(name, want string) {
		t.Helper()
		if a := x.Answer(w.store.View(), 1, name+"."+dcos.AliasZone); fmt.Sprint(a.Exists, a.Hosts) != want {
			t.Errorf("%s: %v %v, want %s", name, a.Exists, a.Hosts, want)
		}
	}
	for name, want := range map[string]string{
		"db.a": address["/a/db"], "my_sql.a": address["/a/db"], "db.b": address["/b/db"], "db.c": address["/b/db"],
		"db.dcos": "false []", "web.a": "false []", "x.db.a": "false []", "a": "true []",
	} {
		expect(name, want)
	}

	key := names.Key("db.a." + dcos.AliasZone)
	if row, _ := w.store.View().App("/a/db"); !slices.Contains(names.Keys(row), key) {
		t.Errorf("a change of a task does not concern %s", key)
	}
	put("/a/db", "a", "sql")
	if keys := x.Update(w.store.View(), "/a/db"); !slices.Contains(keys, key) {
		t.Errorf("the loss of an alias concerns %v, want %s too", keys, key)
	}
	expect("db.a", "false []")
	expect("sql.a", address["/a/db"])

	expect(dnsname.Dotted+".a", "false []")
	put("/a/db", "a", "bucket.minio")
	if keys := x.Update(w.store.View(), "/a/db"); !slices.Contains(keys, names.Key(dnsname.Gate("bucket.minio.a."+dcos.AliasZone))) {
		t.Errorf("the first alias with a dot concerns only %v", keys)
	}
	expect("bucket.minio.a", address["/a/db"])
	expect(dnsname.Dotted+".a", address["/a/db"])
	expect("bucket.minio.b", "false []")
}
