package launch

import (
	"fmt"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/batch"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

func TestSlotsFollowTasksOrGPUsOrCPUsAndOnlyTheKeyIsSecret(t *testing.T) {
	t.Parallel()
	for want, a := range map[string]dcos.App{
		"a:1 b:1": {Need: resource.Set{CPUs: 100}},
		"a:2 b:2": {Need: resource.Set{CPUs: 2500}},
		"a:4 b:4": {Need: resource.Set{CPUs: 16000, GPUs: 4}},
		"a:3 b:2": {Need: resource.Set{GPUs: 4}, Env: map[string]string{"SLURM_NTASKS": "5"}},
	} {
		a.Run = &dcos.RunOf{Gang: &dcos.Gang{Apart: true, Led: true}}
		l, files := dcos.Launch{Env: map[string]string{}}, map[string]string{}
		Batch(&l, &a, &dcos.Task{}, 0, []Peer{{"a", 1}, {"b", 2}}, []byte("the secret"))
		for _, f := range l.Files {
			if files[f.Path] = string(f.Text); f.Plain == (f.Path == batch.Key) {
				t.Errorf("%s: plain is %t", f.Path, f.Plain)
			}
		}
		if got := strings.Join(strings.Fields(files[batch.HydraHosts]), " "); got != want || files[batch.Key] == "" || strings.Contains(fmt.Sprint(l.Env), "secret") {
			t.Errorf("slots %q, want %q; %v", got, want, l.Env)
		}
		if f := Needs(&a); f.Since != 9 {
			t.Errorf("it needs %+v", f)
		}
	}
}
