package service

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/resource"
)

// Pod renders the pod of an instance. It depends only on the arguments, the
// options and the service.yaml. The error is a *SpecError.
func (d *Definition) Pod(s *dcos.Service, in Instance) (dcos.App, error) {
	p, r, err := d.instance(s, in)
	if err != nil {
		return dcos.App{}, err
	}
	return r.finish(r.pod(s, p, in))
}

// pod renders as much of an instance as it can.
func (r *renderer) pod(s *dcos.Service, p *podSpec, in Instance) dcos.App {
	a := newPod(dcos.AppID(fmt.Sprintf("%s/%s-%d", s.ID, p.name, in.Member.Index)), in.Member)
	a.Pod.Containers = r.containers(p)
	main := mainIndex(p)
	for _, v := range p.volumes {
		a.Pod.Volumes = append(a.Pod.Volumes, dcos.VolumeMount{ContainerPath: v.name, Persistent: &dcos.PersistentVolume{Size: r.size(v.size, 0), Disk: r.disk(v)}})
	}
	for _, port := range p.ports {
		c := &a.Pod.Containers[main]
		e := dcos.Endpoint{Name: port.name, Protocol: port.protocol, Mapped: true, HostPort: r.port(s, p.name, port.name)}
		if port.vip != "" {
			e.Labels = map[string]string{"VIP_0": port.vip}
		}
		c.Endpoints = append(c.Endpoints, e)
	}
	if p.ready != nil {
		c := r.check(p.ready, dcos.ForReadiness, 5*time.Second)
		c.Container = uint8(main)
		a.Readiness = &c
	}
	if p.live != nil {
		c := r.check(p.live, dcos.ForHealth, 30*time.Second)
		c.Container = uint8(main)
		a.HealthChecks = []dcos.Check{c}
	}
	for _, t := range p.constraints {
		r.constraint(t, &a)
	}
	if in.Member.Zone != "" && r.flag(p.keepZone) {
		a.Constraints = append(a.Constraints, dcos.Constraint{Field: "@zone", Operator: dcos.Is, Value: in.Member.Zone})
	}
	if a.Resident() {
		a.Residency = &dcos.Residency{}
	}
	r.connectInstance(p, &a)
	a.Once = p.name == r.def.Driver
	a.Priority = r.priority(p.priority, &a)
	a.Role = s.Role
	if p.onDemand.given() {
		a.Labels = map[string]string{demandLabel: "true"}
	}
	enclose(s, &a)
	return a
}

// priority renders the priority of a pod. The engine alone stops the other instances of a
// service, so they are never displaced, and whoever may install a package displaces no normal work.
func (r *renderer) priority(t text, a *dcos.App) dcos.Priority {
	switch word := r.text(t); {
	case word == "" || word == dcos.PriorityNormal.String():
	case word != dcos.PriorityBestEffort.String():
		r.wrong(t, word, "normal or best-effort")
	case a.Resident() || a.Once:
		r.wrong(t, word, "normal: a pod with volumes, or the one that does the work of a job, must not be evicted")
	default:
		return dcos.PriorityBestEffort
	}
	return dcos.PriorityNormal
}

// newPod returns what the pods of services have in common. The engine decides when
// they start and end: they are stopped before they are started again, and wait for
// their machine if it is lost.
func newPod(id dcos.AppID, m dcos.Member) dcos.App {
	return dcos.App{
		ID: id, Instances: 1, Member: &m, Pod: &dcos.Pod{},
		Backoff:     dcos.Backoff{InitialMillis: 1000, FactorMilli: 1500, MaxMillis: 60_000},
		Unreachable: dcos.Unreachable{Disabled: true},
	}
}

// finish returns the pod if all of it could be rendered and it can be stored.
func (r *renderer) finish(a dcos.App) (dcos.App, error) {
	if err := r.err(); err != nil {
		return dcos.App{}, err
	}
	a.Need, a.Ports = a.Pod.Need(), a.Pod.Ports()
	return a, a.Check()
}

