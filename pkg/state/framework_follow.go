package state

import (
	"cmp"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// The tasks of frameworks follow their containers. putTask only notes a change, and the tasks
// follow at the end of the command: following may write other containers, whose old rows the
// command may still hold.

// containerChange is a change of the container of a framework.
type containerChange struct {
	app           *dcos.App
	before, after *dcos.Task
}

// maxSwept is how many ended containers one entry removes.
const maxSwept = 10_000

// sweepContainers removes the apps of containers that have ended in earlier entries. Readers of
// the change feed thus find the app of a task that has just ended.
func (x *txn) sweepContainers() {
	for range min(x.t.frameworks.ended.Len(), maxSwept) {
		id, _, _ := x.t.frameworks.ended.Min()
		row, _ := x.t.apps.Get(string(id)) // the index follows the apps
		x.dropApp(row)
	}
}

func (x *txn) followContainers() {
	for i := 0; i < len(x.unfollowed); i++ { // following may add more
		x.follow(x.unfollowed[i])
	}
	x.unfollowed = x.unfollowed[:0]
}

func (x *txn) follow(c containerChange) {
	of, before, k := c.app.Framework, c.before, c.after
	same := before.State == k.State && before.Goal == k.Goal && before.Unreachable == k.Unreachable
	if same && (before.StatusSeq == k.StatusSeq || of.Kind == dcos.ExecutorCustom) {
		return // only its resources have changed
	}
	for _, old := range slices.Collect(View{x.t}.TasksIn(k)) {
		if old.Ended() {
			continue
		}
		m := *old
		if k.Hold != nil {
			m.IP = k.Hold.IP
		}
		x.followTask(c, &m, slices.Index(of.Tasks, m.ID))
		if m.Latest.ID != old.Latest.ID || m.Kill != old.Kill || m.IP != old.IP {
			x.saveTask(old, &m)
		}
	}
	if of.Kind == dcos.ExecutorDefault && k.State.Terminal() {
		x.passOnExecutor(of, k.Node)
	}
}

// followTask adds the updates that a change of its container means for a task, which is number
// i of a command or a group.
func (x *txn) followTask(c containerChange, m *dcos.FrameworkTask, i int) {
	k := c.after
	if k.Goal == dcos.GoalStop && c.before.Goal != dcos.GoalStop {
		x.noteStop(k, m)
	}
	switch {
	case k.Unreachable != 0 && c.before.Unreachable == 0:
		m.Reachable = m.State()
		x.addUpdate(m, dcos.TaskUpdate{State: dcos.MesosUnreachable, Reason: dcos.ReasonAgentRemoved, Message: "its node is lost", Checks: m.Latest.Checks})
	case k.Live() && k.Unreachable == 0 && c.before.Unreachable != 0:
		x.addUpdate(m, dcos.TaskUpdate{State: m.Reachable, Reason: dcos.ReasonAgentBack, Message: "its node is back", Checks: m.Latest.Checks})
	case k.Unreachable != 0:
	case m.Kind != dcos.ExecutorCustom:
		x.followProcess(c, m, i)
	case k.State == dcos.TaskLost:
		x.addUpdate(m, lostUpdate(k, m))
	case k.State.Terminal():
		x.addUpdate(m, executorEnded(k, m))
	}
}

// noteStop records in a task that its container was told to stop.
func (x *txn) noteStop(k *dcos.Task, m *dcos.FrameworkTask) {
	if m.Kill == nil {
		if n, ok := x.t.nodes.Get(string(k.Node)); ok && n.Drain != nil {
			m.Kill = &dcos.TaskKill{At: x.t.index, Reason: dcos.ReasonAgentDraining, Message: k.Message}
		} else if m.Kind != dcos.ExecutorCustom { // which is told to shut down, not to kill
			m.Kill = &dcos.TaskKill{At: x.t.index, Message: k.Message}
		}
	}
	if m.Kind != dcos.ExecutorCustom && m.State() == dcos.MesosRunning && x.t.capabilities(m.Framework).Has(dcos.CapTaskKillingState) {
		x.addUpdate(m, dcos.TaskUpdate{State: dcos.MesosKilling, Source: dcos.SourceExecutor, Checks: m.Latest.Checks})
	}
}

// followProcess adds the updates that Mesos' own executors would send. An agent may leave out
// states that have passed quickly; frameworks expect each of them.
func (x *txn) followProcess(c containerChange, m *dcos.FrameworkTask, i int) {
	k, state, exit := c.after, c.after.State, c.after.Exit
	if m.Kind == dcos.ExecutorDefault {
		s := k.Container(i)
		if state, exit = s.State, nil; s.Ended() {
			exit = new(s.Exit())
		}
		if state == dcos.TaskKilled && k.State == dcos.TaskLost && k.Exit != nil { // stopped in a shutdown
			state = dcos.TaskLost
		}
	}
	checks := checksOf(c.app, k.Health, i)
	ran := state == dcos.TaskRunning || state == dcos.TaskFinished || exit != nil && k.Reason != dcos.ReasonLaunch
	if m.State() == dcos.MesosStaging && (ran || state == dcos.TaskStarting) {
		x.addUpdate(m, dcos.TaskUpdate{State: dcos.MesosStarting, Source: dcos.SourceExecutor})
	}
	if m.State() == dcos.MesosStarting && ran {
		x.addUpdate(m, dcos.TaskUpdate{State: dcos.MesosRunning, Source: dcos.SourceExecutor})
	}
	switch was := m.Latest.Checks; {
	case state == dcos.TaskLost:
		x.addUpdate(m, lostUpdate(k, m))
	case state.Terminal():
		m.Exit = exit
		u := processEnded(k, m, state)
		u.Checks = cmp.Or(checks, was)
		x.addUpdate(m, u)
	case m.State() == dcos.MesosRunning && checks != was:
		u := dcos.TaskUpdate{State: dcos.MesosRunning, Source: dcos.SourceExecutor, Reason: dcos.ReasonCheck, Checks: checks}
		if (checks^was)&(dcos.CheckHealthy|dcos.CheckUnhealthy) != 0 {
			u.Reason = dcos.ReasonHealth
		}
		x.addUpdate(m, u)
	}
}

// checksOf returns the results of the checks of one container of a pod, or of an app for 0.
func checksOf(a *dcos.App, h dcos.Health, container int) (out dcos.CheckResult) {
	r := h.Results()
	for i := range min(len(a.HealthChecks), dcos.MaxHealthChecks) {
		switch bit := uint8(1) << i; {
		case int(a.HealthChecks[i].Container) != container:
		case r.Failing&bit != 0:
			out = dcos.CheckUnhealthy
		case r.Seen&bit != 0 && out == 0:
			out = dcos.CheckHealthy
		}
	}
	if a.InfoCheck != nil && int(a.InfoCheck.Container) == container && r.Checked {
		out = out.WithInfo(r.Result)
	}
	return out
}

// processEnded returns the last update of a command, or of a task of a group, that has ended
// in a state.
func processEnded(k *dcos.Task, m *dcos.FrameworkTask, state dcos.TaskState) dcos.TaskUpdate {
	u := dcos.TaskUpdate{State: dcos.MesosFailed, Source: dcos.SourceExecutor, Reason: k.Reason, Message: k.Message}
	switch {
	case state == dcos.TaskKilled && k.Reason.Preempts():
		return preemptedUpdate(k)
	case state == dcos.TaskFinished:
		u.State, u.Reason = dcos.MesosFinished, ""
		if m.Kind == dcos.ExecutorDefault { // the pod's message is about another container
			u.Message = ""
		}
	case state == dcos.TaskKilled && k.State == dcos.TaskFailed:
		u.State, u.Reason, u.Message = dcos.MesosKilled, "", shorten("another task of its group has failed: "+k.Message, dcos.MaxMessage)
	case state == dcos.TaskKilled:
		if u.State = dcos.MesosKilled; u.Reason == dcos.ReasonKilled && m.StartedAt != 0 {
			u.Reason = ""
		}
	case m.Exit != nil && m.Exit.OOM:
		u.Reason = dcos.ReasonMemory
	}
	if m.StartedAt == 0 || u.Reason == dcos.ReasonMemory || u.Reason == dcos.ReasonDisk {
		u.Source = dcos.SourceAgent
	}
	return u
}

// executorEnded returns the last update of a task that its custom executor has left behind.
func executorEnded(k *dcos.Task, m *dcos.FrameworkTask) dcos.TaskUpdate {
	if k.Preempted() {
		return preemptedUpdate(k)
	}
	u := dcos.TaskUpdate{State: dcos.MesosFailed, Source: dcos.SourceAgent, Reason: k.Reason, Message: shorten("its executor has ended: "+k.Message, dcos.MaxMessage)}
	if k.Reason == "" || k.Reason == dcos.ReasonCommand || k.Reason == dcos.ReasonKilled {
		u.Reason = dcos.ReasonExitUnknown
	}
	if m.Kill != nil || k.Goal == dcos.GoalStop {
		u.State = dcos.MesosKilled
	}
	return u
}

// preemptedUpdate returns the last update of a task whose revocable resources were taken back.
func preemptedUpdate(k *dcos.Task) dcos.TaskUpdate {
	return dcos.TaskUpdate{State: dcos.MesosGone, Source: dcos.SourceAgent, Reason: dcos.ReasonEvicted, Message: k.Message}
}

// lostUpdate returns the last update of a task whose container is lost. Only
// TASK_GONE_BY_OPERATOR ends a task that may still run somewhere.
func lostUpdate(k *dcos.Task, m *dcos.FrameworkTask) dcos.TaskUpdate {
	u := dcos.TaskUpdate{State: dcos.MesosGone, Reason: k.Reason, Message: k.Message}
	switch {
	case k.Preempted():
		return preemptedUpdate(k)
	case k.Reason == dcos.ReasonAgentLost:
		u.State, u.Reason = dcos.MesosGoneByOperator, dcos.ReasonAgentRemoved
	case k.Reason == dcos.ReasonAgentRemoved:
		u.State, u.Reason = dcos.MesosGoneByOperator, dcos.ReasonAgentGone
	case m.State() == dcos.MesosStaging && m.Kill != nil:
		u.State, u.Reason = dcos.MesosKilled, dcos.ReasonKilled
	}
	return u
}

// passOnExecutor gives the resources of a default executor to its oldest group, after the
// group that held them has ended.
func (x *txn) passOnExecutor(of *dcos.FrameworkOf, node dcos.NodeID) {
	old, ok := View{x.t}.Executor(of.ID, node, of.Executor)
	if !ok || old.Hold == nil || !old.Hold.Guest {
		return
	}
	k := *old
	k.Hold = holdOf(old)
	k.Hold.Guest = false
	x.t.draw(&k, of.Resources, 1)
	x.putTask(old, &k)
}
