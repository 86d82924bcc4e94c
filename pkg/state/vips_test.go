package state

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func vipCluster(t *testing.T, level uint64) *cluster {
	c := newCluster(t)
	c.must(InitCluster{Info: dcos.ClusterInfo{ID: "c", Level: level}})
	return c
}

// nameVIPs creates or changes an app whose port has these labels.
func (c *cluster) nameVIPs(id string, values ...string) {
	c.t.Helper()
	a := testApp(id, 0)
	a.Ports = []dcos.PortDef{{Protocol: "tcp", Labels: map[string]string{}}}
	for i, value := range values {
		a.Ports[0].Labels[fmt.Sprint("VIP_", i)] = value
	}
	c.must(PutApp{App: a, Force: true})
}

// vipAddr returns the address of a virtual IP, or "".
func (c *cluster) vipAddr(name string) string {
	if row, ok := c.s.View().VirtualIP(name); ok {
		return row.Addr
	}
	return ""
}

func TestVirtualIPKeepsItsAddressWhileAnyAppNamesIt(t *testing.T) {
	t.Parallel()
	c := vipCluster(t, Level)
	c.nameVIPs("/a", "/web:80")
	first := c.vipAddr("web.marathon")
	if !netip.MustParsePrefix(dcos.DefaultVIPRange).Contains(netip.MustParseAddr(first)) {
		t.Fatalf("address %s", first)
	}
	c.nameVIPs("/b", "/web:81", "/web.x:81")
	c.s = reread(t, c.s.View())
	if got := slices.Collect(c.s.View().VIPApps("web.marathon")); !slices.Equal(got, []dcos.AppID{"/a", "/b"}) {
		t.Errorf("named by %v", got)
	}
	c.nameVIPs("/a")
	c.must(DeleteApp{App: "/b", Force: true})
	if got := c.vipAddr("web.marathon"); got != first {
		t.Errorf("address %q, was %s", got, first)
	}
	c.must(RemoveApp{App: "/b"})
	if left := slices.Collect(c.s.View().VirtualIPs()); len(left) != 0 {
		t.Errorf("left in force: %v", left)
	}
	c.s = reread(t, c.s.View())
	for range 2 {
		c.now = c.now.Add(VIPRest)
		c.do()
	}
	x := &c.s.View().t.vips
	if n := virtualIPRows.in(c.s.View().t).Len() + x.users.Len() + x.taken.Len() + x.freed.Len(); n != 0 {
		t.Errorf("%d rows and entries of indexes are left", n)
	}
}

func TestFreedAddressesOfVirtualIPsAreReusedLast(t *testing.T) {
	t.Parallel()
	c := vipCluster(t, Level)
	c.must(SetVIPRange{Range: "198.18.0.0/28"})
	var addrs []string
	for i := range 14 {
		c.now++
		c.nameVIPs("/a", fmt.Sprintf("/n%d:80", i))
		addr := c.vipAddr(fmt.Sprintf("n%d.marathon", i))
		if slices.Contains(addrs, addr) || addr == "198.18.0.0" || addr == "198.18.0.15" {
			t.Fatalf("%s after %v", addr, addrs)
		}
		addrs = append(addrs, addr)
	}
	c.s = reread(t, c.s.View())
	c.nameVIPs("/b", "/n0:80", "/new:80")
	if old, next := c.vipAddr("n0.marathon"), c.vipAddr("new.marathon"); old != addrs[0] || next != addrs[1] {
		t.Errorf("the name that returns has %s and the new one %s, of %v", old, next, addrs)
	}
}

