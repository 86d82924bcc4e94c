package scheduler_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/data/relocate"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/sim/invariants"
	"github.com/dcos-go/dcos/pkg/state"
)

// forgotten is an index between the snapshot and the restore.
const forgotten = 1000

// beforeRestore returns two nodes, with the volume of /db on the first.
func beforeRestore(t *testing.T) (*world, state.Home) {
	w := newWorld(t)
	w.addNodes(1, 4)
	w.define("/db", 1, withData)
	w.settle()
	w.must(state.PutNode{Node: node(1, 4)})
	return w, w.store.View().Homes("/db")[0]
}

// restoreMasters takes the state for a snapshot, since which the tasks of /db have ended.
func (w *world) restoreMasters() {
	w.index += dcos.RestoreStep
	w.must(w.store.View().AfterRestore()...)
	for _, k := range w.runningOf("/db") {
		w.report(k, dcos.TaskKilled)
	}
	w.wantVolumes("/db")
}

func (w *world) answer(n int, has ...dcos.DiskVolume) {
	w.must(relocate.Survey(w.store.View(), nodeID(n), false, func(expected []dcos.VolumeID) (dcos.Inventory, error) {
		for _, d := range has {
			expected = slices.DeleteFunc(expected, func(id dcos.VolumeID) bool { return id == d.ID })
		}
		return dcos.Inventory{Volumes: has, Gone: expected}, nil
	}))
}

// wantVolumes lets the cluster work, and checks on which volumes an app then runs.
func (w *world) wantVolumes(app dcos.AppID, want ...dcos.VolumeID) {
	for range 3 {
		w.now = w.now.Add(time.Minute)
		w.rest()
		w.work()
	}
	var got []dcos.VolumeID
	for _, k := range w.runningOf(app) {
		got = append(got, k.Hold.Volumes...)
	}
	if err := invariants.Check(w.store.View()); err != nil || !slices.Equal(got, want) {
		w.fatal("%s runs on %v, want %v; %v", app, got, want, err)
	}
}

func newer(app dcos.AppID, instance string, epoch dcos.Epoch) dcos.DiskVolume {
	d := dcos.DiskVolume{ID: dcos.NewVolumeID(app, "data", "later"), Size: resource.Whole(100), Epoch: epoch, Instance: instance}
	if instance != "" {
		d.Sealed = forgotten
	}
	return d
}

func TestRestoredMastersFollowAVolumeInWhateverOrderNodesAnswer(t *testing.T) {
	t.Parallel()
	for i := range 6 {
		w, home := beforeRestore(t)
		found := []dcos.DiskVolume{newer("/db", home.Instance, forgotten), newer("/db", home.Instance, 0), newer("/db", "", forgotten)}[i/2]
		disks, first := [][]dcos.DiskVolume{nil, {found}}, i%2
		w.restoreMasters()
		w.answer(first, disks[first]...)
		w.wantVolumes("/db")
		w.whyHas("/db", "has not said yet")
		w.answer(1-first, disks[1-first]...)
		if w.wantVolumes("/db", found.ID); len(w.volumes()) != 1 {
			t.Errorf("case %d leaves %v", i, w.volumes())
		}
	}
}

func TestRestoredMastersWaitForAVolumeOnANodeThatTheyDoNotKnow(t *testing.T) {
	t.Parallel()
	w, home := beforeRestore(t)
	w.restoreMasters()
	w.answer(0)
	w.answer(1)
	w.wantVolumes("/db")
	w.whyHas("/db", "no longer on node host-0")
	w.must(state.PutNode{Node: node(2, 4)})
	found := newer("/db", home.Instance, forgotten)
	w.answer(2, found)
	w.wantVolumes("/db", found.ID)
}

func TestRestoredMastersTakeTheSideOfAMoveThatWasUsedLast(t *testing.T) {
	t.Parallel()
	for i := range 4 {
		w, home := beforeRestore(t)
		source, copied := dcos.DiskVolume{ID: home.Volumes[0].ID, Epoch: home.Epoch, Sent: true}, newer("/db", home.Instance, forgotten)
		if i < 2 { // the snapshot knows the move
			copied.ID = w.startMove(source.ID, 1).Copies[0]
		}
		want := copied.ID
		if i%2 == 1 {
			source.Epoch, want = forgotten+1, source.ID
		}
		w.restoreMasters()
		if err := w.apply(state.CancelVolumeMove{Home: home.ID}).Err(); !errors.Is(err, dcos.ErrConflict) {
			t.Errorf("cancelling: %v", err)
		}
		w.lose(nodeID(1))
		w.answer(0, source)
		w.wantVolumes("/db")
		w.must(state.PutNode{Node: node(1, 4)})
		w.answer(1, copied)
		if w.wantVolumes("/db", want); w.volumes()[source.ID].Dropped || w.volumes()[copied.ID].Dropped {
			t.Errorf("case %d destroys a side", i)
		}
	}
}

