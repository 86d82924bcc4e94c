package node

import (
	"context"
	"net"
	"path/filepath"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/coarse"
	"github.com/dcos-go/dcos/pkg/peer/membership"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// gossipSeeds returns addresses at which to reach other gossip members: the
// masters' machines, assuming that they use the same gossip port as this one.
func (p *process) gossipSeeds() []string {
	var out []string
	for _, peer := range p.knownMasters() {
		host, _, err := net.SplitHostPort(peer)
		if err == nil && (host != p.advertise || p.master == nil) {
			out = append(out, hostPort(host, p.c.GossipPort))
		}
	}
	return out
}

// knownMasters returns the peer addresses of all known masters, the most
// reliable source first: the replicated state, the addresses saved by the last
// run, the configuration.
func (p *process) knownMasters() []string {
	var out []string
	if p.master != nil && p.master.raft != nil {
		for m := range p.master.raft.View().Masters() {
			if m.ID != p.master.files.id {
				out = append(out, m.Peer)
			}
		}
	}
	out = append(out, readLines(p.mastersFile())...)
	for _, addr := range p.c.Join {
		out = append(out, withPort(addr, config.Defaults().PeerPort))
	}
	return out
}

// mastersFile returns the file with the masters' peer addresses, for the next
// start.
func (p *process) mastersFile() string { return filepath.Join(p.c.DataDir, mastersName) }

const mastersName = "masters"

// mastersRound is how often a master checks which other masters there are.
const mastersRound = time.Second

// trackMasters saves the addresses of the other masters whenever they change,
// so that the next start finds one of them. A master also records that there
// are no others; see Stopped.Wipe. And it notes the rented machines, since any
// master may be the last to be uninstalled.
func (p *process) trackMasters(ctx context.Context) error {
	var last []string
	var noted dcos.Index
	for p.master != nil {
		if leader := p.master.raft.Stats().Leader; leader != 0 { // without a leader the state may be outdated
			// A follower is never alone, though its state is empty just after a wipe.
			if others := p.otherPeers(); len(others) > 0 || leader == p.master.files.id {
				last = p.saveMasters(last, others)
			}
			if v := p.master.raft.View(); !p.dev && v.Index() != noted {
				noted = v.Index()
				p.master.noteRented(v)
			}
		}
		if !sleep.For(ctx, coarse.Round(mastersRound)) {
			return nil
		}
	}
	for members := range p.gossip.Changes(ctx) {
		var now []string
		for _, m := range members {
			if m.IsMaster() && m.Peer != "" && m.State != membership.Left {
				now = append(now, m.Peer)
			}
		}
		if len(now) > 0 {
			last = p.saveMasters(last, now)
		}
	}
	<-ctx.Done()
	return nil
}

// saveMasters writes the addresses to the masters file unless they equal last.
// It returns what the file holds, or nil if that is unknown.
func (p *process) saveMasters(last, now []string) []string {
	slices.Sort(now)
	now = append([]string{}, slices.Compact(now)...)
	if last != nil && slices.Equal(now, last) {
		return last
	}
	if err := writeLines(p.mastersFile(), now); err != nil {
		p.log.Warn("cannot save the addresses of the masters", "err", err)
		return nil
	}
	return now
}

// otherPeers returns the known peer addresses of the other masters, both from
// the state and from gossip, since a machine may have moved.
func (p *process) otherPeers() []string {
	var out []string
	for _, id := range p.master.otherMasters() {
		for _, lookup := range []func(dcos.MasterID) (string, bool){p.masterAddress, p.gossipAddress} {
			if addr, ok := lookup(id); ok {
				out = append(out, addr)
			}
		}
	}
	return out
}

// masterAddress returns the address of a master's mTLS port, if it is known.
func (p *process) masterAddress(id dcos.MasterID) (string, bool) {
	if p.master != nil && p.master.raft != nil {
		if m, ok := p.master.raft.View().Master(id); ok && m.Peer != "" {
			return m.Peer, true
		}
	}
	if addr, ok := p.gossipAddress(id); ok {
		return addr, true
	}
	if p.master != nil && p.master.files.joined != nil {
		for _, m := range p.master.files.joined.Masters {
			if m.ID == id {
				return m.Peer, true
			}
		}
	}
	return "", false
}

// gossipAddress returns the address that a master announces for its mTLS port.
func (p *process) gossipAddress(id dcos.MasterID) (string, bool) {
	if p.gossip == nil {
		return "", false
	}
	for _, m := range p.gossip.Members() {
		if m.Master == id && m.Peer != "" {
			return m.Peer, true
		}
	}
	return "", false
}
