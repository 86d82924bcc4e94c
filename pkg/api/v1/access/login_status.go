package access

import (
	"fmt"
	"time"

	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/problem"
	"github.com/dcos-go/dcos/pkg/state"
)

const (

	// tokenNotice is how long before its end a service account's token needs attention, if it was
	// made for at least lastingToken. Shorter ones are meant to run out.
	tokenNotice  = 7 * 24 * time.Hour
	lastingToken = 30 * 24 * time.Hour
)

// LoginAttention returns what is about to lock people or programs out.
func LoginAttention(v state.View, now dcos.Time) (rows []client.Attention) {
	if s, ok := v.SignOn(); ok && s.Problem != "" {
		rows = append(rows, client.Attention{
			Severity: "warn", Kind: problem.SignOn, Of: "cluster", Count: 1, IDs: []string{}, Title: "The sign-on provider confirms no logins",
			Cause: "Its users lose access within an hour. Local users are not affected.", LastError: s.Problem,
			Act: "Check the provider, and the client's secret.", Command: "dcos auth sso show",
		})
	}
	for k := range v.AccessTokens() {
		if !k.Expired(now.Add(tokenNotice)) || k.Expires.Sub(k.CreatedAt).Round(time.Hour) < lastingToken {
			continue
		}
		if u, ok := v.User(k.User); ok && kindOfUser(u) == client.UserService {
			rows = append(rows, client.Attention{
				Severity: "warn", Kind: problem.TokenExpiry, Of: "cluster", Count: 1, IDs: []string{k.ID},
				Title: fmt.Sprintf("The token %s of %s needs replacing", k.Name, k.User), Cause: "Its last day is " + k.Expires.Std().Format(time.DateOnly) + ".",
				Act: "Give its program a new token, then revoke this one.", Command: "dcos auth token list --user " + k.User,
			})
		}
	}
	return rows
}

// LoginMetrics adds the metrics of sign-on and tokens.
func LoginMetrics(x *endpoint.Exposition, v state.View) {
	if s := signOnRow(v); s.Settings != nil {
		x.Add("dcos_sign_on_sessions", "Users with a session at the sign-on provider.", float64(s.Sessions), "")
		x.Flag("dcos_sign_on_failing", "Whether the sign-on provider fails to confirm logins.", s.Problem != "", "")
	}
}
