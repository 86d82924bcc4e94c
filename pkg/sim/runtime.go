package sim

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/agent"
	"github.com/dcos-go/dcos/pkg/agent/health"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// containers is a machine's container runtime with its sandboxes. Processes
// continue without the agent, and their exits are kept.
type containers struct {
	m         *machine
	tasks     map[dcos.TaskID]*container
	parts     map[dcos.TaskID]*container // containers of pods
	sandboxes map[dcos.TaskID]bool
	lanes     map[dcos.TaskID]*lane
	unremoved map[dcos.TaskID]bool // sandboxes whose removal has failed; the agent finds them at its next start
	disk      volumes
}

// container is a container of a task. It exists until it is removed.
type container struct {
	id       dcos.TaskID
	alive    bool
	exit     *dcos.Exit
	watched  int // life of the agent that waits for its exit
	fenced   bool
	stopping bool
	lease    time.Time // of a fenced task, by its machine's clock
	cpus     resource.Scalar
	gpu      resource.Share // of the device with that number
	borrows  int64          // see borrowedBy
	limit    int64          // of its memory
	guessed  bool           // as in its Spec
	crowded  bool           // the kernel has killed it; see outgrow
	file     []byte         // see fileSecret
	rotated  string         // the value of rotatedVariable
	succeeds func()         // see runStore
}

// lane holds the jobs for one task, which are carried out one by one.
type lane struct {
	queue []job
	now   *job // in progress
	gen   int
}

type job struct {
	took   time.Duration
	urgent bool
	// do carries out the job and returns the event that answers it. It is also
	// called for an abandoned job.
	do func(abandoned bool) agent.Event
	// half has the effect that the job may have if the agent is killed; nil for
	// none.
	half func()
}

var (
	errFlaky     = errors.New("the runtime has failed")
	errAbandoned = errors.New("abandoned")
	errNever     = fmt.Errorf("%w: the runtime cannot run it", dcos.ErrInvalid)
)

func newContainers(m *machine) containers {
	return containers{m: m, tasks: map[dcos.TaskID]*container{}, parts: map[dcos.TaskID]*container{}, sandboxes: map[dcos.TaskID]bool{}, lanes: map[dcos.TaskID]*lane{}, unremoved: map[dcos.TaskID]bool{}, disk: newVolumes(m.id)}
}

// restart is called when the agent starts.
func (r *containers) restart() { clear(r.lanes) }

// abandon is called when the agent ends. Jobs in progress may still take effect.
func (r *containers) abandon() {
	for _, id := range slices.Sorted(maps.Keys(r.lanes)) {
		if j := r.lanes[id].now; j != nil && j.half != nil && r.m.w.rng.one(2) {
			j.half()
		}
	}
	clear(r.lanes)
}

// reboot ends all processes. Containers may remain on disk.
func (r *containers) reboot() {
	clear(r.lanes)
	for _, id := range slices.Sorted(maps.Keys(r.tasks)) {
		c := r.tasks[id]
		if c.alive {
			r.m.w.check.died(r.m, id)
		}
		c.alive = false
		if r.m.w.rng.one(2) {
			delete(r.tasks, id)
		}
	}
	r.removeParts("")
}

