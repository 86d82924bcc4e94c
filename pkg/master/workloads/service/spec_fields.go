package service

import (
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/lazy"
	"github.com/dcos-go/dcos/pkg/traffic"
)

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

// textTo returns a function that reads a text.
func (r *reader) textTo(to *text) func(string, *yaml.Node) {
	return func(path string, n *yaml.Node) { *to = r.text(path, n) }
}

func (r *reader) wordTo(to *word) func(string, *yaml.Node) {
	return func(path string, n *yaml.Node) { *to = r.word(path, n) }
}

func (r *reader) flagTo(to *bool) func(string, *yaml.Node) {
	return func(path string, n *yaml.Node) { *to = r.flag(path, n) }
}

// parseSpec reads a service.yaml. The error is a *SpecError.
func parseSpec(doc string) (*spec, error) {
	root, err := readYAML(doc)
	if err != nil {
		return nil, err
	}
	r, s := &reader{}, &spec{level: firstLevel, values: map[string]string{}}
	r.object("", root, fields{
		"level": func(path string, n *yaml.Node) { s.level = r.level(path, n) },
		"refuse": r.since4(func(path string, n *yaml.Node) {
			for i, e := range r.list(path, n) {
				s.refusals = append(s.refusals, r.text(at(path, i), e))
			}
		}),
		"security":      r.since4(r.securityTo(&s.security)),
		"logins":        r.since4(r.textsTo(&s.logins)),
		"job":           r.textTo(&s.driver),
		"reads-metrics": r.since4(func(path string, n *yaml.Node) { r.readsMetrics(s, path, n) }),
		"replace-after": r.textTo(&s.replaceAfter),
		"own-network":   r.since4(r.textTo(&s.ownNetwork)),
		"small":         func(path string, n *yaml.Node) { s.small = r.options(path, n) },
		"fixed": func(path string, n *yaml.Node) {
			for i, e := range r.list(path, n) {
				s.fixed = append(s.fixed, r.word(at(path, i), e))
			}
		},
		"backup": r.since4(func(path string, n *yaml.Node) { s.backup = r.backup(path, n) }),
		"values": func(path string, n *yaml.Node) {
			r.each(path, n, func(key string, at, v *yaml.Node) {
				if !variable().MatchString(key) {
					r.add(at.Line, path, "got the name %.64q, expected letters, digits and _", key)
				}
				if v = r.follow(path, v); v.Kind == yaml.MappingNode {
					s.decided = append(s.decided, r.decided(key, join(path, key), v))
					return
				}
				s.values[key] = r.oneOf(join(path, key), v, valueKinds...)
			})
		},
		"pods": func(path string, n *yaml.Node) {
			r.named(path, n, func(name, path string, n *yaml.Node) { s.pods = append(s.pods, r.pod(name, path, n)) })
		},
		"client-files": func(path string, n *yaml.Node) { s.clientFiles = r.pairs(path, n, checkClientFile) },
		"plans": func(path string, n *yaml.Node) {
			r.named(path, n, func(name, path string, n *yaml.Node) { s.plans = append(s.plans, r.plan(name, path, n)) })
		},
	})
	if len(s.pods) == 0 && len(r.found) == 0 {
		r.add(root.Line, "pods", "must have at least one pod")
	}
	r.check(s)
	s.templates, s.scripts = r.templates, r.scripts
	return s, r.err()
}

func (r *reader) decided(name, path string, n *yaml.Node) decidedSpec {
	v := decidedSpec{name: name}
	r.needsLevel(n.Line, path, "a value with install and update")
	r.object(path, n, fields{"install": r.textTo(&v.install), "update": r.textTo(&v.update)})
	if !v.install.given() || !v.update.given() {
		r.add(n.Line, path, "must have install, for a new service, and update, for one that was installed without the value")
	}
	return v
}

var variable = lazy.Regexp(`^[a-zA-Z_][a-zA-Z0-9_]{0,127}$`)

