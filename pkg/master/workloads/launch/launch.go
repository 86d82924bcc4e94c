// Package launch turns an app's definition, a placed task and its node into
// what the node's agent runs: the command with its environment, checks, mounts,
// files, secrets and ports.
//
// It owns the environment variables that Marathon promises to apps and pods,
// and the options of docker run that apps may give. The same input always makes
// the same launch, so that any master can make it again.
package launch

import (
	"maps"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// DefaultKillGraceMillis is Mesos' default for the time between SIGTERM and
// SIGKILL.
const DefaultKillGraceMillis = dcos.DefaultKillGraceMillis

// New returns the launch of a placed task. Its environment is made in Marathon's
// order: context, ports and HOST, then the app's own variables, which
// win. The agent adds what only it knows, such as MESOS_SANDBOX, unless the app
// sets it.
func New(a *dcos.App, t *dcos.Task, n *dcos.Node) dcos.Launch {
	s := settingsOf(a)
	l := command(a, t, s)
	l.Env = appEnv(a, t, n)
	maps.Copy(l.Env, s.env)
	maps.Copy(l.Env, a.Env)
	l.Checks = checks(a, t)
	l.Mounts = mounts(a, t)
	l.Bridge = bridge(a, t)
	if a.Run != nil && t.Allocation().Gap() > 0 {
		l.Guess = int64(t.Need.Mem.Float() * (1 << 20))
	}
	if a.Idle() {
		l.Files = []dcos.LaunchFile{{Path: dcos.BinaryPath, Mode: dcos.DefaultFileMode, Binary: true, Plain: true}}
	}
	if a.Pod != nil {
		l.Containers = containers(a, t, n, l.Mounts)
		l.Explains = a.IsCommand() || a.Seeded()
	}
	return l
}

// command returns the parts of a launch that apps and containers of pods have
// in common.
func command(a *dcos.App, t *dcos.Task, s *settings) dcos.Launch {
	l := dcos.Launch{
		Task: t.ID, App: t.App, Epoch: t.Epoch, Instance: dcos.InstanceOf(t.ID), Version: t.Version,
		Cmd: a.Cmd, Args: a.Args, User: a.User,
		Need: t.Asked(), BestEffort: a.BestEffort(), Ports: t.Ports, Fenced: a.Fence == dcos.FenceLease, Fetch: a.Fetch,
		Process: s.process(), Limits: a.Limits, KillGraceMillis: killGrace(a, s.killGrace), MaxRunMillis: a.MaxRunMillis,
	}
	if a.Container != nil {
		l.Image, l.ForcePull = a.Container.Image, a.Container.ForcePull
	}
	if s.user != "" {
		l.User = s.user
	}
	if a.Isolated && a.Pod == nil && l.Image == "" && l.User == "" {
		l.User = dcos.TeamUser(a.ID)
	}
	return l
}

// Commands returns what the tasks of a definition run on any node: one launch for an app, and
// one for each container of a pod. They have no environment, mounts or ports.
func Commands(a *dcos.App) []dcos.Launch {
	if a.Pod == nil {
		return []dcos.Launch{command(a, &dcos.Task{App: a.ID, Need: a.Need}, settingsOf(a))}
	}
	var all []dcos.Launch
	for i := range a.Pod.Containers {
		all = append(all, Commands(ContainerApp(a, i))...)
	}
	return all
}

// killGrace returns the time between SIGTERM and SIGKILL. The app's own field
// wins over the option stop-timeout, which may be nil.
func killGrace(a *dcos.App, stopTimeout *int64) int64 {
	switch {
	case a.KillGraceMillis != nil:
		return *a.KillGraceMillis
	case stopTimeout != nil:
		return *stopTimeout
	}
	return DefaultKillGraceMillis
}

// KillGrace returns the grace periods, in milliseconds, that an app's current
// definition gives to a task of an earlier one: a single number for an app; for
// a pod, one for each container of the earlier definition, 0 if the current one
// has no such container.
func KillGrace(current, earlier *dcos.App) []int64 {
	if current.Pod == nil || earlier.Pod == nil {
		return []int64{killGrace(current, settingsOf(current).killGrace)}
	}
	out := make([]int64, len(earlier.Pod.Containers))
	for i := range out {
		for j := range current.Pod.Containers {
			if current.Pod.Containers[j].Name == earlier.Pod.Containers[i].Name {
				out[i] = killGrace(ContainerApp(current, j), nil)
			}
		}
	}
	return out
}

// checks returns the app's checks with the ports of one task filled in.
func checks(a *dcos.App, t *dcos.Task) []dcos.Check {
	if len(a.HealthChecks) == 0 && a.InfoCheck == nil && a.Readiness == nil {
		return nil
	}
	all := slices.Clone(a.HealthChecks)
	for _, c := range []*dcos.Check{a.InfoCheck, a.Readiness} {
		if c != nil {
			all = append(all, *c)
		}
	}
	for i := range all {
		c := &all[i]
		c.EachFailure = a.Owner() != "" && c.Gates() // the service engine counts and shows them
		if a.Pod != nil {
			setEndpointPort(a.Pod, c)
		}
		if c.PortName != "" {
			for n, p := range a.Ports {
				if p.Name == c.PortName {
					c.PortIndex = uint16(n)
				}
			}
		}
		if !c.Local {
			// Marathon runs these checks itself and starts them sooner: after
			// one interval, and after 5 seconds at most.
			c.DelayMillis = min(c.DelayMillis, c.IntervalMillis, 5000)
		}
		if c.Port == 0 && c.Probe != dcos.ProbeCommand && int(c.PortIndex) < len(t.Ports) {
			c.Port = t.Ports[c.PortIndex]
			if i := int(c.PortIndex); probesInside(a, c) && i < len(a.Ports) && a.Ports[i].ContainerPort != 0 {
				c.Port = a.Ports[i].ContainerPort
			}
		}
	}
	return all
}

// probesInside reports whether a check connects to the task's own network: a local one runs
// inside it, and any other uses the task's address on the overlay.
func probesInside(a *dcos.App, c *dcos.Check) bool {
	return a.Network == dcos.NetworkOverlay || a.Network == dcos.NetworkBridge && c.Local
}

// mounts returns the mounts of a placed task, without secrets, which are files. The task
// holds its persistent volumes in the order of the definition.
func mounts(a *dcos.App, t *dcos.Task) []dcos.Mount {
	all := a.VolumeMounts()
	if len(all) == 0 {
		return nil
	}
	var volumes []dcos.VolumeID
	if t.Hold != nil {
		volumes = t.Hold.Volumes
	}
	out := make([]dcos.Mount, 0, len(all))
	for _, v := range all {
		if v.Secret != "" {
			continue
		}
		m := dcos.Mount{Target: v.ContainerPath, ReadOnly: v.ReadOnly, HostPath: v.HostPath, SandboxPath: v.SandboxPath, Network: v.Network}
		if v.Persistent != nil {
			m.Size = v.Persistent.Size
			if len(volumes) > 0 {
				m.Volume, volumes = volumes[0], volumes[1:]
			}
		}
		if v.Borrow != "" {
			m.Volume, m.Borrowed = v.Borrow, true
		}
		out = append(out, m)
	}
	return out
}

// bridge returns the task's own network with its port mappings, nil if the task
// uses the node's network.
func bridge(a *dcos.App, t *dcos.Task) *dcos.Bridge {
	if a.Network == dcos.NetworkHost {
		return nil
	}
	b := &dcos.Bridge{IP: t.OverlayIP(), Networks: a.Overlay, Cut: a.CutOff()}
	for i, p := range t.Ports {
		if i >= len(a.Ports) {
			break
		}
		d := &a.Ports[i]
		if d.Private {
			continue
		}
		m := dcos.PortMap{Host: p, Task: d.ContainerPort, TCP: strings.Contains(d.Protocol, "tcp"), UDP: strings.Contains(d.Protocol, "udp")}
		if m.Task == 0 {
			m.Task = p
		}
		b.Ports = append(b.Ports, m)
	}
	return b
}