func TestNameWaitsForAnAddressWhileTheRangeIsFull(t *testing.T) {
	t.Parallel()
	c := vipCluster(t, Level)
	c.must(SetVIPRange{Range: "198.18.0.0/28"})
	for i := range 16 {
		c.nameVIPs(fmt.Sprint("/a", i), fmt.Sprintf("/n%d:80", i))
	}
	if got := c.s.View().VIPProblem("n14.marathon"); c.vipAddr("n14.marathon") != "" || !strings.Contains(got, "larger range") {
		t.Errorf("problem %q", got)
	}
	c.nameVIPs("/a0")
	kept := c.vipAddr("n14.marathon")
	if kept == "" || c.vipAddr("n15.marathon") != "" {
		t.Error("the freed address did not go to the first name that waits")
	}
	c.must(SetVIPRange{})
	if c.vipAddr("n15.marathon") == "" || c.vipAddr("n14.marathon") != kept {
		t.Error("a larger range must serve all names, and move none")
	}
	c.refuse(dcos.ErrConflict, SetVIPRange{Range: "198.18.0.0/28"})
}

func TestStoredAppsGetVirtualIPsWhenTheLevelRises(t *testing.T) {
	t.Parallel()
	c := vipCluster(t, 3)
	c.nameVIPs("/a", "/web:80", "1.2.3.4:80", "nonsense")
	if got := c.s.View().VIPProblem("web.marathon"); virtualIPRows.in(c.s.View().t).Len() != 0 || !strings.Contains(got, "dcos upgrade finish") {
		t.Errorf("at level 3 there are rows, or the problem is %q", got)
	}
	c.s = reread(t, c.s.View())
	c.must(RaiseLevel{Level: 4})
	if c.vipAddr("web.marathon") == "" || c.vipAddr("1.2.3.4") != "1.2.3.4" {
		t.Errorf("in force: %v", slices.Collect(c.s.View().VirtualIPs()))
	}
}

func TestLiteralVirtualIPTakesNoAddressOfTheCluster(t *testing.T) {
	t.Parallel()
	c := vipCluster(t, Level)
	node := testNode("n1")
	node.IP = "10.0.0.1"
	c.must(PutNode{Node: node})
	c.nameVIPs("/a", "10.0.0.1:7445", "10.0.0.2:7445", "10.0.0.3:7444", "10.192.0.2:80", "198.18.0.9:80", "10.0.0.4:80")
	node = testNode("n2")
	node.IP = "10.0.0.2"
	c.must(PutNode{Node: node})
	c.must(PutMaster{Master: dcos.Master{ID: 1, Name: "m", Peer: "10.0.0.3:7444", Level: Level}})
	for addr, want := range map[string]string{
		"10.0.0.1": "node n1", "10.0.0.2": "node n2", "10.0.0.3": "master m", "10.192.0.2": "the overlay", "198.18.0.9": "named virtual IPs",
	} {
		if got := c.s.View().VIPProblem(addr); c.vipAddr(addr) != "" || !strings.Contains(got, want) {
			t.Errorf("%s: problem %q, want %q", addr, got, want)
		}
	}
	if c.vipAddr("10.0.0.4") == "" {
		t.Error("a free address is not in force")
	}
}

func TestRangeOfVirtualIPsIsCheckedAndMovesThem(t *testing.T) {
	t.Parallel()
	c := vipCluster(t, Level)
	node := testNode("n1")
	node.IP = "10.0.0.1"
	c.must(PutNode{Node: node})
	c.nameVIPs("/a", "/web:80", "172.20.0.1:80")
	for _, bad := range []string{"x", "fd00::/16", "11.0.0.1/16", "8.0.0.0/7", "11.0.0.0/30", "127.0.0.0/16", "169.0.0.0/8"} {
		c.refuse(dcos.ErrInvalid, SetVIPRange{Range: bad})
	}
	for _, used := range []string{"10.0.0.0/16", "10.200.0.0/16", "172.20.0.0/16"} {
		c.refuse(dcos.ErrConflict, SetVIPRange{Range: used})
	}
	c.must(SetVIPRange{Range: "11.0.0.0/8"})
	if got := c.vipAddr("web.marathon"); !strings.HasPrefix(got, "11.") {
		t.Errorf("address %q", got)
	}
}
