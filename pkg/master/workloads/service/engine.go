package service

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// engine decides what a service needs next. It works on a copy of the service's row.
// next returns the changed row and the commands for pods as one command.
type engine struct {
	view state.View
	now  dcos.Time
	s    dcos.Service
	defs *definitions

	all      []*instance // that have a pod
	commands []*state.AppRow

	cmds    []state.Command
	changed bool      // the row
	wake    dcos.Time // 0 for never
	// calm is when instances may be stopped. Before, a new leader does not know yet
	// which machines were lost while there was no leader.
	calm dcos.Time
	// stopped is the instance that this turn stops, and touched are those whose pod
	// it changes: the view does not show it yet.
	stopped *instance
	touched map[dcos.AppID]bool
	waits   map[*dcos.Step]string // why steps wait
	refused []*dcos.Step          // those that wait because the service has said no
	// asking is the instance about which this turn asks the service, and asked are the
	// pods of the questions.
	asking *instance
	asked  map[dcos.AppID]bool
}

// definitions remembers what Open has returned, since a configuration changes only when it is resealed.
type definitions struct {
	known map[definitionKey]opened
}

type definitionKey struct {
	service dcos.AppID
	number  uint64
	made    dcos.Time // a service may be installed again under its id
}

type opened struct {
	def *Definition
	err error
}

// open returns the definition of a configuration.
func (d *definitions) open(v state.View, id dcos.AppID, number uint64) (*Definition, error) {
	cfg, ok := v.ServiceConfig(id, number)
	if !ok {
		return nil, fmt.Errorf("%w: configuration %d of service %s", dcos.ErrNotFound, number, id)
	}
	key := definitionKey{id, number, cfg.CreatedAt}
	o, ok := d.known[key]
	if !ok || o.def != nil && !maps.EqualFunc(o.def.Config.Secrets, cfg.Secrets, slices.Equal) {
		if len(d.known) >= 1000 {
			clear(d.known)
		}
		o.def, o.err = Open(cfg)
		d.known[key] = o
	}
	return o.def, o.err
}

func newEngine(v state.View, s *dcos.Service, now dcos.Time, defs *definitions) *engine {
	e := &engine{view: v, now: now, s: clone(s), defs: defs, touched: make(map[dcos.AppID]bool), waits: make(map[*dcos.Step]string), asked: make(map[dcos.AppID]bool)}
	e.all, e.commands = instances(v, s.ID)
	return e
}

// clone returns a copy of a row whose plans may be changed.
func clone(s *dcos.Service) dcos.Service {
	c := *s
	c.Plans = slices.Clone(s.Plans)
	for i := range c.Plans {
		p := &c.Plans[i]
		p.Phases = slices.Clone(p.Phases)
		for j := range p.Phases {
			p.Phases[j].Steps = slices.Clone(p.Phases[j].Steps)
		}
	}
	return c
}

// turn decides everything that can be decided now.
func (e *engine) turn() {
	e.noteAddresses()
	e.noteRacks()
	over := e.workOver()
	if !over {
		e.planRenewal()
		e.planTarget()
		e.planRecovery()
		e.planSchedules()
	}
	for _, i := range e.order() {
		if p := &e.s.Plans[i]; p.EndedAt == 0 {
			e.advance(p)
		}
	}
	if !over && !e.uninstalling() {
		e.care()
	}
	e.tidy()
}

// noteAddresses keeps the addresses at which instances have worked: a replacement that
// dies before it works must not be taken for its predecessor.
func (e *engine) noteAddresses() {
	now := maps.Clone(e.s.Addresses)
	if now == nil {
		now = make(map[string]string, len(e.all))
	}
	maps.DeleteFunc(now, func(name, _ string) bool {
		return !slices.ContainsFunc(e.all, func(i *instance) bool { return i.name() == name })
	})
	for _, i := range e.all {
		if i.down == "" && i.node != nil {
			now[i.name()] = i.node.IP
		}
	}
	if !maps.Equal(now, e.s.Addresses) {
		e.s.Addresses, e.changed = now, true
	}
}

// noteRacks keeps the zone of each instance: the first one if its package asks for that,
// or else the present one, which a later release may then go on with.
func (e *engine) noteRacks() {
	if levelOf(e.view) < level4 {
		return
	}
	now := make(map[string]string, len(e.all))
	for _, i := range e.all {
		rack := e.s.Racks[i.name()]
		if rack == "" {
			rack = e.view.KeptRack(i.row.App.ID)
		}
		if _, def := e.typeOf(i); i.node != nil && (rack == "" || def != nil && !def.keepsRacks) {
			rack = cmp.Or(i.node.Zone, noZone)
		}
		if rack != "" {
			now[i.name()] = rack
		}
	}
	if !maps.Equal(now, e.s.Racks) {
		e.s.Racks, e.changed = now, true
	}
}

