package state

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

func TestFrameworksNeedLevelFourAndGoOnAfterASnapshot(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.must(InitCluster{Info: dcos.ClusterInfo{ID: "c", Level: 3}})
	c.must(PutMaster{Master: dcos.Master{ID: 7, Name: "m7", Level: 4}})
	c.must(PutNode{Node: testNode("n1")})
	c.place(c.start(testApp("/old", 1))[0].ID, "n1")
	subscribe := SubscribeFramework{Framework: testFramework("f", 0)}
	c.refuse(dcos.ErrConflict, subscribe)
	c.refuse(dcos.ErrConflict, ChangeResources{Node: "n1", Operation: reserve(disk(1, "eng"))})
	c.must(RaiseLevel{Level: 4})
	c.must(subscribe)
	c.must(c.accept(reserve(disk(10, "eng")), create(volume("v", 10)), commandTask("a", milliCPUs(1000), volume("v", 10)), inExecutor("e", "b", milliCPUs(500))))
	c.status("a", dcos.Status{State: dcos.TaskRunning})
	c.checkSnapshot()
	c.s = reread(t, c.s.View())
	c.wantFreeCPUs(1400)
	c.status("a", dcos.Status{State: dcos.TaskFinished})
	c.must(c.says("b", 1, dcos.MesosFinished))
	c.wantUpdates("a", "STARTING RUNNING FINISHED")
	c.wantFreeCPUs(2900)
	c.wantUnused("eng: disk:10 v")
}

func TestANewSubscriptionKeepsTheOwnerAndOutdatesTheOldOne(t *testing.T) {
	t.Parallel()
	c := frameworkCluster(t, 0)
	again := testFramework("f", dcos.CapGPUResources)
	again.Session, again.Owner, again.Name, again.Checkpoint = 2, "bob", "other", true
	c.must(DisconnectFramework{ID: "f", Session: 1})
	if f, _ := c.s.View().Framework("f"); f.DisconnectedAt != c.now {
		t.Errorf("disconnected at %q", f.DisconnectedAt)
	}
	c.must(SubscribeFramework{Framework: again})
	c.must(DisconnectFramework{ID: "f", Session: 1})
	if f, _ := c.s.View().Framework("f"); f.Owner != "ann" || f.Path != "/frameworks/my-framework" || f.Checkpoint || f.Name != "other" || f.DisconnectedAt != 0 {
		t.Errorf("after a second subscription: %+v", f)
	}
	stale := c.accept(commandTask("a", milliCPUs(1)))
	stale.Session = 1
	c.refuse(dcos.ErrConflict, stale)
	c.refuse(dcos.ErrConflict, TeardownFramework{ID: "f", Session: 1})
	c.refuse(dcos.ErrInvalid, UpdateFramework{Framework: again})
	again.Checkpoint, again.Roles = false, nil
	c.must(UpdateFramework{Framework: again})
	c.refuse(dcos.ErrConflict, c.accept(commandTask("a", milliCPUs(1))))
	again.Principal = "new"
	c.refuse(dcos.ErrInvalid, SubscribeFramework{Framework: again})
	for _, bad := range []dcos.Framework{{}, {ID: "a/b"}, {ID: "g", Roles: []dcos.RoleID{"a", "a"}}, {ID: "g", Path: "/shop"}, {ID: "g", FailoverMillis: -1}} {
		c.refuse(dcos.ErrInvalid, SubscribeFramework{Framework: bad})
	}
}

func TestACommandGoesThroughMesosStatesAndLeavesOnlyItsHistory(t *testing.T) {
	t.Parallel()
	c := frameworkCluster(t, 0)
	c.must(c.accept(commandTask("a", milliCPUs(1000))))
	k := c.container("a")
	c.wantFreeCPUs(3000)
	if len(slices.Collect(c.s.View().Apps())) != 0 || !k.App.OfFramework() {
		t.Errorf("the app %s is listed, or has another form", k.App)
	}
	for _, cmd := range []Command{DeleteApp{App: k.App}, RestartApp{App: k.App}, PutApp{App: testApp(string(k.App), 1)}, AddTasks{App: k.App, Version: k.Version, Count: 1, First: 1}} {
		c.refuse(dcos.ErrConflict, cmd)
	}
	c.status("a", dcos.Status{State: dcos.TaskFailed, Reason: dcos.ReasonCommand, Exit: &dcos.Exit{Code: 3}})
	c.wantFreeCPUs(4000)
	if _, ok := c.last.View.App(k.App); !ok {
		t.Error("readers of the change feed do not find the app of the ended task")
	}
	c.must(Acknowledge{Framework: "f", Tasks: []Ack{{ID: "a", Update: c.task("a").Updates[1].ID}, {ID: "unknown"}}})
	c.refuse(dcos.ErrInvalid, c.accept(commandTask("a", milliCPUs(1))))
	c.wantUpdates("a", "STARTING RUNNING FAILED/COMMAND_EXECUTOR_FAILED")
	v := c.s.View()
	if was, ok := v.RecordedTask(k.ID); !ok || was.State != dcos.TaskFailed || was.Exit.Code != 3 || was.Node != "n1" || v.t.apps.Len()+v.t.tasks.Len()+v.t.versions.Len() != 0 {
		t.Errorf("the history has %+v, and %d apps are left", was, v.t.apps.Len())
	}
	c.must(c.accept(commandTask("a", milliCPUs(1))))
}

