package service

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// Status is a service as operators see it.
type Status struct {
	ID               dcos.AppID
	State            string // running, deploying, degraded, uninstalling; of a job also finished, failed
	Why              string // what it lacks
	Package, Version string
	Security         string   // locked, open, or "" if its package does not say
	Wanted           int      // number of instances
	Finite           bool     // whether it ends with the process of one instance
	Queued           bool     // whether it is a job that has to wait in the queue; Why says for what
	Growth           []string // sentences on how it may grow, and has
	Plans            []PlanStatus
	Instances        []InstanceStatus
}

// The states of plans, phases and steps, as in the DC/OS SDK.
const (
	StatePending    = "PENDING"
	StateStarting   = "STARTING" // of a step
	StateInProgress = "IN_PROGRESS"
	StateWaiting    = "WAITING" // paused by an operator
	StateComplete   = "COMPLETE"
	StateError      = "ERROR"
)

// PlanStatus is the progress of a plan.
type PlanStatus struct {
	Name, State, Why   string
	StartedAt, EndedAt dcos.Time
	Phases             []PhaseStatus
}

// PhaseStatus is the progress of a phase.
type PhaseStatus struct {
	Name, State string
	Strategy    string // serial, parallel or canary
	Steps       []StepStatus
}

// StepStatus is the progress of a step.
type StepStatus struct {
	Name, State string
	Why         string     // what it waits for, or why it failed
	Refused     bool       // it waits because the service cannot do without the instance
	App         dcos.AppID // the pod that it works on
}

// InstanceStatus is an instance.
type InstanceStatus struct {
	Name  string // "node-1"
	App   dcos.AppID
	Ready bool
	Why   string // why it is not ready
	// Advice is what an operator can do if nothing will happen by itself.
	Advice string
	Node   dcos.NodeID
	Host   string
	IP     string
	Task   dcos.TaskID
	// Config is the number of its configuration.
	Config uint64
}

// StatusOf returns the status of a service, with the reason of everything that waits.
func StatusOf(v state.View, id dcos.AppID, now dcos.Time) (Status, error) {
	s, ok := v.Service(id)
	if !ok {
		return Status{}, fmt.Errorf("%w: service %s: `dcos service list` shows what is installed", dcos.ErrNotFound, id)
	}
	e := newEngine(v, s, now, &definitions{known: make(map[definitionKey]opened)})
	e.turn() // only its reasons are used
	out := Status{ID: id}
	if cfg, ok := v.ServiceConfig(id, s.Target); ok {
		out.Package, out.Version = cfg.Package, cfg.Version
	}
	if def, err := e.defs.open(v, id, s.Target); err == nil {
		out.Finite, out.Growth = def.Driver != "", growthOf(def)
		if def.security.enabled {
			out.Security = "locked"
		} else if def.OpenWarning() != "" {
			out.Security = "open"
		}
		for _, t := range def.Pods {
			out.Wanted += int(t.Count)
		}
	}
	for i := range e.s.Plans {
		out.Plans = append(out.Plans, e.planStatus(&e.s.Plans[i]))
	}
	var down []string
	for _, i := range e.all {
		one := InstanceStatus{Name: i.name(), App: i.row.App.ID, Ready: i.down == "", Why: i.down, Config: i.row.App.Member.Config}
		if i.exists() && e.onDemand(i) {
			out.Wanted++
		}
		if i.task != nil {
			one.Task, one.Node = i.task.ID, i.task.Node
		}
		if i.node != nil {
			one.Host, one.IP = i.node.Hostname, i.address()
		}
		if i.down != "" {
			outlook, advice := e.outlook(i)
			one.Why, one.Advice = i.down+outlook, advice
			if e.missed(i) {
				down = append(down, i.name()+": "+one.Why)
			}
		} else if i.node != nil && i.node.Drain != nil && i.node.Drain.Remove && e.onlyCopy(i) {
			one.Advice = fmt.Sprintf("%s stays on %s, which is to leave, because no other instance has its data: add instances with `dcos package update`", i.name(), i.host())
		}
		out.Instances = append(out.Instances, one)
	}
	out.State, out.Why = e.stateOf(down)
	if why := WhyQueued(&e.s); why != "" {
		out.Queued, out.Why = why != awaitsTurn, why
	}
	return out, nil
}

