package state

import (
	"slices"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

func size(cpus resource.Scalar, mib int64) dcos.Size {
	return dcos.Size{CPUs: cpus, Mem: resource.Whole(mib)}
}

// sizedApp asks for 1 CPU and that much memory, and may be right-sized.
func sizedApp(id string, instances uint32, mib int64) dcos.App {
	a := testApp(id, instances)
	a.Need.Mem, a.Rightsize = resource.Whole(mib), dcos.RightsizeAll
	return a
}

func bestEffortApp(id string, instances uint32, mib int64) dcos.App {
	a := testApp(id, instances)
	a.Need.Mem, a.Priority = resource.Whole(mib), dcos.PriorityBestEffort
	return a
}

// oneNode returns a cluster with the node n1, which has 4 CPUs and 4096 MiB.
func oneNode(t *testing.T, level uint64) *cluster {
	t.Helper()
	c := newCluster(t)
	c.must(InitCluster{Info: dcos.ClusterInfo{ID: "c", Level: level}})
	c.must(PutMaster{Master: dcos.Master{ID: 7, Name: "m7", Level: Level}})
	c.must(PutNode{Node: testNode("n1")})
	return c
}

// runOn starts an app with all its tasks on n1.
func (c *cluster) runOn(a dcos.App) []*dcos.Task {
	c.t.Helper()
	for _, k := range c.start(a) {
		c.place(k.ID, "n1")
		c.report(k.ID, dcos.TaskRunning)
	}
	return c.tasks(a.ID)
}

func (c *cluster) sizeCommand(id dcos.AppID, s dcos.Size) SetSizes {
	row, _ := c.s.View().App(id)
	return SetSizes{Items: []AppSize{{App: id, Config: row.App.LastConfigChange, Size: s}}}
}

func (c *cluster) setSize(id dcos.AppID, s dcos.Size) {
	c.t.Helper()
	c.must(c.sizeCommand(id, s))
}

func (c *cluster) wantFree(want dcos.Size) {
	c.t.Helper()
	if free, _ := c.s.View().Free("n1"); dcos.SizeOf(free) != want {
		c.t.Fatalf("%v is free, want %v", dcos.SizeOf(free), want)
	}
}

func (c *cluster) wantAllocated(id dcos.TaskID, want dcos.Size) {
	c.t.Helper()
	if k, _ := c.s.View().Task(id); dcos.SizeOf(k.Need) != want {
		c.t.Fatalf("task %s books %s, want %v", id, k.Need, want)
	}
}

func onN1(k *dcos.Task) Place { return Place{Items: []Placement{{Task: k.ID, Node: "n1"}}} }

func TestASizeBooksRunningTasksAnewAndChangesNothingElse(t *testing.T) {
	t.Parallel()
	c := oneNode(t, Level)
	before := c.runOn(sizedApp("/a", 3, 1000))
	c.setSize("/a", size(250, 200))
	c.wantFree(size(4000-750, 4096-600-800))
	for _, ch := range c.last.Changes {
		if ch.Table != TableApps && ch.Table != TableTasks {
			t.Errorf("a size changes the table %s", ch.Table)
		}
	}
	for i, k := range c.tasks("/a") {
		if was := before[i]; !k.Asked().Equal(was.Need) || k.Version != was.Version || k.Epoch != was.Epoch || k.Goal != dcos.GoalRun {
			t.Errorf("%+v has become %+v, which may use %s", was, k, k.Asked())
		}
	}
	if used, _ := c.s.View().Consumed(dcos.DefaultRole); dcos.SizeOf(used) != size(750, 600) {
		t.Errorf("the role consumes %s", used)
	}
	if c.setSize("/a", size(250, 200)); len(c.last.Changes) > 0 {
		t.Errorf("the same size again changes %v", c.last.Changes)
	}
	c.setSize("/a", size(9000, 0)) // both mean as asked
	c.wantFree(size(1000, 1096))
	if k := c.tasks("/a")[0]; k.Hold != nil {
		t.Errorf("a task that is booked as asked keeps %+v", k.Hold)
	}
	c.refuse(dcos.ErrInvalid, c.sizeCommand("/a", size(-1, 0)))
	c.refuse(dcos.ErrConflict, SetSizes{Items: []AppSize{{App: "/a", Config: 1, Size: size(1, 1)}}})
	c.refuse(dcos.ErrNotFound, SetSizes{Items: []AppSize{{App: "/none"}}})
}

func TestANodeKeepsRoomForTheLargestBurstOnly(t *testing.T) {
	t.Parallel()
	c := oneNode(t, Level)
	big, small := c.start(sizedApp("/big", 3, 3000)), c.start(sizedApp("/small", 1, 600))
	c.setSize("/big", size(100, 1000))
	c.setSize("/small", size(100, 90))
	c.place(big[0].ID, "n1")
	c.place(big[1].ID, "n1") // shares the room of the first
	c.wantFree(size(3800, 96))
	c.refuse(dcos.ErrExhausted, onN1(big[2]))
	c.refuse(dcos.ErrExhausted, onN1(c.start(testApp("/plain", 1))[0]))
	c.place(small[0].ID, "n1")
	c.wantFree(size(3700, 6))
	if got := c.s.View().Lendable("n1"); got != size(3700, 2006) {
		t.Errorf("%v is lendable, want the room for a burst too", got)
	}
	c.report(big[0].ID, dcos.TaskFinished)
	c.wantFree(size(3800, 1006))
	c.report(big[1].ID, dcos.TaskFinished)
	c.wantFree(size(3900, 4096-600))

	huge := c.start(sizedApp("/huge", 1, 4050))
	c.setSize("/huge", size(100, 10))
	c.refuse(dcos.ErrExhausted, onN1(huge[0])) // it could never take what it asks for
}

func TestASizeRisesBeyondANodeAndAQuota(t *testing.T) {
	t.Parallel()
	c := oneNode(t, Level)
	c.must(PutRole{Role: "eng"})
	c.must(PutQuota{Role: "eng", Quota: dcos.Quota{Limit: resource.Limit{CPUs: new(resource.Whole(3))}}})
	a := sizedApp("/a", 7, 100)
	a.Role = "eng"
	tasks := c.start(a)
	c.setSize("/a", size(400, 0))
	for _, k := range tasks[:6] {
		c.place(k.ID, "n1")
	}
	c.setSize("/a", size(900, 0))
	if got := slices.Collect(c.s.View().OvercommittedNodes()); !slices.Equal(got, []dcos.NodeID{"n1"}) {
		t.Errorf("overcommitted are %v", got)
	}
	c.refuse(dcos.ErrExhausted, onN1(tasks[6]))
	c.setSize("/a", size(600, 0))
	c.wantFree(size(400, 3496))
	c.must(PutNode{Node: testNode("n2")})
	c.refuse(dcos.ErrExhausted, Place{Items: []Placement{{Task: tasks[6].ID, Node: "n2"}}}) // the role is over its limit
}

func TestANewConfigurationKeepsTheSizeExceptForWhatItAsksMoreOf(t *testing.T) {
	t.Parallel()
	for want, change := range map[dcos.Size]func(*dcos.App){
		size(200, 300):   func(*dcos.App) {},
		size(200, 2000):  func(a *dcos.App) { a.Need.Mem *= 2 },
		size(2000, 250):  func(a *dcos.App) { a.Need.CPUs, a.Need.Mem = 2000, resource.Whole(250) },
		size(1000, 1000): func(a *dcos.App) { a.Rightsize = dcos.RightsizeOff },
	} {
		c, a := oneNode(t, Level), sizedApp("/a", 1, 1000)
		c.runOn(a)
		c.setSize("/a", size(200, 300))
		a.Cmd = "another"
		change(&a)
		c.must(AddTasks{App: "/a", Version: c.must(PutApp{App: a, Force: true}).Version, Count: 1, First: 1})
		c.wantAllocated(c.place(c.tasks("/a")[1].ID, "n1").ID, want)
	}
}

func TestAConfigurationThatReturnsToItsTasksInheritsNoSize(t *testing.T) {
	t.Parallel()
	c, a := oneNode(t, Level), sizedApp("/a", 1, 1000)
	c.runOn(a)
	a.Cmd = "smaller"
	d := c.must(PutApp{App: a, Force: true}).Deployment
	c.setSize("/a", size(200, 300))
	c.must(CancelDeployment{ID: d})
	if row, _ := c.s.View().App("/a"); row.Size != (dcos.Size{}) {
		t.Errorf("the size is %v", row.Size)
	}
}

func TestAtLevelFourANewConfigurationStartsFromWhatItAsksFor(t *testing.T) {
	t.Parallel()
	c := oneNode(t, 4)
	a := sizedApp("/a", 1, 1000)
	old := c.runOn(a)[0]
	c.setSize("/a", size(200, 300))
	a.Instances, a.Priority = 2, dcos.PriorityHigh
	c.must(PutApp{App: a, Force: true})
	c.must(RestartApp{App: "/a", Force: true})
	if row, _ := c.s.View().App("/a"); row.Size != size(200, 300) || c.s.View().PriorityOf(old) != dcos.PriorityHigh {
		t.Fatalf("after a scaling, another priority and a restart the size is %v", row.Size)
	}
	stale := c.sizeCommand("/a", size(100, 100))
	a.Cmd = "another"
	at := c.must(PutApp{App: a, Force: true}).Version
	c.refuse(dcos.ErrConflict, stale)
	c.must(AddTasks{App: "/a", Version: at, Count: 1, First: 1})
	next := c.place(c.tasks("/a")[1].ID, "n1")
	c.wantAllocated(next.ID, size(1000, 1000))
	c.wantAllocated(old.ID, size(200, 300))
	c.setSize("/a", size(100, 500))
	c.wantAllocated(next.ID, size(100, 500))
	c.wantAllocated(old.ID, size(200, 500)) // it only rises
}

func TestACancelledDeploymentReturnsToTheSizeAndKeepsTheSetting(t *testing.T) {
	t.Parallel()
	c := oneNode(t, Level)
	a := testApp("/a", 1)
	c.runOn(a)
	c.must(SetAppRightsize{App: "/a", Rightsize: dcos.RightsizeCPU})
	c.setSize("/a", size(200, 0))
	a.Cmd = "broken"
	c.must(CancelDeployment{ID: c.must(PutApp{App: a, Force: true}).Deployment})
	if row, _ := c.s.View().App("/a"); row.Size != size(200, 0) || row.App.Rightsize != dcos.RightsizeCPU || row.App.Cmd == "broken" {
		t.Errorf("size %v, setting %q, command %q", row.Size, row.App.Rightsize, row.App.Cmd)
	}
}

func TestTheSettingOfAnAppWinsOverItsRolesAndBoundsItsSize(t *testing.T) {
	t.Parallel()
	c := oneNode(t, Level)
	c.must(PutRole{Role: "eng"})
	c.must(PutRole{Role: "eng/db"})
	a := testApp("/a", 1)
	a.Role = "eng/db"
	k := c.runOn(a)[0]
	for _, step := range []struct {
		cmd  Command
		mode dcos.Rightsize
		from string
		want dcos.Size // at once, and after the size (100, 50)
		then dcos.Size
	}{
		{PutRole{Role: "eng"}, dcos.RightsizeOff, "", size(1000, 128), size(1000, 128)},
		{SetRoleRightsize{Role: "eng", Rightsize: dcos.RightsizeAll}, dcos.RightsizeAll, "role eng", size(1000, 128), size(100, 50)},
		{SetRoleRightsize{Role: "eng/db", Rightsize: dcos.RightsizeCPU}, dcos.RightsizeCPU, "role eng/db", size(100, 128), size(100, 128)},
		{SetAppRightsize{App: "/a", Rightsize: dcos.RightsizeAll}, dcos.RightsizeAll, "/a", size(100, 128), size(100, 50)},
		{PutApp{App: a}, dcos.RightsizeAll, "/a", size(100, 50), size(100, 50)}, // names no setting
		{SetAppRightsize{App: "/a", Rightsize: dcos.RightsizeRole}, dcos.RightsizeCPU, "role eng/db", size(100, 128), size(100, 128)},
		{SetRoleRightsize{Role: "eng/db", Rightsize: dcos.RightsizeOff}, dcos.RightsizeOff, "role eng/db", size(1000, 128), size(1000, 128)},
	} {
		c.must(step.cmd)
		row, _ := c.s.View().App("/a")
		if mode, from := c.s.View().RightsizeOf(row.App); mode != step.mode || from != step.from || row.App.Version != k.Version {
			t.Fatalf("after %+v: %s from %q at version %s", step.cmd, mode, from, row.App.Version)
		}
		c.wantAllocated(k.ID, step.want)
		c.setSize("/a", size(100, 50))
		c.wantAllocated(k.ID, step.then)
	}
	c.refuse(dcos.ErrInvalid, SetAppRightsize{App: "/a", Rightsize: "some"})
	c.refuse(dcos.ErrInvalid, SetRoleRightsize{Role: "new", Rightsize: "some"})
}

func TestOnlyAChangeToOrFromBestEffortReplacesTasks(t *testing.T) {
	t.Parallel()
	c := oneNode(t, Level)
	a := testApp("/a", 1)
	k := c.runOn(a)[0]
	for p, want := range map[dcos.Priority]bool{dcos.PriorityBestEffort: true, dcos.PriorityLow: false, dcos.PriorityCritical: false} {
		a.Priority = p
		if differs, restarts := c.s.View().Differs(&a); !differs || restarts != want {
			t.Errorf("priority %s: differs %v, restarts %v", p, differs, restarts)
		}
	}
	a.Priority = dcos.PriorityBestEffort
	c.must(PutApp{App: a, Force: true})
	if got := c.s.View().PriorityOf(k); got != dcos.PriorityNormal {
		t.Errorf("a task that is still guaranteed has the priority %s", got)
	}
	a.Priority = 3
	c.refuse(dcos.ErrInvalid, PutApp{App: a, Force: true})
}

func TestBestEffortTasksBorrowAndKeepNobodyWaiting(t *testing.T) {
	t.Parallel()
	c := oneNode(t, Level)
	c.runOn(testApp("/first", 2))
	loans := c.start(bestEffortApp("/loan", 6, 500))
	c.place(loans[0].ID, "n1")
	c.place(loans[1].ID, "n1")
	c.refuse(dcos.ErrExhausted, onN1(loans[2])) // without a figure, only what is not allocated
	c.runOn(testApp("/second", 2))
	c.wantFree(size(0, 4096-512))

	c.must(SetIdle{Items: []Idle{{Node: "n1", Size: size(3500, 9000)}}})
	if got := c.s.View().Lendable("n1"); got != size(1500, 3096) {
		t.Errorf("%v is lendable", got)
	}
	c.place(loans[2].ID, "n1")
	c.refuse(dcos.ErrExhausted, onN1(loans[3]))
	c.must(SetIdle{Items: []Idle{{Node: "n1"}}})
	if s := c.s.View().Slack("n1"); !s.Measured || s.Borrowed != size(3000, 1500) || c.s.View().Lendable("n1") != (dcos.Size{}) {
		t.Errorf("a node that lends nothing has %+v", s)
	}
	c.refuse(dcos.ErrInvalid, SetIdle{Items: []Idle{{Node: "n1", Size: size(-1, 0)}}})
	c.refuse(dcos.ErrNotFound, SetIdle{Items: []Idle{{Node: "n9"}}})
}

func TestAnIdleFigureDoesNotOutliveWhatItWasMeasuredOn(t *testing.T) {
	t.Parallel()
	rebooted := testNode("n1")
	rebooted.Boot = "boot-2"
	suspect := SetNodeState{Node: "n1", Boot: "boot-1", State: dcos.NodeSuspect}
	for _, cmds := range [][]Command{
		{SetIdle{Forget: []dcos.NodeID{"n1", "n9"}}},
		{PutNode{Node: rebooted}},
		{SetNodeState{Node: "n1", Boot: "boot-1", State: dcos.NodeLost}},
		{suspect, RemoveNode{Node: "n1"}},
		{suspect, RetireNode{Node: "n1"}},
	} {
		c := oneNode(t, Level)
		c.must(SetIdle{Items: []Idle{{Node: "n1", Size: size(1, 1)}}})
		c.must(All{Commands: cmds})
		if left := slices.Collect(c.s.View().IdleFigures()); len(left) > 0 {
			t.Errorf("after %+v there is %+v", cmds, left[0])
		}
	}
}

func TestASizedTaskIsResizedInPlaceIntoItsOwnRoomForABurst(t *testing.T) {
	t.Parallel()
	c := oneNode(t, Level)
	a := sizedApp("/a", 1, 4000)
	a.Resize = dcos.ResizeInPlace
	k := c.runOn(a)[0]
	c.setSize("/a", size(0, 100))
	a.Need.Mem = resource.Whole(4097)
	c.refuse(dcos.ErrExhausted, ResizeTasks{Tasks: []dcos.TaskID{k.ID}, Version: c.must(PutApp{App: a, Force: true}).Version})
	a.Need.Mem = resource.Whole(4096)
	c.must(ResizeTasks{Tasks: []dcos.TaskID{k.ID}, Version: c.must(PutApp{App: a, Force: true}).Version})
	c.wantAllocated(k.ID, size(1000, 4096))
}

func TestPrioritiesAndSizesComeWithTheUpgradeAndSurviveASnapshot(t *testing.T) {
	t.Parallel()
	c := oneNode(t, 3)
	old := c.runOn(testApp("/old", 1))[0]
	cmds := []Command{
		PutApp{App: sizedApp("/sized", 0, 1)},
		PutApp{App: bestEffortApp("/lent", 0, 1)},
		SetRoleRightsize{Role: dcos.DefaultRole, Rightsize: dcos.RightsizeCPU},
		SetAppRightsize{App: "/old", Rightsize: dcos.RightsizeAll},
		c.sizeCommand("/old", size(100, 28)),
		SetIdle{Items: []Idle{{Node: "n1", Size: size(2000, 2000)}}},
	}
	for _, cmd := range cmds {
		c.refuseWith(dcos.ErrConflict, cmd, "dcos upgrade finish")
	}
	c.must(RaiseLevel{Level: 4})
	for _, cmd := range cmds {
		c.must(cmd)
	}
	c.wantAllocated(old.ID, size(100, 28))
	c.runOn(bestEffortApp("/loan", 1, 500))
	v := reread(t, c.s.View()).View()
	want := dcos.Slack{Burst: resource.Whole(100), Borrowed: size(1000, 500), Idle: size(2000, 2000), Measured: true}
	if err := Check(v); err != nil || dump(v) != dump(c.s.View()) || v.Slack("n1") != want || v.BestEffortApps() != 2 {
		t.Errorf("the snapshot has %+v and %d best-effort apps, or other rows: %v", v.Slack("n1"), v.BestEffortApps(), err)
	}
}
