package service

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// maxCheckWork bounds the renderings of a check together, see maxWork.
const maxCheckWork = 4 * maxWork

// checking is what the renderings of one check share.
type checking struct {
	work     int // left
	risky    []risky
	unquoted []string // risky texts that are written as they are
	refused  []string // the package's own reasons to refuse the options
}

// note adds a text to a short list unless it is there.
func note(list []string, s string) []string {
	if len(list) >= maxProblems || slices.Contains(list, s) {
		return list
	}
	return append(list, s)
}

func (c *checking) err() error {
	switch {
	case len(c.refused) > 0:
		return fmt.Errorf("%w: options: %s", dcos.ErrInvalid, strings.Join(c.refused, "; "))
	case len(c.unquoted) > 0:
		return fmt.Errorf("%w: options: Java would misread %s, which this version of the package writes into a properties file without quoting: "+
			"use a newer version, or only ASCII without backslashes and line breaks", dcos.ErrInvalid, strings.Join(c.unquoted, ", "))
	}
	return nil
}

// Check returns an error unless the package accepts the options, all pods and commands
// of the service can be rendered, also for replaced instances, and all options exist
// that templates name. A *SpecError lists all that is wrong with the templates. The work
// of a check is bounded.
func (d *Definition) Check(s *dcos.Service) error { return d.checkAfter(s, nil) }

// checkAfter is Check for an update. The options before it have been in use, so their
// texts are not judged again.
func (d *Definition) checkAfter(s *dcos.Service, before any) error {
	c := *d
	c.checking = &checking{work: maxCheckWork, risky: riskyTexts("", d.root["options"], before)}
	if err := c.checkOptions(); err != nil {
		return err
	}
	if err := c.checkPods(s); err != nil {
		return err
	}
	return c.checking.err()
}

func (d *Definition) checkOptions() error {
	r := d.renderer(nil)
	for _, t := range d.spec.templates {
		for _, path := range t.fields {
			if path[0] != "options" || len(r.found) >= maxProblems {
				continue
			}
			if rule := r.lookUp(path); rule != "" {
				if r.add(t.line, t.path, "%s", rule); r.spend(maxWork/(2*maxProblems)) != nil {
					return r.err()
				}
			}
		}
	}
	r.decide(true)
	for _, t := range d.spec.refusals {
		for line := range strings.Lines(r.text(t)) {
			if line = strings.TrimSpace(line); line != "" {
				d.checking.refused = note(d.checking.refused, cut(line))
			}
		}
	}
	if err := r.err(); err != nil {
		return err
	}
	return d.checking.err()
}

func (d *Definition) checkPods(s *dcos.Service) error {
	r := d.renderer(nil)
	for _, f := range d.spec.clientFiles {
		if _, err := d.clientParts(s, f.value); r.take(err) != nil {
			return err
		}
		if r.spend(0) != nil {
			return r.tooMuch()
		}
	}
	for i := range d.Pods {
		t := &d.Pods[i]
		for _, m := range []dcos.Member{
			{Service: s.ID, Pod: t.Name, Config: d.Config.Number},
			{Service: s.ID, Pod: t.Name, Config: d.Config.Number, Index: max(t.Count, 1) - 1, PreviousIP: someIP},
		} {
			_, err := d.Pod(s, Instance{Member: m, Count: t.Count})
			_, unread := d.figureQuery(s, m, nil)
			if err = errors.Join(r.take(err), r.take(unread), d.checkCommands(s, m, r)); err != nil {
				return err
			}
		}
		// The engine renders all instances in one turn, so all count for the bound.
		for n := uint32(1); n < t.Count && len(r.found) == 0; n++ {
			m := dcos.Member{Service: s.ID, Pod: t.Name, Config: d.Config.Number, Index: n}
			if _, err := d.Pod(s, Instance{Member: m, Count: t.Count}); r.take(err) != nil {
				return err
			}
		}
		if r.spend(0) != nil {
			return r.tooMuch()
		}
	}
	return r.err()
}

// tooMuch returns the problems of a check that has run out of work.
func (r *renderer) tooMuch() error {
	if len(r.found) == 0 {
		r.add(1, "", "%v", errTooMuch)
	}
	return r.err()
}

// someIP is an address from the range for documentation.
const someIP = "192.0.2.1"

// take adds the problems of a SpecError. It returns other errors.
func (p *problems) take(err error) error {
	var spec *SpecError
	if !errors.As(err, &spec) {
		return err
	}
	for _, one := range spec.Problems {
		p.put(one)
	}
	return nil
}

// checkCommands renders the commands of an instance as the plans run them.
func (d *Definition) checkCommands(s *dcos.Service, m dcos.Member, r *renderer) error {
	p := d.spec.pod(m.Pod)
	for i := range p.commands {
		if len(p.volumes) > 0 && d.spec.backup.adds(p.commands[i].name) { // it must not make a package invalid
			continue
		}
		for _, params := range d.uses(p, p.commands[i].name) {
			if r.spend(0) != nil {
				return nil
			}
			run := CommandRun{Name: p.commands[i].name, Run: 1, Params: params, Node: "node", Volumes: make([]dcos.VolumeID, len(p.volumes))}
			if _, _, _, err := d.Command(s, Instance{Member: m}, run); r.take(err) != nil {
				return err
			}
		}
	}
	return nil
}

// uses returns the parameters with which a command is run, for each of its uses.
func (d *Definition) uses(p *podSpec, command string) []map[string]string {
	var out []map[string]string
	if command == p.gone.value {
		out = append(out, map[string]string{"ip": someIP})
	}
	if command == p.settled.value || command == p.mayStop.value || command == p.renewed.value {
		out = append(out, map[string]string{})
	}
	for _, plan := range d.Plans {
		if !slices.ContainsFunc(plan.Phases, func(f PhaseType) bool { return f.Pod == p.name && f.Command == command }) {
			continue
		}
		params := map[string]string{}
		for _, param := range plan.Params {
			params[param.Name] = "x"
			if param.Default != nil {
				params[param.Name] = *param.Default
			}
		}
		out = append(out, params)
	}
	if len(out) == 0 { // when instances come and go
		out = append(out, map[string]string{})
	}
	return out
}
