package scheduler_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/peer/table"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// shop is a world with the app /web, whose first version runs with three instances.
type shop struct {
	*world
	t        *testing.T
	strategy string
	routes   string
}

const (
	byHand     = `{"canary":{}}`
	afterAWait = `{"canary":{"promoteAfterSeconds":60}}`
	withARoute = `,"routes":[{"host":"shop.example.com"}]`
)

func newShop(t *testing.T, strategy, routes string) *shop {
	t.Helper()
	s := &shop{world: newWorld(t), t: t, strategy: strategy, routes: routes}
	s.addNodes(4, 8)
	s.deploy(1, 3)
	s.pass(15 * time.Second)
	s.has("1:3", "")
	return s
}

func (s *shop) deploy(revision, instances int) {
	s.define("/web", instances, fmt.Sprintf(`,"env":{"V":"%d"},"upgradeStrategy":%s%s`, revision, s.strategy, s.routes))
}

// pass lets time go by, second by second, with agents that do what they are told.
func (s *shop) pass(d time.Duration) {
	for end := s.now.Add(d); ; s.now += 1000 {
		for range 3 {
			s.rest()
			s.work()
		}
		if s.rest(); s.now >= end {
			return
		}
	}
}

// serve lets time go by in which an edge reports the same answers every two seconds.
func (s *shop) serve(d time.Duration, canary, old dcos.Answers) {
	for range d / (2 * time.Second) {
		s.pass(2 * time.Second)
		s.core.Served(s.now, s.store.View(), []table.Use{
			{App: "/web", Canary: true, Requests: canary.Requests, Errors: canary.Errors}, {App: "/web", Requests: old.Requests, Errors: old.Errors},
		})
		s.rest()
	}
}

func answers(errors, requests uint64) dcos.Answers {
	return dcos.Answers{Requests: requests, Errors: errors}
}

// of returns the tasks of a revision that are meant to run.
func (s *shop) of(revision int) (out []*dcos.Task) {
	for _, k := range s.tasks("/web") {
		if def, _ := s.store.View().AppVersion(k.App, k.Version); def.Env["V"] == fmt.Sprint(revision) && k.Live() && k.Goal == dcos.GoalRun {
			out = append(out, k)
		}
	}
	return out
}

func (s *shop) deployment() *dcos.Deployment {
	d, _ := s.store.View().DeploymentOf("/web")
	return d
}

// phase returns "trial", "deploying", the cause of the last return, or "".
func (s *shop) phase() string {
	switch row, _ := s.store.View().App("/web"); {
	case s.deployment() != nil && s.deployment().Trial != nil:
		return "trial"
	case row.Return != nil:
		return string(row.Return.Cause)
	case s.deployment() != nil:
		return "deploying"
	}
	return ""
}

// has checks the number of tasks of each revision, as in "1:3 2:1", and the phase.
func (s *shop) has(tasks, phase string) {
	s.t.Helper()
	var got []string
	for revision := range 5 {
		if n := len(s.of(revision)); n > 0 {
			got = append(got, fmt.Sprintf("%d:%d", revision, n))
		}
	}
	if strings.Join(got, " ") != tasks || s.phase() != phase {
		s.t.Fatalf("tasks %q in phase %q, want %q in %q", got, s.phase(), tasks, phase)
	}
}

func (s *shop) promote() { s.must(state.PromoteDeployment{App: "/web", ID: s.deployment().ID}) }

