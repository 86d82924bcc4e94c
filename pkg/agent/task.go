package agent

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/agent/health"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// task is one task of this node. The checkpoint holds rec; everything else is rebuilt
// after a restart of the agent.
type task struct {
	rec      taskRecord
	recorded bool // the checkpoint holds the launch

	step       step     // whose answer the task waits for
	stepOf     *process // the process that the step is for
	own        process
	containers []process // of a pod that has not ended; nil otherwise
	allStarted bool      // all containers were started

	dirs      map[dcos.VolumeID]string // directories of its persistent volumes, once attached
	measureAt time.Time                // when its volumes are measured next
	// ownerStarts counts the processes that the owners of its volumes have started.
	ownerStarts int

	// freed is set once nothing of the task runs, as far as can be known, so that the
	// next task of its instance may start.
	freed     bool
	wantsGPUs bool // it waits for GPUs that other tasks still have
	gpuUse    gpuUse
	seenAt    time.Time // when the guard first saw it run
	unranked  bool      // a process has started with a score, which no Look has named yet
	tries     int       // failed attempts at the present step
	wakeAt    time.Time // zero if it waits for no time

	health    *health.Task // nil if it has no checks or does not run
	checkAt   time.Time    // when its checks are due next
	checkSlot int          // position in Core.checks plus 1; 0 if it is not in there

	exec *executor // nil unless it is a custom executor that has not ended

	remains      *dcos.Remains // see keepFindings
	remainsFinal bool
	peak         watchedPeak
}

func (t *task) id() dcos.TaskID { return t.rec.ID }
func (t *task) ended() bool     { return t.rec.Phase >= phaseEnded }

// endedBy reports whether the status is about the end that the record holds.
func (t *task) endedBy(s dcos.Status) bool {
	return s.State.Terminal() && s.Epoch == t.rec.Launch.Epoch
}

// Delays before an action is repeated.
const (
	retryFirst = time.Second
	retryLast  = time.Minute
	killAgain  = 10 * time.Second
)

// retryIn returns the delay before the next attempt.
func (t *task) retryIn() time.Duration {
	doublings := t.tries
	if t.tries++; t.unmounting() { // its app is down meanwhile
		doublings /= 4
	}
	return min(retryFirst<<min(doublings, 6), retryLast)
}

// stepID returns the id of the process that the task's step is for.
func (t *task) stepID() dcos.TaskID { return t.launchOf(t.stepOf).Task }

// wake calls onTaskTimer at a time. The zero time cancels that.
func (c *Core) wake(t *task, at time.Time) {
	t.wakeAt = at
	if at.IsZero() {
		delete(c.timed, t.id())
	} else {
		c.timed[t.id()] = t
	}
}

// take accepts a task that the master assigned.
func (c *Core) take(now time.Time, l dcos.Launch) {
	if t := c.tasks[l.Task]; t != nil {
		// A task is never started twice. If the master asks for one whose end it has
		// acknowledged, the end is reported again.
		c.answerFor(now, t, l.Epoch)
		if !t.ended() {
			c.resize(t, l)
			c.takeSecrets(now, t, &l)
		} else if !c.outbox.holdsEnd(l.Task, l.Epoch) {
			c.report(now, t)
		}
		return
	}
	if c.outbox.holdsEnd(l.Task, l.Epoch) {
		return // earlier masters stopped it; this one is about to receive that
	}
	if c.live >= maxLive {
		c.reportOf(now, dcos.Status{Task: l.Task, Epoch: l.Epoch, State: dcos.TaskFailed, Reason: dcos.ReasonLaunch, Message: "the node has too many tasks already"})
		return
	}
	t := &task{rec: taskRecord{ID: l.Task, Launch: &l, Phase: phaseTaken, State: dcos.TaskStaging}}
	if c.volumes.wary && t.lacksMounts() {
		t.rec.Message = waitsForLeases
	}
	newest := c.newestOf(l.Instance)
	c.add(t)
	c.report(now, t)
	if newest != nil && newest.rec.Launch.Epoch > l.Epoch {
		c.end(now, t, dcos.TaskKilled, dcos.ReasonReconciliation, "the node has a newer task of the same instance: "+string(newest.id()), nil)
		return
	}
	if !c.admit(now, t) {
		return
	}
	c.stopUsers(now, t)
	for _, older := range slices.Clone(c.instances[l.Instance]) {
		if older != t {
			c.stop(now, older, "replaced by "+string(l.Task))
		}
	}
	c.advance(now, t)
}