// options reads a part of the options, which has no templates.
func (r *reader) options(path string, n *yaml.Node) map[string]any {
	r.count(path, n) // so that aliases cannot grow without end
	var out map[string]any
	if len(r.found) > 0 {
		return nil
	}
	if err := n.Decode(&out); err != nil {
		r.add(n.Line, path, "expected an object with options")
		return nil
	}
	if _, err := json.Marshal(out); err != nil {
		r.add(n.Line, path, "is not possible in options: %v", err)
		return nil
	}
	return out
}

func (r *reader) count(path string, n *yaml.Node) {
	n = r.follow(path, n)
	for _, c := range n.Content {
		r.count(path, c)
	}
}

func (r *reader) pod(name, path string, n *yaml.Node) podSpec {
	p := podSpec{name: name, line: n.Line, shared: containerSpec{name: mainContainer, line: n.Line}}
	known := r.container(&p.shared)
	maps.Copy(known, fields{
		"count":     r.textTo(&p.count),
		"on-demand": r.textTo(&p.onDemand),
		"parallel":  r.textTo(&p.parallel),
		"canary":    r.textTo(&p.canary),
		"joined":    r.wordTo(&p.joined),
		"leave":     r.wordTo(&p.leave),
		"gone":      r.wordTo(&p.gone),
		"settled":   r.since4(r.wordTo(&p.settled)),
		"renewed":   r.since4(r.wordTo(&p.renewed)),
		"may-stop":  r.since4(r.wordTo(&p.mayStop)),
		"priority":  r.since4(r.textTo(&p.priority)),
		"keep-zone": r.since4(r.textTo(&p.keepZone)),
		"grow":      r.since4(func(path string, n *yaml.Node) { p.grow = r.grow(path, n) }),
		"ready":     func(path string, n *yaml.Node) { p.ready = r.probe(path, n, false) },
		"figures":   r.since4(func(path string, n *yaml.Node) { p.figures = r.figures(path, n) }),
		"live":      func(path string, n *yaml.Node) { p.live = r.probe(path, n, true) },
		"constraints": func(path string, n *yaml.Node) {
			for i, e := range r.list(path, n) {
				p.constraints = append(p.constraints, r.text(at(path, i), e))
			}
		},
		"volumes": func(path string, n *yaml.Node) {
			r.named(path, n, func(name, path string, n *yaml.Node) {
				v := volumeSpec{name: name, line: n.Line}
				r.object(path, n, fields{"path": r.textTo(&v.path), "size": r.textTo(&v.size), "type": r.textTo(&v.kind), "profile": r.textTo(&v.profile)})
				if v.kind.given() || v.profile.given() {
					r.needsLevel(n.Line, path, "a volume with a type or a profile")
				}
				if !v.path.given() || !v.size.given() {
					r.add(n.Line, path, "must have a path and a size")
				}
				p.volumes = append(p.volumes, v)
			})
		},
		"ports": func(path string, n *yaml.Node) {
			r.named(path, n, func(name, path string, n *yaml.Node) { p.ports = append(p.ports, r.port(name, path, n)) })
		},
		"commands": func(path string, n *yaml.Node) {
			r.named(path, n, func(name, path string, n *yaml.Node) { p.commands = append(p.commands, r.command(name, path, n)) })
		},
		"containers": func(path string, n *yaml.Node) {
			r.named(path, n, func(name, path string, n *yaml.Node) {
				c := containerSpec{name: name, line: n.Line}
				known := r.container(&c)
				known["if"] = r.textTo(&c.when)
				known["kind"] = func(path string, n *yaml.Node) {
					kinds := []string{dcos.ContainerMain.String(), dcos.ContainerInit.String(), dcos.ContainerSidecar.String()}
					c.kind = dcos.ContainerKind(slices.Index(kinds, r.oneOf(path, n, kinds...)))
				}
				r.object(path, n, known)
				p.containers = append(p.containers, c)
			})
		},
	})
	r.object(path, n, known)
	if len(p.containers) == 0 {
		p.containers = []containerSpec{p.shared}
		p.shared = containerSpec{}
		return p
	}
	if s := &p.shared; s.command.given() || s.cpus.given() || s.mem.given() || s.gpus.given() || s.grace.given() {
		r.add(p.line, path, "command, cpus, mem, gpus and grace belong to each of the containers, not to the pod")
	}
	if t := p.shared.shm; t.given() {
		r.add(t.line, t.path, "belongs to each of the containers, not to the pod")
	}
	return p
}

