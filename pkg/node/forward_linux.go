package node

import (
	"context"
	"net/http"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/cluster/consensus"
)

// leaderWait bounds how long a request waits for an election. forwardGrace is how
// long a forwarded request still waits for its answer after another master leads.
const (
	leaderWait   = 1500 * time.Millisecond
	forwardGrace = 500 * time.Millisecond
)

// Forward implements api.Leader. During an election the request waits. If the
// leader falls silent, the request fails soon after another master leads.
func (m *master) Forward(w http.ResponseWriter, r *http.Request) error {
	l := m.awaitLeader(r.Context())
	if l.Leader == 0 || l.Leader == m.files.id {
		return dcos.NotLeader{}
	}
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	go func() { // ends with the request
		defer cancel()
		m.untilOtherLeads(ctx, l.Leader)
	}()
	return m.masterPeer(l.Leader).Pass(w, r.WithContext(ctx))
}

// awaitLeader waits for a leader. After leaderWait it returns a Lead whose
// Leader is 0.
func (m *master) awaitLeader(ctx context.Context) consensus.Lead {
	timeout := time.NewTimer(leaderWait)
	defer timeout.Stop()
	for {
		l, changed := m.raft.Leadership()
		if l.Leader != 0 {
			return l
		}
		select {
		case <-changed:
		case <-timeout.C:
			return l
		case <-ctx.Done():
			return l
		}
	}
}

// untilOtherLeads returns forwardGrace after a master other than to leads, or
// when ctx ends.
func (m *master) untilOtherLeads(ctx context.Context, to dcos.MasterID) {
	for {
		l, changed := m.raft.Leadership()
		if l.Leader != 0 && l.Leader != to {
			break
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
	grace := time.NewTimer(forwardGrace)
	defer grace.Stop()
	select {
	case <-grace.C:
	case <-ctx.Done():
	}
}
