package dispatch

import (
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

// scalesByUse reports whether a node runs an app that scales by its CPUs or memory, so that
// the next beat should have fresh figures. At the slowest beat, every beat has them anyway.
func (c *Core) scalesByUse(s *session) bool {
	if s.every >= maxBeat {
		return false
	}
	for t := range c.view.TasksOn(s.node()) {
		if row, ok := c.view.App(t.App); ok && row.App.Scaled() && (row.App.Autoscale.CPU > 0 || row.App.Autoscale.Memory > 0) {
			return true
		}
	}
	return false
}

// sizedOn returns wire.BeatAck.Sized for a session's node.
func (c *Core) sizedOn(s *session) (out []wire.Sized) {
	if c.view.Slack(s.node()).Burst == 0 {
		return nil
	}
	for t := range c.view.TasksOn(s.node()) {
		out = appendSized(out, t)
	}
	return out
}

// appendSized adds a task if less memory is reserved for it than it has asked for.
func appendSized(to []wire.Sized, t *dcos.Task) []wire.Sized {
	if t.Allocation().Gap() <= 0 {
		return to
	}
	return append(to, wire.Sized{Task: t.ID, MemBytes: int64(t.Need.Mem.Float() * (1 << 20))})
}
