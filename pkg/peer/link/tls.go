package link

import (
	"crypto/subtle"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// base returns the settings that all connections share: TLS 1.3 without session
// resumption, so that each connection proves its certificate.
func base() *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS13, SessionTicketsDisabled: true}
}

// splitTLS returns the listener's configuration. The protocol that the client
// requests determines whether it needs a certificate.
func splitTLS(cfg Config) *tls.Config {
	out := base()
	shared := &configs{byProto: map[string]*tls.Config{}}
	out.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if len(hello.SupportedProtos) != 1 {
			return nil, fmt.Errorf("client names %d protocols, expected one", len(hello.SupportedProtos))
		}
		proto := hello.SupportedProtos[0]
		if _, ok := speakers[proto]; !ok || proto == ProtoBoot && !cfg.Boot {
			return nil, errors.New("client names an unknown protocol")
		}
		cr, err := cfg.credentials()
		if err != nil {
			return nil, err
		}
		c := shared.of(cfg, cr, proto)
		if cfg.ForNewcomers != nil && len(speakers[proto]) == 0 {
			if other := cfg.ForNewcomers(proto, hello.ServerName); other != nil {
				c = c.Clone()
				c.Certificates = []tls.Certificate{*other}
			}
		}
		return c, nil
	}
	return out
}

// configs caches the listener's configurations for its current credentials, since
// each connection keeps a reference to its own.
type configs struct {
	mu      sync.Mutex
	cr      *Credentials           // guarded by mu
	byProto map[string]*tls.Config // guarded by mu; created for cr
}

func (s *configs) of(cfg Config, cr *Credentials, proto string) *tls.Config {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.cr != cr {
		s.cr = cr
		clear(s.byProto)
	}
	c := s.byProto[proto]
	if c == nil {
		auth := tls.RequireAnyClientCert
		if len(speakers[proto]) == 0 {
			auth = tls.RequestClientCert
		}
		c = serverTLS(cfg, cr, auth)
		c.NextProtos = []string{proto}
		s.byProto[proto] = c
	}
	return c
}

func serverTLS(cfg Config, cr *Credentials, auth tls.ClientAuthType) *tls.Config {
	out := base()
	out.Certificates = []tls.Certificate{cr.Certificate}
	out.ClientAuth = auth
	out.VerifyConnection = func(s tls.ConnectionState) error {
		if len(s.PeerCertificates) == 0 && auth == tls.RequestClientCert {
			return nil
		}
		now := cfg.Now()
		if auth == tls.RequestClientCert {
			now = renewalTime(s.PeerCertificates[0], now)
		}
		peer, err := verify(s.PeerCertificates, cr.Trusted(), x509.ExtKeyUsageClientAuth, now)
		if err != nil {
			return err
		}
		return Expect{}.check(cr, peer)
	}
	return out
}

// RenewGrace is how long after its expiry an agent's certificate can still be
// renewed, for machines that were off. It is not valid for anything else then.
const RenewGrace = 30 * 24 * time.Hour

// renewalTime returns the time at which a certificate that is to be renewed is
// checked. One that is not valid yet was issued under a wrong clock. Masters have no
// grace, since they hold the CA and sign their own certificates.
func renewalTime(leaf *x509.Certificate, now time.Time) time.Time {
	id, err := identityOf(leaf)
	switch late := now.Sub(leaf.NotAfter); {
	case err != nil || id.Role != dcos.RoleAgent:
	case late > 0 && late <= RenewGrace:
		return leaf.NotAfter
	case now.Before(leaf.NotBefore):
		return leaf.NotBefore
	}
	return now
}

// ClientTLS returns a configuration for the side that dials. It fails
// without credentials, unless a CA hash is expected.
func ClientTLS(cfg Config, want Expect) (*tls.Config, error) {
	cfg = cfg.withDefaults()
	cr, err := cfg.credentials()
	if err != nil && want.CAHash == nil {
		return nil, err
	}
	out := base()
	if want.CAHash != nil {
		out.ServerName = NameOfCA(*want.CAHash)
	}
	if cr != nil {
		// The server has the CA's certificate already.
		own := cr.Certificate
		own.Certificate = own.Certificate[:min(1, len(own.Certificate))]
		out.Certificates = []tls.Certificate{own}
	}
	// The certificate contains an identity, not a host name. VerifyConnection
	// always checks the chain and the identity.
	out.InsecureSkipVerify = true //nolint:gosec // see above
	out.VerifyConnection = func(s tls.ConnectionState) error {
		ca, err := trusted(s.PeerCertificates, cr, want)
		if err != nil {
			return err
		}
		peer, err := verify(s.PeerCertificates, ca, x509.ExtKeyUsageServerAuth, cfg.Now())
		if err != nil {
			return err
		}
		return want.check(cr, peer)
	}
	return out, nil
}

// trusted returns the CAs to verify against: the machine's own, or the certificate
// sent by the server that has the expected hash.
func trusted(sent []*x509.Certificate, cr *Credentials, want Expect) ([]*x509.Certificate, error) {
	if want.CAHash == nil {
		return cr.Trusted(), nil
	}
	for _, c := range sent {
		if h := CAHash(c); c.IsCA && subtle.ConstantTimeCompare(h[:], want.CAHash[:]) == 1 {
			return []*x509.Certificate{c}, nil
		}
	}
	return nil, fmt.Errorf("%w: the server's certificates do not end in the CA with SHA-256 %x", ErrCA, want.CAHash[:])
}

// PeerOf returns the identity of the peer of a connection whose handshake is complete.
func PeerOf(s tls.ConnectionState) (dcos.Identity, bool) {
	if len(s.PeerCertificates) == 0 {
		return dcos.Identity{}, false
	}
	id, err := identityOf(s.PeerCertificates[0])
	return id, err == nil
}

// verify verifies that one of the CAs itself has signed the leaf of a chain, and returns its identity.
func verify(chain, cas []*x509.Certificate, use x509.ExtKeyUsage, now time.Time) (dcos.Identity, error) {
	if len(chain) == 0 {
		return dcos.Identity{}, errors.New("no certificate")
	}
	leaf := chain[0]
	roots := x509.NewCertPool()
	for _, ca := range cas {
		roots.AddCert(ca)
	}
	_, err := leaf.Verify(x509.VerifyOptions{Roots: roots, CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{use}})
	var invalid x509.CertificateInvalidError
	if errors.As(err, &invalid) && invalid.Reason == x509.Expired {
		return dcos.Identity{}, fmt.Errorf("%w: its certificate is valid from %s to %s and this machine's clock says %s; check the clocks of both",
			ErrPeer, stamp(leaf.NotBefore), stamp(leaf.NotAfter), stamp(now))
	}
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		return dcos.Identity{}, fmt.Errorf("%w: its certificate is of another cluster, or one of the two machines has missed a rotation of the keys: %w", ErrPeer, err)
	}
	if err != nil {
		return dcos.Identity{}, fmt.Errorf("%w: %w", ErrPeer, err)
	}
	return identityOf(leaf)
}

func stamp(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05Z") }

func identityOf(leaf *x509.Certificate) (dcos.Identity, error) {
	if len(leaf.URIs) != 1 || leaf.IsCA {
		return dcos.Identity{}, fmt.Errorf("%w: %w", ErrPeer, errNoIdentity)
	}
	id, err := dcos.ParseIdentity(leaf.URIs[0].String())
	if err != nil {
		return dcos.Identity{}, fmt.Errorf("%w: %w: %w", ErrPeer, errNoIdentity, err)
	}
	return id, nil
}
