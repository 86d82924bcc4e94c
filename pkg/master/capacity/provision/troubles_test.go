package provision_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/capacity/provision"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestCloudEveryRefusalIsSaidAndTheNextPoolTakesOver(t *testing.T) {
	t.Parallel()
	starting, all := []provision.Op{provision.OpStart, provision.OpGrow}, []provision.Op{provision.OpStart, provision.OpGrow, provision.OpList}
	for _, tt := range []struct {
		trouble string
		kind    cloud.Kind
		ops     []provision.Op
		within  time.Duration
	}{
		{provision.TroubleCapacity, cloud.Capacity, starting, time.Second},
		{provision.TroubleQuota, cloud.Quota, starting, time.Second},
		{provision.TroubleInvalid, cloud.Invalid, starting, time.Second},
		{provision.TroublePermission, cloud.Permission, starting, time.Second},
		{provision.TroubleLogin, cloud.Login, all, time.Second},
		{provision.TroubleUnreachable, cloud.Unreachable, all, time.Second},
		{provision.TroubleThrottled, cloud.Throttled, starting, 10 * time.Second},
		{provision.TroubleNoAnswer, cloud.Unsure, all, 10 * time.Second},
		{provision.TroubleNoAnswer, cloud.Unsure, starting, provision.CallTimeout + provision.Lag + 20*time.Second},
	} {
		for name, kind := range map[string]func(*dcos.Pool){"single": func(*dcos.Pool) {}, "group": grouped} {
			t.Run(tt.trouble+"/"+name, func(t *testing.T) {
				w := newWorld(t)
				first, second := w.addPool("first", kind), w.addPool("second")
				first.refuse = refusing(tt.kind, tt.ops...)
				w.scale(3)
				w.until(tt.within, "the second pool takes over", func() bool { return second.alive() == 3 })
				if tr := w.trouble("first", tt.trouble); tr.Words != "the cloud says no" {
					t.Errorf("the trouble is not said%s", w.describe())
				}
				w.pass(provision.Forget + 10*time.Minute)
				w.want("rentals of the first pool", len(w.rentals("first")), 0)
				w.want("machines of the second", len(second.machines), 3)
			})
		}
	}
}

func TestAZoneWithoutCapacityLeavesTheOthers(t *testing.T) {
	w := newWorld(t)
	c := w.addPool("burst", func(p *dcos.Pool) { p.Zones = []string{"a", "b"} })
	c.refuse = func(op provision.Op, l cloud.Launch) error {
		if l.Zone == "a" {
			return refusing(cloud.Capacity, provision.OpStart)(op, l)
		}
		return nil
	}
	w.scale(4)
	w.until(time.Second, "four machines", func() bool { return c.alive() == 4 })
	if tr := w.trouble("burst", provision.TroubleCapacity); tr.Zone != "a" || tr.Failures != 1 {
		t.Errorf("%+v", tr)
	}
}

func TestRefusedCallsGetRarerCostNothingAndEndWithASuccess(t *testing.T) {
	w := newWorld(t)
	c := w.addPool("burst")
	c.refuse = refusing(cloud.Permission, provision.OpStart)
	w.scale(1)
	w.pass(time.Hour)
	if calls := c.calls[provision.OpStart]; calls < 10 || calls > 16 {
		t.Errorf("%d calls in an hour", calls)
	}
	w.want("spent", int(w.store.View().Spent("burst", w.now, w.now)), 0)
	c.refuse = nil
	w.untilRunning(6*time.Minute, 1)
	w.want("troubles", len(w.store.View().Troubles("burst")), 0)
}

func TestAMomentOfThrottlingDoesNotMoveWorkToTheNextPool(t *testing.T) {
	w := newWorld(t)
	first, second := w.addPool("first"), w.addPool("second")
	first.refuse = refusing(cloud.Throttled, provision.OpStart, provision.OpList)
	w.scale(5)
	w.pass(1500 * time.Millisecond)
	first.refuse = refusing(cloud.Throttled, provision.OpStart)
	w.pass(3 * time.Second)
	first.refuse = nil
	w.untilRunning(time.Minute, 5)
	w.want("machines of the second pool", len(second.machines), 0)
}

func TestAChangedPoolIsTriedAtOnce(t *testing.T) {
	w := newWorld(t)
	c := w.addPool("burst")
	c.refuse = refusing(cloud.Login, provision.OpList)
	w.scale(1)
	w.pass(10 * time.Minute)
	c.refuse = nil
	w.addPool("burst", func(p *dcos.Pool) { p.Max++ })
	w.until(time.Second, "a machine", func() bool { return c.alive() == 1 })
}

