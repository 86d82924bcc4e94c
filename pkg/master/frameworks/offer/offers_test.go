package offer_test

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/frameworks/offer"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	moment = 10 * time.Millisecond
	hour   = offer.Refusal(time.Hour)
)

func (f *framework) says(want string) {
	f.w.t.Helper()
	if got := f.why(); !slices.ContainsFunc(got, func(s string) bool { return strings.Contains(s, want) }) {
		f.w.t.Errorf("why %s = %q, want a sentence with %q", f.info.ID, got, want)
	}
}

func (f *framework) failsWith(want string) {
	f.w.t.Helper()
	if err := errors.Join(f.faults...); err == nil || !strings.Contains(err.Error(), want) {
		f.w.t.Errorf("%s failed with %v, want %q", f.info.ID, err, want)
	}
	f.faults = nil
}

func (w *world) finishAll() {
	for _, k := range slices.Collect(w.view().Tasks()) {
		if k.Live() {
			w.finish(k)
		}
	}
}

func TestFreeResourcesAreOfferedAtOnceAndOnlyOnce(t *testing.T) {
	w := newWorld(t, 3, 4)
	f := w.connect("a", "*")
	offers := f.gets(3, 0)
	if got, want := sum(offers[0]), node(0, 4).Total; !got.Equal(want) {
		t.Errorf("offered %s, want %s", got, want)
	}
	f.gets(0, time.Minute)
	f.says("it has not answered 3 offers of 12 cpus")
	f.launch(4, 1, hour, offers[0])
	f.gets(0, time.Second)
	w.finishAll()
	if got := sum(f.gets(1, 0)...); got.CPUs != resource.Whole(4) {
		t.Errorf("after the tasks have ended: offered %s", got)
	}
}

// Scenario 28.
func TestARefusalLastsUntilMoreIsFree(t *testing.T) {
	w := newWorld(t, 1, 4)
	f := w.connect("a", "*")
	f.launch(1, 1, 0, f.gets(1, 0)...)
	f.decline(offer.Refusal(time.Minute), f.gets(1, moment)...)
	f.gets(0, 30*time.Second)
	f.says("it has refused what is free there, for another 30s")
	w.finishAll()
	f.decline(0, f.gets(1, 0)...)
	f.gets(0, moment)
	f.decline(offer.Refusal(time.Minute), f.gets(1, 100*time.Millisecond)...)
	f.gets(0, time.Minute-moment)
	f.gets(1, moment)
	if n := w.core.Totals().Filters; n != 0 {
		t.Errorf("%d filters are left", n)
	}
}

// Scenario 29.
func TestARefusalWithoutATimeLastsFiveSeconds(t *testing.T) {
	w := newWorld(t, 1, 4)
	f := w.connect("a", "*")
	f.decline(offer.RefusalOf(nil), f.gets(1, 0)...)
	f.gets(0, 5*time.Second-moment)
	f.launch(1, 1, offer.RefusalOf(new(-1.0)), f.gets(1, moment)...)
	f.gets(0, 5*time.Second-moment)
	f.gets(1, moment)
	if got := offer.RefusalOf(new(math.Inf(1))); time.Duration(got) != 365*24*time.Hour {
		t.Errorf("an endless refusal lasts %s", time.Duration(got))
	}
}

func TestAWorkflowIsAskedAgainRightAfterItsTaskHasEnded(t *testing.T) {
	w := newWorld(t, 1, 4)
	f := w.connect("toil", "*")
	f.launch(1, 1, offer.Unspecified, f.gets(1, 0)...)
	w.pass(time.Second)
	w.finishAll()
	f.decline(offer.Unspecified, f.gets(1, 0)...)
	late := f.gets(1, 3*time.Second)
	if wait := late[0].Made.Sub(w.now.Add(-3 * time.Second)); wait > 250*time.Millisecond {
		t.Errorf("asked again after %s", wait)
	}
	f.decline(offer.Unspecified, late...)
	f.gets(0, 4*time.Second)
}

