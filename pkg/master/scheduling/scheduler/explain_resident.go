package scheduler

import (
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/data/backups"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/master/workloads/launch"
)

// holdHome explains what keeps tasks whose volumes exist already, or may. It returns
// false if the group has no such task.
func (e *explainer) holdHome(h *Hold, def *dcos.App, g waitingGroup, r *placement.Request) bool {
	homes, _ := homesOf(e.view, def, e.now)
	housing := house(g.tasks, homes)
	for _, id := range g.tasks {
		if at := housing.homes[id]; at != nil {
			if h.Words = e.keptFrom(at, def); h.Words != "" {
				h.Cause = CausePlacement
				return true
			}
		}
	}
	for _, id := range g.tasks {
		at := housing.homes[id]
		if at == nil {
			continue
		}
		h.Cause, h.Words = CauseSoon, fmt.Sprintf("its volume %s is on node %s; the scheduler is about to place it there", at.Volumes[0].ID, at.node.Hostname)
		if _, ok := e.nodes().PlaceOn(at.node.ID, r); !ok {
			h.Cause = CausePlacement
			h.Words = fmt.Sprintf("its volume %s is on node %s, where the host ports that the app asks for are taken or no images can run", at.Volumes[0].ID, at.node.Hostname)
		}
		e.index = nil // PlaceOn has taken ports from it
		return true
	}
	if n := e.view.MayHaveNewer(def.ID, nil); n != nil {
		h.Cause, h.Words = CausePlacement, surveyWords(n, "dcos node decommission "+n.Hostname)
		return true
	}
	return false
}

func surveyWords(n *dcos.Node, command string) string {
	return fmt.Sprintf("the masters were restored, and node %s has not said yet whether it has newer volumes; bring it back, or go on without it: %s", n.Hostname, command)
}

// inDoubt says why restored masters do not trust a home, or returns "".
func (e *explainer) inDoubt(at *home, def *dcos.App) string {
	id := at.Volumes[0].ID
	switch n, move := e.view.MayHaveNewer(def.ID, &at.Home), e.view.Moving(at.ID); {
	case n != nil && move != nil && move.To == n.ID:
		return surveyWords(n, fmt.Sprintf("dcos volume move --cancel --force '%s', which deletes the copy there", id))
	case n != nil:
		return surveyWords(n, "dcos node decommission "+n.Hostname)
	case !at.Has(dcos.VolumeMissing):
		return ""
	}
	giveUp := fmt.Sprintf("dcos volume destroy '%s'", id)
	if def.OwnerKeepsVolumes() {
		giveUp = replaceCommand(def)
	}
	return fmt.Sprintf("the masters were restored, and its volume %s is no longer on node %s; start the agent that has it now, or give it up: %s", id, e.host(at.Node), giveUp)
}

// keptFrom says what keeps an instance from its home, ports aside, or returns "".
func (e *explainer) keptFrom(at *home, def *dcos.App) string {
	if words := e.inDoubt(at, def); words != "" {
		return words
	}
	away := at.node == nil || !at.node.Schedulable()
	move := e.view.Moving(at.ID)
	switch {
	case move != nil && (away || e.view.Frozen(at.ID)):
		return fmt.Sprintf("its volume %s is being moved from %s to %s; see `dcos volume moves`", at.Volumes[0].ID, e.host(move.From), e.host(move.To))
	case away && def.OwnerKeepsVolumes():
		return fmt.Sprintf("its volumes are on node %s, which %s; to give them up and start with empty ones elsewhere, run %s",
			e.host(at.Node), awayWords(at.node), replaceCommand(def))
	case away:
		return fmt.Sprintf("volume %s is on node %s, which %s; %s, and the data is kept unless it is given up with `dcos volume destroy`",
			at.Volumes[0].ID, e.host(at.Node), awayWords(at.node), e.untilWords(def, at))
	case at.InUse:
		return fmt.Sprintf("an earlier task still has its volumes on node %s", at.node.Hostname)
	case at.node.NoOverlay != "" && def.Network == dcos.NetworkOverlay:
		return fmt.Sprintf("its volume %s is on node %s: %s", at.Volumes[0].ID, at.node.Hostname, at.node.NoOverlay)
	case at.node.Firewall.Bars(def.Network):
		return fmt.Sprintf("its volume %s is on node %s, where %s; %s", at.Volumes[0].ID, at.node.Hostname, placement.FirewallWords, placement.FirewallAdvice)
	}
	if f := launch.Needs(def); !f.In(at.node.Features()) {
		return fmt.Sprintf("it stays with its volume %s, and %s; %s", at.Volumes[0].ID, placement.TooOld(at.node, f), placement.UpgradeAdvice(at.node))
	}
	mounts := placement.Mounts{Volumes: def.NetworkVolumes(), InUse: e.view.VolumeInUse(def)}
	if words := mounts.Obstacle(at.node); words != "" {
		return fmt.Sprintf("it stays with its volume %s on node %s: %s", at.Volumes[0].ID, at.node.Hostname, words)
	}
	_, err := e.view.GrowthOf(&at.Home, def)
	switch {
	case err == nil:
		return ""
	case move != nil:
		return app.Reason(err)
	case errors.Is(err, dcos.ErrExhausted):
		return fmt.Sprintf("it stays with its volume %s, and %s; %s", at.Volumes[0].ID, app.Reason(err), makeRoom)
	case def.OwnerKeepsVolumes():
		return fmt.Sprintf("%s; to start with empty volumes instead, run %s", app.Reason(err), replaceCommand(def))
	}
	return fmt.Sprintf("%s; change the definition back, or give up the data with dcos volume destroy '%s'", app.Reason(err), at.Volumes[0].ID)
}