// mainContainer is the name of the container of a pod that has only one.
const mainContainer = "server"

func at(path string, i int) string { return fmt.Sprintf("%s[%d]", path, i) }

// container returns the fields of a container.
func (r *reader) container(c *containerSpec) fields {
	return fields{
		"image": r.textTo(&c.image), "user": r.textTo(&c.user), "cpus": r.textTo(&c.cpus), "mem": r.textTo(&c.mem),
		"gpus": r.textTo(&c.gpus), "grace": r.textTo(&c.grace), "shm": r.textTo(&c.shm),
		"command": func(path string, n *yaml.Node) { c.command = r.commandLine(path, n) },
		"env":     func(path string, n *yaml.Node) { c.env = r.pairs(path, n, checkVariable) },
		"ulimits": func(path string, n *yaml.Node) { c.ulimits = r.pairs(path, n, checkUlimit) },
		"files":   func(path string, n *yaml.Node) { c.files = r.pairs(path, n, checkFile) },
		"scripts": r.since4(func(path string, n *yaml.Node) { c.scripts = r.scriptNames(path, n) }),

		"dcos-binary": r.since4(r.flagTo(&c.binary)),
	}
}

// pairs reads an object with texts, whose keys must pass a check.
func (r *reader) pairs(path string, n *yaml.Node, check func(key string) string) []pair {
	var out []pair
	r.each(path, n, func(key string, k, v *yaml.Node) {
		if wrong := check(key); wrong != "" {
			r.add(k.Line, path, "%s", wrong)
			return
		}
		out = append(out, pair{key, r.text(join(path, key), v)})
	})
	return out
}

func checkVariable(key string) string {
	if !variable().MatchString(key) {
		return fmt.Sprintf("%.64q is not the name of a variable: it must consist of letters, digits and _, and not begin with a digit", key)
	}
	return ""
}

func checkUlimit(key string) string {
	if _, ok := dcos.ParseRlimit(key); !ok {
		return fmt.Sprintf("%.64q is not a limit such as nofile, nproc or memlock", key)
	}
	return ""
}

func checkFile(key string) string {
	if !path.IsAbs(key) || path.Clean(key) != key || key == "/" || len(key) > dcos.MaxName || dcos.PathWithin(key, dcos.ReservedPaths()) {
		return fmt.Sprintf("got %.64q, expected the absolute path of a file in the container, without .. and not in /proc, /sys or /dev", key)
	}
	return ""
}

func (r *reader) commandLine(path string, n *yaml.Node) commandLine {
	c := commandLine{line: n.Line}
	if n = r.follow(path, n); n.Kind != yaml.SequenceNode {
		c.shell = r.text(path, n)
		return c
	}
	for i, e := range r.list(path, n) {
		c.args = append(c.args, r.text(at(path, i), e))
	}
	if len(c.args) == 0 {
		r.add(n.Line, path, "must not be empty")
	}
	return c
}

func (r *reader) port(name, path string, n *yaml.Node) portSpec {
	p := portSpec{name: name, line: n.Line, protocol: "tcp"}
	if n.Kind != yaml.MappingNode {
		p.number = r.text(path, n)
		return p
	}
	r.object(path, n, fields{
		"port":     r.textTo(&p.number),
		"if":       r.textTo(&p.when),
		"internal": r.flagTo(&p.internal),
		"protocol": func(path string, n *yaml.Node) { p.protocol = r.oneOf(path, n, "tcp", "udp", "udp,tcp") },
		"vip": r.since4(func(path string, n *yaml.Node) {
			p.vip = r.word(path, n).value
			if _, err := traffic.ParseVIP(p.vip, ""); err != nil {
				r.add(n.Line, path, "%v", err)
			}
		}),
	})
	if !p.number.given() {
		r.add(n.Line, join(path, "port"), "is missing")
	}
	return p
}

