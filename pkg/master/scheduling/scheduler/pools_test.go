package scheduler_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/capacity/scaleup"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

func machineType(name string, cpus, gib, cents int64) dcos.MachineType {
	return dcos.MachineType{Name: name, Size: resource.Set{CPUs: resource.Whole(cpus), Mem: resource.Whole(gib << 10)}, Hourly: cents * 10_000}
}

var (
	smallType = machineType("small", 2, 8, 10)
	largeType = machineType("large", 8, 32, 36)
)

// addPool stores a pool of small and large machines, after a change.
func (w *world) addPool(name string, change func(p *dcos.Pool)) {
	p := dcos.Pool{
		Name: name, Provider: dcos.Provider{Command: &dcos.CommandProvider{Program: "cloud"}}, Types: []dcos.MachineType{smallType, largeType},
		Max: 20, JoinMillis: 600_000, CalmMillis: 600_000,
	}
	if change != nil {
		change(&p)
	}
	w.must(state.PutPool{Pool: p})
}

func (w *world) appOf(id string, instances int, cpus float64, mem int, more string) dcos.App {
	a, err := app.Parse(fmt.Appendf(nil, `{"id":%q,"cmd":"serve","instances":%d,"cpus":%g,"mem":%d%s}`, id, instances, cpus, mem, more))
	if err != nil {
		w.fatal("parse: %v", err)
	}
	return a
}

func (w *world) deploy(id string, instances int, cpus float64, mem int, more string) {
	w.must(state.PutApp{App: w.appOf(id, instances, cpus, mem, more), Force: true})
}

func (w *world) purchases() []scaleup.Purchase {
	v := w.store.View()
	return scaleup.Plan(v, scheduler.Waiting(v, w.now), scheduler.PoolOptions(v, w.now))
}

// rent lets the scheduler rest, asks for the machines of one plan, and returns them as sorted
// words, such as "burst/small@a".
func (w *world) rent() string {
	w.rest()
	var names []string
	for _, b := range w.purchases() {
		ask := state.Ask{Type: b.Type, Zone: b.Zone, Why: b.Why, For: b.For, Load: b.Load}
		w.must(state.AskRentals{Pool: b.Pool, Have: w.store.View().Machines(b.Pool), Machines: []state.Ask{ask}})
		names = append(names, strings.TrimSuffix(b.Pool+"/"+b.Type+"@"+b.Zone, "@"))
	}
	slices.Sort(names)
	return strings.Join(names, " ")
}

func (w *world) wantRent(want string) {
	if got := w.rent(); got != want {
		w.fatal("rents %q, want %q", got, want)
	}
}

// join makes a machine a node of the size that its pool has promised.
func (w *world) join(r *dcos.Rental) {
	p, _ := w.store.View().Pool(r.Pool)
	t, _ := p.Type(r.Type)
	n := node(1000+int(w.seq), 0)
	n.Total.CPUs, n.Total.Mem, n.Total.GPUs, n.Zone, n.Attributes = t.Size.CPUs, t.Size.Mem, t.Size.GPUs, "", nil
	w.must(state.JoinRental{ID: r.ID, Node: n.ID}, state.PutNode{Node: n})
}

// arrive lets the coming machines join one at a time, the last first. No plan in between may rent more.
func (w *world) arrive() {
	for _, r := range slices.Backward(slices.Collect(w.store.View().RentalsOf(state.AllPools))) {
		if !r.Coming() {
			continue
		}
		if w.join(r); len(w.purchases()) > 0 {
			w.fatal("rents %+v before the scheduler has seen a new node", w.purchases())
		}
		w.wantRent("")
		w.work()
	}
	w.rest()
}

func (w *world) wantWhy(id dcos.AppID, words ...string) {
	why, _ := scheduler.Explain(w.store.View(), id, w.now)
	for _, want := range words {
		if !strings.Contains(why.Summary, want) {
			w.fatal("why says %q, want %q in it", why.Summary, want)
		}
	}
}

