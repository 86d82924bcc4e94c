package service

import (
	"regexp"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// numbered matches names that could be those of an instance, such as node-1.
var numbered = regexp.MustCompile(`-[0-9]+$`)

// check checks what the parts of a service.yaml say about each other.
func (r *reader) check(s *spec) {
	if s.level < level4 {
		for _, p := range r.newer {
			r.put(p)
		}
	}
	r.checkSecurity(s)
	for i := range s.pods {
		r.checkPod(&s.pods[i])
		r.checkOptional(s, &s.pods[i])
		r.checkDemand(s, &s.pods[i])
		r.checkHooks(s, &s.pods[i])
	}
	r.checkBackup(s)
	for i := range s.plans {
		p := &s.plans[i]
		if slices.Contains(ownPlans, p.name) {
			r.add(p.line, "plans."+p.name, "is a plan that each service has already: choose another name")
		}
		for j := range p.phases {
			r.checkPhase(s, at("plans."+p.name+".phases", j), &p.phases[j])
		}
	}
	if s.backup == nil {
		copyByDefault(s)
	}
}

// ownPlans are the names of the engine's plans.
var ownPlans = []string{"deploy", "update", "replace", "restart", "uninstall", "finish", "decommission"}

func (r *reader) checkPod(p *podSpec) {
	at := "pods." + p.name
	if numbered.MatchString(p.name) {
		r.add(p.line, at, "must not end in a number, because its instances are numbered")
	}
	for _, one := range []struct {
		key  string
		name word
	}{{"gone", p.gone}, {"settled", p.settled}, {"may-stop", p.mayStop}} {
		if w := one.name; w.line != 0 && p.command(w.value) == nil {
			r.add(w.line, at+"."+one.key, "there is no command %q%s", w.value, hint(w.value, podCommands(p)))
		}
	}
	ports := make([]string, len(p.ports))
	for i := range p.ports {
		ports[i] = p.ports[i].name
	}
	for _, one := range []struct {
		key   string
		probe *probeSpec
	}{{"ready", p.ready}, {"live", p.live}} {
		if c := one.probe; c != nil && c.port.line != 0 && !slices.Contains(ports, c.port.value) {
			r.add(c.port.line, at+"."+one.key, "there is no port %q in this pod%s", c.port.value, hint(c.port.value, ports))
		}
	}
	if f := p.figures; f != nil && f.port.line != 0 && !slices.Contains(ports, f.port.value) {
		r.add(f.port.line, at+".figures", "there is no port %q in this pod%s", f.port.value, hint(f.port.value, ports))
	}
	main := false
	for i := range p.containers {
		c := &p.containers[i]
		main = main || c.kind == dcos.ContainerMain
		if !c.command.given() && !c.image.given() && !p.shared.image.given() {
			r.add(c.line, at, "container %s must have an image or a command", c.name)
		}
	}
	if !main {
		r.add(p.line, at+".containers", "one of them must be of the kind main")
	}
	if len(p.containers) > dcos.MaxContainers {
		r.add(p.line, at+".containers", "got %d, expected at most %d", len(p.containers), dcos.MaxContainers)
	}
}

func podCommands(p *podSpec) []string {
	names := make([]string, len(p.commands))
	for i := range p.commands {
		names[i] = p.commands[i].name
	}
	return names
}

// checkPhase checks a phase and sets its pod if there is only one.
func (r *reader) checkPhase(s *spec, at string, f *phaseSpec) {
	if f.pod.line == 0 && len(s.pods) == 1 {
		f.pod.value = s.pods[0].name
	}
	pod, names := s.pod(f.pod.value), make([]string, len(s.pods))
	for i := range s.pods {
		names[i] = s.pods[i].name
	}
	switch {
	case f.pod.value == "":
		r.add(f.line, at, "must have pod, because there are several")
	case pod == nil:
		r.add(f.pod.line, at+".pod", "there is no pod %q%s", f.pod.value, hint(f.pod.value, names))
	case f.command.line != 0 && pod.command(f.command.value) == nil:
		r.add(f.command.line, at+".command", "pod %s has no command %q%s", pod.name, f.command.value, hint(f.command.value, podCommands(pod)))
	}
}

func (s *spec) pod(name string) *podSpec {
	for i := range s.pods {
		if s.pods[i].name == name {
			return &s.pods[i]
		}
	}
	return nil
}

func (p *podSpec) command(name string) *commandSpec {
	for i := range p.commands {
		if p.commands[i].name == name {
			return &p.commands[i]
		}
	}
	return nil
}