// Scenarios 31 and 32.
func TestSuppressAndReviveConcernOnlyTheNamedRoles(t *testing.T) {
	w := newWorld(t, 1, 4)
	f := w.connect("a", "x", func(f *framework) { f.info.Roles = []dcos.RoleID{"x", "y"}; f.info.Suppressed = f.info.Roles })
	f.gets(0, time.Minute)
	f.says("in role y, it gets no offers, because it has suppressed them")
	if err := w.core.Revive(w.now, "a", []dcos.RoleID{"x", "z"}); !errors.Is(err, dcos.ErrInvalid) {
		t.Errorf("reviving an unknown role: %v", err)
	}
	f.gets(0, moment)
	revive := func(roles ...dcos.RoleID) {
		if err := w.core.Revive(w.now, "a", roles); err != nil {
			t.Fatal(err)
		}
	}
	for _, role := range []dcos.RoleID{"x", "y", "x"} { // the other one keeps its filter
		revive(role)
		got := f.gets(1, 0)
		if f.decline(hour, got...); got[0].Role != role {
			t.Errorf("offered in role %s, want %s", got[0].Role, role)
		}
		f.gets(0, time.Second)
	}
	revive()
	held := f.gets(1, time.Minute) // its own offers never overlap
	if err := w.core.Suppress("a", nil); err != nil {
		t.Fatal(err)
	}
	f.launch(1, 1, 0, held...)
	if f.gets(0, time.Minute); f.launched != 1 {
		t.Errorf("an offer made before SUPPRESS: %v", f.faults)
	}
}

// Scenario 25.
func TestAnUpdateRescindsOffersOfRemovedRolesAndRevivesOthers(t *testing.T) {
	w := newWorld(t, 1, 4)
	f := w.connect("a", "x")
	old := f.gets(1, 0)
	f.info.Roles = []dcos.RoleID{"y"}
	w.core.Update(w.now, f.info)
	f.decline(hour, f.gets(1, 0)...)
	if !slices.Equal(f.rescinded, ids(old)) {
		t.Errorf("rescinded %v, want %v", f.rescinded, ids(old))
	}
	f.launch(1, 1, 0, old...)
	f.failsWith("the framework has left role x")
	for _, suppressed := range [][]dcos.RoleID{nil, {"y"}} {
		f.info.Suppressed = suppressed
		w.core.Update(w.now, f.info)
		f.gets(0, time.Second)
	}
	f.info.Suppressed = nil
	w.core.Update(w.now, f.info)
	f.gets(1, 0)
}

// Scenario 33.
func TestAnUnansweredOfferIsRescindedAfterTheTimeout(t *testing.T) {
	w := newWorld(t, 1, 4)
	f := w.connect("a", "*")
	old := f.gets(1, offer.DefaultTimeout-moment)
	f.gets(1, moment)
	if !slices.Equal(f.rescinded, ids(old)) {
		t.Errorf("rescinded %v, want %v", f.rescinded, ids(old))
	}
	f.launch(1, 1, 0, old...)
	f.failsWith("it was not used within 5m0s")
	f.says("it has let 1 offer expire")
}

// Scenario 34.
func TestAnAcceptOfWrongOffersEndsAllOfThem(t *testing.T) {
	w := newWorld(t, 2, 4)
	f := w.connect("a", "*")
	offers := f.gets(2, 0)
	f.launch(1, 1, hour, offers...)
	f.failsWith("different agents, h0 and h1")
	offers = f.gets(2, 0)
	f.launch(1, 1, hour, offers[0], offers[0])
	f.failsWith("is named twice")
	f.launch(1, 1, hour, offers[0], offers[1])
	f.failsWith("is no longer valid")
	f.launch(1, 1, hour)
	f.failsWith("no offers are named")
	offers = f.gets(2, 0)
	other := w.connect("b", "*", func(f *framework) { f.info.Suppressed = f.info.Roles })
	other.launch(1, 1, hour, offers[0])
	other.failsWith("is no longer valid")
	if got := w.core.Offers("a"); !slices.Equal(ids(got), ids(offers)) {
		t.Errorf("after another's ACCEPT it has %v, want %v", ids(got), ids(offers))
	}
}

