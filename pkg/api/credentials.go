package api

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/sleep"
	"github.com/dcos-go/dcos/pkg/state"
)

// TokenAuthenticator authenticates users by their tokens. *auth.Gate implements it.
type TokenAuthenticator interface {
	Authenticate(users auth.Users, token string) (auth.Principal, error)
}

// Credentials is the Authenticator of the public API. It takes a token from the
// Authorization header or from the browser's cookie. A cookie alone is enough to
// read. A write by cookie must come from the cluster's own page, because browsers
// send cookies along with requests of other sites too.
type Credentials struct {
	Bearers TokenAuthenticator
	Feed    state.Feed
	// CaughtUp, if set, is called before a token is checked; see AwaitCatchUp.
	CaughtUp func()
}

// catchUpPatience is how long after its start a master lets requests wait for the newest state.
// Without a leader it must answer in the end, so that operators can see what is wrong.
const catchUpPatience = 5 * time.Second

// AwaitCatchUp returns a function that waits until a master that starts now has had the newest
// state once. While it replays its log, revoked tokens would work again, and new ones not yet.
func AwaitCatchUp(feed state.Feed) func() {
	deadline := time.Now().Add(catchUpPatience)
	return sync.OnceFunc(func() {
		ctx, cancel := context.WithDeadline(context.Background(), deadline)
		defer cancel()
		for {
			if _, err := feed.Read(ctx); err == nil || !sleep.For(ctx, 10*time.Millisecond) {
				return
			}
		}
	})
}

// Authenticate returns the principal that a request's token belongs to.
func (c Credentials) Authenticate(r *http.Request) (auth.Principal, error) {
	token, err := auth.FromHeader(r.Header.Get("Authorization"))
	if err != nil {
		return auth.Principal{}, err
	}
	if token == "" {
		if token, err = fromCookie(r); err != nil {
			return auth.Principal{}, err
		}
	}
	v := c.Feed.View()
	if err := RequireState(v); err != nil {
		return auth.Principal{}, err
	}
	if c.CaughtUp != nil {
		c.CaughtUp()
		v = c.Feed.View()
	}
	return c.Bearers.Authenticate(v, token)
}

// WithLogin makes the server call login before it authenticates the request, unless the
// route is public. login may give the request credentials, or refuse it.
func WithLogin(ctx context.Context, login Handler) context.Context {
	return context.WithValue(ctx, loginKey, login)
}

func (s *Server) authenticate(w http.ResponseWriter, r *http.Request) (auth.Principal, error) {
	if login, ok := r.Context().Value(loginKey).(Handler); ok {
		if err := login(w, r); err != nil {
			return auth.Principal{}, err
		}
	}
	return s.c.Auth.Authenticate(r)
}

// RequireState returns dcos.ErrUnavailable until this master has the cluster's state:
// a joining master knows no users yet.
func RequireState(v state.View) error {
	if _, ok := v.Cluster(); !ok {
		return fmt.Errorf("%w: this master has not received the state of the cluster yet: use another master, or try again in a moment", dcos.ErrUnavailable)
	}
	return nil
}

func fromCookie(r *http.Request) (string, error) {
	cookie, err := r.Cookie(auth.CookieName)
	if err != nil || cookie.Value == "" || FromOtherSite(r) {
		return "", nil
	}
	// A page of any site may open a WebSocket here and read the answers, so an
	// upgrade counts as a write.
	reads := (r.Method == http.MethodGet || r.Method == http.MethodHead) && r.Header.Get("Upgrade") == ""
	if !reads && !sameOrigin(r) {
		return "", fmt.Errorf("%w: a write by cookie must come from this cluster's own page (Origin and Host must match); programs send the token in the Authorization header", dcos.ErrUnauthenticated)
	}
	return cookie.Value, nil
}

// FromOtherSite reports whether a browser says that another site, or sandboxed content,
// has made a request. Such a request neither uses nor sets the cookie: browsers differ in
// whether SameSite keeps it from sandboxed content.
func FromOtherSite(r *http.Request) bool {
	return r.Header.Get("Sec-Fetch-Site") == "cross-site" || r.Header.Get("Origin") == "null"
}

// sameOrigin reports whether a page of this host made the request. Browsers send
// Origin with every request except plain reads.
func sameOrigin(r *http.Request) bool {
	u, err := url.Parse(r.Header.Get("Origin"))
	return err == nil && u.Host != "" && u.Host == r.Host && (u.Scheme == "https" || u.Scheme == "http")
}

// Trusted is the Authenticator of a listener that has already authenticated the
// other end.
type Trusted auth.Principal

// Authenticate returns the same principal for every request.
func (t Trusted) Authenticate(*http.Request) (auth.Principal, error) { return auth.Principal(t), nil }

// NoLeaderHeader tells an agent that the master which asks knows no leader.
const NoLeaderHeader = "X-Dcos-No-Leader"

// Masters is the Authenticator of the agent's port, which accepts masters only. A master that is
// cut off from the others goes by old tokens and grants, so an agent that has a leader refuses
// it. If neither has one, logs and consoles work: operators need them most then.
type Masters struct{ HasLeader func() bool }

// Authenticate implements Authenticator.
func (m Masters) Authenticate(r *http.Request) (auth.Principal, error) {
	if r.Header.Get(NoLeaderHeader) != "" && m.HasLeader() {
		return auth.Principal{}, fmt.Errorf("%w: this master is cut off from the leader: use another master", dcos.ErrUnavailable)
	}
	return auth.System(), nil
}
