package state

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// TableRuns holds the runs (dcos.Run), both those under way and the history.
const TableRuns Table = 28

var runRows = plain[dcos.Run]{table: TableRuns, name: "runs", key: func(r *dcos.Run) string { return string(r.ID) }}

var runObject = object{
	rows: runRows.indexedKind(func(t *tables, r *dcos.Run) error {
		if row, ok := t.apps.Get(string(r.App)); !r.Ended() && (!ok || row.App.Run == nil) {
			return fmt.Errorf("run %s is under way without its app %s", r.ID, r.App)
		}
		t.jobs.reindexRun(nil, r)
		return r.Array.Check()
	}),
	commands: []*command{
		define(184, "start-run", (*txn).startRun, func(c StartRun) string { return strings.TrimSpace(string(c.Job) + " " + string(c.ID)) }).since(4),
		define(185, "stop-run", (*txn).stopRunCommand, func(c StopRun) string { return string(c.ID) }).since(4),
		define(186, "renew-run", (*txn).renewRun, nil).since(4),
		define(187, "advance-run", (*txn).advanceRun, nil).since(4),
		define(780, "place-gang", (*txn).placeGang, nil).since(5),
		define(781, "suspend-run", (*txn).suspendRun, func(c SuspendRun) string { return string(c.ID) }).since(5),
		define(782, "resume-run", (*txn).resumeRun, func(c ResumeRun) string { return string(c.ID) }).since(5),
		define(783, "mark-overdue", (*txn).markOverdue, nil).since(5),
	},
}

const (
	// MaxActiveRuns is how many runs may be under way in a cluster, queued ones included.
	MaxActiveRuns = 100_000
	maxRunText    = 256 // bytes of a command or a task's message that a run keeps
)

// StartRun creates a run with its app and its first tasks, which then wait for a node.
type StartRun struct {
	// ID comes from dcos.NewRunID. The command fails with dcos.ErrConflict while the state
	// has a run with this id, so it can be repeated.
	ID dcos.RunID `cbor:"1,keyasint"`
	// Either Job or Work is set.
	Job  dcos.JobID `cbor:"2,keyasint,omitempty"`
	Work *dcos.Work `cbor:"3,keyasint,omitempty"`
	// Array, if set, replaces that of the work.
	Array *dcos.Array `cbor:"4,keyasint,omitempty"`
	// Deployment is set if the run is a step of one.
	Deployment dcos.DeploymentID `cbor:"5,keyasint,omitempty"`
	// LeaseSeconds, if set, has the run stopped when no RenewRun has come for that long.
	LeaseSeconds int64 `cbor:"6,keyasint,omitempty"`
}

// StopRun stops the tasks of a run. The run fails when they have ended, unless all of its
// elements have succeeded by then. It is refused for a run that has ended.
type StopRun struct {
	ID dcos.RunID `cbor:"1,keyasint"`
	// Message becomes the run's reason of failure. The default names the user.
	Message string `cbor:"2,keyasint,omitempty"`
}

// RenewRun begins the lease of a run anew. Propose it without a principal, to keep it out of
// the audit.
type RenewRun struct {
	ID dcos.RunID `cbor:"1,keyasint"`
}

// AdvanceRun takes the next steps of a run, in the order of its fields. It is refused unless
// the run has Revision, so it is applied at most once. If no task is left then, the run ends
// and its app is removed.
type AdvanceRun struct {
	ID       dcos.RunID `cbor:"1,keyasint"`
	Revision uint64     `cbor:"2,keyasint"`
	// Stop, if set, is the reason for which the run is stopped.
	Stop string `cbor:"3,keyasint,omitempty"`
	// Close are ended tasks that were the last attempts at their elements. Retry are those
	// that get another. The run records both.
	Close []dcos.TaskID `cbor:"4,keyasint,omitempty"`
	Retry []dcos.TaskID `cbor:"5,keyasint,omitempty"`
	// Add is how many more elements begin.
	Add uint32 `cbor:"6,keyasint,omitempty"`
	// CloseGang and RetryGang are Close and Retry for all members of a gang, when all have ended.
	CloseGang bool `cbor:"780,keyasint,omitempty" since:"5"`
	RetryGang bool `cbor:"781,keyasint,omitempty" since:"5"`
}

