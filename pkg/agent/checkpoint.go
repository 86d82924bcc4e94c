package agent

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/fxamacker/cbor/v2"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// The checkpoint is a sequence of records in CBOR with integer keys. Replayed in order,
// they restore the state.

// record is one change of the checkpoint. Its fields are independent of each other.
// Their numbers are never reused.
type record struct {
	Boot string      `cbor:"1,keyasint,omitempty"`
	Seen *seen       `cbor:"2,keyasint,omitempty"`
	Task *taskRecord `cbor:"3,keyasint,omitempty"`
	// Status is added to the outbox. Acked are the numbers of statuses that leave it.
	Status *dcos.Status `cbor:"4,keyasint,omitempty"`
	Acked  []uint64     `cbor:"5,keyasint,omitempty"`
	Drop   dcos.TaskID  `cbor:"6,keyasint,omitempty"`
	// NextSeq is a lower bound for the number of the next status.
	NextSeq  uint64          `cbor:"7,keyasint,omitempty"`
	Executor *executorRecord `cbor:"231,keyasint,omitempty"`
	Wary     *bool           `cbor:"723,keyasint,omitempty"` // see volumes.wary
}

// seen identifies an assignment.
type seen struct {
	Term dcos.Term `cbor:"1,keyasint"`
	Seq  uint64    `cbor:"2,keyasint"`
}

func (s seen) before(o seen) bool { return s.Term < o.Term || s.Term == o.Term && s.Seq < o.Seq }

// phase is the progress of a task.
type phase uint8

const (
	phaseTaken   phase = iota + 1 // assigned; its process may have been started
	phaseRunning                  // its process was started
	phaseEnded                    // its end is recorded; its container may still exist
	phaseCleaned                  // only its sandbox is left
)

// taskRecord is the part of a task that survives restarts of the agent.
type taskRecord struct {
	ID dcos.TaskID `cbor:"1,keyasint"`
	// Launch is written when the task is assigned, and when it changes; other records
	// omit it.
	Launch     *dcos.Launch   `cbor:"2,keyasint,omitempty"`
	Phase      phase          `cbor:"3,keyasint"`
	Stop       string         `cbor:"4,keyasint,omitempty"` // why the task is being stopped; "" if it is not
	StopSignal int            `cbor:"5,keyasint,omitempty"`
	State      dcos.TaskState `cbor:"6,keyasint"` // last reported
	Reason     dcos.Reason    `cbor:"7,keyasint,omitempty"`
	Message    string         `cbor:"8,keyasint,omitempty"`
	Exit       *dcos.Exit     `cbor:"9,keyasint,omitempty"`
	EndedAt    dcos.Time      `cbor:"10,keyasint,omitempty"`
	Acked      bool           `cbor:"11,keyasint,omitempty"` // its end is acknowledged
	Health     dcos.Health    `cbor:"20,keyasint,omitempty"` // last reported
	// ImageCheck is the health check that its image defines.
	ImageCheck *dcos.Check `cbor:"21,keyasint,omitempty"`
	// StopReason, if set, makes the end of a stopped task a failure for this reason, or
	// an eviction.
	StopReason dcos.Reason `cbor:"70,keyasint,omitempty"`
	// GPUs are the indexes of the GPUs that it holds until nothing of it runs.
	GPUs []int `cbor:"60,keyasint,omitempty"`
	// Digests are the digests that the tags of its images stood for, as in dcos.Status.
	Digests []string `cbor:"50,keyasint,omitempty"`

	IP string `cbor:"100,keyasint,omitempty"` // in its own network

	// Containers are those of a pod, in the order of the launch. Verdict is how the pod
	// ends, once that is decided and until it has ended.
	Containers []containerRecord `cbor:"61,keyasint,omitempty"`
	Verdict    *verdict          `cbor:"62,keyasint,omitempty"`

	// Fits is the version of the launch whose size its process has.
	Fits dcos.Version `cbor:"110,keyasint,omitempty"`
	// Deadline is when its process has run for the launch's MaxRunMillis, or 0.
	Deadline dcos.Time `cbor:"226,keyasint,omitempty"`
	// Disowned means that its lease is no longer extended, see distrustHolders.
	Disowned bool `cbor:"724,keyasint,omitempty"`
}

var encMode, decMode = func() (cbor.EncMode, cbor.DecMode) {
	enc, err := cbor.CoreDetEncOptions().EncMode()
	dec, err2 := cbor.DecOptions{}.DecMode()
	if err := errors.Join(err, err2); err != nil {
		panic("agent: options of CBOR that are constants: " + err.Error())
	}
	return enc, dec
}()

// checkpoint tracks what is written to the checkpoint, and what is durable.
type checkpoint struct {
	// boot is the last boot for which the sweep was done. A run that finds another one
	// treats all older tasks as lost.
	boot    string
	pending [][]byte      // records of this step
	seq     uint64        // of the last WriteCheckpoint or Compact
	durable uint64        // the highest Seq known to be durable
	waiting []heldEffects // in the order of seq
	records int           // number of records in the journal
	acks    []uint64      // acknowledged statuses that are not in the checkpoint yet
	ackAt   time.Time     // when acks are written, if no other records are before
	// exposed means that the journal holds secrets, which an earlier version wrote.
	exposed bool
}

type heldEffects struct {
	seq     uint64
	effects []Effect
}

// record adds a record to the next checkpoint.
func (c *Core) record(r record) {
	if r.Task != nil && r.Task.Launch != nil {
		task := *r.Task
		task.Launch, r.Task = withoutSecrets(task.Launch), &task
	}
	b, err := encMode.Marshal(r)
	if err != nil {
		// Records hold only types that CBOR can encode.
		panic("agent: a record that cannot be encoded: " + err.Error())
	}
	c.checkpoint.pending = append(c.checkpoint.pending, b)
}

