package node

import (
	"context"
	"net"

	"github.com/dcos-go/dcos/pkg/peer/join"
	"github.com/dcos-go/dcos/pkg/peer/link"
	"github.com/dcos-go/dcos/pkg/state"
)

// gossipSeeds returns addresses at which to reach other gossip members: the
// masters' machines, assuming that they use the same gossip port as this one.
func (p *process) gossipSeeds() []string {
	var out []string
	for _, peer := range p.knownMasters() {
		host, _, err := net.SplitHostPort(peer)
		if err == nil && (host != p.advertise || p.master == nil) {
			out = append(out, link.HostPort(host, p.c.GossipPort))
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
			if m.ID != p.master.files.ID {
				out = append(out, m.Peer)
			}
		}
	}
	return append(out, join.Masters(p.c)...)
}

// trackMasters saves what the next start and an uninstallation need to know about the cluster.
func (p *process) trackMasters(ctx context.Context) error {
	switch {
	case p.master == nil:
		return p.agent.masters.Track(ctx)
	case p.dev: // see newPools
		return p.master.member.Track(ctx, func(state.View) {})
	}
	return p.master.member.Track(ctx, p.master.noteRented) // any master may be the last to be uninstalled
}