func TestOldInstancesKeepTheirNumberAndVersionDuringATrial(t *testing.T) {
	t.Parallel()
	s := newShop(t, byHand, "")
	s.deploy(2, 5)
	s.pass(20 * time.Minute)
	s.has("1:3 2:1", "trial")

	s.report(s.of(1)[0], dcos.TaskFailed)
	s.pass(5 * time.Second)
	s.has("1:3 2:1", "trial")

	drained := []dcos.NodeID{s.of(1)[0].Node, s.of(2)[0].Node}
	for _, n := range drained {
		s.must(state.DrainNode{Node: n})
	}
	s.pass(15 * time.Second)
	s.has("1:3 2:1", "trial")
	for _, n := range drained {
		for k := range s.store.View().TasksOn(n) {
			t.Errorf("task %s has not left its node", k.ID)
		}
	}

	canary := s.of(2)[0].ID
	s.deploy(2, 4)
	s.pass(5 * time.Second)
	if s.has("1:4 2:1", "trial"); s.of(2)[0].ID != canary {
		t.Error("a scaling has replaced the canary")
	}
	s.deploy(3, 4)
	s.pass(15 * time.Second)
	s.has("1:4 3:1", "trial")
	s.promote()
	if s.pass(15 * time.Second); s.deployment() != nil {
		t.Errorf("the deployment does not end: %+v", s.deployment())
	}
	s.has("3:4", "")
}

func TestATrialBringsBackTheGoodVersionWhereAnUnfinishedOneHasReplacedIt(t *testing.T) {
	t.Parallel()
	s := newShop(t, `{"canary":{},"minimumHealthCapacity":0.3,"maximumOverCapacity":0}`, "")
	s.deploy(2, 3)
	s.pass(15 * time.Second)
	s.promote()
	s.pass(time.Second)
	s.has("2:3", "deploying")
	s.deploy(3, 3)
	s.pass(15 * time.Second)
	s.has("1:3 3:1", "trial")
	s.must(state.DeleteApp{App: "/web", Force: true})
	s.pass(time.Second)
	if _, ok := s.store.View().App("/web"); ok {
		t.Error("an app on trial cannot be deleted")
	}
}

func TestCanariesAreJudgedAgainstTheOldVersion(t *testing.T) {
	t.Parallel()
	type stretch struct {
		seconds     int
		canary, old dcos.Answers
	}
	fine := func(seconds int) stretch { return stretch{seconds, answers(0, 10), answers(0, 90)} }
	for name, row := range map[string]struct {
		strategy     string
		served       []stretch
		tasks, phase string
	}{
		"without errors":                {afterAWait, []stretch{fine(70)}, "2:3", ""},
		"before their time":             {afterAWait, []stretch{fine(40)}, "1:3 2:1", "trial"},
		"with one stray error":          {afterAWait, []stretch{{2, answers(1, 1), answers(0, 90)}, fine(70)}, "2:3", ""},
		"as bad as the old version":     {afterAWait, []stretch{{70, answers(3, 10), answers(27, 90)}}, "2:3", ""},
		"with nothing but errors":       {byHand, []stretch{{2, answers(10, 10), answers(0, 90)}}, "1:3", "errors"},
		"with a few per cent of errors": {afterAWait, []stretch{{20, answers(3, 100), answers(0, 900)}}, "1:3", "errors"},
		"with errors that begin late":   {byHand, []stretch{{3000, answers(10, 100), answers(90, 900)}, {10, answers(100, 100), answers(90, 900)}}, "1:3", "errors"},
		"with too few errors to tell":   {afterAWait, []stretch{{8, answers(1, 5), answers(0, 90)}, {70, answers(0, 1), answers(0, 9)}}, "1:3 2:1", "trial"},
		"without requests":              {afterAWait, []stretch{{200, answers(0, 0), answers(0, 90)}}, "1:3 2:1", "trial"},
		"with too few requests":         {afterAWait, []stretch{{70, answers(0, 0), answers(0, 9)}, fine(2)}, "1:3 2:1", "trial"},
		"when the edges fall silent":    {afterAWait, []stretch{fine(30)}, "1:3 2:1", "trial"},
		"with nothing to compare":       {afterAWait, []stretch{{70, answers(10, 10), answers(0, 0)}}, "1:3 2:1", "trial"},
		"without a minimum of requests": {`{"canary":{"promoteAfterSeconds":60,"minimumRequests":0}}`, nil, "2:3", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newShop(t, row.strategy, withARoute)
			s.deploy(2, 3)
			s.pass(11 * time.Second)
			for _, part := range row.served {
				s.serve(time.Duration(part.seconds)*time.Second, part.canary, part.old)
			}
			s.pass(100 * time.Second)
			s.has(row.tasks, row.phase)
		})
	}
}

