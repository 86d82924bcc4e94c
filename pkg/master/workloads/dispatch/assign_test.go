package dispatch

import (
	"fmt"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/state"
)

// fitting returns the number of launches sent to an agent. Every message must fit
// in a frame.
func (r *rig) fitting(sess uint64) (launches int) {
	r.t.Helper()
	for _, m := range sent[wire.Assign](r, sess) {
		if _, err := wire.AppendFrame(nil, m); err != nil {
			r.t.Fatalf("a message does not fit in a frame: %v", err)
		}
		launches += len(m.Run)
	}
	return launches
}

// A message that is too large to be sent would end every session of the node.
func TestPodThatNoMessageHoldsFailsAndItsNodeGoesOn(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	row, _ := r.store.View().App("/a")
	pod := *row.App
	pod.Cmd, pod.Pod = "", &dcos.Pod{}
	pod.Env = map[string]string{"A": strings.Repeat("x", 75_000), "B": strings.Repeat("y", 75_000)}
	for i := range 32 {
		pod.Pod.Containers = append(pod.Pod.Containers, dcos.PodContainer{Name: fmt.Sprint("c", i), Cmd: "true", Need: pod.Need})
	}
	pod.Need = pod.Pod.Need()
	r.apply(state.DeleteApp{App: "/a", Force: true}, state.RemoveApp{App: "/a"})
	r.ver = r.apply(state.PutApp{App: pod}).Items[0].Version
	r.open(1, hello("n"))
	id := r.place("n", 1)[0]
	if n := r.fitting(1); n != 0 {
		t.Errorf("%d launches were sent", n)
	}
	if k, _ := r.store.View().Task(id); k.State != dcos.TaskFailed || !strings.Contains(k.Message, "shorten its environment") {
		t.Errorf("the task is %s: %s", k.State, k.Message)
	}
}

func TestLaunchesWithLongAddressesAreSentInSeveralMessages(t *testing.T) {
	t.Parallel()
	r := fencedRig(t, func(a *dcos.App) {
		a.Fence = dcos.FenceNone
		for i := range dcos.MaxArtifacts {
			uri := fmt.Sprintf("https://example.com/%d/", i)
			uri += strings.Repeat("x", dcos.MaxArtifactURI-len(uri))
			a.Fetch = append(a.Fetch, dcos.Artifact{URI: uri, Dest: fmt.Sprint(i)})
		}
	})
	r.open(1, hello("n"))
	r.place("n", 100)
	if n := r.fitting(1); n != 100 {
		t.Errorf("%d launches of 100 were sent", n)
	}
}

func TestAgentsOfTheFirstReleaseGetNoTaskThatTheyCannotRun(t *testing.T) {
	t.Parallel()
	for lack, change := range map[string]func(*dcos.App){
		"fence tasks": func(a *dcos.App) { a.Fence = dcos.FenceLease },
		"run checks": func(a *dcos.App) {
			a.HealthChecks = []dcos.Check{{Purpose: dcos.ForHealth, Probe: dcos.ProbeTCP, Port: 80}}
		},
		"fetch files":        func(a *dcos.App) { a.Fetch = []dcos.Artifact{{URI: "https://example.com/a", Dest: "a"}} },
		"process settings":   func(a *dcos.App) { a.TTY = true },
		"limits that differ": func(a *dcos.App) { a.Limits = &dcos.ResourceLimits{Mem: dcos.NoLimit} },
	} {
		for _, features := range []uint32{0, wire.Features} {
			r := fencedRig(t, func(a *dcos.App) { a.Fence = dcos.FenceNone; change(a) })
			h := hello("n")
			h.Features = features
			r.open(1, h)
			id := r.place("n", 1)[0]
			able, sent := features > 0, r.fitting(1)
			k, _ := r.store.View().Task(id)
			if refused := k.State == dcos.TaskFailed && strings.Contains(k.Message, lack); refused == able || sent > 0 != able {
				t.Errorf("%s, features %d: the task is %s (%s), sent %d times", lack, features, k.State, k.Message, sent)
			}
		}
	}
}

// The scheduler sees only the row, and two releases have the version 0.2.0-dev.
func TestRowOfANodeTellsWhatItsAgentCanDo(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	for i, features := range []uint32{1, wire.Features, 0} {
		h := hello("n")
		h.Node.Version, h.Features = "0.2.0-dev", features
		r.open(uint64(i+1), h)
		if row, _ := r.store.View().Node("n"); row.Features() != features {
			t.Errorf("after a hello with features %d the row has the version %q", features, row.Version)
		}
	}
}