// instance returns the type of an instance's pod and a renderer with its data.
func (d *Definition) instance(s *dcos.Service, in Instance) (*podSpec, *renderer, error) {
	p := d.spec.pod(in.Member.Pod)
	if p == nil {
		return nil, nil, fmt.Errorf("%w: service %s has no pod %q", dcos.ErrNotFound, s.ID, in.Member.Pod)
	}
	if in.Count == 0 {
		in.Count = d.count(p.name)
	}
	ports := d.portNumbers(s)
	values := map[string]any{}
	for name, v := range d.decided { // for a service that is not installed
		values[name] = v
	}
	for name, v := range s.Values {
		if d.spec.values[name] != kindPassword {
			values[name] = v
		}
	}
	r := d.renderer(map[string]any{
		"pod":      map[string]any{"name": p.name, "index": int64(in.Member.Index), "count": int64(in.Count)},
		"port":     ports[p.name],
		"ports":    ports,
		"value":    values,
		"previous": map[string]any{"ip": in.Member.PreviousIP},
	})
	r.values, r.counts[p.name] = s.Values, in.Count
	return p, r, nil
}

// portNumbers returns the numbers of all ports by pod and port.
func (d *Definition) portNumbers(s *dcos.Service) map[string]any {
	ports := map[string]any{}
	for i := range d.spec.pods {
		own := map[string]any{}
		for _, port := range d.spec.pods[i].ports {
			own[port.name] = int64(d.port(s, d.spec.pods[i].name, port.name))
		}
		ports[d.spec.pods[i].name] = own
	}
	return ports
}

// port returns the number of a port: the one that the service has got, or the
// usual one before it has any.
func (d *Definition) port(s *dcos.Service, pod, name string) uint16 {
	if n := s.Ports[pod+"."+name]; n != 0 {
		return n
	}
	return d.ports[pod+"."+name]
}

func (r *renderer) port(s *dcos.Service, pod, name string) uint16 { return r.def.port(s, pod, name) }

// mainIndex returns the index of the first main container.
func mainIndex(p *podSpec) int {
	for i := range p.containers {
		if p.containers[i].kind == dcos.ContainerMain {
			return i
		}
	}
	return 0
}

func (r *renderer) containers(p *podSpec) []dcos.PodContainer {
	out := make([]dcos.PodContainer, len(p.containers))
	for i := range p.containers {
		c := &p.containers[i]
		out[i] = r.container(c, &p.shared)
		out[i].Kind = c.kind
		out[i].Need = resource.Set{
			CPUs: r.amount(c.cpus, resource.Whole(1)), Mem: r.size(c.mem, resource.Whole(128)), GPUs: r.whole(c.gpus, 0, 0, 1<<10),
		}
		if c.grace.given() {
			ms := r.duration(c.grace, 0, 0).Milliseconds()
			out[i].KillGraceMillis = &ms
		}
		if c.shm.given() {
			out[i].Linux = cmp.Or(out[i].Linux, &dcos.LinuxInfo{})
			out[i].Linux.ShmMiB = r.whole(c.shm, 0, 1, 1<<20)
		}
		out[i].Mounts = r.mounts(p)
	}
	return out
}

func (r *renderer) mounts(p *podSpec) []dcos.PodMount {
	var out []dcos.PodMount
	for _, v := range p.volumes {
		at := r.text(v.path)
		if wrong := checkFile(at); wrong != "" {
			r.wrong(v.path, at, "an absolute path in the container, without .. and not in /proc, /sys or /dev")
		}
		out = append(out, dcos.PodMount{Volume: v.name, Path: at})
	}
	return out
}

// container renders what instances and commands have in common. from holds what
// the container inherits.
func (r *renderer) container(c, from *containerSpec) dcos.PodContainer {
	out := dcos.PodContainer{Name: c.name, Image: r.text(either(c.image, from.image)), User: r.text(either(c.user, from.user))}
	out.Cmd, out.Args = r.commandLine(&c.command)
	out.NoEntrypoint = len(out.Args) > 0
	for _, e := range append(from.env[:len(from.env):len(from.env)], c.env...) {
		if out.Env == nil {
			out.Env = map[string]string{}
		}
		out.Env[e.key] = r.argument(e.value)
	}
	for _, e := range append(from.ulimits[:len(from.ulimits):len(from.ulimits)], c.ulimits...) {
		out.Linux = r.ulimit(out.Linux, e)
	}
	size := 0
	for _, f := range append(from.files[:len(from.files):len(from.files)], c.files...) {
		file := dcos.File{Path: f.key, Parts: r.file(f.key, f.value)}
		for _, part := range file.Parts {
			size += len(part.Text) + len(part.Secret)
		}
		if size > dcos.MaxFiles {
			r.add(f.value.line, f.value.path, "the files of a container have more than %d bytes together", dcos.MaxFiles)
			break
		}
		out.Files = put(out.Files, file)
	}
	out.Files = append(out.Files, r.programs(c, from)...)
	return out
}

