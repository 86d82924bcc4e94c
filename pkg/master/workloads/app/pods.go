package app

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/lazy"
	"github.com/dcos-go/dcos/pkg/resource"
)

// The names in a pod: podName is for containers, endpoints and volumes.
var (
	variableName = lazy.Regexp(`^[a-zA-Z_][a-zA-Z0-9_]{0,253}$`)
	podName      = lazy.Regexp(`^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$`)
)

// podFields are the fields of a pod.
var podFields = fields{handlers: map[string]handler{
	"id":                  func(d *draft, path string, v any) { d.text(path, v) }, // ParsePod reads its value
	"labels":              func(d *draft, path string, v any) { d.app.Labels = d.texts(path, v) },
	"user":                func(d *draft, path string, v any) { d.app.User, _ = d.text(path, v) },
	"environment":         func(d *draft, path string, v any) { d.app.Env, d.app.SecretEnv = d.environment(path, v) },
	"secrets":             (*draft).secrets,
	"containers":          (*draft).containers,
	"volumes":             (*draft).podVolumes,
	"networks":            (*draft).networks,
	"scaling":             (*draft).scaling,
	"scheduling":          (*draft).scheduling,
	"executorResources":   (*draft).executorResources,
	"role":                (*draft).role,
	"fence":               (*draft).fence,
	"priority":            (*draft).priority,
	"spot":                (*draft).spot,
	"gpuModel":            (*draft).gpuModel,
	"gpuMem":              (*draft).gpuMem,
	"rightsize":           (*draft).rightsize,
	"dependencies":        func(*draft, string, any) {}, // see settleDependencies
	"autoscale":           (*draft).autoscale,
	"aliases":             (*draft).aliases,
	"routes":              (*draft).routes,
	"legacySharedCgroups": idle("each container has limits of its own"),
}, unsupported: map[string]func(v any) bool{"linuxInfo": isEmpty}, readOnly: map[string]bool{"version": true}}

// ParsePod parses a complete pod definition in Marathon's JSON, sets the defaults
// and checks it. It returns the same errors as Parse.
func (r *Reading) ParsePod(doc []byte) (dcos.App, error) {
	o, d, err := r.open(doc, defaults())
	if err != nil {
		return dcos.App{}, err
	}
	d.app.Ports = nil
	d.app.Pod = &dcos.Pod{Executor: resource.Set{CPUs: 100, Mem: resource.Whole(32), Disk: resource.Whole(10)}}
	d.read(o, &podFields)
	d.app.ID = d.id(o.values["id"])
	d.settleDependencies(o)
	d.settleAppRole()
	if o.values["containers"] == nil {
		d.schema("/containers", "error.path.missing")
	}
	if len(d.broken) == 0 {
		d.settlePodNetwork()
		d.settleUpgrade()
		d.settleFence()
		d.settleResidency()
		d.settlePriority()
		d.settleGPUs()
		d.checkPod()
	}
	if d.err() == nil {
		d.app.Need, d.app.Ports = d.app.Pod.Need(), d.app.Pod.Ports()
		d.settleRoutes()
	}
	return d.result(r.Stored)
}

// environment reads the variables of a pod or of one of its containers.
func (d *draft) environment(path string, v any) (plain, secret map[string]string) {
	plain, secret = d.env(path, v)
	for _, k := range slices.Sorted(maps.Keys(plain)) {
		d.checkVariableName(path, k)
		d.word(path+"/"+k, k+"="+plain[k])
	}
	return plain, secret
}

