package wire

import (
	"bytes"
	"fmt"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

type (
	// ExecutorTasks is what has changed for a custom executor since the last assignment. A
	// full assignment is followed by all live tasks of all executors.
	ExecutorTasks struct {
		Task  dcos.TaskID  // the executor's container
		Need  resource.Set // of the executor and its live tasks together
		Tasks []ExecutorTask
	}
	// ExecutorTask is a task of a framework that a custom executor runs. Tasks are sent in
	// the order of Serial, and those of a group in one message.
	ExecutorTask struct {
		ID     string // as the framework calls it
		Serial uint64 // a later task has a higher one
		Group  uint64 // the same for all tasks of a group; 0 outside groups
		// Info is its TaskInfo in protobuf. It is left out once the task has started, or
		// has been sent in this session.
		Info []byte
		// Kills is 0 unless it must be killed, and changes when that is asked again.
		Kills uint64
		// GraceMillis is the grace period of the kill, or negative if the kill names none.
		GraceMillis int64
	}
	// ExecutorMessage carries a message between a framework and its executor, in either
	// direction. It may be dropped.
	ExecutorMessage struct {
		Task dcos.TaskID // the executor's container
		Data []byte
	}
)

func (ExecutorMessage) isMsg() {}

// MayQueue reports whether the message may join a queue in which some items wait. Large
// messages are dropped first, and all of them long before a session's queue is full.
func (m ExecutorMessage) MayQueue(waiting int) bool {
	const most, room = 256, 8 << 20
	return waiting < most && waiting*len(m.Data) <= room
}

func encodeExecutor(e *encoder, x *dcos.ExecutorLaunch) {
	e.str(1, string(x.Framework))
	e.str(2, string(x.ID))
	e.bytes(3, x.Info)
	e.bytes(4, x.FrameworkInfo)
	e.bool(5, x.Checkpoint)
	e.bool(6, x.KeepsMemory)
}

func (d *decoder) executor(x *dcos.ExecutorLaunch, f field) error {
	return d.each(f.b, func(f field) error {
		switch f.num {
		case 1:
			return set(&x.Framework, f)
		case 2:
			return set(&x.ID, f)
		case 3:
			x.Info = bytes.Clone(f.b)
		case 4:
			x.FrameworkInfo = bytes.Clone(f.b)
		case 5:
			x.Checkpoint = f.u != 0
		case 6:
			x.KeepsMemory = f.u != 0
		}
		return nil
	})
}

func encodeExecutorTasks(e *encoder, x ExecutorTasks) {
	e.str(1, string(x.Task))
	e.msg(2, func(e *encoder) { encodeSet(e, x.Need) })
	for _, t := range x.Tasks {
		e.msg(3, func(e *encoder) {
			e.uint(1, t.Serial)
			e.str(2, t.ID)
			e.uint(3, t.Group)
			e.bytes(4, t.Info)
			e.uint(5, t.Kills)
			e.int(6, t.GraceMillis)
		})
	}
}

func (d *decoder) executorTasks(to *[]ExecutorTasks, f field) error {
	if err := d.count(); err != nil {
		return err
	}
	var x ExecutorTasks
	err := d.each(f.b, func(f field) error {
		switch f.num {
		case 1:
			return set(&x.Task, f)
		case 2:
			return d.resources(&x.Need, f)
		case 3:
			return d.executorTask(&x.Tasks, f)
		}
		return nil
	})
	*to = append(*to, x)
	return err
}

func (d *decoder) executorTask(to *[]ExecutorTask, f field) error {
	if err := d.count(); err != nil {
		return err
	}
	var t ExecutorTask
	err := d.each(f.b, func(f field) error {
		switch f.num {
		case 1:
			t.Serial = f.u
		case 2:
			return set(&t.ID, f)
		case 3:
			t.Group = f.u
		case 4:
			t.Info = bytes.Clone(f.b)
		case 5:
			t.Kills = f.u
		case 6:
			t.GraceMillis = int64(f.u)
		}
		return nil
	})
	*to = append(*to, t)
	return err
}

func encodeUpdate(e *encoder, u *dcos.ExecutorUpdate) {
	e.str(1, u.Task)
	e.uint(2, u.Serial)
	e.uint(3, uint64(u.State))
	e.bytes(4, u.UUID)
	e.bytes(5, u.Status)
}

func (d *decoder) update(u *dcos.ExecutorUpdate, f field) error {
	return d.each(f.b, func(f field) error {
		switch f.num {
		case 1:
			return setLong(&u.Task, f, dcos.MaxMesosID)
		case 2:
			u.Serial = f.u
		case 3:
			return small(&u.State, f)
		case 4:
			return setBytes(&u.UUID, f, len(dcos.UpdateID{}))
		case 5:
			return setBytes(&u.Status, f, dcos.MaxUpdateStatus)
		}
		return nil
	})
}

func (d *decoder) executorMessage(f field) (Msg, error) {
	var m ExecutorMessage
	err := d.each(f.b, func(f field) error {
		switch f.num {
		case 1:
			return set(&m.Task, f)
		case 2:
			return setBytes(&m.Data, f, dcos.MaxExecutorMessage)
		}
		return nil
	})
	return m, err
}

// setBytes stores a copy of the bytes of f, of which there may be at most limit.
func setBytes(to *[]byte, f field, limit int) error {
	if len(f.b) > limit {
		return fmt.Errorf("%d bytes, expected at most %d", len(f.b), limit)
	}
	*to = bytes.Clone(f.b)
	return nil
}
