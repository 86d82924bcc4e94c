package accept

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
)

// group is the pod of a task group while its tasks are read. Each task is first defined and
// checked as an app, and then becomes a container.
type group struct {
	*definition // of the executor, which has the network and the ports
	pod         dcos.Pod
	// parent holds the names of the pod's volumes by their paths in the executor's sandbox.
	parent map[string]string
	// inherited are the executor's mounts at absolute paths, which tasks without an image have too.
	inherited []dcos.PodMount
}

// defineGroup makes the pod of a group that has the default executor.
func (l *launching) defineGroup() error {
	g := group{definition: l.newDefinition("executor.", l.charged), parent: map[string]string{}}
	if g.readExecutor(); g.err != nil {
		return g.err
	}
	g.at = "" // the other fields are those of the tasks
	for i, t := range l.infos {
		if err := g.readMember(i, t); err != nil {
			return l.about(t, err)
		}
		g.discover(t.Discovery, i)
	}
	g.warnOfVIPs()
	for i, p := range g.app.Ports {
		c := &g.pod.Containers[g.portOwners[i]]
		c.Endpoints = append(c.Endpoints, dcos.Endpoint{
			Name: cmp.Or(p.Name, fmt.Sprintf("port-%d", cmp.Or(p.HostPort, p.ContainerPort))), Protocol: p.Protocol, Labels: p.Labels,
			ContainerPort: p.ContainerPort, HostPort: p.HostPort, Mapped: !p.Private, Private: p.Private,
		})
	}
	l.App = g.app
	l.App.Container, l.App.Pod, l.App.Need, l.App.Ports = nil, &g.pod, g.pod.Need(), g.pod.Ports()
	return cmp.Or(g.err, l.shareCgroups(), l.App.Check())
}

// readExecutor reads what the tasks share. No process runs for the executor.
func (g *group) readExecutor() {
	c := g.executor.Container
	if !g.runs {
		g.pod.Executor = dcos.SumPortions(g.of.Resources).Amounts()
	}
	if g.container(c); c.GetMesos().GetImage() != nil {
		g.refuse("container.mesos.image", "the DEFAULT executor has no image: give it to the tasks")
	}
	if in := g.inside(); len(in.Parameters) > 0 || g.app.TTY || in.Linux != nil && (len(in.Linux.Rlimits) > 0 || in.Linux.ShmMiB > 0 || in.Linux.Effective != nil || in.Linux.Bounding != nil) {
		g.noEffect("container: hostname, tty_info, rlimit_info, shm_size or capabilities", "no process runs for the DEFAULT executor; give them to its tasks")
	}
	if g.executor.ShutdownGracePeriod != nil {
		g.noEffect("shutdown_grace_period", "each task of a group ends within the grace period of its kill_policy")
	}
	g.app.Container, g.app.TTY = nil, false
	g.persistent(g.of.Resources)
	g.volumes(c)
	g.network(c)
	g.discover(g.executor.Discovery, 0)
	if g.err = cmp.Or(g.err, inMesosWords(g.at, app.CheckShared(&g.app))); g.err != nil {
		return
	}
	for _, v := range g.app.VolumeMounts() {
		if v.SandboxPath != "" { // the executor has no sandbox, only the directories that its tasks name
			g.refuse("container.volumes", "a path in the executor's sandbox cannot be mounted there: let the tasks name it as a sandbox_path of the type PARENT")
		}
		if name := g.addVolume(v); path.IsAbs(v.ContainerPath) {
			g.inherited = append(g.inherited, dcos.PodMount{Volume: name, Path: v.ContainerPath})
		} else {
			g.parent[v.ContainerPath] = name
		}
	}
}

// addVolume adds a volume to the pod, and returns its name.
func (g *group) addVolume(v dcos.VolumeMount) string {
	v.ContainerPath = fmt.Sprintf("volume-%d", len(g.pod.Volumes))
	g.pod.Volumes = append(g.pod.Volumes, v)
	return v.ContainerPath
}

