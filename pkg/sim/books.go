package sim

import (
	"hash/maphash"
	"slices"
	"time"

	"github.com/fxamacker/cbor/v2"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/cluster/consensus"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// books are the checker's own record of allocated resources. They are computed
// only from the changes, and compared with the state.
type books struct {
	time   dcos.Time
	at     time.Duration // when time was read from a commit
	nodes  map[dcos.NodeID]*dcos.Node
	held   map[dcos.NodeID]*account
	owners map[string]owner // by instance
	dirty  []dcos.NodeID    // nodes whose account was changed by this commit
}

// account is what the live tasks of a node have allocated.
type account struct {
	cpus, mem, disk, gpus int64
	ports                 map[uint16]dcos.TaskID
	tasks                 map[dcos.TaskID]bool
	gaps                  map[dcos.TaskID]int64 // see addGap
	shared                map[int32]int64       // see addShares
	excused               bool                  // sizes may have risen beyond the node
}

// owner is the last task of an instance that was placed.
type owner struct {
	task  dcos.TaskID
	epoch dcos.Epoch
	live  bool
}

func newBooks() books {
	return books{nodes: map[dcos.NodeID]*dcos.Node{}, held: map[dcos.NodeID]*account{}, owners: map[string]owner{}}
}

func (c *checker) nodeRow(ch *state.Change) {
	id := dcos.NodeID(ch.Key)
	c.books.dirty = append(c.books.dirty, id)
	if n, ok := ch.New.(*dcos.Node); ok && n != nil {
		c.books.nodes[id] = n
		return
	}
	delete(c.books.nodes, id)
}

func (b *books) of(id dcos.NodeID) *account {
	a := b.held[id]
	if a == nil {
		a = &account{ports: map[uint16]dcos.TaskID{}, tasks: map[dcos.TaskID]bool{}, gaps: map[dcos.TaskID]int64{}, shared: map[int32]int64{}}
		b.held[id] = a
	}
	b.dirty = append(b.dirty, id)
	return a
}

// book records what a change of a task allocates or releases.
func (c *checker) book(before, after *dcos.Task) {
	was, is := before != nil && before.Live(), after != nil && after.Live()
	switch {
	case was && is && (before.Version != after.Version || !before.Need.Equal(after.Need)): // resized
		a := c.books.of(after.Node)
		a.add(before, -1)
		c.checkPorts(after)
		a.add(after, 1)
		if before.Version == after.Version && before.Allocation().Asked.Plus(after.Allocation().Asked) != (dcos.Size{}) {
			c.reallocated(a)
		}
	case was == is:
	case is:
		c.allocated(after)
	default:
		c.released(before)
		c.checkEviction(before, after)
	}
}

func (c *checker) allocated(k *dcos.Task) {
	b := &c.books
	// The commands of services follow their instances: docs/ops/lost-tasks.md#draining-and-removing-machines.
	if n := b.nodes[k.Node]; n == nil || n.State != dcos.NodeActive || n.Drain != nil && commandName(k.App) == "" {
		c.w.fail("task %s is placed on node %s, which accepts no tasks", k.ID, k.Node)
	}
	a := b.of(k.Node)
	if a.tasks[k.ID] {
		c.w.fail("task %s is placed twice", k.ID)
	}
	c.checkPorts(k)
	if k.OverlayIP() != "" {
		c.w.count("overlay address given")
	}
	o := b.owners[dcos.InstanceOf(k.ID)]
	switch {
	case o.live:
		c.w.fail("task %s is placed while %s of the same instance is live", k.ID, o.task)
	case k.Epoch <= o.epoch:
		c.w.fail("task %s is placed with epoch %d, its instance had %d", k.ID, k.Epoch, o.epoch)
	}
	b.enter(k)
	c.checkAllocation(k)
}

// enter records a live task.
func (b *books) enter(k *dcos.Task) {
	a := b.of(k.Node)
	a.tasks[k.ID] = true
	a.add(k, 1)
	b.owners[dcos.InstanceOf(k.ID)] = owner{task: k.ID, epoch: k.Epoch, live: true}
}

func (c *checker) released(k *dcos.Task) {
	a := c.books.of(k.Node)
	if !a.tasks[k.ID] {
		c.w.fail("task %s releases resources that it does not have", k.ID)
	}
	delete(a.tasks, k.ID)
	a.add(k, -1)
	instance := dcos.InstanceOf(k.ID)
	if o := c.books.owners[instance]; o.task == k.ID {
		o.live = false
		c.books.owners[instance] = o
	}
}

// add counts what a task takes of its node. What it draws from reservations, they have already.
func (a *account) add(k *dcos.Task, sign int64) {
	a.count(unreservedOf(k), sign)
	a.addGap(k, sign)
	a.addShares(k, sign)
	for _, p := range portsOf(k) {
		if a.ports[p] = k.ID; sign < 0 {
			delete(a.ports, p)
		}
	}
}

// portsOf returns the ports that a task is given. The container of a framework has those of its
// tasks, whether or not its definition names them.
func portsOf(k *dcos.Task) []uint16 {
	ports := slices.DeleteFunc(slices.Clone(k.Ports), func(p uint16) bool { return p == 0 }) // a port on the overlay may have none
	if len(ports) == 0 {
		for _, r := range k.Need.Ports {
			for p := int(r.First); p <= int(r.Last); p++ {
				ports = append(ports, uint16(p))
			}
		}
	}
	return ports
}

func (c *checker) checkPorts(k *dcos.Task) {
	for _, p := range portsOf(k) {
		if other, ok := c.books.of(k.Node).ports[p]; ok {
			c.w.fail("port %d of node %s is allocated to %s while %s has it", p, k.Node, k.ID, other)
		}
	}
}

// reservation records what a reservation takes of its node.
func (c *checker) reservation(ch *state.Change) {
	for sign, row := range map[int64]any{-1: ch.Old, 1: ch.New} {
		if r, ok := row.(*dcos.Reservation); ok && r != nil {
			c.books.of(r.Node).reserve(r, sign)
		}
	}
}

func (a *account) reserve(r *dcos.Reservation, sign int64) { a.count(r.Resources, sign) }

func (a *account) count(s resource.Set, sign int64) {
	a.cpus += sign * int64(s.CPUs)
	a.mem += sign * int64(s.Mem)
	a.disk += sign * int64(s.Disk)
	a.gpus += sign * s.GPUs
}

// balance compares the accounts that a commit has changed with the free
// resources in the state.
func (c *checker) balance(commit state.Commit) {
	b := &c.books
	for _, id := range b.dirty {
		n, a := b.nodes[id], b.held[id]
		if n == nil || a == nil {
			continue
		}
		t := n.Total
		if !a.overdrawn(t) {
			a.excused = false
		} else if !a.excused {
			c.w.fail("node %s has %s, but its tasks hold more at index %d", id, t, commit.Index)
		}
		free, ok := commit.View.Free(id)
		c.checkGPUs(n, a, free)
		if !ok || int64(free.CPUs) != int64(t.CPUs)-a.cpus || int64(free.Mem) != int64(t.Mem)-a.mem-a.burst() || int64(free.Disk) != int64(t.Disk)-a.disk ||
			free.Ports.Size() != t.Ports.Size()-len(a.ports) {
			c.w.fail("node %s at index %d: according to the state %s of %s are free, but its %d tasks hold %d cpus, %d mem, %d ports",
				id, commit.Index, free, t, len(a.tasks), a.cpus, a.mem, len(a.ports))
		}
	}
	b.dirty = b.dirty[:0]
}

// deployment checks that deployments advance step by step to the last one.
func (c *checker) deployment(v state.View, ch *state.Change) {
	before, _ := ch.Old.(*dcos.Deployment)
	after, _ := ch.New.(*dcos.Deployment)
	switch {
	case before == nil && after == nil:
	case after == nil:
		c.w.count("deployment ended")
		if ch.Cause == "advance-deployment" && before.Step < len(before.Steps) {
			c.w.fail("deployment %s of %s ends at step %d of %v", before.ID, before.App, before.Step, before.Steps)
		}
		c.deployed(v, before, ch.Cause)
		c.careEnded(v, before, ch.Cause)
	case before == nil:
		c.w.count("deployment started")
		if after.Step != 1 {
			c.w.fail("deployment %s starts at step %d", after.ID, after.Step)
		}
	case before.Care != nil && after.Step == before.Step && after.Target == before.Target && after.Good == before.Good:
		if ch.Cause == "promote-deployment" {
			c.w.count("deployment promoted")
		}
	case after.Step != before.Step+1 || after.App != before.App || after.Target != before.Target:
		c.w.fail("deployment %s of %s goes from step %d to %d", after.ID, after.App, before.Step, after.Step)
	default:
		c.w.count("deployment advanced")
	}
}

// deployed checks that no task of an earlier configuration is left after a
// deployment, unless a user has stopped one (docs/reference/apps.md#deployments-and-rollbacks). At feature level 1 a deployment
// that was replaced by another one may leave some too.
func (c *checker) deployed(v state.View, d *dcos.Deployment, cause string) {
	row, ok := v.App(d.App)
	_, next := v.DeploymentOf(d.App)
	switch {
	case !ok:
		c.resumed(d.App)
		return
	case cause != "advance-deployment":
		if info, _ := v.Cluster(); cause == "cancel-deployment" && !next || cause == "cancel-group-deployment" || info.Level < 2 {
			c.halted[d.App] = true
		}
		return
	}
	if next {
		return
	}
	for k := range v.TasksOf(d.App) {
		switch {
		case k.Final || !k.Live() || !v.Outdated(row, k):
		case c.halted[d.App]:
			return
		default:
			c.w.fail("deployment %s of %s has ended, but task %s is still of version %s", d.ID, d.App, k.ID, k.Version)
		}
	}
	c.resumed(d.App)
}

// resumed notes that an app is not halted. One that ever was keeps its key, for a restore.
func (c *checker) resumed(id dcos.AppID) {
	if c.halted[id] {
		c.halted[id] = false
	}
}

// position identifies a log entry.
type position struct{ index, term uint64 }

// logged checks that entries with the same index and term are equal in all logs.
func (c *checker) logged(m *master, entries []*pb.Entry) {
	for _, e := range entries {
		at := position{e.GetIndex(), e.GetTerm()}
		sum := maphash.Bytes(c.seed, e.GetData()) + uint64(e.GetType())
		if had, ok := c.logs[at]; ok && had != sum {
			c.w.fail("the entry of master %d at index %d in term %d differs from that of another master", m.id, at.index, at.term)
		}
		c.logs[at] = sum
	}
}

// framed is the part of an entry that an older build reads first.
type framed struct {
	Level     uint64            `cbor:"1,keyasint"`
	Proposals []cbor.RawMessage `cbor:"3,keyasint"`
}

// leveled is the part of a proposal that it reads first.
type leveled struct {
	Level uint64 `cbor:"4,keyasint"`
}

// understood checks that a master of an older build gets no entry that needs a
// newer one.
func (c *checker) understood(m *master, e consensus.Entry) {
	if m.level >= state.Level || len(e.Data) == 0 {
		return
	}
	var f framed
	if err := cbor.Unmarshal(e.Data, &f); err != nil {
		c.w.fail("entry %d cannot be read: %v", e.Index, err)
	}
	need := f.Level
	for _, raw := range f.Proposals {
		var p leveled
		if err := cbor.Unmarshal(raw, &p); err != nil {
			c.w.fail("entry %d cannot be read: %v", e.Index, err)
		}
		need = max(need, p.Level)
	}
	if info, _ := m.store.View().Cluster(); max(need, info.Level) > m.level {
		c.w.fail("master %d supports feature level %d, but entry %d needs %d (cluster %d)", m.id, m.level, e.Index, need, info.Level)
	}
	c.w.count("old build applies")
}
