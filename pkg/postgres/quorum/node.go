package quorum

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/postgres/wal"
)

// Node is one member. After each call of Step, its supervisor stores State, then publishes Status,
// then carries out the action and calls Done.
type Node struct {
	Status
	patience time.Duration

	now      time.Time
	peers    []Peer
	good     time.Time // when the primary, be it this member, last worked
	hopeful  time.Time // since when it could win an election
	barrier  wal.LSN   // covers the commits of earlier voters; 0 until it is known
	failures int       // of a standby, since it last streamed
	granted  Wish      // for which it last made way
}

// maxFailures is how often a server may fail on a new copy before it gets another.
const maxFailures = 5

// New returns a member that has just started. patience is how long a primary may be silent.
func New(s State, patience time.Duration) *Node {
	return &Node{Status: Status{State: s, Role: Detaching}, patience: patience}
}

// Step returns what to do next. server must have been observed after the last action.
func (n *Node) Step(now time.Time, server Server, peers []Peer) Action {
	n.now, n.Ready = now, false
	if n.granted.Term >= n.Wish.Term { // whoever sees this member resign must also see for whom
		n.Wish = n.granted
	}
	n.peers = slices.DeleteFunc(slices.Clone(peers), n.stranger)
	newest := n.Term
	for _, p := range n.peers {
		newest = max(newest, p.Term)
		if n.Role != Primary && n.Role != Candidate && n.Database != "" && p.Voters.compare(n.Voters) > 0 {
			n.Voters = p.Voters
		}
	}
	if newest > n.Term {
		if n.Role != Detached {
			return n.detach("a later term has begun")
		}
		if n.wished() != "" { // its candidacy may not have been seen yet
			n.good = now
		}
		n.Term, n.Vote = newest, ""
	}
	switch n.Role {
	case Primary:
		return n.lead(server)
	case Candidate:
		return n.count()
	case Standby:
		return n.stream(server)
	case Detached:
		return n.seek()
	default:
		return n.detach("the end of the log is unknown")
	}
}

func (s *Status) stranger(p Peer) bool { return s.Database != "" && p.Database != s.Database }

// Serves reports whether clients should be sent to the member, given recent statuses.
func (s *Status) Serves(peers []Peer) bool {
	n := Node{Status: *s, peers: peers}
	return s.Role == Primary && n.most(func(p Peer) bool { return p.Term == s.Term })
}

// Pointless reports whether a long action that began with this status should be given up.
func (s *Status) Pointless(a Action, peers []Peer) bool {
	if s.Role == Copying {
		return !slices.ContainsFunc(peers, func(p Peer) bool { return p.Self == a.Primary.Self && p.Term == s.Term && p.Role == Primary })
	}
	return s.Role == Promoting && slices.ContainsFunc(peers, func(p Peer) bool { return !s.stranger(p) && p.Term > s.Term })
}

// Done takes the outcome of an action.
func (n *Node) Done(now time.Time, a Action, r Result) {
	switch {
	case r.Failed:
		if r.Spoiled {
			n.Floor, n.Data = n.known(), None
		}
		n.Resign()
	case a.Verb == Detach:
		n.Role, n.End, n.Layout = Detached, r.End, r.Layout
	case a.Verb == Swap, a.Verb == Yield:
		n.Resign()
	case a.Verb == Clone, a.Verb == Rewind:
		n.Role, n.Data, n.CopiedIn, n.failures = Detached, Copied, n.Term, 0
		n.Layout = a.Primary.Layout
	case a.Verb == Promote:
		n.Role, n.Lineage, n.good, n.Committed, n.Layout = Primary, r.Lineage, now, 0, r.Layout
	}
}

// Resign gives up the present role, so that the others need not wait for this member.
func (n *Node) Resign() {
	if n.Role == Primary || n.Role == Promoting {
		n.Reluctant, n.good = true, time.Time{}
	}
	n.Role, n.Lineage, n.Ready, n.Settled, n.hopeful = Detaching, nil, false, false, time.Time{}
}

// termsUnseen is more terms than lost members are likely to have begun without this one.
const termsUnseen = 16

