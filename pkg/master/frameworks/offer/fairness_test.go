package offer_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/frameworks/offer"
	"github.com/dcos-go/dcos/pkg/sim/sizetest"
	"github.com/dcos-go/dcos/pkg/state"
)

// average returns the mean of some figures over a time.
func (w *world) average(over time.Duration, figures ...func() float64) []float64 {
	const samples = 100
	out := make([]float64, len(figures))
	for range samples {
		w.pass(over / samples)
		for i, f := range figures {
			out[i] += f() / samples
		}
	}
	return out
}

func (w *world) role(id dcos.RoleID) func() float64 { return func() float64 { return w.cpus(id) } }

func (f *framework) cpus() float64 { return f.w.view().FrameworkUse(f.info.ID).Holds.CPUs.Float() }

func near(t *testing.T, got []float64, want ...float64) {
	t.Helper()
	for i := range want {
		if math.Abs(got[i]-want[i]) > 0.05*want[i] {
			t.Errorf("cpus on average: %.1f, want %v within 5 %%", got, want)
			return
		}
	}
}

var shapes = []struct {
	nodes int
	cpus  int64
}{{1, 96}, {3, 32}, {24, 4}}

// Scenario 36. The slower framework has the higher weight.
func TestSharesOfFrameworksAndRunsSettleAtTheirWeights(t *testing.T) {
	for _, shape := range shapes {
		t.Run(fmt.Sprint(shape), func(t *testing.T) {
			w := newWorld(t, shape.nodes, shape.cpus)
			w.lifetime = 20 * time.Second
			w.must(state.PutRole{Role: "fast", Weight: 1000}, state.PutRole{Role: "slow", Weight: 3000}, state.PutRole{Role: "jobs", Weight: 2000})
			fast := w.connect("fast", "fast", greedy(1, time.Millisecond))
			w.pass(time.Second) // it has taken everything
			slow := w.connect("slow", "slow", greedy(1, 200*time.Millisecond))
			w.queue("jobs", 1000)
			w.pass(30 * time.Second)
			near(t, w.average(time.Minute, w.role("fast"), w.role("slow"), w.role("jobs")), 16, 48, 32)
			if fast.lost+slow.lost > 0 {
				t.Errorf("%d and %d of %d and %d tasks lost a race", fast.lost, slow.lost, fast.launched, slow.launched)
			}
		})
	}
}

func TestFrameworksAndRunsOfOneRoleShareItEvenly(t *testing.T) {
	w := newWorld(t, 12, 8)
	w.lifetime = 20 * time.Second
	w.queue("", 1000)
	w.pass(time.Second)
	a, b := w.connect("a", "*", greedy(1, time.Millisecond)), w.connect("b", "*", greedy(1, 100*time.Millisecond))
	w.pass(30 * time.Second)
	near(t, w.average(time.Minute, a.cpus, b.cpus, w.role("*")), 32, 32, 96)
}

// Scenario 40.
func TestTheRolesBelowOneCompeteAsOne(t *testing.T) {
	w := newWorld(t, 12, 8)
	w.lifetime = 20 * time.Second
	for _, role := range []dcos.RoleID{"a/x", "a/y", "b"} {
		w.connect(string(role[len(role)-1:]), role, greedy(1, moment))
	}
	w.pass(30 * time.Second)
	near(t, w.average(time.Minute, w.role("a/x"), w.role("a/y"), w.role("b")), 24, 24, 48)
}

func TestAnEmptyClusterIsDividedByWeightsAtOnce(t *testing.T) {
	for _, shape := range shapes[:2] {
		w := newWorld(t, shape.nodes, shape.cpus)
		w.must(state.PutRole{Role: "a", Weight: 2000})
		a, b := w.connect("a", "a", greedy(1, time.Millisecond)), w.connect("b", "b", greedy(1, 50*time.Millisecond))
		w.pass(time.Second)
		near(t, []float64{a.cpus(), b.cpus()}, 64, 32)
	}
}

func TestATaskLargerThanTheFairShareStillFits(t *testing.T) {
	w := newWorld(t, 1, 8)
	big := w.connect("big", "*", greedy(8, moment))
	w.connect("idle", "*", idle)
	if w.pass(100 * time.Millisecond); big.launched != 1 {
		t.Errorf("it launched nothing: %q", big.why())
	}
}

func TestFiftyIdleFrameworksStarveNobody(t *testing.T) {
	for name, habit := range map[string]func(*framework){
		"declining": idle,
		"silent":    func(*framework) {},
		"reviving": func(f *framework) {
			f.delay = 300 * time.Millisecond
			f.answer = func(f *framework, o *offer.Offer) {
				f.decline(0, o)
				if err := f.w.core.Revive(f.w.now, f.info.ID, nil); err != nil {
					t.Error(err)
				}
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 4, 8)
			w.lifetime = 20 * time.Second
			for i := range 50 {
				w.connect(fmt.Sprint("idle-", i), dcos.RoleID(fmt.Sprint("idle-", i)), habit)
			}
			w.pass(moment)
			f := w.connect("worker", "worker", greedy(1, moment))
			if w.pass(5 * time.Second); f.launched == 0 {
				t.Errorf("after 5 s it has launched nothing: %q", f.why())
			}
			w.queue("", 1000)
			w.pass(30 * time.Second)
			near(t, w.average(time.Minute, f.cpus, w.role("*")), 16, 16)
		})
	}
}

