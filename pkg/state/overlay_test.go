package state

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func overlayCluster(t *testing.T, level uint64, nodes ...string) *cluster {
	t.Helper()
	c := newCluster(t)
	c.must(InitCluster{Info: dcos.ClusterInfo{ID: "5ee70a5c-0000-4000-8000-000000000001", Name: "test", Level: level}})
	for i, id := range nodes {
		n := testNode(id)
		n.IP = fmt.Sprintf("192.168.7.%d", i+1)
		c.must(PutNode{Node: n})
	}
	return c
}

func overlayApp(id string, instances uint32, networks ...string) dcos.App {
	a := testApp(id, instances)
	a.Need.CPUs, a.Need.Mem = 1, 1
	a.Network, a.Overlay = dcos.NetworkOverlay, dcos.NetworksOf(networks...)
	return a
}

func blocksIn(v View) (all []string) {
	for b := range v.Blocks() {
		all = append(all, strings.TrimSpace(fmt.Sprint(b.Subnet, " ", b.Node, " ", b.Network)))
	}
	return all
}

func TestPlacementGivesAnAddressFromABlockOfTheNodeAndTheNetworks(t *testing.T) {
	t.Parallel()
	c := overlayCluster(t, Level, "n1", "n2")
	web := overlayApp("/web", 3, "shop", "dcos")
	web.Ports = []dcos.PortDef{{Protocol: "tcp", ContainerPort: 80, Private: true}, {Protocol: "tcp", ContainerPort: 81, HostPort: 31050}}
	tasks, db := c.start(web), c.start(overlayApp("/db", 1, "shop"))
	c.refuse(dcos.ErrInvalid, Place{Items: []Placement{{Task: tasks[0].ID, Node: "n1", Ports: []uint16{31000, 31050}}}})
	first := c.place(tasks[0].ID, "n1", 31050)
	if first.OverlayIP() != "10.196.0.1" || !slices.Equal(first.Ports, []uint16{0, 31050}) || first.Need.Ports.Size() != 1 {
		t.Errorf("the task has %+v and the ports %v", first.Hold, first.Ports)
	}
	c.place(tasks[1].ID, "n2", 31050)
	c.place(db[0].ID, "n1")
	want := []string{"10.192.0.1/32 n1", "10.192.0.2/32 n2", "10.196.0.0/27 n1 dcos,shop", "10.196.0.32/27 n2 dcos,shop", "10.196.0.64/27 n1 shop"}
	restored := reread(t, c.s.View()).View()
	for _, v := range []View{c.s.View(), restored} {
		if diff := cmp.Diff(want, blocksIn(v)); diff != "" {
			t.Errorf("blocks (-want +got):\n%s", diff)
		}
		if used, all := v.BlockUse(); used != 3 || all != 57344 || v.t.overlay.apps != 2 {
			t.Errorf("%d of %d blocks are in use, by %d apps", used, all, v.t.overlay.apps)
		}
	}
	c.must(TaskStatuses{Node: "n1", Statuses: []dcos.Status{{Task: first.ID, Epoch: first.Epoch, Seq: 1, State: dcos.TaskRunning, IP: "10.196.0.65"}}})
	if k, _ := c.s.View().Task(first.ID); k.OverlayIP() != first.OverlayIP() {
		t.Errorf("the node has changed its task's address to %s", k.OverlayIP())
	}
}

func TestAddressesAndBlocksAreReusedLast(t *testing.T) {
	t.Parallel()
	c := overlayCluster(t, Level, "n1", "n2")
	c.must(SetOverlayRange{Range: "10.9.0.0/24"})
	seen := map[string]bool{}
	for _, k := range c.start(overlayApp("/a", dcos.BlockSize, "a")) {
		ip := c.place(k.ID, "n1").OverlayIP()
		if seen[ip] || !netip.MustParsePrefix("10.9.0.32/27").Contains(netip.MustParseAddr(ip)) {
			t.Fatalf("after %d tasks, one gets %s", len(seen), ip)
		}
		seen[ip] = true
		c.must(StopTasks{Tasks: []dcos.TaskID{k.ID}, Final: true})
		c.report(k.ID, dcos.TaskKilled)
	}
	if got := blocksIn(c.s.View()); len(got) != 2 {
		t.Errorf("without tasks there are the blocks %v, want those of the machines", got)
	}
	var last *dcos.Task
	for i := range 7 {
		k := c.start(overlayApp(fmt.Sprint("/b", i), 1, fmt.Sprint("b", i)))[0]
		if last = c.place(k.ID, "n2"); seen[last.OverlayIP()] != (i == 6) {
			t.Errorf("network %d gets %s", i, last.OverlayIP())
		}
	}
	k := c.start(overlayApp("/c", 1, "c"))[0]
	c.refuse(dcos.ErrExhausted, Place{Items: []Placement{{Task: k.ID, Node: "n1"}}})
	if v := c.s.View(); v.HasAddress("n1", "c") || !v.HasAddress("n2", "b0") {
		t.Error("the view does not know where addresses are left")
	}
	c.report(last.ID, dcos.TaskFailed)
	c.place(k.ID, "n1")
}

