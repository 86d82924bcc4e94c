package consensus

import (
	"encoding/binary"
	"errors"
	"fmt"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/journal"
)

// Repair tells the operator what to do about damaged files of a master.
const Repair = "this master does not vote; if a majority of the masters still runs, run on its machine: " + dcos.RepairCommand +
	" (it joins them again and gets the state from them); without a majority see docs/ops/lost-quorum.md, and for the only master docs/ops/restore.md"

// The first byte of a record in the raft log is its kind. A log starts with an
// identity. A snapshot record replaces the entries up to its index.
const (
	recIdentity = 'I'
	recSnapshot = 'S'
	recHard     = 'H'
	recEntry    = 'E'
)

// Identity is the owner of a log. It never changes.
type Identity struct {
	Cluster string
	ID      dcos.MasterID
}

// Recovered is the content of a log.
type Recovered struct {
	Identity Identity     // zero if the log is empty
	Snapshot *pb.Snapshot // precedes Entries; nil if there is none
	Size     int64        // of the snapshot's state in bytes; 0 if it was not read
	Hard     *pb.HardState
	Entries  []*pb.Entry
}

// Log stores the raft log, the hard state and the snapshot marker in a journal.
// One goroutine must carry out the Append and CompactLog effects in order.
type Log struct {
	j    *journal.Journal
	id   Identity
	snap *pb.Snapshot
	hard *pb.HardState
	tail []*pb.Entry // entries after snap
}

// OpenLog reads the log in fs. If it is damaged, OpenLog returns a
// journal.ErrDamaged that names the file and the repair.
func OpenLog(fs journal.FS) (*Log, Recovered, error) {
	j, recs, err := journal.Open(fs, journal.Options{Repair: Repair})
	if err != nil {
		return nil, Recovered{}, fmt.Errorf("raft log: %w", err)
	}
	l := &Log{j: j}
	for i, r := range recs {
		if err := l.replay(r); err != nil {
			_ = j.Close()
			return nil, Recovered{}, fmt.Errorf("raft log: record %d: %w: %w; %s", j.First()+uint64(i), err, journal.ErrDamaged, Repair)
		}
	}
	if err := l.check(); err != nil {
		_ = j.Close()
		return nil, Recovered{}, fmt.Errorf("raft log: %w: %w; %s", err, journal.ErrDamaged, Repair)
	}
	return l, Recovered{Identity: l.id, Snapshot: l.snap, Hard: l.hard, Entries: append([]*pb.Entry(nil), l.tail...)}, nil
}

// replay applies one record of the journal.
func (l *Log) replay(r []byte) error {
	if len(r) == 0 {
		return errors.New("empty record")
	}
	body := r[1:]
	if r[0] != recIdentity && l.id.ID == 0 {
		return errors.New("record before the identity")
	}
	switch r[0] {
	case recIdentity:
		if len(body) < 8 {
			return errors.New("short identity")
		}
		l.id = Identity{ID: dcos.MasterID(binary.BigEndian.Uint64(body)), Cluster: string(body[8:])}
		if l.id.ID == 0 || raft.IsLocalMsgTarget(uint64(l.id.ID)) {
			return fmt.Errorf("member id %x", uint64(l.id.ID))
		}
	case recSnapshot:
		l.snap = &pb.Snapshot{}
		if err := decode(body, l.snap); err != nil {
			return err
		}
		l.trim(l.snap.GetMetadata().GetIndex())
	case recHard:
		l.hard = &pb.HardState{}
		return decode(body, l.hard)
	case recEntry:
		e := &pb.Entry{}
		if err := decode(body, e); err != nil {
			return err
		}
		return l.put(e)
	default:
		return fmt.Errorf("unknown kind %q", r[0])
	}
	return nil
}

func (l *Log) snapIndex() uint64 { return l.snap.GetMetadata().GetIndex() }

// put appends an entry to the tail. Entries with the same or a higher index are
// dropped.
func (l *Log) put(e *pb.Entry) error {
	i := e.GetIndex()
	if i <= l.snapIndex() {
		return nil
	}
	at := i - l.snapIndex() - 1
	if at > uint64(len(l.tail)) {
		return fmt.Errorf("entry %d follows entry %d", i, l.snapIndex()+uint64(len(l.tail)))
	}
	l.tail = append(l.tail[:at], e)
	return nil
}

func (l *Log) putAll(entries []*pb.Entry) error {
	for _, e := range entries {
		if err := l.put(e); err != nil {
			return err
		}
	}
	return nil
}

// trim drops the entries up to index.
func (l *Log) trim(index uint64) {
	n := 0
	for n < len(l.tail) && l.tail[n].GetIndex() <= index {
		n++
	}
	l.tail = append([]*pb.Entry(nil), l.tail[n:]...)
	if len(l.tail) > 0 && l.tail[0].GetIndex() != index+1 {
		l.tail = nil
	}
}

