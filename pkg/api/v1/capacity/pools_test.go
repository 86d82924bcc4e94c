package capacity

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/api/v1/present"
	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/manifest/poolfile"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// rent gives the pool burst a running machine, whose instance and node have one name.
func rent(w *v1test.World, name string) string {
	w.Do(state.AskRentals{Pool: "burst", Have: 99, Machines: []state.Ask{{Type: "small", Why: "/web waited"}}})
	all := slices.Collect(w.View().RentalsOf("burst"))
	id := all[len(all)-1].ID
	w.Do(state.SeeRental{ID: id, Seen: state.Sighting{Instance: name}}, state.JoinRental{ID: id, Node: dcos.NodeID(name)}, state.PutNode{Node: apitest.Node(name)})
	return id
}

func burst(t *testing.T, w *v1test.World) client.Pool {
	t.Helper()
	p, err := w.Admin.Pool(t.Context(), "burst")
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestFileOfPoolsIsStoredWholeOrNotAtAll(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	before := w.View().Index()
	const file = "limit: {month: 500}\npools:\n- {name: a, max: 1, types: [small], command: {program: p}}\n- {name: b, max: 1, %s}\n"
	for second, want := range map[string]string{
		"types: [small], command: {program: p}, secret: /wrong":                              "f.yaml:4: pool b: the keys are refused: store valid ones",
		"types: [small], command: {program: p}, secret: /panics":                             "f.yaml:4: pool b: its provider's answer could not be read",
		"types: [huge], command: {program: p}":                                               "f.yaml:4: pool b: types[0]: neither",
		"region: r, aws: {group: g}}\n- {name: c, max: 1, region: r, aws: {group: g}":        "belongs to pool b already",
		"types: [small], command: {program: p}}\n- {name: own, max: 1, azure: {scaleSet: s}": "f.yaml:5: ",
	} {
		w.AddPools(t, fmt.Sprintf(file, second), "error", want)
	}
	good := client.PoolText{Text: fmt.Sprintf(file, "region: r, aws: {group: g}")}
	dry, err := w.Admin.Try(func(c *client.Client) error { _, err := c.AddPools(t.Context(), good); return err })
	v1test.Tells(t, v1test.Told(client.PoolChange{Changes: dry.Would}, err), "change the limit for all pools from no limit to at most 500 USD a month", "add pool a: 0 to 1 machine from program p")
	if w.View().Index() != before {
		t.Fatal("refused files and a dry run have changed the state")
	}
	w.AddPools(t, good.Text, "added pool a", "added pool b", "dcos pool user-data b")
	if data, err := w.Admin.PoolUserData(t.Context(), "b"); err != nil || data.Text != "data for b" {
		t.Errorf("the user data of a group: %v, %v", data, err)
	}
	if _, err := w.Admin.PoolUserData(t.Context(), "a"); !errors.Is(err, dcos.ErrConflict) {
		t.Errorf("the user data of a pool that is no group: %v", err)
	}
	shown, err := w.Admin.PoolFile(t.Context(), "b")
	if err != nil {
		t.Fatal(err)
	}
	w.AddPools(t, shown.Text, "pool b is unchanged")
	if s, err := w.Admin.Spending(t.Context()); err != nil || s.Limit.Month != 500 {
		t.Errorf("after a file without a limit for all, that is %v, %v", s.Limit, err)
	}
}

func TestProvidersThatHangAreAskedTogetherAndGivenUp(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const hangs = "- {name: %s, max: 1, types: [small], command: {program: p}, secret: /hangs}\n"
		file, err := poolfile.Read("f", fmt.Appendf(nil, hangs+hangs, "a", "b"))
		if err != nil {
			t.Fatal(err)
		}
		s, began := server{Server: endpoint.NewServer(endpoint.Config{Providers: &v1test.Accounts{}})}, time.Now()
		_, _, err = s.checkPools(t.Context(), apitest.New().View(), file.Pools, false)
		if v1test.Tells(t, v1test.Told(client.PoolChange{}, err), "error", "f:1: pool a: its provider did not answer", "f:2: pool b"); time.Since(began) != checkTimeout {
			t.Errorf("it took %s", time.Since(began))
		}
	})
}