func TestAfterARestoreALostNodeHoldsUpOnlyNewVolumes(t *testing.T) {
	t.Parallel()
	w, home := beforeRestore(t)
	w.must(state.DrainNode{Node: nodeID(1)}) // it may have been activated since
	w.restoreMasters()
	w.lose(nodeID(1))
	found := newer("/shop/db", "", forgotten)
	w.answer(0, dcos.DiskVolume{ID: home.Volumes[0].ID, Epoch: home.Epoch}, found, newer("/db", "", forgotten))
	w.wantVolumes("/db", home.Volumes[0].ID)
	w.define("/shop/db", 2, withData)
	w.wantVolumes("/shop/db", found.ID)
	w.must(state.DrainNode{Node: nodeID(1)})
	w.wantVolumes("/shop/db", found.ID)
	w.whyHas("/shop/db", "dcos node decommission host-1")
	w.must(state.DrainNode{Node: nodeID(1), Remove: true})
	if w.settle(); len(w.runningOf("/shop/db")) != 2 {
		t.Error("it waits for a decommissioned node")
	}
}

func TestAfterARestoreAnAgentThatCannotAnswerIsNotAwaitedForEver(t *testing.T) {
	t.Parallel()
	w, home := beforeRestore(t)
	w.restoreMasters()
	w.answer(1)
	survey := func(overdue bool) state.Command {
		return relocate.Survey(w.store.View(), nodeID(0), overdue, func([]dcos.VolumeID) (dcos.Inventory, error) { return dcos.Inventory{}, dcos.ErrNotFound })
	}
	early := survey(false)
	if w.must(survey(true)); early != nil || survey(true) != nil || len(relocate.ToSurvey(w.store.View())) != 1 {
		t.Error("it must be recorded once, and asked again")
	}
	w.wantVolumes("/db", home.Volumes[0].ID)
}

func TestRestoredMastersLearnOfRelaunchesGrowthAndScaling(t *testing.T) {
	t.Parallel()
	w, home := beforeRestore(t)
	w.restoreMasters()
	grown := dcos.DiskVolume{ID: home.Volumes[0].ID, Epoch: home.Epoch, Size: 2 * home.Volumes[0].Size}
	relaunched, kept, spare := newer("/db", "", forgotten), newer("/new", "a", forgotten), newer("/new", "b", forgotten+1)
	relaunched.Instance, spare.ID, spare.FreedAt = home.Instance, spare.ID+"b", 1
	w.answer(0, grown, kept)
	w.answer(1, relaunched, spare)
	w.define("/new", 1, withData)
	w.wantVolumes("/new", kept.ID)
	if w.wantVolumes("/db", relaunched.ID); w.volumes()[grown.ID].Size != grown.Size {
		t.Errorf("got %+v", w.volumes()[grown.ID])
	}
}

func TestAFoundVolumeSucceedsTheHomeThatWasMadeForItsInstance(t *testing.T) {
	t.Parallel()
	w, _ := beforeRestore(t)
	for instances := range 2 {
		w.define("/db", instances, withData)
		w.settle()
	}
	used := w.store.View().Homes("/db")[0]
	made := dcos.Reservation{ID: "/db#made", Node: nodeID(0), Role: used.Role, App: "/db", Instance: used.User, Resources: resource.Set{Disk: resource.Whole(100)}}
	w.must(state.Reserve{Reservation: made}, state.CreateVolume{Volume: dcos.Volume{ID: "older", Reservation: made.ID, Path: "data", Size: made.Resources.Disk}})
	w.restoreMasters()
	w.answer(1, newer("/db", used.User, forgotten))
	for _, h := range w.store.View().Homes("/db") {
		if h.ID == made.ID {
			t.Error("an instance can still start on the older volume")
		}
	}
}

