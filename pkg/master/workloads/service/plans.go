package service

import (
	"cmp"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// The plans that the engine makes.
const (
	PlanDeploy    = "deploy"
	PlanUpdate    = "update"
	PlanReplace   = "replace"
	PlanRestart   = "restart"
	PlanUninstall = "uninstall"
	PlanFinish    = "finish" // of a job
)

// paramLost is the parameter of a replace plan that the engine started because a
// machine is lost. Its value is the task that was there.
const paramLost = "lost"

// paramIP is the address of the instance that a replace plan replaces.
const paramIP = "ip"

// planFor returns the plan under way of one of these names, nil if there is none.
func (e *engine) planFor(names ...string) *dcos.Plan {
	for i := range e.s.Plans {
		if p := &e.s.Plans[i]; p.EndedAt == 0 && slices.Contains(names, p.Name) {
			return p
		}
	}
	return nil
}

func (e *engine) uninstalling() bool { return e.planFor(PlanUninstall) != nil }

// start adds a plan. It forgets the last ended one of the same name.
func (e *engine) start(p dcos.Plan) {
	e.s.Runs++
	p.Run, p.StartedAt = e.s.Runs, e.now
	e.s.Plans = slices.DeleteFunc(e.s.Plans, func(o dcos.Plan) bool { return o.Name == p.Name && o.EndedAt != 0 })
	e.s.Plans = append(e.s.Plans, p)
	e.changed = true
}

// end ends a plan before it is complete.
func (e *engine) end(p *dcos.Plan, why string) {
	p.EndedAt, p.Stopped, p.Why = e.now, true, why
	e.changed = true
}

// order returns the indexes of the plans in the order in which they are carried out:
// what repairs comes first.
func (e *engine) order() []int {
	weight := func(p *dcos.Plan) int {
		switch p.Name {
		case PlanUninstall, PlanFinish:
			return 0
		case PlanReplace:
			return 1
		case PlanRestart:
			return 2
		case PlanDeploy, PlanUpdate:
			return 3
		}
		return 4
	}
	out := make([]int, len(e.s.Plans))
	for i := range out {
		out[i] = i
	}
	slices.SortStableFunc(out, func(a, b int) int { return cmp.Compare(weight(&e.s.Plans[a]), weight(&e.s.Plans[b])) })
	return out
}

// planTarget starts the plan that brings the service to its wanted configuration,
// in place of one that leads to an earlier configuration.
func (e *engine) planTarget() {
	if e.uninstalling() || e.s.Target == e.s.Deployed {
		return
	}
	if p := e.planFor(PlanDeploy, PlanUpdate); p != nil {
		if p.Config == e.s.Target || slices.ContainsFunc(p.Phases, leaves) {
			return
		}
		e.end(p, "a newer configuration takes its place")
	}
	for i := range e.s.Plans { // one that an operator stopped is not started again
		if p := &e.s.Plans[i]; p.Config == e.s.Target && p.Stopped && (p.Name == PlanDeploy || p.Name == PlanUpdate) {
			return
		}
	}
	def, err := e.defs.open(e.view, e.s.ID, e.s.Target)
	if err != nil {
		return // the API accepts no such configuration
	}
	p := dcos.Plan{Name: PlanUpdate, Config: e.s.Target, Phases: e.targetPhases(def)}
	if e.s.Deployed == 0 {
		p.Name = PlanDeploy
	}
	if def.Driver != "" {
		p.Why = awaitsTurn
	}
	e.start(p)
}

// leaves reports whether an instance has begun to leave for good in a phase. It can not
// go back, so the plan ends only after that.
func leaves(ph dcos.Phase) bool {
	return ph.Steps[len(ph.Steps)-1].Kind == dcos.StepRemove && begun(&ph) && !over(&ph) &&
		!slices.ContainsFunc(ph.Steps, func(st dcos.Step) bool { return st.State == dcos.StepFailed })
}

func begun(ph *dcos.Phase) bool {
	return slices.ContainsFunc(ph.Steps, func(st dcos.Step) bool { return st.State != dcos.StepPending })
}

// overtaken reports whether a plan leads to an earlier configuration than the wanted
// one. It begins no further phase.
func (e *engine) overtaken(p *dcos.Plan) bool {
	return (p.Name == PlanDeploy || p.Name == PlanUpdate) && p.Config != e.s.Target
}

// targetPhases returns the phases that lead from the present instances to those of a
// definition: every instance is brought to the configuration, those that were there
// learn of new ones, and surplus ones leave, the last first.
func (e *engine) targetPhases(def *Definition) []dcos.Phase {
	var run, joined, leave, settled []dcos.Phase
	for _, t := range def.Pods {
		ph := dcos.Phase{Name: t.Name, Parallel: t.Parallel}
		if t.Canary > 0 && e.s.Deployed != 0 {
			ph.Parallel, ph.Canary = false, t.Canary
		}
		before := 0
		on, joinedCommand := hook(t.Name, t.Joined)
		tell := dcos.Phase{Name: t.Name + "-" + joinedCommand}
		for n := range t.Count {
			ph.Steps = append(ph.Steps, dcos.Step{Kind: dcos.StepRun, Pod: t.Name, Index: n})
			if e.instance(t.Name, n).exists() {
				before++
				tell.Steps = append(tell.Steps, dcos.Step{Kind: dcos.StepCommand, Pod: t.Name, Index: n, Command: joinedCommand})
			}
		}
		if len(ph.Steps) > 0 {
			run = append(run, ph)
		}
		if t.Settled != "" && t.Count > 0 {
			settled = append(settled, dcos.Phase{Name: t.Name + "-settled", Steps: []dcos.Step{{Kind: dcos.StepCommand, Pod: t.Name, Command: t.Settled}}})
		}
		if t.Joined != "" && before > 0 && before < int(t.Count) && e.s.Deployed != 0 {
			if on != t.Name {
				tell.Steps = onAll(def, on, joinedCommand)
			}
			joined = append(joined, tell)
		}
	}
	for _, i := range slices.Backward(e.all) {
		at := slices.IndexFunc(def.Pods, func(t PodType) bool { return t.Name == i.pod })
		if at >= 0 && (i.index < def.Pods[at].Count || def.Pods[at].OnDemand && e.onDemand(i)) || !i.exists() {
			continue
		}
		ph := dcos.Phase{Name: "remove-" + i.name()}
		if on, cmd := hook(i.pod, e.leaveOf(i)); on != i.pod {
			ph.Steps = onAll(def, on, cmd)
		} else if cmd != "" {
			ph.Steps = append(ph.Steps, dcos.Step{Kind: dcos.StepCommand, Pod: i.pod, Index: i.index, Command: cmd})
		}
		ph.Steps = append(ph.Steps, dcos.Step{Kind: dcos.StepRemove, Pod: i.pod, Index: i.index})
		leave = append(leave, ph)
	}
	return slices.Concat(run, joined, leave, e.loadPhases(def), settled)
}

// typeOf returns the type of an instance in the configuration that it runs.
func (e *engine) typeOf(i *instance) (PodType, *Definition) {
	def, err := e.defs.open(e.view, e.s.ID, i.row.App.Member.Config)
	if err != nil {
		return PodType{}, nil
	}
	return def.podType(i.pod), def
}

func (e *engine) leaveOf(i *instance) string {
	t, _ := e.typeOf(i)
	return t.Leave
}

// replacement returns the plan that replaces an instance. If lost is set, peers must
// confirm first that it is gone.
func (e *engine) replacement(i *instance, lost bool) dcos.Plan {
	p := dcos.Plan{Name: PlanReplace, Config: i.row.App.Member.Config, Params: map[string]string{}}
	if i.node != nil {
		p.Params[paramIP] = i.address()
	}
	if lost {
		p.Params[paramLost] = string(i.task.ID)
		if t, _ := e.typeOf(i); t.Gone != "" {
			if o := e.peerOf(i); o != nil {
				p.Phases = append(p.Phases, dcos.Phase{Name: "confirm", Steps: []dcos.Step{{Kind: dcos.StepCommand, Pod: o.pod, Index: o.index, Command: t.Gone}}})
			}
		}
	}
	p.Phases = append(p.Phases, dcos.Phase{Name: i.name(), Steps: []dcos.Step{{Kind: dcos.StepReplace, Pod: i.pod, Index: i.index}}})
	return p
}

// planRecovery starts the plan that replaces an instance whose machine has been lost
// for long, or leaves the cluster for good. One at a time, and only if most of the
// others work: otherwise the fault may lie with the master's view.
func (e *engine) planRecovery() {
	if e.uninstalling() {
		return
	}
	if p := e.planFor(PlanReplace); p != nil {
		if e.reconsider(p); p.EndedAt == 0 {
			return
		}
	}
	for _, i := range e.all {
		if !i.exists() || i.task == nil || i.node == nil || i.task.State.Terminal() {
			continue
		}
		if i.node.Drain != nil && i.node.Drain.Remove && i.down == "" && !e.onlyCopy(i) && e.mayStop(i) == "" {
			e.start(e.replacement(i, false))
			return
		}
		if i.task.Unreachable == 0 {
			continue
		}
		if e.mostOthersWork(i) && e.lostForLong(i) {
			e.start(e.replacement(i, true))
			return
		}
	}
}

// reconsider ends a plan that replaces a lost instance if its machine is back before
// the instance was given up, and has another peer asked if the one that was chosen is
// down.
func (e *engine) reconsider(p *dcos.Plan) {
	last := &p.Phases[len(p.Phases)-1].Steps[0]
	i := e.instance(last.Pod, last.Index)
	if t := i.task; last.State == dcos.StepStarted && t != nil && t.Unreachable != 0 && t.ID != last.Before && e.lostForLong(i) {
		e.end(p, "its new machine is lost too")
		return
	}
	if _, others := e.othersAtWork(i); others == 0 && last.State == dcos.StepPending && i.exists() && e.onlyCopy(i) {
		e.end(p, i.name()+" is the only instance by now, and its data would be lost")
		return
	}
	if p.Params[paramLost] == "" || last.State != dcos.StepPending {
		return
	}
	if i.task != nil && (string(i.task.ID) != p.Params[paramLost] || i.task.Unreachable == 0) {
		e.end(p, "its machine came back")
		return
	}
	ask := &p.Phases[0].Steps[0]
	if ask == last || ask.State.Over() || e.instance(ask.Pod, ask.Index).down == "" {
		return
	}
	if o := e.peerOf(i); o != nil {
		*ask = dcos.Step{Kind: ask.Kind, Pod: o.pod, Index: o.index, Command: ask.Command}
		e.changed = true
	}
}

// lostForLong reports whether the machine of an instance has been lost for as long as the
// service waits for it.
func (e *engine) lostForLong(i *instance) bool {
	_, def := e.typeOf(i)
	if def == nil || def.ReplaceAfter == 0 {
		return false
	}
	at := i.task.Unreachable.Add(def.ReplaceAfter)
	if at > e.now {
		e.wakeAt(at)
	}
	return at <= e.now
}

// peerOf returns an instance of the same type that works, nil if there is none.
func (e *engine) peerOf(i *instance) *instance {
	for _, o := range e.all {
		if o != i && o.pod == i.pod && o.down == "" {
			return o
		}
	}
	return nil
}

// mostOthersWork reports whether there are other instances of the same type and more
// than half of them work.
func (e *engine) mostOthersWork(i *instance) bool {
	up, others := e.othersAtWork(i)
	return 2*up > others
}

// othersAtWork returns how many of the other instances of the same type work, and how many
// there are.
func (e *engine) othersAtWork(i *instance) (up, others int) {
	for _, o := range e.all {
		if o != i && o.pod == i.pod {
			others++
			if o.down == "" {
				up++
			}
		}
	}
	return up, others
}

// planSchedules starts the plans that are due by their schedule.
func (e *engine) planSchedules() {
	if e.s.Deployed == 0 || e.uninstalling() {
		return
	}
	def, err := e.defs.open(e.view, e.s.ID, e.s.Deployed)
	if err != nil {
		return
	}
	for _, t := range def.Plans {
		if t.Schedule == "" {
			if _, had := e.s.Scheduled[t.Name]; had {
				e.clearFailure(&t)
			}
			continue
		}
		last, seen := e.s.Scheduled[t.Name]
		if !seen {
			e.setScheduled(t.Name, e.now)
			last = e.now
		}
		at := nextTime(t.Schedule, last)
		switch {
		case at == 0:
		case at > e.now:
			e.wakeAt(at)
		case e.planFor(t.Name) == nil || e.clearFailure(&t): // one that still runs lets the next time pass
			e.start(e.scheduledPlan(def, &t))
			fallthrough
		default:
			e.setScheduled(t.Name, e.now)
		}
	}
}

// scheduledPlan returns the next run of a plan. A self-clearing one is a check, which is needed
// most while an instance is down: its first instance is the first that works.
func (e *engine) scheduledPlan(def *Definition, t *PlanType) dcos.Plan {
	p := customPlan(def, t, nil)
	for n, ph := range t.Phases {
		if i := e.peerOf(&instance{pod: ph.Pod}); t.SelfClearing && ph.First && i != nil && len(p.Phases[n].Steps) == 1 {
			p.Phases[n].Steps[0].Index = i.index
		}
	}
	return p
}

// clearFailure ends the run of a self-clearing plan that has failed or waits for an instance that is
// down, and reports whether there was one.
func (e *engine) clearFailure(t *PlanType) bool {
	p := e.planFor(t.Name)
	failed := t.SelfClearing && p != nil && slices.ContainsFunc(p.Phases, func(ph dcos.Phase) bool {
		return slices.ContainsFunc(ph.Steps, func(st dcos.Step) bool {
			return st.State == dcos.StepFailed || st.Kind == dcos.StepCommand && !st.State.Over() && e.instance(st.Pod, st.Index).down != ""
		})
	})
	if failed {
		e.end(p, "it has failed")
	}
	return failed
}

func (e *engine) setScheduled(plan string, at dcos.Time) {
	all := map[string]dcos.Time{plan: at}
	for k, v := range e.s.Scheduled {
		if k != plan {
			all[k] = v
		}
	}
	e.s.Scheduled, e.changed = all, true
}

// customPlan returns a plan of the package with its parameters or their defaults.
func customPlan(def *Definition, t *PlanType, params map[string]string) dcos.Plan {
	p := dcos.Plan{Name: t.Name, Config: def.Config.Number, Params: map[string]string{}}
	for _, q := range t.Params {
		if v, ok := params[q.Name]; ok {
			p.Params[q.Name] = v
		} else if q.Default != nil {
			p.Params[q.Name] = *q.Default
		}
	}
	for _, ph := range t.Phases {
		out := dcos.Phase{Name: ph.Name, Parallel: ph.Parallel}
		for _, pod := range def.Pods {
			if pod.Name != ph.Pod {
				continue
			}
			n := pod.Count
			if ph.First {
				n = min(n, 1)
			}
			for i := range n {
				st := dcos.Step{Kind: dcos.StepCommand, Pod: pod.Name, Index: i, Command: ph.Command}
				if ph.Command == "" {
					st.Kind = dcos.StepRestart
				}
				out.Steps = append(out.Steps, st)
			}
		}
		p.Phases = append(p.Phases, out)
	}
	return p
}
