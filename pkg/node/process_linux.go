package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/dcos-go/dcos/installer"
	"github.com/dcos-go/dcos/pkg/agent/sandbox"
	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/coarse"
	"github.com/dcos-go/dcos/pkg/machine/datadir"
	"github.com/dcos-go/dcos/pkg/machine/facts"
	"github.com/dcos-go/dcos/pkg/machine/shutdown"
	"github.com/dcos-go/dcos/pkg/machine/systemd"
	"github.com/dcos-go/dcos/pkg/machine/tunnel"
	"github.com/dcos-go/dcos/pkg/master/cluster/consensus"
	"github.com/dcos-go/dcos/pkg/peer/join"
	"github.com/dcos-go/dcos/pkg/peer/link"
	"github.com/dcos-go/dcos/pkg/peer/membership"
)

// process is one run of a master, an agent or both.
type process struct {
	c         config.Config
	log       *slog.Logger
	service   bool // systemd runs it, and it is no dev cluster
	dev       bool
	ready     func(Ready) // called once by Dev
	advertise string
	hostname  string
	dataDir   string // as configured, with its links

	ownLogs *sandbox.Sandboxes // the log of this process; nil if it cannot be written

	master  *master     // nil if this is only an agent
	agent   *localAgent // nil if this is only a master
	gossip  *membership.Gossip
	tunnels *tunnel.Keeper
	plain   plainPorts

	shutdown *shutdown.Machine
}

// Master runs a master until ctx ends.
func Master(ctx context.Context, c config.Config, log *slog.Logger) error {
	p := &process{c: c, log: log}
	return p.run(ctx, true, c.WithAgent)
}

// Agent runs an agent until ctx ends. Its tasks keep running, unless the machine shuts down.
func Agent(ctx context.Context, c config.Config, log *slog.Logger) error {
	p := &process{c: c, log: log}
	return p.run(ctx, false, true)
}

// Dev runs a master and an agent in one process on loopback until ctx ends. It
// calls ready once the cluster accepts work.
func Dev(ctx context.Context, c config.Config, log *slog.Logger, ready func(Ready)) error {
	c = c.ForDev()
	c.WithAgent = true
	if c.Mesos && len(c.MesosTrust) == 0 {
		c.MesosTrust = []string{"127.0.0.0/8=" + dcos.FirstAdmin}
	}
	p := &process{c: c, log: log, dev: true, ready: ready}
	err := p.run(ctx, true, true)
	if err != nil && strings.Contains(err.Error(), consensus.Repair) {
		err = devDamage{err, c.DataDir}
	}
	return err
}

// devDamage replaces the repair advice for a damaged log, which assumes a
// service and other masters.
type devDamage struct {
	error
	dir string
}

// Error implements error.
func (d devDamage) Error() string {
	return strings.ReplaceAll(d.error.Error(), consensus.Repair, "this is the only master of its cluster: restore a copy of "+d.dir+
		", or start a new cluster with another --data-dir")
}

// Unwrap returns the original error.
func (d devDamage) Unwrap() error { return d.error }

