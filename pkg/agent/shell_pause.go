package agent

import (
	"context"
	"fmt"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Pauses lets the containers of backups act on the tasks whose volumes they borrow.
type Pauses interface {
	// Serve serves the socket of a container until over is called. Unless ctx has ended, over takes
	// the container for ended, and finishes what it has left undone.
	Serve(ctx context.Context, l *dcos.Launch, holder func() Holder) (over func(), err error)
	// Watch returns a function that reports whether a task has been paused at any time since.
	Watch(id dcos.TaskID) (paused func() bool)
}

// holderAsked is the event by which Pauses read the core.
type holderAsked struct {
	TimerFired
	borrower dcos.TaskID
	answer   chan<- Holder
}

// servePause is Pauses.Serve for a launch that may be nil. over is never nil.
func (a *Agent) servePause(ctx context.Context, l *dcos.Launch) (over func(), err error) {
	switch {
	case l == nil:
	case a.p.Pauses == nil:
		err = fmt.Errorf("%w: this node cannot pause tasks for backups", dcos.ErrInvalid)
	default:
		over, err = a.p.Pauses.Serve(ctx, l, func() Holder {
			answer := make(chan Holder, 1)
			a.put(holderAsked{borrower: l.Task, answer: answer})
			select {
			case h := <-answer:
				return h
			case <-a.done:
				return Holder{Unsettled: true}
			}
		})
	}
	if over == nil {
		over = func() {}
	}
	return over, err
}

func (a *Agent) watchPauses(id dcos.TaskID) (paused func() bool) {
	if a.p.Pauses == nil {
		return func() bool { return false }
	}
	return a.p.Pauses.Watch(id.Row())
}