// do carries out an effect of the agent that concerns the runtime.
func (r *containers) do(e agent.Effect) {
	ms := func(n int) time.Duration {
		return r.m.w.rng.between(200*time.Microsecond, time.Duration(n)*time.Millisecond)
	}
	switch e := e.(type) {
	case agent.PullImage:
		r.add(e.Task, job{took: ms(800), do: func(abandoned bool) agent.Event {
			return agent.ImageReady{Task: e.Task, Image: dcos.Unpacked{Entrypoint: []string{"/run"}}, Err: r.trouble(abandoned)}
		}})
	case agent.CreateSandbox:
		r.add(e.Task, job{took: ms(20), half: func() { r.sandboxes[e.Task.Row()] = true }, do: func(abandoned bool) agent.Event {
			err := r.trouble(abandoned)
			if err == nil {
				r.sandboxes[e.Task.Row()] = true
			}
			return agent.SandboxReady{Task: e.Task, Dir: "/s/" + string(e.Task), Err: err}
		}})
	case agent.AttachVolumes:
		r.attach(e, ms(20))
	case agent.MountVolumes:
		r.mount(e, ms(2000))
	case agent.DestroyVolume:
		r.destroy(e.ID, ms(20))
	case agent.MeasureVolumes: // they are never too large
	case agent.ReadGauges: // tasks serve no numbers
		r.m.after(ms(100), "gauges", func() { r.m.step(agent.GaugesRead{Disk: e.Disk}) })
	case agent.FetchArtifacts:
		r.add(e.Task, job{took: ms(500), do: func(abandoned bool) agent.Event {
			return agent.Fetched{Task: e.Task, Err: r.trouble(abandoned)}
		}})
	case agent.StartProcess:
		r.add(e.Spec.Task, job{took: r.hangs(e.Spec) + ms(60), half: func() { _ = r.start(e.Spec) }, do: func(abandoned bool) agent.Event {
			err := r.trouble(abandoned)
			switch {
			case err == nil:
				err = r.start(e.Spec)
			case r.m.w.rng.one(4):
				err = errNever
			}
			return agent.Started{Task: e.Spec.Task, Pid: 1, Err: err}
		}})
	case agent.FitProcess:
		fit := func() {
			if c := r.tasks[e.Task]; c != nil {
				c.cpus = e.Limits.CPUs
			}
		}
		r.add(e.Task, job{took: ms(5), half: fit, do: func(abandoned bool) agent.Event {
			err := r.trouble(abandoned)
			if err == nil {
				fit()
			}
			return agent.Fitted{Task: e.Task, Version: e.Version, Err: err}
		}})
	case agent.UpdateFiles:
		r.updateFiles(e, ms(5))
	case agent.Adopt:
		r.add(e.Task, job{took: ms(20), do: func(abandoned bool) agent.Event { return r.adopt(e.Task, abandoned) }})
	case agent.Signal:
		r.add(e.Task, job{took: ms(5), do: func(bool) agent.Event {
			if c := r.find(e.Task); c != nil {
				c.stopping = true
			}
			if !r.m.w.rng.percent(15) { // it may ignore the signal
				r.endIn(e.Task, ms(300), dcos.Exit{Code: -1, Signal: 15})
			}
			return nil
		}})
	case agent.Kill:
		r.add(e.Task, job{took: ms(5), do: func(bool) agent.Event {
			r.endIn(e.Task, ms(5), dcos.Exit{Code: -1, Signal: 9})
			return nil
		}})
	case agent.RunCheck:
		r.m.after(ms(100), "check", func() { r.m.step(agent.Checked{Task: e.Task, Index: e.Run.Index, N: e.Run.N, Outcome: r.probe(e)}) })
	case agent.ExtendLease:
		r.extend(e)
	case agent.Cleanup:
		r.add(e.Task, job{took: ms(40), urgent: true, do: func(bool) agent.Event {
			if err := r.trouble(false); err != nil {
				return agent.Cleaned{Task: e.Task, Err: err}
			}
			r.remove(e.Task)
			var epoch dcos.Epoch
			if e.Owner != nil {
				epoch = e.Owner.Epoch
			}
			r.disk.release(e.Task, epoch, e.EndedAt)
			return agent.Cleaned{Task: e.Task}
		}})
	case agent.RemoveSandbox:
		r.add(e.Task, job{took: ms(20), do: func(abandoned bool) agent.Event {
			err := r.trouble(abandoned)
			if err == nil {
				delete(r.sandboxes, e.Task)
				delete(r.unremoved, e.Task)
			} else {
				r.unremoved[e.Task] = true
			}
			return agent.SandboxRemoved{Task: e.Task, Err: err}
		}})
	case agent.List:
		r.m.after(ms(20), "list", func() {
			if err := r.trouble(false); err != nil {
				r.m.step(agent.Listed{Err: err})
				return
			}
			r.m.step(agent.Listed{Tasks: slices.Sorted(maps.Keys(r.tasks)), Sandboxes: slices.Sorted(maps.Keys(r.sandboxes))})
		})
	default:
		r.m.w.fail("agent %s has an effect %T that the simulator does not know", r.m.addr(), e)
	}
}