func (d *draft) podVolumes(at string, v any) {
	list := d.list(at, v)
	if len(list) > maxVolumes {
		d.rule(at, "got %d volumes, expected %d or less", len(list), maxVolumes)
		return
	}
	for i, e := range list {
		at := fmt.Sprintf("%s(%d)", at, i)
		o, ok := d.object(at, e)
		if !ok {
			continue
		}
		d.onlyFields(at, o, "name", "host", "persistent", "secret", "external")
		v := dcos.VolumeMount{ContainerPath: d.name(at, o)}
		if s := o.values["host"]; s != nil {
			v.HostPath, _ = d.text(at+"/host", s)
			if !path.IsAbs(v.HostPath) || hasDotDot(v.HostPath) || len(v.HostPath) > maxPath {
				d.rule(at+"/host", "got %q, expected an absolute path without .. of at most %d bytes", v.HostPath, maxPath)
			}
			d.word(at+"/host", v.HostPath)
			v.HostPath = path.Clean(v.HostPath)
		}
		if p := o.values["persistent"]; p != nil {
			if v.Persistent = d.persistent(at+"/persistent", p); v.HostPath != "" {
				d.rule(at, "must not have both host and persistent")
			}
		}
		if o.values["secret"] != nil {
			if v.Secret = d.neededText(at, o, "secret"); v.HostPath != "" || v.Persistent != nil {
				d.rule(at, "must not have host or persistent beside secret")
			}
		}
		if e := o.values["external"]; e != nil {
			if v.Network = d.external(at+"/external", e); v.HostPath != "" || v.Persistent != nil || v.Secret != "" {
				d.rule(at, "must not have host, persistent or secret beside external")
			}
		}
		d.app.Pod.Volumes = append(d.app.Pod.Volumes, v)
	}
}

// name reads the name of a container, endpoint or volume.
func (d *draft) name(at string, o *object) string {
	v := o.values["name"]
	if v == nil {
		d.schema(at+"/name", "error.path.missing")
		return ""
	}
	s, ok := d.text(at+"/name", v)
	if ok && !podName().MatchString(s) {
		d.rule(at+"/name", "got %q, expected lower-case letters, digits and dashes, beginning and ending with a letter or digit, at most %d", s, dcos.MaxContainerName)
	}
	return s
}

func (d *draft) scaling(path string, v any) {
	o, ok := d.object(path, v)
	if !ok {
		return
	}
	d.onlyFields(path, o, "kind", "instances")
	if k := o.values["kind"]; k != nil {
		if s, ok := d.text(path+"/kind", k); ok && s != "fixed" {
			d.oneOf(path+"/kind", s, "fixed")
		}
	}
	if n := o.values["instances"]; n != nil {
		d.instances(path+"/instances", n)
	}
}

// schedulingFields are the fields of a pod's scheduling. In an app they are
// top-level fields.
var schedulingFields = map[string]handler{
	"backoff":       (*draft).podBackoff,
	"upgrade":       (*draft).podUpgrade,
	"placement":     (*draft).podPlacement,
	"killSelection": (*draft).killSelection,
	"unreachableStrategy": func(d *draft, path string, v any) {
		d.given["unreachableStrategy"] = true
		d.unreachable(path, v)
	},
	"residency": func(d *draft, path string, v any) {
		d.given["residency"] = true
		d.residency(path, v)
	},
}

func (d *draft) scheduling(path string, v any) { d.below(path, v, schedulingFields) }

// below reads an object whose fields have handlers.
func (d *draft) below(path string, v any, known map[string]handler) {
	o, ok := d.object(path, v)
	if !ok {
		return
	}
	d.onlyFields(path, o, slices.Sorted(maps.Keys(known))...)
	for _, key := range o.keys {
		if read := known[key]; read != nil && o.values[key] != nil {
			read(d, path+"/"+key, o.values[key])
		}
	}
}

func (d *draft) podBackoff(path string, v any) {
	d.below(path, v, map[string]handler{
		"backoff":        appFields.handlers["backoffSeconds"],
		"backoffFactor":  (*draft).backoffFactor,
		"maxLaunchDelay": appFields.handlers["maxLaunchDelaySeconds"],
	})
}

// podUpgrade reads what an app calls upgradeStrategy.
func (d *draft) podUpgrade(path string, v any) {
	d.given["upgradeStrategy"] = true
	d.upgrade(path, v)
}

func (d *draft) podPlacement(path string, v any) {
	d.below(path, v, map[string]handler{
		"constraints": (*draft).podConstraints,
		"acceptedResourceRoles": func(d *draft, path string, v any) {
			if !isEmpty(v) {
				d.roles(path, v)
			}
		},
	})
}

func (d *draft) podConstraints(path string, v any) {
	for i, e := range d.list(path, v) {
		at := fmt.Sprintf("%s(%d)", path, i)
		o, ok := d.object(at, e)
		if !ok {
			continue
		}
		d.onlyFields(at, o, "fieldName", "operator", "value")
		var words [3]string
		for j, key := range []string{"fieldName", "operator", "value"} {
			if v := o.values[key]; v != nil {
				words[j], _ = d.text(at+"/"+key, v)
			} else if key != "value" {
				d.schema(at+"/"+key, "error.path.missing")
			}
		}
		d.app.Constraints = append(d.app.Constraints,
			dcos.Constraint{Field: words[0], Operator: dcos.Operator(strings.ToUpper(words[1])), Value: words[2]})
	}
}

