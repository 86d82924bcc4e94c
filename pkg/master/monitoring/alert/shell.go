package alert

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/coarse"
	"github.com/dcos-go/dcos/pkg/outbound"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	lookEvery = time.Second
	// recordEvery is the least time between two writes of a book without a message.
	recordEvery  = 10 * time.Second
	stateTimeout = 3 * time.Second
	// aloneAfter is far longer than an election.
	aloneAfter = 10 * time.Second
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
	Proposer state.Proposer
	Feed     state.Feed
	// Lead waits until this master leads, and returns a context that ends when it no longer does.
	Lead func(context.Context) (context.Context, error)
	Self dcos.MasterID
	// Leader returns the leading master, or 0 if none is known.
	Leader func() dcos.MasterID
	// Alive reports whether gossip sees a master.
	Alive func(dcos.MasterID) bool
	// Open decrypts the address of a receiver.
	Open func(sealed []byte) ([]byte, error)
	// Refuse returns the addresses that no receiver may have.
	Refuse func() []netip.AddrPort
	Log    *slog.Logger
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

// Watch sets the source of problems. It must be called before Run.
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

// Run sends all alerts while this master leads, and tells when nobody does, until ctx ends.
func (s *Sender) Run(ctx context.Context) error {
	var alone sync.WaitGroup
	defer alone.Wait()
	alone.Go(func() { s.serve(ctx, false, s.leaderless()) })
	for term, err := s.c.Lead(ctx); err == nil; term, err = s.c.Lead(ctx) {
		s.serve(term, true, s.source.Problems)
	}
	return nil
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

// A lane is the goroutine of one receiver.
type lane struct {
	added  dcos.Index
	newest chan []Problem
	stop   context.CancelFunc
}

// serve keeps a lane for each receiver and gives it the problems. Unless this master leads,
// books are in memory only.
func (s *Sender) serve(ctx context.Context, leads bool, find func(state.View) func(dcos.AppID) []Problem) {
	var running sync.WaitGroup
	defer running.Wait()
	lanes := map[string]*lane{}
	tick := time.NewTicker(lookEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			tick.Reset(coarse.Round(lookEvery))
		}
		v := s.c.Feed.View()
		s.dropOld(v, lanes)
		found := sync.OnceValue(func() func(dcos.AppID) []Problem { return find(v) })
		for to := range v.Receivers() {
			beats := to.Kind == dcos.ReceiverHeartbeat
			if !leads && (beats || to.Group != "") {
				continue
			}
			if lanes[to.Name] == nil {
				f := follow(to, &dcos.AlertBook{})
				if leads {
					f = follow(to, v.AlertBook(to.Name))
				}
				own, stop := context.WithCancel(ctx)
				l := &lane{added: to.Added, newest: make(chan []Problem, 1), stop: stop}
				lanes[to.Name] = l
				running.Go(func() { s.attend(own, f, l.newest, leads) })
			}
			var problems []Problem
			if !beats {
				problems = found()(to.Group)
			}
			lanes[to.Name].offer(problems)
		}
	}
}

// offer replaces the problems that the lane has not taken. It never waits.
func (l *lane) offer(problems []Problem) {
	select {
	case <-l.newest:
	default:
	}
	l.newest <- problems
}

func (s *Sender) dropOld(v state.View, lanes map[string]*lane) {
	for name, l := range lanes {
		if to, ok := v.Receiver(name); !ok || to.Added != l.added {
			l.stop()
			delete(lanes, name)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.counts, func(name string, _ Counts) bool {
		_, ok := v.Receiver(name)
		return !ok
	})
}

// attend serves one receiver. A crash between sending a message and recording that repeats it.
func (s *Sender) attend(ctx context.Context, f *follower, newest <-chan []Problem, leads bool) {
	var recorded time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case problems := <-newest:
			f.look(problems, clock())
		}
		due := f.due(clock())
		if due {
			s.tell(ctx, f, leads)
		}
		if leads && f.changed && (due || time.Since(recorded) >= recordEvery) {
			f.changed, recorded = s.record(ctx, f) != nil, time.Now()
		}
	}
}

func (s *Sender) record(ctx context.Context, f *follower) error {
	ctx, cancel := context.WithTimeout(ctx, stateTimeout)
	defer cancel()
	// The command itself fails only if the receiver is gone, which ends the lane.
	_, err := s.c.Proposer.Propose(ctx, state.Origin{}, state.RecordAlerts{Book: cloneBook(&f.book), Added: f.to.Added})
	return err
}

// confirmed reports whether a majority still follows this master. One that has been cut off or
// frozen would otherwise speak beside its successor.
func (s *Sender) confirmed(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, stateTimeout)
	defer cancel()
	_, err := s.c.Feed.Read(ctx)
	return err == nil && s.c.Leader() == s.c.Self
}

func (s *Sender) tell(ctx context.Context, f *follower, leads bool) {
	if leads && !s.confirmed(ctx) {
		return
	}
	if leads && f.changed && slices.ContainsFunc(f.book.Alerts, func(a dcos.Alert) bool { return a.Untold == dcos.AlertNew }) {
		// The next leader can end only the alerts that it knows. They leave even if changes are refused.
		soon, cancel := context.WithTimeout(ctx, lookEvery)
		f.changed = s.record(soon, f) != nil
		cancel()
	}
	v := s.c.Feed.View()
	to, ok := v.Receiver(f.to.Name) // it may have been sealed with a newer key
	if !ok || to.Added != f.to.Added {
		return
	}
	switch err := s.send(ctx, v, to, f.book.Alerts, f.mailed); {
	case err == nil:
		f.sent(clock())
	case errors.As(err, new(partly)):
		f.sent(clock())
		s.c.Log.Warn("an alert has not reached all recipients", "receiver", to.Name, "err", err)
	case ctx.Err() == nil:
		if f.failed(err.Error(), clock()); f.failures == 1 {
			s.c.Log.Warn("cannot reach a receiver of alerts", "receiver", to.Name, "err", err)
		}
	}
}
