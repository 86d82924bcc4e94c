package network

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/dcos-go/dcos/pkg/resource"
)

// maxEdgeSockets keeps the table small enough to be written at once. The lowest ports win.
const maxEdgeSockets = 64

// OpenEdge lets tasks connect to the sockets on which the machine's edge listens, as those of
// other machines can. It replaces the sockets of the last call.
func (h *Host) OpenEdge(sockets []netip.AddrPort) {
	sockets = slices.DeleteFunc(slices.Clone(sockets), func(at netip.AddrPort) bool {
		open := slices.ContainsFunc(h.c.Open, func(r resource.Range) bool { return r.First <= at.Port() && at.Port() <= r.Last })
		return open || at.Addr().IsLoopback() || at.Addr().Is6() && !at.Addr().IsUnspecified()
	})
	slices.SortStableFunc(sockets, func(a, b netip.AddrPort) int { return cmp.Compare(a.Port(), b.Port()) })
	sockets = sockets[:min(len(sockets), maxEdgeSockets)]
	h.mu.Lock()
	defer h.mu.Unlock()
	if slices.Equal(h.edge, sockets) {
		return
	}
	if h.edge = sockets; len(h.plugs) == 0 {
		return
	}
	if err := h.writeRules(); err != nil {
		h.c.Log.Warn("tasks with a network of their own may not reach this node's edge; will retry", "why", err)
	}
}
