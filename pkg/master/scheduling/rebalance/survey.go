package rebalance

import (
	"cmp"
	"iter"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// Exit is how the tasks of an app leave a machine that is given up, without being forced to.
type Exit uint8

// The exits.
const (
	ExitMove  Exit = iota // by moves
	ExitEnd               // they end by themselves, or their framework ends them
	ExitDrain             // by a drain, within their upgrade strategy or the rules of their service
	ExitLast              // they keep no machine, and are stopped when all others have left
	ExitNever             // app.Pinned says why
)

// ExitOf returns the exit of an app.
func ExitOf(v state.View, a *dcos.App) Exit {
	switch {
	case a.EveryNode || a.BestEffort():
		return ExitLast
	case a.Once || a.Transient() || a.IsInstance() && service.IsFinite(v, a.Owner()):
		return ExitEnd
	case app.Pinned(a) == "":
		return ExitMove
	case !a.WritesData() && (a.IsInstance() || app.OutlastsDrain(a)):
		return ExitDrain
	}
	return ExitNever
}

// Survey finds out which nodes the cluster can do without, one after the other. Unlike a plan it
// also finds room for tasks that no move will take there, because their successors will need it.
type Survey struct {
	p     *planner
	exits map[*group]Exit
	hosts map[*group]map[dcos.NodeID]bool // for apps with constraints
	vain  map[search]bool
}

// search is a search for a target. If it fails without other moves in the way, it is not repeated.
type search struct {
	app  *group
	zone string
	home bool
}

// NewSurvey begins a survey. It reads the whole cluster.
func NewSurvey(v state.View, now dcos.Time) *Survey {
	return &Survey{
		p:     newPlanner(v, now, Options{MaxMoves: state.MaxMoves}),
		exits: make(map[*group]Exit), hosts: make(map[*group]map[dcos.NodeID]bool), vain: make(map[search]bool),
	}
}

// Verdict says whether the cluster can do without a node.
type Verdict struct {
	// Needed means that it cannot. Words then say why, and App is the app that they are about, if
	// any. Otherwise they say why an instance cannot move at the moment, or are empty.
	Needed bool
	App    dcos.AppID
	Words  string
}

// Vacate tries to do without a node, and with home to put all of its work on own machines. If there
// is room, veto may still say why the node is needed. Later calls continue from the outcome.
func (s *Survey) Vacate(id dcos.NodeID, home bool, veto func() string) Verdict {
	p, n := s.p, s.p.byID[id]
	switch {
	case n == nil || n.State != dcos.NodeActive:
		return Verdict{Needed: true, Words: "its agent does not answer"}
	case n.Edge != "":
		return Verdict{Needed: true, Words: "it is in the group of edges " + n.Edge}
	}
	work, verdict := s.workOn(n)
	if verdict.Needed {
		return verdict
	}
	mark, row, open, closed := len(p.steps), n.Node, n.open, *n.Node
	closed.Deactivated = p.now
	p.setRow(n, &closed, false)
	if i := slices.IndexFunc(work, func(t *task) bool { return !s.relocate(t, home, len(p.steps) == mark) }); i >= 0 {
		verdict = Verdict{Needed: true, App: work[i].App, Words: p.nowhere()}
	} else if why := veto(); why != "" {
		verdict = Verdict{Needed: true, Words: why}
	}
	if verdict.Needed {
		p.undo(mark)
		p.setRow(n, row, open)
	}
	return verdict
}

func (p *planner) setRow(n *node, row *dcos.Node, open bool) {
	n.Node, n.open = row, open
	p.setPorts(n, n.ports)
}

// workOn returns the tasks of a node that need room elsewhere, and what stands in their way.
func (s *Survey) workOn(n *node) (work []*task, v Verdict) {
	for _, t := range n.tasks {
		g := t.app
		exit, known := s.exits[g]
		if !known {
			exit = ExitOf(s.p.view, g.row.App)
			s.exits[g] = exit
		}
		switch {
		case exit == ExitLast || g.row.App.IsCommand():
			continue
		case t.moved:
			return nil, Verdict{Needed: true, Words: "it takes in the work of other machines that are not needed"}
		case exit == ExitNever || exit == ExitMove && g.pinned != "" && !g.unsettled:
			return nil, Verdict{Needed: true, App: t.App, Words: g.pinned}
		case exit == ExitMove && t.pinned != "" && v.Words == "":
			v = Verdict{App: t.App, Words: t.pinned}
		}
		work = append(work, t)
	}
	return work, v
}

// relocate finds a task another node. first means that no other task of its node has found one yet.
func (s *Survey) relocate(t *task, home, first bool) bool {
	p, g := s.p, t.app
	key := search{g, t.at.zone, home}
	if p.know(g); s.vain[key] || g.request == nil {
		return false
	}
	hosts, known := s.hosts[g]
	if !known && len(g.row.App.Constraints) > 0 { // cheaper than having placement refuse each node
		hosts = p.index.Hosts(g.request)
		s.hosts[g], p.effort = hosts, p.effort-10*len(p.nodes)
	}
	found := p.relocate(t, wish{goal: state.MoveEmpty, accept: func(to *node) bool {
		return (!home || to.Rented == nil) && (hosts == nil || hosts[to.ID])
	}})
	s.vain[key] = first && !found
	return found
}

// Free yields the nodes that still take tasks, with what is free on them by now.
func (s *Survey) Free() iter.Seq2[*dcos.Node, dcos.Size] {
	return func(yield func(*dcos.Node, dcos.Size) bool) {
		for _, n := range s.p.nodes {
			free := dcos.Size{CPUs: resource.Scalar(max(0, n.free[cpus])), Mem: resource.Scalar(max(0, n.free[mem]-n.burst))}
			if n.open && !yield(n.Node, free) {
				return
			}
		}
	}
}

// Fill returns the largest share of any resource that is allocated on a node.
func (s *Survey) Fill(id dcos.NodeID) float64 { return cmp.Or(s.p.byID[id], &node{}).fill() }

// Plan returns the moves that can be made now off some of the nodes that were vacated.
func (s *Survey) Plan(off map[dcos.NodeID]bool) Plan {
	plan := Plan{after: s.p.view.Rebalance().Plan}
	for _, step := range s.p.steps {
		if off[step.from.ID] && step.task.pinned == "" {
			plan.add(step)
		}
	}
	return plan
}
