package state

import (
	"fmt"
	"iter"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// TableAccessTokens holds the named tokens of programs.
const TableAccessTokens Table = 78

var accessTokenRows = plain[dcos.AccessToken]{table: TableAccessTokens, name: "access-tokens", key: func(k *dcos.AccessToken) string { return k.ID }}

var accessTokenObject = object{
	rows: accessTokenRows.kind(),
	commands: []*command{
		define(503, "create-access-token", (*txn).createAccessToken, func(c CreateAccessToken) string { return c.Token.Name + " of " + c.Token.User }).since(4),
		define(504, "revoke-access-token", (*txn).revokeAccessToken, func(c RevokeAccessToken) string { return c.Name + " of " + c.User }).since(4),
	},
}

// CreateAccessToken adds a token, and forgets the expired ones of its user.
type CreateAccessToken struct {
	Token dcos.AccessToken `cbor:"1,keyasint"`
}

// RevokeAccessToken removes a token. User and Name are for the audit.
type RevokeAccessToken struct {
	ID   string `cbor:"1,keyasint"`
	User string `cbor:"2,keyasint"`
	Name string `cbor:"3,keyasint"`
}

func (CreateAccessToken) isCommand() {}
func (RevokeAccessToken) isCommand() {}

// AccessToken returns a token.
func (v View) AccessToken(id string) (*dcos.AccessToken, bool) {
	return accessTokenRows.in(v.t).Get(id)
}

// AccessTokens yields all tokens in the order of their ids.
func (v View) AccessTokens() iter.Seq[*dcos.AccessToken] { return accessTokenRows.in(v.t).All() }

// AccessTokensOf returns the tokens of a user. It reads all tokens.
func (v View) AccessTokensOf(user string) []*dcos.AccessToken {
	return slices.DeleteFunc(slices.Collect(v.AccessTokens()), func(k *dcos.AccessToken) bool { return k.User != user })
}

const maxAccessTokens = 50 // of one user

func (x *txn) createAccessToken(c CreateAccessToken) error {
	k, v := c.Token, View{t: x.t}
	if err := dcos.CheckLoginName("token", k.Name); err != nil {
		return err
	}
	if _, taken := v.AccessToken(k.ID); taken || k.ID == "" || len(k.Hash) == 0 {
		return fmt.Errorf("%w: token %s: expected a new id and a hash", dcos.ErrInvalid, k.Name)
	}
	if _, err := x.userToEdit(k.User); err != nil {
		return err
	}
	var expired []string
	own := v.AccessTokensOf(k.User)
	for _, old := range own {
		if old.Expired(x.t.time) {
			expired = append(expired, old.ID)
		} else if old.Name == k.Name {
			return fmt.Errorf("%w: %s has a token %s already: choose another name, or revoke it first", dcos.ErrConflict, k.User, k.Name)
		}
	}
	if len(own)-len(expired) >= maxAccessTokens {
		return fmt.Errorf("%w: %s has %d tokens, which is the limit: `dcos auth token revoke` makes room", dcos.ErrConflict, k.User, maxAccessTokens)
	}
	for _, id := range expired {
		accessTokenRows.remove(x, id)
	}
	k.CreatedAt, k.CreatedBy = x.t.time, x.principal
	accessTokenRows.put(x, &k)
	return nil
}

func (x *txn) revokeAccessToken(c RevokeAccessToken) error {
	return accessTokenRows.removeOrFail(x, c.ID, "token "+c.Name)
}
