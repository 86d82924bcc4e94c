package provision_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/capacity/provision"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestAMachineIsNeitherKeptNorRentedAgainForACrashLoop(t *testing.T) {
	t.Parallel()
	for backoff, machines := range map[int]int{10: 1, 100: 2} { // the calm period lies between
		t.Run(fmt.Sprint(backoff), func(t *testing.T) {
			w := newWorld(t)
			c := w.addPool("burst", func(p *dcos.Pool) { p.CalmMillis = 60_000 })
			w.crashes = true
			w.scale(1, fmt.Sprintf(`,"backoffSeconds":%d,"backoffFactor":1`, backoff))
			w.pass(50 * time.Minute)
			w.want("machines rented", len(c.machines), machines)
			w.want("machines kept", c.alive(), 0)
			if why, _ := scheduler.Explain(w.store.View(), "/web", w.now); !strings.Contains(why.Summary, "no machine is rented for it for another") {
				t.Error(why.Summary)
			}
			w.pass(40 * time.Minute)
			w.want("machines after the pause", len(c.machines), machines+1)
			w.crashes = false
			w.must(state.RestartApp{App: "/web", Force: true})
			w.untilRunning(time.Minute, 1)
		})
	}
}

func TestAMachineIsExchangedOnceForAMuchCheaperOneThatDoesAllItDoes(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		left, rented int
		ends         string
		change       func(*dcos.Pool)
	}{
		"work":            {1, 2, "small", func(*dcos.Pool) {}},
		"work for two":    {2, 3, "small small", func(*dcos.Pool) {}},
		"the minimum":     {0, 2, "small", func(p *dcos.Pool) { p.Min = 1 }},
		"spare room":      {0, 2, "small", func(p *dcos.Pool) { p.Spare = size(1) }},
		"much spare room": {1, 1, "huge", func(p *dcos.Pool) { p.Spare.CPUs = size(10).CPUs }},
		"little saving":   {5, 1, "huge", func(p *dcos.Pool) { p.Max = 10 }},
		"the maximum":     {1, 1, "huge", func(p *dcos.Pool) { p.Max = 1 }},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			c := w.addPool("burst", func(p *dcos.Pool) {
				p.Types = append(p.Types, dcos.MachineType{Name: "huge", Size: size(16), Hourly: 8 * unit})
			})
			w.scale(16)
			w.untilRunning(time.Minute, 16)
			w.scale(tt.left)
			w.step()
			w.addPool("burst", tt.change)
			if _, short := w.within(20*time.Minute, func() bool { return w.running() < tt.left }); short {
				t.Error("an instance has stopped before its successor ran")
			}
			var types []string
			for _, r := range w.rentals("burst") {
				types = append(types, r.Type)
			}
			if w.want("machines rented", len(c.machines), tt.rented); strings.Join(types, " ") != tt.ends {
				t.Errorf("it ends with %v%s", types, w.describe())
			}
		})
	}
}

func TestNoCallIsRepeatedSoonerThanTheProviderHasAsked(t *testing.T) {
	t.Parallel()
	for _, op := range []provision.Op{provision.OpList, provision.OpStart, provision.OpGrow, provision.OpStop} {
		t.Run(string(op), func(t *testing.T) {
			w := newWorld(t)
			c := w.addPool("burst")
			if op == provision.OpGrow {
				w.addPool("burst", grouped).grouped = true
			}
			var refused dcos.Time
			c.refuse = func(called provision.Op, _ cloud.Launch) error {
				if called == op && refused == 0 {
					refused = w.now
					return &cloud.Error{Kind: cloud.Throttled, Words: "slow down", RetryAfter: 90 * time.Second}
				}
				if called == op && w.now.Sub(refused) < 90*time.Second {
					t.Errorf("repeated after %s", w.now.Sub(refused))
				}
				return nil
			}
			w.scale(1)
			w.untilRunning(3*time.Minute, 1)
			w.scale(0)
			if w.untilEmpty(5*time.Minute, c); refused == 0 {
				t.Error("it was never called")
			}
		})
	}
}

func TestAScaleSetIsListedSparinglyAndLosesAWaveInOneCall(t *testing.T) {
	w := newWorld(t)
	c := w.addPool("burst", func(p *dcos.Pool) {
		p.Max, p.Provider = 100, dcos.Provider{Azure: &dcos.AzureProvider{Subscription: "s", ResourceGroup: "g", ScaleSet: "v"}}
	})
	w.scale(100)
	took := w.untilRunning(time.Minute, 100)
	if lists := c.calls[provision.OpList]; lists > 6+int(took/(10*time.Second)) {
		t.Errorf("%d lists in %s", lists, took)
	}
	w.pass(time.Minute) // so that all become idle together
	w.scale(0)
	w.untilEmpty(2*time.Minute, c)
	w.want("calls to stop", c.calls[provision.OpStop], 1)
}

func TestABurstableMachineOffersItsBaseline(t *testing.T) {
	w := newWorld(t)
	c := w.addPool("burst", func(p *dcos.Pool) { p.Types[0].Burstable = true })
	c.cpus = 4
	for n := 1; n <= 2; n++ {
		w.scale(n)
		w.untilRunning(time.Minute, n)
		w.want("machines", c.alive(), n)
	}
}
