package agent

import (
	"fmt"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/resource"
)

func TestAReservationRisesOnlyIntoRoomThatTheNodeHas(t *testing.T) {
	t.Parallel()
	x := newGuardedTrace(t, launch(string(borrower), 2))
	bystander := launch("bystander._app.1", 3)
	bystander.Need.Mem = resource.Whole(500)
	x.assign(wire.Assign{Run: []dcos.Launch{bystander}})
	x.answer()
	ranked := func(sent, want int64) {
		t.Helper()
		ack, got := wire.BeatAck{BeatMillis: 2000}, int64(0)
		if sent > 0 {
			ack.Sized = []wire.Sized{{Task: owner, MemBytes: sent << 20}}
		}
		x.do(uses(100))
		x.do(Received{Link: x.link, Msg: ack})
		x.do(Received{Link: x.link, Msg: wire.BeatAck{BeatMillis: 2000, Lease: 1}})
		x.do(uses(100))
		x.later(lookEvery)
		l, ok := find[Look](x.out)
		for _, r := range l.Ranks {
			got += r.Mem >> 20
		}
		if !ok || got != want {
			t.Fatalf("after a size of %d MiB: %+v, want %d MiB", sent, x.out, want)
		}
	}
	ranked(200, 200)
	ranked(400, 400)
	ranked(700, 400)
	ranked(0, 400) // as asked
	x.do(Exited{Task: bystander.Task})
	ranked(0, 0)
}

func TestARightSizedTaskStartsWithItsScoreAndLosesItWithItsSize(t *testing.T) {
	t.Parallel()
	x := newGuardedTrace(t, launch(string(borrower), 2))
	start := func(l dcos.Launch, sized ...wire.Sized) int64 {
		t.Helper()
		x.assign(wire.Assign{Run: []dcos.Launch{l}, Sized: sized})
		x.do(SandboxReady{Task: l.Task, Dir: "/s"})
		s, ok := find[StartProcess](x.out)
		if !ok {
			t.Fatalf("%s does not start: %+v", l.Task, x.out)
		}
		x.answer()
		return s.Spec.Score
	}
	grower, bursting := launch("grower._app.1", 4), launch("bursting._app.1", 5)
	bursting.Limits = &dcos.ResourceLimits{Mem: dcos.NoLimit}
	if plain, sized := start(launch("plain._app.1", 3)), start(grower, wire.Sized{Task: grower.Task, MemBytes: 1 << 20}); plain != 0 || sized == 0 {
		t.Fatalf("a plain task starts with the score %d, a right-sized one with %d", plain, sized)
	}
	x.do(Received{Link: x.link, Msg: wire.BeatAck{BeatMillis: 2000}})
	for _, want := range []int{1, 0} {
		x.do(uses(100))
		x.later(lookEvery)
		if l, ok := find[Look](x.out); !ok || len(l.Ranks) != want {
			t.Fatalf("%+v, want %d ranks", x.out, want)
		}
	}
	if start(bursting) == 0 {
		t.Error("a task that may use more than its mem starts without a score")
	}
}

func TestDyingForTheNodesMemoryIsNoFailureUntilItRepeats(t *testing.T) {
	t.Parallel()
	for _, limits := range []*dcos.ResourceLimits{nil, {Mem: dcos.NoLimit}} {
		x := newGuardedTrace(t, launch(string(borrower), 2))
		for i := range starvedTimes + 1 {
			l, want := launch(fmt.Sprint("web._app.", i+1), 3), dcos.TaskLost
			if l.Limits = limits; limits != nil || i == starvedTimes {
				want = dcos.TaskFailed
			}
			x.assign(wire.Assign{Run: []dcos.Launch{l}})
			x.answer()
			x.do(Exited{Task: l.Task, Exit: dcos.Exit{Signal: 9}, Crowded: true})
			if r := x.core.tasks[l.Task].rec; r.State != want || r.Reason != dcos.ReasonNodeMemory || !strings.Contains(r.Message, "its node ran out of memory") {
				t.Fatalf("try %d with %+v is %s for %s: %s", i+1, limits, r.State, r.Reason, r.Message)
			}
			x.do(Cleaned{Task: l.Task})
		}
	}
}
