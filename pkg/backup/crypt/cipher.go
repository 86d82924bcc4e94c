// Package crypt has the keys of encrypted backups, and restic's cipher.
//
// A cluster has one recovery key. It is the password with which restic opens each folder, and the
// folder's own key is derived from it. Tasks get only the latter, so they cannot read other folders.
// The package draws no random numbers: callers pass them in.
package crypt

import (
	"crypto/aes"
	"crypto/cipher"
	"errors"
	"slices"

	"golang.org/x/crypto/poly1305" //nolint:staticcheck // restic's format prescribes Poly1305-AES
)

const (
	// NonceSize is the length of the nonce with which sealed bytes begin.
	NonceSize = aes.BlockSize
	// Overhead is what sealing adds to a text.
	Overhead = NonceSize + poly1305.TagSize
	// keySize covers the key of AES-256, and k and r of Poly1305-AES.
	keySize = 64
)

// ErrUnauthentic means that sealed bytes have changed, or were sealed with another key.
var ErrUnauthentic = errors.New("the authentication code does not match")

// Cipher is AES-256-CTR with Poly1305-AES. It is safe for concurrent use.
type Cipher struct {
	text, mac cipher.Block
	r         []byte
}

func newCipher(key [keySize]byte) *Cipher {
	text, _ := aes.NewCipher(key[:32]) // fails only for other lengths
	mac, _ := aes.NewCipher(key[32:48])
	return &Cipher{text, mac, key[48:]}
}

func (c *Cipher) oneTimeKey(nonce []byte) *[32]byte {
	var key [32]byte
	copy(key[:], c.r)
	c.mac.Encrypt(key[16:], nonce)
	return &key
}

// Seal appends the nonce, the encrypted text and its authentication code to dst. A nonce must never
// be used for two texts.
func (c *Cipher) Seal(dst []byte, nonce [NonceSize]byte, text []byte) []byte {
	dst = append(slices.Grow(dst, len(text)+Overhead), nonce[:]...)
	body := dst[len(dst) : len(dst)+len(text)]
	cipher.NewCTR(c.text, nonce[:]).XORKeyStream(body, text)
	var tag [poly1305.TagSize]byte
	poly1305.Sum(&tag, body, c.oneTimeKey(nonce[:]))
	return append(dst[:len(dst)+len(text)], tag[:]...)
}

// Open appends the text of sealed bytes to dst, which must not overlap them.
func (c *Cipher) Open(dst, sealed []byte) ([]byte, error) {
	n := len(sealed) - Overhead
	if n < 0 {
		return nil, ErrUnauthentic
	}
	nonce, body, tag := sealed[:NonceSize], sealed[NonceSize:][:n], sealed[NonceSize+n:]
	if !poly1305.Verify((*[poly1305.TagSize]byte)(tag), body, c.oneTimeKey(nonce)) {
		return nil, ErrUnauthentic
	}
	dst = slices.Grow(dst, n)[:len(dst)+n]
	cipher.NewCTR(c.text, nonce).XORKeyStream(dst[len(dst)-n:], body)
	return dst, nil
}
