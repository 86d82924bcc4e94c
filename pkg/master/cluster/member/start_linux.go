package member

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/coarse"
	"github.com/dcos-go/dcos/pkg/master/cluster/consensus"
	"github.com/dcos-go/dcos/pkg/master/cluster/roster"
	"github.com/dcos-go/dcos/pkg/sleep"
	"github.com/dcos-go/dcos/pkg/state"
)

// startRoute is where a master asks the others after each start whether they
// know of a later one. If they do, its data directory is an old copy and its
// vote must not count. See docs/design/cluster.md#consensus.
const startRoute = "/dcos/v1/internal/masters/start"

// start identifies one start of a master.
type start struct {
	ID          dcos.MasterID
	Incarnation uint64 // increases with each start
	Nonce       uint64 // distinguishes starts with the same incarnation
}

// startAnswer is what a master knows about another one's start.
type startAnswer struct {
	Word   string
	Leader dcos.MasterID // as far as it knows
}

// The values of startAnswer.Word.
const (
	wordKnown   = "known"                  // the leader has recorded the start
	wordNothing = "nothing later is known" // all that a follower can say for a current start
	wordLater   = "a later start is known"
	wordRemoved = "not a member"
)

// A master asks every askInterval until its start is known. Later it asks every
// askAgainInterval while it hears no leader, because it may have been removed.
const (
	askInterval      = 100 * time.Millisecond
	askAgainInterval = 2 * time.Second
	askTimeout       = 2 * time.Second
)

// checkStart returns what this master knows about another one's start. Only the
// leader knows for certain who is a member, and it records the start.
func (m *Member) checkStart(ctx context.Context, s start) startAnswer {
	lead, _ := m.Raft.Leadership()
	out := startAnswer{Word: wordNothing, Leader: lead.Leader}
	v := m.Raft.View()
	row, ok := v.Master(s.ID)
	if ok && later(row, s) {
		out.Word = wordLater
		return out
	}
	if !m.Leads() {
		return out
	}
	info, _ := v.Cluster()
	switch {
	case !ok && !roster.IsMember(m.Raft.Stats().Status, s.ID):
		// A deposed leader that does not know it yet may have missed a join. Read confirms leadership.
		v, err := m.Raft.Read(ctx)
		if err != nil {
			return out
		}
		if _, ok := v.Master(s.ID); !ok && !roster.IsMember(m.Raft.Stats().Status, s.ID) {
			out.Word = wordRemoved
		}
	case !ok:
	case info.Level < 2: // starts are not recorded before feature level 2
		out.Word = wordKnown
	default:
		err := m.Propose(ctx, state.StartMaster{ID: s.ID, Incarnation: s.Incarnation, Start: s.Nonce})
		switch {
		case err == nil:
			out.Word = wordKnown
		case errors.Is(err, dcos.ErrConflict):
			out.Word = wordLater
		}
	}
	return out
}

// later reports whether a row records a later start than s, or another one with
// the same number.
func later(row *dcos.Master, s start) bool {
	return row.Incarnation > s.Incarnation || row.Incarnation == s.Incarnation && row.Start != s.Nonce
}

func (m *Member) ownStart() start {
	n, nonce := m.Raft.Incarnation()
	return start{ID: m.Files.ID, Incarnation: n, Nonce: nonce}
}

// recordStart records the leader's own start.
func (m *Member) recordStart(ctx context.Context) error {
	v, s := m.Raft.View(), m.ownStart()
	info, _ := v.Cluster()
	row, ok := v.Master(s.ID)
	if !ok || info.Level < 2 || row.Incarnation == s.Incarnation && row.Start == s.Nonce {
		return nil
	}
	return m.Propose(ctx, state.StartMaster{ID: s.ID, Incarnation: s.Incarnation, Start: s.Nonce})
}

// ProveStart declares this start proven (see consensus.Raft.Proven) once the
// leader has recorded it, or once no master that could know a later one can be
// reached. It keeps asking while there is no leader, and returns an error if
// this master must stop.
func (m *Member) ProveStart(ctx context.Context) error {
	proven, logged, wait := false, false, time.Duration(0)
	for {
		if !sleep.For(ctx, coarse.Round(wait)) {
			return nil
		}
		wait = askInterval
		s := m.ownStart()
		if row, ok := m.Raft.View().Master(s.ID); ok {
			if later(row, s) {
				return m.rolledBack(row.Incarnation)
			}
			if row.Incarnation == s.Incarnation && !proven {
				proven = true
				m.Raft.Proven()
			}
		}
		stats := m.Raft.Stats()
		if proven || stats.Leader == m.Files.ID {
			wait = askAgainInterval
			if stats.Leader != 0 {
				continue
			}
		}
		got := m.askMasters(ctx, s)
		switch {
		case got.later:
			return m.rolledBack(0)
		case got.removed:
			return consensus.ErrRemoved
		case got.known && !proven:
			// Below feature level 2 the row never shows it.
			proven = true
			m.Raft.Proven()
		case got.older && !proven:
			// The leader's build cannot check starts. Ask again, since another master may lead later.
			m.Raft.Proven()
			wait = askAgainInterval
		case !proven && got.leader == 0 && got.nothing+1 > len(stats.Voters)/2:
			m.Raft.Proven() // there is no leader; ask again once there is one
		}
		// A refused connection does not mean removal, which only the leader reports.
		if got.denied != nil && !logged {
			logged = true
			m.Log.Warn("cannot connect to another master, still trying: check the clocks of both machines (timedatectl)", "err", got.denied)
		}
	}
}

func (m *Member) rolledBack(known uint64) error {
	n, _ := m.Raft.Incarnation()
	if known != 0 {
		return fmt.Errorf("%w: %s is at start %d, but start %d is known; %s", consensus.ErrRolledBack, m.Files.Dir, n, known, consensus.Repair)
	}
	return fmt.Errorf("%w: %s is at start %d; %s", consensus.ErrRolledBack, m.Files.Dir, n, consensus.Repair)
}

// startAnswers combines the answers of one round.
type startAnswers struct {
	known, later, removed bool
	older                 bool // the leader's build cannot check starts
	nothing               int
	denied                error // a connection was refused by either end
	leader                dcos.MasterID
}

// askMasters asks all other masters in parallel.
func (m *Member) askMasters(ctx context.Context, s start) startAnswers {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	var mu sync.Mutex
	var out startAnswers
	var all sync.WaitGroup
	lead := m.Raft.Stats().Leader
	for _, id := range m.Others() {
		all.Go(func() { // ends with ctx at the latest
			var o startAnswer
			err := m.Peer(id).Call(ctx, http.MethodPost, startRoute, s, &o)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				switch {
				case errors.Is(err, dcos.ErrDenied):
					out.denied = err
				case errors.Is(err, dcos.ErrNotFound): // its build has no startRoute
					out.older = out.older || id == lead
				}
				return
			}
			if o.Leader != s.ID {
				out.leader = max(out.leader, o.Leader)
			}
			out.known = out.known || o.Word == wordKnown
			out.later = out.later || o.Word == wordLater
			out.removed = out.removed || o.Word == wordRemoved
			if o.Word == wordNothing {
				out.nothing++
			}
		})
	}
	all.Wait()
	return out
}
