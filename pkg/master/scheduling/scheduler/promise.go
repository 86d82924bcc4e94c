package scheduler

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/master/scheduling/share"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// promise says when and where a waiting run can start if nothing new delays it. It holds for one batch.
type promise struct {
	lane *lane
	app  dcos.AppID
	horizon
	moment
	// spare is what the run will leave on each of its nodes. It is nil while its role's limit bars it,
	// since room would then stand empty for nothing.
	spare map[dcos.NodeID]resource.Set
	gpus  bool // the run needs some, so no share of one is spare
	// quota is the roles as they will be when it has started; nil if nothing bounds its role.
	quota *share.Tree
	seen  int // how much of keeping.taken these two allow for
}

// follow takes from a promise what later placements will still hold at its time.
func (p *promise) follow(all []taken) {
	for _, t := range all[p.seen:] {
		if !t.lasting && t.by != 0 && t.by <= p.until {
			continue
		}
		if spare, ok := p.spare[t.node]; ok {
			p.spare[t.node] = spare.Minus(t.need)
		}
		if p.quota != nil {
			p.quota.Role(t.role).Take(t.need)
		}
	}
	p.seen = len(all)
}

// promise returns a promise to the first run of a lane. It returns nil if the end of other runs
// would not let it start: apps or old runs have the room, no node suits it, or it waits for something else.
func (b *batch) promise(n *lane) *promise {
	b.bind(nil, 0) // the index must show all that is free
	b.work += 1 + b.c.index.Len()/8
	first := n.tickets[0]
	row, ok := b.view.App(first.app)
	if !ok || row.App.BestEffort() || len(b.view.MissingSecrets(row.App)) > 0 {
		return nil
	}
	w := waitingOf(b.view, row, b.stopping)
	rules, err := b.c.rulesOf(row.App)
	if err != nil || len(w.groups) == 0 || len(w.claimed) > 0 {
		return nil
	}
	s := seating{batch: b, horizon: horizonOf(first.since, b.now), request: w.request(row, row.App, rules, w.groups[0])}
	count, coming := 1, 0
	if g := row.App.Gang(); g != nil {
		s.gang, count, coming = *g, len(w.groups[0].tasks), comingSeats(b.view, first.app)
	}
	s.wanted = max(0, count-coming)
	seats := s.earliest()
	if len(seats) < s.wanted {
		return nil
	}
	p := &promise{lane: n, app: first.app, horizon: s.horizon, moment: s.horizon.present(), seen: len(b.taken)}
	for _, seat := range seats[:s.wanted] {
		p.moment = p.and(seat.moment)
	}
	role, need := b.shares.Role(n.rank.role), s.request.Need
	if most, _ := role.Fit(need); most != math.MaxInt && !b.promiseQuota(p, need, count) {
		return nil
	}
	if p.order == b.now && coming == 0 && b.c.line.isClosed(n) && !b.c.backfill.barred.has(n.key) {
		return nil // it has room and quota, and has been tried in vain
	}
	if role.FitLimits(need) >= count {
		p.spare, p.gpus = s.spare(seats, p.order), need.AllGPUs() > 0
	}
	return p
}

// comingSeats returns for how many tasks of an app rented machines are on their way.
func comingSeats(v state.View, id dcos.AppID) (n int) {
	for r := range v.RentalsOf(state.AllPools) {
		if i := slices.IndexFunc(r.Load, func(l dcos.Lot) bool { return l.App == id }); i >= 0 && r.Coming() {
			n += int(r.Load[i].Count)
		}
	}
	return n
}

// seat is room for one task that a node has from a moment on.
type seat struct {
	moment
	node dcos.NodeID
}

// seating looks for the seats of one run.
type seating struct {
	*batch
	horizon horizon
	request placement.Request
	gang    dcos.Gang
	wanted  int

	fresh  map[dcos.NodeID][]ending // of this batch
	buffer []ending
}

// endings returns those of a node in order. They are valid until the next call.
func (s *seating) endings(id dcos.NodeID) []ending {
	on := s.endingsOn(id)
	all := append(append(s.buffer[:0], on.all...), s.fresh[id]...)
	if s.buffer = s.horizon.expected(all); on.burst > 0 && len(s.buffer) == len(all) {
		s.buffer[len(s.buffer)-1].need.Mem += on.burst
	}
	s.work += len(all)
	return s.buffer
}

