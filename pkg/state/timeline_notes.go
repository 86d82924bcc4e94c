package state

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// causeTimeline is the cause of the timeline's own changes.
const causeTimeline = "timeline"

// recordHappenings reads the timeline off the changes of an entry, so that no command has to
// remember it, and what All has taken back leaves no trace.
func (x *txn) recordHappenings() {
	if x.t.level() < timelineLevel {
		return
	}
	n := chronicle{x: x}
	for i := range x.changes {
		n.note(&x.changes[i])
	}
	x.cause = causeTimeline
	n.write()
}

func (n *chronicle) note(ch *Change) {
	switch row := ch.New.(type) {
	case *dcos.Task:
		if row.State.Terminal() || row.Unreachable != 0 {
			n.task(formerRow[dcos.Task](ch), row)
		}
	case *dcos.Node:
		n.node(formerRow[dcos.Node](ch), row, ch.Principal)
	case *dcos.Master:
		n.master(formerRow[dcos.Master](ch), row)
	case *dcos.Service:
		n.plans(formerRow[dcos.Service](ch), row)
	case *dcos.ServiceConfig:
		n.growth(row)
	case *AppRow:
		if r := row.Return; r != nil && r.Deployment != cmp.Or(formerRow[AppRow](ch).Return, &dcos.Return{}).Deployment {
			n.say(dcos.HappenedRollback, r.Cause != dcos.ReturnCancelled, row.App.ID, "rolled back the new version of %s, because %s", r.Why)
		}
	case *Scalings:
		s := row.Last[0]
		n.say(dcos.HappenedScaling, false, row.App, "scaled %s from %d to %d%s", s.From, s.To, afterColon(s.Why))
	case *GroupDeployment:
		if row.State != GroupRunning && row.State != formerRow[GroupDeployment](ch).State {
			n.say(dcos.HappenedDeployment, row.State == GroupFailed, row.Group, "the deployment of group %s ended (%s)%s", row.State, afterColon(row.Message))
		}
	case nil:
		if d, ok := ch.Old.(*dcos.Deployment); ok {
			n.deployment(d, ch)
		}
	default:
		n.chore(ch)
	}
}

// chore notes the ends of runs, backups and moves.
func (n *chronicle) chore(ch *Change) {
	failed := func(kind dcos.HappeningKind, of dcos.AppID, why string) {
		n.add(&dcos.Happening{Kind: kind, Failure: true, Of: string(of), Like: "failed", Text: fmt.Sprintf("a %s of %s failed: %s", kind, of, why)})
	}
	switch row := ch.New.(type) {
	case *dcos.Run:
		if row.Job != "" && row.State() == dcos.RunFailed && !formerRow[dcos.Run](ch).Ended() {
			failed(dcos.HappenedRun, row.Job.Path(), row.Failure())
		}
	case *dcos.BackupSeries:
		if old := formerRow[dcos.BackupSeries](ch); row.Problem != "" && (row.Problem != old.Problem || row.ProblemAt != old.ProblemAt) {
			failed(dcos.HappenedBackup, row.Of, row.Problem)
		}
	case *VolumeMove:
		if row.Ended() && row.Phase != formerRow[VolumeMove](ch).Phase {
			n.say(dcos.HappenedMove, row.Phase == VolumesFailed, row.App, "the move of volumes of %s to %s ended (%s)%s", n.host(row.To), row.Phase, afterColon(row.Why))
		}
	case *Move:
		if row.State == MoveMade && formerRow[Move](ch).State != MoveMade {
			n.say(dcos.HappenedMove, false, row.App, "rebalancing moved an instance of %s from %s to %s", n.host(row.From), n.host(row.To))
		}
	}
}

// formerRow returns the row before a change, or an empty one.
func formerRow[T any](ch *Change) *T {
	if old, ok := ch.Old.(*T); ok {
		return old
	}
	return new(T)
}

func afterColon(why string) string {
	if why == "" {
		return ""
	}
	return ": " + why
}

// say adds a row about an app, whose id fills the first verb of the sentence.
func (n *chronicle) say(kind dcos.HappeningKind, failure bool, of dcos.AppID, sentence string, more ...any) {
	n.add(&dcos.Happening{Kind: kind, Failure: failure, Of: string(of), Text: fmt.Sprintf(sentence, append([]any{of}, more...)...)})
}