// Each node has some CPU left that holds no task, and idle frameworks keep passing that on.
func TestCrumbsCostNoFrameworkItsShare(t *testing.T) {
	w := newWorld(t, 0, 0)
	for i := range 4 {
		n := node(i, 8)
		n.Total.CPUs += 50
		n.Total.Mem *= 8
		w.must(state.PutNode{Node: n})
	}
	w.must(state.PutRole{Role: "a", Weight: 2000})
	w.lifetime = 40 * time.Second
	w.queue("", 1000)
	for i := range 10 {
		w.connect(fmt.Sprint("idle-", i), "idle", func(f *framework) {
			f.delay, f.answer = 50*time.Millisecond, func(f *framework, o *offer.Offer) { f.decline(0, o) }
		})
	}
	w.pass(time.Second)
	w.connect("a", "a", greedy(1, moment))
	w.connect("b", "b", greedy(1, moment))
	w.pass(100 * time.Second)
	near(t, w.average(time.Minute, w.role("a"), w.role("b"), w.role("*")), 16, 8, 8)
}

func TestAFrameworkThatFindsWorkAgainGetsItsShareWithoutReviving(t *testing.T) {
	for name, habit := range map[string]func(*framework){"declining": idle, "silent": func(*framework) {}} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 4, 8)
			w.lifetime = 20 * time.Second
			sleeper := w.connect("sleeper", "b", habit)
			w.connect("worker", "a", greedy(1, time.Millisecond))
			w.pass(time.Minute)
			greedy(1, 50*time.Millisecond)(sleeper)
			w.pass(40 * time.Second)
			near(t, w.average(30*time.Second, w.role("a"), w.role("b")), 16, 16)
		})
	}
}

func TestRacesAreRareAmongGreedyFrameworks(t *testing.T) {
	for seed := range sizetest.Pick[uint64](2, 4) {
		rng := rand.New(rand.NewPCG(seed, 0))
		w := newWorld(t, 1+rng.IntN(10), 16)
		w.rng, w.lifetime = rng, 10*time.Second
		var all []*framework
		for i := range 2 + rng.IntN(5) {
			delay := time.Duration(1+rng.IntN(400)) * time.Millisecond
			all = append(all, w.connect(fmt.Sprint("f", i), dcos.RoleID(fmt.Sprint("r", i%3)), greedy(1+rng.Int64N(3), delay)))
			w.pass(time.Duration(rng.IntN(2000)) * time.Millisecond)
		}
		w.queue("", 500)
		w.pass(time.Minute)
		launched, lost := 0, 0
		for _, f := range all {
			launched, lost = launched+f.launched, lost+f.lost
		}
		if launched == 0 || lost*200 > launched {
			t.Errorf("seed %d: %d tasks were launched and %d lost a race", seed, launched, lost)
		}
	}
}

func TestASlowFrameworkEarnsALongerHeadStart(t *testing.T) {
	w := newWorld(t, 4, 8)
	w.lifetime = 2 * time.Minute
	slow := w.connect("slow", "slow", greedy(1, 2*time.Second))
	w.pass(time.Minute)
	w.connect("fast", "fast", greedy(1, time.Millisecond))
	w.pass(3 * time.Minute)
	near(t, w.average(3*time.Minute, w.role("slow"), w.role("fast")), 16, 16)
	if slow.lost > 0 {
		t.Errorf("it lost %d tasks: %v", slow.lost, slow.faults)
	}
}

func TestAppsWaitOnlyForAHeadStart(t *testing.T) {
	w := newWorld(t, 2, 4)
	f := w.connect("a", "a")
	offers := f.gets(2, 0)
	w.must(state.PutApp{App: dcos.App{ID: "/web", Cmd: "serve", Instances: 2, Need: size(4)}})
	if w.pass(400 * time.Millisecond); w.cpus("*") != 0 {
		t.Error("the app took what was on offer")
	}
	f.launch(1, 4, 0, offers[0])
	if w.pass(150 * time.Millisecond); w.cpus("*") != 4 || f.launched != 1 {
		t.Errorf("the app has %v cpus and the framework %v", w.cpus("*"), f.cpus())
	}
	w.core.Disconnect("a")
	w.must(state.PutNode{Node: node(2, 4)})
	if w.pass(moment); w.cpus("*") != 8 {
		t.Errorf("without frameworks the app has %v cpus", w.cpus("*"))
	}
}

func TestAnAppThatFitsNowhereHardlyDelaysFrameworks(t *testing.T) {
	w := newWorld(t, 4, 8)
	w.lifetime = time.Second
	picky := []dcos.Constraint{{Field: "rack", Operator: dcos.Is, Value: "none"}}
	w.must(state.PutApp{App: dcos.App{ID: "/web", Cmd: "serve", Instances: 1, Need: size(1), Constraints: picky}})
	f := w.connect("a", "a", greedy(1, time.Millisecond))
	w.pass(time.Second)
	near(t, w.average(10*time.Second, f.cpus), 32)
}
