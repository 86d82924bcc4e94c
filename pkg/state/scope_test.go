package state_test

import (
	"iter"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/sim/seedtest"
	"github.com/dcos-go/dcos/pkg/state"
)

func sameAsFiltered[T any](t *testing.T, scope dcos.Scope, cut, all iter.Seq[*T], id func(*T) dcos.AppID) {
	t.Helper()
	want := slices.DeleteFunc(slices.Collect(all), func(row *T) bool { return !scope.Has(id(row)) })
	if got := slices.Collect(cut); !slices.Equal(got, want) {
		t.Fatalf("within %v: %d of %T, want %d, in the same order", scope, len(got), got, len(want))
	}
}

func TestACutViewHasTheRowsOfItsScopeInOrder(t *testing.T) {
	t.Parallel()
	apps := []dcos.AppID{"/a/x", "/a/y/z", "/a/y-z", "/a-b/x", "/a.b/x", "/a.instance-1/x", "/ab", "/ab.c", "/a0/x"}
	v, _, _ := state.New().View().Try(1, state.InitCluster{Info: dcos.ClusterInfo{ID: "c", Name: "c", Level: state.Level}})
	for _, id := range apps {
		var put, add state.Result
		v, put, _ = v.Try(2, state.PutApp{App: dcos.App{ID: id, Cmd: "serve", Instances: 2}})
		if v, add, _ = v.Try(2, state.AddTasks{App: id, Version: put.Items[0].Version, Count: 2}); add.Err() != nil {
			t.Fatal(put.Err(), add.Err())
		}
	}
	for seed := range seedtest.Seeds(t, 500) {
		ids, random := append([]dcos.AppID{"/a", "/a/y", "/a-b", "/a.b", "/a.instance-1", "/b"}, apps...), rand.New(rand.NewPCG(seed, 1))
		random.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
		scope := dcos.NewScope(ids[:random.IntN(5)]...)
		cut := v.Within(scope)
		sameAsFiltered(t, scope, cut.Apps(), v.Apps(), func(row *state.AppRow) dcos.AppID { return row.App.ID })
		sameAsFiltered(t, scope, cut.Tasks(), v.Tasks(), func(k *dcos.Task) dcos.AppID { return k.App })
		for k := range cut.Whole().Tasks() {
			if _, ok := cut.Task(k.ID); ok != scope.Has(k.App) || k.ID.App() != k.App {
				t.Fatalf("within %v: task %s of %s is found: %v", scope, k.ID, k.ID.App(), ok)
			}
		}
	}
}