func TestCloudWorkFitsOnTheMachinesThatWereRentedForIt(t *testing.T) {
	types := func(all ...dcos.MachineType) func(*dcos.Pool) { return func(p *dcos.Pool) { p.Types = all } }
	for name, c := range map[string]struct {
		pool func(*dcos.Pool)
		work func(w *world)
		want string
	}{
		"the cheapest mix": {nil, func(w *world) { w.deploy("/a", 10, 1, 100, "") }, "p/large p/small"},
		"own machines first": {nil, func(w *world) {
			w.addNodes(1, 8)
			w.deploy("/a", 10, 1, 100, "")
		}, "p/small"},
		"an order that greedy placing would waste": {types(machineType("m", 10, 64, 10)), func(w *world) {
			w.deploy("/a", 3, 3, 100, "")
			w.deploy("/b", 3, 7, 100, "")
		}, "p/m p/m p/m"},
		"each its own family": {types(machineType("c", 8, 8, 10), machineType("r", 2, 64, 10)), func(w *world) {
			w.deploy("/mem", 4, 0.5, 16<<10, "")
			w.deploy("/cpu", 4, 2, 2<<10, "")
		}, "p/c p/r"},
		"apps on every node": {types(smallType), func(w *world) {
			w.deploy("/a", 4, 0.5, 100, "")
			w.deploy("/logs", 1, 1, 100, `,"everyNode":true`)
		}, "p/small p/small"},
		"one on each host": {nil, func(w *world) { w.deploy("/a", 3, 0.1, 10, `,"constraints":[["hostname","UNIQUE"]]`) }, "p/small p/small p/small"},
		"two apps with the same port": {nil, func(w *world) {
			w.deploy("/a", 1, 0.1, 10, `,"requirePorts":true,"portDefinitions":[{"port":31080}]`)
			w.deploy("/b", 1, 0.1, 10, `,"container":{"docker":{"image":"b"},"portMappings":[{"containerPort":80,"hostPort":31080}]},"networks":[{"mode":"container/bridge"}]`)
		}, "p/small p/small"},
		"spread over zones": {func(p *dcos.Pool) { p.Zones = []string{"a", "b", "c"} }, func(w *world) {
			w.deploy("/a", 6, 1, 10, `,"constraints":[["@zone","GROUP_BY","3"]]`)
		}, "p/small@a p/small@b p/small@c"},
		"all in one zone": {func(p *dcos.Pool) { p.Zones = []string{"a", "b"} }, func(w *world) {
			w.deploy("/a", 10, 1, 10, `,"constraints":[["@zone","CLUSTER"]]`)
		}, "p/large@a p/small@a"},
		"a named zone and type": {func(p *dcos.Pool) { p.Zones = []string{"a", "b"} }, func(w *world) {
			w.deploy("/a", 1, 1, 10, `,"constraints":[["@zone","IS","b"],["instance-type","IS","large"]]`)
		}, "p/large@b"},
		"more expensive machines to stay within the maximum": {func(p *dcos.Pool) { p.Max, p.Types[1].Hourly = 3, 900_000 }, func(w *world) {
			w.deploy("/a", 12, 1, 10, "")
		}, "p/large p/small p/small"},
		"the next pool for the rest": {func(p *dcos.Pool) { p.Max = 1 }, func(w *world) {
			w.addPool("q", func(p *dcos.Pool) { p.Order, p.Types[0].Hourly = 1, 1 })
			w.deploy("/a", 10, 1, 10, "")
		}, "p/large q/small"},
		"the cheaper of two equal pools": {nil, func(w *world) {
			w.addPool("q", func(p *dcos.Pool) { p.Types[0].Hourly = 90_000 })
			w.deploy("/a", 1, 1, 10, "")
		}, "q/small"},
		"spot only for work that allows it": {func(p *dcos.Pool) { p.Spot = true }, func(w *world) {
			w.addPool("q", func(p *dcos.Pool) { p.Order = 1 })
			w.deploy("/a", 8, 1, 10, `,"spot":true`)
			w.deploy("/b", 2, 1, 10, "")
		}, "p/large q/small"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.addPool("p", c.pool)
			c.work(w)
			w.wantRent(c.want)
			w.wantRent("")
			w.arrive()
			w.settle()
		})
	}
}

