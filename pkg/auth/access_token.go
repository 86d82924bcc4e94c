package auth

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// accessPrefix begins a token of the form dcos_ID_SECRET, so that scanners for leaks can find it.
const accessPrefix = "dcos_"

// NewAccessToken returns a token, and a row with its id and hash. It depends on no key of the
// cluster, and so outlasts their rotation.
func NewAccessToken(random io.Reader) (string, dcos.AccessToken, error) {
	var b [8 + 32]byte
	if _, err := io.ReadFull(random, b[:]); err != nil {
		return "", dcos.AccessToken{}, fmt.Errorf("random bytes for a token: %w", err)
	}
	id := hex.EncodeToString(b[:8])
	token := accessPrefix + id + "_" + hex.EncodeToString(b[8:])
	hash := sha256.Sum256([]byte(token))
	return token, dcos.AccessToken{ID: id, Hash: hash[:]}, nil
}

var errAccessToken = fmt.Errorf("%w: the token is not valid or was revoked; `dcos auth token create` makes a new one", dcos.ErrUnauthenticated)

// accessPrincipal returns what both the token's user and its scope allow now. Its expiry is no
// ErrExpired, since it ends streams too.
func accessPrincipal(users Users, token string, now time.Time) (Principal, error) {
	id, _, _ := strings.Cut(strings.TrimPrefix(token, accessPrefix), "_")
	k, ok := users.AccessToken(id)
	if !ok || len(token) > maxBearer {
		return Principal{}, errAccessToken
	}
	hash := sha256.Sum256([]byte(token))
	u, ok := users.User(k.User)
	if !ok || subtle.ConstantTimeCompare(hash[:], k.Hash) != 1 {
		return Principal{}, errAccessToken
	}
	if k.Expired(dcos.TimeOf(now)) {
		return Principal{}, fmt.Errorf("%w: the token %s of %s expired at %s; `dcos auth token create` makes a new one", dcos.ErrUnauthenticated, k.Name, k.User, k.Expires)
	}
	if err := CheckSession(users, u, now); err != nil {
		return Principal{}, err
	}
	p := UserPrincipal(users, u)
	p.Grants, p.Token = commonGrants(p.Grants, k.Scope), k.ID
	return p, nil
}
