package member

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/cluster/consensus"
	"github.com/dcos-go/dcos/pkg/master/control"
	"github.com/dcos-go/dcos/pkg/master/monitoring/meter"
	"github.com/dcos-go/dcos/pkg/sleep"
	"github.com/dcos-go/dcos/pkg/state"
)

// Leader returns the master that leads as far as this one knows, or 0.
func (m *Member) Leader() dcos.MasterID {
	l, _ := m.Raft.Leadership()
	return l.Leader
}

// Leads implements api.Leader.
func (m *Member) Leads() bool {
	l, _ := m.Raft.Leadership()
	return m.leadsIn(l)
}

// await waits until ok accepts the leadership or ctx ends, and returns the last that it has seen.
func (m *Member) await(ctx context.Context, ok func(consensus.Lead) bool) consensus.Lead {
	for {
		l, changed := m.Raft.Leadership()
		if ok(l) {
			return l
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return l
		}
	}
}

func (m *Member) leadsIn(l consensus.Lead) bool { return l.Ready && l.Leader == m.Files.ID }

// Lead waits until this master leads, and returns a context that ends with that term.
func (m *Member) Lead(ctx context.Context) (context.Context, error) {
	began := m.await(ctx, m.leadsIn)
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	term, cancel := context.WithCancelCause(ctx)
	go func() { // ends with the term or ctx
		m.await(term, func(l consensus.Lead) bool { return l.Term != began.Term || !m.leadsIn(l) })
		cancel(errors.New("leadership was lost"))
	}()
	return term, nil
}

// Announce tells gossip, the log and the timeline of each term, and runs the meter during it.
func (m *Member) Announce(ctx context.Context, count *meter.Meter) error {
	return control.EachTerm(ctx, m.Lead, func(term context.Context) {
		var counting sync.WaitGroup
		counting.Go(func() { count.Follow(term, m.Raft) }) // until the term ends
		now, _ := m.Raft.Leadership()
		if err := m.Gossip.SetLeading(now.Term); err != nil {
			m.Log.Warn("cannot announce leadership by gossip", "err", err)
		}
		m.Log.Info("this master is the leader", "term", now.Term)
		note := state.NoteLeader{Master: m.Files.ID}
		if v := m.Raft.View(); v.CheckLevel(note) == nil && len(slices.Collect(v.Masters())) > 1 {
			if _, err := m.Raft.Propose(term, state.Origin{}, note); err != nil {
				m.Log.Info("the timeline may lack this change of leader", "err", err)
			}
		}
		if counting.Wait(); ctx.Err() == nil {
			m.Log.Info("this master is no longer the leader")
			if err := m.Gossip.SetLeading(0); err != nil {
				m.Log.Warn("cannot announce the end of leadership by gossip", "err", err)
			}
		}
	})
}

// transferWait bounds how long a stopping leader waits for another one to take
// over.
const transferWait = 2 * time.Second

// TransferLeadership hands leadership to another master, so that nobody waits
// for an election. An orderly stop begins with it, while the API still answers
// and forwards requests to the new leader.
func (m *Member) TransferLeadership() {
	s := m.Raft.Stats()
	if s.Leader != m.Files.ID || len(s.Voters) < 2 {
		return
	}
	from := time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), transferWait)
	defer cancel()
	if err := m.Raft.Transfer(ctx, 0); err != nil {
		m.Log.Warn("cannot hand over leadership", "err", err)
		return
	}
	m.Log.Info("leadership handed over", "took", time.Since(from))
}

// leaderWait bounds how long a request waits for an election. forwardGrace is how
// long a forwarded request still waits for its answer after another master leads.
const (
	leaderWait   = 1500 * time.Millisecond
	forwardGrace = 500 * time.Millisecond
)

// Forward implements api.Leader. During an election the request waits. If the
// leader falls silent, the request fails soon after another master leads.
func (m *Member) Forward(w http.ResponseWriter, r *http.Request) error {
	election, stop := context.WithTimeout(r.Context(), leaderWait)
	l := m.await(election, func(l consensus.Lead) bool { return l.Leader != 0 })
	stop()
	if l.Leader == 0 || l.Leader == m.Files.ID {
		return dcos.NotLeader{}
	}
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	go func() { // ends with the request
		defer cancel()
		m.await(ctx, func(now consensus.Lead) bool { return now.Leader != 0 && now.Leader != l.Leader })
		sleep.For(ctx, forwardGrace)
	}()
	return m.Peer(l.Leader).Pass(w, r.WithContext(ctx))
}

// CallLeader sends a request to the leader, which must be another master.
func (m *Member) CallLeader(ctx context.Context, method, route string, body any) error {
	l, _ := m.Raft.Leadership()
	if l.Leader == 0 || l.Leader == m.Files.ID {
		return dcos.NotLeader{}
	}
	return m.Peer(l.Leader).Call(ctx, method, route, body, nil)
}
