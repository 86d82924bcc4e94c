package traffic

import (
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"slices"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// addNetworks adds the API of the overlay and of the ranges of addresses.
func (s *server) addNetworks(rt *endpoint.Router) {
	rt.Get("networks", auth.NetworksPath, s.networks, endpoint.Views[client.Networks]("Show overlay networks and address ranges")).By(api.LeaderUnlessStale)
	rt.Put("networks/ranges", auth.NetworksPath, s.setRanges, endpoint.Does("Change the ranges of the overlay and of virtual IPs", (*client.NetworkRanges)(nil)))
}

func (s *server) networks(w http.ResponseWriter, r *http.Request) error {
	v, err := s.State.View(w, r)
	if err != nil {
		return err
	}
	cluster, _ := v.Cluster()
	out := client.Networks{
		OverlayRange: cluster.OverlayPrefix().String(), VIPRange: cluster.VIPPrefix().String(),
		Networks: networkRows(v), Problems: []client.NetworkProblem{},
	}
	out.BlocksUsed, out.Blocks = v.BlockUse()
	for n := range v.Nodes() {
		if n.NoOverlay != "" && n.State == dcos.NodeActive {
			out.Problems = append(out.Problems, client.NetworkProblem{Node: string(n.ID), Hostname: n.Hostname, Problem: n.NoOverlay})
		}
	}
	if s.Traffic.Standings != nil && !api.AsksForPast(r) {
		standings, _ := s.Traffic.Standings()
		for _, id := range slices.Sorted(maps.Keys(standings)) {
			n, ok := v.Node(id)
			for _, p := range standings[id].Problems {
				if ok && p != n.NoOverlay {
					out.Problems = append(out.Problems, client.NetworkProblem{Node: string(id), Hostname: n.Hostname, Problem: p})
				}
			}
		}
	}
	api.WriteJSON(w, http.StatusOK, out)
	return nil
}

func networkRows(v state.View) []client.NetworkUse {
	type use struct {
		apps  map[string]bool
		nodes map[dcos.NodeID]bool
		tasks int
	}
	all := map[string]*use{}
	each := func(networks dcos.Networks, do func(*use)) {
		for _, name := range networks.Names() {
			if all[name] == nil {
				all[name] = &use{apps: map[string]bool{}, nodes: map[dcos.NodeID]bool{}}
			}
			do(all[name])
		}
	}
	for row := range v.Apps() {
		each(row.App.Overlay, func(u *use) { u.apps[string(row.App.ID)] = true })
	}
	nodes := map[dcos.NodeID]bool{}
	for b := range v.Blocks() {
		if b.Network != "" {
			nodes[b.Node] = true
		}
	}
	for id := range nodes {
		for k := range v.TasksOn(id) {
			if k.OverlayIP() == "" {
				continue
			}
			if def, ok := v.AppVersion(k.App, k.Version); ok {
				each(def.Overlay, func(u *use) { u.apps[string(k.App)], u.nodes[id], u.tasks = true, true, u.tasks+1 })
			}
		}
	}
	rows := []client.NetworkUse{}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		u := all[name]
		rows = append(rows, client.NetworkUse{Name: name, Apps: slices.Sorted(maps.Keys(u.apps)), Tasks: u.tasks, Nodes: len(u.nodes)})
	}
	return rows
}

func (s *server) setRanges(w http.ResponseWriter, r *http.Request) error {
	var in client.NetworkRanges
	if err := api.ReadJSON(r, &in); err != nil {
		return err
	}
	return s.ChangePlanned(w, r, func(v state.View) (state.Command, []string, error) { return s.rangeChange(v, in) })
}

// rangeChange checks a change of the ranges, and returns its command and what that does.
func (s *server) rangeChange(v state.View, in client.NetworkRanges) (cmd state.All, would []string, err error) {
	cluster, _ := v.Cluster()
	if in.OverlayRange != "" {
		cmd.Commands = append(cmd.Commands, state.SetOverlayRange{Range: in.OverlayRange})
	}
	if in.VIPRange != "" {
		cmd.Commands = append(cmd.Commands, state.SetVIPRange{Range: in.VIPRange})
	}
	if p, err := netip.ParsePrefix(in.OverlayRange); err == nil && p.Overlaps(cluster.VIPPrefix()) {
		slices.Reverse(cmd.Commands) // the virtual IPs make room first
	}
	if len(cmd.Commands) == 0 {
		return cmd, nil, fmt.Errorf("%w: give overlayRange, vipRange or both", dcos.ErrInvalid)
	}
	after, res, _ := v.Try(s.State.Time(), cmd.Commands...)
	if err := res.Err(); err != nil {
		return cmd, nil, err
	}
	next, _ := after.Cluster()
	for _, one := range []struct {
		what     string
		from, to netip.Prefix
	}{{"the overlay", cluster.OverlayPrefix(), next.OverlayPrefix()}, {"virtual IPs", cluster.VIPPrefix(), next.VIPPrefix()}} {
		if one.from == one.to {
			continue
		}
		if err := s.checkRoutes(one.to); err != nil {
			return cmd, nil, err
		}
		would = append(would, fmt.Sprintf("change the range of %s from %s to %s", one.what, one.from, one.to))
	}
	if moved := movedVIPs(v, after); moved > 0 {
		if !in.Force {
			return cmd, nil, fmt.Errorf("%w: %d virtual IPs are in use and would get new addresses, so their clients must look them up again: say so with --force", dcos.ErrConflict, moved)
		}
		would = append(would, fmt.Sprintf("give %d virtual IPs new addresses", moved))
	}
	if len(would) == 0 {
		would = []string{"leave the ranges as they are"}
	}
	return cmd, would, nil
}

// checkRoutes returns an error if this machine has a route into a range. Nodes check their own
// routes once the range is in use.
func (s *server) checkRoutes(p netip.Prefix) error {
	if s.RouteInto == nil {
		return nil
	}
	route, err := s.RouteInto(p)
	if route != "" {
		return fmt.Errorf("%w: on the leading master, %s overlaps %s: choose another range", dcos.ErrInvalid, p, route)
	}
	return err
}

func movedVIPs(before, after state.View) (n int) {
	for old := range before.VirtualIPs() {
		if now, ok := after.VirtualIP(old.Name); ok && now.Addr != old.Addr {
			n++
		}
	}
	return n
}
