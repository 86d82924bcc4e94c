package agent

import (
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/resource"
)

func TestQueueATaskWithAGuessGivesWayIfTheKernelKillsAnyOfIt(t *testing.T) {
	t.Parallel()
	for _, runsOn := range []bool{false, true} {
		x, l := newGuardedTrace(t, launch(string(borrower), 2)), launch("nightly._app.1", 3)
		l.Guess = 10 << 20
		x.assign(wire.Assign{Run: []dcos.Launch{l}})
		x.answer()
		if runsOn {
			looked := uses(100)
			looked.Reading.Outgrown = []dcos.TaskID{l.Task}
			x.do(looked)
		}
		x.do(Exited{Task: l.Task, Crowded: !runsOn}) // a script may not notice the loss, and exit with 0
		if r := x.core.tasks[l.Task].rec; r.State != dcos.TaskKilled || r.Reason != dcos.ReasonOutgrown || !strings.Contains(r.Message, "guess of 10 MiB") {
			t.Errorf("runs on: %t: it is %s for %s: %s", runsOn, r.State, r.Reason, r.Message)
		}
	}
}

func TestQueueCachedFilesCountAsUseUnlessATaskWasWatchedThroughout(t *testing.T) {
	t.Parallel()
	found := &Findings{Remains: dcos.Remains{MemPeak: 900 << 20}, Cached: 850 << 20}
	for _, c := range []struct {
		fromStart bool
		readings  int
		want      int64
	}{{true, watchedEnough - 1, 900}, {false, 300, 900}, {true, 300, 100}} {
		p := watchedPeak{fromStart: c.fromStart}
		for range c.readings {
			p.add(TaskUse{PeakMemBytes: 100 << 20})
		}
		if got := p.of(found); got != resource.Whole(c.want) {
			t.Errorf("%+v: got %s MiB", c, got)
		}
	}
}
