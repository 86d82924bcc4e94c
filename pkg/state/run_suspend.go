package state

import (
	"cmp"
	"fmt"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
)

// SuspendRun takes a run out of the queue and stops its tasks, until a ResumeRun starts them again.
// That uses up no retry, and its timeout stands still. It changes nothing if the run is suspended.
type SuspendRun struct {
	ID dcos.RunID `cbor:"1,keyasint"`
	// Restart allows it to stop tasks that were promised to start at most once.
	Restart bool `cbor:"2,keyasint,omitempty"`
}

// ResumeRun puts a suspended run back at its place in the queue. It changes nothing for another.
type ResumeRun struct {
	ID dcos.RunID `cbor:"1,keyasint"`
}

func (SuspendRun) isCommand() {}
func (ResumeRun) isCommand()  {}

func (x *txn) suspendRun(c SuspendRun) error {
	old, err := x.activeRun(c.ID)
	if err != nil || old.Suspended {
		return err
	}
	row, _ := x.t.apps.Get(string(old.App)) // a run under way has its app
	live := 0
	for k := range x.t.tasksOf(old.App) {
		if k.Live() {
			live++
		}
	}
	switch a := row.App; {
	case old.Stopped != "":
		return fmt.Errorf("%w: run %s is being stopped", dcos.ErrConflict, c.ID)
	case a.Run.Session == dcos.SessionInput:
		return fmt.Errorf("%w: run %s takes input, which it could not read again: stop it instead", dcos.ErrConflict, c.ID)
	case live > 0 && !c.Restart && !old.Retry && !a.Spot && a.Priority >= dcos.PriorityNormal:
		return fmt.Errorf("%w: run %s has no retries, and suspending it would stop %s, to start from the beginning later: if that is safe, add --restart",
			dcos.ErrConflict, c.ID, english.Count(live, "task"))
	}
	r := *old
	r.Suspended, r.Overdue = true, false
	r.Pause(x.t.time)
	x.stopAll(&r, dcos.ReasonSuspended, "suspended by "+cmp.Or(x.principal, "the cluster"))
	x.setRun(old, &r)
	return nil
}

func (x *txn) resumeRun(c ResumeRun) error {
	old, err := x.activeRun(c.ID)
	if err != nil || !old.Suspended {
		return err
	}
	r := *old
	r.Suspended = false
	x.setRun(old, &r)
	return nil
}
