package v1

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/monitoring/waits"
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
		judge = s.stoppedAt(s.timeOf(v, r))
	}
	out := judge.statusFor(v, seenBy(api.PrincipalOf(r.Context())))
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
	then := &server{Config: s.Config}
	then.State.Now = at.Std
	// The history does not record these, and today's failures do not belong in it.
	then.Alive, then.LowDisk = func(dcos.MasterID) bool { return true }, func(dcos.MasterID) bool { return false }
	then.Refuses, then.ClosedPorts = func() error { return nil }, func() []dcos.NodeID { return nil }
	then.Usage = noUsage
	return then
}

func (s *server) masters(w http.ResponseWriter, r *http.Request) error {
	return page(s, w, r, state.View.Masters, func(m *dcos.Master) string { return masterID(m.ID) }, s.masterRow, map[string]api.Column[client.MasterStatus]{
		"id":   text(func(m client.MasterStatus) string { return m.ID }),
		"name": text(func(m client.MasterStatus) string { return m.Name }),
	})
}

func masterID(id dcos.MasterID) string { return fmt.Sprintf("%016x", uint64(id)) }

const diskAlmostFull = "has a disk that is almost full"

func (s *server) masterRow(_ state.View, m *dcos.Master) client.MasterStatus {
	leads := m.ID == s.Leader()
	row := client.MasterStatus{
		ID: masterID(m.ID), Name: m.Name, API: m.API, Peer: m.Peer, Voter: m.Voter,
		Leader: leads, Alive: leads || s.Alive(m.ID), Version: m.Version, Level: m.Level,
	}
	switch {
	case !row.Alive:
		row.Problem = "does not answer"
	case m.Low || s.LowDisk(m.ID):
		row.Problem = diskAlmostFull + ", with less than disk_reserve_mb left: free space there; changes are refused once this is so on a majority of the masters"
	case m.Behind != 0:
		row.Problem = fmt.Sprintf("has not followed the log since %s: check that the other masters reach %s, then check its disk and its log (journalctl -u dcos)", m.Behind, m.Peer)
	}
	return row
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
func (s *server) clusterStatus(v state.View, who sight) client.ClusterStatus {
	now, known := s.State.Time(), s.status.at(v)
	out := s.withMasters(v, known)
	out.Problems = serviceProblems(&out, known.troubles, now)
	out.Problems = append(problems(&out, s.Refuses(), known.pools), closedPorts(s.closedNodes(v))...)
	if n := len(known.firewalled); n > 0 {
		out.Problems = append(out.Problems, "the firewall of "+count(n, "node")+" drops the traffic of tasks with their own network: run `dcos doctor`")
	}
	if who.sees(ofPool) {
		out.Rented = rentedRow(v, now)
	}
	rows := visible(s.findProblems(v, known, &out), who.sees)
	if len(who.apps) > 0 && !who.apps.All() {
		rows = worstFirst(append(rows, s.ownProblems(v, known, who.apps, now)...))
	}
	out.Attention = forPeople(v, rows, now, !who.apps.All())
	out.Headline = headline(&out)
	return out
}

// withMasters returns the status of a census with what this master knows of the masters.
func (s *server) withMasters(v state.View, known *census) client.ClusterStatus {
	out := known.status
	out.Version, out.Term = s.Version.Version, uint64(s.Term())
	out.Masters = rowsOf(v, v.Masters(), s.masterRow)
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
		if at := known.troubles[i].nextChange(now); at != 0 && (next == 0 || at < next) {
			next = at
		}
	}
	rows := serviceAttention(v, known, now)
	if soon := now.Add(poolWordsLast); known.pools && len(rows) > 0 {
		next = min(cmp.Or(next, soon), soon)
	}
	if known == m.known {
		m.services, m.of, m.next, m.made = rows, known, next, now
	}
	return rows, next
}

func countAll(v state.View) *census {
	known := &census{zones: map[string]int{}, routes: routeAttention(v), pools: v.HasPools()}
	out := client.ClusterStatus{Index: uint64(v.Index()), Nodes: map[string]int{}, Tasks: map[string]int{}, NodeStatus: map[string]int{}, TaskStatus: map[string]int{}}
	if c, ok := v.Cluster(); ok {
		out.ID, out.Name, out.Level = c.ID, c.Name, c.Level
	}
	var total, free resource.Set
	for n := range v.Nodes() {
		if switchedOff(v, n) {
			out.Nodes[stateOff]++
			out.NodeStatus[stateOff]++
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
		out.NodeStatus[nodeStatus(nodeWord(n, tasks))]++
		left := v.FreeAmounts(n)
		known.addNode(v, n, left)
		if n.State != dcos.NodeLost {
			total, free = plusWithoutPorts(total, n.Total), plusWithoutPorts(free, left)
		}
	}
	out.Total, out.Allocated = resources(total), resources(total.Minus(free))
	for row := range v.Apps() {
		if !row.Deleting {
			out.Apps++
		}
		t := trouble{row: row}
		for k := range v.TasksOf(row.App.ID) {
			out.Tasks[taskWord(k)]++
			out.TaskStatus[taskStatus(k)]++
			t.add(row.App, k)
		}
		t.judge(v)
		t.trialFrom, t.returnUntil = attendTo(v, row)
		if d, ok := v.DeploymentOf(row.App.ID); ok && len(waits.Secrets(v, row)) > 0 {
			t.stalled = d.StartedAt
		}
		if t.stalled > 0 || t.trialFrom+t.returnUntil > 0 || t.unhealthy+t.unreachable+t.unready > 0 || t.failsUntil() > 0 || t.waiting > 0 || t.failed > 0 {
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
		out.Tasks[taskWord(k)]++
		out.TaskStatus[taskStatus(k)]++
	}
}

// plusWithoutPorts adds resources of different nodes, whose ports cannot be added.
func plusWithoutPorts(a, b resource.Set) resource.Set {
	a.Ports, b.Ports = nil, nil
	return a.Plus(b)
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
func noLeader(masters []client.MasterStatus) string {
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
		return fmt.Sprintf("no master leads, changes are refused: %d of %d masters answer and %d are needed; start the others again or, if they are lost for good, see docs/ops/lost-quorum.md (dcos master recover)", alive, voters, majority)
	}
	return fmt.Sprintf("this master knows no leader, though %d of %d masters answer: try again in a few seconds, ask another master, and check that they reach each other's peer ports", alive, voters)
}

// problems returns what an operator should look at, worst first. refused is the
// reason why changes are refused, or nil. A cluster with pools needs no node.
func problems(c *client.ClusterStatus, refused error, pools bool) []string {
	out := []string{}
	if c.Leader == "" {
		out = append(out, noLeader(c.Masters))
	} else if refused != nil {
		out = append(out, "changes are refused: "+strings.TrimPrefix(refused.Error(), dcos.ErrUnavailable.Error()+": "))
	}
	for _, m := range c.Masters {
		if m.Problem != "" {
			out = append(out, fmt.Sprintf("master %s (%s) %s", m.Name, m.API, m.Problem))
		}
	}
	if n := c.Nodes["lost"]; n > 0 {
		out = append(out, "lost: "+count(n, "node"))
	}
	if n := c.Nodes["suspect"]; n > 0 {
		out = append(out, "not answering: "+count(n, "node")+"; their tasks are not replaced yet")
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
		out = append(out, "the same applies to "+count(more, "more node"))
	}
	return out
}