func (r *reader) probe(path string, n *yaml.Node, live bool) *probeSpec {
	p, kinds := &probeSpec{line: n.Line}, 0
	is := func(kind dcos.Probe, read func(string, *yaml.Node)) func(string, *yaml.Node) {
		return func(path string, n *yaml.Node) {
			kinds++
			p.kind = kind
			read(path, n)
		}
	}
	web := func(path string, n *yaml.Node) {
		if n.Kind != yaml.MappingNode {
			p.port = r.word(path, n)
			return
		}
		r.object(path, n, fields{"port": r.wordTo(&p.port), "path": r.textTo(&p.path)})
	}
	known := fields{
		"tcp": is(dcos.ProbeTCP, r.wordTo(&p.port)), "http": is(dcos.ProbeHTTP, web), "https": is(dcos.ProbeHTTPS, web),
		"command":  is(dcos.ProbeCommand, func(path string, n *yaml.Node) { p.command = r.commandLine(path, n) }),
		"interval": r.textTo(&p.interval), "timeout": r.textTo(&p.timeout),
	}
	if live {
		known["grace"], known["failures"] = r.textTo(&p.grace), r.textTo(&p.failures)
	}
	r.object(path, n, known)
	if kinds != 1 {
		r.add(n.Line, path, "must have exactly one of tcp, http, https and command")
	}
	return p
}

func (r *reader) command(name, path string, n *yaml.Node) commandSpec {
	c := commandSpec{containerSpec: containerSpec{name: name, line: n.Line}}
	if n.Kind != yaml.MappingNode {
		c.command = r.commandLine(path, n)
		return c
	}
	known := r.container(&c.containerSpec)
	known["run"] = known["command"]
	for _, key := range []string{"command", "grace", "gpus", "shm", "ulimits"} {
		delete(known, key)
	}
	known["timeout"], known["retries"] = r.textTo(&c.timeout), r.textTo(&c.retries)
	r.object(path, n, known)
	if !c.command.given() {
		r.add(n.Line, path, "must have run, the command line")
	}
	return c
}

func (r *reader) plan(name, path string, n *yaml.Node) planSpec {
	p := planSpec{name: name, line: n.Line}
	r.object(path, n, fields{
		"schedule":      r.textTo(&p.schedule),
		"self-clearing": r.since4(r.textTo(&p.clears)),
		"params": func(path string, n *yaml.Node) {
			r.each(path, n, func(key string, k, v *yaml.Node) {
				if !variable().MatchString(key) {
					r.add(k.Line, path, "got the name %.64q, expected letters, digits and _", key)
				}
				one := paramSpec{name: key}
				r.object(join(path, key), v, fields{
					"description": func(path string, n *yaml.Node) { one.description = r.word(path, n).value },
					"default":     r.textTo(&one.fallback),
				})
				p.params = append(p.params, one)
			})
		},
		"phases": func(path string, n *yaml.Node) { p.phases = r.phases(path, n) },
	})
	if len(p.phases) == 0 {
		r.add(n.Line, path, "must have phases")
	}
	return p
}

func (r *reader) phases(path string, n *yaml.Node) (all []phaseSpec) {
	for i, e := range r.list(path, n) {
		one := phaseSpec{line: e.Line}
		r.object(at(path, i), e, fields{
			"name": r.wordTo(&one.name), "command": r.wordTo(&one.command), "pod": r.wordTo(&one.pod),
			"parallel": r.flagTo(&one.parallel), "first": r.flagTo(&one.first),
		})
		all = append(all, one)
	}
	return all
}
