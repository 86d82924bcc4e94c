package consensus

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// change requests a change of members until the error is not dcos.ErrUnavailable.
func (w *world) change(e func(Ticket) Event) error {
	w.t.Helper()
	var got error
	done := false
	w.until(30*time.Second, "an answer to the change of members", func() bool {
		done = false
		w.leader().ask(e, func(f Effect) {
			if r, ok := f.(Resolved); ok {
				got, done = r.Err, true
			}
		})
		w.run(300 * time.Millisecond)
		return done && !errors.Is(got, dcos.ErrUnavailable)
	})
	return got
}

func TestAMemberWithoutSpaceForASnapshotIsSentFew(t *testing.T) {
	w := newWorld(t, 6, 3)
	w.cfg = Config{SnapshotBytes: 2 << 10}
	for _, id := range w.order {
		w.ms[id].crash()
		w.ms[id].start()
	}
	l := w.leader()
	f := w.ms[l.id%3+1]
	f.crash()
	for range 5000 {
		l.propose(nil)
		w.run(2 * time.Millisecond)
	}
	f.noRoom = true
	f.start()
	w.run(10 * time.Second)
	if f.refused == 0 || f.refused > 5 {
		t.Errorf("it was sent %d snapshots in 10 s", f.refused)
	}
	f.noRoom = false
	w.settled()
}

func TestMemberJoinsAsLearnerAndBecomesVoter(t *testing.T) {
	w := newWorld(t, 1, 1)
	w.cfg = Config{SnapshotBytes: 4 << 10}
	w.ms[1].crash()
	w.ms[1].start()
	l := w.leader()
	for range 200 {
		l.propose(nil)
		w.run(5 * time.Millisecond)
	}
	if l.core.snaps.index < 2 {
		t.Fatal("no snapshot yet")
	}
	for _, id := range []dcos.MasterID{2, 3} {
		w.join(id)
		must(t, w.change(func(k Ticket) Event { return AddLearner{k, id} }))
		if s := l.core.Status(); !slices.Contains(s.Learners, id) {
			t.Fatalf("status %+v", s)
		}
		must(t, w.change(func(k Ticket) Event { return AddLearner{k, id} })) // no effect
		must(t, w.change(func(k Ticket) Event { return Promote{k, id} }))
		must(t, w.change(func(k Ticket) Event { return Promote{k, id} }))
	}
	w.settled()
	w.checkAcked()
	// The group continues without its first member.
	l.crash()
	n := w.leader()
	ok := false
	n.propose(func(r Resolved) { ok = r.Err == nil })
	w.until(5*time.Second, "a write", func() bool { return ok })
	for _, id := range w.order[1:] {
		if s := w.ms[id].core.Status(); !slices.Equal(s.Voters, []dcos.MasterID{1, 2, 3}) {
			t.Fatalf("voters of %d: %v", id, s.Voters)
		}
	}
}

func TestLearnerThatLagsIsNotPromoted(t *testing.T) {
	w := newWorld(t, 1, 1)
	l := w.leader()
	must(t, w.change(func(k Ticket) Event { return AddLearner{k, 2} })) // it does not run
	var got error
	l.ask(func(k Ticket) Event { return Promote{k, 2} }, func(f Effect) { got = f.(Resolved).Err })
	if !errors.Is(got, dcos.ErrUnavailable) {
		t.Fatalf("promote: %v", got)
	}
	must(t, w.change(func(k Ticket) Event { return Remove{k, 2} }))
	for _, tt := range []struct {
		name string
		e    func(Ticket) Event
		want error
	}{
		{"promote a stranger", func(k Ticket) Event { return Promote{k, 7} }, dcos.ErrNotFound},
		{"remove a stranger", func(k Ticket) Event { return Remove{k, 7} }, dcos.ErrNotFound},
		{"remove the last voter", func(k Ticket) Event { return Remove{k, 1} }, dcos.ErrConflict},
		{"add id 0", func(k Ticket) Event { return AddLearner{k, 0} }, dcos.ErrInvalid},
		{"hand over to a stranger", func(k Ticket) Event { return Transfer{k, 7} }, dcos.ErrNotFound},
	} {
		if err := w.change(tt.e); !errors.Is(err, tt.want) {
			t.Errorf("%s: %v, want %v", tt.name, err, tt.want)
		}
	}
}

