package auth

import (
	"bytes"
	"crypto/ed25519"
	"crypto/x509"
	"encoding/hex"
	"fmt"
	"slices"

	"github.com/fxamacker/cbor/v2"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/link"
)

// maxGenerations keeps the keys below maxPEM.
const maxGenerations = 1000

// generation is the keys of a new cluster, or those that a rotation has brought.
type generation struct {
	ca      *CA
	signing ed25519.PrivateKey
}

// lineage is what keys remember of rotations.
type lineage struct {
	// all has every generation, by its number; nil before the first rotation. Retired ones
	// only open what was stored under them.
	all []generation
	// offered has no effect until the state names it.
	offered  *generation
	rotation dcos.Rotation
}

// Fingerprint returns the SHA-256 of a CA's certificate in hexadecimal, or "" for nil.
func Fingerprint(ca *x509.Certificate) string {
	if ca == nil {
		return ""
	}
	sum := link.CAHash(ca)
	return hex.EncodeToString(sum[:])
}

func (s *ClusterKeys) generations() []generation {
	if s.past.all == nil {
		return []generation{{s.CA, s.Signing[0]}}
	}
	return s.past.all
}

// Rotation returns the last rotation that the keys have followed, without Waiting.
func (s *ClusterKeys) Rotation() dcos.Rotation { return s.past.rotation }

// Has reports whether the CA with a fingerprint is or was one of these keys.
func (s *ClusterKeys) Has(fingerprint string) bool {
	return slices.ContainsFunc(s.generations(), func(g generation) bool { return Fingerprint(g.ca.cert) == fingerprint })
}

// Newest returns the newest generation alone, as WithOffer takes it.
func (s *ClusterKeys) Newest() *ClusterKeys {
	all := s.generations()
	g := all[len(all)-1]
	return &ClusterKeys{CA: g.ca, Signing: []ed25519.PrivateKey{g.signing}, Gossip: s.Gossip}
}

// WithOffer returns a copy that can follow a rotation to the CA and the signing key of next.
func (s *ClusterKeys) WithOffer(next *ClusterKeys) (*ClusterKeys, error) {
	switch {
	case next.CA.Cluster() != s.CA.Cluster() || next.CA.cert.MaxPathLen != 1:
		return nil, fmt.Errorf("%w: the new keys were not made for a rotation of cluster %s", dcos.ErrInvalid, s.CA.Cluster())
	case len(s.past.all) >= maxGenerations:
		return nil, fmt.Errorf("%w: a cluster keeps at most %d generations of keys", dcos.ErrExhausted, maxGenerations)
	}
	c := *s
	c.past.offered = &generation{next.CA, next.Signing[0]}
	return &c, nil
}

// ErrNoNewKeys means that a master does not have the keys that the state names.
var ErrNoNewKeys = fmt.Errorf("%w: this master has not received the new keys", dcos.ErrUnavailable)

// Follow returns the keys that are in force at a step of a rotation. Keys never go back: for
// an earlier step, as in a replayed log or a restored snapshot, it returns s.
func (s *ClusterKeys) Follow(r dcos.Rotation) (*ClusterKeys, error) {
	if r.Serial <= s.past.rotation.Serial {
		return s, nil
	}
	c, had := *s, s.past.rotation
	if r.CA != had.CA {
		replaces := r.Generation == had.Generation && had.Step == dcos.KeysTrust // those have sealed nothing
		if o := s.past.offered; o == nil || Fingerprint(o.ca.cert) != r.CA || r.Generation != had.Generation+1 && !replaces {
			return nil, ErrNoNewKeys
		}
		c.past.all, c.past.offered = append(slices.Clone(s.generations()[:r.Generation]), *s.past.offered), nil
	}
	r.Waiting = dcos.KeyWaits{}
	c.past.rotation = r
	return &c, c.enforce()
}

// enforce sets CA and Signing according to the rotation.
func (s *ClusterKeys) enforce() error {
	r := &s.past.rotation
	if r.Generation < 1 || len(s.past.all) != r.Generation+1 || Fingerprint(s.past.all[r.Generation].ca.cert) != r.CA {
		return fmt.Errorf("%w: %d generations of keys do not match rotation %d", dcos.ErrInvalid, len(s.past.all), r.Generation)
	}
	own := s.past.all[r.Generation]
	if r.Step == dcos.KeysTrust {
		own = s.past.all[r.Generation-1]
	}
	s.CA, s.Signing = own.ca, []ed25519.PrivateKey{own.signing}
	if g, ok := s.other(r.OldLogins); ok {
		s.Signing = append(s.Signing, g.signing)
	}
	return nil
}

// other returns the generation that is accepted beside the one that signs: the new one, and then
// the old one until it is retired. With grace, it is accepted after that too.
func (s *ClusterKeys) other(grace bool) (generation, bool) {
	switch r := &s.past.rotation; {
	case r.Step == dcos.KeysTrust:
		return s.past.all[r.Generation], true
	case r.Step == dcos.KeysUse || grace:
		return s.past.all[r.Generation-1], true
	}
	return generation{}, false
}

// storedLineage is a lineage in the file of the keys.
type storedLineage struct {
	All      []storedGeneration `cbor:"1,keyasint,omitempty"`
	Offered  bool               `cbor:"2,keyasint,omitempty"` // the last of All
	Rotation dcos.Rotation      `cbor:"3,keyasint"`
}

type storedGeneration struct {
	Certificate []byte `cbor:"1,keyasint"`
	Key         []byte `cbor:"2,keyasint"`
	Signing     []byte `cbor:"3,keyasint"`
}

func (l *lineage) write(b *bytes.Buffer) error {
	out, all := storedLineage{Offered: l.offered != nil, Rotation: l.rotation}, l.all
	if out.Offered {
		all = append(slices.Clip(all), *l.offered)
	}
	if len(all) == 0 {
		return nil
	}
	for _, g := range all {
		key, err := x509.MarshalPKCS8PrivateKey(g.ca.key)
		if err != nil {
			return fmt.Errorf("encode the key of a CA: %w", err)
		}
		out.All = append(out.All, storedGeneration{g.ca.cert.Raw, key, g.signing.Seed()})
	}
	body, err := cbor.Marshal(out)
	writePEM(b, blockLineage, body)
	return err
}

func (s *ClusterKeys) readLineage(blocks [][]byte) error {
	if len(blocks) == 0 {
		return nil
	}
	damaged := fmt.Errorf("%w: cluster secrets: the generations of keys are damaged", dcos.ErrInvalid)
	var in storedLineage
	if len(blocks) > 1 || cbor.Unmarshal(blocks[0], &in) != nil {
		return damaged
	}
	for i, stored := range in.All {
		ca, err := parseCA(stored.Certificate, stored.Key)
		if err != nil || len(stored.Signing) != ed25519.SeedSize {
			return damaged
		}
		if g := (generation{ca, ed25519.NewKeyFromSeed(stored.Signing)}); in.Offered && i == len(in.All)-1 {
			s.past.offered = &g
		} else {
			s.past.all = append(s.past.all, g)
		}
	}
	if s.past.all == nil {
		return nil
	}
	s.past.rotation = in.Rotation
	return s.enforce()
}