// earliest returns the seats, in order, of the nodes that first have as many as are wanted, or none.
// These are all suitable nodes, or those that are alike as the gang asks.
func (s *seating) earliest() (best []seat) {
	if s.wanted == 0 {
		return nil
	}
	s.fresh = map[dcos.NodeID][]ending{}
	for _, t := range s.taken {
		if !t.lasting {
			s.fresh[t.node] = append(s.fresh[t.node], t.ending)
		}
	}
	var domains [][]seat
	number := map[string]int{}
	for _, node := range s.c.index.Suitable(&s.request) {
		value := ""
		if s.gang.Within != "" {
			value, _ = node.Attribute(s.gang.Within)
		}
		i, ok := number[value]
		if !ok {
			i, number[value], domains = len(domains), len(domains), append(domains, nil)
		}
		domains[i] = s.appendSeats(domains[i], node.ID)
	}
	last := s.wanted - 1
	for _, seats := range domains {
		if len(seats) <= last {
			continue
		}
		slices.SortFunc(seats, func(x, y seat) int { return cmp.Or(cmp.Compare(x.order, y.order), cmp.Compare(x.node, y.node)) })
		if best == nil || seats[last].order < best[last].order {
			best = seats
		}
	}
	return best
}

// appendSeats appends the first seats of a node, as many as the run could use.
func (s *seating) appendSeats(seats []seat, id dcos.NodeID) []seat {
	most, has, at := s.wanted, 0, s.horizon.present()
	if s.gang.Apart {
		most = 1
	}
	var freed resource.Set
	enough := func() bool {
		for now := min(most, s.c.index.Seats(id, &s.request, freed)); has < now; has++ {
			seats, s.work = append(seats, seat{at, id}), s.work+1
		}
		return has == most
	}
	if enough() {
		return seats
	}
	for _, e := range s.endings(id) {
		if freed, at = freed.Plus(e.need), s.horizon.after(at, &e); enough() {
			break
		}
	}
	return seats
}

// spare chooses among the seats that exist at a point in the order, and returns what their nodes have
// besides. It takes those that come last, so that room which is free now stays so for other runs. What
// tasks without a timeout hold is never spare, since they may be there still.
func (s *seating) spare(seats []seat, order dcos.Time) map[dcos.NodeID]resource.Set {
	end, _ := slices.BinarySearchFunc(seats, order+1, func(x seat, t dcos.Time) int { return cmp.Compare(x.order, t) })
	out := make(map[dcos.NodeID]resource.Set, s.wanted)
	for _, chosen := range seats[end-s.wanted : end] {
		left, ok := out[chosen.node]
		if !ok {
			left, _ = s.c.index.Free(chosen.node)
			for _, e := range s.endings(chosen.node) {
				if e.by != 0 && s.horizon.place(&e) <= order {
					left = left.Plus(e.need)
				}
			}
			left.Mem -= s.request.Allocation().Gap()
		}
		out[chosen.node] = left.Minus(s.request.Need)
	}
	return out
}

// promiseQuota puts a promise off until its role may have n tasks with that need, and keeps that quota.
// It reports false if the end of all runs would not be enough.
func (b *batch) promiseQuota(p *promise, need resource.Set, n int) bool {
	// Limits bind within a top-level role. What guarantees leave depends on all roles.
	top, _, _ := strings.Cut(string(p.lane.rank.role), "/")
	everybody := !b.view.Promised("").IsZero()
	var all []ending
	add := func(e ending) {
		if everybody || dcos.RoleID(top).Covers(e.role) {
			all = append(all, e)
		}
	}
	for node := range b.view.Nodes() {
		for _, e := range b.endingsOn(node.ID).all {
			add(e)
		}
	}
	p.quota = share.New(b.view)
	for _, t := range b.taken {
		if p.quota.Role(t.role).Take(t.need); !t.lasting {
			add(t.ending)
		}
	}
	b.work += b.c.index.Len() + 2*len(all)
	all = p.expected(all)
	role := p.quota.Role(p.lane.rank.role)
	come := 0
	for ; come < len(all) && (p.place(&all[come]) <= p.order || allowed(role, need, n) < n); come++ {
		if e := &all[come]; p.place(e) > p.order {
			p.moment = p.after(p.moment, e)
		}
		p.quota.Role(all[come].role).Return(all[come].need)
	}
	enough := allowed(role, need, n) == n
	for _, e := range all[:come] {
		if e.by == 0 { // as in spare
			p.quota.Role(e.role).Take(e.need)
		}
	}
	role.TakeEach(need, n)
	return enough
}
