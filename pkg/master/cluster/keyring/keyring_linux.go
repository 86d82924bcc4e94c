// Package keyring keeps a running master's keys and certificates at the step that the state names,
// takes the leader's steps to other machines, and rotates the gossip key. Keys are stored before they
// are used. Package rekey decides the steps for the cluster's keys.
package keyring

import (
	"context"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/cluster/consensus"
	"github.com/dcos-go/dcos/pkg/master/cluster/member"
	"github.com/dcos-go/dcos/pkg/peer/join"
	"github.com/dcos-go/dcos/pkg/peer/link"
	"github.com/dcos-go/dcos/pkg/sleep"
	"github.com/dcos-go/dcos/pkg/state"
)

// Keyring is a master's part in the rotations of keys.
type Keyring struct {
	*member.Member
	Advertise string
	Listener  *link.Listener // of the peer port
	// SaveGossip stores the gossip keys for the agent in the same process. It is nil without one.
	SaveGossip func([][]byte) error
}

// offerRoute is where masters send new keys to each other.
const offerRoute = "/dcos/v1/internal/keys/offer"

type keyOffer struct{ PEM []byte }

// FollowRotation keeps this master at the step that the state names. Until all masters have the
// new keys, each passes them on, since the leader may lack them. No master answers a request for
// them: whoever has the old CA could make one.
func (k *Keyring) FollowRotation(ctx context.Context) error {
	var since time.Time
	var told sync.Map
	for logged := ""; ; {
		v := k.Raft.View()
		r, err := v.Rotation(), k.takeStep(ctx)
		if err == nil {
			err = k.UpdateAdminFile(v)
		}
		if err != nil && err.Error() != logged {
			logged = err.Error()
			k.Log.Warn("cannot follow the rotation of the keys", "step", r.Step.String(), "err", err)
		}
		if time.Since(since) > stepTimeout { // another offer may have taken their place
			since = time.Now()
			told.Clear()
		}
		if keys := k.Files.Keys(); r.Step == dcos.KeysTrust && keys.Rotation().CA == r.CA {
			k.sendKeys(ctx, keys.Newest(), &told)
		}
		if err == nil && r.Step != dcos.KeysTrust {
			k.awaitRotation(ctx, r.Serial)
		} else {
			sleep.For(ctx, keysInterval)
		}
		if ctx.Err() != nil {
			return nil
		}
	}
}

// awaitRotation waits for another serial. It rests between entries, so that a busy cluster does not wake it for each.
func (k *Keyring) awaitRotation(ctx context.Context, serial uint64) {
	for v := k.Raft.View(); v.Rotation().Serial == serial && ctx.Err() == nil; v = k.Raft.View() {
		// Its only errors are the ends of ctx and of raft, which ends ctx.
		_, _ = consensus.Await(ctx, k.Raft, func(now state.View) bool { return now.Index() != v.Index() })
		if k.Raft.View().Rotation().Serial == serial {
			sleep.For(ctx, keysInterval)
		}
	}
}

// takeStep makes this master's keys, certificate and connections match the state.
func (k *Keyring) takeStep(ctx context.Context) error {
	if err := k.Files.Follow(k.Raft.View()); err != nil {
		return err
	}
	had := k.Files.Renewer.Credentials()
	if err := k.Files.Renewer.Ensure(ctx, func(c *link.Credentials) bool { return k.Files.Keys().Issued(c) }, k.Renew); err != nil {
		return err
	}
	k.Listener.CloseUntrusted()
	if !had.CA.Equal(k.Files.Renewer.Credentials().CA) { // forward no more writes over connections that will be cut
		k.HangUp()
	}
	return nil
}

func (k *Keyring) answerStep(ctx context.Context, s join.KeyStep) join.StepAnswer {
	err := k.takeStep(ctx)
	return s.Answer(k.Files.Renewer.Credentials(), err)
}

// Routes returns the routes by which masters pass on keys and steps.
func (k *Keyring) Routes() api.Dialect {
	return api.Dialect{Name: "keys", WriteError: api.WriteProblem, Routes: []api.Route{
		api.PeerRoute(k.Log, offerRoute, api.AnyMaster, api.FromMaster("offer keys", func(_ context.Context, offer keyOffer) (any, error) {
			next, err := auth.DecodeClusterKeys(offer.PEM)
			if err != nil {
				return nil, err
			}
			return join.StepAnswer{}, k.Files.TakeOffer(next)
		})),
		api.PeerRoute(k.Log, join.StepRoute, api.AnyMaster, api.FromMaster("rotate keys", func(ctx context.Context, s join.KeyStep) (any, error) {
			return k.answerStep(ctx, s), nil
		})),
	}}
}