// TakeOver makes a member that finds no primary the only voter, and reports whether it could.
// That voids the package's promises: it is for an operator who knows that the others are gone.
func (n *Node) TakeOver() bool {
	if n.Role != Detached || !n.Lost || n.Data != Whole {
		return false
	}
	n.Term += termsUnseen
	n.Floor, n.Voters = n.End, Voters{Members: []Member{n.Self}, Term: n.Term}
	return true
}

func (n *Node) detach(why string) Action {
	n.Resign()
	return Action{Verb: Detach, Why: why}
}

// most reports whether this member and the peers for which something holds are a majority.
func (n *Node) most(holds func(Peer) bool) bool {
	return n.Voters.Most(func(m Member) bool {
		return m == n.Self || slices.ContainsFunc(n.peers, func(p Peer) bool { return p.Self == m && holds(p) })
	})
}

// watch sets Lost, and returns the primary if it can be followed.
func (n *Node) watch() (primary *Status) {
	for _, p := range n.peers {
		switch {
		case p.Term != n.Term:
		case p.Role == Primary && p.Reachable:
			n.good, primary = n.now, &p.Status
		case p.Role == Promoting, p.Role == Candidate && p.Self == n.Vote:
			n.good = n.now
		case p.Self == n.Vote && (p.Role == Detaching || p.Role == Detached): // it has resigned
			n.good = time.Time{}
		}
	}
	n.Lost = primary == nil && n.now.Sub(n.good) > n.patience
	return primary
}

func (n *Node) stream(server Server) Action {
	primary := n.watch()
	if server.Answers {
		n.Data = Whole
	}
	switch {
	case n.Lost:
		return n.detach("the primary is gone")
	case !server.Running || server.Stuck:
		n.failures++
		return n.detach("the standby has stopped")
	case server.Streaming && primary != nil:
		n.failures, n.Reluctant = 0, false
		n.Ready = n.Voters.Has(n.Self) && primary.Settled
	}
	return Action{}
}

// seek finds a detached member a primary.
func (n *Node) seek() Action {
	for _, p := range n.peers {
		if n.Vote == "" && p.Role == Candidate && p.Term == n.Term && n.accepts(&p.Status) {
			n.Vote = p.Self
		}
	}
	if primary := n.watch(); primary != nil {
		return n.join(primary)
	}
	// Without the prospect of a majority, a member that is cut off would only depose a working primary later.
	if !n.Lost || !n.eligible() || !n.most(func(p Peer) bool { return p.Lost && p.Role == Detached && p.accepts(&n.Status) }) {
		n.hopeful = time.Time{}
		return Action{}
	}
	if n.hopeful.IsZero() {
		n.hopeful = n.now
	}
	if n.now.Sub(n.hopeful) >= n.courtesy() {
		n.Term++
		n.Role, n.Vote, n.Lost, n.good = Candidate, n.Self, false, n.now
	}
	return Action{}
}

// wished returns the member that should lead the next term, or "".
func (n *Node) wished() (m Member) {
	if n.Wish.Term == n.Term {
		m = n.Wish.For
	}
	for _, p := range n.peers {
		if p.Wish.Term == n.Term {
			m = max(m, p.Wish.For)
		}
	}
	return m
}

// courtesy returns how long a member leaves an election to better ones.
func (n *Node) courtesy() (wait time.Duration) {
	if m := n.wished(); m == n.Self {
		return 0
	} else if m != "" {
		wait = n.patience
	}
	shy := func(s *Status) int {
		if s.Reluctant || s.Leaving {
			return 1
		}
		return 0
	}
	for _, p := range n.peers {
		if p.Data == Whole && n.Voters.Has(p.Self) &&
			cmp.Or(shy(&n.Status)-shy(&p.Status), p.End.Compare(n.End), cmp.Compare(n.Self, p.Self)) > 0 {
			wait += n.patience / 3
		}
	}
	return wait
}

