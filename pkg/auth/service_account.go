package auth

import (
	"crypto/x509"
	"fmt"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Sizes of the keys of service accounts. The largest bounds what a stranger's login costs.
const (
	minAccountBits = 2048
	maxAccountBits = 8192
)

// ParseAccountKey returns the stored form of a service account's public key in PEM.
func ParseAccountKey(text string) ([]byte, error) {
	key, err := jwt.ParseRSAPublicKeyFromPEM([]byte(text))
	if err != nil || strings.Contains(text, "PRIVATE KEY") {
		return nil, fmt.Errorf("%w: expected only a public RSA key in PEM form, as `openssl rsa -in private.pem -pubout` prints it", dcos.ErrInvalid)
	}
	if bits := key.N.BitLen(); bits < minAccountBits || bits > maxAccountBits {
		return nil, fmt.Errorf("%w: the public key has %d bits, expected %d to %d", dcos.ErrInvalid, bits, minAccountBits, maxAccountBits)
	}
	return x509.MarshalPKIXPublicKey(key)
}

// SignAccountLogin returns the token with which a service account can log in for five minutes.
func SignAccountLogin(uid string, privatePEM []byte, now time.Time) (string, error) {
	key, err := jwt.ParseRSAPrivateKeyFromPEM(privatePEM)
	if err != nil {
		return "", fmt.Errorf("%w: expected a private RSA key in PEM form, without a passphrase", dcos.ErrInvalid)
	}
	return jwt.NewWithClaims(jwt.SigningMethodRS256, jwt.MapClaims{"uid": uid, "exp": now.Add(5 * time.Minute).Unix()}).SignedString(key)
}

var errAccountLogin = fmt.Errorf("%w: wrong service account or key: expected a token signed with RS256 that has the claims uid and exp, and has not expired", dcos.ErrUnauthenticated)

// verifyAccountLogin returns the service account that has signed a token.
func verifyAccountLogin(users Users, uid, token string, now time.Time) (*dcos.User, error) {
	u, ok := users.User(uid)
	if !ok || len(u.PublicKey) == 0 || len(token) > maxBearer {
		return nil, errAccountLogin
	}
	var c claims
	_, err := jwt.NewParser(
		jwt.WithValidMethods([]string{jwt.SigningMethodRS256.Alg()}), jwt.WithExpirationRequired(), jwt.WithLeeway(leeway),
		jwt.WithTimeFunc(func() time.Time { return now }),
	).ParseWithClaims(token, &c, func(*jwt.Token) (any, error) { return x509.ParsePKIXPublicKey(u.PublicKey) })
	if err != nil || c.UID != uid {
		return nil, errAccountLogin
	}
	return u, nil
}
