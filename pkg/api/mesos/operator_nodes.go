package mesos

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos/masterpb"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	// maxGrace bounds max_grace_period.
	maxGrace = 365 * 24 * time.Hour
	// goneWait is how long MARK_AGENT_GONE waits for a connected agent to stop its tasks.
	goneWait = 20 * time.Second
)

// nodeCall returns the calls that take nodes out of service, and back.
func nodeCall(t masterpb.Call_Type) (operatorCall, bool) {
	c := operatorCall{need: writeNodes}
	switch t {
	case masterpb.Call_DRAIN_AGENT:
		c.decide = (*server).drainAgent
	case masterpb.Call_DEACTIVATE_AGENT:
		c.decide = (*server).deactivateAgent
	case masterpb.Call_REACTIVATE_AGENT:
		c.decide = (*server).reactivateAgent
	case masterpb.Call_MARK_AGENT_GONE:
		c.decide, c.await = (*server).markAgentGone, (*server).awaitGone
	case masterpb.Call_UPDATE_MAINTENANCE_SCHEDULE:
		c.decide = (*server).updateSchedule
	case masterpb.Call_START_MAINTENANCE:
		c.decide = (*server).startMaintenance
	case masterpb.Call_STOP_MAINTENANCE:
		c.decide = (*server).stopMaintenance
	case masterpb.Call_GET_MAINTENANCE_SCHEDULE:
		c = operatorCall{need: readNodes, read: (*server).getSchedule}
	case masterpb.Call_GET_MAINTENANCE_STATUS:
		c = operatorCall{need: readNodes, offers: true, read: (*server).getMaintenanceStatus}
	default:
		return c, false
	}
	return c, true
}

// node returns the node that a call names. As in Mesos, an unknown one makes the call invalid.
func (q *request) node(id *mesospb.AgentID) (*dcos.Node, error) {
	n, ok := q.view.Node(dcos.NodeID(id.GetValue()))
	if !ok {
		return nil, fmt.Errorf("%w: no agent has the id %.80q: `dcos node list` shows the ids", dcos.ErrInvalid, id.GetValue())
	}
	return n, nil
}

// drainOf returns a drain that kills the tasks of frameworks at once. It takes back nothing of
// one that is under way.
func drainOf(n *dcos.Node, remove bool, deadline dcos.Time) state.DrainNode {
	c := state.DrainNode{Node: n.ID, Kill: true, Remove: remove, Deadline: deadline}
	if d := n.LastingDrain(); d != nil {
		c.Why, c.Remove, c.MaxGraceMillis = d.Why, remove || d.Remove, d.MaxGraceMillis
		c.Deadline = min(cmp.Or(deadline, d.Deadline), cmp.Or(d.Deadline, deadline))
	}
	return c
}

// now returns the time from which deadlines count. After a wrong clock the cluster's is ahead.
func (s *server) now(q *request) dcos.Time { return max(s.State.Time(), q.view.Time()) }

// drainAgent moves apps as dcos does, and stops what is left of them after max_grace_period.
func (s *server) drainAgent(q *request) (state.Command, error) {
	in := q.call.DrainAgent
	n, err := q.node(in.AgentId)
	if err != nil {
		return nil, err
	}
	c := drainOf(n, in.GetMarkGone(), 0)
	if d := in.MaxGracePeriod; d.GetSeconds() != 0 || d.GetNanos() != 0 { // clients may send 0 for none
		if d.GetSeconds() < 0 || d.GetNanos() < 0 || d.GetSeconds() > int64(maxGrace/time.Second) {
			return nil, fmt.Errorf("%w: max_grace_period, expected 0 to %.0f seconds", dcos.ErrInvalid, maxGrace.Seconds())
		}
		grace := time.Duration(d.GetSeconds())*time.Second + time.Duration(d.GetNanos())
		c = drainOf(n, in.GetMarkGone(), s.now(q).Add(grace))
		c.MaxGraceMillis = max(grace.Milliseconds(), 1)
	}
	if q.would = "drain " + nodeWords(q.view, n); c.Remove {
		q.would += ", and remove it"
	}
	return c, nil
}

