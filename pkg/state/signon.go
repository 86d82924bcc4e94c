package state

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
)

const (
	// TableSignOn holds the settings of single sign-on, if there are any.
	TableSignOn Table = 79
	// Sessions change every few minutes, which is no news.
	tableSignOnSessions Table = 140

	signOnKey = "sign-on"
)

var (
	signOnRows        = plain[dcos.SignOn]{table: TableSignOn, name: signOnKey, key: func(*dcos.SignOn) string { return signOnKey }}
	signOnSessionRows = plain[dcos.SignOnSession]{table: tableSignOnSessions, name: "sign-on-sessions", key: func(s *dcos.SignOnSession) string { return s.User }}
)

var signOnObject = object{
	rows: signOnRows.kind(),
	commands: []*command{
		define(505, "put-sign-on", (*txn).putSignOn, func(c PutSignOn) string { return c.Settings.Issuer }).since(4),
		define(506, "remove-sign-on", (*txn).removeSignOn, func(RemoveSignOn) string { return signOnKey }).since(4),
		define(507, "note-sign-on", (*txn).noteSignOn, nil).since(4),
	},
}

var signOnSessionObject = object{
	rows: signOnSessionRows.kind(),
	commands: []*command{
		define(508, "begin-sign-on", (*txn).beginSignOn, nil).since(4),
		define(509, "renew-sign-on", (*txn).renewSignOn, nil).since(4),
	},
}

// PutSignOn replaces the settings. Another issuer or client ends all sessions.
type PutSignOn struct {
	Settings dcos.SignOn `cbor:"1,keyasint"`
}

// RemoveSignOn turns single sign-on off and ends all sessions. Its users stay.
type RemoveSignOn struct{}

// NoteSignOn records what is wrong with the provider, or "" for nothing.
type NoteSignOn struct {
	Problem string `cbor:"1,keyasint,omitempty"`
}

// BeginSignOn gives a session to a person for whom the provider has vouched. Somebody new needs
// a linked group, or an invitation: a user of that id who has never signed on.
type BeginSignOn struct {
	// User is the id for somebody new. Others keep theirs.
	User   string      `cbor:"1,keyasint"`
	Person dcos.Person `cbor:"2,keyasint"`
	// Verified means that the name is good enough to accept an invitation with.
	Verified bool      `cbor:"3,keyasint,omitempty"`
	Sealed   []byte    `cbor:"4,keyasint,omitempty"`
	Until    dcos.Time `cbor:"5,keyasint"`
}

// RenewSignOn records what the provider says of a user now. It does nothing unless the session
// is still the one of Index.
type RenewSignOn struct {
	User  string     `cbor:"1,keyasint"`
	Index dcos.Index `cbor:"2,keyasint"`
	// Until is 0 to end the session, and with it the user's logins.
	Until   dcos.Time `cbor:"3,keyasint,omitempty"`
	Sealed  []byte    `cbor:"4,keyasint,omitempty"`
	Claimed []string  `cbor:"5,keyasint,omitempty"`
}

func (PutSignOn) isCommand()    {}
func (RemoveSignOn) isCommand() {}
func (NoteSignOn) isCommand()   {}
func (BeginSignOn) isCommand()  {}
func (RenewSignOn) isCommand()  {}

// SignOn returns the settings of single sign-on, if it is on.
func (v View) SignOn() (*dcos.SignOn, bool) { return signOnRows.in(v.t).Get(signOnKey) }

// SignOnSession returns the session of a user.
func (v View) SignOnSession(user string) (*dcos.SignOnSession, bool) {
	return signOnSessionRows.in(v.t).Get(user)
}

// SignOnSessions yields all sessions.
func (v View) SignOnSessions() iter.Seq[*dcos.SignOnSession] { return signOnSessionRows.in(v.t).All() }

// UserOf returns the user that a person is. It reads all users.
func (v View) UserOf(p dcos.Person) (*dcos.User, bool) {
	for u := range v.Users() {
		if u.Person != nil && u.Person.Issuer == p.Issuer && u.Person.Subject == p.Subject {
			return u, true
		}
	}
	return nil, false
}

func (x *txn) putSignOn(c PutSignOn) error {
	s := c.Settings
	if s.Issuer == "" || s.ClientID == "" {
		return fmt.Errorf("%w: single sign-on needs an issuer and a client id", dcos.ErrInvalid)
	}
	if old, ok := signOnRows.in(x.t).Get(signOnKey); ok && (old.Issuer != s.Issuer || old.ClientID != s.ClientID) {
		x.endSignOns()
	}
	signOnRows.put(x, &s)
	return nil
}

