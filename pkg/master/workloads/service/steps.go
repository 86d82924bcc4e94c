package service

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/state"
)

// advance carries out as much of a plan as is possible now, and ends it when it is
// complete.
func (e *engine) advance(p *dcos.Plan) {
	if held(p) {
		e.waits[&p.Phases[0].Steps[0]] = p.Why
		return
	}
	for i := range p.Phases {
		ph := &p.Phases[i]
		if e.overtaken(p) && !begun(ph) {
			return
		}
		e.advancePhase(p, ph)
		if !over(ph) {
			return
		}
	}
	p.EndedAt = e.now
	e.changed = true
	e.completed(p)
}

func over(ph *dcos.Phase) bool {
	return !slices.ContainsFunc(ph.Steps, func(st dcos.Step) bool { return !st.State.Over() })
}

func (e *engine) advancePhase(p *dcos.Plan, ph *dcos.Phase) {
	if ph.Parallel {
		for i := range ph.Steps {
			e.step(p, ph, &ph.Steps[i])
		}
		return
	}
	for {
		st := e.choose(ph)
		if st == nil {
			return
		}
		e.step(p, ph, st)
		if !st.State.Over() {
			return
		}
	}
}

// choose returns the step whose turn it is in a phase without parallel steps: the one
// under way, or else the first. An instance that is down comes first, since the others
// may have to wait for it.
func (e *engine) choose(ph *dcos.Phase) *dcos.Step {
	var first, down *dcos.Step
	for i := range ph.Steps {
		st := &ph.Steps[i]
		switch {
		case st.State.Over():
			continue
		case st.State != dcos.StepPending:
			return st
		}
		if first == nil || first.Message == goesLast && st.Message != goesLast {
			first = st
		}
		if in := e.instance(st.Pod, st.Index); down == nil && (st.Kind == dcos.StepRun || st.Message == goesLast) && in.exists() && in.down != "" {
			down = st
		}
	}
	if down != nil {
		return down
	}
	return first
}

// outcome is the result of a step in this turn.
type outcome struct {
	done bool
	fail string // why the step cannot succeed without an operator
	wait string // what it waits for
}

func waitFor(format string, args ...any) outcome { return outcome{wait: fmt.Sprintf(format, args...)} }

// step carries out as much of a step as is possible now.
func (e *engine) step(p *dcos.Plan, ph *dcos.Phase, st *dcos.Step) {
	switch {
	case st.State.Over():
		return
	case st.State == dcos.StepFailed:
		e.waits[st] = st.Message
		return
	case st.State == dcos.StepPending && (p.Paused || ph.Paused):
		e.waits[st] = "the plan is paused"
		return
	case hasGap(p):
		e.waits[st] = "a step of the backup was skipped"
		return
	case e.removed(st):
		e.set(st, dcos.StepSkipped)
		st.Message = "the instance was removed"
		return
	case p.Name == PlanRenew && e.loadsNothing(st):
		e.set(st, dcos.StepSkipped)
		st.Message = "the instance was updated, and has no certificates to load"
		return
	case st.Kind != dcos.StepCommand && e.touched[podID(e.s.ID, st.Pod, st.Index)]:
		e.waits[st] = "another plan changes it at this moment"
		return
	}
	var o outcome
	switch st.Kind {
	case dcos.StepRun:
		o = e.run(p, st)
	case dcos.StepCommand:
		o = e.command(p, st)
	case dcos.StepRestart:
		o = e.restart(p, st)
	case dcos.StepReplace:
		o = e.replace(p, st)
	case dcos.StepRemove:
		o = e.remove(p, ph, st)
	default:
		o.fail = fmt.Sprintf("this build does not know the kind %d of the step", st.Kind)
	}
	switch {
	case o.done:
		e.set(st, dcos.StepComplete)
		st.Message = ""
		e.canary(ph)
	case o.fail != "":
		e.set(st, dcos.StepFailed)
		st.Message = cut(o.fail)
		e.waits[st] = st.Message
	default:
		e.waits[st] = o.wait
	}
}

