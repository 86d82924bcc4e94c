package node

import (
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/monitoring/alert"
)

// newAlerts returns what tells receivers about problems. The API gives it their source.
func (m *master) newAlerts(lead leadership) *alert.Sender {
	return alert.New(alert.Config{
		Proposer: m.raft, Feed: m.raft, Lead: lead.Lead, Self: m.files.id, Alive: m.alive, Refuse: m.ownPorts, Log: m.log,
		Leader: func() dcos.MasterID { l, _ := m.raft.Leadership(); return l.Leader },
		Open:   func(sealed []byte) ([]byte, error) { return m.files.secrets().Open(auth.ForAlerts, sealed) },
	})
}
