package backup

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/x509roots/fallback/bundle"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// publicStore serves a certificate that names a public authority as its issuer. The signature
// cannot be right, but only a client that trusts the authority gets as far as checking it.
func publicStore(t *testing.T) *httptest.Server {
	var issuer x509.Certificate
	for root := range bundle.Roots() {
		if c, err := x509.ParseCertificate(root.Certificate); err == nil && c.Subject.CommonName == "Amazon Root CA 1" {
			issuer.RawSubject = c.RawSubject
		}
	}
	public, key, err := ed25519.GenerateKey(nil)
	must(t, err)
	leaf := &x509.Certificate{NotAfter: time.Now().Add(time.Hour), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}}
	der, err := x509.CreateCertificate(rand.Reader, leaf, &issuer, public, key)
	must(t, err)
	s := httptest.NewUnstartedServer(http.NotFoundHandler())
	s.TLS = &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}}
	s.StartTLS()
	t.Cleanup(s.Close)
	return s
}

func TestPublicAuthoritiesAreTrustedBesideThoseOfTheImage(t *testing.T) {
	private := httptest.NewTLSServer(http.NotFoundHandler())
	defer private.Close()
	dir, own := t.TempDir(), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: private.Certificate().Raw})
	must(t, os.WriteFile(filepath.Join(dir, "snakeoil.pem"), own, 0o644))
	t.Setenv("SSL_CERT_DIR", dir)
	t.Setenv("SSL_CERT_FILE", os.DevNull)
	for _, ca := range []string{"", string(own)} {
		b, err := openBucket(Place{URL: "s3://b/f", Endpoint: private.URL, CA: ca})
		must(t, err)
		_, err = b.client.Head(private.URL)
		must(t, err)
		if _, err = b.client.Head(publicStore(t).URL); err == nil || !strings.Contains(err.Error(), `candidate authority certificate "Amazon Root CA 1"`) {
			t.Errorf("got %v, want a check against the public authority", err)
		}
	}
	_, err := openBucket(Place{URL: "s3://b/f", Endpoint: private.URL, CA: "text"})
	refused(t, err, dcos.ErrInvalid, "no certificate in PEM")
}

// answering is a store without a network.
type answering func() (status int, body string)

func (a answering) RoundTrip(*http.Request) (*http.Response, error) {
	status, body := a()
	return &http.Response{StatusCode: status, ContentLength: -1, Body: io.NopCloser(strings.NewReader(body))}, nil
}

func (a answering) bucket() *bucket {
	return &bucket{name: "b", key: []byte("AWS_ACCESS_KEY_ID=a\nAWS_SECRET_ACCESS_KEY=b\n"), client: &http.Client{Transport: a}}
}

func TestOnlyALongBackupWaitsForAStoreThatRestarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		back := time.Now().Add(time.Minute)
		b := answering(func() (int, string) {
			if time.Now().Before(back) {
				return http.StatusServiceUnavailable, ""
			}
			return http.StatusOK, ""
		}).bucket()
		refused(t, b.put(t.Context(), "k", nil), dcos.ErrUnavailable, "fails")
		back = time.Now()
		for range 64 {
			must(t, b.put(t.Context(), "k", nil))
		}
		back = time.Now().Add(time.Minute)
		must(t, b.put(t.Context(), "k", nil))
	})
}

func FuzzBucketListing(f *testing.F) {
	f.Add("<ListBucketResult><Contents><Key>logs/a</Key></Contents><Contents><Key>logs/../b</Key></Contents></ListBucketResult>")
	f.Add("<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>t</NextContinuationToken></ListBucketResult>")
	f.Fuzz(func(t *testing.T, page string) {
		b := answering(func() (_ int, body string) {
			body, page = page, ""
			return http.StatusOK, body
		}).bucket()
		keys, _ := list(t.Context(), b, "logs")
		for _, key := range keys {
			if !filepath.IsLocal(key) {
				t.Errorf("it lists %q", key)
			}
		}
	})
}
