package integration

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
)

// trusting returns what a client of a locked service needs for TLS.
func (s *service) trusting(t *testing.T) *tls.Config {
	t.Helper()
	conf := &tls.Config{RootCAs: x509.NewCertPool(), MinVersion: tls.VersionTLS12}
	if ca := s.c.mustDcos(t, "service", "endpoints", s.name, "ca.crt"); !conf.RootCAs.AppendCertsFromPEM([]byte(ca)) {
		t.Fatalf("ca.crt is %q", ca)
	}
	return conf
}

// filledFile returns a client file with its password filled in.
func (s *service) filledFile(t *testing.T, name, secret string) string {
	t.Helper()
	const password = "a long enough password"
	user := "reader-of-" + s.name
	s.c.mustDcos(t, "user", "create", user, "--password-file", s.c.file(t, password), "--grant", "/apps=read", "--grant", "/secret-values"+secret+"=read")
	file, err := answer(t.Context(), s.c, func(ctx context.Context, api *client.Client) (client.ServiceEndpoint, error) {
		token, err := api.Login(ctx, user, password)
		if err != nil {
			return client.ServiceEndpoint{}, err
		}
		return api.As(token).ServiceClientFile(ctx, s.name, name)
	})
	if err != nil {
		t.Fatal(err)
	}
	return file.File
}

// hasFigure waits until a figure of a service has a value, and all others have any.
func (s *service) hasFigure(t *testing.T, name string, want float64) {
	t.Helper()
	eventually(t, time.Minute, "the figure "+name, func() error {
		all, err := answer(t.Context(), s.c, func(ctx context.Context, api *client.Client) (client.Figures, error) { return api.Figures(ctx, s.name) })
		if err != nil || slices.ContainsFunc(all.Figures, func(f client.Figure) bool { return f.Value == nil }) ||
			!slices.ContainsFunc(all.Figures, func(f client.Figure) bool { return f.Name == name && *f.Value == want }) {
			return fmt.Errorf("%+v, %w", all, err)
		}
		return nil
	})
}

// dialLocked returns a connection, and when the server's certificate expires.
func dialLocked(ctx context.Context, address string, conf *tls.Config) (net.Conn, time.Time, error) {
	conn, err := (&tls.Dialer{NetDialer: &net.Dialer{Timeout: time.Minute}, Config: conf}).DialContext(ctx, "tcp", address)
	if secure, ok := conn.(*tls.Conn); ok {
		return conn, secure.ConnectionState().PeerCertificates[0].NotAfter, nil
	}
	return nil, time.Time{}, err
}

// redisLine sends a command and returns the first line of the answer, or of the error.
func redisLine(conn net.Conn, command string) string {
	_ = conn.SetDeadline(time.Now().Add(time.Minute)) // a broken connection fails the read
	_, _ = fmt.Fprintf(conn, "%s\r\n", command)
	line, err := bufio.NewReader(conn).ReadString('\n')
	if err != nil {
		return err.Error()
	}
	return strings.TrimSpace(line)
}

func TestDataRedisIsLockedAndRenewsItsCertificateUnderLoad(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 1)
	r := &service{c, "redis"}
	const options = `{"persistence": {"enabled": true, "disk": 64}}`
	if out := c.mustDcos(t, "package", "install", "redis", "--dry-run", "--options", c.file(t, options)); !strings.Contains(out, "/redis is open") {
		t.Errorf("an open installation says:\n%s", out)
	}
	r.install(t, options, time.Minute, 1)
	address := r.endpoint(t, "redis")[0]
	if got, err := redisSay(t.Context(), address, "SET", "n", "100"); got != "OK" {
		t.Fatalf("%q, %v", got, err)
	}
	c.mustDcos(t, "package", "update", "redis", "--yes", "--options", c.file(t, `{"security": {"enabled": true, "certificate_lifetime": "30s"}}`))
	r.ready(t, time.Minute, 1)

	if out := c.mustDcos(t, "service", "endpoints", "redis", "client.env"); !strings.Contains(out, "<secret /redis.default>") {
		t.Errorf("without --passwords:\n%s", out)
	}
	if out, err := c.dcos(t, "service", "endpoints", "redis", "client.env", "--passwords"); err == nil || !strings.Contains(err.Error(), "/secret-values/redis.default=read") {
		t.Errorf("without the grant: %v\n%s", err, out)
	}
	_, password, _ := strings.Cut(strings.TrimSpace(r.filledFile(t, "client.env", "/redis.default")), "REDISCLI_AUTH=")
	conf := r.trusting(t)
	kept, first, err := dialLocked(t.Context(), address, conf)
	if err != nil {
		t.Fatal(err)
	}
	defer kept.Close()
	want := func(conn net.Conn, command, answer string) {
		t.Helper()
		if got := redisLine(conn, command); !strings.HasPrefix(got, answer) {
			t.Fatalf("%.4s: %q, want %q", command, got, answer)
		}
	}
	want(kept, "INCR n", "-NOAUTH")
	want(kept, "AUTH wrong", "-WRONGPASS")
	want(kept, "AUTH "+password, "+OK")
	if got, err := redisSay(t.Context(), address, "PING"); err == nil {
		t.Errorf("without TLS: %q", got)
	}

	// An app needs only the two secrets.
	c.mustDcos(t, "marathon", "app", "add", c.file(t, `{"id": "/web", "cpus": 0.1, "mem": 32,
		"cmd": "redis-cli -e --tls --cacert /ca.crt -h server-0.redis.dcos set web here && exec sleep 600",
		"secrets": {"login": {"source": "/redis.default"}, "ca": {"source": "/redis.ca"}}, "env": {"REDISCLI_AUTH": {"secret": "login"}},
		"container": {"type": "MESOS", "docker": {"image": "redis:7.2"}, "volumes": [{"containerPath": "/ca.crt", "secret": "ca"}]}}`))

	n := 100
	conf.ServerName = "server-0.redis.dcos"
	eventually(t, 2*time.Minute, "old and new connections write beyond the end of the first certificate", func() error {
		fresh, _, err := dialLocked(t.Context(), address, conf)
		if err != nil {
			t.Fatal(err)
		}
		defer fresh.Close()
		want(fresh, "AUTH "+password, "+OK")
		for i := range 20 {
			n++
			want([]net.Conn{kept, fresh}[i%2], "INCR n", fmt.Sprint(":", n))
		}
		if time.Since(first) < 2*time.Second || redisLine(kept, "EXISTS web") != ":1" {
			return errors.New("the first certificate is still valid, or the app has not written")
		}
		return nil
	})
	t.Logf("%d writes", n-100)
	r.hasFigure(t, "evicted-keys", 0)
	if out := c.mustDcos(t, "why", "redis"); !strings.Contains(out, "expire at") {
		t.Errorf("dcos why:\n%s", out)
	}
}
