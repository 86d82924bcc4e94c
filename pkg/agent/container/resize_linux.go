package container

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strconv"

	"github.com/opencontainers/cgroups"
	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/agent/cold"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// Resize changes the CPU and memory limits of a running task. It does not take
// memory from the task: if the task uses more than the new limit, Resize returns
// dcos.ErrUnavailable and may succeed later. Plain processes have no limits.
func (r *Runtime) Resize(id dcos.TaskID, l dcos.Limits) error {
	dir := r.taskDir(id)
	rec, err := r.record(dir)
	if errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("%w: it does not run on this node", dcos.ErrNotFound)
	}
	if err != nil {
		return fmt.Errorf("resize %s: %w", id, err)
	}
	if rec.Kind == dcos.KindProcess || !r.caps.Root {
		return nil
	}
	release, err := r.holdIdleGroup(dir, rec.Kind)
	if err != nil {
		return fmt.Errorf("resize %s: %w", id, err)
	}
	defer release()
	defer r.protect(dir)
	m, err := r.group(r.groupName(dir), &cgroups.Resources{SkipDevices: true})
	if err == nil {
		err = r.fitCPU(m, l)
	}
	if err == nil && r.caps.Memory {
		err = r.fitMemory(m, l)
	}
	if err != nil {
		return fmt.Errorf("resize %s: %w", id, err)
	}
	return nil
}

// fitCPU changes a group's CPU limits and nothing else.
func (r *Runtime) fitCPU(m cgroups.Manager, l dcos.Limits) error {
	res := r.resources(dcos.Limits{CPUs: l.CPUs, MaxCPUs: l.MaxCPUs})
	res.Devices, res.SkipDevices = nil, true
	return m.Set(res)
}

func (r *Runtime) fitMemory(m cgroups.Manager, l dcos.Limits) error {
	res := &cgroups.Resources{SkipDevices: true, Memory: l.MemBytes, MemoryCheckBeforeUpdate: true}
	if r.caps.SoftMemory {
		res.MemoryReservation = l.SoftMemBytes
	}
	if res.Memory == 0 {
		res.Memory = -1 // no limit, nor one for swap
	} else if r.caps.Swap {
		res.MemorySwap = res.Memory
	}
	usage := filepath.Join(m.Path("memory"), "memory.usage_in_bytes")
	if r.caps.CgroupVersion == 2 {
		usage = filepath.Join(m.Path(""), "memory.current")
		if r.packing.Load() != 0 {
			now := cold.Read(m.Path(""))
			if now.Limit = l.MemBytes; now.Over() {
				return fmt.Errorf("%w: with its cold memory it uses more than the new limit of %s", dcos.ErrUnavailable, mebibytes(l.MemBytes))
			}
		}
		if held, ok := readNumber(usage); ok && l.MemBytes > 0 && held > l.MemBytes {
			// Drop caches first: cgroup version 2 would start to kill processes.
			_ = cgroups.WriteFile(m.Path(""), "memory.reclaim", strconv.FormatInt(held-l.MemBytes, 10))
		}
		if res.MemoryReservation == 0 { // the library would not change it
			if err := cgroups.WriteFile(m.Path(""), "memory.low", strconv.FormatInt(l.MemBytes, 10)); err != nil {
				return err
			}
		}
	} else if r.caps.SoftMemory && res.MemoryReservation == 0 {
		res.MemoryReservation = -1
	}
	err := m.Set(res)
	if held, ok := readNumber(usage); err != nil && ok && l.MemBytes > 0 && (held > l.MemBytes || errors.Is(err, unix.EBUSY)) { // EBUSY: the limit is exceeded together with swap
		return fmt.Errorf("%w: it uses more memory than the new limit of %s", dcos.ErrUnavailable, mebibytes(l.MemBytes))
	}
	return err
}