func TestChanceTakesNoGoodCanaryBack(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	draw := func(n uint64, rate float64) dcos.Answers {
		a := dcos.Answers{Requests: n}
		for range n {
			if random.Float64() < rate {
				a.Errors++
			}
		}
		return a
	}
	for _, rate := range []float64{0.001, 0.02, 0.3} {
		s := newShop(t, byHand, withARoute)
		s.deploy(2, 3)
		for range 1800 { // an hour
			s.serve(2*time.Second, draw(10, rate), draw(90, rate))
		}
		s.has("1:3 2:1", "trial")
		if got := s.deployment().Trial.Canary.Requests; got < 17_000 {
			t.Errorf("the state shows %d of about 18,000 requests", got)
		}
	}
}

func TestANewLeaderObservesCanariesAnew(t *testing.T) {
	t.Parallel()
	s := newShop(t, afterAWait, withARoute)
	s.deploy(2, 3)
	s.serve(60*time.Second, answers(0, 10), answers(0, 90))
	s.core = scheduler.New()
	s.serve(50*time.Second, answers(0, 10), answers(0, 90))
	s.has("1:3 2:1", "trial")
	s.serve(30*time.Second, answers(0, 10), answers(0, 90))
	s.has("2:3", "")
}

func TestReportsAboutEarlierCanariesDoNotCount(t *testing.T) {
	t.Parallel()
	s := newShop(t, byHand, withARoute)
	s.deploy(2, 3)
	s.pass(15 * time.Second)
	s.deploy(3, 3)
	s.serve(2*time.Second, answers(10, 10), answers(0, 90))
	s.has("1:3 3:1", "trial")
}

func TestACanaryWithoutRoutesIsPromotedByTimeAlone(t *testing.T) {
	t.Parallel()
	s := newShop(t, afterAWait, "")
	s.deploy(2, 3)
	s.pass(50 * time.Second)
	s.report(s.of(2)[0], dcos.TaskFailed) // its time begins again
	s.pass(50 * time.Second)
	s.has("1:3 2:1", "trial")
	s.pass(50 * time.Second)
	s.has("2:3", "")
}

func TestAVersionThatCrashesAfterItsStartDisplacesNothingAndIsTakenBack(t *testing.T) {
	t.Parallel()
	for _, strategy := range []string{`{"rollback":{}}`, byHand} {
		s := newShop(t, strategy, "")
		before := s.of(1)
		s.deploy(2, 3)
		for range 3 {
			s.pass(3 * time.Second)
			s.report(s.of(2)[0], dcos.TaskFailed)
		}
		s.pass(time.Hour)
		s.has("1:3", "failures")
		for i, k := range s.of(1) {
			if k.ID != before[i].ID || s.deployment() != nil {
				t.Errorf("%s: task %s was replaced, or the return does not end", strategy, before[i].ID)
			}
		}
	}
}

func TestADeploymentIsTakenBackAtItsDeadlineWithTheReason(t *testing.T) {
	t.Parallel()
	const strategy = `{"canary":{},"rollback":{"deadlineSeconds":90}}`
	sicken := func(s *shop) {
		k := s.of(2)[0]
		s.seq++
		s.must(state.TaskStatuses{Node: k.Node, Statuses: []dcos.Status{{
			Task: k.ID, Epoch: k.Epoch, Seq: s.seq, State: dcos.TaskRunning, Message: "its check fails", Health: dcos.NewHealth(dcos.HealthResults{NotReady: true}),
		}}})
	}
	for want, spoil := range map[string]func(*shop){
		"only 0 of 1 new instance ran after 1m30s: no node could take the next one": func(s *shop) {
			s.routes = `,"constraints":[["rack","IS","none"]]`
			s.deploy(2, 3)
		},
		"only 0 of 1 new instance ran after 1m30s: its check fails": func(s *shop) {
			s.deploy(2, 3)
			s.pass(time.Hour)
			sicken(s)
		},
		"only 2 of 3 new instances ran after 1m30s: its check fails": func(s *shop) {
			s.deploy(2, 3)
			s.pass(time.Hour)
			s.promote()
			sicken(s)
		},
	} {
		s := newShop(t, strategy, "")
		spoil(s)
		if s.pass(85 * time.Second); s.phase() == "deadline" {
			t.Errorf("taken back before the deadline: %s", want)
		}
		s.pass(10 * time.Second)
		s.has("1:3", "deadline")
		if row, _ := s.store.View().App("/web"); row.Return.Why != want {
			t.Errorf("because %s, want %s", row.Return.Why, want)
		}
	}
}