func TestLeaderKnowsWhoDoesNotFollow(t *testing.T) {
	w := newWorld(t, 1, 3)
	l := w.leader()
	w.settled()
	follows := func(l *member, id dcos.MasterID) bool {
		f, known := l.core.Status().Followers[id]
		return known && f.Lag == 0
	}
	a, b := w.order[int(l.id)%3], w.order[(int(l.id)+1)%3]
	w.until(3*time.Second, "both follow", func() bool { return follows(l, a) && follows(l, b) })

	// Nothing is written, so the leader notices only its silence.
	w.isolate(a, true)
	w.run(4 * time.Second)
	if lag := l.core.Status().Followers[a].Lag; lag < 3*time.Second || lag > 5*time.Second || !follows(l, b) {
		t.Errorf("cut off for 4s, its lag is %v; the other follows: %v", lag, follows(l, b))
	}
	w.isolate(a, false)
	w.until(10*time.Second, "it follows again", func() bool { return follows(w.leader(), a) })

	// Its messages arrive, but those of the leader do not: it campaigns and does
	// not follow.
	l = w.leader()
	w.cut[[2]dcos.MasterID{l.id, a}] = true
	w.run(3 * time.Second)
	for range 50 {
		w.run(100 * time.Millisecond)
		if slices.Contains(l.core.Status().Answering, a) {
			t.Fatal("a member that campaigns against the leader is in Status.Answer")
		}
	}
	if lag := l.core.Status().Followers[a].Lag; lag < 5*time.Second || !l.lead.Ready {
		t.Errorf("after 8s without a message from the leader, its lag is %v", lag)
	}
	w.cut[[2]dcos.MasterID{l.id, a}] = false
	w.until(10*time.Second, "it follows again", func() bool { return follows(w.leader(), a) })

	// It answers but gets no entries: most of its disk's reserve is used.
	l = w.leader()
	l.step(Space{ID: a, Low: true, Full: true})
	l.propose(nil)
	var read error
	w.run(time.Second)
	w.ms[a].read(func(err error) { read = err })
	w.run(6 * time.Second)
	if !errors.Is(read, dcos.ErrUnavailable) || !strings.Contains(read.Error(), "does not follow the log") {
		t.Errorf("a read there: %v", read)
	}
	s := l.core.Status()
	if f := s.Followers[a]; f.Lag < 2*time.Second || !f.Low || !slices.Contains(s.Answering, a) {
		t.Errorf("after 7s without entries because of a full disk: %+v", f)
	}
	if w.ms[b].core.Status().Followers != nil {
		t.Error("a follower has Status.Followers")
	}
}

func TestOnlyOneChangeOfMembersAtATime(t *testing.T) {
	w := newWorld(t, 1, 3)
	l := w.leader()
	w.settled()
	var first, second error
	answers := 0
	l.ask(func(k Ticket) Event { return AddLearner{k, 4} }, func(f Effect) { first = f.(Resolved).Err; answers++ })
	l.ask(func(k Ticket) Event { return AddLearner{k, 5} }, func(f Effect) { second = f.(Resolved).Err; answers++ })
	w.run(time.Second)
	if answers != 2 || first != nil || !errors.Is(second, dcos.ErrUnavailable) {
		t.Fatalf("%d answers: %v and %v", answers, first, second)
	}
}

func TestLeaderHandsOverBeforeItIsRemoved(t *testing.T) {
	w := newWorld(t, 2, 3)
	l := w.leader()
	w.settled()
	var got error
	l.ask(func(k Ticket) Event { return Remove{k, l.id} }, func(f Effect) { got = f.(Resolved).Err })
	w.until(5*time.Second, "an answer", func() bool { return got != nil })
	var nl dcos.NotLeader
	if !errors.As(got, &nl) || nl.Leader == 0 || nl.Leader == l.id {
		t.Fatalf("answer %v, want another leader", got)
	}
	w.until(5*time.Second, "the new leader", func() bool { return w.leader().id == nl.Leader })
	must(t, w.change(func(k Ticket) Event { return Remove{k, l.id} }))
	w.leader().propose(nil)
	w.run(time.Second)
	if len(w.acked) != 1 {
		t.Fatal("two members do not commit")
	}
}

