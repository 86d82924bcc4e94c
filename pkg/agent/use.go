package agent

import (
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

// useEvery is how often the agent tells what each app uses on its node.
const useEvery = 15 * time.Second

// TaskUse is what a task uses.
type TaskUse struct {
	CPUMilli int64
	MemBytes int64
	Net      wire.NetUse // not known for tasks that use the machine's network
	// The highest samples since the last report.
	PeakCPUMilli, PeakMemBytes int64
}

// appUse is what the next beat says about apps.
type appUse struct {
	list  []wire.AppUse
	known bool
	next  time.Time // when to measure again
	// readAt is shortly before the next beat if the master wants fresh figures in it, or zero.
	readAt time.Time
}

// readUsage asks for the node's usage, and for that of its tasks when it is due. The next
// beat carries the answer.
func (c *Core) readUsage(now time.Time) {
	a := &c.link.apps
	due := !a.next.After(now)
	if due {
		a.next = now.Add(useEvery - c.link.every/2) // beats are not exactly on time
	}
	c.do(ReadUsage{Tasks: due})
	c.look(now)
}

// readTasksDue reads the use of tasks for a master that has asked for it.
func (c *Core) readTasksDue(now time.Time) {
	if a := &c.link.apps; !a.readAt.IsZero() && !a.readAt.After(now) {
		a.readAt, a.next = time.Time{}, now.Add(useEvery)
		c.do(ReadUsage{Tasks: true})
	}
}

// onTaskUse sums up the use of tasks by app.
func (c *Core) onTaskUse(tasks map[dcos.TaskID]TaskUse) {
	if tasks == nil {
		return
	}
	sums := map[dcos.AppID]wire.AppUse{}
	for _, id := range sortedKeys(tasks) {
		t, ok := c.tasks[id]
		if !ok || t.ended() { // the container of a pod, which counts for its pod, or a task that has ended
			continue
		}
		use, app := tasks[id], t.rec.Launch.App
		t.peak.add(use)
		sum := sums[app]
		sum.App = app
		sum.CPUMilli += use.CPUMilli
		sum.MemBytes += use.MemBytes
		sum.Tasks++
		sum.PeakCPUMilli = max(sum.PeakCPUMilli, use.PeakCPUMilli, use.CPUMilli)
		sum.PeakMemBytes = max(sum.PeakMemBytes, use.PeakMemBytes, use.MemBytes)
		if g := t.gpuUse; g.samples > 0 {
			sum.GPUMilli, sum.GPUKnown = sum.GPUMilli+int64(g.sum)/g.samples, true
		}
		if use.Net.Known {
			sum.Net = wire.NetUse{In: sum.Net.In + use.Net.In, Out: sum.Net.Out + use.Net.Out, Known: true}
		}
		sums[app] = sum
	}
	a := &c.link.apps
	a.list, a.known = make([]wire.AppUse, 0, len(sums)), true
	for _, app := range sortedKeys(sums) {
		a.list = append(a.list, sums[app])
	}
}