func TestANodeGetsAnotherBlockBeforeItsFirstIsFull(t *testing.T) {
	t.Parallel()
	c := overlayCluster(t, Level, "n1")
	for i, k := range c.start(overlayApp("/a", dcos.BlockSize-resting+1, "a")) {
		c.place(k.ID, "n1")
		if used, _ := c.s.View().BlockUse(); used != 1+i/(dcos.BlockSize-resting) {
			t.Fatalf("%d tasks have %d blocks", i+1, used)
		}
	}
}

func TestMachinesHaveAddressesWhileTheOverlayIsInUse(t *testing.T) {
	t.Parallel()
	c := overlayCluster(t, Level, "n1")
	expect := func(when string, want ...string) {
		t.Helper()
		if diff := cmp.Diff(want, blocksIn(c.s.View())); diff != "" {
			t.Errorf("%s (-want +got):\n%s", when, diff)
		}
	}
	expect("without an app")
	k := c.start(overlayApp("/a", 1, "a"))[0]
	old := testNode("old")
	old.SetFeatures(2)
	c.do(PutNode{Node: old}, PutNode{Node: testNode("n2")})
	expect("with an app", "10.192.0.1/32 n1", "10.192.0.2/32 n2")
	c.must(SetNodeState{Node: "n2", Boot: "boot-1", State: dcos.NodeLost})
	c.do(RetireNode{Node: "n2"}, PutNode{Node: testNode("old")})
	expect("after a removal and an upgrade", "10.192.0.1/32 n1", "10.192.0.2/32 old")
	c.place(k.ID, "n1")
	c.must(PutApp{App: testApp("/a", 1), Force: true})
	expect("with a task of an earlier version", "10.192.0.1/32 n1", "10.192.0.2/32 old", "10.196.0.0/27 n1 a")
	c.must(StopTasks{Tasks: []dcos.TaskID{k.ID}, Final: true})
	c.report(k.ID, dcos.TaskKilled)
	expect("after its end")
}

func TestTheOverlaysRangeChangesOnlyToAFreeOneAndWithoutTasks(t *testing.T) {
	t.Parallel()
	c := overlayCluster(t, Level, "n1")
	for text, want := range map[string]string{
		"ten": "expected an IPv4 network", "fd00::/16": "expected an IPv4 network", "10.0.0.0/25": "from /8 to /24", "10.1.2.3/16": "did you mean 10.1.0.0/16",
		"127.0.0.0/8": "reserved for loopback", "198.18.0.0/15": "virtual IPs", "192.168.0.0/16": "192.168.7.1, the address of node n1.example",
	} {
		if err := c.refusal(dcos.ErrInvalid, SetOverlayRange{Range: text}); !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
	tasks := c.start(overlayApp("/a", 2, "a"))
	c.place(tasks[0].ID, "n1")
	c.must(SetOverlayRange{}) // the same
	c.refuse(dcos.ErrConflict, SetOverlayRange{Range: "172.20.0.0/16"})
	c.must(StopTasks{Tasks: []dcos.TaskID{tasks[0].ID}, Final: true})
	c.report(tasks[0].ID, dcos.TaskKilled)
	c.must(SetOverlayRange{Range: "172.20.0.0/16"})
	c.place(tasks[1].ID, "n1")
	if diff := cmp.Diff([]string{"172.20.0.1/32 n1", "172.20.32.0/27 n1 a"}, blocksIn(c.s.View())); diff != "" {
		t.Errorf("blocks (-want +got):\n%s", diff)
	}
}

func TestTheOverlayWaitsForTheEndOfAnUpgrade(t *testing.T) {
	t.Parallel()
	c := overlayCluster(t, 3, "n1")
	c.refuse(dcos.ErrConflict, PutApp{App: overlayApp("/a", 1, "a")})
	c.refuse(dcos.ErrConflict, SetOverlayRange{Range: "172.20.0.0/16"})
	c.must(RaiseLevel{Level: 4})
	if k := c.place(c.start(overlayApp("/a", 1, "a"))[0].ID, "n1"); k.OverlayIP() == "" {
		t.Error("the task has no address")
	}
	for _, bad := range []dcos.Networks{"", "b,a", "A", "a,,b"} {
		a := overlayApp("/b", 1)
		a.Overlay = bad
		c.refuse(dcos.ErrInvalid, PutApp{App: a})
	}
}
