package dispatch

import (
	"iter"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/launch"
	"github.com/dcos-go/dcos/pkg/mesos/convert"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// executorTaskBytes is the estimated size of an executor's task without its id and TaskInfo.
const executorTaskBytes = 64

type (
	// ToExecutor is the event of a message for the custom executor that is this task. It is
	// dropped unless the executor's node has a session.
	ToExecutor wire.ExecutorMessage
	// FromExecutor is the effect of such an executor's message for its framework.
	FromExecutor wire.ExecutorMessage
)

func (ToExecutor) isEvent()    {}
func (FromExecutor) isEffect() {}

// told is what an agent was told about an executor in its session.
type told struct {
	need   resource.Set
	serial uint64                // the highest of its tasks
	kills  map[uint64]dcos.Index // of its live tasks, by serial
}

// customExecutor returns what makes a task a custom executor, or nil.
func (c *Core) customExecutor(k *dcos.Task) *dcos.FrameworkOf {
	if of := c.view.FrameworkOf(k); of != nil && of.Kind == dcos.ExecutorCustom {
		return of
	}
	return nil
}

func (c *Core) anyFramework() bool {
	for range c.view.Frameworks() {
		return true
	}
	return false
}

// addExecutor completes the launch of a custom executor, and leaves others as they are.
func (c *Core) addExecutor(l *dcos.Launch, app *dcos.App) error {
	if app.Framework == nil || app.Framework.Kind != dcos.ExecutorCustom {
		return nil
	}
	f, ok := c.view.Framework(app.Framework.ID)
	if !ok {
		return errNoDefinition
	}
	l.Executor = &dcos.ExecutorLaunch{
		Framework: f.ID, ID: app.Framework.Executor, Checkpoint: f.Checkpoint, KeepsMemory: dcos.SumPortions(app.Framework.Resources).Mem == 0,
		Info: convert.Encode(convert.ExecutorInfo(app.Framework)), FrameworkInfo: convert.Encode(convert.FrameworkInfo(f)),
	}
	launch.ExecutorEnv(l)
	return nil
}

// executorChanges returns what an agent has not been told yet about its executors.
func (c *Core) executorChanges(s *session) []wire.ExecutorTasks {
	before := s.executors
	s.executors = nil
	if !c.anyFramework() {
		return nil
	}
	var out []wire.ExecutorTasks
	for k := range c.view.TasksOn(s.node()) {
		if k.Goal != dcos.GoalRun || c.customExecutor(k) == nil {
			continue
		}
		was, known := before[k.ID]
		tasks, now := c.tasksToTell(k, was)
		if s.executors == nil {
			s.executors = make(map[dcos.TaskID]told)
		}
		s.executors[k.ID] = now
		if !known || len(tasks) > 0 || !was.need.Equal(k.Asked()) {
			out = append(out, wire.ExecutorTasks{Task: k.ID, Need: k.Asked(), Tasks: tasks})
		}
	}
	return out
}

// tasksToTell returns the tasks of an executor that are new or have a new kill, and what its
// agent knows with them.
func (c *Core) tasksToTell(k *dcos.Task, was told) ([]wire.ExecutorTask, told) {
	var out []wire.ExecutorTask
	now := told{need: k.Asked(), serial: was.serial}
	for m := range c.view.TasksIn(k) {
		if m.Ended() {
			continue
		}
		t := wire.ExecutorTask{ID: m.ID, Serial: m.Serial, Group: m.Group, GraceMillis: -1}
		if m.Kill != nil {
			if now.kills == nil {
				now.kills = make(map[uint64]dcos.Index)
			}
			now.kills[m.Serial], t.Kills = m.Kill.At, uint64(m.Kill.At)
			if m.Kill.GraceMillis != nil {
				t.GraceMillis = *m.Kill.GraceMillis
			}
		}
		if m.Serial <= was.serial && now.kills[m.Serial] == was.kills[m.Serial] {
			continue
		}
		if m.Serial > was.serial && undelivered(m) {
			var err error
			if t.Info, err = convert.WholeTask(m, c.openInline); err != nil {
				failed := dcos.TaskUpdate{State: dcos.MesosFailed, Reason: dcos.ReasonLaunch, Message: err.Error()}
				c.proposeAlone(k.Node, state.ExecutorReports{Node: k.Node, Reports: []state.ExecutorReport{{Container: k.ID, Task: m.ID, Epoch: m.Epoch, Update: failed}}})
				continue
			}
		}
		now.serial = max(now.serial, m.Serial)
		out = append(out, t)
	}
	return out, now
}

// openInline opens the secrets that came with a task.
func (c *Core) openInline(sealed []byte) ([]byte, error) {
	if c.keys == nil {
		return nil, errNoKeys
	}
	return c.keys().OpenSecret(dcos.InlineSecret, sealed)
}

// undelivered reports whether the executor of a task may not have got it yet.
func undelivered(m *dcos.FrameworkTask) bool {
	return m.State() == dcos.MesosStaging || m.State() == dcos.MesosUnreachable && m.Reachable == dcos.MesosStaging
}

// pieces cuts what is said about executors into pieces of about assignBytes, between groups,
// and yields each with its estimated size.
func pieces(all []wire.ExecutorTasks) iter.Seq2[wire.ExecutorTasks, int] {
	return func(yield func(wire.ExecutorTasks, int) bool) {
		for _, x := range all {
			for rest, first := x.Tasks, true; first || len(rest) > 0; first = false {
				n, size := 0, executorTaskBytes+len(x.Task)
				for ; n < len(rest) && (size < assignBytes || rest[n].Group != 0 && rest[n].Group == rest[n-1].Group); n++ {
					size += executorTaskBytes + len(rest[n].ID) + len(rest[n].Info)
				}
				x.Tasks, rest = rest[:n], rest[n:]
				if !yield(x, size) {
					return
				}
			}
		}
	}
}

// executorNode returns the node whose agent must hear of a change of a framework's task, or "".
func executorNode(ch state.Change) dcos.NodeID {
	old, _ := ch.Old.(*dcos.FrameworkTask)
	m, _ := ch.New.(*dcos.FrameworkTask)
	if m == nil || m.Kind != dcos.ExecutorCustom || old != nil && old.Serial == m.Serial && old.Kill == m.Kill {
		return ""
	}
	return m.Node
}

// updatedTask returns the live task that a node's status with an Update is about, or nil.
func (c *Core) updatedTask(from dcos.NodeID, st *dcos.Status) *dcos.FrameworkTask {
	k, ok := c.view.Task(st.Task)
	if !ok || k.Node != from || k.Epoch != st.Epoch {
		return nil
	}
	if of := c.customExecutor(k); of != nil {
		if m, ok := c.view.FrameworkTask(of.ID, st.Update.Task); ok && m.Container == k.ID && m.Serial == st.Update.Serial && !m.Ended() {
			return m
		}
	}
	return nil
}

// advances reports whether a status changes the state of its task. Of the updates of an
// executor's task, which may go back and forth, only the first, the first TASK_RUNNING and
// the last do.
func (c *Core) advances(from dcos.NodeID, st *dcos.Status) bool {
	if st.Update == nil {
		return c.view.ChangesState(from, st)
	}
	m := c.updatedTask(from, st)
	if m == nil {
		return false
	}
	next := st.Update.State
	return next.Terminal() || next == dcos.MesosStarting && m.State() == dcos.MesosStaging || next == dcos.MesosRunning && m.StartedAt == 0
}

// executorReports returns the updates among a node's statuses that the state can use.
func (c *Core) executorReports(from dcos.NodeID, statuses []dcos.Status) (out []state.ExecutorReport) {
	for i := range statuses {
		st := &statuses[i]
		if st.Update == nil {
			continue
		}
		if m := c.updatedTask(from, st); m != nil {
			u := dcos.TaskUpdate{State: st.Update.State, Source: dcos.SourceAgent, Reason: st.Reason, Message: st.Message, Status: st.Update.Status}
			if copy(u.ID[:], st.Update.UUID) > 0 {
				u.Source = dcos.SourceExecutor
			}
			out = append(out, state.ExecutorReport{Container: st.Task, Task: m.ID, Epoch: m.Epoch, Update: u})
		}
	}
	return out
}

func (c *Core) onToExecutor(m ToExecutor) {
	if !c.leads || len(m.Data) > dcos.MaxExecutorMessage {
		return
	}
	k, ok := c.view.Task(m.Task)
	if !ok || c.customExecutor(k) == nil {
		return
	}
	if n := c.nodes[k.Node]; n != nil && n.sess != nil && n.sess.open && launch.Frameworks.In(n.sess.hello.Features) {
		c.send(n.sess, wire.ExecutorMessage(m))
	}
}

// onExecutorMessage passes on a message from an executor that runs on the session's node.
func (c *Core) onExecutorMessage(s *session, m wire.ExecutorMessage) {
	if k, ok := c.view.Task(m.Task); ok && k.Node == s.node() && c.customExecutor(k) != nil {
		c.do(FromExecutor(m))
	}
}
