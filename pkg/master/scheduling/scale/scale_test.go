package scale_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scale"
	"github.com/dcos-go/dcos/pkg/peer/table"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	web     = dcos.AppID("/web")
	worker  = dcos.AppID("/worker")
	usual   = `{"min": 2, "max": 50, "requests": 100}`
	calm    = 5 * time.Minute
	moments = 10 * time.Second
)

func TestItGoesUpAtOnceAndDownAfterTheCalmPeriod(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 3, 32)
	l := w.put(web, "a", usual)
	l.requests = 215
	w.run(time.Hour)
	w.has(web, 2, "steady", "215 requests a second, for a target of 100")
	l.requests = 1000
	w.run(6 * time.Second)
	if w.running(web) != 10 {
		t.Fatalf("%d run after %+v", w.running(web), w.scaled)
	}
	w.run(time.Hour)
	w.has(web, 10, "steady", "1000 requests a second")
	l.requests = 290
	w.run(calm - moments)
	if s := w.has(web, 10, "calming", "3 instances would do"); s.DownAt <= w.now.String() {
		t.Errorf("it goes down at %s, and it is %s", s.DownAt, w.now)
	}
	w.run(calm)
	w.has(web, 3, "steady", "the load needed at most 3 instances for 5m")
	l.requests = 1e6
	w.run(moments)
	w.has(web, 50, "limited", "its max is 50")
}

func TestInstancesThatAreStartingAreNotAddedAgain(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 3, 32)
	l := w.put(web, "a", `{"min":4,"max":50,"cpu":50}`)
	w.run(time.Minute)
	w.startup, l.cores = 3*time.Minute, 3
	w.run(2 * time.Minute)
	w.has(web, 6, "growing", "cpu is at 75% on 4 instances", "starting count: 2 of 6")
	w.run(time.Hour)
	if w.has(web, 6, "steady"); len(w.scaled) != 1 {
		t.Errorf("%+v", w.scaled)
	}
}

func TestInstancesAtTheirLimitDoubleAndTheStrongestTargetDecides(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 3, 32)
	l := w.put(web, "a", `{"min":2,"max":50,"cpu":70,"memory":50}`)
	w.run(time.Minute)
	l.cores = 7
	w.run(24 * time.Second)
	w.has(web, 10, "steady")
	l.mib = 600
	w.run(time.Minute)
	w.has(web, 12, "steady", "memory is at 50% on 12 instances")
}

func TestAMissingFigureIsNotZero(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 3, 32)
	byRequests, byCPU := w.put(web, "a", usual), w.put(worker, "a", `{"max":50,"cpu":50}`)
	byRequests.requests, byCPU.cores = 800, 2
	w.run(time.Hour)
	w.has(worker, 4, "steady")
	edges := w.edges
	w.edges, byRequests.requests, byCPU.unmeasured = edges[:1], 0, true
	w.run(time.Hour)
	w.has(web, 8, "unknown", "the edge on host-1 does not report")
	w.has(worker, 4, "unknown", "no figure for cpu")
	byRequests.requests = 2400 // one edge alone sees enough to go up
	w.run(time.Minute)
	w.has(web, 12, "unknown")
	w.edges, byRequests.requests = edges, 0
	w.run(3 * calm)
	w.has(web, 2, "steady", "its min")
}

func TestABadNumberLeavesTheLastSafeSize(t *testing.T) {
	t.Parallel()
	for _, shared := range []bool{false, true} {
		w := newWorld(t, 3, 32)
		l := w.put(worker, "a", fmt.Sprintf(`{"max":50,"metric":{"name":"jobs","target":10,"shared":%v}}`, shared))
		jobs := func(n float64) func(int) (float64, string) {
			return func(int) (float64, string) {
				if shared {
					return n, ""
				}
				return n / float64(w.running(worker)), ""
			}
		}
		l.reading = jobs(120)
		w.run(time.Minute)
		w.has(worker, 12, "steady", "jobs is 120 in all")
		l.reading = jobs(100_000) // one report alone
		w.run(w.tick)
		l.reading = jobs(120)
		w.run(time.Minute)
		w.has(worker, 12, "steady")
		for words, reading := range map[string]func(int) (float64, string){
			"a negative number":   func(int) (float64, string) { return -5, "" },
			"too much to be true": func(int) (float64, string) { return 1e14, "" },
			"status 404":          func(int) (float64, string) { return 0, "status 404" },
		} {
			l.reading = reading
			w.run(3 * calm)
			w.has(worker, 12, "unknown", words)
		}
		l.reading = jobs(0)
		w.run(3 * calm)
		w.has(worker, 1, "steady")
	}
}

func TestItSleepsWithoutRequestsAndWakesForOne(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 3, 32)
	l := w.put(web, "a", `{"min":0,"max":10,"cpu":70}`)
	l.cores = 0.01
	for range 5 { // a request now and then keeps it awake
		w.run(calm - moments)
		w.has(web, 1, "calming", "sleeps in")
		w.scaler.Demand(w.store.View(), w.now, w.edges[0], 0, []table.Demand{{App: web, Open: 1}})
	}
	w.run(calm + moments)
	w.has(web, 0, "asleep", "no request came for 5m")
	w.scaler = scale.New() // a new leader wakes it before its first step
	if !w.scaler.Demand(w.store.View(), w.now, w.edges[0], time.Millisecond, []table.Demand{{App: web, Arrived: 1, Open: 1, Waiting: 1}}) {
		t.Fatal("the request is not urgent")
	}
	w.propose(w.scaler.Wake(w.store.View()))
	w.edges = w.edges[:1]
	w.run(3 * calm)
	w.has(web, 1, "unknown", "a request came", "does not report")
}

