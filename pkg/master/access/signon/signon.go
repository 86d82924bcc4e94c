// Package signon lets people log in through an OpenID Connect provider, and keeps asking the
// provider whether they still may.
//
// Nothing of a sign-on under way is kept in a master, so each step may reach another. No request
// of a user who is logged in waits for the provider. Its answers are bounded in time and size, and
// its tokens never leave the masters. The package gives no grants: the state decides who is let in.
package signon

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
)

const (
	defaultRecheck = 5 * time.Minute
	maxRecheck     = 30 * time.Minute
	// grace is how long the provider's last word counts while it gives no new one.
	grace = time.Hour
	// briefSession is the life of a session about which the provider cannot be asked.
	briefSession = 15 * time.Minute

	google        = "accounts.google.com"
	emailVerified = "email_verified"

	maxID         = 160
	maxGroups     = 1000
	maxGroupBytes = 64 << 10
)

// claims is what the provider says about a person.
type claims map[string]any

// find returns a claim, or nil. Dots lead into objects, unless a claim has them in its name.
func (c claims) find(name string) any {
	if value, ok := c[name]; ok {
		return value
	}
	outer, rest, _ := strings.Cut(name, ".")
	if inner, ok := c[outer].(map[string]any); ok {
		return claims(inner).find(rest)
	}
	return nil
}

// UserID returns the id for the value of a name claim, if there can be one. Bytes that ids do not
// have are written as in URLs, which keeps different names apart.
func UserID(claim, name string) (string, bool) {
	id := []byte(dcos.SignOnPrefix)
	for _, c := range []byte(name) {
		if c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || strings.IndexByte("0123456789._-+@", c) >= 0 {
			id = append(id, c)
		} else {
			id = fmt.Appendf(id, "%%%02x", c)
		}
	}
	if claim == "email" {
		id = bytes.ToLower(id)
	}
	return string(id), name != "" && len(id) <= maxID
}

// user returns the id that a new user would get, and whether the provider stands for that name.
func (c claims) user(claim string) (id string, verified bool, err error) {
	const advice = "an administrator can choose another claim with `dcos auth sso set --name-claim`"
	name, _ := c.find(claim).(string)
	id, ok := UserID(claim, name)
	switch said := fmt.Sprint(c[emailVerified]); { // some send a string
	case !ok:
		return "", false, fmt.Errorf("%w: the provider's claim %s is %.100q, which cannot be a user's name: %s", dcos.ErrDenied, claim, name, advice)
	case claim == "email" && said == "false":
		return "", false, fmt.Errorf("%w: the provider has not verified the address %q: do that there, or %s", dcos.ErrDenied, name, advice)
	case claim == "email" && (c["iss"] == google || c["iss"] == "https://"+google) && c["hd"] == nil && !strings.HasSuffix(id, "@gmail.com"):
		return id, false, nil // a private account stays verified after its owner has lost the mailbox
	default: // Entra ID has a claim of its own for this
		return id, claim != "email" || said == "true" || fmt.Sprint(c["xms_edov"]) == "true", nil
	}
}

// groups returns the person's groups, sorted. It leaves out those that nothing can be linked to.
func (c claims) groups(claim string) (out []string, err error) {
	all, ok := c.find(claim).([]any)
	if !ok {
		all = []any{c.find(claim)}
	}
	size := 0
	for _, g := range all {
		if name, _ := g.(string); name != "" && len(name) <= dcos.MaxName && !strings.ContainsFunc(name, unicode.IsControl) {
			out, size = append(out, name), size+len(name)
		}
	}
	if len(out) > maxGroups || size > maxGroupBytes {
		return nil, fmt.Errorf("%w: the provider names %d groups in %d bytes, expected at most %d in %d: have it send only those that matter here", dcos.ErrDenied, len(out), size, maxGroups, maxGroupBytes)
	}
	slices.Sort(out)
	return slices.Compact(out), nil
}

// refuses reports whether an error of the token endpoint is about the user, and not about the
// provider or this client. Not every provider says invalid_grant.
func refuses(status int, code string) bool {
	return status != 429 && slices.Contains([]string{"invalid_grant", "invalid_request", "invalid_token", "access_denied", "interaction_required", "login_required"}, code)
}

// over reports whether nothing can use a session any more.
func over(s *dcos.SignOnSession, hasTokens bool, now dcos.Time) bool {
	if len(s.Sealed) == 0 {
		return now >= s.Until
	}
	return !hasTokens && now >= s.Began.Add(auth.BearerLife)
}

// needsConsent reports whether a sign-on must send prompt=consent, without which a provider ignores
// offline_access (OpenID Connect Core, section 11). Entra ID does not, and with that prompt it turns
// away the users whose organisation lets only administrators consent.
func needsConsent(issuer string, scopes []string) bool {
	host, _, _ := strings.Cut(strings.TrimPrefix(issuer, "https://"), "/")
	entra := strings.Fields(".microsoftonline.com .microsoftonline.us .microsoftonline.cn .chinacloudapi.cn sts.windows.net .ciamlogin.com .b2clogin.com")
	return slices.Contains(scopes, "offline_access") && !slices.ContainsFunc(entra, func(domain string) bool { return strings.HasSuffix(host, domain) })
}

// usualScopes returns the scopes to ask a provider for, which may refuse those it does not offer.
func usualScopes(offered []string) []string {
	if len(offered) == 0 {
		return []string{"profile", "email"}
	}
	return slices.DeleteFunc([]string{"profile", "email", "groups", "offline_access"}, func(s string) bool { return !slices.Contains(offered, s) })
}