func TestEachOperationHasItsOutcomeAndARepeatChangesNothing(t *testing.T) {
	t.Parallel()
	c := frameworkCluster(t, 0)
	port := dcos.Portion{Resources: resource.Set{Ports: resource.PortSet(31000)}}
	accept := c.accept(reserve(disk(5, "eng")), commandTask("a", milliCPUs(2000), port), commandTask("a", milliCPUs(1)), commandTask("b", port),
		taskGroup(nil, "c", "d", "e"), commandTask("..", milliCPUs(1)), commandTask("f", milliCPUs(2000)))
	want := []error{nil, nil, dcos.ErrInvalid, dcos.ErrConflict, dcos.ErrExhausted, dcos.ErrInvalid, nil}
	for i, err := range c.do(accept)[0].Errs {
		if !errors.Is(err, want[i]) {
			t.Errorf("operation %d: %v, want %v", i, err, want[i])
		}
	}
	errs := c.do(accept)[0].Errs
	if u := c.s.View().FrameworkUse("f"); len(c.last.Changes) > 0 || u.Tasks != 2 || !errors.Is(errs[0], dcos.ErrUnknown) || errs[1] != nil {
		t.Errorf("the repeat has the outcomes %v and the changes %v, and the framework has %+v", errs, c.last.Changes, u)
	}
}

func TestLaunchesKeepToQuotasAndToNodesThatTakeTasks(t *testing.T) {
	t.Parallel()
	c := frameworkCluster(t, 0)
	c.must(PutRole{Role: "eng"})
	c.must(PutQuota{Role: "eng", Quota: dcos.Quota{Limit: resource.Limit{CPUs: new(resource.Whole(1))}}})
	c.must(c.accept(inExecutor("e", "a", milliCPUs(900))))
	c.refuse(dcos.ErrExhausted, c.accept(inExecutor("e", "b", milliCPUs(1))))
	c.must(DrainNode{Node: "n1"})
	c.refuse(dcos.ErrConflict, c.accept(commandTask("b", dcos.Portion{Resources: resource.Set{Mem: 1}})))
}

func TestAKillCarriesItsGraceAndTellsThoseWhoKnowKilling(t *testing.T) {
	t.Parallel()
	for capabilities, want := range map[dcos.Capabilities]string{0: "STARTING RUNNING KILLED", dcos.CapTaskKillingState: "STARTING RUNNING KILLING KILLED"} {
		c := frameworkCluster(t, capabilities)
		c.must(c.accept(commandTask("a", milliCPUs(1)), commandTask("early", milliCPUs(1))))
		c.status("a", dcos.Status{State: dcos.TaskRunning})
		c.refuse(dcos.ErrNotFound, KillFrameworkTasks{Framework: "f", Tasks: []string{"unknown"}})
		c.must(KillFrameworkTasks{Framework: "f", Tasks: []string{"a", "early"}})
		c.must(KillFrameworkTasks{Framework: "f", Tasks: []string{"a"}, GraceMillis: new(int64(2000))})
		if k := c.container("a"); k.Goal != dcos.GoalStop || *k.Hold.KillGraceMillis != 2000 {
			t.Errorf("the container is %+v", k)
		}
		c.status("a", dcos.Status{State: dcos.TaskKilled, Exit: &dcos.Exit{Signal: 9}})
		c.status("early", dcos.Status{State: dcos.TaskKilled, Reason: dcos.ReasonKilled})
		c.wantUpdates("a", want)
		c.wantUpdates("early", "KILLED/TASK_KILLED_DURING_LAUNCH")
	}
}

