package agent

import (
	"slices"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/resource"
)

// holding returns a launch with a persistent volume, which is mounted at an absolute
// path too.
func holding(id string, epoch dcos.Epoch, volume dcos.VolumeID) dcos.Launch {
	l := launch(id, epoch)
	l.Mounts = []dcos.Mount{{Target: "data", Volume: volume, Size: resource.Whole(64)}, {Target: "/var/lib/db", SandboxPath: "data"}}
	return l
}

func (x *trace) runHolding(id string, epoch dcos.Epoch, volume dcos.VolumeID) {
	x.t.Helper()
	x.assign(wire.Assign{Run: []dcos.Launch{holding(id, epoch, volume)}})
	x.startHolding(id, epoch, volume)
}

func (x *trace) startHolding(id string, epoch dcos.Epoch, volume dcos.VolumeID) {
	x.t.Helper()
	a, ok := find[AttachVolumes](x.out)
	if !ok || a.Epoch != epoch || len(a.Mounts) != 1 || a.Mounts[0].Volume != volume {
		x.t.Fatalf("effects %s, attach %+v", names(x.out), a)
	}
	x.wantNo("CreateSandbox")
	x.do(VolumesAttached{Task: dcos.TaskID(id), Dirs: map[dcos.VolumeID]string{volume: "/volumes/v/data"}})
	x.want("CreateSandbox")
	x.do(SandboxReady{Task: dcos.TaskID(id), Dir: "/s"})
	s, ok := find[StartProcess](x.out)
	want := []dcos.Bind{{Target: "/var/lib/db", Dir: "/volumes/v/data"}, {Target: "data", Dir: "/volumes/v/data"}}
	if !ok || !slices.Equal(s.Spec.Binds, want) {
		x.t.Fatalf("effects %s, binds %+v, want %+v", names(x.out), s.Spec.Binds, want)
	}
	x.do(Started{Task: dcos.TaskID(id), Pid: 1})
}

// A second task never gets a volume while the first may run, also if it belongs to
// another instance and after a restart of the agent.
func TestVolumeGoesToTheNextTaskOnlyWhenNothingOfTheFirstRuns(t *testing.T) {
	t.Parallel()
	x := newTrace(t)
	x.open()
	x.runHolding("i._app.1", 5, "v")
	x.assign(wire.Assign{Run: []dcos.Launch{holding("j._app.1", 9, "v")}})
	x.want("Signal") // the first task is stopped
	x.wantNo("AttachVolumes")
	x.restore(config())
	x.do(Listed{Tasks: []dcos.TaskID{"i._app.1"}})
	x.wantNo("AttachVolumes")
	x.do(Adopted{Task: "i._app.1", Alive: true})
	x.open()
	x.wantNo("AttachVolumes")
	x.do(Exited{Task: "i._app.1", Exit: dcos.Exit{Signal: 15}})
	x.wantNo("AttachVolumes") // its child processes may still run
	x.restore(config())
	x.want("Cleanup")
	x.do(Listed{Tasks: []dcos.TaskID{"i._app.1"}})
	x.do(Adopted{Task: "j._app.1"})
	x.want("Cleanup")
	x.do(Cleaned{Task: "j._app.1"})
	x.wantNo("AttachVolumes")
	x.do(Cleaned{Task: "i._app.1"})
	x.startHolding("j._app.1", 9, "v")
}

func TestVolumeIsDestroyedWhenNothingUsesItAndTold(t *testing.T) {
	t.Parallel()
	x := newTrace(t)
	x.open()
	x.runHolding("i._app.1", 5, "v")
	x.assign(wire.Assign{Stop: []wire.TaskRef{{ID: "i._app.1", Epoch: 5}}, Destroy: []dcos.VolumeID{"u", "v"}})
	if d, ok := find[DestroyVolume](x.out); !ok || d.ID != "u" {
		t.Fatalf("effects %s, want u destroyed", names(x.out))
	}
	x.do(VolumeDestroyed{ID: "u", Err: dcos.ErrUnavailable})
	x.want("Note")
	x.later(destroyAgain)
	x.want("DestroyVolume")
	x.do(VolumeDestroyed{ID: "u"})
	x.beats("u")
	x.do(Exited{Task: "i._app.1"})
	x.wantNo("DestroyVolume")
	x.do(Cleaned{Task: "i._app.1"})
	if d, ok := find[DestroyVolume](x.out); !ok || d.ID != "v" {
		t.Fatalf("effects %s, want v destroyed", names(x.out))
	}
	x.do(VolumeDestroyed{ID: "v"})
	x.beats("u", "v")
	x.do(Received{Link: x.link, Msg: wire.BeatAck{N: x.core.link.beat, BeatMillis: 2000}})
	x.assign(wire.Assign{}) // the master has recorded the destruction
	x.later(beatSlowest)
	x.beats()
}

