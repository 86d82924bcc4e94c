package signon

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/oauth2-proxy/mockoidc"
	"golang.org/x/oauth2"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/control"
	"github.com/dcos-go/dcos/pkg/state"
)

// world is a leader and mockoidc in virtual time, joined by pipes. It is also the person who signs on.
type world struct {
	state.Feed
	t      *testing.T
	broker *Broker
	gate   *auth.Gate
	mock   *mockoidc.MockOIDC
	conns  chan net.Conn

	mu    sync.Mutex
	store *state.Store
	said  claims // in ID tokens, over the usual ones
	info  string
	fault fault
	full  bool // changes are refused
}

// fault answers in the provider's place.
type fault func(w http.ResponseWriter, r *http.Request, provider http.Handler)

func (w *world) set(change func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change()
}

func (w *world) View() (v state.View) {
	w.set(func() { v = w.store.View() })
	return v
}

func (w *world) Read(context.Context) (state.View, error) { return w.View(), nil }

func (w *world) Propose(_ context.Context, _ state.Origin, cmds ...state.Command) (state.Result, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.full {
		return state.Result{}, dcos.ErrExhausted
	}
	b, err := state.EncodeProposal(state.Proposal{Commands: cmds})
	w.ok(err)
	_, results, err := w.store.Apply(w.store.View().Index()+1, state.EncodeEntry(dcos.TimeOf(time.Now()), b))
	return results[0], err
}

func (w *world) Accept() (net.Conn, error) {
	if c, ok := <-w.conns; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (w *world) Close() error { close(w.conns); return nil }
func (*world) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1} }
func (*world) ID() string     { return "1" }

func (w *world) Userinfo([]string) (b []byte, _ error) {
	w.set(func() { b = []byte(w.info) })
	return b, nil
}

func (w *world) Claims(_ []string, base *mockoidc.IDTokenClaims) (jwt.Claims, error) {
	c := jwt.MapClaims{
		"iss": base.Issuer, "aud": base.Audience, "sub": base.Subject, "exp": base.ExpiresAt, "nonce": base.Nonce,
		"email": "ann@example.com", "groups": []string{"eng"},
	}
	w.set(func() { maps.Copy(c, w.said) })
	return c, nil
}

func (w *world) ok(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) do(cmd state.Command) {
	w.t.Helper()
	w.ok(w.broker.propose(w.t.Context(), cmd))
}

func (w *world) say(c claims)  { w.set(func() { w.said = c }) }
func (w *world) spoil(f fault) { w.set(func() { w.fault = f }) }

var readApps = []dcos.Grant{{Path: "/apps", Actions: []string{"read"}}}

func inWorld(t *testing.T, test func(*testing.T, *world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, store: state.New(), conns: make(chan net.Conn), info: `{"sub":"1"}`}
		keys, err := auth.NewClusterKeys("c", time.Now(), rand.Reader)
		w.ok(err)
		w.mock, err = mockoidc.NewServer(nil)
		w.ok(err)
		w.mock.RefreshTTL = 1000 * time.Hour
		w.ok(w.mock.AddMiddleware(func(next http.Handler) http.Handler {
			return http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
				var f fault
				if w.set(func() { f = w.fault }); f == nil {
					next.ServeHTTP(out, r)
				} else {
					f(out, r, next)
				}
			})
		}))
		w.ok(w.mock.Start(w, nil))
		w.broker = New(Config{
			Proposer: w, Feed: w, Keys: func() *auth.ClusterKeys { return keys }, Log: slog.New(slog.DiscardHandler),
			Dial: func(context.Context, string, string) (net.Conn, error) {
				near, far := net.Pipe()
				w.conns <- far
				return near, nil
			},
		})
		w.gate = auth.NewGate(w.broker.c.Keys, nil)
		sealed, err := keys.SealSecret("/client", []byte(w.mock.ClientSecret), rand.Reader)
		w.ok(err)
		w.do(state.InitCluster{Info: dcos.ClusterInfo{ID: "c", Name: "c", Level: state.Level}})
		w.do(state.SetSecret{ID: "/client", Sealed: sealed})
		w.do(state.ChangeUserGroup{Name: "devs", Create: true, Grant: readApps, Link: []string{"eng"}})
		s, err := w.broker.Prepare(t.Context(), dcos.SignOn{Issuer: w.mock.Issuer(), ClientID: w.mock.ClientID, Secret: "/client"})
		w.ok(err)
		w.do(state.PutSignOn{Settings: s})
		go w.lead(t.Context())
		t.Cleanup(func() {
			pass(time.Minute)
			w.ok(w.mock.Server.Close())
		})
		test(t, w)
	})
}

func pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

