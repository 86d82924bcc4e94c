package container

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/opencontainers/cgroups"
	devices "github.com/opencontainers/cgroups/devices/config"
	"github.com/opencontainers/cgroups/manager"
	"github.com/opencontainers/runc/libcontainer/specconv"
	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/backoff"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// shimsName is the control group of all shims of an agent. No task's name begins
// with a dot.
const shimsName = ".shims"

// groupPath returns the path of one of this agent's control groups, relative to
// the root of each hierarchy.
func (r *Runtime) groupPath(name string) string {
	if r.bestEffort(name) {
		return filepath.Join("/dcos", r.agent, idleName, name)
	}
	return filepath.Join("/dcos", r.agent, name)
}

// group returns a manager for one control group in all hierarchies.
func (r *Runtime) group(name string, res *cgroups.Resources) (cgroups.Manager, error) {
	path := r.groupPath(name)
	m, err := manager.NewWithPaths(&cgroups.Cgroup{Path: path, Resources: res}, r.dirsV1(path))
	if err != nil {
		return nil, fmt.Errorf("control group %s: %w", path, err)
	}
	return m, nil
}

// cpuPeriod is the period of CPU limits in microseconds, and that of a new group.
const cpuPeriod = 100_000

// cpuShares converts thousandths of a core to shares of cgroup version 1.
func cpuShares(milli int64) uint64 { return uint64(max(2, milli*1024/1000)) }

// cpuWeight converts thousandths of a core to a weight of cgroup version 2, where
// 100 stands for one core. The usual conversion from shares is not linear: four
// tasks with a quarter of a core each would outweigh one task with a whole core.
func cpuWeight(milli int64) uint64 { return uint64(min(max(1, milli/10), 10_000)) }

// cpuQuota returns the CPU time per period; the kernel accepts no less than 1 ms.
func cpuQuota(milli int64) int64 { return max(1000, milli*cpuPeriod/1000) }

// resources converts limits to those that this node can enforce.
func (r *Runtime) resources(l dcos.Limits) *cgroups.Resources {
	res := &cgroups.Resources{SkipDevices: !r.caps.Devices}
	if r.caps.Devices {
		res.Devices = []*devices.Rule{}
		for _, d := range specconv.AllowedDevices {
			res.Devices = append(res.Devices, &d.Rule)
		}
	}
	if milli := int64(l.CPUs); milli > 0 && r.caps.CPU {
		switch most := int64(l.MaxCPUs); {
		case !r.caps.CPULimit:
		case l.MaxCPUs == dcos.NoLimit:
			res.CpuPeriod, res.CpuQuota = cpuPeriod, -1
		case most > 0:
			res.CpuPeriod, res.CpuQuota = cpuPeriod, cpuQuota(most)
		default:
			res.CpuPeriod, res.CpuQuota = cpuPeriod, cpuQuota(milli)
		}
		if r.caps.CgroupVersion == 2 {
			res.CpuWeight = cpuWeight(milli)
		} else {
			res.CpuShares = cpuShares(milli)
		}
	}
	if l.MemBytes > 0 && r.caps.Memory {
		res.Memory = l.MemBytes
		if r.caps.Swap {
			res.MemorySwap = l.MemBytes // memory and swap together, so no swap on top
		}
	}
	if l.SoftMemBytes > 0 && r.caps.SoftMemory {
		res.MemoryReservation = l.SoftMemBytes
	}
	if l.Pids > 0 && r.caps.Pids {
		res.PidsLimit = &l.Pids
	}
	return res
}

