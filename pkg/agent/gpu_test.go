package agent

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/resource"
)

// fakeGPUs returns GPUs that exist only as device names.
func fakeGPUs(n int) dcos.GPUs {
	g := dcos.GPUs{Shared: []dcos.Device{{Path: "/dev/nvidiactl", Major: 195, Minor: 255}}}
	for i := range n {
		g.All = append(g.All, dcos.GPU{Index: i, Devices: []dcos.Device{{Path: "/dev/nvidia" + string(rune('0'+i)), Major: 195, Minor: uint32(i)}}})
	}
	return g
}

func gpuTrace(t *testing.T, n int) *trace {
	x := &trace{t: t, now: time.UnixMilli(1767225600000)}
	cfg := config()
	cfg.GPUs = fakeGPUs(n)
	x.restore(cfg)
	x.step(Listed{})
	x.open()
	return x
}

func gpuLaunch(id string, epoch dcos.Epoch, n int64) dcos.Launch {
	l := launch(id, epoch)
	l.Need.GPUs = n
	return l
}

// startedWith starts a task and returns the names of its devices.
func (x *trace) startedWith(id string) []string {
	x.t.Helper()
	x.do(SandboxReady{Task: dcos.TaskID(id), Dir: "/s"})
	s, ok := find[StartProcess](x.out)
	if !ok {
		x.t.Fatalf("%s is not started: %s", id, names(x.out))
	}
	x.do(Started{Task: dcos.TaskID(id), Pid: 1})
	var paths []string
	for _, d := range s.Spec.Devices {
		paths = append(paths, strings.TrimPrefix(d.Path, "/dev/"))
	}
	for _, kv := range s.Spec.Env {
		if v, ok := strings.CutPrefix(kv, "NVIDIA_VISIBLE_DEVICES="); ok {
			paths = append(paths, "env "+v)
		}
	}
	return paths
}

func TestGPUsAreGivenToOneTaskAtATime(t *testing.T) {
	t.Parallel()
	x := gpuTrace(t, 3)
	x.assign(wire.Assign{Run: []dcos.Launch{gpuLaunch("i._app.1", 5, 2), gpuLaunch("k._app.1", 6, 1), launch("l._app.1", 7)}})
	if got, want := x.startedWith("i._app.1"), []string{"nvidia0", "nvidia1", "nvidiactl", "env 0,1"}; !slices.Equal(got, want) {
		t.Errorf("the first task got %v, want %v", got, want)
	}
	if got, want := x.startedWith("k._app.1"), []string{"nvidia2", "nvidiactl", "env 2"}; !slices.Equal(got, want) {
		t.Errorf("the second task got %v, want %v", got, want)
	}
	if got := x.startedWith("l._app.1"); got != nil {
		t.Errorf("a task without GPUs got %v", got)
	}

	// The master reuses a GPU as soon as its task has ended, the agent only after the
	// cleanup.
	x.assign(wire.Assign{Run: []dcos.Launch{gpuLaunch("m._app.1", 8, 1)}})
	x.wantNo("CreateSandbox")
	x.do(Exited{Task: "k._app.1", Exit: dcos.Exit{Code: 1}})
	x.wantNo("CreateSandbox")
	x.do(Cleaned{Task: "k._app.1"})
	x.want("CreateSandbox")
	if got, want := x.startedWith("m._app.1"), []string{"nvidia2", "nvidiactl", "env 2"}; !slices.Equal(got, want) {
		t.Errorf("the task that waited got %v, want %v", got, want)
	}
}

func TestTaskKeepsItsGPUsOverARestartOfTheAgent(t *testing.T) {
	t.Parallel()
	x := gpuTrace(t, 2)
	x.assign(wire.Assign{Run: []dcos.Launch{gpuLaunch("i._app.1", 5, 1)}})
	x.startedWith("i._app.1")
	cfg := config()
	cfg.GPUs = fakeGPUs(2)
	x.restore(cfg)
	x.step(Listed{Tasks: []dcos.TaskID{"i._app.1"}})
	x.do(Adopted{Task: "i._app.1", Alive: true})
	x.open()
	x.assign(wire.Assign{Run: []dcos.Launch{gpuLaunch("k._app.1", 6, 1)}})
	if got, want := x.startedWith("k._app.1"), []string{"nvidia1", "nvidiactl", "env 1"}; !slices.Equal(got, want) {
		t.Errorf("after the restart another task got %v, want %v", got, want)
	}
}

func TestTaskThatNeedsMoreGPUsThanThereAreIsAnError(t *testing.T) {
	t.Parallel()
	x := gpuTrace(t, 1)
	x.assign(wire.Assign{Run: []dcos.Launch{gpuLaunch("i._app.1", 5, 2)}})
	x.wantNo("CreateSandbox")
	if k := x.core.tasks["i._app.1"]; k.rec.State != dcos.TaskError || !strings.Contains(k.rec.Message, "this node has 1") {
		t.Errorf("it is %s: %s", k.rec.State, k.rec.Message)
	}
}

func shareLaunch(id string, epoch dcos.Epoch, gpu int32, part resource.Scalar) dcos.Launch {
	l := launch(id, epoch)
	l.Need.Shares = []resource.Share{{GPU: gpu, Part: part}}
	return l
}

func (x *trace) wantDevice(id, name string) {
	x.t.Helper()
	if got := x.startedWith(id); got[0] != name {
		x.t.Errorf("%s got %v, want %s", id, got, name)
	}
}

