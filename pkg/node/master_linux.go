package node

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"path/filepath"
	"sync"
	"time"

	"github.com/dcos-go/dcos/packages"
	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/appproxy"
	"github.com/dcos-go/dcos/pkg/api/gateway"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/catalog"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/access/signon"
	"github.com/dcos-go/dcos/pkg/master/capacity/pool"
	"github.com/dcos-go/dcos/pkg/master/cluster/consensus"
	"github.com/dcos-go/dcos/pkg/master/control"
	"github.com/dcos-go/dcos/pkg/master/controllers"
	"github.com/dcos-go/dcos/pkg/master/frameworks/framework"
	"github.com/dcos-go/dcos/pkg/master/monitoring/alert"
	"github.com/dcos-go/dcos/pkg/master/monitoring/history"
	"github.com/dcos-go/dcos/pkg/master/monitoring/meter"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/master/workloads/dispatch"
	"github.com/dcos-go/dcos/pkg/master/workloads/repository"
	"github.com/dcos-go/dcos/pkg/outbound"
	"github.com/dcos-go/dcos/pkg/peer/link"
)

// master is the master that runs in this process.
type master struct {
	*process
	files *masterFiles
	peer  string // host:port of the mTLS port, as others reach it
	api   string // host:port of the API

	peerPort    net.Listener
	apiPort     net.Listener
	links       *consensus.Links
	raft        *consensus.Raft
	listener    *link.Listener
	gate        *auth.Gate
	dispatch    *dispatch.Dispatcher
	sched       *scheduler.Scheduler
	frameworks  *framework.Server
	history     *history.History // nil if no history is kept
	trend       *useHistory
	sizes       *sizes
	meter       meter.Meter
	controllers *controllers.Set
	runtime     *control.Runtime
	pools       *pool.Provisioner
	alerts      *alert.Sender
	signOn      *signon.Broker
	lostWrites  string // names acknowledged writes that are known to be lost, for the status
	packages    *repository.Repositories
	gateway     *gateway.Gateway
	appProxy    *appproxy.Proxy

	memberLock ctxLock // held while this leader changes the group of masters
	rowLock    ctxLock // held while this leader writes the masters' rows

	mu    sync.Mutex
	peers map[string]*api.Peer // guarded by mu; by identity of the agent or master
}

// newMaster binds the ports, opens the files and the log. The ports are bound
// before the master joins a cluster, because the others are told them.
func newMaster(ctx context.Context, p *process) (_ *master, err error) {
	m := &master{process: p, peers: map[string]*api.Peer{}, memberLock: make(ctxLock, 1), rowLock: make(ctxLock, 1)}
	defer func() {
		if err != nil {
			m.close()
		}
	}()
	if err := p.gather(ctx); err != nil {
		return nil, err
	}
	if m.peerPort, err = p.listen(ctx, p.c.PeerPort); err != nil {
		return nil, fmt.Errorf("peer port: %w", err)
	}
	if m.apiPort, err = p.listen(ctx, p.c.APIPort); err != nil {
		return nil, fmt.Errorf("API port: %w", err)
	}
	p.c.PeerPort, p.c.APIPort = portOf(m.peerPort), portOf(m.apiPort)
	m.peer, m.api = hostPort(p.advertise, p.c.PeerPort), hostPort(p.advertise, p.c.APIPort)
	if m.files, err = openMaster(ctx, p.c, p.dev, p.advertise, p.log); err != nil {
		return nil, err
	}
	m.links = &consensus.Links{Dial: m.dialRaft, Log: p.log}
	m.openHistory()
	m.raft, err = consensus.New(consensus.Options{
		Applied: m.applied(), Committed: m.meter.Committed,
		Identity: m.files.raft(), Log: m.files.log, Snapshots: m.files.snaps, Transport: m.links, Logger: p.log,
		Reserve: uint64(p.c.DiskReserveMB) << 20, Core: consensus.Config{Prove: true},
	})
	if err != nil {
		return nil, fmt.Errorf("open the replicated log in %s: %w", m.files.dir, err)
	}
	m.compareHistory()
	m.controllers = controllers.New()
	m.runtime = &control.Runtime{Proposer: m.raft, Feed: m.raft, Leads: m.Leads, Log: p.log}
	links := p.linkConfig(m.files.renewer.Credentials)
	links.Boot, links.ForNewcomers = true, m.forNewcomers()
	m.listener = link.NewListener(m.peerPort, links)
	m.gate = auth.NewGate(m.loginKeys, nil)
	bundled, err := catalog.Load(packages.Source, packages.Files())
	if err != nil {
		return nil, fmt.Errorf("read the bundled catalog: %w", err)
	}
	m.packages = repository.New(repository.Config{
		Bundled: bundled, Dir: filepath.Join(m.files.dir, "repositories"), Refuse: m.ownPorts, Log: p.log,
		Open: func(sealed []byte) ([]byte, error) { return m.files.secrets().Open(auth.ForRepositories, sealed) },
	})
	return m, nil
}

