package state

import (
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state/slots"
)

// TableTasks holds the tasks.
const TableTasks Table = 6

var taskObject = object{
	rows: rowKind{
		table: TableTasks, name: "tasks",
		count: func(t *tables) int { return t.tasks.Len() },
		scan: func(t *tables, yield func(string, any) bool) {
			for k := range t.tasks.All() {
				if !yield("", k) {
					return
				}
			}
		},
	},
	commands: []*command{
		define(15, "add-tasks", (*txn).addTasks, nil),
		defineItem(16, "retry-tasks", (*txn).retryTasks, nil),
		readBy(readPlace, defineItem(17, "place", (*txn).placeTasks, nil)),
		defineItem(18, "stop-tasks", (*txn).stopTasks, func(c StopTasks) string { return summarizeTasks(c.Tasks) }),
		readBy(readTaskStatuses, defineItem(19, "task-statuses", (*txn).taskStatuses, nil)),
		defineItem(20, "lose-tasks", (*txn).loseTasks, nil),
		defineItem(110, "resize-tasks", (*txn).resizeTasks, nil).since(2),
		define(270, "displace", (*txn).displace, nil).since(4),
		define(271, "drop-claim", (*txn).dropClaim, nil).since(4),
	},
}

// AddTasks adds Count instances to an app. Their tasks wait for placement.
type AddTasks struct {
	App     dcos.AppID   `cbor:"1,keyasint"`
	Version dcos.Version `cbor:"2,keyasint"`
	Count   uint32       `cbor:"3,keyasint"`
	// First is the ordinal of the first new instance. It must be the app's next
	// one, which makes repeats harmless.
	First uint32 `cbor:"4,keyasint"`
}

// RetryTasks makes the next attempt at each instance whose task has ended.
// Version is the definition to run.
type RetryTasks struct {
	Tasks   []dcos.TaskID `cbor:"1,keyasint"`
	Version dcos.Version  `cbor:"2,keyasint"`
}

// ResizeTasks changes live tasks in place to the size in their app's current
// definition, which must have the given version. It fails for tasks that cannot
// continue with that size (see View.Resizable).
type ResizeTasks struct {
	Tasks   []dcos.TaskID `cbor:"1,keyasint"`
	Version dcos.Version  `cbor:"2,keyasint"`
}

// StopTasks sets the goal of tasks to stop. A waiting task ends immediately, as
// killed; a placed one ends when its agent reports it. With Final, the instance
// ends too. Otherwise the scheduler tries it again (RetryTasks).
type StopTasks struct {
	Tasks   []dcos.TaskID `cbor:"1,keyasint"`
	Final   bool          `cbor:"2,keyasint,omitempty"`
	Message string        `cbor:"3,keyasint,omitempty"`
}

func (AddTasks) isCommand()    {}
func (RetryTasks) isCommand()  {}
func (ResizeTasks) isCommand() {}
func (StopTasks) isCommand()   {}

// Task returns a task, which may be waiting, live, or ended and still kept.
func (v View) Task(id dcos.TaskID) (*dcos.Task, bool) {
	if v.t.cut && !v.Sees(id.App()) {
		return nil, false
	}
	return v.t.tasks.Get(string(id))
}

// Tasks yields all tasks in the order of their ids.
func (v View) Tasks() iter.Seq[*dcos.Task] { return visibleBy(v, &v.t.tasks, byTaskID) }

const (
	// MaxAddTasks is the highest Count of one AddTasks.
	MaxAddTasks = 100_000
	// maxEnded is the number of ended tasks kept per app. The newest one that
	// failed is kept in addition.
	maxEnded = 10
	// KeptFailures are enough to tell that an app keeps failing. From feature level 5, they stay in place of other tasks.
	KeptFailures = 3
	// MaxEndedAge is how long an ended task is kept, in command time, from
	// feature level 2 on. maxExpired limits how many are removed per entry.
	MaxEndedAge = 7 * 24 * time.Hour
	maxExpired  = 64

	// causeExpire is the cause of a removal that no command requested.
	causeExpire = "expire"
)

