package signon

import (
	"context"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/control"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	checkers   = 8 // concurrent questions to the provider
	retryAfter = 30 * time.Second
)

// Connect finds the provider for one round of questions.
type Connect func(context.Context, *dcos.SignOn) (Ask, error)

// Ask asks the provider about a person, with the sealed part of their session.
type Ask func(ctx context.Context, sealed []byte, who *dcos.Person) Answer

// Answer is what the provider says about a person.
type Answer struct {
	// Refusal says why the session is over. Together with Err it is unclear: Dex answers with a
	// server's error both for a user who is gone and when its directory is down.
	Refusal string
	// Sealed is what to ask with next time. It counts in spite of Err, since the old one may be spent.
	Sealed []byte
	Groups []string
	Err    error
}

// Controller returns the controller that asks the provider about all sessions. Only one master
// may: many providers take the second use of a refresh token for theft.
func Controller(connect Connect) control.Controller {
	return control.Controller{Name: "sign-on", Every: time.Second, Begin: func(dcos.Time) control.Step {
		return (&rechecker{connect: connect}).step
	}}
}

type rechecker struct {
	connect  Connect
	last     dcos.Time // the beginning of the last round
	failures int       // rounds in a row
	resume   int       // where the next round begins, so that a slow provider starves nobody
	round    *round
	// unsaved are the answers that the state lacks. Until it has them, no more tokens are spent.
	unsaved []state.Command
}

// round renews or ends every session.
type round struct {
	ask         Ask
	waiting     []question
	asked, open int
	failed      []error
	unclear     []state.Command // end the sessions with unclear refusals
	unclearErr  error
}

type question struct {
	*dcos.SignOnSession
	who *dcos.Person
}

func end(s *dcos.SignOnSession) state.RenewSignOn {
	return state.RenewSignOn{User: s.User, Index: s.Index}
}

func (r *rechecker) step(t *control.Turn) {
	s, on := t.View.SignOn()
	switch waited := t.Now.Sub(r.last).Abs(); {
	case len(r.unsaved) > 0:
		r.save(t)
	case r.round != nil:
		if waited > defaultRecheck {
			r.round.waiting = nil
		}
		r.proceed(t, r.round)
	case on && t.Idle() && (waited >= s.Recheck || r.failures > 0 && waited >= retryAfter):
		r.begin(t, s)
	}
}

func (r *rechecker) save(t *control.Turn) {
	n := min(len(r.unsaved), checkers) // so many of the largest fit into a proposal
	t.Submit(control.Proposal{Commands: r.unsaved[:n:n], Within: patience, Then: func(t *control.Turn, res state.Result, err error) {
		if t.Report(res.Err()); err == nil {
			r.unsaved = r.unsaved[n:]
			t.Again()
		}
	}})
}

func (r *rechecker) begin(t *control.Turn, s *dcos.SignOn) {
	began := t.Now
	t.Order(control.Order{Confirm: true, Do: func(ctx context.Context, _ state.View) control.Step {
		ask, err := r.connect(ctx, s)
		return func(t *control.Turn) {
			if now, _ := t.View.SignOn(); now != s { // the sessions may be another provider's
				return
			}
			due := sweep(t)
			if r.last = began; err != nil {
				r.ended(t, err)
				return
			}
			r.resume %= max(len(due), 1)
			r.round = &round{ask: ask, waiting: slices.Concat(due[r.resume:], due[:r.resume])}
			t.Again()
		}
	}})
}

// sweep ends the sessions that are over, and returns those to ask about.
func sweep(t *control.Turn) (due []question) {
	var ends []state.Command
	hasTokens := map[string]bool{}
	for k := range t.View.AccessTokens() {
		hasTokens[k.User] = hasTokens[k.User] || !k.Expired(t.Now)
	}
	for s := range t.View.SignOnSessions() {
		if u, ok := t.View.User(s.User); !ok || u.Person == nil || over(s, hasTokens[s.User], t.Now) {
			ends = append(ends, end(s))
		} else if len(s.Sealed) > 0 {
			due = append(due, question{s, u.Person})
		}
	}
	t.Propose(ends...)
	return due
}

// proceed asks the next questions, or concludes the round.
func (r *rechecker) proceed(t *control.Turn, of *round) {
	for ; of.open < checkers && len(of.waiting) > 0; of.waiting = of.waiting[1:] {
		q := of.waiting[0]
		of.open++
		of.asked++
		t.Order(control.Order{Key: q.User, Do: func(ctx context.Context, _ state.View) control.Step {
			a := of.ask(ctx, q.Sealed, q.who)
			return func(t *control.Turn) {
				of.open--
				r.answered(t, q, a)
				t.Again()
			}
		}})
	}
	if of.open == 0 {
		r.round, r.resume = nil, r.resume+of.asked
		r.ended(t, r.conclude(t, of))
	}
}

func (r *rechecker) answered(t *control.Turn, q question, a Answer) {
	next := end(q.SignOnSession)
	switch {
	case a.Refusal != "" && a.Err != nil && t.Now < q.Until:
		r.round.unclear, r.round.unclearErr = append(r.round.unclear, next), a.Err
		return
	case a.Refusal != "":
		t.Info("the sign-on provider has ended a session", "user", q.User, "why", a.Refusal)
	case a.Err != nil:
		if r.round.failed = append(r.round.failed, a.Err); a.Sealed == nil {
			return
		}
		next.Sealed, next.Until, next.Claimed = a.Sealed, q.Until, q.who.Claimed
	default:
		next.Sealed, next.Until, next.Claimed = a.Sealed, t.Now.Add(grace), a.Groups
	}
	r.unsaved = append(r.unsaved, next)
}

// conclude believes unclear refusals if the provider has settled another session. It returns an
// error if the round has failed for most.
func (r *rechecker) conclude(t *control.Turn, of *round) error {
	if len(of.unclear) > 0 && len(of.unclear)+len(of.failed) == of.asked {
		return of.unclearErr
	}
	r.unsaved = append(r.unsaved, of.unclear...)
	t.Again()
	if 2*len(of.failed) > of.asked {
		return of.failed[0]
	}
	if len(of.failed) > 0 {
		t.Warn("the sign-on provider has not confirmed some users", "users", len(of.failed), "err", describe(of.failed[0]))
	}
	return nil
}

func (r *rechecker) ended(t *control.Turn, err error) {
	problem := ""
	if err == nil {
		r.failures = 0
	} else {
		r.failures, problem = r.failures+1, describe(err)
	}
	// One failure is no news, and neither are the changing words of a lasting one.
	if s, on := t.View.SignOn(); on && (problem == "") != (s.Problem == "") && r.failures != 1 {
		t.Propose(state.NoteSignOn{Problem: problem})
	}
}