func TestMachinesThatExistBecomeAPoolsOnlyWhenTheyAreGiven(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	w.Clouds = v1test.Accounts{"": {"i-1", "i-2"}}
	const group = "{name: g, max: 3, region: r, aws: {group: databases}}"
	w.AddPools(t, group, "error", "has 2 machines already", "--adopt")
	v1test.Tells(t, v1test.Told(w.Admin.AddPools(t.Context(), client.PoolText{Text: group, Adopt: true})), "it is given 2 machines")
	w.AddPools(t, group, "unchanged")
	w.AddPools(t, strings.Replace(group, "databases", "others", 1), "error", "--adopt")
}

func TestNoChangeOfAPoolLosesSightOfItsMachines(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	w.AddPools(t, v1test.Burst)
	rent(w, "r1")
	w.Clouds = v1test.Accounts{"": {"r1"}, "/renewed": {"r1"}}
	w.AddPools(t, strings.Replace(v1test.Burst, "lab", "other", 1), "error", "could not return them")
	w.AddPools(t, v1test.Burst+"secret: /elsewhere", "error", "f.yaml:5: pool burst: secret: with this change the provider does not list r1")
	w.AddPools(t, v1test.Burst+"secret: /renewed", `secret from nothing to "/renewed"`)
	w.Do(state.SetNodeState{Node: "r1", Boot: "b1", State: dcos.NodeLost})
	w.AddPools(t, v1test.Burst+"secret: /elsewhere", "look for machines in the old one")
}

func TestChangesOfAPoolSayWhatIsReturned(t *testing.T) {
	t.Parallel()
	w, ctx := v1test.NewWorld(t), t.Context()
	w.AddPools(t, v1test.Burst+"limit: {hour: 0.5}", "its limit of 0.5 USD an hour leaves no money for another machine")
	w.AddPools(t, v1test.Burst+"min: 1\nlimit: {month: 300}", "its minimum of 1 machine costs 1 USD an hour, which the limits do not allow all month")
	w.AddPools(t, v1test.Burst, "min from 1 to 0")
	first, second := rent(w, "r1"), rent(w, "r2")
	w.AddPools(t, strings.Replace(v1test.Burst, "3", "1", 1), "max from 3 to 1", "so 1 machine is drained and returned")
	v1test.Tells(t, v1test.Told(w.Admin.SetSpendLimit(ctx, "burst", client.SpendLimit{Hour: 1.5})), "cost 0.5 USD an hour more than the limit")
	v1test.Tells(t, v1test.Told(w.Admin.SetSpendLimit(ctx, "", client.SpendLimit{Month: 0.1})), "the monthly budget for all pools is used up: 2 machines are")
	v1test.Tells(t, v1test.Told(w.Admin.SetSpendLimit(ctx, "", client.SpendLimit{Month: -1})), "error", "a limit of -1")
	v1test.Tells(t, v1test.Told(w.Admin.SetSpendLimit(ctx, "none", client.SpendLimit{})), "error", "dcos pool list")

	w.Do(state.Reserve{Reservation: dcos.Reservation{ID: "/db#1", Node: "r2", Role: dcos.DefaultRole, App: "/db", Resources: resource.Set{Disk: 2000}}},
		state.CreateVolume{Volume: dcos.Volume{ID: "data", Reservation: "/db#1", Size: 1000, Path: "data"}})
	v1test.Tells(t, v1test.Told(w.Admin.SetSpendLimit(ctx, "", client.SpendLimit{})), "to no limit")
	v1test.Tells(t, v1test.Find(t, w.Problems(t), "Pool burst is over the hourly limit").Act, "r2.example")
	v1test.Tells(t, v1test.Told(w.Admin.SetSpendLimit(ctx, "", client.SpendLimit{Month: 0.2})), "never returned, and keep costing money: r2.example")
	v1test.Tells(t, v1test.Told(w.Admin.ReturnMachine(ctx, "burst", second)), "error", "holds data")
	v1test.Tells(t, v1test.Told(w.Admin.RemovePool(ctx, "burst")), "error", "holds data")
	v1test.Tells(t, v1test.Told(w.Admin.ReturnMachine(ctx, "burst", first)), "1 machine (r1) with 0 tasks", "can start no other machine")
	if p := burst(t, w); p.State != client.PoolShrinking || p.Machines[0].State != "leaving" || !strings.Contains(p.Machines[0].Why, "returned by admin") {
		t.Errorf("the pool is %+v", p)
	}
	v1test.Tells(t, v1test.Told(w.Admin.ForgetPool(ctx, "burst")), "2 machines (r1, r2)", "keep costing money")
	if n, err := w.Admin.Node(ctx, "r2"); err != nil || n.Pool != "" || w.View().HasPools() {
		t.Errorf("after forgetting its pool, the node is %+v, %v", n, err)
	}
}

