package scaleup

import (
	"cmp"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// The limits of one plan. What is beyond them is left to the next.
const (
	maxPurchases = 200
	maxLoadBytes = 200 << 10
	lotBytes     = 8 // besides the app's id
)

// Plan returns the machines to ask for: for the work that fits neither on the nodes nor on the
// machines that are on their way, then for the pools' spare room and minimum. Work is in the order in
// which the scheduler serves it. A pool gets only the work that those of a lower order cannot take.
func Plan(v state.View, work []Work, m Options) []Purchase {
	m.Supplies = slices.DeleteFunc(slices.Clone(m.Supplies), func(s Supply) bool { return s.Machines <= 0 })
	if !slices.ContainsFunc(m.Supplies, func(s Supply) bool { return len(work) > 0 || s.AtLeast > 0 || !s.Pool.Spare.IsZero() }) {
		return nil
	}
	slices.SortStableFunc(m.Supplies, func(a, b Supply) int { return cmp.Compare(a.Pool.Order, b.Pool.Order) })
	show := NewTemplates(v)
	p := newPlanner(v, show, work, m)
	p.serve(p.work)
	if len(p.contested()) > 0 && work[0].Priority != work[len(work)-1].Priority {
		p = newPlanner(v, show, work, m)
		for _, class := range runs(p.work, func(a, b *pending) bool { return a.Priority == b.Priority }) {
			p.serve(class)
		}
	}
	if rest, changed := p.wholeOnly(work); changed {
		return Plan(v, rest, m)
	}
	if rest := p.coverGuarantees(work); len(rest) < len(work) {
		return Plan(v, rest, m)
	}
	for _, m := range p.contested() {
		m.contested = true
	}
	for i := range m.Supplies {
		p.keepSpare(i)
		p.keepMinimum(i)
	}
	return p.purchases()
}

// runs cuts a list wherever two neighbours are not alike.
func runs[T any](all []T, alike func(a, b T) bool) (out [][]T) {
	for len(all) > 0 {
		n := 1
		for n < len(all) && alike(all[0], all[n]) {
			n++
		}
		out, all = append(out, all[:n]), all[n:]
	}
	return out
}

// planner holds a cluster as it will be.
type planner struct {
	view     state.View
	show     *Templates
	supplies []Supply
	allowed  allowance // by supply
	work     []*pending
	without  dcos.NodeID // one whose room is not spare, since it is to go

	// nodes has the nodes that matter to the work, and index the machines. They are the same index if
	// a constraint counts over both.
	nodes    *placement.Index
	index    *placement.Index
	machines []*machine // on their way, and then those to ask for
	bytes    int        // of the loads
	steps    int        // that packing may still take
}

// pending is work whose Count is what has no place yet.
type pending struct {
	Work
	need vector
}

// machine is an imagined node.
type machine struct {
	node *dcos.Node
	// The rest is only set for one that is to be asked for.
	offer *offer
	load  []lot
	why   string // if it is not for its load
	// contested means that limits leave work without a place that this machine could run. The
	// scheduler's order then decides who gets it.
	contested bool
}

// lot is so many tasks of some work.
type lot struct {
	work  *pending
	count int
}

func vectorOf(s resource.Set) vector {
	return vector{float64(s.CPUs), float64(s.Mem), float64(s.Disk), float64(s.AllGPUs())}
}

func (a vector) within(b vector) bool {
	return a[0] <= b[0] && a[1] <= b[1] && a[2] <= b[2] && a[3] <= b[3]
}

// newPlanner returns a planner that has placed what fits on the nodes and on the coming machines.
func newPlanner(v state.View, show *Templates, work []Work, m Options) *planner {
	p := &planner{view: v, show: show, supplies: m.Supplies, nodes: placement.New(), index: placement.New(), steps: maxSteps}
	p.allowed.all = limit{maxPurchases, m.Hourly}
	for _, s := range m.Supplies {
		p.allowed.pools = append(p.allowed.pools, limit{s.Machines, s.Hourly})
	}
	for _, w := range work {
		w.Request.Placed = slices.Clip(w.Request.Placed)
		p.work = append(p.work, &pending{w, vectorOf(w.Request.Need)})
	}
	coming := p.coming()
	p.useNodes(coming)
	byApp := map[dcos.AppID][]*pending{}
	for _, w := range p.work {
		byApp[w.App] = append(byApp[w.App], w)
	}
	for _, c := range coming {
		m := &machine{node: c.node}
		p.machines = append(p.machines, m)
		p.show.Set(p.index, c.node)
		for _, l := range c.load {
			n := int(l.Count)
			for _, w := range byApp[l.App] {
				n -= p.put(m, w, n)
			}
		}
	}
	return p
}

// arrival is a machine that is on its way, and what it was asked for.
type arrival struct {
	node *dcos.Node
	load []dcos.Lot
}

// coming returns the machines that are on their way. So is one that has joined and has yet to get
// its load.
func (p *planner) coming() (out []arrival) {
	for r := range p.view.RentalsOf(state.AllPools) {
		pool, _ := p.view.Pool(r.Pool)
		if t, known := pool.Type(r.Type); known && r.Coming() && r.NoticeAt == 0 {
			out = append(out, arrival{p.show.Node(dcos.NodeID(r.ID), pool, &t, r.Zone), r.Load})
		} else if n, ok := p.view.NodeOfRental(r); ok && n.Schedulable() && len(r.Load) > 0 && Fresh(r, p.view.Time()) && p.unused(n.ID) {
			out = append(out, arrival{n, r.Load})
		}
	}
	return out
}

// Fresh reports whether a machine has joined so lately that its load may still wait for it.
func Fresh(r *dcos.Rental, now dcos.Time) bool {
	return r.Phase == dcos.RentalRunning && now.Sub(r.JoinedAt) < time.Minute
}

// unused reports whether a node has nothing but the apps of every node.
func (p *planner) unused(id dcos.NodeID) bool {
	for k := range p.view.TasksOn(id) {
		if row, ok := p.view.App(k.App); !ok || !row.App.EveryNode {
			return false
		}
	}
	return true
}

// useNodes places the work that has room on the nodes, or will when the tasks have ended that are
// stopping. Full nodes are left out of the index, unless a constraint counts them.
func (p *planner) useNodes(coming []arrival) {
	if len(p.work) == 0 {
		return
	}
	least, local := p.work[0].need, true
	for _, w := range p.work {
		for d := range least {
			least[d] = min(least[d], w.need[d])
		}
		local = local && w.Request.Local()
	}
	if !local {
		p.nodes = p.index
	}
	skip := map[dcos.NodeID]bool{}
	for _, c := range coming {
		skip[c.node.ID] = true
	}
	var most vector
	for n := range p.view.Nodes() {
		free, slack := p.view.Prospect(n.ID, nil)
		room := vectorOf(free)
		if skip[n.ID] || local && !(n.Schedulable() && least.within(room)) {
			continue
		}
		p.nodes.Set(n, free, slack)
		for d := range most {
			most[d] = max(most[d], room[d])
		}
	}
	for _, w := range p.work {
		if w.need.within(most) {
			w.placed(p.nodes.Place(&w.Request, min(w.Count, w.Home)))
		}
	}
}

// placed records that tasks have got a place.
func (w *pending) placed(got []placement.Placement) {
	w.Count -= len(got)
	for _, at := range got {
		w.Request.Placed = append(w.Request.Placed, at.Node)
	}
}

// put places up to n tasks on a machine, and returns how many it has placed.
func (p *planner) put(m *machine, w *pending, n int) int {
	got := p.index.PlaceAt(m.node.ID, &w.Request, min(n, w.Count))
	if w.placed(got); len(got) > 0 && m.offer != nil {
		m.load = append(m.load, lot{w, len(got)})
		p.bytes += len(w.App) + lotBytes
	}
	return len(got)
}

// serve finds machines for work, by the order of the pools.
func (p *planner) serve(work []*pending) {
	p.useGaps(p.machines, work)
	first := 0
	for _, tier := range runs(p.supplies, func(a, b Supply) bool { return a.Pool.Order == b.Pool.Order }) {
		var offers []*offer
		for i := range tier {
			offers = append(offers, p.offersOf(first+i)...)
		}
		p.buy(offers, work)
		first += len(tier)
	}
}

// useGaps places work in the room that machines have left.
func (p *planner) useGaps(machines []*machine, work []*pending) {
	for _, m := range machines {
		free, _ := p.index.Free(m.node.ID)
		for _, w := range work {
			if w.Count > 0 && p.bytes < maxLoadBytes && w.need.within(vectorOf(free)) && p.put(m, w, w.Count) > 0 {
				free, _ = p.index.Free(m.node.ID)
			}
		}
	}
}

// contested returns the machines to ask for that could run work that is left without a place.
func (p *planner) contested() (out []*machine) {
	if p.allowed.all.machines == 0 || p.bytes >= maxLoadBytes {
		return nil // the next plan continues
	}
	left := waiting(p.work)
	known := map[*offer]bool{}
	for _, m := range p.machines {
		if m.offer == nil || len(left) == 0 {
			continue
		}
		if _, ok := known[m.offer]; !ok {
			_, most := p.probe(m.offer, left)
			known[m.offer] = slices.Max(most) > 0
		}
		if known[m.offer] {
			out = append(out, m)
		}
	}
	return out
}

func waiting(work []*pending) []*pending {
	return slices.DeleteFunc(slices.Clone(work), func(w *pending) bool { return w.Count == 0 })
}
