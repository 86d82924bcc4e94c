package container

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/opencontainers/cgroups"
	devices "github.com/opencontainers/cgroups/devices/config"
	"github.com/opencontainers/runc/libcontainer/configs"
	"github.com/opencontainers/runtime-spec/specs-go"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// allowDevices lets a control group open more devices.
func (r *Runtime) allowDevices(res *cgroups.Resources, more []dcos.Device) {
	if !r.caps.Devices {
		return
	}
	for _, d := range more {
		res.Devices = append(res.Devices, &devices.Rule{Type: devices.CharDevice, Major: int64(d.Major), Minor: int64(d.Minor), Permissions: "rw", Allow: true})
	}
}

// imageDevices converts a task's devices for libcontainer.
func imageDevices(s dcos.Spec) []specs.LinuxDevice {
	var out []specs.LinuxDevice
	mode := os.FileMode(0o666)
	for _, d := range s.Devices {
		out = append(out, specs.LinuxDevice{Path: d.Path, Type: "c", Major: int64(d.Major), Minor: int64(d.Minor), FileMode: &mode})
	}
	return out
}

// addDriver adds the mounts and hooks of a driver to a container, and writes the container's
// configuration to its run directory. Hooks read there where its root is.
func addDriver(spec *specs.Spec, h helperPlan) error {
	d := h.Spec.Driver
	if d == nil {
		return nil
	}
	for _, m := range d.Mounts {
		spec.Mounts = append(spec.Mounts, specs.Mount{Destination: m.Target, Source: m.Source, Type: cmp.Or(m.Type, "bind"), Options: m.Options})
	}
	spec.Hooks = &specs.Hooks{}
	lists := map[string]*[]specs.Hook{
		"prestart": &spec.Hooks.CreateRuntime, "createRuntime": &spec.Hooks.CreateRuntime,
		"createContainer": &spec.Hooks.CreateContainer, "startContainer": &spec.Hooks.StartContainer,
	}
	for _, hook := range d.Hooks {
		list := lists[hook.When]
		if list == nil {
			return fmt.Errorf("%w: the driver's hook %s cannot run at %q", dcos.ErrInvalid, hook.Path, hook.When)
		}
		// Hooks run as the node's root. Without variables of their own, they could inherit the task's.
		env := append([]string{"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"}, hook.Env...)
		*list = append(*list, specs.Hook{Path: hook.Path, Args: hook.Args, Env: env, Timeout: hook.Seconds})
	}
	text, err := json.Marshal(specs.Spec{Version: spec.Version, Root: spec.Root, Mounts: spec.Mounts, Linux: spec.Linux})
	if err == nil {
		err = os.WriteFile(filepath.Join(h.Dir, "config.json"), text, 0o600)
	}
	if err != nil {
		return fmt.Errorf("configuration for the driver's hooks: %w", err)
	}
	return nil
}

// setBundle tells hooks the directory with config.json. libcontainer names the working directory.
func setBundle(c *configs.Config, dir string) {
	const label = "bundle="
	c.Labels = append(slices.DeleteFunc(c.Labels, func(l string) bool { return strings.HasPrefix(l, label) }), label+dir)
}
