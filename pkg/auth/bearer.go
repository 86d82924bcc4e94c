package auth

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// BearerLife is how long a bearer token is valid. In DC/OS it was five days.
// Twelve hours cover a working day without a second login and limit the use of
// a stolen token. Increasing the user's generation revokes a token immediately.
const BearerLife = 12 * time.Hour

// CookieName is the name of the cookie with a bearer token, as in DC/OS.
const CookieName = "dcos-acs-auth-cookie"

const (
	issuer = "dcos"
	// maxBearer bounds the size of a token before it is decoded.
	maxBearer = 4096
	// leeway is how far the clocks of two masters may differ.
	leeway = time.Minute
)

// claims is the content of a bearer token. DC/OS defines uid.
type claims struct {
	UID string `json:"uid"`
	Gen uint64 `json:"gen"`
	jwt.RegisteredClaims
}

// IssueBearer signs a token for a user with the first signing key. Its audience
// is the cluster's id.
func IssueBearer(s *ClusterKeys, u *dcos.User, now time.Time, life time.Duration) (string, error) {
	key := s.Signing[0]
	t := jwt.NewWithClaims(jwt.SigningMethodEdDSA, claims{
		UID: u.ID, Gen: u.Generation,
		RegisteredClaims: jwt.RegisteredClaims{
			Issuer: issuer, Audience: jwt.ClaimStrings{s.CA.Cluster()},
			IssuedAt: jwt.NewNumericDate(now), ExpiresAt: jwt.NewNumericDate(now.Add(life)),
		},
	})
	t.Header["kid"] = keyID(key.Public().(ed25519.PublicKey))
	text, err := t.SignedString(key)
	if err != nil {
		return "", fmt.Errorf("sign token of %s: %w", u.ID, err)
	}
	return text, nil
}

// keyID returns the id of a public key in tokens.
func keyID(pub ed25519.PublicKey) string {
	h := sha256.Sum256(pub)
	return hex.EncodeToString(h[:8])
}

// bearer is a token with a valid signature. It is valid until end, for a user
// of this generation.
type bearer struct {
	user string
	gen  uint64
	end  time.Time
}

// errBearer is returned for every invalid token, so that it gives no hints for
// guessing.
var errBearer = fmt.Errorf("%w: the token is not valid or was revoked; run `dcos auth login`", dcos.ErrUnauthenticated)

// ErrExpired is returned for a token that was valid until it expired.
var ErrExpired = fmt.Errorf("%w: the token has expired; run `dcos auth login`", dcos.ErrUnauthenticated)

// ExpiredError is ErrExpired with what the user may do now, which decides whether the streams
// that the login has opened go on.
type ExpiredError struct {
	Text string
	Now  Principal
}

// Error returns the text.
func (e *ExpiredError) Error() string { return e.Text }

// Unwrap returns ErrExpired.
func (*ExpiredError) Unwrap() error { return ErrExpired }

// verifyBearer checks a token's signature and claims. The token must have an
// expiry time, but may have passed it: that is checked by principal.
func verifyBearer(s *ClusterKeys, token string, now time.Time) (bearer, error) {
	if len(token) > maxBearer {
		return bearer{}, errBearer
	}
	var c claims
	retired := false
	_, err := jwt.NewParser(
		jwt.WithValidMethods([]string{jwt.SigningMethodEdDSA.Alg()}), jwt.WithIssuer(issuer), jwt.WithAudience(s.CA.Cluster()),
		jwt.WithExpirationRequired(), jwt.WithIssuedAt(), jwt.WithLeeway(leeway), jwt.WithStrictDecoding(),
		jwt.WithTimeFunc(func() time.Time {
			if c.ExpiresAt != nil && c.ExpiresAt.Before(now) {
				return c.ExpiresAt.Time
			}
			return now
		}),
	).ParseWithClaims(token, &c, func(t *jwt.Token) (any, error) {
		kid, _ := t.Header["kid"].(string)
		for _, k := range s.Signing {
			if pub := k.Public().(ed25519.PublicKey); keyID(pub) == kid {
				return pub, nil
			}
		}
		if pub := s.retiredKey(kid); pub != nil {
			retired = true
			return pub, nil
		}
		return nil, errBearer
	})
	if err != nil || c.UID == "" {
		return bearer{}, errBearer
	}
	if retired { // without an end, it has always been expired
		return bearer{user: c.UID, gen: c.Gen}, nil
	}
	return bearer{user: c.UID, gen: c.Gen, end: c.ExpiresAt.Add(leeway)}, nil
}

// Users is the part of the state that authentication needs. state.View
// implements it.
type Users interface {
	User(id string) (*dcos.User, bool)
	UserGroup(name string) (*dcos.UserGroup, bool)
	AccessToken(id string) (*dcos.AccessToken, bool)
	SignOnSession(user string) (*dcos.SignOnSession, bool)
}

// CheckSession returns dcos.ErrUnauthenticated for a user of the sign-on provider whom it has not
// confirmed lately.
func CheckSession(users Users, u *dcos.User, now time.Time) error {
	if !u.SignsOn() {
		return nil
	}
	if s, ok := users.SignOnSession(u.ID); ok && dcos.TimeOf(now) < s.Until {
		return nil
	}
	return fmt.Errorf("%w: the sign-on provider no longer confirms %s, who must sign on again: run `dcos auth login`", dcos.ErrUnauthenticated, u.ID)
}

// principal returns the current principal of a verified token.
func (b bearer) principal(users Users, now time.Time) (Principal, error) {
	u, ok := users.User(b.user)
	if !ok || u.Generation != b.gen {
		return Principal{}, errBearer
	}
	if err := CheckSession(users, u, now); err != nil {
		return Principal{}, err
	}
	p := UserPrincipal(users, u)
	if !now.Before(b.end) {
		return Principal{}, &ExpiredError{Text: ErrExpired.Error(), Now: p}
	}
	return p, nil
}

// FromHeader returns the token in an Authorization header of the form
// "token=...", as in DC/OS, or "Bearer ...". Without a header, or with the
// empty token that the DC/OS command line sends, it returns "" and no error.
func FromHeader(header string) (token string, err error) {
	header = strings.TrimSpace(header)
	if header == "" {
		return "", nil
	}
	if rest, ok := strings.CutPrefix(header, "token="); ok {
		return strings.TrimSpace(rest), nil
	}
	if len(header) > 7 && strings.EqualFold(header[:7], "bearer ") {
		return strings.TrimSpace(header[7:]), nil
	}
	return "", fmt.Errorf("%w: unknown form of the Authorization header; expected `token=...` or `Bearer ...`", dcos.ErrUnauthenticated)
}
