package dispatch

import (
	"slices"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/table"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
	"github.com/dcos-go/dcos/pkg/traffic"
)

func (s *site) change(edit func(*dcos.App)) {
	row, _ := s.store.View().App("/web")
	def := *row.App
	edit(&def)
	s.apply(state.PutApp{App: def, Force: true})
}

func (s *site) allow(timeout uint32, grace int64) {
	s.change(func(a *dcos.App) {
		a.Routes, a.KillGraceMillis = []dcos.Route{{Host: "web.test", TimeoutSeconds: timeout}}, new(grace*1000)
	})
}

func TestAHoldLastsForTheRoutesTimeoutAndTheGracePeriod(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		then func(*site, dcos.TaskID)
		want time.Duration
	}{
		"a request": {func(*site, dcos.TaskID) {}, 210 * time.Second},
		"a WebSocket": {func(s *site, id dcos.TaskID) {
			ids := []dcos.TaskID{id}
			s.tell(edgeSess, table.Report{Standing: &table.Standing{Applied: s.index[edgeSess], Edge: &table.EdgeStatus{Busy: ids, Tunnels: ids}}})
		}, 90 * time.Second},
		"a broken edge": {func(s *site, _ dcos.TaskID) {
			s.tell(edgeSess, table.Report{Standing: &table.Standing{Problems: []string{"the edge does not work"}}})
		}, 30 * time.Second},
		"a user who shortens it": {func(s *site, _ dcos.TaskID) { s.allow(35, 5) }, 40 * time.Second},
	} {
		s := newSite(t)
		s.define("/web", "web.test", "")
		s.allow(120, 90)
		id := s.run("/web")
		if got := s.sets[edgeSess].Edge()["app/web"].App.Grace; got != 90*time.Second {
			t.Errorf("the edge knows of a grace period of %v", got)
		}
		s.allow(10, 1) // its requests have begun under the earlier definition
		s.stop(id)
		s.pass(moment)
		s.confirm(edgeSess, id)
		row.then(s, id)
		s.wantStopped(row.want-time.Second, id, false, name)
		s.wantStopped(time.Second, id, true, name+" at the limit")
	}
}

func TestANewLeaderHoldsTheTasksOfAnAppThatIsBeingRemoved(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.define("/web", "web.test", "")
	id := s.run("/web")
	s.apply(state.DeleteApp{App: "/web", Force: true})
	s.stop(id)
	s.lead(2)
	s.connect(workSess, s.ref(id))
	s.connect(edgeSess)
	s.pass(moment)
	s.confirm(edgeSess, id)
	s.wantStopped(40*time.Second, id, false, "with a request")
	s.confirm(edgeSess)
	s.wantStopped(moment, id, true, "without")
}

func TestATaskBehindTheLoginIsWithdrawnBeforeItsSignal(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.define("/web", "", "")
	s.change(func(a *dcos.App) { a.Labels = map[string]string{traffic.LabelService: "web"} })
	id := s.run("/web")
	s.stop(id)
	s.wantStopped(time.Second, id, false, "at first")
	s.wantStopped(time.Second, id, true, "later")
}

func TestAgentsHearWhichOfTheirTasksHaveRequests(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.define("/web", "web.test", "")
	s.define("/other", "", "")
	id, other := s.run("/web"), s.run("/other")
	beat := wire.Beat{Sick: []dcos.TaskID{id, other}}
	want := func(when string, ids ...dcos.TaskID) {
		t.Helper()
		s.step(Got{Sess: workSess, Msg: beat})
		if acks := sent[wire.BeatAck](s.rig, workSess); !slices.Equal(acks[len(acks)-1].Held, ids) {
			t.Fatalf("%s: %+v", when, acks)
		}
	}
	s.confirm(edgeSess)
	want("before it is withdrawn", id)
	sick := s.status(id, 2, dcos.TaskRunning)
	sick.Health = dcos.NewHealth(dcos.HealthResults{Seen: 1, Failing: 1, NotReady: true})
	s.apply(state.TaskStatuses{Node: "n2", Statuses: []dcos.Status{sick}})
	want("before the edge has answered", id)
	s.pass(moment)
	s.confirm(edgeSess, id)
	want("with a request", id)
	for range outageHold / time.Second {
		want("for a while", id)
		s.confirm(edgeSess, id)
		s.later(time.Second)
	}
	want("while the app is down")
	s.run("/web")
	want("while another task serves", id)
	s.confirm(edgeSess)
	want("without")

	id, beat = s.run("/web"), wire.Beat{Shutdown: wire.ShutdownMove}
	s.stop(id)
	want("in a shutdown", id)
}

func TestAHoldEndsBeforeItsCloudTakesTheMachineBack(t *testing.T) {
	t.Parallel()
	r, node := newRig(t), dcos.TransientID("seed")
	r.apply(state.PutPool{Pool: dcos.Pool{
		Name: "burst", Order: 1, Provider: dcos.Provider{Command: &dcos.CommandProvider{Program: "cloud"}}, Max: 1, JoinMillis: 1000, CalmMillis: 1000,
		Types: []dcos.MachineType{{Name: "small", Size: resource.Set{CPUs: resource.Whole(4), Mem: resource.Whole(4096)}, Hourly: 1}},
	}})
	r.apply(state.AskRentals{Pool: "burst", Machines: []state.Ask{{Type: "small"}}})
	rental := slices.Collect(r.store.View().RentalsOf("burst"))[0].ID
	r.apply(state.JoinRental{ID: rental, Node: node})
	r.open(1, hello(string(node)))
	r.apply(state.NoticeRental{ID: rental, At: dcos.TimeOf(r.now.Add(2 * time.Minute))})
	if got := r.core.limit(&hold{node: node, since: r.now}, time.Hour).Sub(r.now); got.Round(time.Second) != 115*time.Second {
		t.Errorf("it lasts %v", got)
	}
}