func TestAFirstDeploymentAndAScalingHaveNowhereToReturnTo(t *testing.T) {
	t.Parallel()
	first := &shop{world: newWorld(t), t: t, strategy: byHand}
	first.addNodes(1, 8)
	scaled := newShop(t, byHand, "")
	for _, s := range []*shop{first, scaled} {
		s.deploy(1, 100)
		s.pass(time.Second)
		for _, k := range s.of(1) {
			s.report(k, dcos.TaskFailed)
		}
		if s.pass(11 * time.Minute); s.phase() != "deploying" {
			t.Errorf("the app is in phase %q", s.phase())
		}
	}
}

func TestTheForecastOfACarefulDeploymentShowsItsWayAndItsEnd(t *testing.T) {
	t.Parallel()
	s := newShop(t, byHand, withARoute)
	row, _ := s.store.View().App("/web")
	for cpus, want := range map[int64][]string{
		1:  {"first run 1 new instance of /web beside 3 old, with 10% of the requests, until you promote", "return /web to version " + row.App.Version.String(), "3 new tasks can start"},
		50: {"first run 1 new instance", "3 tasks keep running", "none of 4 nodes can run it"},
	} {
		next := *row.App
		next.Cmd, next.Need.CPUs = "serve more", row.App.Need.CPUs*resource.Scalar(cpus)
		f, err := scheduler.Try(s.store.View(), s.now, state.PutApp{App: next})
		if err != nil {
			t.Fatal(err)
		}
		for _, part := range want {
			if got := strings.Join(f.Apps[0].Sentences(), "\n"); !strings.Contains(got, part) {
				t.Errorf("%q is not in:\n%s", part, got)
			}
		}
	}
}

func TestAReturnKeepsTheVolumeThatTheFailedVersionHasGrown(t *testing.T) {
	t.Parallel()
	const strategy = `,"upgradeStrategy":{"rollback":{"stableSeconds":1,"failures":1}}`
	w := worldAt(t, state.Level)
	w.put(w.database(1, "data", 10, strategy))
	volume := w.onlyTask().Hold.Volumes[0]
	w.put(w.database(2, "data", 20, strings.Replace(strategy, `"stableSeconds":1`, `"stableSeconds":60`, 1)))
	w.report(w.onlyTask(), dcos.TaskFailed)
	w.proceed()
	k := w.onlyTask()
	if v, ok := w.store.View().Volume(volume); !ok || v.Task != k.ID || v.Size != resource.Whole(20) || k.Need.CPUs != resource.Whole(1) {
		t.Errorf("after the return a task with %s CPUs runs, and the volume is %+v", k.Need.CPUs, v)
	}
}

func TestAScenarioGoesOnAfterACanaryIsPromoted(t *testing.T) {
	t.Parallel()
	s := newShop(t, afterAWait, "")
	s.define("/patient", 1, `,"unreachableStrategy":{"inactiveAfterSeconds":600,"expungeAfterSeconds":900}`)
	s.deploy(2, 3)
	s.pass(15 * time.Second)
	v := s.store.View()
	lost, _ := v.Node(s.tasks("/patient")[0].Node)
	_, fates, err := scheduler.WhatIf(v, s.now, scheduler.Scenario{Lose: []*dcos.Node{lost}})
	if err != nil || len(fates) == 0 {
		t.Fatalf("%+v, %v", fates, err)
	}
	for _, f := range fates {
		if f.Waiting > 0 {
			t.Errorf("there is room for all, but: %+v", f)
		}
	}
}
