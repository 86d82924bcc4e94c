package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/control"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestAControllerThatWatchesStepsAtFirstAndAfterItsCommits(t *testing.T) {
	w := newWorld(Run{Seed: 1})
	m := w.masters[0]
	h := host{process: &m.process, least: time.Second, leads: func() bool { return true }, view: state.New().View, now: func() dcos.Time { return 0 }}
	var got []string
	m.leader.controlled = h.run(control.Controller{
		Every: time.Hour,
		Watch: func(c state.Commit) ([]state.Change, bool) { return c.Changes, len(c.Changes) > 1 },
		Begin: func(dcos.Time) control.Step {
			return func(t *control.Turn) { got = append(got, fmt.Sprint(w.now, len(t.Changes), t.Reset)) }
		},
	})
	for n := range 3 {
		w.at(time.Duration(n)*time.Minute, "commit", 0, func() { m.publish(state.Commit{Changes: make([]state.Change, n)}) })
	}
	for it := w.q.pop(); it.at < time.Hour; it = w.q.pop() {
		w.now = it.at
		w.do(it)
	}
	if want := []string{"1s 0 true", "2m1s 2 false"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
