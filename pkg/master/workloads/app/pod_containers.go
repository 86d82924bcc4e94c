package app

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/launch"
	"github.com/dcos-go/dcos/pkg/resource"
)

// containerReader reads one field of a container, which is the last one of the pod
// so far.
type containerReader func(d *draft, c *dcos.PodContainer, path string, v any)

// containerFields are the fields of a pod's container.
var containerFields = map[string]containerReader{
	"name":           func(*draft, *dcos.PodContainer, string, any) {}, // read first
	"kind":           (*draft).containerKind,
	"exec":           (*draft).containerExec,
	"resources":      (*draft).containerNeed,
	"resourceLimits": func(d *draft, c *dcos.PodContainer, path string, v any) { c.Limits = d.resourceLimits(path, v) },
	"image":          (*draft).containerImage,
	"endpoints":      (*draft).endpoints,
	"environment":    func(d *draft, c *dcos.PodContainer, path string, v any) { c.Env, c.SecretEnv = d.environment(path, v) },
	"user":           func(d *draft, c *dcos.PodContainer, path string, v any) { c.User, _ = d.text(path, v) },
	"labels":         func(d *draft, c *dcos.PodContainer, path string, v any) { c.Labels = d.texts(path, v) },
	"artifacts":      (*draft).containerArtifacts,
	"volumeMounts":   (*draft).volumeMounts,
	"healthCheck":    (*draft).containerHealth,
	"lifecycle":      (*draft).lifecycle,
	"tty":            func(d *draft, c *dcos.PodContainer, path string, v any) { c.TTY = d.flag(path, v) },
	"linuxInfo":      func(d *draft, c *dcos.PodContainer, path string, v any) { c.Linux = d.linuxInfo(path, v) },
	"check":          (*draft).containerCheck,
	"files": func(d *draft, _ *dcos.PodContainer, path string, _ any) {
		d.rule(path, "belongs to services only: their packages define it")
	},
}

func (d *draft) containers(path string, v any) {
	list := d.list(path, v)
	if n := len(list); v != nil && (n == 0 || n > dcos.MaxContainers) {
		d.rule(path, "got %d containers, expected 1 to %d", n, dcos.MaxContainers)
		return
	}
	for i, e := range list {
		at := fmt.Sprintf("%s(%d)", path, i)
		if o, ok := d.object(at, e); ok {
			d.podContainer(at, o)
		}
	}
}

func (d *draft) podContainer(at string, o *object) {
	p := d.app.Pod
	p.Containers = append(p.Containers, dcos.PodContainer{
		Name: d.name(at, o), Need: resource.Set{CPUs: resource.Whole(1), Mem: resource.Whole(128)},
	})
	if o.values["resources"] == nil {
		d.schema(at+"/resources", "error.path.missing")
	}
	for _, key := range o.keys {
		v, at := o.values[key], at+"/"+key
		if read, known := containerFields[key]; !known {
			d.unknown(at, key, v, slices.Sorted(maps.Keys(containerFields)))
		} else if v != nil {
			read(d, &p.Containers[len(p.Containers)-1], at, v)
		}
	}
}

// containerKind reads kind. Marathon has no such field; the default is a main
// container.
func (d *draft) containerKind(c *dcos.PodContainer, path string, v any) {
	switch s, ok := d.text(path, v); {
	case !ok:
	case s == dcos.ContainerInit.String():
		c.Kind = dcos.ContainerInit
	case s == dcos.ContainerSidecar.String():
		c.Kind = dcos.ContainerSidecar
	default:
		d.oneOf(path, s, dcos.ContainerInit.String(), dcos.ContainerSidecar.String())
	}
}

// containerExec reads the command: a text for the shell, which always overrides the
// image's entry point, or arguments, which do so only if the user asks for it.
func (d *draft) containerExec(c *dcos.PodContainer, path string, v any) {
	o, ok := d.object(path, v)
	if !ok {
		return
	}
	d.onlyFields(path, o, "command", "overrideEntrypoint")
	at := path + "/command"
	if o.values["command"] == nil {
		d.schema(at, "error.path.missing")
		return
	}
	cmd, ok := d.object(at, o.values["command"])
	if !ok {
		return
	}
	d.onlyFields(at, cmd, "shell", "argv")
	if v := cmd.values["shell"]; v != nil {
		c.Cmd, _ = d.text(at+"/shell", v)
	}
	if v := cmd.values["argv"]; v != nil {
		for i, e := range d.list(at+"/argv", v) {
			s, _ := d.text(fmt.Sprintf("%s/argv(%d)", at, i), e)
			c.Args = append(c.Args, s)
		}
	}
	if (c.Cmd == "") == (len(c.Args) == 0) {
		d.rule(at, "must have exactly one of shell and argv, which must not be empty")
	}
	if v := o.values["overrideEntrypoint"]; v != nil {
		override := d.flag(path+"/overrideEntrypoint", v)
		c.NoEntrypoint = override && c.Cmd == ""
		if !override && c.Cmd != "" {
			d.rule(path+"/overrideEntrypoint", "must not be false with a shell command, which always overrides it")
		}
	}
}

