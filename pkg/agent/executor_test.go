package agent

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/resource"
)

const executorID = "e._app.1"

// executorTrace is a trace with one running executor.
type executorTrace struct {
	*trace
	calls uint64
	need  resource.Set
}

func newExecutorTrace(t *testing.T, of dcos.ExecutorLaunch) *executorTrace {
	x := &executorTrace{trace: newTrace(t), need: resource.Set{CPUs: resource.Whole(1), Mem: resource.Whole(100)}}
	x.open()
	l := launch(executorID, 1)
	l.Executor, l.Need, l.Version = &of, x.need, 1
	x.assign(wire.Assign{Run: []dcos.Launch{l}})
	x.do(SandboxReady{Task: executorID, Dir: "/s"})
	x.do(Started{Task: executorID, Pid: 1})
	x.ackAll()
	return x
}

func given(serial uint64, id string) wire.ExecutorTask {
	return wire.ExecutorTask{Serial: serial, ID: id, Info: []byte("info-" + id), GraceMillis: -1}
}

func killed(k wire.ExecutorTask, n uint64) wire.ExecutorTask {
	k.Kills = n
	return k
}

func (x *executorTrace) give(tasks ...wire.ExecutorTask) {
	x.assign(wire.Assign{Executors: []wire.ExecutorTasks{{Task: executorID, Need: x.need, Tasks: tasks}}})
}

// call makes a call and returns its answer.
func (x *executorTrace) call(c ExecutorCall) error {
	x.t.Helper()
	x.calls++
	x.do(ExecutorCalled{Task: executorID, N: x.calls, Call: c})
	a, ok := find[AnswerExecutor](x.out)
	if !ok || a.N != x.calls {
		x.t.Fatalf("call %d has no answer: %s", x.calls, names(x.out))
	}
	return a.Err
}

func (x *executorTrace) subscribe(tasks []string, updates ...TaskUpdate) {
	x.t.Helper()
	if err := x.call(ExecutorCall{Subscribe: true, Tasks: tasks, Updates: updates}); err != nil {
		x.t.Fatal(err)
	}
}

func update(id string, n byte, s dcos.MesosState) TaskUpdate {
	return TaskUpdate{ID: id, UUID: dcos.UpdateID{n}, State: s, Status: []byte{n}}
}

func (x *executorTrace) update(id string, n byte, s dcos.MesosState) {
	x.t.Helper()
	if err := x.call(ExecutorCall{Updates: []TaskUpdate{update(id, n, s)}}); err != nil {
		x.t.Fatal(err)
	}
}

// restart restarts the agent, which finds the executor alive and gets a session.
func (x *executorTrace) restart() {
	x.restore(config())
	x.step(Listed{})
	x.do(Adopted{Task: executorID, Alive: true})
	x.open()
}

// expect checks what the last step has told the executor and the leader.
func (x *executorTrace) expect(told, reported string) {
	x.t.Helper()
	kinds := [...]string{"", "launch", "group", "kill", "ack", "message", "shutdown", "replaced"}
	var events, updates []string
	for _, e := range x.out {
		if tell, ok := e.(TellExecutor); ok {
			events = append(events, strings.TrimSpace(kinds[tell.Event.Kind]+" "+tell.Event.ID+string(bytes.Join(tell.Event.Data, []byte("+")))))
		}
		send, _ := e.(Send)
		report, _ := send.Msg.(wire.Report)
		for _, s := range report.Statuses {
			what := fmt.Sprint("executor ", s.State)
			if s.Update != nil {
				what = fmt.Sprint(s.Update.Task, " ", s.Update.State)
			}
			updates = append(updates, strings.TrimSpace(what+" "+string(s.Reason)))
		}
	}
	if a, b := strings.Join(events, ", "), strings.Join(updates, ", "); a != told || b != reported {
		x.t.Fatalf("told %q and reported %q, want %q and %q", a, b, told, reported)
	}
}

// ackSent acknowledges the statuses that were sent.
func (x *executorTrace) ackSent() {
	var m wire.Ack
	for _, i := range x.core.outbox.items {
		if i.link == x.link {
			m.Seqs = append(m.Seqs, i.status.Seq)
		}
	}
	x.do(Received{Link: x.link, Msg: m})
}

func TestAnExecutorsUpdatesAreDurableAndInOrderAndComeBeforeItsEnd(t *testing.T) {
	t.Parallel()
	x := newExecutorTrace(t, dcos.ExecutorLaunch{})
	x.give(given(1, "a"), given(2, "b"))
	x.expect("", "")
	x.subscribe(nil)
	x.expect("launch info-a, launch info-b", "")

	x.step(ExecutorCalled{Task: executorID, N: 100, Call: ExecutorCall{Updates: []TaskUpdate{update("a", 1, dcos.MesosRunning)}}})
	x.expect("", "")
	x.wantNo("AnswerExecutor")
	x.step(Checkpointed{Seq: x.seq})
	x.expect("ack a", "a TASK_RUNNING")

	x.update("a", 2, dcos.MesosFinished)
	x.expect("ack a", "") // the leader might take it before the first
	x.update("a", 3, dcos.MesosFinished)
	x.expect("ack a", "")
	x.update("b", 4, dcos.MesosRunning)
	x.expect("ack b", "b TASK_RUNNING")
	x.do(Exited{Task: executorID})
	x.expect("", "")

	x.restore(config())
	x.step(Listed{})
	x.open()
	x.expect("", "a TASK_RUNNING, b TASK_RUNNING")
	x.ackSent()
	x.expect("", "a TASK_FINISHED")
	x.ackSent()
	x.expect("", "executor TASK_FINISHED")
	if bytes.Contains(bytes.Join(x.disk, nil), []byte("info-")) {
		t.Error("the checkpoint holds a TaskInfo")
	}
}

