package sim

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/dcos-go/dcos/pkg/auth"
	api "github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/access/secret"
	"github.com/dcos-go/dcos/pkg/master/cluster/rekey"
	"github.com/dcos-go/dcos/pkg/peer/link"
	"github.com/dcos-go/dcos/pkg/state"
)

// keyring has the real keys and certificates that the machines have stored.
type keyring struct {
	w      *world
	random io.Reader
	held   map[dcos.MasterID]*auth.ClusterKeys
	creds  map[rekey.Machine]*link.Credentials
	newest *auth.ClusterKeys            // the operator's copy of secrets.pem
	made   map[string]*auth.ClusterKeys // each generation alone, by its CA
	view   state.View                   // the last one that was committed
}

func newKeyring(w *world) *keyring {
	k := &keyring{
		w: w, random: &jitter{chance{w.rng.next()}}, view: state.New().View(),
		held: map[dcos.MasterID]*auth.ClusterKeys{}, creds: map[rekey.Machine]*link.Credentials{}, made: map[string]*auth.ClusterKeys{},
	}
	k.newest = sure(auth.NewBackdatedClusterKeys(cluster, epoch, k.random))
	for _, m := range w.members() {
		k.give(rekey.Machine{Master: m.id}, k.newest)
	}
	return k
}

// give issues a machine's certificate. A master gets the keys too.
func (k *keyring) give(to rekey.Machine, keys *auth.ClusterKeys) {
	k.creds[to] = sure(keys.Issue(dcos.AgentIdentity(cluster, "any"), nil, k.w.time(), k.random))
	if to.Master != 0 {
		k.held[to.Master] = keys
	}
	if keys.Rotation().Serial > k.newest.Rotation().Serial {
		k.newest = keys
	}
	k.checkTrust(to)
}

// follow has a master take the step of a view.
func (k *keyring) follow(m *master, v state.View) error {
	next, err := k.held[m.id].Follow(v.Rotation())
	switch {
	case err != nil || next == k.held[m.id]:
		return err
	case m.stall > k.w.now || k.w.bad(10):
		return errDisk
	}
	k.give(rekey.Machine{Master: m.id}, next)
	return nil
}

// holders returns the masters with keys that a process reaches.
func (k *keyring) holders(from *process) []*master {
	return slices.DeleteFunc(k.w.members(), func(m *master) bool { return k.held[m.id] == nil || !from.reaches(&m.process) })
}

// offer sends new keys to the masters, and reports whether a majority of the voters has stored them.
func (k *keyring) offer(from *master, next *auth.ClusterKeys) bool {
	lead, ca := 0, auth.Fingerprint(next.CA.Cert())
	for row := range from.store.View().Masters() {
		to, vote := k.w.member(row.ID), 1
		if !slices.Contains(k.holders(&from.process), to) || to != from && k.w.bad(20) {
			vote = -1
		} else if had := k.held[to.id]; !had.Has(ca) {
			k.held[to.id] = sure(had.WithOffer(next))
		}
		if row.Voter {
			lead += vote
		}
	}
	return lead > 0
}

// spread has each master follow its own state, and pass new keys on.
func (k *keyring) spread() {
	for _, m := range k.w.members() {
		if k.held[m.id] == nil || !m.reaches(&m.process) {
			continue
		}
		v := m.store.View()
		if r := v.Rotation(); k.follow(m, v) == nil && r.Step == dcos.KeysTrust && k.held[m.id].Rotation().CA == r.CA {
			k.offer(m, k.held[m.id].Newest())
		}
	}
}

// operate begins rotations, and ends some graces early. After the faults it only replaces new
// keys that are lost, as the status advises.
func (k *keyring) operate(l *master, v state.View) state.Command {
	w := k.w
	if c, err := rekey.Finish(v); err == nil && w.bad(10) {
		return c.Command
	}
	if w.calm && !slices.ContainsFunc(v.Rotation().Waiting.First, func(wait dcos.KeyWait) bool { return wait.Name == "the leader" }) {
		return nil
	}
	c, err := rekey.Begin(v, k.held[l.id], api.KeyRotation{GraceSeconds: new(int64(10 * w.rng.below(2)))}, dcos.TimeOf(l.clock.wall()), k.random)
	if err != nil || errors.Is(k.follow(l, v), errDisk) || !k.offer(l, c.Keys) {
		return nil
	}
	k.made[c.Command.Rotation.CA] = c.Keys
	return c.Command
}

func (k *keyring) setSecret(l *master, _ state.View) state.Command {
	if k.w.calm {
		return nil
	}
	return sure(secret.Set(k.held[l.id], dcos.SecretID(fmt.Sprint("/sealed-", k.w.rng.below(4))), []byte(k.w.stamp()), k.random))
}

// Keys implements rekey.Holder.
func (o *outside) Keys() *auth.ClusterKeys { return o.w.upkeep.keys.held[o.m.id] }

// FollowKeys implements rekey.Holder.
func (o *outside) FollowKeys(v state.View) error { return o.w.upkeep.keys.follow(o.m, v) }

