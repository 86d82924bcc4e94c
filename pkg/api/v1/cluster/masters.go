package cluster

import (
	"fmt"
	"net/http"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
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

// DiskAlmostFull is one of the problems in a master's row.
const DiskAlmostFull = "has a disk that is almost full"

// MasterRow shows a master as this one sees it.
func MasterRow(s *endpoint.Server, _ state.View, m *dcos.Master) client.MasterStatus {
	leads := m.ID == s.Leader()
	row := client.MasterStatus{
		ID: MasterID(m.ID), Name: m.Name, API: m.API, Peer: m.Peer, Voter: m.Voter,
		Leader: leads, Alive: leads || s.Alive(m.ID), Version: m.Version, Level: m.Level,
	}
	switch {
	case !row.Alive:
		row.Problem = "does not answer"
	case m.Low || s.LowDisk(m.ID):
		row.Problem = DiskAlmostFull + ", with less than disk_reserve_mb left: free space there; changes are refused once this is so on a majority of the masters"
	case m.Behind != 0:
		row.Problem = fmt.Sprintf("has not followed the log since %s: check that the other masters reach %s, then check its disk and its log (journalctl -u dcos)", m.Behind, m.Peer)
	}
	return row
}