func (n *chronicle) host(id dcos.NodeID) string {
	if node, ok := n.x.t.nodes.Get(string(id)); ok && node.Hostname != "" {
		return node.Hostname
	}
	return string(id)
}

func (n *chronicle) since(at dcos.Time) time.Duration {
	return max(n.x.t.time.Sub(at).Round(time.Second), time.Second)
}

// KeepsRemains reports whether the timeline has a use for the Remains of a status.
func (v View) KeepsRemains(s *dcos.Status) bool {
	k, ok := v.Task(s.Task)
	return ok && v.t.level() >= timelineLevel && v.t.deathKind(k, s.State, s.Reason) != ""
}

// keepRemains holds what an agent has saved of a task until the end of the entry.
func (x *txn) keepRemains(s *dcos.Status) {
	if s.Remains == nil {
		return
	}
	if x.remains == nil {
		x.remains = map[dcos.TaskID]*dcos.Remains{}
	}
	x.remains[s.Task] = s.Remains
}

// deathKind returns what it means if a live task enters a state, or "" if that was wanted.
func (t *tables) deathKind(k *dcos.Task, in dcos.TaskState, why dcos.Reason) dcos.HappeningKind {
	switch {
	case !k.Live() || !in.Terminal() || k.Reason == dcos.ReasonSuspended:
		return ""
	case in != dcos.TaskFinished && (why.Preempts() || k.Reason.Preempts()):
		return dcos.HappenedEviction
	case k.Goal != dcos.GoalRun:
		return ""
	case in == dcos.TaskLost || why == dcos.ReasonAgentLost:
		return dcos.HappenedTaskLost
	case in == dcos.TaskKilled && why != dcos.ReasonHealth:
		return ""
	case in == dcos.TaskFailed && why == dcos.ReasonCommand: // the exit code of `dcos run` is an answer to its user
		if row, ok := t.apps.Get(string(k.App)); ok && row.App.Run != nil && row.App.Run.Job == "" {
			return ""
		}
	case in == dcos.TaskFinished:
		if row, ok := t.apps.Get(string(k.App)); !ok || row.App.Once || row.App.Transient() || row.App.IsCommand() {
			return ""
		}
	}
	return dcos.HappenedCrash
}

func (n *chronicle) task(old, k *dcos.Task) {
	t := n.x.t
	kind, reason, message := t.deathKind(old, k.State, k.Reason), k.Reason, k.Message
	if k.Unreachable != 0 && old.Unreachable == 0 {
		kind, reason, message = dcos.HappenedUnreachable, dcos.ReasonAgentLost, "its node is lost"
	}
	if kind == "" {
		return
	}
	h := &dcos.Happening{Kind: kind, Failure: true, Of: string(k.App), Like: cmp.Or(string(reason), "ended"), Deaths: []*dcos.Death{{
		Task: k.ID, Node: k.Node, Host: n.host(k.Node), StartedAt: k.StartedAt, At: t.time, Reason: reason, Message: message, Exit: k.Exit, Remains: n.x.remains[k.ID],
	}}}
	if row, ok := t.apps.Get(h.Of); k.App.OfFramework() || ok && row.App.Transient() {
		h.Of = path.Dir(h.Of) // the job or framework, which outlasts the app
	} else if ok && kind == dcos.HappenedCrash {
		if def, ok := t.definition(row, k.Version); ok {
			h.Like += " " + strconv.FormatInt(int64(def.LastConfigChange), 10)
		}
	}
	n.add(h)
}

func (n *chronicle) node(old, now *dcos.Node, by string) {
	h := dcos.Happening{Of: string(now.ID), Host: cmp.Or(now.Hostname, old.Hostname, string(now.ID))}
	switch {
	case old.ID == "":
		h.Kind, h.Text = dcos.HappenedNodeJoined, "joined"
	case now.State == dcos.NodeActive && old.Boot != now.Boot:
		h.Kind, h.Text = dcos.HappenedNodeBack, "is back after a reboot"
	case now.State == old.State || old.State == dcos.NodeRemoved:
		return
	case now.State == dcos.NodeRemoved && by == "":
		h.Kind, h.Text = dcos.HappenedNodeRemoved, "was removed"+afterColon(now.Why)
	case now.State == dcos.NodeLost && now.ShutsDown():
		h.Kind, h.Text = dcos.HappenedNodeLost, "was shut down"
	case now.State == dcos.NodeLost && (now.Drain != nil || View{n.x.t}.Rebooting(Member{Node: now.ID})):
		h.Kind, h.Text = dcos.HappenedNodeLost, "went away during maintenance"
	case now.State == dcos.NodeLost:
		h.Kind, h.Failure, h.Text = dcos.HappenedNodeLost, true, "was lost"+afterColon(now.Why)
	case now.State == dcos.NodeActive && old.State == dcos.NodeLost:
		h.Kind, h.Text = dcos.HappenedNodeBack, "is back after "+n.since(old.Since).String()
	default:
		return
	}
	h.Text = "node " + h.Host + " " + h.Text
	n.add(&h)
}

