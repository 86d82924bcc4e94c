package names_test

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/traffic/names"
	"github.com/dcos-go/dcos/pkg/peer/dnsname"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// world is a real store with three nodes, 10.0.0.0 to 10.0.0.2.
type world struct {
	port  string // the name of the next apps' port, if it is not http
	t     *testing.T
	store *state.Store
	index dcos.Index
	seq   map[dcos.TaskID]uint64
}

func newWorld(t *testing.T) *world {
	w := &world{t: t, store: state.New(), seq: make(map[dcos.TaskID]uint64)}
	w.apply(state.InitCluster{Info: dcos.ClusterInfo{ID: "c", Name: "c", Level: state.Level}})
	for i := range 3 {
		w.apply(state.PutMaster{Master: dcos.Master{ID: dcos.MasterID(i + 1), Name: "m", Peer: fmt.Sprintf("10.0.1.%d:7444", i), API: "m:8443", Voter: true, Level: state.Level}})
		w.apply(state.PutNode{Node: dcos.Node{
			ID: dcos.NodeID(fmt.Sprintf("n%d", i)), Hostname: "h", Addr: "h:7445", IP: fmt.Sprintf("10.0.0.%d", i), Boot: "b", Isolation: dcos.IsolationContainer,
			Total: resource.Set{CPUs: resource.Whole(9), Mem: resource.Whole(999), Ports: resource.NewRanges(resource.Range{First: 31000, Last: 31999})},
		}})
	}
	return w
}

func (w *world) apply(cmds ...state.Command) state.Result {
	w.t.Helper()
	b, err := state.EncodeProposal(state.Proposal{Commands: cmds})
	if err != nil {
		w.t.Fatal(err)
	}
	w.index++
	_, results, err := w.store.Apply(w.index, state.EncodeEntry(1767225600000, b))
	if err != nil {
		w.t.Fatal(err)
	}
	if err := results[0].Err(); err != nil {
		w.t.Fatalf("%T: %v", cmds[0], err)
	}
	return results[0]
}

// run creates an app with one port and an instance on each of the nodes.
func (w *world) run(id string, member *dcos.Member, nodes ...int) {
	w.t.Helper()
	v := w.apply(state.PutApp{App: dcos.App{
		ID: dcos.AppID(id), Cmd: "true", Instances: uint32(len(nodes)), Need: resource.Set{CPUs: 1}, Member: member,
		Ports:   []dcos.PortDef{{Protocol: "tcp", Name: cmp.Or(w.port, "http"), Port: 10000 + uint16(w.index)}},
		Backoff: dcos.Backoff{InitialMillis: 1, FactorMilli: 1000, MaxMillis: 1}, Upgrade: dcos.Upgrade{MinHealth: 1, MaxOver: 1},
	}}).Items[0].Version
	if len(nodes) == 0 {
		return
	}
	w.apply(state.AddTasks{App: dcos.AppID(id), Version: v, Count: uint32(len(nodes))})
	var items []state.Placement
	for t := range w.store.View().TasksOf(dcos.AppID(id)) {
		n := nodes[len(items)]
		items = append(items, state.Placement{Task: t.ID, Node: dcos.NodeID(fmt.Sprintf("n%d", n)), Ports: []uint16{uint16(31000 + int(w.index))}})
	}
	w.apply(state.Place{Items: items})
}

// ready makes the first n instances of an app run.
func (w *world) ready(id string, n int) {
	w.t.Helper()
	for t := range w.store.View().TasksOf(dcos.AppID(id)) {
		if n--; n < 0 {
			return
		}
		w.seq[t.ID]++
		w.apply(state.TaskStatuses{Node: t.Node, Statuses: []dcos.Status{{Task: t.ID, Epoch: t.Epoch, Seq: w.seq[t.ID], State: dcos.TaskRunning}}})
	}
}

// want checks the hosts of a name: the last numbers of their addresses, or "none" if the
// name does not exist.
func (w *world) want(name, want string) {
	w.t.Helper()
	a := names.NewIndex(w.store.View()).Answer(w.store.View(), 2, name)
	got := "none"
	if a.Exists {
		var all []string
		for _, h := range a.Hosts {
			ip := h.Addr().As4()
			s := fmt.Sprint(ip[3])
			if ip[2] == 1 {
				s = "m" + s
			}
			if h.Port() != 0 {
				s += ":31"
			}
			all = append(all, s)
		}
		got = strings.Join(all, " ")
	}
	if got != want || a.Name != name {
		w.t.Errorf("%s: %s %q, want %q", name, a.Name, got, want)
	}
	if len(a.Hosts) > 0 && !slices.IsSortedFunc(a.Hosts, netip.AddrPort.Compare) {
		w.t.Errorf("%s: %v are not sorted", name, a.Hosts)
	}
}

