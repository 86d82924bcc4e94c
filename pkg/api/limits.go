package api

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// Limits bound what all clients of a Server may use together; 0 means the
// default. A request beyond a limit waits for a moment and is then refused with
// 503, or with 429 if one user has too many streams. Agents' sessions and raft use
// ports of their own and are not affected.
type Limits struct {
	// Requests is the number of concurrent reads, and separately of concurrent
	// writes. Default 64: more would not be faster, because a commit takes all
	// writes that are waiting, and would delay heartbeats.
	Requests int
	// Queue is the number of requests of each kind that wait. Default 1,024.
	Queue int
	// Streams is the number of open streams, StreamsPerUser the number that one
	// user may open. Defaults 1,024 and 64.
	Streams, StreamsPerUser int
	// TeamOf, if set, returns the team for which a user counts, or "". Its members together get
	// half of each limit.
	TeamOf func(user string) string
}

const (
	// queueFor is how long a request waits before it is refused.
	queueFor = 2 * time.Second
	// maxBodies bounds the bytes of all request bodies in memory.
	maxBodies = 128 << 20
	// maxPublicBody bounds the body of an unauthenticated request.
	maxPublicBody = 16 << 10
	// answerTimeout bounds how long a client may take to read an answer that is
	// not a stream.
	answerTimeout = 30 * time.Second
	// maxSubscriptions is the number of frameworks' streams, and maxSubscriptionsPerUser
	// that of one user. They stay below the connections that a master has to the leader.
	maxSubscriptions        = 512
	maxSubscriptionsPerUser = 256
)

func (l Limits) withDefaults() Limits {
	for _, f := range []struct {
		n  *int
		or int
	}{{&l.Requests, 64}, {&l.Queue, 1024}, {&l.Streams, 1024}, {&l.StreamsPerUser, 64}} {
		if *f.n == 0 {
			*f.n = f.or
		}
	}
	return l
}

// gates enforce Limits. Stale reads have a gate of their own, so that they are
// answered while there is no leader and other reads wait for one.
type gates struct {
	reads, stale, writes *gate
	streams, waits       *streams
	subscriptions        *streams
	bodies               atomic.Int64 // bytes
	limits               Limits
	teams                sync.Map // *gates by name, which members pass first
}

func newGates(l Limits) *gates {
	l = l.withDefaults()
	return &gates{
		limits: l,
		reads:  newGate("reads", l.Requests, l.Queue), stale: newGate("stale reads", l.Requests, l.Queue),
		writes: newGate("writes", l.Requests, l.Queue), streams: &streams{limits: l, byUser: map[string]int{}},
		waits:         &streams{limits: l, byUser: map[string]int{}},
		subscriptions: &streams{limits: Limits{Streams: maxSubscriptions, StreamsPerUser: maxSubscriptionsPerUser}, byUser: map[string]int{}},
	}
}

// share returns the name and the gates of a principal's team, or nil.
func (g *gates) share(who auth.Principal) (team string, own *gates) {
	l := g.limits
	if l.TeamOf != nil {
		team = l.TeamOf(who.ID)
	}
	if team == "" {
		return "", nil
	}
	found, ok := g.teams.Load(team)
	if !ok {
		half := Limits{Requests: (l.Requests + 1) / 2, Queue: (l.Queue + 1) / 2, Streams: (l.Streams + 1) / 2, StreamsPerUser: l.StreamsPerUser}
		found, _ = g.teams.LoadOrStore(team, newGates(half))
	}
	own, _ = found.(*gates)
	return team, own
}

// enter waits until a request may run. The caller calls leave at its end.
func (g *gates) enter(r *http.Request, row *entry, who auth.Principal) (leave func(), err error) {
	team, own := g.share(who)
	if own == nil {
		return g.pass(r, row, who)
	}
	first, err := own.pass(r, row, who)
	if err != nil {
		return nil, fmt.Errorf("the share of team %s: %w", team, err)
	}
	second, err := g.pass(r, row, who)
	if err != nil {
		first()
		return nil, err
	}
	return func() { second(); first() }, nil
}

