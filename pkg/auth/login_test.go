package auth

import (
	"context"
	"crypto/ed25519"
	"encoding/base64"
	"encoding/json"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/dcos-go/dcos/pkg/dcos"
)

const password = "correct horse battery"

// hashed is computed once, since a hash takes 19 MiB and, with the race detector, some time.
var hashed = sync.OnceValue(func() string { return HashPassword(password, make([]byte, SaltSize)) })

// clock is set by the test.
type clock struct {
	mu  sync.Mutex
	now time.Time
}

func (c *clock) Now() time.Time      { c.mu.Lock(); defer c.mu.Unlock(); return c.now }
func (c *clock) add(d time.Duration) { c.mu.Lock(); defer c.mu.Unlock(); c.now = c.now.Add(d) }
func (r rows) addUser(id string) *dcos.User {
	u := &dcos.User{ID: id, PasswordHash: hashed(), Grants: grants("/app", "read")}
	r.users[id] = u
	return u
}

func newGate(t *testing.T) (*Gate, rows, *clock, *ClusterKeys) {
	t.Helper()
	s, c := newClusterKeys(t, "c1", epoch, &counter{}), &clock{now: epoch}
	return NewGate(func() *ClusterKeys { return s }, c.Now), newRows(), c, s
}

func TestPasswordIsVerifiedAgainstItsHash(t *testing.T) {
	t.Parallel()
	for try, want := range map[string]bool{password: true, password + "x": false, "": false, strings.Repeat("x", maxPassword+1): false} {
		if got, err := verifyPassword(hashed(), try); got != want || err != nil {
			t.Errorf("verify %.30q = %v, %v, want %v", try, got, err, want)
		}
	}
	if !strings.HasPrefix(hashed(), "$argon2id$v=19$m=19456,t=2,p=1$") {
		t.Errorf("hash is %s", hashed())
	}
}

func TestStoredHashesAreBounded(t *testing.T) {
	t.Parallel()
	good := strings.Split(hashed(), "$")
	with := func(i int, s string) string {
		p := append([]string(nil), good...)
		p[i] = s
		return strings.Join(p, "$")
	}
	for _, bad := range []string{
		"", "$", "x" + hashed(), hashed() + "$", with(1, "argon2i"), with(2, "v=16"), with(3, "m=65537,t=2,p=1"), with(3, "m=19456,t=9,p=1"),
		with(3, "m=19456,t=2,p=5"), with(3, "m=0,t=2,p=1"), with(3, "m=19456,t=2"), with(3, "m=-1,t=2,p=1"), with(3, "t=2,m=19456,p=1"),
		with(4, "AA"), with(4, "!"), with(5, "AAAA"), with(5, strings.Repeat("A", 400)),
	} {
		if _, err := parsePHC(bad); !errors.Is(err, dcos.ErrInvalid) {
			t.Errorf("parsePHC(%q) = %v, want ErrInvalid", bad, err)
		}
	}
}

func TestNewUsersKeepTheRules(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ id, password string }{
		{"", password},
		{"system", password},
		{"a:b", password},
		{"-a", password},
		{"a b", password},
		{"a/b", password},
		{strings.Repeat("a", 97), password},
		{"eve", "short"},
		{"eve", strings.Repeat("x", 257)},
		{"eve", "bad utf-8 \xff\xff\xff"},
	} {
		if _, err := NewUser(tt.id, tt.password, nil, &counter{}); !errors.Is(err, dcos.ErrInvalid) {
			t.Errorf("NewUser(%.20q, %.20q) = %v, want ErrInvalid", tt.id, tt.password, err)
		} else if strings.Contains(err.Error(), tt.password) {
			t.Errorf("the error shows the password: %v", err)
		}
	}
	if _, err := NewUser("eve@example.com", password, grants("x"), &counter{}); !errors.Is(err, dcos.ErrInvalid) {
		t.Errorf("user with a bad grant: %v", err)
	}
}

