package member

import (
	"context"
	"fmt"
	"net"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/coarse"
	"github.com/dcos-go/dcos/pkg/machine/datadir"
	"github.com/dcos-go/dcos/pkg/peer/link"
	"github.com/dcos-go/dcos/pkg/peer/membership"
	"github.com/dcos-go/dcos/pkg/sleep"
	"github.com/dcos-go/dcos/pkg/state"
)

// Others returns the other masters in the replicated state, or in the
// answer to the join if the state is still empty.
func (m *Member) Others() []dcos.MasterID {
	var out []dcos.MasterID
	for row := range m.Raft.View().Masters() {
		if row.ID != m.Files.ID {
			out = append(out, row.ID)
		}
	}
	if len(out) > 0 || m.Files.Joined == nil {
		return out
	}
	for _, row := range m.Files.Joined.Masters {
		if row.ID != m.Files.ID {
			out = append(out, row.ID)
		}
	}
	return out
}

// Alive reports whether gossip sees a master as alive.
func (m *Member) Alive(id dcos.MasterID) bool {
	if id == m.Files.ID {
		return true
	}
	for _, g := range m.Gossip.Members() {
		if g.Master == id {
			return g.State == membership.Alive
		}
	}
	return false
}

// Address returns the address of a master's mTLS port, if it is known.
func (m *Member) Address(id dcos.MasterID) (string, bool) {
	if row, ok := m.Raft.View().Master(id); ok && row.Peer != "" {
		return row.Peer, true
	}
	if addr, ok := m.gossipAddress(id); ok {
		return addr, true
	}
	if m.Files.Joined != nil {
		for _, other := range m.Files.Joined.Masters {
			if other.ID == id {
				return other.Peer, true
			}
		}
	}
	return "", false
}

// gossipAddress returns the address that a master announces for its mTLS port.
func (m *Member) gossipAddress(id dcos.MasterID) (string, bool) {
	if m.Gossip == nil {
		return "", false
	}
	for _, other := range m.Gossip.Members() {
		if other.Master == id && other.Peer != "" {
			return other.Peer, true
		}
	}
	return "", false
}

// movedWait bounds a connection attempt to the address that gossip has for a
// master if its row has another one.
const movedWait = time.Second

// DialMaster connects to another master's peer port.
func (m *Member) DialMaster(ctx context.Context, to dcos.MasterID, proto string) (net.Conn, error) {
	addr, ok := m.Address(to)
	if !ok {
		return nil, fmt.Errorf("%w: the address of master %x is not known yet", dcos.ErrUnavailable, uint64(to))
	}
	dial := func(ctx context.Context, addr string) (net.Conn, error) {
		return link.Dial(ctx, addr, proto, m.Link(),
			link.Expect{Role: dcos.RoleMaster, ID: dcos.MasterIdentity("", to).ID})
	}
	if moved, ok := m.gossipAddress(to); ok && moved != addr {
		// The row of a master that has moved changes only after the leader has reached it.
		try, cancel := context.WithTimeout(ctx, movedWait)
		defer cancel()
		if conn, err := dial(try, moved); err == nil {
			return conn, nil
		}
	}
	return dial(ctx, addr)
}

// DialAgent connects to an agent's own API.
func (m *Member) DialAgent(ctx context.Context, id dcos.NodeID, addr string) (net.Conn, error) {
	return link.Dial(ctx, addr, link.ProtoAPI, m.Link(),
		link.Expect{Role: dcos.RoleAgent, ID: string(id)})
}

// Link returns the configuration of this master's mTLS connections.
func (m *Member) Link() link.Config {
	return link.Config{Credentials: m.Files.Renewer.Credentials, Log: m.Log}
}

// maxPeers bounds the cached connections to other machines. When it is reached,
// all are dropped.
const maxPeers = 10_000

// Peer returns the way to another master's API.
func (m *Member) Peer(id dcos.MasterID) *api.Peer {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.peers[id] == nil {
		if m.peers == nil || len(m.peers) >= maxPeers {
			m.resetPeers()
		}
		m.peers[id] = api.NewPeer(func(ctx context.Context) (net.Conn, error) { return m.DialMaster(ctx, id, link.ProtoAPI) })
	}
	return m.peers[id]
}

// HangUp makes later requests to other masters use new connections, and closes the idle ones.
func (m *Member) HangUp() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.resetPeers()
}

func (m *Member) resetPeers() {
	for _, p := range m.peers {
		p.Close()
	}
	m.peers = map[dcos.MasterID]*api.Peer{}
}

// trackEvery is how often a master checks which other masters there are.
const trackEvery = time.Second

// Track saves the addresses of the other masters until ctx ends, or that there are none; see
// masterdir.Stopped.Wipe. It shows note each new view that it looks at.
func (m *Member) Track(ctx context.Context, note func(state.View)) error {
	save := datadir.MastersSaver(m.Config.DataDir, m.Log)
	var noted dcos.Index
	for {
		if leader := m.Raft.Stats().Leader; leader != 0 { // without a leader the state may be outdated
			m.saveOthers(leader, save)
			if v := m.Raft.View(); v.Index() != noted {
				noted = v.Index()
				note(v)
			}
		}
		if !sleep.For(ctx, coarse.Round(trackEvery)) {
			return nil
		}
	}
}

func (m *Member) saveOthers(leader dcos.MasterID, save func([]string)) {
	// A follower is never alone, though its state is empty just after a wipe.
	if others := m.otherPeers(); len(others) > 0 || leader == m.Files.ID {
		save(others)
	}
}

// otherPeers returns the known peer addresses of the other masters, both from
// the state and from gossip, since a machine may have moved.
func (m *Member) otherPeers() []string {
	var out []string
	for _, id := range m.Others() {
		for _, lookup := range []func(dcos.MasterID) (string, bool){m.Address, m.gossipAddress} {
			if addr, ok := lookup(id); ok {
				out = append(out, addr)
			}
		}
	}
	return out
}
