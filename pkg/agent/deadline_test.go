package agent

import (
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

// Scenario 59.
func TestATaskFailsWhenItsTimeIsUpEvenAfterARestartOfTheAgent(t *testing.T) {
	t.Parallel()
	l := launch(string(podID), 5)
	l.MaxRunMillis = 10_000
	x := newPodTrace(t, l)
	x.later(6 * time.Second)
	x.restore(config())
	x.step(Listed{})
	x.do(Adopted{Task: podID, Alive: true})
	x.later(3900 * time.Millisecond)
	x.wantNo("Kill")
	x.later(200 * time.Millisecond)
	x.want("Kill")
	x.do(Exited{Task: podID, Exit: dcos.Exit{Code: -1, Signal: 9}})
	if r := x.wantState(dcos.TaskFailed); r.Reason != dcos.ReasonMaxTime || len(x.core.limited) > 0 {
		t.Errorf("%s: %s, with %d tasks still watched", r.Reason, r.Message, len(x.core.limited))
	}
}

func TestAContainerWhoseTimeIsUpFailsAndTheOthersAreKilled(t *testing.T) {
	t.Parallel()
	l := podLaunch("quick slow other")
	l.Containers[0].Launch.MaxRunMillis, l.Containers[1].Launch.MaxRunMillis = 1000, 5000
	x := newPodTrace(t, l)
	x.wantOrder("start quick, start slow, start other")
	x.exit("quick", dcos.Exit{})
	x.later(4900 * time.Millisecond)
	x.answer()
	x.wantOrder("")
	x.later(200 * time.Millisecond)
	x.answer()
	x.wantOrder("kill slow, end other")
	x.exit("slow", dcos.Exit{Code: -1, Signal: 9})
	x.exit("other", dcos.Exit{})
	r := x.wantState(dcos.TaskFailed)
	for i, want := range []dcos.TaskState{dcos.TaskFinished, dcos.TaskFailed, dcos.TaskKilled} {
		if got := r.Containers[i].State.State; got != want || r.Reason != dcos.ReasonMaxTime {
			t.Errorf("container %d is %s for %s, want %s", i, got, r.Reason, want)
		}
	}
}

// Scenario 49.
func TestAnExactGraceShortensOneThatHasBegun(t *testing.T) {
	t.Parallel()
	for _, l := range []dcos.Launch{launch(string(podID), 5), podLaunch("web")} {
		x := newPodTrace(t, l)
		kill := func(millis uint64) {
			x.assign(wire.Assign{
				Stop:   []wire.TaskRef{{ID: podID, Epoch: 5, State: dcos.TaskRunning}},
				Graces: []wire.Grace{{Task: podID, Millis: []uint64{millis}, Exact: true}},
			})
		}
		kill(60_000)
		x.want("Signal")
		x.later(10 * time.Second)
		x.wantNo("Kill")
		kill(1000)
		x.later(900 * time.Millisecond)
		x.wantNo("Kill")
		x.later(200 * time.Millisecond)
		x.want("Kill")
	}
}
