//go:build root

package vip

import (
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/peer/table"
)

const web = webIP + ":80"

func TestMachineAndTasksReachBackendsEverywhere(t *testing.T) {
	m := newMachine(t)
	for name, s := range map[string]*space{"machine": here, "task": m.task, "far": m.far} {
		to := m.serve(t, s, name)
		m.follows(t, vipAt(webIP, to), vipAt(literalIP, to))
		for _, from := range []*space{here, m.task} { // the task reaches itself too
			for _, network := range []string{"tcp4", "udp4"} {
				from.reaches(t, network, web, name)
				from.reaches(t, network, literalIP+":80", name)
			}
		}
	}
	if c, err := m.far.dial("tcp4", web, 200*time.Millisecond); err == nil {
		c.Close()
		t.Error("the machine translates for its neighbour")
	}
}

func TestConnectionsSpreadAndNoneFailsWhileBackendsChange(t *testing.T) {
	m := newMachine(t)
	all := []table.Target{m.serve(t, here, "a"), m.serve(t, m.far, "b"), m.serve(t, m.task, "c")}
	m.follows(t, vipAt(webIP, all...))
	var wg sync.WaitGroup
	seen := map[string]int{}
	wg.Go(func() {
		for range 1000 {
			name, err := here.get("tcp4", web)
			if seen[name]++; err != nil {
				t.Error(err)
				return
			}
		}
	})
	for i := range 60 {
		m.follows(t, vipAt(webIP, all[(i+1)%3:]...))
	}
	if wg.Wait(); len(seen) != 3 || !m.intact() {
		t.Errorf("answers: %v; the table is intact: %t", seen, m.intact())
	}
}

func TestWhatLeadsNowhereIsRefusedAtOnce(t *testing.T) {
	m := newMachine(t)
	n := networkOf(vipAt(webIP), vipAt(literalIP))
	n.VIPs[netip.MustParseAddr("198.18.0.8")] = nil
	must(t, m.Follow(t.Context(), n))
	for _, from := range []*space{here, m.task} {
		for _, to := range []string{web, webIP + ":81", literalIP + ":80", literalIP + ":81", "198.18.0.8:80"} {
			if _, err := from.get("tcp4", to); !errors.Is(err, unix.ECONNREFUSED) {
				t.Errorf("TCP to %s: %v", to, err)
			}
		}
		if _, err := from.get("udp4", web); !errors.Is(err, unix.ECONNREFUSED) && !errors.Is(err, unix.EPERM) {
			t.Errorf("UDP: %v", err)
		}
	}
}

func TestUnknownAddressIsAskedForAndTheConnectionWaits(t *testing.T) {
	m := newMachine(t)
	to := m.serve(t, m.far, "far")
	m.follows(t)
	m.run(t)
	var wg sync.WaitGroup
	wg.Go(func() {
		if got, err := m.task.get("tcp4", web); got != "far" {
			t.Errorf("%q, %v", got, err)
		}
	})
	if got := receive(t, m.added); fmt.Sprint(got) != "["+webIP+"]" {
		t.Errorf("asked for %v", got)
	}
	m.follows(t, vipAt(webIP, to))
	wg.Wait()
}

func TestUnusedAddressesAreGivenUp(t *testing.T) {
	m := newMachine(t)
	to := m.serve(t, m.far, "far")
	onlyTCP := func(addr string) *table.VIP {
		v := vipAt(addr, to)
		v.Ports = v.Ports[:1]
		return v
	}
	n := networkOf(onlyTCP(webIP), onlyTCP("198.18.0.1"), vipAt("198.18.0.2", to), onlyTCP(literalIP))
	n.VIPs[netip.MustParseAddr("198.18.0.3")] = nil
	must(t, m.Follow(t.Context(), n))
	begin := time.Now()
	m.look(begin, true)
	here.reaches(t, "tcp4", web, "far")
	for after, want := range []string{"[198.18.0.3]", "[198.18.0.1 198.18.0.3]"} {
		m.look(begin.Add([]time.Duration{keepStray, keepUnused}[after]), true)
		if got := slices.SortedFunc(slices.Values(receive(t, m.dropped)), netip.Addr.Compare); fmt.Sprint(got) != want {
			t.Errorf("gave up %v, want %s", got, want)
		}
	}
}

