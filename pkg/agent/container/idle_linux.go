package container

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"

	"github.com/opencontainers/cgroups"
	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/agent/guard"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// The control groups of best-effort tasks lie in a common one, beside those of guaranteed
// tasks. It is in the kernel's idle class, and carries the limits of all of them together.
// It exists only while they do.

const (
	idleName = ".best-effort" // the common control group
	idleMark = "best-effort"  // an empty file in the run directory of such a task
)

// idleGroup is what this process has done to the common control group.
type idleGroup struct {
	mu    sync.Mutex
	busy  int         // guarded by mu; tasks whose own limits are being set
	reins guard.Reins // guarded by mu; as last set
	gone  int         // guarded by mu; how often the group was removed, with its counters
}

// bestEffort reports whether the task with a name, or its pod, is best-effort.
func (r *Runtime) bestEffort(name string) bool {
	row, _, _ := strings.Cut(name, "/")
	_, err := os.Lstat(filepath.Join(r.dir, row, idleMark))
	return err == nil
}

// planIdle makes a process of a best-effort task the OOM killer's first choice. A plain
// process, which has no control group, also gets the lowest priority for the CPUs. A task with
// a guess is the second choice, since it may outgrow that before the agent has ranked it.
func (r *Runtime) planIdle(p *plan, dir string, kind dcos.Kind) {
	if guessed(dir) {
		p.add("score", strconv.Itoa(guard.HighestScore))
	}
	if kind == dcos.KindPod || !r.bestEffort(r.groupName(dir)) {
		return
	}
	p.add("score", "1000")
	if kind == dcos.KindProcess {
		p.add("nice", "19")
	}
}

// idleManager returns a manager for the common group, which need not exist.
func (r *Runtime) idleManager() (cgroups.Manager, error) {
	return r.group(idleName, &cgroups.Resources{SkipDevices: true})
}

// dirOf returns a group's directory for a controller, or "" if there is none.
func (r *Runtime) dirOf(m cgroups.Manager, controller string) string {
	if r.caps.CgroupVersion == 2 {
		return m.Path("")
	}
	return m.Path(controller)
}

// holdIdleGroup creates the common group for a best-effort task, and keeps it until release
// is called. Meanwhile it is not throttled: cgroup version 1 refuses a task a higher CPU
// limit than its parent has. For other tasks it does nothing.
func (r *Runtime) holdIdleGroup(dir string, kind dcos.Kind) (release func(), err error) {
	if kind == dcos.KindProcess || r.caps.CgroupVersion == 0 || !r.bestEffort(r.groupName(dir)) {
		return func() {}, nil
	}
	g := &r.idlers
	g.mu.Lock()
	defer g.mu.Unlock()
	m, err := r.idleManager()
	if err == nil {
		err = m.Apply(-1)
	}
	if err == nil {
		err = r.reinCPU(m, guard.Reins{Hurry: g.reins.Hurry})
	}
	if err != nil {
		return nil, fmt.Errorf("control group of best-effort tasks: %w", err)
	}
	g.busy++
	return func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.busy--
	}, nil
}

// resetIdleGroup undoes the throttling of an earlier agent, and removes the common group
// if that has left it empty. The bound on memory stays until Rein sets a new one.
func (r *Runtime) resetIdleGroup() error {
	r.dropIdleGroup()
	m, err := r.idleManager()
	if err != nil || !cgroups.PathExists(r.dirOf(m, "cpu")) {
		return err
	}
	return r.reinCPU(m, guard.Reins{})
}

// dropIdleGroup removes the common group if no task is in it.
func (r *Runtime) dropIdleGroup() {
	g := &r.idlers
	g.mu.Lock()
	defer g.mu.Unlock()
	m, err := r.idleManager()
	if err != nil || g.busy > 0 {
		return
	}
	for _, file := range procsFiles(m) {
		if unix.Rmdir(filepath.Dir(file)) == nil { // it fails while a task is left
			g.reins = guard.Reins{}
			g.gone++
		}
	}
}

// Rein sets the limits of all best-effort tasks together, if there are any such tasks. It
// kills nothing: a bound below the memory that they hold leaves the earlier bound in force.
// The kernel drops their cached files in steps, so a bound may take several calls.
func (r *Runtime) Rein(to guard.Reins) error {
	g := &r.idlers
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.busy > 0 || to.Hurry {
		to.CPU = 0
	}
	cpu, mem := to.Hurry != g.reins.Hurry || differs(to.CPU, g.reins.CPU), to.Mem > 0 && differs(to.Mem, g.reins.Mem)
	if !cpu && !mem {
		return nil
	}
	m, err := r.idleManager()
	if err != nil || !cgroups.PathExists(r.dirOf(m, "memory")) {
		return err
	}
	if cpu {
		err = r.reinCPU(m, to)
	}
	if mem {
		err = errors.Join(err, r.reinMemory(m, to.Mem))
	}
	return err
}

