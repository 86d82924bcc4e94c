package agent

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

// giveSecrets puts a value into every place of a launch that holds secrets.
func giveSecrets(l *dcos.Launch, value string) {
	l.Env = map[string]string{"OPEN": "for all to see"}
	l.SecretEnv, l.Logins = map[string]string{"PASSWORD": value}, []byte(value)
	l.Files = []dcos.LaunchFile{{Path: "conf", Text: []byte("plain"), Plain: true}, {Path: "key", Text: []byte(value), InPlace: true}}
}

func secretLaunch(value string) wire.Assign {
	l := launch("i._app.1", 5)
	l.Version = 7
	giveSecrets(&l, value)
	return wire.Assign{Run: []dcos.Launch{l}}
}

func (x *trace) onDisk(text string) bool {
	return slices.ContainsFunc(x.disk, func(r []byte) bool { return bytes.Contains(r, []byte(text)) })
}

func (x *trace) helloVersion() dcos.Version { return x.core.hello(x.link).Tasks[0].Version }

func TestTheCheckpointHoldsNoSecretsAndARunningTaskNeedsNone(t *testing.T) {
	t.Parallel()
	x := newTrace(t)
	x.open()
	x.assign(secretLaunch("s3cret"))
	x.do(SandboxReady{Task: "i._app.1", Dir: "/s"})
	if s, _ := find[StartProcess](x.out); s.Spec.SecretEnv["PASSWORD"] != "s3cret" || len(s.Spec.Files) != 2 {
		t.Fatalf("started with %+v", s.Spec)
	}
	x.do(Started{Task: "i._app.1", Pid: 1})
	larger := secretLaunch("s3cret")
	larger.Run[0].Version++
	x.assign(larger)
	x.disk = append(x.disk, x.core.snapshot()...)
	if x.onDisk("s3cret") || !x.onDisk("for all to see") {
		t.Errorf("the checkpoint is %q", x.disk)
	}
	x.restore(config())
	x.step(Listed{})
	x.do(Adopted{Task: "i._app.1", Alive: true})
	if k := x.core.tasks["i._app.1"]; k.rec.State != dcos.TaskRunning || x.helloVersion() != 8 {
		t.Errorf("after a restart the task is %s, with version %d in the hello", k.rec.State, x.helloVersion())
	}
}

func TestARestartedAgentAsksAgainForTheSecretsOfWhatItHasNotStarted(t *testing.T) {
	t.Parallel()
	x := newTrace(t)
	x.open()
	x.assign(secretLaunch("first"))
	x.restore(config())
	x.step(Listed{})
	x.do(Adopted{Task: "i._app.1"})
	x.do(Cleaned{Task: "i._app.1"})
	x.wantNo("CreateSandbox")
	if v := x.helloVersion(); v != 0 {
		t.Errorf("the hello has version %d, so the leader would not send the launch", v)
	}
	if _, err := MakeSpec(x.core.tasks["i._app.1"].rec.Launch, nil, Facts{}); !errors.Is(err, dcos.ErrInvalid) {
		t.Errorf("an agent that knows nothing of secrets would start the task without them: %v", err)
	}
	x.open()
	x.assign(secretLaunch("second"))
	x.do(SandboxReady{Task: "i._app.1", Dir: "/s"})
	s, _ := find[StartProcess](x.out)
	if d := cmp.Diff(secretLaunch("second").Run[0].Files, s.Spec.Files); d != "" || s.Spec.SecretEnv["PASSWORD"] != "second" {
		t.Errorf("started with %+v", s.Spec)
	}
}

func TestAPodWaitsForTheSecretsOfItsNextContainer(t *testing.T) {
	t.Parallel()
	l := podLaunch("setup:init web")
	giveSecrets(&l.Containers[1].Launch, "s3cret")
	x := newPodTrace(t, l)
	x.restore(config())
	adopt := x.out
	x.do(Listed{})
	x.out = append(adopt, x.out...)
	x.answer()
	x.do(Exited{Task: of("setup")})
	x.answer()
	if x.onDisk("s3cret") || x.runs["web"] {
		t.Fatalf("running: %v; the checkpoint is %q", x.runs, x.disk)
	}
	x.open()
	x.assign(wire.Assign{Run: []dcos.Launch{l}})
	x.answer()
	if !x.runs["web"] {
		t.Errorf("running: %v", x.runs)
	}
}

func TestACheckpointWithSecretsOfAnEarlierVersionIsRewritten(t *testing.T) {
	t.Parallel()
	l := podLaunch("db")
	l.Containers[0].Launch.Files = []dcos.LaunchFile{{Path: "conf", Text: []byte("s3cret")}}
	for _, last := range []record{{}, {Drop: podID}} {
		x := newTrace(t)
		for _, r := range []record{{Task: &taskRecord{ID: podID, Launch: &l, Phase: phaseRunning, State: dcos.TaskRunning}}, last} {
			b, err := encMode.Marshal(r)
			if err != nil {
				t.Fatal(err)
			}
			x.disk = append(x.disk, b)
		}
		x.restore(config())
		x.want("Compact")
		x.restore(config())
		x.wantNo("Compact")
		if kept := x.core.tasks[podID] != nil; x.onDisk("s3cret") || kept != (last.Drop == "") {
			t.Errorf("the task is kept: %t; the checkpoint is %q", kept, x.disk)
		}
	}
}

func TestFilesChangeInPlaceAfterTheStartAndUntilItSucceeds(t *testing.T) {
	t.Parallel()
	x := newTrace(t)
	x.open()
	x.assign(secretLaunch("first"))
	x.step(SandboxReady{Task: "i._app.1", Dir: "/s"})
	x.all = slices.Clone(x.out)
	x.assign(secretLaunch("second"))
	start := slices.IndexFunc(x.all, func(e Effect) bool { _, ok := e.(StartProcess); return ok })
	if u, ok := find[UpdateFiles](x.all[max(start, 0):]); start < 0 || !ok || string(u.Files[1].Text) != "second" {
		t.Fatalf("effects %s", names(x.all))
	}
	x.do(Started{Task: "i._app.1", Pid: 1})
	x.do(FilesNotUpdated{Task: "i._app.1", Err: dcos.ErrExhausted})
	x.want("Note")
	x.later(x.core.link.every)
	x.want("UpdateFiles")
	x.later(x.core.link.every)
	x.wantNo("UpdateFiles")
}

func TestALoginFromASecretTakesThePlaceOfFetchedOnes(t *testing.T) {
	t.Parallel()
	l := dcos.Launch{Image: "i", Logins: []byte("{}"), Fetch: []dcos.Artifact{{URI: "https://example.com/.dockercfg"}}}
	if p := pullOf(&l); string(p.Config) != "{}" || len(p.Logins) > 0 {
		t.Errorf("pulled with %+v", p)
	}
}
