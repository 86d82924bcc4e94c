// Package member is a running master's part in the group of masters. It reaches the others, proves that
// its data is no old copy, and keeps its row true. As the leader it creates the cluster, admits and
// removes machines, and finishes upgrades, one change at a time. Who votes and who is dead is for
// package roster to say.
package member

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/cluster/consensus"
	"github.com/dcos-go/dcos/pkg/master/cluster/masterdir"
	"github.com/dcos-go/dcos/pkg/peer/membership"
	"github.com/dcos-go/dcos/pkg/state"
)

// Member is a running master among the others. Set its fields before anything runs.
type Member struct {
	Config config.Config
	Dev    bool // it is the master of `dcos dev`
	Files  *masterdir.Files
	Raft   *consensus.Raft
	Gossip *membership.Gossip
	Log    *slog.Logger
	// Hostname, PeerAddr and APIAddr are how others know and reach it.
	Hostname, PeerAddr, APIAddr string
	// Agent is the agent in the same process, or "".
	Agent dcos.NodeID
	// Heard reports whether a node has reported to this master.
	Heard func(dcos.NodeID) bool
	// MayLeave, unless it is nil, returns an error while the leader needs what is on a live master's disk.
	MayLeave func(context.Context, dcos.MasterID) error

	memberLock ctxLock // held while this leader changes the group of masters
	rowLock    ctxLock // held while this leader writes the masters' rows

	mu    sync.Mutex
	peers map[dcos.MasterID]*api.Peer // guarded by mu
}

// ctxLock is a mutex whose acquisition can be canceled. Changing the group of
// masters takes several steps, of raft and of the rows that mirror it, and must
// be done one at a time.
type ctxLock struct {
	once sync.Once
	held chan struct{}
}

func (l *ctxLock) acquire(ctx context.Context) (release func(), err error) {
	l.once.Do(func() { l.held = make(chan struct{}, 1) })
	select {
	case l.held <- struct{}{}:
		return func() { <-l.held }, nil
	case <-ctx.Done():
		return nil, fmt.Errorf("%w: another change of the masters is in progress: %w", dcos.ErrUnavailable, ctx.Err())
	}
}

// Freeze keeps this leader from changing the group of masters until release is called.
func (m *Member) Freeze(ctx context.Context) (release func(), err error) {
	return m.memberLock.acquire(ctx)
}

// Propose commits commands in the cluster's own name.
func (m *Member) Propose(ctx context.Context, cmds ...state.Command) error {
	res, err := m.Raft.Propose(ctx, state.Origin{}, cmds...)
	if err != nil {
		return err
	}
	return res.Err()
}

// RunRaft runs raft. It adds the repair to the error if a leader's heartbeat
// shows that this master is an old copy, which can happen before ProveStart
// finds out.
func (m *Member) RunRaft(ctx context.Context) error {
	err := m.Raft.Run(ctx)
	if errors.Is(err, consensus.ErrRolledBack) {
		err = fmt.Errorf("%w: %s; %s", err, m.Files.Dir, consensus.Repair)
	}
	return err
}
