package dispatch

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/state"
)

// clearKeys open a value to itself.
type clearKeys struct{ Keys }

func (clearKeys) OpenSecret(_ dcos.SecretID, sealed []byte) ([]byte, error) { return sealed, nil }

// secretRig has an app with a secret as a file, and the secret /other.
func secretRig(t *testing.T, ref dcos.SecretRef, value string) *rig {
	t.Helper()
	r := newRig(t)
	r.core.UseKeys(func() Keys { return clearKeys{} })
	r.set(ref.ID(), value)
	r.set("/other", "x")
	row, _ := r.store.View().App("/a")
	app := *row.App
	app.Secrets = map[string]dcos.SecretRef{"k": ref}
	app.Container = &dcos.Container{Type: "MESOS", Volumes: []dcos.VolumeMount{{ContainerPath: "key", Secret: "k"}}}
	r.ver = r.apply(state.PutApp{App: app, Force: true}).Items[0].Version
	r.open(1, hello("n"))
	return r
}

func (r *rig) set(id dcos.SecretID, value string) {
	r.t.Helper()
	r.apply(state.SetSecret{ID: id, Sealed: []byte(value)})
}

// running places a task, reports it as running, and returns a hello that has it.
func (r *rig) running() wire.Hello {
	id := r.place("n", 1)[0]
	r.report(1, r.status(id, 1, dcos.TaskRunning))
	r.later(time.Second)
	return hello("n", r.ref(id))
}

// wantFiles checks the files that were sent since the last call.
func (r *rig) wantFiles(when string, sess uint64, want ...string) {
	r.t.Helper()
	var got []string
	for _, m := range sent[wire.Assign](r, sess) {
		for _, l := range m.Run {
			got = append(got, string(l.Files[0].Text))
		}
		if s := r.core.sessions[sess]; m.Seq == s.seq && m.Hash != s.hash {
			r.t.Errorf("%s: the hash is wrong", when)
		}
	}
	if r.clear(); !slices.Equal(got, want) {
		r.t.Errorf("%s: the agent gets %q, want %q", when, got, want)
	}
}

func TestANewValueReachesFilesThatChangeInPlaceWhoeverWasAway(t *testing.T) {
	t.Parallel()
	r := secretRig(t, dcos.SecretRef{Source: "key", InPlace: true}, "first")
	h := r.running()
	r.wantFiles("at the start", 1, "first")
	r.set("/other", "y")
	r.wantFiles("another secret changes", 1)
	r.set("/key", "second")
	r.wantFiles("its secret changes", 1, "second")
	r.step(Closed{Sess: 1})
	r.set("/key", "third")
	r.open(2, h)
	r.wantFiles("the agent is back", 2, "third")
	r.step(NotLeading{})
	r.set("/key", "fourth")
	r.lead(2)
	r.open(3, h)
	r.wantFiles("under a new leader", 3, "fourth")
}

func TestOtherFilesAreSentAgainOnlyToAnAgentThatAsks(t *testing.T) {
	t.Parallel()
	r := secretRig(t, dcos.SecretRef{Source: "key"}, "first")
	h := r.running()
	r.set("/key", "second")
	r.wantFiles("its secret changes", 1, "first")
	r.open(2, h)
	r.wantFiles("the agent is back", 2)
	h.Tasks[0].Version = 0
	r.open(3, h)
	r.wantFiles("the agent asks", 3, "second")
}

func TestARemovedSecretEndsNoRunningTaskAndStartsNoNewOne(t *testing.T) {
	t.Parallel()
	r := secretRig(t, dcos.SecretRef{Source: "key", InPlace: true}, "first")
	h := r.running()
	r.clear()
	r.apply(state.RemoveSecret{ID: "/key", Force: true})
	r.open(2, h)
	r.step(Got{Sess: 2, Msg: wire.Beat{Term: 1, Seq: r.core.sessions[2].seq}}) // a wrong hash: everything is sent again
	id := r.place("n", 1)[0]
	r.wantFiles("without the secret", 2)
	r.wantTask(h.Tasks[0].ID, dcos.TaskRunning)
	if k, _ := r.store.View().Task(id); k.State != dcos.TaskFailed || !strings.Contains(k.Message, "dcos secret restore /key") {
		t.Errorf("the new task is %s: %s", k.State, k.Message)
	}
	r.apply(state.RestoreSecret{ID: "/key", Version: 1})
	r.wantFiles("it is restored", 2, "first")
}

func TestASecretThatIsNamedAsBase64ArrivesDecoded(t *testing.T) {
	t.Parallel()
	r := secretRig(t, dcos.SecretRef{Source: "__dcos_base64__key"}, "AP8=\n")
	r.running()
	r.wantFiles("at the start", 1, "\x00\xff")
}

func TestATaskThatWasRefusedDoesNotStartWhenItsSecretIsBack(t *testing.T) {
	t.Parallel()
	r := secretRig(t, dcos.SecretRef{Source: "key"}, "first")
	h := r.running()
	r.apply(state.RemoveSecret{ID: "/key", Force: true})
	r.clear()
	r.hold = true
	id := r.place("n", 1)[0]
	r.fail(dcos.ErrUnavailable) // the failure may still be committed
	r.hold = false
	r.apply(state.RestoreSecret{ID: "/key", Version: 1})
	r.later(2 * retryAfter)
	r.open(2, h)
	r.wantFiles("the agent is back", 2)
	r.wantTask(id, dcos.TaskFailed)
}

func TestAStagingTaskIsStoppedIfItsRestartedAgentCannotGetItsSecret(t *testing.T) {
	t.Parallel()
	r := secretRig(t, dcos.SecretRef{Source: "key"}, "first")
	h := r.running()
	id := r.place("n", 1)[0]
	r.report(1, r.status(id, 9, dcos.TaskStaging))
	r.apply(state.RemoveSecret{ID: "/key", Force: true})
	r.later(2 * retryAfter)
	h.Tasks = append(h.Tasks, wire.TaskRef{ID: id, Epoch: r.ref(id).Epoch, State: dcos.TaskStaging})
	r.open(2, h)
	for k := range r.store.View().Tasks() {
		if stopped := k.Goal != dcos.GoalRun; stopped != (k.ID == id) {
			t.Errorf("the task that is %s: stopped %v", k.State, stopped)
		}
	}
}
