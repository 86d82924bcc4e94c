//go:build root

package container

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/sim/sizetest"
)

// TestAgentKilledAtAnyMomentLosesAndLeaksNothing kills a starter after a
// different time in each round and checks with a new runtime what remains.
func TestAgentKilledAtAnyMomentLosesAndLeaksNothing(t *testing.T) {
	needRoot(t)
	for _, row := range []struct {
		name   string
		kind   dcos.Kind
		rounds int
		step   time.Duration
	}{
		{"process", dcos.KindProcess, 20, 1300 * time.Microsecond},
		{"command", dcos.KindCommand, 30, 1700 * time.Microsecond},
		{"image", dcos.KindImage, 8, 17 * time.Millisecond},
	} {
		t.Run(row.name, func(t *testing.T) {
			b := newBench(t)
			p := starterPlan{Config: b.conf, Boxes: filepath.Join(filepath.Dir(b.conf.Dir), "sandboxes"), Kind: row.kind}
			if row.kind == dcos.KindImage {
				p.Lower = b.layers()
			}
			alive, gone := 0, 0
			for n := 0; n < row.rounds; n += sizetest.Pick(3, 1) {
				a, g := b.killedStarter(p, time.Duration(n)*row.step)
				alive, gone = alive+a, gone+g
			}
			t.Logf("found %d running and %d that never ran", alive, gone)
		})
	}
}

// TestAgentKilledWhileNetworksAreMadeLeaksNothing does the same for tasks with
// networks.
func TestAgentKilledWhileNetworksAreMadeLeaksNothing(t *testing.T) {
	needRoot(t)
	if !inOwnNetwork(t) {
		return
	}
	b := newBench(t)
	b.conf.Subnet = netip.MustParsePrefix("172.31.254.0/24")
	b.restart()
	p := starterPlan{Config: b.conf, Boxes: filepath.Join(filepath.Dir(b.conf.Dir), "sandboxes"), Kind: dcos.KindCommand}
	alive, gone := 0, 0
	for n := 0; n < 20; n += sizetest.Pick(3, 1) {
		a, g := b.killedStarter(p, time.Duration(n)*2900*time.Microsecond)
		alive, gone = alive+a, gone+g
		if got := links(t); got != "lo" {
			t.Fatalf("round %d: remaining interfaces: %s", n, got)
		}
	}
	t.Logf("found %d running and %d that never ran", alive, gone)
}

func (b *bench) killedStarter(p starterPlan, after time.Duration) (running, gone int) {
	b.t.Helper()
	text, err := json.Marshal(p)
	if err != nil {
		b.t.Fatal(err)
	}
	cmd := exec.CommandContext(b.t.Context(), "/proc/self/exe")
	cmd.Env = []string{starterEnv + "=" + string(text)}
	out, err := cmd.StdoutPipe()
	if err != nil {
		b.t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		b.t.Fatal(err)
	}
	lines := bufio.NewScanner(out)
	started := map[dcos.TaskID]int{}
	read := func() bool {
		var id dcos.TaskID
		var pid int
		if !lines.Scan() {
			return false
		}
		if n, _ := fmt.Sscan(lines.Text(), &id, &pid); n == 2 {
			started[id] = pid
		}
		return true
	}
	read() // wait for the first running task
	timer := time.AfterFunc(after, func() { _ = cmd.Process.Kill() })
	for read() {
	}
	_ = cmd.Wait()
	timer.Stop()
	b.restart()
	ids, err := b.r.List()
	if err != nil {
		b.t.Fatal(err)
	}
	for _, id := range ids {
		st, err := b.r.Adopt(b.t.Context(), id)
		switch pid, ok := started[id]; {
		case err != nil:
			b.t.Errorf("adopt %s: %v", id, err)
		case ok && (st.State != Alive || st.Pid != pid):
			b.t.Errorf("%s was started with pid %d, but is %+v", id, pid, st)
		case st.State == Alive && unix.Kill(st.Pid, 0) != nil:
			b.t.Errorf("%s is reported to run with pid %d, which does not exist", id, st.Pid)
		case st.State == Alive:
			running++
		default:
			gone++
		}
		delete(started, id)
		b.remove(id)
	}
	if len(started) > 0 {
		b.t.Errorf("started but not found again: %v", started)
	}
	return running, gone
}

func TestDirectoriesOfStartsThatCameToNothingAreRemoved(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	if err := os.Mkdir(b.r.taskDir("empty"), 0o700); err != nil {
		t.Fatal(err)
	}
	dir := b.r.taskDir("grouped")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	text, err := json.Marshal(record{Task: "grouped", Kind: dcos.KindCommand, Boot: b.r.boot})
	if err == nil {
		err = replaceFile(filepath.Join(dir, recordFile), text)
	}
	if err == nil {
		_, err = b.r.makeGroup(nil, "grouped", dcos.Spec{Limits: dcos.Limits{MemBytes: 1 << 20}})
	}
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir(filepath.Join(b.conf.Dir, ".trash-old"), 0o700); err != nil {
		t.Fatal(err)
	}
	b.restart()
	if ids, err := b.r.List(); err != nil || fmt.Sprint(ids) != "[grouped]" {
		t.Errorf("List: %v, %v", ids, err)
	}
	if st, err := b.r.Adopt(t.Context(), "grouped"); err != nil || st.State != Gone {
		t.Errorf("%+v, %v", st, err)
	}
	b.remove("grouped")
}

func TestAllWhoWaitHearThatNobodySawTheEnd(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	for range 10 { // in most rounds they compete for the dead shim's lock
		b.start(b.spec(dcos.KindCommand, "a", "sleep 100"))
		p, err := readPids(filepath.Join(b.conf.Dir, "a"))
		if err != nil {
			t.Fatal(err)
		}
		var all errgroup.Group
		for range 3 {
			all.Go(func() error {
				exit, err := b.r.Wait(t.Context(), "a")
				if err == nil && !exit.Unknown {
					err = fmt.Errorf("reported exit %+v", exit)
				}
				return err
			})
		}
		if err := errors.Join(unix.Kill(p.shim, unix.SIGKILL), all.Wait()); err != nil {
			t.Fatal(err)
		}
		b.remove("a")
	}
}