// noZone is the rack of an instance on a machine without a zone.
const noZone = "default"

// next returns the command for what turn has decided, nil if there is nothing to do.
func (e *engine) next() state.Command {
	if len(e.cmds) == 0 && !e.changed {
		return nil
	}
	put := state.PutService{Service: e.s, Drop: e.unusedConfigs()}
	if len(e.cmds) == 0 {
		return put
	}
	return state.All{Commands: append([]state.Command{put}, e.cmds...)}
}

func (e *engine) emit(c state.Command) { e.cmds = append(e.cmds, c) }

// wakeAt has the service looked at again at a time, or earlier.
func (e *engine) wakeAt(at dcos.Time) {
	if e.wake == 0 || at < e.wake {
		e.wake = at
	}
}

// instance returns an instance, which need not exist.
func (e *engine) instance(pod string, index uint32) *instance {
	for _, i := range e.all {
		if i.pod == pod && i.index == index {
			return i
		}
	}
	return look(e.view, pod, index, nil)
}

// mayStop returns why an instance must not be stopped now, "" if it may: either it
// does no work, or all others of the service do theirs.
func (e *engine) mayStop(i *instance) (why string) {
	if e.stopped != nil && e.stopped != i {
		return e.stopped.name() + " is being stopped"
	}
	if i.doubtful || i.ailing && !e.hung(i) {
		return i.down
	}
	if i.down != "" {
		return ""
	}
	if i.row.App.Once {
		return "its work would be lost"
	}
	if e.calm > e.now {
		e.wakeAt(e.calm)
		return "the leading master has just begun and waits for all machines to answer"
	}
	if c := e.commandBeside(i); c != "" {
		return c + " runs beside it"
	}
	for _, o := range e.all {
		if o != i && o.down != "" && !e.onDemand(o) {
			return o.name() + " is down: " + o.down
		}
	}
	return ""
}

// stop records that this turn stops an instance.
func (e *engine) stop(i *instance) {
	if i.down == "" {
		e.stopped = i
	}
}

// commandBeside returns the command that runs beside an instance, "" if none does.
func (e *engine) commandBeside(i *instance) string {
	for pi := range e.s.Plans {
		p := &e.s.Plans[pi]
		if p.EndedAt != 0 {
			continue
		}
		for hi := range p.Phases {
			for si := range p.Phases[hi].Steps {
				st := &p.Phases[hi].Steps[si]
				if st.Kind == dcos.StepCommand && st.State == dcos.StepStarted && st.Pod == i.pod && st.Index == i.index {
					return st.Command
				}
			}
		}
	}
	return ""
}

// touch records that this turn changes a pod, and reports false if it has done so
// already.
func (e *engine) touch(id dcos.AppID) bool {
	if e.touched[id] {
		return false
	}
	e.touched[id] = true
	return true
}

// unusedConfigs returns the numbers of configurations that nothing refers to.
func (e *engine) unusedConfigs() []uint64 {
	used := map[uint64]bool{e.s.Target: true, e.s.Deployed: true}
	for _, i := range e.all {
		used[i.row.App.Member.Config] = true
	}
	for _, row := range e.commands {
		used[row.App.Member.Config] = true
	}
	for i := range e.s.Plans {
		if e.s.Plans[i].EndedAt == 0 {
			used[e.s.Plans[i].Config] = true
		}
	}
	var out []uint64
	for cfg := range e.view.ServiceConfigs(e.s.ID) {
		if !used[cfg.Number] {
			out = append(out, cfg.Number)
		}
	}
	return out
}

// tidy removes the pods of commands for which no step waits. Those that have ended are
// kept with their plan.
func (e *engine) tidy() {
	known, wanted := make(map[uint64]bool), make(map[dcos.AppID]bool)
	for i := range e.s.Plans {
		p := &e.s.Plans[i]
		known[p.Run] = true
		for _, ph := range p.Phases {
			for j := range ph.Steps {
				st := &ph.Steps[j]
				if st.Kind == dcos.StepCommand && st.State == dcos.StepStarted && p.EndedAt == 0 {
					wanted[commandID(e.s.ID, p, st, st.Attempt)] = true
				}
			}
		}
	}
	for _, row := range e.commands {
		m := row.App.Member
		t := look(e.view, m.Pod, m.Index, row).task
		over := known[m.Run] && t != nil && t.EndedItself()
		if !over && !wanted[row.App.ID] && !e.asked[row.App.ID] && !row.Deleting && e.touch(row.App.ID) {
			e.emit(state.DeleteApp{App: row.App.ID, Force: true})
		}
	}
}