func TestCloudMachinesThatNeverJoinAreReturnedAndNotLaunchedInALoop(t *testing.T) {
	eachKind(t, func(w *world, c *fakeCloud) {
		c.noJoin = true
		w.scale(4)
		w.until(time.Minute, "four machines", func() bool { return c.alive() == 4 })
		w.untilEmpty(3*time.Minute, c)
		if tr := w.trouble("burst", provision.TroubleNoJoin); !strings.Contains(tr.Words, "did not join within 2 minutes") {
			w.Fatalf("no cause%s", w.describe())
		}
		for range 12 {
			w.pass(10 * time.Minute)
			w.newLeader()
		}
		if n := len(c.machines); n < 4+3 || n > 4+6 {
			w.Fatalf("%d machines in two hours", n)
		}
		c.noJoin = false
		w.untilRunning(2*time.Hour, 4)
		w.want("troubles", len(w.store.View().Troubles("burst")), 0)
	})
}

func TestMachinesThatEndAtOnceAreNotLaunchedInALoop(t *testing.T) {
	w := newWorld(t)
	c := w.addPool("burst")
	w.scale(4)
	w.within(2*time.Hour, func() bool {
		for _, m := range c.machines {
			if m.State == cloud.Alive {
				m.State, m.Cause = cloud.Failed, "no such key"
			}
		}
		return false
	})
	if n := len(c.machines); n > 2*4+8 || !strings.Contains(w.trouble("burst", provision.TroubleFailed).Words, "no such key") {
		t.Errorf("%d machines in two hours%s", n, w.describe())
	}
}

func TestATypeThatHasTurnedOutTooSmallIsRentedOnlyForWorkThatFits(t *testing.T) {
	w := newWorld(t)
	c := w.addPool("burst", func(p *dcos.Pool) { p.Types[0].Size = size(2) })
	w.scale(1, `,"cpus":2`)
	w.pass(time.Hour)
	w.newLeader()
	w.pass(time.Hour)
	w.want("machines started", len(c.machines), 1)
	w.scale(1)
	w.untilRunning(time.Minute, 1)
	w.scale(0)
	w.untilEmpty(time.Minute, c)

	c.cpus = 2
	w.addPool("burst", func(p *dcos.Pool) { p.Max++ })
	w.scale(1, `,"cpus":2`)
	w.untilRunning(time.Minute, 1)
}

func TestAMendedPoolRentsAgainBesideAMachineThatIsTooSmall(t *testing.T) {
	w := newWorld(t)
	c := w.addPool("burst", func(p *dcos.Pool) { p.Types[0].Size = size(2) })
	w.addPool("burst", func(p *dcos.Pool) { p.Min = 1 })
	w.pass(time.Minute)
	w.scale(1, `,"cpus":2`)
	w.pass(time.Hour)
	w.want("machines started", len(c.machines), 1)
	w.addPool("burst", func(p *dcos.Pool) { p.Max++ })
	w.pass(time.Hour)
	w.want("machines started after a change that mends nothing", len(c.machines), 2)

	c.cpus = 2
	w.addPool("burst", func(p *dcos.Pool) { p.Max++ })
	w.untilRunning(time.Minute, 1)
}

func TestMachinesThatTakeNoWorkAreNotLaunchedInALoop(t *testing.T) {
	t.Parallel()
	for _, calm := range []time.Duration{time.Second, 10 * time.Minute} {
		t.Run(calm.String(), func(t *testing.T) {
			w := newWorld(t)
			c := w.addPool("burst", func(p *dcos.Pool) { p.CalmMillis = calm.Milliseconds() })
			w.scale(3)
			w.step()
			w.stalled = true
			w.pass(2 * time.Hour)
			if n := len(c.machines); n < 4 || n > 3+3 || !strings.Contains(w.trouble("burst", provision.TroubleUnused).Words, "see `dcos why` for that work") {
				t.Errorf("%d machines in two hours%s", n, w.describe())
			}
		})
	}
}