func (n *chronicle) master(old, now *dcos.Master) {
	switch {
	case old.Incarnation != 0 && now.Incarnation > old.Incarnation:
		n.ofMaster(now, false, "was started again")
	case old.Behind == 0 && now.Behind != 0:
		n.ofMaster(now, !View{n.x.t}.Rebooting(Member{Node: now.Node, Master: now.ID}), "stopped following the log")
	case old.Behind != 0 && now.Behind == 0:
		n.ofMaster(now, false, "follows the log again")
	}
	if !old.Low && now.Low {
		n.ofMaster(now, true, "ran low on disk space")
	}
}

func (n *chronicle) ofMaster(m *dcos.Master, failure bool, text string) {
	name := cmp.Or(m.Name, masterKey(m.ID))
	n.add(&dcos.Happening{Kind: dcos.HappenedMaster, Failure: failure, Of: masterKey(m.ID), Host: name, Text: "master " + name + " " + text})
}

// deployment notes the end of a deployment. Its start is in the audit.
func (n *chronicle) deployment(d *dcos.Deployment, ch *Change) {
	row, ok := n.x.t.apps.Get(string(d.App))
	switch {
	case !ok || row.App.Managed() || row.Return != nil && row.Return.Deployment == d.ID:
	case ch.Cause == "cancel-deployment" || ch.Cause == "cancel-group-deployment":
		n.say(dcos.HappenedRollback, false, d.App, "the deployment of %s was cancelled by %s", cmp.Or(ch.Principal, "dcos"))
	case row.Deleting:
	case ch.Cause == "advance-deployment":
		n.say(dcos.HappenedDeployment, false, d.App, "the deployment of %s finished after %s", n.since(d.StartedAt))
	default:
		n.say(dcos.HappenedDeployment, false, d.App, "the deployment of %s was superseded after %s", n.since(d.StartedAt))
	}
}

func (n *chronicle) plans(old, now *dcos.Service) {
	for _, p := range now.Plans {
		var was dcos.Plan
		if i := slices.IndexFunc(old.Plans, func(o dcos.Plan) bool { return o.Run == p.Run }); i >= 0 {
			was = old.Plans[i]
		} else {
			n.say(dcos.HappenedPlan, false, now.ID, "%s began its plan %s%s", p.Name, afterColon(p.Why))
		}
		if was.EndedAt != 0 {
			continue
		}
		known := failedSteps(&was)
		for _, s := range failedSteps(&p) {
			if !slices.Contains(known, s) {
				n.say(dcos.HappenedPlan, true, now.ID, "%s failed at %s-%d in its plan %s%s", s.Pod, s.Index, p.Name, afterColon(s.Message))
			}
		}
		if p.EndedAt != 0 && p.Stopped {
			n.say(dcos.HappenedPlan, false, now.ID, "%s stopped its plan %s", p.Name)
		} else if p.EndedAt != 0 {
			n.say(dcos.HappenedPlan, false, now.ID, "%s finished its plan %s after %s", p.Name, n.since(p.StartedAt))
		}
	}
}

func failedSteps(p *dcos.Plan) (out []dcos.Step) {
	for _, phase := range p.Phases {
		for _, s := range phase.Steps {
			if s.State == dcos.StepFailed {
				out = append(out, s)
			}
		}
	}
	return out
}

// growth notes the types of pod to which a new configuration adds an instance by itself.
func (n *chronicle) growth(c *dcos.ServiceConfig) {
	old, ok := View{n.x.t}.ServiceConfig(c.Service, c.Number-1)
	for _, pod := range slices.Sorted(maps.Keys(c.Grown)) {
		if g := c.Grown[pod]; ok && g != old.Grown[pod] && c.CreatedAt == n.x.t.time {
			n.say(dcos.HappenedScaling, false, c.Service, "scaled %s to %d instances of %s%s", g.Count, pod, afterColon(g.Why))
		}
	}
}
