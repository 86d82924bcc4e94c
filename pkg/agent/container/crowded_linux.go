package container

import (
	"os"
	"slices"
	"strings"

	"github.com/opencontainers/cgroups"

	"github.com/dcos-go/dcos/pkg/agent/sandbox"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// Crowded reports whether a task is Starved, and is best-effort or has a guess.
func (r *Runtime) Crowded(id dcos.TaskID) bool {
	return (r.bestEffort(sandbox.RelPath(id.Row())) || guessed(r.taskDir(id))) && r.Starved(id)
}

// Starved reports whether the kernel has killed a process of a task, or of its pod,
// for want of memory although it was within its own limits. It may be called until Remove.
func (r *Runtime) Starved(id dcos.TaskID) bool {
	name := sandbox.RelPath(id.Row())
	if !r.caps.Memory {
		return false
	}
	m, err := r.group(name, &cgroups.Resources{SkipDevices: true})
	if err != nil {
		return false
	}
	kills, groups := r.oomKills(r.dirOf(m, "memory"), id != id.Row())
	return kills > 0 && !r.blamed(groups)
}

// oomKills counts the OOM kills in the directory of a task's memory controller. It also
// returns the groups that have counted them, the task's first.
func (r *Runtime) oomKills(dir string, pod bool) (kills int64, groups []string) {
	file, groups := "/memory.events", []string{dir} // it includes those of the groups within
	if r.caps.CgroupVersion == 1 {
		if file = "/memory.oom_control"; pod {
			below, _ := sandbox.Containers(dir) // it may be gone
			groups = append(groups, below...)
		}
	}
	for _, group := range groups {
		text, _ := os.ReadFile(group + file)
		kills += field(text, "oom_kill ")
	}
	return kills, groups
}

// blamed reports whether a task with an OOM kill ran into a limit of its own
// groups. Version 1 does not count such events. There, a task that never came near a limit
// is clear. One that did may only have cached files, so the kernel's log decides, as far as it
// knows.
func (r *Runtime) blamed(groups []string) bool {
	if r.caps.CgroupVersion == 2 {
		events, _ := os.ReadFile(groups[0] + "/memory.events")
		return field(events, "oom ") > 0
	}
	if !slices.ContainsFunc(groups, wasFull) {
		return false
	}
	nameOf := func(dir string) string { return dir[max(strings.LastIndex(dir, "/dcos/"+r.agent+"/"), 0):] }
	log := kernelLog()
	for _, group := range groups {
		if k, ok := lastKill(log, nameOf(group)); ok {
			return strings.Contains(k.limitOf, nameOf(groups[0]))
		}
	}
	return true
}

// wasFull reports whether a group of version 1 has ever come near its limit.
func wasFull(dir string) bool {
	const near = 2 << 20
	limit, _ := readNumber(dir + "/memory.limit_in_bytes")
	peak, _ := readNumber(dir + "/memory.max_usage_in_bytes")
	withSwap, _ := readNumber(dir + "/memory.memsw.max_usage_in_bytes")
	return max(peak, withSwap) > limit-near
}
