package agent

import (
	"fmt"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/resource"
)

// A custom executor is a task that runs tasks of its framework. It subscribes at an endpoint
// of its own, gets those tasks as events, and reports how they fare.

// How long an executor may take to subscribe: after its start, and after it has lost its
// stream. Some libraries wait 15 seconds between attempts.
const (
	subscribeTimeout   = time.Minute
	resubscribeTimeout = 30 * time.Second
)

// executor is what the agent knows of a custom executor that has not ended.
type executor struct {
	// The checkpoint holds these.
	delivered uint64               // the highest serial that was delivered; no task up to it is delivered again
	held      map[string]*heldTask // delivered tasks that have not ended, by id

	queue     []wire.ExecutorTask // tasks to deliver once it has subscribed, in order
	stream    uint64              // the call that carries its events; 0 if there is none
	dueAt     time.Time           // until when it must subscribe
	restarted bool                // an earlier run of the agent took it, and it has not subscribed since
	unsized   bool                // an earlier run of the agent may have recorded a size without applying it
}

// Events and effects of executors.
type (
	// ExecutorCalled is a call of an executor. N is unique and not 0.
	ExecutorCalled struct {
		Task dcos.TaskID
		N    uint64
		Call ExecutorCall
	}
	// ExecutorLeft reports that the stream which a call has opened is closed.
	ExecutorLeft struct {
		Task dcos.TaskID
		N    uint64
	}
	// AnswerExecutor answers ExecutorCalled.
	AnswerExecutor struct {
		N   uint64
		Err error
	}
	// TellExecutor sends an event on the stream of a call, unless that is closed.
	TellExecutor struct {
		Task  dcos.TaskID
		N     uint64
		Event ExecutorEvent
	}
)

func (ExecutorCalled) isEvent()  {}
func (ExecutorLeft) isEvent()    {}
func (AnswerExecutor) isEffect() {}
func (TellExecutor) isEffect()   {}

// ExecutorCall is a subscription, an update or, if it is neither, a message.
type ExecutorCall struct {
	Subscribe bool
	// Tasks are those that a subscriber has got, although none of their updates was
	// acknowledged.
	Tasks   []string
	Updates []TaskUpdate
	Message []byte
}

// TaskUpdate is what an executor reports about one of its tasks.
type TaskUpdate struct {
	ID      string
	UUID    dcos.UpdateID
	State   dcos.MesosState
	Message string // for lists of tasks
	Status  []byte // the TaskStatus in protobuf
}

// ExecutorEvent is an event for an executor.
type ExecutorEvent struct {
	Kind        ExecutorEventKind
	ID          string        // of the task, for EventKill and EventAcknowledged
	UUID        dcos.UpdateID // for EventAcknowledged
	GraceMillis int64         // for EventKill; negative if the kill names none
	// Data holds the message, or a TaskInfo in protobuf for each task to launch.
	Data [][]byte
}

// ExecutorEventKind is the kind of an ExecutorEvent.
type ExecutorEventKind uint8

// The kinds of events.
const (
	EventLaunch ExecutorEventKind = iota + 1
	EventLaunchGroup
	EventKill
	EventAcknowledged
	EventMessage
	EventShutdown
	EventReplaced // another subscription takes the place of the stream, which ends
)

// addExecutor indexes a task if it is an executor that has not ended.
func (c *Core) addExecutor(t *task) {
	if t.rec.Launch.Executor == nil || t.ended() {
		return
	}
	if t.exec == nil {
		t.exec = &executor{}
	}
	t.exec.restarted, t.exec.unsized = t.recorded, t.recorded
	c.executors[t.id()] = t
}

// awaitExecutor sets the time by which a running executor must have subscribed.
func (t *task) awaitExecutor(now time.Time) {
	switch x := t.exec; {
	case x == nil || x.stream != 0:
	case x.delivered == 0:
		x.dueAt = now.Add(subscribeTimeout)
	default:
		x.dueAt = now.Add(resubscribeTimeout)
	}
}

// executorsDue stops the executors that have not subscribed in time.
func (c *Core) executorsDue(now time.Time) {
	if len(c.executors) == 0 {
		return
	}
	for _, id := range sortedKeys(c.executors) {
		t := c.executors[id]
		if t.exec.dueAt.IsZero() || t.exec.dueAt.After(now) {
			continue
		}
		t.exec.dueAt = time.Time{}
		if t.rec.Stop != "" {
			continue
		}
		why := fmt.Sprintf("the executor did not subscribe again within %.0f s", resubscribeTimeout.Seconds())
		t.rec.StopReason = dcos.ReasonExecutorAway
		if t.exec.delivered == 0 {
			why = fmt.Sprintf("the executor did not subscribe at MESOS_AGENT_ENDPOINT within %.0f s", subscribeTimeout.Seconds())
			t.rec.StopReason = dcos.ReasonExecutorSilent
		}
		c.stop(now, t, why)
	}
}

