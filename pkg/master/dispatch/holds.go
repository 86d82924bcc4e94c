package dispatch

import (
	"fmt"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/launch"
	"github.com/dcos-go/dcos/pkg/master/names"
	"github.com/dcos-go/dcos/pkg/master/routing"
	"github.com/dcos-go/dcos/pkg/peer/table"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/state"
	"github.com/dcos-go/dcos/pkg/traffic"
)

// How long a task that must stop is left running for its clients.
const (
	// longestHold is the limit for requests and streams through edges.
	longestHold = 30 * time.Second
	// vipHold is the limit for nodes to take the task out of a virtual IP.
	vipHold = 2 * time.Second
	// nameHold lets the new answer arrive and the old one expire, and leaves a client
	// that has just read the old one time to use it.
	nameHold = namesDelay + wire.AnswerLife + 300*time.Millisecond
)

// hold keeps the order to stop from a task's agent until its clients have let go of it. It
// exists only in the leader's memory: an agent that hears nothing keeps the task, and a new
// leader begins again.
type hold struct {
	node   dcos.NodeID
	since  time.Time
	until  time.Time     // the earliest release
	index  dcos.Index    // tables of this index no longer have the task
	groups []string      // of the edges that may have it
	vips   []table.Topic // that may have it
	waits  string        // as last announced
}

// holdChanged holds the tasks that changes have told to stop.
func (c *Core) holdChanged(now time.Time, ev Changed) {
	if ev.Reset {
		c.holdAll(now)
	}
	for _, ch := range ev.Changes {
		if ch.Table == state.TableNodes && len(c.holds) > 0 { // an edge may be lost
			c.roundSoon(now)
		}
		before, _ := ch.Old.(*dcos.Task)
		after, _ := ch.New.(*dcos.Task)
		if before != nil && after != nil && before.Goal == dcos.GoalRun && after.Goal == dcos.GoalStop {
			c.hold(now, after)
		}
	}
}

// holdAll holds the stopping tasks behind routes and virtual IPs, when it is not known what
// their clients were told.
func (c *Core) holdAll(now time.Time) {
	c.publish()
	for _, id := range c.tables.Apps() {
		for t := range c.view.TasksOf(id) {
			if t.Goal == dcos.GoalStop && c.holds[t.ID] == nil {
				c.hold(now, t)
			}
		}
	}
}

// hold holds a task if anybody may send it requests.
func (c *Core) hold(now time.Time, t *dcos.Task) {
	row, ok := c.view.App(t.App)
	if !ok || t.State != dcos.TaskRunning {
		return
	}
	h := &hold{node: t.Node, since: now, index: c.view.Index()}
	if c.lookedUp(row) {
		h.until = now.Add(nameHold)
	}
	if cluster, _ := c.view.Cluster(); cluster.Level >= traffic.Level {
		c.addClients(h, row.App)
		if own, ok := c.view.AppVersion(t.App, t.Version); ok && own != row.App {
			c.addClients(h, own)
		}
	}
	// The users of a virtual IP are unknown until they have found a new leader.
	if settled := c.since.Add(vipHold); len(h.vips) > 0 && settled.After(h.until) {
		h.until = settled
	}
	if !h.until.IsZero() || len(h.groups) > 0 {
		c.holds[t.ID] = h
		c.roundSoon(now)
	}
}

// lookedUp reports whether some node has a name that leads to an app's tasks.
func (c *Core) lookedUp(row *state.AppRow) bool {
	if len(c.names.watched) == 0 {
		return false
	}
	for _, key := range names.Keys(row) {
		for _, name := range c.names.byKey[key] {
			if len(c.names.watched[name].answer.Hosts) > 0 {
				return true
			}
		}
	}
	return false
}

func (c *Core) addClients(h *hold, def *dcos.App) {
	for _, r := range traffic.Routes(def) {
		if !slices.Contains(h.groups, r.Group) {
			h.groups = append(h.groups, r.Group)
		}
	}
	for _, vip := range traffic.VIPs(def) {
		if row, ok := c.view.VirtualIP(vip.Name); ok && !slices.Contains(h.vips, routing.TopicOf(row)) {
			h.vips = append(h.vips, routing.TopicOf(row))
		}
	}
}

// release tells agents to stop the held tasks that nobody uses, and plans the next look at
// the others. All changes of tables must have been sent.
func (c *Core) release(now time.Time) {
	freed := make(map[dcos.NodeID]bool)
	w := waiter{c: c, edges: make(map[string][]dcos.NodeID), behind: make(map[behindKey]bool)}
	for _, id := range sortedKeys(c.holds) {
		h := c.holds[id]
		waits, until := "", time.Time{}
		if t, ok := c.view.Task(id); ok && t.Live() {
			waits, until = w.waits(now, id, h)
		}
		if waits != h.waits {
			h.waits = waits
			c.do(Held{Task: id, Waits: waits})
		}
		if waits == "" {
			delete(c.holds, id)
			freed[h.node] = true
		} else if c.tables.at.IsZero() || until.Before(c.tables.at) {
			c.tables.at = until
		}
	}
	for _, id := range sortedKeys(freed) {
		if n := c.nodes[id]; n != nil && n.sess != nil && n.sess.open {
			c.assignChanges(now, n.sess)
		}
	}
}

// waiter finds out what holds wait for. It remembers what they have in common.
type waiter struct {
	c      *Core
	edges  map[string][]dcos.NodeID
	behind map[behindKey]bool
}

type behindKey struct {
	topic table.Topic
	index dcos.Index
}

// waits says what a hold waits for, and until when at most. It returns "" if it is over.
func (w waiter) waits(now time.Time, id dcos.TaskID, h *hold) (string, time.Time) {
	if limit := h.since.Add(longestHold); now.Before(limit) {
		for _, group := range h.groups {
			if waits := w.forEdges(id, h, group); waits != "" {
				return waits, limit
			}
		}
	}
	if limit := h.since.Add(vipHold); now.Before(limit) && slices.ContainsFunc(h.vips, func(t table.Topic) bool { return w.lags(t, h.index) }) {
		return "nodes to take it out of a virtual IP", limit
	}
	if now.Before(h.until) {
		return "clients to forget its address", h.until
	}
	return "", time.Time{}
}

// forEdges says which edge of a group may still use a task. An edge serves on while its
// agent restarts or looks for a new leader, so only a lost one is not awaited.
func (w waiter) forEdges(id dcos.TaskID, h *hold, group string) string {
	if _, ok := w.edges[group]; !ok {
		w.edges[group] = w.c.tables.Members(group)
	}
	for _, edge := range w.edges[group] {
		row, n := w.c.row(edge), w.c.nodes[edge]
		switch {
		case row == nil || row.State == dcos.NodeLost || !launch.Tables.In(row.Features()):
		case n == nil || n.sess == nil || n.sess.reader == nil || !n.sess.reader.inForce(h.index):
			return fmt.Sprintf("the edge on %s to withdraw it", row.Hostname)
		case n.sess.reader.busy[id]:
			return fmt.Sprintf("its requests and streams through the edge on %s to end", row.Hostname)
		}
	}
	return ""
}

// lags reports whether a reader of a topic does not follow an index yet.
func (w waiter) lags(topic table.Topic, index dcos.Index) bool {
	key := behindKey{topic, index}
	lags, known := w.behind[key]
	if !known {
		for id := range w.c.tables.readers[topic] {
			lags = lags || !w.c.sessions[id].reader.inForce(index)
		}
		w.behind[key] = lags
	}
	return lags
}