// removed reports whether a step is about an instance that was removed. One that is still
// to be made is waited for.
func (e *engine) removed(st *dcos.Step) bool {
	if st.Kind == dcos.StepRun || st.Kind == dcos.StepRemove || e.instance(st.Pod, st.Index).row != nil {
		return false
	}
	if st.State == dcos.StepStarted || st.Kind == dcos.StepReplace {
		return true
	}
	def, err := e.defs.open(e.view, e.s.ID, e.s.Target)
	return err == nil && !slices.ContainsFunc(def.Pods, func(t PodType) bool { return t.Name == st.Pod && st.Index < t.Count })
}

func cut(s string) string { return english.Cut(s, dcos.MaxMessage) }

func (e *engine) set(st *dcos.Step, to dcos.StepState) {
	if st.State != to {
		st.State, st.Since, e.changed = to, e.now, true
	}
}

// begin records that a step has begun.
func (e *engine) begin(st *dcos.Step) {
	if st.State == dcos.StepPending {
		e.set(st, dcos.StepStarted)
		st.Attempt = max(st.Attempt, 1)
	}
}

// canary pauses a phase once the first instances have changed. Steps that had nothing to
// do have no attempt and do not count.
func (e *engine) canary(ph *dcos.Phase) {
	if ph.Canary == 0 {
		return
	}
	n := uint32(0)
	for _, st := range ph.Steps {
		if st.State.Over() && st.Attempt > 0 {
			n++
		}
	}
	if n >= ph.Canary && !over(ph) {
		ph.Paused, ph.Canary, e.changed = true, 0, true
	}
}

// completed records what a complete plan has achieved.
func (e *engine) completed(p *dcos.Plan) {
	switch p.Name {
	case PlanDeploy, PlanUpdate:
		e.s.Deployed = p.Config
	case PlanRenew:
		e.renewed()
	case PlanUninstall:
		e.wakeAt(e.now)
	}
}

// run brings an instance to the plan's configuration.
func (e *engine) run(p *dcos.Plan, st *dcos.Step) outcome {
	i := e.instance(st.Pod, st.Index)
	if e.beingReplaced(i) {
		return waitFor("it is being replaced")
	}
	m := dcos.Member{Service: e.s.ID, Pod: st.Pod, Index: st.Index, Config: p.Config}
	if i.row != nil {
		m = *i.row.App.Member
		m.Config = p.Config
	}
	want, err := e.render(m)
	if err != nil {
		return outcome{fail: err.Error()}
	}
	return e.settle(p, st, i, &want)
}

// settle brings the pod of an instance to a definition and waits until it works.
func (e *engine) settle(p *dcos.Plan, st *dcos.Step, i *instance, want *dcos.App) outcome {
	switch {
	case i.row == nil:
		e.begin(st)
		if e.touch(want.ID) {
			e.emit(state.PutApp{App: *want, Mode: state.PutCreate})
		}
		return waitFor("it is about to start")
	case i.row.Deleting:
		return waitFor("its last instance is still being removed")
	}
	differs, restarts := e.view.Differs(want)
	if differs {
		grow, err := e.view.Growth(want)
		switch {
		case errors.Is(err, dcos.ErrConflict): // only another definition helps
			return outcome{fail: err.Error()}
		case err != nil:
			return waitFor("%s", err)
		}
		if restarts {
			if why := e.consent(p, st, i); why != "" {
				return waitFor("%s", why)
			}
			e.stop(i)
			e.begin(st)
		}
		if e.touch(want.ID) {
			if grow != nil {
				e.emit(grow)
			}
			e.emit(state.PutApp{App: *want, Mode: state.PutUpdate, Force: true})
		}
		return waitFor("it is about to start with its new configuration")
	}
	if _, deploying := e.view.DeploymentOf(want.ID); i.down != "" || deploying {
		if i.down == "" {
			i.down, i.doubtful = "it starts with its new configuration", true
		}
		return waitFor("%s", i.down)
	}
	return outcome{done: true}
}

