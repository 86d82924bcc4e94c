package launch

import (
	"fmt"
	"strconv"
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
		"a:2 b:1": {Need: resource.Set{GPUs: 4}, Env: map[string]string{batch.TasksVariable: "3"}},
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

func TestEachElementOfAScriptHasANumberForItsJob(t *testing.T) {
	t.Parallel()
	a, seen := dcos.App{Args: []string{batch.Scripts + "a"}, Run: &dcos.RunOf{Run: "20260131030000a1b2c", Array: true}}, map[string]bool{}
	for n := range uint32(3) {
		l := dcos.Launch{Env: map[string]string{}}
		Batch(&l, &a, &dcos.Task{Ordinal: n}, 0, nil, nil)
		if _, err := strconv.ParseUint(l.Env["SLURM_JOB_ID"], 10, 32); err != nil {
			t.Error(err)
		}
		seen[l.Env["SLURM_JOB_ID"]], seen["of "+l.Env["SLURM_ARRAY_JOB_ID"]] = true, true
	}
	if len(seen) != 4 {
		t.Errorf("ids: %v", seen)
	}
}

func TestAMemberWithSeveralProcessesDoesNotClaimTheirRanks(t *testing.T) {
	t.Parallel()
	peers := []Peer{{"a", 1}, {"b", 2}}
	for want, c := range map[string]struct {
		gpus int64
		led  []Peer
	}{"1/0/2/1": {1, nil}, "1//2/1": {8, nil}, "///1": {0, peers}} {
		a, l := dcos.App{Need: resource.Set{GPUs: c.gpus}, Run: &dcos.RunOf{Gang: &dcos.Gang{}}}, dcos.Launch{Env: map[string]string{}}
		Gang(&l, &a, 1, peers)
		Batch(&l, &a, &dcos.Task{}, 1, c.led, nil)
		if got := strings.Join([]string{l.Env["RANK"], l.Env["LOCAL_RANK"], l.Env["WORLD_SIZE"], l.Env["NODE_RANK"]}, "/"); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}
