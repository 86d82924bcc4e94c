package agent

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

// process is something that a task runs. An app's task has one. A pod's task has its
// own, which holds what the containers share, and one for each container.
type process struct {
	container int // index in the pod's containers; 0 for a task's own process

	image   *dcos.Unpacked // set once it is pulled, until the start
	sandbox *SandboxReady  // set once it exists
	fetched bool           // the artifacts are in the sandbox

	// The following fields are for containers only.
	unadopted bool      // an earlier run of the agent may have started it
	killAt    time.Time // set once it was asked to end
}

// step is the effect whose answer a task waits for.
type step uint8

const (
	stepNone    step = iota
	stepImage        // PullImage
	stepVolumes      // AttachVolumes, MountVolumes
	stepSandbox      // CreateSandbox
	stepFetch        // FetchArtifacts
	stepStart        // StartProcess
	stepAdopt        // Adopt
	stepScrub        // Cleanup of what an interrupted start may have left
	stepCleanup      // Cleanup after the end
	stepRemove       // RemoveSandbox
)

// prepares reports whether the step comes before StartProcess, so that nothing runs yet
// and the work can be abandoned.
func (s step) prepares() bool {
	return s == stepImage || s == stepVolumes || s == stepSandbox || s == stepFetch
}

// launchOf returns the launch of one of the task's processes.
func (t *task) launchOf(p *process) *dcos.Launch {
	if p == &t.own {
		return t.rec.Launch
	}
	return &t.rec.Launch.Containers[p.container].Launch
}

// begin notes the step that is under way for a process. A task takes one step at a
// time, whatever the number of its processes.
func (t *task) begin(s step, p *process) { t.step, t.stepOf = s, p }

// await holds an effect and notes that the task waits for its answer.
func (c *Core) await(t *task, p *process, s step, e Effect) {
	t.begin(s, p)
	c.hold(e)
}

// find returns the process with an id and its task, or nil if there is none.
func (c *Core) find(id dcos.TaskID) (*task, *process) {
	if t := c.tasks[id]; t != nil {
		return t, &t.own
	}
	if t := c.tasks[id.Row()]; t != nil {
		for i := range t.containers {
			if p := &t.containers[i]; t.launchOf(p).Task == id {
				return t, p
			}
		}
	}
	return nil, nil
}

// waiting returns the process with an id and its task if the given step is under way
// for it. Otherwise the answer came too late, and waiting returns nil.
func (c *Core) waiting(id dcos.TaskID, s step) (*task, *process) {
	if t, p := c.find(id); t != nil && t.step == s && t.stepOf == p {
		return t, p
	}
	return nil, nil
}

// advance takes the next step of a task, unless one is under way.
func (c *Core) advance(now time.Time, t *task) {
	if t.containers != nil && t.rec.Phase == phaseRunning {
		c.advancePod(now, t)
		return
	}
	if t.rec.Phase != phaseTaken || t.step != stepNone {
		return
	}
	switch {
	case t.rec.Stop != "":
		c.end(now, t, dcos.TaskKilled, dcos.ReasonKilled, t.rec.Stop, nil)
	case c.blocked(t), c.shutdown.stage == wire.ShutdownStop:
	case c.awaitLease(now, t):
	case c.awaitGPUs(now, t):
	default:
		c.prepare(now, t, &t.own)
	}
}

// prepare takes the next step towards the start of a process, and is called again after
// each. A restarted agent begins with the first step again, so all of them are
// idempotent.
func (c *Core) prepare(now time.Time, t *task, p *process) {
	l, volumes := t.launchOf(p), t.volumes()
	switch {
	case lacksSecrets(l): // until the leader sends them again
	case l.Image != "" && p.image == nil:
		c.await(t, p, stepImage, pullOf(l))
	case len(volumes) > 0 && t.dirs == nil:
		c.await(t, p, stepVolumes, AttachVolumes{Task: l.Task, Epoch: t.rec.Launch.Epoch, Mounts: volumes, User: sandboxOwner(t.rec.Launch, p.image)})
	case t.lacksMounts():
		if !c.volumes.wary || t.rec.Phase == phaseRunning { // a pod that runs has them already
			c.await(t, p, stepVolumes, MountVolumes{Task: l.Task, Mounts: t.networkVolumes()})
		}
	case p.sandbox == nil:
		c.await(t, p, stepSandbox, CreateSandbox{Task: l.Task, User: sandboxOwner(l, p.image), Shared: sharedBy(l)})
	case len(l.Fetch) > 0 && !p.fetched:
		c.await(t, p, stepFetch, FetchArtifacts{Task: l.Task, App: l.App, Dir: p.sandbox.Dir, All: l.Fetch, Isolated: isolated(l)})
	default:
		c.start(now, t, p)
	}
}

