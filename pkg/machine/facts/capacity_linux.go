package facts

import (
	"context"
	"fmt"
	"log/slog"
	"math"
	"os"
	"runtime"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/coarse"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// Host ports that an agent offers unless its configuration names others: Mesos'
// default range to any task, and those below to tasks that ask for them by number.
var (
	defaultPorts = resource.NewRanges(resource.Range{First: 31000, Last: 32000})
	lowPorts     = resource.NewRanges(resource.Range{First: 1025, Last: 30999})
)

// NamedPorts returns the ports that only tasks get that ask for them by number. Those
// of dcos itself are not among them.
func NamedPorts(c config.Config) resource.Ranges {
	for part := range strings.SplitSeq(c.Resources, ";") {
		if kind, _, _ := strings.Cut(strings.TrimSpace(part), ":"); resource.Kind(kind) == resource.Ports {
			return nil
		}
	}
	var own []uint16
	for _, p := range []int{c.APIPort, c.PeerPort, c.AgentPort, c.GossipPort, c.TunnelPort} {
		if p > 0 && p <= math.MaxUint16 {
			own = append(own, uint16(p))
		}
	}
	return lowPorts.Minus(resource.PortSet(own...)).Minus(plainPorts(c))
}

// plainPorts returns the ports of old clients on an agent's machine. No task gets them,
// whatever resources says: an edge would pass a task's clients on to them, from an
// address that they may trust.
func plainPorts(c config.Config) resource.Ranges {
	var own []uint16
	for _, p := range c.PlainPorts(c.WithAgent, true) {
		if p > 0 {
			own = append(own, uint16(p))
		}
	}
	return resource.PortSet(own...)
}

// Capacity returns the resources that the agent offers: those in the
// configuration, and otherwise what the machine has minus what is reserved for
// the host. The disk counts as free space plus volumes, the bytes that
// persistent volumes already hold.
func Capacity(c config.Config, gpus, volumes int64) (resource.Set, error) {
	var info unix.Sysinfo_t
	if err := unix.Sysinfo(&info); err != nil {
		return resource.Set{}, fmt.Errorf("read memory size: %w", err)
	}
	var disk unix.Statfs_t
	if err := unix.Statfs(c.DataDir, &disk); err != nil {
		return resource.Set{}, fmt.Errorf("read disk size of %s: %w", c.DataDir, err)
	}
	const mib = 1 << 20
	memory := int64(info.Totalram)*int64(info.Unit)/mib - int64(c.ReserveMemMB)
	if limit, ok := cgroupMemory(); ok {
		memory = min(memory, limit/mib-int64(c.ReserveMemMB))
	}
	cpus, err := resource.FromFloat(max(0, float64(onlineCPUs())-c.ReserveCPUs))
	if err != nil {
		return resource.Set{}, fmt.Errorf("cpus: %w", err)
	}
	s := resource.Set{
		CPUs: cpus, Mem: resource.Whole(max(memory, 0)),
		Disk:  resource.Whole((int64(disk.Bavail)*disk.Bsize + volumes) / mib * 9 / 10),
		Ports: defaultPorts, GPUs: gpus,
	}
	if s, err = override(s, c.Resources); err == nil && s.GPUs > gpus {
		err = fmt.Errorf("%w: resources: %d gpus are configured, but gpu_dir %q has %d", dcos.ErrInvalid, s.GPUs, c.GPUDir, gpus)
	}
	if c.Mesos {
		s.Ports = s.Ports.Minus(plainPorts(c))
	}
	return s, err
}

// onlineCPUs returns how many CPUs this process may use at the moment.
// runtime.NumCPU only knows the number at the start of the process.
func onlineCPUs() int {
	var set unix.CPUSet
	if err := unix.SchedGetaffinity(0, &set); err != nil || set.Count() == 0 {
		return runtime.NumCPU()
	}
	return set.Count()
}

// DiskMiB returns the total size of the data directory's disk.
func DiskMiB(c config.Config) (int64, error) {
	var disk unix.Statfs_t
	if err := unix.Statfs(c.DataDir, &disk); err != nil {
		return 0, fmt.Errorf("read disk size of %s: %w", c.DataDir, err)
	}
	return int64(disk.Blocks) * disk.Bsize >> 20, nil
}

// CurrentCapacity returns the machine's capacity and disk size in MiB, given
// both from the previous call. The offered disk space changes only with the
// size of the disk, not with its use.
func CurrentCapacity(c config.Config, before resource.Set, sizeBefore int64) (resource.Set, int64, error) {
	now, err := Capacity(c, before.GPUs, 0)
	if err != nil {
		return before, sizeBefore, err
	}
	size, err := DiskMiB(c)
	if err != nil {
		return before, sizeBefore, err
	}
	now.Disk = before.Disk
	if grown := size - sizeBefore; grown != 0 {
		now.Disk = max(0, before.Disk+resource.Whole(grown*9/10))
	}
	if now, err = override(now, c.Resources); err != nil {
		return before, sizeBefore, err
	}
	return now, size, nil
}

// cgroupMemory returns the memory limit of this process' cgroup, on cgroup
// version 1 or inside a container.
func cgroupMemory() (int64, bool) {
	for _, name := range []string{"/sys/fs/cgroup/memory/memory.limit_in_bytes", "/sys/fs/cgroup/memory.max"} {
		b, err := os.ReadFile(name)
		if err != nil {
			continue
		}
		n, err := strconv.ParseInt(strings.TrimSpace(string(b)), 10, 64)
		return n, err == nil && n > 0 && n < 1<<60
	}
	return 0, false
}

// override replaces the resources that the configuration names, as in
// "cpus:4;mem:8192;ports:[31000-32000]".
func override(s resource.Set, text string) (resource.Set, error) {
	s, err := s.With(text)
	if err != nil {
		return s, fmt.Errorf("resources: %w", err)
	}
	return s, nil
}

// capacityInterval is how often the agent checks whether the machine's
// resources have changed.
const capacityInterval = 10 * time.Second

// WatchCapacity calls changed whenever the machine's capacity is no longer what it had, until ctx ends.
func WatchCapacity(ctx context.Context, c config.Config, had resource.Set, changed func(resource.Set), log *slog.Logger) error {
	size, err := DiskMiB(c)
	if err != nil {
		return err
	}
	for sleep.For(ctx, coarse.Round(capacityInterval)) {
		now, next, err := CurrentCapacity(c, had, size)
		if err != nil {
			log.Warn("cannot read the machine's capacity", "err", err)
			continue
		}
		size = next
		if now.Equal(had) {
			continue
		}
		log.Info("the machine's capacity has changed", "before", had.String(), "now", now.String())
		had = now
		changed(now)
	}
	return nil
}