// putTask writes a task and updates all indexes. All writes must go through it.
// before is nil for a new task.
func (x *txn) putTask(before, after *dcos.Task) {
	if before == nil {
		s := x.t.tasks.Add(x.t.age, after)
		x.taskSlots.Add(&x.t.tasks, string(after.ID), s)
		x.recordChange(TableTasks, string(after.ID), nil, after)
		x.t.reindex(nil, after, s)
		return
	}
	s := x.slotOf(before)
	x.t.tasks.Set(x.t.age, s, after)
	x.recordChange(TableTasks, string(after.ID), before, after)
	x.t.reindex(before, after, s)
	if before.Hold != nil && before.Live() && !after.Live() {
		x.detach(before)
		x.returnAddress(before)
	}
	if a := x.t.frameworkApp(after); a != nil {
		x.unfollowed = append(x.unfollowed, containerChange{a, before, after})
	}
}

func (x *txn) removeTask(k *dcos.Task) {
	s := x.slotOf(k)
	x.t.reindex(k, nil, s)
	x.t.tasks.Remove(x.t.age, string(k.ID), s)
	x.recordChange(TableTasks, string(k.ID), k, nil)
}

// task returns a task and remembers its slot, because most tasks that are
// looked up are written next.
func (x *txn) task(id dcos.TaskID) (*dcos.Task, bool) {
	s, ok := x.taskSlots.Find(&x.t.tasks, string(id))
	if !ok {
		return nil, false
	}
	k := x.t.tasks.At(s)
	x.lastTask, x.lastSlot = k, s
	return k, true
}

// slotOf returns the slot of a row that is in the table.
func (x *txn) slotOf(k *dcos.Task) slots.Slot {
	if x.lastTask == k && x.t.tasks.At(x.lastSlot) == k {
		return x.lastSlot
	}
	s, _ := x.t.tasks.Find(string(k.ID))
	return s
}

// definition returns the definition of an app at a version.
func (t *tables) definition(row *AppRow, at dcos.Version) (*dcos.App, bool) {
	if row.App.Version == at {
		return row.App, true
	}
	return t.appAt(row.App.ID, at)
}

// activeApp returns an app that may get tasks, and its definition at a version.
func (x *txn) activeApp(id dcos.AppID, at dcos.Version) (*AppRow, *dcos.App, error) {
	row, ok := x.t.apps.Get(string(id))
	if !ok {
		return nil, nil, fmt.Errorf("%w: app %s", dcos.ErrNotFound, id)
	}
	if row.Deleting {
		return nil, nil, fmt.Errorf("%w: app %s is being deleted", dcos.ErrConflict, id)
	}
	def, ok := x.t.definition(row, at)
	if !ok {
		return nil, nil, fmt.Errorf("%w: version %s of app %s", dcos.ErrNotFound, at, id)
	}
	return row, def, nil
}

func (x *txn) addTasks(c AddTasks) error {
	row, def, err := x.activeApp(c.App, c.Version)
	switch {
	case err != nil:
		return err
	case def.Transient():
		return errOwnedApp(def)
	case c.Count == 0 || c.Count > MaxAddTasks:
		return fmt.Errorf("%w: %d tasks at once, expected 1 to %d", dcos.ErrInvalid, c.Count, MaxAddTasks)
	case c.First != row.NextOrdinal:
		return fmt.Errorf("%w: app %s: next instance is number %d, not %d", dcos.ErrConflict, c.App, row.NextOrdinal, c.First)
	case c.First+c.Count < c.First:
		return fmt.Errorf("%w: app %s has used up its instance numbers: create it anew", dcos.ErrExhausted, c.App)
	}
	x.addInstances(row, def, c.Count)
	return nil
}

// addInstances gives an app its next instances.
func (x *txn) addInstances(row *AppRow, def *dcos.App, count uint32) {
	x.newTasks(row, def, row.NextOrdinal, count)
	next := *row
	next.NextOrdinal += count
	x.setAppRow(row, &next)
}

// newTasks writes the first attempts at instances with successive ordinals.
func (x *txn) newTasks(row *AppRow, def *dcos.App, first, count uint32) {
	x.changes = slices.Grow(x.changes, int(count))
	var ids taskIDs
	for n := range count {
		ids.fill(row, first+n, first+count)
		x.putTask(nil, x.newTask(row, def, ids.next(), first+n, 1))
	}
}

// taskIDs creates ids of first attempts, a few dozen per allocation. A million
// separate strings need a quarter more memory and keep the garbage collector
// busy.
type taskIDs struct {
	text string
	ends []int
	at   int // start of the next id
}

