package auth

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"crypto/x509"
	"fmt"
	"io"
	"slices"

	"github.com/fxamacker/cbor/v2"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// maxSealed bounds the size of encrypted data.
const maxSealed = 1 << 20

// Seal encrypts data that only this cluster's masters may read. The key is
// derived from the CA's key and the purpose, so data can only be opened for the
// purpose it was sealed for.
func (s *ClusterKeys) Seal(purpose string, plain []byte, random io.Reader) ([]byte, error) {
	aead, err := s.CA.sealer(purpose)
	if err != nil {
		return nil, err
	}
	nonce := make([]byte, aead.NonceSize(), aead.NonceSize()+len(plain)+aead.Overhead())
	if _, err := io.ReadFull(random, nonce); err != nil {
		return nil, fmt.Errorf("seal %s: random bytes: %w", purpose, err)
	}
	return aead.Seal(nonce, nonce, plain, []byte(s.CA.Cluster())), nil
}

// Open decrypts a result of Seal from the state, whichever generation of the keys has sealed it. It
// returns dcos.ErrInvalid for anything that was not sealed by this cluster for this purpose.
func (s *ClusterKeys) Open(purpose string, sealed []byte) (plain []byte, err error) {
	for _, g := range slices.Backward(s.generations()) {
		if plain, err = g.ca.open(purpose, sealed); err == nil {
			break
		}
	}
	return plain, err
}

// OpenPresented is Open for bytes that a client sends. Like a login, they are refused once their
// keys are retired, since whoever has those could have made them.
func (s *ClusterKeys) OpenPresented(purpose string, sealed []byte) ([]byte, error) {
	plain, err := s.CA.open(purpose, sealed)
	if g, ok := s.other(s.past.rotation.OldLogins); ok && err != nil {
		return g.ca.open(purpose, sealed)
	}
	return plain, err
}

// Reseal returns a stored value under the key that seals now. It returns nil if the value has that
// key already, or does not open.
func (s *ClusterKeys) Reseal(purpose string, sealed []byte, random io.Reader) ([]byte, error) {
	if _, err := s.CA.open(purpose, sealed); err == nil {
		return nil, nil
	}
	if plain, err := s.Open(purpose, sealed); err == nil {
		return s.Seal(purpose, plain, random)
	}
	return nil, nil
}

func (ca *CA) open(purpose string, sealed []byte) ([]byte, error) {
	aead, err := ca.sealer(purpose)
	if err != nil {
		return nil, err
	}
	n := aead.NonceSize()
	if len(sealed) < n || len(sealed) > maxSealed {
		return nil, fmt.Errorf("%w: open %s: %d bytes", dcos.ErrInvalid, purpose, len(sealed))
	}
	plain, err := aead.Open(nil, sealed[:n], sealed[n:], []byte(ca.Cluster()))
	if err != nil {
		return nil, fmt.Errorf("%w: open %s: sealed by another cluster, or damaged", dcos.ErrInvalid, purpose)
	}
	return plain, nil
}

// derive returns secret bytes that follow from the CA's key and a label.
func (ca *CA) derive(label string, size int) ([]byte, error) {
	der, err := x509.MarshalPKCS8PrivateKey(ca.key)
	if err != nil {
		return nil, err
	}
	return hkdf.Key(sha256.New, der, []byte(ca.Cluster()), label, size)
}

func (ca *CA) sealer(purpose string) (cipher.AEAD, error) {
	key, err := ca.derive("dcos seal 1 "+purpose, 32)
	if err != nil {
		return nil, fmt.Errorf("seal %s: %w", purpose, err)
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, fmt.Errorf("seal %s: %w", purpose, err)
	}
	return cipher.NewGCM(block)
}

const (
	// ForFirstAdmin is the purpose for sealing the password that follows from a cluster secret.
	ForFirstAdmin = "first admin"
	// ForServices is the purpose for sealing the secret options of services.
	ForServices = "service"
	// ForAlerts is the purpose for sealing the addresses of the receivers of alerts.
	ForAlerts = "alerts"
	// ForCertificates is the purpose for sealing the keys of routes' certificates and of
	// their issuers.
	ForCertificates = "certificate"
	// ForRepositories is the purpose for sealing the addresses of package
	// repositories.
	ForRepositories = "package repository"

	gossipPurpose = "gossip keys"
)

// SealGossip returns the row with encrypted gossip keys. The first key is used
// for encryption.
func (s *ClusterKeys) SealGossip(serial uint64, step dcos.GossipStep, keys [][]byte, random io.Reader) (dcos.GossipRing, error) {
	ring := dcos.GossipRing{Serial: serial, Step: step}
	if err := checkGossip(keys); err != nil {
		return ring, err
	}
	plain, err := cbor.Marshal(keys)
	if err != nil {
		return ring, fmt.Errorf("encode gossip keys: %w", err)
	}
	for _, k := range keys {
		ring.Keys = append(ring.Keys, dcos.KeyFingerprint(k))
	}
	ring.Sealed, err = s.Seal(gossipPurpose, plain, random)
	return ring, err
}

// OpenGossip returns the gossip keys in a row.
func (s *ClusterKeys) OpenGossip(ring *dcos.GossipRing) ([][]byte, error) {
	plain, err := s.Open(gossipPurpose, ring.Sealed)
	if err != nil {
		return nil, err
	}
	var keys [][]byte
	if err := joinDecoder.Unmarshal(plain, &keys); err != nil {
		return nil, fmt.Errorf("%w: decode gossip keys", dcos.ErrInvalid)
	}
	return keys, checkGossip(keys)
}
