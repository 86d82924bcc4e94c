package scheduler

import (
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// placeGang is placeApp for a gang, whose members are placed all at once or not at all.
func (b *batch) placeGang(s subject, row *state.AppRow) (placed int, unplaced *resource.Set) {
	def, w := row.App, waitingOf(b.view, row, b.stopping)
	if len(w.groups) == 0 || len(w.groups[0].tasks) < int(def.Instances) {
		return 0, nil // they are being stopped
	}
	g, need, role := w.groups[0], row.Allocation(def).Need, b.shares.Role(def.EffectiveRole())
	rules, err := b.c.rulesOf(def)
	switch n := len(g.tasks); {
	case err != nil || len(b.view.MissingSecrets(def)) > 0:
		return 0, least(nil, need)
	case b.allowed(role, need, n) < n:
		return 0, &resource.Set{} // the end of any task may lift the bound
	}
	r := w.request(row, def, rules, g)
	got := b.c.index.PlaceAll(&r, len(g.tasks))
	if got == nil {
		return 0, least(nil, need)
	}
	b.took(row, role, need, got)
	first, _ := b.view.Task(g.tasks[0])
	cmd := state.PlaceGang{Run: def.Run.Run, Attempt: first.Attempt}
	for _, p := range got {
		cmd.Seats = append(cmd.Seats, state.Seat(p))
		b.picked(w, p.Node)
	}
	b.emit(s, cmd)
	return len(got), nil
}

// serveGang makes room for all members of a gang, or for none. Those that fit as it is get a claim
// too, or their room would be gone when the victims of the others have ended.
func (p *campaign) serveGang(row *state.AppRow, w *waiting, g waitingGroup) bool {
	if len(w.claimed) > 0 {
		return true
	}
	s := newSiege(p.after, p.c.index, p.tree, row, w, g)
	if s == nil {
		return false
	}
	for _, rules := range pinned(row.App, s.index.Suitable(&s.request)) {
		s = newSiege(p.after, p.c.index, sharesAfterClaims(p.after), row, w, g)
		s.request.Rules = rules
		all, ok := s.clearFor(g.tasks)
		if p.work += s.work; ok && p.bytes+weight(all) < maxBatch {
			p.emit(appSubject(row.App.ID), all)
			p.after, p.tree, p.claims = s.view, s.shares, p.claims+len(g.tasks)
			return true
		}
	}
	return false
}

// pinned returns the rules of a gang: once for each value of Within that the nodes have, bound to it.
func pinned(a *dcos.App, nodes []*dcos.Node) (out []*placement.Rules) {
	field, seen := a.Gang().Within, map[string]bool{}
	for _, n := range nodes {
		value, _ := n.Attribute(field)
		if seen[value] {
			continue
		}
		seen[value] = true
		constraints := a.Constraints
		if field != "" {
			constraints = append(slices.Clip(constraints), dcos.Constraint{Field: field, Operator: dcos.Cluster, Value: value})
		}
		if rules, err := placement.Compile(constraints); err == nil {
			out = append(out, rules)
		}
	}
	return out
}

// clearFor returns the command that gives each member of a gang a claim. It reports false if one
// would get none, or if nobody has to give way: then it is for the queue to say who goes first.
func (s *siege) clearFor(members []dcos.TaskID) (all state.All, ok bool) {
	for _, id := range members {
		c := s.best()
		if c == nil {
			return all, false
		}
		cmd := c.command(id)
		after, res, _ := s.view.Try(s.view.Time(), cmd)
		if res.Err() != nil {
			return all, false
		}
		s.record(after, c)
		all.Commands, ok = append(all.Commands, cmd), ok || len(c.victims) > 0
	}
	return all, ok
}

// redeemGang is redeem for all members of a gang.
func (b *batch) redeemGang(v state.View, row *state.AppRow) []state.Command {
	members := v.GangOf(row.App.ID)
	var drop state.All
	for _, k := range members {
		if k.Claim() != nil {
			drop.Commands = append(drop.Commands, state.DropClaim{Task: k.ID})
		}
	}
	place, coming := state.PlaceGang{Run: row.App.Run.Run, Attempt: members[0].Attempt}, false
	for _, k := range members {
		c := k.Claim()
		if c == nil {
			return []state.Command{drop}
		}
		n, known := v.Node(c.Node)
		if left, _ := v.Prospect(c.Node, nil); !known || !n.Schedulable() || !(resource.Set{}).FitsIn(left) {
			return []state.Command{drop}
		}
		seat := state.Seat{Node: c.Node}
		for _, r := range c.Need.Ports { // a member has one at most
			seat.Ports = append(seat.Ports, r.First)
		}
		place.Seats = append(place.Seats, seat)
		coming = coming || slices.ContainsFunc(slices.Collect(v.TasksOn(c.Node)), state.Vacating)
	}
	switch _, res, _ := v.Try(v.Time(), place); {
	case res.Err() == nil && len(v.MissingSecrets(row.App)) == 0:
		return []state.Command{place}
	case coming:
		return nil
	}
	return []state.Command{drop}
}