func TestNewsOfChecksFoldWhileTheyWait(t *testing.T) {
	t.Parallel()
	c := frameworkCluster(t, 0)
	op := commandTask("a", milliCPUs(1))
	op.Launch.App.HealthChecks = []dcos.Check{{Purpose: dcos.ForHealth, Probe: dcos.ProbeCommand}}
	c.must(c.accept(op))
	c.status("a", dcos.Status{State: dcos.TaskRunning})
	for i := range 10 {
		c.status("a", dcos.Status{State: dcos.TaskRunning, Health: dcos.NewHealth(dcos.HealthResults{Seen: 1, Failing: uint8(i % 2)})})
	}
	if healthy, known := c.task("a").Latest.Checks.Healthy(); healthy || !known {
		t.Errorf("healthy: %v, known: %v", healthy, known)
	}
	c.wantUpdates("a", "STARTING RUNNING RUNNING/TASK_HEALTH_CHECK_STATUS_UPDATED")
	c.status("a", dcos.Status{State: dcos.TaskRunning, Health: dcos.NewHealth(dcos.HealthResults{Seen: 1, Failing: 1, Failures: 2})})
	c.wantUpdates("a", "")
}

func TestACustomExecutorGrowsAndShrinksAndTakesItsTasksWithIt(t *testing.T) {
	t.Parallel()
	c := frameworkCluster(t, 0)
	c.must(c.accept(inExecutor("e", "a", milliCPUs(1000)), inExecutor("e", "b", milliCPUs(1000))))
	c.must(c.accept(inExecutor("e", "c", milliCPUs(1000))))
	other := inExecutor("e", "d", milliCPUs(1))
	other.Launch.App.Framework.Info = []byte("other")
	c.refuse(dcos.ErrInvalid, c.accept(other))
	c.wantFreeCPUs(900)
	c.status("a", dcos.Status{State: dcos.TaskRunning})
	running := c.says("a", 1, dcos.MesosRunning)
	c.must(running)
	c.wantUpdates("a", "RUNNING")
	c.refuse(dcos.ErrConflict, running)
	c.refuse(dcos.ErrInvalid, c.says("a", 2, dcos.MesosStaging))
	c.refuse(dcos.ErrNotFound, ExecutorReports{Node: "n2", Reports: c.says("a", 2, dcos.MesosFailed).Reports})
	c.must(c.says("a", 2, dcos.MesosFinished))
	c.refuse(dcos.ErrConflict, c.says("a", 3, dcos.MesosRunning))
	c.wantFreeCPUs(1900)
	c.must(KillFrameworkTasks{Framework: "f", Tasks: []string{"b"}})
	if c.container("b").Goal != dcos.GoalRun || c.task("b").Kill == nil {
		t.Error("the kill of a task is not left to its executor")
	}
	c.status("b", dcos.Status{State: dcos.TaskFailed, Reason: dcos.ReasonCommand})
	c.wantFreeCPUs(4000)
	c.wantUpdates("a", "FINISHED")
	c.wantUpdates("b", "KILLED/EXECUTOR_TERMINATED")
	c.wantUpdates("c", "FAILED/EXECUTOR_TERMINATED")
}

func TestAnExecutorThatIsShutDownGetsNoMoreTasks(t *testing.T) {
	t.Parallel()
	c := frameworkCluster(t, 0)
	c.must(c.accept(inExecutor("e", "a", milliCPUs(1))))
	c.refuse(dcos.ErrNotFound, ShutdownExecutor{Framework: "f", Node: "n1", Executor: "other"})
	c.must(ShutdownExecutor{Framework: "f", Node: "n1", Executor: "e"})
	c.refuse(dcos.ErrConflict, c.accept(inExecutor("e", "b", milliCPUs(1))))
	c.status("a", dcos.Status{State: dcos.TaskKilled})
	c.must(c.accept(inExecutor("e", "b", milliCPUs(1))))
	c.wantUpdates("a", "KILLED/EXECUTOR_TERMINATED")
}

func TestAQueueOfUpdatesIsBoundedAndKeepsItsFirstAndItsEnd(t *testing.T) {
	t.Parallel()
	c := frameworkCluster(t, 0)
	c.must(c.accept(inExecutor("e", "a", milliCPUs(1))))
	c.must(c.says("a", 1, dcos.MesosStarting))
	for i := range byte(2 * MaxUpdates) {
		c.must(c.says("a", 2+i, dcos.MesosRunning))
	}
	c.must(c.says("a", 200, dcos.MesosFinished))
	if u := c.task("a").Updates; len(u) != MaxUpdates || u[0].ID[0] != 1 || u[1].ID[0] != 2 || u[MaxUpdates-1].Status[0] != 200 {
		t.Errorf("the queue is %+v", u)
	}
}

