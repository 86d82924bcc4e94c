package membership

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/hashicorp/serf/serf"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/coarse"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// Limits and intervals of gossip.
const (
	maxBroadcasts = 2048            // messages that wait to be sent; the oldest are dropped first
	queueCheck    = reconnect       // between checks of maxBroadcasts; equal intervals share a wake-up
	maxQuery      = 256             // bytes of a query, which contains a name of up to maxName
	maxAnswer     = 150             // bytes of an answer, which contains a name and a Ring
	maxEvents     = 1024            // events that wait for Run
	joinTimeout   = 3 * time.Second // per address
	joinPause     = 3 * time.Second // between attempts while no other member is known
	reconnect     = 10 * time.Second
	reclaim       = 5 * time.Second // until the name of a failed member can be used at another address
	leaveTimeout  = time.Second
	leaveDelay    = 300 * time.Millisecond
	maxSeeds      = 16                    // per attempt to join
	changePause   = 50 * time.Millisecond // between two values of Changes
)

// Gossip is this process's member of the gossip.
type Gossip struct {
	serf    *serf.Serf
	cfg     Config
	gate    *gate
	ring    *memberlist.Keyring // used by memberlist; modified under mu
	log     *slog.Logger
	flaps   flaps // owned by follow
	events  chan serf.Event
	news    chan struct{} // see hurry
	elected chan struct{} // see repeatLeading

	tagging chan struct{}     // a lock, held while tags change
	tags    map[string]string // guarded by tagging; this member's tags

	mu      sync.Mutex
	changed chan struct{}   // guarded by mu; closed at the next change
	list    func() []Member // guarded by mu; see known
	serial  uint64          // guarded by mu; serial of the change that brought keys
	keys    [][]byte        // guarded by mu; the keys that ring should contain; the first encrypts
}

// Start binds the port and starts to answer other members. Run must be called to
// release the resources.
func Start(_ context.Context, cfg Config) (*Gossip, error) {
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	keyring, err := openKeyring(cfg.KeyringFile, cfg.Keys)
	if err != nil {
		return nil, err
	}
	sc, err := cfg.serfConfig(keyring)
	if err != nil {
		return nil, err
	}
	g := &Gossip{
		cfg: cfg, gate: newGate(cfg.Cluster), ring: keyring, log: cfg.Log, events: make(chan serf.Event, maxEvents), news: make(chan struct{}, 1),
		elected: make(chan struct{}, 1),
		changed: make(chan struct{}), tagging: make(chan struct{}, 1), tags: maps.Clone(sc.Tags), keys: slices.Clone(keyring.GetKeys()),
	}
	g.list = sync.OnceValue(g.Members)
	sc.EventCh, sc.Merge = g.events, g.gate
	sc.Logger = log.New(&logWriter{log: cfg.Log, now: time.Now}, "", 0)
	sc.MemberlistConfig.Logger = sc.Logger
	if cfg.tune != nil {
		cfg.tune(sc)
	}
	// serf would leak a goroutine if it could not bind the port itself.
	if sc.MemberlistConfig.Transport == nil {
		if err := bind(sc.MemberlistConfig); err != nil {
			return nil, fmt.Errorf("gossip on %s: %w: %w", cfg.Bind, dcos.ErrUnavailable, err)
		}
	}
	if cfg.Master != 0 {
		g.tags[tagRing] = ringOf(0, g.keys).text()
		sc.Tags[tagRing] = g.tags[tagRing]
	}
	if g.serf, err = serf.Create(sc); err != nil {
		sc.MemberlistConfig.Transport.Shutdown() //nolint:errcheck // the first error counts
		return nil, fmt.Errorf("gossip on %s: %w: %w", cfg.Bind, dcos.ErrUnavailable, err)
	}
	return g, nil
}

// bindTries is the number of attempts to find a port that is free for both TCP
// and UDP.
const bindTries = 10

func bind(ml *memberlist.Config) error {
	var err error
	for range bindTries {
		var t *transport
		t, err = listen(net.ParseIP(ml.BindAddr), ml.BindPort)
		if err != nil && ml.BindPort == 0 {
			continue
		}
		if err != nil {
			return err
		}
		if ml.BindPort == 0 {
			ml.BindPort = t.addr().Port
		}
		if ml.AdvertisePort == 0 {
			ml.AdvertisePort = ml.BindPort
		}
		if _, _, err := t.FinalAdvertiseAddr(ml.AdvertiseAddr, ml.AdvertisePort); err != nil {
			t.Shutdown() //nolint:errcheck // the first error counts
			return err
		}
		ml.Transport = t
		return nil
	}
	return err
}

// Addr returns the address at which others reach this member.
func (g *Gossip) Addr() string {
	n := g.serf.LocalMember() // a copy, since memberlist modifies its own when tags change
	return net.JoinHostPort(n.Addr.String(), strconv.Itoa(int(n.Port)))
}

// Members returns all known members, sorted by name. That includes this one, and
// failed and departed members until they are forgotten.
func (g *Gossip) Members() []Member {
	all := g.serf.Members()
	out := make([]Member, 0, len(all))
	for _, m := range all {
		out = append(out, memberOf(m))
	}
	sortMembers(out)
	return out
}

// known is Members as of the last event, for periodic checks: a list of thousands takes
// milliseconds to make. It must not be modified.
func (g *Gossip) known() []Member {
	g.mu.Lock()
	list := g.list
	g.mu.Unlock()
	return list()
}