func TestRestoredMastersAwaitNoTaskThatWasReplacedOnADeadNode(t *testing.T) {
	t.Parallel()
	w, home := beforeRestore(t)
	w.index += dcos.RestoreStep
	w.must(w.store.View().AfterRestore()...)
	w.lose(nodeID(0))
	found := newer("/db", home.Instance, forgotten)
	w.answer(1, found)
	w.wantVolumes("/db", found.ID)
}

func TestAfterARestoreADrainKeepsTheCopyOfAMove(t *testing.T) {
	t.Parallel()
	w, home := beforeRestore(t)
	copied := w.startMove(home.Volumes[0].ID, 1).Copies[0]
	w.restoreMasters()
	w.must(state.DrainNode{Node: nodeID(1)})
	v := w.store.View()
	silent := func(dcos.NodeID, string, wire.CopyOrder) (wire.CopyReport, error) {
		return wire.CopyReport{}, dcos.ErrUnavailable
	}
	if c := relocate.Step(v, v.Moving(home.ID), w.now, silent); c != nil {
		w.apply(c)
	}
	if vol, ok := w.store.View().Volume(copied); !ok || vol.Dropped {
		t.Error("the copy is given up")
	}
}

func TestAFoundVolumeThatWasSentOnIsNeitherUsedNorMovedWhileANodeIsSilent(t *testing.T) {
	t.Parallel()
	w, home := beforeRestore(t)
	w.must(state.PutNode{Node: node(2, 4)})
	w.restoreMasters()
	w.lose(nodeID(2))
	stopover := newer("/db", home.Instance, forgotten)
	stopover.Sent = true
	w.answer(0)
	w.answer(1, stopover)
	w.wantVolumes("/db")
	move := w.startMove(stopover.ID, 0)
	relocate.Step(w.store.View(), move, w.now, func(_ dcos.NodeID, path string, o wire.CopyOrder) (wire.CopyReport, error) {
		if path == wire.PathFetchVolumes || o.Epoch != forgotten {
			t.Errorf("%s gets %+v", path, o)
		}
		return wire.CopyReport{}, nil
	})
}

func TestOfTwoHomesWithTheSameDataOneCounts(t *testing.T) {
	t.Parallel()
	for _, sourceGone := range []bool{false, true} {
		w, home := beforeRestore(t)
		w.restoreMasters()
		disks := []dcos.DiskVolume{{ID: home.Volumes[0].ID, Epoch: home.Epoch}, newer("/db", home.Instance, home.Epoch)}
		if sourceGone {
			disks = disks[1:]
		}
		w.answer(0, disks...)
		w.answer(1)
		if homes := w.store.View().Homes("/db"); len(homes) != 1 || len(w.volumes()) != len(disks) {
			t.Errorf("got %d homes of %v", len(homes), w.volumes())
		}
		w.wantVolumes("/db", disks[0].ID)
	}
}

func TestAMissingVolumeYieldsToAnotherInstancesOnlyAfterTheLastAnswer(t *testing.T) {
	t.Parallel()
	w, _ := beforeRestore(t)
	w.restoreMasters()
	w.lose(nodeID(1))
	other := newer("/db", "other", forgotten)
	w.answer(0, other)
	w.wantVolumes("/db")
	w.must(state.PutNode{Node: node(1, 4)})
	w.answer(1)
	w.wantVolumes("/db", other.ID)
}

func TestAMissingVolumeThatTurnsUpIsUsedBesideItsStandIn(t *testing.T) {
	t.Parallel()
	w, home := beforeRestore(t)
	w.restoreMasters()
	other, moved := newer("/db", "other", forgotten), newer("/db", home.Instance, forgotten+1)
	moved.ID = dcos.NewVolumeID("/db", "data", "moved")
	w.answer(0, other)
	w.answer(1)
	w.wantVolumes("/db", other.ID)
	w.must(state.PutNode{Node: node(2, 4)})
	w.answer(2, moved)
	w.define("/db", 2, withData)
	if w.settle(); len(w.runningOf("/db")) != 2 || len(w.volumes()) != 2 {
		t.Errorf("%d instances run, on %v; want 2, on the volumes that were found", len(w.runningOf("/db")), w.volumes())
	}
}

