package state

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// The tables of the tasks of frameworks (dcos.FrameworkTask). A task moves from the first to
// the second when its end is acknowledged.
const (
	TableFrameworkTasks Table = 36
	TableCompletedTasks Table = 37
)

// Limits of the tasks of frameworks.
const (
	// MaxFrameworkTasks is how many tasks that have not ended one framework may have.
	MaxFrameworkTasks = 250_000
	// MaxUnacknowledged is the number of ended tasks and of operations from which a framework
	// may launch nothing until it has acknowledged some.
	MaxUnacknowledged = 20_000
	// MaxFrameworkBytes bounds FrameworkUse.Bytes. Beyond it launches are refused, and updates
	// lose their Status.
	MaxFrameworkBytes = 256 << 20
	// MaxUpdates is how many updates of one task wait. Beyond it older ones are left out.
	MaxUpdates = 32
	// MaxCompletedTasks bounds the history of a framework, and MaxAllCompletedTasks those of all.
	MaxCompletedTasks    = 1000
	MaxAllCompletedTasks = 10_000
	// maxReported is how many uuids of its executor a task remembers.
	maxReported = 64
	// maxCompletedInfo is the size of the largest Info that the history keeps.
	maxCompletedInfo = 8 << 10
)

var (
	frameworkTaskRows = plain[dcos.FrameworkTask]{table: TableFrameworkTasks, name: "framework-tasks", key: func(m *dcos.FrameworkTask) string {
		return frameworkKey(m.Framework, m.ID)
	}}
	completedRows = plain[dcos.FrameworkTask]{table: TableCompletedTasks, name: "completed-tasks", key: func(m *dcos.FrameworkTask) string {
		return frameworkKey(m.Framework, serialText(m.Completed, 13))
	}}
)

var frameworkTaskObject = object{
	rows: frameworkTaskRows.indexedKind(func(t *tables, m *dcos.FrameworkTask) error {
		if f, ok := (View{t}).Framework(m.Framework); !ok || f.Removed() {
			return fmt.Errorf("task %s names framework %s, which does not exist", m.ID, m.Framework)
		}
		if k, ok := t.tasks.Get(string(m.Container.Row())); !m.Ended() && (!ok || !k.Live() || t.frameworkOf(k) == nil) {
			return fmt.Errorf("task %s of framework %s has not ended, but has no container", m.ID, m.Framework)
		}
		t.frameworks.reindexTask(nil, m)
		return m.Check()
	}),
	commands: []*command{
		defineItem(224, "accept", (*txn).accept, nil).since(4),
		defineItem(225, "kill-framework-tasks", (*txn).killFrameworkTasks, func(c KillFrameworkTasks) string {
			return fmt.Sprintf("%.255s: %s", c.Framework, shorten(strings.Join(c.Tasks[:min(len(c.Tasks), 10)], " "), maxRunText))
		}).since(4),
		define(226, "shutdown-executor", (*txn).shutdownExecutor, nil).since(4),
		define(227, "acknowledge", (*txn).acknowledge, nil).since(4),
		defineItem(229, "executor-reports", (*txn).executorReports, nil).since(4),
	},
}

var completedTaskObject = object{
	rows: completedRows.indexedKind(func(t *tables, m *dcos.FrameworkTask) error {
		t.frameworks.countCompleted(m.Framework, 1)
		return dcos.CheckMesosID("framework", string(m.Framework))
	}),
}

// nextSerial returns a number above all that it has returned, in this entry or an earlier one.
// No entry is large enough to use up its 2^24.
func (x *txn) nextSerial() uint64 {
	x.serials++
	return uint64(x.t.index)<<24 + x.serials
}

// serialText returns a serial in at least width letters and digits. Texts of the same
// length sort like their numbers.
func serialText(serial uint64, width int) string {
	text := strconv.FormatUint(serial, 36)
	return "0000000000000"[:max(0, width-len(text))] + text
}

