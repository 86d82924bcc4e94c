package issuer

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

var today = time.Date(2026, 6, 1, 0, 0, 0, 0, time.UTC)

func testChain(t testing.TB) (root, middle, leaf *signer) {
	root = signed(t, nil, authority("Root"))
	middle = signed(t, root, authority("Middle"))
	return root, middle, signed(t, middle, x509.Certificate{DNSNames: []string{"Shop.Example.com", "*.example.org"}})
}

func block(kind string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}

func TestUploadsAreReadAsPeopleHaveThem(t *testing.T) {
	t.Parallel()
	root, middle, leaf := testChain(t)
	chain, key := leaf.certPEM()+middle.certPEM(), leaf.keyPEM()
	sec1, err := x509.MarshalECPrivateKey(leaf.key.(*ecdsa.PrivateKey))
	if err != nil {
		t.Fatal(err)
	}
	wide := "\xff\xfe" + strings.Join(strings.Split(chain, ""), "\x00") + "\x00"
	older := signedKey(t, middle, x509.Certificate{DNSNames: []string{shop}, NotBefore: rootFrom, NotAfter: today}, leaf.key)
	for name, files := range map[string][2]string{
		"plain":               {chain, key},
		"one file":            {key + chain, ""},
		"the same file twice": {chain + key, chain + key},
		"swapped":             {key, chain},
		"reversed, with root": {root.certPEM() + middle.certPEM() + leaf.certPEM(), key},
		"with strangers":      {signed(t, nil, authority("Middle")).certPEM() + older.certPEM() + chain + chain, key},
		"from Windows":        {"\ufeff" + strings.ReplaceAll(chain, "\n", "\r\n"), "\ufeff" + strings.ReplaceAll(key, "\n", "\r\n")},
		"UTF-16":              {wide, key},
		"joined files":        {strings.TrimSpace(leaf.certPEM()) + "\ufeff" + middle.certPEM(), key},
		"indented":            {strings.ReplaceAll("\n"+chain, "\n", "\n    "), strings.ReplaceAll(key, "\n", `\n`)},
		"with remarks":        {"Bag Attributes\n  friendlyName: M\xfcller\n" + chain, block("EC PARAMETERS", []byte{6}) + block("EC PRIVATE KEY", sec1)},
		"DER":                 {string(middle.cert.Raw) + string(leaf.cert.Raw), string(sec1)},
	} {
		p, err := ReadPair([]byte(files[0]), []byte(files[1]), dcos.TimeOf(today))
		if err != nil {
			t.Errorf("%s: %v", name, err)
		} else if string(p.Row.Chain) != chain || string(p.Key) != key || len(p.Warnings) > 0 || p.Label() != shop || !p.Row.Covers("a.example.org") || p.Row.Signer != "Middle" {
			t.Errorf("%s: hosts %v, signer %q, warnings %q, chain:\n%s", name, p.Row.Hosts, p.Row.Signer, p.Warnings, p.Row.Chain)
		}
	}
	if p, err := ReadPair([]byte(leaf.certPEM()), []byte(key), dcos.TimeOf(today)); err != nil || len(p.Warnings) != 1 || !strings.Contains(p.Warnings[0], "full chain") {
		t.Errorf("without its issuer: %v", err)
	}
}

func TestAnUploadEndsWithItsIssuer(t *testing.T) {
	t.Parallel()
	short := authority("Middle")
	short.NotBefore, short.NotAfter = rootFrom, today.Add(day)
	middle := signed(t, signed(t, nil, authority("Root")), short)
	leaf := signed(t, middle, x509.Certificate{DNSNames: []string{shop}})
	p, err := ReadPair([]byte(leaf.certPEM()+middle.certPEM()), []byte(leaf.keyPEM()), dcos.TimeOf(today))
	if err != nil {
		t.Fatal(err)
	}
	if p.Row.NotAfter != dcos.TimeOf(short.NotAfter) || len(p.Warnings) != 1 {
		t.Errorf("it ends at %s, with the warnings %q", p.Row.NotAfter, p.Warnings)
	}
}

func TestAKeyThatBrowsersRefuseIsUploadedWithAWarning(t *testing.T) {
	t.Parallel()
	_, middle, _ := testChain(t)
	_, edwards, err := ed25519.GenerateKey(nil)
	long, err2 := ecdsa.GenerateKey(elliptic.P521(), rand.Reader)
	if err := errors.Join(err, err2); err != nil {
		t.Fatal(err)
	}
	for name, key := range map[string]crypto.Signer{"Ed25519": edwards, "P-521": long} {
		s := signedKey(t, middle, x509.Certificate{DNSNames: []string{shop}}, key)
		p, err := ReadPair([]byte(s.certPEM()+middle.certPEM()), []byte(s.keyPEM()), dcos.TimeOf(today))
		if err != nil || len(p.Warnings) != 1 || !strings.Contains(p.Warnings[0], name) {
			t.Errorf("%s: no warning (%v)", name, err)
		}
	}
}

