package apitest

import (
	"context"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/state"
)

// Limits of Settle.
const (
	maxTurns  = 5_000
	maxFuture = 30 * time.Minute
)

// Settle runs the real scheduler, with agents that do at once what is wanted of them,
// until nothing is left to do within half an hour. Tasks of apps that run once finish.
func (c *Cluster) Settle() {
	core, index := scheduler.New(), c.View().Index()
	end := dcos.TimeOf(c.Now()).Add(maxFuture)
	for range maxTurns {
		changes := c.changes(index)
		index = c.View().Index()
		now := dcos.TimeOf(c.Now())
		cmds, wake := core.Turn(now, c.View(), changes)
		switch {
		case len(cmds) > 0:
			res, err := c.Propose(context.Background(), state.Origin{}, cmds...)
			core.Done(now, res, err)
		case c.report():
		case wake == 0 || wake > end:
			return
		default:
			c.mu.Lock()
			c.now = max(c.now, wake)
			c.mu.Unlock()
		}
	}
	panic("apitest: the cluster does not settle")
}

// changes returns the changes after an index.
func (c *Cluster) changes(from dcos.Index) []state.Change {
	c.mu.Lock()
	defer c.mu.Unlock()
	var out []state.Change
	for i := range c.commits {
		if c.commits[i].Index > from {
			out = append(out, c.commits[i].Changes...)
		}
	}
	return out
}

// report has every agent report one step of its tasks. It returns false if there was
// nothing to report.
func (c *Cluster) report() bool {
	v, reported := c.View(), false
	for k := range v.Tasks() {
		def, _ := v.AppVersion(k.App, k.Version)
		to := dcos.TaskRunning
		switch {
		case k.Node == "" || k.State.Terminal():
			continue
		case k.Goal == dcos.GoalStop:
			to = dcos.TaskKilled
		case v.AwaitsData(k):
			continue
		case k.State == dcos.TaskRunning && def != nil && def.IsCommand() && !def.CutOff():
			to = dcos.TaskFinished
		case k.State == dcos.TaskRunning:
			continue
		}
		c.Status(k.ID, to)
		reported = true
	}
	return reported
}