func TestAnOpenStreamKeepsItAwakeBetweenTwoReports(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 3, 32)
	w.put(web, "a", `{"min":0,"max":10,"requests":100,"calmSeconds":1}`)
	w.run(2 * w.tick)
	for second := range 60 {
		if w.now = w.now.Add(time.Second); second%3 == 0 {
			for _, e := range w.edges {
				w.scaler.Demand(w.store.View(), w.now, e, 3*time.Second, []table.Demand{{App: web, Open: 1}})
			}
		}
		w.propose(w.scaler.Step(w.store.View(), w.now))
		if w.app(web).Asleep() {
			t.Fatalf("asleep after %d s", second)
		}
	}
}

func TestASuspendedAppStaysOffAndAScalingByHandLastsACalmPeriod(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 3, 32)
	l := w.put(web, "a", `{"min":0,"max":10,"requests":100}`)
	byHand := func(n uint32) {
		a := *w.app(web)
		a.SetInstances(n)
		w.must(state.PutApp{App: a, Force: true})
	}
	l.requests = 50
	w.run(time.Hour)
	byHand(8)
	w.run(calm - moments)
	w.has(web, 8, "calming")
	w.run(2 * moments)
	w.has(web, 1, "steady")
	byHand(0)
	w.run(time.Hour)
	w.has(web, 0, "suspended")
}

func TestANewLeaderWaitsAWholeCalmPeriod(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 3, 32)
	l := w.put(web, "a", usual)
	l.requests = 900
	w.run(time.Minute)
	l.requests = 0
	w.run(calm - moments)
	w.scaler = scale.New()
	w.run(calm - moments)
	w.has(web, 9, "calming")
	w.now = w.now.Add(time.Hour) // nor does a clock that jumps count as calm
	w.run(calm - moments)
	w.has(web, 9, "calming")
	w.run(2 * moments)
	w.has(web, 2, "steady")
}

func TestAFullClusterHoldsItBackWithoutARunaway(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 2, 2)
	l := w.put(web, "a", `{"max":50,"cpu":50}`)
	l.cores = 100
	w.run(time.Hour)
	w.has(web, 8, "limited", "4 cannot start yet")
	w.put(web, "b", `{"max":50,"cpu":50}`) // this deployment can only end once the load has gone
	w.run(time.Minute)
	l.cores = 0.4
	w.run(time.Hour)
	w.has(web, 1, "steady")
	if _, deploying := w.store.View().DeploymentOf(web); deploying {
		t.Error("the deployment has not ended")
	}
}

func TestLoadThatKeepsComingBackMakesItWaitLonger(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 3, 32)
	l := w.put(web, "a", usual)
	for range 20 {
		l.requests = 1000
		w.run(time.Minute)
		l.requests = 0
		w.run(8 * time.Minute)
	}
	if w.has(web, 10, "calming", "the load has kept coming back"); len(w.scaled) > 9 {
		t.Errorf("%d scalings: %+v", len(w.scaled), w.scaled)
	}
}

func TestSchedulesNarrowTheBounds(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 3, 32)
	w.tick = time.Minute
	w.put(worker, "a", `{"min":0,"max":9,"schedules":[{"from":"0 8 * * 1-5","until":"0 18 * * *","timezone":"Europe/Berlin","min":4},
		{"from":"0 11 * * *","until":"0 12 * * *","min":6}]}`)
	until := func(hours float64) { w.run(monday.Add(time.Duration(hours * float64(time.Hour))).Sub(w.now)) }
	until(6.9)
	w.has(worker, 0, "asleep")
	until(7.1)
	w.has(worker, 4, "steady", "a schedule asks for at least 4", "the min of a schedule")
	until(11.1)
	w.has(worker, 6, "steady")
	until(12.1)
	w.has(worker, 4, "steady", "no schedule asks for more")
	until(17.1)
	w.has(worker, 0, "asleep")
	until(5*24 + 10) // Saturday
	w.has(worker, 0, "asleep")
	if b := scale.Bounds(w.app(worker).Autoscale, monday.Add(7*time.Hour)); b.Min != 4 || b.Until != monday.Add(11*time.Hour) {
		t.Errorf("at the very start: %+v", b)
	}

	w.tick = 2 * time.Second
	w.put(web, "a", `{"max":50,"requests":100,"schedules":[{"from":"30 10 * * *","until":"0 11 * * *","max":3}]}`).requests = 1000
	until(5*24 + 10.51)
	w.has(web, 3, "limited", "a schedule allows at most 3", "the max of a schedule is 3")
	until(5*24 + 11.01)
	w.has(web, 10, "steady")
}

// BenchmarkASecondOfTenThousandApps measures one step, and the reports that come with it: every app
// has two instances, and each of 5,000 nodes reports every other second.
func BenchmarkASecondOfTenThousandApps(b *testing.B) {
	w := newWorld(b, 5000, 4)
	for i := range 10_000 {
		w.put(dcos.AppID(fmt.Sprint("/worker", i)), "a", `{"min":2,"max":50,"cpu":70}`)
	}
	w.run(3 * w.tick)
	v, use := w.store.View(), make([][]wire.AppUse, len(w.nodes))
	for i, n := range w.nodes {
		for k := range v.TasksOn(n) {
			use[i] = append(use[i], wire.AppUse{App: k.App, Tasks: 1, CPUMilli: 500})
		}
	}
	b.ReportAllocs()
	for half := 0; b.Loop(); half = 1 - half {
		w.now = w.now.Add(scale.Every)
		for i := half; i < len(w.nodes); i += 2 {
			w.scaler.Use(v, w.now, w.nodes[i], use[i])
		}
		w.scaler.Step(v, w.now)
	}
}
