package auth

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/link"
)

func newCredentials(id dcos.Identity, key *ecdsa.PrivateKey, cert, ca *x509.Certificate) *link.Credentials {
	return &link.Credentials{
		Self:        id,
		Certificate: tls.Certificate{Certificate: [][]byte{cert.Raw, ca.Raw}, PrivateKey: key, Leaf: cert},
		CA:          ca,
	}
}

// CheckCredentials returns dcos.ErrInvalid unless the certificate is signed by
// the CA and is for this key and identity.
func CheckCredentials(c *link.Credentials, now time.Time) error {
	leaf := c.Certificate.Leaf
	key, ok := c.Certificate.PrivateKey.(*ecdsa.PrivateKey)
	if leaf == nil || !ok || !key.PublicKey.Equal(leaf.PublicKey) {
		return fmt.Errorf("%w: the certificate is for another key", dcos.ErrInvalid)
	}
	if len(leaf.URIs) != 1 || leaf.URIs[0].String() != c.Self.String() {
		return fmt.Errorf("%w: the certificate is not for %s", dcos.ErrInvalid, c.Self)
	}
	if c.Self.Cluster != clusterOf(c.CA) {
		return fmt.Errorf("%w: the CA belongs to cluster %s, not %s", dcos.ErrInvalid, clusterOf(c.CA), c.Self.Cluster)
	}
	roots := x509.NewCertPool()
	roots.AddCert(c.CA)
	if _, err := leaf.Verify(x509.VerifyOptions{Roots: roots, CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}}); err != nil {
		return fmt.Errorf("%w: certificate of %s: %w", dcos.ErrInvalid, c.Self, err)
	}
	return nil
}

// Types of PEM blocks.
const (
	blockCert    = "CERTIFICATE"
	blockKey     = "PRIVATE KEY" // PKCS #8
	blockSigning = "DCOS TOKEN KEY"
	blockGossip  = "DCOS GOSSIP KEY"
	blockLineage = "DCOS KEY GENERATIONS"
	blockAlso    = "DCOS TRUSTED CA"
)

// maxPEM bounds the size of files with secrets.
const maxPEM = 2 << 20

// EncodeCredentials returns the credentials in PEM form: leaf certificate, CA
// certificate and private key.
func EncodeCredentials(c *link.Credentials) ([]byte, error) {
	var b bytes.Buffer
	for _, der := range c.Certificate.Certificate {
		writePEM(&b, blockCert, der)
	}
	der, err := x509.MarshalPKCS8PrivateKey(c.Certificate.PrivateKey)
	if err != nil {
		return nil, fmt.Errorf("encode key of %s: %w", c.Self, err)
	}
	writePEM(&b, blockKey, der)
	if c.Also != nil {
		writePEM(&b, blockAlso, c.Also.Raw)
	}
	return b.Bytes(), nil
}

// DecodeCredentials parses the result of EncodeCredentials. It accepts expired
// certificates.
func DecodeCredentials(text []byte) (*link.Credentials, error) {
	blocks, err := splitPEM(text)
	if err != nil {
		return nil, err
	}
	if len(blocks[blockCert]) != 2 || len(blocks[blockKey]) != 1 {
		return nil, fmt.Errorf("%w: expected two certificates and one private key", dcos.ErrInvalid)
	}
	leaf, err := x509.ParseCertificate(blocks[blockCert][0])
	if err != nil {
		return nil, fmt.Errorf("%w: certificate: %w", dcos.ErrInvalid, err)
	}
	ca, err := x509.ParseCertificate(blocks[blockCert][1])
	if err != nil {
		return nil, fmt.Errorf("%w: CA certificate: %w", dcos.ErrInvalid, err)
	}
	key, err := parseKey(blocks[blockKey][0])
	if err != nil {
		return nil, err
	}
	if len(leaf.URIs) != 1 {
		return nil, fmt.Errorf("%w: the certificate does not name a machine", dcos.ErrInvalid)
	}
	id, err := dcos.ParseIdentity(leaf.URIs[0].String())
	if err != nil {
		return nil, err
	}
	c := newCredentials(id, key, leaf, ca)
	if c.Also, err = parseAlso(bytes.Join(blocks[blockAlso], nil), id.Cluster); err != nil {
		return nil, err
	}
	at := leaf.NotBefore // the signer's clock may have been behind
	if at.Before(ca.NotBefore) {
		at = ca.NotBefore
	}
	return c, CheckCredentials(c, at)
}

// parseAlso reads link.Credentials.Also, which may be missing.
func parseAlso(der []byte, cluster string) (ca *x509.Certificate, err error) {
	if len(der) == 0 {
		return ca, nil
	}
	if ca, err = x509.ParseCertificate(der); err != nil || !ca.IsCA || clusterOf(ca) != cluster {
		return nil, fmt.Errorf("%w: the second trusted certificate is no CA of cluster %s", dcos.ErrInvalid, cluster)
	}
	return ca, nil
}

func writePEM(b *bytes.Buffer, kind string, der []byte) {
	b.Write(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}

// splitPEM returns the PEM blocks by type. Other text between or after them is
// an error, since it means that the file is damaged.
func splitPEM(text []byte) (map[string][][]byte, error) {
	if len(text) > maxPEM {
		return nil, fmt.Errorf("%w: %d bytes of PEM, at most %d", dcos.ErrInvalid, len(text), maxPEM)
	}
	out := map[string][][]byte{}
	for rest := bytes.TrimSpace(text); len(rest) > 0; rest = bytes.TrimSpace(rest) {
		if !bytes.HasPrefix(rest, []byte("-----BEGIN ")) {
			return nil, fmt.Errorf("%w: not PEM", dcos.ErrInvalid)
		}
		block, more := pem.Decode(rest)
		if block == nil || len(block.Headers) != 0 {
			return nil, fmt.Errorf("%w: damaged PEM block", dcos.ErrInvalid)
		}
		out[block.Type] = append(out[block.Type], block.Bytes)
		rest = more
	}
	return out, nil
}

func parseKey(der []byte) (*ecdsa.PrivateKey, error) {
	k, err := x509.ParsePKCS8PrivateKey(der)
	if err != nil {
		// The error of x509 may quote the key.
		return nil, fmt.Errorf("%w: damaged private key", dcos.ErrInvalid)
	}
	key, ok := k.(*ecdsa.PrivateKey)
	if !ok {
		return nil, fmt.Errorf("%w: the private key is not an ECDSA key", dcos.ErrInvalid)
	}
	return key, nil
}
