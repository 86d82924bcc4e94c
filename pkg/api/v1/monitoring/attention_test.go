package monitoring

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/api/v1/present"
	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/problem"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

func awayNode(i int, zone string, is dcos.NodeState, since dcos.Time) *dcos.Node {
	n := apitest.Node(fmt.Sprintf("n%04d", i))
	n.Zone, n.State, n.Since = zone, is, since
	return &n
}

func TestNodesThatStopAnsweringTogetherAreOneProblem(t *testing.T) {
	t.Parallel()
	const day, second = dcos.Time(24 * 3600 * 1000), dcos.Time(1000)
	known := census{zones: map[string]int{"a": 5, "b": 1000}, away: []*dcos.Node{awayNode(0, "a", dcos.NodeLost, day)}}
	for i := range 1000 {
		is := dcos.NodeLost
		if i%100 == 0 {
			is = dcos.NodeSuspect
		}
		known.away = append(known.away, awayNode(1000-i, "b", is, 2*day+dcos.Time(i)*second))
	}
	rows := nodeAttention(&known, &client.ClusterStatus{Nodes: map[string]int{"active": 4}})
	if len(rows) != 2 || rows[0].Title != "Node n0000.example stopped answering" || !strings.HasSuffix(rows[0].Cause, "Its tasks are replaced on other nodes.") {
		t.Fatalf("%d problems: %+v", len(rows), rows)
	}
	r := rows[1]
	if r.Title != "1,000 nodes stopped answering" || r.Count != 1000 || len(r.IDs) != 1000 || r.Severity != "bad" || r.Since != (2*day).String() {
		t.Errorf("%+v", r)
	}
	if want := "These are all nodes of zone b. Tasks of 990 lost nodes are replaced on other nodes."; r.Cause != want {
		t.Errorf("cause %q, want %q", r.Cause, want)
	}
}

// failToStart makes the newest tasks of an app fail twice because of its image.
func failToStart(t *testing.T, w *v1test.World, id dcos.AppID, message string) {
	t.Helper()
	w.App(t, `{"id":"`+string(id)+`","cmd":"sleep 1","cpus":0.01,"mem":1,"backoffSeconds":1,"backoffFactor":100}`)
	row, _ := w.View().App(id)
	w.Do(state.AddTasks{App: id, Version: row.App.Version, Count: 1})
	for range 2 {
		for k := range w.View().TasksOf(id) {
			w.Do(state.Place{Items: []state.Placement{{Task: k.ID, Node: "n1", Ports: []uint16{31050}}}})
			k, _ = w.View().Task(k.ID)
			w.Do(state.TaskStatuses{Node: k.Node, Statuses: []dcos.Status{{
				Task: k.ID, Epoch: k.Epoch, State: dcos.TaskFailed, Seq: k.StatusSeq + 1, At: w.State().Time(), Reason: dcos.ReasonImage, Message: message,
			}}})
			w.Do(state.RetryTasks{Tasks: []dcos.TaskID{k.ID}, Version: k.Version})
		}
	}
}

func TestServicesWithTheSameErrorAreOneProblem(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	for _, id := range []dcos.AppID{"/a", "/b", "/c"} {
		failToStart(t, w, id, "pull web:2\nregistry.example: no such image")
	}
	w.Crash(t, "/loop")
	w.Crash(t, "/other")
	s, err := w.Admin.Cluster(t.Context())
	if err != nil || len(s.Attention) != 3 {
		t.Fatalf("%+v, %v", s.Attention, err)
	}
	same := s.Attention[0]
	if same.Title != "3 apps are crashing with the same error" || !slices.Equal(same.IDs, []string{"/a", "/b", "/c"}) || same.LastError != "registry.example: no such image" || !strings.HasPrefix(same.Act, "Fix what the error names") {
		t.Errorf("%+v", same)
	}
	if k, ok := w.View().Task(dcos.TaskID(same.Task)); !ok || k.App != "/c" {
		t.Errorf("the newest failed task is %q", same.Task)
	}
	one := v1test.Find(t, s.Attention, "/loop is crashing")
	if one.LastError != "exited with code 3" || one.Command != "dcos why /loop" || one.Since == "" || one.Count != 1 {
		t.Errorf("%+v", one)
	}
	if want := same.Title + ", and 2 more problems."; s.Headline != want {
		t.Errorf("headline %q, want %q", s.Headline, want)
	}
}

