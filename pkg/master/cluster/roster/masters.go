package roster

import (
	"fmt"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/cluster/consensus"
	"github.com/dcos-go/dcos/pkg/state"
)

// IsMember reports whether a master is a voter or a learner.
func IsMember(s consensus.Status, id dcos.MasterID) bool {
	return slices.Contains(s.Voters, id) || slices.Contains(s.Learners, id)
}

// Predecessors returns the members to remove once a master has joined: the one that it
// names, whose data was wiped, and those that had its address, whose machine was
// reinstalled. It returns an error if one of them may still be running.
func Predecessors(v state.View, joins dcos.Master, named dcos.MasterID, alive func(dcos.MasterID) bool) ([]dcos.MasterID, error) {
	if old, ok := v.Master(named); ok && old.Peer != joins.Peer && alive(named) {
		return nil, fmt.Errorf("%w: master %x cannot be replaced: it is alive at %s", dcos.ErrConflict, uint64(named), old.Peer)
	}
	var out []dcos.MasterID
	for old := range v.Masters() {
		if old.Peer != joins.Peer || old.ID == joins.ID {
			continue
		}
		if named == 0 && alive(old.ID) { // it stopped a moment ago, or two machines have the same address
			return nil, fmt.Errorf("%w: master %016x, at the same address %s, still counts as alive: wait until it does not, then this one replaces it; if both are running, give them different addresses (advertise)",
				dcos.ErrUnavailable, uint64(old.ID), joins.Peer)
		}
		out = append(out, old.ID)
	}
	if named != 0 && named != joins.ID && !slices.Contains(out, named) {
		out = append(out, named)
	}
	return out, nil
}

// Candidates returns the learners that get a vote once they have caught up.
func Candidates(v state.View, s consensus.Status) []dcos.MasterID {
	return slices.DeleteFunc(slices.Clone(s.Learners), func(id dcos.MasterID) bool {
		row, ok := v.Master(id)
		return !ok || row.Hold
	})
}

// Strays returns the masters that have a row but are no members. Their rows are to be
// removed, unless a master is joining: its row comes first.
func Strays(v state.View, s consensus.Status) []dcos.MasterID {
	var out []dcos.MasterID
	for row := range v.Masters() {
		if !IsMember(s, row.ID) {
			out = append(out, row.ID)
		}
	}
	return out
}

// minVoters is how many voters automatic removal leaves. With fewer, the
// cluster could not tolerate more failures than before the removal.
const minVoters = 3

// DeadMaster returns the member to remove because neither raft nor gossip (alive) has heard
// from it for the policy's time, and how long it has been silent. It returns 0 if fewer than
// minVoters voters would remain, or if another voter does not answer either: an operator has
// to decide then. After each removal, the next one waits for the whole time again.
func (t *Term) DeadMaster(s consensus.Status, alive func(dcos.MasterID) bool, now time.Time) (dcos.MasterID, time.Duration) {
	var longest dcos.MasterID
	for _, id := range slices.Concat(s.Voters, s.Learners) {
		if slices.Contains(s.Answering, id) || alive(id) {
			delete(t.silent, id)
			continue
		}
		if _, ok := t.silent[id]; !ok {
			t.silent[id] = now
		}
		if longest == 0 || t.silent[id].Before(t.silent[longest]) {
			longest = id
		}
	}
	silent := now.Sub(t.silent[longest])
	if t.policy.DeadMaster == 0 || longest == 0 || silent < t.policy.DeadMaster {
		return 0, 0
	}
	for _, v := range s.Voters {
		if v != longest && !slices.Contains(s.Answering, v) {
			return 0, 0
		}
	}
	if len(s.Voters) <= minVoters && slices.Contains(s.Voters, longest) {
		return 0, 0
	}
	clear(t.silent)
	return longest, silent
}
