package dcos

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// UserGroup gives its grants to its members. The rows of users say who those are.
type UserGroup struct {
	Name   string  `cbor:"1,keyasint"`
	Grants []Grant `cbor:"2,keyasint,omitempty"`
	// Linked are the groups of the sign-on provider whose members belong to this one, sorted.
	Linked []string `cbor:"3,keyasint,omitempty"`
	// Team means that the group is removed only with the team of its name.
	Team      bool `cbor:"4,keyasint,omitempty"`
	CreatedAt Time `cbor:"5,keyasint,omitempty"`
}

// CheckLoginName returns ErrInvalid unless name can be that of a group of users or of a token.
func CheckLoginName(what, name string) error {
	const letters, most = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789", 96
	if name == "" || len(name) > most || !strings.Contains(letters, name[:1]) || strings.Trim(name, letters+"._-") != "" {
		return fmt.Errorf("%w: %s %.40q: expected up to %d letters, digits and ._-, starting with a letter or digit", ErrInvalid, what, name, most)
	}
	return nil
}

// SignOnPrefix begins the ids of the sign-on provider's users. No local user's id has a colon.
const SignOnPrefix = "sso:"

// SignsOn reports whether the user is one of the sign-on provider's.
func (u *User) SignsOn() bool { return strings.HasPrefix(u.ID, SignOnPrefix) }

// AllGroups returns the user's groups, with those that the provider decides, sorted. The result
// must not be modified.
func (u *User) AllGroups() []string {
	if u.Person == nil {
		return u.Groups
	}
	all := slices.Concat(u.Groups, u.Person.Groups)
	slices.Sort(all)
	return slices.Compact(all)
}

// Person is who a user is at the sign-on provider.
type Person struct {
	Issuer  string `cbor:"1,keyasint"`
	Subject string `cbor:"2,keyasint"`
	// Claimed are the person's groups at the provider, and Groups those that are linked to them.
	// Both are sorted.
	Claimed []string `cbor:"3,keyasint,omitempty"`
	Groups  []string `cbor:"4,keyasint,omitempty"` // set by state
}

// AccessToken lets a program act as a user, within a scope.
type AccessToken struct {
	ID        string  `cbor:"1,keyasint"`
	User      string  `cbor:"2,keyasint"`
	Name      string  `cbor:"3,keyasint"`          // unique for the user
	Hash      []byte  `cbor:"4,keyasint" json:"-"` // SHA-256 of the token
	Scope     []Grant `cbor:"5,keyasint"`
	Expires   Time    `cbor:"6,keyasint,omitempty"` // 0 means never
	CreatedAt Time    `cbor:"7,keyasint,omitempty"` // set by state
	CreatedBy string  `cbor:"8,keyasint,omitempty"` // set by state
}

// Expired reports whether the token's time is over.
func (k *AccessToken) Expired(now Time) bool { return k.Expires != 0 && now >= k.Expires }

// SignOn says which OpenID Connect provider the cluster trusts.
type SignOn struct {
	Issuer      string   `cbor:"1,keyasint"`
	ClientID    string   `cbor:"2,keyasint"`
	Secret      SecretID `cbor:"3,keyasint,omitempty"` // holds the client's secret; "" for a public client
	Scopes      string   `cbor:"4,keyasint,omitempty"` // separated by spaces
	NameClaim   string   `cbor:"5,keyasint,omitempty"`
	GroupsClaim string   `cbor:"6,keyasint,omitempty"`
	CA          string   `cbor:"7,keyasint,omitempty"` // PEM; "" means the machine's authorities
	// Recheck is how often the provider is asked about those who have signed on.
	Recheck time.Duration `cbor:"8,keyasint,omitempty"`
	// Problem is why that failed last time.
	Problem string `cbor:"9,keyasint,omitempty"`
}

// SignOnSession is the provider's word for a user. None of the user's logins and tokens works
// without it.
type SignOnSession struct {
	User string `cbor:"1,keyasint"`
	// Sealed is what the provider is asked again with; empty if it has given nothing for that.
	Sealed []byte `cbor:"2,keyasint,omitempty" json:"-"`
	Until  Time   `cbor:"3,keyasint"`
	// Began and Index are those of the user's last sign-on.
	Began Time  `cbor:"4,keyasint"`
	Index Index `cbor:"5,keyasint"`
}
