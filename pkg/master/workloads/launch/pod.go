package launch

import "github.com/dcos-go/dcos/pkg/dcos"

// ContainerApp returns container i of a pod as an app of its own, with the
// fields that determine its process: command, image, user, capabilities and
// limits.
func ContainerApp(pod *dcos.App, i int) *dcos.App {
	c := &pod.Pod.Containers[i]
	a := &dcos.App{
		ID: pod.ID, Version: pod.Version, Cmd: c.Cmd, Args: c.Args, User: c.User, Need: c.Need, KillGraceMillis: c.KillGraceMillis,
		Fence: pod.Fence, Fetch: c.Fetch, TTY: c.TTY, Limits: c.Limits, MaxRunMillis: c.MaxRunMillis, Argv0: c.Argv0, Priority: pod.Priority,
		Container: &dcos.Container{Image: c.Image, ForcePull: c.ForcePull, Linux: c.Linux}, Isolated: pod.Isolated,
	}
	if a.User == "" {
		a.User = pod.User
	}
	if c.NoEntrypoint {
		a.Container.Parameters = []dcos.Parameter{{Key: "entrypoint"}}
	}
	return a
}

// containers returns the launches of a placed pod's containers. Each mounts the
// pod's volumes that it names, at paths of its own.
func containers(pod *dcos.App, t *dcos.Task, n *dcos.Node, volumes []dcos.Mount) []dcos.ContainerLaunch {
	out := make([]dcos.ContainerLaunch, len(pod.Pod.Containers))
	for i := range out {
		c := &pod.Pod.Containers[i]
		ct := dcos.Task{ID: dcos.ContainerTaskID(t.ID, c.Name), App: t.App, Version: t.Version, Epoch: t.Epoch, Need: c.Need}
		a := ContainerApp(pod, i)
		l := command(a, &ct, settingsOf(a))
		l.Env = containerEnv(pod, c, &ct, t, n)
		l.Pause = c.Pause
		for _, m := range c.Mounts {
			for _, v := range volumes {
				if v.Target != m.Volume {
					continue
				}
				if v.HostPath == "" && v.SandboxPath == "" && v.Key() == "" {
					v.Shared = m.Volume
				}
				v.Target, v.ReadOnly = m.Path, m.ReadOnly || v.ReadOnly
				l.Mounts = append(l.Mounts, v)
			}
		}
		out[i] = dcos.ContainerLaunch{Kind: c.Kind, Launch: l}
	}
	return out
}

// setEndpointPort sets a check's port to that of the endpoint it names, if the
// definition fixes it.
func setEndpointPort(p *dcos.Pod, c *dcos.Check) {
	if int(c.Container) >= len(p.Containers) {
		return
	}
	for _, e := range p.Containers[c.Container].Endpoints {
		if e.Name == c.PortName && e.ContainerPort != 0 {
			c.Port = e.ContainerPort
		}
	}
}