func (n *Node) join(primary *Status) Action {
	// All standbys copy at once then. If they gave up their data for that, the primary had the only one.
	if n.Data == Whole && n.Layout != primary.Layout && n.Layout.Major != 0 && primary.Layout.Major != 0 {
		n.Role, n.Vote = Copying, primary.Self
		return Action{Verb: Swap, Primary: *primary, Why: "the primary has another major version"}
	}
	had := n.known()
	n.Database, n.Vote, n.Floor, n.End = primary.Database, primary.Self, primary.Lineage.Clamp(had), wal.Position{}
	a := Action{Verb: Clone, Primary: *primary}
	switch {
	case n.Data == None:
		a.Why = "there is no usable data"
	case n.Data == Copied && (n.CopiedIn != n.Term || n.failures >= maxFailures):
		a.Why = "the last copy cannot be completed"
	case n.Data == Whole && n.Floor.LSN < primary.Oldest:
		a.Why = "the primary no longer has the log that is missing here"
	case n.Data == Whole && n.Floor != had:
		a.Verb, a.Why = Rewind, "the log ends in records that the primary does not have"
	default:
		n.Role, a.Verb, a.Why = Standby, Follow, "there is a primary"
		return a
	}
	n.Role, n.Data = Copying, None
	return a
}

func (n *Node) count() Action {
	switch {
	case n.most(func(p Peer) bool { return p.Term == n.Term && p.Vote == n.Self }):
		n.Role, n.Voters.Term, n.barrier = Promoting, n.Term, 0
		return Action{Verb: Promote, Why: "a majority has voted for it"}
	case n.now.Sub(n.good) > n.patience/2:
		n.Role, n.good, n.hopeful = Detached, time.Time{}, time.Time{}
	}
	return Action{}
}

func (n *Node) lead(server Server) Action {
	if server.Answers && n.most(func(p Peer) bool { return p.Term == n.Term && !p.Lost }) {
		n.good = n.now
	}
	switch {
	case !server.Running:
		return n.detach("the server has ended")
	case n.now.Sub(n.good) > n.patience:
		return n.detach("the server hangs, or most voters do not reach it")
	}
	n.Ready = n.Settled
	if !server.Answers {
		return Action{}
	}
	n.Oldest, n.barrier = server.Oldest, cmp.Or(n.barrier, server.Flushed)
	n.Settled = n.Settled || n.most(func(p Peer) bool {
		return p.Term == n.Term && p.Voters.compare(n.Voters) == 0 && server.Standbys[p.Self] >= n.barrier
	})
	if !n.Settled {
		return Action{}
	}
	for _, at := range append(slices.Collect(maps.Values(server.Standbys)), server.Flushed) {
		if n.Voters.Most(func(m Member) bool { return m == n.Self || server.Standbys[m] >= at }) {
			n.Committed = max(n.Committed, at)
		}
	}
	if n.Leaving && len(n.Voters.Members) > 1 {
		return n.detach("the instance leaves")
	}
	if m := n.wished(); m == n.Self || n.Voters.Has(m) && server.Standbys[m] != 0 {
		n.granted = Wish{Term: n.Term, For: m}
		n.Wish = n.granted
		return Action{Verb: Yield, Why: m.Instance() + " is to lead"}
	}
	return n.changeVoters(server)
}

// changeVoters adds or removes one voter, if commits can go on afterwards.
func (n *Node) changeVoters(server Server) Action {
	streams := func(m Member) bool { return m == n.Self || server.Standbys[m] != 0 }
	for _, p := range n.peers {
		next, why := Voters{Term: n.Term, Version: n.Voters.Version + 1}, p.Self.Instance()
		former := slices.IndexFunc(n.Voters.Members, func(m Member) bool { return m != p.Self && m != n.Self && m.Instance() == p.Self.Instance() })
		switch votes := n.Voters.Has(p.Self); {
		case votes && p.Leaving:
			next.Members, why = n.Voters.Without(p.Self), why+" leaves"
		case votes && former >= 0:
			next.Members, why = n.Voters.Without(n.Voters.Members[former]), why+" was replaced"
		case !votes && !p.Leaving && p.Data == Whole && streams(p.Self):
			next.Members, why = append(slices.Clone(n.Voters.Members), p.Self), why+" has caught up"
		}
		if next.Most(streams) {
			n.Voters, n.Settled, n.barrier = next, false, 0
			return Action{Verb: Require, Why: why}
		}
	}
	return Action{}
}
