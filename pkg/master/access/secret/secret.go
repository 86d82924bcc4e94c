// Package secret turns the values of secrets into commands and back, and says who uses
// which secret.
//
// A value passes through it in clear, and appears in nothing else that it returns: in no
// error, description or digest. It does not check permissions.
package secret

import (
	"crypto/subtle"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"io"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// Keys seal and open values. They are an *auth.ClusterKeys.
type Keys interface {
	SealSecret(id dcos.SecretID, value []byte, random io.Reader) ([]byte, error)
	OpenSecret(id dcos.SecretID, sealed []byte) ([]byte, error)
}

// Set returns the command that gives a secret a value. See Holds for whether it is needed.
func Set(keys Keys, id dcos.SecretID, value []byte, random io.Reader) (state.SetSecret, error) {
	if len(value) > dcos.MaxSecretBytes {
		return state.SetSecret{}, fmt.Errorf("%w: secret %s: a value of %d bytes, expected at most %d", dcos.ErrInvalid, id, len(value), dcos.MaxSecretBytes)
	}
	if _, err := id.Decode(value); err != nil {
		return state.SetSecret{}, err
	}
	sealed, err := keys.SealSecret(id, value, random)
	return state.SetSecret{ID: id, Sealed: sealed}, err
}

// Holds reports whether a secret exists and has this value.
func Holds(v state.View, keys Keys, id dcos.SecretID, value []byte) bool {
	current, err := Stored(v, keys, id)
	return err == nil && subtle.ConstantTimeCompare(current, value) == 1
}

// The lengths of generated values, in characters.
const (
	DefaultLength = 64
	MinLength     = 16
	MaxLength     = 1024
)

// Generate returns the command that makes a secret with a random value, and fails if the
// secret exists. The value has hexadecimal digits, which need no quoting anywhere. A length
// of 0 means DefaultLength.
func Generate(keys Keys, id dcos.SecretID, length int, random io.Reader) (state.SetSecret, error) {
	if length == 0 {
		length = DefaultLength
	}
	if length < MinLength || length > MaxLength {
		return state.SetSecret{}, fmt.Errorf("%w: secret %s: a length of %d, expected %d to %d", dcos.ErrInvalid, id, length, MinLength, MaxLength)
	}
	raw := make([]byte, (length+1)/2)
	if _, err := io.ReadFull(random, raw); err != nil {
		return state.SetSecret{}, fmt.Errorf("generate secret %s: %w", id, err)
	}
	value := hex.AppendEncode(nil, raw)[:length]
	if id.Encoded() {
		value = base64.StdEncoding.AppendEncode(nil, value)
	}
	c, err := Set(keys, id, value, random)
	c.Mode, c.Generated = state.PutCreate, true
	return c, err
}

// Stored returns the current value of a secret as it was set.
func Stored(v state.View, keys Keys, id dcos.SecretID) ([]byte, error) {
	s, ok := v.Secret(id)
	if !ok {
		return nil, v.NoSecret(id)
	}
	return keys.OpenSecret(id, s.Current().Sealed)
}

// Value returns the current value of a secret as the tasks of an app get it. It fails if
// the secret is missing, is not for that app, or does not open.
func Value(v state.View, keys Keys, app dcos.AppID, id dcos.SecretID) ([]byte, error) {
	if err := id.CheckOpenTo(app); err != nil {
		return nil, err
	}
	value, err := Stored(v, keys, id)
	if err != nil {
		return nil, err
	}
	return id.Decode(value)
}

// Waiting returns a sentence that says for which secrets the tasks of a definition wait, and
// what helps. It returns "" if none is missing.
func Waiting(v state.View, a *dcos.App) string {
	missing := v.MissingSecrets(a)
	if len(missing) == 0 {
		return ""
	}
	text := fmt.Sprintf("secret %s does not exist: set it with `dcos secret set %[1]s`", missing[0])
	if _, removed := v.KeptSecret(missing[0]); removed {
		text = fmt.Sprintf("secret %s was removed: bring it back with `dcos secret restore %[1]s`", missing[0])
	}
	if len(missing) == 1 {
		return text
	}
	const shown = 3
	var others []string
	for _, id := range missing[1:min(len(missing), 1+shown)] {
		others = append(others, string(id))
	}
	text += "; also missing: " + strings.Join(others, ", ")
	if more := len(missing) - 1 - shown; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}
