package service

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// The functions of this file return what an operator's request changes, as one
// command. It is refused with dcos.ErrConflict if the service has changed since the
// view: ask again with a newer one.

// Install returns the command that installs a service. values are those that the
// definition asks for.
func Install(v state.View, cfg dcos.ServiceConfig, values map[string]string) (state.Command, error) {
	cfg.Number, cfg.Backup = 1, nil // the backups of a namesake are not its own
	def, err := openNew(&cfg, nil)
	if err != nil {
		return nil, err
	}
	if _, ok := v.Service(cfg.Service); ok {
		return nil, fmt.Errorf("%w: service %s is installed already", dcos.ErrConflict, cfg.Service)
	}
	s := dcos.Service{ID: cfg.Service, Target: 1, Values: merged(def.decided, values)}
	def.joinTeam(v, &s)
	if s.Ports, err = choosePorts(v, &s, def.WantedPorts(), nil, nil); err != nil {
		return nil, err
	}
	if err := def.checkLevel(v); err != nil {
		return nil, err
	}
	if err := def.checkRestore(); err != nil {
		return nil, err
	}
	if err := cmp.Or(def.Check(&s), checkKept(v, nil, def)); err != nil {
		return nil, err
	}
	return state.PutService{Service: s, Add: &cfg, By: "install " + cfg.Package + " " + cfg.Version}, nil
}

// merged returns the values of all maps. Later ones replace earlier ones.
func merged(all ...map[string]string) map[string]string {
	out := map[string]string{}
	for _, values := range all {
		maps.Copy(out, values)
	}
	return out
}

// Ports that services may have. Those of dcos itself are not among them.
const firstPort, lastPort = 1025, 32000

// choosePorts returns the port numbers of a service: the wanted ones, or the next
// that no other service has. A port that was wanted before keeps its number.
func choosePorts(v state.View, of *dcos.Service, wanted, before, had map[string]uint16) (map[string]uint16, error) {
	id, used := of.ID, map[uint16]dcos.AppID{}
	for s := range v.Whole().Services() {
		if s.ID != id && !s.Isolated && !of.Isolated { // a team's take no ports of machines
			for _, p := range s.Ports {
				used[p] = s.ID
			}
		}
	}
	out := make(map[string]uint16, len(wanted))
	names := slices.Sorted(maps.Keys(wanted))
	for _, name := range names {
		if p := had[name]; p != 0 && before[name] == wanted[name] {
			out[name], used[p] = p, id
		}
	}
	for _, name := range names {
		if out[name] != 0 {
			continue
		}
		p := max(wanted[name], firstPort)
		for ; used[p] != ""; p++ {
			if p >= lastPort {
				return nil, fmt.Errorf("%w: no port from %d on is free for %s of %s: name another one in the options", dcos.ErrExhausted, wanted[name], name, id)
			}
		}
		out[name], used[p] = p, id
	}
	return out, nil
}

// service returns a copy of a service's row that may be changed.
func service(v state.View, id dcos.AppID) (dcos.Service, error) {
	s, ok := v.Service(id)
	if !ok {
		return dcos.Service{}, fmt.Errorf("%w: service %s: `dcos service list` shows what is installed", dcos.ErrNotFound, id)
	}
	for _, p := range s.Plans {
		if p.Name == PlanUninstall && !p.Stopped {
			return dcos.Service{}, fmt.Errorf("%w: service %s is being uninstalled", dcos.ErrConflict, id)
		}
	}
	return clone(s), nil
}

// Configure returns the command that gives a service a new configuration. Its number
// is chosen here. Of the values, only those count that the service does not have yet.
// Pods keep the counts to which they have grown.
func Configure(v state.View, id dcos.AppID, cfg dcos.ServiceConfig, values map[string]string) (state.Command, error) {
	keepBackup(v, id, &cfg)
	put, err := configure(v, id, cfg, values, nil)
	if err != nil {
		return nil, err
	}
	return put, nil
}