func TestAnAppThatEndsWellAgainAndAgainNeedsAttention(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	w.App(t, `{"id":"/ends","cmd":"true","cpus":0.1,"backoffSeconds":1,"backoffFactor":100}`)
	for range 2 {
		id := w.Run("/ends", "n1")[0]
		w.Status(id, dcos.TaskFinished)
		k, _ := w.View().Task(id)
		w.Do(state.RetryTasks{Tasks: []dcos.TaskID{id}, Version: k.Version})
	}
	s, err := w.Admin.Cluster(t.Context())
	if err != nil || len(s.Attention) != 1 || s.Attention[0].Title != "/ends keeps exiting" || s.Attention[0].Severity != "warn" {
		t.Errorf("%+v, %v", s.Attention, err)
	}
	if row, err := w.Admin.Service(t.Context(), "/ends"); err != nil || row.Status != "crashing" || row.Condition != "" {
		t.Errorf("%+v, %v", row, err)
	}
}

func TestServicesThatLackTheSameResourceAreOneProblem(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	for i, mem := range []int{9000, 20000, 50000} {
		id := dcos.AppID(fmt.Sprintf("/large%d", i))
		w.App(t, fmt.Sprintf(`{"id":%q,"cmd":"sleep 1","cpus":1,"mem":%d,"instances":2}`, id, mem))
		w.Do(state.AddTasks{App: id, Version: v1test.MustApp(w, id).Version, Count: 2})
	}
	for range 3 { // each command takes a second
		w.Do(state.PutNode{Node: apitest.Node("n1")})
	}
	s, err := w.Admin.Cluster(t.Context())
	if err != nil || len(s.Attention) != 1 {
		t.Fatalf("%+v, %v", s.Attention, err)
	}
	r := s.Attention[0]
	if r.Title != "3 apps have no room for 6 instances" || r.Severity != "warn" || r.Since == "" {
		t.Errorf("%+v", r)
	}
	if want := "No node has 9000 MiB of memory free, which the smallest of them needs; the most is 8192."; r.Cause != want {
		t.Errorf("cause %q, want %q", r.Cause, want)
	}
	w.Do(state.DrainNode{Node: "n1"})
	if s, err = w.Admin.Cluster(t.Context()); err != nil || len(s.Attention) != 1 || s.Attention[0].Command != "dcos node drain n1 --undo" {
		t.Errorf("without a node that accepts tasks: %+v, %v", s.Attention, err)
	}
}

func TestAttentionLeavesOutWhatAUserMayNotRead(t *testing.T) {
	t.Parallel()
	rows := []client.Attention{{Of: "service"}, {Of: "node"}, {Of: "master"}}
	got := visible(rows, func(of string) bool { return of != "service" })
	if len(got) != 2 || got[0].Of != "node" || len(rows) != 3 {
		t.Errorf("%+v", got)
	}
}

func TestProblemsOfOneKindBeyondALimitShareARow(t *testing.T) {
	t.Parallel()
	var rows []client.Attention
	for i := range 100 {
		rows = append(rows, client.Attention{Kind: problem.Crashing, Of: "service", Count: 1, IDs: []string{fmt.Sprint("/", i)}, Since: fmt.Sprint(1000 + i)})
	}
	rows = append(rows, client.Attention{Kind: problem.NoRoom, Of: "service"})
	got := forPeople(apitest.New().View(), rows, 1, false)
	if len(got) != present.MaxAlike+1 || got[present.MaxAlike].Kind != problem.NoRoom {
		t.Fatalf("%d rows: %+v", len(got), got)
	}
	if last := got[present.MaxAlike-1]; last.Title != "91 more apps are crashing" || len(last.IDs) != present.MaxNamed || last.IDs[0] != "/9" || last.Since != "1009" {
		t.Errorf("%+v", last)
	}
	if len(rows) != 101 || rows[9].Title != "" {
		t.Errorf("the rows themselves have changed")
	}
}

func TestProblemsOfMastersSayWhatHelps(t *testing.T) {
	t.Parallel()
	c := client.ClusterStatus{Masters: []client.MasterStatus{{Name: "m1", Voter: true, Alive: true}, {Name: "m2", Voter: true, Problem: "does not answer", Reason: client.Reason{What: "does not answer"}}, {Name: "m3", Voter: true, Problem: "has a full disk: free space there", Reason: client.Reason{What: "has a full disk", Cure: "free space there"}}}}
	rows := masterAttention(&c, nil)
	if len(rows) != 3 || rows[0].Kind != problem.NoLeader || !strings.Contains(rows[0].Act, "tart the others again") {
		t.Fatalf("%+v", rows)
	}
	if rows[1].Title != "Master m2 does not answer" || rows[1].Act == "" || rows[2].Title != "Master m3 has a full disk" || rows[2].Act != "Free space there." {
		t.Errorf("%+v", rows[1:])
	}
}

