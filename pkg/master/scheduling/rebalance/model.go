package rebalance

import (
	"cmp"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/master/scheduling/share"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// maxEffort bounds the work of a plan, in comparisons of a task with a node.
const maxEffort = 400_000_000

// planner holds the cluster as it will be after the moves so far.
type planner struct {
	Options
	view   state.View
	now    dcos.Time
	nodes  []*node // that are not lost, by id
	byID   map[dcos.NodeID]*node
	apps   map[dcos.AppID]*group
	shares *share.Tree
	// index judges everything but amounts, which are kept here so that moves can be taken back.
	index *placement.Index

	steps     []step
	most      int // steps
	limited   bool
	effort    int // what is left
	used      int // nodes with tasks
	price     prices
	obstacles []Obstacle
}

type node struct {
	*dcos.Node
	total vec
	free  vec   // including the burst room
	burst int64 // the largest gap of its tasks
	// daemonGap is the largest gap of those that are not among tasks.
	daemonGap int64
	lendsFree bool // it has no idle figure, so it lends what is free
	ports     resource.Ranges
	tasks     []*task // except those that run on every node; the largest first, then those that arrive
	zone      string
	tier      int64

	use      load
	measured bool

	open    bool // takes tasks
	wasUsed bool
	named   bool // in Options.Empty, unless it cannot be emptied
	// fixed counts what keeps the node in use whatever else leaves: tasks that are pinned or have
	// moved here, reservations, an edge or a master.
	fixed int
}

type task struct {
	*dcos.Task
	app    *group
	at     *node
	holds  vec // where it runs
	needs  vec // where it moves to
	gap    int64
	use    load
	weight float64 // of what it holds
	pinned string  // why it cannot move
	moved  bool
}

// group is an app.
type group struct {
	row       *state.AppRow
	reach     dcos.Reach
	pinned    string
	unsettled bool // it is pinned only for the moment
	tasks     []*task

	// Set by planner.know:
	request *placement.Request
	peers   []*task // that its constraints count: its own, or those of its service's type of pod
	onHost  map[*node]int
	inZone  map[string]int
}

// step is a move.
type step struct {
	task     *task
	from, to *node
	goal     state.MoveGoal
	ports    resource.Ranges // that it takes
}

func newPlanner(v state.View, now dcos.Time, o Options) *planner {
	p := &planner{
		Options: o, view: v, now: now, byID: make(map[dcos.NodeID]*node), apps: make(map[dcos.AppID]*group),
		shares: share.New(v), index: placement.New(), effort: maxEffort,
	}
	longestID := 0
	for row := range v.Nodes() {
		if row.State == dcos.NodeLost {
			continue
		}
		n := p.addNode(row)
		for _, t := range n.tasks {
			longestID = max(longestID, len(t.ID))
		}
	}
	for m := range v.Masters() {
		if n := p.byID[m.Node]; n != nil {
			n.fixed++
		}
	}
	p.most, p.price = mostMoves(o, longestID), pricesOf(p.nodes)
	for _, n := range p.nodes {
		for _, t := range n.tasks {
			t.weight = p.price.of(&t.holds)
		}
		slices.SortStableFunc(n.tasks, largestFirst)
	}
	return p
}

func largestFirst(a, b *task) int { return cmp.Compare(b.weight, a.weight) }

func (p *planner) addNode(row *dcos.Node) *node {
	n := &node{Node: row, total: vecOf(row.Total), zone: row.Region + "\x00" + row.Zone, tier: row.Tier(), open: row.Schedulable()}
	p.nodes, p.byID[n.ID] = append(p.nodes, n), n
	for k := range p.view.TasksOn(n.ID) {
		if t := p.addTask(k, n); t != nil {
			n.tasks = append(n.tasks, t)
		}
	}
	n.readRoom(p.view)
	p.readUse(n)
	p.setPorts(n, n.ports)
	for range p.view.ReservationsOn(n.ID) {
		n.fixed++
	}
	if row.Edge != "" {
		n.fixed++
	}
	if n.wasUsed = len(n.tasks) > 0; n.wasUsed {
		p.used++
	}
	return n
}

// addTask returns nil for a task that leaves by itself, or runs on every node.
func (p *planner) addTask(k *dcos.Task, n *node) *task {
	g := p.group(k.App)
	if g.row.App.EveryNode || k.Goal == dcos.GoalStop {
		n.daemonGap = max(n.daemonGap, int64(k.Allocation().Gap()))
		return nil
	}
	t := &task{Task: k, app: g, at: n, pinned: g.pinned}
	next := g.row.Allocation(g.row.App)
	t.holds, t.needs, t.gap = vecOfAllocation(k.Allocation()), vecOfAllocation(next), int64(max(k.Allocation().Gap(), next.Gap()))
	switch {
	case t.pinned != "":
	case n.Drain != nil || n.State != dcos.NodeActive:
		t.pinned = "its node is being drained, or does not answer"
	case p.Cautious && p.now.Sub(k.StartedAt) < Settle && !p.view.Overcommitted(n.ID):
		t.pinned = "it has only just started"
	}
	if t.pinned != "" {
		n.fixed++
	}
	g.tasks = append(g.tasks, t)
	return t
}

func (p *planner) group(id dcos.AppID) *group {
	g, ok := p.apps[id]
	if ok {
		return g
	}
	row, _ := p.view.App(id) // it has a task
	g = &group{row: row, reach: row.App.Reach(), pinned: app.Pinned(row.App)}
	p.apps[id] = g
	if g.pinned == "" {
		g.pinned = app.Unsettled(p.view, row)
		g.unsettled = g.pinned != ""
	}
	if g.pinned == "" {
		if n, bound := p.shares.Role(row.App.EffectiveRole()).Fit(row.Allocation(row.App).Need); n == 0 {
			g.pinned = "there is no quota for its new instance: " + bound.Words()
		}
	}
	return g
}

// know prepares what is needed to judge the moves of an app.
func (p *planner) know(g *group) {
	if g.onHost != nil {
		return
	}
	g.onHost, g.inZone = make(map[*node]int), make(map[string]int)
	for _, t := range g.tasks {
		g.onHost[t.at]++
		g.inZone[t.at.zone]++
	}
	if r, err := app.MoveRequest(p.view, g.row); err == nil {
		r.Allocate(dcos.Allocation{})
		g.request = &r
	}
	if g.peers = g.tasks; g.request != nil && service.Apart(g.row.App) {
		g.peers, g.request.Apart = nil, "a sibling runs there"
		for row := range p.view.Members(g.row.App.Owner()) {
			if o := p.apps[row.App.ID]; o != nil && row.App.IsInstance() && row.App.Member.Pod == g.row.App.Member.Pod {
				g.peers = append(g.peers, o.tasks...)
			}
		}
	}
}

func (t *task) movable() bool { return t.pinned == "" && !t.moved }

// fits reports whether a node has the amounts for a task.
func (n *node) fits(t *task) bool { return t.fitsIn(&n.free, n.burst) }

// allowed asks placement whether a task may move to a node, and for its ports there.
func (p *planner) allowed(t *task, to *node) (resource.Ranges, bool) {
	g := t.app
	if p.know(g); g.request == nil {
		return nil, false
	}
	if to.Total.GPUs > 0 && t.at.Total.GPUs == 0 && to.Tier() >= t.at.Tier() { // placement keeps such work off GPU nodes
		return nil, false
	}
	r := g.request
	r.Placed = r.Placed[:0]
	p.effort -= 50
	if len(g.row.App.Constraints) > 0 || r.Apart != "" {
		for _, one := range g.peers {
			r.Placed = append(r.Placed, one.at.ID)
		}
		p.effort -= 10*len(r.Placed) + len(p.nodes)/8
	}
	r.Seed = uint64(len(p.steps))
	place, ok := p.index.Move(r, t.at.ID, to.ID)
	if len(place.Ports) == 0 {
		return nil, ok
	}
	return resource.PortSet(place.Ports...), ok
}

// crowds reports whether a move would spread its app less evenly than placement does.
func (p *planner) crowds(t *task, to *node) bool {
	g := t.app
	if len(g.tasks) == 1 {
		return false
	}
	p.know(g)
	return g.onHost[to] >= max(g.onHost[t.at], placement.Crowd(len(g.tasks))) ||
		to.zone != t.at.zone && g.inZone[to.zone] >= g.inZone[t.at.zone]
}

// crowding is the cost of the app's other instances on a node and in its zone. It outweighs any fit.
func (p *planner) crowding(t *task, to *node) float64 {
	g := t.app
	p.know(g)
	others := g.onHost[to] + g.inZone[to.zone]
	if to.zone == t.at.zone {
		others--
	}
	return 1000 * float64(others/placement.Crowd(len(g.tasks)))
}

// move adds a move to the plan, unless something forbids it.
func (p *planner) move(t *task, to *node, goal state.MoveGoal) bool {
	if len(p.steps) >= p.most {
		p.limited = true
		return false
	}
	if !to.fits(t) {
		return false
	}
	ports, ok := p.allowed(t, to)
	if ok {
		p.do(step{task: t, from: t.at, to: to, goal: goal, ports: ports})
	}
	return ok
}

func (p *planner) do(s step) {
	p.steps = append(p.steps, s)
	p.leave(s.task, &s.task.holds, s.task.Need.Ports)
	p.enter(s.task, s.to, &s.task.needs, s.ports)
	s.task.moved = true
	s.to.fixed++
}

// undo takes back the moves after the first n.
func (p *planner) undo(n int) {
	for _, s := range slices.Backward(p.steps[n:]) {
		p.leave(s.task, &s.task.needs, s.ports)
		p.enter(s.task, s.from, &s.task.holds, s.task.Need.Ports)
		slices.SortStableFunc(s.from.tasks, largestFirst)
		s.task.moved = false
		s.to.fixed--
	}
	p.steps = p.steps[:n]
}

func (p *planner) leave(t *task, amounts *vec, ports resource.Ranges) {
	n := t.at
	n.tasks = slices.DeleteFunc(n.tasks, func(o *task) bool { return o == t })
	n.book(amounts, -1)
	n.use = n.use.minus(t.use)
	if t.gap > 0 && t.gap == n.burst {
		n.burst = n.largestGap(nil)
	}
	if len(ports) > 0 {
		p.setPorts(n, n.ports.Union(ports))
	}
	t.app.onHost[n]--
	t.app.inZone[n.zone]--
	if len(n.tasks) == 0 {
		p.used--
	}
}

func (p *planner) enter(t *task, n *node, amounts *vec, ports resource.Ranges) {
	if len(n.tasks) == 0 {
		p.used++
	}
	t.at, n.tasks = n, append(n.tasks, t)
	n.book(amounts, 1)
	n.use, n.burst = n.use.plus(t.use), max(n.burst, t.gap)
	if len(ports) > 0 {
		p.setPorts(n, n.ports.Minus(ports))
	}
	t.app.onHost[n]++
	t.app.inZone[n.zone]++
}

func (p *planner) setPorts(n *node, free resource.Ranges) {
	n.ports = free
	p.index.Update(n.Node, resource.Set{Ports: free})
}

// wish is what a move asks of its target, beyond room and the rules of placement.
type wish struct {
	goal state.MoveGoal
	// gentle forbids targets where the app would be crowded, that would become warm, or that
	// are further from home.
	gentle bool
	accept func(*node) bool // nil accepts all
}

// candidate is a possible target.
type candidate struct {
	*node
	left float64
}

// tierCost outweighs any fit and any crowding, so that own machines come first, and pools in their order.
const tierCost = 1e6

// suits reports whether a move that nothing forces may go to a node.
func (p *planner) suits(t *task, to *node) bool {
	return to.tier <= t.at.tier && !p.crowds(t, to) && !to.warmWith(t)
}

// relocate moves a task to the node where it fits best, and reports whether there is one.
func (p *planner) relocate(t *task, w wish) bool {
	var found []candidate
	p.effort -= len(p.nodes)
	for _, n := range p.nodes {
		if !n.open || n == t.at || !n.fits(t) || !t.app.reach.Admits(n.Node) || w.accept != nil && !w.accept(n) || w.gentle && !p.suits(t, n) {
			continue
		}
		left := n.free.minus(&t.needs)
		c := candidate{n, p.price.length(&left) + tierCost*float64(n.tier)}
		if !w.gentle {
			c.left += p.crowding(t, n)
		}
		found = append(found, c)
	}
	for len(found) > 0 && p.effort > 0 {
		best := 0
		for i := range found {
			if found[i].left < found[best].left {
				best = i
			}
		}
		if p.effort -= len(found); p.move(t, found[best].node, w.goal) {
			return true
		}
		if len(p.steps) >= p.most {
			break
		}
		found = slices.Delete(found, best, best+1)
	}
	return false
}

// obstruct records an obstacle. t may be nil.
func (p *planner) obstruct(n *node, goal state.MoveGoal, t *task, words string) {
	o := Obstacle{Node: n.ID, Goal: goal, Words: words}
	if t != nil {
		o.App = t.App
	}
	p.obstacles = append(p.obstacles, o)
}
