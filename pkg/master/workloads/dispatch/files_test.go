package dispatch

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/state"
)

// serviceRig has a pod of a service as its app.
func serviceRig(t *testing.T, change func(*dcos.Pod)) *rig {
	t.Helper()
	r := newRig(t)
	row, _ := r.store.View().App("/a")
	pod := *row.App
	pod.Cmd, pod.Member = "", &dcos.Member{Service: "/svc", Pod: "a"}
	pod.Pod = &dcos.Pod{Containers: []dcos.PodContainer{{Name: "c", Image: "i", Need: pod.Need}}}
	change(pod.Pod)
	r.apply(state.DeleteApp{App: "/a", Force: true}, state.RemoveApp{App: "/a"})
	r.ver = r.apply(state.PutApp{App: pod}).Items[0].Version
	return r
}

func withSecret(p *dcos.Pod) {
	p.Containers[0].Files = []dcos.File{{Path: "/etc/key", Parts: []dcos.FilePart{{Secret: []byte("sealed")}}}}
}

func TestAgentsThatDoNotKnowServicesGetNoFilesOrBorrowedVolumes(t *testing.T) {
	t.Parallel()
	for lack, change := range map[string]func(*dcos.Pod){
		"configuration files": func(p *dcos.Pod) { p.Containers[0].Files = []dcos.File{{Path: "/x"}} },
		"commands of services": func(p *dcos.Pod) {
			p.Volumes = []dcos.VolumeMount{{ContainerPath: "data", Borrow: "v"}}
			p.Containers[0].Mounts = []dcos.PodMount{{Volume: "data", Path: "/data"}}
		},
	} {
		for _, features := range []uint32{0, 1, wire.Features} {
			r := serviceRig(t, change)
			h := hello("n")
			h.Features = features
			r.open(1, h)
			id := r.place("n", 1)[0]
			able, sent := features >= 2, r.fitting(1)
			k, _ := r.store.View().Task(id)
			if refused := k.State == dcos.TaskFailed && strings.Contains(k.Message, lack); refused == able || sent > 0 != able {
				t.Errorf("%s, features %d: the task is %s (%s), sent %d times", lack, features, k.State, k.Message, sent)
			}
		}
	}
}

func TestSecretsAreOpenedForTheNodeOnly(t *testing.T) {
	t.Parallel()
	r := serviceRig(t, withSecret)
	r.core.openSecret = func(sealed []byte) ([]byte, error) { return fmt.Appendf(nil, "opened %s", sealed), nil }
	r.open(1, hello("n"))
	r.place("n", 1)
	var texts []string
	for _, m := range sent[wire.Assign](r, 1) {
		for _, l := range m.Run {
			texts = append(texts, string(l.Containers[0].Launch.Files[0].Text))
		}
	}
	if !slices.Equal(texts, []string{"opened sealed"}) {
		t.Errorf("the node gets %q", texts)
	}
}

func TestATaskWhoseSecretCannotBeOpenedFailsAndSaysWhichFile(t *testing.T) {
	t.Parallel()
	r := serviceRig(t, withSecret)
	r.core.openSecret = func([]byte) ([]byte, error) { return nil, fmt.Errorf("%w: sealed by another cluster", dcos.ErrInvalid) }
	r.open(1, hello("n"))
	id := r.place("n", 1)[0]
	if k, _ := r.store.View().Task(id); k.State != dcos.TaskFailed || !strings.Contains(k.Message, "/etc/key") || !strings.Contains(k.Message, "another cluster") {
		t.Errorf("the task is %s: %s", k.State, k.Message)
	}
}