// configure is Configure with other grown counts, unless those are nil.
func configure(v state.View, id dcos.AppID, cfg dcos.ServiceConfig, values map[string]string, grown map[string]dcos.Growth) (none state.PutService, _ error) {
	s, err := service(v, id)
	if err != nil {
		return none, err
	}
	old, ok := v.ServiceConfig(id, s.Target)
	if !ok {
		return none, fmt.Errorf("%w: configuration %d of service %s", dcos.ErrNotFound, s.Target, id)
	}
	cfg.Service, cfg.Number = id, 0
	for c := range v.ServiceConfigs(id) {
		cfg.Number = max(cfg.Number, c.Number)
	}
	cfg.Number++
	if grown == nil {
		grown = old.Grown
	}
	def, err := openNew(&cfg, grown)
	if err != nil {
		return none, err
	}
	before, err := Open(old)
	if err != nil {
		return none, err
	}
	if err := def.checkLevel(v); err != nil {
		return none, err
	}
	if before.Driver != "" || def.Driver != "" {
		return none, errFinite(id)
	}
	if err := cmp.Or(checkFixed(before, def), checkLocking(before, def)); err != nil && s.Deployed != 0 {
		return none, err
	}
	if s.Ports, err = choosePorts(v, &s, def.WantedPorts(), before.WantedPorts(), s.Ports); err != nil {
		return none, err
	}
	s.Target = cfg.Number
	s.Values = merged(def.renderer(nil).decide(true), values, s.Values)
	if err := def.checkAfter(&s, before.root["options"]); err != nil {
		return none, err
	}
	if err := cmp.Or(checkVolumes(v, &s, def), checkKept(v, before, def)); err != nil {
		return none, err
	}
	return state.PutService{Service: s, Add: &cfg, By: "update to " + cfg.Package + " " + cfg.Version}, nil
}

// checkFixed returns an error if an option changes that the package does not allow to
// change once there is data.
func checkFixed(before, after *Definition) error {
	for _, w := range after.spec.fixed {
		was, is := option(before.root["options"], w.value), option(after.root["options"], w.value)
		if a, err := scalarText(was); err == nil {
			if b, err := scalarText(is); err == nil && a == b { // as 50 and "50"
				continue
			}
		}
		if !reflect.DeepEqual(was, is) {
			return fmt.Errorf("%w: the option %s cannot be changed from %v to %v once the service has data", dcos.ErrConflict, w.value, shown(was), shown(is))
		}
	}
	return nil
}

func shown(option any) any {
	if option == nil {
		return "unset"
	}
	return option
}

// option returns the value at a path, nil if it is not set. Its last name may have dots.
func option(in any, path string) any {
	of, _ := in.(map[string]any)
	name, rest, more := strings.Cut(path, ".")
	if v, ok := of[path]; ok || !more {
		return v
	}
	return option(of[name], rest)
}

// checkVolumes returns an error if a definition asks for other volumes than the
// instances have, or for smaller ones.
func checkVolumes(v state.View, s *dcos.Service, def *Definition) error {
	all, _ := instances(v, s.ID)
	for _, i := range all {
		for _, t := range def.Pods {
			if t.Name != i.pod || i.index >= t.Count {
				continue
			}
			m := *i.row.App.Member
			m.Config = def.Config.Number
			want, err := def.Pod(s, Instance{Member: m, Count: t.Count})
			if err != nil {
				return err
			}
			if _, err := v.Growth(&want); errors.Is(err, dcos.ErrConflict) {
				return err
			}
		}
	}
	return nil
}

// change returns the command for what an operator does to the plans of a service.
func change(v state.View, id dcos.AppID, by string, do func(e *engine) error) (state.Command, error) {
	s, err := service(v, id)
	if err != nil {
		return nil, err
	}
	e := newEngine(v, &s, dcos.ServiceNow, &definitions{known: make(map[definitionKey]opened)})
	if err := do(e); err != nil {
		return nil, err
	}
	return state.PutService{Service: e.s, By: by}, nil
}