// authorize returns the cookie of a new sign-on, and the provider's answer.
func (w *world) authorize() (string, url.Values) {
	address, cookie, err := w.broker.Start(w.t.Context(), Request{Callback: "https://cluster.test/back", Challenge: oauth2.S256ChallengeFromVerifier("mine")})
	w.ok(err)
	res := httptest.NewRecorder()
	w.mock.QueueUser(w)
	w.mock.Authorize(res, httptest.NewRequest(http.MethodGet, address, http.NoBody))
	back, err := url.Parse(res.Header().Get("Location"))
	w.ok(err)
	return cookie, back.Query()
}

func (w *world) code() (string, error) {
	cookie, answer := w.authorize()
	flow, err := w.broker.Resume(cookie, answer)
	w.ok(err)
	return w.broker.Finish(w.t.Context(), flow, answer)
}

func (w *world) login() string {
	w.t.Helper()
	code, err := w.code()
	w.ok(err)
	u, err := w.broker.Redeem(w.View(), code+".mine")
	w.ok(err)
	token, err := w.gate.Issue(u)
	w.ok(err)
	return token
}

const reads, bare, refused = "sso:ann@example.com [/apps=read]", "sso:ann@example.com []", " []"

func (w *world) expect(token, want string) {
	w.t.Helper()
	if p, err := w.gate.Authenticate(w.View(), token); fmt.Sprint(p.ID, " ", p.Grants) != want {
		w.t.Errorf("%+v, %v; want %q", p, err, want)
	}
}

func (w *world) refuses(want string) {
	w.t.Helper()
	if _, err := w.code(); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), w.mock.ClientSecret) {
		w.t.Errorf("%v, want an error with %q", err, want)
	}
}

// answers makes an endpoint give one answer.
func answers(path string, status int, body string) fault {
	return func(w http.ResponseWriter, r *http.Request, provider http.Handler) {
		if r.URL.Path != path {
			provider.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Location", "/elsewhere")
		w.WriteHeader(status)
		fmt.Fprint(w, body)
	}
}

// edits changes the answers that have tokens.
func edits(edit func(map[string]any)) fault {
	return func(w http.ResponseWriter, r *http.Request, provider http.Handler) {
		res, doc := httptest.NewRecorder(), map[string]any{}
		provider.ServeHTTP(res, r)
		if json.Unmarshal(res.Body.Bytes(), &doc) == nil && doc["access_token"] != nil {
			edit(doc)
		}
		b, _ := json.Marshal(doc)
		answers(r.URL.Path, res.Code, string(b))(w, r, nil)
	}
}

func hangs(_ http.ResponseWriter, r *http.Request, _ http.Handler) {
	_ = r.ParseForm() // only then does the server notice that the client has left
	<-r.Context().Done()
}

func TestTeamALyingProviderLetsNobodyIn(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		for want, lie := range map[string]claims{
			"different provider": {"iss": "https://other.test"}, "expected audience": {"aud": "other"}, "azp": {"aud": []string{w.mock.ClientID, "other"}},
			"nonce": {"nonce": "old"}, "expired": {"exp": 1}, "no usable subject": {"sub": ""}, "another subject": {"sub": "2", "groups": nil},
			"not verified": {"email_verified": "false"}, "cannot be a user's name": {"email": 7}, "none of your groups": {"groups": "devs"},
			"at most 1000": {"groups": strings.Fields(strings.Repeat("eng ", maxGroups+1))},
		} {
			w.say(lie)
			w.refuses(want)
		}
		w.say(nil)
		for want, f := range map[string]fault{
			"invalid_client": answers(mockoidc.TokenEndpoint, 401, `{"error":"invalid_client","error_description":"`+w.mock.ClientSecret+`"}`),
			"status 307":     answers(mockoidc.TokenEndpoint, 307, ""),
			"signature":      edits(func(doc map[string]any) { doc["id_token"] = fmt.Sprint(doc["id_token"], "AAAA") }),
			"malformed":      edits(func(doc map[string]any) { delete(doc, "id_token") }),
		} {
			w.spoil(f)
			w.refuses(want)
		}
		for want, body := range map[string]string{
			"did not match": `{"issuer":"https://other.test"}`, "too large": strings.Repeat(" ", 2*maxAnswer),
			"no TLS": `{"issuer":"` + w.mock.Issuer() + `","authorization_endpoint":"javascript:x"}`,
		} {
			w.spoil(answers(mockoidc.DiscoveryEndpoint, 200, body))
			if _, err := w.broker.Prepare(t.Context(), dcos.SignOn{Issuer: w.mock.Issuer(), ClientID: "c"}); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%v, want %q", err, want)
			}
		}
		for u := range w.View().Users() {
			t.Errorf("%s got in", u)
		}
	})
}

