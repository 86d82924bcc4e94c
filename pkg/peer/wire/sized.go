package wire

import (
	"github.com/dcos-go/dcos/pkg/dcos"
)

// Sized is the memory that is reserved for a right-sized task.
type Sized struct {
	Task     dcos.TaskID
	MemBytes int64
}

// numSized is the number of BeatAck.Sized and Assign.Sized.
const numSized = 570

func encodeSized(e *encoder, all []Sized) {
	for _, s := range all {
		e.msg(numSized, func(e *encoder) { e.str(1, string(s.Task)); e.int(2, s.MemBytes) })
	}
}

func (d *decoder) appendSized(to *[]Sized, f field) error {
	if err := d.count(); err != nil {
		return err
	}
	var s Sized
	err := d.each(f.b, func(f field) error {
		switch f.num {
		case 1:
			return set(&s.Task, f)
		case 2:
			s.MemBytes = int64(f.u)
		}
		return nil
	})
	*to = append(*to, s)
	return err
}
