package endpoint

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/netip"
	"time"

	"github.com/dcos-go/dcos/pkg/agent/sandbox"
	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/blob"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/access/signon"
	"github.com/dcos-go/dcos/pkg/master/control"
	"github.com/dcos-go/dcos/pkg/master/frameworks/framework"
	"github.com/dcos-go/dcos/pkg/master/monitoring/alert"
	"github.com/dcos-go/dcos/pkg/master/monitoring/meter"
	"github.com/dcos-go/dcos/pkg/master/monitoring/usage"
	"github.com/dcos-go/dcos/pkg/master/scheduling/rebalance"
	"github.com/dcos-go/dcos/pkg/master/scheduling/size"
	"github.com/dcos-go/dcos/pkg/master/traffic/sites"
	"github.com/dcos-go/dcos/pkg/master/workloads/apply"
	"github.com/dcos-go/dcos/pkg/peer/table"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// Packages returns the definition of a package for a request, with warnings. Package cosmos provides it.
type Packages func(*http.Request, state.View, apply.Package) (state.Definition, []string, error)

// Traffic is what only the leader knows about edges. A nil function means that it is never known.
type Traffic struct {
	// Standings returns what nodes say about their tables, and false unless this master leads.
	Standings func() (map[dcos.NodeID]table.Standing, bool)
	// Held says what a task waits for before it gets its stop signal, or returns "".
	Held func(dcos.TaskID) string
	// HeldSince returns all such tasks, and since when they wait.
	HeldSince func() map[dcos.TaskID]dcos.Time
	// RouteUse returns the counts of a route in the last minute.
	RouteUse func(group string, app dcos.AppID, address string) (requests, errors uint64, known bool)
	// Tunnels returns what machines say about their tunnels. It forgets those that the view lacks,
	// so that must be whole and of the present.
	Tunnels func(state.View) sites.Reports
}

// Logs gives access to what tasks have written.
type Logs interface {
	Open(id dcos.TaskID, stream string, offset int64) (*sandbox.Log, error)
	Follow(ctx context.Context, id dcos.TaskID, stream string, offset int64) (*sandbox.Log, error)
	Since(id dcos.TaskID, stream string, since time.Time) (int64, error)
}

// Agents gives access to the APIs of agents.
type Agents interface {
	// Ask sends a request of this master itself to an agent. Only the URL's path and
	// query matter.
	Ask(node dcos.NodeID, r *http.Request) (*http.Response, error)
}

// Providers asks the provider of a pool, which need not be stored. Neither method changes anything.
type Providers interface {
	Check(context.Context, state.View, *dcos.Pool) (cloud.Offer, error)
	List(context.Context, state.View, *dcos.Pool) (cloud.Listing, error)
}

// Sizes knows what apps have used; see size.Sizer.
type Sizes interface {
	Advise(v state.View, row *state.AppRow) size.Advice
	Resize(v state.View, rows []*state.AppRow) []state.Command
}

// UseHistory is the history of use that the leader keeps; see usage.Store.
type UseHistory interface {
	Window(k usage.Key, span usage.Span) (from time.Time, points []usage.Point)
	Newest(k usage.Key) (usage.Point, bool)
	// Served returns what edges have reported for an app since this master leads.
	Served(app dcos.AppID) usage.Counts
	// EdgeUp reports whether the edge of a node has reported lately.
	EdgeUp(node dcos.NodeID) bool
	// BusyGPUs returns how many GPUs the tasks of an app on a node have kept busy on average.
	BusyGPUs(node dcos.NodeID, app dcos.AppID) (resource.Scalar, bool)
}

// noHistory is a UseHistory that knows nothing.
type noHistory struct{ now func() dcos.Time }

// Window implements UseHistory.
func (n noHistory) Window(k usage.Key, span usage.Span) (time.Time, []usage.Point) {
	return usage.New().Window(k, span, n.now().Std())
}

// Newest implements UseHistory.
func (noHistory) Newest(usage.Key) (usage.Point, bool) { return usage.Unknown(), false }

// Served implements UseHistory.
func (noHistory) Served(dcos.AppID) usage.Counts { return usage.Counts{} }

// EdgeUp implements UseHistory.
func (noHistory) EdgeUp(dcos.NodeID) bool { return false }

// BusyGPUs implements UseHistory.
func (noHistory) BusyGPUs(dcos.NodeID, dcos.AppID) (resource.Scalar, bool) { return 0, false }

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
	// ShortOfDisk returns, sorted, the nodes whose Usage has fewer bytes free. nil means none.
	ShortOfDisk func(bytes int64) []dcos.NodeID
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
	// LookUpTags asks registries for tags; nil leaves tags as they are.
	LookUpTags func(context.Context, []*apply.Lookup)
	// ImagesOf returns the way to the agent that fetches base images for a builder.
	ImagesOf func(*dcos.Node) blob.Remote
	// ServeBuilder is the registry for the build of an image.
	ServeBuilder func(http.ResponseWriter, *http.Request, dcos.ImageName)
	// Agents gives access to the agents; nil turns merged logs off.
	Agents  Agents
	Version client.Version
	// Random is the source of secrets; nil means crypto/rand.
	Random io.Reader
	Log    *slog.Logger
}

func noUsage(dcos.NodeID) (client.Usage, bool) { return client.Usage{}, false }

// Sites describes the tunnels between machines. Only the leader knows more than the switch.
func (s *Server) Sites(v state.View) client.Sites {
	var said sites.Reports
	if s.Traffic.Tunnels != nil && v.Encryption().HasTunnels() {
		said = s.Traffic.Tunnels(s.State.Feed.View())
	}
	return sites.Describe(v, s.State.Time(), said)
}