func TestRemovedMemberStops(t *testing.T) {
	w := newWorld(t, 2, 3)
	l := w.leader()
	w.settled()
	f := w.ms[l.id%3+1]
	must(t, w.change(func(k Ticket) Event { return Remove{k, f.id} }))
	w.run(time.Second)
	// It may never learn of its removal. If it does, it stops.
	if f.stopped != nil && !errors.Is(f.stopped, ErrRemoved) {
		t.Fatalf("stopped: %v", f.stopped)
	}
	if slices.Contains(l.core.Status().Voters, f.id) {
		t.Fatal("still a voter")
	}
}

func TestLeadershipMovesWithinAFewTicks(t *testing.T) {
	w := newWorld(t, 3, 3)
	l := w.leader()
	w.settled()
	to := l.id%3 + 1
	err := errors.New("no answer")
	l.ask(func(k Ticket) Event { return Transfer{k, to} }, func(f Effect) { err = f.(Resolved).Err })
	from := w.now
	w.until(2*time.Second, "the move", func() bool { return err == nil && w.leader().id == to })
	if took := w.now.Sub(from); took > 500*time.Millisecond {
		t.Fatalf("took %v", took)
	}
}

func TestMemberThatWasAwayTooLongGetsASnapshot(t *testing.T) {
	w := newWorld(t, 5, 3)
	w.cfg = Config{SnapshotBytes: 8 << 10}
	for _, id := range w.order { // apply the small limit
		w.ms[id].crash()
		w.ms[id].start()
	}
	l := w.leader()
	w.settled()
	f := w.ms[l.id%3+1]
	f.crash()
	for range 300 {
		w.leader().propose(nil)
		w.run(5 * time.Millisecond)
	}
	// Drop the entries that stay in memory for members that are slightly behind.
	for _, id := range w.order {
		if m := w.ms[id]; m.up {
			must(t, m.core.mem.Compact(m.core.snaps.index))
		}
	}
	f.start()
	w.settled()
	w.checkAcked()
	if f.core.snaps.index < 100 {
		t.Fatalf("its snapshot is of index %d", f.core.snaps.index)
	}
	// The snapshot is durable.
	f.crash()
	f.start()
	w.settled()
	w.checkAcked()
}

func TestFailedSnapshotIsRetriedAndLimitsTheLog(t *testing.T) {
	w := newWorld(t, 6, 1)
	w.cfg = Config{SnapshotBytes: 2 << 10}
	w.ms[1].crash()
	w.ms[1].start()
	l := w.leader()
	l.snapFS.SetCapacity(10)
	refused := false
	for range 400 {
		l.propose(func(r Resolved) { refused = refused || errors.Is(r.Err, dcos.ErrUnavailable) })
		w.run(5 * time.Millisecond)
	}
	if l.core.snaps.err == nil || !refused {
		t.Fatalf("error %v, refused %v", l.core.snaps.err, refused)
	}
	l.snapFS.SetCapacity(0)
	w.run(time.Minute)
	ok := false
	l.propose(func(r Resolved) { ok = r.Err == nil })
	w.run(time.Second)
	if l.core.snaps.err != nil || !ok {
		t.Fatalf("error %v, accepted %v", l.core.snaps.err, ok)
	}
	w.checkAcked()
}

