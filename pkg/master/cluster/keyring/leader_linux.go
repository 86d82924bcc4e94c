package keyring

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/cluster/rekey"
	"github.com/dcos-go/dcos/pkg/peer/join"
	"github.com/dcos-go/dcos/pkg/peer/link"
	"github.com/dcos-go/dcos/pkg/state"
)

const stepTimeout = 30 * time.Second // an agent may try several masters

// OfferKeys stores new keys on this master and on a majority of the voters, so that they last as
// the entry does that begin proposes.
func (k *Keyring) OfferKeys(ctx context.Context, next *auth.ClusterKeys, begin func() error) error {
	release, err := k.Freeze(ctx) // a second offer would replace this one
	if err != nil {
		return err
	}
	defer release()
	if err := k.Files.Follow(k.Raft.View()); err != nil && !errors.Is(err, auth.ErrNoNewKeys) {
		return err
	}
	if err := k.Files.TakeOffer(next); err != nil {
		return err
	}
	var told sync.Map
	k.sendKeys(ctx, next, &told)
	voters, missing := 0, []string{}
	for row := range k.Raft.View().Masters() {
		if !row.Voter {
			continue
		}
		voters++
		if _, ok := told.Load(row.ID); !ok && row.ID != k.Files.ID {
			missing = append(missing, row.Name)
		}
	}
	if len(missing) > (voters-1)/2 {
		return fmt.Errorf("%w: the masters %s have not stored the new keys, so nothing was changed: see `dcos status`", dcos.ErrUnavailable, strings.Join(missing, ", "))
	}
	return begin()
}

// sendKeys offers keys to the other masters that are not in told, and adds those that have stored them.
func (k *Keyring) sendKeys(ctx context.Context, keys *auth.ClusterKeys, told *sync.Map) {
	ctx, cancel := context.WithTimeout(ctx, keysAskTimeout)
	defer cancel()
	var all sync.WaitGroup
	for row := range k.Raft.View().Masters() {
		if _, ok := told.Load(row.ID); ok || row.ID == k.Files.ID {
			continue
		}
		all.Go(func() { // ends with ctx
			// Only the address in the state counts: whoever has the old keys can gossip another.
			to := api.NewPeer(func(ctx context.Context) (net.Conn, error) {
				return link.Dial(ctx, row.Peer, link.ProtoAPI, k.Link(), link.Expect{Role: dcos.RoleMaster, ID: dcos.MasterIdentity("", row.ID).ID})
			})
			defer to.Close()
			if text, err := auth.EncodeClusterKeys(keys); err == nil && to.Call(ctx, http.MethodPost, offerRoute, keyOffer{text}, nil) == nil {
				told.Store(row.ID, true)
			}
		})
	}
	all.Wait()
}

// Keys implements rekey.Holder.
func (k *Keyring) Keys() *auth.ClusterKeys { return k.Files.Keys() }

// FollowKeys implements rekey.Holder.
func (k *Keyring) FollowKeys(v state.View) error { return k.Files.Follow(v) }

// AskStep implements rekey.Holder.
func (k *Keyring) AskStep(ctx context.Context, who rekey.Machine, r dcos.Rotation) string {
	s := join.KeyStep{Step: r.Step, CA: r.CA}
	if who.Master == k.Files.ID {
		return k.answerStep(ctx, s).Problem
	}
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	n, isNode := k.Raft.View().Node(who.Node)
	to := api.NewPeer(func(ctx context.Context) (net.Conn, error) { // the step may cut older connections
		if isNode {
			return k.DialAgent(ctx, n.ID, n.Addr)
		}
		return k.DialMaster(ctx, who.Master, link.ProtoAPI)
	})
	defer to.Close()
	var got join.StepAnswer
	switch err := to.Call(ctx, http.MethodPost, join.StepRoute, s, &got); {
	case errors.Is(err, dcos.ErrNotFound):
		return "runs a version that cannot rotate keys: upgrade it"
	case err != nil && isNode:
		return "does not answer at " + n.Addr
	case err != nil:
		return "does not answer"
	}
	return fmt.Sprintf("%.300s", got.Problem)
}
