package consensus

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/journal"
	"github.com/dcos-go/dcos/pkg/state"
)

// restoredAt returns the index or term from which a cluster continues after its
// newest masters were lost. Agents and clients may have seen much higher
// numbers than last, from before the loss or from an earlier restore, and must
// not see them again. Only the clock is sure to be higher: no cluster advances
// by RestoreStep within a second.
func restoredAt(last uint64, now time.Time) uint64 {
	return max(last+dcos.RestoreStep, uint64(dcos.RestoredIndex(dcos.TimeOf(now))))
}

// WriteSnapshot writes a view to w in the format of a snapshot file.
func WriteSnapshot(w io.Writer, v state.View, term dcos.Term, voters []dcos.MasterID) error {
	return writeBackup(w, v, term, voters, nil)
}

// lastUncovered is the highest feature level that gets no cover. The last release
// without covers can restore it, which is its way back from an unfinished upgrade.
const lastUncovered = 3

// WriteCoveredSnapshot is WriteSnapshot for the command lines of releases that know
// only lower feature levels: see state.View.WriteCover. The marker's data holds the
// length of the cover.
func WriteCoveredSnapshot(w io.Writer, v state.View, term dcos.Term, voters []dcos.MasterID) error {
	var cover bytes.Buffer
	if info, _ := v.Cluster(); info.Level > lastUncovered {
		if err := v.WriteCover(&cover); err != nil {
			return err
		}
	}
	return writeBackup(w, v, term, voters, cover.Bytes())
}

func writeBackup(w io.Writer, v state.View, term dcos.Term, voters []dcos.MasterID, cover []byte) error {
	index, t := uint64(v.Index()), uint64(term)
	conf := &pb.ConfState{}
	for _, id := range voters {
		conf.Voters = append(conf.Voters, uint64(id))
	}
	marker := &pb.Snapshot{Metadata: &pb.SnapshotMetadata{Index: &index, Term: &t, ConfState: conf}}
	if len(cover) > 0 {
		marker.Data = binary.AppendUvarint(nil, uint64(len(cover)))
	}
	head, err := proto.Marshal(marker)
	if err != nil {
		return fmt.Errorf("snapshot %d: %w", index, err)
	}
	err = writeSnapFile(w, head, func(w io.Writer) error {
		if _, err := w.Write(cover); err != nil {
			return err
		}
		return v.WriteSnapshot(w)
	})
	if err != nil {
		return fmt.Errorf("snapshot %d: %w", index, err)
	}
	return nil
}

// Backup is the content of a snapshot file.
type Backup struct {
	Index  dcos.Index
	Term   dcos.Term
	Voters []dcos.MasterID
	Store  *state.Store
}

// CheckCluster returns dcos.ErrConflict if the snapshot is of another cluster.
func (b *Backup) CheckCluster(id string) error {
	if info, ok := b.Store.View().Cluster(); !ok || info.ID != id {
		return fmt.Errorf("%w: the snapshot is of cluster %q, not of %q", dcos.ErrConflict, info.ID, id)
	}
	return nil
}

// ReadSnapshot reads a snapshot file and checks its hashes. It returns
// state.ErrNewer for an intact file of a later version; all its other errors are
// journal.ErrDamaged.
func ReadSnapshot(r io.Reader) (*Backup, error) {
	body, err := newSnapReader(io.LimitReader(r, MaxSnapshot))
	if err != nil {
		return nil, fmt.Errorf("snapshot: %w: %w", err, journal.ErrDamaged)
	}
	cover, _ := binary.Uvarint(body.marker.GetData())                 // 0 without a cover
	_, _ = io.CopyN(io.Discard, body, int64(min(cover, MaxSnapshot))) // Restore and Check see the same error
	store, err := state.Restore(body)
	// A wrong hash explains more than the place where the state could not be read.
	if cerr := body.Check(); cerr != nil {
		err = cerr
	}
	if errors.Is(err, state.ErrNewer) {
		return nil, fmt.Errorf("snapshot: %w", err)
	}
	meta := body.marker.GetMetadata()
	if err == nil && uint64(store.View().Index()) != meta.GetIndex() {
		err = fmt.Errorf("the file is marked with index %d, but its state is of index %d", meta.GetIndex(), store.View().Index())
	}
	if err != nil {
		return nil, fmt.Errorf("snapshot: %w: %w", err, journal.ErrDamaged)
	}
	b := &Backup{Index: dcos.Index(meta.GetIndex()), Term: dcos.Term(meta.GetTerm()), Store: store}
	for _, v := range meta.GetConfState().GetVoters() {
		b.Voters = append(b.Voters, dcos.MasterID(v))
	}
	return b, nil
}

// RestoreSnapshot creates, in an empty directory, the first member of a cluster
// that continues from a snapshot. The rows of the old masters are removed. It
// returns dcos.ErrConflict if the directory already holds a member. After a
// crash it can be repeated.
//
// It returns the index from which the cluster continues.
func RestoreSnapshot(log, snaps journal.FS, id Identity, b *Backup, now time.Time) (dcos.Index, error) {
	if err := b.CheckCluster(id.Cluster); err != nil {
		return 0, err
	}
	index, term := restoredAt(uint64(b.Index), now), restoredAt(uint64(b.Term), now)
	err := initialise(log, id, func() (*pb.Snapshot, error) {
		if err := forgetMasters(b.Store, dcos.Index(index), 0); err != nil {
			return nil, err
		}
		marker := &pb.Snapshot{Metadata: &pb.SnapshotMetadata{Index: &index, Term: &term, ConfState: &pb.ConfState{Voters: []uint64{uint64(id.ID)}}}}
		return marker, NewSnapshots(snaps).Save(marker, b.Store.View().WriteSnapshot)
	})
	if err != nil {
		return 0, fmt.Errorf("restore: %w", err)
	}
	return dcos.Index(index), nil
}

// Content is the content of a member's files.
type Content struct {
	Identity Identity
	Last     dcos.Index // of the log
	Term     dcos.Term
	Voters   []dcos.MasterID // as of the snapshot
	State    state.View      // after the whole log, as Recover would use it
}

// Examine reads the files of a stopped member. It changes nothing, except that
// it cuts off a torn tail of the log.
func Examine(log, snaps journal.FS, want Identity) (Content, error) {
	s, err := Load(log, NewSnapshots(snaps), want)
	if err != nil {
		return Content{}, err
	}
	if err := s.replay(); err != nil {
		return Content{}, errors.Join(err, s.Log.Close())
	}
	meta := s.Found.Snapshot.GetMetadata()
	c := Content{
		Identity: s.Found.Identity, Last: dcos.Index(meta.GetIndex() + uint64(len(s.Found.Entries))),
		Term: dcos.Term(s.Found.Hard.GetTerm()), State: s.Store.View(),
	}
	for _, v := range meta.GetConfState().GetVoters() {
		c.Voters = append(c.Voters, dcos.MasterID(v))
	}
	return c, errors.Join(s.Log.Close())
}
