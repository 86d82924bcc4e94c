package service

import (
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// checkOptional checks the keys `if` of a pod. Nothing else may depend on what has one.
func (r *reader) checkOptional(s *spec, p *podSpec) {
	check := func(t text, needed bool) {
		switch {
		case !t.given():
		case s.level < level5:
			r.add(t.line, t.path, "this key needs `level: 5` at the top of the file")
		case needed:
			r.add(t.line, t.path, "main containers, and the ports of checks and figures, cannot be left out")
		}
	}
	for _, c := range p.containers {
		check(c.when, c.kind == dcos.ContainerMain)
	}
	for _, port := range p.ports {
		probed := func(c *probeSpec) bool { return c != nil && c.port.value == port.name }
		check(port.when, probed(p.ready) || probed(p.live) || p.figures != nil && p.figures.port.value == port.name)
	}
}

// leaveOut removes the containers and ports whose `if` is false with these options.
func (r *renderer) leaveOut(p *podSpec) {
	off := func(t text) bool { return t.given() && !r.flag(t) }
	p.containers = slices.DeleteFunc(p.containers, func(c containerSpec) bool { return off(c.when) })
	p.ports = slices.DeleteFunc(p.ports, func(port portSpec) bool { return off(port.when) })
}
