package scheduler_test

import (
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/state"
)

// runs registers node i with a version of dcos.
func (w *world) runs(i int, version string) {
	n := node(i, 8)
	n.Version = version
	w.must(state.PutNode{Node: n})
}

func wantWords(t *testing.T, text string, words ...string) {
	t.Helper()
	for _, w := range words {
		if !strings.Contains(text, w) {
			t.Errorf("%q is not in %q", w, text)
		}
	}
}

func TestTasksWaitForAnAgentThatCanRunThem(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.runs(0, "0.1.0")
	w.runs(1, "0.1.0")
	w.define("/plain", 2, "")
	w.settle()

	a, err := app.Parse([]byte(`{"id":"/fetches","cmd":"serve","instances":3,"fetch":[{"uri":"https://example.com/a"}]}`))
	if err != nil {
		t.Fatal(err)
	}
	advice := []string{"dcos 0.1.0 on host-0 cannot fetch files, nor can 1 other old agent", "such as that on host-0, with `dcos upgrade` (fits on 2 nodes)"}
	f, err := scheduler.Try(w.store.View(), w.now, state.PutApp{App: a})
	if err != nil {
		t.Fatal(err)
	}
	wantWords(t, strings.Join(f.Apps[0].Sentences(), "\n"), advice...)

	w.must(state.PutApp{App: a})
	w.rest()
	why, err := scheduler.Explain(w.store.View(), a.ID, w.now)
	if err != nil || why.Waiting != 3 {
		t.Fatalf("%d tasks wait (%v), want 3", why.Waiting, err)
	}
	wantWords(t, why.Summary, advice...)

	w.runs(1, "0.2.0")
	w.settle()
	for _, k := range w.tasks(a.ID) {
		if k.Node != nodeID(1) {
			t.Errorf("task %s is on %s, not on the upgraded node", k.ID, k.Node)
		}
	}
}

func TestInstanceWaitsAtItsVolumeUntilTheAgentThereIsUpgraded(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.runs(0, "0.2.0")
	w.define("/db", 1, `,"container":{"type":"MESOS","volumes":[{"containerPath":"data","mode":"RW","persistent":{"size":10}}]}`)
	w.settle()
	w.runs(1, "0.2.0")
	w.runs(0, "0.1.0")
	w.report(w.tasks("/db")[0], dcos.TaskFailed)
	for range 10 {
		w.now = max(w.now, w.rest())
	}
	why, err := scheduler.Explain(w.store.View(), "/db", w.now)
	if err != nil || why.Waiting != 1 {
		t.Fatalf("%s (%v), want it to wait", why.Summary, err)
	}
	wantWords(t, why.Summary, "stays with its volume", "dcos 0.1.0 on host-0 cannot mount volumes", "dcos upgrade")

	w.runs(0, "0.2.0")
	w.settle()
	if k := w.tasks("/db")[0]; k.Node != nodeID(0) {
		t.Errorf("it runs on %s, away from its volume", k.Node)
	}
}
