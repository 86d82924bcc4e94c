package consensus

import (
	"errors"
	"fmt"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/journal"
	"github.com/dcos-go/dcos/pkg/state"
)

// Recover makes a stopped member the only voter of its cluster, after a
// majority of the masters is lost for good. It treats the whole log as
// committed; entries that only the lost masters had are lost, which is for the
// operator to decide. The other masters must be wiped before they join again. A
// crash during Recover leaves the member unchanged.
//
// The rows of the other masters are removed, so that one that returns with its
// old data learns that it is not a member.
//
// It returns the index from which the cluster continues.
func Recover(log, snaps journal.FS, id Identity, now time.Time) (dcos.Index, error) {
	files := NewSnapshots(snaps)
	start, err := Load(log, files, id)
	if err != nil {
		return 0, err
	}
	index, err := start.recover(files, now)
	return index, errors.Join(err, start.Log.Close())
}

func (s *Start) recover(files *Snapshots, now time.Time) (dcos.Index, error) {
	if s.Found.Snapshot.GetMetadata().GetIndex() == 0 {
		return 0, fmt.Errorf("%w: this master has not received the state of the cluster yet; recover another master", dcos.ErrInvalid)
	}
	if err := s.replay(); err != nil {
		return 0, fmt.Errorf("recover: %w", err)
	}
	// The new index also gives the snapshot a file name that was never used.
	index, term := restoredAt(uint64(s.Store.View().Index()), now), restoredAt(s.Found.Hard.GetTerm(), now)
	if err := forgetMasters(s.Store, dcos.Index(index), s.Found.Identity.ID); err != nil {
		return 0, fmt.Errorf("recover: %w", err)
	}
	marker := &pb.Snapshot{Metadata: &pb.SnapshotMetadata{
		Index: &index, Term: &term, ConfState: &pb.ConfState{Voters: []uint64{uint64(s.Found.Identity.ID)}},
	}}
	if err := files.Save(marker, s.Store.View().WriteSnapshot); err != nil {
		return 0, fmt.Errorf("recover: %w", err)
	}
	hard := &pb.HardState{Term: &term, Vote: new(uint64(0)), Commit: &index}
	if err := s.Log.Write(Append{Snapshot: marker, Hard: hard}); err != nil {
		return 0, fmt.Errorf("recover: %w", err)
	}
	return dcos.Index(index), nil
}

// replay applies the whole log, including entries that are not known to be
// committed.
func (s *Start) replay() error {
	for _, e := range s.Found.Entries {
		var data []byte
		if e.GetType() == pb.EntryNormal {
			data = e.GetData()
		}
		if _, _, err := s.Store.Apply(dcos.Index(e.GetIndex()), data); err != nil {
			return fmt.Errorf("entry %d of the log: %w", e.GetIndex(), err)
		}
	}
	return nil
}

// forgetMasters applies an entry at index that removes the rows of all masters
// except keep, and makes the state doubt what it knows about data.
func forgetMasters(store *state.Store, index dcos.Index, keep dcos.MasterID) error {
	v := store.View()
	cmds := v.AfterRestore()
	for m := range v.Masters() {
		if m.ID != keep {
			cmds = append(cmds, state.RemoveMaster{ID: m.ID})
		}
	}
	var proposals [][]byte
	for _, c := range cmds {
		p, err := state.EncodeProposal(state.Proposal{Commands: []state.Command{c}})
		if err != nil {
			return err
		}
		proposals = append(proposals, p)
	}
	var entry []byte
	if len(proposals) > 0 {
		entry = state.EncodeEntry(v.Time(), proposals...)
	}
	_, _, err := store.Apply(index, entry)
	return err
}
