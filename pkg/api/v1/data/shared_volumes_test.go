package data

import (
	"fmt"
	"testing"

	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/data/relocate"
)

func sharerOf(keeper, volume, more string) string {
	return fmt.Sprintf(`{"id":"/b","cmd":"work","cpus":0.1%s,"container":{"type":"MESOS","volumes":[{"containerPath":"d","mode":"RW","from":{"app":%q,"volume":%q}}]}}`, more, keeper, volume)
}

func (w *storeWorld) sharerRunsOn(want dcos.NodeID) {
	w.t.Helper()
	w.Settle()
	var got dcos.NodeID
	for k := range w.View().TasksOf("/b") {
		if k.Live() {
			got += k.Node
		}
	}
	if got != want {
		w.t.Fatalf("it runs on %q, want %q: %s", got, want, w.do(200, "GET /dcos/v1/why/b").Body)
	}
}

func TestShipASharerFollowsItsKeeperOnlyToFilledVolumes(t *testing.T) {
	t.Parallel()
	for _, fails := range []string{"", "fill"} {
		w := newStoreWorld(t, goesOn)
		old := w.View().Homes("/a")[0].Node
		w.App(t, sharerOf("a", "e", ""))
		w.sharerRunsOn(old)
		w.backUp()
		w.fails = fails
		w.lose(old)
		w.Settle()
		if now := w.View().Homes("/a")[0].Node; now == old {
			t.Fatal("the keeper has stayed")
		} else if fails == "" {
			w.sharerRunsOn(now)
		} else {
			w.sharerRunsOn("")
			v1test.Says(t, w.do(200, "GET /dcos/v1/why/b"), "are being filled from a backup")
		}
	}
}

func TestShipSharingThatCannotWorkIsRefused(t *testing.T) {
	t.Parallel()
	w := newStoreWorld(t, `"instances":1`)
	for want, def := range map[string]string{
		"has no volume called x": sharerOf("/a", "x", ""),
		"must name another app":  sharerOf("b", "d", ""),
		"on every node":          sharerOf("a", "d", `,"everyNode":true`),
	} {
		v1test.Says(t, w.do(422, "POST /service/marathon/v2/apps "+def), want)
	}
	home := w.View().Homes("/a")[0]
	w.App(t, sharerOf("a", "d", fmt.Sprintf(`,"constraints":[["@node","IS",%q]]`, home.Node)))
	w.sharerRunsOn(home.Node)
	if _, err := relocate.Plan(w.View(), home.Volumes[0].ID, nil); err == nil {
		t.Error("the volumes may move to where their sharer cannot run")
	}
	v1test.Says(t, w.do(422, `PUT /service/marathon/v2/apps/b {"container":{"type":"MESOS","volumes":[{"containerPath":"d","mode":"RW","persistent":{"size":1}}]}}`), "would be empty")
}
