package agent

import (
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// verdict is how a pod ends. One container decides it, before the others have ended.
type verdict struct {
	State   dcos.TaskState `cbor:"1,keyasint"`
	Reason  dcos.Reason    `cbor:"2,keyasint,omitempty"`
	Message string         `cbor:"3,keyasint,omitempty"`
	Exit    *dcos.Exit     `cbor:"4,keyasint,omitempty"`
}

// judge records how a pod ends, unless that is already decided. The caller ends its
// containers next, with advance.
func (c *Core) judge(t *task, p *process, v verdict) {
	if t.rec.Verdict != nil || t.rec.Stop != "" {
		return
	}
	_, name, _, _ := t.launchOf(p).Task.Parts()
	v.Message = cut("container " + name + ": " + v.Message)
	t.rec.Verdict = &v
	c.endChecks(t)
	c.putTask(t)
}

// containerNotStarted ends a pod because one of its containers could not be started.
func (c *Core) containerNotStarted(now time.Time, t *task, p *process, v verdict) {
	if r := &t.rec.Containers[p.container]; r.State.State == dcos.TaskStarting {
		r.State = dcos.ContainerState{State: dcos.TaskFailed, Code: -1, Since: dcos.TimeOf(now)}
	}
	c.judge(t, p, v)
	c.advance(now, t)
}

// containerExited records the end of a container and decides what it means for the pod.
func (c *Core) containerExited(now time.Time, t *task, p *process, x dcos.Exit, detail string) {
	r := &t.rec.Containers[p.container]
	if !r.mayRun() {
		return
	}
	if t.step == stepStart && t.stepOf == p {
		t.step = stepNone // the exit came before the answer to the start
	}
	state, why := outcome(x)
	r.State = dcos.ContainerState{State: state, OOM: x.OOM, Signal: uint8(x.Signal), Code: int32(x.Code), Since: dcos.TimeOf(now)}
	if t.rec.Verdict != nil || t.rec.Stop != "" {
		if r.State.State = dcos.TaskKilled; r.Overdue {
			r.State.State = dcos.TaskFailed
		}
		c.putTask(t)
		return
	}
	text := describe(x, detail)
	switch kind := t.rec.Launch.Containers[p.container].Kind; {
	case state != dcos.TaskFinished:
		c.judge(t, p, verdict{State: state, Reason: why, Message: text, Exit: &x})
	case kind == dcos.ContainerSidecar:
		c.judge(t, p, verdict{State: dcos.TaskFailed, Reason: dcos.ReasonCommand, Message: "the sidecar ended on its own: " + text, Exit: &x})
	case kind == dcos.ContainerMain && t.mainsFinished():
		c.judge(t, p, verdict{State: dcos.TaskFinished, Message: text, Exit: &x})
	case t.allStarted: // the other containers go on
		c.outdate(t)
		c.report(now, t)
	default:
		c.putTask(t)
	}
}

// explained returns the detail of a container's exit. Output goes into the cluster's
// state only if the launch asks for that, since more users may read it there.
func (t *task) explained(detail, said string) string {
	if detail == "" && t.rec.Launch.Explains {
		return said
	}
	return detail
}

// mainsFinished reports whether all main containers have finished successfully.
func (t *task) mainsFinished() bool {
	for i, r := range t.rec.Containers {
		if t.rec.Launch.Containers[i].Kind == dcos.ContainerMain && r.State.State != dcos.TaskFinished {
			return false
		}
	}
	return true
}

// podProcessExited ends a pod whose own process has ended: what the containers share is
// gone with it, so none of them can go on.
func (c *Core) podProcessExited(now time.Time, t *task, x dcos.Exit) {
	t.rec.Phase = phaseRunning
	if t.rec.Verdict == nil && t.rec.Stop == "" {
		t.rec.Verdict = &verdict{State: dcos.TaskFailed, Reason: dcos.ReasonExitUnknown, Message: "the process that holds what its containers share ended: " + x.String()}
		c.endChecks(t)
	}
	c.putTask(t)
	c.advance(now, t)
}

// endContainers ends the containers that still run, each by its own signal and within
// its own grace period, the sidecars last. It may be called at any time. When none
// runs, it ends the pod.
func (c *Core) endContainers(now time.Time, t *task) {
	all := t.rec.Launch.Containers
	for _, sidecars := range []bool{false, true} {
		var wake time.Time
		for i := range all {
			if t.rec.Containers[i].State.State != dcos.TaskRunning || (all[i].Kind == dcos.ContainerSidecar) != sidecars {
				continue
			}
			killAt := &t.containers[i].killAt
			switch {
			case t.rec.Stop == stopLease || t.rec.Containers[i].Overdue && killAt.IsZero() || !killAt.IsZero() && !killAt.After(now):
				c.do(Kill{Task: all[i].Launch.Task})
				*killAt = now.Add(killAgain)
			case killAt.IsZero():
				c.hold(Signal{Task: all[i].Launch.Task, Sig: t.rec.Containers[i].StopSignal})
				*killAt = now.Add(grace(&all[i].Launch))
			}
			if wake.IsZero() || killAt.Before(wake) {
				wake = *killAt
			}
		}
		if !wake.IsZero() {
			c.wake(t, wake)
			return
		}
	}
	if v := t.rec.Verdict; v != nil {
		c.end(now, t, v.State, v.Reason, v.Message, v.Exit)
		return
	}
	if x := t.podExit(); x != nil {
		c.exited(now, t, *x, "")
		return
	}
	why := dcos.ReasonKilled
	if t.rec.StopReason == dcos.ReasonEvicted {
		why = dcos.ReasonEvicted
	}
	c.end(now, t, dcos.TaskKilled, why, t.rec.Stop, nil)
}

// podExit returns the exit that a stopped pod reports: that of its first main
// container, or of another one if no main container ran. It is nil if none ran.
func (t *task) podExit() *dcos.Exit {
	order := startOrder(t.rec.Launch.Containers)
	slices.SortStableFunc(order, func(a, b int) int {
		return int(t.rec.Launch.Containers[a].Kind) - int(t.rec.Launch.Containers[b].Kind)
	})
	for _, i := range order {
		if s := t.rec.Containers[i].State; s.State.Terminal() {
			return new(s.Exit())
		}
	}
	return nil
}
