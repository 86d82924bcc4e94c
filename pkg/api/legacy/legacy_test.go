package legacy

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

const password = "correct horse battery"

// ownPort is the only port from which the tasks of node n1 have opened a connection.
type ownPort uint16

func (p ownPort) Opened(_ dcos.TaskID, from, _ netip.AddrPort) bool { return from.Port() == uint16(p) }

// house is a Server before an API whose routes answer with their path and user.
type house struct {
	*Server
	log   bytes.Buffer
	token string // of the user toil
}

func newHouse(t *testing.T) *house {
	t.Helper()
	h, c := &house{}, apitest.New()
	keys, err := auth.NewClusterKeys("test", time.Now(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	u := apitest.User("toil", password, nil)
	for _, u.ID = range []string{"toil", "wide", "app"} {
		c.Do(state.PutUser{User: u})
	}
	c.Do(state.PutNode{Node: apitest.Node("n1")})
	c.Do(state.PutApp{App: dcos.App{ID: "/scheduler", Cmd: "true", Instances: 1, Need: resource.Set{Mem: resource.Whole(32)}}})
	c.Run("/scheduler", "n1")
	gate := auth.NewGate(func() *auth.ClusterKeys { return keys }, nil)
	toil, _ := c.View().User("toil")
	if h.token, err = gate.Issue(toil); err != nil {
		t.Fatal(err)
	}
	trust, err := (&config.Config{MesosTrust: []string{"10.1.0.0/16=wide", "10.1.5.0/24=toil", "10.2.0.0/16=gone", "/scheduler=app"}}).Trusted()
	if err != nil {
		t.Fatal(err)
	}
	agent := apitest.Handler(apitest.Admin(), AgentRoutes(ownPort(4000), apitest.Quiet()))
	h.Server = New(Config{
		API: echo(api.Credentials{Bearers: gate, Feed: c}), Feed: c, Logins: gate, Trust: trust, Names: []string{"Mesos.Example.org"},
		Log: slog.New(slog.NewTextHandler(&h.log, nil)),
		Ask: func(_ dcos.NodeID, r *http.Request) (*http.Response, error) {
			return apitest.Do(agent, r.Method, r.URL.String(), "").Result(), nil
		},
	})
	return h
}

func echo(who api.Authenticator) http.Handler {
	d := api.Dialect{Name: "echo", WriteError: api.WriteProblem}
	answer := func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, "%s as %s", r.URL.Path, api.PrincipalOf(r.Context()).ID)
	}
	for _, path := range []string{"/mesos/state", "/v2/apps", "/dcos/v1/users", "/agent/{node}/state"} {
		d.Routes = append(d.Routes, api.Route{
			Pattern: path, Access: api.LoggedIn, Handler: answer, Method: http.MethodGet,
			Doc: api.Doc{Summary: "Echo", Answers: api.JSON(http.StatusOK, "")},
		})
	}
	d.Routes = append(d.Routes, api.Route{Pattern: "/mesos/version", Access: api.Public, Handler: answer})
	return apitest.Unchecked(who, d)
}

// from makes h see requests as coming from an address, for the host 10.0.0.1 unless they
// have the header Called.
func from(address string, h http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		r = r.WithContext(context.WithValue(r.Context(), http.LocalAddrContextKey, &net.TCPAddr{IP: net.IPv4(10, 0, 0, 1), Port: 5050}))
		r.RemoteAddr, r.Host = address, cmp.Or(r.Header.Get("Called"), "10.0.0.1:5050")
		h(w, r)
	}
}

func basic(user, password string) string {
	return "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte(user+":"+password))
}

const (
	stranger = "10.9.0.1:1"
	listed   = "10.1.5.1:1"
)

func want(t *testing.T, what string, w *httptest.ResponseRecorder, status int, text string) {
	t.Helper()
	if w.Code != status || !strings.Contains(w.Body.String(), text) {
		t.Errorf("%s: %d %s, want %d %q", what, w.Code, w.Body, status, text)
	}
}

func TestARequestActsAsItsLoginOrAsTheUserOfItsSource(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	for _, tt := range []struct {
		from, header string
		status       int
		want         string
	}{
		{stranger, "", 401, "mesos_trust"},
		{stranger, basic("toil", password), 200, "/mesos/state as toil"},
		{stranger, "Authorization: Bearer " + h.token, 200, "as toil"},
		{stranger, "Cookie: " + auth.CookieName + "=" + h.token, 401, "needs a login"},
		{listed, "", 200, "as toil"},
		{"[::ffff:10.1.5.1]:1", "", 200, "as toil"},
		{"10.1.6.1:1", "", 200, "as wide"},
		{listed, basic("", ""), 200, "as toil"},
		{listed, "Authorization: token=", 200, "as toil"},
		{listed, basic("wide", password), 200, "as wide"},
		{listed, basic("wide", "wrong"), 401, "wrong user or password"},
		{listed, "Authorization: token=wrong", 401, "not valid"},
		{listed, "Authorization: Digest x", 401, "Basic ..."},
		{"10.2.0.1:1", "", 401, "no such user"},
		{"10.0.1.1:4000", "", 200, "as app"},
		{"10.0.1.1:4001", "", 401, "needs a login"}, // another program on the app's node
		{"10.0.1.2:4000", "", 401, "needs a login"},
	} {
		var headers []string
		if tt.header != "" {
			headers = []string{tt.header}
		}
		want(t, tt.from+" "+tt.header, apitest.Do(from(tt.from, h.Mesos), "GET", "/state", "", headers...), tt.status, tt.want)
	}
	if got := apitest.Do(from(stranger, h.Mesos), "GET", "/state", "").Header().Get("WWW-Authenticate"); !strings.HasPrefix(got, "Basic ") {
		t.Errorf("the challenge is %q", got)
	}
	if n := strings.Count(h.log.String(), "from=10.9.0.1"); n != 1 {
		t.Errorf("the stranger is in the log %d times: %s", n, &h.log)
	}
}