func TestRecoveredMemberContinuesAloneWithAllData(t *testing.T) {
	for seed := range uint64(10) {
		w := newWorld(t, seed, 3)
		l := w.leader()
		for range 50 {
			l.propose(nil)
			w.run(10 * time.Millisecond)
		}
		w.settled()
		for _, id := range w.order {
			w.ms[id].crash()
		}
		keep := w.ms[w.order[seed%3]]
		// The machine may crash during the recovery.
		keep.logFS.CrashAfter(int(seed) * 3)
		keep.snapFS.CrashAfter(int(seed) * 2)
		_, _ = Recover(keep.logFS, keep.snapFS, Identity{cluster, keep.id}, w.now)
		keep.logFS.Crash()
		keep.snapFS.Crash()
		_, err := Recover(keep.logFS, keep.snapFS, Identity{cluster, keep.id}, w.now)
		must(t, err)
		keep.start()
		if n := w.leader(); n != keep {
			t.Fatalf("leader is %d", n.id)
		}
		w.checkAcked()
		if s := keep.core.Status(); !slices.Equal(s.Voters, []dcos.MasterID{keep.id}) {
			t.Fatalf("voters %v", s.Voters)
		}
		// Another member joins and gets all data.
		w.join(9)
		must(t, w.change(func(k Ticket) Event { return AddLearner{k, 9} }))
		must(t, w.change(func(k Ticket) Event { return Promote{k, 9} }))
		w.settled()
		w.checkAcked()
	}
}

func TestMemberWithoutStateCannotBeRecovered(t *testing.T) {
	w := newWorld(t, 1, 1)
	m := w.join(2)
	m.crash()
	if _, err := Recover(m.logFS, m.snapFS, Identity{cluster, 2}, w.now); !errors.Is(err, dcos.ErrInvalid) {
		t.Fatalf("error: %v", err)
	}
	if _, err := Recover(m.logFS, m.snapFS, Identity{cluster, 3}, w.now); !errors.Is(err, dcos.ErrConflict) {
		t.Fatalf("another member's directory: %v", err)
	}
}

// One of two masters is removed. If the remaining one acknowledged that and
// then forgot the commit in a power failure, it would wait for the vote of the
// removed one.
func TestTheLastMasterRemembersThatItIsAlone(t *testing.T) {
	for seed := range uint64(20) {
		w := newWorld(t, seed, 2)
		l := w.leader()
		w.settled()
		gone := w.ms[l.id%2+1]
		done := false
		l.ask(func(k Ticket) Event { return Remove{k, gone.id} }, func(f Effect) {
			r, ok := f.(Resolved)
			done = ok && r.Err == nil
		})
		for end := w.now.Add(10 * time.Second); !done; {
			if w.now.After(end) {
				t.Fatal("no answer to the change of members")
			}
			w.run(100 * time.Microsecond)
		}
		gone.up = false
		gone.gen++
		l.crash()
		l.start()
		w.until(10*time.Second, "a leader", func() bool { return l.lead.Ready && l.lead.Leader == l.id })
	}
}

// The removed master learns of the commit from the other one, or has become the
// leader and commits the change itself. Then the power of the remaining master
// fails, perhaps while its disk does not respond. Whatever is on its disk,
// there must be a leader again.
func TestAMasterLeavesOnlyWhenTheRemainingOneCanLeadAlone(t *testing.T) {
	heard, led, restarted := 0, 0, 0
	for seed := range uint64(90) {
		w := newWorld(t, seed, 2)
		stays := w.leader()
		w.settled()
		gone := w.ms[stays.id%2+1]
		stays.ask(func(k Ticket) Event { return Remove{k, gone.id} }, func(Effect) {})
		if seed%2 == 0 {
			w.cut[[2]dcos.MasterID{gone.id, stays.id}] = true // it gets the change, but its answers are lost
			w.run(3 * time.Second)
			clear(w.cut)
		} else {
			w.run(time.Duration(w.rng.IntN(3000)) * time.Microsecond)
			stays.hang = true
		}
		for end := w.now.Add(5 * time.Second); gone.stopped == nil && gone.core.applies.conf.removed == 0 && w.now.Before(end); {
			w.run(50 * time.Microsecond)
			if k := gone.core.applies.conf; gone.core.leads && k.asked > 0 && k.asked == k.last {
				stays.hang = true // it may learn that the change is committed, but cannot store that
			}
		}
		switch {
		case gone.stopped != nil:
			heard++
		case gone.core.applies.conf.removed != 0:
			led++
			if w.rng.IntN(2) == 0 {
				restarted++
				gone.crash()
				gone.start()
			}
		}
		stays.crash()
		stays.hang = false
		stays.start()
		w.leader()
		w.checkAcked()
	}
	if heard == 0 || led == 0 || restarted == 0 {
		t.Fatalf("the removed master was told %d times, led %d times and restarted %d times: all must happen", heard, led, restarted)
	}
}

