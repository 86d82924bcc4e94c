package appproxy

import (
	"crypto/rand"
	"testing"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestTeamATokenGetsNoPass(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.serve("a", echo)
	token, row, err := auth.NewAccessToken(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	row.User, row.Name, row.Scope = "admin", "look", []dcos.Grant{{Path: "/service", Actions: []string{"read"}}}
	w.Do(state.CreateAccessToken{Token: row})
	w.want(200, "", "GET /service/a/", "Authorization: Bearer "+token)
	w.want(403, "", "POST /service/a/", "Authorization: Bearer "+token)
	w.want(403, "Authorization header", "GET /service/a/", "Cookie: "+auth.CookieName+"="+token, "Sec-Fetch-Site: none", "Sec-Fetch-Dest: document")
}
