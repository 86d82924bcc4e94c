package rebalance_test

import (
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/master/scheduling/rebalance"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/state"
)

// leader runs the policy on a clock that the test controls.
type leader struct {
	*world
	steward rebalance.Steward
	heat    rebalance.Heat
	use     map[int][]wire.AppUse // what agents report
}

// firstPlan returns the first plan that the policy starts within a time, and after how long.
func (l *leader) firstPlan(within time.Duration) (start state.StartRebalance, after time.Duration) {
	for ; after < within; after += rebalance.Every {
		for n, apps := range l.use {
			l.heat.Report(l.view, l.now, nodeID(n), apps)
		}
		for _, cmd := range l.steward.Step(l.view, l.now, l.heat.Use(l.now)) {
			start, _ = cmd.(state.StartRebalance)
			return start, after
		}
		l.pass(rebalance.Every)
	}
	return start, after
}

func (l *leader) staysCalm(why string) {
	l.t.Helper()
	if start, _ := l.firstPlan(time.Hour); len(start.Moves) > 0 {
		l.t.Fatalf("%s, but the policy starts %+v", why, start)
	}
}

func TestOvercommittedNodesAreRelievedAtOnceUnlessThePolicyIsOff(t *testing.T) {
	t.Parallel()
	l := leader{world: overcommitted(t)}
	start, after := l.firstPlan(time.Hour)
	if len(start.Moves) != 1 || after != 0 {
		t.Fatalf("after %s: %+v", after, start)
	}
	l.must(start)
	l.staysCalm("a plan runs")
	l.must(state.CancelRebalance{Plan: 1})
	if _, after := l.firstPlan(time.Hour); after != rebalance.Rest {
		t.Errorf("a cancelled plan is followed after %s", after)
	}
	l.must(state.SetRebalancePolicy{Policy: state.RebalancePolicy{NoRelief: true}})
	l.staysCalm("it is off")
}

func TestThePolicyPacksOnlyWhatHasSettled(t *testing.T) {
	t.Parallel()
	l := leader{world: newWorld(t)}
	l.nodes("", "")
	l.staysCalm("nothing runs")
	l.run("/a", `"cpus":6,"mem":10`, 0)
	l.run("/b", `"cpus":1,"mem":10`, 1)
	l.must(state.SetRebalancePolicy{Policy: state.RebalancePolicy{Pack: true}})
	if start, after := l.firstPlan(time.Hour); len(start.Moves) != 1 || after < rebalance.Settle {
		t.Errorf("after %s: %+v", after, start)
	}
}

func TestANodeThatStaysHotLosesOneInstanceToACoolOne(t *testing.T) {
	t.Parallel()
	l := leader{world: newWorld(t)}
	l.nodes("", "", "")
	l.run("/big", `"cpus":1,"mem":10`, 0)
	l.run("/small", `"cpus":1,"mem":10`, 0)
	l.run("/spare", `"cpus":1,"mem":10,"priority":"best-effort"`, 0)
	l.run("/warm", `"cpus":8,"mem":10`, 1)
	l.must(state.SetRebalancePolicy{Policy: state.RebalancePolicy{Hot: true}})
	l.use = map[int][]wire.AppUse{
		0: {{App: "/big", CPUMilli: 1000}, {App: "/spare", CPUMilli: 9000}, {App: "/warm", CPUMilli: 9000}},
		1: {{App: "/warm", CPUMilli: 7000}},
	}
	l.staysCalm("best-effort work and apps of other nodes do not count")
	l.use[0] = []wire.AppUse{{App: "/big", CPUMilli: 7000}, {App: "/small", CPUMilli: 2500}}
	start, after := l.firstPlan(time.Hour)
	l.must(start)
	for m := range l.view.Moves(0) {
		if len(start.Moves) != 1 || m.App != "/small" || m.To != nodeID(2) || after != rebalance.HotFor {
			t.Errorf("after %s: %+v", after, start)
		}
	}
	l.pass(2 * time.Minute)
	if use := l.heat.Use(l.now); len(use) > 0 {
		t.Errorf("old figures count: %+v", use)
	}
}
