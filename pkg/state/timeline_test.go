package state

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func timelineCluster(t *testing.T, level uint64) *cluster {
	c := newCluster(t)
	c.must(InitCluster{Info: dcos.ClusterInfo{ID: "c", Level: level}})
	c.must(PutMaster{Master: dcos.Master{ID: 1, Name: "m1", Level: Level}})
	c.must(PutNode{Node: testNode("n1")})
	c.start(testApp("/a", 1))
	return c
}

func crashOf(k *dcos.Task, words string) TaskStatuses {
	return TaskStatuses{Node: k.Node, Statuses: []dcos.Status{{
		Task: k.ID, Epoch: k.Epoch, Seq: 9, State: dcos.TaskFailed, Reason: dcos.ReasonCommand, Exit: &dcos.Exit{Code: 3}, Remains: &dcos.Remains{Stderr: words},
	}}}
}

// crashAfter lets the task of /a die once.
func (c *cluster) crashAfter(pause time.Duration, words string) {
	c.now = c.now.Add(pause)
	k := c.place(c.tasks("/a")[0].ID, "n1")
	c.must(crashOf(k, words))
	c.must(RetryTasks{Tasks: []dcos.TaskID{k.ID}, Version: k.Version})
}

func (c *cluster) happened(prefix string) []*dcos.Happening {
	return slices.Collect(c.s.View().Happenings(prefix))
}

func TestTimelineHasOneRowForACrashLoopWithItsFirstAndLastTasks(t *testing.T) {
	t.Parallel()
	c := timelineCluster(t, Level)
	for i := range 50 {
		c.crashAfter(5*time.Minute, fmt.Sprint(i))
	}
	rows := c.happened("/a")
	if len(rows) != 1 || rows[0].Count != 50 {
		t.Fatalf("%d rows: %+v", len(rows), rows)
	}
	var words []string
	for _, d := range rows[0].Deaths {
		words = append(words, d.Remains.Stderr)
	}
	if got := strings.Join(words, " "); got != "0 46 47 48 49" {
		t.Errorf("the tasks that are kept: %s", got)
	}
}

func TestTimelineOfAYearIsBoundedAndEmptiesItself(t *testing.T) {
	t.Parallel()
	c := timelineCluster(t, Level)
	for range 365 {
		c.crashAfter(MaxTimeStep, "")
	}
	if rows := c.happened(""); len(rows) != maxOnShelf || rows[maxOnShelf-1].Last != c.now {
		t.Fatalf("%d rows", len(rows))
	}
	c.s = reread(t, c.s.View())
	for range maxHappeningAge/MaxTimeStep + 1 {
		c.now = c.now.Add(MaxTimeStep)
		c.do()
	}
	if n, used := len(c.happened("")), c.s.t.timeline.used(dcos.HappenedCrash); n != 0 || used != 0 {
		t.Errorf("%d rows and %d bytes are left", n, used)
	}
}

func TestTimelineGivesAFloodOnlyTheRoomOfItsKind(t *testing.T) {
	t.Parallel()
	c := timelineCluster(t, Level)
	c.crashAfter(0, "")
	c.apply(encode(t, Proposal{Principal: "ann", Commands: []Command{PutRole{Role: "eng"}}}))
	var twin *Store
	for round := range 3 {
		var cmds []Command
		for i := range 400 {
			n := testNode(fmt.Sprint("n", round, "-", i))
			cmds = append(cmds, PutNode{Node: n}, SetNodeState{Node: n.ID, Boot: n.Boot, State: dcos.NodeLost, Why: strings.Repeat("x", 1000)})
		}
		twin = reread(t, c.s.View())
		c.do(cmds...)
	}
	if _, _, err := twin.Apply(c.index, c.log[len(c.log)-1]); err != nil || twin.View().Hash() != c.s.View().Hash() {
		t.Errorf("a master that began from a snapshot has dropped other rows: %v", err)
	}
	if first, last := len(c.happened("n0-")), len(c.happened("n2-")); first >= 800 || last != 800 || c.s.t.timeline.used(dcos.HappenedNodeLost) > roomOfKind {
		t.Errorf("%d rows of the first round, %d of the last", first, last)
	}
	if len(c.happened("/a")) != 1 || len(slices.Collect(c.s.View().Audit())) != 1 {
		t.Error("the crash or the user's change is gone")
	}
}

func TestTimelineBeginsWithItsFeatureLevel(t *testing.T) {
	t.Parallel()
	c := timelineCluster(t, timelineLevel-1)
	end := crashOf(c.place(c.tasks("/a")[0].ID, "n1"), "words")
	c.refuse(dcos.ErrConflict, end)
	c.refuse(dcos.ErrConflict, NoteLeader{Master: 1})
	if c.s.View().KeepsRemains(&end.Statuses[0]) || len(c.happened("")) > 0 {
		t.Error("there is a timeline below its level")
	}
	c.must(RaiseLevel{Level: timelineLevel})
	keeps := c.s.View().KeepsRemains(&end.Statuses[0])
	if c.must(end); !keeps || len(c.happened("")) != 1 {
		t.Error("there is no timeline after the upgrade")
	}
}

