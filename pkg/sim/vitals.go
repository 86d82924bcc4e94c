package sim

import (
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/monitoring/waits"
	"github.com/dcos-go/dcos/pkg/master/scheduling/share"
	"github.com/dcos-go/dcos/pkg/state"
)

// How long a difference may last while no fault prevents its correction.
const (
	overdue    = 45 * time.Second // between a machine and the state
	unheard    = 30 * time.Second // until an agent's status of a task is in the state
	unfollowed = 10 * time.Second // between the number of nodes and the instances of an app on every node
)

// vitals checks once a second for differences that should have been corrected
// long ago, even while there are faults elsewhere.
type vitals struct {
	term       dcos.Term                    // of the current leader, while it has no fault
	life       map[*machine]int             // of the agent at the last check
	differing  map[*machine]differences     // tasks that differ between machine and state
	unplaced   overdues                     // tasks that wait although there are resources for them
	follow     map[*master]pursuit          // followers of the leader
	miscounted map[dcos.AppID]time.Duration // since when an app on every node has a wrong number of instances
}

// differences has the time since which each task differs. The end of its process is news that
// gets its own time to reach the state.
type differences map[differing]time.Duration

type differing struct {
	task  dcos.TaskID
	alive bool
}

// overdues has the time since which each task waits.
type overdues map[dcos.TaskID]time.Duration

// pursuit is the index that a follower must reach.
type pursuit struct {
	life int
	goal dcos.Index    // applied by the leader
	from time.Duration // when the leader had applied it
}

func (c *checker) watchVitals() {
	c.vitals = vitals{life: map[*machine]int{}, differing: map[*machine]differences{}, unplaced: overdues{}, follow: map[*master]pursuit{}, miscounted: map[dcos.AppID]time.Duration{}}
	c.w.repeat(time.Second, time.Second, "pulse", c.takePulse)
}

func (c *checker) takePulse() {
	v, w := &c.vitals, c.w
	leader := w.aLeader()
	if leader == nil || leader.lead.Term != v.term || leader.troubled() {
		clear(v.differing)
		clear(v.unplaced)
		clear(v.follow)
		clear(v.miscounted)
		v.term = 0
		if leader != nil && !leader.troubled() {
			v.term = leader.lead.Term
		}
		return
	}
	view := leader.store.View()
	c.placeable(leader, view)
	c.followers(leader, view.Index())
	if w.mostDisksLow(leader) {
		clear(v.differing)
		clear(v.miscounted)
		return
	}
	c.everywhere(view)
	for _, m := range w.machines {
		if !m.up || m.paused > w.now || m.stall > w.now || !m.core.Online() || v.life[m] != m.life {
			v.life[m] = m.life
			delete(v.differing, m)
			continue
		}
		c.compare(m, view)
	}
}

// mostDisksLow reports whether too few voters have space for anything to be written
// (docs/reference/states.md#for-programs).
func (w *world) mostDisksLow(leader *master) bool {
	voters, low := leader.core.Status().Voters, 0
	for _, m := range w.members() {
		if m.low && slices.Contains(voters, m.id) {
			low++
		}
	}
	return 2*low >= len(voters)
}

// followers checks that members that the leader can reach apply all commits, so
// that they can take over and serve reads.
func (c *checker) followers(leader *master, applied dcos.Index) {
	v, w, s := &c.vitals, c.w, leader.core.Status()
	for _, m := range w.members() {
		member := slices.Contains(s.Voters, m.id) || slices.Contains(s.Learners, m.id)
		if m == leader || !member || !m.up || m.troubled() || !w.net.whole(leader.host, m.host) {
			delete(v.follow, m)
			continue
		}
		p, ok := v.follow[m]
		switch {
		case !ok || p.life != m.life || m.store.View().Index() >= p.goal:
			v.follow[m] = pursuit{m.life, applied, w.now}
		case w.now-p.from > overdue:
			w.fail("master %d is at index %d, but its leader %d had applied %d more than %s ago", m.id, m.store.View().Index(), leader.id, p.goal, overdue)
		}
	}
}

// troubled reports whether a fault prevents a master from working.
func (m *master) troubled() bool { return m.paused > m.w.now || m.stall > m.w.now || m.low }