// answerFor moves a task to another epoch if a master launches its id under that one.
// Masters that were restored from a backup, or recovered without the newest of them,
// reuse ids that they have no record of. An id is started only once, so the new launch
// counts as killed. It ends only when the process that is here has ended, because the
// next attempt may go to another node.
func (c *Core) answerFor(now time.Time, t *task, epoch dcos.Epoch) {
	if t.rec.Launch.Epoch == epoch {
		return
	}
	const why = "its id was used before the masters were restored"
	l := *t.rec.Launch
	l.Epoch = epoch
	t.rec.Launch, t.rec.Acked = &l, false
	slices.SortFunc(c.instances[l.Instance], byEpoch)
	if t.ended() {
		t.rec.State, t.rec.Reason, t.rec.Message, t.rec.Exit = dcos.TaskKilled, dcos.ReasonReconciliation, why, nil
	}
	c.putLaunch(t)
	c.stop(now, t, why)
}

func byEpoch(a, b *task) int { return cmp.Compare(a.rec.Launch.Epoch, b.rec.Launch.Epoch) }

// add indexes a task that is not cleaned up.
func (c *Core) add(t *task) {
	c.tasks[t.id()] = t
	c.live++
	in := append(c.instances[t.rec.Launch.Instance], t)
	slices.SortFunc(in, byEpoch)
	c.instances[t.rec.Launch.Instance] = in
	c.useVolumes(t)
	t.createContainers()
	c.addExecutor(t)
	if t.rec.Launch.Fenced && !t.ended() {
		c.fenced[t.id()] = t
	}
}

// newestOf returns the task of an instance with the highest epoch, among those that are
// not freed.
func (c *Core) newestOf(instance string) *task {
	in := c.instances[instance]
	if len(in) == 0 {
		return nil
	}
	return in[len(in)-1]
}

// free lets other tasks have what a task used: its instance, volumes and GPUs.
func (c *Core) free(now time.Time, t *task) {
	if t.freed {
		return
	}
	t.freed = true
	c.freeVolumes(now, t)
	defer c.freeGPUs(now, t)
	key := t.rec.Launch.Instance
	in := slices.DeleteFunc(c.instances[key], func(o *task) bool { return o == t })
	if len(in) == 0 {
		delete(c.instances, key)
		return
	}
	c.instances[key] = in
	for _, next := range slices.Clone(in) {
		c.advance(now, next)
	}
}

// blocked reports whether another task that must end first may still run: an older one
// of the same instance, a user of the same volume, or one that the checkpoint does not
// know.
func (c *Core) blocked(t *task) bool {
	if !c.sweep.done {
		return true
	}
	in := c.instances[t.rec.Launch.Instance]
	return len(in) > 0 && in[0] != t || c.volumesInUse(t)
}

// running records that the task's own process was started.
func (c *Core) running(now time.Time, t *task) {
	if t.containers != nil {
		t.rec.Phase = phaseRunning
		c.putTask(t)
		c.advance(now, t)
		return
	}
	t.rec.Phase, t.rec.State, t.rec.Message = phaseRunning, dcos.TaskRunning, ""
	t.peak.fromStart = true
	t.rec.Deadline = deadlineOf(t.rec.Launch, dcos.TimeOf(now))
	c.watchTime(t)
	c.beginChecks(now, t, false)
	c.watchVolumes(now, t)
	t.awaitExecutor(now)
	c.report(now, t)
	c.fit(t)
	if t.rec.Stop != "" {
		c.terminate(now, t)
	}
}

func (c *Core) onExited(now time.Time, ev Exited) {
	t, p := c.find(ev.Task)
	if t != nil {
		t.keepFindings(p, ev.Found)
	}
	if t != nil && ev.Crowded {
		c.crowdedOut(now, t)
	}
	switch {
	case t == nil || t.ended():
	case p != &t.own:
		c.containerExited(now, t, p, ev.Exit, t.explained(ev.Detail, ev.Said))
		c.advance(now, t)
	case t.rec.Phase == phaseTaken && t.step != stepStart && t.step != stepAdopt:
		// The process was never this task's.
	case t.containers != nil:
		c.podProcessExited(now, t, ev.Exit)
	default:
		if t.rec.Phase == phaseTaken {
			c.running(now, t)
		}
		c.exited(now, t, ev.Exit, ev.Detail)
	}
}

// outcome returns what an exit means that nobody asked for.
func outcome(x dcos.Exit) (dcos.TaskState, dcos.Reason) {
	switch {
	case x.OOM:
		return dcos.TaskFailed, dcos.ReasonMemory
	case x.Unknown:
		return dcos.TaskFailed, dcos.ReasonExitUnknown
	case x.Code == 0 && x.Signal == 0:
		return dcos.TaskFinished, ""
	}
	return dcos.TaskFailed, dcos.ReasonCommand
}

// describe returns the text of an exit for a status message.
func describe(x dcos.Exit, detail string) string {
	if detail == "" {
		return x.String()
	}
	return x.String() + ": " + detail
}