func TestNoNewHomeIsNamedLikeAFoundOneThatAnotherInstanceHas(t *testing.T) {
	t.Parallel()
	for _, id := range []dcos.AppID{"/a", "/b", "/c", "/d", "/e", "/f"} { // the order of tasks depends on their ids
		w := newWorld(t)
		w.addNodes(1, 4)
		w.restoreMasters()
		w.define(string(id), 2, withData)
		w.wantVolumes(id)
		tasks := slices.Collect(w.store.View().TasksOf(id))
		w.answer(0, newer(id, dcos.InstanceOf(tasks[1].ID), forgotten))
		w.settle()
		if homes := w.store.View().Homes(id); len(homes) != 2 || homes[0].MadeFor() == homes[1].MadeFor() {
			t.Errorf("the disks do not tell the homes of %s apart: %+v", id, homes)
		}
	}
}

func TestTheVolumeOfAForgottenServiceWaitsForASilentNode(t *testing.T) {
	t.Parallel()
	w := newServiceWorld(t, 2)
	w.restoreMasters()
	w.world.lose(nodeID(1))
	w.world.answer(0, newer("/ring/node-0", "replaced", forgotten))
	w.do(service.Install(w.store.View(), ringConfig(1, "one"), nil))
	w.wantVolumes("/ring/node-0")
	w.whyHas("/ring/node-0", "has not said yet")
}

func TestGivingUpTheLastSilentNodeCountsAsItsAnswer(t *testing.T) {
	t.Parallel()
	decommission := state.DrainNode{Node: nodeID(1), Remove: true}
	for name, giveUp := range map[string]func(*world){
		"lost, then decommissioned": func(w *world) { w.lose(nodeID(1)); w.must(decommission) },
		"decommissioned, then lost": func(w *world) { w.must(decommission); w.lose(nodeID(1)) },
		"lost, then removed":        func(w *world) { w.lose(nodeID(1)); w.must(state.RetireNode{Node: nodeID(1)}) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w, _ := beforeRestore(t)
			w.restoreMasters()
			other := newer("/db", "other", forgotten)
			w.answer(0, other)
			w.wantVolumes("/db")
			giveUp(w)
			w.wantVolumes("/db", other.ID)
		})
	}
}

func TestANodeThatCanAnswerIsAwaitedThoughItWasLostOrIsDecommissioned(t *testing.T) {
	t.Parallel()
	w, home := beforeRestore(t)
	w.lose(nodeID(1))
	w.restoreMasters()
	w.must(state.PutNode{Node: node(1, 4)}, state.DrainNode{Node: nodeID(1), Remove: true})
	w.answer(0, dcos.DiskVolume{ID: home.Volumes[0].ID, Epoch: home.Epoch})
	w.wantVolumes("/db")
	w.whyHas("/db", "has not said yet")
}

func TestAStepFromBeforeTheSurveyBringsNoDoubtBack(t *testing.T) {
	t.Parallel()
	w, home := beforeRestore(t)
	m := w.startMove(home.Volumes[0].ID, 1)
	w.restoreMasters()
	w.answer(1)
	if err := w.apply(state.AdvanceVolumeMove{Home: m.Home, Round: m.Round, Phase: m.Phase, Doubt: state.CopyAhead}).Err(); !errors.Is(err, dcos.ErrConflict) {
		t.Errorf("got %v", err)
	}
}

func TestTheOnlyInstanceOfAServiceMayBeReplacedIfItsVolumeIsMissing(t *testing.T) {
	t.Parallel()
	w := newServiceWorld(t, 1)
	w.install(1)
	k, _ := w.store.View().Task(w.status().Instances[0].Task)
	w.index += dcos.RestoreStep
	w.must(w.store.View().AfterRestore()...)
	w.world.report(k, dcos.TaskKilled)
	w.world.answer(0)
	if _, err := service.ReplacePod(w.store.View(), ringID, "node-0"); err != nil {
		t.Error(err)
	}
}

func TestOnlyARestoreThatRestoredMastersBeginAwaitsNoNode(t *testing.T) {
	t.Parallel()
	w := newServiceWorld(t, 1)
	restore := func(id dcos.AppID) {
		cfg := ringConfig(1, "one")
		cfg.Spec = "level: 4\nbackup: {save: [{command: cleanup}], load: [{command: cleanup}]}\n" + cfg.Spec
		cfg.Service, cfg.Restore = id, &dcos.BackupSource{Place: dcos.BackupPlace{URL: "/backups/ring"}, Name: "20270101T000000Z"}
		w.now = w.now.Add(time.Second)
		w.do(service.Install(w.store.View(), cfg, nil))
	}
	restore("/earlier")
	w.index += dcos.RestoreStep
	w.must(w.store.View().AfterRestore()...)
	restore("/later")
	w.rest()
	for id, want := range map[dcos.AppID]int{"/earlier/node-0": 0, "/later/node-0": 1} {
		if got := w.count(id, dcos.TaskPlaced); got != want || len(w.tasks(id)) != 1 {
			t.Errorf("%d of %d tasks of %s are placed, want %d of 1", got, len(w.tasks(id)), id, want)
		}
	}
}