func (x *trace) beats(want ...dcos.VolumeID) {
	x.t.Helper()
	var got []dcos.VolumeID
	found := false
	for _, e := range x.out {
		if s, ok := e.(Send); ok {
			if b, ok := s.Msg.(wire.Beat); ok {
				got, found = b.Destroyed, true
			}
		}
	}
	if !found || !slices.Equal(got, want) {
		x.t.Fatalf("effects %s, a beat %v names %v, want %v", names(x.out), found, got, want)
	}
}

func TestTaskWhoseVolumeOutgrowsItsSizeFails(t *testing.T) {
	t.Parallel()
	x := newTrace(t)
	x.open()
	x.runHolding("i._app.1", 5, "v")
	x.ackAll()
	x.wantNo("MeasureVolumes")
	x.later(measureEvery)
	x.want("MeasureVolumes")
	x.do(VolumesMeasured{Task: "i._app.1"})
	x.wantNo("Signal")
	x.do(VolumesMeasured{Task: "i._app.1", Over: "volume v holds more than its 64 MiB"})
	x.want("Signal")
	x.do(Exited{Task: "i._app.1", Exit: dcos.Exit{Signal: 15}})
	x.wantReport("i._app.1 TASK_FAILED")
	if r := x.core.tasks["i._app.1"].rec; r.Reason != dcos.ReasonDisk {
		t.Errorf("reason %s, %s", r.Reason, r.Message)
	}
}

func TestVolumeThatCannotBeAttachedFailsTheTaskWithTheReason(t *testing.T) {
	t.Parallel()
	x := newTrace(t)
	x.open()
	x.assign(wire.Assign{Run: []dcos.Launch{holding("i._app.1", 5, "v")}})
	x.do(VolumesAttached{Task: "i._app.1", Err: dcos.ErrExhausted})
	x.wantReport("i._app.1 TASK_FAILED")
	// A launch without its volume is invalid, not a failure of the node.
	x.assign(wire.Assign{Run: []dcos.Launch{holding("j._app.1", 6, "")}})
	x.do(SandboxReady{Task: "j._app.1", Dir: "/s"})
	x.wantReport("j._app.1 TASK_ERROR")
}

func TestAChangeOfTheFirewallKeepsTheSession(t *testing.T) {
	t.Parallel()
	x := newTrace(t)
	x.open()
	x.do(FirewallChanged{Drops: dcos.DropsAll})
	x.wantNo("Disconnect")
}

func TestNodeOfAnotherSizeIsShownAnewAndItsTasksGoOn(t *testing.T) {
	t.Parallel()
	x := newTrace(t)
	x.do(CapacityChanged{Total: resource.Set{CPUs: 1000}}) // before there is a session
	x.open()
	x.run("i._app.1", 5)
	before := x.link
	total := resource.Set{CPUs: 2000, Mem: resource.Whole(4096)}
	x.do(CapacityChanged{Total: total})
	x.want("Disconnect")
	x.wantNo("Signal")
	x.later(capacitySpread * 2)
	x.want("Connect")
	if x.link == before {
		t.Fatal("the agent did not reconnect")
	}
	x.do(Connected{Link: x.link})
	for _, e := range x.out {
		if s, ok := e.(Send); ok {
			if h, ok := s.Msg.(wire.Hello); ok {
				if !h.Node.Total.Equal(total) || len(h.Tasks) != 1 {
					t.Errorf("hello %+v", h)
				}
				return
			}
		}
	}
	t.Errorf("effects %s, want a Hello", names(x.out))
}