// MarkOverdue makes a run that waits dcos.Run.Overdue.
type MarkOverdue struct {
	ID dcos.RunID `cbor:"1,keyasint"`
}

func (StartRun) isCommand()    {}
func (StopRun) isCommand()     {}
func (RenewRun) isCommand()    {}
func (AdvanceRun) isCommand()  {}
func (MarkOverdue) isCommand() {}

func (x *txn) startRun(c StartRun) error {
	if err := c.ID.Check(); err != nil {
		return err
	}
	var w dcos.Work
	switch j, ok := (View{x.t}).Job(c.Job); {
	case (c.Job == "") == (c.Work == nil) || c.LeaseSeconds < 0 || c.LeaseSeconds > dcos.MaxWorkSeconds || len(c.Deployment) > dcos.MaxName:
		return fmt.Errorf("%w: run %s needs either a job or work of its own, and a lease of 0 to %d seconds", dcos.ErrInvalid, c.ID, dcos.MaxWorkSeconds)
	case c.Work != nil:
		w = *c.Work
	case !ok:
		return noJob(c.Job)
	default:
		w = j.Work
	}
	w.Array = cmp.Or(c.Array, w.Array)
	if x.runIDTaken(c.ID, &w) {
		return fmt.Errorf("%w: run %s exists already", dcos.ErrConflict, c.ID)
	}
	if err := cmp.Or(w.Check(), x.checkRoleChange(w.Task.ID, nil, w.Task.Role), x.t.checkRunLimit(w.Task.ID)); err != nil {
		return err
	}
	r := &dcos.Run{ID: c.ID, Job: c.Job, Cause: dcos.RunByHand, By: x.principal, LeaseSeconds: c.LeaseSeconds}
	if c.Deployment != "" {
		r.Cause, r.By = dcos.RunByDeployment, string(c.Deployment)
	}
	if c.LeaseSeconds > 0 {
		r.LeaseUntil = x.t.time + dcos.Time(c.LeaseSeconds*1000)
	}
	x.beginRun(r, &w)
	return nil
}

// runIDTaken reports whether a new run cannot have an id.
func (x *txn) runIDTaken(id dcos.RunID, w *dcos.Work) bool {
	app := w.Task.ID + "/" + dcos.AppID(id)
	_, isRun := runRows.in(x.t).Get(string(id))
	_, isApp := x.t.apps.Get(string(app))
	return isRun || isApp || x.removedApps[app]
}

// mostRuns returns MaxActiveRuns as it is at the state's level.
func (t *tables) mostRuns() int {
	if t.level() < 5 {
		return MaxActiveRuns / 10
	}
	return MaxActiveRuns
}

func (t *tables) checkRunLimit(id dcos.AppID) error {
	if t.jobs.active.Len() >= t.mostRuns() {
		return fmt.Errorf("%w: %d runs are queued or running already: wait for some to end, or use an array", dcos.ErrExhausted, t.mostRuns())
	}
	return t.shareOfRuns(id)
}

// describeRun fills in what a new run takes from its work.
func (x *txn) describeRun(r *dcos.Run, w *dcos.Work) {
	r.App, r.CreatedAt = w.Task.ID+"/"+dcos.AppID(r.ID), x.t.time
	r.Retry, r.MaxRetries, r.MaxLaunchDelaySeconds, r.TimeoutSeconds, r.Array = w.Retry, w.MaxRetries, w.MaxLaunchDelaySeconds, w.TimeoutSeconds, w.Array
	if w.DeadlineSeconds > 0 {
		r.RetryUntil = x.t.time + dcos.Time(w.DeadlineSeconds*1000)
	}
	if r.Gang = w.Gang; w.StartSeconds > 0 {
		r.StartBy = dcos.Earlier(r.StartBy, x.t.time+dcos.Time(w.StartSeconds*1000))
	}
	command := cmp.Or(w.Task.Cmd, strings.Join(w.Task.Args, " "))
	if command == "" && w.Task.Container != nil {
		command = w.Task.Container.Image
	}
	r.Command = shorten(command, maxRunText)
}