func TestUDPFlowLeavesOnlyABackendThatIsGone(t *testing.T) {
	m := newMachine(t)
	a, b := m.serve(t, m.far, "a"), m.serve(t, m.far, "b")
	m.follows(t, vipAt(webIP, a))
	c, err := m.task.dial("udp4", web, patience)
	must(t, err)
	defer c.Close()
	answers := func(want string) {
		t.Helper()
		m.nextSweep = time.Time{}
		m.look(time.Now(), false)
		if got, err := ask(c); got != want {
			t.Fatalf("%q, %v; want %s", got, err, want)
		}
	}
	answers("a")
	for range 10 { // restarts of the agent
		m.agent = newAgent(t, "n1", filepath.Dir(m.c.Marker))
		m.follows(t, vipAt(webIP, b, a))
		answers("a")
	}
	m.follows(t, vipAt(webIP, b))
	answers("b")
	m.follows(t, vipAt(webIP))
	answers("")
	m.follows(t, vipAt(webIP, a))
	answers("a")
}

func TestWhatOthersRemoveComesBack(t *testing.T) {
	m := newMachine(t)
	vip := vipAt(webIP, m.serve(t, m.far, "far"))
	m.follows(t, vip)
	name := m.table.Name
	for harm, audit := range map[string]bool{
		"nft flush ruleset": false, "nft flush table " + name: false, "ip route del 198.18.0.0/16": false,
		"nft flush map " + name + " backend1": true, "nft flush chain " + name + " pick1": true, "nft add element " + name + " closed { 1.2.3.4 }": true,
	} {
		if m.look(time.Now(), true); len(m.recheck) > 0 {
			t.Fatal("repairs what is intact")
		}
		here.sh(t, harm)
		if m.look(time.Now(), audit); len(m.recheck) != 1 {
			t.Fatalf("%s goes unnoticed", harm)
		}
		<-m.recheck
		m.follows(t, vip)
		here.reaches(t, "tcp4", web, "far")
	}
}

// Operators save their firewall with nft, and a table that does not load would take all of it along.
func TestSavedRulesLoadAgain(t *testing.T) {
	m := newMachine(t)
	m.follows(t, vipAt(webIP, m.serve(t, m.far, "x"), m.serve(t, m.task, "x")))
	here.sh(t, "cd "+t.TempDir()+"; nft list ruleset >saved; nft flush ruleset; nft -f saved || { cat saved; exit 1; }")
	here.reaches(t, "tcp4", web, "x")
}

func TestAddressesThatTheMachineUsesAreRefused(t *testing.T) {
	m := newMachine(t)
	theirs, other := m.serve(t, m.far, "real"), m.serve(t, here, "other")
	thief := &table.VIP{Addr: theirs.Addr.Addr(), Ports: []table.VIPPort{{Port: theirs.Addr.Port(), Targets: []table.Target{other}}}}
	refuses := func(want string) {
		t.Helper()
		if err := m.Follow(t.Context(), networkOf(thief, vipAt(webIP, other), vipAt(literalIP, other))); err == nil || !strings.Contains(err.Error(), want) {
			t.Fatalf("error %v, want %q", err, want)
		}
		here.reaches(t, "tcp4", theirs.Addr.String(), "real")
		here.reaches(t, "tcp4", literalIP+":80", "other")
	}
	refuses("192.0.2.2 has no effect on this machine, because it belongs to its route to 192.0.2.0/24")
	here.reaches(t, "tcp4", web, "other")

	m.far.sh(t, "ip addr add "+webIP+" dev lo")
	here.sh(t, "ip route add 198.18.0.0/15 via "+farIP)
	m.look(time.Now(), true)
	refuses("198.18.0.0/16 overlaps its route to 198.18.0.0/15: choose another with `dcos network set --vip-range`")
	if _, err := here.get("tcp4", web); !errors.Is(err, unix.ECONNREFUSED) {
		t.Errorf("the neighbour has not answered for its own address: %v", err)
	}
	here.sh(t, "ip route del 198.18.0.0/15")
	m.look(time.Now(), true)
	m.follows(t, vipAt(webIP, other))
	here.reaches(t, "tcp4", web, "other")
}

