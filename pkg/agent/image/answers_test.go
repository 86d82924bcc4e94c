package image

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestMovedTagIsNoticedWithoutTheDigestInAnswersToHEAD(t *testing.T) {
	for name, answer := range map[string]func(w http.ResponseWriter, rec *httptest.ResponseRecorder){
		"no digest": func(w http.ResponseWriter, rec *httptest.ResponseRecorder) {
			for key, values := range rec.Header() {
				if key != "Docker-Content-Digest" {
					w.Header()[key] = values
				}
			}
			w.WriteHeader(rec.Code)
		},
		"no HEAD": func(w http.ResponseWriter, _ *httptest.ResponseRecorder) { w.WriteHeader(http.StatusMethodNotAllowed) },
	} {
		reg := newServer(t)
		inner := reg.Config.Handler
		var pushing atomic.Bool
		reg.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if pushing.Load() || r.Method != http.MethodHead || !strings.Contains(r.URL.Path, "/manifests/") {
				inner.ServeHTTP(w, r)
				return
			}
			rec := httptest.NewRecorder()
			inner.ServeHTTP(rec, r)
			answer(w, rec)
		})
		s := newStore(t, Config{})
		for _, text := range []string{"one", "two"} {
			pushing.Store(true)
			want := reg.push("a/b:1", simple(t, text))
			pushing.Store(false)
			if u, err := s.Ensure(t.Context(), "", reg.host()+"/a/b:1", false, nil, noWait); err != nil || u.Digest != want {
				t.Errorf("%s: %s, %v, want %s for %q", name, u.Digest, err, want, text)
			}
		}
	}
}

// limited is a registry that refuses the first requests.
type limited struct {
	times    int             // number of requests to refuse
	after    string          // Retry-After
	requests []time.Duration // since begin
	begin    time.Time
}

func (l *limited) RoundTrip(r *http.Request) (*http.Response, error) {
	l.requests = append(l.requests, time.Since(l.begin))
	rec := httptest.NewRecorder()
	if len(l.requests) <= l.times {
		rec.Header().Set("Retry-After", l.after)
		rec.WriteHeader(http.StatusTooManyRequests)
		_, _ = io.WriteString(rec, `{"errors":[{"code":"TOOMANYREQUESTS","message":"pull rate limit"}]}`)
	}
	resp := rec.Result()
	resp.Request = r
	return resp, nil
}

func TestRegistryIsLeftAloneForAsLongAsItWants(t *testing.T) {
	for _, row := range []struct {
		name, after string
		times       int
		works       bool
		requests    string
	}{
		{"a short wait", "5", 1, true, "[0s 5s]"},
		{"a wait until a given time", "Sat, 01 Jan 2000 00:00:30 GMT", 1, true, "[0s 30s]"}, // synctest starts at midnight
		{"repeated waits", "25", 100, false, "[0s 25s 50s]"},
		{"a long wait", "600", 1, false, "[0s]"},
	} {
		synctest.Test(t, func(t *testing.T) {
			l := &limited{times: row.times, after: row.after, begin: time.Now()}
			g := newGuard(l)
			ask := func() error {
				r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "https://registry.example/v2/a/manifests/1", nil)
				if err != nil {
					t.Fatal(err)
				}
				resp, err := g.RoundTrip(r)
				if err == nil {
					err = resp.Body.Close()
				}
				return err
			}
			err := ask()
			if (err == nil) != row.works || err != nil && !strings.Contains(err.Error(), "pull rate limit") || fmt.Sprint(l.requests) != row.requests {
				t.Errorf("%s: %v, requests at %v, want %s", row.name, err, l.requests, row.requests)
			}
			if row.times > 1 || row.works {
				return
			}
			if err := ask(); err == nil || len(l.requests) != 1 {
				t.Errorf("%s: sent another request: %v, %v", row.name, err, l.requests)
			}
			g.as = Login{User: "somebody", password: "else"}
			if err := ask(); err != nil {
				t.Errorf("%s: with another login: %v", row.name, err)
			}
			g.as = Login{}
			<-time.After(10 * time.Minute)
			if err := ask(); err != nil {
				t.Errorf("%s: after the wait: %v", row.name, err)
			}
		})
	}
}

