package access

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// asker makes a request, given as method, path and body, and checks the status and a part of the answer.
type asker func(status int, request, part string)

func askWith(t *testing.T, w *v1test.World, token string) asker {
	return func(status int, request, part string) {
		t.Helper()
		words := append(strings.SplitN(request, " ", 3), "")
		if words[1][0] != '/' {
			words[1] = "/dcos/v1/" + words[1]
		}
		res := apitest.Do(w.Server.Config.Handler, words[0], words[1], words[2], "Authorization: Bearer "+token)
		if got := res.Body.String() + res.Header().Get("Warning"); res.Code != status || !strings.Contains(got, part) {
			t.Errorf("%.150s: %d %s, want %d with %q", request, res.Code, got, status, part)
		}
	}
}

func askAs(t *testing.T, w *v1test.World, user string) asker {
	t.Helper()
	u, _ := w.View().User(user)
	token, err := w.Gate.Issue(u)
	if err != nil {
		t.Fatal(err)
	}
	return askWith(t, w, token)
}

func oneGrant(path, action string) string {
	return fmt.Sprintf(`[{"path":%q,"actions":[%q]}]`, path, action)
}

func TestTeamNobodyHandsOutMoreThanTheyHold(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	admin, reader, more := askAs(t, w, "admin"), askAs(t, w, "reader"), oneGrant("/apps", "exec")
	admin(204, `POST user-groups/ops {"grant":`+more+`}`, "")
	admin(201, `POST users {"id":"ann","password":"correct horse","groups":["ops"]}`, "")
	admin(204, `PATCH users/reader {"grant":[{"path":"/","actions":["read","write"]}]}`, "")
	reader(204, `POST user-groups/own {"add":["reader"],"grant":`+oneGrant("/apps/shop", "read")+`}`, "")
	for _, request := range []string{
		`PATCH users/reader {"grant":` + more + `}`, `PATCH users/reader {"grant":` + oneGrant("/secret-values", "read") + `}`,
		`POST user-groups/new {"grant":` + more + `}`, `PATCH user-groups/own {"grant":` + more + `}`,
		`PATCH user-groups/ops {"add":["reader"]}`, `PATCH user-groups/ops {"link":["all"]}`, `PATCH user-groups/ops {"remove":["ann"]}`, `DELETE user-groups/ops`,
		`POST users {"id":"x","kind":"service","groups":["ops"]}`, `POST users/ann/password {"password":"battery staple"}`, `DELETE users/ann`,
		`PATCH users/ann {"publicKey":"x"}`, `PATCH /acs/api/v1/users/ann {"password":"battery staple"}`,
		`POST access-tokens {"name":"k","user":"ann","all":true}`, `POST access-tokens {"name":"k","scope":` + more + `}`, `PUT sso {}`, `DELETE sso`,
	} {
		reader(403, request, "")
	}
	admin(409, `PATCH users/admin?dryRun {"revoke":`+oneGrant("/", "full")+`}`, "lock out")
	admin(404, `PATCH users/ann {"revoke":`+more+`}`, "dcos auth can")
	admin(204, `PATCH users/reader {"revoke":`+oneGrant("/apps", "read")+`}`, "keeps /apps=read")
	admin(204, `POST users/ann/password {"password":"battery staple"}`, "")
	admin(422, `POST users {"id":"sso:x","password":"correct horse"}`, "neither password")
	w.Do(state.PutSignOn{Settings: dcos.SignOn{Issuer: "i", ClientID: "c", NameClaim: "email"}})
	admin(201, `POST users {"id":"sso:O'Brien@example.com"}`, "sso:o%27brien@")
	admin(409, `POST users {"id":"sso:o%27brien@example.com"}`, "exists")
	admin(409, `POST users/sso:o%2527brien@example.com/password {"password":"correct horse"}`, "no password")
	admin(403, `POST access-tokens {"name":"k","user":"sso:o%27brien@example.com","all":true}`, "in that name")

	ann := askAs(t, w, "ann")
	ann(200, "GET me", more)
	ann(200, "GET can?path=/apps/a&actions=exec", "the grant /apps=exec of the group ops")
	ann(200, "GET can?path=/apps/shop&actions=read,exec", `"commands":["dcos user grant ann /apps/shop=read"]`)
	admin(200, "GET can?path=/apps/shop&actions=read&user=ann", "dcos user group add own ann")
	admin(200, "GET can?path=/secret-values/a&actions=read", `"allowed":false`)
	ann(403, "GET can?path=/&actions=read&user=admin", "")
	ann(422, "GET can?path=/aps&actions=read", "allows nothing")
	ann(422, "GET "+client.SignOnPath+"?to=8080", "incomplete")
	ann(422, "GET "+client.SignOnPath+"?to=//other.test&challenge="+strings.Repeat("A", 43), "page or a port")
}