func TestLoginGivesATokenThatIsKnownAgain(t *testing.T) {
	t.Parallel()
	g, r, _, _ := newGate(t)
	u := r.addUser("eve")
	tok, err := g.Login(t.Context(), r, "eve", password, "h1")
	if err != nil {
		t.Fatal(err)
	}
	for range 2 { // the second time from the cache
		p, err := g.Authenticate(r, tok)
		if err != nil || p.ID != "eve" || p.Kind != KindUser || len(p.Grants) != 1 {
			t.Fatalf("Authenticate = %+v, %v", p, err)
		}
	}
	// Changes of the state take effect immediately, despite the cache.
	v2 := *u
	v2.Grants = nil
	r.users["eve"] = &v2
	if p, err := g.Authenticate(r, tok); err != nil || len(p.Grants) != 0 {
		t.Errorf("removed grants: %+v, %v", p, err)
	}
	v3 := *u
	v3.Generation++
	r.users["eve"] = &v3
	if _, err := g.Authenticate(r, tok); !errors.Is(err, dcos.ErrUnauthenticated) {
		t.Errorf("revoked token: %v", err)
	}
	delete(r.users, "eve")
	if _, err := g.Authenticate(r, tok); !errors.Is(err, dcos.ErrUnauthenticated) {
		t.Errorf("token of a removed user: %v", err)
	}
}

func TestTokenEndsAlsoInTheCache(t *testing.T) {
	t.Parallel()
	g, r, c, _ := newGate(t)
	tok, err := g.Issue(r.addUser("eve"))
	if err != nil {
		t.Fatal(err)
	}
	c.add(BearerLife - time.Second)
	if _, err := g.Authenticate(r, tok); err != nil {
		t.Errorf("a second before it expires: %v", err)
	}
	c.add(leeway + 2*time.Second)
	if _, err := g.Authenticate(r, tok); !errors.Is(err, dcos.ErrUnauthenticated) || !strings.Contains(err.Error(), "expired") {
		t.Errorf("expired, cached: %v", err)
	}
	fresh, _, _, _ := newGate(t)
	fresh.now = c.Now
	if _, err := fresh.Authenticate(r, tok); !errors.Is(err, dcos.ErrUnauthenticated) || !strings.Contains(err.Error(), "expired") {
		t.Errorf("expired, not cached: %v", err)
	}
	// ErrExpired keeps open streams alive, so it must not be returned for a removed user.
	delete(r.users, "eve")
	for name, g := range map[string]*Gate{"cached": fresh, "not cached": NewGate(g.secrets, c.Now)} {
		if _, err := g.Authenticate(r, tok); !errors.Is(err, dcos.ErrUnauthenticated) || errors.Is(err, ErrExpired) {
			t.Errorf("expired, removed user, %s: %v", name, err)
		}
	}
}

func TestTokensOfATakenAwayKeyAreVoid(t *testing.T) {
	t.Parallel()
	old, other := newClusterKeys(t, "c1", epoch, &counter{}), newClusterKeys(t, "c1", epoch, &counter{n: 900})
	both := &ClusterKeys{CA: old.CA, Signing: append(other.Signing, old.Signing...), Gossip: old.Gossip}
	gone := &ClusterKeys{CA: old.CA, Signing: other.Signing, Gossip: old.Gossip}
	now, c, r := old, &clock{now: epoch}, newRows()
	g := NewGate(func() *ClusterKeys { return now }, c.Now)
	tok, err := g.Issue(r.addUser("eve"))
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		s  *ClusterKeys
		ok bool
	}{{old, true}, {both, true}, {gone, false}} {
		now = tt.s
		if _, err := g.Authenticate(r, tok); (err == nil) != tt.ok {
			t.Errorf("Authenticate = %v, want ok %v", err, tt.ok)
		}
	}
}