// differs reports whether a limit has changed enough to tell the kernel.
func differs(want, have int64) bool { return max(want-have, have-want) > have/64 }

// reinCPU sets the class and the CPU limit of the common group. The caller holds its lock.
func (r *Runtime) reinCPU(m cgroups.Manager, to guard.Reins) error {
	if !r.caps.CPU {
		return nil
	}
	dir, v2 := r.dirOf(m, "cpu"), r.caps.CgroupVersion == 2
	milli, idle := int64(0), "1" // the lowest weight stands in for the idle class
	if to.Hurry {
		milli, idle = 1000, "0"
	}
	var err error
	switch {
	case r.caps.IdleCPU:
		err = cgroups.WriteFile(dir, "cpu.idle", idle)
	case v2:
		err = cgroups.WriteFile(dir, "cpu.weight", strconv.FormatUint(cpuWeight(milli), 10))
	default:
		err = cgroups.WriteFile(dir, "cpu.shares", strconv.FormatUint(cpuShares(milli), 10))
	}
	if err == nil && r.caps.CPULimit {
		err = throttle(dir, v2, to.CPU)
	}
	if err == nil {
		r.idlers.reins.CPU, r.idlers.reins.Hurry = to.CPU, to.Hurry
	}
	return err
}

// throttle sets a group's CPU limit in thousandths of a core; 0 lifts it.
func throttle(dir string, v2 bool, milli int64) error {
	switch {
	case v2 && milli == 0:
		return cgroups.WriteFile(dir, "cpu.max", "max")
	case v2:
		return cgroups.WriteFile(dir, "cpu.max", fmt.Sprintf("%d %d", cpuQuota(milli), cpuPeriod))
	case milli == 0:
		return cgroups.WriteFile(dir, "cpu.cfs_quota_us", "-1")
	}
	quota := cpuQuota(milli)
	// Version 1 refuses a limit below that of any group within.
	_ = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error { // groups may vanish
		if err == nil && d.IsDir() && path != dir {
			own, _ := readNumber(filepath.Join(path, "cpu.cfs_quota_us"))
			quota = max(quota, own)
		}
		return nil
	})
	return cgroups.WriteFile(dir, "cpu.cfs_quota_us", strconv.FormatInt(quota, 10))
}

const (
	// reclaimStep bounds the cached files that one new bound drops, because the writer waits for that.
	reclaimStep = 256 << 20
	// boundSlack is the least room between a new bound and the memory that is held.
	boundSlack = 4 << 20
)

// reinMemory bounds the memory of the common group. The caller holds its lock.
func (r *Runtime) reinMemory(m cgroups.Manager, bytes int64) error {
	dir, names := r.dirOf(m, "memory"), r.memoryNames()
	usage, _ := readNumber(filepath.Join(dir, names.usage))
	stat, err := os.ReadFile(filepath.Join(dir, "memory.stat"))
	if err != nil {
		return err
	}
	if cached := field(stat, names.active) + field(stat, names.inactive); bytes < usage-cached+boundSlack {
		return nil // version 2 would kill, and the choice of victims is the agent's
	}
	res := &cgroups.Resources{SkipDevices: true, Memory: max(bytes, usage-reclaimStep)}
	if r.caps.Swap {
		res.MemorySwap = res.Memory
	}
	if err := m.Set(res); err != nil {
		if now, _ := readNumber(filepath.Join(dir, names.usage)); now > res.Memory-boundSlack {
			return nil // they have grown meanwhile
		}
		return err
	}
	r.idlers.reins.Mem = res.Memory
	return nil
}

// memoryNames are the files of the memory controller, and lines of memory.stat, whose
// names depend on the version.
type memoryNames struct{ usage, limit, anonymous, shared, active, inactive string }

func (r *Runtime) memoryNames() memoryNames {
	if r.caps.CgroupVersion == 2 {
		return memoryNames{"memory.current", "memory.max", "anon ", "shmem ", "active_file ", "inactive_file "}
	}
	return memoryNames{"memory.usage_in_bytes", "memory.limit_in_bytes", "total_rss ", "total_shmem ", "total_active_file ", "total_inactive_file "}
}
