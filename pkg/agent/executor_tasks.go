package agent

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/resource"
)

// Limits of an executor's updates.
const (
	// keptUUIDs is how many updates of a task are recognized if they are sent again.
	keptUUIDs = 32
	// While so many updates, or so many bytes of them, wait for a master, an executor can
	// report only the first state and the end of each task.
	maxWaitingUpdates = 4096
	maxWaitingBytes   = 16 << 20
)

// heldTask is a task that was delivered to its executor and has not ended.
type heldTask struct {
	serial uint64
	id     string
	uuids  []dcos.UpdateID // of its newest updates
	// kills and graceMillis are those of wire.ExecutorTask. Each session brings them again.
	kills       uint64
	graceMillis int64
}

func (h *heldTask) kill() ExecutorEvent {
	return ExecutorEvent{Kind: EventKill, ID: h.id, GraceMillis: h.graceMillis}
}

func (x *executor) heldInOrder() []*heldTask {
	return slices.SortedFunc(maps.Values(x.held), func(a, b *heldTask) int { return cmp.Compare(a.serial, b.serial) })
}

// heldTasks returns the number of tasks that all executors hold.
func (c *Core) heldTasks() (n int) {
	for _, t := range c.executors {
		n += len(t.exec.held)
	}
	return n
}

// executorRecord is a change of an executor in the checkpoint. It never holds a TaskInfo,
// which may have secrets.
type executorRecord struct {
	Task dcos.TaskID   `cbor:"1,keyasint"`
	Size *executorSize `cbor:"2,keyasint,omitempty"`
	// Serial was delivered. With an ID, that task is held and has had the updates in UUIDs,
	// or has Ended.
	Serial uint64          `cbor:"3,keyasint,omitempty"`
	ID     string          `cbor:"4,keyasint,omitempty"`
	UUIDs  []dcos.UpdateID `cbor:"5,keyasint,omitempty"`
	Ended  bool            `cbor:"6,keyasint,omitempty"`
}

type executorSize struct {
	CPUs resource.Scalar `cbor:"1,keyasint"`
	Mem  resource.Scalar `cbor:"2,keyasint"`
}

// applyToExecutor makes a change, when it happens and when the checkpoint is replayed.
func (t *task) applyToExecutor(r *executorRecord) {
	if t.exec == nil {
		t.exec = &executor{}
	}
	x := t.exec
	if r.Size != nil {
		t.setSize(*r.Size)
	}
	x.delivered = max(x.delivered, r.Serial)
	if r.ID == "" || r.Ended {
		delete(x.held, r.ID)
		return
	}
	if x.held == nil {
		x.held = make(map[string]*heldTask)
	}
	h := x.held[r.ID]
	if h == nil {
		h = &heldTask{serial: r.Serial, id: r.ID}
		x.held[r.ID] = h
	}
	h.uuids = append(h.uuids, r.UUIDs...)
	h.uuids = h.uuids[max(0, len(h.uuids)-keptUUIDs):]
}

// snapshotExecutor records all that the checkpoint holds of an executor, besides its launch.
func (c *Core) snapshotExecutor(t *task) {
	c.record(record{Executor: &executorRecord{Task: t.id(), Serial: t.exec.delivered}})
	for _, h := range t.exec.heldInOrder() {
		c.record(record{Executor: &executorRecord{Task: t.id(), Serial: h.serial, ID: h.id, UUIDs: h.uuids}})
	}
}

// takeTasks handles what the leader says about an executor.
func (c *Core) takeTasks(now time.Time, m wire.ExecutorTasks) {
	t := c.executors[m.Task]
	if t == nil || t.rec.Stop != "" {
		return // the executor's end is that of its tasks
	}
	c.sizeExecutor(t, m.Need)
	for _, k := range m.Tasks {
		c.takeTask(now, t, k)
	}
	killed := c.killQueued(now, t)
	c.deliver(now, t)
	if killed && t.exec.delivered == 0 && len(t.exec.queue) == 0 { // it would wait for ever
		c.stop(now, t, "its tasks were killed before it got any")
	}
}

func (c *Core) takeTask(now time.Time, t *task, k wire.ExecutorTask) {
	x := t.exec
	at, queued := slices.BinarySearchFunc(x.queue, k.Serial, func(q wire.ExecutorTask, serial uint64) int { return cmp.Compare(q.Serial, serial) })
	switch h := x.held[k.ID]; {
	case h != nil && h.serial == k.Serial:
		again := k.Kills != h.kills
		h.kills, h.graceMillis = k.Kills, k.GraceMillis
		if again && k.Kills > 0 && x.stream != 0 {
			c.tell(t, h.kill())
		}
	case queued:
		x.queue[at].Kills = k.Kills
	case c.outbox.holdsUpdate(t.id(), k.Serial): // that is its end
	case k.Serial <= x.delivered || len(k.Info) == 0:
		// Either the leader is about to see its end, or masters were restored to a time
		// before it.
		c.endTaskOf(now, t, k, dcos.MesosGone, dcos.ReasonReconciliation, "its executor no longer has it")
	default:
		x.queue = slices.Insert(x.queue, at, k)
	}
}

// killQueued ends the tasks that must be killed and were not delivered, with the rest of
// their groups. It reports whether there were any.
func (c *Core) killQueued(now time.Time, t *task) bool {
	x, groups := t.exec, make(map[uint64]bool)
	for _, k := range x.queue {
		if k.Kills > 0 && k.Group != 0 {
			groups[k.Group] = true
		}
	}
	before := len(x.queue)
	x.queue = slices.DeleteFunc(x.queue, func(k wire.ExecutorTask) bool {
		if k.Kills == 0 && !groups[k.Group] {
			return false
		}
		c.endTaskOf(now, t, k, dcos.MesosKilled, dcos.ReasonKilled, "killed before its executor got it")
		return true
	})
	return len(x.queue) < before
}

