package dispatch

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/traffic/names"
	"github.com/dcos-go/dcos/pkg/master/traffic/routing"
	"github.com/dcos-go/dcos/pkg/master/workloads/launch"
	"github.com/dcos-go/dcos/pkg/peer/table"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/state"
	"github.com/dcos-go/dcos/pkg/traffic"
)

// How long a task that must stop is left running for its clients. Those behind edges have their
// traffic.Patience.
const (
	// overdueHold is the limit after the deadline of a rented machine, which is returned soon
	// after. noticeHold replaces it if the cloud takes the machine back.
	overdueHold = time.Minute
	noticeHold  = state.NoticeMargin * 2 / 3
	// outageHold, or a longer grace period, is the limit for a sick task while no other one serves. Its
	// requests may hang with it, and it is not replaced before its end.
	outageHold = 15 * time.Second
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

	visited  time.Time // until when requests through masters count as open
	patience traffic.Patience
	def      *dcos.App // the app's definition when it was last looked at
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

// holdAll holds the stopping tasks that may have clients, when it is not known what
// their clients were told.
func (c *Core) holdAll(now time.Time) {
	c.publish()
	ids := c.tables.Apps()
	for row := range c.view.Apps() {
		if row.Deleting || mayListen(row.App) { // one that has left the tables may still have requests
			ids = append(ids, row.App.ID)
		}
	}
	for _, id := range ids {
		for t := range c.view.TasksOf(id) {
			if t.Goal == dcos.GoalStop && c.holds[t.ID] == nil {
				c.hold(now, t)
			}
		}
	}
}

// hold holds a task if anybody may send it requests.
func (c *Core) hold(now time.Time, t *dcos.Task) {
	if h := c.newHold(now, t); h != nil && (!h.until.IsZero() || len(h.groups) > 0) {
		c.holds[t.ID] = h
		c.roundSoon(now)
	}
}

// heldOn returns wire.BeatAck.Held. Sick tasks wait only for requests through edges and masters.
func (c *Core) heldOn(now time.Time, s *session, m wire.Beat) (held []dcos.TaskID) {
	before := s.sick
	defer func() { c.forgetSick(before, s.sick) }()
	if s.sick = nil; len(m.Sick) == 0 && m.Shutdown == wire.ShutdownNone {
		return nil
	}
	c.publish()
	s.sick = make(map[dcos.TaskID]*hold)
	w := c.newWaiter()
	for t := range c.view.TasksOn(s.node()) {
		if !slices.Contains(m.Sick, t.ID) {
			if c.holds[t.ID] != nil {
				held = append(held, t.ID)
			}
			continue
		}
		h := before[t.ID]
		if h == nil {
			h = c.newHold(now, t)
		}
		if s.sick[t.ID] = h; h == nil || len(h.groups) == 0 && !behindMasters(h.def) {
			continue
		}
		if c.announceHold(t.ID, h, w.waitsSick(now, t, h)); h.waits != "" {
			held = append(held, t.ID)
		}
	}
	return held
}

// forgetSick announces the end of the holds of sick tasks that are not kept.
func (c *Core) forgetSick(before, kept map[dcos.TaskID]*hold) {
	for _, id := range sortedKeys(before) {
		if h := before[id]; h != nil && kept[id] == nil {
			c.announceHold(id, h, "")
		}
	}
}

// announceHold tells what a hold now waits for. Of a sick task that is also told to stop, that order's hold speaks.
func (c *Core) announceHold(id dcos.TaskID, h *hold, waits string) {
	if order := cmp.Or(c.holds[id], h); waits != h.waits && (order == h || order.waits == "") {
		c.do(Held{Task: id, Waits: waits, Since: h.since})
	}
	h.waits = waits
}

// newHold returns a hold with the clients of a task, or nil if it does not run.
func (c *Core) newHold(now time.Time, t *dcos.Task) *hold {
	row, ok := c.view.App(t.App)
	if !ok || t.State != dcos.TaskRunning {
		return nil
	}
	h := &hold{node: t.Node, since: now, index: c.view.Index(), def: row.App}
	unknown := now.Sub(c.since) < vipHold && mayListen(row.App) // which names nodes have, until they have found a new leader
	if unknown || c.lookedUp(row) || behindMasters(row.App) {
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
	return h
}

// mayListen reports whether an app has names, and ports or addresses at which clients could use them.
func mayListen(def *dcos.App) bool { return def.Named() && (len(def.Ports) > 0 || def.Overlay != "") }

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

func patienceOf(def *dcos.App) traffic.Patience {
	return traffic.PatienceOf(traffic.Routes(def), launch.LongestGrace(def))
}

// follow takes a timeout or grace period that was changed during the hold, which is how users
// shorten one.
func (h *hold) follow(def *dcos.App) {
	if def != h.def && patienceOf(def) != patienceOf(h.def) {
		h.patience = patienceOf(def)
	}
	h.def = def
}

// limit returns when some patience with a held task ends. The task must get its signal before
// a rented machine is gone.
func (c *Core) limit(h *hold, patience time.Duration) time.Time {
	n := c.row(h.node)
	if r, ok := c.view.RentalOfNode(h.node); ok && n != nil && n.Drain != nil && n.Drain.Deadline != 0 {
		after := overdueHold
		if r.NoticeAt != 0 {
			after = noticeHold
		}
		patience = min(patience, n.Drain.Deadline.Std().Add(after).Sub(h.since))
	}
	return h.since.Add(patience)
}

func (c *Core) addClients(h *hold, def *dcos.App) {
	h.patience = h.patience.Or(patienceOf(def))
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
	w := c.newWaiter()
	for _, id := range sortedKeys(c.holds) {
		h := c.holds[id]
		waits, until := "", time.Time{}
		if t, ok := c.view.Task(id); ok && t.Live() {
			waits, until = w.waits(now, id, h)
		}
		c.announceHold(id, h, waits)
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

func (c *Core) newWaiter() waiter {
	return waiter{c: c, edges: make(map[string][]dcos.NodeID), behind: make(map[behindKey]bool)}
}

type behindKey struct {
	topic table.Topic
	index dcos.Index
}

// waitsSick says what a task that has failed its health checks waits for, or returns "".
func (w waiter) waitsSick(now time.Time, t *dcos.Task, h *hold) string {
	if traffic.Serves(t) { // its report is on its way
		if h.index = 0; now.Sub(h.since) < traffic.LeastPatience {
			return "the masters to withdraw it"
		}
		return ""
	}
	if !behindMasters(h.def) {
		h.until = time.Time{}
	} else if h.index == 0 {
		h.until = now.Add(nameHold)
	}
	h.index, h.patience.Tunnels, h.vips = cmp.Or(h.index, w.c.view.Index()), 0, nil
	waits, _ := w.waits(now, t.ID, h)
	if waits == "" || w.c.served(t.App) {
		return waits
	}
	if limit := max(outageHold, launch.LongestGrace(h.def)); now.Sub(h.since) < limit {
		return fmt.Sprintf("%s, and at most %v while no other task serves", waits, limit)
	}
	return ""
}

// served reports whether some task of an app takes requests.
func (c *Core) served(id dcos.AppID) bool {
	for t := range c.view.TasksOf(id) {
		if traffic.Serves(t) {
			return true
		}
	}
	return false
}

// waits says what a hold waits for, and until when at most. It returns "" if it is over.
func (w waiter) waits(now time.Time, id dcos.TaskID, h *hold) (string, time.Time) {
	if row, ok := w.c.view.App(h.def.ID); ok {
		h.follow(row.App)
	}
	for _, group := range h.groups {
		if waits, limit := w.forEdges(now, id, h, group); waits != "" {
			return waits, limit
		}
	}
	if now.Before(h.visited) {
		return "its requests through /service/ to end", h.visited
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
func (w waiter) forEdges(now time.Time, id dcos.TaskID, h *hold, group string) (string, time.Time) {
	if _, ok := w.edges[group]; !ok {
		w.edges[group] = slices.Concat(w.c.tables.Members(group), sortedKeys(w.c.tables.leavers))
	}
	for _, edge := range w.edges[group] {
		row, n := w.c.row(edge), w.c.nodes[edge]
		words, patience := "", h.patience.Requests
		switch {
		case row == nil || row.State == dcos.NodeLost || !launch.Tables.In(row.Features()):
		case n == nil || n.sess == nil || n.sess.reader == nil || !n.sess.reader.inForce(h.index):
			words = "the edge on " + row.Hostname + " to withdraw it"
			if n != nil && n.sess != nil && n.sess.reader != nil && n.sess.reader.broken {
				patience = traffic.LeastPatience
			}
		case n.sess.reader.busy[id]:
			words = "its requests and streams through the edge on " + row.Hostname + " to end"
			if _, only := slices.BinarySearch(n.sess.reader.tunnels, id); only {
				patience = h.patience.Tunnels
			}
		}
		if limit := w.c.limit(h, patience); words != "" && now.Before(limit) {
			return fmt.Sprintf("%s, for up to %v in all", words, limit.Sub(h.since).Round(time.Second)), limit
		}
	}
	return "", time.Time{}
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
