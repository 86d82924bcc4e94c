package images

import (
	"cmp"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// Holder is a machine that keeps blobs: a master, or else a node.
type Holder struct {
	Master dcos.MasterID
	Node   dcos.NodeID
	Name   string
}

func holderOf(n *dcos.Node) Holder { return Holder{Node: n.ID, Name: n.Hostname} }

// holders returns the machines beside a master that are to have all blobs.
func holders(v state.View, self dcos.MasterID) (all []Holder) {
	for m := range v.Masters() {
		if m.ID != self {
			all = append(all, Holder{Master: m.ID, Name: m.Name})
		}
	}
	if n := second(v); n != nil {
		all = append(all, holderOf(n))
	}
	return all
}

// second returns the agent with the second copy beside a single master, or nil. It changes only
// if it must, since its successor has to copy everything.
func second(v state.View) *dcos.Node {
	copies, _ := v.ImageCopies()
	for _, id := range slices.Backward(copies.Nodes) {
		if n, ok := v.Node(id); ok && mayHold(v, n) && n.State != dcos.NodeLost && n.State != dcos.NodeRemoved {
			return n
		}
	}
	if all := candidates(v); len(all) > 0 {
		return all[0]
	}
	return nil
}

func mayHold(v state.View, n *dcos.Node) bool {
	masters := 0
	for m := range v.Masters() {
		if masters++; m.Node == n.ID {
			return false
		}
	}
	return masters == 1 && dcos.StoredImages.In(n.Features()) && (n.Drain == nil || !n.Drain.Remove)
}

// candidates returns the agents that could take the second copy now, the best first.
func candidates(v state.View) (all []*dcos.Node) {
	for n := range v.Nodes() {
		if n.State == dcos.NodeActive && mayHold(v, n) {
			all = append(all, n)
		}
	}
	lasting := func(n *dcos.Node) int { return slices.Index([]bool{n.Spot(), n.Rented != nil, true}, true) }
	slices.SortStableFunc(all, func(a, b *dcos.Node) int {
		return cmp.Or(lasting(b)-lasting(a), cmp.Compare(b.Total.Disk, a.Total.Disk))
	})
	return all
}

// former returns the agents in reach whose copies are no longer wanted, and those that have left.
func former(v state.View) (all []Holder, gone []dcos.NodeID) {
	copies, _ := v.ImageCopies()
	for _, id := range copies.Nodes {
		switch n, ok := v.Node(id); {
		case !ok || n.State == dcos.NodeRemoved:
			gone = append(gone, id)
		case n.State == dcos.NodeActive && n != second(v):
			all = append(all, holderOf(n))
		}
	}
	return all, gone
}

// Announce returns what must be committed before blobs are written, so that none are forgotten on
// a disk. It returns nil if the state knows all holders.
func Announce(v state.View) state.Command {
	copies, begun := v.ImageCopies()
	if n := second(v); n != nil && (len(copies.Nodes) == 0 || copies.Nodes[len(copies.Nodes)-1] != n.ID) {
		return state.AnnounceHolder{Node: n.ID}
	} else if !begun || copies.Restored != v.Restored() {
		return state.AnnounceHolder{}
	}
	return nil
}

// blobs returns the digests of all blobs of all images, sorted.
func blobs(v state.View) (all []string) {
	for i := range v.Images() {
		all = append(append(all, i.Digest), i.Blobs...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}