func TestTheClustersRowIsSentAnewWhenAnAppIsFoundToHaveNoRoom(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	w.App(t, `{"id":"/large","cmd":"sleep 1","cpus":1000}`)
	w.Do(state.AddTasks{App: "/large", Version: v1test.MustApp(w, "/large").Version, Count: 1})
	now := w.View().Time().Std()
	s := &server{Server: endpoint.NewServer(endpoint.Config{
		State: w.State(), Leader: func() dcos.MasterID { return 1 }, Term: func() dcos.Term { return 1 }, Alive: func(dcos.MasterID) bool { return true },
		LowDisk: func(dcos.MasterID) bool { return false }, Refuses: func() error { return nil }, ClosedPorts: func() []dcos.NodeID { return nil },
		ClusterKeys: func() *auth.ClusterKeys { return nil },
	})}
	s.State.Now = func() time.Time { return now }
	st := &stream{s: s, view: w.View(), topics: map[string]bool{"cluster": true}, dirty: map[rowKey]bool{}, sees: present.Sight{Cluster: true, Apps: dcos.NewScope("/")}}
	flush := time.NewTimer(time.Hour)
	defer flush.Stop()
	if row := st.cluster(); len(row.Attention) > 0 {
		t.Fatalf("%+v", row.Attention)
	}
	now = now.Add(present.PlaceWithin)
	st.lookAtServices(flush)
	if row := st.cluster(); !st.dirty[rowKey{"cluster", clusterKey}] || len(row.Attention) != 1 || st.clusterChange != dcos.TimeOf(now).Add(clusterAtLeast) {
		t.Errorf("rows to send %v; %+v; next change %v", st.dirty, row.Attention, st.clusterChange)
	}
}

// BenchmarkAttention measures the cluster's row with 5,000 nodes, 50,000 tasks and 2,000
// apps, none of which has room: count and services are made once for each index, page is
// what each page costs after that.
func BenchmarkAttention(b *testing.B) {
	c := apitest.New()
	var cmds []state.Command
	for i := range 5000 {
		n := apitest.Node(fmt.Sprintf("n%04d", i))
		n.Total.CPUs = resource.Whole(32)
		cmds = append(cmds, state.PutNode{Node: n})
	}
	for i := range 2000 {
		a := dcos.App{ID: dcos.AppID(fmt.Sprintf("/team%d/app%d", i%20, i)), Cmd: "sleep 1", Instances: 25, Need: resource.Set{CPUs: resource.Whole(1), Mem: resource.Whole(10)}}
		if i%5 == 0 {
			a.Need.CPUs = resource.Whole(100)
		}
		cmds = append(cmds, state.PutApp{App: a})
	}
	c.Do(state.All{Commands: cmds})
	cmds = nil
	for row := range c.View().Apps() {
		cmds = append(cmds, state.AddTasks{App: row.App.ID, Version: row.App.Version, Count: 25})
	}
	c.Do(state.All{Commands: cmds})
	v := c.View()
	known := countAll(v)
	b.Run("count", func(b *testing.B) {
		for b.Loop() {
			countAll(v)
		}
	})
	now := v.Time().Add(time.Hour)
	services := serviceAttention(v, known, now)
	b.Run("services", func(b *testing.B) {
		for b.Loop() {
			services = serviceAttention(v, known, now)
		}
	})
	b.Run("page", func(b *testing.B) {
		rows := 0
		for b.Loop() {
			rows = len(forPeople(v, worstFirst(slices.Clone(services)), now, false))
		}
		b.ReportMetric(float64(rows), "rows")
	})
}

func TestNoLeaderIsExplainedByWhoAnswers(t *testing.T) {
	t.Parallel()
	masters := func(alive ...bool) (out []client.MasterStatus) {
		for _, a := range alive {
			out = append(out, client.MasterStatus{Voter: true, Alive: a})
		}
		return append(out, client.MasterStatus{Alive: true}) // a learner has no vote
	}
	for _, tt := range []struct {
		masters []client.MasterStatus
		want    string
	}{
		{masters(true, false, false), "1 of 3 masters answer and 2 are needed; start the others again or, if they are lost for good, see docs/ops/lost-quorum.md"},
		{masters(true, true, false), "2 of 3 masters answer: try again in a few seconds, ask another master"},
	} {
		got := problems(&client.ClusterStatus{Masters: tt.masters}, nil, false)
		if !strings.Contains(got[0], tt.want) {
			t.Errorf("%q, want %q", got[0], tt.want)
		}
	}
}