func TestAppsHaveNamesInAllForms(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.run("/group/web", nil, 0, 2)
	w.run("/my.app/db-1", nil, 1)
	w.run("/idle", nil)
	for name, want := range map[string]string{
		"web.group.dcos":            "0 2",
		"group.web.dcos":            "none",
		"group.dcos":                "",
		"web.dcos":                  "none",
		"dcos":                      "",
		".dcos":                     "none",
		"idle.dcos":                 "",
		"db-1.my.app.dcos":          "1",
		"_http._tcp.web.group.dcos": "0:31 2:31",
		"_http._udp.web.group.dcos": "",
		"_ftp._tcp.web.group.dcos":  "",
		"_http.web.group.dcos":      "none",
		"_tcp.web.group.dcos":       "",
		"_tcp.group.dcos":           "none",
		"app.dcos":                  "",
		"web-group.dcos":            "none",

		"web-group.marathon.mesos":             "0 2",
		"web-group.marathon.slave.mesos":       "0 2",
		"web.group.marathon.mesos":             "0 2",
		"_web.group._tcp.marathon.mesos":       "0:31 2:31",
		"group.marathon.mesos":                 "",
		"_tcp.marathon.mesos":                  "",
		"_web-group._sctp.marathon.mesos":      "none",
		"_web-group._tcp.marathon.mesos":       "0:31 2:31",
		"_http._web-group._tcp.marathon.mesos": "0:31 2:31",
		"_ftp._web-group._tcp.marathon.mesos":  "",

		"web-group.marathon.autoip.dcos.thisdcos.directory":  "0 2",
		"web-group.marathon.agentip.dcos.thisdcos.directory": "0 2",
		"web-group.marathon.l4lb.thisdcos.directory":         "none",

		"leader.mesos":         "m1",
		"marathon.mesos":       "m1",
		"master.mesos":         "m0 m1 m2",
		"master2.mesos":        "m2",
		"master3.mesos":        "none",
		"slave.mesos":          "0 1 2",
		"mesos":                "",
		"marathon.slave.mesos": "",
		"marathon.autoip.dcos.thisdcos.directory": "",
		"dcos.thisdcos.directory":                 "",
	} {
		w.want(name, want)
	}
}

func TestOnlyReadyInstancesAreAnsweredOnceThereAreSome(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.run("/web", nil, 0, 1, 2)
	w.want("web.dcos", "0 1 2")
	w.ready("/web", 1)
	w.want("web.dcos", "0")
	w.ready("/web", 3)
	w.want("web.dcos", "0 1 2")
}

func TestServicesHaveNamesForTheirPodsAndInstances(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.apply(state.PutService{Service: dcos.Service{ID: "/db/cassandra", Target: 1}, Add: &dcos.ServiceConfig{Service: "/db/cassandra", Number: 1, Package: "cassandra"}})
	w.want("cassandra.db.dcos", "none") // it has no instance yet
	for i := range 2 {
		w.run(fmt.Sprintf("/db/cassandra/node-%d", i), &dcos.Member{Service: "/db/cassandra", Pod: "node", Index: uint32(i), Config: 1}, i)
	}
	w.run("/db/cassandra/tool-0", &dcos.Member{Service: "/db/cassandra", Pod: "tool", Config: 1}, 2)
	w.run("/db/cassandra/node-0-backup-7", &dcos.Member{Service: "/db/cassandra", Pod: "node", Config: 1, Run: 7}, 0)
	for name, want := range map[string]string{
		"cassandra.db.dcos":                                  "0 1 2",
		"node.cassandra.db.dcos":                             "0 1",
		"node-1.cassandra.db.dcos":                           "1",
		"node-2.cassandra.db.dcos":                           "none",
		"other.cassandra.db.dcos":                            "none",
		"node-0-backup-7.cassandra.db.dcos":                  "none",
		"node-1.cassandra.db.autoip.dcos.thisdcos.directory": "1",
		"node-1.cassandra.db.mesos":                          "1",
		"_http._tcp.node-1.cassandra.db.dcos":                "1:31",
		"_http._tcp.node.cassandra.db.dcos":                  "0:31 1:31",
	} {
		w.want(name, want)
	}
	w.ready("/db/cassandra/node-1", 1)
	w.want("cassandra.db.dcos", "1")
	w.want("node-0.cassandra.db.dcos", "0")
}

