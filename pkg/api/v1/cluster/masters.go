package cluster

import (
	"fmt"
	"net/http"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/problem"
	"github.com/dcos-go/dcos/pkg/state"
)

func (s *server) masters(w http.ResponseWriter, r *http.Request) error {
	return endpoint.Page(s.Server, w, r, state.View.Masters, func(m *dcos.Master) string { return MasterID(m.ID) }, endpoint.Bind(s.Server, MasterRow), map[string]api.Column[client.MasterStatus]{
		"id":   endpoint.Text(func(m client.MasterStatus) string { return m.ID }),
		"name": endpoint.Text(func(m client.MasterStatus) string { return m.Name }),
	})
}

// MasterID returns a master's id as the API writes it.
func MasterID(id dcos.MasterID) string { return fmt.Sprintf("%016x", uint64(id)) }

// MasterRow shows a master as this one sees it.
func MasterRow(s *endpoint.Server, _ state.View, m *dcos.Master) client.MasterStatus {
	leads := m.ID == s.Leader()
	row := client.MasterStatus{
		ID: MasterID(m.ID), Name: m.Name, API: m.API, Peer: m.Peer, Voter: m.Voter,
		Leader: leads, Alive: leads || s.Alive(m.ID), Version: m.Version, Level: m.Level,
	}
	why := problem.Reason{Subject: row.ID}
	switch {
	case !row.Alive:
		why.Kind, why.What = problem.NotAnswering, "does not answer"
	case m.Low || s.LowDisk(m.ID):
		why.Kind, why.What = problem.LowDisk, "has a disk that is almost full, with less than disk_reserve_mb left"
		why.Cure = "free space there; changes are refused once this is so on a majority of the masters"
	case m.Behind != 0:
		why.Kind, why.What = problem.Behind, "has not followed the log since "+m.Behind.String()
		why.Cure = fmt.Sprintf("check that the other masters reach %s, then check its disk and its log (journalctl -u dcos)", m.Peer)
	default:
		return row
	}
	row.Problem, row.Reason = why.String(), client.Reason(why)
	return row
}
