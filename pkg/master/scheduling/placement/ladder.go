package placement

import (
	"cmp"
	"slices"
)

// ladders speed up the search for a single task. A pool is all nodes of one class in
// one zone, and a ladder is a pool sorted by how much of one kind of resource is
// free. Among the nodes of a pool without an instance of the app, the best one is
// the first in the ladder that has room, unless the class is uneven. A ladder is built on first use and then
// maintained.
type ladders struct {
	pools  []pool
	poolOf map[poolKey]int32
	at     []int32   // by slot: index of its pool, or -1
	keyed  []amounts // by slot: the amounts by which the ladders sort it
	moved  []int32   // slots whose free amounts have changed since
	flag   []bool    // by slot: whether it is in moved
	limit  int       // the most pools for which ladders are used; 0 depends on the number of nodes
}

type poolKey struct{ class, zone int32 }

type pool struct {
	poolKey
	members map[int32]struct{} // slots, active or not
	rungs   [4][]int32         // by kind of resource: active slots, by free amount and rank
	built   [4]bool
}

func newLadders() ladders { return ladders{poolOf: make(map[poolKey]int32)} }

func (l *ladders) grow() {
	l.at = append(l.at, -1)
	l.keyed = append(l.keyed, amounts{})
	l.flag = append(l.flag, false)
}

// forget drops all pools. The caller must then call moveTo for every slot.
func (l *ladders) forget() {
	l.pools, l.poolOf = nil, make(map[poolKey]int32)
	for i := range l.at {
		l.at[i] = -1
	}
}

func (k *pool) drop() {
	k.built = [4]bool{}
	for i := range k.rungs {
		k.rungs[i] = k.rungs[i][:0]
	}
}

// dropLadders has all ladders built again on their next use.
func (x *Index) dropLadders() {
	for i := range x.pools {
		x.pools[i].drop()
	}
	for _, s := range x.moved {
		x.flag[s] = false
	}
	x.moved = x.moved[:0]
}

// moveTo puts a slot into a pool. It drops the ladders of the pools that it affects;
// changed reports that the slot has to be sorted in again even if it stays.
func (x *Index) moveTo(slot int32, key poolKey, changed bool) {
	at := x.at[slot]
	if at >= 0 && x.pools[at].poolKey == key {
		if changed {
			x.pools[at].drop()
		}
		return
	}
	x.leave(slot)
	at, ok := x.poolOf[key]
	if !ok {
		at = int32(len(x.pools))
		x.pools = append(x.pools, pool{poolKey: key, members: make(map[int32]struct{})})
		x.poolOf[key] = at
	}
	x.pools[at].members[slot] = struct{}{}
	x.pools[at].drop()
	x.at[slot] = at
}

func (x *Index) leave(slot int32) {
	if at := x.at[slot]; at >= 0 {
		delete(x.pools[at].members, slot)
		x.pools[at].drop()
		x.at[slot] = -1
	}
}

// setFree sets what is free on a node, ports aside. Nothing else may write x.free
// of a slot in use.
func (x *Index) setFree(slot int32, free amounts) {
	if x.free[slot] == free {
		return
	}
	x.free[slot] = free
	if !x.flag[slot] {
		x.flag[slot] = true
		x.moved = append(x.moved, slot)
	}
}

// updateLadders sorts in the slots whose free amounts have changed.
func (x *Index) updateLadders() {
	if len(x.moved)*8 > len(x.nodes) {
		x.dropLadders()
		return
	}
	for _, slot := range x.moved {
		x.flag[slot] = false
		at := x.at[slot]
		if at < 0 || x.status[slot]&statusActive == 0 {
			continue
		}
		k := &x.pools[at]
		was := x.keyed[slot]
		for kind := range k.rungs {
			if k.built[kind] && was.at(kind) != x.free[slot].at(kind) {
				i, _ := x.find(k.rungs[kind], kind, was.at(kind), x.rank[slot])
				k.rungs[kind] = slices.Delete(k.rungs[kind], i, i+1)
			}
		}
		// keyed may change only after the slot was removed from the ladders.
		x.keyed[slot] = x.free[slot]
		for kind := range k.rungs {
			if k.built[kind] && was.at(kind) != x.free[slot].at(kind) {
				i, _ := x.find(k.rungs[kind], kind, x.free[slot].at(kind), x.rank[slot])
				k.rungs[kind] = slices.Insert(k.rungs[kind], i, slot)
			}
		}
	}
	x.moved = x.moved[:0]
}