// check returns an error if the parts of the log contradict each other.
func (l *Log) check() error {
	last := l.snapIndex() + uint64(len(l.tail))
	term := l.snap.GetMetadata().GetTerm()
	for _, e := range l.tail {
		if e.GetTerm() < term {
			return fmt.Errorf("entry %d of term %d follows term %d", e.GetIndex(), e.GetTerm(), term)
		}
		term = e.GetTerm()
	}
	if l.hard.GetCommit() > last {
		return fmt.Errorf("committed up to %d, but the log ends at %d", l.hard.GetCommit(), last)
	}
	// A snapshot implies that its index is committed and its term has begun.
	if h := l.hard; h.GetCommit() < l.snapIndex() || h.GetTerm() < l.snap.GetMetadata().GetTerm() {
		l.hard = &pb.HardState{
			Term: new(max(h.GetTerm(), l.snap.GetMetadata().GetTerm())), Vote: new(h.GetVote()), Commit: new(max(h.GetCommit(), l.snapIndex())),
		}
		if l.hard.GetTerm() != h.GetTerm() {
			l.hard.Vote = new(uint64(0))
		}
	}
	return nil
}

// Init writes the identity of a new member and, for the first member of a
// cluster, its first snapshot. It returns dcos.ErrConflict if the log is not
// empty.
func (l *Log) Init(id Identity, first *pb.Snapshot) error {
	if l.id.ID != 0 {
		return fmt.Errorf("%w: this data directory already belongs to master %x of cluster %s", dcos.ErrConflict, uint64(l.id.ID), l.id.Cluster)
	}
	if id.ID == 0 || id.Cluster == "" || raft.IsLocalMsgTarget(uint64(id.ID)) {
		return fmt.Errorf("%w: a master needs a cluster id and a member id other than 0", dcos.ErrInvalid)
	}
	l.id, l.snap = id, first
	return l.rewrite()
}

// Write carries out an Append. It is durable after Sync; with a snapshot it is
// durable when Write returns.
func (l *Log) Write(a Append) error {
	if a.Hard != nil {
		l.hard = a.Hard
	}
	if a.Snapshot != nil {
		l.snap, l.tail = a.Snapshot, nil
		if err := l.putAll(a.Entries); err != nil {
			return fmt.Errorf("raft log: %w", err)
		}
		return l.rewrite()
	}
	// The hard state comes last, so that the entries it commits are never missing.
	recs := make([][]byte, 0, len(a.Entries)+1)
	for _, e := range a.Entries {
		recs = append(recs, encode(recEntry, e))
	}
	if a.Hard != nil {
		recs = append(recs, encode(recHard, a.Hard))
	}
	if err := l.putAll(a.Entries); err != nil {
		return fmt.Errorf("raft log: %w", err)
	}
	if err := l.j.Append(recs...); err != nil {
		return fmt.Errorf("raft log: %w", err)
	}
	return nil
}

// Sync makes all writes durable.
func (l *Log) Sync() error {
	if err := l.j.Sync(); err != nil {
		return fmt.Errorf("raft log: %w", err)
	}
	return nil
}

// Compact carries out a CompactLog. It is durable when Compact returns.
func (l *Log) Compact(s *pb.Snapshot) error {
	if s.GetMetadata().GetIndex() <= l.snapIndex() {
		return nil
	}
	l.snap = s
	l.trim(l.snapIndex())
	return l.rewrite()
}

// rewrite replaces the journal by the current content of the log.
func (l *Log) rewrite() error {
	live := make([][]byte, 0, len(l.tail)+3)
	id := binary.BigEndian.AppendUint64([]byte{recIdentity}, uint64(l.id.ID))
	live = append(live, append(id, l.id.Cluster...))
	if l.snap != nil {
		live = append(live, encode(recSnapshot, l.snap))
	}
	for _, e := range l.tail {
		live = append(live, encode(recEntry, e))
	}
	if l.hard != nil {
		live = append(live, encode(recHard, l.hard))
	}
	if err := l.j.Compact(live); err != nil {
		return fmt.Errorf("raft log: %w", err)
	}
	return nil
}

// Stats returns the journal's counters. It may be called from any goroutine.
func (l *Log) Stats() journal.Stats { return l.j.Stats() }

// Close syncs and closes the journal.
func (l *Log) Close() error { return l.j.Close() }

func encode(kind byte, m proto.Message) []byte {
	b := make([]byte, 1, 1+proto.Size(m))
	b[0] = kind
	b, err := proto.MarshalOptions{UseCachedSize: true}.MarshalAppend(b, m)
	if err != nil {
		panic(fmt.Sprintf("consensus: a record of the raft log cannot be encoded: %v", err))
	}
	return b
}

// decode is proto.Unmarshal with stable error texts: the library's own differ
// from build to build, and the simulator compares runs.
func decode(b []byte, m proto.Message) error {
	if proto.Unmarshal(b, m) != nil {
		return fmt.Errorf("%d bytes are not a valid %s", len(b), m.ProtoReflect().Descriptor().Name())
	}
	return nil
}