func (d *draft) executorResources(path string, v any) {
	if o, ok := d.object(path, v); ok {
		d.onlyFields(path, o, "cpus", "mem", "disk", "gpus")
		d.amounts(path, o, &d.app.Pod.Executor)
	}
}

// amounts reads the fields cpus, mem, disk and gpus of an object.
func (d *draft) amounts(path string, o *object, to *resource.Set) {
	for _, one := range []struct {
		name  string
		least float64
		to    *resource.Scalar
	}{{"cpus", minCPUs, &to.CPUs}, {"mem", 0, &to.Mem}, {"disk", 0, &to.Disk}} {
		if v := o.values[one.name]; v != nil {
			d.scalar(path+"/"+one.name, v, one.least, one.to)
		}
	}
	if v := o.values["gpus"]; v != nil {
		to.GPUs, _ = d.whole(path+"/gpus", v, maxGPUs)
	}
}

// checkPod checks the rules that the schema of a pod cannot express.
func (d *draft) checkPod() {
	p := d.app.Pod
	d.word("/user", d.app.User)
	d.checkConstraints("/scheduling/placement/constraints")
	d.checkRoles("/scheduling/placement/acceptedResourceRoles")
	unused, names := make(map[string]bool), make(map[string]bool)
	for i, v := range p.Volumes {
		if unused[v.ContainerPath] {
			d.rule(fmt.Sprintf("/volumes(%d)/name", i), "must be unique, %q is not", v.ContainerPath)
		}
		unused[v.ContainerPath] = true
	}
	known, mains := maps.Clone(unused), 0
	for i := range p.Containers {
		c, at := &p.Containers[i], fmt.Sprintf("/containers(%d)", i)
		if names[c.Name] {
			d.rule(at+"/name", "must be unique, %q is not", c.Name)
		}
		names[c.Name] = true
		if c.Kind == dcos.ContainerMain {
			mains++
		}
		for j, m := range c.Mounts {
			if !known[m.Volume] {
				d.rule(fmt.Sprintf("%s/volumeMounts(%d)/name", at, j), "%q is not the name of one of the pod's volumes", m.Volume)
			}
			delete(unused, m.Volume)
		}
		d.checkContainer(at, i)
	}
	if mains == 0 {
		d.rule("/containers", "must have at least one main container, without kind: the instance ends when those end")
	}
	for _, name := range slices.Sorted(maps.Keys(unused)) {
		d.rule("/volumes", "%q is not mounted by any container", name)
	}
	d.checkEndpoints()
	d.checkPodChecks()
	d.checkSecrets()
}

// checkEndpoints checks the ports of all containers, which share them.
func (d *draft) checkEndpoints() {
	names, ports, hosts := map[string]bool{}, map[uint16]bool{}, map[uint16]bool{}
	for i := range d.app.Pod.Containers {
		for j, e := range d.app.Pod.Containers[i].Endpoints {
			at := fmt.Sprintf("/containers(%d)/endpoints(%d)", i, j)
			if names[e.Name] {
				d.rule(at+"/name", "must be unique in the pod, %q is not", e.Name)
			}
			switch {
			case d.app.Network == dcos.NetworkHost && e.ContainerPort != 0:
				d.rule(at+"/containerPort", `must not be given for host networking: give hostPort, or add "networks": [{"mode": "container/bridge"}]`)
			case d.app.Network != dcos.NetworkHost && e.ContainerPort == 0:
				d.rule(at+"/containerPort", "must be given for mode container/bridge or container")
			case e.ContainerPort != 0 && ports[e.ContainerPort]:
				d.rule(at+"/containerPort", "must be unique in the pod, %d is not", e.ContainerPort)
			}
			if e.HostPort != 0 && hosts[e.HostPort] {
				d.rule(at+"/hostPort", "must be unique in the pod, %d is not", e.HostPort)
			}
			names[e.Name], ports[e.ContainerPort], hosts[e.HostPort] = true, true, true
		}
	}
	if n := len(hosts); n > 0 && len(names) > maxPorts {
		d.rule("/containers", "got %d endpoints, expected %d or less", len(names), maxPorts)
	}
}