func (d *draft) containerNeed(c *dcos.PodContainer, path string, v any) {
	if o, ok := d.object(path, v); ok {
		d.onlyFields(path, o, "cpus", "mem", "disk", "gpus")
		d.amounts(path, o, &c.Need)
	}
}

func (d *draft) containerImage(c *dcos.PodContainer, path string, v any) {
	o, ok := d.object(path, v)
	if !ok {
		return
	}
	d.onlyFields(path, o, "kind", "id", "forcePull", "pullConfig", "labels")
	for _, key := range []string{"kind", "id"} {
		if o.values[key] == nil {
			d.schema(path+"/"+key, "error.path.missing")
		}
	}
	for _, key := range o.keys {
		v, at := o.values[key], path+"/"+key
		if v == nil {
			continue
		}
		switch key {
		case "kind":
			if s, ok := d.text(at, v); ok && s != "DOCKER" {
				d.oneOf(at, s, "DOCKER")
			}
		case "id":
			c.Image = d.image(at, v)
		case "forcePull":
			c.ForcePull = d.flag(at, v)
		case "labels":
			idle("an image is chosen by its id alone")(d, at, v)
		case "pullConfig":
			c.PullSecret = d.pullConfig(at, v)
		}
	}
}

func (d *draft) endpoints(c *dcos.PodContainer, path string, v any) {
	list := d.list(path, v)
	if len(list) > maxPorts {
		d.rule(path, "got %d endpoints, expected %d or less", len(list), maxPorts)
		return
	}
	for i, e := range list {
		at := fmt.Sprintf("%s(%d)", path, i)
		o, ok := d.object(at, e)
		if !ok {
			continue
		}
		d.onlyFields(at, o, "name", "containerPort", "hostPort", "protocol", "labels", "networkNames")
		end := dcos.Endpoint{Name: d.name(at, o), Protocol: "tcp", Private: o.values["hostPort"] == nil} // see settlePodNetwork
		d.portNumber(at, o, "containerPort", &end.ContainerPort)
		d.portNumber(at, o, "hostPort", &end.HostPort)
		if v := o.values["protocol"]; v != nil && !isEmpty(v) {
			end.Protocol = d.protocols(at+"/protocol", v)
		}
		if v := o.values["labels"]; v != nil {
			end.Labels = d.texts(at+"/labels", v)
		}
		d.networkNames(at, o)
		c.Endpoints = append(c.Endpoints, end)
	}
}

// protocols reads a list of protocols, or one string as in an app. In the list Marathon
// took any word, such as http.
func (d *draft) protocols(path string, v any) string {
	if s, ok := v.(string); ok {
		return d.protocol(path, s)
	}
	var all []string
	for i, e := range d.list(path, v) {
		at := fmt.Sprintf("%s(%d)", path, i)
		s, ok := d.text(at, e)
		if s = strings.ToLower(s); !slices.Contains(portProtocols, s) {
			if ok {
				d.noEffect(at, fmt.Sprintf("a port has the protocol tcp or udp, so %q means tcp", cut(s)))
			}
			s = "tcp"
		}
		all = append(all, strings.Split(s, ",")...)
	}
	slices.Sort(all)
	return d.protocol(path, strings.Join(slices.Compact(all), ","))
}

func (d *draft) containerArtifacts(c *dcos.PodContainer, path string, v any) {
	list := d.list(path, v)
	if len(list) > dcos.MaxArtifacts {
		d.rule(path, "got %d artifacts, expected at most %d", len(list), dcos.MaxArtifacts)
		return
	}
	c.Fetch = d.artifactsOf(path, list)
}