func TestTeamAProviderThatHangsHoldsUpFewAndNotForLong(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.spoil(hangs)
		for range maxCallers {
			go func() {
				if _, _, err := w.broker.Start(t.Context(), Request{}); err == nil || !strings.Contains(err.Error(), "does not answer within") {
					t.Errorf("a waiting sign-on: %v", err)
				}
			}()
		}
		synctest.Wait()
		if _, _, err := w.broker.Start(t.Context(), Request{}); !errors.Is(err, dcos.ErrExhausted) {
			t.Errorf("one more: %v", err)
		}
		pass(patience)
		w.spoil(nil)
		w.expect(w.login(), reads)
	})
}

func TestTeamLoginsOutlastAFailingProviderForAnHour(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		token := w.login()
		for i, fail := range []func(){
			func() { w.spoil(hangs) },
			func() { w.spoil(answers(mockoidc.TokenEndpoint, 401, `{"error":"invalid_client"}`)) },
			func() { w.say(claims{"aud": "other"}) },
		} {
			fail()
			pass(grace - 2*defaultRecheck)
			w.expect(token, reads)
			during, _ := w.View().SignOn()
			pass(2 * defaultRecheck)
			w.expect(token, refused)
			w.set(func() { w.fault, w.said = nil, nil })
			pass(2 * retryAfter)
			w.expect(token, reads)
			if after, _ := w.View().SignOn(); during.Problem == "" || after.Problem != "" {
				t.Errorf("failure %d: the problem is %q, then %q", i, during.Problem, after.Problem)
			}
		}
	})
}

func TestTeamLoginsAndTokensFollowTheProvider(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		login := w.login()
		token, row, err := auth.NewAccessToken(rand.Reader)
		w.ok(err)
		row.User, row.Name, row.Scope = "sso:ann@example.com", "ci", readApps
		w.do(state.CreateAccessToken{Token: row})
		w.say(claims{"groups": nil})
		pass(defaultRecheck)
		w.expect(login, bare)
		w.expect(token, bare)

		w.set(func() { w.info = `{"sub":"1","groups":["eng"]}` })
		w.spoil(edits(func(doc map[string]any) { delete(doc, "id_token") }))
		pass(defaultRecheck)
		w.expect(login, reads)

		w.spoil(edits(func(doc map[string]any) { doc["refresh_token"] = "rotated, and then revoked" }))
		pass(2 * defaultRecheck)
		w.expect(login, refused)
		w.expect(token, refused)

		w.spoil(nil)
		w.login()
		w.expect(login, refused)
		pass(auth.BearerLife + 2*grace)
		w.expect(token, reads)
		w.do(state.RevokeAccessToken{ID: row.ID})
		pass(defaultRecheck)
		if _, kept := w.View().SignOnSession(row.User); kept {
			t.Error("a session that nothing needs is kept")
		}

		w.spoil(edits(func(doc map[string]any) { delete(doc, "refresh_token") }))
		login = w.login()
		pass(briefSession - time.Second)
		w.expect(login, reads)
		pass(time.Second)
		w.expect(login, refused)
	})
}

func TestTeamThePeopleOfAProviderStayApart(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.do(state.PutUser{User: dcos.User{ID: "ann@example.com", PasswordHash: "x", Grants: auth.System().Grants}})
		w.expect(w.login(), reads)
		w.say(claims{"email": "o'brien@example.com"})
		ann := w.login()
		w.expect(ann, reads)
		w.do(state.ChangeUserGroup{Name: "devs", Unlink: []string{"eng"}})
		w.expect(ann, bare)
		if err := w.broker.propose(t.Context(), state.ChangeUser{ID: "sso:ann@example.com", PasswordHash: "x"}); !errors.Is(err, dcos.ErrConflict) {
			t.Errorf("a password for her: %v", err)
		}
		w.set(func() { w.info = `{"sub":"2","email":"other@example.com","email_verified":true}` })
		w.say(claims{"sub": "2"})
		w.refuses("belongs to another account")
		w.do(state.PutUser{User: dcos.User{ID: "sso:bob@example.com", Groups: []string{"devs"}}})
		w.say(claims{"sub": "2", "email": "bob@example.com"})
		w.refuses("is invited, but")
		w.say(claims{"sub": "2", "email": "Bob@example.com"})
		w.set(func() { w.info = `{"sub":"2","email":"Bob@example.com","email_verified":true}` })
		w.expect(w.login(), "sso:bob@example.com [/apps=read]")
		w.do(state.RemoveSignOn{})
		w.expect(ann, refused)
	})
}

