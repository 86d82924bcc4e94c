package node

import (
	"crypto/tls"
	"net/url"
	"sync"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// urlForTasks returns where the tasks of the cluster reach its API.
func (m *master) urlForTasks() url.URL {
	if m.dev {
		return url.URL{Scheme: "http", Host: hostPort(m.advertise, m.c.APIPort)}
	}
	return url.URL{Scheme: "https", Host: hostPort("leader.mesos", m.c.APIPort)}
}

// orOwnCert shows the usual certificate to all but those who ask for dcos.MastersName.
func (m *master) orOwnCert(usual *auth.Serving) func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	own := sync.OnceValues(func() (*auth.Serving, error) {
		return auth.ServeCA(m.files.secrets, func() []string { return []string{dcos.MastersName} }, m.log)
	})
	return func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		if hello.ServerName != dcos.MastersName {
			return usual.Certificate(hello)
		}
		serving, err := own()
		if err != nil {
			return nil, err
		}
		return serving.Certificate(hello)
	}
}
