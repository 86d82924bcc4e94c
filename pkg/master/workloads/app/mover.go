package app

import (
	"cmp"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	// MoveDeadline is how long the new instance of a move may take to become ready.
	MoveDeadline = 10 * time.Minute
	// MovePatience is how long a plan may stand still before the moves that cannot begin are
	// skipped.
	MovePatience = time.Minute
	// lookAhead is how many open moves are considered at once.
	lookAhead = 256
	// lookAgain is how soon a move that cannot begin is considered again.
	lookAgain = time.Second
)

// Mover carries out the plan of rebalancing: it begins its moves and ends them. In between, the
// app's reconciler replaces the old instance as it does on a drained node. Mover implements the
// scheduler's reconciler, and finds everything in the state, so that a new leader continues.
type Mover struct {
	started bool
	watched map[dcos.AppID]bool // apps with a move under way
}

// Absorb calls due if a change may let the plan go on.
func (r *Mover) Absorb(_ state.View, ch *state.Change, due func(id string)) {
	switch ch.Table {
	case state.TableRebalance:
		due(state.RebalanceKey)
	case state.TableTasks:
		if k, ok := cmp.Or(ch.New, ch.Old).(*dcos.Task); ok && r.watched[k.App] {
			due(state.RebalanceKey)
		}
	}
}

// Due calls due at first, if a plan is running.
func (r *Mover) Due(v state.View, due func(id string)) {
	if !r.started && v.Rebalance().Running() {
		due(state.RebalanceKey)
	}
	r.started = true
}

// Reconcile returns the next commands for the plan, and when to ask again.
func (r *Mover) Reconcile(v state.View, nodes *placement.Index, _ string, now dcos.Time) (cmds []state.Command, wake dcos.Time, place bool) {
	plan := v.Rebalance()
	if r.watched = nil; !plan.Running() {
		return nil, 0, false
	}
	t := moving{view: v, nodes: nodes, plan: plan, now: now}
	r.watched = make(map[dcos.AppID]bool)
	for m := range v.ActiveMoves() {
		r.watched[m.App] = true
		t.follow(m)
	}
	if len(t.cmds) == 0 {
		t.advance()
	}
	return t.cmds, now.Add(lookAgain), false
}

// moving is one look at a plan.
type moving struct {
	view  state.View
	nodes *placement.Index
	plan  *state.Rebalance
	now   dcos.Time
	cmds  []state.Command
}

// end ends a move; see state.EndMove.
func (t *moving) end(m *state.Move, why string) {
	why = english.Cut(why, dcos.MaxMessage)
	t.cmds = append(t.cmds, state.EndMove{Plan: t.plan.Plan, Move: m.Number, Why: why})
}

// follow ends a move that is under way, if it is over.
func (t *moving) follow(m *state.Move) {
	v := t.view
	old, _ := v.Task(m.Task)
	row, exists := v.App(m.App)
	_, deploying := v.DeploymentOf(m.App)
	switch {
	case old == nil || !old.Live() || old.Unreachable != 0:
		t.end(m, "")
	case old.Goal == dcos.GoalStop: // later moves may need its room
	case !v.Stays(m.Successor):
		why := "its new instance ended or was lost"
		if k, ok := v.Task(m.Successor); ok && k.Message != "" {
			why += ": " + k.Message
		}
		t.giveUp(m, why)
	case deploying:
		t.giveUp(m, "its app was changed")
	case exists && Pinned(row.App) != "": // autoscaling changes what the upgrade strategy allows
		t.giveUp(m, Pinned(row.App))
	case t.now.Sub(m.Since) >= MoveDeadline:
		t.giveUp(m, "its app's instances were not all ready after "+span(MoveDeadline.Milliseconds()))
	}
}

// giveUp skips a move, and those that have become pointless or are likely to fail alike.
func (t *moving) giveUp(m *state.Move, why string) {
	t.end(m, why)
	for next := range t.view.Moves(t.plan.Next) {
		switch {
		case next == m || next.State != state.MovePending:
		case next.App == m.App && m.State == state.MoveActive:
			t.end(next, "an earlier move of its app has failed")
		case next.From == m.From && (m.Goal == state.MovePack || m.Goal == state.MoveEmpty):
			t.end(next, "its node cannot be emptied any more")
		}
	}
}

// advance begins the moves that need not wait for earlier ones: of the same app, from their
// target, whose room they may need, or to it, whose room they must not take.
func (t *moving) advance() {
	apps, busy := make(map[dcos.AppID]bool), make(map[dcos.NodeID]bool)
	open, room := 0, state.MaxActiveMoves-len(t.plan.Active)
	var stuck *state.Move
	var stuckWhy string
	for m := range t.view.Moves(t.plan.Next) {
		if m.Ended() {
			continue
		}
		if open++; open > lookAhead || len(t.cmds) >= room {
			break
		}
		if m.State == state.MovePending && !apps[m.App] && !busy[m.To] {
			if why := t.begin(m); why != "" && stuck == nil {
				stuck, stuckWhy = m, why
			}
		}
		apps[m.App], busy[m.From] = true, true
		busy[m.To] = busy[m.To] || m.State == state.MovePending
	}
	if stuck != nil && len(t.cmds)+len(t.plan.Active) == 0 && t.now.Sub(t.plan.ChangedAt) >= MovePatience {
		t.giveUp(stuck, stuckWhy)
	}
}

// begin begins a move, or skips it if its task is gone. Otherwise it says what is in the way.
func (t *moving) begin(m *state.Move) (why string) {
	v := t.view
	row, ok := v.App(m.App)
	if !ok || !v.Stays(m.Task) {
		t.end(m, "its task has ended")
		return ""
	}
	if why = cmp.Or(Pinned(row.App), Unsettled(v, row)); why != "" {
		return why
	}
	r, err := MoveRequest(v, row)
	if err != nil {
		return err.Error()
	}
	p, ok := t.nodes.Move(&r, m.From, m.To)
	if !ok && (m.Goal == state.MoveEmpty || m.Goal == state.MoveRelieve) { // any node will do
		p, ok = t.nodes.Move(&r, m.From, "")
	}
	if !ok {
		return "the planned node cannot take it any more"
	}
	cmd := state.BeginMove{Plan: t.plan.Plan, Move: m.Number, To: p.Node, Ports: p.Ports}
	if _, res, _ := v.Try(t.now, cmd); res.Err() != nil { // such as a quota
		return "its new instance cannot start: " + res.Err().Error()
	}
	t.cmds = append(t.cmds, cmd)
	return ""
}
