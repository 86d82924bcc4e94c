package agent

import (
	"context"
	"testing"

	"github.com/dcos-go/dcos/pkg/agent/health"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

func TestBorrowerSeesEveryChangeOfTheHolder(t *testing.T) {
	t.Parallel()
	x := newTrace(t)
	x.open()
	x.runBorrowing("c._app.1", 3, "v")
	want := func(h Holder) {
		t.Helper()
		if got := x.core.HolderFor("c._app.1"); got != h {
			t.Errorf("holder %+v, want %+v", got, h)
		}
	}
	x.runHolding("other._app.1", 4, "w")
	want(Holder{})
	x.runHolding("i._app.1", 5, "v")
	want(Holder{Task: "i._app.1", Process: "i._app.1", Starts: 1})
	x.do(Exited{Task: "i._app.1"})
	want(Holder{Unsettled: true, Starts: 1})
	x.do(Cleaned{Task: "i._app.1"})
	want(Holder{Starts: 1})
}

func TestShipSharersCountAsWritersForBackupsAndMoves(t *testing.T) {
	t.Parallel()
	x := newTrace(t)
	x.open()
	x.runBorrowing("c._app.1", 3, "v")
	for _, id := range []string{"writer._app.1", "reader._app.1"} {
		l := launch(id, 4)
		l.Mounts = []dcos.Mount{{Target: "data", Volume: "v", Borrowed: true, Joint: true, ReadOnly: id[0] == 'r'}}
		x.assign(wire.Assign{Run: []dcos.Launch{l}})
		x.do(VolumesAttached{Task: l.Task, Dirs: map[dcos.VolumeID]string{"v": "/volumes/v/data"}})
		x.do(SandboxReady{Task: l.Task, Dir: "/s"})
		x.do(Started{Task: l.Task, Pid: 1})
		x.ackAll()
	}
	if h, use := x.core.HolderFor("c._app.1"), x.core.UseOfVolume("v"); h != (Holder{Sharers: "writer._app.1 ", Starts: 1}) || !use.Owned {
		t.Errorf("holder %+v, use %+v", h, use)
	}
}

// stalled is a task whose checks fail, perhaps because a pause begins during them.
type stalled struct {
	Pauses
	pauses, paused bool
}

func (s *stalled) Watch(dcos.TaskID) func() bool { return func() bool { return s.paused } }

func (s *stalled) Check(context.Context, dcos.TaskID, dcos.Check) health.Outcome {
	s.paused = s.pauses
	return health.Outcome{Why: "did not end in time"}
}

func TestCheckThatMeetsAPauseDoesNotCount(t *testing.T) {
	t.Parallel()
	for _, pauses := range []bool{false, true} {
		s := &stalled{pauses: pauses}
		a, err := New(config(), Parts{Prober: s, Pauses: s}, nil)
		if err != nil {
			t.Fatal(err)
		}
		a.check(t.Context(), RunCheck{Task: "i._app.1"})
		if got := (<-a.events).(Checked).Outcome; got.Void != pauses {
			t.Errorf("paused %t: %+v", pauses, got)
		}
	}
}