func (p *process) run(ctx context.Context, isMaster, isAgent bool) (err error) {
	defer func() {
		if err != nil {
			systemd.Status(installer.Failed + err.Error())
		}
	}()
	if err := dcos.Privileges(p.c.Privileges).Check(); err != nil {
		return fmt.Errorf("%w: privileges: %w", dcos.ErrInvalid, err)
	}
	p.service, p.dataDir = systemd.Supervised() && !p.dev, p.c.DataDir
	if len(p.c.Join) == 0 || !join.HasToken(p.c) { // a machine with a new disk may join again
		if err := p.checkData(isMaster); err != nil {
			return err
		}
	}
	release, err := datadir.Lock(p.c.DataDir)
	if err != nil {
		return err
	}
	defer release()
	// The data directory may be a link to a larger disk, but paths inside containers must not contain links.
	if p.c.DataDir, err = filepath.EvalSymlinks(p.c.DataDir); err != nil {
		return fmt.Errorf("data directory: %w", err)
	}
	defer p.openOwnLog()()
	if err := p.identify(ctx); err != nil {
		return err
	}
	systemd.Status("starting")
	defer p.plain.close()
	if err := p.openPlain(ctx, isMaster, isAgent); err != nil {
		return err
	}
	if isMaster {
		if p.master, err = newMaster(ctx, p); err != nil {
			return err
		}
		defer p.master.close()
	}
	if isAgent {
		if p.agent, err = newLocalAgent(ctx, p); err != nil {
			return err
		}
		defer p.agent.close()
	}
	parts, err := p.allParts(ctx)
	if err != nil {
		return err
	}
	systemd.Ready()
	p.log.Info("started", "master", isMaster, "agent", isAgent, "address", p.advertise, "data", p.c.DataDir, "version", config.Version)
	defer p.log.Info("ended")
	defer systemd.Stopping()
	running, end := context.WithCancel(context.WithoutCancel(ctx))
	defer end()
	var shutDown atomic.Bool
	stop := context.AfterFunc(ctx, func() { // each step has a limit
		if isMaster && isEphemeral(ctx) {
			p.master.pools.Close(running)
		}
		shutDown.Store(isAgent && p.agent.shutDown(running))
		if isMaster {
			p.master.member.TransferLeadership()
		}
		end()
	})
	err = runParts(running, p.log, parts)
	stop()
	if p.dev {
		p.master.noteRented(p.master.raft.View())
	}
	if p.dev || shutDown.Load() {
		err = errors.Join(err, stopEdge(context.WithoutCancel(ctx), p.c.DataDir))
	}
	switch {
	case isAgent && isEphemeral(ctx):
		// No later start adopts these tasks.
		err = errors.Join(err, purge(context.WithoutCancel(ctx), p.agent.runtime, p.c.DataDir, p.agent.files.ID), removeVIPs(p.c.DataDir, p.agent.files.ID))
	case isAgent:
		err = errors.Join(err, p.agent.stopNames(context.WithoutCancel(ctx)), p.agent.stopTraffic(context.WithoutCancel(ctx)))
	}
	return err
}

// checkData returns an error if this is an installed machine whose data is not there. systemd
// then starts the process again, until the disk has come.
func (p *process) checkData(isMaster bool) error {
	if at := installer.DefaultPaths(); !p.dev && filepath.Clean(p.dataDir) == at.DataDir {
		return installer.CheckData(at, isMaster)
	}
	return nil
}

// identify sets the name and address of this machine.
func (p *process) identify(ctx context.Context) (err error) {
	if p.advertise, err = facts.Advertised(ctx, p.c.Advertise); err != nil {
		return err
	}
	if p.hostname = p.c.NodeName; p.hostname == "" {
		if p.hostname, err = os.Hostname(); err != nil {
			return fmt.Errorf("read the host name: %w", err)
		}
	}
	return nil
}

// allParts returns the parts of the whole process in the order in which they
// start.
func (p *process) allParts(ctx context.Context) ([]part, error) {
	var err error
	p.openTunnels()
	if p.gossip, err = p.startGossip(ctx); err != nil {
		return nil, err
	}
	coarse.Begin() // gossip has just started its timers, which cannot be moved
	p.shutdown = shutdown.New(p.log)
	parts := []part{{"gossip", p.gossip.Run}}
	if p.master != nil {
		own, err := p.master.parts()
		if err != nil {
			return nil, err
		}
		parts = append(parts, own...)
	}
	if p.agent != nil {
		own, err := p.agent.parts()
		if err != nil {
			return nil, err
		}
		parts = append(parts, own...)
	}
	parts = append(parts, part{"tunnels", p.tunnels.Run}, part{"reboots", p.shutdown.Run})
	if p.service {
		parts = append(parts, part{"watchdog", systemd.FeedWatchdog})
	}
	return append(parts, part{"status", p.reportStatus}), nil
}

// startGossip joins the cluster's gossip as one member that has all roles of
// this process.
func (p *process) startGossip(ctx context.Context) (*membership.Gossip, error) {
	c := membership.Config{
		Version: config.Version, Region: p.c.Region, Zone: p.c.Zone,
		Bind:        link.HostPort(p.c.Bind, p.c.GossipPort),
		KeyringFile: filepath.Join(p.c.DataDir, "gossip.keys"),
		Seeds:       p.gossipSeeds, Log: p.log,
	}
	if p.advertise != p.c.Bind {
		c.Advertise = link.HostPort(p.advertise, p.c.GossipPort)
	}
	if m := p.master; m != nil {
		c.Cluster, c.Master, c.API, c.Peer, c.Keys = m.files.Cluster(), m.files.ID, m.api, m.peer, m.files.Keys().Gossip
	}
	if a := p.agent; a != nil {
		c.Cluster, c.Node = a.files.Cluster, a.files.ID
		if p.master == nil {
			c.Keys, c.FetchKeys = a.files.Gossip, a.masters.FetchKeys
		}
	}
	g, err := membership.Start(ctx, c)
	if err != nil {
		return nil, fmt.Errorf("start gossip: %w", err)
	}
	return g, nil
}