func TestTeamACodeServesOnlyWhoBeganTheSignOn(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		cookie, answer := w.authorize()
		other, _ := w.authorize()
		code, err := w.code()
		w.ok(err)
		try := func(cookie, token string) {
			t.Helper()
			_, resumed := w.broker.Resume(cookie, answer)
			if _, redeemed := w.broker.Redeem(w.View(), token); resumed == nil || redeemed == nil {
				t.Errorf("cookie: %v; code: %v", resumed, redeemed)
			}
		}
		try("", code)
		try(other, code+".theirs")
		try(strings.TrimPrefix(code, CodePrefix), CodePrefix+cookie)
		pass(FlowLife + time.Second)
		try(cookie, code+".mine")
	})
}

func TestTeamAnUnclearRefusalCountsOnceTheProviderIsSeenToWork(t *testing.T) {
	inWorld(t, func(_ *testing.T, w *world) {
		w.spoil(edits(func(doc map[string]any) { doc["refresh_token"] = "gone" }))
		ann := w.login()
		w.spoil(func(out http.ResponseWriter, r *http.Request, provider http.Handler) {
			if r.FormValue("refresh_token") == "gone" {
				answers(r.URL.Path, 500, `{"error":"invalid_request"}`)(out, r, nil)
			} else {
				provider.ServeHTTP(out, r)
			}
		})
		pass(defaultRecheck)
		w.expect(ann, reads)
		w.say(claims{"sub": "2", "email": "O'Brien@example.com", "email_verified": true})
		other := w.login()
		pass(defaultRecheck)
		w.expect(ann, refused)
		w.expect(other, "sso:o%27brien@example.com [/apps=read]")
	})
}

func TestTeamNoRefreshTokenIsSpentWhileTheLastAnswerCannotBeStored(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		token := w.login()
		var refreshes atomic.Int32
		w.spoil(edits(func(map[string]any) { refreshes.Add(1) }))
		w.set(func() { w.full = true })
		if pass(3 * defaultRecheck); refreshes.Load() != 1 {
			t.Errorf("%d refreshes, want 1", refreshes.Load())
		}
		w.set(func() { w.full = false })
		pass(2 * grace)
		w.expect(token, reads)
	})
}

func TestTeamAnIDTokenIsEnoughWhereUserinfoIsClosed(t *testing.T) {
	inWorld(t, func(_ *testing.T, w *world) {
		w.spoil(answers(mockoidc.UserinfoEndpoint, 401, ""))
		w.expect(w.login(), reads)
	})
}

func TestTeamGoogleStandsOnlyForAddressesThatItHosts(t *testing.T) {
	for _, domain := range []any{nil, "example.com"} {
		c := claims{"iss": "https://" + google, "email": "ann@example.com", emailVerified: true, "hd": domain}
		if _, verified, err := c.user("email"); err != nil || verified != (domain != nil) {
			t.Errorf("with the domain %v: %t, %v", domain, verified, err)
		}
	}
}

func TestTeamOfflineAccessIsAskedForWithConsent(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		for scopes, want := range map[string]bool{"openid email": false, "openid offline_access": true} {
			s, err := w.broker.Prepare(t.Context(), dcos.SignOn{Issuer: w.mock.Issuer(), ClientID: w.mock.ClientID, Secret: "/client", Scopes: scopes})
			w.ok(err)
			w.do(state.PutSignOn{Settings: s})
			if address, _, err := w.broker.Start(t.Context(), Request{}); err != nil || strings.Contains(address, "prompt=consent") != want {
				t.Errorf("%s: %s, %v", scopes, address, err)
			}
		}
	})
	for _, host := range []string{"login.microsoftonline.com", "login.partner.microsoftonline.cn", "tenant.ciamlogin.com"} {
		if needsConsent("https://"+host+"/tenant/v2.0", []string{"offline_access"}) {
			t.Errorf("Entra ID at %s is asked for consent", host)
		}
	}
}

func FuzzClaims(f *testing.F) {
	f.Add(`{"email":"admin","a":{"b":["x",1,"x"]}}`, "a.b")
	f.Add(`{"email":"admin"}`, "email")
	f.Fuzz(func(t *testing.T, doc, claim string) {
		var c claims
		if json.Unmarshal([]byte(doc), &c) != nil {
			return
		}
		if id, _, err := c.user(claim); err == nil && auth.CheckUserID(id) == nil {
			t.Errorf("%q could be a local user", id)
		}
		if groups, _ := c.groups(claim); len(groups) > maxGroups {
			t.Errorf("%d groups", len(groups))
		}
	})
}

func (w *world) lead(term context.Context) {
	c := w.broker.c
	(&control.Runtime{Proposer: c.Proposer, Feed: c.Feed, Leads: func() bool { return true }, Log: c.Log}).Run(term, Controller(w.broker.Connect))
}
