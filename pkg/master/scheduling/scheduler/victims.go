package scheduler

import (
	"cmp"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/master/scheduling/share"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// clearing is a way to make room for one task on a node.
type clearing struct {
	node    *dcos.Node
	victims []*dcos.Task // none if it is enough to wait for tasks that are stopping
	ports   []uint16
	highest dcos.Priority // of the victims
	harm    harm
	oldest  dcos.Time // when the first of them was placed
}

// command returns the command that carries the clearing out for a task.
func (c *clearing) command(id dcos.TaskID) state.Displace {
	cmd := state.Displace{Task: id, Node: c.node.ID, Ports: c.ports}
	for _, k := range c.victims {
		cmd.Victims = append(cmd.Victims, k.ID)
	}
	return cmd
}

// siege looks for the victims of the waiting tasks of one definition.
type siege struct {
	view     state.View
	index    *placement.Index // only says which nodes are suitable
	shares   *share.Tree
	role     *share.Role
	priority dcos.Priority
	request  placement.Request
	gang     bool // its members need a clearing even where they fit
	// known holds the best clearing of each node that was examined; nil if it has none.
	known     map[dcos.NodeID]*clearing
	strengths map[dcos.AppID]*strength // see strengthOf
	// work counts the nodes and tasks that were looked at.
	work int
}

// newSiege returns a siege for a group of waiting tasks, or nil if they must not displace others.
// Tasks that have a claim count as being on its node.
func newSiege(v state.View, x *placement.Index, shares *share.Tree, row *state.AppRow, w *waiting, g waitingGroup) *siege {
	def, ok := v.AppVersion(row.App.ID, g.version)
	if !ok || def.BestEffort() || def.IsCommand() || len(v.MissingSecrets(def)) > 0 {
		return nil
	}
	rules, err := placement.Compile(def.Constraints)
	if err != nil {
		return nil
	}
	s := &siege{
		view: v, index: x, shares: shares, role: shares.Role(row.App.EffectiveRole()), priority: row.App.Priority, gang: def.Gang() != nil,
		request: w.request(row, def, rules, g), known: map[dcos.NodeID]*clearing{}, strengths: map[dcos.AppID]*strength{},
	}
	s.request.Allocate(row.Demand(def))
	s.request.Placed = slices.Concat(w.placed, w.claimed)
	return s
}

// best returns the cheapest clearing for the next task. It returns nil if there is none, and if
// the task fits somewhere as it is.
func (s *siege) best() *clearing {
	if allowed(s.role, s.request.Need, 1) == 0 {
		return nil // a priority lifts no quota
	}
	nodes := s.index.Suitable(&s.request)
	s.work += s.index.Len() / 16
	for _, n := range nodes {
		if _, ok := s.known[n.ID]; ok || s.gang {
			continue
		}
		free, _ := s.view.Placeable(n.ID)
		if _, ok := s.request.Fit(n, free, s.view.Slack(n.ID)); ok {
			return nil
		}
	}
	own := make(map[dcos.NodeID]int, len(s.request.Placed))
	for _, id := range s.request.Placed {
		own[id]++
	}
	for {
		best := s.cheapest(nodes, own)
		if best == nil || s.permits(best.victims) {
			return best
		}
		delete(s.known, best.node.ID) // earlier victims have used up what their role could spare
	}
}

// cheapest returns the clearing whose most important victim is least important. Then come the
// least harm, the fewest victims, own machines before rented ones, the fewest instances of the app
// itself on the node, and the least work lost.
func (s *siege) cheapest(nodes []*dcos.Node, own map[dcos.NodeID]int) (best *clearing) {
	better := func(c *clearing) bool {
		return c != nil && (best == nil || cmp.Or(cmp.Compare(c.highest, best.highest), cmp.Compare(c.harm, best.harm), cmp.Compare(len(c.victims), len(best.victims)),
			cmp.Compare(c.node.Tier(), best.node.Tier()), cmp.Compare(own[c.node.ID], own[best.node.ID]), cmp.Compare(best.oldest, c.oldest)) < 0)
	}
	for _, n := range nodes {
		c, ok := s.known[n.ID]
		if !ok || better(c) && s.harmOf(c.victims) > c.harm { // by victims on other nodes
			c = s.clear(n)
			s.known[n.ID] = c
		}
		if better(c) {
			best = c
		}
	}
	return best
}

// suspect is a task that may have to give way.
type suspect struct {
	*dcos.Task
	priority dcos.Priority
	ready    bool
	inGang   bool
	of       *strength
}

// clear returns the best clearing of a node, or nil. It takes victims of a priority only if all of
// lower ones are not enough.
func (s *siege) clear(n *dcos.Node) *clearing {
	var all []suspect
	s.work++
	for k := range s.view.TasksOn(n.ID) {
		s.work++
		if s.view.PriorityOf(k) < s.priority && s.view.Displaceable(k) {
			all = append(all, s.suspectOf(k))
		}
	}
	slices.SortStableFunc(all, func(a, b suspect) int {
		return cmp.Or(cmp.Compare(a.priority, b.priority), cmp.Compare(b.PlacedAt, a.PlacedAt))
	})
	for end := 0; end <= len(all); end++ {
		if end > 0 && end < len(all) && all[end].priority == all[end-1].priority {
			continue
		}
		if c := s.choose(n, slices.Clone(all[:end])); c != nil {
			return c
		}
	}
	return nil
}

// choose returns a clearing with few victims from a list, which it consumes, or nil. It takes
// whoever provides most of what is lacking until the task fits, and then spares all that it can.
func (s *siege) choose(n *dcos.Node, list []suspect) *clearing {
	var victims []*dcos.Task
	for _, k := range list {
		victims = append(victims, k.Task)
	}
	if _, ok := s.fit(n, victims); !ok {
		return nil
	}
	victims, ok := s.gather(n, list)
	if s.count(victims, 1); !ok {
		return nil
	}
	return s.spare(n, victims)
}

// fewVictims is the number of victims from which a node is not surveyed anew for each.
const fewVictims = 16

// gather takes victims from a list, and counts them out, until the task fits.
func (s *siege) gather(n *dcos.Node, list []suspect) (victims []*dcos.Task, ok bool) {
	var lack resource.Set
	for {
		if len(victims) < fewVictims || len(list) == 0 || lack.IsZero() {
			free, slack := s.prospect(n, victims)
			if _, ok := s.request.Fit(n, free, slack); ok || len(list) == 0 {
				return victims, ok
			}
			lack = s.request.Lacks(free, slack)
		}
		s.work += len(list)
		i := mostUseful(list, lack)
		if k, more := list[i], append(victims, list[i].Task); s.permits(more) {
			victims, lack = more, lack.Excess(k.Need)
			k.count(-1)
		}
		list = slices.Delete(list, i, i+1)
	}
}

// spare returns the clearing without the victims that are not needed, the most important first.
func (s *siege) spare(n *dcos.Node, victims []*dcos.Task) *clearing {
	slices.SortStableFunc(victims, func(a, b *dcos.Task) int { return cmp.Compare(s.view.PriorityOf(a), s.view.PriorityOf(b)) })
	free, slack := s.prospect(n, victims)
	for i := len(victims) - 1; i >= 0 && len(victims) > 1; i-- {
		if !s.request.Lacks(free.Minus(victims[i].Need.Amounts()), slack).IsZero() {
			continue
		}
		fewer := slices.Delete(slices.Clone(victims), i, i+1)
		if _, ok := s.fit(n, fewer); ok {
			victims = fewer
			free, slack = s.prospect(n, victims)
		}
	}
	if !s.permits(victims) {
		return nil
	}
	c := &clearing{node: n, victims: victims, highest: dcos.PriorityBestEffort, harm: s.harmOf(victims), oldest: never}
	c.ports, _ = s.fit(n, victims)
	for _, k := range victims {
		c.highest, c.oldest = max(c.highest, s.view.PriorityOf(k)), min(c.oldest, k.PlacedAt)
	}
	return c
}

func (s *siege) fit(n *dcos.Node, victims []*dcos.Task) (ports []uint16, ok bool) {
	free, slack := s.prospect(n, victims)
	return s.request.Fit(n, free, slack)
}

func (s *siege) prospect(n *dcos.Node, victims []*dcos.Task) (resource.Set, dcos.Slack) {
	s.work += 1 + len(victims)
	return s.view.Prospect(n.ID, victims)
}

// mostUseful returns the index of the least harmful task that provides the largest part of what is lacking.
// Among equals it is the one with the lowest priority, then the smallest, then the first.
func mostUseful(list []suspect, lack resource.Set) (best int) {
	most := int64(-1)
	for i, k := range list {
		use := part(k.Need.CPUs, lack.CPUs) + part(k.Need.Mem, lack.Mem) + part(k.Need.Disk, lack.Disk) + part(k.Need.AllGPUs(), lack.AllGPUs())
		if k.Need.Ports.Overlaps(lack.Ports) || lack.IsZero() && len(k.Need.Ports) > 0 { // the ports that it names, or any
			use += 1 << 30
		}
		if use > 0 {
			use += int64(harmOutage-k.harm()) << 20
		}
		b := list[best]
		if use > most || use == most && k.priority == b.priority && cmp.Or(cmp.Compare(k.Need.Mem, b.Need.Mem), cmp.Compare(k.Need.CPUs, b.Need.CPUs)) < 0 {
			best, most = i, use
		}
	}
	return best
}

// part returns how many thousandths of a lack an amount covers, rounded up.
func part[T ~int64](has, lack T) int64 {
	if lack <= 0 {
		return 0
	}
	return (int64(min(has, lack))*1000 + int64(lack) - 1) / int64(lack)
}

// permits reports whether the victims' roles keep their guarantees. Otherwise the room would be
// kept for these roles, and the victims would come back to be displaced again.
func (s *siege) permits(victims []*dcos.Task) bool {
	before := s.role.KeptForOthers()
	s.give(victims, -1)
	after := s.role.KeptForOthers()
	s.give(victims, 1)
	return after.FitsIn(before)
}

// give adds what tasks book to their roles, n times.
func (s *siege) give(tasks []*dcos.Task, n int) {
	for _, k := range tasks {
		if row, ok := s.view.App(k.App); ok {
			s.shares.Role(row.App.EffectiveRole()).TakeEach(k.Need, n)
		}
	}
}

// record makes the siege go on from a view in which a clearing has been carried out.
func (s *siege) record(v state.View, c *clearing) {
	s.give(c.victims, -1)
	s.count(c.victims, -1)
	s.role.Take(s.request.Need)
	s.view, s.request.Placed = v, append(s.request.Placed, c.node.ID)
	s.request.Seed++
	s.known[c.node.ID] = s.clear(c.node)
	for _, k := range c.victims {
		if s.inGang(k) {
			clear(s.known) // its other members make room on their nodes
		}
	}
}