// outlook returns whether and when an instance on a lost machine is replaced, as the end
// of a sentence, and what an operator can do about it.
func (e *engine) outlook(i *instance) (outlook, advice string) {
	_, def := e.typeOf(i)
	if def == nil || i.task == nil || i.task.Unreachable == 0 || i.row.App.Once || !i.exists() || e.beingReplaced(i) || e.uninstalling() {
		return "", ""
	}
	advice = fmt.Sprintf("bring %s back; if it is gone for good, `dcos service pod replace %s %s` starts %[3]s with empty volumes", i.host(), short(e.s.ID), i.name())
	const withheld = ", and it is not replaced by itself, because "
	switch up, others := e.othersAtWork(i); {
	case def.ReplaceAfter == 0:
		return withheld + "the service's options say never", advice
	case others == 0:
		return withheld + "it has no peers", advice
	case !e.mostOthersWork(i):
		return fmt.Sprintf("%sonly %d of its %d peers can be reached and work", withheld, up, others), advice + ", without the data that only lost machines have"
	case e.lostForLong(i):
		return ", and it is replaced after the one that is being replaced now", ""
	}
	return ", and it is replaced at " + i.task.Unreachable.Add(def.ReplaceAfter).String() + " unless the machine returns", ""
}

func (e *engine) stateOf(down []string) (word, why string) {
	for i := range e.s.Plans { // the row remains for a moment after the plan
		if p := &e.s.Plans[i]; p.Name == PlanUninstall && !p.Stopped {
			return "uninstalling", ""
		}
	}
	if p := e.finished(); p != nil {
		if p.Why != "" {
			return "failed", p.Why
		}
		return "finished", ""
	}
	for _, name := range []string{PlanDeploy, PlanUpdate} {
		if p := e.planFor(name); p != nil {
			return "deploying", e.firstWait(p)
		}
	}
	if len(down) > 0 {
		return "degraded", strings.Join(down, "; ")
	}
	return "running", ""
}

// firstWait returns what the first waiting step of a plan waits for.
func (e *engine) firstWait(p *dcos.Plan) string {
	for i := range p.Phases {
		for j := range p.Phases[i].Steps {
			st := &p.Phases[i].Steps[j]
			if why := e.waits[st]; why != "" && !st.State.Over() {
				return stepName(st) + ": " + why
			}
		}
	}
	return ""
}

// stepName returns the name of a step, such as "node-1:[server]".
func stepName(st *dcos.Step) string {
	what := map[dcos.StepKind]string{
		dcos.StepRun: "run", dcos.StepRestart: "restart", dcos.StepReplace: "replace", dcos.StepRemove: "remove",
	}[st.Kind]
	return InstanceName(st.Pod, st.Index) + ":[" + cmp.Or(st.Command, what) + "]"
}

func (e *engine) planStatus(p *dcos.Plan) PlanStatus {
	out := PlanStatus{Name: p.Name, Why: p.Why, StartedAt: p.StartedAt, EndedAt: p.EndedAt}
	var states []string
	for i := range p.Phases {
		ph := &p.Phases[i]
		one := PhaseStatus{Name: ph.Name, Strategy: "serial"}
		if ph.Parallel {
			one.Strategy = "parallel"
		} else if ph.Canary > 0 {
			one.Strategy = "canary"
		}
		var steps []string
		for j := range ph.Steps {
			st := &ph.Steps[j]
			s := StepStatus{Name: stepName(st), State: stepState(st), Why: e.waits[st], App: podID(e.s.ID, st.Pod, st.Index)}
			s.Refused = slices.Contains(e.refused, st)
			if st.State.Over() {
				s.Why = ""
			} else if s.Why == "" {
				s.Why = "it waits for the steps before it"
			}
			one.Steps = append(one.Steps, s)
			steps = append(steps, s.State)
		}
		one.State = together(steps, p.Paused || ph.Paused)
		out.Phases = append(out.Phases, one)
		states = append(states, one.State)
	}
	out.State = together(states, p.Paused)
	if p.EndedAt != 0 {
		out.State = StateComplete
		if p.Stopped {
			out.State = "STOPPED"
		}
	}
	return out
}

func stepState(st *dcos.Step) string {
	switch st.State {
	case dcos.StepStarted:
		return StateStarting
	case dcos.StepComplete, dcos.StepSkipped:
		return StateComplete
	case dcos.StepFailed:
		return StateError
	}
	return StatePending
}

// together returns the state of a phase or plan from those of its parts.
func together(parts []string, paused bool) string {
	complete, pending := 0, 0
	for _, s := range parts {
		switch s {
		case StateError:
			return StateError
		case StateComplete:
			complete++
		case StatePending:
			pending++
		}
	}
	switch {
	case complete == len(parts):
		return StateComplete
	case paused:
		return StateWaiting
	case pending == len(parts):
		return StatePending
	}
	return StateInProgress
}
