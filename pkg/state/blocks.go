package state

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"iter"
	"net/netip"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state/cow"
)

// TableBlocks holds the blocks of overlay addresses.
//
// The blocks of tasks are numbered without gaps, and their rows stay when they fall idle.
// An idle block goes to another node or network only when no fresh one is left, unless a pool has
// started its node.
const TableBlocks Table = 22

var blockRows = plain[dcos.Block]{table: TableBlocks, name: "blocks", key: func(b *dcos.Block) string {
	if p, err := netip.ParsePrefix(b.Subnet); err != nil || !p.Addr().Is4() {
		return ""
	}
	return b.Subnet
}}

var blockObject = object{
	rows: blockKind(),
	commands: []*command{
		define(160, "set-overlay-range", (*txn).setOverlayRange, func(c SetOverlayRange) string { return c.Range }).since(4),
	},
}

func blockKind() rowKind {
	k := blockRows.kind()
	read := k.read
	k.read = func(t *tables, key string, body []byte) (any, error) {
		row, err := read(t, key, body)
		if b, ok := row.(*dcos.Block); ok && err == nil {
			t.overlay.reindex(nil, b)
		}
		return row, err
	}
	return k
}

// overlayIndex is derived from the blocks and the apps.
type overlayIndex struct {
	byNode   cow.Set[*dcos.Block]              // by node, networks and subnet
	idle     cow.Set[*dcos.Block]              // the longest idle first
	spent    cow.Set[*dcos.Block]              // like idle, only those of transient nodes
	machines cow.Numbered[uint32, *dcos.Block] // by address
	apps     int                               // whose current definition is on the overlay
	asked    int                               // the instances of those
}

func newOverlayIndex() overlayIndex {
	return overlayIndex{
		byNode: cow.NewSet(func(a, b *dcos.Block) bool {
			return cmp.Or(cmp.Compare(a.Node, b.Node), cmp.Compare(a.Network, b.Network), cmp.Compare(a.Subnet, b.Subnet)) < 0
		}),
		idle: cow.NewSet(idleLonger), spent: cow.NewSet(idleLonger),
	}
}

func idleLonger(a, b *dcos.Block) bool {
	return cmp.Or(cmp.Compare(a.Idle, b.Idle), cmp.Compare(a.Subnet, b.Subnet)) < 0
}

func (o *overlayIndex) copy() overlayIndex {
	return overlayIndex{byNode: o.byNode.Copy(), idle: o.idle.Copy(), spent: o.spent.Copy(), machines: o.machines.Copy(), apps: o.apps, asked: o.asked}
}

func (o *overlayIndex) reindex(before, after *dcos.Block) {
	if before != nil {
		o.byNode.Delete(before)
		o.idle.Delete(before)
		o.spent.Delete(before)
		if before.Network == "" {
			o.machines.Delete(firstOf(before))
		}
	}
	if after == nil {
		return
	}
	o.byNode.Set(after)
	if after.Network == "" {
		o.machines.Set(firstOf(after), after)
	} else if after.Idle != 0 {
		o.idle.Set(after)
		if after.Node.Transient() {
			o.spent.Set(after)
		}
	}
}

// countApp counts the apps on the overlay. Either row may be nil.
func (o *overlayIndex) countApp(before, after *AppRow) {
	if before != nil && before.App.Overlay != "" {
		o.apps--
		o.asked -= countAddresses(before.App)
	}
	if after != nil && after.App.Overlay != "" {
		o.apps++
		o.asked += countAddresses(after.App)
	}
}

// given returns how many blocks tasks have ever had, and busy how many they have now.
func (o *overlayIndex) given() int { return o.byNode.Len() - o.machines.Len() }
func (o *overlayIndex) busy() int  { return o.given() - o.idle.Len() }

// of yields a node's blocks for a set of networks.
func (o *overlayIndex) of(node dcos.NodeID, networks dcos.Networks) iter.Seq[*dcos.Block] {
	return func(yield func(*dcos.Block) bool) {
		o.byNode.Ascend(&dcos.Block{Node: node, Network: string(networks)}, func(b *dcos.Block) bool {
			return b.Node == node && b.Network == string(networks) && yield(b)
		})
	}
}

func overlayNumber(a netip.Addr) uint32 { return binary.BigEndian.Uint32(a.AsSlice()) }

func overlayAddr(n uint32) netip.Addr {
	return netip.AddrFrom4([4]byte(binary.BigEndian.AppendUint32(nil, n)))
}

func firstOf(b *dcos.Block) uint32 { return overlayNumber(netip.MustParsePrefix(b.Subnet).Addr()) }

// overlayRoom returns how many addresses of a range are set aside for machines, and how
// many blocks follow them.
func overlayRoom(p netip.Prefix) (machines uint32, blocks int) {
	machines = 1 << (32 - p.Bits() - dcos.MachineBits)
	return machines, (1<<(32-p.Bits()) - int(machines)) / dcos.BlockSize
}

