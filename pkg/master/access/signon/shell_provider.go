package signon

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/outbound/proxy"
	"github.com/dcos-go/dcos/pkg/outbound/trust"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	patience   = 10 * time.Second // for one request to the provider
	maxAnswer  = 1 << 20
	maxCallers = 32 // sign-ons that wait for the provider
	maxSetting = 1024
	maxCA      = 64 << 10
)

// Config configures a Broker.
type Config struct {
	Proposer state.Proposer
	Feed     state.Feed
	Keys     func() *auth.ClusterKeys
	Dial     func(ctx context.Context, network, addr string) (net.Conn, error)
	Log      *slog.Logger
}

// Broker stands between people and the provider. It is safe for concurrent use.
type Broker struct {
	c       Config
	callers chan struct{}
	known   atomic.Pointer[provider]
}

// New returns a Broker.
func New(c Config) *Broker { return &Broker{c: c, callers: make(chan struct{}, maxCallers)} }

// provider is what a provider has said about itself.
type provider struct {
	*oidc.Provider
	settings dcos.SignOn
	client   *http.Client
	found    time.Time
}

// Prepare checks settings, fills in their defaults, and makes sure that the provider answers.
func (b *Broker) Prepare(ctx context.Context, s dcos.SignOn) (dcos.SignOn, error) {
	s.NameClaim, s.GroupsClaim, s.Recheck = cmp.Or(s.NameClaim, "email"), cmp.Or(s.GroupsClaim, "groups"), cmp.Or(s.Recheck, defaultRecheck)
	switch {
	case !safe(s.Issuer, s.Issuer) || strings.ContainsAny(s.Issuer, "?#"):
		return s, fmt.Errorf("%w: issuer: expected https://HOST[/PATH], without a login or a query", dcos.ErrInvalid)
	case s.ClientID == "":
		return s, fmt.Errorf("%w: the client id is missing: the provider shows it when you register the cluster there", dcos.ErrInvalid)
	case max(len(s.Issuer), len(s.ClientID), len(s.Scopes), len(s.NameClaim), len(s.GroupsClaim)) > maxSetting:
		return s, fmt.Errorf("%w: issuer, client id, scopes and claims have at most %d bytes each", dcos.ErrInvalid, maxSetting)
	case s.Recheck < time.Second || s.Recheck > maxRecheck:
		return s, fmt.Errorf("%w: recheck: expected 1s to %s", dcos.ErrInvalid, maxRecheck)
	case s.CA != "" && (len(s.CA) > maxCA || strings.Contains(s.CA, "PRIVATE KEY") || !x509.NewCertPool().AppendCertsFromPEM([]byte(s.CA))):
		return s, fmt.Errorf("%w: ca: expected only certificates in PEM form, of at most %d bytes", dcos.ErrInvalid, maxCA)
	}
	if _, err := b.secret(s.Secret); err != nil {
		return s, err
	}
	var offers struct {
		Scopes []string `json:"scopes_supported"`
	}
	p, err := b.discover(ctx, s)
	if err == nil {
		err = p.Claims(&offers)
	}
	if err != nil {
		return s, fmt.Errorf("%w: the provider %s cannot be used, so nothing was changed: %s", dcos.ErrInvalid, s.Issuer, describe(err))
	}
	scopes := strings.Fields(s.Scopes)
	if len(scopes) == 0 {
		scopes = usualScopes(offers.Scopes)
	}
	if !slices.Contains(scopes, oidc.ScopeOpenID) {
		scopes = slices.Insert(scopes, 0, oidc.ScopeOpenID)
	}
	s.Scopes = strings.Join(scopes, " ")
	return s, nil
}

// safe reports whether an address of a provider has TLS. One that runs on loopback needs none.
func safe(address, issuer string) bool {
	u, err := url.Parse(address)
	if err != nil || u.Host == "" || u.User != nil {
		return false
	}
	local := u.Hostname() == "localhost" || net.ParseIP(u.Hostname()).IsLoopback()
	return u.Scheme == "https" || u.Scheme == "http" && local && strings.HasPrefix(issuer, "http:")
}

type statusError int

// Error names the status.
func (e statusError) Error() string { return fmt.Sprintf("status %d", int(e)) }

// line bounds what is read from a provider.
type line struct {
	to     http.RoundTripper
	issuer string
}

// RoundTrip implements http.RoundTripper.
func (l line) RoundTrip(r *http.Request) (*http.Response, error) {
	if !safe(r.URL.String(), l.issuer) {
		return nil, errors.New("the address has no TLS")
	}
	answer, err := l.to.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	// A redirect would take the client's secret along, and the library quotes pages of errors.
	if answer.StatusCode/100 == 3 || r.Method == http.MethodGet && answer.StatusCode != http.StatusOK {
		return nil, errors.Join(statusError(answer.StatusCode), answer.Body.Close())
	}
	answer.Body = http.MaxBytesReader(nil, answer.Body, maxAnswer)
	return answer, nil
}