// Scenario 34.
func TestOffersOfOneNodeAddUpUnlessTheirRolesDiffer(t *testing.T) {
	for _, second := range []dcos.RoleID{"x", "y"} {
		w := newWorld(t, 1, 4)
		f := w.connect("a", "x", func(f *framework) { f.info.Roles, f.info.Suppressed = []dcos.RoleID{"x", "y"}, []dcos.RoleID{"y"} })
		f.launch(1, 2, 0, f.gets(1, 0)...)
		offers := f.gets(1, moment)
		if err := errors.Join(w.core.Suppress("a", nil), w.core.Revive(w.now, "a", []dcos.RoleID{second})); err != nil {
			t.Fatal(err)
		}
		w.finishAll()
		f.launch(1, 4, 0, append(offers, f.gets(1, 0)...)...)
		if w.pass(moment); second == "y" {
			f.failsWith("different roles, x and y")
		} else if f.launched != 2 {
			t.Errorf("two offers together: %v", f.faults)
		}
	}
}

func TestSmallOffersOfANodeBecomeOne(t *testing.T) {
	w := newWorld(t, 1, 16)
	f := w.connect("a", "*")
	f.launch(16, 1, 0, f.gets(1, 0)...)
	w.pass(moment)
	for _, k := range slices.Collect(w.view().TasksOn(nodeID(0))) {
		w.finish(k)
		w.pass(2 * time.Second)
	}
	if got := w.core.Offers("a"); len(got) > 4 || !sum(got...).Equal(node(0, 16).Total) {
		t.Errorf("it has %d offers of %s", len(got), sum(got...))
	}
}

// Scenarios 35 and 42.
func TestNodesThatAFrameworkMayNotHaveAreNotOffered(t *testing.T) {
	only := func(c offer.Constraint) func(*offer.Framework) {
		return func(f *offer.Framework) {
			cs, err := offer.Compile([][]offer.Constraint{{c}})
			if err != nil {
				t.Fatal(err)
			}
			f.Constraints = map[dcos.RoleID]*offer.Constraints{"*": cs}
		}
	}
	can := func(c dcos.Capabilities) func(*offer.Framework) {
		return func(f *offer.Framework) { f.Capabilities = c }
	}
	hostname := func(name string) func(*offer.Framework) {
		return only(offer.Constraint{Field: "@hostname", Pseudo: true, Test: offer.Equals, Value: name})
	}
	for _, c := range []struct {
		node      func(*dcos.Node)
		with, fix func(*offer.Framework)
		why       string
	}{
		{func(n *dcos.Node) { n.Total.GPUs = 1 }, can(0), can(dcos.CapGPUResources), "GPU_RESOURCES"},
		{func(n *dcos.Node) { n.Region = "away" }, can(0), can(dcos.CapRegionAware), "REGION_AWARE"},
		{func(*dcos.Node) {}, hostname("h1"), hostname("h0"), "offer constraints"},
		{
			func(n *dcos.Node) { n.Attributes = map[string]string{"rack": "7", "os": "linux"} },
			only(offer.Constraint{Field: "os", Test: offer.Matches, Value: "lin"}),
			only(offer.Constraint{Field: "rack", Test: offer.Equals, Value: "8"}), "offer constraints",
		},
		{func(n *dcos.Node) { n.SetFeatures(4) }, can(0), nil, "too old"},
	} {
		w, n := newWorld(t, 0, 0), node(0, 4)
		c.node(&n)
		w.must(state.PutNode{Node: n})
		f := w.connect("a", "*", func(f *framework) { c.with(&f.info) })
		f.gets(0, time.Second)
		if f.says(c.why); c.fix != nil {
			c.fix(&f.info)
			w.core.Update(w.now, f.info)
		} else {
			w.must(state.PutNode{Node: node(0, 4)})
		}
		f.gets(1, 0)
	}
}

