package signon

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	// FlowLife is how long a person may take at the provider.
	FlowLife = 10 * time.Minute
	// CodePrefix begins the codes that Finish returns.
	CodePrefix = "sso."

	codeLife   = 2 * time.Minute
	maxRefresh = 16 << 10

	forFlow    = "sign-on flow"
	forCode    = "sign-on code"
	forSession = "sign-on"
)

// Request is what the page or a command line asks for.
type Request struct {
	// Callback is the address to which the provider sends the browser back.
	Callback string
	// Challenge is the hash of a verifier, as in PKCE, without which the code is of no use.
	Challenge string
	// Return is the address to which the code is appended, or "" to show it.
	Return string
}

// Flow is a sign-on under way. The browser keeps it, sealed.
type Flow struct {
	Request
	Issuer, State, Nonce, Verifier string
	End                            time.Time
}

// code is a finished sign-on.
type code struct {
	User       string    `json:"u"`
	Generation uint64    `json:"g"`
	Challenge  string    `json:"c"`
	End        dcos.Time `json:"e"`
}

// renewal is the sealed part of a session.
type renewal struct {
	Refresh string
	// Style is how the client's secret was accepted. Guessing again would turn the refusal of a
	// user into one of the client.
	Style oauth2.AuthStyle
	// GroupsInToken means that the ID token had the groups, so userinfo may know nothing of them.
	GroupsInToken bool
}

func (b *Broker) seal(purpose string, v any) ([]byte, error) {
	plain, err := json.Marshal(v)
	if err != nil {
		return nil, fmt.Errorf("encode %s: %w", purpose, err)
	}
	return b.c.Keys().Seal(purpose, plain, rand.Reader)
}

func (b *Broker) sealText(purpose string, v any) (string, error) {
	sealed, err := b.seal(purpose, v)
	return base64.RawURLEncoding.EncodeToString(sealed), err
}

func (b *Broker) openText(purpose, text string, into any) bool {
	raw, err := base64.RawURLEncoding.DecodeString(text)
	if err == nil {
		raw, err = b.c.Keys().OpenPresented(purpose, raw)
	}
	return err == nil && json.Unmarshal(raw, into) == nil
}

// Start returns the address of the provider's login, and the cookie that Resume needs.
func (b *Broker) Start(ctx context.Context, r Request) (address, cookie string, err error) {
	err = b.withProvider(ctx, func(p *provider) (err error) {
		f := Flow{r, p.settings.Issuer, rand.Text(), rand.Text(), oauth2.GenerateVerifier(), time.Now().Add(FlowLife)}
		with := []oauth2.AuthCodeOption{oidc.Nonce(f.Nonce), oauth2.S256ChallengeOption(f.Verifier)}
		if f.Issuer == "https://"+google { // its way to ask for a refresh token
			with = append(with, oauth2.AccessTypeOffline, oauth2.ApprovalForce)
		}
		config := p.oauth("", r.Callback, 0)
		if needsConsent(f.Issuer, config.Scopes) {
			with = append(with, oauth2.ApprovalForce)
		}
		address = config.AuthCodeURL(f.State, with...)
		cookie, err = b.sealText(forFlow, f)
		return err
	})
	return address, cookie, err
}

// Resume returns the flow to which the provider's answer belongs, if this browser has begun it.
func (b *Broker) Resume(cookie string, answer url.Values) (Flow, error) {
	var f Flow
	if !b.openText(forFlow, cookie, &f) || f.State != answer.Get("state") || time.Now().After(f.End) {
		return Flow{}, fmt.Errorf("%w: this sign-on is too old, or not the last one that this browser has begun: begin again", dcos.ErrUnauthenticated)
	}
	return f, nil
}

// Finish asks the provider who has signed on, and returns a code for Redeem. Only the leader can.
func (b *Broker) Finish(ctx context.Context, f Flow, answer url.Values) (string, error) {
	if answer.Has("error") {
		return "", fmt.Errorf("%w: the provider refuses with %.60q: %.300q", dcos.ErrDenied, answer.Get("error"), answer.Get("error_description"))
	}
	var begin state.BeginSignOn
	err := b.withProvider(ctx, func(p *provider) (err error) {
		if f.Issuer != p.settings.Issuer || answer.Has("iss") && answer.Get("iss") != f.Issuer {
			return fmt.Errorf("%w: the answer comes from another issuer than %s: begin again", dcos.ErrDenied, p.settings.Issuer)
		}
		begin, err = b.identify(ctx, p, f, answer.Get("code"))
		return err
	})
	if err == nil {
		err = b.propose(ctx, begin)
	}
	if err != nil {
		return "", err
	}
	v, err := b.c.Feed.Read(ctx)
	if err != nil {
		return "", err
	}
	u, ok := v.UserOf(begin.Person)
	if !ok {
		return "", fmt.Errorf("%w: user %s was just removed", dcos.ErrDenied, begin.User)
	}
	b.c.Log.Info("signed on", "user", u.ID, "groups", u.Person.Groups, "renewable", begin.Sealed != nil)
	text, err := b.sealText(forCode, code{u.ID, u.Generation, f.Challenge, dcos.TimeOf(time.Now().Add(codeLife))})
	return CodePrefix + text, err
}