func TestSharesOfOneGPUMeetOnOneDeviceAndNeverExceedIt(t *testing.T) {
	t.Parallel()
	x := gpuTrace(t, 3)
	x.assign(wire.Assign{Run: []dcos.Launch{shareLaunch("i._app.1", 5, 2, 400), shareLaunch("k._app.1", 6, 1, 400)}})
	x.wantDevice("i._app.1", "nvidia0")
	x.wantDevice("k._app.1", "nvidia1")
	cfg := config()
	cfg.GPUs = fakeGPUs(3)
	x.restore(cfg)
	x.step(Listed{Tasks: []dcos.TaskID{"i._app.1", "k._app.1"}})
	x.do(Adopted{Task: "i._app.1", Alive: true})
	x.do(Adopted{Task: "k._app.1", Alive: true})
	x.open()
	x.assign(wire.Assign{Run: []dcos.Launch{shareLaunch("l._app.1", 7, 1, 600)}})
	x.wantDevice("l._app.1", "nvidia1")

	x.assign(wire.Assign{Run: []dcos.Launch{shareLaunch("m._app.1", 8, 1, 400), gpuLaunch("n._app.1", 9, 2)}})
	x.wantNo("CreateSandbox")
	x.do(Exited{Task: "k._app.1", Exit: dcos.Exit{Code: 1}})
	x.do(Cleaned{Task: "k._app.1"})
	x.wantDevice("m._app.1", "nvidia1")
}

func TestAFailedGPUIsTakenOutAndItsTaskFails(t *testing.T) {
	t.Parallel()
	x := gpuTrace(t, 2)
	x.core.cfg.Node.Total.GPUs = 2
	x.assign(wire.Assign{Run: []dcos.Launch{gpuLaunch("i._app.1", 5, 1), gpuLaunch("k._app.1", 6, 1)}})
	x.startedWith("i._app.1")
	x.startedWith("k._app.1")
	broken := fakeGPUs(2)
	broken.All[0].Fault = "it is on fire"
	x.do(GPUsSeen{GPUs: broken})
	x.want("Disconnect")
	x.do(Exited{Task: "i._app.1", Exit: dcos.Exit{Code: -1, Signal: 15}})
	x.do(Cleaned{Task: "i._app.1"})
	x.open()
	x.assign(wire.Assign{Run: []dcos.Launch{gpuLaunch("l._app.1", 7, 1)}}) // by a master that did not know
	for _, id := range []dcos.TaskID{"i._app.1", "l._app.1"} {
		if r := x.core.tasks[id].rec; r.State != dcos.TaskFailed || r.Reason != dcos.ReasonGPU || !strings.Contains(r.Message, "GPU 0 has failed: it is on fire") {
			t.Errorf("%s is %s for %s: %s", id, r.State, r.Reason, r.Message)
		}
	}
	if n := x.core.described(); n.Total.GPUs != 1 || len(n.GPUFaults) != 1 || x.core.tasks["k._app.1"].rec.Stop != "" {
		t.Errorf("the node is %+v, or the other task is stopped", n)
	}
	x.do(GPUsSeen{GPUs: broken})
	x.wantNo("Disconnect")
	x.do(GPUsSeen{GPUs: fakeGPUs(2)})
	x.want("Disconnect")
	if n := x.core.described(); n.Total.GPUs != 2 || n.GPUFaults != nil {
		t.Errorf("after the repair the node is %+v", n)
	}
}

func TestANodeHasTheModelsOfItsGPUsUnlessItIsToldOthers(t *testing.T) {
	t.Parallel()
	x, gpus := gpuTrace(t, 3), fakeGPUs(3)
	for i, model := range []string{"Tesla T4", "NVIDIA A10", "Tesla T4"} {
		gpus.All[i].Model, gpus.All[i].MemMiB = model, int64(1000*len(model))
	}
	x.do(GPUsSeen{GPUs: gpus})
	if got := x.core.described().Attributes; got["gpuModel"] != "NVIDIA A10,Tesla T4" || got["gpuMem"] != "8000" {
		t.Errorf("the attributes are %v", got)
	}
	x.core.cfg.Node.Attributes = map[string]string{"gpuModel": "small"}
	if got := x.core.described().Attributes; got["gpuModel"] != "small" || got["gpuMem"] != "8000" {
		t.Errorf("the attributes are %v", got)
	}
}

func TestATaskWithGPUsMayHaveAllItsMemoryShared(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		gpus, given, want int64
		isolation         dcos.Isolation
	}{
		"no GPUs": {0, 0, 0, dcos.IsolationContainer}, "GPUs": {1, 0, 1 << 30, dcos.IsolationContainer},
		"its own size": {1, 5, 5, dcos.IsolationContainer}, "a plain process": {1, 0, 0, dcos.IsolationProcess},
	} {
		l := dcos.Launch{Cmd: "true", Need: resource.Set{Mem: resource.Whole(1024), GPUs: c.gpus}, Process: &dcos.Process{ShmBytes: c.given}}
		if s, err := MakeSpec(&l, nil, Facts{Isolation: c.isolation, Sandbox: "/s"}); err != nil || s.Process.ShmBytes != c.want {
			t.Errorf("%s: %d bytes, %v", name, s.Process.ShmBytes, err)
		}
	}
}
