package dispatch

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/table"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/state"
)

func (s *site) autoscale(id dcos.AppID, rule dcos.Autoscale) {
	row, _ := s.store.View().App(id)
	def := *row.App
	def.Autoscale, rule.Max, rule.CalmMillis = &rule, 10, 1000
	s.apply(state.PutApp{App: def, Force: true})
	s.pass(moment)
}

func TestRunningTasksAreAskedForTheirNumberOnceTheirAppHasAMetric(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.define("/web", "web.test", "")
	id := s.run("/web")
	if s.pass(2 * numbersEvery); len(sent[wire.Read](s.rig, workSess)) > 0 {
		t.Fatal("an agent is asked without a metric")
	}
	s.autoscale("/web", dcos.Autoscale{Min: 1, Metric: &dcos.Metric{Path: "/metrics", Name: "jobs", Target: 1}})
	s.later(numbersEvery)
	s.beat(workSess)
	s.beat(workSess)
	want := []wire.Read{{Gauges: []wire.Gauge{{Task: id, Port: s.port, Path: "/metrics", Sample: "jobs"}}}}
	if diff := cmp.Diff(want, sent[wire.Read](s.rig, workSess)); diff != "" {
		t.Error(diff)
	}

	own := wire.Reading{App: "/web", Task: id, Milli: 1}
	s.step(Got{Sess: clientSess, Msg: wire.Readings{Readings: []wire.Reading{own}}})
	s.step(Got{Sess: workSess, Msg: wire.Readings{Readings: []wire.Reading{{App: "/a", Task: id}, {App: "/web", Task: "none"}, own}}})
	if diff := cmp.Diff([]Gauged{{Node: "n2", Readings: []wire.Reading{own}}}, effects[Gauged](s.rig)); diff != "" {
		t.Errorf("an agent speaks for tasks of others:\n%s", diff)
	}
}

func TestEdgesKnowWhichAppsWakeAndSpeakOnlyForTheirGroup(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.define("/web", "web.test", "")
	for _, c := range []struct {
		rule          dcos.Autoscale
		scaled, wakes bool
	}{
		{dcos.Autoscale{Min: 1, Requests: 1}, true, false},
		{dcos.Autoscale{Requests: 1}, true, true},
		{dcos.Autoscale{Requests: 1, Suspended: true, ByHand: true}, false, false},
	} {
		s.autoscale("/web", c.rule)
		if got := s.sets[edgeSess].Edge()["app/web"].App; got.Scaled != c.scaled || got.Wakes != c.wakes {
			t.Errorf("with %+v the edge has %+v", c.rule, got)
		}
	}
	s.tell(edgeSess, table.Report{Standing: &table.Standing{Edge: &table.EdgeStatus{Demand: []table.Demand{{App: "/a", Waiting: 1}, {App: "/web", Waiting: 2}}}}})
	if diff := cmp.Diff([]table.Demand{{App: "/web", Waiting: 2}}, effects[Stands](s.rig)[0].Standing.Edge.Demand); diff != "" {
		t.Error(diff)
	}
}
