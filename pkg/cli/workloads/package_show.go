package workloads

import (
	"bytes"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
)

// shownPod is an instance in the words of service.yaml.
type shownPod struct {
	ID         dcos.AppID        `yaml:"id"`
	Volumes    map[string]string `yaml:"volumes,omitempty"`
	Containers []shownContainer  `yaml:"containers"`
}

type shownContainer struct {
	Name    string            `yaml:"name"`
	Kind    string            `yaml:"kind,omitempty"`
	Image   string            `yaml:"image,omitempty"`
	User    string            `yaml:"user,omitempty"`
	CPUs    float64           `yaml:"cpus"`
	Mem     float64           `yaml:"mem"`
	Ports   map[string]uint16 `yaml:"ports,omitempty"`
	Env     map[string]string `yaml:"env,omitempty"`
	Command any               `yaml:"command,omitempty"`
	Files   map[string]string `yaml:"files,omitempty"`
}

// showInstance prints an instance such as web-0.
func showInstance(e *cmdline.Env, d *service.Definition, s *dcos.Service, name string) error {
	at := strings.LastIndexByte(name, '-')
	index, err := strconv.ParseUint(name[at+1:], 10, 32)
	if at < 0 || err != nil {
		return cmdline.Usagef("--show %q: expected a pod and a number, such as %s-0", name, d.Pods[0].Name)
	}
	member := dcos.Member{Service: s.ID, Pod: name[:at], Index: uint32(index), Config: 1}
	a, err := d.Pod(s, service.Instance{Member: member})
	if err != nil {
		return err
	}
	var out bytes.Buffer
	y := yaml.NewEncoder(&out)
	y.SetIndent(2)
	if err := y.Encode(shown(&a)); err != nil {
		return err
	}
	_, err = e.Out.Write(out.Bytes())
	return err
}

func shown(a *dcos.App) shownPod {
	p := shownPod{ID: a.ID, Volumes: map[string]string{}}
	for _, v := range a.Pod.Volumes {
		if v.Persistent != nil {
			p.Volumes[v.ContainerPath] = v.Persistent.Size.String() + "MiB"
		}
	}
	for i := range a.Pod.Containers {
		c := &a.Pod.Containers[i]
		one := shownContainer{
			Name: c.Name, Image: c.Image, User: c.User, CPUs: c.Need.CPUs.Float(), Mem: c.Need.Mem.Float(), Env: c.Env,
			Ports: map[string]uint16{}, Files: map[string]string{},
		}
		if c.Kind != dcos.ContainerMain {
			one.Kind = c.Kind.String()
		}
		if c.Cmd != "" {
			one.Command = c.Cmd
		} else if len(c.Args) > 0 {
			one.Command = c.Args
		}
		for _, port := range c.Endpoints {
			one.Ports[port.Name] = port.HostPort
		}
		for _, f := range c.Files {
			one.Files[f.Path] = shownFile(f.Parts)
			if f.Binary {
				one.Files[f.Path] = "<the agent's dcos>"
			}
		}
		p.Containers = append(p.Containers, one)
	}
	return p
}

// shownFile returns a file's text with names for what only the machine gets to know.
func shownFile(parts []dcos.FilePart) string {
	var b strings.Builder
	for _, p := range parts {
		switch {
		case p.Fact == dcos.FactRack:
			b.WriteString("<rack of the instance>")
		case p.Fact == dcos.FactRacks:
			b.WriteString("<number of racks>")
		case p.Fact == dcos.FactKey, p.Fact == dcos.FactCertificate, p.Fact == dcos.FactAuthority:
			b.WriteString("<" + p.Fact + ">\n")
		case p.Fact != "":
			b.WriteString("<" + p.Fact + " of the machine>")
		case p.Secret != nil:
			b.WriteString("<secret " + string(p.Secret) + ">")
		default:
			b.WriteString(p.Text)
		}
	}
	return b.String()
}
