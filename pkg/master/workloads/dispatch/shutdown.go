package dispatch

import (
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/group"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/state"
)

// stopsAtOnce keeps a command that stops tasks well below the size of an entry.
const stopsAtOnce = 256

// followShutdown makes the state match what a beat says about the shutdown of its machine.
// Every beat says it, so nothing needs to be remembered or tried again. It returns wire.BeatAck.InTurn.
func (c *Core) followShutdown(s *session, stage wire.Shutdown) []dcos.TaskID {
	row, on := c.row(s.node()), stage != wire.ShutdownNone
	if row == nil || !on && !row.ShutsDown() {
		return nil
	}
	set := state.SetShutdown{Node: row.ID, Boot: s.hello.Node.Boot, On: on}
	if (!on || row.Drain == nil) && c.view.CheckLevel(set) == nil {
		c.proposeAlone(row.ID, set)
	}
	if !on {
		return nil
	}
	return c.stopInTurn(row.ID, stage >= wire.ShutdownStop || !c.anyTakesTasks())
}

func (c *Core) anyTakesTasks() bool {
	for n := range c.view.Nodes() {
		if n.Schedulable() {
			return true
		}
	}
	return false
}

// isServer reports whether a task runs until it is stopped. The masters stop these in a shutdown,
// which takes them out of routes and names first. Work that ends by itself is left to the agent.
func isServer(a *dcos.App) bool { return a.Named() && !a.Once }

// stopInTurn stops the servers on a node that nothing else there may still need. Unless it is
// late, it leaves those that can move or that a service stops. It returns all servers.
func (c *Core) stopInTurn(id dcos.NodeID, late bool) (servers []dcos.TaskID) {
	var apps []*dcos.App
	tasks := map[dcos.AppID][]*dcos.Task{}
	for t := range c.view.TasksOn(id) {
		row, ok := c.view.App(t.App)
		if !ok || t.State != dcos.TaskRunning {
			continue
		}
		if tasks[t.App] = append(tasks[t.App], t); len(tasks[t.App]) == 1 {
			apps = append(apps, row.App)
		}
		if isServer(row.App) {
			servers = append(servers, t.ID)
		}
	}
	var due []dcos.TaskID
	for _, a := range group.FirstToStop(c.view, apps) {
		for _, t := range tasks[a.ID] {
			if isServer(a) && t.Goal == dcos.GoalRun && (late || a.MovesItself() && a.TiedToNode()) {
				due = append(due, t.ID)
			}
		}
	}
	for part := range slices.Chunk(due, stopsAtOnce) {
		c.proposeAlone(id, state.StopTasks{Tasks: part, Message: "stopped: its machine shuts down"})
	}
	return servers
}

// uninterrupted returns the tasks that run only once and that the reboot of a session's machine
// has not touched: they had ended before it, or were never sent there. Losing them would repeat
// work that is done, or fail work that has not begun.
func (c *Core) uninterrupted(s *session) (keep []dcos.TaskID) {
	if row := c.row(s.node()); row == nil || row.Boot == s.hello.Node.Boot {
		return nil
	}
	ended := map[dcos.TaskID]dcos.Epoch{}
	for _, t := range s.hello.Tasks {
		if t.State == dcos.TaskFinished || t.State == dcos.TaskFailed {
			ended[t.ID] = t.Epoch
		}
	}
	for t := range c.view.TasksOn(s.node()) {
		unsent := t.State == dcos.TaskPlaced && dcos.Index(t.Epoch) > c.nodes[s.node()].sentUpTo
		if def, ok := c.view.AppVersion(t.App, t.Version); ok && def.Once && def.Framework == nil && (unsent || ended[t.ID] == t.Epoch) {
			keep = append(keep, t.ID)
		}
	}
	return keep
}
