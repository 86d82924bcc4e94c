package agent

import (
	"fmt"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

func TestTheRunsOfAJobShareTheirNumberOfSandboxes(t *testing.T) {
	t.Parallel()
	const more = 7
	for name, runOf := range map[string]func(int) int{"many runs": func(i int) int { return i }, "one array": func(int) int { return 0 }} {
		x := newTrace(t)
		x.open()
		gone := 0
		for i := range config().KeepPerApp*keepPerJob + more {
			app := "/nightly/" + dcos.AppID(dcos.NewRunID(1, fmt.Sprint(runOf(i))))
			l := launch(string(dcos.NewTaskID(app, 1, uint32(i), 1)), dcos.Epoch(i+1))
			l.App = app
			x.assign(wire.Assign{Run: []dcos.Launch{l}})
			x.assign(wire.Assign{Stop: []wire.TaskRef{{ID: l.Task}}})
			x.ackAll()
			x.now = x.now.Add(time.Millisecond)
			x.do(Cleaned{Task: l.Task})
			if _, ok := find[RemoveSandbox](x.out); ok {
				gone++
			}
		}
		if gone != more {
			t.Errorf("%s: %d sandboxes were removed, want %d", name, gone, more)
		}
	}
}

func TestTheFilesOfARunStayToBeFetchedHoweverLarge(t *testing.T) {
	t.Parallel()
	x, cfg := newTrace(t), config()
	cfg.KeepBytes, cfg.KeepFor = 100, 24*time.Hour
	x.restore(cfg)
	x.step(Listed{})
	x.open()
	app := "/train/" + dcos.AppID(dcos.NewRunID(1, "a"))
	l := launch(string(dcos.NewTaskID(app, 1, 0, 1)), 1)
	l.App = app
	x.assign(wire.Assign{Run: []dcos.Launch{l}})
	x.assign(wire.Assign{Stop: []wire.TaskRef{{ID: l.Task}}})
	x.ackAll()
	x.do(Cleaned{Task: l.Task})
	x.do(SandboxMeasured{Task: l.Task, Bytes: 500})
	if _, gone := find[RemoveSandbox](x.out); gone {
		t.Fatal("it is removed at once")
	}
	x.later(resultsStay + time.Second)
	if _, gone := find[RemoveSandbox](x.out); !gone {
		t.Error("it stays beyond the limit")
	}
}