func TestForgedTokensAreRefused(t *testing.T) {
	t.Parallel()
	g, r, _, s := newGate(t)
	u := r.addUser("eve")
	good, err := g.Issue(u)
	if err != nil {
		t.Fatal(err)
	}
	kid := func() string { h := decodePart(t, good, 0); return h["kid"].(string) }()
	sign := func(m jwt.SigningMethod, key any, change func(*claims)) string {
		c := claims{UID: "eve", RegisteredClaims: jwt.RegisteredClaims{
			Issuer: issuer, Audience: jwt.ClaimStrings{"c1"}, ExpiresAt: jwt.NewNumericDate(epoch.Add(time.Hour)), IssuedAt: jwt.NewNumericDate(epoch),
		}}
		change(&c)
		tk := jwt.NewWithClaims(m, c)
		tk.Header["kid"] = kid
		text, err := tk.SignedString(key)
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	same := func(*claims) {}
	ed := jwt.SigningMethodEdDSA
	if _, err := g.Authenticate(r, sign(ed, s.Signing[0], same)); err != nil {
		t.Fatalf("a valid token is refused: %v", err)
	}
	parts := strings.Split(good, ".")
	elsewhere := newClusterKeys(t, "c2", epoch, &counter{})
	foreign, _ := IssueBearer(elsewhere, u, epoch, time.Hour)
	for name, tok := range map[string]string{
		"empty": "", "junk": "junk", "dots": "..", "too long": strings.Repeat("a", maxBearer+1),
		"alg none":             sign(jwt.SigningMethodNone, jwt.UnsafeAllowNoneSignatureType, same),
		"public key as HMAC":   sign(jwt.SigningMethodHS256, []byte(s.Signing[0].Public().(ed25519.PublicKey)), same),
		"other key":            sign(ed, newClusterKeys(t, "c1", epoch, &counter{n: 700}).Signing[0], same),
		"no signature":         parts[0] + "." + parts[1] + ".",
		"signature of another": parts[0] + "." + decoy(parts[1]) + "." + parts[2],
		"no end":               sign(ed, s.Signing[0], func(c *claims) { c.ExpiresAt = nil }),
		"ended":                sign(ed, s.Signing[0], func(c *claims) { c.ExpiresAt = jwt.NewNumericDate(epoch.Add(-time.Hour)) }),
		"issued in future":     sign(ed, s.Signing[0], func(c *claims) { c.IssuedAt = jwt.NewNumericDate(epoch.Add(time.Hour)) }),
		"other audience":       sign(ed, s.Signing[0], func(c *claims) { c.Audience = jwt.ClaimStrings{"c2"} }),
		"no audience":          sign(ed, s.Signing[0], func(c *claims) { c.Audience = nil }),
		"other issuer":         sign(ed, s.Signing[0], func(c *claims) { c.Issuer = "x" }),
		"no user":              sign(ed, s.Signing[0], func(c *claims) { c.UID = "" }),
		"unknown user":         sign(ed, s.Signing[0], func(c *claims) { c.UID = "mallory" }),
		"other generation":     sign(ed, s.Signing[0], func(c *claims) { c.Gen = 1 }),
		"another cluster's":    foreign,
	} {
		if p, err := g.Authenticate(r, tok); !errors.Is(err, dcos.ErrUnauthenticated) {
			t.Errorf("%s: %+v, %v, want ErrUnauthenticated", name, p, err)
		}
	}
}

func decodePart(t *testing.T, token string, i int) map[string]any {
	t.Helper()
	b, err := base64.RawURLEncoding.DecodeString(strings.Split(token, ".")[i])
	var out map[string]any
	if err == nil {
		err = json.Unmarshal(b, &out)
	}
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// decoy returns the claims with another user.
func decoy(part string) string {
	b, _ := base64.RawURLEncoding.DecodeString(part)
	return base64.RawURLEncoding.EncodeToString([]byte(strings.Replace(string(b), "eve", "bob", 1)))
}

func TestTokenHasTheClaimThatDCOSReads(t *testing.T) {
	t.Parallel()
	g, r, _, _ := newGate(t)
	tok, err := g.Issue(r.addUser("eve"))
	if err != nil {
		t.Fatal(err)
	}
	if got := decodePart(t, tok, 1); got["uid"] != "eve" || got["exp"] == nil {
		t.Errorf("claims = %v, want uid and exp", got)
	}
	if got := decodePart(t, tok, 0); got["alg"] != "EdDSA" {
		t.Errorf("header = %v", got)
	}
}

func TestWrongLoginsLookAlikeAndAreLimited(t *testing.T) {
	t.Parallel()
	g, r, c, _ := newGate(t)
	r.addUser("eve")
	r.users["svc"] = &dcos.User{ID: "svc"} // without a password
	for _, tt := range []struct{ uid, password string }{{"eve", "wrong password"}, {"nobody", password}, {"svc", ""}, {"svc", password}} {
		if _, err := g.Login(t.Context(), r, tt.uid, tt.password, "h0"); !errors.Is(err, errLogin) {
			t.Errorf("login %s: %v, want errLogin", tt.uid, err)
		}
	}
	var wg sync.WaitGroup
	for range 12 { // in parallel too
		wg.Go(func() {
			if _, err := g.Login(t.Context(), r, "eve", "wrong password", "h1"); !errors.Is(err, errLogin) && !errors.Is(err, dcos.ErrExhausted) {
				t.Errorf("logged in with a wrong password, or the error is another: %v", err)
			}
		})
	}
	wg.Wait()
	if _, err := g.Login(t.Context(), r, "eve", password, "h1"); !errors.Is(err, dcos.ErrExhausted) {
		t.Errorf("after many wrong passwords: %v, want ErrExhausted", err)
	}
	if _, err := g.Login(t.Context(), r, "eve", password, "h2"); err != nil {
		t.Errorf("from another host: %v", err)
	}
	c.add(time.Minute)
	if _, err := g.Login(t.Context(), r, "eve", password, "h1"); err != nil {
		t.Errorf("a minute later: %v", err)
	}
}

func TestLoginsWaitForTheirTurnOnlyAsLongAsTheyMay(t *testing.T) {
	t.Parallel()
	g, r, _, _ := newGate(t)
	r.addUser("eve")
	for range maxVerifying {
		g.hashing <- struct{}{}
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := g.Login(ctx, r, "eve", password, "h"); !errors.Is(err, dcos.ErrUnavailable) {
		t.Errorf("login with all places taken: %v, want ErrUnavailable", err)
	}
	for range maxWaiting {
		g.waiting <- struct{}{}
	}
	if _, err := g.Login(t.Context(), r, "eve", password, "h"); !errors.Is(err, dcos.ErrExhausted) {
		t.Errorf("login with all waiting places taken: %v, want ErrExhausted", err)
	}
}

func TestOneHostDoesNotKeepOthersFromLoggingIn(t *testing.T) {
	t.Parallel()
	g, r, _, _ := newGate(t)
	r.addUser("eve")
	for range maxVerifying { // so that all logins wait
		g.hashing <- struct{}{}
	}
	ctx, cancel := context.WithCancel(t.Context())
	answers := make(chan error)
	for range 2 * maxWaiting {
		go func() {
			_, err := g.Login(ctx, r, "eve", "a guess", "192.0.2.7")
			answers <- err
		}()
	}
	for range 2*maxWaiting - maxLoginsPerHost {
		if err := <-answers; !errors.Is(err, dcos.ErrExhausted) || !strings.Contains(err.Error(), "192.0.2.7") {
			t.Errorf("a login above the host's limit: %v, want ErrExhausted that names the host", err)
		}
	}
	for range maxVerifying {
		<-g.hashing
	}
	if _, err := g.Login(t.Context(), r, "eve", password, "192.0.2.8"); err != nil {
		t.Errorf("a login from another host: %v", err)
	}
	cancel()
	for range maxLoginsPerHost {
		if err := <-answers; err == nil {
			t.Error("a wrong password was accepted")
		}
	}
	if len(g.active) != 0 {
		t.Errorf("finished logins are still counted: %v", g.active)
	}
}

func TestLoginLinkWorksOnceAndSoon(t *testing.T) {
	t.Parallel()
	g, r, c, _ := newGate(t)
	r.addUser("admin")
	link := g.LoginLink("admin")
	tok, err := g.Redeem(r, link)
	if err != nil {
		t.Fatal(err)
	}
	if p, err := g.Authenticate(r, tok); err != nil || p.ID != "admin" {
		t.Errorf("Authenticate = %+v, %v", p, err)
	}
	late := g.LoginLink("admin")
	c.add(linkLife)
	ghost := g.LoginLink("ghost")
	for name, l := range map[string]string{"used": link, "late": late, "made up": "x", "empty": "", "no such user": ghost} {
		if _, err := g.Redeem(r, l); !errors.Is(err, dcos.ErrUnauthenticated) {
			t.Errorf("%s link: %v, want ErrUnauthenticated", name, err)
		}
	}
	first := g.LoginLink("admin")
	for range maxLinks {
		g.LoginLink("admin")
	}
	if len(g.links.links) != maxLinks {
		t.Errorf("%d links are kept, want %d", len(g.links.links), maxLinks)
	}
	if _, err := g.Redeem(r, first); !errors.Is(err, dcos.ErrUnauthenticated) {
		t.Errorf("the oldest of too many links still works, or the error is another: %v", err)
	}
}

func TestCacheOfTokensIsBounded(t *testing.T) {
	t.Parallel()
	v := bearerCache{max: 10}
	hash := func(i int) tokenHash { return tokenHash{byte(i), byte(i >> 8)} }
	v.put(hash(0), bearer{user: "kept"})
	for i := 1; i < 1000; i++ {
		v.put(hash(i), bearer{})
		if b, ok := v.get(hash(0)); !ok || b.user != "kept" {
			t.Fatalf("a token in constant use was dropped after %d others", i)
		}
		if n := len(v.young) + len(v.old); n > 10 {
			t.Fatalf("%d tokens are kept, want at most 10", n)
		}
	}
	if _, ok := v.get(hash(1)); ok {
		t.Error("an old unused token is kept")
	}
}

func TestAttemptsAreForgottenWithTimeAndBounded(t *testing.T) {
	t.Parallel()
	a := newAttempts(2, time.Minute, 3)
	now := epoch
	for range 2 {
		a.fail("x", now)
	}
	if err := a.check("x", now); !errors.Is(err, dcos.ErrExhausted) {
		t.Errorf("after two misses: %v", err)
	}
	for i, k := range []string{"a", "b", "c", "d"} {
		a.fail(k, now.Add(time.Duration(i+1)*time.Second))
	}
	if len(a.wrong) != 3 || a.check("x", now) != nil {
		t.Errorf("%d keys are kept, want 3 without the oldest", len(a.wrong))
	}
	a.fail("d", now.Add(5*time.Second))
	if a.check("d", now.Add(10*time.Second)) == nil || a.check("d", now.Add(64*time.Second)) != nil {
		t.Error("a key must wait for the rest of its window and no longer")
	}
}

func TestAuthorizationHeaderInBothForms(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		header, want string
		ok           bool
	}{
		{"", "", true},
		{"token=", "", true},
		{"token=abc", "abc", true},
		{"Bearer abc", "abc", true},
		{"bearer  abc ", "abc", true},
		{"Basic abc", "", false},
		{"abc", "", false},
		{"Bearer", "", false},
	} {
		got, err := FromHeader(tt.header)
		if got != tt.want || (err == nil) != tt.ok || !tt.ok && !errors.Is(err, dcos.ErrUnauthenticated) {
			t.Errorf("FromHeader(%q) = %q, %v, want %q, ok %v", tt.header, got, err, tt.want, tt.ok)
		}
	}
}

func TestAnUnknownUserCostsAsMuchAsAKnownOne(t *testing.T) {
	t.Parallel()
	cost := func(hash string) [5]int {
		h, err := parsePHC(hash)
		if err != nil {
			t.Fatal(err)
		}
		return [5]int{int(h.memory), int(h.time), int(h.threads), len(h.salt), len(h.key)}
	}
	if got, want := cost(NewGate(nil, nil).dummyHash), cost(hashed()); got != want {
		t.Errorf("the hash of an unknown user has the parameters %v, want %v", got, want)
	}
}
