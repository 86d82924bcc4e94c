package auth

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// regular is what a Gate remembers of a user whose client has no token of its own.
type regular struct {
	// proof is the keyed hash of the password that matched the stored hash.
	proof []byte
	hash  string

	token      string
	issued     time.Time
	generation uint64
	keys       *ClusterKeys
}

const (
	// maxRegulars bounds the users that are remembered. Beyond it, all are forgotten.
	maxRegulars = 4096
	// reissueAfter is the age at which a remembered token is replaced.
	reissueAfter = time.Hour
)

// Basic is Login for clients that send their password with every request. Only the
// first request pays for the slow hash. Wrong passwords count as they do in Login, and
// a host that has sent too many is refused even with the right one. An access token of the user
// can take the place of the password, and is returned as it is.
func (g *Gate) Basic(ctx context.Context, users Users, uid, password, host string) (string, error) {
	if p, err := accessPrincipal(users, password, g.now()); err == nil && p.ID == uid {
		return password, nil
	}
	mac := hmac.New(sha256.New, g.proofKey[:])
	mac.Write([]byte(password))
	proof := mac.Sum(nil)
	u, exists := users.User(uid)
	if exists {
		switch known, err := g.compare(u, proof, host); {
		case err != nil:
			return "", fmt.Errorf("log in %s: %w", uid, err)
		case known:
			return g.TokenOf(u)
		}
	}
	token, err := g.Login(ctx, users, uid, password, host)
	if err == nil && exists {
		g.remember(uid, func(r *regular) { r.proof, r.hash = proof, u.PasswordHash })
	}
	return token, err
}

// compare judges a password by the remembered one, and reports false if there is none.
// It counts a wrong one under the same lock. If that were left to Login, guesses that
// Login turns away as too many would be tested without being counted.
func (g *Gate) compare(u *dcos.User, proof []byte, host string) (known bool, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	r := g.regulars[u.ID]
	if r.proof == nil || r.hash != u.PasswordHash {
		return false, nil
	}
	key := attemptKey(u.ID, host)
	if err := g.wrong.check(key, g.now()); err != nil {
		return true, err
	}
	if !hmac.Equal(r.proof, proof) {
		g.wrong.fail(key, g.now())
		return true, errLogin
	}
	return true, nil
}

// TokenOf is Issue for callers that need a token with every request: it returns the same
// one for a while. The token must not leave the masters.
func (g *Gate) TokenOf(u *dcos.User) (string, error) {
	now, keys := g.now(), g.secrets()
	g.mu.Lock()
	r := g.regulars[u.ID]
	g.mu.Unlock()
	if r.keys == keys && r.generation == u.Generation && now.Sub(r.issued).Abs() < reissueAfter {
		return r.token, nil
	}
	token, err := IssueBearer(keys, u, now, BearerLife)
	if err == nil {
		g.remember(u.ID, func(r *regular) { r.token, r.issued, r.generation, r.keys = token, now, u.Generation, keys })
	}
	return token, err
}

func (g *Gate) remember(uid string, change func(*regular)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	r, ok := g.regulars[uid]
	if !ok && len(g.regulars) >= maxRegulars {
		clear(g.regulars)
	}
	change(&r)
	g.regulars[uid] = r
}
