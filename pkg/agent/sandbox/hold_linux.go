package sandbox

import (
	"context"
	"fmt"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// holdRange is the number of offsets that a stream has among the locks on its directory:
// first those of stdout, then those of stderr.
const holdRange = 1 << 61

// Resume is like Watch, but from an offset. It locks the bytes that it has not read yet, as a
// range of the task's directory. The shim of a task with a session drops no such bytes, and
// lets the task wait instead. Other shims ignore the lock.
func (s *Sandboxes) Resume(ctx context.Context, id dcos.TaskID, stream string, offset int64) (*Log, error) {
	if offset < 0 || offset >= holdRange {
		return nil, fmt.Errorf("log of %s: %w: offset %d", id, dcos.ErrInvalid, offset)
	}
	l, err := s.Follow(ctx, id, stream, offset)
	if err != nil {
		return nil, err
	}
	if l.held, err = l.root.Open("."); err != nil {
		l.Close()
		return nil, fmt.Errorf("log of %s: %w", id, err)
	}
	l.hurry = true
	l.lock(unix.F_RDLCK, offset, holdRange)
	return l, nil
}

// release unlocks the bytes that have been read.
func (l *Log) release() {
	if l.held != nil && l.at > 0 {
		l.lock(unix.F_UNLCK, 0, l.at)
	}
}

func (l *Log) lock(kind int16, from, to int64) {
	lock := unix.Flock_t{Type: kind, Start: from, Len: to - from}
	if l.stream == Stderr {
		lock.Start += holdRange
	}
	_ = unix.FcntlFlock(l.held.Fd(), unix.F_OFD_SETLK, &lock) // without it a slow reader sees Offset jump
}