func TestAReplacementThatWaitsForAnInstanceWithoutItsVolumeGivesWayToIt(t *testing.T) {
	t.Parallel()
	w := newServiceWorld(t, 3)
	w.install(3)
	k, _ := w.store.View().Task(w.status().Instances[2].Task)
	w.index += dcos.RestoreStep
	w.must(w.store.View().AfterRestore()...)
	w.world.report(k, dcos.TaskKilled)
	w.must(state.ReportSurvey{Node: k.Node, Asked: w.index, Inventory: dcos.Inventory{Gone: k.Hold.Volumes}})
	w.do(service.ReplacePod(w.store.View(), ringID, "node-0"))
	w.rest()
	w.do(service.ReplacePod(w.store.View(), ringID, "node-2"))
}

// The finding puts it into the status, and keeps a service from destroying it.
func TestAVolumeThatWasReplacedSinceTheSnapshotIsLeftToTheOperator(t *testing.T) {
	t.Parallel()
	w, home := beforeRestore(t)
	old, found := home.Volumes[0].ID, newer("/db", home.Instance, forgotten)
	w.restoreMasters()
	w.answer(1, found)
	w.answer(0, dcos.DiskVolume{ID: old, Epoch: home.Epoch})
	if w.wantVolumes("/db", found.ID); w.volumes()[old].Finding != dcos.VolumeFound {
		t.Errorf("the replaced volume is %+v", w.volumes()[old])
	}
}

// Masters from another snapshot have used it meanwhile.
func TestAVolumeThatTheSnapshotDestroysStaysIfItWasUsedSince(t *testing.T) {
	t.Parallel()
	for _, used := range []bool{false, true} {
		w, home := beforeRestore(t)
		d := dcos.DiskVolume{ID: home.Volumes[0].ID, Size: resource.Whole(100), Epoch: home.Epoch}
		w.removeDatabase()
		w.must(state.DropVolume{ID: d.ID})
		if used {
			d.Epoch = forgotten
		}
		w.restoreMasters()
		if w.answer(0, d); w.volumes()[d.ID].Dropped == used {
			t.Errorf("used %v: %+v", used, w.volumes()[d.ID])
		}
		w.wantVolumes("/db")
	}
}

func TestAnInstanceThatWasDownInTheSnapshotWaitsForSilentNodes(t *testing.T) {
	t.Parallel()
	w := newServiceWorld(t, 2)
	w.install(1)
	const id = ringID + "/node-0"
	home, at := w.store.View().Homes(id)[0], 0
	if home.Node != nodeID(0) {
		at = 1
	}
	w.world.report(w.runningOf(id)[0], dcos.TaskFailed)
	w.restoreMasters()
	w.world.lose(nodeID(1 - at))
	w.answer(at, dcos.DiskVolume{ID: home.Volumes[0].ID, Epoch: home.Epoch})
	w.wantVolumes(id)
	w.must(state.PutNode{Node: node(1-at, 4)})
	w.answer(1 - at)
	w.wantVolumes(id, home.Volumes[0].ID)
}

func TestAPlacementFromBeforeAnAnswerDoesNotPassOverNewerData(t *testing.T) {
	t.Parallel()
	w, home := beforeRestore(t)
	w.restoreMasters()
	w.must(state.PutNode{Node: node(2, 4)}) // it joined after the snapshot, so nothing waits for it
	w.answer(0, dcos.DiskVolume{ID: home.Volumes[0].ID, Epoch: home.Epoch, Sent: true})
	w.answer(1)
	stale, _ := w.core.Turn(w.now, w.store.View(), w.changes)
	w.changes = nil
	found := newer("/db", home.Instance, forgotten)
	w.answer(2, found)
	w.core.Done(w.now, w.apply(stale...), nil)
	w.wantVolumes("/db", found.ID)
}