func (g *group) readMember(i int, t *mesospb.TaskInfo) error {
	d := g.newDefinition("", g.Tasks[i].Resources)
	d.task(t, g.Tasks[i].Resources)
	mapped := slices.ContainsFunc(t.Container.GetNetworkInfos(), func(n *mesospb.NetworkInfo) bool { return len(n.PortMappings) > 0 })
	if len(d.networkNames(t.Container)) > 0 || mapped {
		d.refuse("container.network_infos", "the tasks of a group share one network: give it to the executor")
	}
	if d.app.InfoCheck != nil && g.app.InfoCheck != nil || len(d.app.HealthChecks)+len(g.app.HealthChecks) > dcos.MaxHealthChecks {
		d.refuse("check, health_check", "at most one task of a group can have a check, and at most %d a health_check", dcos.MaxHealthChecks)
	}
	if err := d.check(); err != nil {
		return err
	}
	c := g.containerOf(d)
	for j, v := range d.app.VolumeMounts() {
		m := dcos.PodMount{Path: v.ContainerPath, ReadOnly: v.ReadOnly}
		if in, ok := d.parents[j]; ok {
			m.Volume = g.inParent(d, in)
		} else {
			m.Volume = g.addVolume(v)
		}
		c.Mounts = append(c.Mounts, m)
	}
	for _, m := range g.inherited {
		if c.Image == "" && !slices.ContainsFunc(c.Mounts, func(o dcos.PodMount) bool { return o.Path == m.Path }) {
			c.Mounts = append(c.Mounts, m)
		}
	}
	g.pod.Containers = append(g.pod.Containers, c)
	return d.err
}

// containerOf returns the next container of the pod, without its mounts. Its checks and
// secrets go to the pod.
func (g *group) containerOf(d *definition) dcos.PodContainer {
	a, in, i := &d.app, d.inside(), len(g.pod.Containers)
	c := dcos.PodContainer{
		Name: g.containerName(g.Tasks[i].Name), Cmd: a.Cmd, Args: a.Args, Argv0: a.Argv0, User: a.User, Env: a.Env, SecretEnv: a.SecretEnv,
		Need: a.Need, Limits: a.Limits, TTY: a.TTY, Fetch: a.Fetch, KillGraceMillis: a.KillGraceMillis, MaxRunMillis: a.MaxRunMillis,
		Image: in.Image, ForcePull: in.ForcePull, Linux: in.Linux, PullSecret: in.PullSecret,
	}
	for _, p := range in.Parameters {
		if p.Key == entrypoint {
			c.NoEntrypoint = true
		} else {
			d.noEffect("container."+p.Key, "the tasks of a group cannot have one of their own")
		}
	}
	for _, check := range a.HealthChecks {
		check.Container = uint8(i)
		g.app.HealthChecks = append(g.app.HealthChecks, check)
	}
	if a.InfoCheck != nil {
		g.app.InfoCheck, a.InfoCheck.Container = a.InfoCheck, uint8(i)
	}
	for key, ref := range a.Secrets {
		put(&g.app.Secrets, key, ref)
	}
	return c
}

// containerName returns a name like that of a task which no container has yet.
func (g *group) containerName(task string) string {
	name := dcos.MesosLabel(task)
	for n := len(g.pod.Containers); name == "" || slices.ContainsFunc(g.pod.Containers, func(c dcos.PodContainer) bool { return c.Name == name }); n++ {
		name = fmt.Sprintf("task-%d", n)
	}
	return name
}

// inParent returns the name of the volume at a path in the executor's sandbox. Unless the
// executor has one there, it is a directory that lasts as long as the group.
func (g *group) inParent(d *definition, at string) string {
	for _, other := range slices.Sorted(maps.Keys(g.parent)) {
		if strings.HasPrefix(at, other+"/") || strings.HasPrefix(other, at+"/") {
			d.refuse("container.volumes", "the paths %.128q and %.128q in the executor's sandbox lie within each other: mount the outer one", at, other)
		}
	}
	if g.parent[at] == "" {
		g.parent[at] = g.addVolume(dcos.VolumeMount{})
	}
	return g.parent[at]
}

// shareCgroups lets each task use all cpus and memory of the group, as in Mesos, unless the
// tasks say otherwise.
func (l *launching) shareCgroups() error {
	shares := func(t *mesospb.TaskInfo) bool { return t.Container.GetLinuxInfo().GetShareCgroups() }
	for _, t := range l.infos {
		if shares(t) != shares(l.infos[0]) {
			return invalid("container.linux_info.share_cgroups must be the same for all tasks of a group")
		}
		if shares(t) && len(t.Limits) > 0 {
			return l.about(t, invalid("limits needs container.linux_info.share_cgroups false"))
		}
	}
	if a := &l.App; shares(l.infos[0]) {
		a.Limits = &dcos.ResourceLimits{CPUs: a.Need.CPUs, Mem: a.Need.Mem}
		for i := range a.Pod.Containers {
			a.Pod.Containers[i].Limits = a.Limits
		}
	}
	return nil
}
