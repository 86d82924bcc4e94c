// Package placement chooses nodes for tasks. It filters all nodes, scores those
// that remain, and explains why a task fits on none.
//
// The same nodes and request always give the same answer. The index subtracts what
// it has placed on a node until the node is updated, but reserves nothing: the
// state does, when it applies the placements. Everything in the index can be
// rebuilt from a state.View.
package placement

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// Index holds the nodes in columns, so that searching them is fast. Every node has
// a slot, its position in the columns. An Index must not be used by several
// goroutines at once.
type Index struct {
	slots  map[dcos.NodeID]int32
	spare  []int32 // slots of removed nodes
	rented int     // how many nodes are

	// By slot.
	nodes  []*dcos.Node // nil if the slot is spare
	class  []int32
	zone   []int32
	free   []amounts
	gpus   []resource.Set // only the GPUs of what is free
	slack  []dcos.Slack
	ports  []portSet
	status []status

	ladders // for single tasks

	classes  []class
	classOf  map[class]int32
	zoneOf   map[string]int32
	order    []int32            // slots, ordered by node id
	rank     []int32            // by slot: position in order
	sorted   bool               // order and rank are up to date
	columns  map[string]*column // by field; cleared when a field of a node changes
	verdicts map[verdictKey][]bool
	onHost   []int32 // buffer of the current search; all 0 between searches
	hosts    []int32 // likewise; empty between searches
}

// amounts is a resource.Set without ports. gpus is its MostGPUs, which tells whether a task fits.
type amounts struct {
	cpus, mem, disk, gpus resource.Scalar
}

func amountsOf(s resource.Set) amounts { return amounts{s.CPUs, s.Mem, s.Disk, s.MostGPUs()} }

// class is what nodes of the same size and abilities have in common.
type class struct {
	total     amounts
	isolation dcos.Isolation
	features  uint32 // of the agent
	tier      int64  // what the nodes' pool adds to their cost
}

func classOf(n *dcos.Node) class {
	return class{amountsOf(n.Total), n.Isolation, n.Features(), n.Tier() * tierCost}
}

// has reports whether the agent of a node has a feature.
func (x *Index) has(slot int32, f *dcos.Feature) bool {
	return f.Since == 0 || f.In(x.classes[x.class[slot]].features)
}

// status says which kinds of tasks a node takes.
type status uint16

const (
	statusActive    status = 1 << iota // takes new tasks
	statusImages                       // runs images
	statusKnown                        // is not lost, so GROUP_BY counts its values
	statusAway                         // takes no new tasks because it is not active
	statusDrained                      // takes no new tasks because it is being drained
	statusEdge                         // is in a group of edges
	statusClosed                       // takes no new tasks because it is deactivated
	statusRented                       // is a machine of a pool
	statusSpot                         // may be taken back
	statusNoBridge                     // its firewall bars tasks on a bridge
	statusNoOverlay                    // and those on the overlay
)

// column holds the values of one field for all nodes.
type column struct {
	of     []int32 // by slot: index into values, or -1 if the node lacks the field
	values []string
	live   int // number of values on nodes that are not lost
}

// verdictKey identifies a constraint that depends on the node alone.
type verdictKey struct {
	field string
	op    dcos.Operator
	value string
}

// maxColumns is how many columns and how many verdicts are cached. If there are
// more, the cache is cleared.
const maxColumns = 256

// New returns an empty index.
func New() *Index {
	return &Index{
		slots: make(map[dcos.NodeID]int32), classOf: make(map[class]int32), zoneOf: make(map[string]int32),
		columns: make(map[string]*column), verdicts: make(map[verdictKey][]bool), ladders: newLadders(),
	}
}

// Len returns the number of nodes.
func (x *Index) Len() int { return len(x.slots) }

// Nodes returns the ids of the nodes, in order.
func (x *Index) Nodes() []dcos.NodeID { return slices.Sorted(maps.Keys(x.slots)) }

// Free returns what is free on a node according to the index, without ports.
func (x *Index) Free(id dcos.NodeID) (resource.Set, bool) {
	s, ok := x.slots[id]
	if !ok {
		return resource.Set{}, false
	}
	f := x.free[s]
	return resource.Set{CPUs: f.cpus, Mem: f.mem, Disk: f.disk, GPUs: x.gpus[s].GPUs, Shares: x.gpus[s].Shares}, true
}

// Update is Set for a node without slack.
func (x *Index) Update(n *dcos.Node, free resource.Set) { x.Set(n, free, dcos.Slack{}) }