// beginRun writes a new run, its app and its first tasks.
func (x *txn) beginRun(r *dcos.Run, w *dcos.Work) {
	x.describeRun(r, w)
	app := w.App(r.Job, r.ID)
	app.Version, app.LastScaling, app.LastConfigChange = x.t.time, x.t.time, x.t.time
	row := &AppRow{App: app, Incarnation: x.t.index, NextOrdinal: r.Array.Start() + app.Instances}
	x.t.sizeRun(row)
	x.putVersion(app)
	x.setAppRow(nil, row)
	x.newTasks(row, app, r.Array.Start(), app.Instances)
	x.setRun(nil, r)
}

// shorten returns at most limit bytes of a text. The result does not keep a longer text alive.
func shorten(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	return strings.ToValidUTF8(text[:limit-3], "") + "..."
}

// activeRun returns a run that is under way.
func (x *txn) activeRun(id dcos.RunID) (*dcos.Run, error) {
	r, ok := runRows.in(x.t).Get(string(id))
	switch {
	case !ok:
		return nil, fmt.Errorf("%w: run %.64s", dcos.ErrNotFound, id)
	case r.Ended():
		return nil, fmt.Errorf("%w: run %s has ended already", dcos.ErrConflict, id)
	}
	return r, nil
}

// notePlaced records that a task of a run has got a node.
func (x *txn) notePlaced(id dcos.RunID) {
	if old, err := x.activeRun(id); err == nil && (old.Queued() || old.Overdue) {
		r := *old
		if r.PausedAt != 0 {
			r.PausedMillis += int64(x.t.time - r.PausedAt)
		}
		r.StartedAt, r.PausedAt, r.Overdue = cmp.Or(r.StartedAt, x.t.time), 0, false
		x.setRun(old, &r)
	}
}

func (x *txn) markOverdue(c MarkOverdue) error {
	old, err := x.activeRun(c.ID)
	if err != nil {
		return err
	}
	if old.Overdue || (View{x.t}).Waiting(old.App) == 0 {
		return fmt.Errorf("%w: run %s does not wait, or is overdue already", dcos.ErrConflict, c.ID)
	}
	r := *old
	r.Overdue = true
	x.setRun(old, &r)
	return nil
}

func (x *txn) renewRun(c RenewRun) error {
	old, err := x.activeRun(c.ID)
	if err != nil || old.LeaseSeconds == 0 {
		return err
	}
	r := *old
	r.LeaseUntil = x.t.time + dcos.Time(r.LeaseSeconds*1000)
	x.setRun(old, &r)
	return nil
}

func (x *txn) stopRunCommand(c StopRun) error {
	old, err := x.activeRun(c.ID)
	if err != nil || old.Stopped != "" {
		return err
	}
	r := *old
	x.stopRun(&r, cmp.Or(c.Message, "stopped by "+cmp.Or(x.principal, "the cluster")))
	x.setRun(old, &r)
	return nil
}

// stopRun stops the tasks of a run, which the caller writes afterwards.
func (x *txn) stopRun(r *dcos.Run, why string) {
	r.Stopped = cmp.Or(r.Stopped, shorten(why, maxRunText))
	if r.Suspended = false; r.Gang != nil {
		x.stopAll(r, "", r.Stopped)
		return
	}
	for _, k := range slices.Collect(x.t.tasksOf(r.App)) {
		_ = x.stopTask(k.ID, false, r.Stopped) // fails only for tasks that have ended
	}
}

// ofRun reports whether a task belongs to a run.
func (t *tables) ofRun(k *dcos.Task) bool {
	if t.jobs.active.Len() == 0 {
		return false
	}
	row, ok := t.apps.Get(string(k.App))
	return ok && row.App.Run != nil
}