// NewGossipKey returns a change that is complete at once, since nobody gossips.
func (o *outside) NewGossipKey(v state.View) (state.Command, error) {
	ring, err := o.Keys().SealGossip(1, dcos.GossipSettled, o.Keys().Gossip, o.w.upkeep.keys.random)
	if info, _ := v.Cluster(); info.Gossip != nil {
		ring.Serial += info.Gossip.Serial
	}
	return state.PutGossip{Ring: ring}, err
}

// AskStep loses some answers. An agent gets its certificate from any master that can read
// the state, which a removed one cannot.
func (o *outside) AskStep(_ context.Context, who rekey.Machine, r dcos.Rotation) string {
	w, k := o.w, o.w.upkeep.keys
	p, _, _ := w.booted(state.Member{Master: who.Master, Node: who.Node})
	if !o.m.reaches(p) {
		return "does not answer"
	}
	if m := w.member(who.Master); m != nil {
		_ = k.follow(m, m.store.View()) // its certificate shows a failure
	} else if from := k.holders(p); !auth.Reached(k.creds[who], r.Step, r.CA) {
		from = slices.DeleteFunc(from, func(m *master) bool { return w.operator.removing[m.id] && m != o.m })
		k.give(who, k.held[from[w.rng.below(len(from))].id])
	}
	if !auth.Reached(k.creds[who], r.Step, r.CA) || w.bad(10) {
		return "is behind the leader"
	}
	return ""
}

// machines returns the masters and nodes of the cluster.
func (k *keyring) machines() (all []rekey.Machine) {
	for m := range k.view.Masters() {
		all = append(all, rekey.Machine{Master: m.ID})
	}
	for n := range k.view.Nodes() {
		all = append(all, rekey.Machine{Node: n.ID})
	}
	return all
}

// applied lets new machines join through m, and checks the secrets.
func (k *keyring) applied(m *master, c state.Commit) {
	before, r := k.view.Rotation(), c.View.Rotation()
	k.view = c.View
	for _, who := range k.machines() {
		if k.creds[who] == nil {
			k.give(who, k.held[m.id])
		}
	}
	for _, ch := range c.Changes {
		if s, _ := ch.New.(*dcos.Secret); s != nil {
			old, _ := ch.Old.(*dcos.Secret)
			k.checkSecret(old, s)
		}
	}
	if r.Step == before.Step && r.CA == before.CA {
		return
	}
	k.w.note("state: rotation %d to %.8s is at step %s", r.Generation, r.CA, r.Step)
	if r.Step == dcos.KeysDone {
		k.w.count("keys rotated")
		k.checkRetired(r)
	}
}

// checkTrust checks that a machine and all others accept each other.
func (k *keyring) checkTrust(who rekey.Machine) {
	all := k.machines()
	if !slices.Contains(all, who) {
		return
	}
	for _, other := range all {
		if a, b := k.creds[who], k.creds[other]; b != nil && !(slices.ContainsFunc(a.Trusted(), b.CA.Equal) && slices.ContainsFunc(b.Trusted(), a.CA.Equal)) {
			k.w.fail("at step %s of a rotation, the machines %v and %v refuse each other", k.view.Rotation().Step, who, other)
		}
	}
}

// checkSecret checks that every master can read a secret, and that a new seal keeps its value.
func (k *keyring) checkSecret(old, s *dcos.Secret) {
	sealed := s.Current().Sealed
	if old != nil && old.Current().Number == s.Current().Number {
		k.w.count("secret resealed")
		sealed = old.Current().Sealed
	}
	want := sure(k.newest.OpenSecret(s.ID, sealed))
	for m := range k.view.Masters() {
		if got, err := k.held[m.ID].OpenSecret(s.ID, s.Current().Sealed); !bytes.Equal(got, want) {
			k.w.fail("master %d reads secret %s as %q, not %q: %v", m.ID, s.ID, got, want, err)
		}
	}
}

// checkRetired checks that a rotation has left nothing to whoever has the old keys.
func (k *keyring) checkRetired(r dcos.Rotation) {
	for _, s := range k.view.Resealable() {
		if _, err := k.made[r.CA].OpenSecret(dcos.SecretID(s.Key), s.Bytes); err != nil {
			k.w.fail("rotation %d has ended, but secret %s has an old seal", r.Generation, s.Key)
		}
	}
	for _, who := range k.machines() {
		if !auth.Reached(k.creds[who], r.Step, r.CA) {
			k.w.fail("rotation %d has ended, but machine %v trusts an old CA", r.Generation, who)
		}
	}
}

// restored gives m the newest keys. Machines that the snapshot does not know will join again.
func (k *keyring) restored(m *master, v state.View) {
	if k.view = v; v.Rotation().Serial < k.newest.Rotation().Serial {
		k.w.count("rotation restored")
	}
	maps.DeleteFunc(k.creds, func(who rekey.Machine, _ *link.Credentials) bool { _, ok := v.Node(who.Node); return !ok })
	k.give(rekey.Machine{Master: m.id}, sure(rekey.ForRestore(v, k.newest)))
}

func (k *keyring) unrest(v state.View) string {
	if r := v.Rotation(); rekey.Needed(v, k.newest) {
		return fmt.Sprintf("rotation %d is at step %s, and waits for %v", r.Generation, r.Step, r.Waiting.First)
	}
	return ""
}
