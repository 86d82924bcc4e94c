package scheduler

import (
	"cmp"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/share"
	"github.com/dcos-go/dcos/pkg/state"
)

// Outlook is what becomes of the queue if no other work comes, and each run takes until its timeout,
// or else as long as the last success of its job.
type Outlook struct {
	// Starts has the time at which each run that waits gets its next node, by its app. That is 0 if it
	// depends on work whose end is not known, or lies beyond the limits of the search.
	Starts map[dcos.AppID]dcos.Time
	// Kept is the app of the run for which room is kept, or "".
	Kept dcos.AppID
	// unhelped means that no room is kept for the run in question, because it still would not fit.
	unhelped bool
}

// outlookWork bounds the turns of an outlook times the nodes, each turn counting for turnWork more.
const outlookWork, turnWork = 2_000_000, 500

// Foresee plays the queue with the real scheduler on a copy of the state. If until is not "", it stops
// once that run's app has started.
func Foresee(v state.View, now dcos.Time, until dcos.AppID) Outlook {
	v = v.Whole()
	t, o := queueTrial(v, now), Outlook{Starts: map[dcos.AppID]dcos.Time{}}
	for id := range t.core.line.of {
		o.Starts[id] = 0
	}
	for r := range v.ActiveRuns() {
		for k := range v.TasksOf(r.App) {
			t.expect(k)
		}
	}
	left := len(o.Starts)
	started := func(k *dcos.Task) {
		if at, waited := o.Starts[k.App]; waited && at == 0 {
			o.Starts[k.App], left = t.now, left-1
		}
		t.expect(k)
	}
	if ahead := t.atRest(started).ahead(nil); len(ahead) > 0 {
		o.Kept = ahead[0].app
	}
	if own, waits := t.core.line.of[until]; waits {
		o.unhelped = own.lane.hopeless
	}
	for left > 0 && o.Starts[until] == 0 && t.turns > 0 && t.endNext() {
		t.atRest(started)
	}
	return o
}

// Words returns sentences about a run's app.
func (o Outlook) Words(id dcos.AppID) (lines []string) {
	if o.Kept == id {
		lines = append(lines, "room is kept for it: later runs pass only if they do not delay it")
	}
	switch at := o.Starts[id]; {
	case at != 0:
		return append(lines, "it is expected to start by "+at.String())
	case o.Kept == id:
		return append(lines, "its start is not known: it waits for runs without a timeout")
	case o.unhelped:
		return append(lines, "no room is kept for it: the runs that are expected to end would not let it start")
	}
	return lines
}

// queuePlay is a trial of the runs that wait.
type queuePlay struct {
	core    *Core
	view    state.View
	now     dcos.Time
	changes []state.Change
	turns   int // that are left
	ends    timers
}

func queueTrial(v state.View, now dcos.Time) *queuePlay {
	apps := slices.DeleteFunc(servedBefore(v, nil), func(id dcos.AppID) bool { return ofRun(v, id) })
	t := &queuePlay{core: trialCore(v, apps), view: v, now: max(now, v.Time()), ends: newTimers()}
	t.core.withoutSchedules()
	t.core.line.enterAll(v)
	t.turns = outlookWork / (t.core.staleNodes.len() + turnWork)
	return t
}

func ofRun(v state.View, id dcos.AppID) bool {
	row, ok := v.App(id)
	return ok && row.App.Run != nil
}

// withoutSchedules keeps the jobs of a trial from starting runs.
func (c *Core) withoutSchedules() {
	c.kinds = slices.DeleteFunc(c.kinds, func(k kind) bool { return k.table == state.TableJobs })
}

// anotherRunWaits reports whether any run waits besides that of an app.
func anotherRunWaits(v state.View, app dcos.AppID) bool {
	for id := range v.WaitingApps() {
		if id != app && ofRun(v, id) {
			return true
		}
	}
	return false
}

// atRest takes turns until the scheduler has nothing more to do at present, and calls started, unless
// it is nil, for each task that gets a node. It returns a batch that can be asked for promises.
func (t *queuePlay) atRest(started func(*dcos.Task)) *batch {
	for ; t.turns > 0; t.turns-- {
		cmds, wake := t.core.Turn(t.now, t.view, t.changes)
		if t.changes = nil; len(cmds) == 0 && (wake == 0 || wake > t.now) {
			break
		}
		var res state.Result
		t.view, res, t.changes = t.view.Try(t.now, cmds...)
		t.core.Done(t.now, res, nil)
		for _, ch := range t.changes {
			before, _ := ch.Old.(*dcos.Task)
			if k, ok := ch.New.(*dcos.Task); ok && started != nil && k.Live() && (before == nil || !before.Live()) {
				started(k)
			}
			if k, ok := ch.New.(*dcos.Task); ok && state.Vacating(k) && k.Live() {
				t.ends.set(subject{state.TableTasks, string(k.ID)}, t.now)
			}
		}
	}
	return &batch{c: t.core, now: t.now, view: t.view, shares: share.New(t.view)}
}

// expect notes when a live task of a run ends, if anything tells.
func (t *queuePlay) expect(k *dcos.Task) {
	r, ok := t.view.Run(k.ID.Run())
	if !ok || !k.Live() {
		return
	}
	end := r.EndsBy(t.now)
	if last, ok := t.view.Run(t.view.JobStatus(r.Job).LastRun); ok && end == 0 && last.State() == dcos.RunSucceeded && len(last.Tasks) > 0 {
		usual := last.Tasks[len(last.Tasks)-1]
		if end = k.PlacedAt + usual.EndedAt - cmp.Or(usual.StartedAt, usual.EndedAt); end.Add(time.Minute) < t.now {
			end = 0 // this one is different
		}
	}
	if k.Goal == dcos.GoalStop {
		end = t.now
	}
	if end != 0 {
		t.ends.set(subject{state.TableTasks, string(k.ID)}, max(end, t.now))
	}
}

// endNext lets time pass until the next tasks end. It reports false if none is expected to.
func (t *queuePlay) endNext() bool {
	next := t.ends.next()
	if next == 0 {
		return false
	}
	t.now = max(t.now, next)
	var cmds []state.Command
	for s, ok := t.ends.pop(t.now); ok; s, ok = t.ends.pop(t.now) {
		k, known := t.view.Task(dcos.TaskID(s.id))
		if !known || !k.Live() {
			continue
		}
		end := dcos.Status{Task: k.ID, Epoch: k.Epoch, Seq: k.StatusSeq + 1, State: dcos.TaskFinished}
		if k.Goal == dcos.GoalStop {
			end.State = dcos.TaskKilled
		}
		cmds = append(cmds, state.TaskStatuses{Node: k.Node, Statuses: []dcos.Status{end}})
	}
	var changes []state.Change
	t.view, _, changes = t.view.Try(t.now, cmds...)
	t.changes, t.turns = append(t.changes, changes...), t.turns-1
	return true
}