func TestGroupsOfOneExecutorPassOnItsResourcesAndEndTogether(t *testing.T) {
	t.Parallel()
	c := frameworkCluster(t, 0)
	executor := []dcos.Portion{milliCPUs(100), volume("v", 10)}
	c.must(c.accept(reserve(disk(10, "eng")), create(volume("v", 10)), taskGroup(executor, "a", "b", "c")))
	running, done := dcos.ContainerState{State: dcos.TaskRunning}, dcos.ContainerState{State: dcos.TaskFinished, Since: 1}
	c.status("a", dcos.Status{State: dcos.TaskRunning, Containers: []dcos.ContainerState{done, running, running}})
	c.wantUpdates("a", "STARTING RUNNING FINISHED")
	c.must(c.accept(taskGroup(executor, "d")))
	c.wantFreeCPUs(900)
	c.status("b", dcos.Status{State: dcos.TaskFailed, Reason: dcos.ReasonCommand, Containers: []dcos.ContainerState{
		done, {State: dcos.TaskFailed, Code: 1, Since: 1}, {State: dcos.TaskKilled, Signal: 15, Since: 1},
	}})
	c.wantUpdates("b", "STARTING RUNNING FAILED/COMMAND_EXECUTOR_FAILED")
	c.wantUpdates("c", "STARTING RUNNING KILLED")
	c.wantFreeCPUs(2900)
	c.wantUnused()
	c.must(c.accept(taskGroup(executor, "e")))
	c.must(SetNodeState{Node: "n1", Boot: "boot-1", State: dcos.NodeLost})
	c.wantFreeCPUs(4000)
	c.wantUnused("eng: disk:10 v")
}

func TestTasksTellWhatBecomesOfTheirNode(t *testing.T) {
	t.Parallel()
	lost, back, rebooted := SetNodeState{Node: "n1", Boot: "boot-1", State: dcos.NodeLost}, PutNode{Node: testNode("n1")}, PutNode{Node: testNode("n1")}
	rebooted.Node.Boot = "boot-2"
	const away = "UNREACHABLE/AGENT_REMOVED "
	for name, test := range map[string]struct {
		cmds         []Command
		aware, plain string
	}{
		"returns":  {[]Command{lost, back}, away + "RUNNING/AGENT_REREGISTERED", "LOST/AGENT_REMOVED"},
		"reboots":  {[]Command{rebooted}, "GONE/AGENT_RESTARTED", "LOST/AGENT_RESTARTED"},
		"is gone":  {[]Command{lost, RetireNode{Node: "n1", Gone: true}}, away + "GONE_BY_OPERATOR/AGENT_REMOVED_BY_OPERATOR", "LOST/AGENT_REMOVED"},
		"given up": {[]Command{lost, KillFrameworkTasks{Framework: "f", Tasks: []string{"a", "b"}}}, away + "GONE_BY_OPERATOR/AGENT_REMOVED", "LOST/AGENT_REMOVED"},
	} {
		for capabilities, want := range map[dcos.Capabilities]string{dcos.CapPartitionAware: test.aware, 0: test.plain} {
			t.Run(fmt.Sprint(name, capabilities), func(t *testing.T) {
				t.Parallel()
				c := frameworkCluster(t, capabilities)
				reserved := dcos.Portion{Stack: reservedFor("eng"), Resources: resource.Set{CPUs: 5}}
				c.must(c.accept(reserve(reserved), commandTask("a", reserved), inExecutor("e", "b", milliCPUs(1))))
				c.status("a", dcos.Status{State: dcos.TaskRunning})
				c.must(c.says("b", 1, dcos.MesosRunning))
				for _, cmd := range test.cmds {
					c.must(cmd)
				}
				c.wantUpdates("a", "STARTING RUNNING "+want)
				c.wantUpdates("b", "RUNNING "+want)
			})
		}
	}
}

func TestTasksThatADrainStopsSaySo(t *testing.T) {
	t.Parallel()
	for remove, want := range map[bool]string{false: "KILLED/AGENT_DRAINING", true: "GONE_BY_OPERATOR/AGENT_DRAINING"} {
		c := frameworkCluster(t, dcos.CapPartitionAware)
		c.must(c.accept(commandTask("a", milliCPUs(1)), inExecutor("e", "b", milliCPUs(1))))
		c.must(DrainNode{Node: "n1", Remove: remove})
		c.must(StopTasks{Tasks: []dcos.TaskID{c.container("a").ID, c.container("b").ID}, Final: true})
		for _, id := range []string{"a", "b"} {
			c.status(id, dcos.Status{State: dcos.TaskKilled})
			c.wantUpdates(id, want)
		}
	}
}

