package alert

import (
	"context"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/control"
	"github.com/dcos-go/dcos/pkg/outbound"
	"github.com/dcos-go/dcos/pkg/state"
)

// Source finds the problems of a cluster.
type Source interface {
	// Problems returns a function that gives the problems in a group, or all of them for "".
	Problems(v state.View) func(group dcos.AppID) []Problem
	// NoLeader returns the problem of a master that knows no leader.
	NoLeader(v state.View) Problem
}

// Config configures a Sender. All fields are required.
type Config struct {
	Feed state.Feed
	Self dcos.MasterID
	// Leader returns the leading master, or 0 if none is known.
	Leader func() dcos.MasterID
	// Alive reports whether gossip sees a master.
	Alive func(dcos.MasterID) bool
	// Open decrypts the address of a receiver.
	Open func(sealed []byte) ([]byte, error)
	// Refuse returns the addresses that no receiver may have.
	Refuse func() []netip.AddrPort
}

// Sender sends the alerts of one master.
type Sender struct {
	c      Config
	source Source
	web    *http.Client
	dialer *net.Dialer

	mu     sync.Mutex
	counts map[string]Counts // guarded by mu; by receiver
}

// Counts are this master's attempts to reach a receiver.
type Counts struct{ Sent, Failed uint64 }

// New returns a Sender.
func New(c Config) *Sender {
	web := outbound.Client(0, c.Refuse)
	web.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return &Sender{c: c, web: web, dialer: outbound.Dialer(c.Refuse), counts: map[string]Counts{}}
}

// Watch sets the source of problems. It must be called before the controllers are made.
func (s *Sender) Watch(source Source) { s.source = source }

// Counts returns the counts of a receiver.
func (s *Sender) Counts(receiver string) Counts {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.counts[receiver]
}

// Test sends a message that a user has asked for. It returns dcos.ErrConflict if that fails.
func (s *Sender) Test(ctx context.Context, name, by string) error {
	v := s.c.Feed.View()
	to, ok := v.Receiver(name)
	if !ok {
		return fmt.Errorf("%w: receiver %.80q: see `dcos alert list`", dcos.ErrNotFound, name)
	}
	if err := s.send(ctx, v, to, []dcos.Alert{testAlert(by, clock())}, map[string]uint64{}); err != nil {
		return fmt.Errorf("%w: the test has not reached %s: %w; `dcos alert add --replace` changes its address", dcos.ErrConflict, name, err)
	}
	return nil
}

func clock() dcos.Time { return dcos.TimeOf(time.Now()) }

// aloneAfter is far longer than an election.
const aloneAfter = 10 * time.Second

// Controller returns the leader's controller.
func (s *Sender) Controller() control.Controller { return Controller(s.source.Problems, s.send) }

// WithoutLeader returns the controller that tells when nobody leads. Every master runs it all the
// time, so it also forgets the counts of removed receivers.
func (s *Sender) WithoutLeader() control.Controller {
	return control.Controller{Name: "alerts without a leader", Every: lookEvery, Begin: func(dcos.Time) control.Step {
		n := &notifier{find: s.leaderless(), send: s.send, followers: map[string]*follower{}}
		return func(t *control.Turn) {
			n.step(t)
			s.mu.Lock()
			defer s.mu.Unlock()
			maps.DeleteFunc(s.counts, func(name string, _ Counts) bool {
				_, ok := t.View.Receiver(name)
				return !ok
			})
		}
	}}
}

// leaderless returns the source for the one problem that no leader can tell. Of the masters
// that see each other, only the first does.
func (s *Sender) leaderless() func(state.View) func(dcos.AppID) []Problem {
	var missing time.Duration
	speaks := false
	return func(v state.View) func(dcos.AppID) []Problem {
		if missing += lookEvery; s.c.Leader() != 0 {
			missing, speaks = 0, false
		}
		speaks = speaks || missing > aloneAfter &&
			!slices.ContainsFunc(slices.Collect(v.Masters()), func(m *dcos.Master) bool { return m.ID < s.c.Self && s.c.Alive(m.ID) })
		var found []Problem
		if self, ok := v.Master(s.c.Self); ok && speaks {
			p := s.source.NoLeader(v)
			p.Title += ", as master " + self.Name + " sees it"
			found = append(found, p)
		}
		return func(dcos.AppID) []Problem { return found }
	}
}