// gaveUpWithAgent reports whether an ending executor has not outlived a restart of the
// agent, as its framework has asked.
func (t *task) gaveUpWithAgent() bool {
	return t.exec != nil && t.exec.restarted && t.exec.delivered > 0 && !t.rec.Launch.Executor.Checkpoint &&
		(t.rec.Stop == "" || t.rec.StopReason == dcos.ReasonExecutorAway)
}

// tell sends an event to a subscribed executor once everything before it is durable.
func (c *Core) tell(t *task, ev ExecutorEvent) {
	c.hold(TellExecutor{Task: t.id(), N: t.exec.stream, Event: ev})
}

func (c *Core) onExecutorCalled(now time.Time, ev ExecutorCalled) {
	var err error
	switch t, call := c.executors[ev.Task], &ev.Call; {
	case t == nil:
		err = fmt.Errorf("%w: the executor has ended", dcos.ErrNotFound)
	case call.Subscribe:
		c.subscribe(now, t, ev.N, call)
	case t.exec.stream == 0 && (t.exec.delivered == 0 || t.exec.restarted): // one that has closed its stream may still report
		err = fmt.Errorf("%w: the executor is not subscribed: send SUBSCRIBE first", dcos.ErrDenied)
	case len(call.Updates) > 0:
		err = c.takeUpdate(now, t, call.Updates[0])
	case c.Online():
		c.send(wire.ExecutorMessage{Task: t.id(), Data: call.Message})
	}
	c.hold(AnswerExecutor{N: ev.N, Err: err})
}

// subscribe makes a call the executor's stream, and brings both sides up to date.
func (c *Core) subscribe(now time.Time, t *task, n uint64, call *ExecutorCall) {
	x := t.exec
	if x.stream != 0 {
		c.tell(t, ExecutorEvent{Kind: EventReplaced})
	}
	x.stream, x.dueAt, x.restarted = n, time.Time{}, false
	for _, u := range call.Updates {
		_ = c.takeUpdate(now, t, u) // not acknowledged, so the executor keeps it
	}
	c.dropUndelivered(now, t, call.Tasks)
	if t.rec.Stop != "" {
		c.tell(t, ExecutorEvent{Kind: EventShutdown})
		return
	}
	for _, h := range x.heldInOrder() {
		if h.kills > 0 {
			c.tell(t, h.kill())
		}
	}
	c.deliver(now, t)
}

func (c *Core) onExecutorLeft(now time.Time, ev ExecutorLeft) {
	if t := c.executors[ev.Task]; t != nil && t.exec.stream == ev.N {
		t.exec.stream = 0
		t.awaitExecutor(now)
	}
}

// onFrameworkMessage passes a message on to an executor that is subscribed.
func (c *Core) onFrameworkMessage(m wire.ExecutorMessage) {
	if t := c.executors[m.Task]; t != nil && t.exec.stream != 0 {
		c.do(TellExecutor{Task: t.id(), N: t.exec.stream, Event: ExecutorEvent{Kind: EventMessage, Data: [][]byte{m.Data}}})
	}
}

// sizeExecutor gives an executor's container the size of the executor and its tasks.
func (c *Core) sizeExecutor(t *task, need resource.Set) {
	l := t.rec.Launch
	if need.CPUs == 0 { // would mean no limit
		need.CPUs = l.Need.CPUs
	}
	if need.Mem == 0 || l.Executor.KeepsMemory {
		need.Mem = max(need.Mem, l.Need.Mem)
	}
	changed := need.CPUs != l.Need.CPUs || need.Mem != l.Need.Mem
	if changed {
		size := executorSize{CPUs: need.CPUs, Mem: need.Mem}
		t.setSize(size)
		c.record(record{Executor: &executorRecord{Task: t.id(), Size: &size}})
	}
	if changed || t.exec.unsized {
		t.rec.Fits, t.tries, t.exec.unsized = 0, 0, false
		c.fit(t)
	}
}

func (t *task) setSize(s executorSize) {
	t.rec.Launch = copyOf(t.rec.Launch)
	t.rec.Launch.Need.CPUs, t.rec.Launch.Need.Mem = s.CPUs, s.Mem
}
