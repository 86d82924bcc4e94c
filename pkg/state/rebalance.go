package state

import (
	"fmt"
	"iter"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// TableRebalance holds one row, see Rebalance. TableMoves holds the moves of its plan.
const (
	TableRebalance Table = 48
	TableMoves     Table = 49
)

// The limits of a plan.
const (
	MaxMoves       = 5000
	MaxActiveMoves = 16
	MaxClosedNodes = 1000
)

// RebalanceKey is the key of the only row of TableRebalance.
const RebalanceKey = "cluster"

var (
	rebalanceRows = plain[Rebalance]{table: TableRebalance, name: "rebalance", key: func(*Rebalance) string { return RebalanceKey }}
	moveRows      = plain[Move]{table: TableMoves, name: "moves", key: func(m *Move) string { return moveKey(m.Number) }}
)

var rebalanceObject = object{
	rows: rebalanceRows.kind(),
	commands: []*command{
		define(310, "set-rebalance-policy", (*txn).setRebalancePolicy, func(SetRebalancePolicy) string { return RebalanceKey }).since(4),
		define(311, "start-rebalance", (*txn).startRebalance, func(c StartRebalance) string { return planSubject(c.After + 1) }).since(4),
		define(312, "cancel-rebalance", (*txn).cancelRebalance, func(c CancelRebalance) string { return planSubject(c.Plan) }).since(4),
	},
}

// Rebalance is the policy of rebalancing, and the newest plan. A plan is a list of moves. It
// is kept until the next one starts.
type Rebalance struct {
	Policy RebalancePolicy `cbor:"1,keyasint"`

	Plan      uint64    `cbor:"2,keyasint,omitempty"` // counts from 1
	By        string    `cbor:"3,keyasint,omitempty"` // "" is the policy
	StartedAt dcos.Time `cbor:"4,keyasint,omitempty"`
	// ChangedAt is when the plan started, or when a move last began or was made.
	ChangedAt dcos.Time `cbor:"5,keyasint,omitempty"`
	EndedAt   dcos.Time `cbor:"6,keyasint,omitempty"`
	Cancelled bool      `cbor:"7,keyasint,omitempty"`
	// Closed are the nodes that the plan has deactivated. Those that it fails to empty take
	// tasks again when it ends.
	Closed []dcos.NodeID `cbor:"8,keyasint,omitempty"`

	Moves   uint32 `cbor:"9,keyasint,omitempty"`
	Made    uint32 `cbor:"10,keyasint,omitempty"`
	Skipped uint32 `cbor:"11,keyasint,omitempty"`
	// Next is the first move that has not ended, and Active are those under way.
	Next   uint32   `cbor:"12,keyasint,omitempty"`
	Active []uint32 `cbor:"13,keyasint,omitempty"`
}

// Running reports whether the plan has moves that have not ended.
func (r *Rebalance) Running() bool { return r.Made+r.Skipped < r.Moves }

// RebalancePolicy says which plans the leader starts by itself. With the zero value it only
// relieves overcommitted nodes.
type RebalancePolicy struct {
	Pack     bool `cbor:"1,keyasint,omitempty"`
	Spread   bool `cbor:"2,keyasint,omitempty"`
	Hot      bool `cbor:"3,keyasint,omitempty"`
	NoRelief bool `cbor:"4,keyasint,omitempty"`
}

// SetRebalancePolicy replaces the policy. A plan that runs goes on.
type SetRebalancePolicy struct {
	Policy RebalancePolicy `cbor:"1,keyasint"`
}

// StartRebalance starts a plan, unless one runs or the newest is not After.
type StartRebalance struct {
	After uint64        `cbor:"1,keyasint,omitempty"`
	Moves []PlannedMove `cbor:"2,keyasint,omitempty"`
	// Close are nodes that take no new tasks from now on, so that they stay empty.
	Close []dcos.NodeID `cbor:"3,keyasint,omitempty"`
}

// PlannedMove is what a plan says about a move. The state adds the rest.
type PlannedMove struct {
	Task dcos.TaskID `cbor:"1,keyasint"`
	To   dcos.NodeID `cbor:"2,keyasint"`
	Goal MoveGoal    `cbor:"3,keyasint"`
}

// CancelRebalance skips the moves of a plan. Those whose new instance is ready are finished.
type CancelRebalance struct {
	Plan uint64 `cbor:"1,keyasint"`
}

func (SetRebalancePolicy) isCommand() {}
func (StartRebalance) isCommand()     {}
func (CancelRebalance) isCommand()    {}

func planSubject(plan uint64) string { return fmt.Sprintf("plan %d", plan) }

// Rebalance returns the policy and the newest plan. It is never nil.
func (v View) Rebalance() *Rebalance {
	if r, ok := rebalanceRows.in(v.t).Get(RebalanceKey); ok {
		return r
	}
	return &noRebalance
}

var noRebalance Rebalance

// Moves yields the moves of the newest plan in their order, from a number on.
func (v View) Moves(from uint32) iter.Seq[*Move] {
	return func(yield func(*Move) bool) {
		moveRows.in(v.t).Ascend(moveKey(from), func(_ string, m *Move) bool { return yield(m) })
	}
}

func (x *txn) setRebalancePolicy(c SetRebalancePolicy) error {
	if r := *(View{x.t}).Rebalance(); r.Policy != c.Policy {
		r.Policy = c.Policy
		rebalanceRows.put(x, &r)
	}
	return nil
}

// MayRebalance returns an error unless a plan can start.
func (v View) MayRebalance() error {
	if r := v.Rebalance(); r.Running() {
		return r.errRunning()
	}
	return v.CheckLevel(StartRebalance{})
}

func (r *Rebalance) errRunning() error {
	return fmt.Errorf("%w: plan %d is being carried out: wait for it (dcos rebalance status), or end it (dcos rebalance cancel)", dcos.ErrConflict, r.Plan)
}

func (x *txn) startRebalance(c StartRebalance) error {
	old := View{x.t}.Rebalance()
	switch {
	case old.Running():
		return old.errRunning()
	case old.Plan != c.After:
		return fmt.Errorf("%w: plan %d has been carried out in the meantime: plan again", dcos.ErrConflict, old.Plan)
	case len(c.Moves)+len(c.Close) == 0 || len(c.Moves) > MaxMoves || len(c.Close) > MaxClosedNodes:
		return fmt.Errorf("%w: a plan with %d moves that closes %d nodes, expected 1 to %d and at most %d", dcos.ErrInvalid, len(c.Moves), len(c.Close), MaxMoves, MaxClosedNodes)
	}
	moves, err := x.checkMoves(c.Moves)
	if err != nil {
		return err
	}
	for _, id := range c.Close {
		if _, err := x.memberNode(id); err != nil {
			return err
		}
	}
	r := Rebalance{Policy: old.Policy, Plan: old.Plan + 1, By: x.principal, StartedAt: x.t.time, ChangedAt: x.t.time, Moves: uint32(len(moves))}
	for _, id := range c.Close {
		if n, _ := x.memberNode(id); n.Deactivated == 0 {
			x.setDeactivated(n, x.t.time)
			r.Closed = append(r.Closed, n.ID)
		}
	}
	for n := r.Moves; n < old.Moves; n++ {
		moveRows.remove(x, moveKey(n))
	}
	for _, m := range moves {
		moveRows.put(x, m)
	}
	x.putRebalance(&r)
	return nil
}

// checkMoves returns the rows of a plan's moves.
func (x *txn) checkMoves(planned []PlannedMove) ([]*Move, error) {
	moves, seen := make([]*Move, len(planned)), make(map[dcos.TaskID]bool, len(planned))
	for i, p := range planned {
		k, ok := x.task(p.Task)
		switch {
		case !ok || k.Node == "":
			return nil, fmt.Errorf("%w: task %s does not run any more: plan again", dcos.ErrConflict, p.Task)
		case seen[k.ID] || k.Node == p.To || p.Goal < MoveRelieve || p.Goal > MoveRoom:
			return nil, fmt.Errorf("%w: task %s moves twice, to its own node, or without a goal", dcos.ErrInvalid, p.Task)
		}
		to, err := x.memberNode(p.To)
		if err != nil {
			return nil, err
		}
		seen[k.ID] = true
		moves[i] = &Move{Number: uint32(i), Task: k.ID, App: k.App, From: k.Node, To: to.ID, Goal: p.Goal}
	}
	return moves, nil
}

func (x *txn) setDeactivated(old *dcos.Node, at dcos.Time) {
	n := *old
	n.Deactivated = at
	put(x, TableNodes, &x.t.nodes, string(n.ID), &n)
}

// runningPlan returns a copy of the row if that plan runs.
func (x *txn) runningPlan(plan uint64) (*Rebalance, error) {
	r := *(View{x.t}).Rebalance()
	if r.Plan != plan || !r.Running() {
		return nil, fmt.Errorf("%w: plan %d is not being carried out", dcos.ErrConflict, plan)
	}
	r.Active = slices.Clone(r.Active)
	return &r, nil
}

func (x *txn) cancelRebalance(c CancelRebalance) error {
	r, err := x.runningPlan(c.Plan)
	if err != nil {
		return err
	}
	r.Cancelled = true
	v := View{x.t}
	for _, m := range slices.Collect(v.Moves(r.Next)) {
		// The scheduler may have decided already to stop the old instance for a ready one.
		if m.State == MovePending || m.State == MoveActive && v.Stays(m.Task) && !v.Ready(m.Successor) {
			x.finishMove(r, m, "the plan was cancelled")
		}
	}
	x.putRebalance(r)
	return nil
}

// putRebalance writes the row after the plan has started or moves have changed.
func (x *txn) putRebalance(r *Rebalance) {
	v := View{x.t}
	for m := range v.Moves(r.Next) {
		if !m.Ended() {
			break
		}
		r.Next++
	}
	if len(r.Active) == 0 {
		r.Active = nil
	}
	if !r.Running() {
		r.EndedAt = x.t.time
		x.reopen(r)
	}
	rebalanceRows.put(x, r)
}

// reopen lets the nodes take tasks again that a plan has closed and has not emptied. One that
// an operator has deactivated anew in the meantime stays closed.
func (x *txn) reopen(r *Rebalance) {
	if len(r.Closed) == 0 {
		return
	}
	v, failed := View{x.t}, make(map[dcos.NodeID]bool)
	for m := range v.Moves(0) {
		failed[m.From] = failed[m.From] || m.State == MoveSkipped && v.Stays(m.Task)
	}
	var closed []dcos.NodeID
	for _, id := range r.Closed {
		if n, ok := v.Node(id); ok && failed[id] && n.Deactivated == r.StartedAt {
			x.setDeactivated(n, 0)
		} else {
			closed = append(closed, id)
		}
	}
	r.Closed = closed
}