// linkConfig returns the mTLS configuration for one role of this machine.
func (p *process) linkConfig(credentials func() *link.Credentials) link.Config {
	return link.Config{Credentials: credentials, Log: p.log}
}

// listen binds a port. Dev replaces a default port that is in use by a free
// one, but never a port that the user chose.
func (p *process) listen(ctx context.Context, port int) (net.Listener, error) {
	var lc net.ListenConfig
	l, err := lc.Listen(ctx, "tcp", link.HostPort(p.c.Bind, port))
	d := config.Defaults()
	if err != nil && p.dev && slices.Contains([]int{d.APIPort, d.PeerPort, d.AgentPort, d.MesosPort, d.MarathonPort, d.MesosAgentPort}, port) {
		l, err = lc.Listen(ctx, "tcp", link.HostPort(p.c.Bind, 0))
	}
	if err != nil {
		return nil, fmt.Errorf("%w: listen: %w; stop the program that uses the port (see ss -ltnp), or choose another port", dcos.ErrConflict, err)
	}
	return l, nil
}

// WithEphemeral marks a dev cluster whose data is removed at the end, so that
// its tasks end with it.
func WithEphemeral(ctx context.Context) context.Context {
	return context.WithValue(ctx, ephemeralKey{}, true)
}

type ephemeralKey struct{}

func isEphemeral(ctx context.Context) bool {
	v, _ := ctx.Value(ephemeralKey{}).(bool)
	return v
}

// NothingMounted returns an error if something is mounted below dir.
func NothingMounted(dir string) error {
	b, err := os.ReadFile("/proc/self/mountinfo")
	if err != nil {
		return fmt.Errorf("list mounts: %w", err)
	}
	for line := range strings.SplitSeq(string(b), "\n") {
		if f := strings.Fields(line); len(f) > 4 && (f[4] == dir || strings.HasPrefix(f[4], dir+"/")) {
			return errors.New(f[4] + " is still mounted")
		}
	}
	return nil
}

// clusterPorts returns the addresses of dcos on this machine and on the given
// masters. Nothing is fetched from them for users.
func (p *process) clusterPorts(masters []string) []netip.AddrPort {
	var all []netip.AddrPort
	add := func(host string, ports ...int) {
		ip, err := netip.ParseAddr(host)
		if err != nil {
			return
		}
		for _, port := range ports {
			if port > 0 && port < 1<<16 {
				all = append(all, netip.AddrPortFrom(ip, uint16(port)))
			}
		}
	}
	ports := []int{p.c.PeerPort, p.c.AgentPort, p.c.GossipPort}
	if p.master != nil {
		ports = append(ports, p.c.APIPort)
	}
	// These may trust this machine for its address.
	ports = slices.AppendSeq(ports, maps.Values(p.c.PlainPorts(p.master != nil, true)))
	onMasters := slices.AppendSeq([]int{p.c.APIPort, p.c.GossipPort}, maps.Values(p.c.PlainPorts(true, true)))
	add("127.0.0.1", ports...)
	add(p.advertise, ports...)
	for _, addr := range masters {
		if to, err := netip.ParseAddrPort(addr); err == nil {
			all = append(all, to)
			add(to.Addr().String(), onMasters...)
		}
	}
	return all
}

func portOf(l net.Listener) int {
	if a, ok := l.Addr().(*net.TCPAddr); ok {
		return a.Port
	}
	return 0
}

// peerListener returns the connections of one protocol, for an HTTP server.
func peerListener(ctx context.Context, l *link.Listener, proto string) net.Listener {
	return api.PeerListener(ctx, func(ctx context.Context) (net.Conn, error) { return l.Accept(ctx, proto) }, l.Addr())
}
