package cli

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// certificateFiles writes a certificate as DER and its key as PEM.
func certificateFiles(t *testing.T, days int, hosts ...string) (cert, key string) {
	t.Helper()
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{DNSNames: hosts, NotBefore: apitest.Start.AddDate(0, 0, -80), NotAfter: apitest.Start.AddDate(0, 0, days)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		t.Fatal(err)
	}
	secret, err := x509.MarshalPKCS8PrivateKey(private)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	cert, key = filepath.Join(dir, "cert.der"), filepath.Join(dir, "key.pem")
	for name, data := range map[string][]byte{cert: der, key: pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret})} {
		if err := os.WriteFile(name, data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return cert, key
}

const routedApp = `{"id":"/shop","cmd":"serve","portDefinitions":[{}],"routes":[{"host":"shop.example.com"}]}`

func TestCertificatesAreUploadedListedAndRemoved(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	w.attach()
	w.run(cmdline.ExitOK, routedApp, "marathon", "app", "add", "--no-wait")
	cert, key := certificateFiles(t, 10, "*.example.com", "example.com")
	short, shortKey := certificateFiles(t, 60, "*.example.com")
	old, oldKey := certificateFiles(t, -1, "shop.example.com")
	before := w.cluster.View().Index()
	for want, files := range map[string][]string{
		"without its private key": {"--cert", cert},
		"does not belong":         {"--cert", cert, "--key", oldKey},
		"expired at":              {"--cert", old, "--key", oldKey},
		"no name for":             {"--cert", cert, "--key", key, "--name", "My/Shop"},
	} {
		_, errs := w.run(cmdline.ExitFailed, "", append([]string{"certificate", "add"}, files...)...)
		contains(t, errs, want)
	}
	_, errs := w.run(cmdline.ExitUsage, "hello", "certificate", "add", "--cert", "-")
	contains(t, errs, "standard input holds neither")
	said, _ := w.run(cmdline.ExitOK, "", "certificate", "add", "--cert", cert, "--key", key, "--dry-run")
	if contains(t, said, "show it for shop.example.com"); w.cluster.View().Index() != before {
		t.Fatal("the state has changed")
	}

	out, _ := w.run(cmdline.ExitOK, "", "certificate", "add", "--cert", cert, "--key", key)
	contains(t, out, "Stored uploaded:wildcard.example.com", "Edges serve it for shop.example.com")
	for _, step := range [][2]string{
		{"certificate list", "expiring"},
		{"certificate list --json", `"fingerprint"`},
		{"status", "Certificate uploaded:wildcard.example.com expires soon"},
		{"events", "admin  uploaded certificate uploaded:wildcard.example.com"},
	} {
		e, out, errs := w.env("", strings.Fields(step[0])...)
		Run(t.Context(), e)
		contains(t, out.String(), step[1])
		said += out.String() + errs.String()
	}
	text, _ := os.ReadFile(key)
	block, _ := pem.Decode(text)
	row, _ := w.cluster.View().Certificate("uploaded:wildcard.example.com")
	opened, err := w.secrets.Open(auth.ForCertificates, row.SealedKey)
	if encoded := base64.StdEncoding.EncodeToString(block.Bytes); err != nil || !bytes.Equal(opened, text) || strings.Contains(said+string(row.SealedKey), encoded) {
		t.Errorf("the key is not sealed, or is shown: %v", err)
	}

	_, errs = w.run(cmdline.ExitConflict, "", "certificate", "add", "--cert", short, "--key", shortKey)
	contains(t, errs, "is also for example.com")
	w.run(cmdline.ExitOK, "", "certificate", "add", "--cert", short, "--key", shortKey, "--replace")
	_, errs = w.run(cmdline.ExitFailed, "", "certificate", "renew", "wildcard.example.com")
	contains(t, errs, "was uploaded")
	_, errs = w.run(cmdline.ExitUsage, "", "certificate", "remove", "wildcard.example.com")
	contains(t, errs, "and its key", "which browsers do not trust, for shop.example.com", "--yes")
	w.run(cmdline.ExitOK, "", "certificate", "remove", "wildcard.example.com", "--yes")
	w.run(cmdline.ExitNotFound, "", "certificate", "remove", "wildcard.example.com", "--yes")
	w.run(cmdline.ExitNotFound, "", "certificate", "ca")
}

func TestAKeyInPlaceOfItsFileIsNotQuoted(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	w.attach()
	cert, file := certificateFiles(t, 10, "example.com")
	key, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	secret := strings.Split(string(key), "\n")[1]
	for _, args := range [][]string{
		{"add", "--cert", cert, "--key", string(key)},
		{"add", "--cert", cert, "--key", secret},
		{"add", "--cert", string(key)},
		{"acme", "--agree", "--dry-run", "--eab-id", "k", "--eab-key-file", secret[:44]},
	} {
		out, errs := w.run(cmdline.ExitUsage, "", append([]string{"certificate"}, args...)...)
		if contains(t, errs, args[len(args)-2]+" names", "not what is in it"); strings.Contains(out+errs, secret[:44]) {
			t.Errorf("the key is quoted: %s", errs)
		}
	}
	_, errs := w.run(cmdline.ExitUsage, "", "certificate", "add", "--cert", cert, "--key", "privkye.pem")
	contains(t, errs, "privkye.pem")
}

// No leader runs in this test, so no CA is called.
func TestACMENeedsAnAgreementAndKeepsItsAccount(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	w.attach()
	w.run(cmdline.ExitOK, routedApp, "marathon", "app", "add", "--no-wait")
	acme := func(code int, in, args string) (string, string) {
		t.Helper()
		return w.run(code, in, append([]string{"certificate", "acme", "--no-wait"}, strings.Fields(args)...)...)
	}
	out, _ := acme(cmdline.ExitOK, "", "")
	contains(t, out, "ACME is off")
	acme(cmdline.ExitUsage, "", "--email ops@example.com")
	acme(cmdline.ExitUsage, "", "--agree --directory=")
	for _, bad := range []string{"--directory http://ca.test", "--directory https://u:p@ca.test", "--email ops", "--eab-id k", "--eab-id k --eab-key-file -"} {
		acme(cmdline.ExitFailed, "!", "--agree "+bad)
	}
	out, _ = acme(cmdline.ExitOK, "", "--agree --dry-run")
	contains(t, out, "letsencrypt.org", "order certificates for shop.example.com")
	if _, ok := w.cluster.View().Issuer(dcos.CertificateACME); ok {
		t.Fatal("the state has changed")
	}

	out, errs := acme(cmdline.ExitOK, "c2VjcmV0+w==\n", "--agree --directory https://ca.test/dir --email ops@example.com --eab-id k1 --eab-key-file -")
	if contains(t, out, "https://ca.test/dir", "by admin", "k1"); strings.Contains(out+errs, "c2VjcmV0") {
		t.Error("the key of the external account is shown")
	}
	first, _ := w.cluster.View().Issuer(dcos.CertificateACME)
	acme(cmdline.ExitOK, "", "--off")
	acme(cmdline.ExitOK, "", "--agree --private-names")
	again, _ := w.cluster.View().Issuer(dcos.CertificateACME)
	binding, _ := w.secrets.Open(auth.ForCertificates, again.SealedBinding)
	if again.Off || !again.PrivateNames || again.Directory != first.Directory || again.Email != first.Email || !bytes.Equal(again.SealedKey, first.SealedKey) || string(binding) != "c2VjcmV0-w" {
		t.Errorf("after another agreement: %+v", again)
	}
	if _, errs = acme(cmdline.ExitOK, "", "--agree --directory https://other.test"); strings.Contains(errs, "delete") {
		t.Errorf("with another directory: %s", errs)
	}
	_, errs = acme(cmdline.ExitOK, "", "--agree --directory https://third.test")
	contains(t, errs, "delete the key of the account with https://other.test")
	acme(cmdline.ExitOK, "", "--agree --directory https://ca.test/dir")
	if back, _ := w.cluster.View().Issuer(dcos.CertificateACME); !bytes.Equal(back.SealedKey, first.SealedKey) || back.BindingID != "k1" {
		t.Errorf("back at the first CA: %+v", back)
	}
	out, _ = acme(cmdline.ExitOK, "", "--agree --new-account --dry-run")
	contains(t, out, "delete the key of the account with https://ca.test/dir")

	failing := dcos.Certificate{Name: "acme:shop.example.com", Source: dcos.CertificateACME, Hosts: []string{"shop.example.com"}}
	failing.Setback = dcos.Setback{Kind: dcos.SetbackName, Why: "its name has no address in DNS", Until: dcos.TimeOf(apitest.Start.Add(time.Hour))}
	w.cluster.Do(state.KeepCertificates{Put: []dcos.Certificate{failing}})
	out, errs = w.run(cmdline.ExitOK, "", "certificate", "list")
	contains(t, out+errs, "failing", "because its name has no address in DNS: point the name at the edges")
	w.run(cmdline.ExitOK, "", "certificate", "renew", "Shop.example.com")
	if row, _ := w.cluster.View().Certificate(failing.Name); !row.Forced {
		t.Errorf("after a renewal by hand: %+v", row)
	}
}