// Changes yields the members now and after every change, until ctx ends. A slow
// reader may miss intermediate values but always gets the last.
func (g *Gossip) Changes(ctx context.Context) iter.Seq[[]Member] {
	return func(yield func([]Member) bool) {
		for {
			g.mu.Lock()
			next := g.changed
			g.mu.Unlock()
			if ctx.Err() != nil || !yield(g.Members()) {
				return
			}
			select {
			case <-next:
			case <-ctx.Done():
				return
			}
			// Changes come in bursts, and each value contains all members.
			if !sleep.For(ctx, changePause) {
				return
			}
		}
	}
}

// Join contacts the members at these gossip addresses, each for up to 3 s. It
// succeeds if at least one accepts this machine.
func (g *Gossip) Join(addrs []string) error {
	n, err := g.serf.Join(addrs, true)
	if n > 0 {
		return nil
	}
	if err == nil {
		err = errors.New("no address was given")
	}
	return fmt.Errorf("gossip: %w: none of %d addresses accepted this machine; check that they are up, belong to the same cluster and have the same key: %w", dcos.ErrUnavailable, len(addrs), err)
}

// SetLeading announces that this master leads in a term, or with 0 that it does
// not lead.
func (g *Gossip) SetLeading(term dcos.Term) error {
	err := g.updateTags(func(tags map[string]string) {
		delete(tags, tagLeads)
		if term != 0 {
			tags[tagLeads] = strconv.FormatUint(uint64(term), 16)
		}
	})
	if err != nil {
		return fmt.Errorf("gossip: announce leadership of term %d: %w", term, err)
	}
	select {
	case g.elected <- struct{}{}:
	default:
	}
	return nil
}

// Run takes part in the gossip until ctx ends. Then it announces that this member
// leaves, frees the port and returns nil.
func (g *Gossip) Run(ctx context.Context) error {
	var parts sync.WaitGroup
	defer parts.Wait()
	// follow ends when serf is shut down below. It must outlive ctx, because
	// leaving causes events too.
	parts.Go(g.follow)
	parts.Go(g.spreadNews)                    // ends with serf
	parts.Go(func() { g.repeatLeading(ctx) }) // ends with ctx or serf
	parts.Go(func() { g.stayJoined(ctx) })    // ends with ctx or serf
	parts.Go(func() { g.keepKeys(ctx) })      // ends with ctx or serf
	var early error
	select {
	case <-ctx.Done():
		g.hurry()
		if err := g.serf.Leave(); err != nil {
			g.log.Warn("could not announce that this machine leaves the gossip", "error", err)
		}
	case <-g.serf.ShutdownCh():
		early = fmt.Errorf("gossip ended unexpectedly: %w", dcos.ErrUnavailable)
	}
	if err := g.serf.Shutdown(); err != nil && early == nil {
		return fmt.Errorf("end gossip: %w", err)
	}
	return early
}

// follow logs serf's events and wakes the readers of Changes.
func (g *Gossip) follow() {
	for {
		select {
		case e := <-g.events:
			g.hurry()
			switch e := e.(type) {
			case serf.MemberEvent:
				g.note(e)
			case *serf.Query:
				g.answer(e)
			}
		case <-g.serf.ShutdownCh():
			g.wake()
			return
		}
	}
}

func (g *Gossip) note(e serf.MemberEvent) {
	for _, m := range e.Members {
		g.gate.record(m.Name, e.Type == serf.EventMemberReap)
		if e.Type != serf.EventMemberUpdate && m.Name != g.cfg.name() && g.flaps.allow(m.Name, time.Now(), g.log) {
			g.log.Info("gossip member changed", "member", m.Name, "event", e.Type.String(), "addr", m.Addr.String())
		}
	}
	g.wake()
}

func (g *Gossip) wake() {
	g.mu.Lock()
	defer g.mu.Unlock()
	close(g.changed)
	g.changed, g.list = make(chan struct{}), sync.OnceValue(g.Members)
}

// stayJoined contacts the seeds whenever this machine knows no other living
// member, or an agent no living master: a restored one knows nobody.
func (g *Gossip) stayJoined(ctx context.Context) {
	if g.cfg.Seeds == nil {
		return
	}
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-timer.C:
		case <-ctx.Done():
			return
		case <-g.serf.ShutdownCh():
			return
		}
		if ms := g.known(); g.alone(ms) || g.cfg.FetchKeys != nil && !slices.ContainsFunc(ms, livingMaster) {
			if seeds := g.seeds(); len(seeds) > 0 {
				if err := g.Join(seeds); err != nil && ctx.Err() == nil {
					g.log.Debug("no gossip member can be reached yet", "error", err)
				}
			}
		}
		timer.Reset(coarse.Round(joinPause))
	}
}

func (g *Gossip) alone(ms []Member) bool {
	me := g.cfg.name()
	return !slices.ContainsFunc(ms, func(m Member) bool { return m.State == Alive && m.Name != me })
}

// seeds returns the configured seeds without this machine itself.
func (g *Gossip) seeds() []string {
	me := g.Addr()
	out := slices.DeleteFunc(slices.Clone(g.cfg.Seeds()), func(s string) bool { return s == me || s == "" })
	return out[:min(len(out), maxSeeds)]
}