func TestLiteralAddressLeavesOtherPortsToTheirServer(t *testing.T) {
	m := newMachine(t)
	theirs := m.serve(t, m.far, "real")
	m.far.sh(t, fmt.Sprintf("ip addr add %s dev lo; nft 'table t { chain c { type nat hook prerouting priority 0; tcp dport 81 dnat to %s; }; }'", literalIP, theirs.Addr))
	here.sh(t, "ip route add default via "+farIP)
	m.follows(t, vipAt(literalIP, m.serve(t, here, "app")))
	here.reaches(t, "tcp4", literalIP+":80", "app")
	here.reaches(t, "tcp4", literalIP+":81", "real")
}

func TestBackendAnswersAMachineWhoseDefaultRouteLeadsElsewhere(t *testing.T) {
	m := newMachine(t)
	here.sh(t, "ip route add default via "+taskIP)
	m.far.sh(t, "ip route del default")
	m.follows(t, vipAt(literalIP, m.serve(t, m.far, "far")))
	here.reaches(t, "tcp4", literalIP+":80", "far")
}

func TestAgentsShareAMachineAndLeaveNothing(t *testing.T) {
	m := newMachine(t)
	const show = "nft list ruleset; ip -4 route show table all"
	before := here.sh(t, show)
	second := newAgent(t, "n3", t.TempDir())
	m.follows(t, vipAt(webIP, m.serve(t, m.far, "a")), vipAt(literalIP))
	second.follows(t, vipAt("198.18.0.8", m.serve(t, m.task, "b")))
	here.reaches(t, "tcp4", web, "a")
	here.reaches(t, "tcp4", "198.18.0.8:80", "b")
	m.hangUp()
	must(t, newAgent(t, "n1", filepath.Dir(m.c.Marker)).Remove()) // as another process does
	here.reaches(t, "tcp4", "198.18.0.8:80", "b")
	must(t, second.Follow(t.Context(), table.Network{}))
	if _, err := os.Stat(second.c.Marker); here.sh(t, show) != before || !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("left: %s%v", here.sh(t, show), err)
	}
}

func TestThousandsOfVirtualIPsLoadInOneTransaction(t *testing.T) {
	m := newMachine(t)
	to := []table.Target{m.serve(t, m.far, "x"), m.serve(t, here, "x")}
	var all []*table.VIP
	for i := range 5000 {
		all = append(all, vipAt(fmt.Sprintf("198.18.%d.%d", 1+i/250, i%250), to...))
	}
	m.follows(t, all...)
	here.reaches(t, "tcp4", "198.18.20.249:80", "x")
	held := m.held
	if m.follows(t, all[1:]...); m.held != held || !m.intact() {
		t.Error("the table was written again, or is wrong")
	}
}

func TestEachOfManyBackendsGetsConnections(t *testing.T) {
	m := newMachine(t)
	var all []table.Target
	for i := range maxBackends + 6 {
		all = append(all, m.serve(t, m.far, fmt.Sprint(i)))
	}
	m.follows(t, vipAt(webIP, all...))
	seen := map[string]int{}
	for range 2000 { // the chance to miss one is below 1 in 10^11
		name, err := here.get("tcp4", web)
		must(t, err)
		seen[name]++
	}
	if len(seen) != maxBackends || !m.intact() {
		t.Errorf("answers: %v; the table is intact: %t", seen, m.intact())
	}
}

func TestWithoutPermissionTheErrorSaysWhatToDo(t *testing.T) {
	m := newMachine(t)
	done := make(chan [2]error)
	go func() {
		runtime.LockOSThread() // the thread ends with the goroutine
		if err := unix.Capset(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &new([2]unix.CapUserData)[0]); err != nil {
			t.Error(err)
		}
		done <- [2]error{m.Follow(t.Context(), networkOf(vipAt(webIP))), m.Follow(t.Context(), table.Network{})}
	}()
	if errs := <-done; errs[0] == nil || !strings.Contains(errs[0].Error(), "run it as root") || errs[1] != nil {
		t.Errorf("with a virtual IP: %v; without: %v", errs[0], errs[1])
	}
}