func TestOlderImageOfATagRunsWhileTheRegistryLimitsPulls(t *testing.T) {
	t.Parallel()
	const keys = "image_credentials or image_mirrors"
	for _, row := range []struct{ path, after string }{{"/manifests/", ""}, {"/manifests/", "3600"}, {"/blobs/", ""}} {
		var usedUp atomic.Bool
		reg := newServer(t)
		reg.before = func(w http.ResponseWriter, r *http.Request) bool {
			if !usedUp.Load() || r.Method != http.MethodGet || !strings.Contains(r.URL.Path, row.path) {
				return false
			}
			w.Header().Set("Retry-After", row.after)
			w.WriteHeader(http.StatusTooManyRequests)
			return true
		}
		var log strings.Builder
		s := newStore(t, Config{Log: slog.New(slog.NewTextHandler(&log, nil))})
		repo, owner := reg.host()+"/a/b", &dcos.Logins{App: "/owner", Config: []byte(`{"auths":{"other.example":{"auth":"YTpi"}}}`)}
		old := reg.push("a/b:1", simple(t, "old"))
		if _, err := s.Ensure(t.Context(), "", repo+":1", false, owner, noWait); err != nil {
			t.Fatal(err)
		}
		newer := reg.push("a/b:1", simple(t, "new"))
		usedUp.Store(true)
		u, err := s.Ensure(t.Context(), "", repo+":1", false, owner, noWait)
		if err != nil || u.Pin != old || !strings.Contains(log.String(), "older image") || !strings.Contains(log.String(), keys) {
			t.Errorf("%v: got %s, %v, want %s and a warning; log: %s", row, u.Pin, err, old, &log)
		}
		fails := func(what, ref string, force bool, logins *dcos.Logins) {
			if _, err := s.Ensure(t.Context(), "", ref, force, logins, noWait); !errors.Is(err, dcos.ErrUnavailable) || !strings.Contains(err.Error(), keys) {
				t.Errorf("%v, %s: got %v, want a failure that names %s", row, what, err, keys)
			}
		}
		fails("a forced pull", repo+":1", true, owner)
		fails("a pinned tag", repo+":1@"+newer, false, owner)
		fails("another app", repo+":1", false, nil)
	}
}

func TestWordsOfARegistryAreInTheError(t *testing.T) {
	for _, row := range []struct {
		code              int
		after, body, want string
	}{
		{http.StatusTooManyRequests, "3600", `{"errors":[{"code":"TOOMANYREQUESTS","message":"You have reached your pull rate limit."}]}`, "You have reached your pull rate limit."},
		{http.StatusTooManyRequests, "", "slow\n\x1b[31m down", "slow [31m down"},
		{http.StatusForbidden, "", `{"errors":[{"code":"DENIED","message":"your subscription has ended"}]}`, "your subscription has ended"},
		{http.StatusTeapot, "", `{"errors":[{"code":"UNSUPPORTED","message":"` + strings.Repeat("x", 10000) + `"}]}`, strings.Repeat("x", 300)},
	} {
		reg := newServer(t)
		reg.before = func(w http.ResponseWriter, r *http.Request) bool {
			if !strings.Contains(r.URL.Path, "/manifests/") {
				return false
			}
			if row.after != "" {
				w.Header().Set("Retry-After", row.after)
			}
			w.WriteHeader(row.code)
			_, _ = io.WriteString(w, row.body)
			return true
		}
		_, err := newStore(t, Config{}).Ensure(t.Context(), "", reg.host()+"/a/b:1", false, nil, noWait)
		if err == nil || !strings.Contains(err.Error(), row.want) || len(err.Error()) > 600 {
			t.Errorf("%d: %v, want %q in it", row.code, err, row.want)
		}
	}
}