func TestConstraintsThatMesosRefusesAreRefused(t *testing.T) {
	for name, groups := range map[string][][]offer.Constraint{
		"no groups":       nil,
		"an empty group":  {{}},
		"no predicate":    {{{Field: "a"}}},
		"no selector":     {{{Pseudo: true, Test: offer.Exists}}},
		"bad expression":  {{{Field: "a", Test: offer.Matches, Value: "a)|(b"}}},
		"huge expression": {{{Field: "a", Test: offer.NotMatches, Value: "a{500}"}}},
		"huge classes":    {{{Field: "a", Test: offer.Matches, Value: `\pL{90}`}}},
		"too many":        {slices.Repeat([]offer.Constraint{{Field: "a", Test: offer.Exists}}, 1001)},
	} {
		if _, err := offer.Compile(groups); !errors.Is(err, dcos.ErrInvalid) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// Scenario 41.
func TestNoOfferIsBelowTheFrameworksMinimum(t *testing.T) {
	w := newWorld(t, 1, 4)
	f := w.connect("a", "*", func(f *framework) {
		f.info.Minimum = map[dcos.RoleID][]resource.Set{"*": {{CPUs: resource.Whole(2)}}}
	})
	f.launch(3, 1, 0, f.gets(1, 0)...)
	f.gets(0, time.Minute)
	f.says("min_allocatable_resources (2 cpus)")
	w.finishAll()
	f.gets(1, 0)
}

func TestPortsThatAreKeptForNumbersAreNotOffered(t *testing.T) {
	w, n := newWorld(t, 0, 0), node(0, 4)
	n.Named = resource.Ranges{{First: 80, Last: 443}}
	n.Total.Ports = n.Total.Ports.Union(n.Named)
	w.must(state.PutNode{Node: n})
	if got := sum(w.connect("a", "*").gets(1, 0)...).Ports.String(); got != "[31000-32000]" {
		t.Errorf("offered the ports %s", got)
	}
}

func (w *world) limit(role dcos.RoleID, cpus int64) {
	w.must(state.PutRole{Role: role}, state.PutQuota{Role: role, Quota: dcos.Quota{Limit: resource.Limit{CPUs: new(resource.Whole(cpus))}}, Force: true})
}

// Scenario 38.
func TestAllOffersTogetherKeepTheLimitOfTheRole(t *testing.T) {
	w := newWorld(t, 5, 4)
	w.limit("q", 6)
	f := w.connect("a", "q")
	offers := f.gets(2, time.Minute)
	if got := sum(offers...).CPUs; got != resource.Whole(6) {
		t.Errorf("offered %s cpus", got)
	}
	f.says("is on offer already")
	w.limit("q", 4)
	if f.gets(0, 0); !slices.Equal(f.rescinded, ids(offers[1:])) {
		t.Errorf("after the limit was lowered: rescinded %v of %v", f.rescinded, ids(offers))
	}
	f.launch(4, 1, 0, offers[0])
	f.gets(0, time.Second)
	f.says("role q uses 4 cpus and its limit is 4")
	w.limit("q", 12)
	f.gets(2, 0)
}

// Scenario 38.
func TestWhatIsGuaranteedToOthersIsNotOffered(t *testing.T) {
	w := newWorld(t, 5, 4)
	w.must(state.PutRole{Role: "q"}, state.PutQuota{Role: "q", Quota: dcos.Quota{Guarantee: size(6)}})
	g := w.connect("g", "g", greedy(1, moment))
	if w.pass(time.Minute); g.launched != 14 || g.lost != 0 {
		t.Errorf("launched %d tasks and lost %d, want 14 and 0", g.launched, g.lost)
	}
	g.says("kept for the guarantee of role q")
	q := w.connect("q", "q", greedy(1, moment))
	if w.pass(time.Second); q.launched != 6 {
		t.Errorf("the guaranteed role launched %d tasks", q.launched)
	}
}

func TestReservationsAndVolumesGoToTheirRoleAndThoseBelow(t *testing.T) {
	w := newWorld(t, 1, 4)
	f := w.connect("db", "db")
	stack := dcos.Stack{{Role: "db", Labels: map[string]string{"id": "1"}}}
	volume := dcos.Portion{Stack: stack, Resources: resource.Set{Disk: resource.Whole(100)}, Volume: &dcos.PortionVolume{Name: "data", Path: "data"}}
	f.accept([]state.Operation{
		{Kind: dcos.OperationReserve, Resources: []dcos.Portion{{Stack: stack, Resources: size(4)}}},
		{Kind: dcos.OperationCreate, Resources: []dcos.Portion{volume}},
	}, []dcos.Portion{{Resources: size(4)}}, hour, f.gets(1, 0)...)
	f.decline(hour, f.gets(1, moment)...) // the filter did not cover the reservation
	stranger, child := w.connect("web", "web"), w.connect("child", "db/a")
	w.limit("db", 4) // reservations have been counted already
	got := child.gets(1, 0)[0].Resources
	if len(got) < 2 || got[len(got)-1].Volume == nil || got[len(got)-2].Resources.Disk != resource.Whole(4096-100) {
		t.Errorf("offered %+v", got)
	}
	stranger.gets(0, time.Minute)
	stranger.says("reserved for other roles")
}

func TestAFrameworkThatSitsOnOffersBlocksNobody(t *testing.T) {
	w := newWorld(t, 1, 4)
	sitter := w.connect("sitter", "*")
	held := sitter.gets(1, 0)
	f := w.connect("worker", "*")
	f.gets(0, 400*time.Millisecond)
	f.says("head start")
	f.launch(3, 1, hour, f.gets(1, 100*time.Millisecond)...)
	rest := sitter.gets(1, time.Second)
	if !slices.Equal(sitter.rescinded, ids(held)) || sum(rest...).CPUs != resource.Whole(1) {
		t.Errorf("the sitter lost %v, and has %s", sitter.rescinded, sum(rest...))
	}
	sitter.says("it sits on its offers")
	w.pass(time.Minute)
	sitter.launch(4, 1, 0, held...)
	sitter.failsWith("framework worker took resources of h0 first")
	sitter.says("it has lost 1 race")
}

func TestAnAcceptThatCrossesItsRescindTakesWhatIsLeft(t *testing.T) {
	w := newWorld(t, 1, 4)
	slow := w.connect("slow", "*")
	held := slow.gets(1, time.Second)
	w.must(state.PutApp{App: dcos.App{ID: "/web", Cmd: "serve", Instances: 1, Need: size(2)}})
	if w.pass(50 * time.Millisecond); len(slow.rescinded) != 1 {
		t.Fatalf("rescinded %v", slow.rescinded)
	}
	slow.launch(3, 1, 0, held...)
	if w.pass(moment); slow.launched != 2 || slow.lost != 1 {
		t.Errorf("launched %d and lost %d, want 2 and 1", slow.launched, slow.lost)
	}
	if got := w.core.Winner(nodeID(0), "slow"); got != "app /web" {
		t.Errorf("the winner is %q", got)
	}
}

func TestOffersOfANodeThatGoesAreRescinded(t *testing.T) {
	for why, cmd := range map[string]state.Command{
		"not connected": state.SetNodeState{Node: nodeID(0), Boot: "boot", State: dcos.NodeLost},
		"being drained": state.DrainNode{Node: nodeID(0)},
		"deactivated":   state.DeactivateNode{Node: nodeID(0)},
	} {
		w := newWorld(t, 1, 4)
		f := w.connect("a", "*")
		held := f.gets(1, 0)
		w.must(cmd)
		if f.gets(0, time.Second); !slices.Equal(f.rescinded, ids(held)) {
			t.Errorf("%s: rescinded %v", why, f.rescinded)
		}
		f.says(why)
		f.launch(1, 1, 0, held...)
		f.failsWith("h0 has stopped taking tasks")
		w.must(state.SetNodeState{Node: nodeID(0), Boot: "boot", State: dcos.NodeLost}, state.RemoveNode{Node: nodeID(0)})
		w.must(state.PutNode{Node: node(1, 4)})
		f.gets(1, 0)
	}
}

// Scenario 78.
func TestFrameworksAreAskedToLeaveNodesThatTheyUse(t *testing.T) {
	for name, cmd := range map[string]state.Command{
		"drain": state.DrainNode{Node: nodeID(0)},
		"maintenance": state.ScheduleMaintenance{Machines: []dcos.ScheduledMachine{
			{ID: dcos.MachineID{Hostname: "h0"}, Maintenance: dcos.Maintenance{StartNanos: 1}},
		}},
	} {
		w := newWorld(t, 1, 4)
		f := w.connect("user", "*")
		f.launch(1, 1, hour, f.gets(1, 0)...)
		other := w.connect("other", "*", func(f *framework) { f.info.Suppressed = f.info.Roles })
		w.pass(moment)
		w.must(cmd)
		if w.pass(time.Minute); len(f.inverse) != 1 || len(other.inverse) != 0 {
			t.Fatalf("%s: %d and %d inverse offers, want 1 and 0", name, len(f.inverse), len(other.inverse))
		}
		if name == "maintenance" && f.gets(1, 0)[0].Node.Maintenance == nil {
			t.Error("the new offer does not tell of the maintenance")
		}
		w.core.AnswerInverse(w.now, "user", []offer.ID{f.inverse[0].ID}, false, offer.Unspecified)
		f.says("it was asked to leave h0, and has declined")
		if w.pass(5 * time.Second); len(f.inverse) != 2 {
			t.Fatalf("%s: it was not asked again", name)
		}
		w.must(state.ActivateNode{Node: nodeID(0)}, state.ScheduleMaintenance{})
		if w.pass(0); !slices.Equal(f.withdrawn, []offer.ID{f.inverse[1].ID}) || w.core.Inverses("user") != nil {
			t.Errorf("%s is over: rescinded %v, and %v are left", name, f.withdrawn, w.core.Inverses("user"))
		}
	}
}

func TestWithheldOffersComeOnceTheReasonIsGone(t *testing.T) {
	w := newWorld(t, 1, 4)
	f := w.connect("a", "*")
	w.core.Withhold("a", "it does not read")
	f.gets(0, time.Minute)
	f.says("it does not read")
	w.core.Withhold("a", "")
	f.gets(1, 0)
}

func TestSubscribingAThousandTimesLeavesNothingBehind(t *testing.T) {
	w := newWorld(t, 2, 4)
	f := w.connect("a", "*")
	for range 1000 {
		f.decline(hour, f.gets(2, moment)[0])
		w.core.Connect(w.now, f.info)
	}
	w.core.Disconnect("a")
	if got := w.core.Totals(); got.Outstanding != 0 || got.Filters != 0 || len(f.rescinded) > 0 {
		t.Errorf("left %+v, and rescinded %v", got, f.rescinded)
	}
	if r := w.core.Turn(w.now); r.Wake != 0 || r.Room == nil || r.Room.Shared() {
		t.Errorf("without frameworks: %+v", r)
	}
}

func TestOutstandingOffersAreBounded(t *testing.T) {
	w := newWorld(t, 1500, 4)
	for i := range 40 {
		w.connect(fmt.Sprint("sitter-", i), "*")
	}
	if w.pass(4 * time.Minute); w.core.Totals().Outstanding != 50_000 {
		t.Errorf("%+v, want 50,000 outstanding", w.core.Totals())
	}
	w.frameworks["sitter-7"].says("no more offers until it answers")
	late := w.connect("late", "*", greedy(4, moment))
	if w.pass(time.Second); late.launched != 1500 {
		t.Errorf("a newcomer launched %d tasks, want 1500", late.launched)
	}
}

func TestMissedChangesAreMadeUpFor(t *testing.T) {
	w := newWorld(t, 1, 4)
	f := w.connect("a", "*")
	f.gets(1, 0)
	v, _, _ := w.view().Try(w.now, state.PutNode{Node: node(1, 4)}, state.DeactivateNode{Node: nodeID(0)})
	w.core.Reset(v)
	if got := f.gets(1, 0); got[0].Node.ID != nodeID(1) || len(f.rescinded) != 1 {
		t.Errorf("offered %s, rescinded %v", got[0].Node.ID, f.rescinded)
	}
}
