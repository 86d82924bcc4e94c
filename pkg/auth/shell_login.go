package auth

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"net/netip"
	"strings"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Gate logs users in and authenticates their bearer tokens. It is safe for
// concurrent use.
type Gate struct {
	secrets   func() *ClusterKeys
	now       func() time.Time
	hashing   chan struct{} // bounds concurrent verifications of passwords, which use 19 MiB each
	waiting   chan struct{} // bounds the logins that wait for a verification
	dummyHash string        // verified for users who do not exist
	proofKey  [32]byte      // of the hashes in regulars

	mu      sync.Mutex
	wrong   *attempts      // guarded by mu; wrong passwords per user and host
	cache   bearerCache    // guarded by mu; tokens verified with the keys in cacheOf
	cacheOf *ClusterKeys   // guarded by mu
	links   loginLinks     // guarded by mu
	active  map[string]int // guarded by mu; current logins per host

	regulars map[string]regular // guarded by mu; by user
}

// Limits of concurrent logins. Verifying a password takes 19 MiB and about 20 ms,
// so the last waiting login waits for about a second. The limit per host keeps
// one host from blocking others.
const (
	maxVerifying     = 2
	maxWaiting       = 100
	maxLoginsPerHost = 10
)

// NewGate returns a Gate. now is the clock, or nil for time.Now.
func NewGate(secrets func() *ClusterKeys, now func() time.Time) *Gate {
	if now == nil {
		now = time.Now
	}
	var proofKey [32]byte
	rand.Read(proofKey[:]) // never fails
	return &Gate{
		proofKey: proofKey, regulars: map[string]regular{},
		secrets: secrets, now: now, hashing: make(chan struct{}, maxVerifying), waiting: make(chan struct{}, maxWaiting),
		// To find a password for this key, one would have to invert the hash.
		dummyHash: formatPHC(make([]byte, SaltSize), make([]byte, argonKey)),
		wrong:     newAttempts(10, time.Minute, 8192),
		cache:     bearerCache{max: 8192},
		links:     loginLinks{},
		active:    map[string]int{},
	}
}

var errLogin = fmt.Errorf("%w: wrong user or password", dcos.ErrUnauthenticated)

// Login verifies a password and returns a bearer token. host is the user's
// address (see link.HostOf). Failed attempts are limited per user and host,
// concurrent logins per host. Login waits for its turn until ctx ends.
func (g *Gate) Login(ctx context.Context, users Users, uid, password, host string) (string, error) {
	if len(uid) > maxUserID {
		return "", errLogin
	}
	if !g.enter(host) {
		return "", fmt.Errorf("log in %s: %w: %d logins from %s are already in progress, try again", uid, dcos.ErrExhausted, maxLoginsPerHost, host)
	}
	defer g.leave(host)
	u, ok := users.User(uid)
	hash := g.dummyHash // takes as long as for an existing user
	if ok && u.PasswordHash != "" {
		hash = u.PasswordHash
	}
	if err := g.attempt(ctx, attemptKey(uid, host), hash, password); err != nil {
		return "", fmt.Errorf("log in %s: %w", uid, err)
	}
	if !ok || u.PasswordHash == "" {
		return "", errLogin // unreachable: no password matches dummyHash
	}
	return g.Issue(u)
}

// attemptKey returns what wrong passwords are counted by.
func attemptKey(uid, host string) string { return uid + "\x00" + host }

// enter reports whether another login from host may start. Logins from this
// machine are not limited, since a local proxy serves many users.
func (g *Gate) enter(host string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if ip, err := netip.ParseAddr(host); g.active[host] >= maxLoginsPerHost && (err != nil || !ip.IsLoopback()) {
		return false
	}
	g.active[host]++
	return true
}

func (g *Gate) leave(host string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.active[host]--; g.active[host] <= 0 {
		delete(g.active, host)
	}
}

// attempt verifies a password once it is its turn. Failures are counted before
// the next verification starts, so that parallel guesses are limited too.
func (g *Gate) attempt(ctx context.Context, key, hash, password string) error {
	select {
	case g.waiting <- struct{}{}:
		defer func() { <-g.waiting }()
	default:
		return fmt.Errorf("%w: too many concurrent logins, try again", dcos.ErrExhausted)
	}
	select {
	case g.hashing <- struct{}{}:
	case <-ctx.Done():
		return fmt.Errorf("%w: too many concurrent logins, try again: %w", dcos.ErrUnavailable, ctx.Err())
	}
	defer func() { <-g.hashing }()
	g.mu.Lock()
	err := g.wrong.check(key, g.now())
	g.mu.Unlock()
	if err != nil {
		return err
	}
	right, err := verifyPassword(hash, password)
	if err != nil || right {
		return err
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.wrong.fail(key, g.now())
	return errLogin
}

// LoginAccount returns a bearer token for the service account that has signed a token. It is
// valid until end, if that is within BearerLife from now.
func (g *Gate) LoginAccount(users Users, uid, signed string, end time.Time) (string, error) {
	now, life := g.now(), BearerLife
	u, err := verifyAccountLogin(users, uid, signed, now)
	if err != nil {
		return "", err
	}
	if end.After(now) {
		life = min(life, end.Sub(now))
	}
	return IssueBearer(g.secrets(), u, now, life)
}

// Issue returns a bearer token for a user who was authenticated in another way.
func (g *Gate) Issue(u *dcos.User) (string, error) {
	return IssueBearer(g.secrets(), u, g.now(), BearerLife)
}

// Authenticate returns the principal of a bearer token. The signature is
// verified once per token. Whether the user exists and the token is not revoked
// is checked in users at every call.
func (g *Gate) Authenticate(users Users, token string) (Principal, error) {
	if token == "" {
		return Principal{}, fmt.Errorf("%w: no token; run `dcos auth login`", dcos.ErrUnauthenticated)
	}
	now, secrets := g.now(), g.secrets()
	if strings.HasPrefix(token, accessPrefix) {
		return accessPrincipal(users, token, now)
	}
	if isServiceToken(token) {
		return servicePrincipal(secrets, users, token)
	}
	key := sha256.Sum256([]byte(token))
	g.mu.Lock()
	if g.cacheOf != secrets { // a key may have been removed
		g.cacheOf, g.cache = secrets, bearerCache{max: g.cache.max}
	}
	b, ok := g.cache.get(key)
	g.mu.Unlock()
	if !ok {
		var err error
		if b, err = verifyBearer(secrets, token, now); err != nil {
			return Principal{}, err
		}
		g.mu.Lock()
		if g.cacheOf == secrets {
			g.cache.put(key, b)
		}
		g.mu.Unlock()
	}
	return b.principal(users, now)
}

// LoginLink returns a token that logs a user in once, within a few minutes, in
// this process only. `dcos dev` prints it as part of a URL.
func (g *Gate) LoginLink(uid string) string {
	token := rand.Text() + rand.Text()
	g.mu.Lock()
	defer g.mu.Unlock()
	g.links.put(sha256.Sum256([]byte(token)), uid, g.now())
	return token
}

// Redeem exchanges the token of a login link for a bearer token. It works once.
func (g *Gate) Redeem(users Users, token string) (string, error) {
	g.mu.Lock()
	uid, ok := g.links.take(sha256.Sum256([]byte(token)), g.now())
	g.mu.Unlock()
	if !ok {
		return "", fmt.Errorf("%w: the login link has been used or has expired; log in with user and password", dcos.ErrUnauthenticated)
	}
	u, ok := users.User(uid)
	if !ok {
		return "", errBearer
	}
	return g.Issue(u)
}