func TestANewLeaderGivesAMachineItsLoad(t *testing.T) {
	w := newWorld(t)
	w.addPool("p", func(p *dcos.Pool) { p.Types = []dcos.MachineType{machineType("m", 10, 64, 10)} })
	w.deploy("/a", 3, 3, 100, "")
	w.deploy("/b", 3, 7, 100, "")
	w.wantRent("p/m p/m p/m")
	for r := range w.store.View().RentalsOf("p") {
		w.join(r)
	}
	w.core = scheduler.New()
	w.settle()
}

func TestNothingIsRentedForWorkThatMachinesWouldNotHelp(t *testing.T) {
	for name, c := range map[string]struct {
		cpus      float64
		more, why string
	}{
		"too large":   {9, "", "no type of pool p can run it (needs 9 cpus, but none of them has more than 8 free, or more than 8 in total): add a larger type"},
		"stays home":  {2, `,"constraints":[["@pool","IS","own"]]`, "no type of pool p can run it (excluded by constraint [@pool IS own])"},
		"a slip":      {2, `,"constraints":[["@pool","IS","q"]]`, `it asks for pool "q", which does not exist`},
		"best-effort": {2, `,"priority":"best-effort"`, "pools rent no machines for best-effort work"},
		"every node":  {2, `,"everyNode":true`, "the only node cannot run it"},
		"a secret":    {2, `,"secrets":{"s":{"source":"/none"}},"env":{"S":{"secret":"s"}}`, "/none"},
		"volumes": {
			2, `,"container":{"type":"MESOS","volumes":[{"containerPath":"data","mode":"RW","persistent":{"size":100}}]}`,
			"tasks with volumes stay on own machines",
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.addNodes(1, 1)
			w.addPool("p", nil)
			w.deploy("/a", 1, c.cpus, 10, c.more)
			w.wantRent("")
			w.wantWhy("/a", c.why)
		})
	}
}

func TestOnlyWhatARolesLimitAllowsIsRentedFor(t *testing.T) {
	w := newWorld(t)
	w.addPool("p", nil)
	w.must(state.PutRole{Role: "dev"}, state.PutQuota{Role: "dev", Quota: limitOf(2)})
	w.deploy("/a", 10, 1, 10, `,"role":"dev"`)
	w.deploy("/b", 10, 1, 10, `,"role":"dev"`)
	w.wantRent("p/small")
}

func TestRoomThatStoppingTasksWillLeaveIsNotRented(t *testing.T) {
	w := newWorld(t)
	w.addNodes(1, 2)
	w.addPool("p", nil)
	w.deploy("/old", 2, 1, 10, "")
	w.settle()
	w.must(state.DeleteApp{App: "/old", Force: true})
	w.deploy("/new", 2, 1, 10, "")
	w.wantRent("")
	w.settle()
}

func TestScarceMachinesAreChosenForTheMostImportantWork(t *testing.T) {
	w := newWorld(t)
	w.addPool("p", func(p *dcos.Pool) {
		p.Max, p.Types = 1, []dcos.MachineType{machineType("c", 32, 8, 10), machineType("r", 2, 64, 10)}
	})
	w.deploy("/batch", 100, 1, 10, `,"priority":"low"`)
	w.deploy("/db", 1, 1, 32<<10, "")
	w.wantRent("p/r")
	w.arrive()
	if got := w.count("/db", dcos.TaskRunning); got != 1 {
		t.Errorf("%d tasks of /db run", got)
	}
	w.wantWhy("/batch", "pool p is at its maximum of 1 machine: raise max")
}

func TestSpareRoomAndTheMinimumAreRentedOnce(t *testing.T) {
	w := newWorld(t)
	w.addNodes(1, 4)
	w.addPool("p", func(p *dcos.Pool) { p.Spare.CPUs = resource.Whole(13) })
	w.wantRent("p/large p/small")
	w.arrive()
	w.deploy("/a", 2, 1, 10, "")
	w.wantRent("p/small")
	w.addPool("q", func(p *dcos.Pool) { p.Min, p.Zones = 2, []string{"a", "b"} })
	w.wantRent("q/small@a q/small@b")
	w.wantRent("")
}

func TestTheRealSizeOfAMachineCorrectsItsType(t *testing.T) {
	w := newWorld(t)
	w.addPool("p", func(p *dcos.Pool) { p.Types = []dcos.MachineType{smallType} })
	w.deploy("/a", 2, 1, 10, "")
	w.wantRent("p/small")
	for r := range w.store.View().RentalsOf("p") {
		w.must(state.JoinRental{ID: r.ID, Node: nodeID(1)}, state.PutNode{Node: node(1, 1)})
	}
	w.deploy("/b", 2, 1, 10, "")
	w.wantRent("p/small p/small p/small")
}

