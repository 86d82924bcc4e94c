package node

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/cosmos"
	"github.com/dcos-go/dcos/pkg/api/marathon"
	mesosapi "github.com/dcos-go/dcos/pkg/api/mesos"
	"github.com/dcos-go/dcos/pkg/api/metronome"
	"github.com/dcos-go/dcos/pkg/api/openapi"
	"github.com/dcos-go/dcos/pkg/api/sdk"
	"github.com/dcos-go/dcos/pkg/api/system"
	v1 "github.com/dcos-go/dcos/pkg/api/v1"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/network"
	"github.com/dcos-go/dcos/pkg/master/workloads/dispatch"
	"github.com/dcos-go/dcos/pkg/peer/link"
	"github.com/dcos-go/dcos/pkg/peer/table"
	"github.com/dcos-go/dcos/pkg/state"
	"github.com/dcos-go/dcos/ui"
)

// newDispatcher returns the master's end of the agent sessions.
func (m *master) newDispatcher() *dispatch.Dispatcher {
	return dispatch.NewDispatcher(dispatch.Config{
		Proposer: m.raft, Feed: m.raft, Log: m.log,
		Leadership: func() (dispatch.Role, <-chan struct{}) {
			l, changed := m.raft.Leadership()
			r := dispatch.Role{Term: l.Term, Leads: l.Ready && l.Leader == m.files.ID, Master: m.files.ID}
			if !r.Leads && l.Leader != m.files.ID {
				r.Leader, _ = m.member.Address(l.Leader) // "" if unknown: the agent then tries all masters
			}
			return r, changed
		},
		Probe:      link.Probe,
		OpenSecret: func(sealed []byte) ([]byte, error) { return m.files.Keys().OpenOption(sealed) },
		Keys:       func() dispatch.Keys { return m.files.Keys() },
		OpenKey:    func(sealed []byte) ([]byte, error) { return m.files.Keys().Open(auth.ForCertificates, sealed) },
		Scheme:     m.scheme(),
		Used:       m.used,
		Requests:   []func(dcos.NodeID, []table.Use){m.trend.Requests, m.sched.Served},

		Tunnels:      m.controllers.Tunnels.Take,
		Demand:       m.demand,
		Readings:     m.read,
		FromExecutor: m.frameworks.FromExecutor,
	})
}

// serveAgents passes connections from agents to the dispatcher.
func (m *master) serveAgents(ctx context.Context) error {
	return m.listener.Serve(ctx, link.ProtoAgent, func(c *link.Conn) {
		if err := m.dispatch.Serve(ctx, c, c.Peer); err != nil && ctx.Err() == nil {
			m.log.Info("session ended", "node", c.Peer.ID, "err", err)
		}
	})
}

// apiState returns the state that the routes work on.
func (m *master) apiState() api.State {
	st := api.State{Proposer: m.raft, Feed: m.raft, HostPaths: m.c.HostPaths, Privileges: m.privileges(), CanRun: m.canRun}
	if m.history != nil {
		st.Past = m.history.At
	}
	return st
}

// table returns all routes of a master, including those that describe them.
func (m *master) table(st api.State) (*api.Table, error) {
	var t *api.Table
	rows := make([]client.Route, 0, 128)
	list := api.Dialect{Name: "routes", WriteError: api.WriteProblem, Routes: []api.Route{{
		Method: http.MethodGet, Pattern: "/dcos/v1/meta/routes", Access: api.LoggedIn,
		Doc:     api.Doc{Summary: "List the routes of all APIs, with who may use them", Answers: api.JSON(http.StatusOK, rows)},
		Handler: func(w http.ResponseWriter, _ *http.Request) { api.WriteJSON(w, http.StatusOK, rows) },
	}}}
	described := openapi.Routes(config.Version, func() []api.Route { return t.Rows() })
	t, err := api.NewTable(append(m.dialects(st), list, described)...)
	if err != nil {
		return nil, fmt.Errorf("build the table of routes: %w", err)
	}
	for _, r := range append(t.Rows(), m.appProxy.Routes()...) {
		row := client.Route{Method: r.Method, Path: r.Pattern, Access: r.Access.String()}
		if r.Access == api.Permitted {
			row.Permission, row.Action = r.Need.Path, r.Need.Action
		}
		rows = append(rows, row)
	}
	return t, nil
}

// dialects returns all routes of a master except the one that lists them.
func (m *master) scheme() string {
	if m.dev {
		return "http"
	}
	return "https"
}

