package roster

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/cluster/consensus"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestOnlyAMasterThatWasReplacedIsRemovedAfterTheTime(t *testing.T) {
	t.Parallel()
	type list = []dcos.MasterID
	for _, tt := range []struct {
		name                     string
		voters, learners, answer list
		gossip                   dcos.MasterID // still sees it
		limit                    time.Duration
		want                     dcos.MasterID
	}{
		{"four vote, one is dead", list{1, 2, 3, 4}, nil, list{1, 2, 3}, 0, time.Minute, 4},
		{"the policy is off", list{1, 2, 3, 4}, nil, list{1, 2, 3}, 0, 0, 0},
		{"three vote, one is dead: two would remain", list{1, 2, 3}, nil, list{1, 2}, 0, time.Minute, 0},
		{"two of five are dead", list{1, 2, 3, 4, 5}, nil, list{1, 2, 3}, 0, time.Minute, 0},
		{"gossip still sees it", list{1, 2, 3, 4}, nil, list{1, 2, 3}, 4, time.Minute, 0},
		{"a dead learner does not count", list{1}, list{2}, list{1}, 0, time.Minute, 2},
		{"all answer", list{1, 2, 3, 4}, nil, list{1, 2, 3, 4}, 0, time.Minute, 0},
		{"not for long enough", list{1, 2, 3, 4}, nil, list{1, 2, 3}, 0, time.Hour, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			s := consensus.Status{Voters: tt.voters, Learners: tt.learners, Answering: tt.answer}
			alive := func(id dcos.MasterID) bool { return id == tt.gossip }
			at := time.Unix(1_800_000_000, 0)
			term := Begin(Policy{DeadMaster: tt.limit}, at)
			if got, _ := term.DeadMaster(s, alive, at); got != 0 {
				t.Fatalf("%x is removed at first sight", uint64(got))
			}
			if got, _ := term.DeadMaster(s, alive, at.Add(2*time.Minute)); got != tt.want {
				t.Fatalf("%x is removed, want %x", uint64(got), uint64(tt.want))
			}
			// An answer in between restarts its time.
			all := s
			all.Answering = append(list{}, append(tt.voters, tt.learners...)...)
			term.DeadMaster(all, alive, at.Add(3*time.Minute))
			if got, _ := term.DeadMaster(s, alive, at.Add(4*time.Minute)); got != 0 {
				t.Fatalf("%x is removed though it has just answered", uint64(got))
			}
		})
	}
}

func TestAMasterIsBehindOnceItHasNotFollowedForLong(t *testing.T) {
	t.Parallel()
	now := dcos.TimeOf(time.Unix(1_800_000_000, 0))
	before := now.Add(-time.Hour)
	for _, tt := range []struct {
		name      string
		row, want dcos.Time
		lag       time.Duration
	}{
		{"it follows", 0, 0, 0},
		{"it starts again", 0, 0, 2 * time.Second},
		{"it does not follow", 0, now.Add(-7 * time.Second), 7 * time.Second},
		{"it still does not", before, before, time.Minute},
		{"a new leader does not know yet", before, before, time.Second},
		{"it follows again", before, 0, 0},
	} {
		if got := behind(&dcos.Master{Behind: tt.row}, consensus.Follower{Lag: tt.lag}, now); got != tt.want {
			t.Errorf("%s: behind since %v, want %v", tt.name, got, tt.want)
		}
	}
}

func TestAMasterThatJoinsAgainReplacesWhoeverHadItsAddress(t *testing.T) {
	t.Parallel()
	s := newState(t)
	row := func(id dcos.MasterID, peer string) dcos.Master {
		return dcos.Master{ID: id, Name: "m", Peer: peer, API: "a", Level: state.Level}
	}
	for i, m := range []dcos.Master{row(1, "10.0.0.1:7444"), row(2, "10.0.0.2:7444"), row(3, "10.0.0.3:7444"), row(4, "10.0.0.3:7444")} {
		apply(t, s, dcos.Index(i+2), state.PutMaster{Master: m})
	}
	for _, tt := range []struct {
		joins dcos.Master
		want  []dcos.MasterID
	}{
		{row(5, "10.0.0.3:7444"), []dcos.MasterID{3, 4}},
		{row(3, "10.0.0.3:7444"), []dcos.MasterID{4}}, // it asks again
		{row(5, "10.0.0.5:7444"), nil},
	} {
		if got, err := Predecessors(s.View(), tt.joins, 0, func(dcos.MasterID) bool { return false }); err != nil || !slices.Equal(got, tt.want) {
			t.Errorf("%x at %s replaces %v, want %v: %v", uint64(tt.joins.ID), tt.joins.Peer, got, tt.want, err)
		}
	}
	alive := func(dcos.MasterID) bool { return true }
	if _, err := Predecessors(s.View(), row(5, "10.0.0.2:7444"), 0, alive); !errors.Is(err, dcos.ErrUnavailable) {
		t.Errorf("at the address of a live master: %v", err)
	}
	if _, err := Predecessors(s.View(), row(5, "10.0.0.5:7444"), 2, alive); !errors.Is(err, dcos.ErrConflict) {
		t.Errorf("in place of a master that lives elsewhere: %v", err)
	}
}