// A change of members that is part of a snapshot is durable with the snapshot.
// A leader that waited for it would never announce a later commit.
func TestALeaderThatGotAChangeOfMembersBySnapshotAnnouncesCommits(t *testing.T) {
	w := newWorld(t, 8, 3)
	l := w.leader()
	w.settled()
	f, other := w.ms[l.id%3+1], w.ms[(l.id+1)%3+1]
	w.cut[[2]dcos.MasterID{other.id, l.id}] = true // nothing is committed
	l.ask(func(k Ticket) Event { return AddLearner{k, 9} }, func(Effect) {})
	w.until(time.Second, "the change in its log", func() bool { return f.core.applies.conf.last != 0 })
	w.isolate(f.id, true)
	w.cut[[2]dcos.MasterID{other.id, l.id}] = false
	if k := f.core.applies.conf; k.durable >= k.last {
		t.Fatalf("it already knows that the change is committed: %+v", k)
	}
	w.cfg = Config{SnapshotBytes: 4 << 10}
	for _, m := range []*member{l, other} { // apply the small limit
		m.crash()
		m.start()
	}
	for range 200 {
		w.leader().propose(nil)
		w.run(5 * time.Millisecond)
	}
	for _, m := range []*member{l, other} {
		must(t, m.core.mem.Compact(m.core.snaps.index))
	}
	w.isolate(f.id, false)
	w.settled()
	if k := f.core.applies.conf; f.core.snaps.index <= k.last {
		t.Fatalf("it got the change by the log, not by a snapshot: %+v", k)
	}
	moved := false
	w.leader().ask(func(k Ticket) Event { return Transfer{k, f.id} }, func(e Effect) { moved = e.(Resolved).Err == nil })
	w.until(5*time.Second, "the move", func() bool { return moved && w.leader().id == f.id })
	f.propose(nil)
	w.settled()
	w.checkAcked()
}

// The learner has the longer log, so it refuses its vote, and it has not heard
// that its promotion is committed, so it does not campaign.
func TestALearnerThatMissedItsPromotionLearnsOfItFromACandidate(t *testing.T) {
	w := newWorld(t, 1, 2)
	l := w.leader()
	voter, learner := w.ms[3-l.id], w.join(3)
	must(t, w.change(func(k Ticket) Event { return AddLearner{k, learner.id} }))
	w.settled()
	promotion := l.core.last + 1
	w.drops = func(m *pb.Message) bool {
		if m.GetTo() == uint64(learner.id) {
			return m.GetCommit() >= promotion
		}
		return slices.ContainsFunc(m.GetEntries(), func(e *pb.Entry) bool { return e.GetIndex() > promotion })
	}
	l.ask(func(k Ticket) Event { return Promote{k, learner.id} }, func(Effect) {})
	l.propose(nil)
	w.run(300 * time.Millisecond)
	l.crash()
	w.drops = nil
	if learner.core.voter() || voter.core.applies.index != promotion || learner.core.last <= voter.core.last {
		t.Fatalf("the learner is not ahead, or both know the same members: %+v and %+v", learner.core.Status(), voter.core.Status())
	}
	clear(w.acked)
	w.leader().propose(nil)
	w.run(time.Second)
	if len(w.acked) != 1 {
		t.Fatalf("acknowledged: %v", w.acked)
	}
	w.checkAcked()
}

func TestACandidateWithAnotherLogCommitsNoChangeOfMembers(t *testing.T) {
	w := newWorld(t, 1, 3)
	old := w.leader()
	w.settled()
	w.isolate(old.id, true)
	old.ask(func(k Ticket) Event { return AddLearner{k, 9} }, func(Effect) {})
	w.run(5 * time.Second)
	l := w.leader()
	candidate := w.ms[6-old.id-l.id]
	if change := old.core.applies.conf.last; candidate.core.applies.index != change {
		t.Fatalf("the candidate has not applied another entry at %d: %+v", change, candidate.core.Status())
	}
	l.crash()
	w.isolate(old.id, false)
	w.settled()
	if s := old.core.Status(); len(s.Learners) > 0 {
		t.Fatalf("a change that was never committed took effect: %+v", s)
	}
}