// find returns the position of an amount and a rank in a ladder.
func (x *Index) find(rungs []int32, kind int, amount int64, rank int32) (int, bool) {
	return slices.BinarySearchFunc(rungs, amount, func(slot int32, amount int64) int {
		if c := cmp.Compare(x.keyed[slot].at(kind), amount); c != 0 {
			return c
		}
		return cmp.Compare(x.rank[slot], rank)
	})
}

// ladder returns the ladder of a pool for a kind of resource. The caller must have
// called updateLadders.
func (x *Index) ladder(at int32, kind int) []int32 {
	k := &x.pools[at]
	if k.built[kind] {
		return k.rungs[kind]
	}
	rungs := k.rungs[kind][:0]
	for slot := range k.members {
		if x.status[slot]&statusActive != 0 {
			x.keyed[slot] = x.free[slot]
			rungs = append(rungs, slot)
		}
	}
	slices.SortFunc(rungs, func(a, b int32) int {
		if c := cmp.Compare(x.keyed[a].at(kind), x.keyed[b].at(kind)); c != 0 {
			return c
		}
		return cmp.Compare(x.rank[a], x.rank[b])
	})
	k.rungs[kind], k.built[kind] = rungs, true
	return rungs
}

// useLadders reports whether ladders are the fastest way to place n tasks. They are
// not if there are nearly as many pools as nodes, or so many tasks that one pass
// over all nodes is cheaper.
func (s *search) useLadders(n int) bool {
	limit := s.x.limit
	if limit == 0 {
		limit = len(s.x.order) / 8
	}
	return len(s.x.pools) <= limit && n*(4*len(s.x.pools)+len(s.hosts)+n) <= max(len(s.x.order)*2, limit)
}

// bestByLadders returns the same node as best.
func (s *search) bestByLadders() (int32, bool) {
	x := s.x
	x.updateLadders()
	best := item{slot: -1}
	offer := func(slot int32, cost int64) {
		if it := (item{cost, x.rank[slot], slot}); best.slot < 0 || it.before(best) {
			best = it
		}
	}
	consider := func(slot int32) {
		if s.hasRoom(slot) && s.fixedAllow(slot) && s.countAllow(slot) {
			offer(slot, s.cost(slot)+s.zoneCost(x.zone[slot]))
		}
	}
	for _, slot := range s.hosts {
		consider(slot)
	}
	for at := range x.pools {
		k := &x.pools[at]
		kind := int(s.dominant[k.class])
		rungs := x.ladder(int32(at), kind)
		if len(rungs) == 0 || s.uneven(&x.classes[k.class]) || !s.poolAllow(rungs[0]) {
			continue
		}
		base := x.classes[k.class].tier + s.zoneCost(k.zone)
		found, last := false, int64(-1)
		var cost, least int64
		for i, _ := x.find(rungs, kind, s.need.at(kind), -1); i < len(rungs); i++ {
			slot := rungs[i]
			if free := x.free[slot].at(kind); free != last {
				last = free
				cost = base + x.classes[k.class].leftover(kind, &x.free[slot], &s.need)
				if found && cost > least || best.slot >= 0 && cost > best.cost {
					break // the following nodes cost as much or more
				}
			}
			if s.onHost[slot] > 0 || !s.hasRoom(slot) || !s.fixedAllow(slot) || !s.countAllow(slot) {
				continue
			}
			found, least = true, cost
			offer(slot, cost)
			// Nodes with the same amount free are not better: skip them.
			beyond, _ := x.find(rungs[i:], kind, last+1, -1)
			i += beyond - 1
		}
	}
	for at := range x.pools { // last, since the best node so far often rules them out
		k := &x.pools[at]
		if c := &x.classes[k.class]; !s.uneven(c) || best.slot >= 0 && c.tier+s.leastGPUCost() > best.cost {
			continue
		}
		kind := int(s.dominant[k.class])
		rungs := x.ladder(int32(at), kind)
		first, _ := x.find(rungs, kind, s.need.at(kind), -1)
		for _, slot := range rungs[first:] {
			consider(slot)
		}
	}
	return best.slot, best.slot >= 0
}

// poolAllow reports whether the reach and the rules about zone and region allow a pool, given one
// of its slots.
func (s *search) poolAllow(slot int32) bool {
	if s.x.status[slot]&s.beyond != 0 {
		return false
	}
	for i := range s.fixed {
		if f := &s.fixed[i]; ofPool(f.field) && !f.allowed[f.of[slot]+1] {
			return false
		}
	}
	for i, t := range s.tallies {
		if ofPool(t.rule.field) && !t.allows(s.columns[i][slot]) {
			return false
		}
	}
	return true
}

func ofPool(field string) bool { return field == "@zone" || field == "@region" }
