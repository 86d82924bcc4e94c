package roster

import (
	"fmt"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// Retirements returns the commands that remove lost nodes: those whose machine has joined
// again with a new id, and those that have been lost for the policy's time. That time also
// counts from the beginning of the term, so that agents can come back after an outage of the
// whole cluster. An operator decides about nodes with volumes, or with tasks that wait for them.
func (t *Term) Retirements(v state.View, now time.Time) []state.RetireNode {
	var lost []*dcos.Node
	for n := range v.Nodes() {
		if n.State == dcos.NodeLost && isEmpty(v, n.ID) && !v.Rebooting(state.Member{Node: n.ID}) {
			lost = append(lost, n)
		}
	}
	if len(lost) == 0 {
		return nil
	}
	type machine struct{ hostname, addr string }
	active := map[machine]dcos.NodeID{}
	for n := range v.Nodes() {
		if n.State == dcos.NodeActive {
			active[machine{n.Hostname, n.Addr}] = n.ID
		}
	}
	var out []state.RetireNode
	for _, n := range lost {
		c, limit := state.RetireNode{Node: n.ID}, t.policy.DeadAgent
		if next, ok := active[machine{n.Hostname, n.Addr}]; ok {
			c.Why = "its machine has joined again as " + string(next)
		} else if limit > 0 && !switchedOff(v, n) && !v.AwaitsStrays(n) && now.Sub(t.began) >= limit && dcos.TimeOf(now).Sub(n.Since) >= limit {
			c.Why = fmt.Sprintf("it did not answer for %d minutes", limit/time.Minute)
		}
		if c.Why != "" && v.CheckLevel(c) == nil {
			out = append(out, c)
		}
	}
	return out
}

// switchedOff reports whether a node is a machine that its pool will switch on when it is needed.
func switchedOff(v state.View, n *dcos.Node) bool {
	if n.Rented == nil {
		return false
	}
	p, ok := v.Pool(n.Rented.Pool)
	return ok && p.Installed()
}

// isEmpty reports whether a node has neither tasks nor data.
func isEmpty(v state.View, n dcos.NodeID) bool {
	for range v.TasksOn(n) {
		return false
	}
	return !v.KeepsData(n)
}
