package node

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/cluster/rekey"
	"github.com/dcos-go/dcos/pkg/peer/link"
	"github.com/dcos-go/dcos/pkg/sleep"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	maxAsking   = 64               // machines at a time
	stepTimeout = 30 * time.Second // an agent may try several masters
	askAgain    = 2 * time.Second  // after a failure
)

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

// asking holds the answers to one step. A new leader asks again.
type asking struct {
	step keyStep

	mu      sync.Mutex
	answers rekey.Answers          // guarded by mu
	open    map[rekey.Machine]bool // guarded by mu
}

// driveRotation takes the steps of rotations while this master leads.
func (m *master) driveRotation(ctx context.Context, l leadership) error {
	for {
		term, err := l.Lead(ctx)
		if err != nil {
			return unlessDone(ctx, err)
		}
		m.rotateDuring(term)
	}
}

func (m *master) rotateDuring(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	round, slots := &asking{}, make(chan struct{}, maxAsking)
	for logged := ""; ctx.Err() == nil; {
		v := m.raft.View()
		r := v.Rotation()
		if !rekey.Needed(v, m.files.secrets()) {
			m.awaitRotation(ctx, r.Serial)
			continue
		}
		if step := (keyStep{r.Step, r.CA}); step != round.step {
			round = &asking{step: step, answers: rekey.Answers{}, open: map[rekey.Machine]bool{}}
			m.log.Info("rotating the keys", "rotation", r.Generation, "step", r.Step.String())
		}
		err := m.files.follow(v)
		turn := rekey.Next(v, m.files.secrets(), round.known(), dcos.TimeOf(time.Now()), rand.Reader)
		for _, who := range round.claim(turn.Ask) {
			of := round
			running.Go(func() { // ends with ctx
				slots <- struct{}{}
				why := m.askStep(ctx, who, of.step)
				<-slots
				of.record(ctx, who, why)
			})
		}
		if turn.Gossip {
			err = errors.Join(err, m.spreadGossipKey(v, func(c state.Command) error { return m.propose(ctx, c) }))
		}
		if len(turn.Commands) > 0 {
			err = errors.Join(err, m.propose(ctx, turn.Commands...))
		}
		if err != nil && ctx.Err() == nil && err.Error() != logged {
			logged = err.Error()
			m.log.Warn("cannot continue the rotation of the keys", "err", err)
		}
		if m.raft.View().Rotation().Serial == r.Serial {
			sleep.For(ctx, keysInterval)
		}
	}
}

func (a *asking) known() rekey.Answers {
	a.mu.Lock()
	defer a.mu.Unlock()
	return maps.Clone(a.answers)
}

// claim returns those of the machines that are not being asked, for which record must be called.
func (a *asking) claim(all []rekey.Machine) (out []rekey.Machine) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, who := range all {
		if !a.open[who] {
			a.open[who], out = true, append(out, who)
		}
	}
	return out
}

// record keeps an answer. After a failure it waits, and then lets the machine be asked again.
func (a *asking) record(ctx context.Context, who rekey.Machine, why string) {
	a.mu.Lock()
	a.answers[who] = why
	a.mu.Unlock()
	if why != "" {
		sleep.For(ctx, askAgain)
		a.mu.Lock()
		delete(a.open, who)
		a.mu.Unlock()
	}
}

// askStep has a machine take a step, and returns why it has not, or "".
func (m *master) askStep(ctx context.Context, who rekey.Machine, s keyStep) string {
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
