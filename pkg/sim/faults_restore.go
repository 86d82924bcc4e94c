package sim

import (
	"bytes"
	"errors"
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/journal/journaltest"
	"github.com/dcos-go/dcos/pkg/master/cluster/consensus"
	"github.com/dcos-go/dcos/pkg/state"
)

// restoreFaults make the cluster continue from an older state, as after the
// runbooks for a restore and for a lost quorum. Agents and users know newer
// states.
var restoreFaults = []fault{
	{"masters lost and restored", func(w *world) bool {
		l := w.aLeader()
		if l == nil || !l.initialised() || !w.mayRestore() {
			return false
		}
		moment := tasksStart
		if w.rules.store && w.rng.one(2) {
			moment = func(v state.View) bool { return volumesUnrest(v) != "" }
		}
		w.backUp(l, w.now+longest, moment)
		return true
	}},
	{"quorum lost and one recovered", func(w *world) bool {
		// The remaining master is behind: the others run without it for a while.
		m := w.aMaster()
		if !m.up || !m.initialised() || !w.mayRestore() {
			return false
		}
		id := m.id
		m.held = true
		m.end(0)
		w.after(w.rng.between(0, longest), "masters lost", 0, func() {
			if m.id != id {
				return // it was removed from the group since
			}
			if m.held = false; w.mayRestore() {
				w.restore(m, nil, (*master).recovered)
				return
			}
			m.start()
		})
		return true
	}},
}

func tasksStart(v state.View) bool {
	return slices.ContainsFunc(slices.Collect(v.Tasks()), func(k *dcos.Task) bool { return k.State == dcos.TaskStaging || k.State == dcos.TaskStarting })
}

// outage lets half of the restored masters find some machines silent.
func (w *world) outage() {
	for range w.rng.below(2) * (1 + w.rng.below(2)) {
		if m := w.aMachine(); m.power && !w.calm {
			m.powerLoss()
		}
	}
}

// backUp takes a backup and loses all masters a while later. Until latest, it
// waits for a moment about which the backup is soon wrong.
func (w *world) backUp(l *master, latest time.Duration, moment func(state.View) bool) {
	if l.up && w.now < latest && !moment(l.store.View()) {
		w.after(100*time.Millisecond, "backup", 0, func() { w.backUp(l, latest, moment) })
		return
	}
	if !l.up || !l.leader.leads {
		return
	}
	kept := slices.Clone(w.check.tokens)
	l.read(func(v state.View, err error) {
		var file bytes.Buffer
		if err == nil {
			err = consensus.WriteSnapshot(&file, v, l.lead.Term, l.core.Status().Voters)
		}
		if err != nil {
			return
		}
		w.note("a backup is taken at index %d", v.Index())
		w.after(w.rng.between(time.Second, longest), "masters lost", 0, func() {
			if w.mayRestore() {
				w.restore(w.aMaster(), kept, func(m *master) (consensus.Content, error) { return m.restored(file.Bytes()) })
			}
		})
	})
}

// initialised reports whether a master's state has the first rows of the cluster.
func (m *master) initialised() bool {
	_, ok := m.store.View().Cluster()
	return ok
}

// mayRestore reports whether all masters can be lost: no other operation on
// them is in progress, and there is enough time left.
func (w *world) mayRestore() bool {
	for _, m := range w.members() {
		if m.held || m.level != state.Level {
			return false
		}
	}
	return !w.mixed() && !w.operator.busy && w.operator.ghosts == 0 && !w.anyDamaged() && w.now < w.length-w.rules.calm-2*longest-w.away()
}

// away returns how long there must be no leader before a restore. With fenced
// tasks, the runbooks demand to wait until the leases given by the lost masters
// have expired.
func (w *world) away() time.Duration {
	if w.rules.fenced {
		return dcos.LeaseFor + 2*dcos.LeaseMargin
	}
	return time.Second
}

// restore stops all masters for good and makes one of their machines the only
// master of the cluster. The others are replaced one by one.
func (w *world) restore(m *master, kept []string, remake func(*master) (consensus.Content, error)) {
	w.note("all masters are lost")
	w.operator.busy = true
	for _, o := range w.members() {
		o.held = true
		o.end(0)
	}
	var again func()
	again = func() {
		if m.clock.set < -10*time.Minute { // the operator mends it, as the runbooks demand
			m.clock.set = 0
		}
		have, err := remake(m)
		switch {
		case errors.Is(err, journaltest.ErrCrashed), errors.Is(err, errDisk), errors.Is(err, journaltest.ErrFull):
			w.note("master %d is not restored: %v", m.id, err)
			m.logFS.Crash()
			m.snapFS.Crash()
			w.after(time.Second, "operator", 0, again)
			return
		case err != nil:
			w.fail("master %d cannot be restored: %v", m.id, err)
		}
		w.note("the cluster continues from index %d with master %d alone", have.Last, m.id)
		w.check.restored(have.State, kept)
		w.data.restored(have.State)
		if w.upkeep != nil {
			w.upkeep.restored(m, have.State)
		}
		w.outage()
		w.client.restored(have.State)
		for _, o := range w.members() {
			o.held, o.damaged = false, o != m
		}
		w.operator.busy = false
		m.voted = false
		m.start()
	}
	w.after(w.away()+w.rng.between(0, 5*time.Second), "operator", 0, again)
}