// probe returns the outcome of a health check. Checks of running processes
// sometimes fail, or have no valid result because the agent is too busy.
func (r *containers) probe(e agent.RunCheck) health.Outcome {
	w := r.m.w
	switch c := r.find(e.Task); {
	case c == nil || !c.alive:
		return health.Outcome{Why: "refused"}
	case w.bad(10):
		w.count("check fails")
		return health.Outcome{Code: 500, Why: "status 500", Void: w.bad(50)}
	}
	return health.Outcome{OK: true, Code: 200}
}

// hangs returns an additional delay of a start, after which the task's lease
// may have expired. Containers get none: their pod would seem overdue.
func (r *containers) hangs(s dcos.Spec) time.Duration {
	w := r.m.w
	if s.Lease.IsZero() || s.Task.Row() != s.Task || w.calm || !w.rng.one(50) {
		return 0
	}
	return min(r.m.clock.takes(max(s.Lease.Sub(r.m.clock.mono()), 0)), w.length-w.rules.calm-w.now)
}

func (r *containers) trouble(abandoned bool) error {
	switch {
	case abandoned:
		return errAbandoned
	case r.m.w.bad(r.m.w.rules.flaky):
		r.m.w.count("runtime fails")
		return errFlaky
	}
	return nil
}

// add queues a job for a task. An urgent job may abandon the one in progress. All
// containers of a pod share a lane.
func (r *containers) add(id dcos.TaskID, j job) {
	id = id.Row()
	l := r.lanes[id]
	if l == nil {
		l = &lane{}
		r.lanes[id] = l
	}
	l.queue = append(l.queue, j)
	if j.urgent && l.now != nil && r.m.w.rng.one(2) {
		abandoned := l.now
		l.now = nil
		l.gen++
		r.answer(abandoned.do(true))
	}
	r.next(id, l)
}

func (r *containers) next(id dcos.TaskID, l *lane) {
	if l.now != nil {
		return
	}
	if len(l.queue) == 0 {
		delete(r.lanes, id)
		return
	}
	j := l.queue[0]
	l.queue, l.now = l.queue[1:], &j
	l.gen++
	gen := l.gen
	r.m.after(j.took, "runtime", func() {
		if r.lanes[id] != l || l.gen != gen {
			return
		}
		l.now = nil
		r.answer(j.do(false))
		r.next(id, l)
	})
}

// answer sends an event to the agent after a short delay.
func (r *containers) answer(ev agent.Event) {
	if ev == nil {
		return
	}
	watch, id := false, dcos.TaskID("")
	switch ev := ev.(type) {
	case agent.Started:
		watch, id = ev.Err == nil, ev.Task
	case agent.Adopted:
		watch, id = ev.Alive, ev.Task
	}
	r.m.after(r.m.w.rng.between(0, time.Millisecond), "runtime answers", func() {
		r.m.step(ev)
		if watch {
			r.watch(id)
		}
	})
}

// watch reports the exit of a task to the agent, even if it has happened already.
func (r *containers) watch(id dcos.TaskID) {
	c := r.find(id)
	if c == nil {
		return
	}
	c.watched = r.m.life
	if c.exit != nil {
		r.tell(c)
	}
}

func (r *containers) tell(c *container) {
	x := *c.exit
	r.m.after(r.m.w.rng.between(0, 5*time.Millisecond), "exited", func() { r.m.step(agent.Exited{Task: c.id, Exit: x, Crowded: c.crowded, Found: r.findings(c)}) })
}

