package service

import (
	"cmp"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// A job begins in the queue: its plan to deploy has a reason and no step that has begun.
// The engine starts nothing until the scheduler has taken the reason away.
const awaitsTurn = "it waits for its turn"

// held reports whether a plan is that of a job in the queue.
func held(p *dcos.Plan) bool {
	return p.Name == PlanDeploy && p.EndedAt == 0 && p.Why != "" && len(p.Phases) > 0 &&
		!slices.ContainsFunc(p.Phases, func(ph dcos.Phase) bool { return begun(&ph) })
}

// FirstDeployment returns the plan that starts a service for the first time, nil unless it
// is under way.
func FirstDeployment(s *dcos.Service) *dcos.Plan {
	if i := slices.IndexFunc(s.Plans, func(p dcos.Plan) bool { return p.Name == PlanDeploy && p.EndedAt == 0 }); i >= 0 && s.Deployed == 0 {
		return &s.Plans[i]
	}
	return nil
}

// WhyQueued returns what a job in the queue waits for, and "" for any other service.
func WhyQueued(s *dcos.Service) string {
	if p := FirstDeployment(s); p != nil && held(p) {
		return p.Why
	}
	return ""
}

// Hold returns the command that gives a job in the queue another reason to wait, or with ""
// lets it begin.
func Hold(s *dcos.Service, why string) state.Command {
	next := clone(s)
	FirstDeployment(&next).Why = cut(why)
	return state.PutService{Service: next}
}

// Abort returns the command that makes a job fail.
func Abort(v state.View, id dcos.AppID, why string) (state.Command, error) {
	return change(v, id, "end the job", func(e *engine) error {
		def, err := e.defs.open(v, id, e.s.Target)
		if err == nil {
			e.takeDown(def, why)
		}
		return err
	})
}

// Newcomer is a job that waits in the queue, or has left it and does not run whole yet.
type Newcomer struct {
	Service *dcos.Service
	def     *Definition
}

// Newcomers finds newcomers. What it remembers only spares it work.
type Newcomers struct{ defs definitions }

// All returns the newcomers in the order of their installation.
func (n *Newcomers) All(v state.View) []Newcomer {
	var out []Newcomer
	for s := range v.Services() {
		if FirstDeployment(s) == nil {
			continue
		}
		if one, ok := n.Of(v, s); ok {
			out = append(out, one)
		}
	}
	slices.SortStableFunc(out, func(a, b Newcomer) int { return cmp.Compare(a.Service.CreatedAt, b.Service.CreatedAt) })
	return out
}

// Of returns a service as a newcomer, and false if it is no job.
func (n *Newcomers) Of(v state.View, s *dcos.Service) (Newcomer, bool) {
	if n.defs.known == nil {
		n.defs.known = make(map[definitionKey]opened)
	}
	def, err := n.defs.open(v, s.ID, s.Target)
	return Newcomer{s, def}, err == nil && def.Driver != ""
}

// Demand is the instances of one type that have no machine yet.
type Demand struct {
	Pod    dcos.App      // the first of them
	Names  []string      // of all of them
	Placed []dcos.NodeID // where the others of the type are
}

// Demands returns what the job still needs, in the order in which it starts. It leaves out a
// type that cannot be rendered, whose step will fail with the reason.
func (n Newcomer) Demands(v state.View) []Demand {
	var out []Demand
	for _, t := range n.def.Pods {
		var d Demand
		first := dcos.Member{Service: n.Service.ID, Pod: t.Name, Config: n.Service.Target}
		for index := range t.Count {
			row, _ := v.App(podID(n.Service.ID, t.Name, index))
			if i := look(v, t.Name, index, row); i.task != nil && i.task.Live() {
				d.Placed = append(d.Placed, i.task.Node)
			} else if d.Names = append(d.Names, i.name()); len(d.Names) == 1 {
				first.Index = index
			}
		}
		if len(d.Names) == 0 {
			continue
		}
		if pod, err := n.def.Pod(n.Service, Instance{Member: first, Count: t.Count}); err == nil {
			d.Pod = pod
			out = append(out, d)
		}
	}
	return out
}

// Stranded returns since when the job has had a machine for its driver and for none of its
// other instances, or 0 if that is not so.
func (n Newcomer) Stranded(v state.View) dcos.Time {
	all, _ := instances(v, n.Service.ID)
	var since dcos.Time
	driven := false
	for _, i := range all {
		switch {
		case i.task == nil:
		case i.pod == n.def.Driver && i.index == 0:
			driven = i.task.Live()
		case i.task.State != dcos.TaskWaiting || i.row.LastFailure != nil || i.row.App.BestEffort():
			return 0
		default:
			since = max(since, i.task.CreatedAt)
		}
	}
	if !driven {
		return 0
	}
	return since
}
