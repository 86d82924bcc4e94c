package state

import (
	"fmt"
	"iter"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

var moveObject = object{
	rows: moveRows.kind(),
	commands: []*command{
		define(313, "begin-move", (*txn).beginMove, nil).since(4),
		define(314, "end-move", (*txn).endMove, nil).since(4),
	},
}

// Move replaces an instance by a new one on another node.
type Move struct {
	Number uint32      `cbor:"1,keyasint,omitempty"` // its position in the plan, from 0
	Task   dcos.TaskID `cbor:"2,keyasint"`
	App    dcos.AppID  `cbor:"3,keyasint"`
	From   dcos.NodeID `cbor:"4,keyasint"`
	To     dcos.NodeID `cbor:"5,keyasint"`
	Goal   MoveGoal    `cbor:"6,keyasint"`

	State     MoveState   `cbor:"7,keyasint,omitempty"`
	Successor dcos.TaskID `cbor:"8,keyasint,omitempty"`  // once it has begun
	Since     dcos.Time   `cbor:"9,keyasint,omitempty"`  // when it began or ended
	Why       string      `cbor:"10,keyasint,omitempty"` // it was skipped
}

// Ended reports whether the move was made or skipped.
func (m *Move) Ended() bool { return m.State >= MoveMade }

// MoveGoal is what a move is good for.
type MoveGoal uint8

// The goals of moves.
const (
	MoveRelieve MoveGoal = iota + 1 // its node is overcommitted
	MoveCool                        // its node is hot
	MoveSpread                      // its app is spread unevenly
	MoveEmpty                       // its node was named to be emptied
	MovePack                        // its node is not needed
	MoveRoom                        // a later move needs the room
)

var moveGoalNames = [...]string{"", "overcommitted", "hot", "spread", "empty", "pack", "room"}

// String returns the word that users see.
func (g MoveGoal) String() string { return moveGoalNames[min(int(g), len(moveGoalNames)-1)] }

// MoveState is how far a move has come.
type MoveState uint8

// The states of a move.
const (
	MovePending MoveState = iota
	MoveActive            // both instances have a node
	MoveMade
	MoveSkipped
)

var moveStateNames = [...]string{"pending", "moving", "moved", "skipped"}

// String returns the word that users see.
func (s MoveState) String() string { return moveStateNames[min(int(s), len(moveStateNames)-1)] }

// BeginMove adds the new instance of a move and places it, or does nothing. To may differ from
// the plan. The app's reconciler stops the old instance once the new one is ready.
type BeginMove struct {
	Plan  uint64      `cbor:"1,keyasint"`
	Move  uint32      `cbor:"2,keyasint,omitempty"`
	To    dcos.NodeID `cbor:"3,keyasint"`
	Ports []uint16    `cbor:"4,keyasint,omitempty"`
}

// EndMove ends a move. It was made if Why is empty, and is skipped otherwise. A new instance
// that is not ready is then stopped, provided that the old one stays.
type EndMove struct {
	Plan uint64 `cbor:"1,keyasint"`
	Move uint32 `cbor:"2,keyasint,omitempty"`
	Why  string `cbor:"3,keyasint,omitempty"`
}

func (BeginMove) isCommand() {}
func (EndMove) isCommand()   {}

func moveKey(number uint32) string { return fmt.Sprintf("%05d", number) }

// ActiveMoves yields the moves that are under way.
func (v View) ActiveMoves() iter.Seq[*Move] {
	return func(yield func(*Move) bool) {
		for _, n := range v.Rebalance().Active {
			if m, ok := moveRows.in(v.t).Get(moveKey(n)); ok && !yield(m) {
				return
			}
		}
	}
}

// MoveOf returns the move of an app that is under way, or nil. There is at most one.
func (v View) MoveOf(id dcos.AppID) *Move {
	if len(v.Rebalance().Active) == 0 {
		return nil
	}
	for m := range v.ActiveMoves() {
		if m.App == id {
			return m
		}
	}
	return nil
}

// Stays reports whether a task has a node that is not lost, and was not told to stop.
func (v View) Stays(id dcos.TaskID) bool {
	k, ok := v.Task(id)
	return ok && k.Live() && k.Goal == dcos.GoalRun && k.Unreachable == 0
}

// Ready reports whether a task runs, stays, and is not held back by its checks.
func (v View) Ready(id dcos.TaskID) bool {
	k, ok := v.Task(id)
	return ok && stageOf(k) == stageRunning
}

// openMove returns a move that has not ended, and a copy of its plan.
func (x *txn) openMove(plan uint64, number uint32) (*Rebalance, *Move, error) {
	r, err := x.runningPlan(plan)
	if err != nil {
		return nil, nil, err
	}
	m, ok := moveRows.in(x.t).Get(moveKey(number))
	if !ok || m.Ended() {
		return nil, nil, fmt.Errorf("%w: move %d of plan %d has ended", dcos.ErrConflict, number, plan)
	}
	return r, m, nil
}

func (x *txn) beginMove(c BeginMove) error {
	r, old, err := x.openMove(c.Plan, c.Move)
	if err != nil {
		return err
	}
	v := View{x.t}
	_, deploying := v.DeploymentOf(old.App)
	switch {
	case len(r.Active) >= MaxActiveMoves || v.MoveOf(old.App) != nil || deploying:
		return fmt.Errorf("%w: app %s is moving or being deployed, or too many others are moving", dcos.ErrConflict, old.App)
	case !v.Stays(old.Task) || c.To == old.From:
		return fmt.Errorf("%w: task %s has ended, or is on that node already", dcos.ErrConflict, old.Task)
	}
	row, _ := v.App(old.App) // it has a task
	if row.App.Managed() || row.App.StopFirst() {
		return fmt.Errorf("%w: the instances of app %s cannot be moved", dcos.ErrInvalid, old.App)
	}
	m := *old
	m.State, m.To, m.Since = MoveActive, c.To, x.t.time
	m.Successor = dcos.NewTaskID(m.App, row.Incarnation, row.NextOrdinal, 1)
	saved, changes := x.t.copy(), len(x.changes)
	if err = x.addTasks(AddTasks{App: m.App, Version: row.App.Version, Count: 1, First: row.NextOrdinal}); err == nil {
		err = x.place(Placement{Task: m.Successor, Node: c.To, Ports: c.Ports})
	}
	if err != nil {
		x.t, x.changes = saved, x.changes[:changes]
		return err
	}
	moveRows.put(x, &m)
	r.Active, r.ChangedAt = append(r.Active, m.Number), x.t.time
	x.putRebalance(r)
	return nil
}

func (x *txn) endMove(c EndMove) error {
	r, m, err := x.openMove(c.Plan, c.Move)
	switch {
	case err != nil:
		return err
	case len(c.Why) > dcos.MaxMessage:
		return fmt.Errorf("%w: a reason of over %d bytes", dcos.ErrInvalid, dcos.MaxMessage)
	case c.Why == "" && (m.State != MoveActive || View{x.t}.Stays(m.Task)):
		return fmt.Errorf("%w: task %s has not moved", dcos.ErrConflict, m.Task)
	}
	x.finishMove(r, m, c.Why)
	x.putRebalance(r)
	return nil
}

// finishMove ends a move as EndMove says, and counts it in r.
func (x *txn) finishMove(r *Rebalance, old *Move, why string) {
	m := *old
	m.State, m.Since, m.Why = MoveMade, x.t.time, why
	if why == "" {
		r.Made++
	} else {
		m.State = MoveSkipped
		r.Skipped++
	}
	moveRows.put(x, &m)
	if old.State != MoveActive {
		return
	}
	r.Active, r.ChangedAt = slices.DeleteFunc(r.Active, func(n uint32) bool { return n == m.Number }), x.t.time
	if v := (View{x.t}); v.Stays(m.Task) && !v.Ready(m.Successor) {
		_ = x.stopTask(m.Successor, true, "stopped: its move was given up") // fails only if it is gone
	}
}
