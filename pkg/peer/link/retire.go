package link

import (
	"crypto/sha256"
	"crypto/x509"
	"fmt"
	"slices"
	"sync"
	"unique"
)

// Trusted returns the CAs whose certificates the machine accepts.
func (c *Credentials) Trusted() []*x509.Certificate {
	if c.Also == nil {
		return []*x509.Certificate{c.CA}
	}
	return []*x509.Certificate{c.CA, c.Also}
}

// NameOfCA returns the server name that a dialer sends if it expects a CA by its hash.
func NameOfCA(hash [sha256.Size]byte) string { return fmt.Sprintf("ca-%x", hash[:8]) }

// issuers remembers which CA has vouched for each open connection, by its subject.
type issuers struct {
	mu sync.Mutex
	of map[*Conn]unique.Handle[string] // guarded by mu
	// swept says that CloseUntrusted has run. Until then no handshake needs a second check.
	swept bool // guarded by mu
}

func (l *Listener) trusts(issuer unique.Handle[string]) bool {
	cr, err := l.cfg.credentials()
	return err == nil && slices.ContainsFunc(cr.Trusted(), func(ca *x509.Certificate) bool { return string(ca.RawSubject) == issuer.Value() })
}

// track remembers a connection until it is closed. It reports false if the CA was retired during
// the handshake.
func (l *Listener) track(c *Conn, issuer unique.Handle[string]) bool {
	l.open.mu.Lock()
	defer l.open.mu.Unlock()
	if l.open.swept && !l.trusts(issuer) {
		return false
	}
	if l.open.of == nil {
		l.open.of = map[*Conn]unique.Handle[string]{}
	}
	l.open.of[c], c.tracked = issuer, &l.open
	return true
}

// CloseUntrusted closes the accepted connections whose certificate the current credentials would
// refuse for its CA.
func (l *Listener) CloseUntrusted() {
	l.open.mu.Lock()
	defer l.open.mu.Unlock()
	l.open.swept = true
	for c, issuer := range l.open.of {
		if !l.trusts(issuer) {
			c.raw.Close()
			delete(l.open.of, c)
		}
	}
}

// Close implements net.Conn.
func (c *Conn) Close() error {
	if all := c.tracked; all != nil {
		all.mu.Lock()
		delete(all.of, c)
		all.mu.Unlock()
	}
	return c.Conn.Close()
}