// makeGroup creates a task's control group with its limits. Given a plan, it leaves the
// upper limit of CPU time to the shim, which sets it just before the program starts: the
// setup alone would make a task with a hundredth of a core wait for the next period.
func (r *Runtime) makeGroup(p *plan, name string, s dcos.Spec) (cgroups.Manager, error) {
	res := r.resources(s.Limits)
	r.allowDevices(res, s.Devices)
	m, err := r.group(name, res)
	if err != nil {
		return nil, err
	}
	if r.caps.CgroupVersion == 1 && createV1(m, res.Devices) {
		res.SkipDevices = true
	} else if err := m.Apply(-1); err != nil {
		return nil, fmt.Errorf("create control group %s: %w", r.groupPath(name), err)
	}
	if p != nil && res.CpuQuota > 0 {
		file := "cpu.cfs_quota_us"
		if r.caps.CgroupVersion == 2 {
			file = "cpu.max"
		}
		p.add("limit", filepath.Join(r.dirOf(m, "cpu"), file), strconv.FormatInt(res.CpuQuota, 10))
		res.CpuQuota, res.CpuPeriod = 0, 0
	}
	if err := m.Set(res); err != nil {
		return nil, fmt.Errorf("limits of control group %s: %w", r.groupPath(name), err)
	}
	return m, nil
}

// procsFiles returns the files through which a process joins a group, in a fixed
// order.
func procsFiles(m cgroups.Manager) []string {
	var files []string
	for _, path := range m.GetPaths() {
		if path != "" {
			files = append(files, filepath.Join(path, cgroups.CgroupProcesses))
		}
	}
	slices.Sort(files)
	return slices.Compact(files)
}

// oomFile returns the file in which the kernel counts a group's OOM kills, or ""
// if memory is not limited here.
func (r *Runtime) oomFile(m cgroups.Manager) string {
	switch {
	case !r.caps.Memory:
		return ""
	case r.caps.CgroupVersion == 2:
		return filepath.Join(m.Path(""), "memory.events")
	}
	return filepath.Join(m.Path("memory"), "memory.oom_control")
}

// killGroup kills the processes of a group until none remain.
func killGroup(ctx context.Context, m cgroups.Manager) error {
	for delays := backoff.New(time.Millisecond, 100*time.Millisecond); ; {
		remaining := 0
		for _, file := range procsFiles(m) {
			pids, err := cgroups.GetAllPids(filepath.Dir(file))
			if err != nil && !errors.Is(err, os.ErrNotExist) && !errors.Is(err, unix.ENODEV) {
				return fmt.Errorf("processes of control group: %w", err)
			}
			for _, pid := range pids {
				remaining++
				_ = unix.Kill(pid, unix.SIGKILL) // it may have ended
			}
		}
		if remaining == 0 {
			return nil
		}
		if !sleep.For(ctx, delays.Next()) {
			return fmt.Errorf("%w: %d processes survive SIGKILL", dcos.ErrUnavailable, remaining)
		}
	}
}

// Probe finds out what an agent with the given id can enforce on this node. It
// creates the agent's control groups if it may.
func Probe(agentID string) Capabilities {
	c := Capabilities{Root: os.Geteuid() == 0, Seccomp: seccompSupported()}
	_, err := os.ReadFile(memoryPressure) // the file may exist and be turned off
	c.Pressure = err == nil
	if !c.Root {
		c.listNotEnforced(nil)
		return c
	}
	m, err := shimsGroup(agentID)
	if err != nil {
		c.listNotEnforced(err)
		return c
	}
	c.CgroupVersion = 1
	if cgroups.IsCgroup2UnifiedMode() {
		c.CgroupVersion = 2
		have, _ := os.ReadFile(filepath.Join(m.Path(""), "cgroup.controllers"))
		list := strings.Fields(string(have))
		c.CPU, c.Memory, c.Pids = slices.Contains(list, "cpu"), slices.Contains(list, "memory"), slices.Contains(list, "pids")
		c.CPULimit = c.CPU && cgroups.PathExists(filepath.Join(m.Path(""), "cpu.max"))
		c.IdleCPU = c.CPU && cgroups.PathExists(filepath.Join(m.Path(""), "cpu.idle"))
		c.SoftMemory = c.Memory
		c.Swap = c.Memory // the library skips it if the kernel has no swap accounting
		c.Devices = true  // enforced by a BPF program; a start fails if it cannot be attached
	} else {
		c.CPU, c.Memory, c.Pids, c.Devices = m.Path("cpu") != "", m.Path("memory") != "", m.Path("pids") != "", m.Path("devices") != ""
		c.Swap = c.Memory && cgroups.PathExists(filepath.Join(m.Path("memory"), "memory.memsw.limit_in_bytes"))
		c.CPULimit = c.CPU && cgroups.PathExists(filepath.Join(m.Path("cpu"), "cpu.cfs_quota_us"))
		c.IdleCPU = c.CPU && cgroups.PathExists(filepath.Join(m.Path("cpu"), "cpu.idle"))
		c.SoftMemory = c.Memory && keepsSoftLimit(m.Path("memory"))
	}
	c.listNotEnforced(nil)
	return c
}