// restored runs `dcos master snapshot restore` on an empty machine with the
// right time.
func (m *master) restored(file []byte) (consensus.Content, error) {
	b, err := consensus.ReadSnapshot(bytes.NewReader(file))
	if err != nil {
		return consensus.Content{}, err
	}
	m.w.operator.next++
	m.id = m.w.operator.next
	m.newDisks(m.w.rng.next(), m.w.rng.next())
	if _, err := consensus.RestoreSnapshot(m.logFS, m.snapFS, m.identity(), b, m.w.time()); err != nil {
		return consensus.Content{}, err
	}
	return consensus.Examine(m.logFS, m.snapFS, m.identity())
}

// recovered runs `dcos master recover`.
func (m *master) recovered() (consensus.Content, error) {
	m.w.check.learnUncommitted(m)
	if _, err := consensus.Recover(m.logFS, m.snapFS, m.identity(), m.w.time()); err != nil {
		return consensus.Content{}, err
	}
	return consensus.Examine(m.logFS, m.snapFS, m.identity())
}

// learnUncommitted shows the checker the entries of a master's log that nobody has applied, since
// a recovery makes them count. It reads copies of the disks, which have no faults.
func (c *checker) learnUncommitted(m *master) {
	copied := func(from *journaltest.FS) *journaltest.FS {
		to := journaltest.New(0)
		for _, name := range from.Names() {
			to.SetBytes(name, from.Bytes(name))
		}
		return to
	}
	s, err := consensus.Load(copied(m.logFS), consensus.NewSnapshots(copied(m.snapFS)), m.identity())
	if err != nil {
		return // the recovery reports it
	}
	for _, e := range s.Found.Entries {
		var data []byte
		if e.GetType() == pb.EntryNormal {
			data = e.GetData()
		}
		commit, _, err := s.Store.Apply(dcos.Index(e.GetIndex()), data)
		if at := c.at(commit.Index); err != nil || at < 0 || at < len(c.entries) && c.entries[at].term == dcos.Term(e.GetTerm()) {
			continue
		}
		for _, ch := range commit.Changes {
			c.w.data.changed(commit, &ch)
			if ch.Table == state.TableDeployments {
				c.deployment(commit.View, &ch)
			}
		}
	}
}

// restored adjusts the checker to the state from which the masters continue. It
// must contain kept, the tokens that were acknowledged before the backup.
func (c *checker) restored(v state.View, kept []string) {
	for _, name := range kept {
		if _, ok := v.Token(name); !ok {
			c.w.fail("the state at index %d has lost %s, which was acknowledged before the backup", v.Index(), name)
		}
	}
	c.tokens = c.keep(c.tokens, func(name string) bool { _, ok := v.Token(name); return ok })
	c.users = c.keep(c.users, func(name string) bool { _, ok := v.User(name); return ok })
	c.era++
	c.base, c.entries = v.Index(), []entry{{hash: v.Hash()}}
	c.high = 0
	clear(c.terms)
	c.books = newBooks()
	c.books.time, c.books.at = v.Time(), c.w.now
	for n := range v.Nodes() {
		c.books.nodes[n.ID] = n
	}
	for k := range v.Tasks() {
		if v.FrameworkOf(k) != nil { // a recovered log may have entries that were never committed
			c.frameworks.containers[k.ID] = true
		}
		if k.Epoch > 0 {
			c.placed[seat{k.Node, k.ID}] = k.Epoch
		}
		if instance := dcos.InstanceOf(k.ID); k.Live() {
			c.books.enter(k)
			c.books.of(k.Node).excused = c.w.rules.sizes
		} else if o := c.books.owners[instance]; k.Epoch > o.epoch {
			c.books.owners[instance] = owner{task: k.ID, epoch: k.Epoch}
		}
	}
	for n := range v.Nodes() {
		for r := range v.ReservationsOn(n.ID) {
			c.books.of(r.Node).reserve(r, 1)
		}
	}
	c.services.restored(v)
	c.runs.restored()
	c.roles.restored(v)
	c.withdrawals = withdrawals{view: v}
	for id := range c.halted { // the state may be from the time when it was halted
		c.halted[id] = true
	}
}

// keep returns the names that exist in the restored state, and forgets the
// others.
func (c *checker) keep(names []string, exists func(string) bool) []string {
	var kept []string
	for _, name := range names {
		if exists(name) {
			kept = append(kept, name)
		} else {
			delete(c.ackedAt, name)
		}
	}
	return kept
}

// restored makes the users look at the apps again.
func (c *client) restored(v state.View) {
	for _, a := range c.apps {
		_, a.exists = v.App(a.id)
		a.puts, a.deletes, a.version, a.gone = 0, 0, 0, false
	}
}