func TestNeitherAWebPageNorAProxyBorrowsTheTrustOfItsMachine(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	get := func(path string, headers ...string) *httptest.ResponseRecorder {
		return apitest.Do(from(listed, h.Mesos), "GET", path, "", headers...)
	}
	for _, header := range []string{"Origin: http://10.0.0.1:5050", "Origin: null", "Referer: http://a.example/", "Sec-Fetch-Site: none", "User-Agent: Mozilla/5.0"} {
		want(t, header, get("/state", header), 401, "browsers")
		w := get("/state", header, basic("toil", password)) // a browser repeats a password that it was given once
		want(t, header+" with a password", w, 401, "browsers")
		if got := w.Header().Get("WWW-Authenticate"); strings.Contains(got, "Basic") {
			t.Errorf("%s: a browser is asked for a password", header)
		}
	}
	want(t, "jsonp", get("/state?jsonp=f"), 401, "browsers")
	for _, header := range []string{"X-Forwarded-For: 10.1.5.2", "Forwarded: for=a", "X-Real-Ip: 10.1.5.2", "Via: 1.1 a"} {
		want(t, header, get("/state", header), 401, "proxy")
		want(t, header+" with a password", get("/state", header, basic("toil", password)), 200, "as toil")
	}
	for name, status := range map[string]int{
		"rebound.example:5050": 401, "leader.mesos.example": 401, "leader.mesos:5050": 200, "localhost:5050": 200, "[::1]:5050": 200, "mesos.example.org.:5050": 200,
	} {
		want(t, name, get("/state", "Called: "+name), status, "")
	}
}

func TestEachPortLeadsOnlyToItsOwnRoutes(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	login := basic("toil", password)
	want(t, "a public route", apitest.Do(from(stranger, h.Mesos), "GET", "/version", ""), 200, "/mesos/version as ")
	want(t, "Marathon", apitest.Do(from(listed, h.Marathon), "GET", "//v2/apps/", ""), 200, "/v2/apps as toil")
	for _, path := range []string{"/dcos/v1/users", "/../dcos/v1/users", "/v2/../dcos/v1/users", "/v2/%2e%2e/dcos/v1/users", "/v2%2f..%2fdcos/v1/users"} {
		want(t, "Mesos "+path, apitest.Do(from(listed, h.Mesos), "GET", path, ""), 404, "")
		want(t, "Marathon "+path, apitest.Do(from(listed, h.Marathon), "GET", path, ""), 404, "")
	}
	want(t, "HTTPS with a password", apitest.Do(from(stranger, h.Secure), "GET", "/mesos/state", "", login), 200, "as toil")
	want(t, "HTTPS with a password, elsewhere", apitest.Do(from(stranger, h.Secure), "GET", "/dcos/v1/users", "", login), 401, "")
	want(t, "HTTPS trusts no address", apitest.Do(from(listed, h.Secure), "GET", "/mesos/state", "", basic("", "")), 401, "")
}

func TestAnAgentsPortIsJudgedByAMaster(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	node := dcos.NodeID("n1")
	relay, err := Relay(func(w http.ResponseWriter, r *http.Request) error {
		h.Relayed(w, r.WithContext(t.Context()), node)
		return nil
	}, apitest.Quiet())
	if err != nil {
		t.Fatal(err)
	}
	get := func(address, path string, headers ...string) *httptest.ResponseRecorder {
		return apitest.Do(from(address, relay.ServeHTTP), "GET", path, "", headers...)
	}
	want(t, "health", get(stranger, "/health"), 200, "")
	want(t, "listed", get(listed, "/state", "Called: n1.example:5051"), 200, "/agent/n1/state as toil")
	want(t, "a password", get(stranger, "/state", basic("wide", password)), 200, "as wide")
	claim := callerHeader + ": " + listed + " 10.0.0.1:5051"
	want(t, "a claimed address", get(stranger, "/state", claim), 401, "")
	want(t, "a claimed address behind a proxy", get(stranger, "/state", claim, "Via: a"), 401, "")
	node = "removed"
	want(t, "an agent that is no member", get(listed, "/state"), 404, "not a member")
}

func TestASchedulerThatUsesLibmesosIsNamedInTheLogOnce(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	for _, header := range []string{"Libprocess-From: scheduler-1@10.9.0.1:40000", "User-Agent: libprocess/scheduler-1@10.9.0.1:40000"} {
		want(t, header, apitest.Do(from(stranger, h.Mesos), "POST", "/master/mesos.scheduler.Call", "x", header), 501, "dcos spark run")
	}
	if log := h.log.String(); strings.Count(log, "dcos spark run") != 1 || !strings.Contains(log, "scheduler-1@10.9.0.1") {
		t.Errorf("log: %s", log)
	}
	for i := range 100 {
		apitest.Do(from(fmt.Sprintf("10.8.0.%d:1", i), h.Mesos), "POST", "/master/x", "", "Libprocess-From: s")
	}
	if n := strings.Count(h.log.String(), "\n"); n != maxTold {
		t.Errorf("%d lines for many hosts, want %d", n, maxTold)
	}
}
