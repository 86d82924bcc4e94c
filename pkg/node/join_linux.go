package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/input"
	"github.com/dcos-go/dcos/pkg/peer/link"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// joinPause is the time between two rounds over all addresses while no master
// answers.
const joinPause = time.Second

// joinCluster asks the configured masters in turn until one answers. It gives
// up on errors that asking again cannot solve.
func joinCluster(ctx context.Context, c config.Config, j auth.Joining, log *slog.Logger) (*auth.Joined, error) {
	text, err := tokenText(c)
	if err != nil {
		return nil, err
	}
	token, err := tokenFor(text, j.Role)
	if err != nil {
		return nil, err
	}
	for logged := ""; ; {
		var reasons []string
		for _, addr := range c.Join {
			got, err := auth.Join(ctx, withPort(addr, config.Defaults().PeerPort), token, j)
			if err == nil {
				return got, nil
			}
			if ctx.Err() != nil {
				return nil, gaveUp(ctx, logged)
			}
			if !errors.Is(err, dcos.ErrUnavailable) && !errors.Is(err, dcos.ErrExhausted) {
				return nil, fmt.Errorf("join at %s: %w", addr, err)
			}
			reasons = append(reasons, err.Error())
			if why := strings.Join(reasons, "; "); !strings.HasPrefix(logged, why) {
				logged = why
				log.Warn("cannot join yet, still trying", "master", addr, "err", err)
				newNotifier().status("cannot join yet: " + why)
			}
		}
		if !sleep.For(ctx, joinPause) {
			return nil, gaveUp(ctx, logged)
		}
	}
}

// gaveUp returns the error of a join that has ended with ctx. why may be empty.
func gaveUp(ctx context.Context, why string) error {
	if why == "" {
		why = "no master has answered: check that its peer port is open"
	}
	return fmt.Errorf("stopped before it could join (%w): %s", ctx.Err(), why)
}

// tokenFor returns the join token in a text, or the one that follows from a cluster
// secret.
func tokenFor(text string, role dcos.Role) (auth.Token, error) {
	if !auth.IsClusterSecret(text) {
		return auth.ParseToken(text)
	}
	if role != dcos.RoleMaster {
		return auth.Token{}, permanent{fmt.Errorf("%w: the cluster secret is only for masters: give agents their join token, which `dcos install cloud-init --role agent` prints", dcos.ErrDenied)}
	}
	secret, err := auth.ParseClusterSecret(text)
	if err != nil {
		return auth.Token{}, err
	}
	token, _, err := secret.Token(role)
	return token, err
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

// saveJoinedMasters saves the masters' addresses from the answer to a join,
// except the joining master's own.
func saveJoinedMasters(c config.Config, got *auth.Joined, own string) error {
	var masters []string
	for _, m := range got.Masters {
		if m.Peer != own {
			masters = append(masters, m.Peer)
		}
	}
	return writeLines(filepath.Join(c.DataDir, mastersName), masters)
}