// Scenarios 72 and 73.
func TestAnExecutorGetsNoTaskTwiceAcrossRestartsOfTheAgent(t *testing.T) {
	t.Parallel()
	for _, compacted := range []bool{false, true} {
		x := newExecutorTrace(t, dcos.ExecutorLaunch{Checkpoint: true})
		x.subscribe(nil)
		all := []wire.ExecutorTask{given(1, "runs"), given(2, "ended"), given(3, "listed"), given(4, "lost"), given(5, "new")}
		x.give(all[:4]...)
		x.update("runs", 1, dcos.MesosRunning)
		x.update("ended", 2, dcos.MesosFinished)
		if compacted {
			x.disk = x.core.snapshot()
		}
		x.restart()
		x.give(all...)
		x.ackSent()
		x.subscribe([]string{"listed"}, update("runs", 1, dcos.MesosRunning), update("runs", 3, dcos.MesosKilling))
		x.expect("ack runs, ack runs, launch info-new", "runs TASK_KILLING, lost TASK_DROPPED AGENT_RESTARTED")
		x.ackSent()

		x.give(all[1]) // by masters that were restored
		x.expect("", "ended TASK_GONE RECONCILIATION")
		x.give(given(6, "ended"), given(7, "runs"))
		x.expect("launch info-ended", "runs TASK_DROPPED RECONCILIATION")
	}
}

// Scenario 72.
func TestAnExecutorWithoutCheckpointIsLostWithItsAgent(t *testing.T) {
	t.Parallel()
	x := newExecutorTrace(t, dcos.ExecutorLaunch{})
	x.subscribe(nil)
	x.give(given(1, "a"))
	x.restart()
	x.do(Exited{Task: executorID})
	x.expect("", "executor TASK_LOST AGENT_RESTARTED")
}

// pass lets time pass while the master answers.
func (x *executorTrace) pass(d time.Duration) {
	for end := x.now.Add(d); x.now.Before(end); x.later(time.Second) {
		x.do(Received{Link: x.link, Msg: wire.BeatAck{N: x.core.link.beat, BeatMillis: 2000}})
	}
}

// Scenario 68.
func TestAnExecutorThatDoesNotSubscribeIsEnded(t *testing.T) {
	t.Parallel()
	for want, leave := range map[string]func(x *executorTrace) time.Duration{
		"EXECUTOR_REGISTRATION_TIMEOUT": func(*executorTrace) time.Duration { return subscribeTimeout },
		"EXECUTOR_REREGISTRATION_TIMEOUT": func(x *executorTrace) time.Duration {
			x.subscribe(nil)
			x.pass(2 * subscribeTimeout)
			x.do(ExecutorLeft{Task: executorID, N: x.calls})
			return resubscribeTimeout
		},
	} {
		x := newExecutorTrace(t, dcos.ExecutorLaunch{Checkpoint: true})
		x.give(given(1, "a"))
		x.pass(leave(x) - time.Second)
		if _, early := find[Signal](x.all); early {
			t.Errorf("%s: it is ended too early", want)
		}
		x.pass(time.Second)
		x.want("Signal")
		x.do(Exited{Task: executorID, Exit: dcos.Exit{Signal: 15}})
		x.expect("", "executor TASK_FAILED "+want)
	}
}

func TestEachKillReachesTheExecutorAndAShutdownHasAGracePeriod(t *testing.T) {
	t.Parallel()
	x := newExecutorTrace(t, dcos.ExecutorLaunch{})
	x.subscribe(nil)
	x.give(given(1, "a"))
	x.give(killed(given(1, "a"), 7))
	x.expect("kill a", "")
	x.give(killed(given(1, "a"), 7))
	x.expect("", "")
	x.give(killed(given(1, "a"), 8))
	x.expect("kill a", "")
	x.subscribe([]string{"a"})
	x.expect("replaced, kill a", "")
	x.do(ExecutorLeft{Task: executorID, N: 1})

	x.assign(wire.Assign{Stop: []wire.TaskRef{{ID: executorID, Epoch: 1}}})
	x.expect("shutdown", "")
	x.wantNo("Signal")
	x.pass(3 * time.Second)
	x.want("Kill")
}

