package service

import (
	"fmt"
	"math"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// A question is a pod that runs the package's command may-stop. It belongs to no plan:
// its Member.Run is firstQuestion plus the number of refusals before it. tidy removes it
// in the first turn that does not ask, so an answer is used once, and never after
// another instance was down.
const firstQuestion = math.MaxUint32

// The pauses after a refusal.
const firstAskPause, lastAskPause = 10 * time.Second, time.Minute

// exitGoesLast is the exit code with which may-stop, from level 5 on, agrees but wants the other
// instances of a phase to go first. A primary then hands over only once.
const exitGoesLast = 75

// goesLast is that answer, and the message of a step that was put off by it. None is put off twice.
const goesLast = "it is stopped after the others"

// othersFirst reports whether the phase of a step has others that are neither over nor put off.
func othersFirst(p *dcos.Plan, st *dcos.Step) bool {
	for _, ph := range p.Phases {
		own, open := false, false
		for i := range ph.Steps {
			o := &ph.Steps[i]
			own, open = own || o == st, open || o != st && !o.State.Over() && o.Message != goesLast
		}
		if own {
			return open
		}
	}
	return false
}

// consent returns why an instance must not be stopped now, "" if it may. Unlike mayStop,
// it also asks the service. p and st are the plan and the step that stop it, if there are any.
func (e *engine) consent(p *dcos.Plan, st *dcos.Step, i *instance) (why string) {
	if why := e.mayStop(i); why != "" || i.down != "" || p != nil && p.Forced {
		return why
	}
	if p != nil && st.Message == goesLast && othersFirst(p, st) {
		return goesLast
	}
	typ, def := e.typeOf(i)
	if typ.MayStop == "" { // the update to a release with the command has the use of it
		var err error
		if def, err = e.defs.open(e.view, e.s.ID, e.s.Target); err != nil {
			return ""
		}
		if typ = def.podType(i.pod); typ.MayStop == "" {
			return ""
		}
	}
	if e.asking != nil && e.asking != i {
		return e.asking.name() + " is to be stopped first"
	}
	e.asking = i
	why, refused := e.ask(def, typ.MayStop, i)
	if why == goesLast {
		if p == nil || st.State != dcos.StepPending || !othersFirst(p, st) {
			return ""
		}
		st.Message, e.changed, e.asking = goesLast, true, nil
		e.wakeAt(e.now)
		return why
	}
	if refused {
		e.refused = append(e.refused, st)
		return "the service cannot do without it now: " + why
	}
	return why
}

// ask runs a command beside an instance until it succeeds, and then returns "" or goesLast.
// refused means that why is the answer of the service.
func (e *engine) ask(def *Definition, command string, i *instance) (why string, refused bool) {
	m := *i.row.App.Member
	m.Config = def.Config.Number
	run := CommandRun{Name: command, Run: firstQuestion, Started: e.now, Node: i.task.Node, Ports: i.row.App.Ports}
	if i.task.Hold != nil {
		run.Volumes = i.task.Hold.Volumes
	}
	app, timeout, _, err := def.Command(&e.s, Instance{Member: m}, run)
	if err != nil {
		return err.Error(), false
	}
	why = "the service is asked whether it can do without it"
	last, before := e.questions(i)
	if before != nil { // its reason is shown until the next one has an answer
		e.asked[before.App.ID] = true
		if no, _ := e.answer(def, before, timeout); no != "" {
			why, refused = no, true
		}
	}
	if last != nil {
		e.asked[last.App.ID] = true
		no, at := e.answer(def, last, timeout)
		switch {
		case at == 0:
			return why, refused
		case no == "", no == goesLast:
			return no, false
		}
		why, refused, app.Member.Run = no, true, last.App.Member.Run+1
		if at = at.Add(min(lastAskPause, firstAskPause*time.Duration(app.Member.Run-firstQuestion))); at > e.now {
			e.wakeAt(at)
			return why, refused
		}
	}
	app.ID += dcos.AppID(fmt.Sprintf("-ask-%d", e.s.Revision))
	if e.touch(app.ID) {
		e.emit(state.PutApp{App: app, Mode: state.PutCreate})
	}
	return why, refused
}

// questions returns the two newest questions about an instance; nil for one that is missing.
func (e *engine) questions(i *instance) (last, before *state.AppRow) {
	for _, row := range e.commands {
		switch m := row.App.Member; {
		case m.Run < firstQuestion || m.Pod != i.pod || m.Index != i.index || row.Deleting:
		case last == nil || m.Run > last.App.Member.Run:
			last, before = row, last
		case before == nil || m.Run > before.App.Member.Run:
			before = row
		}
	}
	return last, before
}

// answer returns when a question was answered, 0 if it is open, and why the answer is no,
// "" or goesLast if it is yes.
func (e *engine) answer(def *Definition, row *state.AppRow, timeout time.Duration) (no string, at dcos.Time) {
	t, end := look(e.view, "", 0, row).task, row.App.Version.Add(timeout)
	switch {
	case t != nil && t.State == dcos.TaskFinished:
		return "", t.EndedAt
	case t != nil && t.EndedItself() && t.Exit != nil && t.Exit.Code == exitGoesLast && def.spec.level >= level5:
		return goesLast, t.EndedAt
	case t != nil && t.State.Terminal() && (t.EndedItself() || t.Final):
		return failure(t), t.EndedAt
	case end > e.now:
		e.wakeAt(end)
		return "", 0
	}
	return "its check did not end within " + timeout.String(), end
}
