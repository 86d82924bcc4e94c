package issuer

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	ownLifetime = 90 * 24 * time.Hour
	backdate    = time.Hour // for clients whose clock is behind
)

// The root is valid between fixed dates: clients keep it for good, so it must not depend on the
// clock of one day.
var (
	rootFrom  = time.Date(1999, 1, 1, 0, 0, 0, 0, time.UTC)
	rootUntil = time.Date(2099, 1, 1, 0, 0, 0, 0, time.UTC)
)

// newKey returns a key for a certificate or an account, and the same as PEM.
func newKey() (crypto.Signer, []byte, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, fmt.Errorf("generate a key: %w", err)
	}
	text, err := encodeKey(key)
	return key, text, err
}

// NewAccountKey returns the key of a new account with a CA, as PEM.
func NewAccountKey() ([]byte, error) {
	_, text, err := newKey()
	return text, err
}

func (s *Issuer) openKey(sealed []byte) (crypto.Signer, error) {
	text, err := s.c.Open(sealed)
	if err != nil {
		return nil, err
	}
	var c contents
	if c.read(text) != nil || len(c.keys) != 1 {
		return nil, errors.New("a sealed key is damaged")
	}
	return c.keys[0], nil
}

// sign makes a certificate for a new key. Without a parent, it signs itself.
func (s *Issuer) sign(template, parent *x509.Certificate, parentKey crypto.Signer) (dcos.Certificate, error) {
	key, text, err := newKey()
	if err != nil {
		return dcos.Certificate{}, err
	}
	if parent == nil {
		parent, parentKey = template, key
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent, key.Public(), parentKey)
	if err != nil {
		return dcos.Certificate{}, err
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		return dcos.Certificate{}, err
	}
	row := describe(leaf)
	row.Chain = encodeChain([]*x509.Certificate{leaf})
	row.SealedKey, err = s.c.Seal(text)
	return row, err
}

// found returns a new CA for the cluster's routes.
func (s *Issuer) found(v state.View) (dcos.Issuer, error) {
	cluster, _ := v.Cluster()
	root, err := s.sign(&x509.Certificate{
		Subject:   pkix.Name{CommonName: "dcos routes " + cluster.ID},
		NotBefore: rootFrom, NotAfter: rootUntil,
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign,
	}, nil, nil)
	if err != nil {
		return dcos.Issuer{}, fmt.Errorf("create the CA for routes: %w", err)
	}
	return dcos.Issuer{Source: dcos.CertificateOwn, Root: root.Chain, SealedKey: root.SealedKey}, nil
}

// mint has the own CA complete rows. It leaves out those that fail.
func (s *Issuer) mint(v state.View, blanks []dcos.Certificate) ([]dcos.Certificate, error) {
	if len(blanks) == 0 {
		return nil, nil
	}
	ca, _ := v.Issuer(dcos.CertificateOwn)
	root, err := leafOf(ca.Root)
	if err != nil {
		return nil, fmt.Errorf("read the root of the CA for routes: %w", err)
	}
	key, err := s.openKey(ca.SealedKey)
	if err != nil {
		return nil, fmt.Errorf("read the key of the CA for routes: %w", err)
	}
	var rows []dcos.Certificate
	var failed error
	for _, blank := range blanks {
		row, err := s.sign(leafTemplate(blank.Hosts[0], time.Now()), root, key)
		if err != nil {
			failed = fmt.Errorf("issue certificate %s: %w", blank.Name, err)
			continue
		}
		row.Name, row.Source, row.Hosts, row.Revision = blank.Name, blank.Source, blank.Hosts, blank.Revision
		row.RenewAt = twoThirds(&row)
		rows = append(rows, row)
	}
	return rows, failed
}

func leafTemplate(host string, now time.Time) *x509.Certificate {
	t := &x509.Certificate{
		NotBefore: now.Add(-backdate), NotAfter: now.Add(ownLifetime - backdate), BasicConstraintsValid: true,
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
		Subject: pkix.Name{Organization: []string{"dcos"}}, // some clients refuse an empty subject
	}
	if ip, err := netip.ParseAddr(strings.Trim(host, "[]")); err == nil {
		t.IPAddresses = append(t.IPAddresses, ip.AsSlice())
	} else {
		t.DNSNames = []string{host}
	}
	return t
}

// leafOf returns the first certificate of a stored chain.
func leafOf(chain []byte) (*x509.Certificate, error) {
	var c contents
	if c.read(chain) != nil || len(c.certs) == 0 {
		return nil, errors.New("a stored certificate is damaged")
	}
	return c.certs[0], nil
}
