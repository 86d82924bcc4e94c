package auth

import (
	"bytes"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/base32"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/link"
)

// ClusterSecret is chosen before its cluster exists. Everything follows from it on
// which the first masters would otherwise have to agree: the cluster's id, its secrets,
// a join token for each role and the first admin's password. Masters that have it can
// found the cluster without anyone's help. Only Reveal returns its text.
type ClusterSecret struct {
	made time.Time // in whole minutes: when the CA becomes valid
	seed [32]byte
	// cluster is set in the secret of a rotation, from which the id does not follow.
	cluster string
}

// clusterPrefix distinguishes the text of a cluster secret from a join token.
const clusterPrefix = "cluster-"

const uuidLength = 36

// NewClusterSecret returns a random secret.
func NewClusterSecret(now time.Time, random io.Reader) (ClusterSecret, error) {
	s := ClusterSecret{made: now.UTC().Truncate(time.Minute)}
	if _, err := io.ReadFull(random, s.seed[:]); err != nil {
		return ClusterSecret{}, fmt.Errorf("random bytes for a cluster secret: %w", err)
	}
	return s, nil
}

// NextClusterSecret returns a random secret for a rotation of a cluster's keys.
func NextClusterSecret(cluster string, now time.Time, random io.Reader) (ClusterSecret, error) {
	s, err := NewClusterSecret(now, random)
	s.cluster = cluster
	return s, err
}

// IsClusterSecret reports whether a text is meant to be a cluster secret.
func IsClusterSecret(text string) bool {
	return strings.HasPrefix(strings.TrimSpace(text), clusterPrefix)
}

// ParseClusterSecret reads the text of a secret. The error quotes nothing of it.
func ParseClusterSecret(text string) (ClusterSecret, error) {
	made, seed, _ := strings.Cut(strings.TrimPrefix(strings.TrimSpace(text), clusterPrefix), ".")
	seed, cluster, rotated := strings.Cut(seed, ".")
	at, err := time.Parse(termUntil, made)
	b, err2 := tokenText.DecodeString(seed)
	if !IsClusterSecret(text) || err != nil || err2 != nil || len(b) != sha256.Size || rotated && (len(cluster) != uuidLength || strings.Trim(cluster, "0123456789abcdef-") != "") {
		return ClusterSecret{}, fmt.Errorf("%w: the cluster secret is incomplete: copy the whole line", dcos.ErrInvalid)
	}
	return ClusterSecret{made: at, seed: [32]byte(b), cluster: cluster}, nil
}

// Reveal returns the text of the secret.
func (s ClusterSecret) Reveal() string {
	return strings.TrimSuffix(clusterPrefix+s.made.Format(termUntil)+"."+tokenText.EncodeToString(s.seed[:])+"."+s.cluster, ".")
}

// String describes the secret without showing it, for logs and errors.
func (s ClusterSecret) String() string { return "secret of cluster " + s.Cluster() }

// GoString returns the same as String.
func (s ClusterSecret) GoString() string { return s.String() }

// derive returns n bytes that nobody can guess without the secret.
func (s ClusterSecret) derive(purpose string, n int) []byte {
	b, err := hkdf.Key(sha256.New, s.seed[:], []byte(s.made.Format(termUntil)), "dcos cluster 1 "+purpose, n)
	if err != nil {
		panic("auth: derive from a cluster secret: " + err.Error()) // n is a constant below the limit
	}
	return b
}

// Cluster returns the id of the cluster, a UUID.
func (s ClusterSecret) Cluster() string {
	if s.cluster != "" {
		return s.cluster
	}
	b := s.derive("id", 16)
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[0:4], b[4:6], b[6:8], b[8:10], b[10:16])
}

// ClusterKeys returns the keys of the secret. They are the same on every machine
// and in every version.
func (s ClusterSecret) ClusterKeys() (*ClusterKeys, error) {
	if s.cluster == "" {
		return NewClusterKeys(s.Cluster(), s.made, bytes.NewReader(s.derive("secrets", 4096)))
	}
	random := bytes.NewReader(s.derive("secrets of "+s.cluster, 4096))
	ca, err := newCA(s.cluster, s.made.Add(-caLife), s.made.Add(caLife), true, random)
	if err != nil {
		return nil, err
	}
	return secretsOf(ca, random)
}

// FromSecret reports whether the keys follow from a cluster secret that somebody keeps. Masters do
// not store that of a new cluster, but it leaves its marks on the CA.
func (s *ClusterKeys) FromSecret() bool {
	if s.past.all != nil {
		return s.past.rotation.Secret != nil
	}
	c := s.CA.cert
	return c.MaxPathLen == 1 || c.NotBefore.Second() == 0 && c.NotAfter.Sub(c.NotBefore) == caLife+clockSkew
}

// Logins returns the join tokens and the password that follow from the secret.
func (s ClusterSecret) Logins(random io.Reader) (*dcos.SecretLogins, error) {
	keys, err := s.ClusterKeys()
	if err != nil {
		return nil, err
	}
	out := &dcos.SecretLogins{AdminHash: HashPassword(s.AdminPassword(), s.derive("salt", SaltSize))}
	for _, role := range []dcos.Role{dcos.RoleMaster, dcos.RoleAgent} {
		_, row, err := s.Token(role)
		if err != nil {
			return nil, err
		}
		out.Tokens = append(out.Tokens, row)
	}
	out.Admin, err = keys.Seal(ForFirstAdmin, []byte(s.AdminPassword()), random)
	return out, err
}

// LogsIn reports whether a user's password is the one that follows from the secret.
func (s ClusterSecret) LogsIn(u *dcos.User) bool {
	right, err := verifyPassword(u.PasswordHash, s.AdminPassword())
	return err == nil && right
}

// Token returns the join token for a role, and its row in the state. It does not expire,
// but can be revoked.
func (s ClusterSecret) Token(role dcos.Role) (Token, dcos.JoinToken, error) {
	secrets, err := s.ClusterKeys()
	if err != nil {
		return Token{}, dcos.JoinToken{}, err
	}
	return NewToken(role, link.CAHash(secrets.CA.Cert()), bytes.NewReader(s.derive("token "+string(role), 64)))
}

// AdminPassword returns the password of the first admin.
func (s ClusterSecret) AdminPassword() string {
	return strings.ToLower(base32.StdEncoding.EncodeToString(s.derive("admin", 15)))
}
