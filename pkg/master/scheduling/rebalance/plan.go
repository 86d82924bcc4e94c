// Package rebalance plans moves of instances between nodes: to relieve overcommitted and hot
// nodes, to spread apps, and to empty machines. It also decides when the policy starts a plan.
//
// Each move of a plan is feasible after those before it, with its new instance running beside
// the old one. A plan moves an instance at most once, and no goal undoes what another has
// reached. The same view and options give the same plan. The package carries nothing out:
// app.Mover does.
package rebalance

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// DefaultMoves is how many moves a plan has at most, unless the options say otherwise.
const DefaultMoves = 500

const (
	// Settle is how long an instance must have run before a cautious plan moves it, unless its node
	// is overcommitted.
	Settle = 30 * time.Minute
	// Steady is how long a node must have been back before a cautious plan spreads apps to it.
	Steady = 5 * time.Minute
)

// Options are the goals and limits of a plan. The goals are served in this order.
type Options struct {
	Relieve bool // overcommitted nodes
	// Empty names nodes to empty. Each is emptied whole or not at all, and then takes no new tasks.
	Empty  []dcos.NodeID
	Hot    bool // each hot node loses one instance
	Spread bool // apps over zones and hosts
	Pack   bool // empties the machines that are not needed

	// Tight lets packing fill nodes to the brim, and move other instances to make room.
	Tight bool
	// Cautious is for plans that nobody has looked at: see Settle, Steady and PackBelow.
	Cautious bool
	// MaxMoves is at most state.MaxMoves; 0 means DefaultMoves.
	MaxMoves int
	// Use has the nodes whose use is known.
	Use map[dcos.NodeID]Use
}

// Plan is a list of moves, and what they achieve.
type Plan struct {
	Moves []state.Move
	// UsedBefore and UsedAfter count the nodes with tasks, other than those that run on every node.
	UsedBefore, UsedAfter int
	// Emptied are the nodes that the plan empties, and named ones that are empty already.
	Emptied []dcos.NodeID
	// Obstacles say which goals are not reached, and why.
	Obstacles []Obstacle
	// Limited means that the plan would go on if it could have more moves.
	Limited bool

	after uint64
	named []dcos.NodeID // of Emptied
}

// Obstacle is why a goal is not reached on a node. App is "" if no single app is the cause.
type Obstacle struct {
	Node  dcos.NodeID
	Goal  state.MoveGoal
	App   dcos.AppID
	Words string
}

// Make plans. It takes seconds at most: on a very large cluster it may stop short of its goals.
func Make(v state.View, now dcos.Time, o Options) Plan {
	p := newPlanner(v, now, o)
	plan := Plan{UsedBefore: p.used, after: v.Rebalance().Plan}
	named := p.closeNamed()
	if o.Relieve {
		p.relieve()
	}
	for _, n := range named {
		if n.named = p.empty(n); n.named {
			plan.named = append(plan.named, n.ID)
		}
	}
	if o.Hot {
		p.cool()
	}
	if o.Spread {
		p.spread()
	}
	if o.Pack {
		p.pack()
	}
	for _, s := range p.steps {
		plan.add(s)
	}
	for _, n := range p.nodes {
		if len(n.tasks) == 0 && (n.wasUsed || n.named) {
			plan.Emptied = append(plan.Emptied, n.ID)
		}
	}
	plan.UsedAfter, plan.Obstacles, plan.Limited = p.used, p.obstacles, p.limited
	return plan
}

func (p *Plan) add(s step) {
	p.Moves = append(p.Moves, state.Move{
		Number: uint32(len(p.Moves)), Task: s.task.ID, App: s.task.App, From: s.from.ID, To: s.to.ID, Goal: s.goal,
	})
}

// Idle reports whether carrying the plan out would change nothing.
func (p *Plan) Idle() bool { return len(p.Moves)+len(p.named) == 0 }

// Start returns the command that carries the plan out. The plan must not be idle.
func (p *Plan) Start() state.StartRebalance {
	c := state.StartRebalance{After: p.after, Close: p.named}
	for _, m := range p.Moves {
		c.Moves = append(c.Moves, state.PlannedMove{Task: m.Task, To: m.To, Goal: m.Goal})
	}
	return c
}

// Digest is the same for plans that do the same.
func (p *Plan) Digest() string {
	h := fnv.New64a()
	fmt.Fprintln(h, p.named)
	for _, m := range p.Moves {
		fmt.Fprintln(h, m.Task, m.To)
	}
	return fmt.Sprintf("%010x", h.Sum64()>>24)
}

// mostMoves returns how many moves a plan may have so that it fits into a proposal.
func mostMoves(o Options, longestID int) int {
	const perMove, forNodes = 64, 64 * state.MaxClosedNodes
	return min(cmp.Or(o.MaxMoves, DefaultMoves), state.MaxMoves, (state.MaxProposal-forNodes)/(longestID+perMove))
}
