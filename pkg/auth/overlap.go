package auth

import (
	"bytes"
	"crypto"
	"crypto/ed25519"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/link"
)

// also returns the CA that machines accept beside the one that signs, or nil.
func (s *ClusterKeys) also() *x509.Certificate {
	if g, ok := s.other(false); ok {
		return g.ca.cert
	}
	return nil
}

// Issue is CA.Issue for a machine that trusts what these keys trust.
func (s *ClusterKeys) Issue(id dcos.Identity, hosts []string, now time.Time, random io.Reader) (*link.Credentials, error) {
	c, err := s.CA.Issue(id, hosts, now, random)
	if err == nil {
		c.Also = s.also()
	}
	return c, err
}

// Issued reports whether credentials have the CAs that Issue would give them now.
func (s *ClusterKeys) Issued(c *link.Credentials) bool {
	return c.CA.Equal(s.CA.cert) && c.Also.Equal(s.also())
}

// Reached reports whether a machine has taken a step of the rotation to the CA with a fingerprint.
func Reached(c *link.Credentials, step dcos.KeyStep, ca string) bool {
	if Fingerprint(c.CA) != ca {
		return step == dcos.KeysTrust && Fingerprint(c.Also) == ca
	}
	return step < dcos.KeysRetire || c.Also == nil
}

// OtherJoinCA returns the CA that join tokens may name beside CA, or nil.
func (s *ClusterKeys) OtherJoinCA() *CA {
	g, _ := s.other(s.past.rotation.OldClients)
	return g.ca
}

// bridgeLife bounds how long after the grace the old CA counts for clients of the new one.
// Without a grace, a short one serves only the first step, in which the new cluster secret must log in.
const (
	bridgeLife      = 24 * time.Hour
	shortBridgeLife = 5 * time.Minute
)

// apiCertificate returns the certificate for clients: had, if it will still do. During the grace
// the old CA signs it, and the new CA vouches for the old one, so that clients may know either.
// The other way round would not work, since the first CA of a cluster allows none below it.
func (s *ClusterKeys) apiCertificate(had *tls.Certificate, hosts []string, now time.Time, random io.Reader) (_ *tls.Certificate, err error) {
	signer, root, life, r := s.CA, s.CA, shortBridgeLife, &s.past.rotation
	if r.OldClients {
		life = bridgeLife
	}
	if (r.OldClients || r.Step == dcos.KeysTrust) && now.Before(s.past.all[r.Generation-1].ca.cert.NotAfter) {
		signer, root = s.past.all[r.Generation-1].ca, s.past.all[r.Generation].ca
	}
	if had == nil || due(had.Leaf, now) || !bytes.Equal(had.Leaf.RawIssuer, signer.cert.RawSubject) {
		if had, err = signer.IssueServing(hosts, now, random); err != nil {
			return nil, err
		}
	}
	above, err := x509.ParseCertificate(had.Certificate[1])
	if err == nil && bytes.Equal(above.RawIssuer, root.cert.RawSubject) && (signer == root || !due(above, now)) {
		return had, nil
	}
	if above = signer.cert; signer != root {
		if above, err = root.bridge(signer, now, life, random); err != nil {
			return nil, err
		}
	}
	next := *had // browsers remember their exceptions by the leaf
	next.Certificate = [][]byte{had.Leaf.Raw, above.Raw}
	return &next, nil
}

// bridge returns a certificate that puts another CA below this one. Machines accept no such chain.
func (ca *CA) bridge(to *CA, now time.Time, life time.Duration, random io.Reader) (*x509.Certificate, error) {
	serial, err := newSerial(random)
	if err != nil {
		return nil, err
	}
	return create(&x509.Certificate{
		SerialNumber: serial, RawSubject: to.cert.RawSubject, SubjectKeyId: to.cert.SubjectKeyId,
		NotBefore: now.Add(-clockSkew), NotAfter: now.Add(life),
		KeyUsage: x509.KeyUsageCertSign, BasicConstraintsValid: true, IsCA: true, MaxPathLenZero: true,
	}, ca.cert, to.key.Public(), ca.key)
}

// maxSuccessors is how many rotations a client may miss.
const maxSuccessors = 32

// Successors calls add for the last CAs up to the one that signs, oldest first, with the signature
// by which its predecessor names it.
func (s *ClusterKeys) Successors(add func(certificate, signature []byte)) error {
	all := s.generations()
	last := slices.IndexFunc(all, func(g generation) bool { return g.ca == s.CA })
	for i := max(1, last+1-maxSuccessors); i <= last; i++ {
		digest := sha256.Sum256(append([]byte(dcos.SuccessorPrefix), all[i].ca.cert.Raw...))
		signature, err := all[i-1].ca.key.Sign(nil, digest[:], crypto.SHA256) // deterministic (RFC 6979)
		if err != nil {
			return fmt.Errorf("sign the successor of a CA: %w", err)
		}
		add(all[i].ca.cert.Raw, signature)
	}
	return nil
}

// SignAgain returns a bearer token with the same claims under the key of next. It returns "" unless
// these keys accept the token's signature.
func (s *ClusterKeys) SignAgain(token string, next *ClusterKeys) string {
	parts := strings.Split(token, ".")
	if len(parts) != 3 {
		return ""
	}
	public := func(k ed25519.PrivateKey) ed25519.PublicKey { return ed25519.PublicKey(k[ed25519.SeedSize:]) }
	signature, err := tokenText.DecodeString(parts[2])
	signed := func(k ed25519.PrivateKey) bool {
		return ed25519.Verify(public(k), []byte(parts[0]+"."+parts[1]), signature)
	}
	if err != nil || !slices.ContainsFunc(s.Signing, signed) {
		return ""
	}
	key := next.Signing[0]
	text := tokenText.EncodeToString(fmt.Appendf(nil, `{"alg":"EdDSA","kid":%q,"typ":"JWT"}`, keyID(public(key)))) + "." + parts[1]
	return text + "." + tokenText.EncodeToString(ed25519.Sign(key, []byte(text)))
}

// Expiry returns the end of the oldest CA that machines or services still need.
func (s *ClusterKeys) Expiry() time.Time {
	all := s.generations()
	return all[min(s.past.rotation.Services.Signer(), len(all)-1)].ca.cert.NotAfter
}

// retiredKey returns the signing key of any generation with an id, or nil. What it has signed
// counts as expired: no request is accepted, but streams stay open as they do for other old logins.
func (s *ClusterKeys) retiredKey(id string) ed25519.PublicKey {
	for _, g := range s.past.all {
		if public := ed25519.PublicKey(g.signing[ed25519.SeedSize:]); keyID(public) == id {
			return public
		}
	}
	return nil
}
