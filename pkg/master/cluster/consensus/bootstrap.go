package consensus

import (
	"errors"
	"fmt"
	"io"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/journal"
	"github.com/dcos-go/dcos/pkg/state"
)

// Bootstrap creates the first member of a new cluster. Its log starts with a
// snapshot of the empty state at index 1, with this member as the only voter.
// It returns dcos.ErrConflict if the directory already holds a member. After a
// crash it can be repeated.
func Bootstrap(log, snaps journal.FS, id Identity) error {
	return initialise(log, id, func() (*pb.Snapshot, error) {
		one := uint64(1)
		first := &pb.Snapshot{Metadata: &pb.SnapshotMetadata{Index: &one, Term: &one, ConfState: &pb.ConfState{Voters: []uint64{uint64(id.ID)}}}}
		empty := state.New()
		if _, _, err := empty.Apply(dcos.Index(one), nil); err != nil { // sets its index
			return nil, err
		}
		return first, NewSnapshots(snaps).Save(first, empty.View().WriteSnapshot)
	})
}

// Join creates an empty member. The leader sends it the state after the member
// was added. It returns dcos.ErrConflict if the directory already holds a
// member.
func Join(log journal.FS, id Identity) error {
	return initialise(log, id, func() (*pb.Snapshot, error) { return nil, nil })
}

func initialise(fs journal.FS, id Identity, first func() (*pb.Snapshot, error)) error {
	l, found, err := OpenLog(fs)
	if err != nil {
		return err
	}
	if found.Identity.ID != 0 {
		err = l.Init(id, nil) // returns the conflict
		return errors.Join(err, l.Close())
	}
	marker, err := first()
	if err == nil {
		err = l.Init(id, marker)
	}
	return errors.Join(err, l.Close())
}

// Start is what a member starts with.
type Start struct {
	Log   *Log
	Found Recovered    // the content of Log
	Store *state.Store // the state of the snapshot
}

// Load opens the log and the snapshot of a member. It returns dcos.ErrConflict
// if they belong to another member, and a journal.ErrDamaged that names the
// file and the repair if they are damaged.
func Load(log journal.FS, snaps *Snapshots, want Identity) (Start, error) {
	l, found, err := OpenLog(log)
	if err != nil {
		return Start{}, err
	}
	s := Start{Log: l, Found: found, Store: state.New()}
	if err := s.load(snaps, want); err != nil {
		return Start{}, errors.Join(err, l.Close())
	}
	return s, nil
}

func (s *Start) load(snaps *Snapshots, want Identity) error {
	switch has := s.Found.Identity; {
	case has.ID == 0:
		// The caller's identity was written after the log, so there must have been one.
		return fmt.Errorf("raft log: the log of this member is missing: %w; %s", journal.ErrDamaged, Repair)
	case has != want:
		return fmt.Errorf("%w: the data directory belongs to master %x of cluster %s, not to master %x of cluster %s",
			dcos.ErrConflict, uint64(has.ID), has.Cluster, uint64(want.ID), want.Cluster)
	}
	index := dcos.Index(s.Found.Snapshot.GetMetadata().GetIndex())
	if index == 0 {
		return nil
	}
	err := snaps.Load(index, func(r io.Reader) (err error) {
		var size counter
		s.Store, err = state.RestoreWith(io.TeeReader(r, &size), snaps.both)
		s.Found.Size = int64(size)
		return err
	})
	if err != nil {
		return err
	}
	return snaps.Sweep(index)
}
