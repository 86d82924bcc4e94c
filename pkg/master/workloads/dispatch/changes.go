package dispatch

import (
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// onChanged brings the agents' tasks and the nodes' states in line with a new
// view.
func (c *Core) onChanged(now time.Time, ev Changed) {
	if !c.leads || ev.View.Index() < c.view.Index() {
		return
	}
	c.view = ev.View
	c.namesChanged(now, ev)
	c.tablesChanged(now, ev)
	c.holdChanged(now, ev)
	if ev.Reset {
		for _, id := range sortedKeys(c.nodes) {
			c.sync(now, c.nodes[id], true)
		}
		return
	}
	tasks, touched := make(map[dcos.NodeID]bool), make(map[dcos.NodeID]bool)
	for _, ch := range ev.Changes {
		switch ch.Table {
		case state.TableTasks:
			for _, row := range [...]any{ch.Old, ch.New} {
				if t, ok := row.(*dcos.Task); ok && t != nil && t.Node != "" {
					tasks[t.Node], touched[t.Node] = true, true
				}
			}
		case state.TableVolumes:
			for _, row := range [...]any{ch.Old, ch.New} {
				if v, ok := row.(*dcos.Volume); ok && v != nil && c.nodes[v.Node] != nil {
					tasks[v.Node], touched[v.Node] = true, true
				}
			}
		case state.TableRefills:
			if r, _ := ch.Old.(*dcos.Refill); r != nil {
				if home, ok := c.view.Reservation(r.Home); ok {
					tasks[home.Node], touched[home.Node] = true, true
				}
			}
		case state.TableFrameworkTasks:
			if id := executorNode(ch); id != "" {
				tasks[id], touched[id] = true, true
			}
		case state.TableSecrets:
			c.touchHoldersOfFiles(tasks, touched)
		case state.TableServices:
			if renews(ch) {
				c.touchHoldersOfFiles(tasks, touched)
			}
		case state.TableNodes:
			touched[dcos.NodeID(ch.Key)] = true
			if old, _ := ch.Old.(*dcos.Node); old != nil && old.Survey != dcos.Surveyed { // see View.MayDestroy
				tasks[old.ID] = true
			}
		case state.TableCluster: // its feature level decides what rows may say
			for id := range c.nodes {
				touched[id] = true
			}
		}
	}
	for _, id := range sortedKeys(touched) {
		n := c.nodes[id]
		// The node is lost and was forgotten, and with it the time of its last
		// contact.
		if n == nil && tasks[id] {
			n = c.node(id)
			n.contact = now
		}
		if n != nil {
			c.sync(now, n, tasks[id])
		}
	}
}

// sync brings one node in line with the view.
func (c *Core) sync(now time.Time, n *node, tasks bool) {
	wasOpen := n.sess != nil && n.sess.open
	c.welcome(now, n)
	if wasOpen && tasks {
		c.assignChanges(now, n.sess)
	}
	if c.endRemoved(n) {
		return
	}
	c.regroup(n.sess)
	c.loseFenced(now, n)
	c.reconcile(now, n)
	c.arm(n)
}

// endRemoved ends the session of a removed node and forgets the node. It reports
// whether the node is removed.
func (c *Core) endRemoved(n *node) bool {
	if !c.removed(n.id) && !c.view.Returned(n.id) {
		return false
	}
	if s := n.sess; s != nil {
		c.refuseRemoved(s.id, n.id)
		c.forget(n)
	}
	c.endAbsence(n)
	if !n.busy && n.inFlight == 0 {
		delete(c.nodes, n.id)
	} else {
		n.judgeAt, n.reviewAt, n.fenceAt = time.Time{}, time.Time{}, time.Time{}
		c.arm(n)
	}
	return true
}

// reconcile proposes the commands that make the node's row match its session. It
// is level-triggered: it may be called at any time, and does nothing if the row
// is right, a command about it is in flight, or the view does not show the result
// of the last one yet.
func (c *Core) reconcile(now time.Time, n *node) {
	defer c.arm(n)
	if n.busy || c.view.Index() < n.settledAt || !n.recheckAt.IsZero() {
		return
	}
	row, s := c.row(n.id), n.sess
	if s != nil && !s.open {
		if s.opensAt > 0 {
			return
		}
		cmd := c.register(s)
		if cmd == nil {
			s.opensAt = max(c.view.Index(), 1)
			c.welcome(now, n)
			return
		}
		c.enqueue(n, part{node: n.id, kind: partRegister, cmd: cmd, sess: s.id})
		return
	}
	if s == nil && n.absent == nil && n.judgeAt.IsZero() && !c.rowLost(n) {
		c.beginAbsence(now, n, "its agent disconnected during registration")
		return
	}
	if cmd := c.stateCommand(n, row); cmd != nil {
		if suspects(cmd) && n.noSuspectUntil.After(now) {
			n.reviewAt = n.noSuspectUntil
			return
		}
		c.enqueue(n, part{node: n.id, kind: partState, cmd: cmd})
	}
}

func suspects(cmd state.Command) bool {
	set, ok := cmd.(state.SetNodeState)
	return ok && set.State == dcos.NodeSuspect
}

// stateCommand returns the command that corrects the row's state, or nil.
func (c *Core) stateCommand(n *node, row *dcos.Node) state.Command {
	want, why := dcos.NodeState(0), ""
	switch {
	case n.sess != nil && n.suspect:
		want, why = dcos.NodeSuspect, "beats are missing"
	case n.sess != nil:
		if said := c.described(n.sess); row == nil || row.State != dcos.NodeActive || !slices.Equal(row.Named, said.Named) || !slices.Equal(row.Disks, said.Disks) ||
			row.Arch != said.Arch || row.Firewall != said.Firewall || row.NoOverlay != said.NoOverlay || !slices.Equal(row.Drivers, said.Drivers) ||
			!slices.Equal(row.GPUFaults, said.GPUFaults) {
			return state.PutNode{Node: said}
		}
		return nil
	case n.absent == nil:
		return nil
	case n.absent.lostWhy != "":
		want, why = dcos.NodeLost, n.absent.lostWhy
	default:
		want, why = dcos.NodeSuspect, n.absent.why
	}
	if row == nil || row.State == want || row.State == dcos.NodeLost {
		return nil
	}
	return state.SetNodeState{Node: n.id, Boot: row.Boot, State: want, Why: why}
}
