package container

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/moby/sys/devices"
	"github.com/opencontainers/cgroups/devices/config"
	"github.com/opencontainers/runc/libcontainer/configs"
	"github.com/opencontainers/runtime-spec/specs-go"
	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// filterOf returns the seccomp filter for the processes of a task, or "".
func (r *Runtime) filterOf(p *dcos.Process) string {
	if p.Privileged {
		return ""
	}
	return r.filter
}

// ownCaps returns the capabilities that this process can pass on.
func ownCaps() (all uint64) {
	for n := range 64 {
		if has, _ := unix.PrctlRetInt(unix.PR_CAPBSET_READ, uintptr(n), 0, 0, 0); has == 1 { // it fails for unknown ones
			all |= 1 << n
		}
	}
	return all & dcos.AllCaps
}

// unconfine opens /proc, /sys and its own control groups to a privileged container.
func unconfine(spec *specs.Spec) {
	spec.Linux.MaskedPaths, spec.Linux.ReadonlyPaths, spec.Process.NoNewPrivileges = nil, nil, false
	for i, m := range spec.Mounts {
		if m.Type == "sysfs" || m.Type == "cgroup" {
			spec.Mounts[i].Options = slices.DeleteFunc(m.Options, func(o string) bool { return o == "ro" })
		}
	}
}

// addHostDevices gives a container the devices of this machine that its process asks for.
func addHostDevices(c *configs.Config, p *dcos.Process) error {
	allow := func(r config.Rule) {
		if r.Allow = true; !c.Cgroups.SkipDevices {
			c.Cgroups.Devices = append(c.Cgroups.Devices, &r)
		}
	}
	for _, text := range p.Devices {
		found, err := findDevices(text)
		if err != nil {
			return err
		}
		for _, d := range found {
			allow(d.Rule)
		}
		c.Devices = append(c.Devices, found...)
	}
	if !p.Privileged {
		return nil
	}
	c.Cgroups.Devices = nil
	allow(config.Rule{Type: config.WildcardDevice, Major: config.Wildcard, Minor: config.Wildcard, Permissions: "rwm"})
	all, err := devices.HostDevices()
	c.Devices = append(c.Devices, all...) // of two with one path, the first is made
	return err
}

func findDevices(text string) ([]*config.Device, error) {
	want, err := dcos.ParseDevice(text)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", dcos.ErrInvalid, err)
	}
	at, _ := filepath.EvalSymlinks(want.Host) // as in /dev/serial/by-id; "" has no devices
	found, _ := devices.GetDevices(at)        // none unless it is a directory
	if one, err := devices.DeviceFromPath(at, want.Access); err == nil {
		found = append(found, one)
	}
	if len(found) == 0 {
		return nil, fmt.Errorf("%w: this machine has no device %s: load its driver, or give the app a constraint for the machines that have it", dcos.ErrInvalid, want.Host)
	}
	for _, d := range found {
		d.Path, d.Permissions = want.Path+strings.TrimPrefix(d.Path, at), config.Permissions(want.Access)
	}
	return found, nil
}
