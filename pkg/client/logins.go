package client

import (
	"context"
	"net/http"
	"net/url"
	"strings"
)

// The kinds of users besides those with a password.
const (
	UserService = "service" // logs in with a key, or has only tokens
	UserSignOn  = "sso"     // signs on at the provider
)

// SignOnPath is where a browser begins to sign on, and SignOnCallback where the provider sends it back.
const (
	SignOnPath     = "/acs/api/v1/auth/oidc/start"
	SignOnCallback = "/acs/api/v1/auth/oidc/callback"
)

type (
	// UserChange edits a user. Revoke comes before Grant.
	UserChange struct {
		Grant  []Grant `json:"grant,omitempty"`
		Revoke []Grant `json:"revoke,omitempty"`
		// PublicKey, in PEM form, replaces the key of a service account.
		PublicKey   string `json:"publicKey,omitempty"`
		Description string `json:"description,omitempty"`
	}
	// UserGroup gives its grants to its members.
	UserGroup struct {
		Name    string   `json:"name"`
		Grants  []Grant  `json:"grants" null:"never"`
		Members []string `json:"members" null:"never"`
		// Linked are groups of the sign-on provider, and LinkedMembers the users who are in them.
		Linked        []string `json:"linked,omitempty"`
		LinkedMembers []string `json:"linkedMembers,omitempty"`
		Team          bool     `json:"team,omitempty"`
	}
	// UserGroupChange is what a group of users gains and loses.
	UserGroupChange struct {
		Grant  []Grant  `json:"grant,omitempty"`
		Revoke []Grant  `json:"revoke,omitempty"`
		Add    []string `json:"add,omitempty"` // users
		Remove []string `json:"remove,omitempty"`
		Link   []string `json:"link,omitempty"` // groups of the sign-on provider
		Unlink []string `json:"unlink,omitempty"`
	}
	// Verdict says whether a user may do something, and why.
	Verdict struct {
		User    string   `json:"user"`
		Allowed bool     `json:"allowed"`
		Reasons []string `json:"reasons" null:"never"`
		// Commands are alternatives, each of which would give what is missing.
		Commands []string `json:"commands,omitempty"`
	}
	// AccessTokenRequest asks for a token for a program.
	AccessTokenRequest struct {
		Name  string  `json:"name"`
		User  string  `json:"user,omitempty"` // "" means the caller
		Scope []Grant `json:"scope,omitempty"`
		// All takes the grants that the user has now as the scope.
		All             bool    `json:"all,omitempty"`
		LifetimeSeconds float64 `json:"lifetimeSeconds,omitempty"` // 0 means 90 days
		Forever         bool    `json:"forever,omitempty"`
	}
	// AccessToken lets a program act as a user, within a scope.
	AccessToken struct {
		ID        string  `json:"id"`
		Name      string  `json:"name"`
		User      string  `json:"user"`
		Scope     []Grant `json:"scope" null:"never"`
		State     string  `json:"state" enum:"valid,expired,suspended"` // suspended until its user signs on again
		ExpiresAt string  `json:"expiresAt,omitempty"`
		CreatedAt string  `json:"createdAt,omitempty"`
		CreatedBy string  `json:"createdBy,omitempty"`
		Token     string  `json:"token,omitempty"` // only when it is created
	}
	// SignOn names the cluster's OpenID Connect provider.
	SignOn struct {
		Issuer         string   `json:"issuer"`
		ClientID       string   `json:"clientId"`
		Secret         string   `json:"secret,omitempty"` // the path of a secret with the client's secret
		Scopes         []string `json:"scopes,omitempty"`
		NameClaim      string   `json:"nameClaim,omitempty"`
		GroupsClaim    string   `json:"groupsClaim,omitempty"`
		CA             string   `json:"ca,omitempty"` // PEM
		RecheckSeconds float64  `json:"recheckSeconds,omitempty"`
	}
	// SignOnStatus is the state of single sign-on.
	SignOnStatus struct {
		Settings *SignOn `json:"settings,omitempty"` // nil if it is off
		Sessions int     `json:"sessions"`
		// Brief is the number of sessions that end soon, since the provider gave no refresh token.
		Brief   int    `json:"brief,omitempty"`
		Problem string `json:"problem,omitempty"`
	}
)

