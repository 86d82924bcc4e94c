package data

import (
	"cmp"
	"iter"
	"net/http"
	"slices"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

func (s *server) networkVolumes(w http.ResponseWriter, r *http.Request) error {
	same := func(_ state.View, n client.NetworkVolume) client.NetworkVolume { return n }
	return endpoint.Page(s.Server, w, r, networkRows, networkKey, same, map[string]api.Column[client.NetworkVolume]{
		"id":    endpoint.Text(func(n client.NetworkVolume) string { return n.ID }),
		"app":   endpoint.Text(func(n client.NetworkVolume) string { return n.App }),
		"state": endpoint.Text(func(n client.NetworkVolume) string { return n.State }),
	})
}

func networkKey(n client.NetworkVolume) string { return n.ID + " " + n.App }

func networkRows(v state.View) iter.Seq[client.NetworkVolume] {
	var all []client.NetworkVolume
	for _, id := range v.Mounters() {
		for _, n := range networkRowsOf(v, id) {
			slices.Sort(n.Hostnames)
			n.Hostnames = slices.Compact(n.Hostnames)
			all = append(all, *n)
		}
	}
	slices.SortFunc(all, func(a, b client.NetworkVolume) int { return cmp.Compare(networkKey(a), networkKey(b)) })
	return slices.Values(all)
}

// networkRowsOf returns the volumes that an app names, and those that its tasks still have.
func networkRowsOf(v state.View, id dcos.AppID) map[string]*client.NetworkVolume {
	rows := map[string]*client.NetworkVolume{}
	rowOf := func(n *dcos.NetworkVolume) *client.NetworkVolume {
		if rows[n.ID()] == nil {
			rows[n.ID()] = &client.NetworkVolume{ID: n.ID(), App: string(id), Shared: n.Shared, State: "free"}
		}
		return rows[n.ID()]
	}
	if row, ok := v.App(id); ok && !row.Deleting {
		for _, m := range row.App.NetworkVolumes() {
			if out := rowOf(m.Network); v.Waiting(id) > 0 {
				out.State, out.Why = "waiting", v.VolumeInUse(row.App)
			}
		}
	}
	for k, n := range v.Mounted(id) {
		out := rowOf(n)
		out.State, out.Tasks, out.Hostnames = "attached", out.Tasks+1, append(out.Hostnames, hostOrID(v, k.Node))
		switch {
		case n.Shared:
		case k.Unreachable != 0:
			out.State, out.Why = "away", "its node is lost, and the lease of its task must end first"
		default:
			out.Why = k.Message
		}
	}
	return rows
}