// Set adds or replaces a node, what is free on it, and its slack. That undoes the effect
// of earlier placements on the node. The row must not change afterwards.
func (x *Index) Set(n *dcos.Node, free resource.Set, slack dcos.Slack) {
	s, ok := x.slots[n.ID]
	if !ok {
		s = x.newSlot()
		x.slots[n.ID] = s
		x.sorted = false
	}
	x.setFree(s, amountsOf(free))
	x.gpus[s] = resource.Set{GPUs: free.GPUs, Shares: free.Shares}
	x.slack[s] = slack
	x.ports[s] = newPortSet(free.Ports, NamedPorts(n))
	if old := x.nodes[s]; old == n {
		return
	} else if old == nil || !sameFields(old, n) {
		clear(x.columns)
		clear(x.verdicts)
	}
	x.nodes[s] = n
	x.class[s] = x.intern(classOf(n))
	x.zone[s] = x.internZone(zoneName(n))
	st := statusOf(n)
	x.moveTo(s, poolKey{x.class[s], x.zone[s]}, st != x.status[s])
	x.setStatus(s, st)
	if limit := 2*len(x.nodes) + 1024; len(x.classes) > limit || len(x.zoneOf) > limit || len(x.pools) > limit {
		x.compact()
	}
}

// servicePorts are the ports on which edges may have to listen for apps.
var servicePorts = resource.Ranges{{First: 10_000, Last: 20_000}}

// NamedPorts returns the ports of a node that tasks get only by number. On an edge node the
// service ports are among them, unless it offers no others.
func NamedPorts(n *dcos.Node) resource.Ranges {
	if n.Edge == "" {
		return n.Named
	}
	if all := n.Named.Union(servicePorts); len(n.Total.Ports.Minus(all)) > 0 {
		return all
	}
	return n.Named
}

// Remove removes a node.
func (x *Index) Remove(id dcos.NodeID) {
	s, ok := x.slots[id]
	if !ok {
		return
	}
	delete(x.slots, id)
	x.leave(s)
	x.setStatus(s, 0)
	x.nodes[s], x.ports[s], x.free[s] = nil, portSet{}, amounts{}
	x.spare = append(x.spare, s)
	x.sorted = false
	clear(x.columns)
	clear(x.verdicts)
}

func (x *Index) newSlot() int32 {
	if n := len(x.spare); n > 0 {
		s := x.spare[n-1]
		x.spare = x.spare[:n-1]
		return s
	}
	x.nodes = append(x.nodes, nil)
	x.class = append(x.class, 0)
	x.zone = append(x.zone, 0)
	x.free = append(x.free, amounts{})
	x.gpus = append(x.gpus, resource.Set{})
	x.slack = append(x.slack, dcos.Slack{})
	x.ports = append(x.ports, portSet{})
	x.status = append(x.status, 0)
	x.onHost = append(x.onHost, 0)
	x.ladders.grow()
	return int32(len(x.nodes) - 1)
}

func (x *Index) intern(c class) int32 {
	i, ok := x.classOf[c]
	if !ok {
		i = int32(len(x.classes))
		x.classes = append(x.classes, c)
		x.classOf[c] = i
	}
	return i
}

func (x *Index) internZone(name string) int32 {
	i, ok := x.zoneOf[name]
	if !ok {
		i = int32(len(x.zoneOf))
		x.zoneOf[name] = i
	}
	return i
}

// compact drops the classes and zones without nodes. Otherwise nodes that keep
// changing theirs would fill the memory.
func (x *Index) compact() {
	x.classes, x.classOf, x.zoneOf = nil, make(map[class]int32), make(map[string]int32)
	x.ladders.forget()
	for s, n := range x.nodes {
		if n != nil {
			x.class[s] = x.intern(classOf(n))
			x.zone[s] = x.internZone(zoneName(n))
			x.moveTo(int32(s), poolKey{x.class[s], x.zone[s]}, true)
		}
	}
}

func zoneName(n *dcos.Node) string { return n.Region + "\x00" + n.Zone }

func statusOf(n *dcos.Node) status {
	var st status
	if n.Schedulable() {
		st |= statusActive
	}
	if n.State != dcos.NodeActive {
		st |= statusAway
	}
	if n.Drain != nil {
		st |= statusDrained
	}
	if n.Deactivated != 0 {
		st |= statusClosed
	}
	if n.State != dcos.NodeLost {
		st |= statusKnown
	}
	if n.Isolation.RunsImages() {
		st |= statusImages
	}
	if n.Firewall.Bars(dcos.NetworkBridge) {
		st |= statusNoBridge
	}
	if n.Firewall.Bars(dcos.NetworkOverlay) || n.NoOverlay != "" {
		st |= statusNoOverlay
	}
	if n.Edge != "" {
		st |= statusEdge
	}
	if n.Rented != nil {
		st |= statusRented
	}
	if n.Spot() {
		st |= statusSpot
	}
	return st
}

