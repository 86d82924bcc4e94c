package auth

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/link"
)

// The ids of the tokens of pools begin with these.
const (
	rentalToken = "rented-" // of one rental
	groupToken  = "group-"  // of all machines of a pool that is a provider's group
)

// Rentals is the part of the state that says which machines are expected. state.View implements it.
type Rentals interface {
	Pools() iter.Seq[*dcos.Pool]
	RentalsOf(pool string) iter.Seq[*dcos.Rental]
}

// ErrUnlisted means that a group's token is right, but that no rental has the machine's instance.
var ErrUnlisted = fmt.Errorf("%w: the provider has not listed this machine yet", dcos.ErrUnavailable)

// Rented reports whether the token is one of a pool.
func (t Token) Rented() bool {
	return strings.HasPrefix(t.id, rentalToken) || strings.HasPrefix(t.id, groupToken)
}

// PoolToken returns the token of a rental, or of the pool's group if r is nil. It is derived, so it
// is stored nowhere and is the same on every master. That of a group depends only on the pool's
// name, so the group's template outlives changes of the pool.
func (s *ClusterKeys) PoolToken(pool string, r *dcos.Rental) (Token, error) {
	return s.CA.poolToken(pool, r)
}

func (ca *CA) poolToken(pool string, r *dcos.Rental) (Token, error) {
	id, subject := tokenID(groupToken, pool), "group "+pool
	if r != nil {
		id, subject = tokenID(rentalToken, r.ID), fmt.Sprintf("rental %d %s", int64(r.AskedAt), r.ID)
	}
	secret, err := ca.derive("dcos pool token 1 "+subject, tokenSecret)
	if err != nil {
		return Token{}, fmt.Errorf("make a token of pool %s: %w", pool, err)
	}
	return Token{id: id, secret: secret, ca: link.CAHash(ca.cert)}, nil
}

func tokenID(kind, name string) string {
	sum := sha256.Sum256([]byte(name))
	return kind + hex.EncodeToString(sum[:10])
}

// RentalFor returns the rental that waits for the machine with a pool's token. instance is what the
// machine calls itself, which counts only in a group. The error is ErrUnlisted or dcos.ErrDenied.
func (s *ClusterKeys) RentalFor(v Rentals, t Token, instance string) (*dcos.Rental, error) {
	pool, r := subjectOf(v, t.id)
	want, err := s.PoolToken(pool, r)
	if other := s.OtherJoinCA(); other != nil && subtle.ConstantTimeCompare(t.secret, want.secret) != 1 {
		want, err = other.poolToken(pool, r)
	}
	if err != nil {
		return nil, err
	}
	if subtle.ConstantTimeCompare(t.secret, want.secret) != 1 || pool == "" {
		return nil, errWrongToken
	}
	if r == nil {
		if r = listedAs(v.RentalsOf(pool), instance); r == nil {
			return nil, fmt.Errorf("%w: pool %s has no instance %.80q", ErrUnlisted, pool, instance)
		}
	}
	if !r.Coming() {
		return nil, errUsed(r)
	}
	return r, nil
}

func errUsed(r *dcos.Rental) error {
	return fmt.Errorf("%w: pool %s does not wait for machine %s any more: it has joined, or is being returned", dcos.ErrDenied, r.Pool, r.ID)
}

// subjectOf returns what a token's id stands for: a rental and its pool, a group's pool, or neither.
func subjectOf(v Rentals, id string) (string, *dcos.Rental) {
	for p := range v.Pools() {
		if p.Provider.Grouped() {
			if tokenID(groupToken, p.Name) == id {
				return p.Name, nil
			}
			continue
		}
		for r := range v.RentalsOf(p.Name) {
			if tokenID(rentalToken, r.ID) == id {
				return p.Name, r
			}
		}
	}
	return "", nil
}

// listedAs returns the rental whose machine has a name, or nil.
func listedAs(all iter.Seq[*dcos.Rental], name string) *dcos.Rental {
	swapped := swapUUID(name)
	is := func(have string) bool {
		return have != "" && (strings.EqualFold(have, name) || strings.EqualFold(have, swapped))
	}
	for r := range all {
		if is(r.Instance) || slices.ContainsFunc(r.Aliases, is) {
			return r
		}
	}
	return nil
}

// swapUUID reverses the bytes of a UUID's first three fields, as the firmware of Azure's first
// generation of machines does with their id. It returns other text as it is.
func swapUUID(text string) string {
	fields := strings.Split(text, "-")
	if len(text) != 36 || len(fields) != 5 {
		return text
	}
	for i := range 3 {
		b, err := hex.DecodeString(fields[i])
		if err != nil {
			return text
		}
		slices.Reverse(b)
		fields[i] = hex.EncodeToString(b)
	}
	return strings.Join(fields, "-")
}

// admitRented is AdmitJoin for the token of a pool. The same machine may ask again until its node
// has registered, since it may have missed the answer.
func (s *ClusterKeys) admitRented(v Rentals, req JoinRequest) (dcos.Identity, *dcos.Rental, error) {
	id := dcos.Identity{Cluster: s.CA.Cluster(), Role: req.Role, ID: req.ID}
	if err := req.checkVersion(); err != nil {
		return id, nil, err
	}
	r, err := s.RentalFor(v, Token{id: req.Token, secret: req.Secret}, req.Instance)
	switch node := dcos.TransientID(req.Seed); {
	case err != nil:
		return id, nil, err
	case req.Role != dcos.RoleAgent || req.Keys || req.Leave || req.Notice != nil:
		return id, nil, fmt.Errorf("%w: the token of a pool only admits an agent", dcos.ErrDenied)
	case req.Seed == "" || req.ID != string(node):
		return id, nil, fmt.Errorf("%w: the token of a pool admits only a new machine, not agent %.64s: use an image without the data of dcos", dcos.ErrDenied, req.ID)
	case r.Node != "" && r.Node != node:
		return id, nil, errUsed(r)
	}
	return id, r, nil
}

// checkSource refuses to let one machine of a pool join as another: in a group, each can read the
// token. Unknown addresses pass, since a NAT may be in between.
func checkSource(v Rentals, r *dcos.Rental, from string) error {
	if slices.Contains(r.Addresses, from) {
		return nil
	}
	for other := range v.RentalsOf(r.Pool) {
		if slices.Contains(other.Addresses, from) { // or the address was reused, and the next list tells
			return fmt.Errorf("%w: machine %s of pool %s cannot join from %s, which the provider lists as machine %s", dcos.ErrUnavailable, r.ID, r.Pool, from, other.ID)
		}
	}
	return nil
}