// deliver gives the queued tasks to a subscribed executor. The checkpoint knows of it first,
// so a crash may lose a delivery but never repeats one.
func (c *Core) deliver(now time.Time, t *task) {
	x := t.exec
	if x.stream == 0 {
		return
	}
	for len(x.queue) > 0 {
		n, ev := 1, ExecutorEvent{Kind: EventLaunch}
		if group := x.queue[0].Group; group != 0 {
			for ev.Kind = EventLaunchGroup; n < len(x.queue) && x.queue[n].Group == group; {
				n++
			}
		}
		taken := slices.ContainsFunc(x.queue[:n], func(k wire.ExecutorTask) bool { return x.held[k.ID] != nil })
		for _, k := range x.queue[:n] {
			if taken {
				c.endTaskOf(now, t, k, dcos.MesosDropped, dcos.ReasonReconciliation, "its executor still runs an earlier task with the same id")
				continue
			}
			r := &executorRecord{Task: t.id(), Serial: k.Serial, ID: k.ID}
			t.applyToExecutor(r)
			c.record(record{Executor: r})
			ev.Data = append(ev.Data, k.Info)
		}
		if !taken {
			c.tell(t, ev)
		}
		x.queue = x.queue[n:]
	}
	x.queue = nil
}

// dropUndelivered ends the tasks that were sent on an earlier stream and did not arrive: the
// executor has never reported them, and does not list them now.
func (c *Core) dropUndelivered(now time.Time, t *task, listed []string) {
	slices.Sort(listed)
	for _, h := range t.exec.heldInOrder() {
		if _, found := slices.BinarySearch(listed, h.id); !found && len(h.uuids) == 0 {
			c.recordUpdate(now, t, &executorRecord{Serial: h.serial, ID: h.id, Ended: true}, dcos.Status{
				Reason: dcos.ReasonReboot, Message: "it was lost on the way to its executor, whose connection to the agent broke",
				Update: &dcos.ExecutorUpdate{Task: h.id, Serial: h.serial, State: dcos.MesosDropped},
			})
		}
	}
}

// takeUpdate stores an update and then acknowledges it. One that is stored already, or is
// about a task that has ended, is only acknowledged.
func (c *Core) takeUpdate(now time.Time, t *task, u TaskUpdate) error {
	if h := t.exec.held[u.ID]; h != nil && !slices.Contains(h.uuids, u.UUID) {
		if !u.State.Terminal() && len(h.uuids) > 0 && c.outbox.fullOfUpdates(t.id()) {
			return fmt.Errorf("%w: too many updates of this executor wait for a master: send it again later", dcos.ErrUnavailable)
		}
		c.recordUpdate(now, t, &executorRecord{Serial: h.serial, ID: h.id, UUIDs: []dcos.UpdateID{u.UUID}, Ended: u.State.Terminal()},
			dcos.Status{Message: u.Message, Update: &dcos.ExecutorUpdate{Task: h.id, Serial: h.serial, State: u.State, UUID: u.UUID[:], Status: u.Status}})
	}
	c.tell(t, ExecutorEvent{Kind: EventAcknowledged, ID: u.ID, UUID: u.UUID})
	return nil
}

// endTaskOf reports the end of a task that its executor does not have.
func (c *Core) endTaskOf(now time.Time, t *task, k wire.ExecutorTask, state dcos.MesosState, why dcos.Reason, text string) {
	c.reportOf(now, dcos.Status{
		Task: t.id(), Epoch: t.rec.Launch.Epoch, Reason: why, Message: text, Update: &dcos.ExecutorUpdate{Task: k.ID, Serial: k.Serial, State: state},
	})
}

// recordUpdate puts an update into the outbox, in one record with the change that it makes.
func (c *Core) recordUpdate(now time.Time, t *task, r *executorRecord, s dcos.Status) {
	r.Task, s.Task, s.Epoch = t.id(), t.id(), t.rec.Launch.Epoch
	t.applyToExecutor(r)
	s = c.number(now, s)
	c.record(record{Executor: r, Status: &s})
}

// holdsUpdate reports whether an update of an executor's task waits for its acknowledgement.
func (o *outbox) holdsUpdate(id dcos.TaskID, serial uint64) bool {
	for i := range o.items {
		if s := &o.items[i].status; s.Update != nil && s.Update.Serial == serial && s.Task == id {
			return true
		}
	}
	return false
}

// fullOfUpdates reports whether an executor has used up its share of the outbox.
func (o *outbox) fullOfUpdates(id dcos.TaskID) bool {
	count, size := 0, 0
	for i := range o.items {
		if s := &o.items[i].status; s.Update != nil && s.Task == id {
			count, size = count+1, size+len(s.Update.Status)
		}
	}
	return count >= maxWaitingUpdates || size >= maxWaitingBytes
}

// turns decides which statuses of executors may be on their way. A leader may skip a status
// and take a later one, so each task of an executor sends one update at a time, and the
// executor's end waits for all of them. The zero value has seen no status.
type turns map[turn]bool

type turn struct {
	executor dcos.TaskID
	serial   uint64 // 0 for any task
}

// waits reports whether a status must wait for one that was passed before.
func (w *turns) waits(s *dcos.Status) bool {
	if s.Update == nil {
		return (*w)[turn{executor: s.Task}] && s.State.Terminal()
	}
	if *w == nil {
		*w = make(turns)
	}
	own := turn{s.Task, s.Update.Serial}
	behind := (*w)[own]
	(*w)[own], (*w)[turn{executor: s.Task}] = true, true
	return behind
}