// render returns the pod of an instance.
func (e *engine) render(m dcos.Member) (dcos.App, error) {
	def, err := e.defs.open(e.view, e.s.ID, m.Config)
	if err != nil {
		return dcos.App{}, err
	}
	return def.Pod(&e.s, Instance{Member: m, Count: def.count(m.Pod)})
}

// beingReplaced reports whether a plan replaces the instance at this time.
func (e *engine) beingReplaced(i *instance) bool {
	p := e.planFor(PlanReplace)
	if p == nil {
		return false
	}
	for _, ph := range p.Phases {
		for _, st := range ph.Steps {
			if st.Kind == dcos.StepReplace && !st.State.Over() && st.Pod == i.pod && st.Index == i.index {
				return true
			}
		}
	}
	return false
}

// The pauses between attempts at a command.
const (
	firstPause = 10 * time.Second
	lastPause  = 5 * time.Minute
)

// command runs a command beside an instance and waits for its end.
func (e *engine) command(p *dcos.Plan, st *dcos.Step) outcome {
	i := e.instance(st.Pod, st.Index)
	id := commandID(e.s.ID, p, st, max(st.Attempt, 1))
	row, exists := e.view.App(id)
	if !exists {
		if at := st.Since.Add(pause(st.Attempt)); st.Message != "" && at > e.now {
			e.wakeAt(at)
			return waitFor("%s; it is tried again soon", st.Message)
		}
		if i.down != "" {
			return waitFor("%s is down: %s", i.name(), i.down)
		}
	}
	if i.row == nil || i.task == nil {
		return waitFor("%s does not run", i.name())
	}
	m := *i.row.App.Member
	m.Run = p.Run
	def, err := e.defs.open(e.view, e.s.ID, m.Config)
	if err != nil {
		return outcome{fail: err.Error()}
	}
	run := CommandRun{Name: st.Command, Run: p.Run, Params: p.Params, Started: p.StartedAt, Node: i.task.Node, Ports: i.row.App.Ports}
	if i.task.Hold != nil {
		run.Volumes = i.task.Hold.Volumes
	}
	moved := false
	if exists {
		node, volumes := placeOf(row.App)
		moved = run.Node != "" && (run.Node != node || !slices.Equal(run.Volumes, volumes))
		run.Node, run.Volumes = node, volumes
	}
	app, timeout, retries, err := def.Command(&e.s, Instance{Member: m, Count: def.count(st.Pod)}, run)
	if err != nil {
		return outcome{fail: err.Error()}
	}
	if !exists {
		for _, o := range e.commands { // an earlier attempt
			if o.Deleting && o.App.Member.Run == p.Run && o.App.Member.Pod == st.Pod && o.App.Member.Index == st.Index {
				return waitFor("%s is still being stopped", o.App.ID)
			}
		}
		app.ID = id
		e.begin(st)
		st.Message, st.Since, e.changed = "", e.now, true
		if e.touch(id) {
			e.emit(state.PutApp{App: app, Mode: state.PutCreate})
		}
		return waitFor("%s is about to start", st.Command)
	}
	if t := look(e.view, st.Pod, st.Index, row).task; moved && (t == nil || !t.EndedItself()) {
		return e.again(p, st, row, "the instance was replaced meanwhile", retries)
	}
	return e.watch(p, st, row, timeout, retries)
}

// placeOf returns where the pod of a command runs, and the volumes that it uses.
func placeOf(a *dcos.App) (node dcos.NodeID, volumes []dcos.VolumeID) {
	for _, c := range a.Constraints {
		if c.Field == dcos.FieldNode {
			node = dcos.NodeID(c.Value)
		}
	}
	for _, v := range a.Pod.Volumes {
		if v.Borrow != "" {
			volumes = append(volumes, v.Borrow)
		}
	}
	return node, volumes
}