func TestTeardownStopsEverythingButKeepsVolumesAndRefusesTheID(t *testing.T) {
	t.Parallel()
	c := frameworkCluster(t, 0)
	made := create(volume("v", 10))
	made.ID = "op"
	c.must(c.accept(reserve(disk(10, "eng")), made, commandTask("a", milliCPUs(1), volume("v", 10)), inExecutor("idle", "b", milliCPUs(1))))
	c.must(c.says("b", 1, dcos.MesosFinished))
	c.must(TeardownFramework{ID: "f"})
	c.must(TeardownFramework{ID: "f"})
	history := slices.Collect(c.s.View().CompletedFrameworkTasks("f"))
	if len(history) != 2 || history[0].Latest.Reason != dcos.ReasonFrameworkRemoved || history[1].State() != dcos.MesosFinished {
		t.Errorf("the history is %+v", history)
	}
	for i := range MaxCompletedFrameworks {
		c.now++
		id := dcos.FrameworkID(fmt.Sprint("later-", i))
		c.do(SubscribeFramework{Framework: testFramework(id, 0)}, TeardownFramework{ID: id})
	}
	if _, kept := c.s.View().Framework("f"); kept {
		t.Error("the oldest removed framework is still kept")
	}
	c.refuse(ErrFrameworkRemoved, SubscribeFramework{Framework: testFramework("f", 0)})
	c.checkSnapshot()
	for _, k := range slices.Collect(c.s.View().Tasks()) {
		c.report(k.ID, dcos.TaskKilled)
	}
	c.wantFreeCPUs(4000)
	c.wantUnused("eng: disk:10 v")
}

func TestTeardownStopsAGroupWhoseTasksHaveAllEnded(t *testing.T) {
	t.Parallel()
	c := frameworkCluster(t, 0)
	c.must(c.accept(taskGroup(nil, "a"), taskGroup(nil, "b")))
	id := c.container("b").ID
	c.status("b", dcos.Status{State: dcos.TaskRunning, Containers: []dcos.ContainerState{{State: dcos.TaskFinished, Since: 1}}})
	c.must(TeardownFramework{ID: "f"})
	if k, _ := c.s.View().Task(id); k.Goal != dcos.GoalStop {
		t.Errorf("the second group of the executor goes on: %+v", k)
	}
}

func TestLabelsOfAContainerClaimNoRoute(t *testing.T) {
	t.Parallel()
	c := frameworkCluster(t, 0)
	op := commandTask("a", dcos.Portion{Resources: resource.Set{Ports: resource.PortSet(31000)}})
	op.Launch.App.Ports = []dcos.PortDef{{Protocol: "tcp", Port: 10001, HostPort: 31000}}
	op.Launch.App.Labels = map[string]string{"HAPROXY_GROUP": "external", "HAPROXY_0_VHOST": "shop.example"}
	c.must(c.accept(op))
	if claims := slices.Collect(c.s.View().Claims()); len(claims) > 0 {
		t.Errorf("the container claims %+v", claims[0])
	}
}

func TestAFrameworkThatNeverAcknowledgesIsStoppedAndItsHistoryIsBounded(t *testing.T) {
	t.Parallel()
	c := frameworkCluster(t, 0)
	ops := make([]Operation, MaxUnacknowledged)
	for i := range ops {
		ops[i] = inExecutor("e", fmt.Sprint(i), dcos.Portion{Resources: resource.Set{Mem: 1}})
	}
	accept := c.accept(ops...)
	v, _, _ := c.s.View().Try(c.now, accept, SetNodeState{Node: "n1", Boot: "boot-1", State: dcos.NodeLost}, PutNode{Node: testNode("n1")})
	next := c.accept(commandTask("next", milliCPUs(1)))
	if _, r, _ := v.Try(c.now, next); !errors.Is(r.Err(), dcos.ErrExhausted) {
		t.Errorf("a launch with %+v: %v", v.FrameworkUse("f"), r.Err())
	}
	acks := Acknowledge{Framework: "f"}
	for m := range v.FrameworkTasks("f") {
		acks.Tasks = append(acks.Tasks, Ack{ID: m.ID, Update: m.Updates[0].ID})
	}
	v, r, _ := v.Try(c.now, acks, next)
	if u := v.FrameworkUse("f"); r.Err() != nil || u.Completed != MaxCompletedTasks || u.Tasks != 1 || Check(v) != nil {
		t.Errorf("after the acknowledgements: %+v, %v, %v", u, r.Err(), Check(v))
	}
}
