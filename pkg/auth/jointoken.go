package auth

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/link"
)

// Token is a join token. It admits machines of one role to one cluster, and
// identifies that cluster's CA, so that nobody can lure the machines into
// another cluster. Only Reveal returns its text.
type Token struct {
	id     string
	secret []byte
	ca     [sha256.Size]byte
}

// Sizes of the parts of a token.
const (
	tokenSecret  = 20 // bytes: 160 random bits
	tokenNonce   = 6  // characters at the end of the id
	maxTokenID   = 32
	maxTokenText = 256
)

var tokenText = base64.RawURLEncoding.Strict()

const tokenLetters = "abcdefghijkmnpqrstuvwxyz23456789" // 32 letters that do not look alike

// Terms limit the use of a join token. They are part of the token's id: masters
// of every feature level store them, they cannot be changed without
// invalidating the token, and anyone who has the token can read them.
type Terms struct {
	Until time.Time // in whole minutes; zero if the token does not expire
	Once  bool      // valid for one machine only
}

// An id with terms has the form ROLE-[once-][UNTIL-]NONCE. Ids of version 0.1 have
// no terms, and their tokens are valid until they are revoked.
const (
	termOnce  = "once"
	termUntil = "20060102t1504" // UTC
)

// TermsOf returns the terms in a token's id.
func TermsOf(id string) Terms {
	var t Terms
	for part := range strings.SplitSeq(id, "-") {
		if part == termOnce {
			t.Once = true
		}
		if until, err := time.Parse(termUntil, part); err == nil {
			t.Until = until
		}
	}
	return t
}

func (t Terms) text() string {
	out := ""
	if t.Once {
		out = termOnce + "-"
	}
	if !t.Until.IsZero() {
		out += t.Until.UTC().Format(termUntil) + "-"
	}
	return out
}

// Expired reports whether the token has expired.
func (t Terms) Expired(now time.Time) bool { return !t.Until.IsZero() && !now.Before(t.Until) }

// NewToken returns a join token for a role that is valid until it is revoked,
// and its row in the state.
func NewToken(role dcos.Role, ca [sha256.Size]byte, random io.Reader) (Token, dcos.JoinToken, error) {
	return Terms{}.NewToken(role, ca, random)
}

// NewToken returns a join token for a role with these terms, and its row in the
// state.
func (t Terms) NewToken(role dcos.Role, ca [sha256.Size]byte, random io.Reader) (Token, dcos.JoinToken, error) {
	if role != dcos.RoleMaster && role != dcos.RoleAgent {
		return Token{}, dcos.JoinToken{}, fmt.Errorf("%w: the role of a join token is %q or %q, not %.20q", dcos.ErrInvalid, dcos.RoleMaster, dcos.RoleAgent, role)
	}
	nonce, err := letters(random, tokenNonce)
	if err != nil {
		return Token{}, dcos.JoinToken{}, err
	}
	made := Token{id: string(role) + "-" + t.text() + nonce, secret: make([]byte, tokenSecret), ca: ca}
	if _, err := io.ReadFull(random, made.secret); err != nil {
		return Token{}, dcos.JoinToken{}, fmt.Errorf("random bytes for a join token: %w", err)
	}
	hash := sha256.Sum256(made.secret)
	return made, dcos.JoinToken{ID: made.id, Role: role, SecretHash: hash[:]}, nil
}

// letters returns n random letters of 5 bits each.
func letters(random io.Reader, n int) (string, error) {
	b := make([]byte, n)
	if _, err := io.ReadFull(random, b); err != nil {
		return "", fmt.Errorf("random letters: %w", err)
	}
	for i := range b {
		b[i] = tokenLetters[b[i]%32]
	}
	return string(b), nil
}

// ParseToken reads a token's text. The error quotes nothing of it.
func ParseToken(text string) (Token, error) {
	bad := func(why string) (Token, error) {
		return Token{}, fmt.Errorf("%w: join token: %s; copy the whole token as the master printed it", dcos.ErrInvalid, why)
	}
	text = strings.TrimSpace(text)
	if len(text) > maxTokenText {
		return bad("it is too long")
	}
	parts := strings.Split(text, ".")
	if len(parts) != 3 {
		return bad(fmt.Sprintf("it has %d parts, expected three, separated by dots", len(parts)))
	}
	if parts[0] == "" || len(parts[0]) > maxTokenID || strings.Trim(parts[0], tokenLetters+"lo01-") != "" {
		return bad("its first part is not an id")
	}
	secret, err := tokenText.DecodeString(parts[1])
	if err != nil || len(secret) != tokenSecret {
		return bad("its second part is not a secret")
	}
	ca, err := tokenText.DecodeString(parts[2])
	if err != nil || len(ca) != sha256.Size {
		return bad("its third part is not the hash of a CA")
	}
	return Token{id: parts[0], secret: secret, ca: [sha256.Size]byte(ca)}, nil
}

// Reveal returns the token's text, which contains the secret.
func (t Token) Reveal() string {
	return t.id + "." + tokenText.EncodeToString(t.secret) + "." + tokenText.EncodeToString(t.ca[:])
}

// ID returns the token's id, which is not secret.
func (t Token) ID() string { return t.id }

// CA returns the hash of the CA of the token's cluster.
func (t Token) CA() [sha256.Size]byte { return t.ca }

// Expect returns the identity that a master must prove to a machine that joins
// with this token.
func (t Token) Expect() link.Expect { return link.Expect{Role: dcos.RoleMaster, CAHash: &t.ca} }

// String describes the token without its secret, for logs and errors.
func (t Token) String() string { return "join token " + t.id }

// GoString returns the same as String.
func (t Token) GoString() string { return t.String() }

// matches compares a secret with a row in constant time. It takes as long if
// row is nil, which means that the token does not exist.
func matches(row *dcos.JoinToken, secret []byte) bool {
	hash := sha256.Sum256(secret)
	want := make([]byte, sha256.Size)
	if row != nil && len(row.SecretHash) == sha256.Size {
		copy(want, row.SecretHash)
	}
	equal := subtle.ConstantTimeCompare(hash[:], want) == 1
	return equal && row != nil && len(row.SecretHash) == sha256.Size
}
