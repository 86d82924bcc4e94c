package monitoring

import (
	"cmp"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/cluster"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/api/v1/present"
	"github.com/dcos-go/dcos/pkg/api/v1/traffic"
	"github.com/dcos-go/dcos/pkg/api/v1/workloads"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/master/data/backups"
	"github.com/dcos-go/dcos/pkg/master/monitoring/waits"
	"github.com/dcos-go/dcos/pkg/problem"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

func (s *server) cluster(w http.ResponseWriter, r *http.Request) error {
	v, err := s.State.View(w, r)
	if err != nil {
		return err
	}
	judge := s
	if api.AsksForPast(r) {
		judge = s.stoppedAt(s.TimeOf(v, r))
	}
	out := judge.statusFor(v, present.SeenBy(api.PrincipalOf(r.Context())))
	if stale, err := api.Flag(r.URL.Query(), "stale", false); err != nil {
		return err
	} else if stale {
		out.AsOf = v.Time().String()
	}
	api.WriteJSON(w, http.StatusOK, out)
	return nil
}

// stoppedAt returns a server whose clock stands still. Problems expire, so by today's clock an
// earlier state would have none.
func (s *server) stoppedAt(at dcos.Time) *server {
	then := s.Config
	then.State.Now = at.Std
	// The history does not record these, and today's failures do not belong in it.
	then.Alive, then.LowDisk, then.Refuses, then.ClosedPorts, then.Usage = nil, nil, nil, nil, nil
	return &server{Server: endpoint.NewServer(then)}
}

// statusMemo keeps the census of the newest index, so that many open pages cost one pass
// over the tasks.
type statusMemo struct {
	mu    sync.Mutex
	index dcos.Index // guarded by mu
	known *census    // guarded by mu; nil before the first one

	// services are the rows of serviceAttention for a census, good until the time next;
	// 0 means as long as the census.
	services   []client.Attention // guarded by mu, like the following
	of         *census
	next, made dcos.Time
}

// memoLasts bounds the age of rows, because failed jobs and certificates expire without a commit.
const memoLasts = 2 * time.Second

// clusterStatus returns the cluster as one row, as far as a user may read it.
func (s *server) clusterStatus(v state.View, who present.Sight) client.ClusterStatus {
	now, known := s.State.Time(), s.status.at(v)
	out := s.withMasters(v, known)
	out.Problems = present.ServiceProblems(&out, known.troubles, now)
	out.Problems = append(problems(&out, s.Refuses(), known.pools), closedPorts(s.closedNodes(v))...)
	if n := len(known.firewalled); n > 0 {
		out.Problems = append(out.Problems, "the firewall of "+english.Count(n, "node")+" drops the traffic of tasks with their own network: run `dcos doctor`")
	}
	if who.Sees(present.OfPool) {
		out.Rented = rentedRow(v, now)
	}
	rows := visible(s.findProblems(v, known, &out), who.Sees)
	if len(who.Apps) > 0 && !who.Apps.All() {
		rows = worstFirst(append(rows, s.ownProblems(v, known, who.Apps, now)...))
	}
	out.Attention = forPeople(v, rows, now, !who.Apps.All())
	out.Headline = headline(&out)
	return out
}

// withMasters returns the status of a census with what this master knows of the masters.
func (s *server) withMasters(v state.View, known *census) client.ClusterStatus {
	out := known.status
	out.Version, out.Term = s.Version.Version, uint64(s.Term())
	out.Masters = endpoint.RowsOf(v, v.Masters(), endpoint.Bind(s.Server, cluster.MasterRow))
	if m, ok := v.Master(s.Leader()); ok {
		out.Leader = m.API
	}
	return out
}

// at returns the census of a view. The caller must not change it.
func (m *statusMemo) at(v state.View) *census {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.known != nil && m.index == v.Index() {
		return m.known
	}
	known := countAll(v)
	if v.Index() > m.index || m.known == nil {
		m.index, m.known = v.Index(), known
	}
	return known
}

// attention returns what serviceAttention does, and when that changes without a commit, 0
// if it does not. The caller must not change the rows.
func (m *statusMemo) attention(v state.View, known *census, now dcos.Time) ([]client.Attention, dcos.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.of == known && (m.next == 0 || now < m.next) && now.Sub(m.made) < memoLasts {
		return m.services, m.next
	}
	next := dcos.Time(0)
	for i := range known.troubles {
		if at := known.troubles[i].NextChange(now); at != 0 && (next == 0 || at < next) {
			next = at
		}
	}
	rows := serviceAttention(v, known, now)
	if soon := now.Add(present.PoolWordsLast); known.pools && len(rows) > 0 {
		next = min(cmp.Or(next, soon), soon)
	}
	if known == m.known {
		m.services, m.of, m.next, m.made = rows, known, next, now
	}
	return rows, next
}

func countAll(v state.View) *census {
	known := &census{zones: map[string]int{}, routes: traffic.RouteAttention(v), pools: v.HasPools()}
	out := client.ClusterStatus{Index: uint64(v.Index()), Nodes: map[string]int{}, Tasks: map[string]int{}, NodeStatus: map[string]int{}, TaskStatus: map[string]int{}}
	if c, ok := v.Cluster(); ok {
		out.ID, out.Name, out.Level = c.ID, c.Name, c.Level
	}
	var total, free resource.Set
	for n := range v.Nodes() {
		if present.SwitchedOff(v, n) {
			out.Nodes[present.StateOff]++
			out.NodeStatus[present.StateOff]++
			continue
		}
		out.Nodes[n.State.String()]++
		tasks := 0
		if n.Drain != nil {
			for range v.TasksOn(n.ID) {
				tasks++
				break // one is enough
			}
		}
		out.NodeStatus[present.NodeStatus(present.NodeWord(n, tasks))]++
		left := v.FreeAmounts(n)
		known.addNode(v, n, left)
		if n.State != dcos.NodeLost {
			total, free = present.PlusWithoutPorts(total, n.Total), present.PlusWithoutPorts(free, left)
		}
	}
	out.Total, out.Allocated = present.Resources(total), present.Resources(total.Minus(free))
	for row := range v.Apps() {
		if !row.Deleting {
			out.Apps++
		}
		t := present.Trouble{Row: row}
		for k := range v.TasksOf(row.App.ID) {
			out.Tasks[present.TaskWord(k)]++
			out.TaskStatus[present.TaskStatus(k)]++
			t.Add(row.App, k)
		}
		if row.App.IsCommand() && backups.IsTrial(v, row.App.ID) { // its series says how it fares
			continue
		}
		t.Judge(v)
		t.TrialFrom, t.ReturnUntil = workloads.AttendTo(v, row)
		if d, ok := v.DeploymentOf(row.App.ID); ok && len(waits.Secrets(v, row)) > 0 {
			t.Stalled = d.StartedAt
		}
		if t.Stalled > 0 || t.TrialFrom+t.ReturnUntil > 0 || t.Unhealthy+t.Unreachable+t.Unready > 0 || t.FailsUntil() > 0 || t.Waiting > 0 || t.Failed > 0 {
			known.troubles = append(known.troubles, t)
		}
	}
	countUnlisted(v, &out)
	known.status = out
	return known
}

// countUnlisted counts the tasks of runs and the containers of frameworks.
func countUnlisted(v state.View, out *client.ClusterStatus) {
	for r := range v.ActiveRuns() {
		countTasks(v, r.App, out)
	}
	for row := range v.AllApps() {
		if row.App.Framework != nil {
			countTasks(v, row.App.ID, out)
		}
	}
}

func countTasks(v state.View, app dcos.AppID, out *client.ClusterStatus) {
	for k := range v.TasksOf(app) {
		out.Tasks[present.TaskWord(k)]++
		out.TaskStatus[present.TaskStatus(k)]++
	}
}

// canRaiseLevel reports whether every master supports a feature level above the
// cluster's.
func canRaiseLevel(c *client.ClusterStatus) bool {
	for _, m := range c.Masters {
		if m.Level <= c.Level {
			return false
		}
	}
	return c.Level > 0 && len(c.Masters) > 0
}

// noLeader returns what to do without a leader. That depends on how many masters
// answer this one.
func noLeader(masters []client.MasterStatus) problem.Reason {
	voters, alive := 0, 0
	for _, m := range masters {
		if m.Voter {
			voters++
		}
		if m.Voter && m.Alive {
			alive++
		}
	}
	if majority := voters/2 + 1; alive < majority {
		return problem.Reason{
			Kind: problem.NoLeader, What: "no master leads, changes are refused", Evidence: fmt.Sprintf("%d of %d masters answer and %d are needed", alive, voters, majority),
			Cure: "start the others again or, if they are lost for good, see docs/ops/lost-quorum.md (dcos master recover)",
		}
	}
	return problem.Reason{
		Kind: problem.NoLeader, What: fmt.Sprintf("this master knows no leader, though %d of %d masters answer", alive, voters),
		Cure: "try again in a few seconds, ask another master, and check that they reach each other's peer ports",
	}
}

// problems returns what an operator should look at, worst first. refused is the
// reason why changes are refused, or nil. A cluster with pools needs no node.
func problems(c *client.ClusterStatus, refused error, pools bool) []string {
	out := []string{}
	if c.Leader == "" {
		out = append(out, noLeader(c.Masters).String())
	} else if refused != nil {
		out = append(out, "changes are refused: "+problem.Words(refused, dcos.ErrUnavailable))
	}
	for _, m := range c.Masters {
		if m.Problem != "" {
			out = append(out, fmt.Sprintf("master %s (%s) %s", m.Name, m.API, m.Problem))
		}
	}
	if n := c.Nodes["lost"]; n > 0 {
		out = append(out, "lost: "+english.Count(n, "node"))
	}
	if n := c.Nodes["suspect"]; n > 0 {
		out = append(out, "not answering: "+english.Count(n, "node")+"; their tasks are not replaced yet")
	}
	if c.Nodes["active"] == 0 && !pools {
		out = append(out, "no agent is connected: no task can run; `dcos token create agent` prints the command that adds a machine")
	}
	if canRaiseLevel(c) {
		out = append(out, "the masters support a higher feature level than the cluster uses: finish the upgrade with `dcos upgrade finish`")
	}
	return append(out, c.Problems...) // the problems of services
}

// maxPortsNamed is the number of closed ports that are listed one by one.
const maxPortsNamed = 5

// closedNodes returns the nodes whose agents have a session, but whose own ports this
// master cannot reach.
func (s *server) closedNodes(v state.View) []*dcos.Node {
	var out []*dcos.Node
	for _, id := range s.ClosedPorts() {
		if n, ok := v.Node(id); ok && n.State == dcos.NodeActive {
			out = append(out, n)
		}
	}
	return out
}

// closedPorts returns a problem for each of these nodes.
func closedPorts(nodes []*dcos.Node) []string {
	var out []string
	for _, n := range nodes[:min(len(nodes), maxPortsNamed)] {
		out = append(out, fmt.Sprintf("node %s (%s): this master cannot connect to its port %s: open it for TCP from every master; until then its logs and `dcos task exec` are not available, and its tasks are replaced a minute later if it fails", n.ID, n.Hostname, n.Addr))
	}
	if more := len(nodes) - len(out); more > 0 {
		out = append(out, "the same applies to "+english.Count(more, "more node"))
	}
	return out
}