func TestTimelineTellsUnwantedEndsFromWantedOnes(t *testing.T) {
	t.Parallel()
	for _, one := range []struct {
		stopped bool
		state   dcos.TaskState
		reason  dcos.Reason
		want    dcos.HappeningKind
	}{
		{true, dcos.TaskKilled, "", ""},
		{true, dcos.TaskFailed, dcos.ReasonCommand, ""},
		{false, dcos.TaskFinished, "", dcos.HappenedCrash},
		{false, dcos.TaskKilled, dcos.ReasonHealth, dcos.HappenedCrash},
		{false, dcos.TaskKilled, dcos.ReasonEvicted, dcos.HappenedEviction},
		{false, dcos.TaskLost, dcos.ReasonReboot, dcos.HappenedTaskLost},
	} {
		c := timelineCluster(t, Level)
		k := c.place(c.tasks("/a")[0].ID, "n1")
		if one.stopped {
			c.must(StopTasks{Tasks: []dcos.TaskID{k.ID}})
		}
		end := crashOf(k, "")
		end.Statuses[0].State, end.Statuses[0].Reason = one.state, one.reason
		c.refuse(dcos.ErrNotFound, All{Commands: []Command{end, RemoveUser{ID: "nobody"}}})
		c.must(end)
		var got dcos.HappeningKind
		for _, h := range c.happened("/a") {
			got += h.Kind
		}
		if got != one.want {
			t.Errorf("%+v: got %q", one, got)
		}
	}
}

func TestTimelineSaysWhatTheClusterHasDone(t *testing.T) {
	t.Parallel()
	c := timelineCluster(t, Level)
	says := func(cmd Command, want ...string) {
		t.Helper()
		c.now = c.now.Add(time.Minute)
		c.must(cmd)
		var got []string
		for _, ch := range c.last.Changes {
			if h, ok := ch.New.(*dcos.Happening); ok {
				got = append(got, h.Text)
			}
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%T (-want +got):\n%s", cmd, diff)
		}
	}
	says(PutApp{App: testApp("/a", 2), Force: true}, "the deployment of /a was superseded after 1m0s")
	d, _ := c.s.View().DeploymentOf("/a")
	says(CancelDeployment{ID: d.ID}, "the deployment of /a was cancelled by dcos")
	d, _ = c.s.View().DeploymentOf("/a")
	says(AdvanceDeployment{ID: d.ID, Step: 1}, "the deployment of /a finished after 1m0s")
	says(PutApp{App: scaledApp("a")})
	scale := c.scaling(3)
	scale.Why = "it is busy"
	says(scale, fmt.Sprintf("scaled %s from %d to 3: it is busy", scale.App, scale.From))
	says(SetNodeState{Node: "n1", Boot: "boot-1", State: dcos.NodeLost, Why: "silent"}, "node n1.example was lost: silent")
	says(PutNode{Node: testNode("n1")}, "node n1.example is back after 1m0s")
	says(PutNode{Node: testNode("n1")})
	says(NoteLeader{Master: 1}, "master m1 took the lead")
	says(PutBackups{Series: dcos.BackupSeries{ID: "a-1", Of: "/a", App: new(testApp("/a", 1)), Keep: 1, Problem: "no bucket"}}, "a backup of /a failed: no bucket")

	s := dcos.Service{ID: "/db", Target: 1, Runs: 1, Plans: []dcos.Plan{{Name: "deploy", Run: 1, Config: 1, StartedAt: c.now, Phases: []dcos.Phase{{Steps: []dcos.Step{{Kind: dcos.StepRun, Pod: "node", Attempt: 1, State: dcos.StepStarted}}}}}}}
	says(PutService{Service: s, Add: &dcos.ServiceConfig{Service: "/db", Number: 1}}, "/db began its plan deploy")
	s.CreatedAt = c.now
	s.Revision, s.Plans[0].Phases[0].Steps[0].State = 1, dcos.StepFailed
	says(PutService{Service: s}, "/db failed at node-0 in its plan deploy")
	s.Revision, s.Plans[0].EndedAt, s.Plans[0].Phases[0].Steps[0].State = 2, c.now, dcos.StepSkipped
	says(PutService{Service: s}, "/db finished its plan deploy after 3m0s")
}

// BenchmarkLoseNodes loses 300 nodes with 9,000 tasks of 1,000 apps, ten nodes an entry, without
// and with the timeline.
func BenchmarkLoseNodes(b *testing.B) {
	for _, level := range []uint64{timelineLevel - 1, timelineLevel} {
		c := newCluster(b)
		c.must(InitCluster{Info: dcos.ClusterInfo{ID: "c", Level: level}})
		var cmds, losses []Command
		for i := range 300 {
			n := testNode(fmt.Sprint("n", i))
			n.Total.CPUs *= 10
			cmds, losses = append(cmds, PutNode{Node: n}), append(losses, SetNodeState{Node: n.ID, Boot: n.Boot, State: dcos.NodeLost})
		}
		for i := range 1000 {
			a := testApp(fmt.Sprint("/app", i), 9)
			cmds = append(cmds, PutApp{App: a}, AddTasks{App: a.ID, Version: c.now, Count: 9})
		}
		c.do(cmds...)
		var place Place
		for k := range c.s.View().Tasks() {
			place.Items = append(place.Items, Placement{Task: k.ID, Node: dcos.NodeID(fmt.Sprint("n", len(place.Items)*37%300))})
		}
		for some := range slices.Chunk(place.Items, 3000) {
			c.must(Place{Items: some})
		}
		b.Run(fmt.Sprint("level", level), func(b *testing.B) {
			for b.Loop() {
				s := newStore(c.s.t.copy())
				for some := range slices.Chunk(losses, 10) {
					if _, _, err := s.Apply(s.t.index+1, EncodeEntry(c.now, encode(b, Proposal{Commands: some}))); err != nil {
						b.Fatal(err)
					}
				}
			}
		})
	}
}
