package service

import (
	"fmt"
	"maps"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// GrowRule says when a type of pod gets another instance by itself. The zero value means never.
type GrowRule struct {
	Max uint32
	// CPU and Disk are percentages of what the instances ask for; 0 does not count.
	CPU, Disk int64
	// After is the time over which their mean use must have been higher.
	After time.Duration
}

const defaultGrowAfter = 5 * time.Minute

// growSpec is the key grow of a pod. A pod grows as if an operator had raised an option, so
// that all templates and checks of the package see the new count.
type growSpec struct {
	line                  int
	option                word
	max, cpu, disk, after text
}

func (r *reader) grow(path string, n *yaml.Node) *growSpec {
	g := &growSpec{line: n.Line}
	r.object(path, n, fields{
		"option": r.wordTo(&g.option), "max": r.textTo(&g.max), "cpu": r.textTo(&g.cpu), "disk": r.textTo(&g.disk), "after": r.textTo(&g.after),
	})
	if g.option.value == "" || !g.max.given() || !g.cpu.given() && !g.disk.given() {
		r.add(n.Line, path, "must have option, which names the option that is the pod's count, max, and cpu or disk")
	}
	return g
}

// count returns the value of the option.
func (g *growSpec) count(options any) (uint32, bool) {
	n, ok := option(options, g.option.value).(int64)
	return uint32(n), ok && n >= 0 && n <= maxCount
}

// raise gives the options the counts to which pods have grown, and returns the user's own.
func (s *spec) raise(options map[string]any, grown map[string]dcos.Growth) (asked map[string]uint32) {
	asked = map[string]uint32{}
	for i := range s.pods {
		p := &s.pods[i]
		if p.grow == nil {
			continue
		}
		if n, ok := p.grow.count(options); ok {
			asked[p.name] = n
			setOption(options, p.grow.option.value, int64(max(n, grown[p.name].Count)))
		}
	}
	return asked
}

func (r *renderer) growRule(p *podSpec, count uint32) GrowRule {
	g := p.grow
	if g == nil {
		return GrowRule{}
	}
	rule := GrowRule{
		Max: uint32(r.whole(g.max, 0, 0, maxCount)), CPU: r.whole(g.cpu, 0, 0, 100), Disk: r.whole(g.disk, 0, 0, 99),
		After: r.duration(g.after, defaultGrowAfter, time.Second),
	}
	if rule.Max == 0 {
		return GrowRule{}
	}
	if n, ok := g.count(r.def.root["options"]); !ok || n != count {
		r.add(g.option.line, "pods."+p.name+".grow.option", "%s must be the option whose value is the pod's count", g.option.value)
	}
	if rule.Disk > 0 && len(p.volumes) == 0 {
		r.add(g.line, "pods."+p.name+".grow.disk", "the pod has no volume")
	}
	return rule
}

// checkGrowth returns an error if the options ask for growth that cannot happen.
func (d *Definition) checkGrowth() error {
	for _, t := range d.Pods {
		var why string
		switch rule := t.Grow; {
		case rule.Max == 0:
			continue
		case d.Driver != "":
			why = "a job keeps the instances that it began with: set max to 0"
		case rule.Max < d.asked[t.Name]:
			why = fmt.Sprintf("%s is %d already: raise max, or set it to 0 for no growth", d.spec.pod(t.Name).grow.option.value, d.asked[t.Name])
		case rule.CPU+rule.Disk == 0:
			why = "nothing says when: set cpu or disk to a percentage"
		default:
			continue
		}
		return fmt.Errorf("%w: options: the pod %s cannot grow to a max of %d, because %s", dcos.ErrInvalid, t.Name, t.Grow.Max, why)
	}
	return nil
}

// openNew opens a configuration that is to be stored, and sets what it says about growth. The
// counts that pods have grown to are kept between the count and the max of the new options.
func openNew(cfg *dcos.ServiceConfig, grown map[string]dcos.Growth) (*Definition, error) {
	cfg.Grows, cfg.Grown = nil, nil
	def, err := Open(cfg)
	if err != nil {
		return nil, err
	}
	if err := def.checkGrowth(); err != nil {
		return nil, err
	}
	for _, t := range def.Pods {
		if t.Grow.Max > 0 || t.OnDemand {
			cfg.Grows = append(cfg.Grows, t.Name)
		}
	}
	kept := maps.Clone(grown)
	for _, pod := range sortedKeys(grown) {
		t, g := def.podType(pod), grown[pod]
		switch {
		case t.Grow.Max == 0 && t.Count < g.Count:
			return nil, fmt.Errorf("%w: the pod %s of %s has grown to %d instances, and without growth it would have %d: "+
				"to keep them, set its count to %[4]d; to remove some, lower its max first", dcos.ErrConflict, pod, cfg.Service, g.Count, t.Count)
		case t.Count >= min(g.Count, t.Grow.Max):
			delete(kept, pod)
		default:
			g.Count = min(g.Count, t.Grow.Max)
			kept[pod] = g
		}
	}
	if len(kept) == 0 {
		return def, nil
	}
	cfg.Grown = kept
	return Open(cfg)
}

// String continues "grows".
func (g GrowRule) String() string {
	var when []string
	if g.CPU > 0 {
		when = append(when, fmt.Sprintf("%d%% of their CPUs", g.CPU))
	}
	if g.Disk > 0 {
		when = append(when, fmt.Sprintf("%d%% of their volumes", g.Disk))
	}
	return fmt.Sprintf("up to %d instances when they use more than %s for %v", g.Max, strings.Join(when, " or "), g.After)
}
