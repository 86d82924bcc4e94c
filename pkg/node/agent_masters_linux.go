package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/link"
	"github.com/dcos-go/dcos/pkg/peer/membership"
)

// dial connects to the master at addr.
func (a *localAgent) dial(ctx context.Context, addr string) (net.Conn, error) {
	if addr == "" {
		return nil, fmt.Errorf("%w: no master is known", dcos.ErrUnavailable)
	}
	return link.Dial(ctx, addr, link.ProtoAgent, a.linkConfig(a.files.renewer.Credentials), link.Expect{Role: dcos.RoleMaster})
}

// nextMaster returns the address of the master to try next. It alternates
// between the leader, as far as it is known, and all known masters in turn.
func (a *localAgent) nextMaster() string {
	n := a.dials.Add(1) - 1
	if a.master != nil {
		if l, _ := a.master.raft.Leadership(); l.Leader == a.master.files.id || n%2 == 0 {
			return a.master.peer // it leads or knows who does
		}
	}
	if l, ok := membership.Leader(a.gossip.Members()); ok && l.Peer != "" && n%2 == 0 {
		return l.Peer
	}
	var all []string
	for _, m := range a.gossip.Members() {
		if m.Peer != "" && m.State == membership.Alive {
			all = append(all, m.Peer)
		}
	}
	slices.Sort(all)
	for _, addr := range a.knownMasters() {
		if !slices.Contains(all, addr) {
			all = append(all, addr)
		}
	}
	if len(all) == 0 {
		return ""
	}
	return all[int(n/2)%len(all)]
}

// renew returns a new certificate for the agent.
func (a *localAgent) renew(ctx context.Context) (*link.Credentials, error) {
	if a.master != nil {
		return a.files.issue(a.master.files)
	}
	had := a.files.renewer.Credentials()
	j := auth.Joining{Role: dcos.RoleAgent, ID: string(a.files.id), Cluster: a.files.cluster, Build: config.Version, Level: config.FeatureLevel, Had: had}
	ask := func(addr string) (*auth.Joined, error) { return auth.Renew(ctx, addr, had, j) }
	if expired := auth.CheckExpiry(had, time.Now()); expired != nil {
		text, err := tokenText(a.c)
		if err != nil {
			return nil, expired
		}
		token, err := tokenFor(text, dcos.RoleAgent)
		if err != nil {
			return nil, err
		}
		ask = func(addr string) (*auth.Joined, error) { return auth.Join(ctx, addr, token, j) }
	}
	last := fmt.Errorf("%w: no master is known", dcos.ErrUnavailable)
	for _, addr := range a.knownMasters() {
		got, err := ask(addr)
		if err == nil {
			return got.Credentials, nil
		}
		if errors.Is(last, dcos.ErrUnavailable) { // a refusal says more
			last = err
		}
	}
	return nil, fmt.Errorf("renew the certificate: %w", last)
}

// whyAlone says what may keep the agent from the masters.
func (a *localAgent) whyAlone() string {
	if err := a.files.renewer.Trouble(); err != nil {
		return ": " + err.Error()
	}
	if a.master != nil {
		return ""
	}
	return a.mastersTried()
}

// mastersTried names the addresses at which this machine looks for masters.
func (p *process) mastersTried() string {
	all := slices.Compact(slices.Sorted(slices.Values(p.knownMasters())))
	if len(all) == 0 {
		return ""
	}
	return " at " + strings.Join(all, ", ") + " (if the masters have other addresses now, list those and run `dcos install --hosts FILE`, or use `dcos install --join`)"
}

// CheckExpiry returns an error if the agent in a data directory needs a join token to get a
// certificate again.
func CheckExpiry(dataDir string) error {
	if c, err := auth.LoadCredentials(filepath.Join(dataDir, "agent"), dcos.RoleAgent); err == nil {
		return auth.CheckExpiry(c, time.Now())
	}
	return nil
}

// fetchKeys asks the masters for the gossip keys and saves them for the next
// start.
func (a *localAgent) fetchKeys(ctx context.Context) ([][]byte, uint64, error) {
	last := fmt.Errorf("%w: no master is known", dcos.ErrUnavailable)
	masters := a.knownMasters()
	for i := range masters {
		addr := masters[(i+int(a.dials.Load()))%len(masters)] // spread the agents over the masters
		keys, serial, err := auth.GossipKeys(ctx, addr, a.files.renewer.Credentials())
		if err == nil {
			return keys, serial, a.files.keep(keys)
		}
		last = err
	}
	return nil, 0, last
}

// followLeader tells the agent about a new leader as soon as gossip reports
// one, so that it need not wait for its session to time out.
func (a *localAgent) followLeader(ctx context.Context) error {
	var last membership.Member
	for members := range a.gossip.Changes(ctx) {
		// Accept lower terms too: a single wrong high term would hide all later leaders.
		if l, ok := membership.Leader(members); ok && l.Peer != "" && (l.Leads != last.Leads || l.Peer != last.Peer) {
			last = l
			a.core.HintLeader(l.Leads, l.Peer)
		}
	}
	<-ctx.Done()
	return nil
}