// Scenario 48.
func TestATaskThatIsKilledBeforeItsDeliveryTakesItsGroupAndAnUnusedExecutorWithIt(t *testing.T) {
	t.Parallel()
	x := newExecutorTrace(t, dcos.ExecutorLaunch{})
	a, b := given(1, "a"), given(2, "b")
	a.Group, b.Group = 1, 1
	x.give(a, b, given(3, "c"))
	x.give(killed(b, 1))
	x.expect("", "a TASK_KILLED TASK_KILLED_DURING_LAUNCH, b TASK_KILLED TASK_KILLED_DURING_LAUNCH")
	x.wantNo("Signal")
	x.give(killed(given(3, "c"), 1))
	x.want("Signal")
	x.subscribe(nil)
	x.expect("shutdown", "")

	x = newExecutorTrace(t, dcos.ExecutorLaunch{})
	x.give(a, b, given(3, "c"))
	x.subscribe(nil)
	x.expect("group info-a+info-b, launch info-c", "")
}

func TestAnExecutorGrowsBeforeItGetsATaskAndShrinksAfterIt(t *testing.T) {
	t.Parallel()
	for keeps, want := range map[bool]int64{false: 50 << 20, true: 300 << 20} {
		x := newExecutorTrace(t, dcos.ExecutorLaunch{KeepsMemory: keeps})
		x.subscribe(nil)
		x.need = resource.Set{CPUs: resource.Whole(3), Mem: resource.Whole(300)}
		x.give(given(1, "a"))
		if f, _ := find[FitProcess](x.out); f.Limits.MemBytes != 300<<20 || !strings.Contains(names(x.out), "FitProcess TellExecutor") {
			t.Fatalf("%+v among %s", f, names(x.out))
		}
		x.restart()
		x.need = resource.Set{CPUs: resource.Whole(2), Mem: resource.Whole(50)}
		x.give()
		if f, _ := find[FitProcess](x.out); f.Limits.MemBytes != want || f.Limits.CPUs != resource.Whole(2) {
			t.Errorf("keeps its memory: %t: it shrinks to %+v", keeps, f.Limits)
		}
		x.need = resource.Set{} // no limit, if it were applied
		x.give()
		x.wantNo("FitProcess")
	}
}

func TestTheUpdatesThatWaitForAMasterAreBounded(t *testing.T) {
	t.Parallel()
	x := newExecutorTrace(t, dcos.ExecutorLaunch{})
	if err := x.call(ExecutorCall{Message: []byte("early")}); !errors.Is(err, dcos.ErrDenied) { // scenario 69
		t.Errorf("a call before SUBSCRIBE: %v", err)
	}
	x.subscribe(nil)
	x.give(given(1, "a"), given(2, "b"))
	taken := 0
	for n := range byte(100) {
		u := update("a", n, dcos.MesosRunning)
		u.Status = make([]byte, dcos.MaxUpdateStatus)
		if err := x.call(ExecutorCall{Updates: []TaskUpdate{u}}); err == nil {
			taken++
		} else if !errors.Is(err, dcos.ErrUnavailable) {
			t.Fatal(err)
		}
	}
	if want := maxWaitingBytes / dcos.MaxUpdateStatus; taken != want {
		t.Errorf("%d updates were taken, want %d", taken, want)
	}
	x.update("a", 200, dcos.MesosFinished)
	x.update("b", 201, dcos.MesosRunning)
	x.expect("ack b", "b TASK_RUNNING")
}

func TestMessagesForAnExecutorThatDoesNotReadAreDroppedButItsTasksAreNot(t *testing.T) {
	t.Parallel()
	s := &openCall{wake: make(chan struct{}, 1)}
	large := ExecutorEvent{Kind: EventMessage, Data: [][]byte{make([]byte, dcos.MaxExecutorMessage)}}
	for range 1000 {
		s.add(large)
	}
	s.add(ExecutorEvent{Kind: EventLaunch})
	if events, _ := s.next(t.Context()); len(events) > 16 || events[len(events)-1].Kind != EventLaunch {
		t.Errorf("%d events are queued", len(events))
	}
	for range maxQueuedEvents + 1 {
		s.add(ExecutorEvent{Kind: EventAcknowledged})
	}
	s.next(t.Context())
	if _, more := s.next(t.Context()); more {
		t.Error("the stream goes on although an event was dropped")
	}
}

func TestAnExecutorThatHasClosedItsStreamCanStillReport(t *testing.T) {
	t.Parallel()
	x := newExecutorTrace(t, dcos.ExecutorLaunch{Checkpoint: true})
	x.subscribe(nil)
	x.give(given(1, "a"), given(2, "b"))
	x.do(ExecutorLeft{Task: executorID, N: x.calls})
	x.update("a", 1, dcos.MesosFinished)
	x.expect("ack a", "a TASK_FINISHED")

	x.restart() // its SUBSCRIBE may bring earlier updates
	if err := x.call(ExecutorCall{Updates: []TaskUpdate{update("b", 2, dcos.MesosFinished)}}); !errors.Is(err, dcos.ErrDenied) {
		t.Errorf("an update between a restart of the agent and SUBSCRIBE: %v", err)
	}
}