// sameFields reports whether both rows are the same for all constraints.
func sameFields(a, b *dcos.Node) bool {
	if a.Hostname != b.Hostname || a.Region != b.Region || a.Zone != b.Zone || a.Pool() != b.Pool() ||
		(a.State == dcos.NodeLost) != (b.State == dcos.NodeLost) || len(a.Attributes) != len(b.Attributes) {
		return false
	}
	for k, v := range a.Attributes {
		if w, ok := b.Attributes[k]; !ok || v != w {
			return false
		}
	}
	return true
}

// sort brings order and rank up to date.
func (x *Index) sort() {
	if x.sorted {
		return
	}
	x.order = x.order[:0]
	for s, n := range x.nodes {
		if n != nil {
			x.order = append(x.order, int32(s))
		}
	}
	slices.SortFunc(x.order, func(a, b int32) int { return strings.Compare(string(x.nodes[a].ID), string(x.nodes[b].ID)) })
	x.rank = slices.Grow(x.rank[:0], len(x.nodes))[:len(x.nodes)]
	for i, s := range x.order {
		x.rank[s] = int32(i)
	}
	x.dropLadders() // they depend on the rank
	x.sorted = true
}

// column returns the values of a field.
func (x *Index) column(field string) *column {
	if c, ok := x.columns[field]; ok {
		return c
	}
	if len(x.columns) >= maxColumns {
		clear(x.columns)
		clear(x.verdicts)
	}
	c := &column{of: make([]int32, len(x.nodes))}
	ids := make(map[string]int32)
	var live []bool
	for _, s := range x.order {
		n := x.nodes[s]
		value, has := n.Attribute(field)
		if !has {
			c.of[s] = -1
			continue
		}
		id, known := ids[value]
		if !known {
			id = int32(len(c.values))
			ids[value] = id
			c.values = append(c.values, value)
			live = append(live, false)
		}
		c.of[s] = id
		live[id] = live[id] || x.status[s]&statusKnown != 0
	}
	for _, l := range live {
		if l {
			c.live++
		}
	}
	x.columns[field] = c
	return c
}

// verdict returns for each value of a field whether a fixed rule allows it.
// allowed[of[slot]+1] is the answer for a slot: the first element is for nodes
// without the field.
func (x *Index) verdict(r *rule) (of []int32, allowed []bool) {
	c := x.column(r.field)
	key := verdictKey{r.field, r.op, r.value}
	v, ok := x.verdicts[key]
	if !ok {
		if len(x.verdicts) >= maxColumns {
			clear(x.verdicts)
		}
		v = make([]bool, len(c.values)+1)
		v[0] = r.allows("", false)
		for i, value := range c.values {
			v[i+1] = r.allows(value, true)
		}
		x.verdicts[key] = v
	}
	return c.of, v
}

func (a amounts) minus(b amounts) amounts {
	return amounts{a.cpus - b.cpus, a.mem - b.mem, a.disk - b.disk, a.gpus - b.gpus}
}

// perMillion returns part as a share of whole, in millionths.
func perMillion[T ~int64](part, whole T) int64 {
	if whole <= 0 {
		return 0
	}
	return int64(part) * 1_000_000 / int64(whole)
}

// dominant returns the kind of resource of which the need takes the largest share
// of a node: 0 for cpus, 1 for mem, 2 for disk, 3 for gpus.
func (c *class) dominant(need amounts) int {
	shares := [4]int64{
		perMillion(need.cpus, c.total.cpus), perMillion(need.mem, c.total.mem),
		perMillion(need.disk, c.total.disk), perMillion(need.gpus, c.total.gpus),
	}
	best := 0
	for i, s := range shares {
		if cmp.Compare(s, shares[best]) > 0 {
			best = i
		}
	}
	return best
}

// at returns the amount of a kind, numbered as in dominant.
func (a *amounts) at(kind int) int64 {
	switch kind {
	case 0:
		return int64(a.cpus)
	case 1:
		return int64(a.mem)
	case 2:
		return int64(a.disk)
	}
	return int64(a.gpus)
}

// leftover returns the share of the dominant resource that stays free on a node, in
// millionths.
func (c *class) leftover(dominant int, free, need *amounts) int64 {
	return perMillion(free.at(dominant)-need.at(dominant), c.total.at(dominant))
}
