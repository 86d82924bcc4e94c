package service

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// A finite service ends with the process of one instance, its driver. Packages and messages
// call it a job. The driver is kept for a while, so that its result and its logs can be read.
const (
	endedKept = 24 * time.Hour
	maxKept   = 100 // ended jobs of a package
)

// workOver takes down a finite service whose driver has ended, and uninstalls it later. It
// returns false for any other service.
func (e *engine) workOver() bool {
	if e.uninstalling() {
		return false
	}
	if p := e.finished(); p != nil {
		if at := p.StartedAt.Add(endedKept); at > e.now {
			e.wakeAt(at)
		} else {
			e.uninstall()
		}
		return true
	}
	def, err := e.defs.open(e.view, e.s.ID, e.s.Target)
	if err != nil || def.Driver == "" {
		return false
	}
	why, over := e.result(e.instance(def.Driver, 0))
	if over {
		e.takeDown(def, why)
	}
	return over
}

// takeDown starts the plan that ends a job. why is "" if the job has succeeded.
func (e *engine) takeDown(def *Definition, why string) {
	i := e.instance(def.Driver, 0)
	for j := range e.s.Plans {
		if p := &e.s.Plans[j]; p.EndedAt == 0 {
			e.end(p, "the job has ended")
		}
	}
	ph := dcos.Phase{Name: "remove", Parallel: true}
	for _, o := range e.all {
		if o != i || i.task.Live() { // on a lost machine, which must not go on with it
			ph.Steps = append(ph.Steps, dcos.Step{Kind: dcos.StepRemove, Pod: o.pod, Index: o.index})
		}
	}
	e.start(dcos.Plan{Name: PlanFinish, Config: e.s.Target, Why: cut(why), Phases: []dcos.Phase{ph}})
	e.retire(def.Config.Package)
}

// result reports whether the process of a job has ended, and why it has failed, "" if it
// has not.
func (e *engine) result(i *instance) (why string, over bool) {
	switch t := i.task; {
	case !i.exists() || t == nil:
		return "", false
	case i.row.App.Done(t):
		if t.State == dcos.TaskFinished {
			return "", true
		}
		return cmp.Or(t.Message, t.State.String()), true
	case t.Unreachable != 0 && e.lostForLong(i):
		return "its machine " + i.host() + " was lost", true
	}
	return "", false
}

// finished returns the plan that has taken down an ended job, nil if there is none.
func (e *engine) finished() *dcos.Plan { return finishOf(&e.s) }

func finishOf(s *dcos.Service) *dcos.Plan {
	if i := slices.IndexFunc(s.Plans, func(p dcos.Plan) bool { return p.Name == PlanFinish }); i >= 0 {
		return &s.Plans[i]
	}
	return nil
}

// retire uninstalls the oldest ended jobs of a package if there are too many.
func (e *engine) retire(pkg string) {
	var ended []*dcos.Service
	for s := range e.view.Services() {
		if s.ID == e.s.ID || finishOf(s) == nil || len(s.Plans) > 0 && s.Plans[len(s.Plans)-1].Name == PlanUninstall {
			continue
		}
		if cfg, ok := e.view.ServiceConfig(s.ID, s.Target); ok && cfg.Package == pkg {
			ended = append(ended, s)
		}
	}
	slices.SortFunc(ended, func(a, b *dcos.Service) int { return cmp.Compare(finishOf(b).StartedAt, finishOf(a).StartedAt) })
	for _, s := range ended[min(len(ended), maxKept-1):] {
		if cmd, err := Uninstall(e.view, s.ID, false); err == nil {
			e.emit(cmd)
		}
	}
}

// IsFinite reports whether the process of a service's instance is never started again. It
// returns false until that instance exists.
func IsFinite(v state.View, id dcos.AppID) bool {
	for row := range v.Members(id) {
		if row.App.Once && row.App.Member.Run == 0 {
			return true
		}
	}
	return false
}

func errFinite(id dcos.AppID) error {
	return fmt.Errorf("%w: %s is a job, whose work would be lost: uninstall it to end it, and start another one", dcos.ErrConflict, id)
}