// setFrameworkTask writes a task. All writes must go through it. before is nil for a new
// task, after for a removed one.
func (x *txn) setFrameworkTask(before, after *dcos.FrameworkTask) {
	if after == nil {
		frameworkTaskRows.remove(x, frameworkTaskRows.key(before))
	} else {
		frameworkTaskRows.put(x, after)
	}
	x.t.frameworks.reindexTask(before, after)
}

// addUpdate appends an update to a copy of a task, which the caller writes with saveTask.
func (x *txn) addUpdate(m *dcos.FrameworkTask, u dcos.TaskUpdate) {
	if u.State == dcos.MesosKilled && m.Kill != nil && m.Kill.Reason != "" {
		u.Reason, u.Message = m.Kill.Reason, cmp.Or(m.Kill.Message, u.Message)
		if n, ok := x.t.nodes.Get(string(m.Node)); ok && u.Reason == dcos.ReasonAgentDraining && n.Drain != nil && n.Drain.Remove {
			u.State = dcos.MesosGoneByOperator
		}
	}
	if u.State >= dcos.MesosDropped && u.State != dcos.MesosUnreachable {
		u.State = u.State.For(x.t.capabilities(m.Framework))
	}
	if u.ID == (dcos.UpdateID{}) {
		u.ID = dcos.NewUpdateID(m.Framework, x.nextSerial())
	}
	u.At = x.t.time
	m.Updates = append(withRoomFor(m.Updates, &u), u)
	m.Latest = u
	m.Latest.Status = nil
	if u.State == dcos.MesosRunning && m.StartedAt == 0 {
		m.StartedAt = x.t.time
	}
	if u.State.Terminal() {
		m.Sealed, m.Data, m.Reported = nil, nil, nil
	}
}

// withRoomFor returns a copy of a queue of updates to which u can be appended. News of checks
// replace the last ones. A full queue loses its oldest update that repeats a state, or else
// its second: the first may be on its way.
func withRoomFor(queue []dcos.TaskUpdate, u *dcos.TaskUpdate) []dcos.TaskUpdate {
	out := append(make([]dcos.TaskUpdate, 0, len(queue)+1), queue...)
	last := len(out) - 1
	ofChecks := u.Reason == dcos.ReasonHealth || u.Reason == dcos.ReasonCheck
	switch {
	case last > 0 && ofChecks && out[last].Reason == u.Reason && out[last].State == u.State:
		return out[:last]
	case len(out) < MaxUpdates:
		return out
	}
	for i := 1; i <= last; i++ {
		if out[i].State == out[i-1].State {
			return slices.Delete(out, i, i+1)
		}
	}
	return slices.Delete(out, 1, 2)
}

func (t *tables) capabilities(id dcos.FrameworkID) dcos.Capabilities {
	if f, ok := (View{t}).Framework(id); ok {
		return f.Capabilities
	}
	return 0
}

// saveTask writes a changed task. If it has ended while its container goes on, the container
// gives up its resources.
func (x *txn) saveTask(before, after *dcos.FrameworkTask) {
	x.setFrameworkTask(before, after)
	if before.Ended() || !after.Ended() || after.Kind == dcos.ExecutorCommand {
		return
	}
	if old, ok := x.task(after.Container.Row()); ok && old.Live() {
		k := *old
		x.t.draw(&k, after.Resources, -1)
		x.putTask(old, &k)
	}
}

func (x *txn) executorReports(c ExecutorReports) Item {
	return Item{Errs: each(c.Reports, func(r ExecutorReport) error { return x.report(c.Node, &r) })}
}

func (x *txn) report(from dcos.NodeID, r *ExecutorReport) error {
	old, err := x.reportedTask(from, r)
	if err != nil {
		return err
	}
	m, u := *old, r.Update
	if len(u.Status) > dcos.MaxUpdateStatus || (View{x.t}).FrameworkUse(m.Framework).Bytes > MaxFrameworkBytes {
		u.Status = nil
	}
	u.Message, u.Reason = shorten(u.Message, dcos.MaxMessage), dcos.Reason(shorten(string(u.Reason), dcos.MaxName))
	if u.ID != (dcos.UpdateID{}) {
		m.Reported = slices.Concat(m.Reported[max(0, len(m.Reported)-maxReported+1):], []dcos.UpdateID{u.ID})
	}
	x.addUpdate(&m, u)
	x.saveTask(old, &m)
	return nil
}

