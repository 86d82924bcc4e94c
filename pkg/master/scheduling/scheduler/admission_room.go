package scheduler

import (
	"fmt"
	"maps"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/capacity/scaleup"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/master/scheduling/share"
	"github.com/dcos-go/dcos/pkg/master/workloads/launch"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// room is what nodes and quotas have left under some assumption. Jobs take from it all that
// they need, or nothing.
type room struct {
	index  *placement.Index
	nodes  map[dcos.NodeID]*dcos.Node
	free   map[dcos.NodeID]resource.Set
	shares *share.Tree
}

func newRoom(shares *share.Tree) *room {
	return &room{index: placement.New(), nodes: map[dcos.NodeID]*dcos.Node{}, free: map[dcos.NodeID]resource.Set{}, shares: shares}
}

func (r *room) set(n *dcos.Node, free resource.Set) {
	r.nodes[n.ID], r.free[n.ID] = n, free
	r.index.Update(n, free)
}

// freeRoom returns the room that there is now.
func freeRoom(v state.View) *room {
	r := newRoom(share.New(v))
	for n := range v.Nodes() {
		free, _ := v.Placeable(n.ID)
		r.set(n, free)
	}
	return r
}

// roomAfterJobs returns the room that there is once everything has ended that ends by itself.
func roomAfterJobs(v state.View) *room {
	r := freeRoom(v)
	for row := range v.AllApps() {
		if m := row.App.Member; row.App.Framework != nil || !row.App.Once && (m == nil || !service.IsFinite(v, m.Service)) {
			continue
		}
		need := share.Allocated(row)
		for t := range v.TasksOf(row.App.ID) {
			if n := r.nodes[t.Node]; n != nil && t.Live() {
				r.set(n, r.free[n.ID].Plus(need))
				r.shares.Role(row.App.EffectiveRole()).Return(need)
			}
		}
	}
	return r
}

// idleRoom returns the room of a cluster on which nothing runs. Machines that are drained or
// deactivated for a while, or slow to answer, count, since they are expected back. So
// do those that pools could rent.
func idleRoom(v state.View) *room {
	r := newRoom(share.Idle(v))
	for n := range v.Nodes() {
		back := *n
		back.Deactivated = 0
		if back.State == dcos.NodeSuspect {
			back.State = dcos.NodeActive
		}
		if back.Drain != nil && !back.Drain.Remove {
			back.Drain = nil
		}
		r.set(&back, n.Total)
	}
	if v.HasPools() {
		for _, n := range scaleup.NewTemplates(v).Stock(v) {
			r.set(n, n.Total)
		}
	}
	return r
}

// lack is the first instance of a job that does not fit.
type lack struct {
	name    string
	placed  int // instances before it
	request placement.Request
	invalid error
}

// String names what is missing, the instance and its size.
func (l *lack) String() string {
	what := "room"
	if l.request.Quota != nil {
		what = "quota"
	}
	return fmt.Sprintf("%s for %s (%s cpus, %s MiB)", what, l.name, l.request.Need.CPUs, l.request.Need.Mem)
}

// claim is what a job would take of a room.
type claim struct {
	free  map[dcos.NodeID]resource.Set // what it leaves on the nodes that it uses
	taken map[*share.Role]resource.Set
}

// requestOf returns the request for the instances of one type.
func requestOf(d *service.Demand) (placement.Request, error) {
	rules, err := placement.Compile(d.Pod.Constraints)
	q := placement.NewRequest(&d.Pod, rules, launch.Needs(&d.Pod))
	if q.Placed, q.Wanted = d.Placed, len(d.Placed)+len(d.Names); !q.BestEffort {
		q.Need = d.Pod.ReservedResources()
	}
	q.Apart = apartWords(d.Pod.Member.Service)
	return q, err
}

// try places the instances of a job in the index, up to the first that does not fit.
func (r *room) try(demands []service.Demand) (claim, *lack) {
	c := claim{map[dcos.NodeID]resource.Set{}, map[*share.Role]resource.Set{}}
	placed := 0
	for i := range demands {
		d := &demands[i]
		q, err := requestOf(d)
		if err != nil {
			return c, &lack{name: d.Names[0], placed: placed, request: q, invalid: err}
		}
		role := r.shares.Role(d.Pod.EffectiveRole())
		got := r.index.Place(&q, allowed(role, q.Need, len(d.Names)))
		for _, p := range got {
			left, ok := c.free[p.Node]
			if !ok {
				left = r.free[p.Node]
			}
			c.free[p.Node] = left.Minus(q.Need)
			c.taken[role] = c.taken[role].Plus(q.Need.Amounts())
			q.Placed = append(q.Placed, p.Node)
		}
		role.TakeEach(q.Need, len(got))
		if placed += len(got); len(got) < len(d.Names) {
			q.Quota = refusal(role, q.Need)
			return c, &lack{name: d.Names[len(got)], placed: placed, request: q}
		}
	}
	return c, nil
}

// undo gives back what try has placed.
func (r *room) undo(c claim) {
	for id := range c.free {
		r.index.Update(r.nodes[id], r.free[id])
	}
	for role, taken := range c.taken {
		role.Return(taken)
	}
}

// take sets aside all that a job needs, or nothing and returns what it lacks.
func (r *room) take(demands []service.Demand) *lack {
	c, l := r.try(demands)
	if l != nil {
		r.undo(c)
		return l
	}
	maps.Copy(r.free, c.free)
	return nil
}

// has reports whether a job fits, and takes nothing.
func (r *room) has(demands []service.Demand) bool {
	c, l := r.try(demands)
	r.undo(c)
	return l == nil
}

// misfit explains why a job does not fit, or returns nil if it does.
func (r *room) misfit(id dcos.AppID, demands []service.Demand) *Misfit {
	c, l := r.try(demands)
	defer r.undo(c)
	if l == nil {
		return nil
	}
	m := &Misfit{Pod: id + "/" + dcos.AppID(l.name), Placed: l.placed}
	if l.invalid != nil {
		m.Reason = fmt.Sprintf("its constraints are invalid: %v", l.invalid)
		return m
	}
	p := r.index.Explain(&l.request)
	m.Reason = noNode(&p) + " even if nothing else runs" + obstacles(&p)
	for i := range p.Changes {
		m.Changes = append(m.Changes, Advice(&p.Changes[i]))
	}
	return m
}