func TestBadUploadsAreRefusedInWordsThatQuoteNoKey(t *testing.T) {
	t.Parallel()
	root, middle, leaf := testChain(t)
	cert, key := leaf.certPEM(), leaf.keyPEM()
	both := func(template x509.Certificate) string {
		s := signed(t, middle, template)
		return s.certPEM() + s.keyPEM()
	}
	small, err := rsa.GenerateKey(rand.Reader, 1024)
	if err != nil {
		t.Fatal(err)
	}
	hosts := []string{shop}
	for _, tt := range []struct{ cert, key, want string }{
		{cert, "", "without its private key"},
		{key, "", "no certificate"},
		{"", key, "certificate's file is empty"},
		{cert, root.keyPEM(), "does not belong to the certificate of shop.example.com"},
		{cert, block("ENCRYPTED PRIVATE KEY", []byte("x")), "openssl pkey"},
		{cert, strings.Replace(key, "KEY-----\n", "KEY-----\nProc-Type: 4,ENCRYPTED\n", 1), "encrypted key"},
		{cert, "\x30\x81\xec\x30\x57\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x05\x0d", "encrypted key"},
		{"\x30\x82\x09\x00\x02\x01\x03\x30\x82", "", "openssl pkcs12"},
		{block("PKCS7", []byte("x")), key, "openssl pkcs7"},
		{block("CERTIFICATE REQUEST", []byte("x")), key, "a request for a certificate"},
		{cert, key[:len(key)-40], "cut off"},
		{cert, key[:40] + key[48:], "a key that is damaged"},
		{cert[:40] + cert[48:], key, "damaged certificate"},
		{"<html>", key, "neither a certificate nor a private key"},
		{strings.Repeat(cert, maxInFile+1), key, "more than 64"},
		{strings.Repeat(" ", MaxFile) + cert, key, "larger than 256 KiB"},
		{both(x509.Certificate{DNSNames: hosts, NotBefore: rootFrom, NotAfter: today.Add(-day)}), "", "expired at 2026-05-31"},
		{both(x509.Certificate{DNSNames: hosts, NotBefore: today.Add(day), NotAfter: rootUntil}), "", "not valid before 2026-06-02"},
		{both(x509.Certificate{Subject: pkix.Name{CommonName: shop}}), "", "subject alternative names"},
		{both(x509.Certificate{DNSNames: hosts, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}), "", "not for servers"},
		{signedKey(t, middle, x509.Certificate{DNSNames: hosts}, small).certPEM(), block("RSA PRIVATE KEY", x509.MarshalPKCS1PrivateKey(small)), "too weak"},
	} {
		_, err := ReadPair([]byte(tt.cert), []byte(tt.key), dcos.TimeOf(today))
		if !errors.Is(err, dcos.ErrInvalid) || !strings.Contains(err.Error(), tt.want) || strings.Contains(err.Error(), key[70:90]) {
			t.Errorf("%v, want %q", err, tt.want)
		}
	}
	if _, err := Roots([]byte(root.certPEM() + root.keyPEM())); !errors.Is(err, dcos.ErrInvalid) {
		t.Errorf("a root with its key: %v", err)
	}
}

// Whatever is accepted, an edge can use.
func FuzzReadPair(f *testing.F) {
	root, middle, leaf := testChain(f)
	f.Add([]byte(root.certPEM()+leaf.certPEM()+middle.certPEM()), []byte(leaf.keyPEM()))
	f.Add(leaf.cert.Raw, []byte(leaf.keyPEM()))
	f.Add([]byte(leaf.keyPEM()+leaf.certPEM()), []byte{})
	f.Add([]byte("-----BEGIN "), []byte{0x30})
	f.Fuzz(func(t *testing.T, cert, key []byte) {
		if plain, err := PEM(cert); err == nil && len(plain) <= MaxFile {
			if again, err := PEM(plain); err != nil || string(again) != string(plain) {
				t.Errorf("plain PEM is read differently: %v", err)
			}
		}
		p, err := ReadPair(cert, key, dcos.TimeOf(today))
		if err != nil {
			if !errors.Is(err, dcos.ErrInvalid) {
				t.Errorf("an error without its kind: %v", err)
			}
			return
		}
		if _, err := tls.X509KeyPair(p.Row.Chain, p.Key); err != nil || p.Label() == "" {
			t.Errorf("accepted as %q: %v", p.Label(), err)
		}
	})
}
