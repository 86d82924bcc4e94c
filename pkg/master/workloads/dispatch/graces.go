package dispatch

import (
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/launch"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

// graces returns the current grace periods of tasks that run an earlier
// definition of their app. An update that allows more time is meant for the very
// tasks that it stops. It also returns the periods that frameworks have named with their kills.
func (c *Core) graces(stop []wire.TaskRef) []wire.Grace {
	var out []wire.Grace
	for _, ref := range stop {
		t, ok := c.view.Task(ref.ID)
		if !ok {
			continue
		}
		row, ok := c.view.App(t.App)
		if ms, named := namedGrace(t); ok && named {
			containers := 1
			if pod := row.App.Pod; pod != nil {
				containers = len(pod.Containers)
			}
			out = append(out, wire.Grace{Task: t.ID, Millis: slices.Repeat([]uint64{ms}, containers), Exact: true})
			continue
		}
		if !ok || row.App.Version == t.Version {
			continue
		}
		earlier, ok := c.view.AppVersion(t.App, t.Version)
		if !ok {
			continue
		}
		g := wire.Grace{Task: t.ID}
		for _, ms := range launch.KillGrace(row.App, earlier) {
			g.Millis = append(g.Millis, uint64(max(ms, 0)))
		}
		out = append(out, g)
	}
	return out
}

// namedGrace returns the grace period of the newest kill of a task that has named one.
func namedGrace(t *dcos.Task) (millis uint64, named bool) {
	if t.Hold == nil || t.Hold.KillGraceMillis == nil {
		return 0, false
	}
	return uint64(max(*t.Hold.KillGraceMillis, 0)), true
}

// stopsToSend returns the tasks of stop that the agent was not told to stop yet, or was told
// with another grace period. It notes the periods as told.
func (c *Core) stopsToSend(s *session, stop []wire.TaskRef) []wire.TaskRef {
	out, told := missing(stop, s.stops), s.graces
	s.graces = nil
	for _, ref := range stop {
		t, _ := c.view.Task(ref.ID) // stop is from this view
		ms, named := namedGrace(t)
		if !named {
			continue
		}
		if s.graces == nil {
			s.graces = make(map[dcos.TaskID]uint64)
		}
		s.graces[ref.ID] = ms
		if before, ok := told[ref.ID]; (!ok || before != ms) && !slices.Contains(out, ref) {
			out = append(out, ref)
		}
	}
	return out
}
