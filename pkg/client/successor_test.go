package client

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func FuzzOnlySignedSuccessorsAreTrusted(f *testing.F) {
	var line []Successor
	var before *ecdsa.PrivateKey
	for range 4 {
		key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		if before == nil {
			before = key
		}
		ca := &x509.Certificate{IsCA: true, BasicConstraintsValid: true}
		der, err2 := x509.CreateCertificate(rand.Reader, ca, ca, key.Public(), key)
		digest := sha256.Sum256(append([]byte(dcos.SuccessorPrefix), der...))
		signature, err3 := ecdsa.SignASN1(rand.Reader, before, digest[:])
		if err := errors.Join(err, err2, err3); err != nil {
			f.Fatal(err)
		}
		line, before = append(line, Successor{der, signature}), key
	}
	pinned := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: line[0].Certificate})
	whole, _ := json.Marshal(line[1:])
	if got := successorOf(pinned, whole); got == nil || !bytes.Equal(got.Raw, line[3].Certificate) {
		f.Error("three rotations are not followed")
	}
	for _, broken := range [][]Successor{nil, line[2:], {{line[2].Certificate, line[1].Signature}}} {
		text, _ := json.Marshal(broken)
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, answer []byte) {
		if successorOf(pinned, answer) != nil {
			t.Error("a CA is trusted that the pinned one has not named")
		}
	})
}