// start starts a process for which everything is ready.
func (c *Core) start(now time.Time, t *task, p *process) {
	l := t.launchOf(p)
	spec, err := MakeSpec(l, p.image, Facts{
		Isolation: c.cfg.Node.Isolation, Binary: c.cfg.Binary, LogBytes: c.cfg.LogBytes, Pids: c.cfg.Pids, Caps: c.cfg.Caps, Privileges: c.cfg.Privileges,
		Sandbox: p.sandbox.Dir, Shared: p.sandbox.Shared, Volumes: t.dirs,
	})
	if err != nil {
		c.failStart(now, t, p, dcos.ReasonInvalid, err)
		return
	}
	if l.Fenced {
		spec.Lease = c.lease.until
	}
	c.giveGPUs(t, p, &spec)
	c.giveScore(t, &spec)
	if p == &t.own {
		c.recordStart(t, spec.StopSignal)
	} else {
		t.rec.Containers[p.container] = containerRecord{State: dcos.ContainerState{State: dcos.TaskStarting}, StopSignal: spec.StopSignal}
		c.putTask(t)
	}
	p.image = nil
	c.countStart(t)
	c.await(t, p, stepStart, StartProcess{Spec: spec, Executor: l.Executor, Pausing: pausing(l)})
}

// recordStart records what a later run of the agent must know of a task's own process,
// and does not find in the launch.
func (c *Core) recordStart(t *task, stopSignal int) {
	if t.own.image != nil {
		t.rec.ImageCheck = imageCheck(t.rec.Launch, t.own.image.Health)
	}
	if t.rec.StopSignal = stopSignal; stopSignal != 0 || t.rec.ImageCheck != nil {
		c.putTask(t)
	}
	t.rec.Fits = t.rec.Launch.Version
}

func (c *Core) onImage(now time.Time, ev ImageReady) {
	t, p := c.waiting(ev.Task, stepImage)
	if t == nil {
		return
	}
	if ev.Err != nil {
		c.failStart(now, t, p, dcos.ReasonImage, ev.Err)
		return
	}
	p.image = &ev.Image
	t.pin(p, ev.Image.Pin)
	c.prepared(now, t)
}

// pin notes the digest that the tag of an image stood for, unless the launch names one:
// masters keep it for all instances.
func (t *task) pin(p *process, digest string) {
	l := t.launchOf(p)
	if digest == "" || l.ForcePull || strings.Contains(l.Image, "@") {
		return
	}
	all := make([]string, max(1, len(t.rec.Launch.Containers))) // a copy: statuses in the outbox share the old one
	copy(all, t.rec.Digests)
	all[p.container] = digest
	t.rec.Digests = all
}

func (c *Core) onVolumes(now time.Time, ev VolumesAttached) {
	t, p := c.waiting(ev.Task, stepVolumes)
	if t == nil {
		return
	}
	if ev.Err != nil {
		c.failStart(now, t, p, dcos.ReasonLaunch, ev.Err)
		return
	}
	maps.Copy(ev.Dirs, t.dirs)
	t.dirs = ev.Dirs
	c.prepared(now, t)
}

func (c *Core) onSandbox(now time.Time, ev SandboxReady) {
	t, p := c.waiting(ev.Task, stepSandbox)
	if t == nil {
		return
	}
	if ev.Err != nil {
		c.failStart(now, t, p, dcos.ReasonLaunch, ev.Err)
		return
	}
	p.sandbox = &ev
	c.prepared(now, t)
}

func (c *Core) onFetched(now time.Time, ev Fetched) {
	t, p := c.waiting(ev.Task, stepFetch)
	if t == nil {
		return
	}
	if ev.Err != nil {
		// Always a failure, as under Mesos: the same download may work another time.
		c.notStarted(now, t, p, verdict{State: dcos.TaskFailed, Reason: dcos.ReasonFetch, Message: ev.Err.Error()})
		return
	}
	p.fetched = true
	c.prepared(now, t)
}

// prepared ends a step before the start and takes the next one.
func (c *Core) prepared(now time.Time, t *task) {
	t.step = stepNone
	c.advance(now, t)
}

func (c *Core) onStarted(now time.Time, ev Started) {
	t, p := c.waiting(ev.Task, stepStart)
	if t == nil {
		return
	}
	if ev.Err != nil {
		c.failStart(now, t, p, dcos.ReasonLaunch, ev.Err)
		return
	}
	t.step = stepNone
	if p == &t.own {
		t.rec.IP = ev.IP
		c.running(now, t)
		return
	}
	c.containerRuns(now, t, p)
	c.advance(now, t)
}

// failStart ends a task of which a process could not be started. What can never work is
// an error, everything else a failure.
func (c *Core) failStart(now time.Time, t *task, p *process, why dcos.Reason, err error) {
	state := dcos.TaskFailed
	if errors.Is(err, dcos.ErrInvalid) {
		state = dcos.TaskError
	}
	c.notStarted(now, t, p, verdict{State: state, Reason: why, Message: err.Error()})
}

func (c *Core) notStarted(now time.Time, t *task, p *process, v verdict) {
	t.step = stepNone
	switch {
	case p != &t.own:
		c.containerNotStarted(now, t, p, v)
	case t.rec.Stop == stopLease:
		c.end(now, t, dcos.TaskKilled, dcos.ReasonAgentLost, v.Message, nil)
	default:
		c.end(now, t, v.State, v.Reason, v.Message, nil)
	}
}

// sharedBy returns the names of the directories that a container shares with others.
func sharedBy(l *dcos.Launch) []string {
	var names []string
	for _, m := range l.Mounts {
		if m.Shared != "" && !slices.Contains(names, m.Shared) {
			names = append(names, m.Shared)
		}
	}
	return names
}
