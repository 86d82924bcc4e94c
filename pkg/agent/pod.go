package agent

import (
	"time"

	"github.com/dcos-go/dcos/pkg/agent/health"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// A pod's task has a process of its own that runs nothing: it holds what the containers
// share, from before the first of them starts until the last has ended. Containers
// start like an app's task (prepare). They end differently: an app's task ends with its
// process, while a pod ends when its verdict is known and none of its containers runs.

// containerRecord is the part of a container's state that survives restarts of the
// agent.
type containerRecord struct {
	// State is TaskStarting from just before StartProcess until its answer.
	State      dcos.ContainerState `cbor:"1,keyasint"`
	StopSignal int                 `cbor:"2,keyasint,omitempty"`
	Overdue    bool                `cbor:"226,keyasint,omitempty"` // it is killed for its MaxRunMillis
}

// createContainers prepares the process states of a pod's containers.
func (t *task) createContainers() {
	n := len(t.rec.Launch.Containers)
	if n == 0 || t.ended() {
		return
	}
	t.containers = make([]process, n)
	if t.rec.Containers == nil {
		t.rec.Containers = make([]containerRecord, n)
	}
	for i, r := range t.rec.Containers {
		t.containers[i] = process{container: i, unadopted: r.mayRun()}
	}
}

func (r *containerRecord) mayRun() bool {
	return r.State.State == dcos.TaskStarting || r.State.State == dcos.TaskRunning
}

// containerStates returns the states of a pod's containers as reported to masters.
func (t *task) containerStates() []dcos.ContainerState {
	if t.rec.Containers == nil {
		return nil
	}
	out := make([]dcos.ContainerState, len(t.rec.Containers))
	for i, r := range t.rec.Containers {
		if out[i] = r.State; r.State.State == dcos.TaskStarting {
			out[i].State = 0
		}
	}
	return out
}

// processIDs returns the ids under which the runtime may have a process of the task.
func (t *task) processIDs() []dcos.TaskID {
	ids := []dcos.TaskID{t.id()}
	for i := range t.containers {
		if t.rec.Containers[i].mayRun() {
			ids = append(ids, t.launchOf(&t.containers[i]).Task)
		}
	}
	return ids
}

// startOrder returns the indexes of containers in the order in which they start.
func startOrder(all []dcos.ContainerLaunch) []int {
	var out []int
	for _, kind := range []dcos.ContainerKind{dcos.ContainerInit, dcos.ContainerSidecar, dcos.ContainerMain} {
		for i := range all {
			if all[i].Kind == kind {
				out = append(out, i)
			}
		}
	}
	return out
}

// advancePod takes the next step of a pod whose own process runs: it adopts what an
// earlier run of the agent started, then ends the containers if the pod is to end, and
// otherwise starts the next one.
func (c *Core) advancePod(now time.Time, t *task) {
	ending := t.rec.Verdict != nil || t.rec.Stop != ""
	if ending && t.step.prepares() {
		t.step = stepScrub
		c.do(Cleanup{Task: t.stepID()}) // abandons the work under way
	}
	if t.step != stepNone {
		return
	}
	for i := range t.containers {
		if p := &t.containers[i]; p.unadopted {
			t.begin(stepAdopt, p)
			c.do(Adopt{Task: t.launchOf(p).Task, Pausing: pausing(t.launchOf(p))})
			return
		}
	}
	if ending {
		c.endContainers(now, t)
		return
	}
	if p := t.nextContainer(); p == nil {
		c.containersStarted(now, t)
	} else if t.rec.Containers[p.container].State.State == 0 && (t.lacksImage(p) || !c.awaitLease(now, t)) {
		c.prepare(now, t, p)
	}
}

// nextContainer returns the container that the start of a pod waits for: one that is to
// start, or an init container that still runs. It is nil if all were started. All
// images are pulled before anything runs.
func (t *task) nextContainer() *process {
	for i := range t.containers {
		if p := &t.containers[i]; t.rec.Containers[i].State.State == 0 && t.lacksImage(p) {
			return p
		}
	}
	for _, i := range startOrder(t.rec.Launch.Containers) {
		s := t.rec.Containers[i].State.State
		if s == 0 || t.rec.Launch.Containers[i].Kind == dcos.ContainerInit && !s.Terminal() {
			return &t.containers[i]
		}
	}
	return nil
}

func (t *task) lacksImage(p *process) bool { return t.launchOf(p).Image != "" && p.image == nil }

// gpusOf returns the GPUs of one process. Containers that run together have different
// ones; init containers share the first ones.
func (t *task) gpusOf(p *process) []int {
	if p == &t.own {
		return t.rec.GPUs
	}
	all, first := t.rec.Launch.Containers, 0
	for i := range p.container {
		if all[p.container].Kind != dcos.ContainerInit && all[i].Kind != dcos.ContainerInit {
			first += int(all[i].Launch.Need.GPUs)
		}
	}
	end := first + int(all[p.container].Launch.Need.GPUs)
	return t.rec.GPUs[min(first, len(t.rec.GPUs)):min(end, len(t.rec.GPUs))]
}

// containerRuns records that a container was started. The start of an init container is
// reported, because it may run for long.
func (c *Core) containerRuns(now time.Time, t *task, p *process) {
	t.rec.Containers[p.container].State = dcos.ContainerState{State: dcos.TaskRunning, Since: dcos.TimeOf(now)}
	c.watchTime(t)
	if t.rec.Launch.Containers[p.container].Kind == dcos.ContainerInit {
		t.rec.State = dcos.TaskStarting
		c.report(now, t)
		return
	}
	c.putTask(t)
}

// containersStarted records that every container of a pod was started.
func (c *Core) containersStarted(now time.Time, t *task) {
	if t.allStarted {
		return
	}
	t.allStarted = true
	resumed := t.rec.State == dcos.TaskRunning
	c.beginChecks(now, t, resumed)
	c.watchVolumes(now, t)
	if !resumed {
		t.rec.State, t.rec.Message = dcos.TaskRunning, ""
		c.report(now, t)
	}
}

// containerAdopted goes on with a container that an earlier run of the agent started.
func (c *Core) containerAdopted(now time.Time, t *task, p *process, ev Adopted) {
	switch {
	case ev.Exit != nil:
		c.containerExited(now, t, p, *ev.Exit, t.explained(ev.Detail, ev.Said))
	case !ev.Alive:
		c.containerExited(now, t, p, dcos.Exit{Code: -1, Unknown: true}, "")
	case t.rec.Containers[p.container].State.State == dcos.TaskStarting:
		c.containerRuns(now, t, p)
	default:
		c.watchTime(t)
	}
}

// podAdopted goes on with a pod whose own process an earlier run of the agent started.
func (c *Core) podAdopted(now time.Time, t *task, ev Adopted) {
	switch {
	case ev.Alive:
		t.rec.Phase = phaseRunning
		c.advance(now, t)
	case ev.Exit != nil:
		c.podProcessExited(now, t, *ev.Exit)
	default:
		c.podProcessExited(now, t, dcos.Exit{Code: -1, Unknown: true})
	}
}

// probe begins a check of a task, or of the container that the check is for. A
// container that has finished passes every check.
func (c *Core) probe(now time.Time, t *task, r health.Run) {
	id := t.id()
	if t.containers != nil {
		i := int(r.Check.Container)
		if i >= len(t.containers) || t.rec.Containers[i].State.State.Terminal() {
			t.health.Done(now, r.Index, r.N, health.Outcome{OK: true})
			return
		}
		id = t.launchOf(&t.containers[i]).Task
	}
	c.do(RunCheck{Task: id, App: t.rec.Launch.App, Run: r})
}