func TestTeamATokenIsNeverTradedForMore(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	create := func(name string) client.AccessToken {
		k, err := w.As(t, "reader").CreateAccessToken(t.Context(), client.AccessTokenRequest{Name: name, Forever: true, Scope: []client.Grant{{Path: "/apps", Actions: []string{"read"}}}})
		if err != nil {
			t.Fatal(err)
		}
		return k
	}
	k, other := create("ci"), create("other")
	admin, ci := askAs(t, w, "admin"), askWith(t, w, k.Token)
	ci(200, "GET tasks", "")
	ci(403, "GET users", "")
	ci(403, `POST access-tokens {"name":"more","all":true}`, "")
	ci(403, `POST me/password {"present":"`+v1test.Password+`","password":"battery staple"}`, "")
	ci(401, `POST /acs/api/v1/auth/login {"uid":"reader","token":"`+k.Token+`"}`, "")
	ci(401, `POST /acs/api/v1/auth/login {"uid":"reader","password":"`+k.Token+`"}`, "")
	ci(200, "GET access-tokens", `"total":1`)
	ci(404, "DELETE access-tokens/"+other.ID, "")
	if got, err := w.Gate.Basic(t.Context(), w.View(), "reader", k.Token, "h"); got != k.Token {
		t.Errorf("as a Basic password it does not stay the same: %v", err)
	}
	admin(409, `POST access-tokens {"name":"ci","user":"reader","all":true}`, "already")
	admin(204, `POST users/reader/password {"password":"battery staple"}`, "keeps 2 tokens")
	admin(204, `PATCH users/reader {"revoke":`+oneGrant("/apps", "read")+`}`, "")
	ci(403, "GET tasks", "")
	ci(204, "DELETE access-tokens/"+k.ID, "")
	ci(401, "GET me", "revoked")
	admin(204, "DELETE users/reader", "")
	admin(201, `POST users {"id":"reader","kind":"service"}`, "")
	askWith(t, w, other.Token)(401, "GET me", "")
}

func TestTeamATokenNeedsNoKeysAndWarnsBeforeItExpires(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	askAs(t, w, "admin")(201, `POST users {"id":"ci","kind":"service","grants":`+oneGrant("/metrics", "read")+`}`, "")
	k, err := w.Admin.CreateAccessToken(t.Context(), client.AccessTokenRequest{Name: "k", User: "ci", All: true})
	if err != nil {
		t.Fatal(err)
	}
	for _, days := range []int{0, 82, 84, 90, 365} {
		now := w.Now().AddDate(0, 0, days)
		_, err := auth.NewGate(func() *auth.ClusterKeys { return nil }, func() time.Time { return now }).Authenticate(w.View(), k.Token)
		rows := LoginAttention(w.View(), dcos.TimeOf(now))
		if (err == nil) != (days < 90) || errors.Is(err, auth.ErrExpired) || (len(rows) == 1) != (days > 83) {
			t.Errorf("after %d days: %v, %v", days, err, rows)
		}
	}
}

func TestTeamServiceAccountsLogInAsInDCOS(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	pair := func(bits int) (*rsa.PrivateKey, string) {
		key, err := rsa.GenerateKey(rand.Reader, bits)
		if err != nil {
			t.Fatal(err)
		}
		return key, fmt.Sprintf(`{"public_key":%q}`, pem.EncodeToMemory(&pem.Block{Type: "RSA PUBLIC KEY", Bytes: x509.MarshalPKCS1PublicKey(&key.PublicKey)}))
	}
	key, public := pair(2048)
	weak, short := pair(1024)
	admin, soon := askAs(t, w, "admin"), time.Now().Add(time.Hour).Unix()
	admin(422, "PUT /acs/api/v1/users/bot "+short, "1024 bits")
	admin(201, "PUT /acs/api/v1/users/bot "+public, "")
	admin(409, "PUT /acs/api/v1/users/bot "+public, "description")
	admin(409, "PATCH /acs/api/v1/users/reader "+public, "not a service account")
	admin(200, "GET /acs/api/v1/users?type=service", `{"array":[{"uid":"bot"`)
	admin(200, "GET /acs/api/v1/auth/providers", "dcos-uid-servicekey")
	login := func(status int, method jwt.SigningMethod, key any, c jwt.MapClaims) {
		t.Helper()
		signed, err := jwt.NewWithClaims(method, c).SignedString(key)
		if err != nil {
			t.Fatal(err)
		}
		admin(status, fmt.Sprintf(`POST /acs/api/v1/auth/login {"uid":"bot","token":%q,"exp":%d}`, signed, soon), "")
		askWith(t, w, signed)(401, "GET me", "")
	}
	good := jwt.MapClaims{"uid": "bot", "exp": soon}
	stored, _ := w.View().User("bot")
	login(200, jwt.SigningMethodRS256, key, good)
	login(401, jwt.SigningMethodRS256, weak, good)
	login(401, jwt.SigningMethodHS256, stored.PublicKey, good)
	for _, bad := range []jwt.MapClaims{{"uid": "bot"}, {"uid": "bot", "exp": 1}, {"uid": "admin", "exp": soon}} {
		login(401, jwt.SigningMethodRS256, key, bad)
	}
	admin(401, `POST /acs/api/v1/auth/login {"uid":"bot"}`, "")
	bot := askAs(t, w, "bot")
	admin(204, "PATCH /acs/api/v1/users/bot "+public, "")
	bot(401, "GET me", "")
}