// reportedTask returns the task of a report, or an error if the report must not be applied.
func (x *txn) reportedTask(from dcos.NodeID, r *ExecutorReport) (*dcos.FrameworkTask, error) {
	var of *dcos.FrameworkOf
	if k, ok := x.task(r.Container); ok && k.Node == from && k.Live() && k.Unreachable == 0 {
		of = x.t.frameworkOf(k)
	}
	if of == nil || of.Kind != dcos.ExecutorCustom {
		return nil, fmt.Errorf("%w: executor in %.600s on node %.255s", dcos.ErrNotFound, r.Container, from)
	}
	switch m, ok := (View{x.t}).FrameworkTask(of.ID, r.Task); {
	case !ok || m.Container != r.Container || r.Epoch != 0 && r.Epoch != m.Epoch:
		return nil, fmt.Errorf("%w: task %.255s of executor %s", dcos.ErrNotFound, r.Task, of.Executor)
	case r.Update.State == dcos.MesosStaging || r.Update.State == dcos.MesosUnreachable || r.Update.State >= dcos.MesosUnknown || r.Update.Source > dcos.SourceExecutor:
		return nil, fmt.Errorf("%w: task %s: an executor cannot report %s", dcos.ErrInvalid, m.ID, r.Update.State)
	case m.Ended() || slices.Contains(m.Reported, r.Update.ID):
		return nil, fmt.Errorf("%w: task %s has ended, or has this update already", dcos.ErrConflict, m.ID)
	default:
		return m, nil
	}
}

func (x *txn) acknowledge(c Acknowledge) error {
	v := View{x.t}
	for _, a := range c.Tasks {
		old, ok := v.FrameworkTask(c.Framework, a.ID)
		if !ok || len(old.Updates) == 0 || old.Updates[0].ID != a.Update {
			continue
		}
		m := *old
		m.Updates = append([]dcos.TaskUpdate(nil), old.Updates[1:]...) // lets go of the first
		if m.Ended() && len(m.Updates) == 0 {
			x.complete(old, &m)
		} else {
			x.setFrameworkTask(old, &m)
		}
	}
	for _, a := range c.Operations {
		if op, ok := v.Operation(c.Framework, a.ID); ok && op.Update == a.Update {
			x.setOperation(op, nil)
		}
	}
	return nil
}

// complete moves a task to the history, as m. If the history as a whole is full, the
// framework with the most tasks in it gives up its oldest.
func (x *txn) complete(old, m *dcos.FrameworkTask) {
	x.setFrameworkTask(old, nil)
	m.Completed, m.Updates, m.Sealed, m.Data, m.Reported, m.Accept = x.nextSerial(), nil, nil, nil, nil, ""
	if len(m.Info) > maxCompletedInfo {
		m.Info = nil
	}
	completedRows.put(x, m)
	i := &x.t.frameworks
	i.countCompleted(m.Framework, 1)
	fullest, most := m.Framework, View{x.t}.FrameworkUse(m.Framework).Completed
	if most <= MaxCompletedTasks {
		if i.completed <= MaxAllCompletedTasks {
			return
		}
		i.use.Scan(func(f dcos.FrameworkID, u FrameworkUse) bool {
			if u.Completed > most {
				fullest, most = f, u.Completed
			}
			return true
		})
	}
	var oldest *dcos.FrameworkTask
	for oldest = range (View{x.t}).CompletedFrameworkTasks(fullest) {
		break
	}
	x.forgetCompleted(oldest)
}

func (x *txn) forgetCompleted(m *dcos.FrameworkTask) {
	completedRows.remove(x, completedRows.key(m))
	x.t.frameworks.countCompleted(m.Framework, -1)
}

