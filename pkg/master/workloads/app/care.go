package app

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/state"
)

// careful returns an app's deployment if it watches a new version, or else nil.
func careful(v state.View, row *state.AppRow) *dcos.Deployment {
	if row.App.Rollback == nil {
		return nil
	}
	if d, ok := v.DeploymentOf(row.App.ID); ok && d.Care != nil {
		return d
	}
	return nil
}

// Canaries returns how many instances of its new version an app has during a trial.
func Canaries(a *dcos.App) int { return int(min(a.Canary.Instances, a.Instances)) }

// young reports whether a task of a watched version has not run long enough to count: a
// process that crashes has run for a moment too, and must not displace an old one.
func (c *census) young(t *dcos.Task) bool {
	if c.watched == nil || t.State != dcos.TaskRunning || !c.current(t.Version) {
		return false
	}
	stable := t.StartedAt + dcos.Time(c.row.App.Rollback.StableMillis)
	if stable <= c.now {
		return false
	}
	c.wakeAt(stable)
	return true
}

// takeCare takes a watched deployment back if it has failed, and runs its trial if it has
// one. It reports whether it has done either.
func (c *census) takeCare() bool {
	d, a := c.watched, c.row.App
	if d == nil || !d.Care.Returns {
		return false
	}
	wanted, running := int(a.Instances), 0
	if d.Trial != nil {
		wanted = Canaries(a)
	}
	for _, m := range c.members {
		if m.current && m.running() && m.task.Unreachable == 0 {
			running++
		}
	}
	ready, deadline := running >= wanted, d.Care.Since+dcos.Time(a.Rollback.DeadlineMillis)
	switch {
	case d.Care.Failures >= a.Rollback.Failures:
		c.emit(takeBack(d, dcos.ReturnFailures, d.Care.Failed, c.failures()))
		return true
	case d.Trial != nil && ready != (d.Trial.Since != 0):
		c.emit(state.ReadyTrial{App: d.App, ID: d.ID, Ready: ready})
	case !ready && c.now >= deadline:
		task, why := c.laggard()
		c.emit(takeBack(d, dcos.ReturnDeadline, task, fmt.Sprintf("only %d of %s ran after %s%s", running, english.Count(wanted, "new instance"), span(a.Rollback.DeadlineMillis), why)))
		return true
	case !ready:
		c.wakeAt(deadline)
	}
	if d.Trial != nil {
		c.sideBySide(d)
	}
	return d.Trial != nil
}

func takeBack(d *dcos.Deployment, cause dcos.ReturnCause, task dcos.TaskID, why string) state.Command {
	why = english.Cut(why, dcos.MaxMessage)
	return state.ReturnDeployment{App: d.App, ID: d.ID, Cause: cause, Why: why, Task: task}
}

// failures says how the tasks of the watched version have failed.
func (c *census) failures() string {
	care := c.watched.Care
	why := "its tasks failed " + english.Count(int(care.Failures), "time")
	if t, ok := c.view.Task(care.Failed); ok {
		why += "; the last one: " + cmp.Or(t.Message, t.State.String())
	}
	return why
}

// laggard returns a new task that does not run as it should, and the end of a sentence
// about it.
func (c *census) laggard() (dcos.TaskID, string) {
	if care := c.watched.Care; care.Failures > 0 {
		return care.Failed, ", and " + c.failures()
	}
	for _, m := range c.members {
		switch t := m.task; {
		case !m.current || m.running():
		case t.State == dcos.TaskWaiting:
			return "", ": no node could take the next one"
		case t.State == dcos.TaskRunning && t.Health.NotReady():
			return t.ID, ": " + cmp.Or(t.Message, "the checks of the next one never succeeded")
		case t.Live():
			return t.ID, ": the next one was still starting"
		}
	}
	return "", ""
}

// sideBySide keeps the canaries and the last good version at their numbers, as if they were
// two apps without a deployment. Instances of any third version give way to the good one.
func (c *census) sideBySide(d *dcos.Deployment) {
	good, ok := c.view.AppVersion(d.App, d.Good)
	if !ok {
		return
	}
	old, canary := *good, *c.row.App
	old.Instances = d.Care.Instances
	canary.Instances, canary.Upgrade = uint32(Canaries(c.row.App)), defaults().Upgrade
	row := *c.row
	for _, def := range []*dcos.App{&old, &canary} {
		row.App = def
		side := newCensus(c.view, &row, c.now)
		if def == &canary {
			side.watched = d
		}
		for t := range c.view.TasksOf(d.App) {
			if c.current(t.Version) == (def == &canary) {
				side.see(t)
			}
		}
		side.maintain()
		for _, cmd := range side.cmds {
			if add, ok := cmd.(state.AddTasks); ok {
				row.NextOrdinal += add.Count
			}
			c.emit(cmd)
		}
	}
}

// maintain keeps one side of a trial at its number and version.
func (c *census) maintain() {
	stays := func(m member) bool { return m.current && !m.moving }
	strays := false
	for i, m := range c.members {
		strays = strays || !stays(m)
		if !m.current {
			c.members[i].why = "replaced: its version was given up"
		}
	}
	if strays {
		c.replace(stays, c.current, movedWhy)
	} else {
		c.scale(0)
	}
}

// span formats milliseconds such as "10m" or "1m30s".
func span(millis int64) string {
	text := (time.Duration(millis) * time.Millisecond).String()
	if strings.HasSuffix(text, "m0s") {
		text = strings.TrimSuffix(text, "0s")
	}
	if strings.HasSuffix(text, "h0m") {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}