func TestAddingAPoolAgainCallsItsRemovalOff(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	w.AddPools(t, v1test.Burst)
	rent(w, "r1")
	v1test.Tells(t, v1test.Told(w.Admin.RemovePool(t.Context(), "burst")), "1 machine (r1) with 0 tasks is drained and returned")
	v1test.Tells(t, v1test.Told(w.Admin.SetSpendLimit(t.Context(), "burst", client.SpendLimit{Hour: 9})), "error", "is being removed")
	if p := burst(t, w); p.State != client.PoolRemoving {
		t.Errorf("the pool is %s", p.State)
	}
	w.AddPools(t, v1test.Burst, "called off the removal")
	if p := burst(t, w); p.State != client.PoolSteady || p.Machines[0].Started != "/web waited" || p.Machines[0].Why == "" || p.Spending.Hourly != 1 {
		t.Errorf("the pool is %+v", p)
	}
}

func TestStatusTellsTheTroublesOfPoolsButNotMachinesThatAreOff(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	w.AddPools(t, strings.Replace(v1test.Burst, "lab", "lab, installed: true", 1))
	id := rent(w, "r1")
	w.Do(state.ReturnRental{ID: id, Why: "not needed"}, state.SetNodeState{Node: "r1", Boot: "b1", State: dcos.NodeLost}, state.EndRental{ID: id})
	s, err := w.Admin.Cluster(t.Context())
	if err != nil || slices.ContainsFunc(s.Attention, func(a client.Attention) bool { return a.Of == "node" }) || s.NodeStatus[present.StateOff] != 1 || s.Rented.Pools != 1 {
		t.Errorf("with a machine that is off: %+v, %v", s, err)
	}
	if n, err := w.Admin.Node(t.Context(), "r1"); err != nil || n.Status != present.StateOff || n.Pool != "burst" {
		t.Errorf("its node is %+v, %v", n, err)
	}
	if p := burst(t, w); p.State != client.PoolIdle || len(p.Returned) != 1 || p.Returned[0].Why != "not needed" {
		t.Errorf("its pool is %+v", p)
	}
	for _, zone := range []string{"a", "b"} {
		w.Do(state.PutTrouble{Pool: "burst", Trouble: dcos.Trouble{Type: "small", Zone: zone, Kind: "capacity", Words: "none is left", RetryAt: w.View().Time().Add(time.Hour)}})
	}
	w.Do(state.SetSpendLimit{Limit: dcos.SpendLimit{Month: 1}})
	rows := w.Problems(t)
	if a := v1test.Find(t, rows, "Pool burst has trouble with small a, small b"); a.Cause != "None is left." || !strings.Contains(a.Act, "tried again at") {
		t.Errorf("got %+v", a)
	}
	if a := v1test.Find(t, rows, "Pool burst has reached its monthly limit"); a.Command != "dcos pool limit" {
		t.Errorf("got %+v", a)
	}
}

func TestPoolsAreChangedOnlyWithEveryGrantAndNameAppsOnlyToThoseWhoSeeThem(t *testing.T) {
	t.Parallel()
	w, ctx := v1test.NewWorld(t), t.Context()
	w.AddPools(t, v1test.Burst)
	rent(w, "r1")
	user := func(name string, grants ...dcos.Grant) *client.Client {
		u := apitest.User(name, v1test.Password, grants)
		w.Do(state.PutUser{User: u})
		return w.As(t, name)
	}
	writer := user("writer", dcos.Grant{Path: "/", Actions: []string{"read", "write"}})
	v1test.Tells(t, v1test.Told(writer.AddPools(ctx, client.PoolText{Text: v1test.Burst})), "error", "/=full")
	p, err := user("watcher", dcos.Grant{Path: "/nodes", Actions: []string{"read"}}).Pool(ctx, "burst")
	if err != nil || strings.Contains(fmt.Sprint(p), "/web") {
		t.Errorf("without a grant on apps: %+v, %v", p, err)
	}
	if s, err := user("guest", dcos.Grant{Path: "/cluster", Actions: []string{"read"}}).Cluster(ctx); err != nil || s.Rented != nil {
		t.Errorf("without a grant on nodes: %+v, %v", s.Rented, err)
	}
}
