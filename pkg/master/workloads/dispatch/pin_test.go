package dispatch

import (
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// The first task of a configuration determines the digest for the next ones.
func TestLaunchesNameWhatTheTagWasFoundToBe(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	row, _ := r.store.View().App("/a")
	app := *row.App
	app.Container = &dcos.Container{Type: "DOCKER", Image: "redis:7"}
	r.ver = r.apply(state.PutApp{App: app, Mode: state.PutUpdate, Force: true}).Items[0].Version
	r.open(1, hello("n1"))
	r.settle()
	image := func(id dcos.TaskID) string {
		l, err := r.core.launch(id, r.core.row("n1"), dcos.AgentFeatures)
		if err != nil {
			t.Fatalf("no launch for %s: %v", id, err)
		}
		return l.Image
	}
	first := r.place("n1", 1)[0]
	if got := image(first); got != "redis:7" {
		t.Errorf("the first: %s", got)
	}
	digest := "sha256:" + strings.Repeat("a", 64)
	st := r.status(first, 1, dcos.TaskRunning)
	st.Digests = []string{digest}
	r.report(1, st)
	r.settle()
	r.later(flushEvery)
	r.settle()
	second := r.place("n1", 1)[0]
	if got := image(second); got != "redis:7@"+digest {
		t.Errorf("the second: %s", got)
	}
}

func TestLaunchesOfPodsNameWhatEachTagWasFoundToBe(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	row, _ := r.store.View().App("/a")
	pod := *row.App
	pod.ID, pod.Cmd = "/p", ""
	pod.Pod = &dcos.Pod{Containers: []dcos.PodContainer{{Name: "a", Cmd: "x", Need: pod.Need}, {Name: "b", Image: "redis:7"}}}
	pod.Need = pod.Pod.Need()
	version := r.apply(state.PutApp{App: pod, Mode: state.PutCreate}).Items[0].Version
	r.open(1, hello("n1"))
	r.settle()
	r.apply(state.AddTasks{App: "/p", Version: version, Count: 1})
	digest := "sha256:" + strings.Repeat("a", 64)
	for k := range r.store.View().TasksOf("/p") {
		r.apply(state.Place{Items: []state.Placement{{Task: k.ID, Node: "n1"}}})
		st := r.status(k.ID, 1, dcos.TaskRunning)
		st.Digests = []string{"", digest}
		r.apply(state.TaskStatuses{Node: "n1", Statuses: []dcos.Status{st}})
		l, err := r.core.launch(k.ID, r.core.row("n1"), dcos.AgentFeatures)
		if err != nil || l.Containers[0].Launch.Image != "" || l.Containers[1].Launch.Image != "redis:7@"+digest {
			t.Errorf("launch %+v, %v", l.Containers, err)
		}
	}
}
