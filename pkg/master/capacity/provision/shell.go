package provision

import (
	"context"
	"log/slog"
	"maps"
	"time"

	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/control"
	"github.com/dcos-go/dcos/pkg/state"
)

// Config configures a Provisioner.
type Config struct {
	Proposer state.Proposer
	Feed     state.Feed
	// Open returns the provider of a pool. It makes no request.
	Open func(cloud.Config) (cloud.Provider, error)
	// Secret returns the value of a stored secret.
	Secret func(state.View, dcos.SecretID) ([]byte, error)
	// UserData returns what the machine of a rental is started with.
	UserData func(state.View, *dcos.Pool, *dcos.Rental) (string, error)
	// Seen, if set, gets the view of each turn before its calls are made.
	Seen func(state.View)
	Log  *slog.Logger
}

// Provisioner gives a Core its turns and its providers.
type Provisioner struct{ c Config }

// NewProvisioner returns a provisioner that does nothing until its controller runs.
func NewProvisioner(c Config) *Provisioner { return &Provisioner{c} }

// Controller returns the controller of pools.
func (k *Provisioner) Controller() control.Controller {
	return control.Controller{
		Name:  "pools",
		Watch: func(c state.Commit) ([]state.Change, bool) { return nil, c.View.HasPools() },
		Begin: func(dcos.Time) control.Step {
			return (&term{Provisioner: k, core: New(), sessions: map[string]*session{}}).step
		},
	}
}

func now() dcos.Time { return dcos.TimeOf(time.Now()) }

// term is a provisioner during one term.
type term struct {
	*Provisioner
	core     *Core
	sessions map[string]*session // by pool
}

func (l *term) step(t *control.Turn) {
	if l.c.Seen != nil {
		l.c.Seen(t.View)
	}
	p := l.core.Turn(t.Now, t.View)
	l.call(t, p.Calls)
	if len(p.Commands) > 0 {
		t.Submit(control.Proposal{Commands: p.Commands, Then: l.done})
	} else if p.Wake != 0 {
		t.WakeIn(min(p.Wake.Sub(t.Now), longestSleep))
	}
}

func (l *term) done(t *control.Turn, res state.Result, err error) {
	for _, n := range l.core.Done(t.Now, res, err) {
		log := t.Info
		if n.Trouble {
			log = t.Warn
		}
		log(n.Event, "pool", n.Pool, "machine", n.Machine, "why", n.Why)
	}
	t.Again()
}

// call gives an order for each call. It ends with the call's deadline or with the term.
func (l *term) call(t *control.Turn, calls []Call) {
	v := t.View // in which the calls were decided
	maps.DeleteFunc(l.sessions, func(name string, s *session) bool {
		p, ok := v.Pool(name)
		return !ok || p != s.pool || loginOf(v, p) != s.secret
	})
	for _, c := range calls {
		s := l.sessions[c.Pool.Name]
		if s == nil {
			s = &session{pool: c.Pool, secret: loginOf(v, c.Pool)}
			l.sessions[c.Pool.Name] = s
		}
		t.Order(control.Order{Key: c.ID, Do: func(ctx context.Context, _ state.View) control.Step {
			a := l.perform(ctx, v, s, c)
			return func(t *control.Turn) {
				l.core.Answer(t.Now, a)
				t.Again()
			}
		}})
	}
}
