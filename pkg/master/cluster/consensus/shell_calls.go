package consensus

import (
	"context"
	"fmt"
	"io"
	"sync"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/journal"
	"github.com/dcos-go/dcos/pkg/state"
)

// calls are the calls that wait for the answer to a ticket.
type calls struct {
	mu      sync.Mutex
	next    Ticket
	waiting map[Ticket]chan Effect // guarded by mu
}

func (c *calls) open() (Ticket, chan Effect, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.waiting) >= maxWaiting {
		return 0, nil, unavailable("%d requests are already waiting, try again in a moment", maxWaiting)
	}
	c.next++
	ch := make(chan Effect, 1)
	c.waiting[c.next] = ch
	return c.next, ch, nil
}

func (c *calls) answer(t Ticket, f Effect) {
	c.mu.Lock()
	ch := c.waiting[t]
	delete(c.waiting, t)
	c.mu.Unlock()
	if ch != nil {
		ch <- f // buffered
	}
}

// ask sends an event with a ticket to the core and waits for the answer. It
// returns unanswered if ctx or the member ends first.
func (r *Raft) ask(ctx context.Context, e func(Ticket) Event, unanswered error) (Effect, error) {
	if err := ctx.Err(); err != nil {
		return nil, fmt.Errorf("%w: %w", dcos.ErrUnavailable, err)
	}
	select {
	case <-r.down:
		return nil, errDown
	default:
	}
	t, ch, err := r.calls.open()
	if err != nil {
		return nil, err
	}
	r.events.put(e(t))
	select {
	case f := <-ch:
		return f, nil
	case <-ctx.Done():
		// The call still counts for maxWaiting until the core answers.
		return nil, fmt.Errorf("%w: %w", unanswered, context.Cause(ctx))
	case <-r.down:
		select {
		case f := <-ch:
			return f, nil
		default:
			return nil, unanswered
		}
	}
}

var errDown = unavailable("this master is stopping")

// Propose implements state.Proposer.
func (r *Raft) Propose(ctx context.Context, by state.Origin, cmds ...state.Command) (state.Result, error) {
	if l := r.lead.get(); l.Leader != 0 && l.Leader != r.o.Identity.ID {
		return state.Result{}, dcos.NotLeader{Leader: l.Leader}
	}
	// The level never falls, so what an older view admits is still admitted.
	if err := r.View().CheckLevel(cmds...); err != nil {
		return state.Result{}, err
	}
	p := state.Proposal{ID: by.ID, Principal: by.Principal, Commands: cmds}
	data, err := state.EncodeProposal(p)
	if err == nil && len(data) > state.MaxEntry && p.ID.IsZero() {
		// Only a proposal in parts needs an id, by which state puts it together.
		p.ID = dcos.ProposalID{Proposer: r.proposer(), Seq: 1}
		data, err = state.EncodeProposal(p)
	}
	if err != nil {
		return state.Result{}, err
	}
	parts, err := state.SplitProposal(data)
	if err != nil {
		return state.Result{}, err
	}
	begin := time.Now()
	frees := r.View().FreesSpace(by, cmds...)
	f, err := r.ask(ctx, func(t Ticket) Event { return Proposed{Ticket: t, Parts: parts, FreesSpace: frees} }, Unknown{})
	if err != nil {
		return state.Result{}, err
	}
	res := f.(Resolved)
	if res.Err != nil {
		return state.Result{}, res.Err
	}
	if r.o.Committed != nil {
		r.o.Committed(time.Since(begin))
	}
	return res.Result.ForCommands(len(cmds))
}

// proposer returns a number for a proposal's id that no other proposer of the
// cluster ever uses. Each start counts from its own random number. A term would
// not be unique: a member may not know yet that another one leads in it.
func (r *Raft) proposer() uint64 { return r.o.Core.Nonce + r.ids.Add(1) }

// View implements state.Feed.
func (r *Raft) View() state.View { return r.ring.View() }

// Read implements state.Feed.
func (r *Raft) Read(ctx context.Context) (state.View, error) {
	f, err := r.ask(ctx, func(t Ticket) Event { return ReadAsked{t} }, dcos.ErrUnavailable)
	if err != nil {
		return state.View{}, err
	}
	if res, ok := f.(Resolved); ok {
		return state.View{}, res.Err
	}
	// For the core, a snapshot from the leader is applied once it is durable. The
	// state machine may still be loading it.
	for v := r.View(); ; v = r.View() {
		if v.Index() >= f.(ReadOK).Index {
			return v, nil
		}
		select {
		case <-ctx.Done():
			return state.View{}, fmt.Errorf("%w: %w", dcos.ErrUnavailable, ctx.Err())
		case <-r.down:
			return state.View{}, errDown
		case <-time.After(installPoll):
		}
	}
}

