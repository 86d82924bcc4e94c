package agent

import (
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// resize gives a task the size of a newer launch.
func (c *Core) resize(t *task, l dcos.Launch) {
	old := t.rec.Launch
	if l.Version == old.Version {
		return
	}
	next := *old
	next.Version, next.Need, next.Limits = l.Version, l.Need, l.Limits
	t.rec.Launch = &next
	c.putLaunch(t)
	t.tries = 0
	c.fit(t)
}

// fit gives a running process the size of its launch, unless it has that size. The size
// of a pod never changes.
func (c *Core) fit(t *task) {
	if t.containers != nil || t.rec.Phase != phaseRunning || t.step != stepNone || t.rec.Stop != "" || t.rec.Fits == t.rec.Launch.Version {
		return
	}
	c.hold(FitProcess{Task: t.id(), Version: t.rec.Launch.Version, Limits: limitsOf(t.rec.Launch)})
}

// onFitted reports a size that could not be changed, and tries again: the task may have
// to free memory first.
func (c *Core) onFitted(now time.Time, ev Fitted) {
	t := c.tasks[ev.Task]
	if t == nil || t.rec.Phase != phaseRunning || t.rec.Stop != "" || ev.Version != t.rec.Launch.Version {
		return
	}
	message := ""
	if ev.Err != nil {
		if t.exec != nil { // its sizes share a version, and an earlier one may have fitted
			t.rec.Fits = 0
		}
		message = cut("not resized yet: " + ev.Err.Error())
		c.wake(t, now.Add(t.retryIn()))
	} else {
		t.rec.Fits, t.tries = ev.Version, 0
	}
	if message == t.rec.Message {
		c.putTask(t)
		return
	}
	t.rec.Message = message
	c.outdate(t)
	c.report(now, t)
}
