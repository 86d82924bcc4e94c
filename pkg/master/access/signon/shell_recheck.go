package signon

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Connect is the Connect for real providers.
func (b *Broker) Connect(ctx context.Context, s *dcos.SignOn) (Ask, error) {
	p, err := b.discover(ctx, *s)
	if err != nil {
		return nil, err
	}
	secret, err := b.secret(s.Secret)
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context, sealed []byte, who *dcos.Person) Answer {
		return b.refresh(ctx, p, secret, sealed, who)
	}, nil
}

func (b *Broker) refresh(ctx context.Context, p *provider, secret string, sealed []byte, who *dcos.Person) Answer {
	var again renewal
	if plain, err := b.c.Keys().Open(forSession, sealed); err != nil || json.Unmarshal(plain, &again) != nil {
		return Answer{Refusal: "its refresh token cannot be read"}
	}
	t, err := p.oauth(secret, "", again.Style).TokenSource(oidc.ClientContext(ctx, p.client), &oauth2.Token{RefreshToken: again.Refresh}).Token()
	var refusal *oauth2.RetrieveError
	switch {
	case errors.As(err, &refusal) && refuses(refusal.Response.StatusCode, refusal.ErrorCode):
		if refusal.Response.StatusCode >= 500 {
			return Answer{Refusal: refusal.ErrorCode, Err: err}
		}
		return Answer{Refusal: refusal.ErrorCode}
	case err != nil:
		return Answer{Err: err}
	case t.RefreshToken != "" && len(t.RefreshToken) <= maxRefresh:
		again.Refresh = t.RefreshToken
	}
	groups, doubt := p.groupsNow(ctx, t, who, &again)
	sealed, err = b.seal(forSession, again)
	return Answer{Sealed: sealed, Groups: groups, Err: errors.Join(doubt, err)}
}

// groupsNow returns a person's groups after a refresh, which need not bring an ID token.
func (p *provider) groupsNow(ctx context.Context, t *oauth2.Token, who *dcos.Person, again *renewal) (_ []string, err error) {
	c, claim := claims{"sub": who.Subject}, p.settings.GroupsClaim
	raw, _ := t.Extra("id_token").(string)
	if raw != "" {
		if c, err = p.verify(ctx, raw); err != nil {
			return nil, err
		}
		if c["sub"] != who.Subject {
			return nil, errors.New("a refreshed ID token is about another subject")
		}
	}
	if err := p.complete(ctx, t, c, claim); err != nil {
		return nil, err
	}
	if raw == "" && c.find(claim) != nil {
		again.GroupsInToken = false
	}
	if raw == "" && again.GroupsInToken {
		return who.Claimed, nil
	}
	return c.groups(claim)
}
