package service

import (
	"cmp"
	"maps"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// maxFigures bounds the figures of a type of pod.
const maxFigures = 12

// figuresSpec says where a pod tells its figures: by a command, in a file, or on a page.
type figuresSpec struct {
	command    commandLine
	file, path text
	port       word
	tls        bool
	values     []dcos.Figure
}

func (r *reader) figures(path string, n *yaml.Node) *figuresSpec {
	f, sources := &figuresSpec{}, 0
	web := func(tls bool) func(string, *yaml.Node) {
		return func(path string, n *yaml.Node) {
			f.tls, f.port, sources = tls, word{line: n.Line}, sources+1
			if n.Kind != yaml.MappingNode {
				f.port = r.word(path, n)
				return
			}
			r.object(path, n, fields{"port": r.wordTo(&f.port), "path": r.textTo(&f.path)})
		}
	}
	r.object(path, n, fields{
		"http": web(false), "https": web(true),
		"command": func(path string, n *yaml.Node) { f.command, sources = r.commandLine(path, n), sources+1 },
		"file":    func(path string, n *yaml.Node) { f.file, sources = r.text(path, n), sources+1 },
		"values": func(path string, n *yaml.Node) {
			r.named(path, n, func(name, path string, n *yaml.Node) { f.values = append(f.values, r.figure(name, path, n)) })
		},
	})
	if sources != 1 {
		r.add(n.Line, path, "must have exactly one of http, https, command and file")
	}
	if len(f.values) == 0 || len(f.values) > maxFigures {
		r.add(n.Line, path, "got %d values, expected 1 to %d", len(f.values), maxFigures)
	}
	return f
}

func (r *reader) figure(name, path string, n *yaml.Node) dcos.Figure {
	f := dcos.Figure{Name: name, Total: "sum"}
	var title, sample, match word
	r.object(path, n, fields{
		"title": r.wordTo(&title), "sample": r.wordTo(&sample), "match": r.wordTo(&match),
		"unit":  func(path string, n *yaml.Node) { f.Unit = r.oneOf(path, n, "bytes", "seconds", "percent") },
		"total": func(path string, n *yaml.Node) { f.Total = r.oneOf(path, n, "sum", "max", "min") },
	})
	f.Title, f.Match = cmp.Or(title.value, name), match.value
	switch {
	case len(f.Title) > dcos.MaxName || len(f.Match) > dcos.MaxName:
		r.add(n.Line, path, "title and match may have %d bytes each", dcos.MaxName)
	case match.line == 0:
		f.Sample = cmp.Or(sample.value, strings.ReplaceAll(name, "-", "_"))
		if _, err := dcos.ParseSample(f.Sample); err != nil {
			r.add(sample.line, path+".sample", `got %.80q, expected a name like lag or lag{of="replica"}`, f.Sample)
		}
	case sample.line != 0:
		r.add(n.Line, path, "must have sample or match, not both")
	default:
		if re, err := regexp.Compile(f.Match); err != nil || re.NumSubexp() != 1 {
			r.add(match.line, path+".match", "got %.80q, expected a regular expression with one group, for the number", f.Match)
		}
	}
	return f
}

// printFresh prints the file $0 if something still writes it. It runs in the container, so
// that a package reads only what its own user can.
const printFresh = `[ -n "$(find "$0" -follow -mmin -1)" ] && exec cat "$0"; echo "$0 was not written in the last minute"; exit 1`

// figureQuery renders how the figures of an instance are read, but for the task. It has no
// figures if the pod has none. ports are as in CommandRun.
func (d *Definition) figureQuery(s *dcos.Service, m dcos.Member, ports []dcos.PortDef) (dcos.FigureQuery, error) {
	p, r, err := d.instance(s, Instance{Member: m})
	if err != nil || p.figures == nil {
		return dcos.FigureQuery{}, err
	}
	own, _ := r.data["port"].(map[string]any)
	for _, port := range ports {
		own[port.Name] = int64(cmp.Or(port.HostPort, port.ContainerPort))
	}
	f := p.figures
	number, _ := own[f.port.value].(int64)
	q := dcos.FigureQuery{Figures: f.values, TLS: f.tls, Port: uint16(number), Path: r.text(f.path)}
	switch {
	case f.command.given():
		var c dcos.Check
		c.Shell, c.Argv = r.commandLine(&f.command)
		q.Argv = c.Command()
	case f.file.given():
		file := r.argument(f.file)
		if !strings.HasPrefix(file, "/") {
			r.wrong(f.file, file, "an absolute path in the container")
		}
		q.Argv = []string{"/bin/sh", "-c", printFresh, file}
	}
	return q, r.err()
}

// FigureSource is an instance that has figures.
type FigureSource struct {
	Name, Pod string
	Node      dcos.NodeID
	Query     dcos.FigureQuery
	// Why is set if it cannot be asked.
	Why string
}

// FigureSources returns the instances of a service that have figures, each as the
// configuration that it runs describes them.
func FigureSources(v state.View, s *dcos.Service) []FigureSource {
	var out []FigureSource
	defs := &definitions{known: make(map[definitionKey]opened)}
	all, _ := instances(v, s.ID)
	for _, i := range all {
		m := *i.row.App.Member
		if cfg, ok := v.ServiceConfig(s.ID, m.Config); !ok || !strings.Contains(cfg.Spec, "figures") {
			continue // without the work of parsing it
		}
		d, err := defs.open(v, s.ID, m.Config)
		if err != nil {
			continue // the service's status says so
		}
		one := FigureSource{Name: i.name(), Pod: m.Pod}
		one.Query, err = d.figureQuery(s, m, i.row.App.Ports)
		switch {
		case len(one.Query.Figures) == 0:
			continue
		case err != nil:
			one.Why = err.Error()
		case i.task == nil || i.task.State != dcos.TaskRunning || i.task.Unreachable != 0:
			one.Why = cmp.Or(i.down, "it does not run")
		default:
			p := d.spec.pod(m.Pod)
			one.Node, one.Query.Task = i.task.Node, dcos.ContainerTaskID(i.task.ID, p.containers[mainIndex(p)].name)
		}
		out = append(out, one)
	}
	return out
}

// The values, each of a kind of its own name, that tell a service with reads-metrics how to
// reach the masters.
const (
	ValueScheme  = "masters_scheme"
	ValueAddress = "masters_address"
	ValueCA      = "masters_ca"
)

func (r *reader) readsMetrics(s *spec, path string, n *yaml.Node) {
	if r.flag(path, n) {
		maps.Copy(s.values, map[string]string{dcos.MetricsPassword: kindPassword, ValueScheme: ValueScheme, ValueAddress: ValueAddress, ValueCA: ValueCA})
	}
}