// compare checks the tasks of a machine whose agent has a session.
func (c *checker) compare(m *machine, view state.View) {
	before, now := c.vitals.differing[m], differences{}
	look := func(id dcos.TaskID) {
		why, most := c.difference(m, view, id)
		if why == "" {
			return
		}
		key := differing{id, m.tasks[id] != nil && m.tasks[id].alive}
		from, ok := before[key]
		if !ok {
			from = c.w.now
		}
		if c.w.now-from > most {
			c.w.fail("agent %s, for %s: task %s %s", m.addr(), most, id, why)
		}
		now[key] = from
	}
	for k := range view.TasksOn(m.id) {
		look(k.ID)
	}
	for _, id := range runningOn(m) {
		look(id)
	}
	c.vitals.differing[m] = now
}

// difference returns how a machine and the state differ in a task and how long they
// may, or "" if they do not differ.
func (c *checker) difference(m *machine, view state.View, id dcos.TaskID) (why string, most time.Duration) {
	k, ok := view.Task(id)
	wanted := ok && k.Live() && k.Node == m.id
	p := c.procs[seat{m.id, id}]
	switch has := m.tasks[id]; {
	case has != nil && has.alive && !wanted:
		return "runs, but should not", overdue
	case has != nil && has.alive && k.Goal != dcos.GoalRun:
		return "runs, but should not", overdue + patience(view, k)
	case has != nil && has.alive && k.State != dcos.TaskRunning:
		return "runs, but the state has it as " + k.State.String(), unheard
	case wanted && p != nil && !p.alive && p.on == m && p.epoch == k.Epoch:
		return "has ended, but the state has it as " + k.State.String(), unheard
	}
	return "", 0
}

// placeable checks that no task keeps waiting while an active node has the
// resources for it. It ignores apps with constraints, apps in backoff, and tasks
// that a quota, a missing secret or their volumes hold back (docs/reference/apps.md#placement). At rest these must run too.
func (c *checker) placeable(leader *master, view state.View) {
	now, before := c.w.now, c.vitals.unplaced
	at := max(view.Time(), dcos.TimeOf(leader.clock.wall()))
	c.vitals.unplaced = overdues{}
	shares := share.New(view)
	nodes := slices.Collect(view.Nodes())
	for id := range view.WaitingApps() {
		row, ok := view.App(id)
		if !ok || row.Backoff.Until > at || !row.App.MovesItself() || awaitsHome(view, id) || len(waits.Secrets(view, row)) > 0 { // an instance may wait for its machine
			continue
		}
		for k := range view.TasksOf(id) {
			def, ok := view.AppVersion(id, k.Version)
			if ok {
				allowed, _ := shares.Role(def.Role).Fit(row.Allocation(def).Need)
				ok = allowed > 0
			}
			fits := func(n *dcos.Node) bool {
				if n.CannotMount(def.VolumeMounts()) != nil || view.VolumeInUse(def) != "" {
					return false
				}
				return hasRoomFor(view, n, row.Allocation(def), len(def.Ports)) || claimIsDue(view, k, n)
			}
			if !ok || k.State != dcos.TaskWaiting || k.Goal != dcos.GoalRun || k.Final || len(def.Constraints) > 0 || !slices.ContainsFunc(nodes, fits) {
				continue
			}
			from, ok := before[k.ID]
			if !ok {
				from = now
			}
			if now-from > overdue {
				c.w.fail("task %s has waited for %s although there are resources for it: %s", k.ID, overdue, explained(view, id))
			}
			c.vitals.unplaced[k.ID] = from
		}
	}
}

// everywhere checks that an app on every node has as many instances as there
// are nodes. On one that shuts down it stops last (docs/reference/machines.md#a-plain-reboot).
func (c *checker) everywhere(view state.View) {
	nodes := uint32(0)
	for n := range view.Nodes() {
		if n.State != dcos.NodeLost && n.Drain == nil {
			nodes++
		}
	}
	miscounted := c.vitals.miscounted
	for row := range view.Apps() {
		a := row.App
		from, late := miscounted[a.ID]
		nodes := nodes
		if a.EveryNode {
			nodes += onNodesThatShutDown(view, a.ID)
		}
		switch {
		case !a.EveryNode || row.Deleting || a.Instances == 0 || a.Instances == max(nodes, 1):
			delete(miscounted, a.ID)
		case !late:
			miscounted[a.ID] = c.w.now
		case c.w.now-from > unfollowed:
			c.w.fail("app %s has had %d instances for %s, but there are %d nodes", a.ID, a.Instances, unfollowed, nodes)
		}
	}
}

func onNodesThatShutDown(view state.View, app dcos.AppID) (tasks uint32) {
	for k := range view.TasksOf(app) {
		if n, ok := view.Node(k.Node); ok && n.ShutsDown() && k.Live() && !k.Final {
			tasks++
		}
	}
	return tasks
}