// Uninstall returns the command that starts to uninstall a service. Without
// keepVolumes its data is destroyed.
func Uninstall(v state.View, id dcos.AppID, keepVolumes bool) (state.Command, error) {
	return change(v, id, "uninstall", func(e *engine) error {
		e.s.KeepVolumes = keepVolumes
		e.uninstall()
		return nil
	})
}

// uninstall starts the plan that removes everything.
func (e *engine) uninstall() {
	ph := dcos.Phase{Name: "remove", Parallel: true}
	for i := range e.s.Plans {
		p := &e.s.Plans[i]
		if p.EndedAt != 0 {
			continue
		}
		e.end(p, "the service is uninstalled")
		for _, old := range p.Phases {
			for _, st := range old.Steps { // its volumes may be left
				if st.Kind == dcos.StepRemove && !st.State.Over() && e.instance(st.Pod, st.Index).row == nil {
					ph.Steps = append(ph.Steps, dcos.Step{Kind: st.Kind, Pod: st.Pod, Index: st.Index})
				}
			}
		}
	}
	for _, i := range e.all {
		ph.Steps = append(ph.Steps, dcos.Step{Kind: dcos.StepRemove, Pod: i.pod, Index: i.index})
	}
	e.start(dcos.Plan{Name: PlanUninstall, Phases: []dcos.Phase{ph}})
}

// StartPlan returns the command that starts a plan of the package, or the last
// deployment again.
func StartPlan(v state.View, id dcos.AppID, name string, params map[string]string) (state.Command, error) {
	return change(v, id, "start plan "+name, func(e *engine) error {
		if e.planFor(name) != nil {
			return fmt.Errorf("%w: plan %s of %s is under way: `dcos service plan status %s %s` shows it", dcos.ErrConflict, name, id, short(id), name)
		}
		def, err := e.defs.open(v, id, e.s.Target)
		if err != nil {
			return err
		}
		if def.Driver != "" {
			return errFinite(id)
		}
		switch name {
		case PlanDeploy, PlanUpdate:
			e.start(dcos.Plan{Name: name, Config: e.s.Target, Phases: e.targetPhases(def)})
			return nil
		case PlanRestart:
			p := dcos.Plan{Name: name, Config: e.s.Target}
			for _, t := range def.Pods {
				ph := dcos.Phase{Name: t.Name}
				for n := range t.Count {
					ph.Steps = append(ph.Steps, dcos.Step{Kind: dcos.StepRestart, Pod: t.Name, Index: n})
				}
				p.Phases = append(p.Phases, ph)
			}
			e.start(p)
			return nil
		}
		var names []string
		for _, t := range def.Plans {
			if t.Name != name {
				names = append(names, t.Name)
				continue
			}
			if err := checkParams(&t, params); err != nil {
				return err
			}
			e.start(customPlan(def, &t, params))
			return nil
		}
		return fmt.Errorf("%w: %s has no plan %s: it has %s", dcos.ErrNotFound, id, name, strings.Join(append(names, PlanDeploy, PlanRestart), ", "))
	})
}

func short(id dcos.AppID) string { return strings.TrimPrefix(string(id), "/") }

// maxParam bounds the value of a parameter, in bytes.
const maxParam = 4096

func checkParams(t *PlanType, given map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(given)) {
		switch {
		case !slices.ContainsFunc(t.Params, func(p Param) bool { return p.Name == name }):
			return fmt.Errorf("%w: plan %s has no parameter %q", dcos.ErrInvalid, t.Name, name)
		case len(given[name]) > maxParam:
			return fmt.Errorf("%w: plan %s: parameter %s has %d bytes, expected at most %d", dcos.ErrInvalid, t.Name, name, len(given[name]), maxParam)
		}
	}
	for _, p := range t.Params {
		if _, ok := given[p.Name]; !ok && p.Default == nil {
			return fmt.Errorf("%w: plan %s needs the parameter %s: %s", dcos.ErrInvalid, t.Name, p.Name, p.Description)
		}
	}
	return nil
}

