package auth

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// ForSecret returns the purpose for the values of one secret. Each path has a key of its
// own, so a sealed value that is copied to another path does not open there.
func ForSecret(id dcos.SecretID) string { return "secret " + string(id) }

// SealSecret encrypts a value of a secret.
func (s *ClusterKeys) SealSecret(id dcos.SecretID, value []byte, random io.Reader) ([]byte, error) {
	if s == nil {
		return nil, errNoKeys(id)
	}
	return s.Seal(ForSecret(id), value, random)
}

// OpenSecret decrypts the result of SealSecret for the same secret.
func (s *ClusterKeys) OpenSecret(id dcos.SecretID, sealed []byte) ([]byte, error) {
	if s == nil {
		return nil, errNoKeys(id)
	}
	value, err := s.Open(ForSecret(id), sealed)
	if err != nil {
		return nil, fmt.Errorf("%w: secret %s was sealed with other keys than this cluster's: set it again with `dcos secret set %s`", dcos.ErrConflict, id, id)
	}
	return value, nil
}

// OpenOption decrypts a secret option of a service, which is sealed for services or has its
// value from a secret.
func (s *ClusterKeys) OpenOption(option []byte) ([]byte, error) {
	id, sealed, named := dcos.SplitOption(option)
	if !named {
		return s.Open(ForServices, option)
	}
	value, err := s.OpenSecret(id, sealed)
	if err != nil {
		return nil, err
	}
	return id.Decode(value)
}

func errNoKeys(id dcos.SecretID) error {
	return fmt.Errorf("%w: secret %s: this master does not have the cluster's keys yet: try again", dcos.ErrUnavailable, id)
}

// AllowBelow is Allow, but a grant on a path below the needed one is enough too.
func AllowBelow(p Principal, need Permission) error {
	for _, g := range p.Grants {
		if strings.HasPrefix(g.Path, need.Path+"/") && Allow(p, Permission{g.Path, need.Action}) == nil {
			return nil
		}
	}
	return Allow(p, need)
}

// AllowSecret is Allow for an action on a secret, or on a group of secrets.
func AllowSecret(p Principal, id dcos.SecretID, action string) error {
	return Allow(p, Permission{SecretsPath + string(id), action})
}

// AllowSecretValue returns nil if a principal may read the value of a secret. That takes a
// grant on SecretValuesPath or below it: one on everything is not enough.
func AllowSecretValue(p Principal, id dcos.SecretID) error {
	need := Permission{SecretValuesPath + string(id), ActionRead}
	p.Grants = slices.DeleteFunc(slices.Clone(p.Grants), func(g dcos.Grant) bool { return g.Path == "/" })
	err := Allow(p, need)
	if err != nil && p.ID != "" {
		return fmt.Errorf("%w: the values of secrets are for tasks: to read this one, %s needs the grant %s=%s, which no grant on / includes", dcos.ErrDenied, p.ID, need.Path, need.Action)
	}
	return err
}