// installPoll is how often a read checks whether a snapshot is installed.
const installPoll = 2 * time.Millisecond

// change requests a change of members or leadership.
func (r *Raft) change(ctx context.Context, e func(Ticket) Event) error {
	f, err := r.ask(ctx, e, Unknown{})
	if err != nil {
		return err
	}
	return f.(Resolved).Err
}

// AddLearner adds a member that receives the log but does not vote. Like all
// changes of members it returns after the change has taken effect here, and can
// be repeated.
func (r *Raft) AddLearner(ctx context.Context, id dcos.MasterID) error {
	return r.change(ctx, func(t Ticket) Event { return AddLearner{t, id} })
}

// Promote makes a learner a voter. It returns dcos.ErrUnavailable if the
// learner has not caught up.
func (r *Raft) Promote(ctx context.Context, id dcos.MasterID) error {
	return r.change(ctx, func(t Ticket) Event { return Promote{t, id} })
}

// Demote makes a voter a learner. If a leader is to demote itself, it hands over
// leadership and returns dcos.NotLeader: ask the next leader. Demote returns
// dcos.ErrConflict if no majority of voters that answer would remain.
func (r *Raft) Demote(ctx context.Context, id dcos.MasterID) error {
	return r.change(ctx, func(t Ticket) Event { return Demote{t, id} })
}

// Remove removes a member. It has the same errors as Demote.
func (r *Raft) Remove(ctx context.Context, id dcos.MasterID) error {
	return r.change(ctx, func(t Ticket) Event { return Remove{t, id} })
}

// Transfer hands leadership to a voter. If to is 0, the core chooses one.
func (r *Raft) Transfer(ctx context.Context, to dcos.MasterID) error {
	return r.change(ctx, func(t Ticket) Event { return Transfer{t, to} })
}

// Incarnation identifies this start of the member. The incarnation grows with each
// start. The random nonce distinguishes starts with the same incarnation, which
// an old copy of the data directory can cause.
func (r *Raft) Incarnation() (incarnation, nonce uint64) { return r.incarnation, r.o.Core.Nonce }

// Proven allows the member to vote: the cluster knows of no later start of it. See
// Config.Prove.
func (r *Raft) Proven() { r.events.put(Proven{}) }

// WriteSnapshot writes the current state (a linearizable read) as a snapshot
// file, which RestoreSnapshot accepts. open is called with its index. Writes to
// the state continue. covered selects WriteCoveredSnapshot.
func (r *Raft) WriteSnapshot(ctx context.Context, covered bool, open func(dcos.Index) (io.Writer, error)) error {
	v, err := r.Read(ctx)
	if err != nil {
		return err
	}
	s := r.status.Load()
	w, err := open(v.Index())
	if err != nil {
		return err
	}
	if covered {
		return WriteCoveredSnapshot(w, v, s.Term, s.Voters)
	}
	return WriteSnapshot(w, v, s.Term, s.Voters)
}

// Leadership returns who leads, and a channel that is closed when that changes.
func (r *Raft) Leadership() (Lead, <-chan struct{}) { return r.lead.watch() }

// LogExtent describes a member's log as it was when it was opened.
type LogExtent struct {
	Last dcos.Index
	// Alone reports that the log knows of no other member: nobody else can have
	// entries that it lacks.
	Alone bool
}

// LogAtStart returns what the log held at the start. It may be called at any time.
func (r *Raft) LogAtStart() LogExtent { return r.found }

// held also looks at the entries, whose changes of members are not applied yet.
func held(f Recovered, soleVoter bool) LogExtent {
	out := LogExtent{Last: dcos.Index(f.Snapshot.GetMetadata().GetIndex()), Alone: soleVoter}
	for _, e := range f.Entries {
		out.Last = max(out.Last, dcos.Index(e.GetIndex()))
		if e.GetType() != pb.EntryNormal {
			out.Alone = false
		}
	}
	return out
}

// Stats are a member's counters and positions.
type Stats struct {
	Status
	Log     journal.Stats
	Waiting int // calls without an answer
}

// Stats may be called at any time.
func (r *Raft) Stats() Stats {
	r.calls.mu.Lock()
	n := len(r.calls.waiting)
	r.calls.mu.Unlock()
	return Stats{Status: *r.status.Load(), Log: r.log.Stats(), Waiting: n}
}
