package keyring

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/link"
)

// Renew issues the master's own next certificate with the cluster's CA.
func (k *Keyring) Renew(context.Context) (*link.Credentials, error) {
	return k.Files.Issue(k.Files.ID, k.Advertise)
}

// APICertificate returns tls.Config.GetCertificate for the API port.
func (k *Keyring) APICertificate() (func(*tls.ClientHelloInfo) (*tls.Certificate, error), error) {
	usual, err := k.servingCert()
	if err != nil {
		return nil, err
	}
	return k.orOwnCert(usual), nil
}

// servingCert returns the certificate of the API port.
func (k *Keyring) servingCert() (*auth.Serving, error) {
	if k.Config.TLSCert != "" {
		return auth.ServeFiles(k.Config.TLSCert, k.Config.TLSKey, k.Log)
	}
	return k.ownServing()
}

// orOwnCert shows the usual certificate to all but those who ask for dcos.MastersName.
func (k *Keyring) orOwnCert(usual *auth.Serving) func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	own := sync.OnceValues(func() (*auth.Serving, error) {
		return auth.ServeCA(k.Files.Keys, func() []string { return []string{dcos.MastersName} }, k.Log)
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

func (k *Keyring) ownServing() (*auth.Serving, error) {
	return auth.ServeCA(k.Files.Keys, func() []string { return link.HostsOf(k.Advertise) }, k.Log)
}

// ForNewcomers returns link.Config.ForNewcomers. During a rotation, tokens and user data may name either CA.
func (k *Keyring) ForNewcomers() func(proto, serverName string) *tls.Certificate {
	forCurl := sync.OnceValues(k.ownServing)
	return func(proto, serverName string) *tls.Certificate {
		switch other := k.Files.Keys().OtherJoinCA(); {
		case other == nil:
		case proto == link.ProtoBoot:
			if serving, err := forCurl(); err == nil {
				c, _ := serving.Certificate(nil) // never fails
				return c
			}
		case serverName == link.NameOfCA(link.CAHash(other.Cert())):
			if c, err := other.Issue(dcos.MasterIdentity(k.Files.Cluster(), k.Files.ID), nil, time.Now(), rand.Reader); err == nil {
				return &c.Certificate
			}
		}
		return nil
	}
}
