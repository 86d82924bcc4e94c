package crypt

import (
	"encoding/base64"
	"encoding/json"
	"fmt"

	"golang.org/x/crypto/scrypt"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// FolderKey is all that a task needs to create, write and read one encrypted folder.
type FolderKey struct {
	key [keySize]byte
	// File belongs into the folder's directory "keys". It lets restic get from the recovery key to this one.
	File []byte
}

// KeyFile is restic's key file. The fields for user and host say which keys it connects.
type KeyFile struct {
	RecoveryKey string `json:"username"` // its ID
	Folder      string `json:"hostname"`
	KDF         string `json:"kdf"`
	N           int    `json:"N"`
	R           int    `json:"r"`
	P           int    `json:"p"`
	Salt        []byte `json:"salt"`
	Data        []byte `json:"data"`
}

const maxKeyFile = 4 << 10 // bytes

// ForFolder returns the key of the folder with a name. It is the same at every call.
func (k RecoveryKey) ForFolder(name string) *FolderKey {
	key := [keySize]byte(k.derive("key of "+name, keySize))
	// Nobody guesses 160 random bits, so scrypt need not be slow.
	f := KeyFile{RecoveryKey: k.ID(), Folder: name, KDF: "scrypt", N: 16, R: 8, P: 1, Salt: k.derive("salt of "+name, 64)}
	outer, _ := scrypt.Key([]byte(k.Text()), f.Salt, f.N, f.R, f.P, keySize) // the parameters are valid
	inner, _ := json.Marshal(map[string]any{"encrypt": key[:32], "mac": map[string][]byte{"k": key[32:48], "r": key[48:]}})
	f.Data = newCipher([keySize]byte(outer)).Seal(nil, [NonceSize]byte(f.Salt), inner) // the only text under that key
	file, _ := json.Marshal(f)
	return &FolderKey{key, file}
}

// Cipher returns the cipher for the folder's files.
func (k *FolderKey) Cipher() *Cipher { return newCipher(k.key) }

// Bytes returns the key as tasks get it. The file is encoded, or agents would hide the folder's name
// in errors, as part of a secret.
func (k *FolderKey) Bytes() []byte { return base64.StdEncoding.AppendEncode(k.key[:], k.File) }

// ParseFolderKey is the reverse of Bytes.
func ParseFolderKey(data []byte) (*FolderKey, error) {
	text := string(data[min(len(data), keySize):])
	file, _ := base64.StdEncoding.DecodeString(text)
	if base64.StdEncoding.EncodeToString(file) != text {
		file = nil
	}
	if _, err := ParseKeyFile(file); err != nil {
		return nil, err
	}
	return &FolderKey{[keySize]byte(data), file}, nil
}

// ParseKeyFile reads the public fields of a key file.
func ParseKeyFile(data []byte) (f KeyFile, _ error) {
	if len(data) > maxKeyFile || json.Unmarshal(data, &f) != nil || f.KDF == "" {
		return f, fmt.Errorf("%w: the key file of the backups is damaged", dcos.ErrInvalid)
	}
	return f, nil
}