func (m *master) dialects(st api.State) []api.Dialect {
	version := client.Version{Version: config.Version, Commit: config.Commit, Date: config.Date, Level: config.FeatureLevel}
	leader := m.member.Leader
	mara := marathon.Routes(marathon.Config{State: st, Leader: leader, Scheme: m.scheme(), Version: version, Log: m.log})
	packages := cosmos.Config{Masters: m.urlForTasks(), State: st, Repositories: m.packages, ClusterKeys: m.files.Keys, Guesses: &cosmos.Guesses{}, Log: m.log}
	packages.MesosPort, packages.TrustedApps = m.wayIn()
	m.registry = m.newRegistry(st)
	return []api.Dialect{
		m.registry.Routes(),
		mara, mara.Mount("/service/marathon"),
		mara.Mount("/marathon"), // DC/OS's older path, which go-marathon takes when it has a token
		cosmos.Routes(packages),
		metronome.Routes(metronome.Config{State: st, Leader: leader, Log: m.log}),
		sdk.Routes(sdk.Config{State: st, ClusterKeys: m.files.Keys, Log: m.log}),
		v1.Routes(v1.Config{
			State: st, Meter: &m.meter, Controllers: m.runtime.Statuses, Leader: leader, Term: func() dcos.Term { return m.raft.Stats().Term },
			LowDisk: func(id dcos.MasterID) bool { return slices.Contains(m.raft.Stats().LowDisks, id) },
			Refuses: func() error { return m.raft.Stats().Refuses }, SnapshotPaths: m.c.SnapshotPaths,
			Alive: m.member.Alive, Usage: m.usage, ShortOfDisk: m.dispatch.ShortOfDisk, UseHistory: m.trend, Sizes: m.sizes, ClosedPorts: m.dispatch.ClosedPorts, Gate: m.gate, SignOn: m.signOn, ClusterKeys: m.files.Keys, OfferKeys: m.keys.OfferKeys, Agents: m.gateway, Own: m.ownLog(),
			LookUpTags: m.lookUpTags, ImagesOf: m.imagesOf, ServeBuilder: m.registry.ServeBuilder, Alerts: m.alerts, Providers: m.pools, PoolUserData: func(v state.View, p *dcos.Pool) (string, error) { return m.machines.UserData(v, p, nil) },
			Heat: m.heat, Traffic: m.trafficFacts(), Scaling: m.controllers.Scaling.Explain, WhyNoGrowth: m.controllers.Growth.Explain, WhyOffers: m.frameworks.WhyOffers, Sessions: m.frameworks.Snapshot, RouteInto: network.RouteInto, Packages: packages.Define, Version: version, Log: m.log,
		}),
		mesosapi.Routes(mesosapi.Config{State: st, Leader: leader, Leads: m.member.Leads, Frameworks: m.frameworks, Settings: m.c, Log: m.log}),
		system.Routes(system.Config{State: st, Leader: leader, Alive: m.member.Alive, Usage: m.dispatch.Usage, Ask: m.gateway.Ask, Log: m.log}),
		m.rebootRoutes(isMastersOwn),
		mesosapi.SchedulerRoutes(mesosapi.SchedulerConfig{Schedulers: m.frameworks, Log: m.log}),
		m.gateway.Routes(), mesosapi.NodeRoutes(mesosapi.Config{State: st, Leader: leader, Settings: m.c, Log: m.log}, m.gateway),
		m.member.Routes(m.machines.Route(), m.takeVisits(), m.takeTunnels()), m.trend.Routes(), m.sizes.Routes(), m.member.UpgradeRoutes(st), m.keys.GossipRoutes(st), m.keys.Routes(),
		page(),
	}
}

// page returns the routes of the web page, which uses the API with the
// visitor's own permissions.
func page() api.Dialect {
	d := api.Dialect{Name: "page", WriteError: api.WriteProblem}
	for _, pattern := range ui.Patterns() {
		d.Routes = append(d.Routes, api.Route{Method: http.MethodGet, Pattern: pattern, Access: api.Public, Handler: ui.Handler().ServeHTTP})
	}
	return d
}

// usage returns what a node really uses. Only the leader knows it.
func (m *master) usage(id dcos.NodeID) (client.Usage, bool) {
	u, ok := m.dispatch.Usage(id)
	return client.Usage{
		CPUs: float64(u.CPUMilli) / 1000, MemBytes: u.MemBytes, DiskBytes: u.DiskBytes, MemTotal: u.MemTotal, DiskTotal: u.DiskTotal, Cold: client.ColdMemory(u.Cold),
	}, ok
}

// urlForTasks returns where the tasks of the cluster reach its API.
func (m *master) urlForTasks() url.URL {
	if m.dev {
		return url.URL{Scheme: "http", Host: link.HostPort(m.advertise, m.c.APIPort)}
	}
	return url.URL{Scheme: "https", Host: link.HostPort("leader.mesos", m.c.APIPort)}
}
