package node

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

// followCluster records the feature level of the replicated state, and adopts its gossip
// keys: in the secrets, from which joining machines get them, and in the gossip of this
// process.
func (m *master) followCluster(ctx context.Context) error {
	done, level := uint64(0), uint64(0)
	for {
		v, failed := m.raft.View(), false
		info, ok := v.Cluster()
		if ok && info.Level != level {
			if err := writeFile(installer.LevelFile(m.c.DataDir), []byte(strconv.FormatUint(info.Level, 10)+"\n")); err != nil {
				failed = true
				m.log.Warn("cannot record the feature level", "err", err)
			} else {
				level = info.Level
			}
		}
		if ok && info.Gossip != nil && info.Gossip.Serial > done {
			if err := m.adoptKeys(info.Gossip); err != nil {
				failed = true
				m.log.Warn("cannot adopt the gossip keys", "serial", info.Gossip.Serial, "err", err)
			} else {
				done = info.Gossip.Serial
			}
		}
		if !sleep.For(ctx, keysInterval) {
			return nil
		}
		if !failed {
			// Its only errors are the ends of ctx and of raft, which ends ctx.
			_, _ = consensus.Await(ctx, m.raft, func(now state.View) bool { return now.Index() != v.Index() })
		}
	}
}

func (m *master) adoptKeys(ring *dcos.GossipRing) error {
	keys, err := m.files.secrets().OpenGossip(ring)
	if err != nil {
		return err
	}
	if err := m.files.changeKeys(func(s *auth.ClusterKeys) (*auth.ClusterKeys, error) { return s.WithGossip(ring.Serial, keys) }); err != nil {
		return err
	}
	if m.agent != nil {
		if err := m.agent.files.keep(keys); err != nil {
			return err
		}
	}
	m.log.Info("gossip keys changed", "serial", ring.Serial, "step", ring.Step.String(), "keys", ring.Keys)
	return m.gossip.SetKeys(ring.Serial, keys)
}

// gossipKeyController carries out a rotation of the gossip key. Each step is recorded in the
// state, so that the next leader can continue.
func (m *master) gossipKeyController() control.Controller {
	return control.Controller{Name: "gossip key", Every: keysAskInterval, Begin: func(dcos.Time) control.Step { return control.Chore(m.rotateKey) }}
}

// rotateKey takes the next step of a rotation once every live member is ready
// for it.
func (m *master) rotateKey(ctx context.Context) error {
	info, _ := m.raft.View().Cluster()
	ring := info.Gossip
	if ring == nil || ring.Step == dcos.GossipSettled || m.gossip.Ring().Serial != ring.Serial {
		return nil
	}
	lagging, err := m.gossip.Lagging(ctx)
	if err != nil {
		return err
	}
	if len(lagging) > 0 {
		if dcos.TimeOf(time.Now()).Sub(ring.At) < keysLagTimeout {
			return nil
		}
		// These members ask a master for the keys when they return.
		m.log.Warn("continuing the rotation of the gossip key without some members", "step", ring.Step.String(), "members", lagging)
	}
	keys, err := m.files.secrets().OpenGossip(ring)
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
	return m.proposeKeys(ring.Serial+1, step, keys, func(c state.Command) error { return m.propose(ctx, c) })
}

func (m *master) proposeKeys(serial uint64, step dcos.GossipStep, keys [][]byte, propose func(state.Command) error) error {
	ring, err := m.files.secrets().SealGossip(serial, step, keys, rand.Reader)
	if err != nil {
		return err
	}
	return propose(state.PutGossip{Ring: ring})
}

// startRotation begins a rotation of the gossip key.
func (m *master) startRotation(r *http.Request, st api.State) error {
	v, err := st.Feed.Read(r.Context())
	if err != nil {
		return fmt.Errorf("read the state: %w", err)
	}
	return m.spreadGossipKey(v, func(c state.Command) error {
		dry, err := api.DryRun(r)
		if err == nil && !dry {
			_, err = st.Propose(r, c)
		}
		return err
	})
}

