package node

import (
	"context"
	"fmt"
	"net"
	"net/http"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/legacy"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/link"
)

// plainPorts are the ports for plain HTTP. Those that are not open are nil.
type plainPorts struct{ mesos, marathon, agent net.Listener }

// openPlain binds the ports for plain HTTP, if the operator has asked for them.
func (p *process) openPlain(ctx context.Context, isMaster, isAgent bool) (err error) {
	for _, port := range []struct {
		wanted bool
		key    string
		number *int
		l      *net.Listener
	}{
		{isMaster, "mesos_port", &p.c.MesosPort, &p.plain.mesos},
		{isMaster, "marathon_port", &p.c.MarathonPort, &p.plain.marathon},
		{isAgent, "mesos_agent_port", &p.c.MesosAgentPort, &p.plain.agent},
	} {
		if !p.c.Mesos || !port.wanted {
			continue
		}
		if *port.l, err = p.listen(ctx, *port.number); err != nil {
			return fmt.Errorf("%s: %w", port.key, err)
		}
		*port.number = portOf(*port.l)
	}
	return nil
}

func (p *plainPorts) close() {
	for _, l := range []net.Listener{p.mesos, p.marathon, p.agent} {
		if l != nil {
			_ = l.Close() // already closed if the parts ran
		}
	}
}

// servePlain returns the part that serves a port for plain HTTP.
func (p *process) servePlain(name string, l net.Listener, h http.Handler) part {
	return part{name, func(ctx context.Context) error {
		return api.ServePatiently(ctx, api.LimitConns(l, p.c.APIConns, p.c.APIConnsPerHost), h, p.log)
	}}
}

// withLegacy returns the handler of the API port, which also takes the logins of old clients,
// and the parts that serve the ports for plain HTTP.
func (m *master) withLegacy(public http.Handler) (http.Handler, []part, error) {
	trust, err := m.c.Trusted()
	if err != nil {
		return nil, nil, fmt.Errorf("mesos_trust: %w", err)
	}
	d := legacy.New(legacy.Config{
		API: public, Feed: m.raft, Logins: m.gate, Trust: trust, Names: m.c.MesosNames, Address: m.advertise, Ask: m.gateway.Ask, Log: m.log,
	})
	relayed := func(w http.ResponseWriter, r *http.Request) {
		if c, ok := api.ConnOf(r.Context()).(*link.Conn); ok && m.c.Mesos {
			d.Relayed(w, r, dcos.NodeID(c.Peer.ID))
			return
		}
		api.WriteProblem(w, r, fmt.Errorf("%w: this agent has the key mesos set, and master %s has not: set it on all masters", dcos.ErrUnavailable, m.hostname))
	}
	parts := []part{{"requests that agents relay", func(ctx context.Context) error {
		return api.Serve(ctx, peerListener(ctx, m.listener, link.ProtoRelay), http.HandlerFunc(relayed), false, m.log)
	}}}
	switch {
	case m.plain.mesos != nil:
		m.log.Info("old clients may use plain HTTP", "mesos", m.c.MesosPort, "marathon", m.c.MarathonPort, "trusted", m.c.MesosTrust)
		parts = append(parts,
			m.servePlain("Mesos' port", m.plain.mesos, http.HandlerFunc(d.Mesos)),
			m.servePlain("Marathon's port", m.plain.marathon, http.HandlerFunc(d.Marathon)))
	case len(trust) > 0:
		m.log.Warn("mesos_trust has no effect, because the key mesos is not set")
	}
	return http.HandlerFunc(d.Secure), parts, nil
}

// wayIn returns the port at which frameworks find the master, 0 if it is closed, and the
// apps that need no login there.
func (m *master) wayIn() (port int, apps []string) {
	trust, _ := m.c.Trusted() // withLegacy reports the error
	for _, t := range trust {
		if t.App != "" {
			apps = append(apps, t.App)
		}
	}
	return m.c.PlainPorts(true, false)["mesos_port"], apps
}

// relay returns the part that serves the port of Mesos' agent, if it is open.
func (a *localAgent) relay() ([]part, error) {
	if a.plain.agent == nil {
		return nil, nil
	}
	masters := api.NewPeer(a.masters.DialRelay)
	h, err := legacy.Relay(masters.Pass, a.log)
	if err != nil {
		return nil, err
	}
	serve := a.servePlain("the port of Mesos' agent", a.plain.agent, h)
	return []part{{serve.name, func(ctx context.Context) error {
		defer masters.Close()
		return serve.run(ctx)
	}}}, nil
}
