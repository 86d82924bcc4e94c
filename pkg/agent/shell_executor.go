package agent

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

// Endpoints is a Runtime that can give a task a socket which only that task can use.
type Endpoints interface {
	// StartServed is Start for a task whose socket listens before its program runs. env
	// returns the variables that tell the task the address.
	StartServed(ctx context.Context, s dcos.Spec, env func(netip.AddrPort) map[string]string) (pid int, l net.Listener, err error)
	// Listen opens the socket of a running task again.
	Listen(ctx context.Context, id dcos.TaskID) (net.Listener, error)
}

// Executor is a custom executor that runs on this node, as the server of its endpoint sees it.
type Executor struct {
	Task   dcos.TaskID
	Launch *dcos.ExecutorLaunch
	agent  *Agent
}

// openCall holds the answer to a call and, for a subscription, the events until they are sent.
type openCall struct {
	answer   chan error
	wake     chan struct{} // holds one element if there is something to take
	mu       sync.Mutex
	queue    []ExecutorEvent // guarded by mu
	messages int             // guarded by mu; how many of the queue are messages
	ended    bool            // guarded by mu
}

// maxQueuedEvents is how many events may wait for an executor that does not read. Its stream
// is closed then.
const maxQueuedEvents = 1 << 16

// executorCalls are the calls of executors that wait for an answer or carry events.
type executorCalls struct {
	last atomic.Uint64
	open sync.Map // of *openCall, by the number of the call
}

func (c *executorCalls) find(n uint64) (*openCall, bool) {
	v, _ := c.open.Load(n)
	s, ok := v.(*openCall)
	return s, ok
}

// Call passes an update or a message on. It returns once an update is durable.
func (x *Executor) Call(call ExecutorCall) error {
	n, _, err := x.open(call)
	x.agent.calls.open.Delete(n)
	return err
}

// Subscribe passes the executor's events to send, until that fails, ctx ends or the executor
// subscribes again. The first call of send has none: it means that the subscription is
// accepted. Subscribe returns an error only if it is not.
func (x *Executor) Subscribe(ctx context.Context, call ExecutorCall, send func([]ExecutorEvent) error) error {
	call.Subscribe = true
	n, s, err := x.open(call)
	defer x.agent.calls.open.Delete(n)
	if err != nil {
		return err
	}
	for events, more := []ExecutorEvent(nil), true; more && send(events) == nil; {
		events, more = s.next(ctx)
	}
	x.agent.put(ExecutorLeft{Task: x.Task, N: n})
	return nil
}

func (x *Executor) open(call ExecutorCall) (uint64, *openCall, error) {
	a := x.agent
	n, s := a.calls.last.Add(1), &openCall{answer: make(chan error, 1), wake: make(chan struct{}, 1)}
	a.calls.open.Store(n, s)
	a.put(ExecutorCalled{Task: x.Task, N: n, Call: call})
	select {
	case err := <-s.answer:
		return n, s, err
	case <-a.done:
		return n, s, fmt.Errorf("%w: the agent is stopping: subscribe again", dcos.ErrUnavailable)
	}
}

// next waits for events. It returns false if the stream must end.
func (s *openCall) next(ctx context.Context) ([]ExecutorEvent, bool) {
	for {
		s.mu.Lock()
		events, ended := s.queue, s.ended
		s.queue, s.messages = nil, 0
		s.mu.Unlock()
		if len(events) > 0 || ended {
			return events, len(events) > 0
		}
		select {
		case <-s.wake:
		case <-ctx.Done():
			return nil, false
		}
	}
}

func (s *openCall) add(ev ExecutorEvent) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.ended:
	case ev.Kind == EventReplaced || len(s.queue) >= maxQueuedEvents:
		s.ended = true
	case ev.Kind != EventMessage:
		s.queue = append(s.queue, ev)
	case wire.ExecutorMessage{Data: ev.Data[0]}.MayQueue(s.messages):
		s.queue, s.messages = append(s.queue, ev), s.messages+1
	}
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

func (a *Agent) answerExecutor(e AnswerExecutor) {
	if s, ok := a.calls.find(e.N); ok {
		s.answer <- e.Err
	}
}

// tellExecutor queues an event. Those about tasks follow the jobs of the executor's
// container, so that it has grown when a task arrives.
func (a *Agent) tellExecutor(ctx context.Context, e TellExecutor) {
	s, ok := a.calls.find(e.N)
	switch {
	case !ok:
	case e.Event.Kind == EventMessage || e.Event.Kind == EventAcknowledged:
		s.add(e.Event)
	default:
		a.jobs.add(ctx, &a.work, e.Task, job{do: func(context.Context) { s.add(e.Event) }})
	}
}

// startProcess starts a process. For an executor it returns the endpoint, too.
func (a *Agent) startProcess(ctx context.Context, e StartProcess) (int, net.Listener, error) {
	if e.Executor == nil {
		pid, err := a.p.Runtime.Start(ctx, e.Spec)
		return pid, nil, err
	}
	r, ok := a.p.Runtime.(Endpoints)
	if !ok || a.p.ServeExecutor == nil {
		return 0, nil, fmt.Errorf("%w: this node cannot run custom executors", dcos.ErrInvalid)
	}
	return r.StartServed(ctx, e.Spec, func(at netip.AddrPort) map[string]string {
		return map[string]string{"MESOS_AGENT_ENDPOINT": at.String(), "MESOS_SLAVE_PID": "slave(1)@" + at.String(), "MESOS_DIRECTORY": e.Spec.Sandbox}
	})
}

// reopenEndpoint returns the endpoint of an adopted process, or nil if it has none.
func (a *Agent) reopenEndpoint(ctx context.Context, e Adopt) net.Listener {
	r, ok := a.p.Runtime.(Endpoints)
	if e.Executor == nil || !ok || a.p.ServeExecutor == nil {
		return nil
	}
	l, err := r.Listen(ctx, e.Task)
	if err != nil {
		a.p.Log.Warn("an executor cannot subscribe again, and will be ended", "task", e.Task, "why", err)
	}
	return l
}

// serveEndpoint serves the endpoint of a process, if it has one, until stop is called. stop
// returns when the core has got the calls that were under way.
func (a *Agent) serveEndpoint(ctx context.Context, id dcos.TaskID, x *dcos.ExecutorLaunch, l net.Listener) (stop func()) {
	if l == nil {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	var serving sync.WaitGroup
	serving.Go(func() { a.p.ServeExecutor(ctx, l, &Executor{Task: id, Launch: x, agent: a}) })
	return func() {
		cancel()
		serving.Wait()
	}
}
