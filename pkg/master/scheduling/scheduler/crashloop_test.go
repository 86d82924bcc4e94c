package scheduler_test

import (
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
)

// again has instances end after some time, and waits until they run again.
func (w *world) again(end dcos.TaskState, after time.Duration, instances ...int) {
	w.now = w.now.Add(after)
	tasks := w.tasks("/web")
	for _, i := range instances {
		w.report(tasks[i], end)
	}
	w.settle()
}

func TestOnlyFailuresOfAnInstanceThatFollowEachOtherAreACrashLoop(t *testing.T) {
	t.Parallel()
	const soon, long = 5 * time.Second, 2 * time.Minute
	many := make([]int, 20) // more than the ended tasks that the state keeps
	for i := range many {
		many[i] = i
	}
	for name, tt := range map[string]struct {
		instances int
		run       func(w *world)
		want      bool
	}{
		"each instance fails once":       {2, func(w *world) { w.again(dcos.TaskFailed, soon, 0); w.again(dcos.TaskFailed, soon, 1) }, false},
		"one instance fails twice":       {2, func(w *world) { w.again(dcos.TaskFailed, soon, 1); w.again(dcos.TaskFailed, soon, 1) }, true},
		"a good spell before the second": {1, func(w *world) { w.again(dcos.TaskFailed, soon, 0); w.again(dcos.TaskFailed, long, 0) }, false},
		"a good spell after the second": {1, func(w *world) {
			w.again(dcos.TaskFailed, soon, 0)
			w.again(dcos.TaskFailed, soon, 0)
			w.now = w.now.Add(long)
		}, false},
		"a job that ends well": {1, func(w *world) {
			w.again(dcos.TaskFinished, soon, 0)
			w.again(dcos.TaskFinished, soon, 0)
			w.again(dcos.TaskFinished, soon, 0)
		}, false},
		"a job that ends well in between": {1, func(w *world) {
			w.again(dcos.TaskFailed, soon, 0)
			w.again(dcos.TaskFinished, soon, 0)
			w.again(dcos.TaskFailed, soon, 0)
		}, false},
		"each of many fails once":  {20, func(w *world) { w.again(dcos.TaskFailed, soon, many...) }, false},
		"each of many fails twice": {20, func(w *world) { w.again(dcos.TaskFailed, soon, many...); w.again(dcos.TaskFailed, soon, many...) }, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			w.addNodes(4, 8)
			w.define("/web", tt.instances, "")
			w.settle()
			tt.run(w)
			row, _ := w.store.View().App("/web")
			if got := scheduler.LoopsUntil(w.store.View(), row) > w.now; got != tt.want {
				t.Errorf("crash-looping: %v, want %v", got, tt.want)
			}
			why, err := scheduler.Explain(w.store.View(), "/web", w.now)
			if err != nil || strings.Contains(why.Summary, "crashing") != tt.want || strings.Contains(why.Summary, "runs as wanted") == tt.want {
				t.Errorf("explained %q, %v; crash-looping: %v", why.Summary, err, tt.want)
			}
		})
	}
}

func TestWhatIsHeldBackAfterItEndedWellIsNotSaidToHaveFailed(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.addNodes(1, 8)
	w.define("/web", 1, "")
	w.settle()
	w.report(w.tasks("/web")[0], dcos.TaskFinished)
	w.rest()
	why, err := scheduler.Explain(w.store.View(), "/web", w.now)
	if err != nil || !strings.HasSuffix(why.Summary, " because its tasks ended 1 time") {
		t.Errorf("explained %q, %v", why.Summary, err)
	}
}