// fill creates the next ids if none are left, for ordinals from first up to,
// but not including, end.
func (i *taskIDs) fill(row *AppRow, first, end uint32) {
	if len(i.ends) > 0 {
		return
	}
	const perAllocation = 32
	buf := make([]byte, 0, 4096)
	for n := first; n < end && n-first < perAllocation; n++ {
		buf = dcos.AppendTaskID(buf, row.App.ID, row.Incarnation, n, 1)
		i.ends = append(i.ends, len(buf))
	}
	i.text, i.at = string(buf), 0
}

func (i *taskIDs) next() dcos.TaskID {
	id := i.text[i.at:i.ends[0]]
	i.at, i.ends = i.ends[0], i.ends[1:]
	return dcos.TaskID(id)
}

func (x *txn) newTask(row *AppRow, def *dcos.App, name dcos.TaskID, ordinal, attempt uint32) *dcos.Task {
	id := row.App.ID // shared by all tasks of the app
	return &dcos.Task{
		ID: name, App: id, Version: def.Version,
		Ordinal: ordinal, Attempt: attempt, Goal: dcos.GoalRun, State: dcos.TaskWaiting,
		Need: def.Need, CreatedAt: x.t.time,
	}
}

func (x *txn) retryTask(id dcos.TaskID, at dcos.Version) error {
	old, ok := x.task(id)
	switch {
	case !ok:
		return fmt.Errorf("%w: task %s", dcos.ErrNotFound, id)
	case !old.State.Terminal():
		return fmt.Errorf("%w: task %s has not ended", dcos.ErrConflict, id)
	case old.Final:
		return fmt.Errorf("%w: the instance of task %s has gone on or was ended", dcos.ErrConflict, id)
	case old.Epoch == dcos.Epoch(x.t.index):
		// The next attempt could be placed in this entry too and would get the
		// same epoch.
		return fmt.Errorf("%w: task %s was placed this very moment: try again", dcos.ErrUnavailable, id)
	case old.Attempt == 1<<32-1:
		return fmt.Errorf("%w: task %s was the last attempt that can be numbered", dcos.ErrExhausted, id)
	}
	row, def, err := x.activeApp(old.App, at)
	if err != nil {
		return err
	}
	if def.Transient() {
		return errOwnedApp(def)
	}
	past := *old
	past.Final = true
	x.putTask(old, &past)
	x.putTask(nil, x.newTask(row, def, dcos.NewTaskID(old.App, row.Incarnation, old.Ordinal, old.Attempt+1), old.Ordinal, old.Attempt+1))
	x.trimEnded(old.App)
	return nil
}

func (x *txn) stopTasks(c StopTasks) Item {
	if len(c.Message) > dcos.MaxMessage {
		return Item{Err: fmt.Errorf("%w: message of %d bytes, expected at most %d", dcos.ErrInvalid, len(c.Message), dcos.MaxMessage)}
	}
	return Item{Errs: each(c.Tasks, func(id dcos.TaskID) error { return x.stopTask(id, c.Final, c.Message) })}
}

// stopTask changes nothing and returns nil if the task is already being stopped
// as requested.
func (x *txn) stopTask(id dcos.TaskID, final bool, message string) error {
	old, ok := x.task(id)
	if !ok {
		return fmt.Errorf("%w: task %s", dcos.ErrNotFound, id)
	}
	if final && (x.t.ofRun(old) || x.t.frameworkApp(old) != nil) {
		final = false // its owner decides whether another attempt follows
	}
	k := *old
	k.Final = k.Final || final
	ended := old.State.Terminal()
	switch {
	case ended && !final:
		return fmt.Errorf("%w: task %s has ended already", dcos.ErrConflict, id)
	case k.Final == old.Final && old.Goal == dcos.GoalStop || ended && old.Final:
		return nil
	case !ended:
		k.Goal = dcos.GoalStop
		if k.Reason == dcos.ReasonDisplaced { // its instance ends now, whatever has stopped the task
			k.Reason = ""
		}
		if message != "" {
			k.Message = message
		}
	}
	if old.State == dcos.TaskWaiting {
		k.State, k.EndedAt, k.Hold = dcos.TaskKilled, x.t.time, nil
	}
	x.putTask(old, &k)
	x.noteHalt(old, &k)
	if history(&k) {
		x.trimEnded(k.App)
	}
	return nil
}

func (x *txn) retryTasks(c RetryTasks) Item {
	return Item{Errs: each(c.Tasks, func(id dcos.TaskID) error { return x.retryTask(id, c.Version) })}
}
