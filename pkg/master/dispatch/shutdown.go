package dispatch

import (
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/state"
)

// stopsAtOnce keeps a command that stops tasks well below the size of an entry.
const stopsAtOnce = 256

// followShutdown makes the state match what a beat says about the shutdown of its machine.
// Every beat says it, so nothing needs to be remembered or tried again.
func (c *Core) followShutdown(s *session, stage wire.Shutdown) {
	row, on := c.row(s.node()), stage != wire.ShutdownNone
	if row == nil || !on && !row.ShutsDown() {
		return
	}
	set := state.SetShutdown{Node: row.ID, Boot: s.hello.Node.Boot, On: on}
	if (!on || row.Drain == nil) && c.view.CheckLevel(set) == nil {
		c.proposeAlone(row.ID, set)
	}
	if stage >= wire.ShutdownStop || on && !c.anyTakesTasks() {
		c.stopServers(row.ID)
	}
}

func (c *Core) anyTakesTasks() bool {
	for n := range c.view.Nodes() {
		if n.Schedulable() {
			return true
		}
	}
	return false
}

// stopServers stops the tasks of apps and services on a node, which takes them out of routes
// and names first. Work that ends by itself may use the time that is left.
func (c *Core) stopServers(id dcos.NodeID) {
	var ids []dcos.TaskID
	for t := range c.view.TasksOn(id) {
		if row, ok := c.view.App(t.App); ok && row.App.Named() && !row.App.Once && t.Goal == dcos.GoalRun && t.State == dcos.TaskRunning {
			ids = append(ids, t.ID)
		}
	}
	for part := range slices.Chunk(ids, stopsAtOnce) {
		c.proposeAlone(id, state.StopTasks{Tasks: part, Message: "stopped: its machine shuts down"})
	}
}