func nodeWords(v state.View, n *dcos.Node) string {
	tasks := 0
	for range v.TasksOn(n.ID) {
		tasks++
	}
	return fmt.Sprintf("node %s (%s, %s, tasks: %d)", n.ID, n.Hostname, n.State, tasks)
}

func (*server) deactivateAgent(q *request) (state.Command, error) {
	n, err := q.node(q.call.DeactivateAgent.AgentId)
	if err != nil {
		return nil, err
	}
	q.would = "deactivate " + nodeWords(q.view, n)
	return state.DeactivateNode{Node: n.ID}, nil
}

func (*server) reactivateAgent(q *request) (state.Command, error) {
	n, err := q.node(q.call.ReactivateAgent.AgentId)
	switch {
	case err != nil:
		return nil, err
	case !deactivated(n):
		return nil, fmt.Errorf("%w: agent %s is not deactivated", dcos.ErrInvalid, n.ID)
	case q.scene.drainInfo(n).GetState() == mesospb.DrainState_DRAINING:
		return nil, fmt.Errorf("%w: agent %s is still DRAINING: wait until it is DRAINED, or end the drain with POST /dcos/v1/nodes/%s/activate", dcos.ErrInvalid, n.ID, n.ID)
	}
	q.would = "reactivate " + nodeWords(q.view, n)
	return state.ActivateNode{Node: n.ID}, nil
}

// markAgentGone removes a node. An agent that is connected is known not to be gone, so it stops
// its tasks first: otherwise they would run beside their replacements.
func (s *server) markAgentGone(q *request) (state.Command, error) {
	id := dcos.NodeID(q.call.MarkAgentGone.AgentId.GetValue())
	n, ok := q.view.Node(id)
	if _, removed := q.view.RemovedNode(id); removed {
		return nil, nil
	}
	switch {
	case !ok:
		return nil, fmt.Errorf("%w: no agent has the id %.80q: `dcos node list` shows the ids", dcos.ErrNotFound, id)
	case q.view.KeepsData(id):
		return nil, fmt.Errorf("%w: agent %s has reservations or volumes, whose data would be lost: destroy and unreserve them first (dcos volume list, GET_AGENTS)", dcos.ErrConflict, id)
	}
	q.would = "remove " + nodeWords(q.view, n) + " for good"
	why := "marked as gone by " + api.PrincipalOf(q.Context()).ID
	retire := state.RetireNode{Node: id, Why: why, Gone: true}
	if n.State != dcos.NodeActive {
		return state.All{Commands: []state.Command{state.SetNodeState{Node: id, Boot: n.Boot, State: dcos.NodeLost, Why: why}, retire}}, nil
	}
	drain := drainOf(n, true, s.now(q))
	if drain.Why = why; hasTasks(q.view, id) {
		return drain, nil
	}
	return state.All{Commands: []state.Command{drain, retire}}, nil
}

func (s *server) awaitGone(q *request) error {
	id := dcos.NodeID(q.call.MarkAgentGone.AgentId.GetValue())
	ctx, cancel := context.WithTimeout(q.Context(), goneWait)
	defer cancel()
	v, watch, err := api.Follow(ctx, s.State.Feed, s.State.Feed.View)
	if err != nil {
		return fmt.Errorf("%w: wait for the removal of agent %s: %w", dcos.ErrUnavailable, id, err)
	}
	defer watch.Stop()
	for {
		if _, listed := v.Node(id); !listed {
			return nil
		}
		commit, open := <-watch.C
		if !open {
			return fmt.Errorf("%w: agent %s is still stopping its tasks, and is removed once they have ended: `dcos node list` shows how far it is", dcos.ErrUnavailable, id)
		}
		v = commit.View
	}
}
