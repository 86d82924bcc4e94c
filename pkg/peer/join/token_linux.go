package join

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/input"
	"github.com/dcos-go/dcos/pkg/machine/systemd"
	"github.com/dcos-go/dcos/pkg/peer/link"
)

func tokenText(c config.Config) (string, error) {
	if c.TokenFile != "" {
		b, err := os.ReadFile(c.TokenFile)
		if err == nil {
			b, err = input.Text(b)
		}
		if err != nil {
			return "", fmt.Errorf("%w: read the join token: %w", dcos.ErrInvalid, err)
		}
		return strings.TrimSpace(string(b)), nil
	}
	if c.Token == "" {
		return "", fmt.Errorf("%w: joining requires a token: create one on a master with `dcos token create`", dcos.ErrInvalid)
	}
	return c.Token, nil
}

// tokenFor returns the join token in a text, or the one that follows from a cluster
// secret.
func tokenFor(text string, role dcos.Role) (auth.Token, error) {
	if !auth.IsClusterSecret(text) {
		return auth.ParseToken(text)
	}
	if role != dcos.RoleMaster {
		return auth.Token{}, systemd.Permanent(fmt.Errorf("%w: the cluster secret is only for masters: give agents their join token, which `dcos install cloud-init --role agent` prints", dcos.ErrDenied))
	}
	secret, err := auth.ParseClusterSecret(text)
	if err != nil {
		return auth.Token{}, err
	}
	token, _, err := secret.Token(role)
	return token, err
}

// Token returns the configured join token for a role.
func Token(c config.Config, role dcos.Role) (auth.Token, error) {
	text, err := tokenText(c)
	if err != nil {
		return auth.Token{}, err
	}
	return tokenFor(text, role)
}

// HasToken reports whether the configuration leads to a token or a cluster secret, valid or not.
func HasToken(c config.Config) bool {
	_, err := tokenText(c)
	return err == nil
}

// ClusterSecret returns the secret that takes the place of a join token, nil if there is
// none.
func ClusterSecret(c config.Config) (*auth.ClusterSecret, error) {
	if c.Token == "" && c.TokenFile == "" {
		return nil, nil
	}
	text, err := tokenText(c)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil // the file is removed once the machine is a member
	}
	if err != nil || !auth.IsClusterSecret(text) {
		return nil, err
	}
	s, err := auth.ParseClusterSecret(text)
	return &s, err
}

// CheckToken returns dcos.ErrConflict if this machine already belongs to a
// cluster other than the token's.
func CheckToken(dataDir, text string) error {
	token, err := tokenFor(text, dcos.RoleMaster)
	if err != nil {
		return err
	}
	for _, role := range []dcos.Role{dcos.RoleMaster, dcos.RoleAgent} {
		c, err := auth.LoadCredentials(filepath.Join(dataDir, string(role)), role)
		if errors.Is(err, dcos.ErrNotFound) {
			continue
		}
		if err != nil {
			return err
		}
		if link.CAHash(c.CA) != token.CA() && (c.Also == nil || link.CAHash(c.Also) != token.CA()) {
			return fmt.Errorf("%w: this machine belongs to cluster %s, but the token is for another one: use a token of its own cluster, or another machine; if the token or this machine has missed a rotation of the keys, see docs/ops/keys.md; only if you can lose everything that dcos stores on this machine, run `dcos uninstall` first", dcos.ErrConflict, c.Self.Cluster)
		}
	}
	return nil
}