// ChangeUser edits a user.
func (c *Client) ChangeUser(ctx context.Context, id string, change UserChange) error {
	return c.do(ctx, call{method: http.MethodPatch, path: "/dcos/v1/users/" + url.PathEscape(id), body: change}, nil)
}

// UserGroups lists the groups of users.
func (c *Client) UserGroups(ctx context.Context, q Query) (List[UserGroup], error) {
	return list[UserGroup](ctx, c, "user-groups", q)
}

// CreateUserGroup creates a group of users.
func (c *Client) CreateUserGroup(ctx context.Context, name string, with UserGroupChange) error {
	return c.do(ctx, call{method: http.MethodPost, path: "/dcos/v1/user-groups/" + url.PathEscape(name), body: with}, nil)
}

// ChangeUserGroup edits a group of users.
func (c *Client) ChangeUserGroup(ctx context.Context, name string, change UserGroupChange) error {
	return c.do(ctx, call{method: http.MethodPatch, path: "/dcos/v1/user-groups/" + url.PathEscape(name), body: change}, nil)
}

// RemoveUserGroup removes a group. Its members stay, without its grants.
func (c *Client) RemoveUserGroup(ctx context.Context, name string) error {
	return c.do(ctx, call{method: http.MethodDelete, path: "/dcos/v1/user-groups/" + url.PathEscape(name)}, nil)
}

// Can asks whether a user has a grant. "" stands for the caller.
func (c *Client) Can(ctx context.Context, user string, g Grant) (Verdict, error) {
	var out Verdict
	return out, c.get(ctx, "can", url.Values{"user": {user}, "path": {g.Path}, "actions": {strings.Join(g.Actions, ",")}}, &out)
}

// AccessTokens lists the caller's tokens, or everybody's for whoever may read users.
func (c *Client) AccessTokens(ctx context.Context, q Query) (List[AccessToken], error) {
	return list[AccessToken](ctx, c, "access-tokens", q)
}

// CreateAccessToken creates a token to be used with As. Only this answer contains it.
func (c *Client) CreateAccessToken(ctx context.Context, want AccessTokenRequest) (AccessToken, error) {
	var out AccessToken
	return out, c.do(ctx, call{method: http.MethodPost, path: "/dcos/v1/access-tokens", body: want}, &out)
}

// RevokeAccessToken revokes the token with an id.
func (c *Client) RevokeAccessToken(ctx context.Context, id string) error {
	return c.do(ctx, call{method: http.MethodDelete, path: "/dcos/v1/access-tokens/" + url.PathEscape(id)}, nil)
}

// LoginService exchanges a JWT that a service account has signed for a bearer token.
func (c *Client) LoginService(ctx context.Context, uid, signed string) (string, error) {
	return c.login(ctx, Login{UID: uid, Token: signed})
}

// SignOn returns the state of single sign-on.
func (c *Client) SignOn(ctx context.Context) (SignOnStatus, error) {
	var out SignOnStatus
	return out, c.get(ctx, "sso", nil, &out)
}

// SetSignOn replaces the settings of single sign-on, if the provider answers.
func (c *Client) SetSignOn(ctx context.Context, s SignOn) error {
	return c.do(ctx, call{method: http.MethodPut, path: "/dcos/v1/sso", body: s}, nil)
}

// RemoveSignOn turns single sign-on off, which logs the provider's users out.
func (c *Client) RemoveSignOn(ctx context.Context) error {
	return c.do(ctx, call{method: http.MethodDelete, path: "/dcos/v1/sso"}, nil)
}

// SignOnURL returns where a browser begins to sign on, at the master that answered last.
func (c *Client) SignOnURL() string {
	at := *c.base
	if m, ok := c.http.Transport.(*masters); ok {
		at.Host = m.all[m.last.Load()].Host
	}
	return at.JoinPath(SignOnPath).String()
}