// exchange trades the provider's code for its tokens. What providers announce about the place of
// the client's secret need not hold for each client, so it tries both.
func (p *provider) exchange(ctx context.Context, secret string, f Flow, grant string) (t *oauth2.Token, style oauth2.AuthStyle, err error) {
	styles := []oauth2.AuthStyle{oauth2.AuthStyleInHeader, oauth2.AuthStyleInParams}
	if secret == "" {
		styles = styles[1:]
	}
	for _, style = range styles {
		t, err = p.oauth(secret, f.Callback, style).Exchange(oidc.ClientContext(ctx, p.client), grant, oauth2.VerifierOption(f.Verifier))
		var refusal *oauth2.RetrieveError
		if !errors.As(err, &refusal) || refusal.ErrorCode == "invalid_grant" {
			break
		}
	}
	return t, style, err
}

func (b *Broker) identify(ctx context.Context, p *provider, f Flow, grant string) (begin state.BeginSignOn, err error) {
	s := &p.settings
	secret, err := b.secret(s.Secret)
	if err != nil {
		return begin, err
	}
	t, style, err := p.exchange(ctx, secret, f, grant)
	if err != nil {
		return begin, failure(s, err)
	}
	raw, _ := t.Extra("id_token").(string)
	c, err := p.verify(ctx, raw)
	if err == nil && c["nonce"] != f.Nonce {
		err = errors.New("it has the nonce of another sign-on")
	}
	if err != nil {
		return begin, fmt.Errorf("%w: the provider's ID token is not accepted: %s; an administrator can compare `dcos auth sso show` with the provider's settings", dcos.ErrDenied, describe(err))
	}
	again := renewal{t.RefreshToken, style, c.find(s.GroupsClaim) != nil}
	wanted := []string{s.NameClaim, s.GroupsClaim}
	if s.NameClaim == "email" {
		wanted = append(wanted, emailVerified)
	}
	if err := p.complete(ctx, t, c, wanted...); err != nil {
		return begin, failure(s, err)
	}
	begin.Person = dcos.Person{Issuer: s.Issuer, Subject: fmt.Sprint(c["sub"])}
	if begin.User, begin.Verified, err = c.user(s.NameClaim); err != nil {
		return begin, err
	}
	if begin.Person.Claimed, err = c.groups(s.GroupsClaim); err != nil {
		return begin, err
	}
	now := dcos.TimeOf(time.Now())
	begin.Until = now.Add(briefSession)
	if again.Refresh != "" && len(again.Refresh) <= maxRefresh {
		begin.Until = now.Add(grace)
		begin.Sealed, err = b.seal(forSession, again)
	}
	return begin, err
}

// Redeem returns the user of a code, which is followed by a dot and the verifier if it was asked
// for with a challenge.
func (b *Broker) Redeem(users auth.Users, token string) (*dcos.User, error) {
	text, verifier, proves := strings.Cut(strings.TrimPrefix(token, CodePrefix), ".")
	challenge := ""
	if proves {
		challenge = oauth2.S256ChallengeFromVerifier(verifier)
	}
	var c code
	if b.openText(forCode, text, &c) && c.Challenge == challenge && dcos.TimeOf(time.Now()) < c.End {
		if u, ok := users.User(c.User); ok && u.SignsOn() && u.Generation == c.Generation {
			return u, nil
		}
	}
	return nil, fmt.Errorf("%w: the code is incomplete, too old, or of a sign-on that was begun elsewhere: begin again", dcos.ErrUnauthenticated)
}

func (b *Broker) propose(ctx context.Context, cmd state.Command) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	res, err := b.c.Proposer.Propose(ctx, state.Origin{}, cmd)
	if err != nil {
		return err
	}
	return res.Err()
}
