package scheduler_test

import (
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestSlowFailuresCountUntilATaskHasOutlivedThem(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		instances    int
		waves        [][]int
		life, counts time.Duration
	}{
		"twice":                   {1, [][]int{{0}, {0}}, 70 * time.Second, 0},
		"three times":             {1, [][]int{{0}, {0}, {0}}, 70 * time.Second, 140 * time.Second},
		"every few hours":         {1, [][]int{{0}, {0}, {0}}, 5 * time.Hour, 10 * time.Hour},
		"all at once":             {3, [][]int{{0, 1, 2}}, 65 * time.Second, 130 * time.Second},
		"one incident":            {3, [][]int{{0, 1, 2}}, 20 * time.Hour, 10 * time.Minute},
		"a few of many by chance": {20, [][]int{{0}, {1}, {2}}, 5 * time.Hour, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			w.addNodes(4, 8)
			w.define("/web", tt.instances, "")
			w.settle()
			for _, wave := range tt.waves {
				w.again(dcos.TaskFailed, tt.life, wave...)
			}
			for after, want := range map[time.Duration]bool{tt.counts * 9 / 10: tt.counts > 0, tt.counts*11/10 + time.Second: false} {
				why, err := scheduler.Explain(w.store.View(), "/web", w.now.Add(after))
				if err != nil || strings.Contains(why.Summary, "keep failing") != want {
					t.Errorf("after %s: %q, %v", after, why.Summary, err)
				}
			}
		})
	}
}

func TestTasksThatKeepBeingLostForTheirNodesMemoryCount(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.addNodes(1, 8)
	w.define("/web", 1, "")
	w.settle()
	for i := range 2 {
		k := w.tasks("/web")[0]
		w.seq, w.now = w.seq+1, w.now.Add(time.Hour)
		w.must(state.TaskStatuses{Node: k.Node, Statuses: []dcos.Status{{Task: k.ID, Epoch: k.Epoch, Seq: w.seq, State: dcos.TaskLost, Reason: dcos.ReasonNodeMemory}}})
		w.settle()
		for after, want := range map[time.Duration]bool{90 * time.Minute: i > 0, 3 * time.Hour: false} {
			if why, err := scheduler.Explain(w.store.View(), "/web", w.now.Add(after)); err != nil || strings.Contains(why.Summary, "out of memory") != want {
				t.Errorf("%s after loss %d: %q, %v", after, i+1, why.Summary, err)
			}
		}
	}
}
