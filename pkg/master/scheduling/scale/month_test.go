package scale_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scale"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/sim/sizetest"
	"github.com/dcos-go/dcos/pkg/state"
)

// waved is an app whose load comes in daily waves.
type waved struct {
	id    dcos.AppID
	rule  string
	peak  float64 // instances that it needs at noon
	floor float64 // share of that at midnight; below 0 it is idle at night
	set   func(l *load, need float64)

	load         *load
	need         float64
	short, spent float64 // ticks with too few instances, and the sum of all instances
	needed       float64
}

// least returns the fewest instances that the app may have, without the help of the code under test.
func (a *waved) least(w *world) int {
	if t := w.now.Std(); a.id == "/shop" && t.Hour() >= 3 && t.Hour() < 5 && t.Minute() > 0 {
		return 8
	}
	return int(w.app(a.id).Autoscale.Min)
}

func TestEfficiencyAMonthOfDailyWavesOverChangesOfLeader(t *testing.T) {
	t.Parallel()
	days := sizetest.Pick(4, 30)
	g := rand.New(rand.NewPCG(1, 2))
	w := newWorld(t, 2, 64)
	w.tick, w.startup = 9*time.Second, 15*time.Second
	byRequests := func(l *load, need float64) { l.requests = need * 100 }
	apps := []*waved{
		{id: "/shop", peak: 30, floor: 0.02, set: byRequests, rule: `{"min":2,"max":50,"requests":100,"schedules":[{"from":"0 3 * * *","until":"0 5 * * *","min":8}]}`},
		{id: "/office", peak: 6, floor: -0.6, set: byRequests, rule: `{"min":0,"max":10,"requests":100}`},
		{id: "/worker", peak: 8, floor: 0.1, set: func(l *load, need float64) { l.cores = need * 0.6 }, rule: `{"min":3,"max":20,"cpu":60}`},
	}
	for _, a := range apps {
		a.load = w.put(a.id, "a", a.rule)
	}
	w.run(time.Minute)
	var late []state.Command // decided by a former leader
	ticks, leaders := 0.0, 0
	for ; w.now.Sub(monday) < time.Duration(days)*24*time.Hour; ticks++ {
		wave := (1 - math.Cos(2*math.Pi*w.now.Sub(monday).Hours()/24)) / 2
		for _, a := range apps {
			a.need = max(0, a.peak*(a.floor+(1-a.floor)*wave))
			a.set(a.load, a.need*(1+0.05*g.NormFloat64()))
		}
		cmds := w.decide()
		if len(cmds) > 0 && g.IntN(20) == 0 || g.IntN(4000) == 0 { // often in mid-decision
			w.scaler, w.sched, leaders = scale.New(), scheduler.New(), leaders+1
			cmds, late = nil, cmds[:len(cmds)*g.IntN(2)]
		} else {
			cmds, late = append(late, cmds...), nil
		}
		w.propose(cmds)
		for _, a := range apps {
			running := w.running(a.id)
			if least := a.least(w); running < least || int(w.app(a.id).Instances) < least {
				t.Fatalf("%s at %s: %d of %d instances run, and its minimum is %d", a.id, w.now, running, w.app(a.id).Instances, least)
			}
			if a.need > 1.25*float64(running) {
				a.short++
			}
			a.spent, a.needed = a.spent+float64(running), a.needed+max(math.Ceil(a.need), float64(a.least(w)))
		}
	}
	for _, a := range apps {
		turns, scalings, quickest := turnsOf(w, a.id)
		text := fmt.Sprintf("%s: %d scalings with %d turns, the quickest after %s; short for %.2f%% of the time; %.2f times the instances needed",
			a.id, scalings, turns, quickest, 100*a.short/ticks, a.spent/a.needed)
		// Each day has one rise and one fall.
		if t.Log(text); turns > 2*days+2 || turns < days || quickest < time.Hour || a.short > ticks/200 || a.spent > 1.15*a.needed {
			t.Error(text)
		}
	}
	if leaders < 2*days {
		t.Errorf("only %d changes of leader", leaders)
	}
}

// turnsOf counts an app's changes of direction, and returns the shortest time before one.
func turnsOf(w *world, id dcos.AppID) (turns, scalings int, quickest time.Duration) {
	var last scaled
	quickest = math.MaxInt64
	for _, s := range w.scaled {
		if s.App != id {
			continue
		}
		if scalings++; scalings > 1 && s.To > s.From != (last.To > last.From) {
			if s.at.Sub(last.at) < time.Hour {
				w.t.Logf("at %s: %+v\nafter %s: %+v", s.at, s.ScaleApp, last.at, last.ScaleApp)
			}
			turns, quickest = turns+1, min(quickest, s.at.Sub(last.at))
		}
		last = s
	}
	return turns, scalings, quickest
}
