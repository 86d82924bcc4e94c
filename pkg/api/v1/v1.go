// Package v1 is dcos's own HTTP API, /dcos/v1: nodes, tasks and services as lists and
// as one resumable stream, explanations of why apps do not run, users and tokens. It
// also serves DC/OS' login and version routes, and the API of agents with the logs,
// files and consoles of tasks.
//
// A row looks the same in a list and on the stream, and a client that was slow or
// disconnected can always continue. The package makes no decisions. Answers contain no
// secrets, except those of the routes that create one, and DC/OS' route for a value.
package v1

import (
	"context"
	"crypto/rand"
	"io"
	"log/slog"
	"net/http"
	"net/netip"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/access/signon"
	"github.com/dcos-go/dcos/pkg/master/control"
	"github.com/dcos-go/dcos/pkg/master/frameworks/framework"
	"github.com/dcos-go/dcos/pkg/master/monitoring/alert"
	"github.com/dcos-go/dcos/pkg/master/monitoring/meter"
	"github.com/dcos-go/dcos/pkg/master/scheduling/rebalance"
	"github.com/dcos-go/dcos/pkg/master/scheduling/size"
	"github.com/dcos-go/dcos/pkg/state"
)

// Config configures the API. A field is required unless its comment says what nil
// means.
type Config struct {
	State api.State
	// Leader returns the leading master, or 0 if none is known.
	Leader func() dcos.MasterID
	// Term returns the present raft term.
	Term func() dcos.Term
	// Alive reports whether gossip sees a master. nil means that all are alive.
	Alive func(dcos.MasterID) bool
	// LowDisk reports whether a master's disk is almost full, and Refuses returns why
	// changes are refused, or nil. Both tell what this master sees itself, because
	// the replicated state cannot record it while changes are refused. nil means that
	// there is no such problem.
	LowDisk func(dcos.MasterID) bool
	Refuses func() error
	// Usage returns the measured usage of a node, which only the leader knows. nil
	// means that it is never known.
	Usage func(dcos.NodeID) (client.Usage, bool)
	// UseHistory is the history of use, which the leader answers from. nil means that
	// nothing is known.
	UseHistory UseHistory
	// Meter has the leader's counts and times. nil means that there are none.
	Meter *meter.Meter
	// Controllers returns those that run on this master. nil means that there are none.
	Controllers func() []control.Status
	// Sizes gives advice on reservations. nil means that no app has a history.
	Sizes Sizes
	// Heat returns what the guaranteed tasks of nodes use, which only the leader knows. nil means
	// that nothing is known.
	Heat func() map[dcos.NodeID]rebalance.Use
	// ClosedPorts returns the nodes whose agents this master cannot connect to. nil
	// means none.
	ClosedPorts func() []dcos.NodeID
	Traffic     Traffic
	// Alerts gets the problems of the status. nil means that none are sent.
	Alerts *alert.Sender
	// WhyNoGrowth says why a service that may grow does not, which only the leader knows. nil
	// means that it is never known.
	WhyNoGrowth func(state.View, dcos.AppID) []string
	// Scaling tells how an app with autoscale is scaled, which only the leader knows. nil means
	// that only the state is known.
	Scaling func(state.View, *dcos.App, dcos.Time) client.AutoscaleStatus
	// WhyOffers says why a framework gets no offers or what it does with them, which only the
	// leader knows. nil means that nothing is known.
	WhyOffers func(context.Context, dcos.FrameworkID) ([]string, error)
	// Sessions returns the leader's counts of frameworks. nil means that there are none.
	Sessions func(context.Context) (framework.Snapshot, error)
	// Providers tries pools before they are stored, and PoolUserData returns what the machines of a
	// group are started with. nil means that no pool can be added.
	Providers    Providers
	PoolUserData func(state.View, *dcos.Pool) (string, error)
	// RouteInto describes a route of this machine that overlaps a range, or returns "". nil
	// means that there is none.
	RouteInto func(netip.Prefix) (string, error)
	Gate      *auth.Gate
	// SignOn talks to the sign-on provider. nil means one that may dial any address.
	SignOn *signon.Broker
	// ClusterKeys returns the cluster's keys.
	ClusterKeys func() *auth.ClusterKeys
	// OfferKeys stores new keys on a majority of the masters, and then calls begin.
	OfferKeys func(ctx context.Context, next *auth.ClusterKeys, begin func() error) error
	// SnapshotPaths are the paths in which the directory of scheduled snapshots may lie.
	SnapshotPaths []string
	// Packages defines the packages of an apply; nil means that there are none.
	Packages Packages
	// Own is the log of this process; nil if none is kept.
	Own Logs
	// Agents gives access to the agents; nil turns merged logs off.
	Agents  Agents
	Version client.Version
	// Random is the source of secrets; nil means crypto/rand.
	Random io.Reader
	Log    *slog.Logger
}

func need(path, action string) auth.Permission { return auth.Permission{Path: path, Action: action} }

type server struct {
	Config
	status   statusMemo
	nodeList nodeMemo
	readings figureMemo
	guesses  guessMemo
}

// Routes returns the routes of a master.
func Routes(c Config) api.Dialect {
	if c.Random == nil {
		c.Random = rand.Reader
	}
	if c.LowDisk == nil {
		c.LowDisk = func(dcos.MasterID) bool { return false }
	}
	if c.Refuses == nil {
		c.Refuses = func() error { return nil }
	}
	if c.Alive == nil {
		c.Alive = func(dcos.MasterID) bool { return true }
	}
	if c.Usage == nil {
		c.Usage = noUsage
	}
	if c.UseHistory == nil {
		c.UseHistory = noHistory{c.State.Time}
	}
	if c.Sizes == nil {
		c.Sizes = size.New()
	}
	if c.ClosedPorts == nil {
		c.ClosedPorts = func() []dcos.NodeID { return nil }
	}
	if c.ClusterKeys == nil {
		c.ClusterKeys = func() *auth.ClusterKeys { return nil }
	}
	if c.SignOn == nil {
		c.SignOn = signon.New(signon.Config{Proposer: c.State.Proposer, Feed: c.State.Feed, Keys: c.ClusterKeys, Log: c.Log})
	}
	return api.Dialect{}
}

func (s *server) ownLog(w http.ResponseWriter, r *http.Request) error {
	return serveOwn(w, r, s.Own, "")
}

// dryRun answers a dry run with what the write would do.
func dryRun(w http.ResponseWriter, would ...string) error {
	api.WriteJSON(w, http.StatusOK, client.DryRun{DryRun: true, Would: would})
	return nil
}

func noUsage(dcos.NodeID) (client.Usage, bool) { return client.Usage{}, false }
