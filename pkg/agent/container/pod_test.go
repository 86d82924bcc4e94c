//go:build root

package container

import (
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/agent/sandbox"
	"github.com/dcos-go/dcos/pkg/dcos"
)

const podID = dcos.TaskID("pod.instance-1._app.1")

// pod starts a pod without containers.
func (b *bench) pod(bridge *dcos.Bridge) {
	b.t.Helper()
	s := b.spec(dcos.KindPod, podID, "")
	s.Argv, s.Bridge, s.Limits = nil, bridge, dcos.Limits{CPUs: 1000, MemBytes: 256 << 20, LogBytes: 1 << 20}
	b.start(s)
}

const namespacesScript = `for n in net ipc pid; do readlink /proc/self/ns/$n; done; cat /etc/hostname; echo end; exec sleep 1000`

func TestContainersOfAPodShareNetworkAndIPC(t *testing.T) {
	needRoot(t)
	if !inOwnNetwork(t) {
		return
	}
	if _, err := readOnlySelf.open(); err != nil { // stays open, so that the final check does not count it
		t.Fatal(err)
	}
	b := newBench(t)
	b.conf.Subnet = netip.MustParsePrefix("172.31.253.0/24")
	b.restart()
	before := namespaces(t)
	b.pod(&dcos.Bridge{Ports: []dcos.PortMap{{Host: 31001, Task: 80, TCP: true}}})
	web, db := dcos.ContainerTaskID(podID, "web"), dcos.ContainerTaskID(podID, "db")
	dir, err := b.boxes.Share(web, "data")
	if err != nil {
		t.Fatal(err)
	}
	one := b.spec(dcos.KindCommand, web, "echo from web > shared/x; "+namespacesScript)
	one.Binds = []dcos.Bind{{Target: "shared", Dir: dir}}
	one.Limits.MemBytes, one.User = 64<<20, "nobody"
	if one.Sandbox, err = b.boxes.Create(web, "nobody"); err != nil {
		t.Fatal(err)
	}
	b.start(one)
	first := strings.Fields(b.until(web, "end"))
	two := b.spec(dcos.KindImage, db, "cat /in/x; "+strings.ReplaceAll(namespacesScript, "readlink", "ls -l"))
	two.Lower, two.Binds, two.Limits.MemBytes = b.layers(), []dcos.Bind{{Target: "/in", Dir: dir, ReadOnly: true}}, 64<<20
	b.start(two)
	second := b.until(db, "end")
	own, err := os.Readlink("/proc/self/ns/ipc")
	if err != nil {
		t.Fatal(err)
	}
	if len(first) != 5 || first[1] == own || !strings.Contains(second, first[0]) || !strings.Contains(second, first[1]) || strings.Contains(second, first[2]) || !strings.Contains(second, "from web") {
		t.Errorf("the first is in %v, the second in %s; this process has %s", first, second, own)
	}
	if b.r.Address(web) == "" || b.r.Address(web) != b.r.Address(podID) || b.r.Address(db) != b.r.Address(podID) {
		t.Errorf("addresses %q and %q, the pod has %q", b.r.Address(web), b.r.Address(db), b.r.Address(podID))
	}
	if after := namespaces(t); len(after) != len(before) {
		t.Errorf("threads of this process are in namespaces %v, were in %v", after, before)
	}
	groups, err := filepath.Glob("/sys/fs/cgroup/memory/dcos/" + b.conf.AgentID + "/" + string(podID) + "/@*/memory.limit_in_bytes")
	if unified, _ := filepath.Glob("/sys/fs/cgroup/dcos/" + b.conf.AgentID + "/" + string(podID) + "/@*/memory.max"); err != nil || len(groups)+len(unified) != 2 {
		t.Errorf("control groups below the pod's: %v %v %v", groups, unified, err)
	}
	if _, _, err := b.r.Run(t.Context(), podID, []string{"/bin/true"}, 100); !errors.Is(err, dcos.ErrInvalid) {
		t.Errorf("a program in the pod itself: %v, want a refusal", err)
	}
	if code, out, err := b.r.Run(t.Context(), db, []string{"/bin/cat", "/in/x"}, 100); err != nil || code != 0 || string(out) != "from web\n" {
		t.Errorf("a program in a container: %d %q %v", code, out, err)
	}
	b.restart() // like after kill -9
	for _, id := range []dcos.TaskID{podID, web, db} {
		if st, err := b.r.Adopt(t.Context(), id); err != nil || st.State != Alive {
			t.Errorf("the next agent finds %s %s, %v", id, st.State, err)
		}
	}
	if ids, err := b.r.List(); err != nil || len(ids) != 1 || ids[0] != podID {
		t.Errorf("tasks %v, %v", ids, err)
	}
	if err := b.r.Signal(web, 15); err != nil {
		t.Fatal(err)
	}
	if exit := b.wait(web); exit.Signal != 15 {
		t.Errorf("exit %+v", exit)
	}
	b.remove(podID) // including the running container
	if _, err := os.Stat(filepath.Join(b.conf.Dir, sandbox.DirName(podID))); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the run directory: %v", err)
	}
}

// The shared namespaces vanish with the pod's shim; no container can start after
// that.
func TestNoContainerStartsWithoutItsPod(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	b.pod(nil)
	if err := b.r.Kill(podID); err != nil {
		t.Fatal(err)
	}
	b.wait(podID)
	if _, err := b.r.Start(t.Context(), b.spec(dcos.KindCommand, dcos.ContainerTaskID(podID, "web"), "true")); !errors.Is(err, dcos.ErrUnavailable) {
		t.Errorf("start: %v", err)
	}
}

func TestAPodsUsageIsThatOfItsContainers(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	b.pod(nil)
	web := dcos.ContainerTaskID(podID, "web")
	b.start(b.spec(dcos.KindCommand, web, "echo up; exec sleep 1000"))
	b.until(web, "up")
	m := b.r.NewMeter()
	m.now = func() time.Time { return time.Unix(1000, 0) }
	if err := m.sample(); err != nil {
		t.Fatal(err)
	}
	newest := m.Newest()
	if newest[web].Pids == 0 || newest[podID].Pids != newest[web].Pids {
		t.Errorf("samples %+v", newest)
	}
}
