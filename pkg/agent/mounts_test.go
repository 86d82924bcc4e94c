package agent

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

var onNetwork = dcos.Mount{Target: "data", ReadOnly: true, Network: &dcos.NetworkVolume{Driver: "san", Name: "a"}}

func writing(t *testing.T) *trace {
	x, l := newTrace(t), fencedLaunch("i._app.1", 5)
	l.Mounts = []dcos.Mount{onNetwork, {Target: "/srv", SandboxPath: "data/www"}}
	x.open()
	x.assign(wire.Assign{Run: []dcos.Launch{l}})
	x.wantNo("MountVolumes")
	x.grant()
	x.want("MountVolumes")
	x.do(VolumesAttached{Task: l.Task, Dirs: map[dcos.VolumeID]string{onNetwork.Key(): "/san/a"}})
	x.do(SandboxReady{Task: l.Task, Dir: "/s"})
	want := dcos.Bind{Target: "/srv", Dir: "/san/a", SandboxPath: "www", ReadOnly: true, Borrowed: true, Network: true}
	if s, _ := find[StartProcess](x.out); !slices.Contains(s.Spec.Binds, want) {
		t.Fatalf("binds %+v", s.Spec.Binds)
	}
	x.do(Started{Task: l.Task, Pid: 1})
	x.ackAll()
	return x
}

func TestEndOfAWriterIsReportedOnlyWhenItsVolumeIsUnmounted(t *testing.T) {
	t.Parallel()
	x := writing(t)
	x.do(Exited{Task: "i._app.1"})
	x.wantReport("")
	x.do(Cleaned{Task: "i._app.1", Err: errors.New("busy")})
	x.wantReport("i._app.1 TASK_RUNNING")
	x.ackAll()
	x.restore(config())
	x.do(Listed{})
	x.open()
	x.ackAll()
	x.assign(wire.Assign{Stop: []wire.TaskRef{{ID: "i._app.1", Epoch: 5}}})
	x.wantReport("")
	x.do(Cleaned{Task: "i._app.1"})
	x.wantReport("i._app.1 TASK_FINISHED")
}

func TestRestoredMastersWaitForWritersThatTheyDoNotKnow(t *testing.T) {
	t.Parallel()
	x, l := writing(t), launch("j._app.1", 1<<20)
	l.Mounts, x.core.cfg.Node.Drivers = []dcos.Mount{onNetwork}, []string{"san"}
	x.do(Received{Link: x.link, Msg: wire.Assign{Full: true, Term: 1 + dcos.RestoreStep, Seq: 1, Run: []dcos.Launch{l}}})
	x.wantNo("MountVolumes")
	x.later(2 * time.Second)
	x.grant()
	x.wantNo("ExtendLease")
	x.restore(config())
	x.do(Listed{})
	x.do(Adopted{Task: l.Task})
	x.do(Cleaned{Task: l.Task})
	x.wantNo("MountVolumes")
	x.later(dcos.LeaseFor)
	x.wantNo("MountVolumes")
	x.later(dcos.LeaseMargin)
	x.want("MountVolumes")
}