// putLaunch records a task with its launch.
func (c *Core) putLaunch(t *task) {
	r := t.rec
	c.record(record{Task: &r})
}

// putTask records a task without its launch.
func (c *Core) putTask(t *task) {
	r := t.rec
	r.Launch = nil
	c.record(record{Task: &r})
}

// writeCheckpoint writes the records of this step, and ties the held effects to them.
func (c *Core) writeCheckpoint() {
	d := &c.checkpoint
	if len(d.pending) > 0 && len(d.acks) > 0 {
		c.record(record{Acked: d.acks})
		d.acks, d.ackAt = nil, time.Time{}
	}
	if len(d.pending) > 0 || d.exposed {
		d.seq++
		if live := len(c.tasks) + len(c.outbox.items) + c.heldTasks(); d.exposed || d.records+len(d.pending) > 1000+8*live {
			d.pending = c.snapshot()
			d.records, d.exposed = len(d.pending), false
			c.do(Compact{Seq: d.seq, Records: d.pending})
		} else {
			d.records += len(d.pending)
			c.do(WriteCheckpoint{Seq: d.seq, Records: d.pending})
		}
		d.pending = nil
	}
	if len(c.held) == 0 {
		return
	}
	if d.seq == d.durable {
		c.out = append(c.out, c.held...)
	} else {
		d.waiting = append(d.waiting, heldEffects{d.seq, c.held})
	}
	c.held = nil
}

func (c *Core) onCheckpointed(now time.Time, ev Checkpointed) {
	d := &c.checkpoint
	d.durable = max(d.durable, min(ev.Seq, d.seq))
	n := 0
	for n < len(d.waiting) && d.waiting[n].seq <= d.durable {
		c.out = append(c.out, d.waiting[n].effects...)
		n++
	}
	d.waiting = slices.Delete(d.waiting, 0, n)
	c.flushOutbox(now)
}

// flushAcks writes acknowledgements if no other record has carried them in time.
func (c *Core) flushAcks(now time.Time) {
	d := &c.checkpoint
	if len(d.acks) > 0 && !d.ackAt.After(now) {
		c.record(record{Acked: d.acks})
		d.acks, d.ackAt = nil, time.Time{}
	}
}

// snapshot returns the whole state as records.
func (c *Core) snapshot() [][]byte {
	saved := c.checkpoint.pending
	c.checkpoint.pending = nil
	c.record(record{Boot: c.checkpoint.boot, Seen: &c.seen, NextSeq: c.outbox.next})
	if c.volumes.wary {
		c.record(record{Wary: new(true)})
	}
	for _, t := range c.sorted() {
		r := t.rec
		c.record(record{Task: &r})
		if t.exec != nil {
			c.snapshotExecutor(t)
		}
	}
	for _, i := range c.outbox.items {
		c.record(record{Status: &i.status})
	}
	out := c.checkpoint.pending
	c.checkpoint.pending = saved
	return out
}

// replay applies one record.
func (c *Core) replay(b []byte) error {
	var r record
	if err := decMode.Unmarshal(b, &r); err != nil {
		return err
	}
	if r.Boot != "" {
		c.checkpoint.boot = r.Boot
	}
	if r.Wary != nil {
		c.volumes.wary = *r.Wary
	}
	if r.Seen != nil && c.seen.before(*r.Seen) {
		c.seen = *r.Seen
	}
	c.outbox.next = max(c.outbox.next, r.NextSeq)
	if r.Task != nil {
		if err := c.replayTask(*r.Task); err != nil {
			return err
		}
	}
	if r.Executor != nil && c.tasks[r.Executor.Task] != nil {
		c.tasks[r.Executor.Task].applyToExecutor(r.Executor)
	}
	if r.Status != nil {
		c.outbox.add(*r.Status, 0)
		if t := c.tasks[r.Status.Task]; t != nil && t.endedBy(*r.Status) {
			t.rec.Acked = false
		}
	}
	if len(r.Acked) > 0 {
		for _, s := range c.outbox.remove(r.Acked) {
			if t := c.tasks[s.Task]; t != nil && t.endedBy(s) {
				t.rec.Acked = true
			}
		}
	}
	if r.Drop != "" {
		delete(c.tasks, r.Drop)
	}
	return nil
}

func (c *Core) replayTask(r taskRecord) error {
	if r.Phase < phaseTaken || r.Phase > phaseCleaned {
		return fmt.Errorf("task %s: phase %d is unknown to this version", r.ID, r.Phase)
	}
	old := c.tasks[r.ID]
	switch {
	case r.Launch != nil:
		c.checkpoint.exposed = c.checkpoint.exposed || slices.ContainsFunc(launches(r.Launch), hasSecrets)
	case old != nil:
		r.Launch = old.rec.Launch
	default:
		return fmt.Errorf("task %s: its launch is missing", r.ID)
	}
	if old != nil && old.rec.Launch.Epoch == r.Launch.Epoch {
		r.Acked = r.Acked || old.rec.Acked
	}
	t := &task{rec: r, recorded: true}
	if old != nil && !t.ended() {
		t.exec = old.exec
	}
	c.tasks[r.ID] = t
	return nil
}

func sortedKeys[K cmp.Ordered, V any](m map[K]V) []K {
	keys := slices.AppendSeq(make([]K, 0, len(m)), maps.Keys(m))
	slices.Sort(keys)
	return keys
}
