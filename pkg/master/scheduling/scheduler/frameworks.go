package scheduler

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/share"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	// awaitRoom is how long the scheduler waits for a Room that allows for its last
	// placements. An older one would let it take what was left to it a second time.
	awaitRoom = time.Second
	// maxNeeds is how many different needs a role's Want lists.
	maxNeeds = 16
)

// sharing is what the core knows about frameworks that want the same nodes. It
// keeps its room through Reset, since that cannot be read from a view.
type sharing struct {
	room     share.Room // whole
	seen     uint64     // the round of which the last turn took what it could
	placing  bool       // the batch in flight has placements
	placed   dcos.Index // of the last batch that was applied with placements
	placedAt dcos.Time
	told     share.Demand
}

// Leave takes in what offers to frameworks leave for apps and runs.
func (c *Core) Leave(r *share.Room) {
	had := &c.sharing.room
	if r.Whole || r.Shared() != had.Shared() {
		for _, id := range c.index.Nodes() {
			c.staleNodes.push(id)
		}
		c.stuck.releaseAll()
	} else {
		for _, id := range slices.Sorted(maps.Keys(r.Nodes)) {
			c.staleNodes.push(id)
			if left, before := r.Nodes[id], had.Nodes[id]; left != nil && (before == nil || !left.FitsIn(*before)) {
				c.stuck.releaseOn(id)
			}
		}
	}
	if had.Add(r); !r.Shared() {
		c.sharing = sharing{}
	}
}

// bound returns the part of what is free on a node that is left for apps and runs.
func (s *sharing) bound(id dcos.NodeID, free resource.Set) resource.Set {
	if !s.room.Shared() {
		return free
	}
	left := s.room.Nodes[id]
	if left == nil {
		left = &resource.Set{}
	}
	ports, shares := free.Ports.Minus(free.Ports.Minus(left.Ports)), free.Shares
	free = *least(&free, *left)
	free.Ports, free.Shares = ports, shares
	return free
}

// awaits returns until when no turn is taken for want of a newer Room, or 0.
func (s *sharing) awaits(now dcos.Time) dcos.Time {
	if until := s.placedAt.Add(awaitRoom); s.room.Shared() && s.room.Index < s.placed && now >= s.placedAt && now < until {
		return until
	}
	return 0
}

// Demand returns the answer to the Rooms so far, unless it has been given already or
// a batch is in flight. It is to be called after Turn and after Done.
func (c *Core) Demand(v state.View) (share.Demand, bool) {
	s := &c.sharing
	if !s.room.Shared() || c.inFlight {
		return share.Demand{}, false
	}
	d := share.Demand{Round: s.seen, Index: s.placed, Wants: c.wants(v)}
	if d.Round == s.told.Round && d.Index == s.told.Index && slices.EqualFunc(d.Wants, s.told.Wants, share.Want.Equal) {
		return share.Demand{}, false
	}
	s.told = d
	return d, true
}

// wants returns what the apps and runs need that have found no room.
func (c *Core) wants(v state.View) []share.Want {
	needs := map[dcos.RoleID][]resource.Set{}
	for s := range c.stuck.need {
		id := dcos.AppID(s.id)
		if n, ok := c.line.lanes[s.id]; ok && s.table == state.TableRuns {
			id = n.tickets[0].app
		}
		row, ok := v.App(id)
		if !ok || v.Waiting(id) == 0 {
			continue
		}
		role, need := row.App.EffectiveRole(), row.Allocation(row.App).Need.Amounts()
		need.Shares = nil // offers have only whole GPUs
		if row.App.BestEffort() && need.IsZero() {
			continue // it waits for what is idle, not for what is free
		}
		if !slices.ContainsFunc(needs[role], need.Equal) {
			needs[role] = append(needs[role], need)
		}
	}
	var wants []share.Want
	for _, role := range slices.Sorted(maps.Keys(needs)) {
		list := needs[role]
		slices.SortFunc(list, func(a, b resource.Set) int {
			return cmp.Or(cmp.Compare(a.CPUs, b.CPUs), cmp.Compare(a.Mem, b.Mem), cmp.Compare(a.Disk, b.Disk), cmp.Compare(a.GPUs, b.GPUs))
		})
		for len(list) > maxNeeds { // the last stands for all after it
			last := len(list) - 1
			list[last-1], list = *least(&list[last-1], list[last]), list[:last]
		}
		wants = append(wants, share.Want{Role: role, Needs: list})
	}
	return wants
}
