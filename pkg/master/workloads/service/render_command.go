package service

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// defaultCommandTimeout applies if a package does not say otherwise.
const defaultCommandTimeout = time.Hour

// Command renders a run of a command beside an instance: a pod that runs once on
// the same machine, with the instance's image, user, environment, files and
// volumes. It may run for timeout, and be tried again as often as retries says.
func (d *Definition) Command(s *dcos.Service, in Instance, run CommandRun) (app dcos.App, timeout time.Duration, retries int, err error) {
	p, r, err := d.instance(s, in)
	if err != nil {
		return dcos.App{}, 0, 0, err
	}
	c := p.command(run.Name)
	if c == nil {
		return dcos.App{}, 0, 0, fmt.Errorf("%w: pod %s of service %s has no command %q%s", dcos.ErrNotFound, p.name, s.ID, run.Name, hint(run.Name, podCommands(p)))
	}
	if len(run.Volumes) != len(p.volumes) {
		return dcos.App{}, 0, 0, fmt.Errorf("%w: %s-%d of service %s has %d volumes, expected %d", dcos.ErrConflict, p.name, in.Member.Index, s.ID, len(run.Volumes), len(p.volumes))
	}
	own, _ := r.data["port"].(map[string]any)
	for _, port := range run.Ports {
		if _, ok := own[port.Name]; ok {
			own[port.Name] = int64(cmp.Or(port.HostPort, port.ContainerPort))
		}
	}
	params := map[string]any{}
	for _, name := range slices.Sorted(maps.Keys(run.Params)) {
		if params[name] = run.Params[name]; hasMark(run.Params[name]) {
			r.add(c.line, "params."+name, "the characters U+FDD0 and U+FDD1 are reserved")
		}
	}
	r.data["params"], r.data["plan"] = params, map[string]any{"started": run.Started.Std().Format("20060102T150405Z")}
	m := in.Member
	m.Run = run.Run
	a := newPod(dcos.AppID(fmt.Sprintf("%s/%s-%d.%s", s.ID, p.name, m.Index, c.name)), m)
	a.Once = true
	a.Constraints = []dcos.Constraint{{Field: dcos.FieldNode, Operator: dcos.Is, Value: string(run.Node)}}
	for i, v := range p.volumes {
		a.Pod.Volumes = append(a.Pod.Volumes, dcos.VolumeMount{ContainerPath: v.name, Borrow: run.Volumes[i]})
	}
	a.Pod.Containers = []dcos.PodContainer{r.commandContainer(p, c)}
	r.connectCommand(p, &a, run)
	enclose(s, &a)
	timeout = r.duration(c.timeout, defaultCommandTimeout, time.Second)
	retries = int(r.whole(c.retries, 3, 0, 1000))
	a, err = r.finish(a)
	return a, timeout, retries, err
}

// commandContainer renders the container of a command. It reserves nothing, so that it
// fits beside the instance on a full machine, but may use what is free.
func (r *renderer) commandContainer(p *podSpec, c *commandSpec) dcos.PodContainer {
	from := p.containers[mainIndex(p)]
	from.image, from.user = either(from.image, p.shared.image), either(from.user, p.shared.user)
	from.env = slices.Concat(p.shared.env, from.env)
	from.files = slices.Concat(p.shared.files, from.files)
	from.scripts, from.binary = slices.Concat(p.shared.scripts, from.scripts), p.shared.binary || from.binary
	from.ulimits = slices.Concat(p.shared.ulimits, from.ulimits)
	out := r.container(&c.containerSpec, &from)
	limits := resource.Set{CPUs: r.amount(c.cpus, resource.Whole(1)), Mem: r.size(c.mem, resource.Whole(256))}
	out.Limits = &dcos.ResourceLimits{CPUs: limits.CPUs, Mem: limits.Mem}
	out.Mounts = r.mounts(p)
	return out
}