func TestANoticeRentsForAllTasksOfTheMachineAtOnce(t *testing.T) {
	w := newWorld(t)
	w.addPool("p", func(p *dcos.Pool) { p.Spot = true })
	w.deploy("/a", 8, 1, 10, `,"spot":true,"upgradeStrategy":{"minimumHealthCapacity":1,"maximumOverCapacity":0.125}`)
	w.wantRent("p/large")
	w.arrive()
	for r := range w.store.View().RentalsOf("p") {
		w.must(state.NoticeRental{ID: r.ID, At: w.now.Add(2 * time.Minute)})
	}
	w.wantRent("p/large")
	w.wantRent("")
	w.arrive()
}

func TestWhySaysWhatThePoolsDo(t *testing.T) {
	w := newWorld(t)
	w.addNodes(1, 1)
	w.addPool("burst", func(p *dcos.Pool) { p.Limit.Hour = 500_000 })
	w.deploy("/web", 5, 1, 10, "")
	w.rest()
	w.wantWhy("/web", "pool burst is about to ask for machines")
	full := dcos.Trouble{Kind: "quota", Words: "the account may have no more", RetryAt: w.now.Add(30 * time.Second)}
	w.must(state.PutTrouble{Pool: "burst", Trouble: full})
	w.wantRent("")
	w.wantWhy("/web", "pool burst tries again in 30 s: the account may have no more; the only node cannot run it")
	w.now = full.RetryAt
	w.wantRent("burst/small burst/small")
	w.now = w.now.Add(20 * time.Second)
	w.wantWhy("/web", "4 without room: waiting for 2 machines from pool burst, asked for 20 s ago")
	w.deploy("/web", 15, 1, 10, "")
	w.wantRent("burst/small burst/small burst/small")
	w.wantWhy("/web", "machines from pool burst", "would pass its limit of 0.50 USD an hour: raise the limit")
}

func TestWhySaysWhenTheDiskOfATypeIsAGuess(t *testing.T) {
	w := newWorld(t)
	w.addNodes(1, 1)
	w.addPool("burst", nil)
	w.deploy("/less", 1, 2, 10, `,"disk":90000`)
	w.deploy("/more", 1, 2, 10, `,"disk":110000`)
	w.rest()
	w.wantWhy("/less", "about to ask", "100 GiB of disk for small is a guess")
	w.wantWhy("/more", "no type of pool burst", "give the type its diskGiB")
}

func TestADryRunSaysWhatWouldBeRented(t *testing.T) {
	w := newWorld(t)
	w.addNodes(1, 1)
	w.addPool("burst", nil)
	f, err := scheduler.Try(w.store.View(), w.now, state.PutApp{App: w.appOf("/web", 11, 1, 10, "")})
	const want = "10: dcos would rent 1 large from pool burst and 1 small from pool burst, for 0.46 USD an hour"
	if err != nil || !slices.Contains(f.Apps[0].Sentences(), want) {
		t.Errorf("got %+v, %v; want %q", f.Apps, err, want)
	}
}

func TestAQueuedServiceGetsMachinesForAllItsInstances(t *testing.T) {
	w := newServiceWorld(t, 0)
	install, err := service.Install(w.store.View(), sized("/job", 600), nil)
	if err != nil {
		t.Fatal(err)
	}
	w.addPool("p", nil)
	if _, misfit, err := scheduler.CheckQueue(w.store.View(), w.now, "/job", install); misfit != nil || err != nil {
		t.Fatalf("the job is refused: %+v, %v", misfit, err)
	}
	w.must(install)
	w.settleService()
	w.want("/job", "waits in the queue for room")
	w.wantRent("p/small p/small")
	if got := scheduler.PoolsForQueued(w.store.View(), "/job", w.now); len(got) != 1 || !strings.HasPrefix(got[0], "waiting for 2 machines from pool p") {
		t.Errorf("why says %q", got)
	}
	w.arrive()
	w.settleService()
	w.want("/job", "running")
	w.wantRent("")
}