func (i *frameworkIndex) countCompleted(f dcos.FrameworkID, by int) {
	i.completed += by
	i.changeUse(f, func(u FrameworkUse) FrameworkUse {
		u.Completed += by
		return u
	})
}

func (x *txn) killFrameworkTasks(c KillFrameworkTasks) Item {
	if len(c.Message) > dcos.MaxMessage || len(c.Reason) > dcos.MaxName || c.GraceMillis != nil && *c.GraceMillis < 0 {
		return Item{Err: fmt.Errorf("%w: a kill with a negative grace period, or a message of over %d bytes", dcos.ErrInvalid, dcos.MaxMessage)}
	}
	kill := &dcos.TaskKill{At: x.t.index, Reason: c.Reason, Message: c.Message}
	if c.GraceMillis != nil {
		kill.GraceMillis = new(min(*c.GraceMillis, dcos.MaxDelayMillis))
	}
	return Item{Errs: each(c.Tasks, func(id string) error {
		old, ok := View{x.t}.FrameworkTask(c.Framework, id)
		if !ok {
			return fmt.Errorf("%w: task %.255s of framework %.255s", dcos.ErrNotFound, id, c.Framework)
		}
		if !old.Ended() {
			x.killTask(old, *kill)
		}
		return nil
	})}
}

func (x *txn) killTask(old *dcos.FrameworkTask, kill dcos.TaskKill) {
	if k := old.Kill; k != nil {
		kill.GraceMillis, kill.Reason, kill.Message = cmp.Or(kill.GraceMillis, k.GraceMillis), cmp.Or(k.Reason, kill.Reason), cmp.Or(k.Message, kill.Message)
	}
	m := *old
	m.Kill = &kill
	x.setFrameworkTask(old, &m)
	if k, ok := x.task(m.Container.Row()); ok && (m.Kind != dcos.ExecutorCustom || k.Unreachable != 0) {
		x.stopContainer(k.ID, kill.GraceMillis, cmp.Or(kill.Message, "killed by its framework"))
	}
}

func (x *txn) shutdownExecutor(c ShutdownExecutor) error {
	var ids []dcos.TaskID
	for k := range x.t.containersOf(c.Framework, c.Node, c.Executor) {
		ids = append(ids, k.ID)
	}
	if m, ok := (View{x.t}).FrameworkTask(c.Framework, string(c.Executor)); ok && m.Kind == dcos.ExecutorCommand && m.Node == c.Node && !m.Ended() {
		ids = append(ids, m.Container)
	}
	if len(ids) == 0 {
		return fmt.Errorf("%w: executor %.255s of framework %.255s on node %.255s", dcos.ErrNotFound, c.Executor, c.Framework, c.Node)
	}
	for _, id := range ids {
		x.stopContainer(id, nil, "its framework has shut down its executor")
	}
	return nil
}

// stopContainer stops a container unless it has ended, within a grace period that may be nil.
// It gives up one that is unreachable, since nobody can stop that.
func (x *txn) stopContainer(id dcos.TaskID, grace *int64, message string) {
	old, ok := x.task(id)
	if !ok || !old.Live() {
		return
	}
	if old.Unreachable != 0 {
		x.lose(old, dcos.ReasonAgentLost, shorten("given up while its node is lost; it is stopped if the node returns: "+message, dcos.MaxMessage))
		return
	}
	k := *old
	if grace != nil {
		k.Hold = holdOf(old)
		k.Hold.KillGraceMillis = grace
	}
	if k.Goal != dcos.GoalStop {
		k.Goal, k.Message = dcos.GoalStop, message
	} else if grace == nil {
		return
	}
	x.putTask(old, &k)
}

// holdOf returns a copy of a task's hold, which shares its slices.
func holdOf(k *dcos.Task) *dcos.TaskHold {
	if k.Hold == nil {
		return &dcos.TaskHold{}
	}
	return new(*k.Hold)
}
