// Package trust makes HTTP clients follow the certificate authorities of the machine.
//
// The standard library reads them once per process, so a daemon would need a restart to
// learn of a new one, or to forget one. It reads the same files, and decides nothing else
// about a connection.
package trust

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
)

// Where Linux distributions keep their authorities: the first of the bundles, and
// everything in the directories.
var (
	bundles = []string{
		"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/ca-bundle.pem",
		"/etc/pki/tls/cacert.pem", "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", "/etc/ssl/cert.pem",
	}
	directories = []string{"/etc/ssl/certs", "/etc/pki/tls/certs"}
)

// Current returns a transport like base that trusts the authorities which the machine has
// at the time of each request. SSL_CERT_FILE and SSL_CERT_DIR name other places.
func Current(base *http.Transport) http.RoundTripper {
	if runtime.GOOS != "linux" {
		return base // the system verifies certificates itself
	}
	return &transport{base: base}
}

type transport struct {
	base  *http.Transport
	looks atomic.Uint64 // how many looks at the files have begun; it grows only under mu

	mu    sync.Mutex
	stamp string          // guarded by mu; of the files that now trusts
	now   *http.Transport // guarded by mu; nil before the first request
}

// RoundTrip implements http.RoundTripper.
func (t *transport) RoundTrip(r *http.Request) (*http.Response, error) {
	if t.plain(r) { // looking at the authorities takes milliseconds
		return t.base.RoundTrip(r)
	}
	return t.current().RoundTrip(r)
}

// plain reports whether a request uses no TLS, not even to a proxy.
func (t *transport) plain(r *http.Request) bool {
	if r.URL.Scheme != "http" {
		return false
	}
	if t.base.Proxy == nil {
		return true
	}
	via, err := t.base.Proxy(r)
	return via == nil && err == nil
}

func (t *transport) current() *http.Transport {
	before := t.looks.Load()
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.looks.Load() != before { // a look that began after this request is as good as its own
		return t.now
	}
	t.looks.Add(1)
	files, stamp := authorities()
	if t.now != nil && stamp == t.stamp {
		return t.now
	}
	if t.now != nil {
		t.now.CloseIdleConnections()
	}
	t.now, t.stamp = t.base.Clone(), stamp
	if t.now.TLSClientConfig == nil {
		t.now.TLSClientConfig = &tls.Config{MinVersion: tls.VersionTLS12}
	}
	t.now.TLSClientConfig.RootCAs = poolOf(files)
	return t.now
}

// Roots returns the authorities that the machine has now. The caller may add to them.
func Roots() *x509.CertPool {
	if runtime.GOOS != "linux" {
		if roots, err := x509.SystemCertPool(); err == nil {
			return roots
		}
	}
	files, _ := authorities()
	return poolOf(files)
}

func poolOf(files []string) *x509.CertPool {
	roots := x509.NewCertPool()
	for _, file := range files {
		if text, err := os.ReadFile(file); err == nil {
			roots.AppendCertsFromPEM(text)
		}
	}
	return roots
}

// authorities returns the files with the machine's authorities, and a text that changes
// when they do.
func authorities() (files []string, stamp string) {
	var b strings.Builder
	add := func(file string) bool {
		info, err := os.Stat(file)
		if err != nil || !info.Mode().IsRegular() {
			return false
		}
		files = append(files, file)
		fmt.Fprintln(&b, file, info.Size(), info.ModTime().UnixNano())
		return true
	}
	for _, file := range places("SSL_CERT_FILE", bundles) {
		if add(file) {
			break
		}
	}
	for _, dir := range places("SSL_CERT_DIR", directories) {
		entries, _ := os.ReadDir(dir) // most machines lack some
		for _, e := range entries {
			add(filepath.Join(dir, e.Name()))
		}
	}
	return files, b.String()
}

func places(variable string, usual []string) []string {
	if list := os.Getenv(variable); list != "" {
		return filepath.SplitList(list)
	}
	return usual
}
