// Package invariants verifies what must hold in every state, through the same
// view that everyone else uses. It reports everything that is broken. A check
// reads all rows, so it is meant for simulations and tests.
//
// At every index:
//   - Live tasks have an epoch and a node. They are unreachable exactly if the
//     node is lost.
//   - What tasks hold and what is reserved fits on the node, unless the node
//     became smaller. No host port is held twice.
//   - A reservation has room for its tasks and volumes, and a volume has at most
//     one owner.
//   - A role, together with all roles below it, is within its limits, unless
//     those were forced.
//   - An instance has at most one task that is not history, and that is the
//     newest.
//   - An app has at most one deployment.
//   - The pods of a service belong to one, with a configuration that is kept.
//   - A live task on the overlay has an address of its own, in a block of its node and
//     its networks. All other addresses of that block are free.
//   - A run has an app exactly while it is under way. Each of its elements has ended, has a
//     task or is still to come, and the history is within its limits.
//   - The container of a framework holds what its executor and its live tasks have, and each
//     of those has a live container. An ended task keeps its last update until that is
//     acknowledged, and queues and histories are within their limits.
//   - A task books no more than it asks for, and just its app's size if it is up to date. Its
//     node keeps the largest gap between the two free. A best-effort task books no CPUs and no
//     memory.
//   - A rental and its node name each other, no two rentals have one machine, and the node of
//     a machine that is leaving or gone takes no tasks.
//   - Every query of the view agrees with the rows.
package invariants