func (g *gates) pass(r *http.Request, row *entry, who auth.Principal) (leave func(), err error) {
	switch {
	case row.Access == Public: // cheap, or limited by its handler
		return func() {}, nil
	case row.subscription:
		return g.subscriptions.enter(who.ID, false)
	case row.Waits:
		return g.waits.enter(who.ID, false)
	case row.Stream:
		return g.streams.enter(who.ID, r.URL.Query().Get("optional") == "true")
	case r.Method != http.MethodGet && r.Method != http.MethodHead && !row.reads:
		return g.writes.enter(r.Context())
	case r.URL.Query().Has("stale"):
		return g.stale.enter(r.Context())
	}
	return g.reads.enter(r.Context())
}

// gate limits the requests that run at once and those that wait.
type gate struct {
	what  string
	slots chan struct{}
	queue chan struct{}
}

func newGate(what string, slots, queue int) *gate {
	return &gate{what, make(chan struct{}, slots), make(chan struct{}, queue)}
}

func (g *gate) enter(ctx context.Context) (leave func(), err error) {
	select {
	case g.slots <- struct{}{}:
		return g.leave, nil
	default:
	}
	select {
	case g.queue <- struct{}{}:
		defer func() { <-g.queue }()
	default:
		return nil, g.full()
	}
	t := time.NewTimer(queueFor)
	defer t.Stop()
	select {
	case g.slots <- struct{}{}:
		return g.leave, nil
	case <-t.C:
		return nil, g.full()
	case <-ctx.Done():
		return nil, fmt.Errorf("%w: %w", dcos.ErrUnavailable, ctx.Err())
	}
}

func (g *gate) leave() { <-g.slots }

func (g *gate) full() error {
	return fmt.Errorf("%w: this master is busy with %d %s and more are waiting: try again in a moment", dcos.ErrUnavailable, cap(g.slots), g.what)
}

// streams counts open streams.
type streams struct {
	limits Limits
	mu     sync.Mutex
	total  int            // guarded by mu
	byUser map[string]int // guarded by mu; entries are removed at 0
}

// enter counts a stream. One that its client can do without leaves half of each limit to the others.
func (s *streams) enter(user string, optional bool) (leave func(), err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.byUser[user] >= s.limits.StreamsPerUser, optional && s.byUser[user] >= s.limits.StreamsPerUser/2:
		return nil, fmt.Errorf("%w: %s has %d streams open on this master already: close one, or use another master", dcos.ErrExhausted, user, s.byUser[user])
	case s.total >= s.limits.Streams, optional && s.total >= s.limits.Streams/2:
		return nil, fmt.Errorf("%w: this master has %d streams open already: use another master", dcos.ErrUnavailable, s.total)
	}
	s.total++
	s.byUser[user]++
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.total--
		if s.byUser[user]--; s.byUser[user] == 0 {
			delete(s.byUser, user)
		}
	}, nil
}

// body reads a request's body into memory before the request enters its gate, so
// that a slow client holds up nothing but its own connection. The caller calls
// drop once the body is no longer needed. Handlers read the bodies of streams and
// of uploads over MaxBody themselves, unless their route has calls.
func (g *gates) body(r *http.Request, row *entry, who auth.Principal) (drop func(), err error) {
	if r.ContentLength == 0 || row.Calls == nil && (row.Upload > MaxBody || row.Stream) {
		return func() {}, nil
	}
	c := &counted{from: r.Body, total: &g.bodies}
	if _, own := g.share(who); own != nil {
		c.team = &own.bodies
	}
	drop = sync.OnceFunc(func() { c.add(-c.n) })
	b, err := readAll(c)
	if err != nil {
		drop()
		return nil, err
	}
	r.Body, r.ContentLength, r.TransferEncoding = newBody(b), int64(len(b)), nil
	return drop, nil
}

// counted adds the bytes that it reads to the total of all requests.
type counted struct {
	from  io.Reader
	total *atomic.Int64
	team  *atomic.Int64 // may be nil
	n     int64
}

// Read returns dcos.ErrUnavailable if the bodies of all requests exceed maxBodies, or a team's half of it.
func (c *counted) Read(p []byte) (int, error) {
	n, err := c.from.Read(p)
	c.n += int64(n)
	if c.add(int64(n)) {
		return n, fmt.Errorf("%w: this master is reading too many large requests: try again in a moment", dcos.ErrUnavailable)
	}
	return n, err
}

func (c *counted) add(n int64) (over bool) {
	over = c.team != nil && c.team.Add(n) > maxBodies/2
	return c.total.Add(n) > maxBodies || over
}
