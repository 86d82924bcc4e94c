package image

import (
	"context"
	"encoding/pem"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// leadTo returns a transport that resolves every name to one server.
func leadTo(t *testing.T, s *httptest.Server) *http.Transport {
	t.Helper()
	tr := &http.Transport{DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, s.Listener.Addr().String())
	}}
	t.Cleanup(tr.CloseIdleConnections)
	return tr
}

// adviceAgainstTLS reports whether an error suggests going without TLS.
func adviceAgainstTLS(err error) bool {
	return strings.Contains(err.Error(), "http://") || strings.Contains(err.Error(), "image_mirrors")
}

func TestMirrorGetsNoPasswordWithoutTLSUnlessItIsSetWithHTTP(t *testing.T) {
	reg := newServer(t)
	reg.Config.ErrorLog = log.New(io.Discard, "", 0)
	want := reg.push("own.example_5000/a/b:1", simple(t, "mirrored"))
	var requests, passwords atomic.Int64
	reg.before = func(w http.ResponseWriter, r *http.Request) bool {
		requests.Add(1)
		if _, password, _ := r.BasicAuth(); password != "" {
			passwords.Add(1)
			return false
		}
		w.Header().Set("WWW-Authenticate", `Basic realm="mirror"`)
		w.WriteHeader(http.StatusUnauthorized)
		return true
	}
	for mirror, plain := range map[string]bool{
		"mirror.example:5000": false, "https://mirror.example:5000": false, "mirror.local:5000": false, "http://mirror.example:5000": true, "http://mirror.example": true,
	} {
		requests.Store(0)
		passwords.Store(0)
		s := newStore(t, Config{
			Mirrors: []string{mirror}, Transport: leadTo(t, reg.Server),
			Credentials: func(string) (Login, error) { return Login{User: "user", password: "password"}, nil },
		})
		u, err := s.Ensure(t.Context(), "", "own.example:5000/a/b:1", false, nil, noWait)
		switch {
		case plain && (err != nil || u.Digest != want || passwords.Load() == 0):
			t.Errorf("%s: %s, %v, %d passwords", mirror, u.Digest, err, passwords.Load())
		case !plain && (requests.Load() > 0 || !errors.Is(err, dcos.ErrUnavailable) || !strings.Contains(err.Error(), "does not use TLS") || adviceAgainstTLS(err)):
			t.Errorf("%s: %d requests without TLS: %v", mirror, requests.Load(), err)
		}
	}
}

// This calls the check that runs before a connection is made. It connects to
// nothing.
func TestPullConnectsToNoServiceOfACloud(t *testing.T) {
	for addr, refused := range map[string]bool{
		"169.254.169.254:443": true, "168.63.129.16:80": true, "[::ffff:100.100.100.200]:80": true, "[fd00:ec2::254]:80": true,
		"169.254.1.1:5000": false, "10.0.0.1:5000": false, "[fd00::1]:5000": false,
	} {
		if err := notOfCloud("tcp", addr, nil); refused != errors.Is(err, dcos.ErrDenied) || !refused && err != nil {
			t.Errorf("%s: %v, want refused %t", addr, err, refused)
		}
	}
}

func TestRegistryThatCannotBeReachedIsNotSaidToLackTLS(t *testing.T) {
	refused := errors.New("connection refused")
	tr := &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return nil, refused }}
	for _, host := range []string{"registry.example", "registry.local:5000", "10.0.0.1:5000"} {
		_, err := newStore(t, Config{Transport: tr}).Ensure(t.Context(), "", host+"/a/b:1", false, nil, noWait)
		if !errors.Is(err, dcos.ErrUnavailable) || errors.Is(err, dcos.ErrDenied) || !errors.Is(err, refused) || strings.Contains(err.Error(), "TLS") || adviceAgainstTLS(err) {
			t.Errorf("%s: %v", host, err)
		}
	}
}

func TestCertificateThatIsNotTrustedIsSaidToBeWhatIsMissing(t *testing.T) {
	reg := httptest.NewUnstartedServer(http.NotFoundHandler())
	reg.Config.ErrorLog = log.New(io.Discard, "", 0)
	reg.StartTLS()
	defer reg.Close()
	for _, host := range []string{"registry.example", "registry.local:5000"} {
		_, err := newStore(t, Config{Transport: leadTo(t, reg)}).Ensure(t.Context(), "", host+"/a/b:1", false, nil, noWait)
		if !errors.Is(err, dcos.ErrUnavailable) || !strings.Contains(err.Error(), "this node trusts") || adviceAgainstTLS(err) {
			t.Errorf("%s: %v", host, err)
		}
	}
}

func TestLoginCountsForEveryWayToWriteItsRegistry(t *testing.T) {
	for _, row := range []struct{ keys, registry, want string }{
		{"reg.example", "reg.example:443", "reg.example"},
		{"https://reg.example:443/v2/", "reg.example", "https://reg.example:443/v2/"},
		{"Reg.Example", "reg.example", "Reg.Example"},
		{"docker.io", "index.docker.io:443", "docker.io"},
		{"http://reg.example", "reg.example:80", "http://reg.example"},
		{"reg.example reg.example:443", "reg.example:443", "reg.example:443"},
		{"reg.example reg.example:443", "reg.example", "reg.example"},
		{"reg.example", "reg.example:80", ""},
		{"reg.example", "reg.example:4430", ""},
		{"reg.example:5000", "reg.example", ""},
	} {
		c := dockerConfig{Auths: map[string]dockerAuth{}}
		for key := range strings.FieldsSeq(row.keys) {
			c.Auths[key] = dockerAuth{Username: key}
		}
		if l, err := c.login(row.registry); err != nil || l.User != row.want {
			t.Errorf("%s among %s: the login of %q, %v; want that of %q", row.registry, row.keys, l.User, err, row.want)
		}
	}
}

func TestAuthorityThatTheMachineGetsCountsAtTheNextPull(t *testing.T) {
	plain := newServer(t)
	plain.push("a/b:1", simple(t, "trusted"))
	reg := httptest.NewUnstartedServer(plain.Config.Handler)
	reg.Config.ErrorLog = log.New(io.Discard, "", 0)
	reg.Config.SetKeepAlivesEnabled(false)
	reg.StartTLS()
	defer reg.Close()
	bundle := filepath.Join(t.TempDir(), "bundle")
	t.Setenv("SSL_CERT_FILE", bundle)
	s, err := New(Config{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	ref := reg.Listener.Addr().String() + "/a/b:1"
	if _, err := s.Ensure(t.Context(), "", ref, false, nil, noWait); err == nil || !strings.Contains(err.Error(), "this node trusts") {
		t.Fatalf("with an unknown authority: %v", err)
	}
	if err := os.WriteFile(bundle, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: reg.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Ensure(t.Context(), "", ref, false, nil, noWait); err != nil {
		t.Error(err)
	}
}
