package sim

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/access/signon"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	people       = 12 // more than the leader asks about at once
	signOnIssuer = "https://provider.test"
	linkedGroup  = "staff"
	forRefresh   = "refresh token"
	// boss is the person who always gets a clear answer.
	boss = dcos.SignOnPrefix + "0"
)

// identityProvider is a provider of single sign-on that takes each refresh token only once.
type identityProvider struct {
	w        *world
	tokens   map[string]*refreshToken // by their sealed form
	sessions []*dcos.SignOnSession    // of the last commit
}

// person is what the provider knows of somebody.
type person struct {
	groups  []string
	dropped bool
}

type refreshToken struct {
	*person
	issued  time.Duration
	spentBy *outside // a term
	refused bool
}

func newIdentityProvider(w *world) *identityProvider {
	return &identityProvider{w: w, tokens: map[string]*refreshToken{}}
}

// issue returns a new token as a master seals it.
func (p *identityProvider) issue(m *master, a *person) []byte {
	k := p.w.upkeep.keys
	sealed := sure(k.held[m.id].Seal(forRefresh, nil, k.random))
	p.tokens[string(sealed)] = &refreshToken{person: a, issued: p.w.now}
	return sealed
}

func (p *identityProvider) tokenOf(s *dcos.SignOnSession) *refreshToken {
	return p.tokens[string(s.Sealed)]
}

// operate has a person sign on, change teams or be dropped. After the faults it turns sign-on off
// once all sessions are right, since rechecks write for ever.
func (p *identityProvider) operate(l *master, v state.View) state.Command {
	g := &p.w.rng
	user := fmt.Sprint(dcos.SignOnPrefix, g.below(people))
	_, linked := v.UserGroup(linkedGroup)
	_, on := v.SignOn()
	switch s, signedOn := v.SignOnSession(user); {
	case p.w.calm && on && p.outdated(v) == "":
		return state.RemoveSignOn{}
	case p.w.calm:
	case !linked:
		return state.ChangeUserGroup{Name: linkedGroup, Create: true, Link: []string{linkedGroup}}
	case !on:
		return state.PutSignOn{Settings: dcos.SignOn{Issuer: signOnIssuer, ClientID: "sim", Recheck: g.between(2*time.Second, 10*time.Second)}}
	case !signedOn || g.one(8):
		who := dcos.Person{Issuer: signOnIssuer, Subject: user, Claimed: []string{linkedGroup}}
		return state.BeginSignOn{User: user, Person: who, Sealed: p.issue(l, &person{groups: who.Claimed}), Until: v.Time().Add(time.Hour)}
	case g.one(8):
		p.tokenOf(s).dropped = true
	default:
		p.tokenOf(s).groups = []string{linkedGroup, fmt.Sprint("team ", g.below(3))}
	}
	return nil
}

// connect implements signon.Connect. A round in which the provider works must end the sessions of
// all who were dropped before it.
func (o *outside) connect(context.Context, *dcos.SignOn) (signon.Ask, error) {
	w, p, v := o.w, o.w.upkeep.provider, o.m.store.View()
	var dropped []*person
	for s := range v.SignOnSessions() {
		if a := p.tokenOf(s).person; slices.Contains(o.dropped, a) {
			w.fail("the provider has dropped %s, whose session outlasts a recheck", s.User)
		} else if a.dropped {
			dropped = append(dropped, a)
		}
	}
	if o.dropped = nil; w.bad(15) {
		w.count("provider down")
		return nil, dcos.ErrUnavailable
	}
	noDirectory, flaky := w.bad(15), w.bad(15)
	if !noDirectory && !flaky {
		o.dropped = dropped
	}
	_, vague := v.SignOnSession(boss)
	return func(_ context.Context, sealed []byte, who *dcos.Person) signon.Answer {
		switch {
		case noDirectory:
			return signon.Answer{Refusal: "invalid_request", Err: dcos.ErrUnavailable}
		case flaky && w.bad(40):
			return signon.Answer{Err: dcos.ErrUnavailable}
		}
		a := p.refresh(o, sealed, who.Subject)
		if (flaky || a.Refusal != "" && vague && who.Subject != boss) && w.bad(50) {
			a.Groups, a.Err = nil, dcos.ErrUnavailable
		}
		return a
	}, nil
}

// refresh trades a token for the next. That may be lost only with the term of its leader
// (docs/reference/access.md#when-something-changes-at-the-provider).
func (p *identityProvider) refresh(by *outside, sealed []byte, user string) signon.Answer {
	t := p.tokens[string(sealed)]
	switch _, err := by.Keys().Open(forRefresh, sealed); {
	case err != nil:
		p.w.fail("master %d cannot open the session of %s: %v", by.m.id, user, err)
	case t.spentBy == by:
		p.w.fail("master %d uses a refresh token of %s twice in one term", by.m.id, user)
	case t.dropped || t.spentBy != nil:
		t.refused = true
		return signon.Answer{Refusal: "invalid_grant"}
	}
	p.w.count("session renewed")
	t.spentBy = by
	return signon.Answer{Sealed: p.issue(by.m, t.person), Groups: t.groups}
}

// applied checks that only those lose their access or their group whom the provider has refused.
// No outage of a run is as long as the grace.
func (p *identityProvider) applied(v state.View) {
	if _, on := v.SignOn(); !on {
		p.sessions = nil
	}
	for _, s := range p.sessions {
		u, _ := v.User(s.User)
		switch t := p.tokenOf(s); {
		case auth.CheckSession(v, u, p.w.time()) == nil && len(u.Person.Groups) > 0:
		case !t.refused:
			p.w.fail("%s is locked out, but the provider has not refused them", s.User)
		case t.dropped:
			p.w.count("session of a dropped user ended")
		default:
			p.w.count("refresh token lost")
		}
	}
	p.sessions = slices.Collect(v.SignOnSessions())
}

// outdated names what has not followed the provider since the faults.
func (p *identityProvider) outdated(v state.View) string {
	for s := range v.SignOnSessions() {
		u, _ := v.User(s.User)
		if t := p.tokenOf(s); t.dropped || t.issued < p.w.check.rest.from || !slices.Equal(u.Person.Claimed, t.groups) {
			return "the session of " + s.User + " does not follow the provider"
		}
	}
	s, _ := v.SignOn()
	return s.Problem
}

func (p *identityProvider) unrest(v state.View) string {
	if _, on := v.SignOn(); on {
		return cmp.Or(p.outdated(v), "sign-on is still on")
	}
	return ""
}
