package crypt

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"
)

var testKey = RecoveryKey([]byte("twenty bytes of key."))

func TestARecoveryKeyIsReadAsPeopleKeepIt(t *testing.T) {
	t.Parallel()
	text := testKey.Text()
	for _, kept := range []string{
		text, "dcos key of the shop:\r\n\t" + strings.ToLower(text) + " (safe 2)\r\n", strings.ReplaceAll(text, "-", ""), strings.ReplaceAll(text, "-", "\u00a0–\n"),
		"DCOS" + strings.NewReplacer("O", "0", "I", "1", "B", "8").Replace(text[4:]),
	} {
		if got, err := ParseRecoveryKey(kept); got != testKey || err != nil {
			t.Errorf("%q: %v", kept, err)
		}
	}
	for i := range text {
		typo := []byte(text)
		if typo[i] = 'A'; text[i] == 'A' {
			typo[i] = 'C'
		}
		if _, err := ParseRecoveryKey(string(typo)); err == nil || strings.Contains(err.Error(), text[5:10]) {
			t.Errorf("%s: got %v", typo, err)
		}
	}
}

// Stored backups open only while these stay the same.
func TestKeysAreDerivedAsInTheFirstRelease(t *testing.T) {
	t.Parallel()
	folder := testKey.ForFolder("db")
	got := fmt.Sprintf("%s %s %.8x", testKey.Text(), testKey.ID(), sha256.Sum256(append(folder.key[:], folder.File...)))
	if want := "DCOS-OR3WK-3TUPE-QGE6L-UMVZS-A33GE-BVWK6-JOZVB-XENTK 4b9b241fcb2aa8f9 8920abdaab4eb5c2"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestOnlyAFoldersKeyOpensItsUnchangedFiles(t *testing.T) {
	t.Parallel()
	sealed := testKey.ForFolder("db").Cipher().Seal(nil, [NonceSize]byte{1}, []byte("rows"))
	given, err := ParseFolderKey(testKey.ForFolder("db").Bytes())
	if err != nil {
		t.Fatal(err)
	}
	if got, err := given.Cipher().Open([]byte("the "), sealed); string(got) != "the rows" {
		t.Errorf("got %q, %v", got, err)
	}
	if _, err := testKey.ForFolder("db2").Cipher().Open(nil, sealed); err == nil {
		t.Error("another folder's key opens it")
	}
	for bit := range 8 * len(sealed) {
		flipped := bytes.Clone(sealed)
		flipped[bit/8] ^= 1 << (bit % 8)
		if _, err := given.Cipher().Open(nil, flipped); err == nil {
			t.Errorf("it opens with bit %d flipped", bit)
		}
	}
}

func FuzzKeys(f *testing.F) {
	f.Add([]byte(testKey.Text()))
	f.Add(testKey.ForFolder("db").Bytes())
	f.Fuzz(func(t *testing.T, data []byte) {
		if k, err := ParseRecoveryKey(string(data)); err == nil && k != testKey {
			t.Errorf("%q passes for another key", data)
		}
		if k, err := ParseFolderKey(data); err == nil && !bytes.Equal(k.Bytes(), data) {
			t.Errorf("got %q", k.Bytes())
		}
	})
}