// exited ends a task whose process has ended.
func (c *Core) exited(now time.Time, t *task, x dcos.Exit, detail string) {
	state, why := outcome(x)
	switch {
	case t.gaveUpWithAgent():
		state, why = dcos.TaskLost, dcos.ReasonReboot
		detail = "the agent was restarted, and the framework has not set checkpoint"
	case t.rec.Stop == stopShutdown:
		state, why = dcos.TaskLost, dcos.ReasonReboot
	case t.rec.Stop == stopStarved:
		state, why = dcos.TaskLost, dcos.ReasonNodeMemory
	case t.rec.Stop == stopLease:
		state, why = dcos.TaskKilled, dcos.ReasonAgentLost
	case strings.HasPrefix(t.rec.Stop, stopUnhealthy):
		state, why = dcos.TaskKilled, dcos.ReasonHealth
	case t.rec.StopReason.Preempts():
		state, why = dcos.TaskKilled, t.rec.StopReason
	case t.rec.StopReason != "":
		state, why = dcos.TaskFailed, t.rec.StopReason
	case t.rec.Stop != "":
		state, why = dcos.TaskKilled, ""
	}
	text := describe(x, detail)
	if t.rec.Stop != "" {
		text = t.rec.Stop + ": " + text
	}
	c.end(now, t, state, why, text, &x)
}

// end records the end of a task, and cleans up once that is durable.
func (c *Core) end(now time.Time, t *task, state dcos.TaskState, why dcos.Reason, text string, x *dcos.Exit) {
	t.rec.Phase, t.rec.State, t.rec.Reason, t.rec.Message, t.rec.Exit = phaseEnded, state, why, cut(text), x
	t.rec.EndedAt = dcos.TimeOf(now)
	delete(c.fenced, t.id())
	delete(c.measured, t.id())
	delete(c.outdated, t.id())
	delete(c.executors, t.id())
	delete(c.limited, t.id())
	c.endChecks(t)
	// Only what names the task is kept of the launch, since the rest may be large, and
	// its volumes, which it has until nothing of it runs.
	l := t.rec.Launch
	t.rec.Launch = &dcos.Launch{Task: l.Task, App: l.App, Epoch: l.Epoch, Instance: l.Instance, Version: l.Version, Mounts: append(t.volumes(), t.networkVolumes()...)}
	t.own, t.containers, t.exec = process{}, nil, nil
	t.rec.ImageCheck, t.rec.Verdict = nil, nil
	c.report(now, t)
	c.cleanup(t)
}

func (c *Core) cleanup(t *task) {
	t.tries = 0
	c.wake(t, time.Time{})
	e := Cleanup{Task: t.id(), Network: t.networkVolumes()}
	if len(t.ownVolumes()) > 0 {
		e.Owner, e.EndedAt = t.rec.Launch, t.rec.EndedAt
	}
	c.await(t, &t.own, stepCleanup, e)
}

func (c *Core) onCleaned(now time.Time, ev Cleaned) {
	if c.strayCleaned(now, ev) {
		return
	}
	t, p := c.find(ev.Task)
	if t == nil || t.stepOf != p || t.step != stepCleanup && t.step != stepScrub {
		return
	}
	if ev.Err != nil {
		c.do(Note{Text: "cleanup of a task failed; will retry", Task: ev.Task, Why: ev.Err.Error()})
		c.explainUnmounting(now, t, ev.Err)
		if t.rec.Exit != nil && !t.rec.Exit.Unknown && t.rec.Containers == nil {
			c.free(now, t) // its process is known to have ended; a pod's containers may still run
		}
		c.wake(t, now.Add(t.retryIn()))
		return
	}
	if t.step == stepScrub {
		if p != &t.own {
			t.rec.Containers[p.container].State.State = 0
		}
		t.step = stepNone
		c.advance(now, t)
		return
	}
	t.step = stepNone
	unreported := t.unmounting()
	t.rec.Phase = phaseCleaned
	c.live--
	if unreported {
		c.report(now, t)
	} else {
		c.putTask(t)
	}
	c.keep(t)
	c.free(now, t)
	c.collect(now)
}

// stop ends a task on purpose.
func (c *Core) stop(now time.Time, t *task, why string) {
	if t.ended() || t.rec.Stop != "" {
		return
	}
	t.rec.Stop = cut(why)
	c.endChecks(t)
	switch {
	case t.rec.Phase == phaseRunning:
		c.putTask(t)
		c.terminate(now, t)
	case t.step == stepNone || t.step.prepares():
		c.end(now, t, dcos.TaskKilled, dcos.ReasonKilled, why, nil)
	default: // the answer to the step tells whether there is a process
		c.putTask(t)
	}
}

