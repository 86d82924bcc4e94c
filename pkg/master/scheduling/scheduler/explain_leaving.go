package scheduler

import (
	"fmt"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
)

// CauseMove is the cause of an instance that rebalancing is moving.
const CauseMove Cause = "move"

// addLost adds a task on a lost node. The words are about the first one.
func (e *explainer) addLost(t *dcos.Task) {
	h := &e.lost
	if h.Count == 0 {
		h.Cause = CauseLost
		h.Words = fmt.Sprintf("node %s has been lost since %s; %s", e.host(t.Node), t.Unreachable, e.lostRule(t, h))
	}
	h.add(t.ID)
}

// lostRule explains when an unreachable task is replaced.
func (e *explainer) lostRule(t *dcos.Task, h *Hold) string {
	def, ok := e.view.AppVersion(t.App, t.Version)
	if !ok {
		return "its replacement is about to be created"
	}
	u := def.Unreachable
	gone := fmt.Sprintf("if the machine is off for good, run dcos node remove %s --gone", t.Node)
	at := func(seconds int64) dcos.Time { return t.Unreachable + dcos.Time(seconds*1000) }
	switch {
	case !def.MovesItself():
		return fmt.Sprintf("its service %s replaces it if the node stays away and the other instances work; to do that now, run %s",
			def.Owner(), replaceCommand(def))
	case def.Framework != nil:
		h.Until = at(u.ExpungeSeconds)
		return fmt.Sprintf("its framework knows, and may kill it; it is given up unless the node is back by %s; %s", h.Until, gone)
	case def.Run != nil:
		h.Until = at(u.ExpungeSeconds)
		return fmt.Sprintf("it counts as failed unless the node is back by %s; %s", h.Until, gone)
	case u.Disabled && t.Hold != nil && len(t.Hold.Volumes) > 0: // a node with volumes cannot be removed
		return fmt.Sprintf("it waits for its volume %s there; if the machine is off for good, stop the app and give up the data with dcos volume destroy '%[1]s' --gone",
			t.Hold.Volumes[0])
	case u.Disabled:
		return "its unreachableStrategy is \"disabled\", so it is never replaced; " + gone
	case def.Fence == dcos.FenceLease:
		return fmt.Sprintf("it is replaced when its lease has ended for certain, at most %s after the last contact; %s",
			dcos.LeaseFor+dcos.LeaseMargin, gone)
	case e.now < at(u.InactiveSeconds):
		h.Until = at(u.InactiveSeconds)
		return fmt.Sprintf("by its unreachableStrategy it is replaced at %s; %s", h.Until, gone)
	}
	h.Until = at(u.ExpungeSeconds)
	return fmt.Sprintf("it has a replacement; if it comes back before %s, one of the two is stopped", h.Until)
}

// addMoving adds a task if its node is being drained, if rebalancing moves it, or if its network volume changes hands.
func (e *explainer) addMoving(t *dcos.Task) {
	if h := &e.moving; t.Live() && strings.HasPrefix(t.Message, dcos.VolumeWait) {
		h.Cause, h.Words = CauseDrain, fmt.Sprintf("on %s, %s", e.host(t.Node), t.Message)
		h.add(t.ID)
		return
	}
	n, ok := e.view.Node(t.Node)
	if !ok || !t.Live() || t.Goal != dcos.GoalRun || t.Unreachable != 0 {
		return
	}
	h := &e.moving
	if n.Drain == nil {
		if m := e.view.MoveOf(t.App); m != nil && m.Task == t.ID && h.Count == 0 {
			h.Cause, h.Until = CauseMove, m.Since.Add(app.MoveDeadline)
			h.Words = fmt.Sprintf("rebalancing moves it from %s to %s %s; it ends when all other instances are ready (dcos rebalance status)",
				e.host(m.From), e.host(m.To), app.MoveWords(m.Goal))
			h.add(t.ID)
		}
		return
	}
	if h.Count == 0 {
		h.Cause = CauseDrain
		node := "node " + e.host(t.Node) + " is " + placement.DrainWords(n)
		h.Words = node + "; they end when their replacements run elsewhere, within the upgrade strategy"
		if e.row.App.Transient() {
			h.Words = node + ", which waits for the tasks of runs and frameworks: they end by themselves"
		}
		if !e.row.App.MovesItself() {
			h.Words = fmt.Sprintf("%s; service %s moves its instances one after the other", node, e.row.App.Owner())
		} else if d := n.Drain.Deadline; d != 0 {
			h.Words += fmt.Sprintf(", and at %s at the latest", d)
		}
	}
	h.add(t.ID)
}

func (e *explainer) host(id dcos.NodeID) string {
	if n, ok := e.view.Node(id); ok && n.Hostname != "" {
		return n.Hostname
	}
	return string(id)
}
