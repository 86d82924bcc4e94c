package node

import (
	"crypto/rand"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/master/traffic/issuer"
)

// newIssuer returns what keeps the certificates of routes while this master leads.
func (m *master) newIssuer(lead leadership) *issuer.Issuer {
	return issuer.New(issuer.Config{
		Proposer: m.raft, Feed: m.raft, Lead: lead.Lead, Standings: m.dispatch.Standings, Refuse: m.ownPorts, Log: m.log,
		Seal: func(key []byte) ([]byte, error) {
			return m.files.secrets().Seal(auth.ForCertificates, key, rand.Reader)
		},
		Open: func(sealed []byte) ([]byte, error) { return m.files.secrets().Open(auth.ForCertificates, sealed) },
	})
}