// Block returns the block with a subnet, if it is in use.
func (v View) Block(subnet string) (*dcos.Block, bool) {
	if b, ok := blockRows.in(v.t).Get(subnet); ok && b.Idle == 0 {
		return b, true
	}
	return nil, false
}

// Blocks yields the blocks that are in use.
func (v View) Blocks() iter.Seq[*dcos.Block] {
	return func(yield func(*dcos.Block) bool) {
		blockRows.in(v.t).Scan(func(_ string, b *dcos.Block) bool { return b.Idle != 0 || yield(b) })
	}
}

// BlockUse returns how many blocks have tasks, and how many the overlay's range holds.
func (v View) BlockUse() (used, all int) {
	_, all = overlayRoom(v.t.cluster.OverlayPrefix())
	return v.t.overlay.busy(), all
}

// HasAddress reports whether a task on some networks can get an address on a node.
func (v View) HasAddress(node dcos.NodeID, networks dcos.Networks) bool {
	_, next := v.t.blockFor(node, networks)
	return next != nil
}

// setBlock writes or removes a block. All writes must go through it.
func (x *txn) setBlock(before, after *dcos.Block) {
	if after == nil {
		blockRows.remove(x, before.Subnet)
	} else {
		blockRows.put(x, after)
	}
	x.t.overlay.reindex(before, after)
}

// resting is how many addresses of a block stay free while there are other blocks. A node
// with an old table may still send to a task that has ended, so its address must not be
// the next one to be given out.
const resting = 4

// spentRest is how long an idle block of a transient node rests before it is preferred to a fresh
// one. Otherwise each machine that a pool has ever started would leave rows behind.
const spentRest = time.Hour

// blockFor returns the block from which a task gets its address, nil if there is none, and
// the row that this block has now.
func (t *tables) blockFor(node dcos.NodeID, networks dcos.Networks) (row, next *dcos.Block) {
	var idle, tight *dcos.Block
	for b := range t.overlay.of(node, networks) {
		switch {
		case b.Idle != 0:
			idle = cmp.Or(idle, b)
		case len(b.Free) > resting:
			return b, b
		case len(b.Free) > 0:
			tight = cmp.Or(tight, b)
		}
	}
	if idle != nil {
		return idle, idle
	}
	handOver := func(b *dcos.Block) *dcos.Block {
		return &dcos.Block{Subnet: b.Subnet, Node: node, Network: string(networks), Free: b.Free}
	}
	if spent, ok := t.overlay.spent.Min(); ok && t.time.Sub(spent.Idle) >= spentRest {
		return spent, handOver(spent)
	}
	all := t.cluster.OverlayPrefix()
	if machines, blocks := overlayRoom(all); t.overlay.given() < blocks {
		first := overlayAddr(overlayNumber(all.Addr()) + machines + uint32(t.overlay.given())*dcos.BlockSize)
		next = &dcos.Block{Subnet: netip.PrefixFrom(first, dcos.BlockBits).String(), Node: node, Network: string(networks)}
		for i := range dcos.BlockSize {
			next.Free = append(next.Free, byte((i+1)%dcos.BlockSize)) // one that ends in .0 looks wrong, so it comes last
		}
		return nil, next
	}
	if oldest, ok := t.overlay.idle.Min(); ok {
		return oldest, handOver(oldest)
	}
	return tight, tight
}

// takeAddress returns hold, which may be nil, with an address for a task that is being
// placed. After an error nothing has changed.
func (x *txn) takeAddress(node dcos.NodeID, networks dcos.Networks, hold *dcos.TaskHold) (*dcos.TaskHold, error) {
	row, from := x.t.blockFor(node, networks)
	if from == nil || len(from.Free) == 0 {
		return nil, fmt.Errorf("%w: all blocks of the overlay's range %s are in use", dcos.ErrExhausted, x.t.cluster.OverlayPrefix())
	}
	b := *from
	b.Free, b.Idle = from.Free[1:], 0
	x.setBlock(row, &b)
	if hold == nil {
		hold = &dcos.TaskHold{}
	}
	hold.IP, hold.Overlay = overlayAddr(firstOf(&b)+uint32(from.Free[0])).String(), true
	return hold, nil
}

// returnAddress frees the address of a task that ends.
func (x *txn) returnAddress(k *dcos.Task) {
	ip, err := netip.ParseAddr(k.OverlayIP())
	if err != nil {
		return
	}
	row, ok := blockRows.in(x.t).Get(netip.PrefixFrom(ip, dcos.BlockBits).Masked().String())
	if !ok {
		return
	}
	b := *row
	if b.Free = append(slices.Clip(row.Free), byte(overlayNumber(ip)%dcos.BlockSize)); len(b.Free) == dcos.BlockSize {
		b.Idle = max(x.t.time, 1)
	}
	x.setBlock(row, &b)
}