// ownPorts returns the addresses that no package repository may have.
func (m *master) ownPorts() []netip.AddrPort {
	var masters []string
	for row := range m.raft.View().Masters() {
		masters = append(masters, row.Peer)
	}
	return m.clusterPorts(masters)
}

// close releases what newMaster opened. It is needed when the parts never ran.
func (m *master) close() {
	for _, l := range []net.Listener{m.peerPort, m.apiPort} {
		if l != nil {
			_ = l.Close() // already closed if the parts ran
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, p := range m.peers {
		p.Close()
	}
	if m.gateway != nil {
		m.gateway.Close()
	}
	if m.appProxy != nil {
		m.appProxy.Close()
	}
}

// parts returns the master's parts in the order in which they start.
func (m *master) parts() ([]part, error) {
	lead := leadership{m.raft, m.files.id}
	m.trend = newUseHistory(m)
	m.sizes = &sizes{m.controllers.Sizes, m}
	m.sched = scheduler.NewScheduler(m.raft, m.raft, lead, m.log)
	m.sched.Turned = m.meter.Turned
	m.frameworks = m.newFrameworks(lead)
	m.sched.OnDemand(m.frameworks.Want)
	m.dispatch = m.newDispatcher()
	m.pools = m.newPools()
	m.alerts = m.newAlerts()
	m.gateway = gateway.New(gateway.Config{Feed: m.raft, Dial: m.dialAgent, Log: m.log})
	m.signOn = signon.New(signon.Config{Proposer: m.raft, Feed: m.raft, Keys: m.files.secrets, Dial: outbound.Dialer(m.ownPorts).DialContext, Log: m.log})
	users := api.Credentials{Bearers: m.gate, Feed: m.raft}
	var err error
	if m.appProxy, err = appproxy.New(appproxy.Config{Feed: m.raft, Auth: users, ClusterKeys: m.files.secrets, Limits: m.limits(), Log: m.log}); err != nil {
		return nil, err
	}
	table, err := m.table(m.apiState())
	if err != nil {
		return nil, err
	}
	public := api.New(api.Config{Table: table, Auth: users, Leader: m, Log: m.log, Limits: m.limits(), Answered: m.meter.Answered})
	// Requests forwarded by other masters have limits of their own.
	forwarded := api.New(api.Config{Table: table, Auth: peerAuth{users, m.isMember}, Leader: m, Log: m.log, Limits: m.limits(), Answered: m.meter.Answered})
	joins := auth.NewJoinServer(auth.JoinConfig{
		Roster:      m.roster,
		ClusterKeys: m.files.secrets,
		Admit:       m.admit, Leave: m.leave, Claim: m.claim, Notice: m.notice, Log: m.log,
	})
	secure, plain, err := m.withLegacy(public)
	if err != nil {
		return nil, err
	}
	front, err := m.publicAPI(m.appProxy.Before(secure))
	if err != nil {
		return nil, err
	}
	all := []part{
		{"history", m.runHistory},
		{"history of use", m.trend.run},
		{"history of sizes", m.sizes.run},
		{"raft", m.runRaft},
		{"peer port", m.listener.Run},
		{"raft connections", m.serveRaft},
		{"joins", func(ctx context.Context) error { return joins.Run(ctx, m.listener) }},
		{"binary for pools", m.serveBoot},
		{"certificate", func(ctx context.Context) error { return m.files.renewer.Run(ctx, m.renew) }},
		{"leader", func(ctx context.Context) error { return m.announce(ctx, lead) }},
		{"own row", m.reportRow},
		{"own start", m.proveStart},
		{"feature level and gossip keys", m.followCluster},
		{"keys", m.followRotation},
		{"scheduler", m.sched.Run},
		{"dispatch", m.dispatch.Run},
		{"requests through /service/", m.reportVisits},
		{"controllers", func(ctx context.Context) error { return m.runControllers(ctx, lead) }},
		{"package repositories", func(ctx context.Context) error { return m.packages.Run(ctx, m.raft) }},
		{"sessions", m.serveAgents},
		{"API for masters", func(ctx context.Context) error { return m.serveForwarded(ctx, forwarded) }},
		{"API", front},
		{"memory", tuneGC},
	}
	if m.agent == nil { // the agent has this part too
		all = append(all, part{"masters", m.trackMasters})
	}
	// Frameworks stop first, so that the end of their streams is not taken for their own.
	return append(append(all, plain...), part{"frameworks", m.frameworks.Run}), nil
}

// roster returns what decides about joins. A cluster that is being created has no join
// tokens yet, which must not look like a wrong one.
func (m *master) roster(ctx context.Context) (auth.Roster, error) {
	v, err := m.raft.Read(ctx)
	if err != nil {
		return nil, err
	}
	if _, ok := v.Cluster(); !ok {
		return nil, fmt.Errorf("%w: the cluster is being created", dcos.ErrUnavailable)
	}
	return v, m.files.follow(v) // or a machine could be set back by a step
}

// transferWait bounds how long a stopping leader waits for another one to take
// over.
const transferWait = 2 * time.Second

// transferLeadership hands leadership to another master, so that nobody waits
// for an election. An orderly stop begins with it, while the API still answers
// and forwards requests to the new leader.
func (m *master) transferLeadership() {
	s := m.raft.Stats()
	if s.Leader != m.files.id || len(s.Voters) < 2 {
		return
	}
	from := time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), transferWait)
	defer cancel()
	if err := m.raft.Transfer(ctx, 0); err != nil {
		m.log.Warn("cannot hand over leadership", "err", err)
		return
	}
	m.log.Info("leadership handed over", "took", time.Since(from))
}

