package dispatch

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos/convert"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// executorRig is a rig with a framework and a session of node n.
type executorRig struct{ *rig }

func newExecutorRig(t *testing.T) executorRig {
	r := executorRig{newRig(t)}
	r.open(1, hello("n"))
	r.apply(state.SubscribeFramework{Framework: dcos.Framework{ID: "f", Name: "f", Roles: []dcos.RoleID{dcos.DefaultRole}, Session: 1, Checkpoint: true}})
	r.clear()
	return r
}

// launch gives executor e a task with some bytes of data.
func (r executorRig) launch(id string, data int) {
	r.t.Helper()
	info := convert.Encode(&mesospb.TaskInfo{Name: &id, TaskId: &mesospb.TaskID{Value: &id}, AgentId: convert.AgentID("n")})
	res := r.apply(state.Accept{Framework: "f", Node: "n", Role: dcos.DefaultRole, Operations: []state.Operation{{Launch: &state.Launch{
		App:   dcos.App{Cmd: "executor", Framework: &dcos.FrameworkOf{Kind: dcos.ExecutorCustom, Executor: "e"}},
		Tasks: []dcos.FrameworkTask{{ID: id, Info: info, Data: make([]byte, data), Resources: []dcos.Portion{{Resources: resource.Set{Mem: resource.Whole(10)}}}}},
	}}}})
	for _, err := range res.Items[0].Errs {
		if err != nil {
			r.t.Fatal(err)
		}
	}
}

func (r executorRig) task(id string) *dcos.FrameworkTask {
	m, _ := r.store.View().FrameworkTask("f", id)
	return m
}

func (r executorRig) update(id string, seq uint64, s dcos.MesosState) dcos.Status {
	m := r.task(id)
	return dcos.Status{Task: m.Container, Epoch: r.ref(m.Container).Epoch, Seq: seq, Update: &dcos.ExecutorUpdate{Task: id, Serial: m.Serial, State: s, UUID: []byte{byte(seq)}}}
}

// wantTold checks what a session was told about executors since the last check.
func (r executorRig) wantTold(sess uint64, want string) {
	r.t.Helper()
	var words []string
	for _, m := range sent[wire.Assign](r.rig, sess) {
		for _, l := range m.Run {
			words = append(words, fmt.Sprintf("start %s checkpoint=%s", l.Executor.ID, l.Env["MESOS_CHECKPOINT"]))
		}
		for _, x := range m.Executors {
			words = append(words, "mem="+x.Need.Mem.String())
			for _, k := range x.Tasks {
				words = append(words, k.ID+strings.Repeat("+info", min(1, len(k.Info)))+strings.Repeat("+kill", min(1, int(k.Kills))))
			}
		}
	}
	if got := strings.Join(words, " "); got != want {
		r.t.Fatalf("the agent was told %q, want %q", got, want)
	}
	r.clear()
}

func TestAnAgentIsToldWhatChangesForAnExecutorAndEverythingInANewSession(t *testing.T) {
	t.Parallel()
	r := newExecutorRig(t)
	r.launch("a", 1)
	r.wantTold(1, "start e checkpoint=1 mem=10 a+info")
	r.launch("b", 1)
	r.wantTold(1, "mem=20 b+info")
	r.launch("c", 1)
	r.clear()
	r.report(1, r.update("a", 1, dcos.MesosRunning), r.update("c", 2, dcos.MesosFinished))
	r.later(time.Second)
	r.wantTold(1, "mem=20")
	for range 2 {
		r.apply(state.KillFrameworkTasks{Framework: "f", Tasks: []string{"a"}})
		r.wantTold(1, "mem=20 a+kill")
	}
	r.lead(2)
	r.open(2, hello("n", r.ref(r.task("a").Container)))
	r.wantTold(2, "mem=20 a+kill b+info")
}

func TestTheTasksOfAnExecutorAreSentInMessagesThatFitAFrame(t *testing.T) {
	t.Parallel()
	r := newExecutorRig(t)
	for i := range 12 {
		r.launch(fmt.Sprint(i), 450<<10)
	}
	r.open(2, hello("n"))
	tasks := 0
	for _, m := range sent[wire.Assign](r.rig, 2) {
		if _, err := wire.AppendFrame(nil, m); err != nil {
			t.Fatal(err)
		}
		for _, x := range m.Executors {
			tasks += len(x.Tasks)
		}
	}
	if tasks != 12 {
		t.Errorf("%d tasks were sent, want 12", tasks)
	}
}

func TestOnlyAnExecutorsNodeSpeaksForItAndNoUpdateCountsTwice(t *testing.T) {
	t.Parallel()
	r := newExecutorRig(t)
	r.launch("a", 1)
	container := r.task("a").Container
	r.open(2, hello("other"))
	r.report(2, r.update("a", 9, dcos.MesosFailed))
	stale := r.update("a", 9, dcos.MesosFailed)
	stale.Update.Serial++
	r.report(1, stale, r.update("a", 10, dcos.MesosStarting), r.status(container, 11, dcos.TaskRunning))
	r.later(time.Second)
	for _, st := range []dcos.Status{r.update("a", 12, dcos.MesosRunning), r.update("a", 10, dcos.MesosStarting), r.update("a", 13, dcos.MesosStaging)} {
		r.report(1, st)
		r.later(time.Second)
	}
	r.wantTask(container, dcos.TaskRunning)
	if got := r.task("a").Updates; len(got) != 2 || got[0].State != dcos.MesosStarting || got[1].State != dcos.MesosRunning {
		t.Errorf("the framework gets %+v", got)
	}

	r.clear()
	for sess := range uint64(2) {
		r.step(Got{Sess: sess + 1, Msg: wire.ExecutorMessage{Task: container, Data: fmt.Append(nil, sess+1)}})
	}
	r.step(ToExecutor{Task: container, Data: []byte("hi")})
	r.step(ToExecutor{Task: "unknown"})
	if up, down := effects[FromExecutor](r.rig), sent[wire.ExecutorMessage](r.rig, 1); len(up) != 1 || string(up[0].Data) != "1" || len(down) != 1 {
		t.Errorf("to the framework: %v; to the executor: %v", up, down)
	}
}

func TestAnExecutorThatReportsTooMuchDelaysNeitherAppsNorTheStartOfTasks(t *testing.T) {
	t.Parallel()
	r := newExecutorRig(t)
	app := r.place("n", 1)[0]
	r.launch("chatty", 1)
	r.launch("new", 1)
	r.report(1, r.status(app, 1, dcos.TaskRunning), r.update("chatty", 2, dcos.MesosRunning), r.update("new", 3, dcos.MesosStarting))
	r.later(time.Second)
	allows := func(st dcos.Status) bool { return r.core.allows(r.now, r.core.nodes["n"], &st) }
	for range 2 * updateBurst {
		allows(r.update("chatty", 4, dcos.MesosRunning))
	}
	if allows(r.update("chatty", 4, dcos.MesosRunning)) {
		t.Error("the updates of an executor have no limit")
	}
	if !allows(r.status(app, 5, dcos.TaskRunning)) {
		t.Error("the health of an app must wait")
	}
	if !allows(r.update("new", 6, dcos.MesosRunning)) {
		t.Error("the first TASK_RUNNING of a task must wait")
	}
}