func either(a, b text) text {
	if a.given() {
		return a
	}
	return b
}

// put adds a file, or replaces the one with the same path.
func put(files []dcos.File, f dcos.File) []dcos.File {
	for i := range files {
		if files[i].Path == f.Path {
			files[i] = f
			return files
		}
	}
	return append(files, f)
}

// maxWord is the longest argument or variable that Linux accepts.
const maxWord = 128<<10 - 1

// argument renders a text that a program receives.
func (r *renderer) argument(t text) string {
	s := r.text(t)
	if len(s) > maxWord || strings.ContainsRune(s, 0) {
		r.wrong(t, s, "at most %d bytes without a zero byte", maxWord)
	}
	return s
}

// commandLine renders a command. Arguments whose template gives nothing are left
// out.
func (r *renderer) commandLine(c *commandLine) (shell string, args []string) {
	if c.shell.given() {
		if shell = r.argument(c.shell); shell == "" {
			r.wrong(c.shell, shell, "a command")
		}
		return shell, nil
	}
	for _, t := range c.args {
		if s := r.argument(t); s != "" || t.tree == nil {
			args = append(args, s)
		}
	}
	if len(c.args) > 0 && (len(args) == 0 || args[0] == "") {
		r.wrong(c.args[0], "", "the name of a program")
	}
	return "", args
}

func (r *renderer) ulimit(l *dcos.LinuxInfo, e pair) *dcos.LinuxInfo {
	if l == nil {
		l = &dcos.LinuxInfo{}
	}
	kind, _ := dcos.ParseRlimit(e.key)
	limit := dcos.Unlimited
	if t := e.value; t.tree != nil || t.source != "unlimited" {
		limit = uint64(r.whole(t, 0, 0, 1<<62))
	}
	l.Rlimits = append(l.Rlimits, dcos.Rlimit{Kind: kind, Soft: limit, Hard: limit})
	return l
}

// check renders a check. It never ends the instance; the engine decides.
func (r *renderer) check(c *probeSpec, purpose dcos.Purpose, interval time.Duration) dcos.Check {
	out := dcos.Check{Purpose: purpose, Probe: c.kind, PortName: c.port.value, Path: r.text(c.path)}
	out.Shell, out.Argv = r.commandLine(&c.command)
	out.IntervalMillis = r.duration(c.interval, interval, time.Second).Milliseconds()
	out.TimeoutMillis = r.duration(c.timeout, 20*time.Second, time.Second).Milliseconds()
	if (c.kind == dcos.ProbeHTTP || c.kind == dcos.ProbeHTTPS) && out.Path == "" {
		out.Path = "/"
	}
	switch purpose {
	case dcos.ForReadiness:
		out.Name = "ready"
		if c.kind == dcos.ProbeHTTP || c.kind == dcos.ProbeHTTPS {
			out.Codes = []uint16{200}
		}
	default:
		out.GraceMillis = r.duration(c.grace, 5*time.Minute, 0).Milliseconds()
	}
	return out
}

// constraint renders a placement constraint such as "@zone GROUP_BY 3". An empty
// one has no effect, so that it can be an option.
func (r *renderer) constraint(t text, a *dcos.App) {
	s := r.text(t)
	words := strings.SplitN(strings.TrimSpace(s), " ", 3)
	if words[0] == "" {
		return
	}
	c := dcos.Constraint{Field: words[0]}
	if len(words) > 1 {
		c.Operator = dcos.Operator(strings.ToUpper(words[1]))
	}
	if len(words) > 2 {
		c.Value = strings.TrimSpace(words[2])
	}
	if _, err := placement.Compile([]dcos.Constraint{c}); err != nil {
		r.wrong(t, s, "a field, an operator and a value, such as \"rack LIKE a.*\": %v", err)
	}
	a.Constraints = append(a.Constraints, c)
}