func (b *Broker) discover(ctx context.Context, s dcos.SignOn) (*provider, error) {
	t := &http.Transport{
		Proxy: http.ProxyFromEnvironment, OnProxyConnectResponse: proxy.Check, DialContext: b.c.Dial,
		TLSHandshakeTimeout: patience, MaxResponseHeaderBytes: 64 << 10, IdleConnTimeout: time.Second, MaxIdleConnsPerHost: checkers,
	}
	to := line{t, s.Issuer}
	if s.CA != "" {
		t.TLSClientConfig = &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: x509.NewCertPool()}
		t.TLSClientConfig.RootCAs.AppendCertsFromPEM([]byte(s.CA))
	} else if strings.HasPrefix(s.Issuer, "https:") {
		to.to = trust.Current(t)
	}
	p := &provider{settings: s, client: &http.Client{Transport: to, Timeout: patience}, found: time.Now()}
	var err error
	if p.Provider, err = oidc.NewProvider(oidc.ClientContext(ctx, p.client), s.Issuer); err != nil {
		return nil, err
	}
	if at := p.Endpoint(); !safe(at.AuthURL, s.Issuer) || !safe(at.TokenURL, s.Issuer) {
		return nil, errors.New("its endpoints for authorization and tokens are missing, or have no TLS")
	}
	return p, nil
}

// withProvider calls use with the cluster's provider. Since strangers can cause that, few may wait.
func (b *Broker) withProvider(ctx context.Context, use func(*provider) error) error {
	s, ok := b.c.Feed.View().SignOn()
	if !ok {
		return fmt.Errorf("%w: single sign-on is not set up: an administrator can run `dcos auth sso set`", dcos.ErrNotFound)
	}
	select {
	case b.callers <- struct{}{}:
		defer func() { <-b.callers }()
	default:
		return fmt.Errorf("%w: %d sign-ons are waiting for the provider already: try again", dcos.ErrExhausted, maxCallers)
	}
	p := b.known.Load()
	if p == nil || p.settings != *s || time.Since(p.found) > s.Recheck {
		var err error
		if p, err = b.discover(ctx, *s); err != nil {
			return failure(s, err)
		}
		b.known.Store(p)
	}
	return use(p)
}

func failure(s *dcos.SignOn, err error) error {
	return fmt.Errorf("%w: the provider %s has failed: %s; try again, or log in as a local user", dcos.ErrUnavailable, s.Issuer, describe(err))
}

// describe returns an error as one short line. It leaves out what a token endpoint has written,
// which may repeat what it was sent.
func describe(err error) string {
	var refusal *oauth2.RetrieveError
	var other net.Error
	switch {
	case errors.As(err, &refusal):
		return fmt.Sprintf("its token endpoint answers with status %d and the error %.40q", refusal.Response.StatusCode, refusal.ErrorCode)
	case errors.As(err, &other) && other.Timeout():
		return fmt.Sprintf("it does not answer within %s", patience)
	}
	return fmt.Sprintf("%.300s", strings.Join(strings.Fields(strings.ToValidUTF8(err.Error(), "?")), " "))
}

// secret returns the client's secret.
func (b *Broker) secret(id dcos.SecretID) (string, error) {
	if id == "" {
		return "", nil
	}
	v := b.c.Feed.View()
	row, ok := v.Secret(id)
	if !ok {
		return "", v.NoSecret(id)
	}
	value, err := b.c.Keys().OpenSecret(id, row.Current().Sealed)
	return strings.TrimSpace(string(value)), err
}

func (p *provider) oauth(secret, callback string, style oauth2.AuthStyle) *oauth2.Config {
	at := p.Endpoint()
	at.AuthStyle = style
	return &oauth2.Config{ClientID: p.settings.ClientID, ClientSecret: secret, Endpoint: at, RedirectURL: callback, Scopes: strings.Fields(p.settings.Scopes)}
}

// verify returns the claims of an ID token that the provider has made for this client.
func (p *provider) verify(ctx context.Context, raw string) (claims, error) {
	id, err := p.Verifier(&oidc.Config{ClientID: p.settings.ClientID}).Verify(ctx, raw)
	if err != nil {
		return nil, err
	}
	var c claims
	if err := id.Claims(&c); err != nil {
		return nil, err
	}
	if party, named := c["azp"]; (named || len(id.Audience) > 1) && party != p.settings.ClientID {
		return nil, errors.New("the ID token is for another audience too, and its claim azp does not name this client")
	}
	if id.Subject == "" || len(id.Subject) > maxSetting || c["sub"] != id.Subject {
		return nil, errors.New("the ID token has no usable subject")
	}
	return c, nil
}

// complete asks the userinfo endpoint for those of the wanted claims that c lacks.
func (p *provider) complete(ctx context.Context, t *oauth2.Token, c claims, wanted ...string) error {
	wanted = slices.DeleteFunc(wanted, func(name string) bool { return c.find(name) != nil })
	if len(wanted) == 0 || p.UserInfoEndpoint() == "" {
		return nil
	}
	info, err := p.UserInfo(oidc.ClientContext(ctx, p.client), oauth2.StaticTokenSource(t))
	if errors.Is(err, statusError(http.StatusUnauthorized)) && c["iss"] != nil {
		return nil // the access token is for another audience, so the ID token has all there is
	}
	if err != nil {
		return err
	}
	if info.Subject != c["sub"] {
		return errors.New("its userinfo is about another subject")
	}
	var more claims
	if err := info.Claims(&more); err != nil {
		return err
	}
	for _, name := range wanted {
		if name != emailVerified { // that counts only for the same address
			c[name] = more.find(name)
		}
	}
	if more[emailVerified] != nil && fmt.Sprint(c["email"]) == info.Email {
		c[emailVerified] = more[emailVerified]
	}
	return nil
}
