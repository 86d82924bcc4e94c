package installer

import (
	"context"
	"fmt"
	"slices"

	"github.com/dcos-go/dcos/pkg/machine/doctor"
)

// Minimum sizes with which tasks can run next to dcos.

const (
	minMem  = 256 << 20
	minDisk = 1 << 30
)

// minKernel is the oldest Linux that can run tasks.
var minKernel = [2]int{5, 12}

// fault is a requirement that the machine does not meet.
type fault struct{ what, fix string }

// preflight returns an error with all faults, so that the operator can fix them
// together. What stops only some tasks becomes a warning of the report.
func preflight(ctx context.Context, o Options, m Machine, ports []int, running bool, r *Report) error {
	var faults []fault
	add := func(what, fix string) { faults = append(faults, fault{what, fix}) }
	if !m.Root() {
		add("not root", withSudo("install"))
	}
	f, err := m.Facts(ctx)
	if err != nil {
		return fmt.Errorf("inspect the machine: %w", err)
	}
	if f.OS != "linux" || (f.Arch != "amd64" && f.Arch != "arm64") {
		add("system is "+f.OS+"/"+f.Arch, "use Linux on amd64 or arm64")
	}
	if !f.Systemd {
		add("systemd is not running", "install on a machine with systemd, or run `dcos master` and `dcos agent` under your own supervisor")
	}
	if f.MemBytes < minMem {
		add(fmt.Sprintf("%d MiB of memory", f.MemBytes>>20), fmt.Sprintf("use a machine with at least %d MiB", minMem>>20))
	}
	if f.DiskFreeBytes < minDisk {
		add(fmt.Sprintf("%d MiB free for data", f.DiskFreeBytes>>20), fmt.Sprintf("free at least %d MiB", minDisk>>20))
	}
	if !f.ClockSane {
		add("the clock is years behind", "set it, and run a time service such as systemd-timesyncd or chrony")
	}
	if o.Role != RoleMaster {
		overlayfs, lacks := m.TryKernel()
		if !overlayfs {
			add("the kernel has no overlayfs", doctor.GetModules)
		}
		if len(lacks) > 0 {
			r.Warnings = append(r.Warnings, doctor.NetworkLacks(lacks)+": "+doctor.GetModules)
		}
		faults = append(faults, cgroupFaults(f)...)
		// An agent that runs already must stay open to upgrades and repairs.
		if !running && f.Kernel[0] > 0 && slices.Compare(f.Kernel[:], minKernel[:]) < 0 {
			add(fmt.Sprintf("Linux %d.%d lacks what isolates tasks", f.Kernel[0], f.Kernel[1]), fmt.Sprintf("use Linux %d.%d or newer", minKernel[0], minKernel[1]))
		}
	}
	for _, p := range ports {
		if p != 0 && !m.PortFree(p) {
			add(fmt.Sprintf("port %d is in use", p), "stop the program that uses it (see ss -ltnp), or choose another port with --set")
		}
	}
	if len(faults) == 0 {
		return nil
	}
	text := ""
	for _, f := range faults {
		text += "\n  - " + f.what + ": " + f.fix
	}
	return fmt.Errorf("%w:%s", ErrPreflight, text)
}

func cgroupFaults(f Facts) []fault {
	var out []fault
	for _, c := range []string{"cpu", "memory", "pids"} {
		if !slices.Contains(f.Cgroups, c) {
			out = append(out, fault{"cgroup controller " + c + " is missing", "enable it on the kernel's command line"})
		}
	}
	return out
}
