package keyring

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/dcos-go/dcos/installer"
	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/datadir"
	"github.com/dcos-go/dcos/pkg/master/cluster/consensus"
	"github.com/dcos-go/dcos/pkg/master/control"
	"github.com/dcos-go/dcos/pkg/peer/membership"
	"github.com/dcos-go/dcos/pkg/sleep"
	"github.com/dcos-go/dcos/pkg/state"
)

// Times of a rotation of the gossip key.
const (
	keysInterval    = 500 * time.Millisecond // between two checks of the replicated state
	keysAskInterval = 2 * time.Second        // between two rounds of asking all members
	keysLagTimeout  = 2 * time.Minute        // how long to wait for live members that lag behind
	keysAskTimeout  = 5 * time.Second        // bounds asking all members for a status report
)

// FollowCluster records the feature level of the replicated state, and adopts its gossip
// keys: in the secrets, from which joining machines get them, and in the gossip of this
// process.
func (k *Keyring) FollowCluster(ctx context.Context) error {
	done, level := uint64(0), uint64(0)
	for {
		v, failed := k.Raft.View(), false
		info, ok := v.Cluster()
		if ok && info.Level != level {
			if err := datadir.Write(installer.LevelFile(k.Config.DataDir), []byte(strconv.FormatUint(info.Level, 10)+"\n")); err != nil {
				failed = true
				k.Log.Warn("cannot record the feature level", "err", err)
			} else {
				level = info.Level
			}
		}
		if ok && info.Gossip != nil && info.Gossip.Serial > done {
			if err := k.adoptKeys(info.Gossip); err != nil {
				failed = true
				k.Log.Warn("cannot adopt the gossip keys", "serial", info.Gossip.Serial, "err", err)
			} else {
				done = info.Gossip.Serial
			}
		}
		if !sleep.For(ctx, keysInterval) {
			return nil
		}
		if !failed {
			// Its only errors are the ends of ctx and of raft, which ends ctx.
			_, _ = consensus.Await(ctx, k.Raft, func(now state.View) bool { return now.Index() != v.Index() })
		}
	}
}

func (k *Keyring) adoptKeys(ring *dcos.GossipRing) error {
	keys, err := k.Files.Keys().OpenGossip(ring)
	if err != nil {
		return err
	}
	if err := k.Files.ChangeKeys(func(s *auth.ClusterKeys) (*auth.ClusterKeys, error) { return s.WithGossip(ring.Serial, keys) }); err != nil {
		return err
	}
	if k.SaveGossip != nil {
		if err := k.SaveGossip(keys); err != nil {
			return err
		}
	}
	k.Log.Info("gossip keys changed", "serial", ring.Serial, "step", ring.Step.String(), "keys", ring.Keys)
	return k.Gossip.SetKeys(ring.Serial, keys)
}

// GossipController carries out a rotation of the gossip key. Each step is recorded in the
// state, so that the next leader can continue.
func (k *Keyring) GossipController() control.Controller {
	return control.Controller{Name: "gossip key", Every: keysAskInterval, Begin: func(dcos.Time) control.Step { return control.Chore(k.rotateKey) }}
}

// rotateKey takes the next step of a rotation once every live member is ready
// for it.
func (k *Keyring) rotateKey(ctx context.Context) error {
	info, _ := k.Raft.View().Cluster()
	ring := info.Gossip
	if ring == nil || ring.Step == dcos.GossipSettled || k.Gossip.Ring().Serial != ring.Serial {
		return nil
	}
	lagging, err := k.Gossip.Lagging(ctx)
	if err != nil {
		return err
	}
	if len(lagging) > 0 {
		if dcos.TimeOf(time.Now()).Sub(ring.At) < keysLagTimeout {
			return nil
		}
		// These members ask a master for the keys when they return.
		k.Log.Warn("continuing the rotation of the gossip key without some members", "step", ring.Step.String(), "members", lagging)
	}
	keys, err := k.Files.Keys().OpenGossip(ring)
	if err != nil {
		return err
	}
	step := dcos.GossipSettled
	if ring.Step == dcos.GossipSpread {
		step = dcos.GossipUse
		last := len(keys) - 1
		keys = append([][]byte{keys[last]}, keys[:last]...)
	} else {
		keys = keys[:1]
	}
	next, err := k.Files.Keys().SealGossip(ring.Serial+1, step, keys, rand.Reader)
	if err != nil {
		return err
	}
	return k.Propose(ctx, state.PutGossip{Ring: next})
}