// start starts a process.
func (r *containers) start(s dcos.Spec) error {
	if r.find(s.Task) != nil {
		return dcos.ErrConflict
	}
	w := r.m.w
	if s.Task.Row() != s.Task {
		if h := r.tasks[s.Task.Row()]; h == nil || !h.alive {
			return fmt.Errorf("%w: its pod has ended", dcos.ErrUnavailable)
		}
	}
	c := &container{id: s.Task, alive: true, fenced: !s.Lease.IsZero(), lease: s.Lease, cpus: s.Limits.CPUs, borrows: borrowedBy(s), limit: s.Limits.MemBytes, guessed: s.Guessed, file: secretFileOf(s.Files), rotated: s.SecretEnv[rotatedVariable]}
	if c.fenced && !r.m.clock.mono().Before(c.lease) {
		w.count("start after its lease")
		return fmt.Errorf("%w: its lease has expired", dcos.ErrUnavailable)
	}
	r.takeGPU(c, s)
	if s.Task.Row() == s.Task {
		w.check.started(r.m, s.Task, c.fenced, c.gpu)
		if s.Kind == dcos.KindPod {
			w.check.pods[seat{r.m.id, s.Task}] = []seat{}
		}
		r.tasks[s.Task] = c
	} else {
		w.check.joined(r.m, s.Task)
		r.parts[s.Task] = c
	}
	if c.fenced {
		w.count("fenced process started")
		r.expires(c)
	}
	r.soleWriter(c, s)
	w.note("agent %s: started %s", r.m.addr(), short(s.Task))
	r.writes(c)
	c.succeeds = r.runStore(s)
	if life, code, ends := w.client.fate(s); ends {
		r.endIn(s.Task, life, dcos.Exit{Code: code})
	}
	return nil
}

// endIn makes a process exit after d. It does not need the agent for that.
func (r *containers) endIn(id dcos.TaskID, d time.Duration, x dcos.Exit) {
	c := r.find(id)
	if c == nil {
		return
	}
	w := r.m.w
	w.after(d, "process ends", r.m.host, func() {
		if !c.alive || r.find(id) != c || w.calm && x.Signal == 0 && !w.check.mayEnd(id) {
			return
		}
		x.At = dcos.TimeOf(w.time())
		c.alive, c.exit = false, &x
		if c.succeeds != nil && x.Code == 0 && x.Signal == 0 {
			c.succeeds()
		}
		w.check.exited(r.m, id, x)
		if c.watched == r.m.life && r.m.up {
			r.tell(c)
		}
	})
}

// extend extends the leases of fenced tasks.
func (r *containers) extend(e agent.ExtendLease) {
	now := r.m.clock.mono()
	if e.Until.Sub(now) > dcos.LeaseFor {
		r.m.w.fail("agent %s has a lease for %v", r.m.addr(), e.Until.Sub(now))
	}
	for _, id := range e.Tasks {
		if c := r.find(id); c != nil && c.alive && c.fenced && now.Before(c.lease) {
			c.lease = e.Until
			r.expires(c)
		}
	}
}

// expires kills a fenced task when its lease expires, even if the agent does
// not run.
func (r *containers) expires(c *container) {
	until := c.lease
	r.m.w.after(r.m.clock.takes(until.Sub(r.m.clock.mono())), "lease", r.m.host, func() {
		if c.alive && c.lease.Equal(until) && r.find(c.id) == c {
			r.m.w.count("lease expired")
			r.endIn(c.id, 0, dcos.Exit{Code: -1, Signal: 9})
		}
	})
}

// leased returns the latest end of any fenced task's lease.
func (r *containers) leased() time.Time {
	var last time.Time
	for _, c := range r.tasks {
		if c.alive && c.fenced && c.lease.After(last) {
			last = c.lease
		}
	}
	return last
}

func (r *containers) adopt(id dcos.TaskID, abandoned bool) agent.Event {
	if err := r.trouble(abandoned); err != nil {
		return agent.Adopted{Task: id, Err: err}
	}
	c := r.find(id)
	switch {
	case c == nil:
		return agent.Adopted{Task: id}
	case c.exit != nil:
		x := *c.exit
		return agent.Adopted{Task: id, Exit: &x, Crowded: c.crowded, Found: r.findings(c)}
	}
	return agent.Adopted{Task: id, Alive: c.alive}
}

func (r *containers) remove(id dcos.TaskID) {
	r.removeParts(id)
	c := r.tasks[id]
	if c == nil {
		return
	}
	if c.alive {
		c.alive = false
		r.m.w.check.died(r.m, id)
	}
	delete(r.tasks, id)
}
