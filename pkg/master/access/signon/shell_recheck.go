package signon

import (
	"context"
	"encoding/json"
	"errors"
	"sync"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/control"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	checkers   = 8 // concurrent questions to the provider
	retryAfter = 30 * time.Second
)

// Controller returns the controller that asks the provider about all sessions. Only one master
// may: many providers take the second use of a refresh token for theft.
func (b *Broker) Controller() control.Controller {
	return control.Controller{Name: "sign-on", Every: time.Second, Begin: func(dcos.Time) control.Step { return (&rechecker{b: b}).step }}
}

type rechecker struct {
	b        *Broker
	last     dcos.Time
	failures int // rounds in a row
}

func (r *rechecker) step(t *control.Turn) {
	s, on := t.View.SignOn()
	if waited := t.Now.Sub(r.last).Abs(); !on || !t.Idle() || waited < s.Recheck && (r.failures == 0 || waited < retryAfter) {
		return
	}
	r.last = t.Now
	t.Order(control.Order{Do: func(ctx context.Context, _ state.View) control.Step {
		err := r.b.round(ctx, s)
		return func(t *control.Turn) { r.ended(t, s, err) }
	}})
}

func (r *rechecker) ended(t *control.Turn, s *dcos.SignOn, err error) {
	problem := ""
	if err == nil {
		r.failures = 0
	} else {
		r.failures, problem = r.failures+1, describe(err)
	}
	// One failure is no news, and neither are the changing words of a lasting one.
	if (problem == "") != (s.Problem == "") && r.failures != 1 {
		t.Propose(state.NoteSignOn{Problem: problem})
	}
}

// round renews or ends every session. It returns an error if that fails for most.
func (b *Broker) round(ctx context.Context, s *dcos.SignOn) error {
	v, began := b.c.Feed.View(), time.Now()
	if now, _ := v.SignOn(); now != s { // these sessions may be another provider's
		return nil
	}
	due, err := b.sweep(ctx, v)
	if err != nil {
		return err
	}
	p, err := b.discover(ctx, *s)
	if err != nil {
		return err
	}
	secret, err := b.secret(s.Secret)
	if err != nil {
		return err
	}
	var running sync.WaitGroup
	slots, failed, asked := make(chan struct{}, checkers), make(chan error, len(due)), 0
	for session, who := range due { // in a new order each time, so that a slow provider starves nobody
		if ctx.Err() != nil || time.Since(began) > defaultRecheck {
			break
		}
		slots <- struct{}{}
		asked++
		running.Go(func() {
			defer func() { <-slots }()
			if err := b.renew(ctx, p, secret, session, who); err != nil {
				failed <- err
			}
		})
	}
	running.Wait()
	close(failed)
	return b.conclude(ctx, asked, failed)
}

// unclearError is a refusal with the status of a server's error. Dex answers so both for a user who
// is gone and when its directory is down.
type unclearError struct {
	error
	end state.RenewSignOn
}

// Unwrap returns the provider's answer.
func (e *unclearError) Unwrap() error { return e.error }

// conclude takes unclear answers as refusals if the provider has settled another session.
func (b *Broker) conclude(ctx context.Context, asked int, failed <-chan error) error {
	var left []error
	works := len(failed) < asked
	for err := range failed {
		if unclear := new(unclearError); works && errors.As(err, &unclear) {
			err = b.propose(ctx, unclear.end)
		}
		if err != nil {
			left = append(left, err)
		}
	}
	if 2*len(left) > asked {
		return left[0]
	}
	if len(left) > 0 {
		b.c.Log.Warn("the sign-on provider has not confirmed some users", "users", len(left), "err", describe(left[0]))
	}
	return nil
}

// sweep ends the sessions that are over, and returns those to ask about.
func (b *Broker) sweep(ctx context.Context, v state.View) (map[*dcos.SignOnSession]*dcos.Person, error) {
	now, hasTokens, due := dcos.TimeOf(time.Now()), map[string]bool{}, map[*dcos.SignOnSession]*dcos.Person{}
	for k := range v.AccessTokens() {
		hasTokens[k.User] = hasTokens[k.User] || !k.Expired(now)
	}
	for s := range v.SignOnSessions() {
		if u, ok := v.User(s.User); !ok || u.Person == nil || over(s, hasTokens[s.User], now) {
			if err := b.propose(ctx, state.RenewSignOn{User: s.User, Index: s.Index}); err != nil {
				return nil, err
			}
		} else if len(s.Sealed) > 0 {
			due[s] = u.Person
		}
	}
	return due, nil
}

// renew asks about one user, and records the answer.
func (b *Broker) renew(ctx context.Context, p *provider, secret string, s *dcos.SignOnSession, who *dcos.Person) error {
	next := state.RenewSignOn{User: s.User, Index: s.Index} // ends the session unless it is filled in
	var again renewal
	if plain, err := b.c.Keys().Open(forSession, s.Sealed); err != nil || json.Unmarshal(plain, &again) != nil {
		return b.propose(ctx, next)
	}
	t, err := p.oauth(secret, "", again.Style).TokenSource(oidc.ClientContext(ctx, p.client), &oauth2.Token{RefreshToken: again.Refresh}).Token()
	var refusal *oauth2.RetrieveError
	switch {
	case errors.As(err, &refusal) && refuses(refusal.Response.StatusCode, refusal.ErrorCode):
		if refusal.Response.StatusCode >= 500 && dcos.TimeOf(time.Now()) < s.Until {
			return &unclearError{err, next}
		}
		b.c.Log.Info("the sign-on provider has ended a session", "user", s.User, "why", refusal.ErrorCode)
		return b.propose(ctx, next)
	case err != nil:
		return err
	case t.RefreshToken != "" && len(t.RefreshToken) <= maxRefresh:
		again.Refresh = t.RefreshToken
	}
	// The old refresh token may be spent, so the new one is kept whatever else is wrong.
	next.Until, next.Claimed = s.Until, who.Claimed
	groups, doubt := p.groupsNow(ctx, t, who, &again)
	if doubt == nil {
		next.Until, next.Claimed = dcos.TimeOf(time.Now().Add(grace)), groups
	}
	if next.Sealed, err = b.seal(forSession, again); err != nil {
		return err
	}
	return errors.Join(doubt, b.propose(ctx, next))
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