func TestAGroupThatGetsNoMachinesIsTrimmedAndTheNextPoolTakesOver(t *testing.T) {
	w := newWorld(t)
	first, second := w.addPool("first", grouped), w.addPool("second")
	first.soldOut = &cloud.Error{Kind: cloud.Capacity, Words: "sold out"}
	w.scale(3)
	w.until(10*time.Second, "the second pool takes over", func() bool { return second.alive() == 3 })
	w.untilEmpty(provision.CallTimeout+provision.Lag+time.Minute, first)
	first.soldOut = nil
	w.pass(10 * time.Minute)
	w.want("machines of the group", len(first.machines), 0)
}

// groupLosesItsMachine returns a group whose machine has just died, and another pool. There is money for one machine.
func groupLosesItsMachine(t *testing.T) (w *world, group, other *fakeCloud) {
	w = newWorld(t)
	group, other = w.addPool("group", grouped), w.addPool("other")
	w.must(state.SetSpendLimit{Limit: dcos.SpendLimit{Hour: unit}})
	w.scale(1)
	w.untilRunning(time.Minute, 1)
	w.addPool("group", func(p *dcos.Pool) { p.Order, p.JoinMillis = 9, 600_000 })
	group.machines[0].State = cloud.Gone
	return w, group, other
}

func TestTheMoneyForAGroupsReplacementIsNotSpentElsewhere(t *testing.T) {
	w, group, other := groupLosesItsMachine(t)
	group.idle = true
	w.pass(3 * time.Minute)
	w.newLeader()
	w.pass(3 * time.Minute)
	group.idle = false
	w.untilRunning(2*time.Minute, 1)
	w.want("machines of the other pool", len(other.machines), 0)
	w.want("rentals of the group", len(w.rentals("group")), 1)
}

func TestAReplacementThatAGroupCannotGetIsWithdrawn(t *testing.T) {
	w, group, other := groupLosesItsMachine(t)
	group.soldOut = &cloud.Error{Kind: cloud.Capacity, Words: "sold out"}
	w.until(3*time.Minute, "the other pool takes over", func() bool { return other.alive() == 1 })
	w.want("size of the group", group.size, 0)
}

func TestAGroupThatReplacesNothingKeepsNoMoney(t *testing.T) {
	w, group, other := groupLosesItsMachine(t)
	group.idle = true
	w.until(11*time.Minute, "the other pool takes over", func() bool { return other.alive() == 1 })
}

func TestListsThatKeepFailingWasteFewMachines(t *testing.T) {
	w := newWorld(t)
	c := w.addPool("burst", grouped)
	c.refuse = func(op provision.Op, _ cloud.Launch) error {
		if op == provision.OpList && slices.ContainsFunc(w.rentals("burst"), (*dcos.Rental).Coming) {
			return &cloud.Error{Kind: cloud.Throttled, Words: "too many calls"}
		}
		return nil
	}
	w.scale(4)
	w.pass(time.Hour)
	if n := len(c.machines); n > 20 || !strings.Contains(w.trouble("burst", provision.TroubleFailed).Words, "list failed") {
		t.Fatalf("%d machines were started%s", n, w.describe())
	}
	c.refuse = nil
	w.untilRunning(2*time.Hour, 4)
}

func TestAHangingStartDelaysNeitherOtherPoolsNorShrinking(t *testing.T) {
	w := newWorld(t)
	first, second := w.addPool("first", func(p *dcos.Pool) { p.Max = 2 }), w.addPool("second")
	w.scale(1)
	w.untilRunning(time.Minute, 1)
	first.hangs = provision.OpStart
	w.scale(3)
	w.until(time.Second, "a machine of the second pool", func() bool { return second.alive() == 1 })
	w.must(state.ReturnRental{ID: w.rentals("first")[0].ID, Force: true})
	w.until(time.Second, "the first machine is stopped", func() bool { return first.alive() == 0 })
	w.untilRunning(5*time.Minute, 3)
}

func TestAMachineThatCannotBeStoppedIsSaidAndGoesOnCounting(t *testing.T) {
	w := newWorld(t)
	c := w.addPool("burst")
	c.refuse = refusing(cloud.Permission, provision.OpStop)
	w.scale(1)
	w.untilRunning(time.Minute, 1)
	w.scale(0)
	w.pass(time.Hour)
	if !strings.Contains(w.trouble("burst", provision.TroubleReturn).Words, "the cloud says no") || len(w.rentals("burst")) != 1 || c.calls[provision.OpStop] > 25 {
		t.Fatal(w.describe())
	}
	c.refuse = nil
	w.untilEmpty(6*time.Minute, c)
	w.want("troubles", len(w.store.View().Troubles("burst")), 0)
}
