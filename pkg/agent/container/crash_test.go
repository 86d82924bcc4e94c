package container

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/dcos-go/dcos/pkg/agent/sandbox"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// starterEnv turns the test binary into an agent that starts tasks until it is
// killed.
const starterEnv = "DCOS_TEST_STARTER"

type starterPlan struct {
	Config Config
	Boxes  string
	Kind   dcos.Kind
	Lower  []string
	Exec   dcos.TaskID // run a program in this task instead
}

// runStarter starts one task after another and prints each one that runs.
func runStarter(text string) error {
	var p starterPlan
	if err := json.Unmarshal([]byte(text), &p); err != nil {
		return err
	}
	boxes, err := sandbox.New(p.Boxes)
	if err != nil {
		return err
	}
	r, err := New(p.Config)
	if err != nil {
		return err
	}
	if p.Exec != "" {
		program := sh("setsid sleep 8765 & echo ready; sleep 8765")
		program.Output = os.Stdout
		_, err := r.Exec(context.Background(), p.Exec, program)
		return err
	}
	for i := 0; ; i++ {
		id := dcos.TaskID(fmt.Sprintf("%d.%d", os.Getpid(), i))
		dir, err := boxes.Create(id, "")
		if err != nil {
			return err
		}
		s := dcos.Spec{
			Task: id, Kind: p.Kind, Lower: p.Lower, Argv: []string{"sleep", "1000"}, Sandbox: dir, Env: []string{"PATH=/bin", "MESOS_TASK_ID=" + string(id)},
		}
		if p.Config.Subnet.IsValid() {
			s.Bridge = &dcos.Bridge{Ports: []dcos.PortMap{{Host: uint16(20000 + i), Task: 80, TCP: true}}}
		}
		pid, err := r.Start(context.Background(), s)
		if err != nil {
			return err
		}
		fmt.Fprintln(os.Stdout, id, pid)
	}
}

func TestTasksOfAnEarlierBootAreGoneAndTheirExitsKept(t *testing.T) {
	b := newBench(t)
	b.start(b.spec(dcos.KindProcess, "ended", "exit 4"))
	b.wait("ended")
	b.start(b.spec(dcos.KindProcess, "running", "sleep 1000"))
	b.r.boot = "another"
	if st, err := b.r.Adopt(t.Context(), "ended"); err != nil || st.State != Ended || st.Exit.Code != 4 {
		t.Errorf("ended: %+v, %v", st, err)
	}
	if st, err := b.r.Adopt(t.Context(), "running"); err != nil || st.State != Gone {
		t.Errorf("running: %+v, %v", st, err)
	}
	b.restart()
}

// A power loss loses what was not synced: the text of the records, but not the
// exit.
func TestTasksWhoseRecordsAPowerLossCutOffAreGoneAndRemovable(t *testing.T) {
	b := newBench(t)
	for _, id := range []dcos.TaskID{"ended", "lost", "with space"} {
		b.start(b.spec(dcos.KindProcess, id, "exit 4"))
		b.wait(id)
		for _, file := range []string{recordFile, pidsFile, specFile} {
			if err := os.Truncate(filepath.Join(b.r.taskDir(id), file), 0); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := os.Remove(filepath.Join(b.r.taskDir("lost"), exitFile)); err != nil {
		t.Fatal(err)
	}
	b.restart()
	if _, err := b.r.Lease(); err != nil {
		t.Error(err)
	}
	if ids, err := b.r.List(); err != nil || fmt.Sprint(ids) != "[ended lost]" {
		t.Errorf("List: %v, %v", ids, err)
	}
	for id, want := range map[dcos.TaskID]State{"ended": Ended, "lost": Gone, "with space": Gone} {
		if st, err := b.r.Adopt(t.Context(), id); err != nil || st.State != want {
			t.Errorf("%s: %+v, %v, want %v", id, st, err, want)
		}
		b.remove(id)
	}
}

func FuzzDecodeExit(f *testing.F) {
	f.Add([]byte(`{"code":-1,"signal":9,"oom_kills":1,"at_ms":1,"dropped":[0,0],"failure":""}`))
	f.Add([]byte(`{"code":1e400}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		if exit, err := decodeExit(text); err == nil && exit.Unknown {
			t.Fatalf("%q decodes to an unknown exit: %+v", text, exit)
		}
	})
}