// startRotation begins a rotation of the gossip key.
func (k *Keyring) startRotation(r *http.Request, st api.State) error {
	v, err := st.Feed.Read(r.Context())
	if err != nil {
		return fmt.Errorf("read the state: %w", err)
	}
	first, err := k.NewGossipKey(v)
	if err != nil {
		return err
	}
	dry, err := api.DryRun(r)
	if err == nil && !dry {
		_, err = st.Propose(r, first)
	}
	return err
}

// NewGossipKey returns the first step of such a rotation.
func (k *Keyring) NewGossipKey(v state.View) (_ state.Command, err error) {
	info, ok := v.Cluster()
	if !ok {
		return nil, fmt.Errorf("%w: there is no cluster yet, try again in a moment", dcos.ErrUnavailable)
	}
	serial, keys := uint64(0), k.Files.Keys().Gossip
	if ring := info.Gossip; ring != nil {
		if ring.Step != dcos.GossipSettled {
			return nil, fmt.Errorf("%w: the gossip key is already being changed, step %q since %s: see `dcos gossip key list` for the progress", dcos.ErrConflict, ring.Step, ring.At)
		}
		if keys, err = k.Files.Keys().OpenGossip(ring); err != nil {
			return nil, err
		}
		serial = ring.Serial
	}
	key := make([]byte, len(keys[0]))
	rand.Read(key)
	all := append(append([][]byte{}, keys...), key)
	ring, err := k.Files.Keys().SealGossip(serial+1, dcos.GossipSpread, all, rand.Reader)
	return state.PutGossip{Ring: ring}, err
}

// keyStatus returns the gossip keys and the progress of a rotation.
func (k *Keyring) keyStatus(ctx context.Context) client.GossipKeys {
	out := client.GossipKeys{Step: dcos.GossipSettled.String(), Keys: []client.GossipKey{}, Waiting: []string{}}
	if info, ok := k.Raft.View().Cluster(); ok && info.Gossip != nil {
		out.Serial, out.Step, out.Since = info.Gossip.Serial, info.Gossip.Step.String(), info.Gossip.At.String()
		for i, key := range info.Gossip.Keys {
			out.Keys = append(out.Keys, client.GossipKey{ID: key, Encrypts: i == 0})
		}
	} else {
		for i, key := range k.Files.Keys().Gossip {
			out.Keys = append(out.Keys, client.GossipKey{ID: dcos.KeyFingerprint(key), Encrypts: i == 0})
		}
	}
	for _, g := range k.Gossip.Members() {
		if g.State == membership.Alive {
			out.Members++
		}
	}
	ctx, cancel := context.WithTimeout(ctx, keysAskTimeout)
	defer cancel()
	lagging, err := k.Gossip.Lagging(ctx)
	if err != nil {
		out.Problem = "not all members answered in time, try again"
	}
	out.Waiting = append(out.Waiting, lagging...)
	return out
}

// GossipRoutes returns the routes for the gossip keys.
func (k *Keyring) GossipRoutes(st api.State) api.Dialect {
	need := func(action string) auth.Permission { return auth.Permission{Path: "/cluster/gossip", Action: action} }
	return api.Dialect{Name: "gossip", WriteError: api.WriteProblem, Routes: []api.Route{
		{
			Method: http.MethodGet, Pattern: "/dcos/v1/gossip/keys", Access: api.Permitted, AnsweredBy: api.LeaderOnly, Need: need(auth.ActionRead),
			Doc: api.Doc{Summary: "Show the gossip keys and the progress of a change", Answers: api.JSON(http.StatusOK, client.GossipKeys{})},
			Handler: func(w http.ResponseWriter, r *http.Request) {
				api.WriteJSON(w, http.StatusOK, k.keyStatus(r.Context()))
			},
		},
		{
			Method: http.MethodPost, Pattern: "/dcos/v1/gossip/keys/rotate", Access: api.Permitted, AnsweredBy: api.LeaderOnly, Need: need(auth.ActionWrite), DryRun: true,
			Doc: api.Doc{Summary: "Start to change the gossip key", Answers: api.JSON(http.StatusAccepted, client.GossipKeys{}), SameWhenDry: true},
			Handler: api.Handle(k.Log, api.WriteProblem, func(w http.ResponseWriter, r *http.Request) error {
				err := k.startRotation(r, st)
				if err == nil {
					api.WriteJSON(w, http.StatusAccepted, k.keyStatus(r.Context()))
				}
				return err
			}),
		},
	}}
}
