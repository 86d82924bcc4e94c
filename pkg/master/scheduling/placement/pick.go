package placement

import (
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// Request asks for nodes for a number of equal tasks.
type Request struct {
	// Need, Asked and BestEffort are the dcos.Allocation of each, without ports.
	Need       resource.Set
	Asked      dcos.Size
	BestEffort bool

	Ports        []dcos.PortDef   // of each
	RequirePorts bool             // the definitions' numbers are the host ports
	Rules        *Rules           // nil if there are none
	Roles        []string         // accepted roles of resources; empty accepts any
	Image        bool             // they need a node that can run images and give tasks a network
	Network      dcos.NetworkMode // which the node's firewall must not bar
	Feature      dcos.Feature     // that they need of the node's agent
	Reach        dcos.Reach       // which rented machines they may use
	Volumes      bool             // the app WritesData, which narrows its reach
	Disks        *Disks           // that the new volumes of one task need; nil if none
	Mounts       Mounts           // their network and shared volumes
	Quota        *Refusal         // why the quota allows no more tasks; nil if it does
	// Placed has the node of each instance of the app that stays where it is.
	Placed []dcos.NodeID
	// Apart allows only nodes that are not in Placed and take one task each. It says
	// why, such as "another instance of /cassandra runs there"; "" means no such rule.
	Apart string
	// Wanted is how many instances the app will have in the end. Instances are
	// spread evenly relative to it. If it is too small for those placed and asked
	// for, their number is used.
	Wanted int
	// Instances is the number that the app's definition asks for. It is less than
	// Wanted while instances are replaced.
	Instances int
	// Seed varies the choice of free ports.
	Seed uint64
}

// Refusal explains why nothing can be placed, whatever the nodes have.
type Refusal struct {
	Words string // "role dev uses 10 cpus and its limit is 10"
	Help  string // "raise the limit of role dev to 12 cpus"
}

// NewRequest returns a request for instances of an app. needs is the result of
// launch.Needs for it. For an app that may be right-sized, the caller calls Book.
func NewRequest(a *dcos.App, rules *Rules, needs dcos.Feature) Request {
	r := Request{
		Ports: a.HostPorts(), RequirePorts: a.RequirePorts, Rules: rules, Roles: a.Roles,
		Image: a.RunsInContainer(), Feature: needs, Wanted: int(a.Instances), Instances: int(a.Instances),
		Reach: a.Reach(), Volumes: a.WritesData(), Disks: DisksFor(a.VolumeMounts()), Network: a.Network,
		Mounts: Mounts{Volumes: a.NetworkVolumes(), Keeper: a.Keeper()},
	}
	r.Allocate(a.Allocation(dcos.Size{}))
	return r
}

// Allocate sets what each task takes of its node.
func (r *Request) Allocate(b dcos.Allocation) {
	r.Need, r.Asked, r.BestEffort = b.Need.Amounts(), b.Asked, b.BestEffort
}

// Allocation returns what each task takes of its node.
func (r *Request) Allocation() dcos.Allocation {
	return dcos.Allocation{Need: r.Need, Asked: r.Asked, BestEffort: r.BestEffort}
}

// barred returns the status of the nodes that keep such tasks, but get no new ones.
func (r *Request) barred() status {
	switch r.Network {
	case dcos.NetworkBridge:
		return statusNoBridge
	case dcos.NetworkOverlay:
		return statusNoOverlay
	default:
		return 0
	}
}

// Placement is the node and the host ports for one task.
type Placement struct {
	Node  dcos.NodeID
	Ports []uint16 // in the order of the definitions
}

// spread is the weight of an app's share on one host or in one zone, relative to the
// share of a node that stays free. With 16, apps of up to 16 instances are spread as
// evenly as hosts and zones allow, and larger apps are packed more and more.
const spread = 16

// search finds nodes for one request.
type search struct {
	x    *Index
	need amounts
	// gap and borrow are those of the request's allocation. slack means that one of them is set.
	gap    resource.Scalar
	borrow dcos.Size
	slack  bool
	ports  portNeed
	image  bool
	needs  dcos.Feature
	noRole bool
	onEdge bool   // only edge nodes are accepted
	beyond status // nodes with one of these bits are out of reach
	barred status // see Request.barred
	quota  *Refusal
	rules  *Rules
	disks  *Disks
	mounts Mounts
	wanted int64
	apart  string // see Request

	fixed   []fixedRule
	tallies []*tally
	columns [][]int32 // of the tallies, by slot
	fieldAt []int     // of the tallies: position in the app's list

	onHost   []int32 // by slot: instances of the app; borrowed from the index
	hosts    []int32 // slots with an instance; likewise
	inZone   []int32 // by zone: instances of the app
	dominant []int8  // by class: see class.dominant
	grain    []int64 // by class: a smaller difference in the dominant resource may not change the cost
}

type fixedRule struct {
	at      int
	field   string
	op      dcos.Operator
	of      []int32
	allowed []bool
}

func (x *Index) search(r *Request, asked int) *search {
	x.sort()
	onEdge := !acceptsAny(r.Roles) && slices.Contains(r.Roles, EdgeRole)
	s := &search{
		x: x, need: amountsOf(r.Need), ports: newPortNeed(r), image: r.Image, needs: r.Feature,
		noRole: !acceptsAny(r.Roles) && !onEdge, onEdge: onEdge, quota: r.Quota, rules: r.Rules, apart: r.Apart, disks: r.Disks, mounts: r.Mounts,
		beyond: beyond(r.Reach), barred: r.barred(), onHost: x.onHost, hosts: x.hosts, inZone: make([]int32, len(x.zoneOf)),
		dominant: make([]int8, len(x.classes)), grain: make([]int64, len(x.classes)),
	}
	s.gap, s.borrow = r.Allocation().Gap(), r.Allocation().Borrowed()
	s.slack = s.gap > 0 || s.borrow != dcos.Size{}
	for i := range x.classes {
		d := x.classes[i].dominant(s.need)
		s.dominant[i] = int8(d)
		s.grain[i] = x.classes[i].total.at(d)/1_000_000 + 1
	}
	wanted := max(r.Wanted, len(r.Placed)+asked, 1)
	s.wanted = int64(wanted)
	if r.Rules != nil {
		for i := range r.Rules.fixed {
			rule := &r.Rules.fixed[i]
			of, allowed := x.verdict(rule)
			s.fixed = append(s.fixed, fixedRule{rule.at, rule.field, rule.op, of, allowed})
		}
		for i := range r.Rules.counted {
			rule := &r.Rules.counted[i]
			c := x.column(rule.field)
			s.tallies = append(s.tallies, newTally(rule, wanted, len(c.values), s.liveValues(rule, c)))
			s.columns = append(s.columns, c.of)
			s.fieldAt = append(s.fieldAt, rule.at)
		}
	}
	for _, id := range r.Placed {
		if slot, ok := x.slots[id]; ok {
			s.add(slot)
		}
	}
	return s
}

// EdgeRole is the role of DC/OS' public agents. A request that accepts it, and no unreserved
// resources, is placed on edge nodes.
const EdgeRole = "slave_public"

// accepts reports whether the request's roles allow a node.
func (s *search) accepts(slot int32) bool {
	return !s.noRole && (!s.onEdge || s.x.status[slot]&statusEdge != 0)
}

// acceptsAny reports whether unreserved resources are accepted. The index has no
// others.
func acceptsAny(roles []string) bool {
	return len(roles) == 0 || slices.Contains(roles, "*")
}

// end returns the borrowed buffers to the index. The search must not be used
// afterwards.
func (s *search) end() {
	for _, slot := range s.hosts {
		s.onHost[slot] = 0
	}
	s.x.hosts, s.hosts = s.hosts[:0], nil
}

// add counts one more instance of the app on a node.
func (s *search) add(slot int32) {
	if s.onHost[slot] == 0 {
		s.hosts = append(s.hosts, slot)
	}
	s.onHost[slot]++
	s.inZone[s.x.zone[slot]]++
	for i, t := range s.tallies {
		if !s.x.status[slot].leaving() || t.rule.op != dcos.GroupBy {
			t.add(s.columns[i][slot])
		}
	}
}

// hasRoom reports whether a node has room for another task, whatever the rules say.
func (s *search) hasRoom(slot int32) bool {
	f := &s.x.free[slot]
	if s.need.cpus > f.cpus || s.need.mem > f.mem || s.need.disk > f.disk || s.need.gpus > f.gpus {
		return false
	}
	st := s.x.status[slot]
	return st&(statusActive|s.beyond|s.barred) == statusActive && (!s.onEdge || st&statusEdge != 0) && (!s.image || st&statusImages != 0) && s.x.has(slot, &s.needs) &&
		(s.ports.total == 0 || s.ports.fits(&s.x.ports[slot])) && s.mayJoin(slot) && (!s.slack || s.slackAllows(slot))
}

// mayJoin reports whether the instances that are on a node allow another one.
func (s *search) mayJoin(slot int32) bool { return s.apart == "" || s.onHost[slot] == 0 }

func (s *search) fixedAllow(slot int32) bool {
	for i := range s.fixed {
		f := &s.fixed[i]
		if !f.allowed[f.of[slot]+1] {
			return false
		}
	}
	return (s.disks == nil || s.disks.fit(s.x.nodes[slot])) && (s.mounts.none() || s.mounts.fit(s.x.nodes[slot]))
}

// cost returns the cost of a node: that of its tier, plus the share that would stay free,
// so that the best fit comes first, plus the app's share on the host, plus its gpuCost.
func (s *search) cost(slot int32) int64 {
	c := s.x.class[slot]
	cost := s.x.classes[c].tier + s.x.classes[c].leftover(int(s.dominant[c]), &s.x.free[slot], &s.need)
	if class := &s.x.classes[c]; s.uneven(class) {
		cost += s.gpuCost(slot, class)
	}
	if n := s.onHost[slot]; n > 0 {
		cost += spread * int64(n) * 1_000_000 / s.wanted
	}
	return cost
}

// zoneCost returns what the app's share in a zone adds to the cost of its nodes.
func (s *search) zoneCost(zone int32) int64 {
	return spread * int64(s.inZone[zone]) * 1_000_000 / s.wanted
}

// Place places up to n tasks, each on the best node after those before it. It
// subtracts what they need from what is free in the index, until the next Update of
// the node.
func (x *Index) Place(r *Request, n int) []Placement {
	if n <= 0 {
		return nil
	}
	s := x.search(r, n)
	defer s.end()
	return s.place(n, r.Seed)
}

func (s *search) place(n int, seed uint64) []Placement {
	if s.noRole || s.quota != nil {
		return nil
	}
	out := make([]Placement, 0, n)
	if best := s.finder(n); best != nil {
		for len(out) < n {
			slot, ok := best()
			if !ok {
				break
			}
			out = append(out, s.take(slot, mix(seed+uint64(len(out)))))
		}
		return out
	}
	h := s.candidates()
	for len(out) < n {
		slot, z := h.next()
		if slot < 0 {
			break
		}
		out = append(out, s.take(slot, mix(seed+uint64(len(out)))))
		h.placed(z, slot)
	}
	return out
}

// finder returns a function that finds the best node for one task. It returns nil if
// there are too many tasks to search for each.
func (s *search) finder(n int) func() (int32, bool) {
	switch {
	case s.useLadders(n):
		return s.bestByLadders
	case n == 1:
		return s.best
	}
	return nil
}

// maxPools is the most pools for which best remembers what it has seen.
const maxPools = 1 << 14

// best returns the node with the lowest cost for one task. Nodes of the same class
// and zone without an instance of the app differ only in what is free of the
// dominant resource, so one comparison is enough to skip most of them, unless the class
// is uneven.
func (s *search) best() (best int32, ok bool) {
	best, least := int32(-1), int64(0)
	plain := len(s.tallies) == 0
	zones := int32(len(s.inZone))
	var seen []int64 // by class and zone: the least free amount found plus 1, or 0
	if n := int(zones) * len(s.x.classes); n <= maxPools {
		seen = make([]int64, n)
	}
	for _, slot := range s.x.order {
		class, idle := s.x.class[slot], seen != nil && s.onHost[slot] == 0
		pool := class*zones + s.x.zone[slot]
		free := s.x.free[slot].at(int(s.dominant[class]))
		if idle && seen[pool] != 0 && !s.uneven(&s.x.classes[class]) {
			// An equal amount is not better, and an amount larger by more than
			// the grain is certainly worse.
			if more := free - (seen[pool] - 1); more == 0 || more > s.grain[class] {
				continue
			}
		}
		if !s.hasRoom(slot) || !s.fixedAllow(slot) || !plain && !s.countAllow(slot) {
			continue
		}
		if idle && (seen[pool] == 0 || free < seen[pool]-1) {
			seen[pool] = free + 1
		}
		cost := s.cost(slot) + s.zoneCost(s.x.zone[slot])
		if best < 0 || cost < least {
			best, least = slot, cost
		}
	}
	return best, best >= 0
}

func (s *search) countAllow(slot int32) bool {
	for i, t := range s.tallies {
		if !t.allows(s.columns[i][slot]) {
			return false
		}
	}
	return true
}

// Hosts returns the nodes on which such a task may run, whatever is free on them and
// whatever else runs there. It leaves out lost nodes, those being drained, and those that
// their pool has switched off.
func (x *Index) Hosts(r *Request) map[dcos.NodeID]bool {
	s := x.search(r, 0)
	defer s.end()
	out := make(map[dcos.NodeID]bool, len(x.slots))
	for id, slot := range x.slots {
		st := x.status[slot]
		if st.leaving() && x.nodes[slot].Rented.Rental == "" {
			continue
		}
		if s.accepts(slot) && st&statusKnown != 0 && st&(statusDrained|s.beyond) == 0 && (!s.image || st&statusImages != 0) &&
			x.has(slot, &s.needs) && s.fixedAllow(slot) {
			out[id] = true
		}
	}
	return out
}

// PlaceOn places one task on a node where everything except its ports is reserved for it.
// It returns false if the node takes no such task or lacks the ports.
func (x *Index) PlaceOn(id dcos.NodeID, r *Request) (Placement, bool) {
	slot, ok := x.slots[id]
	if !ok || !r.Mounts.fit(x.nodes[slot]) {
		return Placement{}, false
	}
	ports, st := newPortNeed(r), x.status[slot]
	if st&(statusActive|r.barred()) != statusActive || r.Image && st&statusImages == 0 || !x.has(slot, &r.Feature) || !ports.fits(&x.ports[slot]) {
		return Placement{}, false
	}
	return Placement{Node: id, Ports: ports.pick(&x.ports[slot], mix(r.Seed^uint64(slot)))}, true
}

// take places one task on a node.
func (s *search) take(slot int32, seed uint64) Placement {
	x := s.x
	left := x.free[slot].minus(s.need)
	if s.slack {
		slack := &x.slack[slot]
		more := slack.Widening(s.gap)
		left.mem -= more
		slack.Burst, slack.Borrowed = slack.Burst+more, slack.Borrowed.Plus(s.borrow)
	}
	if s.need.gpus > 0 {
		x.gpus[slot] = x.gpus[slot].Minus(resource.Set{}.WithGPUs(s.need.gpus))
		left.gpus = x.gpus[slot].MostGPUs()
	}
	x.setFree(slot, left)
	p := Placement{Node: x.nodes[slot].ID, Ports: s.ports.pick(&x.ports[slot], mix(seed^uint64(slot)))}
	s.add(slot)
	return p
}