const makeRoom = "make room, or ask for less"

// holdGrowth explains why a deployment does not replace instances with volumes.
func (e *explainer) holdGrowth() {
	if e.why.Deployment == nil || e.row.Deleting || !e.row.App.Resident() {
		return
	}
	h := Hold{Cause: CausePlacement}
	for k := range e.view.TasksOf(e.row.App.ID) {
		if !k.Live() || k.Goal != dcos.GoalRun || k.Unreachable != 0 || !e.view.Outdated(e.row, k) {
			continue
		}
		_, err := app.Growth(e.view, e.row, k)
		if err == nil {
			continue
		}
		if h.add(k.ID); h.Words != "" {
			continue
		}
		h.Words = "it runs on unchanged, because it stays with its volumes and " + app.Reason(err)
		if errors.Is(err, dcos.ErrExhausted) {
			h.Words += "; " + makeRoom
		}
	}
	if h.Count > 0 {
		e.why.Holds = append(e.why.Holds, h)
	}
}

// replaceCommand returns the command that replaces an instance of a service.
func replaceCommand(def *dcos.App) string {
	return fmt.Sprintf("dcos service pod replace %s %s", strings.TrimPrefix(string(def.Owner()), "/"), path.Base(string(def.ID)))
}

func awayWords(n *dcos.Node) string {
	switch {
	case n == nil:
		return "is not part of the cluster"
	case n.State != dcos.NodeActive && placement.Reboots(n):
		return fmt.Sprintf("is being rebooted, and has been away since %s", n.Since)
	case n.State != dcos.NodeActive && n.ShutsDown():
		return fmt.Sprintf("was shut down at %s", n.Drain.Since)
	case n.State != dcos.NodeActive:
		return fmt.Sprintf("has been %s since %s (%s)", n.State, n.Since, n.Why)
	case n.Drain == nil:
		return "is deactivated"
	}
	return "is " + placement.DrainWords(n)
}

func (e *explainer) untilWords(def *dcos.App, at *home) string {
	n := at.node
	if r := def.Residency; r != nil && r.Relaunch && n != nil && n.State == dcos.NodeLost {
		until := n.Since + dcos.Time(r.TimeoutSeconds*1000)
		if !r.Restore {
			return fmt.Sprintf("at %s the instance starts again with empty volumes", until)
		}
		refill, whyNot := backups.Replacement(e.view, &at.Home, n.Since)
		if refill == nil {
			return "the instance waits, because " + whyNot
		}
		return fmt.Sprintf("at %s the instance goes on elsewhere from backup %s", until, refill.Source.Name)
	}
	if n != nil && n.State == dcos.NodeActive && !placement.Reboots(n) && !n.ShutsDown() {
		return "the instance waits for the node, or for `dcos volume move`"
	}
	return "the instance waits for the node"
}
