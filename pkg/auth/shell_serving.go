package auth

import (
	"crypto/rand"
	"crypto/tls"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// servingInterval is how often the certificate is checked for changes, at most.
const servingInterval = 10 * time.Second

// Serving is the certificate of the API port. It is read from the operator's
// files whenever they change, or issued by the cluster's CA and renewed after
// two thirds of its lifetime. It is safe for concurrent use.
type Serving struct {
	// load returns the new certificate, or now if it has not changed.
	load func(now *tls.Certificate) (*tls.Certificate, error)
	// outdated, if set, reports whether load must be called before its time.
	outdated func() bool
	log      *slog.Logger
	cert     atomic.Pointer[tls.Certificate]

	mu      sync.Mutex // held by the handshake that reloads; the others do not wait
	checked time.Time  // guarded by mu
}

// ServeFiles reads the certificate (PEM, with its chain) and the key from
// files.
func ServeFiles(certFile, keyFile string, log *slog.Logger) (*Serving, error) {
	var seen string // times and sizes of the files in use
	return serve(log, func(now *tls.Certificate) (*tls.Certificate, error) {
		var mark string
		for _, name := range []string{certFile, keyFile} {
			st, err := os.Stat(name)
			if err != nil {
				return nil, fmt.Errorf("serving certificate: %w", err)
			}
			mark += fmt.Sprint(st.ModTime().UnixNano(), " ", st.Size(), " ")
		}
		if mark == seen {
			return now, nil
		}
		c, err := tls.LoadX509KeyPair(certFile, keyFile)
		if err != nil {
			return nil, fmt.Errorf("%w: serving certificate %s with key %s: %w", dcos.ErrInvalid, certFile, keyFile, err)
		}
		seen = mark
		return &c, nil
	})
}

// ServeCA issues the certificate for hosts with the cluster's keys, and follows their rotations.
func ServeCA(keys func() *ClusterKeys, hosts func() []string, log *slog.Logger) (*Serving, error) {
	var used *ClusterKeys // guarded by Serving.mu
	s, err := serve(log, func(had *tls.Certificate) (*tls.Certificate, error) {
		used = keys()
		c, err := used.apiCertificate(had, hosts(), time.Now(), rand.Reader)
		if err != nil {
			return nil, fmt.Errorf("serving certificate: %w", err)
		}
		return c, nil
	})
	if err == nil {
		s.outdated = func() bool { return used != keys() }
	}
	return s, err
}

func serve(log *slog.Logger, load func(*tls.Certificate) (*tls.Certificate, error)) (*Serving, error) {
	c, err := load(nil)
	if err != nil {
		return nil, err
	}
	s := &Serving{load: load, log: log, checked: time.Now()}
	s.cert.Store(c)
	return s, nil
}

// Certificate returns the current certificate. It implements
// tls.Config.GetCertificate. If a new certificate is damaged, that is logged
// and the old one stays in use.
func (s *Serving) Certificate(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	if s.mu.TryLock() {
		s.reload()
		s.mu.Unlock()
	}
	return s.cert.Load(), nil
}

// reload loads a new certificate if it is time to check for one. The caller
// holds mu.
func (s *Serving) reload() {
	if time.Since(s.checked) < servingInterval && (s.outdated == nil || !s.outdated()) {
		return
	}
	s.checked = time.Now()
	old := s.cert.Load()
	c, err := s.load(old)
	switch {
	case err != nil:
		s.log.Warn("cannot use the new serving certificate, keeping the old one", "error", err)
	case c != old:
		s.cert.Store(c)
		s.log.Info("serving certificate changed", "expires", c.Leaf.NotAfter)
	}
}
