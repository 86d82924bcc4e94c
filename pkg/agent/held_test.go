package agent

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

func (x *trace) held(ids ...dcos.TaskID) {
	x.do(Received{Link: x.link, Msg: wire.BeatAck{N: x.core.link.beat, BeatMillis: 2000, InTurn: ids, Held: ids}})
}

func TestAnUnhealthyTaskFinishesItsRequestsWhileALeaderSaysSo(t *testing.T) {
	t.Parallel()
	for _, release := range []func(*trace){func(x *trace) { x.held() }, func(x *trace) { x.do(Disconnected{Link: x.link}) }} {
		x := newTrace(t)
		x.open()
		x.core.link.tables = true
		l := checked("a.1", 1)
		l.Checks[0].MaxFailures = 1
		x.runLaunch(l)
		x.probed(good)
		x.probed(bad)
		x.wantNo("Signal")
		if s, ok := x.lastStatus(); !ok || !s.Health.NotReady() {
			t.Errorf("it is not withdrawn: %+v", s)
		}
		timeTo(x, func(s Send) bool { b, ok := s.Msg.(wire.Beat); return ok && slices.Contains(b.Sick, l.Task) })
		x.held(l.Task)
		x.wantNo("Signal")
		x.grant()
		x.wantNo("Signal")
		release(x)
		x.want("Signal")
		if why := x.core.tasks[l.Task].rec.Stop; !strings.HasPrefix(why, stopUnhealthy) {
			t.Errorf("it is stopped for %q", why)
		}
	}
}

func TestAShutdownWaitsForRequestsWhileTheGracePeriodStillFits(t *testing.T) {
	t.Parallel()
	x := newTrace(t)
	x.open()
	l := launch("i._app.1", 5)
	l.KillGraceMillis = 90_000
	x.runLaunch(l)
	x.ackAll()
	x.do(ShutDown{Limit: 4 * time.Minute})
	for range 149 {
		x.held(l.Task)
		x.later(time.Second)
		x.wantNo("Signal")
	}
	x.held(l.Task)
	x.later(time.Second)
	x.want("Signal")
}

func TestAnEvictionForCPUTimeWaitsForRequestsUnlessMemoryRunsShort(t *testing.T) {
	t.Parallel()
	for _, release := range []func(*podTrace){
		func(x *podTrace) { x.held() },
		func(x *podTrace) { x.do(uses(600)) },
		func(x *podTrace) {
			x.restore(guardedConfig())
			x.do(Listed{Tasks: []dcos.TaskID{owner, borrower}})
			x.do(Adopted{Task: owner, Alive: true})
			x.do(Adopted{Task: borrower, Alive: true})
			x.do(uses(100))
		},
	} {
		l := launch(string(borrower), 2)
		l.Ports, l.Need.CPUs = []uint16{31000}, 500
		x := newGuardedTrace(t, l)
		x.core.link.tables = true
		starved := uses(100)
		starved.Reading.Guaranteed.CPU = 1000
		for range 90 {
			x.do(starved)
			x.wantNo("Signal")
			x.held(borrower)
			x.wantNo("Signal")
			x.later(time.Second)
		}
		if ids := x.core.sickIDs(); len(ids) != 1 || !x.core.tasks[borrower].rec.Health.NotReady() {
			t.Fatalf("it is not withdrawn; the agent asks about %v", ids)
		}
		release(x)
		x.want("Signal")
		x.do(Exited{Task: borrower})
		x.wantEvicted("evicted: guaranteed tasks")
	}
}
