package state

import (
	"bytes"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func (c *cluster) nodeRow(id dcos.NodeID) *dcos.Node {
	n, _ := c.s.View().Node(id)
	return n
}

func scheduleOf(ids ...dcos.MachineID) (c ScheduleMaintenance) {
	for _, id := range ids {
		c.Machines = append(c.Machines, dcos.ScheduledMachine{ID: id, Maintenance: dcos.Maintenance{StartNanos: 7}})
	}
	return c
}

func machineNode(id, hostname, ip string) PutNode {
	n := testNode(id)
	n.Hostname, n.IP = hostname, ip
	return PutNode{Node: n}
}

func TestADeactivatedNodeKeepsItsTasksAndTakesNoNewOnes(t *testing.T) {
	t.Parallel()
	c, k := clusterWithTask(t, nil)
	c.must(DeactivateNode{Node: "n1"})
	c.must(AddTasks{App: "/a", Version: k.Version, Count: 1, First: 1})
	place := Place{Items: []Placement{{Task: c.tasks("/a")[1].ID, Node: "n1"}}}
	c.refuse(dcos.ErrConflict, place)
	c.must(PutNode{Node: testNode("n1")})
	c.refuse(dcos.ErrConflict, place)
	if now, _ := c.s.View().Task(k.ID); now.Goal != dcos.GoalRun || c.nodeRow("n1").Drain != nil {
		t.Error("the task is to leave")
	}
	c.must(ActivateNode{Node: "n1"})
	c.must(place)
	c.refuse(dcos.ErrNotFound, DeactivateNode{Node: "n9"})
}

func TestMaintenanceOutlastsTheShutdownDuringWhichItBegan(t *testing.T) {
	t.Parallel()
	c, _ := clusterWithTask(t, nil)
	machine, boot := dcos.MachineID{Hostname: "rack-1"}, machineNode("a", "rack-1", "192.0.2.1")
	shutdown := SetShutdown{Node: "a", Boot: boot.Node.Boot, On: true}
	c.must(boot)
	c.must(shutdown)
	c.must(scheduleOf(machine))
	c.must(StartMaintenance{Machines: []dcos.MachineID{machine}})
	boot.Node.Boot = "next"
	if c.must(boot); c.nodeRow("a").Schedulable() {
		t.Error("the boot has ended the drain for maintenance")
	}
	c.refuse(dcos.ErrConflict, shutdown)
	if c.must(StopMaintenance{Machines: []dcos.MachineID{machine}}); !c.nodeRow("a").Schedulable() {
		t.Error("the drain has outlasted the maintenance")
	}
}

func TestMaintenanceReachesTheNodesOfAMachineWheneverTheyJoin(t *testing.T) {
	t.Parallel()
	c, _ := clusterWithTask(t, nil)
	byName, byAddress := dcos.MachineID{Hostname: "rack-1"}, dcos.MachineID{IP: "192.0.2.2"}
	c.must(machineNode("a", "Rack-1", "192.0.2.1"))
	c.must(machineNode("other", "rack-3", "192.0.2.3"))
	c.must(scheduleOf(byName, byAddress, dcos.MachineID{Hostname: "rack-3", IP: "192.0.2.99"}))
	if a := c.nodeRow("a"); a.Maintenance == nil || !a.Schedulable() || c.nodeRow("other").Maintenance != nil {
		t.Fatalf("scheduled: %+v, and %+v", a, c.nodeRow("other"))
	}
	c.must(StartMaintenance{Machines: []dcos.MachineID{byName, byAddress}})
	c.must(machineNode("b", "rack-2", "192.0.2.2"))
	c.must(scheduleOf(byAddress, byName))
	c.refuse(dcos.ErrInvalid, scheduleOf(byName))
	for _, id := range []dcos.NodeID{"a", "b"} {
		if n := c.nodeRow(id); !n.Down() || n.Drain == nil || n.Drain.Deadline == 0 || n.Drain.Deadline > c.s.View().Time() {
			t.Errorf("down: %+v", n)
		}
		c.refuse(dcos.ErrConflict, ActivateNode{Node: id})
	}
	c.must(DrainNode{Node: "b", Why: "new disk"})
	c.must(StopMaintenance{Machines: []dcos.MachineID{byName, byAddress}})
	if a, b := c.nodeRow("a"), c.nodeRow("b"); a.Maintenance != nil || !a.Schedulable() || b.Maintenance != nil || b.Drain == nil {
		t.Errorf("up: %+v, and with a drain of its own %+v", a, b)
	}
	if left := slices.Collect(c.s.View().ScheduledMachines()); len(left) > 0 {
		t.Errorf("still scheduled: %v", left)
	}
}

func TestBadMaintenanceChangesNothing(t *testing.T) {
	t.Parallel()
	c, _ := clusterWithTask(t, nil)
	up, down := dcos.MachineID{Hostname: "up"}, dcos.MachineID{Hostname: "down"}
	c.must(scheduleOf(up, down))
	c.must(StartMaintenance{Machines: []dcos.MachineID{down}})
	before := slices.Collect(c.s.View().ScheduledMachines())
	during := func(m dcos.Maintenance) Command {
		return ScheduleMaintenance{Machines: []dcos.ScheduledMachine{{ID: down, Maintenance: m}}}
	}
	for _, cmd := range []Command{
		scheduleOf(down, dcos.MachineID{}), scheduleOf(down, dcos.MachineID{Hostname: "DOWN"}), scheduleOf(down, dcos.MachineID{IP: "nowhere"}),
		scheduleOf(down, dcos.MachineID{Hostname: "a b"}), scheduleOf(down, dcos.MachineID{Hostname: strings.Repeat("x", dcos.MaxName+1)}),
		scheduleOf(make([]dcos.MachineID, MaxScheduledMachines+1)...),
		during(dcos.Maintenance{DurationNanos: -1, Ends: true}), during(dcos.Maintenance{StartNanos: 1, DurationNanos: math.MaxInt64, Ends: true}),
		StartMaintenance{},
		StartMaintenance{Machines: []dcos.MachineID{up, down}},
		StartMaintenance{Machines: []dcos.MachineID{up, {Hostname: "unknown"}}},
		StopMaintenance{},
		StopMaintenance{Machines: []dcos.MachineID{down, up}},
	} {
		c.refuse(dcos.ErrInvalid, cmd)
	}
	if after := slices.Collect(c.s.View().ScheduledMachines()); !slices.Equal(before, after) {
		t.Errorf("the schedule was %v, and is %v", before, after)
	}
}

func TestMaintenanceNeedsLevelFourAndSurvivesASnapshot(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.must(InitCluster{Info: dcos.ClusterInfo{ID: "c", Name: "c", Level: 3}})
	c.must(machineNode("a", "rack-1", "192.0.2.1"))
	id := dcos.MachineID{Hostname: "rack-1"}
	cmds := []Command{DeactivateNode{Node: "a"}, DrainNode{Node: "a", Kill: true, MaxGraceMillis: 5}, scheduleOf(id), StartMaintenance{Machines: []dcos.MachineID{id}}}
	for _, cmd := range cmds {
		if err := c.refusal(dcos.ErrConflict, cmd); !strings.Contains(err.Error(), "dcos upgrade finish") {
			t.Errorf("%T: %v", cmd, err)
		}
	}
	c.must(RaiseLevel{Level: 4})
	for _, cmd := range cmds {
		c.must(cmd)
	}
	var file bytes.Buffer
	if err := c.s.View().WriteSnapshot(&file); err != nil {
		t.Fatal(err)
	}
	restored, err := Restore(&file)
	if err != nil {
		t.Fatal(err)
	}
	n, _ := restored.View().Node("a")
	if _, listed := restored.View().MachineOf(n); !listed || !n.Down() || restored.View().Hash() != c.s.View().Hash() {
		t.Errorf("restored: %+v", n)
	}
}