// watch waits for the end of a command's pod, and has a failed one tried again.
func (e *engine) watch(p *dcos.Plan, st *dcos.Step, row *state.AppRow, timeout time.Duration, retries int) outcome {
	c := look(e.view, st.Pod, st.Index, row)
	t := c.task
	switch {
	case t == nil || !t.State.Terminal() || !t.EndedItself() && !t.Final: // the scheduler tries it again
		if at := st.Since.Add(timeout); timeout > 0 && t != nil && t.Goal != dcos.GoalStop {
			if at <= e.now {
				return e.again(p, st, row, "it did not end within "+timeout.String(), retries)
			}
			e.wakeAt(at)
		}
		if t != nil && t.State == dcos.TaskRunning {
			return waitFor("%s runs since %s", st.Command, t.StartedAt)
		}
		return waitFor("%s: %s", st.Command, c.down)
	case t.State == dcos.TaskFinished:
		if strings.HasSuffix(t.Message, dcos.BackupWanted) {
			e.backUp()
		}
		return outcome{done: true}
	}
	return e.again(p, st, row, failure(t), retries)
}

// backUp makes a backup due, unless the service has none, or one is already due or under way.
func (e *engine) backUp() {
	if old := e.view.ActiveSeries(e.s.ID); old != nil && old.Attempt == nil && (old.Due == 0 || old.Due > e.now) && e.touch(e.s.ID) {
		s := *old
		s.Due = e.now
		e.emit(state.PutBackups{Series: s})
	}
}

// failure returns why the task of a command has failed, without the name of its only
// container.
func failure(t *dcos.Task) string {
	if name, rest, ok := strings.Cut(t.Message, ": "); ok && strings.HasPrefix(name, "container ") {
		return rest
	}
	return cmp.Or(t.Message, t.State.String())
}

// again has a command tried again that has failed, unless that was its last attempt.
func (e *engine) again(p *dcos.Plan, st *dcos.Step, row *state.AppRow, why string, retries int) outcome {
	if t := look(e.view, st.Pod, st.Index, row).task; (t == nil || !t.EndedItself()) && !row.Deleting && e.touch(row.App.ID) {
		e.emit(state.DeleteApp{App: row.App.ID, Force: true})
	}
	why = fmt.Sprintf("%s failed on %s: %s", st.Command, InstanceName(st.Pod, st.Index), why)
	if p.Name != PlanReplace && int(st.Attempt) > retries {
		return outcome{fail: why}
	}
	// Peers that still see a lost instance are asked again and again.
	st.Attempt++
	st.Message, st.Since, e.changed = cut(why), e.now, true
	e.wakeAt(e.now.Add(pause(st.Attempt)))
	return waitFor("%s; it is tried again soon", why)
}

func pause(attempt uint32) time.Duration {
	return min(lastPause, firstPause*time.Duration(min(max(attempt, 2)-1, 100)))
}

// restart ends the process of an instance and waits for the next one.
func (e *engine) restart(p *dcos.Plan, st *dcos.Step) outcome {
	i := e.instance(st.Pod, st.Index)
	switch {
	case !i.exists() || i.task == nil:
		return waitFor("%s", i.down)
	case st.Before == "":
		if why := e.consent(p, st, i); why != "" {
			return waitFor("%s", why)
		}
		e.begin(st)
		st.Before, e.changed = "none", true
		if i.task.Live() && e.touch(i.row.App.ID) {
			st.Before = i.task.ID
			e.stop(i)
			e.emit(state.StopTasks{Tasks: []dcos.TaskID{i.task.ID}, Message: "restarted by the plan " + p.Name})
		}
		return waitFor("it is being restarted")
	case i.task.ID == st.Before && !i.task.State.Terminal():
		return waitFor("it is being stopped")
	case i.down != "":
		return waitFor("%s", i.down)
	}
	return outcome{done: true}
}