// keepsSoftLimit reports whether a group of cgroup version 1 keeps a soft limit of
// memory. The file proves nothing: Linux 7.3 accepts a value and ignores it, and
// real-time kernels refuse it. The value is too large to have an effect.
func keepsSoftLimit(dir string) bool {
	const file, limit = "memory.soft_limit_in_bytes", 1 << 50
	if cgroups.WriteFile(dir, file, strconv.FormatInt(limit, 10)) != nil {
		return false
	}
	kept, _ := readNumber(filepath.Join(dir, file))
	return kept == limit
}

// shimsGroup creates the control group of an agent's shims in each hierarchy.
func shimsGroup(agentID string) (cgroups.Manager, error) {
	m, err := manager.New(&cgroups.Cgroup{Path: filepath.Join("/dcos", agentID, shimsName), Resources: &cgroups.Resources{SkipDevices: true}})
	if err != nil {
		return nil, err // for example where "ip netns exec" hides the hierarchies
	}
	if err := m.Apply(-1); err != nil {
		return nil, err
	}
	if devices := m.Path("devices"); devices != "" && !cgroups.IsCgroup2UnifiedMode() {
		// Without device rules the library does not create the group in this
		// hierarchy. The shims would stay in the agent's own group, which its
		// service manager then could not remove.
		return m, os.MkdirAll(devices, 0o755)
	}
	return m, nil
}

// listNotEnforced sets NotEnforced. noGroups is the reason why there are no
// control groups, or nil.
func (c *Capabilities) listNotEnforced(noGroups error) {
	c.NotEnforced = nil
	miss := func(have bool, what string) {
		if !have {
			c.NotEnforced = append(c.NotEnforced, what)
		}
	}
	miss(c.Root, "isolation: without root tasks run as plain processes of this user")
	miss(noGroups == nil, fmt.Sprintf("isolation: control groups cannot be created, tasks run as plain processes: %v", noGroups))
	miss(c.CPU, "cpus: no cpu controller")
	miss(c.CPULimit || !c.CPU, "upper limit of cpus: the kernel has no CPU bandwidth control, so tasks get their share and may use idle CPUs too")
	miss(c.IdleCPU || !c.CPU, "idle class of best-effort tasks: the kernel has no cpu.idle (Linux 5.15), so they get the lowest weight and may delay other tasks by some milliseconds")
	miss(c.Pressure, "eviction for memory stalls: the kernel reports no pressure (boot it with psi=1), so best-effort tasks are evicted only when memory runs short")
	miss(c.Memory, "mem: no memory controller")
	miss(c.SoftMemory || !c.Memory, "mem below resourceLimits: the kernel has no soft limit in cgroup version 1, so it reclaims memory from all tasks alike")
	miss(c.CgroupVersion != 2 || !c.SoftMemory || !generationalLRU(lruSwitch), "cached files within mem: the kernel's multi-generational LRU may reclaim them early (to turn it off, write n to "+lruSwitch+")")
	miss(c.Pids, "number of processes: no pids controller")
	miss(c.Devices, "devices: no device rules")
	miss(c.Seccomp, "system calls: built without seccomp")
	miss(false, "disk: the kernel does not limit the size of a sandbox")
}