func (x *txn) removeSignOn(RemoveSignOn) error {
	x.endSignOns() // there are none without settings
	return signOnRows.removeOrFail(x, signOnKey, "single sign-on is not set up")
}

func (x *txn) noteSignOn(c NoteSignOn) error {
	old, ok := signOnRows.in(x.t).Get(signOnKey)
	if !ok {
		return fmt.Errorf("%w: single sign-on is not set up", dcos.ErrNotFound)
	}
	s := *old
	s.Problem = c.Problem
	signOnRows.put(x, &s)
	return nil
}

func (x *txn) beginSignOn(c BeginSignOn) error {
	v := View{t: x.t}
	if s, ok := v.SignOn(); !ok || s.Issuer != c.Person.Issuer {
		return fmt.Errorf("%w: the settings of single sign-on have changed: sign on again", dcos.ErrConflict)
	}
	if !strings.HasPrefix(c.User, dcos.SignOnPrefix) || len(c.User) > dcos.MaxName || c.Person.Subject == "" {
		return fmt.Errorf("%w: %.100q is no user of the provider", dcos.ErrInvalid, c.User)
	}
	u := dcos.User{ID: c.User, Generation: uint64(x.t.time), CreatedAt: x.t.time}
	person := x.withLinks(c.Person)
	known, returns := v.UserOf(c.Person)
	switch namesake, taken := v.User(c.User); {
	case returns:
		u = *known
	case taken && namesake.Person != nil:
		return fmt.Errorf("%w: the name %s belongs to another account: if that is gone, an administrator can run `dcos user remove %s`", dcos.ErrDenied, c.User, c.User)
	case taken && !c.Verified:
		return fmt.Errorf("%w: %s is invited, but the provider does not say that it has verified this address: an administrator can remove the invitation and link a group, or run `dcos auth sso set --name-claim`", dcos.ErrDenied, c.User)
	case taken:
		u = *namesake
	case len(person.Groups) == 0:
		return fmt.Errorf("%w: none of your groups at the provider (%.300s) has access to this cluster: an administrator can run `dcos user group link GROUP PROVIDER_GROUP`, or `dcos user create %s`",
			dcos.ErrDenied, strings.Join(person.Claimed, ", "), c.User)
	}
	if !returns {
		x.auditOwn("put-user", u.ID)
	}
	u.Person = person
	userRows.put(x, &u)
	signOnSessionRows.put(x, &dcos.SignOnSession{User: u.ID, Sealed: c.Sealed, Until: c.Until, Began: x.t.time, Index: x.t.index})
	return nil
}

// withLinks returns a person with the groups that follow from the claimed ones.
func (x *txn) withLinks(p dcos.Person) *dcos.Person {
	p.Claimed, p.Groups = editNames(nil, p.Claimed, nil), nil
	for g := range userGroupRows.in(x.t).All() {
		if linksTo(g, p.Claimed) {
			p.Groups = append(p.Groups, g.Name)
		}
	}
	return &p
}

func (x *txn) renewSignOn(c RenewSignOn) error {
	old, ok := signOnSessionRows.in(x.t).Get(c.User)
	if !ok || old.Index != c.Index {
		return nil
	}
	u, err := x.userToEdit(c.User)
	if err != nil {
		return err
	}
	if c.Until == 0 || u.Person == nil {
		x.endSignOn(c.User)
		return nil
	}
	s, p := *old, *u.Person
	s.Sealed, s.Until = c.Sealed, c.Until
	signOnSessionRows.put(x, &s)
	if !slices.Equal(p.Claimed, c.Claimed) {
		p.Claimed = c.Claimed
		u.Person = x.withLinks(p)
		userRows.put(x, u)
	}
	return nil
}

func (x *txn) endSignOns() {
	for _, s := range slices.Collect(signOnSessionRows.in(x.t).All()) {
		x.endSignOn(s.User)
	}
}

// endSignOn ends a session. The next one does not bring its logins back.
func (x *txn) endSignOn(id string) {
	signOnSessionRows.remove(x, id)
	if u, err := x.userToEdit(id); err == nil {
		u.Generation++
		userRows.put(x, u)
	}
}
