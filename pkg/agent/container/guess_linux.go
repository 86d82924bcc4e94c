package container

import (
	"os"
	"path/filepath"
	"time"

	"github.com/opencontainers/cgroups"

	"github.com/dcos-go/dcos/pkg/agent/sandbox"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// guessMark is an empty file in the run directory of a task whose Spec is Guessed.
const guessMark = "guessed"

func guessed(dir string) bool {
	_, err := os.Lstat(filepath.Join(dir, guessMark))
	return err == nil
}

// Used returns the CPUs that a task has used on average up to its end, or 0 if that is unknown, and
// the bytes of its cached files that can be dropped. It may be called until Remove.
func (r *Runtime) Used(id dcos.TaskID, end dcos.Time) (cpus resource.Scalar, cached int64) {
	if !r.caps.Memory {
		return 0, 0
	}
	m, err := r.group(sandbox.RelPath(id), &cgroups.Resources{SkipDevices: true})
	if err != nil {
		return 0, 0
	}
	stat, _ := os.ReadFile(r.dirOf(m, "memory") + "/memory.stat") // without it, nothing is left out of the peak
	cached = field(stat, r.memoryNames().inactive)
	spent, ok := readNumber(r.dirOf(m, "cpuacct") + "/cpuacct.usage")
	if r.caps.CgroupVersion == 2 {
		stat, err := os.ReadFile(m.Path("") + "/cpu.stat")
		spent, ok = field(stat, "usage_usec ")*1000, err == nil
	}
	began, err := os.Stat(filepath.Join(r.taskDir(id), recordFile)) // it outlasts the agent
	if !ok || err != nil || !end.Std().After(began.ModTime()) {
		return 0, cached
	}
	return max(1, resource.Scalar(1000*time.Duration(spent).Seconds()/end.Std().Sub(began.ModTime()).Seconds())), cached
}

// outgrown returns the ranked tasks with a guess that have lost a process to the kernel within
// their own limits.
func (w *Watch) outgrown() (out []dcos.TaskID) {
	var own map[dcos.TaskID]int64
	for _, r := range w.ranks {
		if !r.Guessed {
			continue
		}
		switch kills, groups := w.r.oomKills(filepath.Join(w.all.memory, sandbox.RelPath(r.Task)), false); {
		case kills == 0:
		case kills != w.guessKills[r.Task] && !w.r.blamed(groups):
			out = append(out, r.Task)
		case own == nil:
			own = map[dcos.TaskID]int64{r.Task: kills}
		default:
			own[r.Task] = kills
		}
	}
	w.guessKills = own
	return out
}