func TestLoginInAStoreOfDockersIsMissedForDockerHubToo(t *testing.T) {
	c := dockerConfig{Auths: map[string]dockerAuth{"https://index.docker.io/v1/": {}, "registry.example": {}}, CredsStore: "desktop"}
	for registry, missed := range map[string]bool{"index.docker.io": true, "registry.example": true, "other.example": false} {
		if _, err := c.login(registry); missed != errors.Is(err, dcos.ErrDenied) {
			t.Errorf("%s: %v, want an error %t", registry, err, missed)
		}
	}
}

// The registry's token server and blob store have other private addresses. All
// names and addresses lead to one server on loopback.
func TestRegistryThatIsNamedMayLeadToAPrivateNetwork(t *testing.T) {
	reg := newServer(t)
	want := reg.push("a/b:1", simple(t, "private"))
	var scheme string
	var leaked atomic.Int64
	reg.before = func(w http.ResponseWriter, r *http.Request) bool {
		switch {
		case r.Host == "10.0.0.3:5001":
			_, _ = io.WriteString(w, `{"token":"good"}`)
		case r.Host == "10.0.0.4":
			if r.Header.Get("Authorization") != "" {
				leaked.Add(1)
			}
			return false
		case r.Header.Get("Authorization") != "Bearer good":
			w.Header().Set("WWW-Authenticate", fmt.Sprintf(`Bearer realm="%s://10.0.0.3:5001/token",service="x"`, scheme))
			w.WriteHeader(http.StatusUnauthorized)
		case strings.Contains(r.URL.Path, "/blobs/"):
			http.Redirect(w, r, scheme+"://10.0.0.4"+r.URL.Path, http.StatusTemporaryRedirect)
		default:
			return false
		}
		return true
	}
	secure := httptest.NewTLSServer(reg.Config.Handler)
	t.Cleanup(secure.Close)
	overTLS := leadTo(t, secure)
	overTLS.TLSClientConfig = &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "example.com", MinVersion: tls.VersionTLS12}
	overTLS.TLSClientConfig.RootCAs.AddCert(secure.Certificate())
	login := func(registry string) (Login, error) {
		if registry == "registry.example" {
			return Login{User: "user", password: "password"}, nil
		}
		return Login{}, nil
	}
	for _, row := range []struct {
		name, scheme string
		c            Config
		works        bool
	}{
		{"a mirror", "https", Config{Mirrors: []string{"registry.example"}, Transport: overTLS}, true},
		{"a login of the node", "https", Config{Credentials: login, Transport: overTLS}, true},
		{"a mirror without TLS", "http", Config{Mirrors: []string{"http://registry.example"}, Transport: leadTo(t, reg.Server)}, true},
		{"not named", "https", Config{Transport: overTLS}, false},
	} {
		scheme = row.scheme
		u, err := newStore(t, row.c).Ensure(t.Context(), "", "registry.example/a/b:1", false, nil, noWait)
		if row.works && (err != nil || u.Digest != want) || !row.works && (!errors.Is(err, dcos.ErrDenied) || !strings.Contains(err.Error(), "image_credentials")) {
			t.Errorf("%s: %s, %v", row.name, u.Digest, err)
		}
	}
	if leaked.Load() > 0 {
		t.Error("the blob store received the registry's token")
	}
	c := newStore(t, Config{}).client.with(dockerConfig{Auths: map[string]dockerAuth{"registry.example": {Username: "u", Password: strconv.Itoa(1)}}})
	if c.named("registry.example") {
		t.Error("a task's login counts as naming the registry")
	}
}

func TestAForeignRegistryCannotLeadToTheNodeItself(t *testing.T) {
	remote := roundTrip(func(r *http.Request) (*http.Response, error) {
		if r.URL.Host != "registry.example" {
			t.Errorf("requested %s", r.URL)
		}
		w := httptest.NewRecorder()
		if r.URL.Path != "/v2/" {
			http.Redirect(w, r, "http://localhost:9/private", http.StatusFound)
		}
		return w.Result(), nil
	})
	_, err := newStore(t, Config{Transport: remote}).Ensure(t.Context(), "", "registry.example/a/b:1", false, nil, noWait)
	if err == nil || !strings.Contains(err.Error(), "the node itself") {
		t.Errorf("got %v", err)
	}
}
