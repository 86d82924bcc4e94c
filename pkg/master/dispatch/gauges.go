package dispatch

import (
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/peer/wire"
)

func (c *Core) askGauges(now time.Time, s *session) {}

// onReadings passes on the figures of tasks that the node runs, each with its app.
func (c *Core) onReadings(s *session, m wire.Readings) {
	all := slices.DeleteFunc(slices.Clone(m.Readings), func(r wire.Reading) bool {
		t, ok := c.view.Task(r.Task)
		return !ok || t.Node != s.node() || t.App != r.App || !t.Live()
	})
	if len(all) > 0 {
		c.do(Gauged{Node: s.node(), Readings: all})
	}
}
