package app

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/google/go-containerregistry/pkg/name"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func (d *draft) container(path string, v any) {
	o, ok := d.object(path, v)
	if !ok {
		return
	}
	c := &dcos.Container{Type: "DOCKER"}
	d.app.Container = c
	for _, key := range o.keys {
		v, at := o.values[key], path+"/"+key
		switch key {
		case "type", "docker", "volumes", "portMappings", "linuxInfo":
		default:
			d.unknown(at, key, v, []string{"type", "docker", "volumes", "portMappings", "linuxInfo"})
			continue
		}
		if v == nil {
			continue
		}
		switch key {
		case "type":
			c.Type, _ = d.text(at, v)
			if c.Type != "DOCKER" && c.Type != "MESOS" {
				d.oneOf(at, c.Type, "DOCKER", "MESOS")
			}
		case "docker":
			d.docker(at, v, c)
		case "volumes":
			d.volumes(at, v, c)
		case "linuxInfo":
			c.Linux = d.linuxInfo(at, v)
		default: // portMappings
			d.portMappings(at, v)
		}
	}
	if o.values["type"] == nil && o.values["docker"] == nil { // as in Marathon's manual
		c.Type = "MESOS"
	}
	if c.Type == "DOCKER" && c.Image == "" && len(d.broken) == 0 {
		d.rule(path+"/docker/image", "must not be empty for a container of type DOCKER")
	}
}

// dockerFields lists the fields of container.docker.
var dockerFields = []string{"image", "forcePullImage", "privileged", "parameters", "network", "portMappings", "pullConfig", "credential"}

func (d *draft) docker(path string, v any, c *dcos.Container) {
	o, ok := d.object(path, v)
	if !ok {
		return
	}
	if o.values["requirePorts"] != nil { // misplaced, but it would mean nothing in its place either
		d.noEffect(path+"/requirePorts", "a mapping's hostPort is always required")
		o.keys = slices.DeleteFunc(o.keys, func(key string) bool { return key == "requirePorts" })
	}
	d.onlyFields(path, o, dockerFields...)
	if o.values["image"] == nil {
		d.schema(path+"/image", "error.path.missing")
	}
	for _, key := range o.keys {
		v, at := o.values[key], path+"/"+key
		if v == nil || !slices.Contains(dockerFields, key) {
			continue
		}
		switch key {
		case "image":
			c.Image = d.image(at, v)
		case "forcePullImage":
			c.ForcePull = d.flag(at, v)
		case "privileged":
			if c.Privileged = d.flag(at, v); c.Privileged && d.how.Unprivileged {
				d.rule(at, "needs a grant by an operator")
			}
		case "network":
			d.dockerNetwork(at, v)
		case "portMappings":
			d.portMappings(at, v)
		case "parameters":
			c.Parameters = d.parameters(at, v)
		case "pullConfig":
			c.PullSecret = d.pullConfig(at, v)
		default: // credential
			if !isEmpty(v) {
				d.unsupported(at, "put the login into a secret, and name that in pullConfig")
			}
		}
	}
}

func (d *draft) image(path string, v any) string {
	s, ok := d.text(path, v)
	switch {
	case !ok:
	case s == "":
		d.schema(path, "error.minLength")
	case len(s) > maxImage:
		d.schema(path, "error.maxLength")
	default:
		ref, err := name.ParseReference(s, name.WeakValidation)
		if err == nil && (hasDotPart(s) || hasDotPart(ref.Context().Name())) {
			err = errors.New("a part of it is empty or consists of dots")
		}
		if err != nil {
			d.rule(path, "%q is not an image name like \"redis:8\" or \"registry/name@sha256:...\": %v", s, err)
		}
	}
	return s
}

// hasDotPart reports whether a part of the name would point elsewhere in the
// registry's paths.
func hasDotPart(name string) bool {
	return slices.ContainsFunc(strings.Split(name, "/"), func(part string) bool { return strings.Trim(part, ".") == "" })
}

func (d *draft) portDefinitions(path string, v any) {
	list := d.list(path, v)
	if len(list) > maxPorts {
		d.rule(path, "got %d ports, expected %d or less", len(list), maxPorts)
		return
	}
	d.app.Ports = []dcos.PortDef{}
	for i, e := range list {
		at := fmt.Sprintf("%s(%d)", path, i)
		o, ok := d.object(at, e)
		if !ok {
			continue
		}
		d.onlyFields(at, o, "port", "protocol", "name", "labels")
		def := dcos.PortDef{Protocol: "tcp"}
		if v := o.values["port"]; v != nil {
			n, _ := d.whole(at+"/port", v, 65535)
			def.Port = uint16(n)
		}
		if v := o.values["protocol"]; v != nil {
			def.Protocol = d.protocol(at+"/protocol", v)
		}
		if v := o.values["name"]; v != nil {
			def.Name, _ = d.text(at+"/name", v)
		}
		if v := o.values["labels"]; v != nil {
			def.Labels = d.texts(at+"/labels", v)
		}
		d.app.Ports = append(d.app.Ports, def)
	}
}

func (d *draft) protocol(path string, v any) string {
	s, ok := d.text(path, v)
	switch s {
	case "tcp", "udp", "udp,tcp":
	case "tcp,udp":
		return "udp,tcp"
	default:
		if ok {
			d.oneOf(path, s, "tcp", "udp", "udp,tcp")
		}
	}
	return s
}

// legacyPorts reads the deprecated field ports, a list of numbers.
func (d *draft) legacyPorts(path string, v any) {
	list := d.list(path, v)
	if len(list) > maxPorts {
		d.rule(path, "got %d ports, expected %d or less", len(list), maxPorts)
		return
	}
	d.legacy = []dcos.PortDef{}
	for i, e := range list {
		n, _ := d.whole(fmt.Sprintf("%s(%d)", path, i), e, 65535)
		d.legacy = append(d.legacy, dcos.PortDef{Port: uint16(n), Protocol: "tcp"})
	}
}
