package integration

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
	"github.com/dcos-go/dcos/pkg/client"
)

const (
	certHost    = "shop.example.com"
	certBinding = "dGhlIGtleSBvZiBhbiBleHRlcm5hbCBhY2NvdW50LCBpbiBhIHRlc3Q"
)

// certSelfSigned writes a certificate for a name or an address, and its key.
func certSelfSigned(t *testing.T, name string) (cert, key string) {
	t.Helper()
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(0, 3, 0), DNSNames: []string{name},
	}
	if ip := net.ParseIP(name); ip != nil {
		template.DNSNames, template.IPAddresses = nil, []net.IP{ip}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	if err != nil {
		t.Fatal(err)
	}
	secret, err := x509.MarshalECPrivateKey(private)
	if err != nil {
		t.Fatal(err)
	}
	return certFile(t, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})), certFile(t, pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: secret}))
}

func certFile(t *testing.T, data []byte) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(name, data, 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

func certCopy(t *testing.T, h *hosts.Host, local, remote string) {
	t.Helper()
	if err := h.Copy(local, remote); err != nil {
		t.Fatal(err)
	}
}

func certWrite(t *testing.T, h *hosts.Host, name string, data []byte) {
	t.Helper()
	if err := h.WriteFile(name, data, 0o600); err != nil {
		t.Fatal(err)
	}
}

// certPoint makes a name lead to some hosts, as seen from one.
func certPoint(t *testing.T, from *hosts.Host, name string, to ...*hosts.Host) {
	t.Helper()
	for _, h := range to {
		mustRun(t, from, "sh", "-c", `echo "$0 $1" >> /etc/hosts`, h.IP(), name)
	}
}

// certPebble starts Let's Encrypt's test CA on a host, which has no route out, and has the
// cluster agree to its terms. It puts the root of its certificates into /root/pebble.pem there.
func (c *cluster) certPebble(t *testing.T, h *hosts.Host, lifetime time.Duration) {
	t.Helper()
	tool, err := exec.CommandContext(t.Context(), "../.ci/tool", "pebble").Output()
	if err != nil {
		t.Fatalf("install pebble: %v", err)
	}
	cert, key := certSelfSigned(t, h.IP())
	certCopy(t, h, strings.TrimSpace(string(tool)), "/usr/local/bin/pebble")
	certCopy(t, h, cert, "/root/server.pem")
	certCopy(t, h, key, "/root/server.key")
	certWrite(t, h, "/root/pebble.json", fmt.Appendf(nil, `{"pebble": {
		"listenAddress": ":14000", "managementListenAddress": ":15000", "certificate": "/root/server.pem", "privateKey": "/root/server.key",
		"httpPort": 80, "keyAlgorithm": "ecdsa", "retryAfter": {"authz": 1, "order": 1}, "profiles": {"default": {"validityPeriod": %.0f}},
		"externalAccountBindingRequired": true, "externalAccountMACKeys": {"ops": %q}}}`, lifetime.Seconds(), certBinding))
	mustRun(t, h, "systemd-run", "--unit=pebble", "-E", "PEBBLE_VA_NOSLEEP=1", "-E", "PEBBLE_AUTHZREUSE=0", "/usr/local/bin/pebble", "-config", "/root/pebble.json")
	eventually(t, time.Minute, "Pebble runs", func() error {
		_, _, err := h.Run(t.Context(), "curl", "-fsS", "--cacert", "/root/server.pem", "-o", "/root/pebble.pem", "https://"+h.IP()+":15000/roots/0")
		return err
	})
	agree := []string{"certificate", "acme", "--agree", "--directory", "https://" + h.IP() + ":14000/dir", "--email", "ops@example.com"}
	for _, step := range []struct {
		refusal string
		remedy  []string
	}{
		{"a certificate that the leader does not trust", []string{"--root", cert}},
		{"requires an external account", []string{"--eab-id", "ops", "--eab-key-file", certFile(t, []byte(certBinding+"\n"))}},
	} {
		if _, err := c.dcos(t, agree...); err == nil || !strings.Contains(err.Error(), step.refusal) {
			t.Fatalf("%v, want %q", err, step.refusal)
		}
		agree = append(agree, step.remedy...)
	}
	mustContain(t, "the agreement", c.mustDcos(t, agree...), "/my-account/")
}

// certCurl has curl on a host post to an edge and verify it by a root there. It returns the status
// and the serial number of the certificate.
func certCurl(t *testing.T, from, edge *hosts.Host, name, root string) (status, serial string, err error) {
	out, _, err := from.Run(t.Context(), "curl", "-sS", "-m", "20", "-d", "order", "-o", "/dev/null", "-w", "%{http_code}\n%{certs}",
		"--cacert", root, "--resolve", name+":443:"+edge.IP(), "https://"+name+"/")
	status, rest, _ := strings.Cut(out, "\n")
	_, rest, _ = strings.Cut(rest, "Serial Number:")
	serial, _, _ = strings.Cut(rest, "\n")
	return status, serial, err
}

// certVerified waits until curl verifies a certificate whose serial number is not old.
func certVerified(t *testing.T, from, edge *hosts.Host, name, root, old string) (serial string) {
	t.Helper()
	eventually(t, 3*time.Minute, "curl verifies "+name+" on "+edge.Name()+" by "+root, func() (err error) {
		if _, serial, err = certCurl(t, from, edge, name, root); err == nil && (serial == old || serial == "") {
			err = fmt.Errorf("the serial number is %q", serial)
		}
		return err
	})
	return serial
}

// certWhy runs dcos why on a host, because the command looks the name up.
func (c *cluster) certWhy(t *testing.T, from *hosts.Host, name string) string {
	t.Helper()
	certWrite(t, from, "/root/cluster.pem", c.ca)
	out := mustRun(t, from, "env", "DCOS_URL="+c.someURL(t.Context()), "DCOS_ACS_TOKEN="+c.token, "DCOS_TLS_CA_PATH=/root/cluster.pem",
		"dcos", "why", "https://"+name+"/cart")
	t.Log(out)
	return out
}

func (c *cluster) certNamed(t *testing.T, name string) (client.Certificate, error) {
	out, err := c.dcos(t, "certificate", "list", "--json")
	if err != nil {
		return client.Certificate{}, err
	}
	var all []client.Certificate
	if err := json.Unmarshal([]byte(out), &all); err != nil {
		return client.Certificate{}, err
	}
	for _, cert := range all {
		if cert.Name == name {
			return cert, nil
		}
	}
	return client.Certificate{}, fmt.Errorf("no %s in %s", name, out)
}

// certRoutes adds routes to an app without instances: a handshake needs none. It puts the root
// of the cluster's own CA into /root/own.pem on the edge.
func (c *cluster) certRoutes(t *testing.T, edge *hosts.Host, names ...string) {
	t.Helper()
	var routes []map[string]any
	for _, name := range names {
		routes = append(routes, map[string]any{"host": name})
	}
	c.mustDcos(t, "edge", "set", "external", "--nodes", edge.Name())
	c.create(t, map[string]any{"id": "/shop", "cmd": "serve", "instances": 0, "routes": routes})
	eventually(t, time.Minute, "the cluster has a CA", func() error {
		root, err := c.dcos(t, "certificate", "ca")
		if err == nil {
			certWrite(t, edge, "/root/own.pem", []byte(root))
		}
		return err
	})
}

func TestTrafficAHostGetsTheBestCertificateThatThereIs(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 1)
	master, edge := c.masters[0], c.agents[0]
	const astray = "old.example.com"
	certPoint(t, master, certHost, edge)
	certPoint(t, edge, certHost, edge)
	certPoint(t, master, astray, master)
	certPoint(t, edge, astray, master)
	c.certRoutes(t, edge, certHost, astray, "shop.internal")
	certVerified(t, edge, edge, certHost, "/root/own.pem", "")
	mustContain(t, "why", c.certWhy(t, edge, certHost), "certificate  warn  own:"+certHost, "browsers do not trust")

	c.certPebble(t, edge, 90*24*time.Hour)
	ordered := certVerified(t, edge, edge, certHost, "/root/pebble.pem", "")
	certVerified(t, edge, edge, "shop.internal", "/root/own.pem", "")
	eventually(t, time.Minute, "a name that leads elsewhere is explained", func() error {
		cert, err := c.certNamed(t, "acme:"+astray)
		if err == nil && (cert.Status != "failing" || !strings.Contains(cert.Trouble, "point the name at the edges")) {
			err = fmt.Errorf("%+v", cert)
		}
		return err
	})
	mustContain(t, "why", c.certWhy(t, edge, astray), "it fails at the name", "certificate  warn  own:"+astray, "because the CA has not found its challenge")
	mustContain(t, "the status", c.mustDcos(t, "status"), "Certificate acme:"+astray+" cannot be obtained")
	c.mustDcos(t, "certificate", "renew", certHost)
	ordered = certVerified(t, edge, edge, certHost, "/root/pebble.pem", ordered)

	cert, key := certSelfSigned(t, certHost)
	certCopy(t, edge, cert, "/root/uploaded.pem")
	c.mustDcos(t, "certificate", "add", "--cert", cert, "--key", key)
	certVerified(t, edge, edge, certHost, "/root/uploaded.pem", "")
	c.mustDcos(t, "certificate", "remove", "uploaded:"+certHost, "--yes")
	if again := certVerified(t, edge, edge, certHost, "/root/pebble.pem", ""); again != ordered {
		t.Errorf("certificate %s was ordered, though there was %s", again, ordered)
	}
	for _, h := range c.all() {
		if log := mustRun(t, h, "journalctl", "--no-pager", "-u", "dcos*"); strings.Contains(log, "PRIVATE KEY") || strings.Contains(log, certBinding) {
			t.Errorf("the log of %s has a key", h.Name())
		}
	}
}