// replace gives an instance up where it is and starts it elsewhere with empty
// volumes. care frees its old volumes when it has got their data from its peers.
func (e *engine) replace(p *dcos.Plan, st *dcos.Step) outcome {
	i := e.instance(st.Pod, st.Index)
	if !i.exists() {
		return waitFor("%s", i.down)
	}
	m := *i.row.App.Member
	if st.Before == "" {
		if e.onlyCopy(i) {
			return waitFor("no other instance of its type works, so its data would be lost")
		}
		if why := e.consent(p, st, i); why != "" {
			return waitFor("%s", why)
		}
		e.begin(st)
		e.changed = true
		st.Before = "none"
		if i.task != nil {
			st.Before = i.task.ID
		}
		stillKept := m.KeepFormer && len(e.formerVolumes(i.row.App.ID, m.Fresh)) > 0
		m.Fresh, m.PreviousIP = dcos.FreshNow, e.s.Addresses[i.name()]
		if typ, _ := e.typeOf(i); typ.KeepZone && e.s.Racks[i.name()] != noZone {
			m.Zone = e.s.Racks[i.name()]
		} else {
			m.Zone = ""
		}
		m.KeepFormer = stillKept || levelOf(e.view) >= level4 && !e.mostOthersWork(i)
	}
	want, err := e.render(m)
	if err != nil {
		return outcome{fail: err.Error()}
	}
	return e.settle(p, st, i, &want)
}

// onlyCopy reports whether an instance has volumes on a machine that is still there, and
// no peer from which a replacement could get their data.
func (e *engine) onlyCopy(i *instance) bool {
	home, ok := e.view.Home(i.row.App.ID)
	if !ok || e.peerOf(i) != nil || e.missesVolumes(i) {
		return false
	}
	n, ok := e.view.Node(home.Node)
	return ok && (n.State == dcos.NodeActive || n.State == dcos.NodeSuspect)
}

// missesVolumes reports whether restored masters have found the volumes of an instance gone.
func (e *engine) missesVolumes(i *instance) bool {
	home, ok := e.view.Home(i.row.App.ID)
	return ok && new(e.view.HomeIn(home)).Has(dcos.VolumeMissing)
}

// formerVolumes returns one volume of each unused reservation of a pod whose last owner
// was placed at an index or before. Those that restored masters have found are left to an operator.
func (e *engine) formerVolumes(id dcos.AppID, upTo dcos.Epoch) []dcos.VolumeID {
	var out []dcos.VolumeID
	for r := range e.view.ReservationsOf(id) {
		for v := range e.view.VolumesOf(r.ID) {
			if v.Epoch <= upTo && v.Task == "" && !v.Dropped && !v.Finding.Has(dcos.VolumeFound) {
				out = append(out, v.ID)
				break
			}
		}
	}
	return out
}

// freeVolumes has the former volumes of a pod destroyed.
func (e *engine) freeVolumes(id dcos.AppID, upTo dcos.Epoch) {
	for _, v := range e.formerVolumes(id, upTo) {
		e.emit(state.DropVolume{ID: v}) // it drops all volumes of the reservation
	}
}

// remove ends an instance for good. Its volumes stay if an operator has skipped the
// command that hands their data over.
func (e *engine) remove(p *dcos.Plan, ph *dcos.Phase, st *dcos.Step) outcome {
	i := e.instance(st.Pod, st.Index)
	id := podID(e.s.ID, st.Pod, st.Index)
	switch {
	case i.row == nil:
		skipped := slices.ContainsFunc(ph.Steps, func(o dcos.Step) bool { return o.Kind == dcos.StepCommand && o.State == dcos.StepSkipped })
		if !e.s.KeepVolumes && !skipped {
			e.freeVolumes(id, dcos.Epoch(e.view.Index()))
		}
		return outcome{done: true}
	case i.row.Deleting:
		e.begin(st)
		return waitFor("it is being stopped")
	}
	if p.Name != PlanUninstall && p.Name != PlanFinish {
		if why := e.mayStop(i); why != "" {
			return waitFor("%s", why)
		}
		e.stop(i)
	}
	e.begin(st)
	if e.touch(id) {
		e.emit(state.DeleteApp{App: id, Force: true})
	}
	return waitFor("it is about to be stopped")
}
