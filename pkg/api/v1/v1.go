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
	s := &server{Config: c}
	d := api.Dialect{Name: "dcos", WriteError: api.WriteProblem}
	add := func(r api.Route, h api.Handler) {
		r.Handler = api.Handle(s.Log, api.WriteProblem, h)
		d.Routes = append(d.Routes, r)
	}
	read := func(pattern, path string, h api.Handler, doc api.Doc) {
		add(api.Route{Method: http.MethodGet, Pattern: "/dcos/v1/" + pattern, Access: api.Permitted, Need: need(path, auth.ActionRead), Below: auth.HasGroups(path), Doc: doc}, h)
	}
	write := func(method, pattern, path string, h api.Handler, doc api.Doc) {
		add(api.Route{
			Method: method, Pattern: "/dcos/v1/" + pattern, Access: api.Permitted, Need: need(path, auth.ActionWrite), Below: auth.HasGroups(path), AnsweredBy: api.LeaderOnly,
			DryRun: true, Doc: doc,
		}, h)
	}
	read("cluster", "/cluster", s.cluster, views[client.ClusterStatus]("Show the cluster and what needs attention"))
	read("masters", "/cluster", s.masters, lists[client.MasterStatus]("List the masters"))
	add(api.Route{Method: http.MethodGet, Pattern: "/dcos/v1/events", Access: api.LoggedIn, Doc: eventsDoc()}, s.events) // checks each row
	read("nodes", "/nodes", s.nodes, lists[client.Node]("List the nodes"))
	read("nodes/{id}", "/nodes", s.node, views[client.Node]("Show a node"))
	write(http.MethodDelete, "nodes/{id}", "/nodes", s.removeNode, does("Remove a node", nil,
		flagParam("gone", "The machine is off and stays off: replace the tasks that wait for it at once.")))
	write(http.MethodPost, "nodes/{id}/drain", "/nodes", s.drainNode, does("Move the tasks off a node", (*client.DrainRequest)(nil)))
	write(http.MethodPost, "nodes/{id}/activate", "/nodes", s.activateNode, does("End the drain or deactivation of a node", nil))
	write(http.MethodPost, "nodes/{id}/deactivate", "/nodes", s.deactivateNode, does("Keep new tasks off a node", nil))
	read("tasks", "/apps", s.tasks, lists[client.Task]("List the tasks", historyParam()))
	read("tasks/{id}", "/apps", s.task, views[client.Task]("Show a task"))
	write(http.MethodPost, "tasks/{id}/kill", "/apps", s.killTask, shows[client.Task]("Kill a task, which its app then replaces"))
	read("services", "/apps", s.services, lists[client.Service]("List the apps, pods and services"))
	read("services/{id...}", "/apps", s.service, views[client.Service]("Show an app, pod or service"))
	add(api.Route{
		Method: http.MethodGet, Pattern: "/dcos/v1/client-files/{file}/{id...}", Access: api.Permitted, Need: need("/apps", auth.ActionRead), Below: true, AnsweredBy: api.LeaderOnly,
		Doc: shows[client.ServiceEndpoint]("Show a service's file for clients with its passwords, which need grants on /secret-values"),
	}, s.clientFile)
	read("deployments", "/apps", s.deployments, lists[client.DeploymentInfo]("List the deployments in progress"))
	write(http.MethodPost, "deployments/{id}/promote", "/apps", s.promote, does("Let the canaries of a deployment replace the old version", nil))
	s.addRoutesAndEdges(add)
	s.addNetworks(add)
	s.addTeams(add)
	s.addJobs(add)
	s.addBackups(add)
	s.addSnapshots(add)
	s.addReboots(add)
	s.addGroups(add)
	s.addAutoscale(add)
	s.addFigures(add)
	s.addAlerts(add)
	s.addRightsizing(add)
	s.addReport(add)
	s.addPools(add)
	s.addPlanning(add)
	s.addFrameworks(add)
	s.applyRoutes(add)
	read("packages", "/packages", s.packages, lists[client.InstalledPackage]("List the installed packages"))
	read("tokens", "/tokens", s.tokens, lists[client.TokenRow]("List the join tokens, without their secrets"))
	write(http.MethodPost, "tokens", "/tokens", s.createToken, creates[client.TokenRequest, client.JoinToken]("Create a join token"))
	write(http.MethodDelete, "tokens/{id}", "/tokens", s.removeToken, does("Revoke a join token", nil))
	s.certificateRoutes(add)
	s.secretRoutes(add)
	add(api.Route{
		Method: http.MethodGet, Pattern: "/dcos/v1/roles", Access: api.Permitted, Need: need(auth.RolesPath, auth.ActionRead), Below: true,
		Doc: lists[client.Role]("List the roles"),
	}, s.roles)
	write(http.MethodPut, "roles/{role...}", "/roles", s.putRole, does("Create or change a role", (*client.RoleSettings)(nil)))
	write(http.MethodDelete, "roles/{role...}", "/roles", s.removeRole, does("Remove a role", nil))
	read("volumes", "/apps", s.volumes, lists[client.Volume]("List the persistent volumes"))
	write(http.MethodDelete, "volumes/{id}", "/apps", s.destroyVolume, does("Destroy a volume and its data", nil,
		flagParam("gone", "The volume's node is lost and stays off: remove the volume from the list at once.")))
	write(http.MethodPost, "volumes/{id}/move", "/apps", s.moveVolume, creates[client.VolumeTarget, client.VolumeMove]("Begin to move a volume and its instance to another node"))
	write(http.MethodDelete, "volumes/{id}/move", "/apps", s.cancelVolumeMove, does("Cancel the move of a volume", nil,
		flagParam("force", "Delete the copy even if it may have the only or newest data.")))
	read("volume-moves", "/apps", s.volumeMoves, lists[client.VolumeMove]("List the moves of volumes"))
	read("disks", "/nodes", s.disks, lists[client.Disk]("List the extra disks of agents"))
	read("vips", "/apps", s.vips, lists[client.VIP]("List the virtual IPs"))
	s.addAccess(add)
	read("users", "/users", s.users, lists[client.User]("List the users"))
	write(http.MethodPost, "users", "/users", s.createUser, creates[client.User, client.User]("Create a user"))
	write(http.MethodDelete, "users/{id}", "/users", s.removeUser, does("Remove a user", nil))
	write(http.MethodPost, "users/{id}/password", "/users", s.setPassword, does("Set a user's password and end their sessions", (*client.Password)(nil)))
	loggedIn := func(method, pattern string, h api.Handler, doc api.Doc) {
		add(api.Route{Method: method, Pattern: pattern, Access: api.LoggedIn, Doc: doc}, h)
	}
	loggedIn(http.MethodGet, "/dcos/v1/me", s.me, shows[client.User]("Show who is logged in, with their grants"))
	add(api.Route{
		Method: http.MethodPost, Pattern: "/dcos/v1/me/password", Access: api.LoggedIn, AnsweredBy: api.LeaderOnly, DryRun: true,
		Doc: does("Change your own password and end your sessions", (*client.OwnPassword)(nil)),
	}, s.setOwnPassword)
	loggedIn(http.MethodGet, "/dcos/v1/version", s.version, shows[client.Version]("Show the version of the master that answers"))
	loggedIn(http.MethodGet, "/dcos/v1/meta/enums", enums, shows[client.Enums]("List the words for states"))
	// These check a permission for each kind of thing.
	add(api.Route{Method: http.MethodGet, Pattern: "/dcos/v1/usage", Access: api.LoggedIn, AnsweredBy: api.LeaderOnly, Doc: useHistoryDoc()}, s.useHistory)
	add(api.Route{Method: http.MethodGet, Pattern: "/dcos/v1/usage/now", Access: api.LoggedIn, AnsweredBy: api.LeaderOnly, Doc: useNowDoc()}, s.useNow)
	add(api.Route{
		Method: http.MethodGet, Pattern: "/dcos/v1/controllers", Access: api.Permitted, Need: need("/", auth.ActionRead), AnsweredBy: api.LeaderOnly,
		Doc: shows[client.Controllers]("List the leader's controllers"),
	}, s.controllers)
	add(api.Route{
		Method: http.MethodGet, Pattern: "/metrics", Access: api.Permitted, Need: need("/metrics", auth.ActionRead), AnsweredBy: api.LeaderOnly,
	}, s.metrics)
	// The stream checks a permission for each topic.
	add(api.Route{Method: http.MethodGet, Pattern: "/dcos/v1/stream", Access: api.LoggedIn, Stream: true, Doc: streamDoc()}, s.stream)
	add(api.Route{
		Method: http.MethodGet, Pattern: "/system/v1/logs/v2/task/{rest...}", Access: api.Permitted, Need: need("/logs", auth.ActionRead), Below: true,
	}, s.findLog)
	for _, unit := range []string{"", "/{unit}"} {
		add(api.Route{
			Method: http.MethodGet, Pattern: "/system/v1/logs/v2/component" + unit, Access: api.Permitted, Need: need("/logs", auth.ActionRead), Stream: true,
		}, s.ownLog)
		for _, leader := range []string{"mesos", "marathon"} { // both names stand for the leading master
			add(api.Route{
				Method: http.MethodGet, Pattern: "/system/v1/leader/" + leader + "/logs/v2/component" + unit, Access: api.Permitted, Need: need("/logs", auth.ActionRead),
				AnsweredBy: api.LeaderOnly, Stream: true,
			}, s.ownLog)
		}
	}
	if s.Agents != nil {
		add(api.Route{Method: http.MethodGet, Pattern: "/dcos/v1/logs", Access: api.Permitted, Need: need("/logs", auth.ActionRead), Below: true, Stream: true, Doc: logsDoc()}, s.logs)
	}
	d.Routes = append(d.Routes, s.keyRoutes()...)
	d.Routes = append(d.Routes, s.loginRoutes()...)
	d.Routes = append(d.Routes, s.signOnRoutes()...)
	d.Routes = append(d.Routes, s.acsRoutes()...)
	return d
}

func (s *server) ownLog(w http.ResponseWriter, r *http.Request) error {
	return serveOwn(w, r, s.Own, "")
}

func (s *server) version(w http.ResponseWriter, _ *http.Request) error {
	api.WriteJSON(w, http.StatusOK, s.Version)
	return nil
}

// dryRun answers a dry run with what the write would do.
func dryRun(w http.ResponseWriter, would ...string) error {
	api.WriteJSON(w, http.StatusOK, client.DryRun{DryRun: true, Would: would})
	return nil
}

func noUsage(dcos.NodeID) (client.Usage, bool) { return client.Usage{}, false }