// Act is what an operator does to a plan, a phase or a step.
type Act uint8

// The acts.
const (
	Pause  Act = iota + 1 // start no further step
	Resume                // go on
	Stop                  // end the plan as it is
	Retry                 // do steps again
	Skip                  // take steps as done
	Force                 // go on, and stop instances without asking the service
)

var actNames = [...]string{"", "pause", "resume", "stop", "retry", "skip", "force"}

// String returns the act as a verb.
func (a Act) String() string {
	if int(a) < len(actNames) {
		return actNames[a]
	}
	return "unknown act"
}

// Control returns the command for an operator's act on a plan. Without a phase it
// affects the whole plan, without a step the whole phase. The step is named like
// "node-1".
func Control(v state.View, id dcos.AppID, act Act, plan, phase, step string) (state.Command, error) {
	what := strings.TrimSpace(strings.Join([]string{act.String(), "plan", plan, phase, step}, " "))
	return change(v, id, what, func(e *engine) error {
		if e.finished() != nil {
			return fmt.Errorf("%w: the job %s has ended: uninstall it, and start another one", dcos.ErrConflict, id)
		}
		i := slices.IndexFunc(e.s.Plans, func(p dcos.Plan) bool { return p.Name == plan })
		if i < 0 {
			return fmt.Errorf("%w: plan %s of %s has not run: `dcos service plan list %s` shows the others", dcos.ErrNotFound, plan, id, short(id))
		}
		for j := range e.s.Plans { // the one under way, if there is one
			if e.s.Plans[j].Name == plan && e.s.Plans[j].EndedAt == 0 {
				i = j
			}
		}
		p := &e.s.Plans[i]
		if p.EndedAt != 0 && act != Retry {
			return fmt.Errorf("%w: plan %s of %s has ended", dcos.ErrConflict, plan, id)
		}
		if act == Force { // below level 4 no service is asked
			p.Forced = levelOf(v) >= level4
			return e.control(p, Resume, phase, step)
		}
		if err := e.renew(p); err != nil {
			return err
		}
		return e.control(p, act, phase, step)
	})
}

// renew prepares a plan that has ended for another try. Its steps were made for the
// instances of its time, and must not empty or remove those of today.
func (e *engine) renew(p *dcos.Plan) error {
	if p.EndedAt == 0 {
		return nil
	}
	p.Forced = false // that held for one run
	switch {
	case p.Params[paramBackup] != "":
		return fmt.Errorf("%w: plan %s of %s has ended: make a new backup with `dcos backup now %[3]s`", dcos.ErrConflict, p.Name, e.s.ID)
	case p.Name == PlanReplace:
		return fmt.Errorf("%w: plan %s of %s has ended, and would empty an instance again: if you mean that, use `dcos service pod replace %s POD`",
			dcos.ErrConflict, p.Name, e.s.ID, short(e.s.ID))
	case e.overtaken(p) && e.s.Target != e.s.Deployed: // it would do what an operator has stopped or paused
		return fmt.Errorf("%w: plan %s of %s is from before an update that has not finished: `dcos service plan status %s %s` shows that one",
			dcos.ErrConflict, p.Name, e.s.ID, short(e.s.ID), PlanUpdate)
	case e.overtaken(p):
		def, err := e.defs.open(e.view, e.s.ID, e.s.Target)
		if err != nil {
			return err
		}
		p.Config, p.Phases = e.s.Target, e.targetPhases(def)
	}
	return nil
}

