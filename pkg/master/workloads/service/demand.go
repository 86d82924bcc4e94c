package service

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/state"
)

// A pod with the key on-demand has the instances that the service itself asks for, by name. Only
// the software knows which of them hold work. Plans leave such instances to the Grower.

// The port at which an instance serves those names, and the path.
const (
	DemandPort = "demand"
	DemandPath = "/instances"
)

// demandLabel marks the pods of instances on demand.
const demandLabel = "DCOS_ON_DEMAND"

// Apart reports whether an app is an instance that shares no machine with others of its type.
// Those on demand may: they are there for their work, not to outlast a machine.
func Apart(a *dcos.App) bool { return a.IsInstance() && a.Labels[demandLabel] == "" }

// asker returns the first pod with the port DemandPort, or nil.
func (s *spec) asker() *podSpec {
	for i := range s.pods {
		if slices.ContainsFunc(s.pods[i].ports, func(p portSpec) bool { return p.name == DemandPort }) {
			return &s.pods[i]
		}
	}
	return nil
}

// checkDemand checks the keys of level 5 that a pod with instances on demand uses.
func (r *reader) checkDemand(s *spec, p *podSpec) {
	keys := []text{p.onDemand}
	for i := range p.containers {
		keys = append(keys, p.containers[i].shm)
	}
	for _, t := range keys {
		if t.given() && s.level < level5 {
			r.add(t.line, t.path, "this key needs `level: 5` at the top of the file")
		}
	}
	switch t, asker := p.onDemand, s.asker(); {
	case !t.given():
	case asker == nil || asker.onDemand.given():
		r.add(t.line, t.path, "needs another pod with a port named %s, which says what instances it wants", DemandPort)
	case p.count.given() || p.grow != nil || p.canary.given() || len(p.volumes)+len(p.commands) > 0 || p.joined.line+p.leave.line+p.renewed.line > 0:
		r.add(t.line, t.path, "cannot be combined with count, grow, canary, volumes, commands or hooks")
	case s.driver.given():
		r.add(t.line, t.path, "cannot be used in a job")
	}
}

// onDemand reports whether an instance exists because its service has asked for it.
func (e *engine) onDemand(i *instance) bool {
	if i.row == nil {
		return false
	}
	t, _ := e.typeOf(i)
	return t.OnDemand
}

// missed reports whether a service lacks an instance. Those on demand come and go all the time.
func (e *engine) missed(i *instance) bool {
	return i.down != "" && (!e.onDemand(i) || i.exists() && i.row.LastFailure != nil)
}

// demand is an instance's last answer.
type demand struct {
	at        dcos.Time
	task      dcos.TaskID
	text, why string
}

// Asks notes the names of the instances that a task wants, or why they are not known. It
// ignores pods that are not asked.
func (g *Grower) Asks(now dcos.Time, pod dcos.AppID, task dcos.TaskID, text, why string) {
	if d := g.demands[pod]; d != nil {
		*d = demand{now, task, text, why}
	}
}

// wanted returns the numbers of the first instances of a type that a text names, up to its
// limit, and how many more it names.
func wanted(def *Definition, t PodType, text string) (numbers []uint32, more int, err error) {
	for name := range strings.FieldsSeq(text) {
		switch pod, n, ok := parseInstance(name); {
		case !ok || !def.podType(pod).OnDemand: // the text may be a page with secrets
			return nil, 0, fmt.Errorf("its answer is not a list of names such as %s", InstanceName(t.Name, 0))
		case pod != t.Name || slices.Contains(numbers, n):
		case len(numbers) < int(t.Most):
			numbers = append(numbers, n)
		default:
			more++
		}
	}
	return numbers, more, nil
}

// follow gives a type of pod the instances that are asked for, with the configuration of the
// instance that asks. Without a fresh answer it changes nothing. It returns how things stand.
func (g *Grower) follow(e *engine, asker *instance, pod string) (note string) {
	d := g.demands[asker.row.App.ID]
	_, def := e.typeOf(asker)
	keeps := pod + " keeps its instances, because " + asker.name()
	switch {
	case asker.down != "":
		return keeps + " is down"
	case def == nil || !def.podType(pod).OnDemand:
		return keeps + " has not been updated yet"
	case d.task != asker.task.ID || d.at.Add(figureLife[byCPU]) < e.now:
		return keeps + " has not said which it wants; only agents of this release ask it"
	case d.why != "":
		return keeps + " does not say which it wants: " + d.why
	}
	t := def.podType(pod)
	numbers, more, err := wanted(def, t, d.text)
	if err != nil {
		return keeps + " does not say which it wants: " + err.Error()
	}
	for _, i := range e.all {
		if i.pod == pod && i.exists() && e.onDemand(i) && !slices.Contains(numbers, i.index) {
			e.emit(state.DeleteApp{App: i.row.App.ID, Force: true})
		}
	}
	for _, n := range numbers {
		if err := e.provide(def, e.instance(pod, n)); err != nil {
			return fmt.Sprintf("%s cannot be added: %v", InstanceName(pod, n), err)
		}
	}
	note = fmt.Sprintf("%s asks for %s of %s", asker.name(), english.Count(len(numbers)+more, "instance"), pod)
	if more > 0 {
		note += fmt.Sprintf(", but the options allow %d: raise that with `dcos package update`", t.Most)
	}
	return note
}

// provide creates an instance on demand, or brings it to a configuration.
func (e *engine) provide(def *Definition, i *instance) error {
	m, mode := dcos.Member{Service: e.s.ID, Pod: i.pod, Index: i.index}, state.PutCreate
	if i.row != nil {
		if m, mode = *i.row.App.Member, state.PutUpdate; m.Config == def.Config.Number || !i.exists() || !e.onDemand(i) {
			return nil
		}
	}
	m.Config = def.Config.Number
	app, err := e.render(m)
	if err == nil {
		e.emit(state.PutApp{App: app, Mode: mode, Force: i.row != nil})
	}
	return err
}

// meet follows the demand for a type of pod. known are the answers as of the last decision.
func (g *Grower) meet(e *engine, def *Definition, pod string, known map[dcos.AppID]*demand) (note string) {
	asker := e.instance(def.spec.asker().name, 0)
	if !asker.exists() || e.uninstalling() {
		return pod + " gets no instances, because " + asker.name() + " does not run"
	}
	if id := asker.row.App.ID; g.demands[id] == nil {
		if g.demands[id] = known[id]; known[id] == nil {
			g.demands[id] = new(demand)
		}
	}
	return g.follow(e, asker, pod)
}
