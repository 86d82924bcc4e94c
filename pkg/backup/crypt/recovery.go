package crypt

import (
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/base32"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/lazy"
)

// RecoveryKey opens all backups of a cluster. Its bytes are random.
type RecoveryKey [20]byte

const (
	keyPrefix  = "DCOS"
	maxKeyText = 64 << 10 // bytes
)

var keyPattern = lazy.Regexp(keyPrefix + `([\s\p{Z}\p{Pd}]*[A-Z0-9]{5}){8}`)

// Text returns the key as people keep it, with a checksum. It is also the password for restic.
func (k RecoveryKey) Text() string {
	groups := []string{keyPrefix}
	for group := range slices.Chunk(base32.StdEncoding.AppendEncode(nil, append(k[:], k.derive("checksum", 5)...)), 5) {
		groups = append(groups, string(group))
	}
	return strings.Join(groups, "-")
}

// ParseRecoveryKey finds a key in a text. It forgives case, spaces, and digits in place of the
// letters that look like them. Its errors repeat nothing of the text.
func ParseRecoveryKey(text string) (k RecoveryKey, _ error) {
	found := keyPattern().FindAllString(strings.ToUpper(text[:min(len(text), maxKeyText)]), -1)
	if len(found) == 0 {
		return k, fmt.Errorf("%w: this is no recovery key: expected DCOS and eight groups of five letters and digits", dcos.ErrInvalid)
	}
	for _, one := range found {
		one = strings.NewReplacer("0", "O", "1", "I", "8", "B").Replace(one[len(keyPrefix):])
		raw, err := base32.StdEncoding.DecodeString(strings.Join(strings.FieldsFunc(one, func(r rune) bool { return r < '0' || r > 'Z' }), ""))
		if n := copy(k[:], raw); err == nil && slices.Equal(raw[n:], k.derive("checksum", 5)) {
			return k, nil
		}
	}
	return RecoveryKey{}, fmt.Errorf("%w: the recovery key has a typo: compare it with your copy", dcos.ErrInvalid)
}

// ID names the key in public.
func (k RecoveryKey) ID() string { return hex.EncodeToString(k.derive("id", 8)) }

func (k RecoveryKey) derive(purpose string, size int) []byte {
	out, _ := hkdf.Key(sha256.New, k[:], nil, "dcos backups: "+purpose, size) // fails only for kilobytes
	return out
}