func TestTheStandbysTakeTheirNameFromNobody(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.port = "is-primary"
	w.run("/db/node-0", &dcos.Member{Service: "/db", Pod: "node", Config: 1}, 0)
	if a := names.NewIndex(w.store.View()).Answer(w.store.View(), 2, "standby.db.dcos"); len(a.Hosts) != 1 || a.Hosts[0].Port() == 0 {
		t.Errorf("got %+v, want one candidate", a)
	}
	w.run("/standby-db", nil, 2)
	w.want("standby-db.marathon.mesos", "2")
	w.run("/db/standby-0", &dcos.Member{Service: "/db", Pod: "standby", Config: 1}, 1)
	w.want("standby.db.dcos", "1")
}

func TestEveryIDHasItsMesosName(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("x", 62)
	for id, label := range map[string]string{
		"/my.app/db-1":              "db-1-my-app",
		"/www.example.com":          "www-example-com",
		"/a--b":                     "a--b",
		"/marathon":                 "marathon",
		"/slave/marathon":           "marathon-slave",
		"/" + long + "yz":           long + "y",
		"/shop/" + long:             long + "s",
		"/prod/shop/" + long[:60]:   long[:60] + "-sh",
		strings.Repeat("/a", 31):    strings.Repeat("a-", 30) + "a",
		strings.Repeat("/a.b", 100): strings.Repeat("a-b-", 15) + "a-b",
	} {
		w := newWorld(t)
		w.run(id, nil, 1)
		row, _ := w.store.View().App(dcos.AppID(id))
		for name, want := range map[string]string{
			label + ".marathon.mesos": "1", "_" + label + "._tcp.marathon.mesos": "1:31", label + ".marathon.agentip.dcos.thisdcos.directory": "1",
		} {
			if w.want(name, want); !slices.Contains(names.Keys(row), names.Key(name)) {
				t.Errorf("%s has key %q, its app has %q", name, names.Key(name), names.Keys(row))
			}
		}
	}
}

func TestIndexTellsWhichNamesComeAndGoWithAnApp(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	empty := w.store.View()
	x := names.NewIndex(empty)
	w.run("/a.b/web", nil, 0)
	for _, v := range []state.View{w.store.View(), empty} {
		_, exists := v.App("/a.b/web")
		keys := x.Update(v, "/a.b/web")
		for _, name := range []string{"web.a.b.dcos", "a.b.dcos", "b.dcos", "_tcp.web.a.b.dcos", "web-a-b.marathon.mesos"} {
			if a := x.Answer(v, 1, name); a.Exists != exists || !slices.Contains(keys, names.Key(name)) {
				t.Errorf("the app exists: %t; %+v; keys %q", exists, a, keys)
			}
		}
		if again := x.Update(v, "/a.b/web"); again != nil {
			t.Errorf("the same change again concerns %q", again)
		}
	}
}

// A change of an app is looked up by its keys, so these must find every name.
func TestKeysFindTheNamesThatAnAppContributesTo(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.run("/db/c.x/node-1", &dcos.Member{Service: "/db/c.x", Pod: "node", Config: 1}, 0)
	row, _ := w.store.View().App("/db/c.x/node-1")
	keys := names.Keys(row)
	for _, name := range []string{
		"node-1.c.x.db.dcos", "c.x.db.dcos", "node.c.x.db.dcos", "_http._tcp.node.c.x.db.dcos", "node-1.c.x.db.mesos",
		"_http._node-1-c-x-db._tcp.marathon.mesos", "node-1-c-x-db.marathon.autoip.dcos.thisdcos.directory",
	} {
		if key := names.Key(name); !slices.Contains(keys, key) {
			t.Errorf("%s has key %q, its app has %q", name, key, keys)
		}
	}
	if names.Key("leader.mesos") != names.MastersKey {
		t.Errorf("leader.mesos has key %q", names.Key("leader.mesos"))
	}
}

func FuzzAnswer(f *testing.F) {
	for _, name := range []string{"web.group.dcos", "_http._tcp.web.group.dcos", "_a._b._tcp.marathon.mesos", "a-b.marathon.autoip.dcos.thisdcos.directory", "..dcos", "-.mesos"} {
		f.Add(name)
	}
	v := state.New().View()
	f.Fuzz(func(t *testing.T, name string) {
		if a := names.NewIndex(v).Answer(v, 1, name); a.Name != name || len(a.Hosts) > 0 {
			t.Errorf("%q: %+v", name, a)
		}
		names.Key(name)
		dnsname.Ours(name)
	})
}