import (
	"errors"
	"fmt"
	"iter"
	"maps"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// maxEnded is how many ended tasks an app may keep: ten, and the newest one
// that failed.
const maxEnded = 11

// Check returns an error that lists everything that is broken in a view, or
// nil.
func Check(v state.View) error {
	c := &checker{
		v: v, nodes: map[dcos.NodeID]*onNode{}, inside: map[dcos.ReservationID]*inReservation{}, unreserved: map[dcos.RoleID]resource.Set{},
		borrowers: map[dcos.VolumeID]int{},
		waiting:   map[dcos.AppID]int{}, progress: map[dcos.AppID]*state.Progress{}, irregular: map[dcos.TaskID]bool{}, newest: map[instance]*dcos.Task{}, endedOf: map[dcos.AppID]int{},
	}
	for k := range v.Tasks() {
		c.task(k)
	}
	c.apps()
	c.reservations()
	c.allNodes()
	c.sizes()
	c.roles()
	c.pool()
	c.deployments()
	c.services()
	c.overlay()
	c.jobs()
	c.frameworks()
	c.groups()
	c.rentals()
	return errors.Join(c.found...)
}

type checker struct {
	v     state.View
	found []error

	nodes      map[dcos.NodeID]*onNode
	inside     map[dcos.ReservationID]*inReservation
	unreserved map[dcos.RoleID]resource.Set // held by live tasks outside reservations
	owned      int                          // volumes that live tasks hold
	borrowers  map[dcos.VolumeID]int
	waiting    map[dcos.AppID]int
	progress   map[dcos.AppID]*state.Progress
	irregular  map[dcos.TaskID]bool
	newest     map[instance]*dcos.Task
	history    []*dcos.Task
	endedOf    map[dcos.AppID]int
}

type instance struct {
	app     dcos.AppID
	ordinal uint32
}

// onNode is what the live tasks of a node hold, added up one by one.
type onNode struct {
	tasks []dcos.TaskID
	held  resource.Set // outside reservations, but with the ports of all tasks
	ports map[uint16]bool

	burst    resource.Scalar
	borrowed dcos.Size
}

// inReservation is what tasks and volumes use of a reservation.
type inReservation struct{ used resource.Set }

func (c *checker) fail(format string, args ...any) {
	c.found = append(c.found, fmt.Errorf(format, args...))
}

func (c *checker) task(k *dcos.Task) {
	row, ok := c.v.App(k.App)
	switch {
	case !ok:
		c.fail("task %s: its app %s does not exist", k.ID, k.App)
		return
	case k.ID != dcos.NewTaskID(k.App, row.Incarnation, k.Ordinal, k.Attempt):
		c.fail("task %s: not the id of attempt %d at instance %d of %s", k.ID, k.Attempt, k.Ordinal, k.App)
	case k.Ordinal >= row.NextOrdinal:
		c.fail("task %s: instance %d, but the next one of its app is %d", k.ID, k.Ordinal, row.NextOrdinal)
	case (k.Epoch == 0) != (k.Node == ""):
		c.fail("task %s: node %q with epoch %d", k.ID, k.Node, k.Epoch)
	case uint64(k.Epoch) > uint64(c.v.Index()):
		c.fail("task %s: epoch %d is in the future", k.ID, k.Epoch)
	case k.State == dcos.TaskWaiting && (k.Node != "" || k.Goal != dcos.GoalRun):
		c.fail("task %s: waiting with node %q and goal %d", k.ID, k.Node, k.Goal)
	case k.State.Terminal() != (k.EndedAt != 0):
		c.fail("task %s: %s, ended at %q", k.ID, k.State, k.EndedAt)
	}
	if k.State == dcos.TaskWaiting {
		c.waiting[k.App]++
	}
	if k.Live() {
		c.live(k)
	}
	if k.Final && k.State.Terminal() {
		c.history = append(c.history, k)
		c.endedOf[k.App]++
		return
	}
	c.newest[instance{k.App, k.Ordinal}] = k
	if _, ok := c.v.AppVersion(k.App, k.Version); !ok {
		c.fail("task %s: its version %s is not kept", k.ID, k.Version)
	}
	c.count(k)
}

// count adds an instance to the progress of its app, or to the irregular ones.
func (c *checker) count(k *dcos.Task) {
	leaving := k.Final && k.Live()
	if k.Unreachable != 0 || k.State.Terminal() || !leaving && (k.Final || k.Goal != dcos.GoalRun) {
		c.irregular[k.ID] = true
		return
	}
	p := c.progress[k.App]
	if p == nil {
		p = &state.Progress{}
		c.progress[k.App] = p
	}
	if leaving {
		p.Stopping++
		return
	}
	one := state.VersionProgress{Version: k.Version}
	switch {
	case k.State == dcos.TaskWaiting:
		one.Waiting = 1
	case k.State == dcos.TaskRunning && !k.Health.NotReady():
		one.Running = 1
	default:
		one.Starting = 1
	}
	for i := range p.Versions {
		if v := &p.Versions[i]; v.Version == k.Version {
			v.Waiting, v.Starting, v.Running = v.Waiting+one.Waiting, v.Starting+one.Starting, v.Running+one.Running
			return
		}
	}
	p.Versions = append(p.Versions, one)
}

func (c *checker) live(k *dcos.Task) {
	if n, ok := c.v.Node(k.Node); !ok || (n.State == dcos.NodeLost) != (k.Unreachable != 0) {
		c.fail("task %s: live on node %q, which is lost or unknown, or unreachable since %s though the node is not lost", k.ID, k.Node, k.Unreachable)
	}
	n := c.nodes[k.Node]
	if n == nil {
		n = &onNode{ports: map[uint16]bool{}}
		c.nodes[k.Node] = n
	}
	n.tasks = append(n.tasks, k.ID)
	c.allocation(k, n)
	for _, p := range k.Ports {
		if (p != 0 || k.OverlayIP() == "") && (!k.Need.Ports.Has(p) || n.ports[p]) {
			c.fail("task %s: holds ports %s and uses %v, or port %d of node %s is held twice", k.ID, k.Need.Ports, k.Ports, p, k.Node)
		}
		n.ports[p] = true
	}
	if n.held.Ports.Overlaps(k.Need.Ports) {
		c.fail("task %s: a port of %s on node %s is held twice", k.ID, k.Need.Ports, k.Node)
	}
	n.held.Ports = n.held.Ports.Union(k.Need.Ports)
	role := c.role(k.App)
	if k.Hold == nil || k.Hold.Reservation == "" {
		need := k.Need.Amounts()
		if row, ok := c.v.App(k.App); ok && row.App.Framework != nil {
			need = c.container(k, row.App)
		}
		n.held = n.held.Plus(need)
		for r := range withAncestors(role) {
			c.unreserved[r] = c.unreserved[r].Plus(need.WithGPUs(need.AllGPUs()))
		}
		return
	}
	r, ok := c.v.Reservation(k.Hold.Reservation)
	if !ok || r.Node != k.Node || !r.Role.Covers(role) {
		c.fail("task %s: role %s on node %s must not use reservation %s", k.ID, role, k.Node, k.Hold.Reservation)
		return
	}
	c.use(r.ID, k.Need.Amounts())
	for _, id := range k.Hold.Volumes {
		if v, ok := c.v.Volume(id); !ok || v.Task != k.ID || v.Epoch != k.Epoch || v.Reservation != r.ID {
			c.fail("task %s: holds volume %s, whose row is %+v", k.ID, id, v)
		}
		c.owned++
	}
}

func (c *checker) use(id dcos.ReservationID, more resource.Set) {
	u := c.inside[id]
	if u == nil {
		u = &inReservation{}
		c.inside[id] = u
	}
	u.used = u.used.Plus(more)
}

func (c *checker) role(id dcos.AppID) dcos.RoleID {
	if row, ok := c.v.App(id); ok && row.App.Role != "" {
		return row.App.Role
	}
	return dcos.DefaultRole
}

// withAncestors yields a role and the roles above it.
func withAncestors(role dcos.RoleID) iter.Seq[dcos.RoleID] {
	return func(yield func(dcos.RoleID) bool) {
		for role != "" && yield(role) {
			role = role.Parent()
		}
	}
}

func (c *checker) apps() {
	instances, irregular := 0, 0
	for row := range c.v.AllApps() {
		id := row.App.ID
		c.scaling(row.App)
		for newest := range c.v.AppVersions(id) {
			if at, ok := c.v.AppVersion(id, row.App.Version); !ok || at != row.App || newest != row.App {
				c.fail("app %s: its definition %s is not the newest among its versions", id, row.App.Version)
			}
			break
		}
		if row.App.Pod == nil && !row.App.Transient() { // the port of a gang's member serves no clients
			for _, p := range row.App.Ports {
				if p.Port == 0 {
					c.fail("app %s: a service port was not assigned", id)
				}
			}
		}
		for k := range c.v.TasksOf(id) {
			instances++
			if c.newest[instance{id, k.Ordinal}] != k {
				c.fail("task %s: wrongly listed as the newest of its instance", k.ID)
			}
		}
		for k := range c.v.Irregular(id) {
			irregular++
			if !c.irregular[k.ID] {
				c.fail("task %s: wrongly listed as irregular", k.ID)
			}
		}
		c.ended(id)
		c.progressOf(id)
	}
	if instances != len(c.newest) {
		c.fail("%d instances are listed, there are %d", instances, len(c.newest))
	}
	if irregular != len(c.irregular) {
		c.fail("%d irregular instances are listed, there are %d", irregular, len(c.irregular))
	}
	if listed := maps.Collect(c.v.WaitingApps()); !maps.Equal(listed, c.waiting) {
		c.fail("waiting tasks are %v, the view says %v", c.waiting, listed)
	}
	for _, k := range c.history {
		if later, ok := c.newest[instance{k.App, k.Ordinal}]; ok && (later.Attempt <= k.Attempt || later.Epoch != 0 && later.Epoch <= k.Epoch) {
			c.fail("task %s: history, but attempt %d with epoch %d is the newest", k.ID, later.Attempt, later.Epoch)
		}
	}
}

func (c *checker) ended(id dcos.AppID) {
	ended := 0
	for k := range c.v.EndedTasksOf(id) {
		ended++
		if !k.Final || !k.State.Terminal() || k.App != id {
			c.fail("task %s: wrongly listed as ended", k.ID)
		}
	}
	want := c.endedOf[id]
	if ended != want || ended > maxEnded {
		c.fail("app %s: %d ended tasks are listed, there are %d, expected at most %d", id, ended, want, maxEnded)
	}
}

func (c *checker) progressOf(id dcos.AppID) {
	want := c.progress[id]
	if want == nil {
		want = &state.Progress{}
	}
	got := c.v.Progress(id)
	same := got.Stopping == want.Stopping && len(got.Versions) == len(want.Versions)
	for _, v := range got.Versions {
		found := false
		for _, w := range want.Versions {
			found = found || v == w
		}
		same = same && found
	}
	if !same {
		c.fail("app %s: instances are counted as %+v, want %+v", id, got, *want)
	}
}
