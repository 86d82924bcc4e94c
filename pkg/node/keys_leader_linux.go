package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/cluster/rekey"
	"github.com/dcos-go/dcos/pkg/peer/link"
	"github.com/dcos-go/dcos/pkg/state"
)

const stepTimeout = 30 * time.Second // an agent may try several masters

// offerKeys stores new keys on this master and on a majority of the voters, so that they last as
// the entry does that begin proposes.
func (m *master) offerKeys(ctx context.Context, next *auth.ClusterKeys, begin func() error) error {
	release, err := m.memberLock.acquire(ctx) // a second offer would replace this one
	if err != nil {
		return err
	}
	defer release()
	if err := m.files.follow(m.raft.View()); err != nil && !errors.Is(err, auth.ErrNoNewKeys) {
		return err
	}
	if err := m.files.takeOffer(next); err != nil {
		return err
	}
	var told sync.Map
	m.sendKeys(ctx, next, &told)
	voters, missing := 0, []string{}
	for row := range m.raft.View().Masters() {
		if !row.Voter {
			continue
		}
		voters++
		if _, ok := told.Load(row.ID); !ok && row.ID != m.files.id {
			missing = append(missing, row.Name)
		}
	}
	if len(missing) > (voters-1)/2 {
		return fmt.Errorf("%w: the masters %s have not stored the new keys, so nothing was changed: see `dcos status`", dcos.ErrUnavailable, strings.Join(missing, ", "))
	}
	return begin()
}

// sendKeys offers keys to the other masters that are not in told, and adds those that have stored them.
func (m *master) sendKeys(ctx context.Context, keys *auth.ClusterKeys, told *sync.Map) {
	ctx, cancel := context.WithTimeout(ctx, keysAskTimeout)
	defer cancel()
	var all sync.WaitGroup
	for row := range m.raft.View().Masters() {
		if _, ok := told.Load(row.ID); ok || row.ID == m.files.id {
			continue
		}
		all.Go(func() { // ends with ctx
			// Only the address in the state counts: whoever has the old keys can gossip another.
			to := api.NewPeer(func(ctx context.Context) (net.Conn, error) {
				return link.Dial(ctx, row.Peer, link.ProtoAPI, m.linkConfig(m.files.renewer.Credentials), link.Expect{Role: dcos.RoleMaster, ID: dcos.MasterIdentity("", row.ID).ID})
			})
			defer to.Close()
			if text, err := auth.EncodeClusterKeys(keys); err == nil && post(ctx, to, offerRoute, keyOffer{text}, nil) == nil {
				told.Store(row.ID, true)
			}
		})
	}
	all.Wait()
}

// Keys implements rekey.Holder.
func (m *outside) Keys() *auth.ClusterKeys { return m.files.secrets() }

// FollowKeys implements rekey.Holder.
func (m *outside) FollowKeys(v state.View) error { return m.files.follow(v) }

// NewGossipKey implements rekey.Holder.
func (m *outside) NewGossipKey(v state.View) (first state.Command, err error) {
	err = m.spreadGossipKey(v, func(c state.Command) error { first = c; return nil })
	return first, err
}

// AskStep implements rekey.Holder.
func (m *outside) AskStep(ctx context.Context, who rekey.Machine, r dcos.Rotation) string {
	s := keyStep{r.Step, r.CA}
	if who.Master == m.files.id {
		return m.answerStep(ctx, s).Problem
	}
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	n, isNode := m.raft.View().Node(who.Node)
	to := api.NewPeer(func(ctx context.Context) (net.Conn, error) { // the step may cut older connections
		if isNode {
			return m.dialAgent(ctx, n.ID, n.Addr)
		}
		return m.dialMaster(ctx, who.Master, link.ProtoAPI)
	})
	defer to.Close()
	var got stepAnswer
	switch err := post(ctx, to, stepRoute, s, &got); {
	case errors.Is(err, dcos.ErrNotFound):
		return "runs a version that cannot rotate keys: upgrade it"
	case err != nil && isNode:
		return "does not answer at " + n.Addr
	case err != nil:
		return "does not answer"
	}
	return fmt.Sprintf("%.300s", got.Problem)
}