func (m *master) dialRaft(ctx context.Context, to dcos.MasterID) (net.Conn, error) {
	return m.dialMaster(ctx, to, link.ProtoRaft)
}

func (m *master) dialMaster(ctx context.Context, to dcos.MasterID, proto string) (net.Conn, error) {
	addr, ok := m.masterAddress(to)
	if !ok {
		return nil, fmt.Errorf("%w: the address of master %x is not known yet", dcos.ErrUnavailable, uint64(to))
	}
	dial := func(ctx context.Context, addr string) (net.Conn, error) {
		return link.Dial(ctx, addr, proto, m.linkConfig(m.files.renewer.Credentials),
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

// movedWait bounds a connection attempt to the address that gossip has for a
// master if its row has another one.
const movedWait = time.Second

// serveRaft passes connections from other masters to raft.
func (m *master) serveRaft(ctx context.Context) error {
	var open sync.WaitGroup
	defer open.Wait()
	for {
		c, err := m.listener.Accept(ctx, link.ProtoRaft)
		if err != nil {
			return unlessDone(ctx, err)
		}
		from, ok := c.Peer.Master()
		if !ok {
			_ = c.Close() // cannot happen: link accepts only masters for this protocol
			continue
		}
		open.Go(func() { // ends with the connection, which ends with ctx
			stop := context.AfterFunc(ctx, func() { _ = c.Close() })
			defer stop()
			m.links.Serve(c, from)
		})
	}
}

// unlessDone returns err, or nil if ctx has ended.
func unlessDone(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// renew issues the master's own next certificate with the cluster's CA.
func (m *master) renew(context.Context) (*link.Credentials, error) {
	return m.files.issue(m.files.id, m.advertise)
}

// publicAPI returns the part that serves the API port: HTTPS, or plain HTTP in
// dev.
func (m *master) publicAPI(h http.Handler) (func(ctx context.Context) error, error) {
	var l net.Listener = api.LimitConns(m.apiPort, m.c.APIConns, m.c.APIConnsPerHost)
	if !m.dev {
		serving, err := m.servingCert()
		if err != nil {
			return nil, err
		}
		l = tls.NewListener(l, &tls.Config{MinVersion: tls.VersionTLS12, NextProtos: []string{"http/1.1"}, GetCertificate: m.orOwnCert(serving)})
	}
	return func(ctx context.Context) error { return api.Serve(ctx, l, h, false, m.log) }, nil
}

func (m *master) limits() api.Limits {
	teamOf := func(user string) string { return m.raft.View().FirstTeamOf(user) }
	return api.Limits{Requests: m.c.APIRequests, Streams: m.c.APIStreams, StreamsPerUser: m.c.APIStreamsPerUser, TeamOf: teamOf}
}

// servingCert returns the certificate of the API port.
func (m *master) servingCert() (*auth.Serving, error) {
	if m.c.TLSCert != "" {
		return auth.ServeFiles(m.c.TLSCert, m.c.TLSKey, m.log)
	}
	return m.ownServing()
}

// serveForwarded serves requests that other masters forward to this one.
func (m *master) serveForwarded(ctx context.Context, h http.Handler) error {
	accept := func(ctx context.Context) (net.Conn, error) { return m.listener.Accept(ctx, link.ProtoAPI) }
	return api.Serve(ctx, api.PeerListener(ctx, accept, m.listener.Addr()), h, true, m.log)
}

// peerAuth authenticates requests that come through another master: those it
// forwards by the user's own token, and its own by its certificate.
type peerAuth struct {
	api.Credentials
	// member reports whether a master is in the replicated state.
	member func(dcos.MasterID) bool
}

// Authenticate implements api.Authenticator.
func (f peerAuth) Authenticate(r *http.Request) (auth.Principal, error) {
	if api.IsOwn(r) {
		// The certificate of a removed master stays valid until it expires. All that
		// such a master may do is ask to join again.
		if c, ok := api.ConnOf(r.Context()).(*link.Conn); ok && r.URL.Path != memberRoute && r.URL.Path != startRoute {
			if id, ok := c.Peer.Master(); !ok || !f.member(id) {
				return auth.Principal{}, fmt.Errorf("%w: master %s is not a member of the cluster", dcos.ErrDenied, c.Peer.ID)
			}
		}
		return auth.Principal{ID: "master", Kind: auth.KindNode, Grants: auth.System().Grants}, nil
	}
	return f.Credentials.Authenticate(r)
}

func (m *master) isMember(id dcos.MasterID) bool {
	_, known := m.raft.View().Master(id)
	return known
}

// Leads implements api.Leader.
func (m *master) Leads() bool {
	l, _ := m.raft.Leadership()
	return l.Ready && l.Leader == m.files.id
}

func (m *master) masterPeer(id dcos.MasterID) *api.Peer {
	return m.peerFor(dcos.MasterIdentity("", id).ID, func(ctx context.Context) (net.Conn, error) {
		return m.dialMaster(ctx, id, link.ProtoAPI)
	})
}

// maxPeers bounds the cached connections to other machines. When it is reached,
// all are dropped.
const maxPeers = 10_000

func (m *master) peerFor(key string, dial api.Dialer) *api.Peer {
	m.mu.Lock()
	defer m.mu.Unlock()
	p, ok := m.peers[key]
	if !ok {
		if len(m.peers) >= maxPeers {
			for k, old := range m.peers {
				old.Close()
				delete(m.peers, k)
			}
		}
		p = api.NewPeer(dial)
		m.peers[key] = p
	}
	return p
}

// leadership tells the parts that only act on the leader when this master
// leads.
type leadership struct {
	raft *consensus.Raft
	self dcos.MasterID
}

// Lead implements scheduler.Leadership.
func (l leadership) Lead(ctx context.Context) (context.Context, error) {
	for {
		now, changed := l.raft.Leadership()
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if now.Ready && now.Leader == l.self {
			return l.term(ctx, now.Term), nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// term returns a context that ends when this master no longer leads in that
// term.
func (l leadership) term(ctx context.Context, term dcos.Term) context.Context {
	tctx, cancel := context.WithCancelCause(ctx)
	go func() { // ends with the term or ctx
		for {
			now, changed := l.raft.Leadership()
			if now.Term != term || !now.Ready || now.Leader != l.self {
				cancel(errors.New("leadership was lost"))
				return
			}
			select {
			case <-changed:
			case <-ctx.Done():
				cancel(ctx.Err())
				return
			}
		}
	}()
	return tctx
}