func (e *engine) control(p *dcos.Plan, act Act, phase, step string) error {
	found := phase == ""
	for i := range p.Phases {
		ph := &p.Phases[i]
		if phase != "" && ph.Name != phase {
			continue
		}
		found = true
		if phase != "" && step == "" && (act == Pause || act == Resume) || act == Resume {
			ph.Paused = act == Pause
		}
		named := step == ""
		for j := range ph.Steps {
			st := &ph.Steps[j]
			if step != "" && stepName(st) != step && InstanceName(st.Pod, st.Index) != step {
				continue
			}
			named = true
			switch act {
			case Retry:
				if st.State == dcos.StepStarted { // it is under way
					continue
				}
				// Another attempt has another pod, in which the command runs again.
				again := dcos.Step{Kind: st.Kind, Pod: st.Pod, Index: st.Index, Command: st.Command, Since: e.now}
				if st.Attempt > 0 {
					again.Attempt = st.Attempt + 1
				}
				*st = again
			case Skip:
				if !st.State.Over() {
					e.set(st, dcos.StepSkipped)
				}
			}
		}
		if !named {
			return fmt.Errorf("%w: phase %s of plan %s has no step %s", dcos.ErrNotFound, phase, p.Name, step)
		}
	}
	if !found {
		return fmt.Errorf("%w: plan %s has no phase %s", dcos.ErrNotFound, p.Name, phase)
	}
	switch act {
	case Pause, Resume:
		if phase == "" {
			p.Paused = act == Pause
		}
	case Stop:
		e.end(p, "stopped by an operator")
	case Retry:
		p.EndedAt, p.Stopped, p.Why = 0, false, ""
		if _, ok := e.view.ServiceConfig(e.s.ID, p.Config); !ok {
			p.Config = e.s.Target
		}
	}
	return nil
}

// RestartPod returns the command that restarts an instance, named like "node-1".
func RestartPod(v state.View, id dcos.AppID, name string) (state.Command, error) {
	return change(v, id, "restart "+name, func(e *engine) error {
		i, err := e.named(name)
		if err != nil {
			return err
		}
		st := dcos.Step{Kind: dcos.StepRestart, Pod: i.pod, Index: i.index}
		if p := e.planFor(PlanRestart); p != nil {
			p.Phases = append(p.Phases, dcos.Phase{Name: name, Steps: []dcos.Step{st}})
			return nil
		}
		e.start(dcos.Plan{Name: PlanRestart, Config: i.row.App.Member.Config, Phases: []dcos.Phase{{Name: name, Steps: []dcos.Step{st}}}})
		return nil
	})
}

// ReplacePod returns the command that moves an instance to another machine, where it
// starts with empty volumes.
func ReplacePod(v state.View, id dcos.AppID, name string) (state.Command, error) {
	return change(v, id, "replace "+name, func(e *engine) error {
		i, err := e.named(name)
		if err != nil {
			return err
		}
		if e.onlyCopy(i) {
			return fmt.Errorf("%w: no other instance like %s works, so its data would be lost: restart it instead, or add an instance first", dcos.ErrConflict, name)
		}
		if p := e.planFor(PlanReplace); p != nil {
			// One that has not begun would wait for ever for an instance whose volumes are gone.
			yields := e.missesVolumes(i) && p.Phases[0].Steps[0].State == dcos.StepPending
			if !e.beingReplaced(i) && !yields {
				return fmt.Errorf("%w: another instance of %s is being replaced: wait for it, or stop the plan %s", dcos.ErrConflict, id, PlanReplace)
			}
			e.end(p, "an operator replaces "+name) // without waiting for its peers
		}
		e.start(e.replacement(i, false))
		return nil
	})
}

// named returns an instance that an operator wants to end.
func (e *engine) named(name string) (*instance, error) {
	pod, index, ok := parseInstance(name)
	if ok {
		if i := e.instance(pod, index); i.exists() {
			if i.row.App.Once {
				return nil, errFinite(e.s.ID)
			}
			return i, nil
		}
	}
	names := make([]string, len(e.all))
	for i, o := range e.all {
		names[i] = o.name()
	}
	return nil, fmt.Errorf("%w: %s has no pod %s: it has %s", dcos.ErrNotFound, e.s.ID, name, strings.Join(names, ", "))
}