// spreadGossipKey proposes the first step of such a rotation.
func (m *master) spreadGossipKey(v state.View, propose func(state.Command) error) (err error) {
	info, ok := v.Cluster()
	if !ok {
		return fmt.Errorf("%w: there is no cluster yet, try again in a moment", dcos.ErrUnavailable)
	}
	serial, keys := uint64(0), m.files.secrets().Gossip
	if ring := info.Gossip; ring != nil {
		if ring.Step != dcos.GossipSettled {
			return fmt.Errorf("%w: the gossip key is already being changed, step %q since %s: see `dcos gossip key list` for the progress", dcos.ErrConflict, ring.Step, ring.At)
		}
		if keys, err = m.files.secrets().OpenGossip(ring); err != nil {
			return err
		}
		serial = ring.Serial
	}
	key := make([]byte, len(keys[0]))
	if _, err := rand.Read(key); err != nil {
		return fmt.Errorf("generate a gossip key: %w", err)
	}
	all := append(append([][]byte{}, keys...), key)
	return m.proposeKeys(serial+1, dcos.GossipSpread, all, propose)
}

// keyStatus returns the gossip keys and the progress of a rotation.
func (m *master) keyStatus(ctx context.Context) client.GossipKeys {
	out := client.GossipKeys{Step: dcos.GossipSettled.String(), Keys: []client.GossipKey{}, Waiting: []string{}}
	if info, ok := m.raft.View().Cluster(); ok && info.Gossip != nil {
		out.Serial, out.Step, out.Since = info.Gossip.Serial, info.Gossip.Step.String(), info.Gossip.At.String()
		for i, k := range info.Gossip.Keys {
			out.Keys = append(out.Keys, client.GossipKey{ID: k, Encrypts: i == 0})
		}
	} else {
		for i, k := range m.files.secrets().Gossip {
			out.Keys = append(out.Keys, client.GossipKey{ID: dcos.KeyFingerprint(k), Encrypts: i == 0})
		}
	}
	for _, g := range m.gossip.Members() {
		if g.State == membership.Alive {
			out.Members++
		}
	}
	ctx, cancel := context.WithTimeout(ctx, keysAskTimeout)
	defer cancel()
	lagging, err := m.gossip.Lagging(ctx)
	if err != nil {
		out.Problem = "not all members answered in time, try again"
	}
	out.Waiting = append(out.Waiting, lagging...)
	return out
}

// gossipRoutes returns the routes for the gossip keys.
func (m *master) gossipRoutes(st api.State) api.Dialect {
	need := func(action string) auth.Permission { return auth.Permission{Path: "/cluster/gossip", Action: action} }
	return api.Dialect{Name: "gossip", WriteError: api.WriteProblem, Routes: []api.Route{
		{
			Method: http.MethodGet, Pattern: "/dcos/v1/gossip/keys", Access: api.Permitted, AnsweredBy: api.LeaderOnly, Need: need(auth.ActionRead),
			Doc: api.Doc{Summary: "Show the gossip keys and the progress of a change", Answers: api.JSON(http.StatusOK, client.GossipKeys{})},
			Handler: func(w http.ResponseWriter, r *http.Request) {
				api.WriteJSON(w, http.StatusOK, m.keyStatus(r.Context()))
			},
		},
		{
			Method: http.MethodPost, Pattern: "/dcos/v1/gossip/keys/rotate", Access: api.Permitted, AnsweredBy: api.LeaderOnly, Need: need(auth.ActionWrite), DryRun: true,
			Doc: api.Doc{Summary: "Start to change the gossip key", Answers: api.JSON(http.StatusAccepted, client.GossipKeys{}), SameWhenDry: true},
			Handler: api.Handle(m.log, api.WriteProblem, func(w http.ResponseWriter, r *http.Request) error {
				err := m.startRotation(r, st)
				if err == nil {
					api.WriteJSON(w, http.StatusAccepted, m.keyStatus(r.Context()))
				}
				return err
			}),
		},
	}}
}