// terminate asks a running task to end, and kills it after its grace period.
func (c *Core) terminate(now time.Time, t *task) {
	switch {
	case t.step == stepAdopt: // repeated once the task is known to run
	case t.containers != nil:
		c.advance(now, t)
	case t.rec.Stop == stopLease || t.rec.StopReason == dcos.ReasonMaxTime:
		c.do(Kill{Task: t.id()})
		c.wake(t, now.Add(killAgain))
	case t.exec != nil && t.exec.stream != 0:
		c.tell(t, ExecutorEvent{Kind: EventShutdown})
		c.wake(t, now.Add(grace(t.rec.Launch)))
	default:
		c.hold(Signal{Task: t.id(), Sig: t.rec.StopSignal})
		c.wake(t, now.Add(grace(t.rec.Launch)))
	}
}

// onTaskTimer does what a task waited to do.
func (c *Core) onTaskTimer(now time.Time, t *task) {
	c.wake(t, time.Time{})
	switch t.step {
	case stepCleanup, stepScrub:
		c.do(Cleanup{Task: t.stepID(), Network: t.networkVolumes()})
	case stepAdopt:
		c.do(Adopt{Task: t.stepID(), Executor: t.rec.Launch.Executor, Pausing: pausing(t.launchOf(t.stepOf))})
	case stepRemove:
		c.do(RemoveSandbox{Task: t.id()})
	default:
		if t.containers != nil {
			c.advance(now, t)
			return
		}
		if t.rec.Phase == phaseRunning && t.rec.Stop != "" {
			c.do(Kill{Task: t.id()})
			c.wake(t, now.Add(killAgain))
		}
		c.fit(t)
	}
}

// resume goes on with a task that is in the checkpoint.
func (c *Core) resume(now time.Time, t *task, sameBoot bool) {
	if t.rec.Phase == phaseCleaned {
		t.freed = true
		c.keep(t)
		c.dropIfDone(t)
		return
	}
	c.add(t)
	switch {
	case t.rec.Phase == phaseEnded:
		c.cleanup(t)
	case !sameBoot:
		c.end(now, t, dcos.TaskLost, dcos.ReasonReboot, "the machine was restarted", nil)
	default:
		t.begin(stepAdopt, &t.own)
		c.do(Adopt{Task: t.id(), Executor: t.rec.Launch.Executor})
	}
}

func (c *Core) onAdopted(now time.Time, ev Adopted) {
	t, p := c.waiting(ev.Task, stepAdopt)
	if t == nil {
		return
	}
	if ev.Err != nil {
		c.do(Note{Text: "could not find out whether a task runs; will retry", Task: ev.Task, Why: ev.Err.Error()})
		c.wake(t, now.Add(t.retryIn()))
		return
	}
	t.step, t.tries = stepNone, 0
	c.wake(t, time.Time{})
	t.keepFindings(p, ev.Found)
	if ev.Crowded {
		c.crowdedOut(now, t)
	}
	starting := t.rec.Phase == phaseTaken
	if p != &t.own {
		p.unadopted = false
		starting = t.rec.Containers[p.container].State.State == dcos.TaskStarting
	}
	switch {
	case starting && !ev.Alive && ev.Exit == nil:
		// It was never started, but the start may have been interrupted halfway.
		t.begin(stepScrub, p)
		c.do(Cleanup{Task: ev.Task})
	case p != &t.own:
		c.containerAdopted(now, t, p, ev)
		c.advance(now, t)
	default:
		if ev.IP != "" {
			t.rec.IP = ev.IP
		}
		if t.containers != nil {
			c.podAdopted(now, t, ev)
		} else {
			c.adopted(now, t, ev)
		}
	}
}

// adopted goes on with an app's task that an earlier run of the agent started.
func (c *Core) adopted(now time.Time, t *task, ev Adopted) {
	if t.rec.Phase == phaseTaken {
		c.running(now, t)
	} else if ev.Alive && t.rec.Stop != "" {
		c.terminate(now, t)
	} else if ev.Alive {
		c.watchTime(t)
		c.beginChecks(now, t, true)
		c.watchVolumes(now, t)
		t.awaitExecutor(now)
		c.fit(t)
	}
	switch {
	case ev.Exit != nil:
		c.exited(now, t, *ev.Exit, ev.Detail)
	case !ev.Alive:
		c.exited(now, t, dcos.Exit{Code: -1, Unknown: true}, "")
	}
}

// dropIfDone forgets a task of which nothing is left, here or at the masters.
func (c *Core) dropIfDone(t *task) {
	if t.rec.Phase != phaseCleaned || !t.rec.Acked || c.kept.holds(t.id()) || t.step != stepNone {
		return
	}
	delete(c.tasks, t.id())
	c.wake(t, time.Time{})
	c.record(record{Drop: t.id()})
}
