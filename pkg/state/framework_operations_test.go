package state

import (
	"errors"
	"slices"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

func disk(mib int64, roles ...dcos.RoleID) dcos.Portion {
	return dcos.Portion{Stack: reservedFor(roles...), Resources: resource.Set{Disk: resource.Whole(mib)}}
}

func volume(name string, mib int64) dcos.Portion {
	p := disk(mib, "eng")
	p.Volume = &dcos.PortionVolume{Name: name, Path: "data"}
	return p
}

func reserve(p ...dcos.Portion) Operation {
	return Operation{Kind: dcos.OperationReserve, Resources: p}
}

func unreserve(p ...dcos.Portion) Operation {
	return Operation{Kind: dcos.OperationUnreserve, Resources: p}
}

func create(p ...dcos.Portion) Operation { return Operation{Kind: dcos.OperationCreate, Resources: p} }

func destroy(p ...dcos.Portion) Operation {
	return Operation{Kind: dcos.OperationDestroy, Resources: p}
}

// fails expects that an operation of the framework fails with an error of a kind, and changes
// nothing that can be seen.
func (c *cluster) fails(kind error, op Operation) {
	c.t.Helper()
	if err := firstError(c.do(c.accept(op))[0]); !errors.Is(err, kind) || len(c.last.Changes) > 0 {
		c.t.Errorf("operation %d: error %v and the changes %v, want %v", op.Kind, err, c.last.Changes, kind)
	}
}

// Scenario 60, scenario 61.
func TestAVolumeIsReservedCreatedUsedAndDestroyedInOrder(t *testing.T) {
	t.Parallel()
	c := frameworkCluster(t, 0)
	v := volume("v", 60)
	c.must(c.accept(reserve(disk(100, "eng")), create(v), commandTask("a", milliCPUs(1), v)))
	c.wantUnused("eng: disk:40")
	c.fails(dcos.ErrConflict, commandTask("b", milliCPUs(1), v))
	c.fails(dcos.ErrConflict, destroy(v))
	c.fails(dcos.ErrConflict, unreserve(disk(100, "eng")))
	c.fails(dcos.ErrInvalid, unreserve(v))
	c.fails(dcos.ErrInvalid, create(volume("v", 1)))
	id := c.container("a").Hold.Volumes[0]
	c.status("a", dcos.Status{State: dcos.TaskFinished})
	c.wantUpdates("a", "STARTING RUNNING FINISHED")
	c.wantUnused("eng: disk:40", "eng: disk:60 v")
	c.must(c.accept(destroy(v), unreserve(disk(100, "eng"))))
	c.wantUnused()
	row, _ := c.s.View().Volume(id)
	if free, _ := c.s.View().Free("n1"); !row.Dropped || free.Disk != resource.Whole(10000) {
		t.Errorf("the volume is %+v, and %s is free", row, free)
	}
	c.checkSnapshot()
	c.must(c.accept(reserve(disk(60, "eng")), create(v)))
	c.must(VolumesGone{Node: "n1", Volumes: []dcos.VolumeID{id}})
	if left := slices.Collect(c.s.View().Volumes()); len(left) != 1 || left[0].ID == id || c.s.View().t.reservations.Len() != 1 {
		t.Errorf("a new volume of the same name leaves %+v", left)
	}
}

// Scenario 62.
func TestAReservationIsForTheOffersRoleAndGetsFeedbackOnce(t *testing.T) {
	t.Parallel()
	c := frameworkCluster(t, 0)
	c.fails(dcos.ErrInvalid, reserve(disk(1, "sales")))
	c.fails(dcos.ErrInvalid, reserve(disk(1)))
	c.fails(dcos.ErrExhausted, reserve(disk(1, "eng"), disk(10000, "eng")))
	asked := reserve(disk(1, "eng"))
	asked.ID = "op"
	c.must(c.accept(asked))
	c.fails(dcos.ErrInvalid, asked)
	op, ok := c.s.View().Operation("f", "op")
	if !ok || len(op.Converted) != 1 || op.Converted[0].Stack.Role() != "eng" {
		t.Fatalf("the feedback is %+v", op)
	}
	c.must(Acknowledge{Framework: "f", Operations: []Ack{{ID: "op"}}})
	c.fails(dcos.ErrInvalid, asked)
	c.must(Acknowledge{Framework: "f", Operations: []Ack{{ID: "op", Update: op.Update}}})
	c.must(c.accept(asked))
	c.wantUnused("eng: disk:2")
}

// Scenario 63.
func TestAReservationIsRefinedAndGivenBackLevelByLevel(t *testing.T) {
	t.Parallel()
	c := frameworkCluster(t, 0)
	c.must(PutRole{Role: "eng"})
	c.must(PutQuota{Role: "eng", Quota: dcos.Quota{Limit: resource.Limit{Disk: new(resource.Whole(100))}}})
	c.must(c.accept(reserve(disk(100, "eng")), reserve(disk(30, "eng", "eng/web"))))
	c.wantUnused("eng: disk:70", "eng/web: disk:30")
	c.fails(dcos.ErrExhausted, reserve(disk(1, "eng")))
	c.fails(dcos.ErrInvalid, reserve(disk(1, "eng", "eng")))
	c.fails(dcos.ErrInvalid, commandTask("a", disk(1, "eng", "eng/web")))
	web := c.accept(commandTask("a", disk(10, "eng"), disk(10, "eng", "eng/web")), unreserve(disk(20, "eng", "eng/web")))
	web.Role = "eng/web"
	c.must(web)
	c.wantUnused("eng: disk:80")
}

func TestATaskDrawsOnReservationsThatDifferOnlyInTheirLabels(t *testing.T) {
	t.Parallel()
	c := frameworkCluster(t, 0)
	labelled := func(id string, set resource.Set) dcos.Portion {
		return dcos.Portion{Stack: dcos.Stack{{Role: "eng", Labels: map[string]string{"id": id}}}, Resources: set}
	}
	cpu, port := labelled("1", resource.Set{CPUs: 1000}), labelled("2", resource.Set{Ports: resource.PortSet(31000)})
	c.must(c.accept(reserve(cpu, port)))
	c.fails(dcos.ErrConflict, commandTask("a", dcos.Portion{Resources: port.Resources}))
	c.fails(dcos.ErrExhausted, commandTask("a", cpu, cpu))
	c.fails(dcos.ErrExhausted, commandTask("a", labelled("1", port.Resources)))
	c.must(c.accept(inExecutor("e", "a", cpu, port, milliCPUs(500))))
	c.wantFreeCPUs(2400)
	c.wantUnused()
	c.fails(dcos.ErrConflict, unreserve(port))
	c.must(c.says("a", 1, dcos.MesosFinished))
	c.wantUnused("eng: cpus:1", "eng: ports:[31000-31000]")
	c.must(c.accept(unreserve(cpu, port)))
	c.wantFreeCPUs(3900)
}

// Scenario 64.
func TestAVolumeGrowsAndShrinksWithinItsReservation(t *testing.T) {
	t.Parallel()
	c := frameworkCluster(t, 0)
	resize := func(kind dcos.OperationKind, from, by int64) Operation {
		return Operation{Kind: kind, Resources: []dcos.Portion{volume("v", from)}, By: resource.Whole(by)}
	}
	c.must(c.accept(reserve(disk(100, "eng")), create(volume("v", 50))))
	c.fails(dcos.ErrExhausted, resize(dcos.OperationGrow, 50, 51))
	c.must(c.accept(resize(dcos.OperationGrow, 50, 50)))
	c.fails(dcos.ErrConflict, resize(dcos.OperationShrink, 50, 10))
	c.fails(dcos.ErrInvalid, resize(dcos.OperationShrink, 100, 100))
	c.must(c.accept(resize(dcos.OperationShrink, 100, 70)))
	c.wantUnused("eng: disk:70", "eng: disk:30 v")
}

// Scenario 65.
func TestAnOperatorReservesOnlyWhatNoTaskUses(t *testing.T) {
	t.Parallel()
	c := frameworkCluster(t, 0)
	c.must(c.accept(commandTask("a", disk(9000))))
	c.refuse(dcos.ErrExhausted, ChangeResources{Node: "n1", Operation: reserve(disk(2000, "sales"))})
	c.refuse(dcos.ErrNotFound, ChangeResources{Node: "n2", Operation: reserve(disk(1, "sales"))})
	c.refuse(dcos.ErrInvalid, ChangeResources{Node: "n1", Operation: commandTask("b")})
	c.must(ChangeResources{Node: "n1", Operation: reserve(disk(1000, "sales"))})
	c.fails(dcos.ErrInvalid, unreserve(disk(1000, "sales")))
	c.wantUnused("sales: disk:1000")
}

// Scenario 66.
func TestASharedVolumeIsUsedByTwoTasksAndDestroyedAfterBoth(t *testing.T) {
	t.Parallel()
	c := frameworkCluster(t, dcos.CapSharedResources)
	v := volume("v", 10)
	v.Volume.Shared = true
	c.must(c.accept(reserve(disk(10, "eng")), create(v), commandTask("a", milliCPUs(1), v), commandTask("b", milliCPUs(1), v)))
	for _, id := range []string{"a", "b"} {
		c.wantUnused("eng: disk:10 v")
		c.fails(dcos.ErrConflict, destroy(v))
		c.status(id, dcos.Status{State: dcos.TaskFinished})
		c.updates(id)
	}
	c.must(c.accept(destroy(v)))
	c.wantUnused("eng: disk:10")
}

func TestALostNodeStaysUntilTheVolumesOfFrameworksAreDestroyed(t *testing.T) {
	t.Parallel()
	c := frameworkCluster(t, 0)
	c.must(c.accept(reserve(disk(20, "eng")), create(volume("v", 10), volume("w", 10))))
	c.must(SetNodeState{Node: "n1", Boot: "boot-1", State: dcos.NodeLost})
	for _, v := range slices.Collect(c.s.View().Volumes()) {
		c.refuse(dcos.ErrConflict, RetireNode{Node: "n1", Gone: true})
		c.must(DropVolume{ID: v.ID})
	}
	c.must(RetireNode{Node: "n1", Gone: true})
	if left := c.s.View().t; left.volumes.Len()+left.reservations.Len() > 0 {
		t.Error("volumes or reservations outlast their node")
	}
}
