package dispatch

import (
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
	"github.com/dcos-go/dcos/pkg/traffic"
)

func TestAnEdgeThatHasLeftItsGroupIsAwaited(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.define("/web", "web.test", "")
	id := s.run("/web")
	s.confirm(edgeSess)
	s.edges("n3")
	s.stop(id)
	s.pass(moment)
	s.confirm(clientSess)
	s.wantStopped(5*time.Second, id, false, "before it has answered")
	s.confirm(edgeSess, id)
	s.wantStopped(40*time.Second, id, false, "with a request")
	s.confirm(edgeSess)
	s.wantStopped(moment, id, true, "without")
	if left := s.core.tables.leavers; len(left) > 0 {
		t.Errorf("still awaited: %v", left)
	}
}

func TestANewLeaderHoldsTasksThatHaveOnlyAName(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.define("/web", "", "")
	before, after := s.run("/web"), s.run("/web")
	s.step(Got{Sess: clientSess, Msg: wire.Watch{Add: []string{"web.dcos"}}})
	s.stop(before)
	s.lead(2)
	s.connect(workSess, s.ref(before), s.ref(after))
	s.stop(after)
	for _, want := range []bool{false, true} {
		s.wantStopped(time.Second, before, want, "stopped before the change")
		s.wantStopped(0, after, want, "stopped after it")
	}
}

func TestADisplacedTaskFinishesItsRequests(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.define("/web", "web.test", "")
	id := s.run("/web")
	v := s.apply(state.PutApp{App: dcos.App{ID: "/urgent", Cmd: "true", Instances: 1, Priority: dcos.PriorityHigh, Need: resource.Set{CPUs: siteHello(workSess).Node.Total.CPUs}}}).Items[0].Version
	s.apply(state.AddTasks{App: "/urgent", Version: v, Count: 1})
	for k := range s.store.View().TasksOf("/urgent") {
		s.apply(state.Displace{Task: k.ID, Node: "n2", Victims: []dcos.TaskID{id}})
	}
	s.pass(moment)
	s.confirm(edgeSess, id)
	s.wantStopped(time.Minute, id, false, "with a request")
	s.confirm(edgeSess)
	s.wantStopped(moment, id, true, "without")
}

func siteBehindMasters(t *testing.T) (*site, dcos.TaskID) {
	s := newSite(t)
	s.define("/web", "", "")
	s.change(func(a *dcos.App) { a.Labels = map[string]string{traffic.LabelService: "web"} })
	return s, s.run("/web")
}

func TestRequestsThroughMastersHoldATask(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct{ timeout, lasts, held uint32 }{
		"a request": {60, 10, 10}, "an endless one": {60, 99, 62}, "a WebSocket": {0, 99, 29},
	} {
		s, id := siteBehindMasters(t)
		s.stop(id)
		for second := range row.held + 1 {
			if second < row.lasts {
				s.step(Visited{id: row.timeout, "unknown": 1})
			}
			s.wantStopped(time.Second, id, second == row.held, name)
		}
	}
}

func TestRequestsThroughMastersHoldASickTask(t *testing.T) {
	t.Parallel()
	s, id := siteBehindMasters(t)
	sick := s.status(id, 2, dcos.TaskRunning)
	sick.Health = dcos.NewHealth(dcos.HealthResults{NotReady: true})
	s.apply(state.TaskStatuses{Node: "n2", Statuses: []dcos.Status{sick}})
	for second := range 6 {
		s.step(Got{Sess: workSess, Msg: wire.Beat{Sick: []dcos.TaskID{id}}})
		if acks := sent[wire.BeatAck](s.rig, workSess); (len(acks[len(acks)-1].Held) == 0) != (second == 5) {
			t.Fatalf("after %d s: %+v", second, acks)
		}
		if second <= 3 {
			s.step(Visited{id: 60})
		}
		s.later(time.Second)
	}
}