func (d *draft) volumeMounts(c *dcos.PodContainer, path string, v any) {
	list := d.list(path, v)
	if len(list) > maxVolumes {
		d.rule(path, "got %d mounts, expected %d or less", len(list), maxVolumes)
		return
	}
	taken := make(map[string]bool)
	for i, e := range list {
		at := fmt.Sprintf("%s(%d)", path, i)
		o, ok := d.object(at, e)
		if !ok {
			continue
		}
		d.onlyFields(at, o, "name", "mountPath", "readOnly")
		m := dcos.PodMount{Volume: d.name(at, o)}
		if v := o.values["mountPath"]; v == nil {
			d.schema(at+"/mountPath", "error.path.missing")
		} else if s, ok := d.text(at+"/mountPath", v); ok {
			m.Path = d.containerPath(at+"/mountPath", s)
		}
		if v := o.values["readOnly"]; v != nil {
			m.ReadOnly = d.flag(at+"/readOnly", v)
		}
		if taken[m.Path] && m.Path != "" {
			d.rule(at+"/mountPath", "must be unique in the container, %q is not", m.Path)
		}
		taken[m.Path] = true
		c.Mounts = append(c.Mounts, m)
	}
}

func (d *draft) lifecycle(c *dcos.PodContainer, path string, v any) {
	o, ok := d.object(path, v)
	if !ok {
		return
	}
	d.onlyFields(path, o, "killGracePeriodSeconds")
	if v := o.values["killGracePeriodSeconds"]; v != nil {
		var ms int64
		d.millis(path+"/killGracePeriodSeconds", v, &ms)
		c.KillGraceMillis = &ms
	}
}

// containerHealth reads a container's health check. It is stored with those of the
// other containers in the pod's HealthChecks.
func (d *draft) containerHealth(_ *dcos.PodContainer, path string, v any) {
	o, ok := d.object(path, v)
	if !ok {
		return
	}
	d.onlyFields(path, o, "http", "tcp", "exec", "gracePeriodSeconds", "intervalSeconds", "timeoutSeconds", "maxConsecutiveFailures", "delaySeconds")
	c := healthDefaults()
	c.Local, c.Container = true, uint8(len(d.app.Pod.Containers)-1)
	d.times(path, o, &c)
	d.patience(path, o, &c)
	d.probe(path, o, &c)
	if c.TimeoutMillis >= c.IntervalMillis {
		d.rule(path+"/timeoutSeconds", "must be less than intervalSeconds")
	}
	d.app.HealthChecks = append(d.app.HealthChecks, c)
}

// containerCheck reads the informational check. A pod can have only one.
func (d *draft) containerCheck(_ *dcos.PodContainer, path string, v any) {
	if d.app.InfoCheck != nil {
		d.rule(path, "must be given for only one container of the pod; for others use healthCheck with maxConsecutiveFailures 0, which is shown and ends nothing")
		return
	}
	if d.infoCheck(path, v); d.app.InfoCheck != nil {
		d.app.InfoCheck.Container = uint8(len(d.app.Pod.Containers) - 1)
	}
}

// checkContainer checks the rules for one container.
func (d *draft) checkContainer(at string, i int) {
	c := &d.app.Pod.Containers[i]
	if c.Cmd == "" && len(c.Args) == 0 && c.Image == "" {
		d.rule(at, "must have exec, or an image")
	}
	if len(c.Args) > 0 && c.Args[0] == "" && c.Image == "" {
		d.rule(at+"/exec/command/argv(0)", "names the program and must not be empty")
	}
	d.word(at+"/exec/command/shell", c.Cmd)
	for _, s := range c.Args {
		d.word(at+"/exec/command/argv", s)
	}
	d.word(at+"/user", c.User)
	d.checkLimits(at, c.Limits, c.Need)
	for _, f := range launch.CheckProcess(launch.ContainerApp(&d.app, i)) {
		d.rule(at+strings.TrimPrefix(f.Path, "/container"), "%s", f.Rule)
	}
}

// checkPodChecks checks the checks against their containers.
func (d *draft) checkPodChecks() {
	checks := d.app.HealthChecks
	if len(checks) > dcos.MaxHealthChecks {
		d.rule("/containers", "got %d health checks, expected %d or less in a pod", len(checks), dcos.MaxHealthChecks)
	}
	for i := range checks {
		d.checkPodCheck("healthCheck", &checks[i])
	}
	if d.app.InfoCheck != nil {
		d.checkPodCheck("check", d.app.InfoCheck)
	}
}

func (d *draft) checkPodCheck(field string, check *dcos.Check) {
	c := &d.app.Pod.Containers[check.Container]
	at := fmt.Sprintf("/containers(%d)/%s", check.Container, field)
	if c.Kind == dcos.ContainerInit {
		d.rule(at, "must not be given for an init container, which ends before the pod runs")
	}
	name := check.PortName
	if name != "" && !slices.ContainsFunc(c.Endpoints, func(e dcos.Endpoint) bool { return e.Name == name }) {
		d.rule(at, "%q is not the name of one of the container's endpoints", name)
	}
}
